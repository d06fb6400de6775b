//! The counts of a room, from which the unread counts of all its members follow, and how its owner reports them.

use protocol::{Entry, Seq};
use store::{
    rules::read_marks::unread::DeletedMessages,
    traits::{
        log::MessageCounts,
        members::{Concern, Mention},
    },
};

/// Most mentions of one room in a second that are passed on.
pub(crate) const MAX_MENTIONED: usize = 1_000;

/// Most deleted messages of one room in a second that are passed on. The others are read in the store.
const MAX_DELETED: usize = 1_000;

/// The counts of a room up to one entry: its head, or the read mark of a member.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct RoomCounts {
    pub(crate) seq: Seq,
    /// The messages up to `seq`, deleted ones included. `None` until the store or the room's owner has given them.
    pub(crate) totals: Option<MessageCounts>,
}

impl RoomCounts {
    pub(crate) const fn new(seq: Seq, totals: MessageCounts) -> Self {
        Self { seq, totals: Some(totals) }
    }

    pub(crate) const fn without_totals(seq: Seq) -> Self {
        Self { seq, totals: None }
    }

    /// The counts up to `seq`, as far as these tell them.
    pub(crate) fn at(self, seq: Seq) -> Self {
        if seq == self.seq { self } else { Self::without_totals(seq) }
    }

    /// Takes other counts if they are of a later entry, or of the same one while these lack totals. Returns whether it did.
    pub(crate) fn advance(&mut self, to: Self) -> bool {
        let advances = to.seq > self.seq || to.seq == self.seq && self.totals.is_none();
        if advances {
            *self = to;
        }
        advances
    }

    /// The number of entries behind `earlier`, and the messages among them if both totals are known.
    pub(crate) fn since(self, earlier: Self) -> (u64, Option<MessageCounts>) {
        let messages = self.totals.zip(earlier.totals).map(|(now, before)| now.since(before));
        (self.seq.saturating_sub(earlier.seq), messages)
    }
}

/// The unread messages of a member, and how many of them mention the member or everybody. `messages` are all between the member's
/// mark and the head, deleted ones included.
pub(crate) fn unread_for(
    mark: Seq,
    head: Seq,
    messages: MessageCounts,
    deleted: &DeletedMessages,
    mentions: impl Iterator<Item = Mention>,
) -> (u64, u64) {
    let (mut left, mut by_name) = (messages.since(deleted.between(mark, head)), 0);
    for mention in mentions.filter(|it| it.seq > mark && it.seq <= head && !deleted.contains(it.seq)) {
        match mention.concern {
            Concern::Mentioned => by_name += 1,
            Concern::Author { mentions_room } => {
                left = left.since(MessageCounts { messages: 1, room_mentions: mentions_room.into() });
            }
        }
    }
    (left.messages, (left.room_mentions + by_name).min(left.messages))
}

/// A room's new head, and what the entries since the last update mean for single members.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct HeadUpdate {
    /// The head before it: the update has the mentions and deletions of all later entries.
    pub(crate) after: Seq,
    pub(crate) head: RoomCounts,
    pub(crate) mentioned: Vec<Mention>,
    pub(crate) deletions: Deletions,
    /// The new entries, if the room is on another node and this one follows it. A merge drops them.
    pub(crate) entries: Vec<Entry>,
}

impl HeadUpdate {
    /// An update that names the head, but none of the entries before it.
    pub(crate) fn new(head: RoomCounts) -> Self {
        Self { after: head.seq, head, ..Self::default() }
    }

    /// An empty update into which this one merges.
    pub(crate) fn predecessor(&self) -> Self {
        Self::new(RoomCounts::without_totals(self.after))
    }

    /// Adds a later update. If entries lie between the two, or the mentions are too many, receivers see a gap and look the room up.
    pub(crate) fn merge(&mut self, later: Self) {
        self.mentioned.extend(later.mentioned);
        if self.mentioned.len() > MAX_MENTIONED {
            self.mentioned.truncate(MAX_MENTIONED);
            self.after = later.head.seq;
        } else if later.after > self.head.seq {
            self.after = later.after;
        }
        self.head = later.head;
        self.deletions.merge(later.deletions);
    }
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
