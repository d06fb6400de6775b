//! Room logs in SQLite.

use std::sync::Arc;

use async_trait::async_trait;
use protocol::{Body, Millis, RoomId, Seq, WriterId};
use rusqlite::{Connection, Statement, params};

use super::{
    SqliteStore,
    codec::{self, LOG_COLUMNS, RowExt, SqliteError, int},
    members::put_derived,
    query::ConnectionExt,
    read_pool::thread_connection,
    retention::{self, DELETED_UPTO},
    row_cache::{BLOCK_ROWS, block_of},
    write_buffer::{LastAppend, RowSelection, in_snapshot, with_buffered_rows},
};
use crate::{
    RoomLog, StoreError,
    log::{
        Append, Appended, BucketHeader, CasOutcome, LogCounts, ReadTask, RetentionState, Row, WriterMark,
        bucket_of, check_erasure,
    },
    members::DerivedUpdates,
    unread::DeletionSearch,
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
        let sql = "SELECT bucket FROM room_bucket WHERE room = ?1 ORDER BY bucket DESC LIMIT 1";
        Ok(self.first(sql, [room.to_bytes()], |row| row.number(0)).await?.unwrap_or(0))
    }

    async fn bucket_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        let last_append = self.write_buffer.last_append(room);
        if let Some(db) = thread_connection() {
            // A read task only needs the state at the time of its call, so it can read here instead of asking the write
            // thread.
            let found = bucket_header(&db, room, bucket).map_err(SqliteError::without_effect)?;
            return Ok(found.map(|header| with_last_append(header, bucket, last_append)));
        }
        // On the write thread, because only there table and buffer are consistent between two appends.
        self.write_log(move |buffered_log| buffered_log.bucket_header(room, bucket)).await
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
                match DeletionSearch::of(*room, &log, first.first(), *mark) {
                    Some(search) if has_deletions(db, *room, search.after)? => Ok((log, Some(search))),
                    Some(_) | None => Ok((log, None)),
                }
            };
            let part: Vec<(LogCounts, Option<DeletionSearch>)> =
                self.read(move |db| logs.iter().map(|log| count(db, log)).collect()).await?;
            for (mut log, search) in part {
                if let Some(search) = search {
                    // Deletions are written together with their rows.
                    log.deleted = search.run(self, &[]).await?;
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
        buffered.retain(|mark| after.is_none_or(|after| mark.writer > after));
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

    async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError> {
        let derived = derived.clone();
        self.write_log(move |buffered_log| {
            buffered_log.ensure_savepoint()?;
            if !derived.participants.is_empty() {
                // The first messages of their threads are looked up in the log.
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

/// A sequence number for comparisons. Callers pass very large ones for "no limit", which would become negative.
fn position(seq: Seq) -> i64 {
    i64::try_from(seq).unwrap_or(i64::MAX)
}

/// Whether an entry behind this one is deleted.
fn has_deletions(db: &Connection, room: RoomId, after: Seq) -> Result<bool, SqliteError> {
    db.exists("SELECT 1 FROM mask WHERE room = ?1 AND target > ?2", (room.to_bytes(), position(after)))
}

/// As [`rows_after`], followed by the buffered rows with these ids.
fn all_rows_after(
    db: &Connection,
    room: RoomId,
    range: (Seq, Seq),
    limit: usize,
    ids: &[i64],
) -> Result<Vec<Row>, SqliteError> {
    let mut rows = with_buffered_rows(db, room, ids, |db| rows_after(db, room, range, limit))?;
    rows.truncate(limit);
    Ok(rows)
}

fn rows_after(
    db: &Connection,
    room: RoomId,
    (after, upto): (Seq, Seq),
    limit: usize,
) -> Result<Vec<Row>, SqliteError> {
    let sql = format!(
        "SELECT {LOG_COLUMNS} FROM room_log WHERE room = ?1 AND seq > max(?2, {DELETED_UPTO}) AND seq <= ?3
         ORDER BY seq LIMIT ?4"
    );
    let mut query = db.prepare_cached(&sql)?;
    let rows = query.query(params![room.to_bytes(), position(after), position(upto), codec::rows(limit)])?;
    codec::collect(rows, |row| codec::log_row(room, row))
}

fn rows_before(db: &Connection, room: RoomId, before: Seq, limit: usize) -> Result<Vec<Row>, SqliteError> {
    let sql = format!(
        "SELECT {LOG_COLUMNS} FROM room_log WHERE room = ?1 AND seq < ?2 AND seq > {DELETED_UPTO}
         ORDER BY seq DESC LIMIT ?3"
    );
    let mut query = db.prepare_cached(&sql)?;
    let rows = query.query(params![room.to_bytes(), position(before), codec::rows(limit)])?;
    let mut rows = codec::collect(rows, |row| codec::log_row(room, row))?;
    rows.reverse();
    Ok(rows)
}

fn writer_marks(
    db: &Connection,
    room: RoomId,
    after: Option<WriterId>,
    limit: usize,
) -> Result<Vec<WriterMark>, SqliteError> {
    let sql =
        "SELECT writer, n, seq FROM writer_mark WHERE room = ?1 AND writer > ?2 ORDER BY writer LIMIT ?3";
    let after = after.map_or_else(Vec::new, |writer| writer.to_bytes().to_vec());
    db.all(sql, (room.to_bytes(), after, codec::rows(limit)), |row| {
        Ok(WriterMark { writer: WriterId::from_u128(row.bits(0)?), n: row.number(1)?, seq: row.number(2)? })
    })
}

/// A bucket's header without buffered appends; see [`super::buffered_log::BufferedLog::bucket_header`].
pub(super) fn bucket_header(
    db: &Connection,
    room: RoomId,
    bucket: u64,
) -> Result<Option<BucketHeader>, SqliteError> {
    let sql = "SELECT epoch, last_seq, owner, write_id, dev_upto, member_seq FROM room_bucket
         WHERE room = ?1 AND bucket = ?2";
    db.first(sql, (room.to_bytes(), int(bucket)), |row| {
        Ok(BucketHeader {
            epoch: row.number(0)?,
            last_seq: row.number(1)?,
            owner: row.bits(2)?,
            write_id: row.bits(3)?,
            marks_upto: row.number(4)?,
            member_seq: row.number(5)?,
        })
    })
}

/// Applies a buffered append to a header, if it is newer.
pub(super) fn with_last_append(
    header: BucketHeader,
    bucket: u64,
    last_append: Option<LastAppend>,
) -> BucketHeader {
    match last_append {
        Some(LastAppend { last_seq, write_id, marks_upto })
            if bucket_of(last_seq) == bucket && last_seq > header.last_seq =>
        {
            BucketHeader { last_seq, write_id, marks_upto, ..header }
        }
        Some(_) | None => header,
    }
}

fn create_bucket(
    db: &Connection,
    room: RoomId,
    bucket: u64,
    new: BucketHeader,
) -> Result<CasOutcome, SqliteError> {
    if let Some(found) = bucket_header(db, room, bucket)? {
        return Ok(CasOutcome::Refused(Some(found)));
    }
    let mut insert = db.prepare_cached("INSERT INTO room_bucket VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)")?;
    insert.execute(params![
        room.to_bytes(),
        int(bucket),
        int(new.epoch),
        int(new.last_seq),
        new.owner.to_be_bytes(),
        new.write_id.to_be_bytes(),
        int(new.marks_upto),
        int(new.member_seq),
    ])?;
    Ok(CasOutcome::Applied(()))
}

/// Writes an append whose condition is met.
pub(super) fn append(db: &Connection, append: &Append) -> Result<(), SqliteError> {
    insert_rows(db, append)?;
    let Append { room, write_id, marks_upto, member_seq, .. } = *append;
    update_header(db, room, LastAppend { last_seq: append.last(), write_id, marks_upto }, Some(member_seq))?;
    put_derived(db, room, &append.derived)
}

/// Updates a bucket's header after an append. `member_seq` is set only if it has changed.
pub(super) fn update_header(
    db: &Connection,
    room: RoomId,
    last_append: LastAppend,
    member_seq: Option<Seq>,
) -> Result<(), SqliteError> {
    let mut update = db.prepare_cached(
        "UPDATE room_bucket SET last_seq = ?3, write_id = ?4, dev_upto = ?5, member_seq = coalesce(?6, member_seq)
         WHERE room = ?1 AND bucket = ?2",
    )?;
    update.execute(params![
        room.to_bytes(),
        int(bucket_of(last_append.last_seq)),
        int(last_append.last_seq),
        last_append.write_id.to_be_bytes(),
        int(last_append.marks_upto),
        member_seq.map(int),
    ])?;
    Ok(())
}

/// `changes` are sequence numbers with the checksums before and after erasure.
fn erase(db: &Connection, room: RoomId, changes: &[(Seq, u32, u32)]) -> Result<bool, SqliteError> {
    let mut query = db.prepare_cached("SELECT 1 FROM room_log WHERE room = ?1 AND seq = ?2 AND crc = ?3")?;
    for (seq, before, _) in changes {
        if !query.exists(params![room.to_bytes(), int(*seq), before])? {
            return Ok(false);
        }
    }
    let mut update =
        db.prepare_cached("UPDATE room_log SET body = NULL, crc = ?3 WHERE room = ?1 AND seq = ?2")?;
    for (seq, _, after) in changes {
        update.execute(params![room.to_bytes(), int(*seq), after])?;
    }
    Ok(true)
}

fn insert_rows(db: &Connection, append: &Append) -> Result<(), SqliteError> {
    // Must not replace existing rows. A duplicate means that the log is inconsistent, and the constraint reports it.
    let sql = format!(
        "INSERT INTO room_log (room, {LOG_COLUMNS}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13)"
    );
    let mut insert = db.prepare_cached(&sql)?;
    for row in &append.rows {
        bind_row(&mut insert, append.room, row)?;
        insert.raw_execute()?;
    }
    Ok(())
}

/// Binds the room and [`LOG_COLUMNS`] to the first thirteen parameters.
pub(super) fn bind_row(insert: &mut Statement<'_>, room: RoomId, row: &Row) -> Result<(), SqliteError> {
    insert.raw_bind_parameter(1, room.to_bytes())?;
    insert.raw_bind_parameter(2, int(row.seq))?;
    insert.raw_bind_parameter(3, int(row.epoch))?;
    insert.raw_bind_parameter(4, row.writer.to_bytes())?;
    insert.raw_bind_parameter(5, int(row.n))?;
    insert.raw_bind_parameter(6, row.from.to_bytes())?;
    insert.raw_bind_parameter(7, int(row.at))?;
    insert.raw_bind_parameter(8, row.kind.as_str())?;
    insert.raw_bind_parameter(9, row.target.map(int))?;
    insert.raw_bind_parameter(10, row.body.as_ref().map(protocol::Body::as_json))?;
    insert.raw_bind_parameter(11, row.checksum())?;
    insert.raw_bind_parameter(12, row.counts.map(|counts| int(counts.messages)))?;
    insert.raw_bind_parameter(13, row.counts.map(|counts| int(counts.room_mentions)))?;
    Ok(())
}

/// The newest sequence number in a room's log; 0 if it is empty. Buffered rows are not included.
pub(super) fn head(db: &Connection, room: RoomId) -> Result<Seq, SqliteError> {
    let sql = "SELECT last_seq FROM room_bucket WHERE room = ?1 ORDER BY bucket DESC LIMIT 1";
    Ok(db.first(sql, [room.to_bytes()], |row| row.number(0))?.unwrap_or(0))
}

pub(super) fn put_marks(db: &Connection, room: RoomId, marks: &[WriterMark]) -> Result<(), SqliteError> {
    let mut upsert = db.prepare_cached(
        "INSERT INTO writer_mark (room, writer, n, seq) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT DO UPDATE SET n = excluded.n, seq = excluded.seq WHERE excluded.seq > seq",
    )?;
    for mark in marks {
        upsert.execute(params![room.to_bytes(), mark.writer.to_bytes(), int(mark.n), int(mark.seq)])?;
    }
    Ok(())
}
