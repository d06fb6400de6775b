//! The write thread's side of [`WriteBuffer`]: decides which rows are buffered, and when they are moved to their rooms'
//! logs.
//!
//! ```text
//!   small append ─▶ arrival ─ in parts, oldest room first ─▶ room_log, room_bucket, writer_mark, read_mark
//!   other append ─ after the room's buffered rows ─────────▶ the same, and the derived tables
//! ```

use std::{collections::BTreeMap, sync::Arc};

use protocol::{Body, RoomId, Seq, WriterId, unread::MARK_READ};
use rusqlite::Connection;

use super::{
    codec::{self, LOG_COLUMNS, RowExt, SqliteError, int},
    log_tables,
    marks::put_read_marks,
    members,
    query::ConnectionExt,
    row_cache::RowCache,
    write_buffer::{BufferedRows, LastAppend, WriteBuffer},
};
use crate::{
    StoreError,
    traits::{
        log::{Append, Appended, BUCKET_ROWS, BucketHeader, CasOutcome, WriterMark},
        marks::AuthorMark,
    },
};

/// Number of buffered rows above which each commit also moves some. Rows of one room are moved together, so a larger
/// buffer writes fewer pages per row. Under full load, this size commits a fifth more messages than 8,192 rows. The
/// rows take some 20 MB in the file and are all read when the store is opened.
const MAX_BUFFERED_ROWS: usize = 65_536;
/// Most rows moved with one commit. This keeps the write thread busy for a few milliseconds.
const FLUSH_ROWS: usize = 512;
/// Rows moved for each row that the same commit buffers. A lightly loaded server thus delays its messages only briefly,
/// and a saturated one moves large parts, which write fewer pages per row.
const FLUSHED_PER_BUFFERED: usize = 32;
/// Moved rows deleted from the buffer for each row that a commit may move. Rows of all rooms are interleaved, so most can
/// only be deleted at once, when the last room of a round has moved. That would block the write thread for 50 ms.
const DELETED_PER_FLUSHED: usize = 4;
/// Appends with at least this many bytes of bodies are not buffered, because they fill pages of their own.
const LARGE_APPEND_BYTES: usize = 2048;

/// The writing connection, and an index of the buffered rows.
#[derive(Debug)]
pub(super) struct BufferedLog {
    db: Connection,
    write_buffer: Arc<WriteBuffer>,
    row_cache: Arc<RowCache>,
    /// Rooms with buffered rows by the id of their first one.
    rooms_by_first_id: BTreeMap<i64, RoomId>,
    /// Number of buffered rows.
    buffered_rows: usize,
    /// The id of the next buffered row. Ids are never reused, so a reader that looks up an id finds the right row or
    /// none.
    next_id: i64,
    /// Rows with lower ids are deleted.
    deleted_below: i64,
    /// Changes of the current transaction.
    uncommitted: Uncommitted,
    /// The current job runs in a savepoint.
    has_savepoint: bool,
    /// A commit failed, so the index may differ from the table and has to be rebuilt.
    must_reload: bool,
    /// Rows have lost their content since [`Self::take_erasure`].
    has_erased: bool,
}

#[derive(Debug, Default)]
struct Uncommitted {
    buffered: Vec<(RoomId, BufferedRows)>,
    /// Rooms whose rows up to this id were moved.
    flushed: Vec<(RoomId, i64)>,
    /// Rooms with changed or removed rows.
    changed: Vec<RoomId>,
}

impl BufferedLog {
    /// Takes over a connection and reads which rows are buffered.
    pub(super) fn new(
        db: Connection,
        write_buffer: Arc<WriteBuffer>,
        row_cache: Arc<RowCache>,
    ) -> Result<Self, SqliteError> {
        let mut buffered_log = Self {
            db,
            write_buffer,
            row_cache,
            rooms_by_first_id: BTreeMap::new(),
            buffered_rows: 0,
            next_id: 1,
            deleted_below: 0,
            uncommitted: Uncommitted::default(),
            has_savepoint: false,
            must_reload: false,
            has_erased: false,
        };
        buffered_log.reload()?;
        Ok(buffered_log)
    }

    pub(super) fn db(&self) -> &Connection {
        &self.db
    }

    /// Rebuilds the index from the tables.
    fn reload(&mut self) -> Result<(), SqliteError> {
        let found = unflushed_rows(&self.db)?;
        let last: Option<i64> = self.db.query_row("SELECT max(id) FROM arrival", [], |row| row.get(0))?;
        self.next_id = self.next_id.max(last.unwrap_or(0) + 1);
        (self.deleted_below, self.buffered_rows, self.must_reload) = (0, found.len(), false);
        self.rooms_by_first_id.clear();
        let mut rooms = self.write_buffer.lock();
        rooms.clear();
        for (id, room, last_append, mark, author_mark) in found {
            let known = rooms.entry(room).or_insert_with(|| {
                self.rooms_by_first_id.insert(id, room);
                BufferedRows::new(last_append)
            });
            known.extend(last_append, [id], mark.as_slice(), author_mark.as_slice());
        }
        Ok(())
    }

    /// A bucket's header including buffered and uncommitted appends.
    pub(super) fn bucket_header(
        &self,
        room: RoomId,
        bucket: u64,
    ) -> Result<Option<BucketHeader>, SqliteError> {
        let Some(header) = log_tables::bucket_header(&self.db, room, bucket)? else { return Ok(None) };
        let buffered = self
            .uncommitted
            .buffered
            .iter()
            .rev()
            .find(|(of, _)| *of == room)
            .map(|(_, buffered)| buffered.last_append);
        let last_append = buffered.or_else(|| self.write_buffer.last_append(room));
        Ok(Some(log_tables::with_last_append(header, bucket, last_append)))
    }

    /// Appends if the condition is met.
    pub(super) fn append(&mut self, append: &Append) -> Result<CasOutcome<Appended>, SqliteError> {
        let Some(found) = self.bucket_header(append.room, append.bucket())? else {
            return Ok(CasOutcome::Refused(None));
        };
        if found.epoch != append.epoch || found.last_seq != append.expected_last {
            return Ok(CasOutcome::Refused(Some(found)));
        }
        if is_bufferable(append) && append.member_seq == found.member_seq {
            self.buffer_rows(append)?;
        } else {
            self.flush_room(append.room)?;
            log_tables::append(&self.db, append)?;
        }
        Ok(CasOutcome::Applied(Appended { derived_upto: append.last() }))
    }

    fn buffer_rows(&mut self, append: &Append) -> Result<(), SqliteError> {
        let sql = format!(
            "INSERT INTO arrival (id, room, {LOG_COLUMNS}, write_id, dev_upto)
             VALUES (?15, ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?16, ?17)"
        );
        if append.rows.len() > 1 {
            self.ensure_savepoint()?;
        }
        let first = self.next_id;
        {
            let mut insert = self.db.prepare_cached(&sql)?;
            for row in &append.rows {
                log_tables::bind_row(&mut insert, append.room, row)?;
                insert.raw_bind_parameter(15, self.next_id)?;
                insert.raw_bind_parameter(16, append.write_id.to_be_bytes())?;
                insert.raw_bind_parameter(17, int(append.marks_upto))?;
                insert.raw_execute()?;
                self.next_id += 1;
            }
        }
        let Append { write_id, marks_upto, .. } = *append;
        let last_append = LastAppend { last_seq: append.last(), write_id, marks_upto };
        let mut buffered = BufferedRows::new(last_append);
        buffered.extend(
            last_append,
            first..self.next_id,
            &append.derived.marks,
            &append.derived.author_marks,
        );
        self.uncommitted.buffered.push((append.room, buffered));
        Ok(())
    }

    /// The current job changes or removes rows that readers may have in memory.
    pub(super) fn changes_rows(&mut self, room: RoomId) {
        self.uncommitted.changed.push(room);
        self.has_erased = true;
    }

    /// Whether rows have lost their content since the last call.
    pub(super) fn take_erasure(&mut self) -> bool {
        std::mem::take(&mut self.has_erased)
    }

    /// Moves all buffered rows of a room to its log.
    pub(super) fn flush_room(&mut self, room: RoomId) -> Result<(), SqliteError> {
        self.flush_rows(room, usize::MAX).map(drop)
    }

    /// Moves up to `most` of a room's oldest buffered rows. Returns how many it moved, and whether none are left.
    fn flush_rows(&mut self, room: RoomId, most: usize) -> Result<(usize, bool), SqliteError> {
        self.ensure_savepoint()?;
        let flushed =
            self.uncommitted.flushed.iter().rev().find(|(of, _)| *of == room).map_or(0, |(_, upto)| *upto);
        let (mut ids, mut last_append, mut marks) = (Vec::new(), None, Vec::new());
        let mut author_marks = Vec::new();
        {
            let rooms = self.write_buffer.lock();
            let buffered =
                self.uncommitted.buffered.iter().filter(|(of, _)| *of == room).map(|(_, buffered)| buffered);
            for part in rooms.get(&room).into_iter().chain(buffered) {
                ids.extend(part.ids.iter().copied().filter(|id| *id > flushed));
                marks.extend_from_slice(&part.marks);
                author_marks.extend_from_slice(&part.author_marks);
                last_append = Some(part.last_append);
            }
        }
        let Some(last_append) = last_append.filter(|_| !ids.is_empty()) else { return Ok((0, true)) };
        let left = ids.len().saturating_sub(most);
        let last_seq = last_append.last_seq - left as u64;
        ids.truncate(most);
        let sql = format!(
            "INSERT INTO room_log (room, {LOG_COLUMNS}) SELECT room, {LOG_COLUMNS} FROM arrival WHERE id = ?1"
        );
        let mut insert = self.db.prepare_cached(&sql)?;
        for id in &ids {
            if insert.execute([id])? != 1 {
                return Err(StoreError::Corrupt(format!("room {room}: buffered row {id} is missing")).into());
            }
        }
        drop(insert);
        log_tables::update_header(&self.db, room, LastAppend { last_seq, ..last_append }, None)?;
        members::put_marks(&self.db, room, &marks)?;
        put_read_marks(&self.db, room, &author_marks)?;
        self.uncommitted.flushed.extend(ids.last().map(|last| (room, *last)));
        Ok((ids.len(), left == 0))
    }

    /// Deletes moved rows that are still in the buffer's table, so that erasure leaves no copy there.
    pub(super) fn delete_flushed(&self, room: RoomId, from: Seq, upto: Seq) -> Result<(), SqliteError> {
        let sql = "DELETE FROM arrival WHERE room = ?1 AND seq BETWEEN ?2 AND ?3";
        self.db.run(sql, (room.to_bytes(), int(from), int(upto)))
    }

    /// Called at the start of a transaction. Rebuilds the index after a failed commit.
    pub(super) fn begin(&mut self) -> Result<(), SqliteError> {
        if self.must_reload { self.reload() } else { Ok(()) }
    }

    /// Whether each commit has to move some rows.
    pub(super) fn is_over_limit(&self) -> bool {
        self.buffered_rows > MAX_BUFFERED_ROWS
    }

    /// Whether enough rows are buffered to fill a commit that moves them.
    pub(super) fn has_many_rows(&self) -> bool {
        self.buffered_rows >= FLUSH_ROWS
    }

    /// A measure of the remaining work: buffered rows to move and moved rows to delete.
    pub(super) fn backlog(&self) -> u64 {
        self.buffered_rows as u64 + self.next_id.abs_diff(self.deleted_below)
    }

    /// Moves some of the oldest buffered rows, and deletes rows that were moved.
    pub(super) fn flush_oldest(&mut self) -> Result<(), SqliteError> {
        let buffered: usize = self.uncommitted.buffered.iter().map(|(_, rows)| rows.ids.len()).sum();
        let most = if buffered == 0 { FLUSH_ROWS } else { FLUSH_ROWS.min(buffered * FLUSHED_PER_BUFFERED) };
        let mut left = most;
        let oldest: Vec<(i64, RoomId)> =
            self.rooms_by_first_id.iter().map(|(first, room)| (*first, *room)).take(most).collect();
        let mut flushed_below = 0;
        for (first, room) in oldest {
            if left == 0 {
                break;
            }
            let (flushed, is_all) = self.flush_rows(room, left)?;
            left -= flushed;
            if !is_all {
                flushed_below = first;
                break;
            }
            flushed_below = first + 1;
        }
        self.clean_up(flushed_below, most * DELETED_PER_FLUSHED)
    }

    /// Deletes up to `most` moved rows below the first buffered one. `flushed_below`: all rows below this id were moved.
    fn clean_up(&mut self, flushed_below: i64, most: usize) -> Result<(), SqliteError> {
        let buffered = self.uncommitted.buffered.first().and_then(|(_, buffered)| buffered.ids.first());
        let first = self.rooms_by_first_id.range(flushed_below..).next().map(|(first, _)| first).or(buffered);
        let first = first.copied().unwrap_or(self.next_id);
        if first > self.deleted_below {
            let sql = "SELECT id FROM arrival WHERE id >= ?1 ORDER BY id LIMIT 1 OFFSET ?2";
            let beyond = [self.deleted_below, codec::rows(most)];
            let beyond: Option<i64> = self.db.first(sql, beyond, |row| row.value(0))?;
            let upto = beyond.map_or(first, |beyond| first.min(beyond));
            self.db.run("DELETE FROM arrival WHERE id < ?1", [upto])?;
            self.deleted_below = upto;
        }
        Ok(())
    }

    /// Runs a job in the current transaction. If the job fails, only its own changes are rolled back. An error means
    /// that the whole transaction has failed.
    pub(super) fn run_job(
        &mut self,
        work: impl FnOnce(&mut Self) -> Result<(), StoreError>,
    ) -> Result<(), SqliteError> {
        let before = (self.uncommitted.buffered.len(), self.uncommitted.flushed.len());
        let done = work(self);
        let had_savepoint = std::mem::take(&mut self.has_savepoint);
        if let Err(error) = done {
            if self.db.is_autocommit() {
                // SQLite rolls back the whole transaction by itself when the disk fails, and sometimes when it is full.
                return Err(error.into());
            }
            if had_savepoint {
                self.db.run("ROLLBACK TO work", ())?;
            }
            self.discard_since(before);
        }
        if had_savepoint { self.db.run("RELEASE work", ()) } else { Ok(()) }
    }

    /// Must be called before a job writes a second row, so that all of the job can be rolled back. Jobs that write a
    /// single row need no savepoint, and a savepoint makes SQLite copy every page that it changes.
    pub(super) fn ensure_savepoint(&mut self) -> Result<(), SqliteError> {
        if !self.has_savepoint {
            self.db.run("SAVEPOINT work", ())?;
            self.has_savepoint = true;
        }
        Ok(())
    }

    fn discard_since(&mut self, (buffered, flushed): (usize, usize)) {
        self.uncommitted.buffered.truncate(buffered);
        self.uncommitted.flushed.truncate(flushed);
        self.deleted_below = 0;
    }

    /// Called after a successful commit: makes the changes visible to readers.
    pub(super) fn committed(&mut self) {
        let Uncommitted { buffered, flushed, changed } = std::mem::take(&mut self.uncommitted);
        changed.into_iter().for_each(|room| self.row_cache.forget(room));
        let mut rooms = self.write_buffer.lock();
        for (room, buffered) in buffered {
            self.buffered_rows += buffered.ids.len();
            let known = rooms.entry(room).or_insert_with(|| {
                self.rooms_by_first_id.extend(buffered.ids.first().map(|first| (*first, room)));
                BufferedRows::new(buffered.last_append)
            });
            known.extend(buffered.last_append, buffered.ids, &buffered.marks, &buffered.author_marks);
        }
        for (room, upto) in flushed {
            let Some(known) = rooms.get_mut(&room) else { continue };
            let first = known.ids.first().copied();
            let before = known.ids.len();
            known.ids.retain(|id| *id > upto);
            self.buffered_rows -= before - known.ids.len();
            first.map(|first| self.rooms_by_first_id.remove(&first));
            match known.ids.first() {
                Some(first) => _ = self.rooms_by_first_id.insert(*first, room),
                None => _ = rooms.remove(&room),
            }
        }
    }

    /// Called after a commit that failed or whose outcome is unknown.
    pub(super) fn failed(&mut self) {
        let Uncommitted { changed, .. } = std::mem::take(&mut self.uncommitted);
        changed.into_iter().for_each(|room| self.row_cache.forget(room));
        self.must_reload = true;
    }
}

/// A buffered row's id and room, its effect on the bucket header, and the marks of its writer and its author.
type UnflushedRow = (i64, RoomId, LastAppend, Option<WriterMark>, Option<AuthorMark>);

/// Rows in the buffer's table that are not in their rooms' logs yet, in the order of their append.
fn unflushed_rows(db: &Connection) -> Result<Vec<UnflushedRow>, SqliteError> {
    const _: () = assert!(BUCKET_ROWS == 4096, "the query has it in its text");
    // Replies in threads are not buffered, so kind, counter and counts are enough for what `Row::author_mark` decides.
    let mut query = db.prepare_cached(
        "SELECT id, room, seq, write_id, dev_upto, writer, n, sender, kind IN ('message', 'reply') AND n > 0 AND messages NOT NULL
         FROM arrival WHERE seq >
             (SELECT last_seq FROM room_bucket AS known WHERE known.room = arrival.room AND bucket = (seq - 1) / 4096)
         ORDER BY id",
    )?;
    codec::collect(query.query([])?, |row| {
        let last_append =
            LastAppend { last_seq: row.number(2)?, write_id: row.bits(3)?, marks_upto: row.number(4)? };
        let mark = WriterMark {
            writer: WriterId::from_u128(row.bits(5)?),
            n: row.number(6)?,
            seq: last_append.last_seq,
        };
        let is_message: bool = row.value(8)?;
        let author_mark = is_message.then_some(AuthorMark { user: codec::user_id(row, 7)?, seq: mark.seq });
        let mark = Some(mark).filter(|mark| mark.n > 0);
        Ok((row.value(0)?, codec::room_id(row, 1)?, last_append, mark, author_mark))
    })
}

/// Whether to buffer an append: it is small, and changes nothing but the log and the marks of writers and authors. After a
/// crash, every buffered message moves its author's read mark.
fn is_bufferable(append: &Append) -> bool {
    let mut bodies = append.rows.iter().filter_map(|row| row.body.as_ref()).map(Body::as_json);
    bodies.clone().map(str::len).sum::<usize>() < LARGE_APPEND_BYTES
        && append.derived.has_only_marks()
        && !bodies.any(|body| body.contains(MARK_READ))
        && !append.rows.iter().any(|row| row.keeps_mark)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::drivers::sqlite::schema;

    const DELETE_ROWS: usize = FLUSH_ROWS * DELETED_PER_FLUSHED;

    #[test]
    fn flushed_rows_are_deleted_in_parts_whatever_their_first_id() {
        let mut db = Connection::open_in_memory().unwrap();
        schema::migrate(&mut db, Path::new("")).unwrap();
        let places = 3 * DELETE_ROWS as i64;
        // These rows are in the room's log already.
        let sql = "WITH RECURSIVE place (id) AS (SELECT 1000000 UNION ALL SELECT id + 1 FROM place LIMIT ?1)
            INSERT INTO arrival (id, room, seq, epoch, writer, n, sender, at, kind, crc, write_id, dev_upto)
            SELECT id, x'07', id, 1, x'01', 0, x'02', 3, 'message', 0, x'00', 0 FROM place";
        db.execute(sql, [places]).unwrap();
        let mut buffered_log = BufferedLog::new(db, Arc::default(), Arc::default()).unwrap();
        let left = |buffered_log: &BufferedLog| -> i64 {
            buffered_log.db().query_row("SELECT count(*) FROM arrival", [], |row| row.get(0)).unwrap()
        };
        for turn in 1..=3 {
            let before = buffered_log.backlog();
            buffered_log.flush_oldest().unwrap();
            assert!(buffered_log.backlog() < before, "or the writer would take it for done");
            assert_eq!(left(&buffered_log), places - turn * DELETE_ROWS as i64);
        }
    }
}
