//! Appended rows that are not in their rooms' logs yet.
//!
//! SQLite writes and syncs whole pages. Rows of different rooms are stored in different pages, so writing small
//! messages of many rooms directly would write about twenty times their size. Therefore, small appends of all rooms go
//! to one table, `arrival`, and each room's rows are moved to its log later, several at a time. This is a
//! log-structured merge tree with two levels.
//!
//! A room's log consists of its rows in `room_log`, followed by its buffered rows. The index of buffered rows is in
//! memory, and is rebuilt from the tables when the store is opened.

use std::{
    collections::HashMap,
    ops::RangeInclusive,
    sync::{Mutex, MutexGuard, PoisonError},
};

use protocol::{RoomId, Seq, UserId, WriterId};
use rusqlite::{Connection, params};

use super::codec::{self, LOG_COLUMNS, SqliteError};
use crate::traits::{
    log::{Row, WriterMark},
    marks::AuthorMark,
};

/// The committed buffered rows by room.
#[derive(Debug, Default)]
pub(super) struct WriteBuffer(Mutex<HashMap<RoomId, BufferedRows>>);

/// The buffered rows of one room.
#[derive(Debug)]
pub(super) struct BufferedRows {
    pub(super) last_append: LastAppend,
    /// Their ids in the table. Their sequence numbers have no gaps and end with that of the last append.
    pub(super) ids: Vec<i64>,
    /// The newest mark of each writer.
    pub(super) marks: Vec<WriterMark>,
    /// The newest mark of each author.
    pub(super) author_marks: Vec<AuthorMark>,
}

/// The changes that the last buffered append makes to the bucket header.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LastAppend {
    pub(super) last_seq: Seq,
    pub(super) write_id: u128,
    pub(super) marks_upto: Seq,
}

impl BufferedRows {
    pub(super) fn new(last_append: LastAppend) -> Self {
        Self { last_append, ids: Vec::new(), marks: Vec::new(), author_marks: Vec::new() }
    }

    /// Adds rows of a later append.
    pub(super) fn extend(
        &mut self,
        last_append: LastAppend,
        ids: impl IntoIterator<Item = i64>,
        marks: &[WriterMark],
        author_marks: &[AuthorMark],
    ) {
        self.last_append = last_append;
        self.ids.extend(ids);
        for mark in marks {
            match self.marks.iter_mut().find(|known| known.writer == mark.writer) {
                Some(known) => *known = *mark,
                None => self.marks.push(*mark),
            }
        }
        for mark in author_marks {
            match self.author_marks.iter_mut().find(|known| known.user == mark.user) {
                Some(known) => *known = *mark,
                None => self.author_marks.push(*mark),
            }
        }
    }

    /// The ids of rows with these sequence numbers.
    fn ids_of(&self, seqs: &RangeInclusive<Seq>) -> &[i64] {
        let before = self.last_append.last_seq - self.ids.len() as u64;
        let index =
            |seq: Seq| usize::try_from(seq.saturating_sub(before)).unwrap_or(usize::MAX).min(self.ids.len());
        self.ids.get(index(seqs.start().saturating_sub(1))..index(*seqs.end())).unwrap_or_default()
    }
}

/// For readers. They must read this index before the tables: rows that are moved in between are then found in the log.
impl WriteBuffer {
    pub(super) fn lock(&self) -> MutexGuard<'_, HashMap<RoomId, BufferedRows>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The last buffered append of a room.
    pub(super) fn last_append(&self, room: RoomId) -> Option<LastAppend> {
        self.lock().get(&room).map(|room| room.last_append)
    }

    /// The last buffered sequence number of each room; 0 if none is buffered.
    pub(super) fn heads(&self, rooms: &[RoomId]) -> Vec<Seq> {
        let buffered = self.lock();
        rooms.iter().map(|room| buffered.get(room).map_or(0, |room| room.last_append.last_seq)).collect()
    }

    /// The writer marks of a room's buffered rows.
    pub(super) fn marks(&self, room: RoomId) -> Vec<WriterMark> {
        self.lock().get(&room).map_or_else(Vec::new, |room| room.marks.clone())
    }

    /// The mark of one writer.
    pub(super) fn mark(&self, room: RoomId, writer: WriterId) -> Option<WriterMark> {
        self.lock().get(&room)?.marks.iter().find(|mark| mark.writer == writer).copied()
    }

    /// The user's newest buffered message in a room; 0 if there is none.
    pub(super) fn read_mark(&self, user: UserId, room: RoomId) -> Seq {
        let rooms = self.lock();
        let mark = rooms.get(&room).and_then(|room| room.author_marks.iter().find(|mark| mark.user == user));
        mark.map_or(0, |mark| mark.seq)
    }

    /// The ids of up to `limit` buffered rows with these sequence numbers, from the lower or the upper end.
    pub(super) fn ids(
        &self,
        room: RoomId,
        seqs: RangeInclusive<Seq>,
        limit: usize,
        selection: RowSelection,
    ) -> Vec<i64> {
        let rooms = self.lock();
        let ids = rooms.get(&room).map_or(&[][..], |room| room.ids_of(&seqs));
        match selection {
            RowSelection::Lowest => ids[..limit.min(ids.len())].to_vec(),
            RowSelection::Highest => ids[ids.len().saturating_sub(limit)..].to_vec(),
        }
    }
}

/// Which rows to return if there are more than the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RowSelection {
    Lowest,
    Highest,
}

/// Rows of a room's log, which `settled` reads, followed by the buffered rows with these ids. Reads both in one
/// transaction.
pub(super) fn with_buffered_rows(
    db: &Connection,
    room: RoomId,
    ids: &[i64],
    read_log: impl FnOnce(&Connection) -> Result<Vec<Row>, SqliteError>,
) -> Result<Vec<Row>, SqliteError> {
    if ids.is_empty() {
        return read_log(db);
    }
    in_snapshot(db, || {
        let mut rows = read_log(db)?;
        // Rows may have been moved to the log since the ids were read.
        let above = rows.last().map_or(0, |row| row.seq);
        let mut query =
            db.prepare_cached(&format!("SELECT {LOG_COLUMNS} FROM arrival WHERE id = ?2 AND room = ?1"))?;
        for id in ids {
            let row =
                codec::first(query.query(params![room.to_bytes(), id])?, |row| codec::log_row(room, row))?;
            rows.extend(row.filter(|row| row.seq > above));
        }
        Ok(rows)
    })
}

/// Runs queries in one transaction, unless one has begun already. All ids of buffered rows must have been read before.
pub(super) fn in_snapshot<T>(
    db: &Connection,
    queries: impl FnOnce() -> Result<T, SqliteError>,
) -> Result<T, SqliteError> {
    let _transaction = db.is_autocommit().then(|| db.unchecked_transaction()).transpose()?;
    queries()
}
