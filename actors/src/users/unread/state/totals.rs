//! Sums up the unread counts of users in many rooms, whose clients load only some of these rooms. Other users cost nothing here.

use std::collections::{HashMap, HashSet};

use protocol::{RoomId, UserId, server::Totals};

use super::{Output, UnreadState, look_up_marks};
use crate::users::unread::query::MarkLookup;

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

    /// A read mark or a membership has changed. That also ends a wait, because the lookup of an old mark is not repeated.
    pub(super) fn user_changed(&mut self, user: UserId) {
        self.set(user, Progress::Outdated);
    }

    pub(super) fn forget(&mut self, user: UserId) {
        self.users.remove(&user);
    }

    fn set(&mut self, user: UserId, progress: Progress) {
        self.users.entry(user).and_modify(|summed| summed.progress = progress);
    }
}

impl UnreadState {
    /// Begins to send totals if the user has many rooms now, and a session has asked for them.
    pub(super) fn start_totals(&mut self, user: UserId) {
        let Some(connected) = self.users.get(&user) else { return };
        if connected.has_many_rooms() && connected.sessions.iter().any(|session| session.wants_totals) {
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
        let UserTotals { users, changed_rooms } = &mut self.totals;
        let rooms = std::mem::take(changed_rooms).into_iter().filter_map(|room| self.rooms.get(&room));
        for user in rooms.flat_map(|watched| &watched.members) {
            if let Some(summed) = users.get_mut(user).filter(|summed| summed.progress == Progress::Current) {
                summed.progress = Progress::Outdated;
            }
        }
        let outdated = users.iter().filter(|(_, summed)| summed.progress == Progress::Outdated);
        let outdated: Vec<UserId> = outdated.map(|(user, _)| *user).collect();
        let lookups: Vec<_> = outdated.into_iter().flat_map(|user| self.try_send_totals(user, out)).collect();
        lookups.iter().for_each(|lookup| self.totals.set(lookup.user, Progress::Waiting));
        look_up_marks(lookups, out);
    }

    /// Sends the totals that have waited for these lookups. By the next second, other counts could be missing.
    pub(super) fn send_awaited_totals(&mut self, lookups: &[MarkLookup], out: &mut Vec<Output>) {
        for MarkLookup { user, .. } in lookups {
            if self.totals.users.get(user).is_some_and(|summed| summed.progress == Progress::Waiting) {
                self.try_send_totals(*user, out);
            }
        }
    }

    /// Returns the counts that are missing. If there are any, nothing is sent, and the totals stay outdated.
    fn try_send_totals(&mut self, user: UserId, out: &mut Vec<Output>) -> Vec<MarkLookup> {
        let (mut totals, mut missing) = (Totals::default(), Vec::new());
        for membership in self.memberships(user) {
            let (room, mark) = (membership.room, membership.mark.seq);
            match self.count(user, membership) {
                Some(head) => totals.add_room(head.unread, head.mentions),
                None => missing.push(MarkLookup { user, room, mark, is_new_mark: false }),
            }
        }
        let Some(summed) = self.totals.users.get_mut(&user) else { return Vec::new() };
        summed.progress = if missing.is_empty() { Progress::Current } else { Progress::Outdated };
        if missing.is_empty() && summed.sent.replace(totals) != Some(totals) {
            let sessions = self.told_sessions(user).filter(|to| to.wants_totals);
            out.extend(sessions.map(|to| Output::PushTotals(to.session.clone(), totals)));
        }
        missing
    }
}
