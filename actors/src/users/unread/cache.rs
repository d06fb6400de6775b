//! The summaries of the rooms that are placed on this node, within a limit of memory. They outlast the rooms' actors.

use std::{collections::HashMap, time::Duration};

use protocol::{RoomId, Seq, UserId};
use store::{
    rules::read_marks::log_summary::{LogGrowth, LogSummary},
    traits::log::LogCounts,
};
use tokio::time::Instant;

/// Memory for all summaries: some 100,000 rooms. Beyond it the half goes that was used least recently.
const MAX_BYTES: usize = 64 * 1024 * 1024;
/// What a room takes in the map, with its spare capacity.
const SLOT_BYTES: usize = 2 * size_of::<(RoomId, Slot)>();
/// How long a room has no summary after a deletion that only the store can count. Such deletions come in series. Each would void the
/// reads for a new summary, and with a slow database its members would wait until the series ends.
const UNSETTLED: Duration = Duration::from_secs(5);

/// What is known of a room.
#[derive(Debug)]
pub(super) enum Summary {
    /// The store is being read. Holds what the room has committed meanwhile.
    Awaited(Option<LogGrowth>),
    /// Nothing until this time: see [`UNSETTLED`].
    Unsettled(Instant),
    Deleted,
    Ephemeral,
    Durable(LogSummary),
}

/// What the node on which a room is placed says of it to a member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Counted {
    /// Nothing: read the store.
    Unknown,
    /// It is reading the store: ask again.
    Pending,
    Deleted,
    Ephemeral,
    Durable(LogCounts),
}

/// A read of the store that a summary needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Read {
    pub(super) room: RoomId,
    /// A mark to count from, or `None` for the end of the log.
    pub(super) mark: Option<Seq>,
    /// The slot that it is for. One that has replaced it may know more, so it takes no answer of this read.
    slot: u64,
}

struct Slot {
    id: u64,
    used: u64,
    summary: Summary,
}

impl Slot {
    fn bytes(&self) -> usize {
        SLOT_BYTES + if let Summary::Durable(log) = &self.summary { log.bytes() } else { 0 }
    }
}

/// Holds a summary only while it has missed nothing, as far as this node can know.
#[derive(Default)]
pub(super) struct Cache {
    slots: HashMap<RoomId, Slot>,
    bytes: usize,
    /// Counts uses, to tell which came first.
    uses: u64,
}

impl Cache {
    pub(super) fn has(&self, room: RoomId) -> bool {
        self.slots.contains_key(&room)
    }

    /// The head of a durable room.
    pub(super) fn head(&self, room: RoomId) -> Option<Seq> {
        let Summary::Durable(log) = &self.slots.get(&room)?.summary else { return None };
        Some(log.head())
    }

    /// Counts behind the mark of a member, or says what has to be read first.
    pub(super) fn count(&mut self, user: UserId, room: RoomId, mark: Seq) -> Result<Counted, Read> {
        let is_over =
            |slot: &Slot| matches!(slot.summary, Summary::Unsettled(until) if until <= Instant::now());
        if self.slots.get(&room).is_some_and(is_over) {
            self.remove(room);
        }
        let count = |slot: &mut Slot| match &slot.summary {
            Summary::Unsettled(_) => Ok(Counted::Unknown),
            Summary::Awaited(_) => Err(Read { room, mark: None, slot: slot.id }),
            Summary::Deleted => Ok(Counted::Deleted),
            Summary::Ephemeral => Ok(Counted::Ephemeral),
            Summary::Durable(log) => match log.counts(mark) {
                // The member's node has to store the mark of their own message first.
                Some(log) if log.authors.iter().any(|author| author.user == user) => Ok(Counted::Unknown),
                Some(log) => Ok(Counted::Durable(LogCounts { authors: Vec::new(), ..log })),
                None => Err(Read { room, mark: Some(mark), slot: slot.id }),
            },
        };
        self.change(room, count).unwrap_or_else(|| {
            Err(Read { room, mark: None, slot: self.insert(room, Summary::Awaited(None)) })
        })
    }

    /// Takes the answer to a read of the log's end; `None` if there is none.
    pub(super) fn found(&mut self, read: Read, found: Option<Summary>) {
        if !self.awaits(read) {
            return;
        }
        let Some(mut found) = found else { return self.remove(read.room) };
        self.change(read.room, |slot| {
            if let (Summary::Awaited(Some(growth)), Summary::Durable(log)) = (&slot.summary, &mut found) {
                log.grow(growth);
            }
            slot.summary = found;
        });
    }

    /// Takes the answer to a read from a mark on.
    pub(super) fn learn(&mut self, read: Read, mark: Seq, counts: &LogCounts) {
        if self.awaits(read) {
            self.change(read.room, |slot| {
                if let Summary::Durable(log) = &mut slot.summary {
                    log.learn(mark, counts);
                }
            });
        }
    }

    fn awaits(&self, read: Read) -> bool {
        self.slots.get(&read.room).is_some_and(|slot| slot.id == read.slot)
    }

    /// A durable room has committed entries.
    pub(super) fn grow(&mut self, room: RoomId, growth: impl FnOnce() -> LogGrowth) {
        self.change(room, |slot| match &mut slot.summary {
            Summary::Awaited(missed) => missed.get_or_insert_default().merge(&growth()),
            Summary::Durable(log) => log.grow(&growth()),
            Summary::Unsettled(_) | Summary::Deleted | Summary::Ephemeral => {}
        });
    }

    /// A durable room has committed entries whose effect on the counts only the store knows.
    pub(super) fn unsettle(&mut self, room: RoomId) {
        if self.has(room) {
            self.insert(room, Summary::Unsettled(Instant::now() + UNSETTLED));
        }
    }

    /// An ephemeral room has committed entries. If they create it, its claim could not know its kind.
    pub(super) fn set_ephemeral(&mut self, room: RoomId) {
        if self.head(room).is_some() {
            self.insert(room, Summary::Ephemeral);
        }
    }

    /// Another node has committed entries up to this one.
    pub(super) fn grown_elsewhere(&mut self, room: RoomId, head: Seq) {
        let is_behind = |slot: &Slot| match &slot.summary {
            Summary::Awaited(_) => true,
            Summary::Durable(log) => log.head() < head,
            Summary::Unsettled(_) | Summary::Deleted | Summary::Ephemeral => false,
        };
        if self.slots.get(&room).is_some_and(is_behind) {
            self.remove(room);
        }
    }

    /// A member has read up to this entry.
    pub(super) fn read_upto(&mut self, room: RoomId, mark: Seq) {
        if self.head(room).is_some_and(|head| head < mark) {
            self.remove(room);
        }
    }

    /// Returns the id of the new slot.
    pub(super) fn insert(&mut self, room: RoomId, summary: Summary) -> u64 {
        self.remove(room);
        self.uses += 1;
        let slot = Slot { id: self.uses, used: self.uses, summary };
        self.bytes += slot.bytes();
        self.slots.insert(room, slot);
        self.shrink();
        self.uses
    }

    pub(super) fn remove(&mut self, room: RoomId) {
        self.bytes -= self.slots.remove(&room).map_or(0, |slot| slot.bytes());
    }

    pub(super) fn retain(&mut self, stays: impl Fn(RoomId) -> bool) {
        self.retain_slots(|room, _| stays(room));
    }

    fn retain_slots(&mut self, stays: impl Fn(RoomId, &Slot) -> bool) {
        self.slots.retain(|room, slot| stays(*room, slot));
        self.slots.shrink_to_fit();
        self.bytes = self.slots.values().map(Slot::bytes).sum();
    }

    fn change<T>(&mut self, room: RoomId, change: impl FnOnce(&mut Slot) -> T) -> Option<T> {
        let slot = self.slots.get_mut(&room)?;
        self.uses += 1;
        slot.used = self.uses;
        self.bytes -= slot.bytes();
        let result = change(slot);
        self.bytes += slot.bytes();
        self.shrink();
        Some(result)
    }

    fn shrink(&mut self) {
        if self.bytes > MAX_BYTES {
            let mut uses: Vec<u64> = self.slots.values().map(|slot| slot.used).collect();
            let median = *uses.select_nth_unstable(self.slots.len() / 2).1;
            self.retain_slots(|_, slot| slot.used >= median);
        }
    }
}

#[cfg(test)]
mod tests {
    use store::traits::{log::MessageCounts, marks::AuthorMark};

    use super::*;
    use crate::test_support::{ANN, BOB, ROOM};

    fn empty_log() -> Option<Summary> {
        Some(Summary::Durable(LogSummary::of(&[], 0)))
    }

    #[test]
    fn what_is_committed_during_a_read_is_added_to_its_answer() {
        let mut cache = Cache::default();
        let read = cache.count(BOB, ROOM, 0).unwrap_err();
        assert_eq!(cache.count(ANN, ROOM, 1), Err(read), "they share it");
        let total = MessageCounts { messages: 3, room_mentions: 0 };
        let authors = vec![AuthorMark { user: ANN, seq: 3 }];
        cache.grow(ROOM, || LogGrowth { head: 3, total, authors, ..LogGrowth::default() });
        cache.found(read, empty_log());
        let log = LogCounts { head: 3, total, ..LogCounts::default() };
        assert_eq!(cache.count(BOB, ROOM, 0), Ok(Counted::Durable(log)));
        assert_eq!(cache.count(ANN, ROOM, 1), Ok(Counted::Unknown), "her mark is not stored");
    }

    #[test]
    fn an_answer_from_before_another_node_has_written_is_not_kept() {
        let mut cache = Cache::default();
        let early = cache.count(BOB, ROOM, 0).unwrap_err();
        cache.grown_elsewhere(ROOM, 1);
        let later = cache.count(BOB, ROOM, 0).unwrap_err();
        cache.found(early, empty_log());
        assert_eq!(cache.count(BOB, ROOM, 0), Err(later));
        cache.found(later, empty_log());
        cache.grown_elsewhere(ROOM, 0);
        assert!(cache.has(ROOM));
        cache.grown_elsewhere(ROOM, 1);
        assert_eq!((cache.has(ROOM), cache.bytes), (false, 0));
    }

    #[test]
    fn rooms_that_are_in_use_stay_when_memory_is_full() {
        let (mut cache, most) = (Cache::default(), MAX_BYTES / SLOT_BYTES);
        for number in 0..most as u128 + 10 {
            cache.insert(RoomId::from_u128(number), Summary::Deleted);
            if number % 1_000 == 999 {
                assert_eq!(cache.count(BOB, ROOM, 0), Ok(Counted::Deleted));
            }
        }
        assert!(cache.slots.len() < most && cache.has(ROOM) && !cache.has(RoomId::from_u128(0)));
    }

    #[tokio::test(start_paused = true)]
    async fn members_do_not_wait_for_a_summary_while_old_messages_are_being_deleted() {
        let (mut cache, user, room) = (Cache::default(), UserId::from_u128(1), RoomId::from_u128(1));
        let voided = cache.count(user, room, 0).unwrap_err();
        cache.unsettle(room);
        cache.found(voided, Some(Summary::Deleted));
        assert_eq!(cache.count(user, room, 0), Ok(Counted::Unknown));
        tokio::time::advance(UNSETTLED).await;
        assert!(cache.count(user, room, 0).is_err(), "a new one is read");
    }
}
