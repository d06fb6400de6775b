//! Tells the readers of a room when the profile of one of its authors changes. A node keeps one set of authors for all readers.

use protocol::{RoomId, ServerFrame, UserId, server::Changed};

use super::{Output, UnreadState};
use crate::session::FrameClass;

/// Authors of all rooms together: some 10 MB. Changes of further ones are not announced, as if a `changed` were dropped.
const MAX_AUTHORS: usize = 200_000;

impl UnreadState {
    /// A reader of the room has asked for this user's profile.
    pub(crate) fn add_author(&mut self, author: UserId, room: RoomId) {
        if self.authors.len() < MAX_AUTHORS {
            self.authors.insert((author, room));
        } else if !self.authors.contains(&(author, room)) {
            tracing::warn!(
                "open rooms show over {MAX_AUTHORS} authors: new profiles of further ones appear only after a reconnect"
            );
        }
    }

    /// Tells the sessions of other users that have such a room open, or may have it in their view.
    pub(crate) fn profile_changed(&self, author: UserId, out: &mut Vec<Output>) {
        let changed =
            ServerFrame::Changed(Changed { profiles: vec![author], preferences: false, all: false });
        let from = self.authors.range((author, RoomId::from_u128(0))..);
        for (_, room) in from.take_while(|(user, _)| *user == author) {
            let members = self.rooms.get(room).into_iter().flat_map(|watched| &watched.members);
            let sessions = members.filter(|user| **user != author).flat_map(|user| self.told_sessions(*user));
            let readers = sessions.filter(|to| to.wants_view || to.open.contains(room));
            out.extend(
                readers.map(|to| Output::Push(to.session.clone(), changed.clone(), FrameClass::Ephemeral)),
            );
        }
    }
}
