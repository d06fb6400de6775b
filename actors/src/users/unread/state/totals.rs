//! Sums up the unread counts of users in many rooms, whose clients load only some of these rooms. Other users cost nothing here.

use std::collections::{HashMap, HashSet};

use protocol::{RoomId, ServerFrame, UserId, server::Totals};

use super::{Output, UnreadState};
use crate::session::FrameClass;

/// The users who receive totals, and what has changed since these were sent.
#[derive(Default)]
pub(super) struct UserTotals {
    users: HashMap<UserId, Summed>,
    changed_rooms: HashSet<RoomId>,
}

#[derive(Default)]
struct Summed {
    /// What all sessions of the user have received last.
    sent: Option<Totals>,
    progress: Progress,
}

#[derive(Default, Clone, Copy, PartialEq, Eq)]
enum Progress {
    #[default]
    Outdated,
    /// The counts of some rooms are being looked up.
    Waiting,
    Current,
}

impl UserTotals {
    pub(super) fn room_changed(&mut self, room: RoomId) {
        if !self.users.is_empty() {
            self.changed_rooms.insert(room);
        }
    }

    /// A read mark, a mention or a membership has changed.
    pub(super) fn user_changed(&mut self, user: UserId) {
        if let Some(summed) = self.users.get_mut(&user).filter(|summed| summed.progress == Progress::Current)
        {
            summed.progress = Progress::Outdated;
        }
    }

    pub(super) fn are_due(&self) -> bool {
        !self.changed_rooms.is_empty()
            || self.users.values().any(|summed| summed.progress != Progress::Current)
    }

    pub(super) fn forget(&mut self, user: UserId) {
        self.users.remove(&user);
    }
}

impl UnreadState {
    /// Begins to send totals if the user has many rooms now, and a session has asked for them.
    pub(super) fn start_totals(&mut self, user: UserId) {
        let Some(connected) = self.users.get(&user) else { return };
        if connected.sessions.iter().any(|session| session.gets_totals(connected.has_many_rooms())) {
            self.totals.users.entry(user).or_default();
        }
    }

    /// The user has a new session.
    pub(super) fn send_first_totals(&mut self, user: UserId, out: &mut Vec<Output>) {
        self.start_totals(user);
        if let Some(summed) = self.totals.users.get_mut(&user) {
            summed.sent = None;
            self.try_send_totals(user, out);
        }
    }

    /// Sends the totals that have changed. To be called after the news.
    pub(crate) fn send_totals(&mut self, out: &mut Vec<Output>) {
        let rooms = std::mem::take(&mut self.totals.changed_rooms)
            .into_iter()
            .filter_map(|room| self.rooms.get(&room));
        rooms.flat_map(|watched| &watched.members).for_each(|user| self.totals.user_changed(*user));
        let outdated = self.totals.users.iter().filter(|(_, summed)| summed.progress != Progress::Current);
        for user in Vec::from_iter(outdated.map(|(user, _)| *user)) {
            self.try_send_totals(user, out);
        }
    }

    /// Sends the totals if they have waited for lookups. By the next second, other counts could be missing.
    pub(super) fn send_awaited_totals(&mut self, user: UserId, out: &mut Vec<Output>) {
        if self.totals.users.get(&user).is_some_and(|summed| summed.progress == Progress::Waiting) {
            self.try_send_totals(user, out);
        }
    }

    /// If counts are missing, they are looked up, and nothing is sent.
    fn try_send_totals(&mut self, user: UserId, out: &mut Vec<Output>) {
        let (mut totals, mut progress) = (Totals::default(), Progress::Current);
        for room in Vec::from_iter(self.memberships(user).map(|membership| membership.room)) {
            match self.count_or_ask(user, room) {
                Some(head) => totals.add_room(head.unread, head.mentions),
                None => progress = Progress::Waiting,
            }
        }
        let Some(summed) = self.totals.users.get_mut(&user) else { return };
        summed.progress = progress;
        if progress == Progress::Current && summed.sent.replace(totals) != Some(totals) {
            let sessions = self.told_sessions(user).filter(|to| to.wants_totals || to.wants_view);
            out.extend(
                sessions.map(|to| {
                    Output::Push(to.session.clone(), ServerFrame::Totals(totals), FrameClass::Answer)
                }),
            );
        }
    }
}
