//! The summaries of the rooms that are placed on this node, within a limit of memory. They outlast the rooms' actors.

use std::{sync::Arc, time::Duration};

use lru::LruCache;
use protocol::{RoomId, Seq};
use store::rules::{
    read_marks::log_summary::{LogGrowth, LogSummary},
    reading::overview::RoomOverview,
};
use tokio::time::Instant;

use crate::room_summary::Counts;

/// Memory for all summaries: some 100,000 rooms. Beyond it, those go that were used least recently.
const MAX_BYTES: usize = 128 * 1024 * 1024;
/// What a room takes in the map.
const SLOT_BYTES: usize = size_of::<(RoomId, Slot)>() + 64;
/// How long a room is counted in the store after a deletion that only the store can count. Such deletions come in series. Each would
/// void the reads for a new summary, and with a slow database its members would wait until the series ends.
const UNSETTLED: Duration = Duration::from_secs(5);

/// What is known of a room's log.
#[derive(Debug, Default)]
pub(super) enum Log {
    #[default]
    Unread,
    /// The store is being read. Holds what the room has committed meanwhile.
    Reading(Option<LogGrowth>),
    /// Nothing until this time: see [`UNSETTLED`].
    Unsettled(Instant),
    Deleted,
    Ephemeral,
    Durable(LogSummary),
}

impl Log {
    pub(super) fn unsettled() -> Self {
        Self::Unsettled(Instant::now() + UNSETTLED)
    }
}

/// A read of the store that a summary needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Read {
    pub(super) room: RoomId,
    pub(super) part: Part,
    /// The version of that part. If it has been replaced meanwhile, the result of the read is not kept.
    version: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Part {
    LogEnd,
    /// The log from a read mark on.
    LogFrom(Seq),
    Overview,
}

/// The summary of one room.
pub(super) struct Slot {
    pub(super) log: Log,
    log_version: u64,
    pub(super) overview: Option<Arc<RoomOverview>>,
    overview_version: u64,
    /// Since when this node has it.
    pub(super) since: Instant,
    /// It was current at this time: a read of the store began then, or the room committed.
    pub(super) checked_at: Instant,
}

impl Slot {
    fn bytes(&self) -> usize {
        let log = if let Log::Durable(log) = &self.log { log.bytes() } else { 0 };
        SLOT_BYTES + log + self.overview.as_ref().map_or(0, |overview| overview.bytes())
    }

    /// The head of a durable room.
    pub(super) fn head(&self) -> Option<Seq> {
        if let Log::Durable(log) = &self.log { Some(log.head()) } else { None }
    }

    pub(super) fn set_log(&mut self, log: Log) {
        (self.log, self.checked_at) = (log, Instant::now());
        self.log_version += 1;
    }

    pub(super) fn set_overview(&mut self, overview: Option<Arc<RoomOverview>>) {
        self.overview = overview;
        self.overview_version += 1;
    }

    /// The counts after a read mark, or what has to be read first.
    pub(super) fn counts(&mut self, room: RoomId, mark: Seq) -> Result<Counts, Read> {
        if matches!(self.log, Log::Unread)
            || matches!(self.log, Log::Unsettled(until) if until <= Instant::now())
        {
            self.set_log(Log::Reading(None));
        }
        let read = |part| Read { room, part, version: self.log_version };
        match &self.log {
            Log::Unread | Log::Reading(_) => Err(read(Part::LogEnd)),
            Log::Unsettled(_) => Ok(Counts::Unknown),
            Log::Deleted => Ok(Counts::Deleted),
            Log::Ephemeral => Ok(Counts::Ephemeral),
            // Another node has written since. Its announcement, or the next request, drops this summary.
            Log::Durable(log) if log.head() < mark => Ok(Counts::Unknown),
            Log::Durable(log) => match log.counts(mark) {
                Some(counts) => Ok(Counts::Durable(Box::new(counts), log.mentions(mark))),
                None => Err(read(Part::LogFrom(mark))),
            },
        }
    }

    /// The overview, or the read that it needs.
    pub(super) fn overview(&self, room: RoomId) -> Result<Arc<RoomOverview>, Read> {
        self.overview.clone().ok_or(Read { room, part: Part::Overview, version: self.overview_version })
    }

    /// A durable room has committed entries.
    pub(super) fn grow(&mut self, growth: impl FnOnce() -> LogGrowth) {
        self.checked_at = Instant::now();
        match &mut self.log {
            Log::Reading(missed) => missed.get_or_insert_default().merge(&growth()),
            Log::Durable(log) => log.grow(&growth()),
            Log::Unread | Log::Unsettled(_) | Log::Deleted | Log::Ephemeral => {}
        }
    }

    /// Takes the result of a read of the log's end.
    pub(super) fn log_found(&mut self, mut found: Log) {
        if let (Log::Reading(Some(growth)), Log::Durable(log)) = (&self.log, &mut found) {
            log.grow(growth);
        }
        self.log = found;
    }
}

/// Holds a summary only while it has missed nothing, as far as this node can know.
pub(super) struct Cache {
    slots: LruCache<RoomId, Slot>,
    bytes: usize,
    /// Counts the slots that were made. Each has versions of its own.
    made: u64,
}

impl Default for Cache {
    fn default() -> Self {
        Self { slots: LruCache::unbounded(), bytes: 0, made: 0 }
    }
}

impl Cache {
    /// Changes a room's summary. If there is none, it begins an empty one provided that `is_here` says so.
    pub(super) fn change<T>(
        &mut self,
        room: RoomId,
        is_here: impl FnOnce() -> bool,
        change: impl FnOnce(&mut Slot) -> T,
    ) -> Option<T> {
        if !self.slots.contains(&room) && is_here() {
            self.made += 1;
            let (version, now) = (self.made << 32, Instant::now());
            let (log, overview) = (Log::Unread, None);
            let slot = Slot {
                log,
                log_version: version,
                overview,
                overview_version: version,
                since: now,
                checked_at: now,
            };
            self.bytes += slot.bytes();
            self.slots.put(room, slot);
        }
        let slot = self.slots.get_mut(&room)?;
        self.bytes -= slot.bytes();
        let result = change(slot);
        self.bytes += slot.bytes();
        while self.bytes > MAX_BYTES
            && let Some((_, oldest)) = self.slots.pop_lru()
        {
            self.bytes -= oldest.bytes();
        }
        Some(result)
    }

    /// Changes the summary that a read was for, unless that part has been replaced meanwhile.
    pub(super) fn complete(&mut self, read: Read, change: impl FnOnce(&mut Slot)) {
        let version =
            |slot: &Slot| if read.part == Part::Overview { slot.overview_version } else { slot.log_version };
        if self.slots.peek(&read.room).is_some_and(|slot| version(slot) == read.version) {
            self.change(read.room, || false, change);
        }
    }

    pub(super) fn remove_if(&mut self, room: RoomId, goes: impl FnOnce(&Slot) -> bool) {
        if self.slots.peek(&room).is_some_and(goes) {
            self.bytes -= self.slots.pop(&room).map_or(0, |slot| slot.bytes());
        }
    }

    pub(super) fn remove_all(&mut self, goes: impl Fn(RoomId, &Slot) -> bool) {
        let rooms = self.slots.iter().filter(|(room, slot)| goes(**room, slot)).map(|(room, _)| *room);
        Vec::from_iter(rooms).into_iter().for_each(|room| self.remove_if(room, |_| true));
    }
}

#[cfg(test)]
mod tests {
    use store::traits::log::MessageCounts;

    use super::*;
    use crate::test_support::ROOM;

    fn count(cache: &mut Cache) -> Result<Counts, Read> {
        cache.change(ROOM, || true, |slot| slot.counts(ROOM, 0)).unwrap()
    }

    fn find_empty_log(cache: &mut Cache, read: Read) {
        cache.complete(read, |slot| slot.log_found(Log::Durable(LogSummary::of(&[], 0))));
    }

    #[test]
    fn what_is_committed_during_a_read_is_added_to_its_result() {
        let mut cache = Cache::default();
        let read = count(&mut cache).unwrap_err();
        assert_eq!(count(&mut cache), Err(read), "they share it");
        let total = MessageCounts { messages: 3, room_mentions: 0 };
        cache.change(
            ROOM,
            || true,
            |slot| slot.grow(|| LogGrowth { head: 3, total, ..LogGrowth::default() }),
        );
        find_empty_log(&mut cache, read);
        assert!(matches!(count(&mut cache), Ok(Counts::Durable(log, _)) if log.unread() == total));
    }

    #[test]
    fn a_result_from_before_the_summary_was_dropped_is_not_kept() {
        let mut cache = Cache::default();
        let early = count(&mut cache).unwrap_err();
        cache.remove_if(ROOM, |_| true);
        assert_eq!(cache.bytes, 0);
        let later = count(&mut cache).unwrap_err();
        find_empty_log(&mut cache, early);
        assert_eq!(count(&mut cache), Err(later));
    }

    #[test]
    fn rooms_that_are_in_use_stay_when_memory_is_full() {
        let (mut cache, other) = (Cache::default(), RoomId::from_u128(0));
        for room in [ROOM, other, ROOM] {
            cache.change(room, || true, |_| ());
        }
        cache.bytes += MAX_BYTES - 2 * SLOT_BYTES;
        cache.change(RoomId::from_u128(1), || true, |_| ());
        assert!(cache.slots.contains(&ROOM) && !cache.slots.contains(&other));
    }

    #[tokio::test(start_paused = true)]
    async fn members_do_not_wait_for_a_summary_while_old_messages_are_being_deleted() {
        let mut cache = Cache::default();
        let voided = count(&mut cache).unwrap_err();
        cache.change(ROOM, || true, |slot| slot.set_log(Log::unsettled()));
        find_empty_log(&mut cache, voided);
        assert_eq!(count(&mut cache), Ok(Counts::Unknown));
        tokio::time::advance(UNSETTLED).await;
        assert!(count(&mut cache).is_err(), "a new one is read");
    }
}
