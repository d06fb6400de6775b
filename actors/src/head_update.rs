//! What nodes tell each other of new entries in rooms.

use protocol::{Seq, UserId};
use store::log::MessageCounts;

/// Most mentions of one room in a second that are passed on.
pub(crate) const MAX_MENTIONED: usize = 1_000;

/// Most deleted messages of one room in a second that are passed on. The others are read in the store.
const MAX_DELETED: usize = 1_000;

/// What has changed in a room.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct HeadUpdate {
    /// The newest entry.
    pub(crate) head: Seq,
    /// The messages up to it; `None` from nodes of version 0.1.0.
    pub(crate) counts: Option<MessageCounts>,
    /// Users whom new messages mention by name, with the messages.
    pub(crate) mentioned: Vec<(UserId, Seq)>,
    pub(crate) deletions: Deletions,
}

/// The messages that new entries of a durable room delete.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Deletions {
    /// Each with whether it mentioned everybody.
    pub(crate) messages: Vec<(Seq, bool)>,
    /// Whether there may be others, which only the store knows.
    pub(crate) is_incomplete: bool,
}

impl Deletions {
    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty() && !self.is_incomplete
    }

    fn merge(&mut self, later: Self) {
        self.messages.extend(later.messages);
        self.is_incomplete |= later.is_incomplete || self.messages.len() > MAX_DELETED;
        self.messages.truncate(MAX_DELETED);
    }
}

impl HeadUpdate {
    /// Adds a later update.
    pub(crate) fn merge(&mut self, later: Self) {
        (self.head, self.counts) = (later.head, later.counts);
        self.mentioned.extend(later.mentioned);
        self.mentioned.truncate(MAX_MENTIONED); // the store has the others
        self.deletions.merge(later.deletions);
    }
}
