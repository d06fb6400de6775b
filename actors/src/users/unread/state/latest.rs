//! Sends the new entries of a room before its head, to sessions that have asked for them. Otherwise each client would read them from
//! the store for its list.
//!
//! The owner of the room gives the entries and says who may read them, because this node may have missed a removal. Until it has
//! answered, the room's head stays where it is: a head beyond the entries would make all clients read the store.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use protocol::{RoomId, Seq, UserId};

use super::{Output, UnreadState};
use crate::{
    messages::{LatestEntries, LatestRequest},
    users::unread::{
        latest_frame::{LatestFrame, LatestFrames},
        query::Query,
    },
};

/// Users in one request: some 85 KB.
const MAX_USERS: usize = 5_000;

/// What each user gets before the head of a room.
pub(super) type FramesOfUsers = HashMap<(UserId, RoomId), Arc<LatestFrame>>;

impl UnreadState {
    /// Asks for the entries of those rooms with news for which a session wants them, and removes these from `rooms`.
    pub(super) fn fetch_latest(&mut self, rooms: &mut HashSet<RoomId>, out: &mut Vec<Output>) {
        let mut requests = Vec::new();
        for &room in rooms.iter() {
            let Some(watched) = self.rooms.get_mut(&room) else { continue };
            let upto = watched.head.seq;
            // An ephemeral room may have begun anew.
            let after = Some(std::mem::replace(&mut watched.announced, upto))
                .filter(|after| *after <= upto)
                .unwrap_or(0);
            let wants =
                |user: &UserId| after < upto && self.sessions_outside(*user, room).any(|to| to.wants_latest);
            let users: Vec<UserId> = self.rooms[&room].members.iter().copied().filter(wants).collect();
            let request = |users: &[UserId]| LatestRequest { room, after, upto, users: users.to_vec() };
            requests.extend(users.chunks(MAX_USERS).map(request));
        }
        for request in &requests {
            rooms.remove(&request.room);
            self.fetching.insert(request.room, Vec::new());
        }
        if !requests.is_empty() {
            out.push(Output::Query(Query::Latest(requests)));
        }
    }

    /// Whether the head of a room is about to be sent, with entries that sessions don't have yet.
    pub(super) fn awaits_entries(&self, room: RoomId) -> bool {
        let is_new = || self.rooms.get(&room).is_some_and(|watched| watched.announced != watched.head.seq);
        self.fetching.contains_key(&room) || (self.news.contains(&room) && is_new())
    }

    /// Sends the entries with their heads, and then takes the updates that have come meanwhile.
    pub(super) fn latest_found(
        &mut self,
        answers: Vec<(LatestRequest, Option<LatestEntries>)>,
        out: &mut Vec<Output>,
    ) {
        let mut latest = FramesOfUsers::new();
        for (LatestRequest { room, users, .. }, answer) in answers {
            let Some(LatestEntries { entries, firsts }) = answer else { continue };
            let mut frames = LatestFrames::new(room, entries);
            let frame =
                |(user, first): (UserId, Option<Seq>)| Some(((user, room), frames.for_reader(first?)?));
            latest.extend(users.into_iter().zip(firsts).filter_map(frame));
        }
        let fetched = std::mem::take(&mut self.fetching);
        self.send_heads(fetched.keys().copied().filter(|room| self.has_all_deletions(*room)), &latest, out);
        for (room, updates) in fetched {
            updates.into_iter().for_each(|update| self.head_changed(room, update));
        }
    }
}
