//! Room logs in memory.

use std::collections::{BTreeMap, HashMap, btree_map};

use async_trait::async_trait;
use protocol::{Body, Millis, RoomId, Seq, UserId, WriterId};

use super::{MemoryStore, State};
use crate::{
    RoomLog, StoreError,
    rules::read_marks::unread::{NEWEST_ROWS, counts_from},
    traits::{
        log::{
            Append, Appended, BUCKET_ROWS, BucketHeader, CasOutcome, LogCounts, RECENT_ROWS, RetentionState,
            Row, WriterMark, check_erasure,
        },
        members::DerivedUpdates,
    },
};

/// The log of one room.
#[derive(Default)]
pub(super) struct Log {
    rows: BTreeMap<Seq, Row>,
    buckets: BTreeMap<u64, BucketHeader>,
    marks: HashMap<WriterId, WriterMark>,
    kept: RetentionState,
}

impl Log {
    pub(super) fn head(&self) -> Seq {
        self.buckets.last_key_value().map_or(0, |(_, header)| header.last_seq)
    }

    fn marks_upto(&self) -> Seq {
        self.buckets.last_key_value().map_or(0, |(_, header)| header.marks_upto)
    }

    pub(super) fn author(&self, seq: Seq) -> Option<UserId> {
        self.rows.get(&seq).map(|row| row.from)
    }

    pub(super) fn put_marks(&mut self, marks: &[WriterMark]) {
        for mark in marks {
            let kept = self.marks.entry(mark.writer).or_insert(*mark);
            if kept.seq < mark.seq {
                *kept = *mark;
            }
        }
    }

    fn append(&mut self, append: &Append) -> Result<CasOutcome<Appended>, StoreError> {
        let Some(header) = self.buckets.get_mut(&append.bucket()) else {
            return Ok(CasOutcome::Refused(None));
        };
        if header.epoch != append.epoch || header.last_seq != append.expected_last {
            return Ok(CasOutcome::Refused(Some(*header)));
        }
        if self.rows.range(append.expected_last + 1..).next().is_some() {
            return Err(StoreError::Corrupt(format!(
                "there are rows above the last one, {}",
                append.expected_last
            )));
        }
        header.last_seq = append.last();
        header.write_id = append.write_id;
        header.marks_upto = append.marks_upto;
        header.member_seq = append.member_seq;
        self.rows.extend(append.rows.iter().map(|row| (row.seq, row.clone())));
        Ok(CasOutcome::Applied(Appended { derived_upto: append.last() }))
    }
}

impl State {
    fn log(&self, room: RoomId) -> Option<&Log> {
        self.logs.get(&room)
    }
}

#[async_trait]
impl RoomLog for MemoryStore {
    fn incarnation_offset(&self) -> u64 {
        self.incarnation_offset.load(std::sync::atomic::Ordering::Relaxed)
    }

    fn is_shared(&self) -> bool {
        self.delay.is_some()
    }

    async fn bucket_hint(&self, room: RoomId) -> Result<u64, StoreError> {
        let state = self.state();
        Ok(state.log(room).and_then(|log| log.buckets.last_key_value()).map_or(0, |(bucket, _)| *bucket))
    }

    async fn bucket_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        let header = |state: &mut State| state.log(room).and_then(|log| log.buckets.get(&bucket)).copied();
        Ok(self.request(header).await)
    }

    async fn create_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        header: BucketHeader,
    ) -> Result<CasOutcome, StoreError> {
        let create = |state: &mut State| match state.logs.entry(room).or_default().buckets.entry(bucket) {
            btree_map::Entry::Occupied(found) => CasOutcome::Refused(Some(*found.get())),
            btree_map::Entry::Vacant(place) => {
                place.insert(header);
                CasOutcome::Applied(())
            }
        };
        Ok(self.request(create).await)
    }

    async fn take_over(
        &self,
        room: RoomId,
        bucket: u64,
        expected_epoch: u64,
        expected_last: Option<Seq>,
        epoch: u64,
        owner: u128,
    ) -> Result<CasOutcome, StoreError> {
        let take_over = |state: &mut State| {
            let Some(header) = state.logs.get_mut(&room).and_then(|log| log.buckets.get_mut(&bucket)) else {
                return CasOutcome::Refused(None);
            };
            if header.epoch != expected_epoch || expected_last.is_some_and(|last| last != header.last_seq) {
                return CasOutcome::Refused(Some(*header));
            }
            header.epoch = epoch;
            header.owner = owner;
            CasOutcome::Applied(())
        };
        Ok(self.request(take_over).await)
    }

    async fn append(&self, append: &Append) -> Result<CasOutcome<Appended>, StoreError> {
        append.check()?;
        let write = |state: &mut State| {
            let outcome = state.logs.entry(append.room).or_default().append(append)?;
            if matches!(outcome, CasOutcome::Applied(_)) {
                state.put_derived(append.room, &append.derived);
            }
            Ok(outcome)
        };
        self.request(write).await
    }

    async fn rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError> {
        let state = self.state();
        let Some(log) = state.log(room) else { return Ok(Vec::new()) };
        let first = log.kept.first_row().max(after.saturating_add(1));
        if first > upto {
            return Ok(Vec::new());
        }
        Ok(log.rows.range(first..=upto).take(limit).map(|(_, row)| row.clone()).collect())
    }

    async fn rows_before(&self, room: RoomId, before: Seq, limit: usize) -> Result<Vec<Row>, StoreError> {
        let state = self.state();
        let Some(log) = state.log(room) else { return Ok(Vec::new()) };
        let first = log.kept.first_row();
        if first >= before {
            return Ok(Vec::new());
        }
        let mut rows: Vec<_> =
            log.rows.range(first..before).rev().take(limit).map(|(_, row)| row.clone()).collect();
        rows.reverse();
        Ok(rows)
    }

    async fn heads(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        let state = self.state();
        Ok(rooms.iter().map(|room| state.log(*room).map_or(0, Log::head)).collect())
    }

    async fn log_counts(&self, marks: &[(RoomId, Seq)]) -> Result<Vec<LogCounts>, StoreError> {
        let mut counts = Vec::with_capacity(marks.len());
        for (room, mark) in marks {
            let derived_upto = self.state().log(*room).map_or(0, Log::marks_upto);
            let newest = self.rows_before(*room, Seq::MAX, NEWEST_ROWS).await?;
            counts.push(counts_from(self, *room, newest, derived_upto, *mark).await?);
        }
        Ok(counts)
    }

    async fn log_tail(&self, room: RoomId, _near: Seq) -> Result<(Vec<Row>, Seq), StoreError> {
        let state = self.state();
        let Some(log) = state.log(room) else { return Ok((Vec::new(), 0)) };
        let after = log.head().saturating_sub(RECENT_ROWS as u64);
        let rows = log.rows.range(log.kept.first_row().max(after + 1)..).map(|(_, row)| row.clone());
        Ok((rows.collect(), log.marks_upto()))
    }

    async fn writer_mark(&self, room: RoomId, writer: WriterId) -> Result<Option<WriterMark>, StoreError> {
        Ok(self.state().log(room).and_then(|log| log.marks.get(&writer)).copied())
    }

    async fn writer_marks(
        &self,
        room: RoomId,
        after: Option<WriterId>,
        limit: usize,
    ) -> Result<Vec<WriterMark>, StoreError> {
        let state = self.state();
        let marks = state.log(room).into_iter().flat_map(|log| log.marks.values());
        let mut marks: Vec<_> =
            marks.filter(|mark| Some(mark.writer) > after && !mark.expires()).copied().collect();
        marks.sort_by_key(|mark| mark.writer);
        marks.truncate(limit);
        Ok(marks)
    }

    async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError> {
        self.state().put_derived(room, derived);
        Ok(())
    }

    async fn erase(&self, room: RoomId, rows: &[Row]) -> Result<bool, StoreError> {
        check_erasure(rows)?;
        let mut state = self.state();
        let Some(log) = state.logs.get_mut(&room) else { return Ok(false) };
        if rows.iter().any(|row| log.rows.get(&row.seq) != Some(row)) {
            return Ok(false);
        }
        log.rows.extend(rows.iter().map(|row| (row.seq, row.erased())));
        Ok(true)
    }

    async fn replace_body(&self, room: RoomId, row: &Row, body: &Body) -> Result<bool, StoreError> {
        let new = row.with_body(body)?;
        let mut state = self.state();
        let stored = state.logs.get_mut(&room).and_then(|log| log.rows.get_mut(&row.seq));
        let Some(stored) = stored.filter(|stored| **stored == *row) else { return Ok(false) };
        *stored = new;
        Ok(true)
    }

    async fn retention_state(&self, room: RoomId) -> Result<RetentionState, StoreError> {
        Ok(self.state().log(room).map_or_else(RetentionState::default, |log| log.kept))
    }

    async fn set_expired(&self, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        let mut state = self.state();
        let kept = &mut state.logs.entry(room).or_default().kept;
        kept.expired = upto.max(kept.expired);
        Ok(())
    }

    async fn set_oldest_bucket(&self, room: RoomId, oldest: u64) -> Result<(), StoreError> {
        let mut state = self.state();
        let kept = &mut state.logs.entry(room).or_default().kept;
        kept.oldest = oldest.max(kept.oldest);
        Ok(())
    }

    async fn empty_bucket(&self, room: RoomId, bucket: u64, _now: Millis) -> Result<(), StoreError> {
        let mut state = self.state();
        let log = state.logs.entry(room).or_default();
        log.kept.check_emptying(bucket)?;
        log.kept.emptied = bucket + 1;
        let last = (bucket + 1) * BUCKET_ROWS;
        log.rows = log.rows.split_off(&(last + 1));
        state.thread_entries.retain(|(of, entry)| *of != room || entry.root > last);
        state.edits.retain(|(of, edit)| *of != room || edit.target > last);
        state.bucket_indexes.remove(&(room, bucket));
        state.change_lists.retain(|(of, target, _), _| *of != room || *target > last);
        state.layouts.remove(&(room, bucket));
        state.file_uses.retain(|(of, used)| *of != room || used.seq > last);
        Ok(())
    }
}
