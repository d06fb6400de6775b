//! Read marks that some session has not been told yet, because it waits for its rooms or the count lacks totals. Unlike a count,
//! a mark is repeated by no later frame.

use protocol::{RoomId, UserId};

use super::{Output, UnreadState, look_up_marks};
use crate::{session::FrameClass, users::unread::query::MarkLookup};

impl UnreadState {
    /// Keeps a new mark if a session waits for a load, or the load may find the room.
    pub(super) fn keep_mark_for_load(&mut self, user: UserId, room: RoomId) {
        let may_be_found = self.users.get(&user).is_some_and(|it| it.load.is_some() && !it.is_in(room));
        if may_be_found || self.has_waiting_session(user) {
            self.keep_mark(user, room);
        }
    }

    pub(super) fn keep_mark(&mut self, user: UserId, room: RoomId) {
        self.untold_marks.entry(user).or_default().insert(room);
    }

    /// Tells the kept marks of all users who wait for no load.
    pub(super) fn tell_kept_marks(&mut self, out: &mut Vec<Output>) {
        for user in Vec::from_iter(self.untold_marks.keys().copied()) {
            if !self.has_waiting_session(user) && self.users.get(&user).is_none_or(|it| it.load.is_none()) {
                self.tell_kept_marks_of(user, out);
            }
        }
    }

    /// Tells them now, or when their counts are looked up. They stay while another session waits.
    pub(super) fn tell_kept_marks_of(&mut self, user: UserId, out: &mut Vec<Output>) {
        let Some(rooms) = self.untold_marks.remove(&user) else { return };
        let mut lookups = Vec::new();
        for &room in &rooms {
            if let Some(frame) = self.mark_frame(user, room) {
                out.extend(self.told_sessions(user).map(|to| to.push(&frame, FrameClass::Answer)));
            } else if let Some(membership) = self.membership(user, room) {
                lookups.push(MarkLookup { user, room, mark: membership.mark.seq, is_new_mark: true });
            }
        }
        look_up_marks(lookups, out);
        if self.has_waiting_session(user) {
            self.untold_marks.insert(user, rooms);
        }
    }

    fn has_waiting_session(&self, user: UserId) -> bool {
        self.users
            .get(&user)
            .is_some_and(|it| it.sessions.iter().any(|session| session.waits_since.is_some()))
    }
}
