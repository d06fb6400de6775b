//! How far back a room can be read. Whoever could not read older entries still can't when the room is opened to more
//! readers: they begin at the entry that opened it.
//!
//! These entries are derived from the log. They are stored beside the deletions.

use protocol::{
    Seq,
    entry::{HistoryAccess, RoomChange, Visibility},
};

use crate::members::RoomRecord;

/// Openings that are read of a room: its newest ones. If there are more, who joined before them reads from their
/// joining on.
pub const MAX_OPENINGS: usize = 64;

/// An entry that opened a room to more readers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Opening {
    /// The entry.
    pub seq: Seq,
    /// To whom.
    pub to: OpenedTo,
}

/// Who can read more than before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenedTo {
    /// Members, who could read only what came after their joining.
    Members,
    /// Everybody: the room became public.
    Public,
}

impl OpenedTo {
    /// The number in the tables.
    pub(crate) fn code(self) -> i64 {
        match self {
            Self::Members => 0,
            Self::Public => 1,
        }
    }

    /// The value with this number. An unknown one is taken for the stricter.
    pub(crate) fn from_code(code: i64) -> Self {
        if code == 1 { Self::Public } else { Self::Members }
    }
}

impl Opening {
    /// The opening that the entry `seq` is, if it is one. `room` is the room before it.
    pub fn of(room: &RoomRecord, change: &RoomChange, seq: Seq) -> Option<Self> {
        let to_members =
            room.history == HistoryAccess::SinceJoined && change.history == Some(HistoryAccess::All);
        let to_public =
            room.visibility != Visibility::Public && change.visibility == Some(Visibility::Public);
        let to = match (to_members, to_public) {
            (true, _) => OpenedTo::Members,
            (false, true) => OpenedTo::Public,
            (false, false) => return None,
        };
        Some(Self { seq, to })
    }
}

/// The first entry that a member may read who has joined with the entry `joined`. `openings` are in rising order.
pub fn first_for_member(history: HistoryAccess, openings: &[Opening], joined: Seq) -> Seq {
    let is_before_all = openings.first().is_some_and(|oldest| joined < oldest.seq);
    let was_restricted =
        openings.iter().any(|opening| opening.seq > joined && opening.to == OpenedTo::Members);
    if history == HistoryAccess::SinceJoined
        || was_restricted
        || (is_before_all && openings.len() >= MAX_OPENINGS)
    {
        return joined;
    }
    openings.iter().rev().find(|opening| opening.seq <= joined).map_or(1, |opening| opening.seq)
}

/// The first entry that somebody may read who is no member of a public room with an open history.
pub fn first_for_visitor(openings: &[Opening]) -> Seq {
    openings.last().map_or(1, |opening| opening.seq)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(openings: &[Opening], joined: Seq) -> Seq {
        first_for_member(HistoryAccess::All, openings, joined)
    }

    #[test]
    fn a_room_that_was_always_open_is_read_from_its_beginning() {
        assert_eq!((all(&[], 9), first_for_visitor(&[])), (1, 1));
        assert_eq!(first_for_member(HistoryAccess::SinceJoined, &[], 9), 9);
    }

    #[test]
    fn opening_a_room_shows_nobody_what_was_said_before() {
        let to_members = Opening { seq: 20, to: OpenedTo::Members };
        let to_public = Opening { seq: 30, to: OpenedTo::Public };
        let openings = [to_members, to_public];
        assert_eq!(all(&openings, 5), 5, "could read from the joining on, and still can");
        assert_eq!(all(&openings, 25), 20, "came to the private room");
        assert_eq!(all(&openings, 35), 30, "came to the public room");
        assert_eq!(first_for_visitor(&openings), 30);
        assert_eq!(all(&[to_public], 5), 1, "a member loses nothing when the room becomes public");
    }

    #[test]
    fn beyond_the_limit_the_oldest_members_read_from_their_joining_on() {
        let openings: Vec<_> =
            (0..MAX_OPENINGS as u64).map(|n| Opening { seq: 100 + n, to: OpenedTo::Public }).collect();
        assert_eq!((all(&openings, 50), all(&openings, 101)), (50, 101));
    }
}
