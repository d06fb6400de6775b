//! Who is in which room, and what is unread. All of it follows from the number of a person.

use std::ops::Range;

use protocol::{RoomId, Seq, UserId};

/// Rooms of each person.
pub(super) const ROOMS: usize = 60;
/// Those of them that have unread messages.
const UNREAD_ROOMS: usize = 20;
/// Members of a room, in turn. Each room costs conditional writes, so 20,000 people have no more than 5,000.
const SIZES: [usize; 3] = [100, 500, 2_000];
/// People have one of their first so many rooms open. The others stay without an owner.
const OPENED: usize = 6;

/// A room. Its first entry creates it, and all others are messages.
#[derive(Debug, Clone, Copy)]
pub(super) struct Room {
    /// Its place among the rooms of each member.
    pub(super) slot: usize,
    /// Its first member.
    first: usize,
}

impl Room {
    /// The room of a person at this place.
    pub(super) fn of(person: usize, slot: usize) -> Self {
        Self { slot, first: person - person % size(slot) }
    }

    /// The room that a person has open.
    pub(super) fn opened_by(person: usize) -> Self {
        Self::of(person, person % OPENED)
    }

    /// The rooms of so many people.
    pub(super) fn all(people: usize) -> impl Iterator<Item = Self> {
        (0..ROOMS)
            .flat_map(move |slot| (0..people).step_by(size(slot)).map(move |first| Self { slot, first }))
    }

    pub(super) fn id(self) -> RoomId {
        RoomId::from_u128(hash(&format!("room {} {}", self.slot, self.first)))
    }

    pub(super) fn members(self, people: usize) -> Range<usize> {
        self.first..people.min(self.first + size(self.slot))
    }

    /// The newest entry.
    pub(super) fn head(self) -> Seq {
        10 + self.slot as u64 % 7
    }

    /// Differs between the members, so that nobody passes with the count of another.
    pub(super) fn unread(self, person: usize) -> u64 {
        let turn = (person + self.slot) % ROOMS;
        if turn < UNREAD_ROOMS { 1 + turn as u64 % 8 } else { 0 }
    }
}

pub(super) fn user(person: usize) -> UserId {
    UserId::from_u128(hash(&format!("person {person}")))
}

fn size(slot: usize) -> usize {
    SIZES[slot % SIZES.len()]
}

fn hash(name: &str) -> u128 {
    u128::from_be_bytes(*blake3::hash(name.as_bytes()).as_bytes().first_chunk().unwrap())
}
