//! Read marks, last-seen times and the audit log in SQLite.

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};
use rusqlite::{Connection, Row, params};

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
    query::ConnectionExt,
};
use crate::{
    Audit, Listing, Marks, StoreError,
    traits::{
        audit::{AuditRecord, Redaction},
        listing,
        marks::{AuthorMark, MAX_MENTIONS, ReadMark},
        members::{Concern, Mention},
    },
};

pub(super) fn put_read_marks(db: &Connection, room: RoomId, marks: &[AuthorMark]) -> Result<(), SqliteError> {
    let mut upsert = db.prepare_cached(
        "INSERT INTO read_mark (user, room, seq) VALUES (?1, ?2, ?3)
         ON CONFLICT DO UPDATE SET seq = excluded.seq WHERE excluded.seq > seq",
    )?;
    for mark in marks {
        upsert.execute(params![mark.user.to_bytes(), room.to_bytes(), int(mark.seq)])?;
    }
    Ok(())
}

fn mention(row: &rusqlite::Row<'_>) -> Result<Mention, SqliteError> {
    Ok(Mention {
        user: codec::user_id(row, 0)?,
        seq: row.number(1)?,
        concern: Concern::from_column(row.value(2)?),
    })
}

#[async_trait]
impl Marks for SqliteStore {
    async fn put_read_mark(&self, user: UserId, room: RoomId, seq: Seq) -> Result<Seq, StoreError> {
        let seq = seq.max(self.write_buffer.read_mark(user, room));
        let sql = "INSERT INTO read_mark (user, room, seq) VALUES (?1, ?2, ?3)
                 ON CONFLICT DO UPDATE SET seq = max(seq, excluded.seq) RETURNING seq";
        let values = (user.to_bytes(), room.to_bytes(), int(seq));
        Ok(self.write(move |db| db.first(sql, values, |row| row.number(0))).await?.unwrap_or(seq))
    }

    async fn put_read_marks(&self, marks: &[ReadMark]) -> Result<(), StoreError> {
        let marks = marks.to_vec();
        let put = |db: &Connection, ReadMark { user, room, seq }| {
            put_read_marks(db, room, &[AuthorMark { user, seq }])
        };
        self.write(move |db| marks.iter().try_for_each(|mark| put(db, *mark))).await
    }

    async fn read_marks(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        let rooms: Vec<_> =
            rooms.iter().map(|room| (*room, self.write_buffer.read_mark(user, *room))).collect();
        let sql = "SELECT seq FROM read_mark WHERE user = ?1 AND room = ?2";
        let mark = move |db: &Connection, (room, buffered): (RoomId, Seq)| {
            let found = db.first(sql, [user.to_bytes(), room.to_bytes()], |row| row.number(0))?;
            Ok(found.unwrap_or(0).max(buffered))
        };
        self.read(move |db| rooms.into_iter().map(|room| mark(db, room)).collect()).await
    }

    async fn mentions(&self, user: UserId) -> Result<Vec<(RoomId, Mention)>, StoreError> {
        let sql = "SELECT user, seq, own_mentions_room, room FROM mention WHERE user = ?1 ORDER BY room, seq LIMIT ?2";
        let values = (user.to_bytes(), codec::rows(MAX_MENTIONS));
        self.all(sql, values, |row| Ok((codec::room_id(row, 3)?, mention(row)?))).await
    }

    async fn mentions_upto(&self, user: UserId, room: RoomId, upto: Seq) -> Result<Vec<Mention>, StoreError> {
        let sql = "SELECT * FROM (SELECT user, seq, own_mentions_room FROM mention WHERE user = ?1 AND room = ?2 AND seq <= ?3
                 ORDER BY seq DESC LIMIT ?4) ORDER BY seq";
        let values = (user.to_bytes(), room.to_bytes(), int(upto), codec::rows(MAX_MENTIONS));
        self.all(sql, values, mention).await
    }

    async fn delete_mentions(&self, user: UserId, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        let sql = "DELETE FROM mention WHERE user = ?1 AND room = ?2 AND seq <= ?3";
        self.run(sql, (user.to_bytes(), room.to_bytes(), int(upto))).await
    }

    async fn put_last_seen(&self, user: UserId, at: Millis) -> Result<(), StoreError> {
        let sql = "INSERT INTO last_seen (user, at) VALUES (?1, ?2)
                 ON CONFLICT DO UPDATE SET at = excluded.at WHERE excluded.at > at OR at - excluded.at > ?3";
        self.run(sql, (user.to_bytes(), int(at), int(crate::traits::marks::WRONG_CLOCK))).await
    }

    async fn delete_marks(&self, user: UserId, room: RoomId) -> Result<(), StoreError> {
        let key = [user.to_bytes(), room.to_bytes()];
        self.write(move |db| {
            db.run("DELETE FROM read_mark WHERE user = ?1 AND room = ?2", key)?;
            db.run("DELETE FROM thread_view WHERE user = ?1 AND room = ?2", key)?;
            Ok(())
        })
        .await
    }

    async fn delete_last_seen(&self, user: UserId) -> Result<(), StoreError> {
        self.run("DELETE FROM last_seen WHERE user = ?1", [user.to_bytes()]).await
    }

    async fn last_seen(&self, users: &[UserId]) -> Result<Vec<Option<Millis>>, StoreError> {
        let users = users.to_vec();
        let sql = "SELECT at FROM last_seen WHERE user = ?1";
        let seen = move |db: &Connection, user: UserId| db.first(sql, [user.to_bytes()], |row| row.number(0));
        self.read(move |db| users.into_iter().map(|user| seen(db, user)).collect()).await
    }
}

/// Old rows deleted per transaction. This blocks appends for a few milliseconds.
pub(super) const DELETE_ROWS: usize = 1_000;

#[async_trait]
impl Audit for SqliteStore {
    async fn record(&self, record: &AuditRecord) -> Result<(), StoreError> {
        let sql =
            "INSERT INTO audit (at, actor, action, subject, address, detail) VALUES (?1, ?2, ?3, ?4, ?5, ?6)";
        let AuditRecord { at, actor, action, subject, address, detail } = record.clone();
        self.run(sql, (int(at), actor.map(UserId::to_bytes), action, subject, address, detail)).await
    }

    async fn audit(&self, cursor: Option<&str>, limit: usize) -> Result<Listing<AuditRecord>, StoreError> {
        let before: Option<i64> = listing::parse_cursor(cursor)?;
        let limit = listing::clamp_limit(limit);
        let sql = "SELECT id, at, actor, action, subject, address, detail FROM audit
                 WHERE id < ?1 ORDER BY id DESC LIMIT ?2";
        let found = self.all(sql, [before.unwrap_or(i64::MAX), codec::rows(limit + 1)], audit_record).await?;
        let Listing { items, next } = listing::paginate(found, limit, |(id, _)| id.to_string());
        Ok(Listing { items: items.into_iter().map(|(_, record)| record).collect(), next })
    }

    async fn redact_audit(&self, redaction: &Redaction) -> Result<(), StoreError> {
        let select = "SELECT id, at, actor, action, subject, address, detail FROM audit WHERE id > ?1 AND at >= ?2 ORDER BY id LIMIT 1000";
        let update = "UPDATE audit SET subject = ?2, address = ?3, detail = ?4 WHERE id = ?1";
        let mut after = 0;
        loop {
            let found = self.all(select, (int(after), int(redaction.since)), audit_record).await?;
            let Some((last, _)) = found.last() else { return Ok(()) };
            after = *last;
            for (id, record) in found {
                if let Some(AuditRecord { subject, address, detail, .. }) = redaction.apply(&record) {
                    self.run(update, (int(id), subject, address, detail)).await?;
                }
            }
        }
    }

    async fn delete_audit_before(&self, at: Millis) -> Result<bool, StoreError> {
        // Records from a clock that was ahead may come first, so a reader searches the whole table: appends don't wait
        // for that.
        let sql = "SELECT id FROM audit WHERE at < ?1 ORDER BY id LIMIT ?2";
        let old: Vec<i64> = self.all(sql, [int(at), codec::rows(DELETE_ROWS)], |row| row.value(0)).await?;
        if old.is_empty() {
            return Ok(false);
        }
        self.write(move |db| {
            let mut delete = db.prepare_cached("DELETE FROM audit WHERE id = ?1 AND at < ?2")?;
            for id in &old {
                delete.execute([*id, int(at)])?;
            }
            Ok(old.len() == DELETE_ROWS)
        })
        .await
    }
}

/// A record with its id.
fn audit_record(row: &Row<'_>) -> Result<(u64, AuditRecord), SqliteError> {
    let actor: Option<[u8; 16]> = row.value(2)?;
    let record = AuditRecord {
        at: row.number(1)?,
        actor: actor.map(UserId::from_bytes),
        action: row.value(3)?,
        subject: row.value(4)?,
        address: row.value(5)?,
        detail: row.value(6)?,
    };
    Ok((row.number(0)?, record))
}
