//! Room logs in SQLite.

use std::{collections::BTreeSet, sync::Arc};

use async_trait::async_trait;
use protocol::{Body, Millis, RoomId, Seq, WriterId};
use rusqlite::Connection;

use super::{
    SqliteStore,
    codec::{RowExt, SqliteError, int},
    log_tables::{
        all_rows_after, bucket_header, create_bucket, erase, has_deletions, has_erasures, head, rows_after,
        rows_before, with_last_append, writer_marks,
    },
    members::{expire_marks, put_derived},
    query::ConnectionExt,
    retention,
    row_cache::{BLOCK_ROWS, block_of},
    write_buffer::{RowSelection, in_snapshot, with_buffered_rows},
};
use crate::{
    RoomLog, StoreError,
    rules::read_marks::unread::{DeletionSearch, erased},
    traits::{
        log::{
            Append, Appended, BucketEnd, BucketHeader, CasOutcome, LogCounts, ReadTask, RetentionState, Row,
            WriterMark, check_erasure,
        },
        members::DerivedUpdates,
    },
};

/// Rooms whose messages are counted in one query: some 5 ms, for which other readers may wait.
const COUNTED_AT_ONCE: usize = 200;

#[async_trait]
impl RoomLog for SqliteStore {
    /// The folder is locked.
    fn is_shared(&self) -> bool {
        false
    }

    fn db_system(&self) -> &'static str {
        "sqlite"
    }

    fn incarnation_offset(&self) -> u64 {
        self.incarnation_offset
    }

    async fn run_read_task(&self, task: ReadTask) -> Result<(), StoreError> {
        self.read_pool.run_task(task)
    }

    async fn bucket_hint(&self, room: RoomId) -> Result<u64, StoreError> {
        self.read(move |db| last_bucket(db, room)).await
    }

    async fn log_bounds(&self, room: RoomId) -> Result<Option<(BucketEnd, RetentionState)>, StoreError> {
        let last_append = self.write_buffer.last_append(room);
        let bounds = move |db: &Connection| {
            let bucket = last_bucket(db, room)?;
            let Some(header) = bucket_header(db, room, bucket)? else { return Ok(None) };
            Ok(Some((
                with_last_append(header, bucket, last_append).end(),
                retention::retention_state(db, room)?,
            )))
        };
        self.read(move |db| in_snapshot(db, || bounds(db))).await
    }

    async fn bucket_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        let last_append = self.write_buffer.last_append(room);
        let found = self.read(move |db| bucket_header(db, room, bucket)).await?;
        Ok(found.map(|header| with_last_append(header, bucket, last_append)))
    }

    async fn create_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        header: BucketHeader,
    ) -> Result<CasOutcome, StoreError> {
        self.write_log(move |buffered_log| {
            // Only rows of the newest bucket can be buffered.
            buffered_log.flush_room(room)?;
            create_bucket(buffered_log.db(), room, bucket, header)
        })
        .await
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
        self.write_log(move |buffered_log| {
            let Some(found) = buffered_log.bucket_header(room, bucket)? else {
                return Ok(CasOutcome::Refused(None));
            };
            if found.epoch != expected_epoch || expected_last.is_some_and(|last| last != found.last_seq) {
                return Ok(CasOutcome::Refused(Some(found)));
            }
            let sql = "UPDATE room_bucket SET epoch = ?3, owner = ?4 WHERE room = ?1 AND bucket = ?2";
            buffered_log.db().run(sql, (room.to_bytes(), int(bucket), int(epoch), owner.to_be_bytes()))?;
            Ok(CasOutcome::Applied(()))
        })
        .await
    }

    async fn append(&self, append: &Append) -> Result<CasOutcome<Appended>, StoreError> {
        append.check()?;
        let append = append.clone();
        self.write_log(move |buffered_log| buffered_log.append(&append)).await
    }

    async fn rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError> {
        let ids = self.write_buffer.ids(room, after.saturating_add(1)..=upto, limit, RowSelection::Lowest);
        self.read(move |db| all_rows_after(db, room, (after, upto), limit, &ids)).await
    }

    async fn rows_at(&self, room: RoomId, seqs: &BTreeSet<Seq>) -> Result<Vec<Row>, StoreError> {
        let seqs: Vec<Seq> = seqs.range(1..).copied().collect();
        if seqs.is_empty() {
            return Ok(Vec::new());
        }
        let buffered = |run: &[Seq]| {
            let (first, last) = (run[0], run[run.len() - 1]);
            (
                (first - 1, last),
                run.len(),
                self.write_buffer.ids(room, first..=last, run.len(), RowSelection::Lowest),
            )
        };
        let runs: Vec<_> = seqs.chunk_by(|one, next| one + 1 == *next).map(buffered).collect();
        let read_all = move |db: &Connection| {
            let mut rows = Vec::new();
            for (range, limit, ids) in &runs {
                rows.extend(all_rows_after(db, room, *range, *limit, ids)?);
            }
            Ok(rows)
        };
        self.read(move |db| in_snapshot(db, || read_all(db))).await
    }

    /// In one transaction: each would take locks, and read the file's pages again if anything was written meanwhile.
    async fn rows_after_each(
        &self,
        positions: &[(RoomId, Seq)],
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        let buffered = |&(room, after): &(RoomId, Seq)| {
            (
                room,
                after,
                self.write_buffer.ids(room, after.saturating_add(1)..=Seq::MAX, limit, RowSelection::Lowest),
            )
        };
        let logs: Vec<_> = positions.iter().map(buffered).collect();
        let page = move |db: &Connection, (room, after, ids): &(RoomId, Seq, Vec<i64>)| {
            all_rows_after(db, *room, (*after, Seq::MAX), limit, ids)
        };
        self.read(move |db| in_snapshot(db, || logs.iter().map(|log| page(db, log)).collect())).await
    }

    async fn committed_rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Arc<Vec<Row>>, StoreError> {
        let mut rows = Vec::new();
        let mut next = after.saturating_add(1);
        // Readers of fewer rows would read others for nothing.
        while limit >= BLOCK_ROWS && rows.len() < limit && next <= upto && *block_of(next).end() <= upto {
            let (first, last) = block_of(next).into_inner();
            let block = match self.row_cache.get(room, first) {
                Ok(block) => block,
                Err(generation) => {
                    let block = Arc::new(self.rows_after(room, first - 1, last, BLOCK_ROWS).await?);
                    self.row_cache.keep(generation, room, &block);
                    block
                }
            };
            if block.len() < BLOCK_ROWS {
                break; // some were removed
            }
            rows.extend(block[(next - first) as usize..].iter().take(limit - rows.len()).cloned());
            next = last + 1;
        }
        if rows.is_empty() {
            return self.rows_after(room, after, upto, limit).await.map(Arc::new);
        }
        if rows.len() < limit && next <= upto {
            rows.extend(self.rows_after(room, next - 1, upto, limit - rows.len()).await?);
        }
        Ok(Arc::new(rows))
    }

    async fn rows_before(&self, room: RoomId, before: Seq, limit: usize) -> Result<Vec<Row>, StoreError> {
        let ids = self.write_buffer.ids(room, 1..=before.saturating_sub(1), limit, RowSelection::Highest);
        self.read(move |db| {
            let mut rows = with_buffered_rows(db, room, &ids, |db| rows_before(db, room, before, limit))?;
            rows.drain(..rows.len().saturating_sub(limit));
            Ok(rows)
        })
        .await
    }

    async fn heads(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        let buffered = self.write_buffer.heads(rooms);
        let rooms = rooms.to_vec();
        self.read(move |db| {
            let heads = rooms.into_iter().zip(buffered);
            heads.map(|(room, buffered)| Ok(head(db, room)?.max(buffered))).collect()
        })
        .await
    }

    async fn log_counts(&self, marks: &[(RoomId, Seq)]) -> Result<Vec<LogCounts>, StoreError> {
        let mut counts = Vec::with_capacity(marks.len());
        for marks in marks.chunks(COUNTED_AT_ONCE) {
            let buffered = |(room, mark): &(RoomId, Seq)| {
                let newest = self.write_buffer.ids(*room, 1..=Seq::MAX, 1, RowSelection::Highest);
                let first = self.write_buffer.ids(*room, (*mark).max(1)..=Seq::MAX, 1, RowSelection::Lowest);
                (*room, *mark, newest, first)
            };
            let logs: Vec<_> = marks.iter().map(buffered).collect();
            let count = |db: &Connection, (room, mark, newest, first): &(RoomId, Seq, Vec<i64>, Vec<i64>)| {
                let newest = with_buffered_rows(db, *room, newest, |db| rows_before(db, *room, Seq::MAX, 1))?;
                let from = (mark.saturating_sub(1), Seq::MAX >> 1);
                let first = with_buffered_rows(db, *room, first, |db| rows_after(db, *room, from, 1))?;
                let log = LogCounts::of(newest.last(), first.first(), *mark);
                let has_erasures = log.unread().messages > 0 && has_erasures(db, *room, *mark)?;
                match DeletionSearch::of(*room, &log, first.first(), *mark) {
                    Some(search) if has_deletions(db, *room, search.after)? => {
                        Ok((log, Some(search), has_erasures))
                    }
                    Some(_) | None => Ok((log, None, has_erasures)),
                }
            };
            let part: Vec<(LogCounts, Option<DeletionSearch>, bool)> =
                self.read(move |db| logs.iter().map(|log| count(db, log)).collect()).await?;
            for ((mut log, search, has_erasures), (room, mark)) in part.into_iter().zip(marks) {
                if let Some(search) = search {
                    // Deletions are written together with their rows.
                    log.deleted = search.run(self, &[]).await?;
                }
                if has_erasures {
                    let erased = erased::among(self, *room, &log, *mark).await?;
                    log.deleted.merge(&erased);
                }
                counts.push(log);
            }
        }
        Ok(counts)
    }

    async fn writer_mark(&self, room: RoomId, writer: WriterId) -> Result<Option<WriterMark>, StoreError> {
        if let Some(mark) = self.write_buffer.mark(room, writer) {
            return Ok(Some(mark));
        }
        let sql = "SELECT n, seq FROM writer_mark WHERE room = ?1 AND writer = ?2";
        let values = [room.to_bytes(), writer.to_bytes()];
        let found = self.first(sql, values, |row| Ok((row.number(0)?, row.number(1)?))).await?;
        Ok(found.map(|(n, seq)| WriterMark { writer, n, seq }))
    }

    async fn writer_marks(
        &self,
        room: RoomId,
        after: Option<WriterId>,
        limit: usize,
    ) -> Result<Vec<WriterMark>, StoreError> {
        let mut buffered = self.write_buffer.marks(room);
        buffered.retain(|mark| !mark.expires() && after.is_none_or(|after| mark.writer > after));
        self.read(move |db| {
            let mut marks =
                DerivedUpdates { marks: writer_marks(db, room, after, limit)?, ..DerivedUpdates::default() };
            marks.merge(&DerivedUpdates { marks: buffered, ..DerivedUpdates::default() });
            marks.marks.sort_unstable_by_key(|mark| mark.writer);
            marks.marks.truncate(limit);
            Ok(marks.marks)
        })
        .await
    }

    async fn expire_writer_marks(&self, now: Millis) -> Result<bool, StoreError> {
        self.write(move |db| expire_marks(db, now)).await
    }

    async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError> {
        let derived = derived.clone();
        self.write_log(move |buffered_log| {
            buffered_log.ensure_savepoint()?;
            if !derived.participants.is_empty() || !derived.inbox.is_empty() {
                // The authors of their targets are looked up in the log.
                buffered_log.flush_room(room)?;
            }
            put_derived(buffered_log.db(), room, &derived)
        })
        .await
    }

    async fn erase(&self, room: RoomId, rows: &[Row]) -> Result<bool, StoreError> {
        check_erasure(rows)?;
        let change = |row: &Row| (row.seq, row.checksum(), row.erased().checksum());
        let changes: Vec<(Seq, u32, u32)> = rows.iter().map(change).collect();
        self.write_log(move |buffered_log| {
            buffered_log.changes_rows(room);
            buffered_log.flush_room(room)?;
            if let (Some((first, ..)), Some((last, ..))) = (changes.first(), changes.last()) {
                buffered_log.delete_flushed(room, *first, *last)?;
            }
            erase(buffered_log.db(), room, &changes)
        })
        .await
    }

    async fn replace_body(&self, room: RoomId, row: &Row, body: &Body) -> Result<bool, StoreError> {
        let (seq, before, after) = (row.seq, row.checksum(), row.with_body(body)?.checksum());
        let body = body.clone();
        self.write_log(move |buffered_log| {
            buffered_log.changes_rows(room);
            buffered_log.flush_room(room)?;
            buffered_log.delete_flushed(room, seq, seq)?;
            let sql = "UPDATE room_log SET body = ?3, crc = ?4 WHERE room = ?1 AND seq = ?2 AND crc = ?5";
            buffered_log.db().modify(sql, (room.to_bytes(), int(seq), body.as_json(), after, before))
        })
        .await
    }

    async fn retention_state(&self, room: RoomId) -> Result<RetentionState, StoreError> {
        self.read(move |db| retention::retention_state(db, room)).await
    }

    async fn set_expired(&self, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        self.write_log(move |buffered_log| {
            buffered_log.ensure_savepoint()?;
            retention::set_expired(buffered_log.db(), room, upto)
        })
        .await
    }

    async fn set_oldest_bucket(&self, room: RoomId, oldest: u64) -> Result<(), StoreError> {
        self.write_log(move |buffered_log| {
            buffered_log.changes_rows(room);
            buffered_log.ensure_savepoint()?;
            retention::set_oldest_bucket(buffered_log.db(), room, oldest)
        })
        .await
    }

    async fn empty_bucket(&self, room: RoomId, bucket: u64, _now: Millis) -> Result<(), StoreError> {
        // In several transactions, so that appends don't wait for a whole bucket.
        while !self.write(move |db| retention::delete_some_rows(db, room, bucket)).await? {}
        Ok(())
    }
}

fn last_bucket(db: &Connection, room: RoomId) -> Result<u64, SqliteError> {
    let sql = "SELECT bucket FROM room_bucket WHERE room = ?1 ORDER BY bucket DESC LIMIT 1";
    Ok(db.first(sql, [room.to_bytes()], |row| row.number(0))?.unwrap_or(0))
}
