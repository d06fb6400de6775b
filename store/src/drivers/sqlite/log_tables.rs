//! The statements for the tables of room logs: rows, bucket headers and the marks of writers.

use protocol::{RoomId, Seq, WriterId};
use rusqlite::{Connection, Statement, params};

use super::{
    codec::{self, LOG_COLUMNS, RowExt, SqliteError, int},
    members::put_derived,
    query::ConnectionExt,
    retention::DELETED_UPTO,
    write_buffer::{LastAppend, with_buffered_rows},
};
use crate::{
    rules::read_marks::unread::erased::ErasedMessages,
    traits::{
        documents::Record,
        log::{Append, BucketHeader, CasOutcome, Row, WriterMark, bucket_of},
    },
};

/// A sequence number for comparisons. Callers pass very large ones for "no limit", which would become negative.
pub(super) fn position(seq: Seq) -> i64 {
    i64::try_from(seq).unwrap_or(i64::MAX)
}

/// Whether an entry behind this one is deleted.
pub(super) fn has_deletions(db: &Connection, room: RoomId, after: Seq) -> Result<bool, SqliteError> {
    db.exists("SELECT 1 FROM mask WHERE room = ?1 AND target > ?2", (room.to_bytes(), position(after)))
}

/// Whether a message after this entry may be erased.
pub(super) fn has_erasures(db: &Connection, room: RoomId, after: Seq) -> Result<bool, SqliteError> {
    let (kind, bucket) = (ErasedMessages::KIND, u128::from(crate::traits::log::bucket_of(after + 1)));
    let sql = "SELECT 1 FROM document WHERE kind = ?1 AND parent = ?2 AND id >= ?3";
    db.exists(sql, (kind.name, room.as_u128().to_be_bytes(), bucket.to_be_bytes()))
}

/// As [`rows_after`], followed by the buffered rows with these ids.
pub(super) fn all_rows_after(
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

pub(super) fn rows_after(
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

pub(super) fn rows_before(
    db: &Connection,
    room: RoomId,
    before: Seq,
    limit: usize,
) -> Result<Vec<Row>, SqliteError> {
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

pub(super) fn writer_marks(
    db: &Connection,
    room: RoomId,
    after: Option<WriterId>,
    limit: usize,
) -> Result<Vec<WriterMark>, SqliteError> {
    let sql = "SELECT writer, n, seq FROM writer_mark WHERE room = ?1 AND writer > ?2 AND expires_at IS NULL
         ORDER BY writer LIMIT ?3";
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

pub(super) fn create_bucket(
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
pub(super) fn erase(db: &Connection, room: RoomId, changes: &[(Seq, u32, u32)]) -> Result<bool, SqliteError> {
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
        "INSERT INTO room_log (room, {LOG_COLUMNS}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)"
    );
    let mut insert = db.prepare_cached(&sql)?;
    for row in &append.rows {
        bind_row(&mut insert, append.room, row)?;
        insert.raw_execute()?;
    }
    Ok(())
}

/// Binds the room and [`LOG_COLUMNS`] to the first fourteen parameters.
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
    insert.raw_bind_parameter(14, row.keeps_mark.then_some(1))?;
    Ok(())
}

/// The newest sequence number in a room's log; 0 if it is empty. Buffered rows are not included.
pub(super) fn head(db: &Connection, room: RoomId) -> Result<Seq, SqliteError> {
    let sql = "SELECT last_seq FROM room_bucket WHERE room = ?1 ORDER BY bucket DESC LIMIT 1";
    Ok(db.first(sql, [room.to_bytes()], |row| row.number(0))?.unwrap_or(0))
}
