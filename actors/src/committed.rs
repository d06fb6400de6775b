//! The queue from the rooms of a node to the notifier. A room never waits for it, and it loses nothing: when it is full, it keeps only
//! the positions of further messages, which the notifier then reads from the log.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use protocol::{Entry, Millis, RoomId, Seq, UserId, mentions::Mentions, threads::ThreadReply};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::{backends::BackendId, staff::assigned_by},
    traits::members::RoomRecord,
};
use tokio::sync::Notify;

/// Listing the people of a larger room would slow down each commit. Its staff are notified as in any room, and its users by a broadcast.
pub const CONVERSATION_MEMBERS: usize = 200;

/// Gets a room, and a deletion or a change of its members that it has just committed. It must not block.
pub type ChangeObserver = Box<dyn Fn(&RoomRecord, &Entry) + Send + Sync>;

/// Messages and replies that a room has committed.
#[derive(Debug)]
pub struct CommittedMessages {
    /// The room.
    pub room: RoomId,
    /// In a direct room, a group conversation or a small room of a backend: its members. Otherwise empty.
    pub people: Vec<UserId>,
    /// The messages, oldest first. Never empty.
    pub messages: Vec<CommittedMessage>,
}

/// What decides whom a message concerns. It has no body, so that long messages don't fill the queue.
#[derive(Debug)]
pub struct CommittedMessage {
    /// Its place in the log.
    pub seq: Seq,
    /// When it was committed.
    pub at: Millis,
    /// Its author.
    pub from: UserId,
    /// Whom it mentions.
    pub mentions: Mentions,
    /// Its thread, if it is in one.
    pub thread: Option<ThreadReply>,
    /// Whether it is no message, but assigns a backend's room with its waiting messages to the user in `mentions`.
    pub is_assignment: bool,
}

/// The positions of committed messages in a room's log. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommittedRange {
    /// The room.
    pub room: RoomId,
    /// As [`CommittedMessages::people`].
    pub people: Vec<UserId>,
    /// The entry before the first message.
    pub after: Seq,
    /// The last message.
    pub upto: Seq,
}

impl CommittedMessages {
    /// The messages and assignments among these entries, except imported ones; `None` if there are none.
    pub fn among(room: RoomId, entries: &[Entry], people: impl FnOnce() -> Vec<UserId>) -> Option<Self> {
        let committed = |entry: &Entry| match entry.kind.is_message() {
            true => Some(CommittedMessage::of(entry)),
            false => BackendId::of_room(room).and_then(|_| CommittedMessage::of_assignment(entry)),
        };
        let messages: Vec<_> =
            entries.iter().filter(|entry| !entry.is_imported()).filter_map(committed).collect();
        (!messages.is_empty()).then(|| Self { room, people: people(), messages })
    }

    /// Keeps only the positions.
    pub fn into_range(self) -> CommittedRange {
        let after = self.messages.first().map_or(0, |first| first.seq - 1);
        let upto = self.messages.last().map_or(0, |last| last.seq);
        CommittedRange { room: self.room, people: self.people, after, upto }
    }

    fn bytes(&self) -> usize {
        let mentions: usize = self.messages.iter().map(|message| size_of_val(&*message.mentions.users)).sum();
        size_of::<Self>() + size_of_val(&*self.people) + size_of_val(&*self.messages) + mentions
    }
}

impl CommittedMessage {
    fn of(Entry { seq, at, from, kind, target, body, .. }: &Entry) -> Self {
        Self {
            seq: *seq,
            at: *at,
            from: *from,
            mentions: body.as_ref().and_then(|body| Mentions::of(kind, body)).unwrap_or_default(),
            thread: body.as_ref().and_then(|body| ThreadReply::of(kind, *target, body)),
            is_assignment: false,
        }
    }

    fn of_assignment(entry: &Entry) -> Option<Self> {
        let mentions = Mentions { users: vec![assigned_by(entry)?], room: false };
        Some(Self { mentions, is_assignment: true, ..Self::of(entry) })
    }
}

/// See the top of this file. It has one reader.
#[derive(Debug)]
pub struct CommittedQueue {
    max_bytes: usize,
    waiting: Mutex<Waiting>,
    filled: Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    batches: Vec<CommittedMessages>,
    bytes: usize,
    /// At most one for each room.
    ranges: HashMap<RoomId, CommittedRange>,
}

impl CommittedQueue {
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self { max_bytes, waiting: Mutex::default(), filled: Notify::new() }
    }

    pub(crate) fn push(&self, batch: CommittedMessages) {
        let mut waiting = self.waiting();
        let bytes = waiting.bytes + batch.bytes();
        // A range grows without gaps, so that it never covers a batch that was queued.
        if bytes > self.max_bytes || waiting.ranges.contains_key(&batch.room) {
            drop(waiting);
            return self.push_range(batch.into_range());
        }
        waiting.bytes = bytes;
        waiting.batches.push(batch);
        drop(waiting);
        self.filled.notify_one();
    }

    /// Adds messages by their positions.
    pub fn push_range(&self, mut range: CommittedRange) {
        let mut waiting = self.waiting();
        if let Some(known) = waiting.ranges.get(&range.room) {
            (range.after, range.upto) = (range.after.min(known.after), range.upto.max(known.upto));
        }
        waiting.ranges.insert(range.room, range);
        drop(waiting);
        self.filled.notify_one();
    }

    /// Waits until something has been added since the last call.
    pub async fn filled(&self) {
        self.filled.notified().await;
    }

    /// Takes all batches, oldest first.
    pub fn take_batches(&self) -> Vec<CommittedMessages> {
        let mut waiting = self.waiting();
        waiting.bytes = 0;
        std::mem::take(&mut waiting.batches)
    }

    /// Takes the positions of the messages that did not fit.
    pub fn take_ranges(&self) -> Vec<CommittedRange> {
        std::mem::take(&mut self.waiting().ranges).into_values().collect()
    }

    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);

    fn batch(seq: Seq) -> CommittedMessages {
        let (from, mentions) = (UserId::from_u128(1), Mentions::default());
        let messages =
            vec![CommittedMessage { seq, at: 0, from, mentions, thread: None, is_assignment: false }];
        CommittedMessages { room: ROOM, people: Vec::new(), messages }
    }

    #[test]
    fn each_message_is_in_one_batch_or_in_one_range() {
        let queue = CommittedQueue::new(batch(1).bytes());
        let queued = || Vec::from_iter(queue.take_batches().iter().map(|batch| batch.messages[0].seq));
        (1..=3).for_each(|seq| queue.push(batch(seq)));
        assert_eq!(queued(), [1]);
        queue.push(batch(4));
        assert_eq!(
            queue.take_ranges(),
            [CommittedRange { room: ROOM, people: Vec::new(), after: 1, upto: 4 }]
        );
        queue.push(batch(5));
        assert_eq!((queued(), queue.take_ranges()), (vec![5], Vec::new()));
    }
}
