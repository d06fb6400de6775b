//! Queries of the embedded index.

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use protocol::{RoomId, Seq, UserId};
use rusqlite::{Connection, OptionalExtension, params};

use super::writer::first_id;
use crate::{
    index::{Candidate, Candidates, IndexQuery, Place},
    query::Term,
};

/// Up to so many rooms, FTS5 looks for messages of these rooms. In more, it finds those of all rooms, and each is looked up.
const MAX_ROOM_MARKS: usize = 100;
/// A search that passes over messages for this long leaves out the rooms that have no more for it. It can't end there: where it
/// would continue tells of messages that the user may not read.
const FIRST_PASS: Duration = Duration::from_millis(40);
/// Messages between two looks at the clock.
const CLOCK_INTERVAL: usize = 64;

pub(super) fn room_number(db: &Connection, room: RoomId) -> rusqlite::Result<Option<i64>> {
    db.prepare_cached("SELECT id FROM rooms WHERE room = ?1")?
        .query_row([room.to_bytes()], |row| row.get(0))
        .optional()
}

pub(super) fn positions(db: &Connection, rooms: &[RoomId]) -> rusqlite::Result<Vec<Seq>> {
    // Otherwise each statement would lock the file.
    let db = db.unchecked_transaction()?;
    let mut position = db.prepare_cached("SELECT upto FROM rooms WHERE room = ?1")?;
    let position =
        |room: &RoomId| position.query_row([room.to_bytes()], |row| row.get::<_, i64>(0)).optional();
    rooms.iter().map(position).map(|found| Ok(found?.map_or(0, i64::cast_unsigned))).collect()
}

pub(super) fn find(db: &Connection, query: &IndexQuery) -> rusqlite::Result<Candidates> {
    find_in_passes(db, query, FIRST_PASS)
}

/// Each pass takes twice the `time` of the one before.
fn find_in_passes(db: &Connection, query: &IndexQuery, mut time: Duration) -> rusqlite::Result<Candidates> {
    // All statements see the same state.
    let db = db.unchecked_transaction()?;
    let mut rooms: HashMap<i64, RoomId> = HashMap::with_capacity(query.rooms.len());
    for room in &query.rooms {
        rooms.extend(room_number(&db, *room)?.map(|number| (number, *room)));
    }
    let until = query.until.map_or(i64::MAX, first_id);
    let until = query.after.map_or(until, |Place(last)| until.min(i64::try_from(last).unwrap_or(i64::MAX)));
    let mut scan = Scan { query, rooms, until, answer: Candidates::default() };
    let mut names_rooms = scan.rooms.len() <= MAX_ROOM_MARKS;
    while !scan.rooms.is_empty() && !scan.pass(&db, names_rooms, time)? {
        scan.drop_exhausted_rooms(&db)?;
        (names_rooms, time) = (true, time * 2);
    }
    Ok(scan.answer)
}

/// A search on its way from the newest message to the oldest.
struct Scan<'a> {
    query: &'a IndexQuery,
    /// By their numbers.
    rooms: HashMap<i64, RoomId>,
    /// The id below which it continues.
    until: i64,
    answer: Candidates,
}

impl Scan<'_> {
    /// Continues for some time. Returns whether the answer is complete.
    fn pass(&mut self, db: &Connection, names_rooms: bool, time: Duration) -> rusqlite::Result<bool> {
        let begun = Instant::now();
        let expression = expression(self.query, &self.rooms, names_rooms);
        let mut matching = match &expression {
            Some(_) => db.prepare_cached(
                "SELECT rowid FROM words WHERE words MATCH ?3 AND rowid >= ?1 AND rowid < ?2 ORDER BY rowid DESC",
            )?,
            None => db.prepare_cached(
                "SELECT id FROM messages WHERE id >= ?1 AND id < ?2 AND ?3 IS NULL ORDER BY id DESC",
            )?,
        };
        let mut message = db.prepare_cached("SELECT room, seq, edit FROM messages WHERE id = ?1")?;
        let mut ids =
            matching.query(params![self.query.since.map_or(0, first_id), self.until, expression])?;
        let mut examined = 0;
        while let Some(row) = ids.next()? {
            let id: i64 = row.get(0)?;
            examined += 1;
            self.until = id;
            let found =
                message.query_row([id], |row| Ok((row.get(0)?, row.get(1)?, row.get(2)?))).optional()?;
            let Some((room, seq, edit)): Option<(i64, i64, Option<i64>)> = found else { continue };
            let (seq, edit, place) =
                (seq.cast_unsigned(), edit.map(i64::cast_unsigned), Place(id.cast_unsigned()));
            if let Some(room) = self.rooms.get(&room).copied().filter(|room| self.query.reaches(*room, seq)) {
                self.answer.found.push(Candidate { room, seq, edit, place });
                if self.answer.found.len() >= self.query.limit {
                    self.answer.next = Some(place);
                    break;
                }
            }
            if examined % CLOCK_INTERVAL == 0 && begun.elapsed() > time {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Leaves out the rooms whose remaining messages all lie before their first one that may be found.
    fn drop_exhausted_rooms(&mut self, db: &Connection) -> rusqlite::Result<()> {
        let mut remaining = db.prepare_cached(
            "SELECT 1 FROM messages INDEXED BY messages_by_seq WHERE room = ?1 AND seq >= ?2 AND id < ?3",
        )?;
        for (number, room) in self.rooms.clone() {
            if let Some(first) = self.query.first.get(&room)
                && !remaining.exists([number, first.cast_signed(), self.until])?
            {
                self.rooms.remove(&number);
            }
        }
        Ok(())
    }
}

/// The query in the language of FTS5; `None` if it finds every message. Words have neither quotation marks nor spaces.
fn expression(query: &IndexQuery, rooms: &HashMap<i64, RoomId>, names_rooms: bool) -> Option<String> {
    let term = |term: &Term| {
        format!("text : \"{}\"{}", term.words.join(" "), if term.is_prefix { " *" } else { "" })
    };
    let any_mark = |marks: Vec<String>| format!("marks : (\"{}\")", marks.join("\" OR \""));
    let authors = |users: &[UserId]| {
        (!users.is_empty()).then(|| any_mark(users.iter().map(|user| format!("u{user}")).collect()))
    };
    let mut all: Vec<String> = query.terms.iter().map(term).chain(authors(&query.from)).collect();
    let mut none: Vec<String> = query.excluded.iter().map(term).chain(authors(&query.not_from)).collect();
    all.extend(query.mentions.map(|user| any_mark(vec![format!("m{user}"), "everybody".to_owned()])));
    for (mark, wanted) in [("file", query.has_file), ("link", query.has_link)] {
        match wanted {
            Some(true) => all.push(any_mark(vec![mark.to_owned()])),
            Some(false) => none.push(any_mark(vec![mark.to_owned()])),
            None => {}
        }
    }
    // FTS5 excludes only from what it has found.
    if names_rooms || (all.is_empty() && !none.is_empty()) {
        all.push(any_mark(rooms.keys().map(|room| format!("r{room}")).collect()));
    }
    if none.is_empty() {
        return (!all.is_empty()).then(|| all.join(" AND "));
    }
    Some(format!("({}) NOT ({})", all.join(" AND "), none.join(" OR ")))
}

#[cfg(test)]
mod tests {
    use protocol::{Body, mentions::Mentions};

    use super::*;
    use crate::{document::Document, embedded::writer, index::RoomUpdate};

    #[test]
    fn a_search_that_takes_long_has_the_same_answer() {
        let mut db = Connection::open_in_memory().unwrap();
        db.execute_batch(include_str!("schema.sql")).unwrap();
        // Room 1 has the oldest messages. Of room 2 only the last may be found, and of room 3 none.
        let update = |id: u64| {
            let document = |seq: Seq| Document {
                seq,
                edit: None,
                at: id * 1_000 + seq,
                from: UserId::from_u128(1),
                mentions: Mentions::default(),
                body: Body::text("word").unwrap(),
            };
            let upto = if matches!(id, 2 | 3) { 300 } else { 1 };
            let documents = (1..=upto).map(document).filter(|_| id <= 3).collect();
            RoomUpdate { room: RoomId::from_u128(id.into()), upto, documents, deleted: Vec::new(), first: 1 }
        };
        writer::update(&mut db, &(1..=200).map(update).collect::<Vec<_>>()).unwrap();
        for (last_room, word) in [(2, "word"), (200, "word"), (200, "")] {
            let query = IndexQuery {
                terms: Term::of(word, false).into_iter().collect(),
                rooms: (1..=last_room).filter(|id| *id != 3).map(RoomId::from_u128).collect(),
                first: HashMap::from([(RoomId::from_u128(2), 300)]),
                limit: 3,
                ..IndexQuery::default()
            };
            let answer = find_in_passes(&db, &query, Duration::ZERO).unwrap();
            let seqs: Vec<Seq> = answer.found.iter().map(|found| found.seq).collect();
            assert_eq!((seqs, answer.next), (vec![300, 1], None), "{last_room} {word}");
        }
    }
}
