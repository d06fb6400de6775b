//! Retention in SQLite.

use protocol::{RoomId, Seq};
use rusqlite::Connection;

use super::{
    codec::{RowExt, SqliteError, int},
    query::ConnectionExt,
};
use crate::{
    rules::removal::retention::RetentionPolicy,
    traits::log::{BUCKET_ROWS, RetentionState},
};

/// Rows deleted per transaction. This blocks appends for a few milliseconds, even with large bodies.
const DELETE_ROWS: u64 = 256;

/// An SQL expression for the newest unreadable sequence number of room `?1`.
pub(super) const DELETED_UPTO: &str = "coalesce((SELECT oldest * 4096 FROM room_kept WHERE room = ?1), 0)";
const _: () = assert!(BUCKET_ROWS == 4096, "the expression above has it in its text");

pub(super) fn retention_state(db: &Connection, room: RoomId) -> Result<RetentionState, SqliteError> {
    let kept = db.first(
        "SELECT oldest, emptied, expired FROM room_kept WHERE room = ?1",
        [room.to_bytes()],
        |row| Ok(RetentionState { oldest: row.number(0)?, emptied: row.number(1)?, expired: row.number(2)? }),
    )?;
    Ok(kept.unwrap_or_default())
}

pub(super) fn set_oldest_bucket(db: &Connection, room: RoomId, oldest: u64) -> Result<(), SqliteError> {
    let sql = "INSERT INTO room_kept (room, oldest, emptied) VALUES (?1, ?2, 0)
         ON CONFLICT DO UPDATE SET oldest = excluded.oldest WHERE excluded.oldest > oldest";
    db.run(sql, (room.to_bytes(), int(oldest)))
}

pub(super) fn set_expired(db: &Connection, room: RoomId, upto: Seq) -> Result<(), SqliteError> {
    let sql = "INSERT INTO room_kept (room, oldest, emptied, expired) VALUES (?1, 0, 0, ?2)
         ON CONFLICT DO UPDATE SET expired = excluded.expired WHERE excluded.expired > expired";
    db.run(sql, (room.to_bytes(), int(upto)))
}

/// Deletes the lowest rows of a bucket. Returns `true` when all are deleted, and then counts the bucket as emptied.
pub(super) fn delete_some_rows(db: &Connection, room: RoomId, bucket: u64) -> Result<bool, SqliteError> {
    retention_state(db, room)?.check_emptying(bucket)?;
    let (room, last) = (room.to_bytes(), (bucket + 1) * BUCKET_ROWS);
    let sql = "SELECT min(seq) FROM room_log WHERE room = ?1";
    let lowest = db.first(sql, [room], |row| row.optional_number(0))?.flatten();
    let upto = last.min(lowest.unwrap_or(last).saturating_add(DELETE_ROWS - 1));
    db.run("DELETE FROM room_log WHERE room = ?1 AND seq <= ?2", (room, int(upto)))?;
    if upto < last {
        return Ok(false);
    }
    db.run("DELETE FROM thread_entry WHERE room = ?1 AND root <= ?2", (room, int(last)))?;
    db.run("DELETE FROM edit WHERE room = ?1 AND target <= ?2", (room, int(last)))?;
    db.run("DELETE FROM bucket_index WHERE room = ?1 AND bucket <= ?2", (room, int(bucket)))?;
    db.run("DELETE FROM timeline_change WHERE room = ?1 AND target <= ?2", (room, int(last)))?;
    db.run("DELETE FROM timeline_bucket WHERE room = ?1 AND bucket <= ?2", (room, int(bucket)))?;
    db.run("DELETE FROM file_use WHERE room = ?1 AND seq <= ?2", (room, int(last)))?;
    db.run("UPDATE room_kept SET emptied = ?2 WHERE room = ?1", (room, int(bucket + 1)))?;
    Ok(true)
}

pub(super) fn policy(db: &Connection, room: RoomId) -> Result<Option<RetentionPolicy>, SqliteError> {
    db.first(
        "SELECT max_age_days, max_entries FROM room_retention WHERE room = ?1",
        [room.to_bytes()],
        |row| Ok(RetentionPolicy { max_age_days: row.value(0)?, max_entries: row.optional_number(1)? }),
    )
}

pub(super) fn set_policy(
    db: &Connection,
    room: RoomId,
    policy: Option<RetentionPolicy>,
) -> Result<(), SqliteError> {
    let Some(RetentionPolicy { max_age_days, max_entries }) = policy else {
        return db.run("DELETE FROM room_retention WHERE room = ?1", [room.to_bytes()]);
    };
    let sql = "INSERT OR REPLACE INTO room_retention VALUES (?1, ?2, ?3)";
    db.run(sql, (room.to_bytes(), max_age_days, max_entries.map(int)))
}
