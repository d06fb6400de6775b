//! What a seed decides.

use std::fmt;

/// Messages that are written while no viewer can read the room: one that gets a thread, a reply in an older thread, and the last
/// one before the newcomer joins.
pub(super) const HIDDEN: usize = 3;

/// Everybody in a world. All are members of a public lobby.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Person {
    /// Owns the room, and writes the hidden messages.
    Ann,
    /// A member from the beginning.
    Bob,
    /// Has nothing to do with the room.
    Stranger,
    /// Joins after the hidden messages. In some stories, they have been a member before.
    Newcomer,
    /// Is invited after the hidden messages, and doesn't join.
    Invited,
    /// Follows the older thread, and is removed before the hidden messages.
    Removed,
    /// The same, but banned.
    Banned,
    /// Has a direct room with Ann, and is blocked by her and Bob. In some stories, they join a public room with the newcomer.
    Blocked,
}

impl Person {
    /// Bob is the last of those who ask.
    pub(super) const ALL: [Self; 8] = [
        Self::Ann,
        Self::Stranger,
        Self::Newcomer,
        Self::Invited,
        Self::Removed,
        Self::Banned,
        Self::Blocked,
        Self::Bob,
    ];
}

/// The room with the hidden messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    PrivateSinceJoined,
    PublicSinceJoined,
    Private,
    Public,
    /// Private. Its history changes to `all` after the hidden messages.
    HistoryOpened,
    /// Private until after the hidden messages.
    MadePublic,
    /// Private, with history since joining.
    Ephemeral,
    /// People leave it in place of being removed or banned.
    Group,
    /// Of Ann and Bob. All others are strangers to it.
    Direct,
}

impl Place {
    pub(super) const ALL: [Self; 9] = [
        Self::PrivateSinceJoined,
        Self::PublicSinceJoined,
        Self::Private,
        Self::Public,
        Self::HistoryOpened,
        Self::MadePublic,
        Self::Ephemeral,
        Self::Group,
        Self::Direct,
    ];

    /// Whether it is public in the end.
    pub(super) fn is_public(self) -> bool {
        matches!(self, Self::PublicSinceJoined | Self::Public | Self::MadePublic)
    }
}

/// A property of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Property {
    Text,
    Author,
    Mentions,
    Files,
}

/// How a world differs from the first one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Difference {
    /// In one property of one hidden message.
    One(Property, usize),
    /// In all properties of all of them, so that few stories try them all.
    All,
    /// The room was never created.
    Room,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Story {
    seed: u64,
    pub(super) place: Place,
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {} ({:?})", self.seed, self.place)
    }
}

impl Story {
    pub(super) fn new(seed: u64) -> Self {
        Self { seed, place: Place::ALL[seed as usize % Place::ALL.len()] }
    }

    /// A number that depends only on the seed and the question, so that all worlds get the same one.
    fn below(self, bound: usize, question: &str) -> usize {
        usize::from(blake3::hash(format!("{} {question}", self.seed).as_bytes()).as_bytes()[0]) % bound
    }

    /// Whether something happens that does in so many of four stories.
    pub(super) fn happens(self, of_four: usize, what: &str) -> bool {
        self.below(4, what) < of_four
    }

    /// Whether the last hidden message is edited when the newcomer is there. The edit is an entry that they may read.
    pub(super) fn has_late_edit(self) -> bool {
        self.happens(1, "late edit")
    }

    /// The worlds that are compared with the first one.
    pub(super) fn differences(self) -> [Difference; 2] {
        let property = match self.seed % 5 {
            0 => Property::Text,
            1 => Property::Author,
            2 => Property::Mentions,
            3 => Property::Files,
            _ if self.place.is_public() => Property::Text,
            _ => return [Difference::All, Difference::Room],
        };
        let messages = if property == Property::Author && self.has_late_edit() { HIDDEN - 1 } else { HIDDEN };
        [Difference::All, Difference::One(property, self.below(messages, "message"))]
    }

    /// Whether this property of a hidden message is another than in the first world.
    pub(super) fn changes(self, difference: Option<Difference>, property: Property, message: usize) -> bool {
        let is_shown = property == Property::Author && message == HIDDEN - 1 && self.has_late_edit();
        difference == Some(Difference::One(property, message))
            || difference == Some(Difference::All) && !is_shown
    }

    /// Whether somebody must not notice a difference.
    pub(super) fn hides(self, difference: Difference, person: Person) -> bool {
        match (person, self.place) {
            (Person::Ann | Person::Bob, _) => false,
            (_, Place::Direct) | (Person::Stranger | Person::Blocked, _)
                if difference == Difference::Room =>
            {
                true
            }
            _ if difference == Difference::Room => false,
            (_, Place::Public) => person == Person::Banned,
            (Person::Newcomer, Place::Private) => false,
            _ => true,
        }
    }

    /// Those who ask.
    pub(super) fn viewers(self) -> Vec<Person> {
        let asks = |person: &Person| *person == Person::Bob || self.hides(Difference::All, *person);
        Person::ALL.into_iter().filter(asks).collect()
    }
}
