//! Sends heads later that did not fit into a frame or into a session's outbox. A quiet room has no next head that would replace them.

use protocol::{RoomId, UserId, server::Head};

use super::{Detail, Output, UnreadState, heads_frame};
use crate::{
    session::FrameClass,
    users::unread::passes::{MAX_HEADS, Unsent},
};

impl UnreadState {
    pub(crate) fn add_to_backlog(&mut self, unsent: impl IntoIterator<Item = Unsent>) {
        for Unsent { user, session, rooms } in unsent {
            self.backlog.entry((user, session)).or_default().extend(rooms);
        }
    }

    /// Sends each session one frame of its backlog, with the current counts. To be called after the news.
    pub(crate) fn send_backlog(&mut self, out: &mut Vec<Output>) {
        for ((user, id), mut rooms) in std::mem::take(&mut self.backlog) {
            let to = self.told_sessions(user).find(|to| to.session.id == id);
            let Some((session, detail)) = to.map(|to| (to.session.clone(), to.detail)) else { continue };
            let next = std::iter::from_fn(|| rooms.pop_first()).take(MAX_HEADS);
            let heads: Vec<Head> = next.filter_map(|room| self.late_head(user, room, detail)).collect();
            if !heads.is_empty() {
                out.push(Output::Push(session, heads_frame(heads), FrameClass::Ephemeral));
            }
            if !rooms.is_empty() {
                self.backlog.insert((user, id), rooms);
            }
        }
    }

    /// `None` if the user has left the room, or its head follows with other news.
    fn late_head(&mut self, user: UserId, room: RoomId, detail: Detail) -> Option<Head> {
        let head = self.count(user, self.membership(user, room)?);
        if head.is_none() {
            self.news.insert(room);
        }
        head.filter(|_| self.has_all_deletions(room) && !self.awaits_entries(room, detail))
    }
}
