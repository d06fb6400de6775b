//! Sends the new entries of a room before its head, to sessions that have asked for them. Otherwise each client would read them from
//! the store for its list.
//!
//! The owner of the room gives the entries and says who may read them, because this node may have missed a removal.

use protocol::{RoomId, Seq};

use super::{Output, UnreadState, news::Recipients};
use crate::{
    messages::LatestRequest,
    room_counts::{HeadUpdate, RoomCounts},
    users::unread::{
        latest_frame::{Detail, NewEntries},
        query::Query,
    },
};

/// A room's request that is under way.
pub(super) struct Fetch {
    pub(super) to: Recipients,
    pub(super) head: RoomCounts,
    /// The updates that have come meanwhile, for the room's tail.
    pub(super) updates: Vec<HeadUpdate>,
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
                    let Some(watched) = self.rooms.get_mut(&room) else { continue };
                    watched.fetch = Some(Box::new(Fetch { to, head: watched.head, updates: Vec::new() }));
                    requests.push(wanted);
                }
            }
        }
        if !requests.is_empty() {
            out.push(Output::Query(Query::Latest(requests)));
        }
        let uncounted = self.send_heads(ready, out);
        self.owe_heads(uncounted);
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

    /// Sends the entries with their heads.
    pub(super) fn latest_found(
        &mut self,
        answers: Vec<(LatestRequest, Option<NewEntries>)>,
        out: &mut Vec<Output>,
    ) {
        let awaited = |(request, new): (LatestRequest, Option<NewEntries>)| {
            let fetch =
                self.rooms.get(&request.room)?.fetch.as_ref().filter(|it| it.head.seq == request.upto)?;
            Some((request.room, fetch.to, new))
        };
        let found = Vec::from_iter(answers.into_iter().filter_map(awaited));
        let uncounted =
            self.send_heads(found.iter().map(|(room, to, new)| (*room, *to, new.as_ref())).collect(), out);
        for (room, _, new) in found {
            let Some(watched) = self.rooms.get_mut(&room) else { continue };
            let (Some(fetch), Some(new)) = (watched.fetch.take(), new) else { continue };
            watched.announced.has_previews = new.has_previews;
            if !self.is_alone {
                self.tails.begin(room, new, self.round);
                self.trim_tail(room);
                fetch.updates.iter().for_each(|update| self.tails.update(room, update));
            }
        }
        self.owe_heads(uncounted);
    }
}
