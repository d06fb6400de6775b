//! Messages that are still being written: which are shown, and who may stop them.

use client::{messages::ShownMessage, streamed::UnfinishedMessage};
use protocol::{
    Millis,
    entry::Role,
    streamed::{EndReason, StreamedMark},
};

use super::state::{ChatState, Output, Request};

impl ChatState {
    /// The unfinished messages of the current room or thread. In an encrypted room, only the server could have written one.
    pub(crate) fn shown_unfinished(&self) -> impl Iterator<Item = &UnfinishedMessage> {
        let room = self.current.filter(|room| !self.is_encrypted(*room));
        room.into_iter().flat_map(|room| self.unfinished.of(room)).filter(|one| self.is_shown(&one.message))
    }

    /// Whether an answer to the user is being written here.
    pub(crate) fn is_being_answered(&self) -> bool {
        self.shown_unfinished().any(|one| one.asked_by == Some(self.me))
    }

    /// Stops the shown answers to the user, or all shown messages.
    pub(crate) fn stop_answers(&mut self, stops_all: bool, now: Millis) {
        let Some((room, role)) = self.room().map(|room| (room.id, room.role)) else { return };
        if stops_all && !matches!(role, Some(Role::Admin | Role::Owner)) {
            return self.notice("Only administrators can stop the answers to others.", now);
        }
        let chosen = self.shown_unfinished().filter(|one| stops_all || one.asked_by == Some(self.me));
        let ids: Vec<_> = chosen.map(|one| one.id).collect();
        if ids.is_empty() {
            let whose = if stops_all { "" } else { " to you" };
            self.notice(format!("No answer{whose} is being written here."), now);
        }
        ids.into_iter().for_each(|id| self.out(Output::Request(Request::Stop(room, id))));
    }
}

/// Says why the text of a stored message is incomplete.
pub(super) fn end_note(message: &ShownMessage) -> Option<&'static str> {
    match StreamedMark::of(message.body.as_ref()?)?.end {
        EndReason::Stopped => Some(" (stopped)"),
        EndReason::Interrupted => Some(" (interrupted)"),
        EndReason::Finished | EndReason::Continued => None,
    }
}
