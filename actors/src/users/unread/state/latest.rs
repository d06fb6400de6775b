//! Sends the new entries of a room before its head, to sessions that have asked for them. Otherwise each client would read them from
//! the store for its list.
//!
//! The owner of the room gives the entries and says who may read them, because this node may have missed a removal. Until it has
//! answered, the room's head stays where it is: a head beyond the entries would make all clients read the store.

use std::collections::HashMap;

use protocol::{RoomId, Seq, UserId};
use store::traits::log::LogCounts;

use super::{Output, UnreadState, news::Recipients};
use crate::{
    messages::{LatestEntries, LatestRequest},
    room_counts::HeadUpdate,
    users::unread::{
        latest_frame::{Detail, NewEntries},
        query::{MarkLookup, Query},
    },
};

/// Users in one request: some 85 KB.
const MAX_USERS: usize = 5_000;

/// A room's request that is under way, and what waits for it because it would move the head.
pub(super) struct Fetch {
    pub(super) to: Recipients,
    pub(super) upto: Seq,
    pub(super) updates: Vec<HeadUpdate>,
    pub(super) marks: Vec<(MarkLookup, LogCounts)>,
}

impl UnreadState {
    /// Sends the heads of these rooms now, or when the entries have come that their recipients want.
    pub(super) fn send_with_entries(&mut self, rooms: Vec<(RoomId, Recipients)>, out: &mut Vec<Output>) {
        let (mut ready, mut requests) = (Vec::new(), Vec::new());
        self.tails.expire(self.round);
        for &(room, to) in &rooms {
            match self.wanted_entries(room, to) {
                None => ready.push((room, to, None)),
                Some(wanted) if let Some(new) = self.tails.answer(&wanted) => {
                    ready.push((room, to, Some(new)))
                }
                Some(wanted) => {
                    let part = |users: &[UserId]| LatestRequest { users: users.to_vec(), ..wanted };
                    requests.extend(wanted.users.chunks(MAX_USERS).map(part));
                    self.fetching.insert(
                        room,
                        Fetch { to, upto: wanted.upto, updates: Vec::new(), marks: Vec::new() },
                    );
                }
            }
        }
        if !requests.is_empty() {
            out.push(Output::Query(Query::Latest(requests)));
        }
        self.send_heads(ready.into_iter(), out);
        rooms.into_iter().for_each(|(room, _)| self.trim_tail(room));
    }

    /// Only a preview that waits needs entries that were announced.
    fn trim_tail(&mut self, room: RoomId) {
        let watched = self.rooms.get(&room);
        self.tails.trim(room, watched.map_or(Seq::MAX, |watched| watched.announced.to(Detail::Previews)));
    }

    /// `None` if no recipient wants entries.
    fn wanted_entries(&self, room: RoomId, to: Recipients) -> Option<LatestRequest> {
        let watched = self.rooms.get(&room)?;
        let upto = watched.head.seq;
        let (mut after, mut users) = (upto, Vec::new());
        for &user in &watched.members {
            let sessions =
                self.sessions_outside(user, room).filter(|session| session.detail != Detail::HeadsOnly);
            if let Some(known) = sessions.map(|session| to.after(session.detail).unwrap_or(upto)).min() {
                after = after.min(known);
                users.push(user);
            }
        }
        (after < upto).then_some(LatestRequest { room, after, upto, users })
    }

    /// Sends the entries with their heads, and then takes the updates that have come meanwhile.
    pub(super) fn latest_found(
        &mut self,
        answers: Vec<(LatestRequest, Option<LatestEntries>)>,
        out: &mut Vec<Output>,
    ) {
        let mut found: HashMap<RoomId, NewEntries> = HashMap::new();
        for (LatestRequest { room, users, .. }, answer) in answers {
            let Some(LatestEntries { entries, firsts, has_previews }) = answer else { continue };
            let new = found.entry(room).or_default();
            (new.entries, new.has_previews) = (entries, has_previews);
            new.firsts.extend(users.into_iter().zip(firsts).filter_map(|(user, first)| Some((user, first?))));
            self.rooms.entry(room).and_modify(|watched| watched.announced.has_previews = has_previews);
        }
        let fetched = std::mem::take(&mut self.fetching);
        let complete = fetched.iter().filter(|(room, _)| self.has_all_deletions(**room));
        self.send_heads(complete.map(|(room, fetch)| (*room, fetch.to, found.get(room))), out);
        for (room, Fetch { updates, marks, .. }) in fetched {
            if let Some(new) = found.remove(&room).filter(|_| !self.is_alone) {
                self.tails.begin(room, new, self.round);
                self.trim_tail(room);
            }
            updates.into_iter().for_each(|update| self.head_changed(room, update));
            marks.into_iter().for_each(|(lookup, log)| self.mark_found(lookup, &log, out));
        }
    }
}
