//! Which rooms are unloaded. A large room stays although it is idle, because its next use would have to read all members again.

use std::{cmp::Reverse, sync::atomic::Ordering::Relaxed};

use super::Rooms;
use crate::{remote::Location, room::RoomMessage};

/// From so many memberships on, a room is large. Fewer take at most five reads.
const LARGE_ROOM: usize = 5_000;
/// Memberships in all idle rooms that a node keeps, at 130 to 260 bytes each. Beyond this, the smaller rooms are unloaded.
const KEPT_MEMBERSHIPS: usize = 500_000;
/// How long an idle large room stays: a week.
const KEPT_MS: u64 = 7 * 24 * 60 * 60_000;

impl Rooms {
    /// Ends the actors of idle rooms, except for the largest.
    pub(super) fn unload_idle(&self) {
        let (now, settings) = (self.now(), &self.context.environment.settings);
        let mut idle = Vec::new();
        for (id, room) in self.context.rooms.all() {
            let idle_ms = now.saturating_sub(room.extra.used_at.load(Relaxed));
            if idle_ms > settings.room_idle_ms {
                let may_stay = idle_ms <= KEPT_MS && self.context.remote.room_location(id) == Location::Local;
                idle.push((if may_stay { room.extra.memberships.load(Relaxed) } else { 0 }, room));
            }
        }
        for room in not_kept(idle) {
            let _ = room.actor.cast(RoomMessage::Retire); // it has ended already
        }
    }
}

/// Of rooms with so many memberships, those that are small or don't fit beside larger ones.
fn not_kept<T>(mut rooms: Vec<(usize, T)>) -> impl Iterator<Item = T> {
    rooms.sort_by_key(|(memberships, _)| Reverse(*memberships));
    let mut free = KEPT_MEMBERSHIPS;
    rooms.into_iter().filter_map(move |(memberships, room)| {
        if !(LARGE_ROOM..=free).contains(&memberships) {
            return Some(room);
        }
        free -= memberships;
        None
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_rooms_that_fit_are_kept() {
        let rooms = [4_999, 200_000, 5_000, 500_001, 400_000].map(|size| (size, size));
        assert_eq!(Vec::from_iter(not_kept(rooms.into())), [500_001, 200_000, 4_999]);
    }
}
