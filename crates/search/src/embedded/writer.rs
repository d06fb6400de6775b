//! Changes of the embedded index.

use std::fmt::Write;

use protocol::{Millis, RoomId, Seq, limits::MAX_COUNTER};
use rusqlite::{Connection, OptionalExtension, Transaction, params};

use super::reader;
use crate::{
    document::{Content, Document},
    index::{Forget, RoomUpdate},
};

/// Messages of the same millisecond that have ids of it. Further ones take free ids of later milliseconds.
const IDS_PER_MS: i64 = 256;

/// The id of the first message at this time.
pub(super) fn first_id(at: Millis) -> i64 {
    i64::try_from(at).unwrap_or(i64::MAX).min(i64::MAX / IDS_PER_MS - 1) * IDS_PER_MS
}

/// A message, and what can be found in it.
struct Indexed<'a> {
    room: i64,
    document: &'a Document,
    marks: String,
    text: String,
}

pub(super) fn update(db: &mut Connection, updates: &[RoomUpdate]) -> rusqlite::Result<()> {
    let transaction = db.transaction()?;
    let mut new: Vec<Indexed<'_>> = Vec::new();
    for update in updates {
        let room = room_number(&transaction, update.room)?;
        let indexed = position(&transaction, room)?;
        for seq in &update.deleted {
            remove(&transaction, room, *seq..=*seq)?;
        }
        if update.first > 1 {
            remove(&transaction, room, 0..=update.first - 1)?;
        }
        for document in &update.documents {
            let content = Content::of(&document.body);
            let message =
                Indexed { room, document, marks: marks(room, document, &content), text: content.folded() };
            let known = if document.seq > indexed { None } else { id_of(&transaction, room, document.seq)? };
            match known {
                Some(id) => replace(&transaction, id, &message)?,
                None => new.push(message),
            }
        }
        transaction
            .prepare_cached("UPDATE rooms SET upto = max(upto, ?2) WHERE id = ?1")?
            .execute([room, update.upto.cast_signed()])?;
    }
    // Ids follow the time, and FTS5 begins a new part of its index whenever an id is lower than the one before.
    new.sort_by_key(|message| message.document.at);
    let mut insert =
        transaction.prepare_cached("INSERT INTO words (rowid, marks, text) VALUES (?1, ?2, ?3)")?;
    for Indexed { room, document, marks, text } in &new {
        insert.execute(params![number(&transaction, *room, document)?, marks, text])?;
    }
    drop(insert);
    transaction.commit()
}

pub(super) fn forget(db: &mut Connection, what: Forget) -> rusqlite::Result<()> {
    let transaction = db.transaction()?;
    match what {
        Forget::All => {
            transaction.execute("INSERT INTO words (words) VALUES ('delete-all')", [])?;
            transaction.execute("DELETE FROM messages", [])?;
            transaction.execute("DELETE FROM rooms", [])?;
        }
        Forget::Room(id) => {
            if let Some(room) = reader::room_number(&transaction, id)? {
                remove(&transaction, room, 0..=MAX_COUNTER)?;
                transaction.execute("DELETE FROM rooms WHERE id = ?1", [room])?;
            }
        }
        Forget::Author(id, author) => {
            if let Some(room) = reader::room_number(&transaction, id)? {
                let written = format!("marks : \"r{room}\" AND marks : \"u{author}\"");
                let ids: Vec<i64> = transaction
                    .prepare_cached("SELECT rowid FROM words WHERE words MATCH ?1")?
                    .query_map([written], |row| row.get(0))?
                    .collect::<Result<_, _>>()?;
                remove_ids(&transaction, &ids)?;
            }
        }
    }
    transaction.commit()
}

/// What a message has besides its words, as words.
fn marks(room: i64, document: &Document, content: &Content) -> String {
    let mut marks = format!("r{room} u{}", document.from);
    for user in &document.mentions.users {
        let _ = write!(marks, " m{user}"); // writing into a string never fails
    }
    for (mark, is_set) in [
        ("everybody", document.mentions.room),
        ("file", !content.files.is_empty()),
        ("link", content.has_link()),
    ] {
        if is_set {
            marks.push(' ');
            marks.push_str(mark);
        }
    }
    marks
}

fn room_number(db: &Transaction<'_>, room: RoomId) -> rusqlite::Result<i64> {
    if let Some(known) = reader::room_number(db, room)? {
        return Ok(known);
    }
    db.prepare_cached("INSERT INTO rooms (room, upto) VALUES (?1, 0)")?.execute([room.to_bytes()])?;
    Ok(db.last_insert_rowid())
}

fn position(db: &Transaction<'_>, room: i64) -> rusqlite::Result<Seq> {
    let upto: i64 =
        db.prepare_cached("SELECT upto FROM rooms WHERE id = ?1")?.query_row([room], |row| row.get(0))?;
    Ok(upto.cast_unsigned())
}

fn id_of(db: &Transaction<'_>, room: i64, seq: Seq) -> rusqlite::Result<Option<i64>> {
    db.prepare_cached("SELECT id FROM messages WHERE room = ?1 AND seq = ?2")?
        .query_row([room, seq.cast_signed()], |row| row.get(0))
        .optional()
}

/// Gives a new message the next id of its time.
fn number(db: &Transaction<'_>, room: i64, document: &Document) -> rusqlite::Result<i64> {
    let first = first_id(document.at);
    let last = db
        .prepare_cached("SELECT id FROM messages WHERE id >= ?1 AND id < ?2 ORDER BY id DESC LIMIT 1")?
        .query_row([first, first + IDS_PER_MS], |row| row.get::<_, i64>(0))
        .optional()?;
    let id = match last {
        None => first,
        Some(last) if last + 1 < first + IDS_PER_MS => last + 1,
        Some(last) => free_id_after(db, last)?,
    };
    let (seq, edit) = (document.seq.cast_signed(), document.edit.map(Seq::cast_signed));
    db.prepare_cached("INSERT INTO messages (id, room, seq, edit) VALUES (?1, ?2, ?3, ?4)")?
        .execute(params![id, room, seq, edit])?;
    Ok(id)
}

/// A free id after one that is taken. Doubles the distance until it finds one, and then halves it: when a clock stands still, millions of
/// messages can have the same time.
fn free_id_after(db: &Transaction<'_>, mut taken: i64) -> rusqlite::Result<i64> {
    let mut find = db.prepare_cached("SELECT 1 FROM messages WHERE id = ?1")?;
    let mut distance = 1;
    while find.exists([taken + distance])? {
        taken += distance;
        distance *= 2;
    }
    let mut free = taken + distance;
    while free - taken > 1 {
        let middle = taken + (free - taken) / 2;
        if find.exists([middle])? { taken = middle } else { free = middle }
    }
    Ok(free)
}

fn replace(db: &Transaction<'_>, id: i64, message: &Indexed<'_>) -> rusqlite::Result<()> {
    let Indexed { document, marks, text, .. } = message;
    let edit = document.edit.map(Seq::cast_signed);
    db.prepare_cached("UPDATE messages SET edit = ?2 WHERE id = ?1")?.execute(params![id, edit])?;
    db.prepare_cached("UPDATE words SET marks = ?2, text = ?3 WHERE rowid = ?1")?
        .execute(params![id, marks, text])?;
    note_removal(db)
}

fn remove(db: &Transaction<'_>, room: i64, seqs: std::ops::RangeInclusive<Seq>) -> rusqlite::Result<()> {
    let ids: Vec<i64> = db
        .prepare_cached("SELECT id FROM messages WHERE room = ?1 AND seq BETWEEN ?2 AND ?3")?
        .query_map([room, seqs.start().cast_signed(), seqs.end().cast_signed()], |row| row.get(0))?
        .collect::<Result<_, _>>()?;
    remove_ids(db, &ids)
}

fn remove_ids(db: &Transaction<'_>, ids: &[i64]) -> rusqlite::Result<()> {
    if ids.is_empty() {
        return Ok(());
    }
    for table in ["DELETE FROM words WHERE rowid = ?1", "DELETE FROM messages WHERE id = ?1"] {
        let mut delete = db.prepare_cached(table)?;
        for id in ids {
            delete.execute([id])?;
        }
    }
    note_removal(db)
}

/// Has the compaction remove the words.
fn note_removal(db: &Transaction<'_>) -> rusqlite::Result<()> {
    db.prepare_cached("UPDATE about SET value = 1 WHERE key = 'removed' AND value <> 1")?.execute([])?;
    Ok(())
}
