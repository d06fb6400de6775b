//! Takes rooms back that another node has served while this one was paused or cut off.
//!
//! This node had no subscription to these rooms, because it regarded them as its own. If nobody writes to them again, only a new claim
//! brings the missing entries to the sessions here.

use std::collections::BTreeMap;

use protocol::{RoomId, Seq};
use tokio::time::Instant;

use super::Inbound;
use crate::{remote::Location, room::RoomMessage, rooms::OPEN_BYTES};

impl Inbound {
    /// Another node has stored the room's entries up to `head`.
    pub(super) fn written_elsewhere(&self, room: RoomId, head: Seq) {
        let is_behind = self.rooms.context.audiences.durable_head(room).is_some_and(|known| known < head);
        if is_behind && self.rooms.is_local(room) {
            self.remote().outdated_streams.add((room, head));
        }
    }

    /// A node that may have served any room of this one has failed, perhaps before it announced what it had stored.
    pub(super) fn substitute_failed(&self) {
        self.users.unread.outdate();
        for (room, ..) in self.rooms.context.audiences.heads() {
            self.remote().outdated_streams.add((room, 0));
        }
    }

    pub(super) fn reclaim_rooms(&self, now: Instant) {
        let remote = self.remote();
        let newest = BTreeMap::from_iter(remote.outdated_streams.take_due(now));
        for (room, head) in newest {
            let known = self.rooms.context.audiences.durable_head(room);
            if known.is_none_or(|known| (1..=known).contains(&head)) {
                continue;
            }
            let is_asked = match remote.room_location(room) {
                Location::Local => self.rooms.cast(room, OPEN_BYTES, |_| RoomMessage::Reclaim).is_ok(),
                Location::Unknown => false,
                Location::Remote(_) => continue,
            };
            // The claim may fail, so a known entry stays here until it has arrived.
            if !is_asked || head > 0 {
                remote.outdated_streams.add((room, head));
            }
        }
    }
}
