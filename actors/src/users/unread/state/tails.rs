//! The ends of the logs that this node [follows](crate::users::unread::followers). The rights from an owner's last answer hold for as
//! long as its later entries arrive without a gap.

use std::collections::HashMap;

use protocol::{Entry, RoomId, Seq};

use crate::{
    messages::LatestRequest,
    room_counts::HeadUpdate,
    users::unread::{
        followers::{FOLLOWED_FOR, fit_into_frame},
        latest_frame::NewEntries,
    },
};

#[derive(Default)]
pub(super) struct Tails(HashMap<RoomId, Tail>);

struct Tail {
    new: NewEntries,
    /// The newest entry that has arrived.
    upto: Seq,
    /// The round of the owner's answer.
    since: u64,
}

impl Tail {
    /// `false` if there is a gap, or too much waits.
    fn extend(&mut self, entries: &[Entry]) -> bool {
        for entry in entries {
            if entry.seq > self.upto + 1 {
                return false;
            }
            if entry.seq > self.upto {
                self.new.entries.push(entry.clone());
                self.upto = entry.seq;
            }
        }
        fit_into_frame(&self.new.entries)
    }
}

impl Tails {
    /// Keeps an owner's answer.
    pub(super) fn begin(&mut self, room: RoomId, new: NewEntries, round: u64) {
        match new.entries.last().map(|entry| entry.seq) {
            Some(upto) => self.0.insert(room, Tail { new, upto, since: round }),
            None => self.0.remove(&room),
        };
    }

    pub(super) fn update(&mut self, room: RoomId, update: &HeadUpdate) {
        // An erasure shows only in the deletions.
        if self
            .0
            .get_mut(&room)
            .is_some_and(|tail| !update.deletions.is_empty() || !tail.extend(&update.entries))
        {
            self.0.remove(&room);
        }
    }

    /// The answer to a request, if this node has all of it.
    pub(super) fn answer(&self, request: &LatestRequest) -> Option<&NewEntries> {
        let Tail { new, upto, .. } = self.0.get(&request.room)?;
        let has_entries = new.entries.first()?.seq <= request.after + 1 && *upto >= request.upto;
        (has_entries && request.users.iter().all(|user| new.firsts.contains_key(user))).then_some(new)
    }

    /// Drops a room's entries up to this one.
    pub(super) fn trim(&mut self, room: RoomId, upto: Seq) {
        if let Some(Tail { new, .. }) = self.0.get_mut(&room) {
            new.entries.retain(|entry| entry.seq > upto);
            new.entries.shrink_to_fit();
        }
    }

    pub(super) fn expire(&mut self, round: u64) {
        self.0.retain(|_, tail| round < tail.since + FOLLOWED_FOR.as_secs());
    }
}
