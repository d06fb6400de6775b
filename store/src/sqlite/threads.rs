//! Threads in SQLite.

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};
use rusqlite::{Connection, Row, params};

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
};
use crate::{
    StoreError, Threads,
    threads::{FollowedThread, MAX_FOLLOWED, Participants, ThreadEntry},
};

const VIEW: &str = "SELECT room, root, following, read FROM thread_view";

fn view(row: &Row<'_>) -> Result<FollowedThread, SqliteError> {
    let (room, root, following, read) =
        (codec::room_id(row, 0)?, row.number(1)?, row.value(2)?, row.number(3)?);
    Ok(FollowedThread { room, root, following, read })
}

/// The room must have no buffered rows: the first message is looked up in its log.
pub(super) fn put_participants(
    db: &Connection,
    room: RoomId,
    reply: &Participants,
) -> Result<(), SqliteError> {
    let mut query = db.prepare_cached("SELECT sender FROM room_log WHERE room = ?1 AND seq = ?2")?;
    let first = query.query(params![room.to_bytes(), int(reply.root)])?;
    let first = codec::first(first, |row| codec::user_id(row, 0))?;
    let mut upsert = db.prepare_cached(
        "INSERT INTO thread_view (user, room, root, following) VALUES (?1, ?2, ?3, 1)
         ON CONFLICT DO UPDATE SET following = 1 WHERE following IS NULL",
    )?;
    for user in reply.users().chain(first) {
        upsert.execute(params![user.to_bytes(), room.to_bytes(), int(reply.root)])?;
    }
    put_thread_mark(db, reply.author, (room, reply.root), reply.seq)
}

fn put_thread_mark(
    db: &Connection,
    user: UserId,
    (room, root): (RoomId, Seq),
    seq: Seq,
) -> Result<(), SqliteError> {
    let mut upsert = db.prepare_cached(
        "INSERT INTO thread_view (user, room, root, read) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT DO UPDATE SET read = excluded.read WHERE excluded.read > read",
    )?;
    upsert.execute(params![user.to_bytes(), room.to_bytes(), int(root), int(seq)])?;
    Ok(())
}

#[async_trait]
impl Threads for SqliteStore {
    async fn thread_entries(
        &self,
        room: RoomId,
        first: Seq,
        last: Seq,
        limit: usize,
    ) -> Result<Vec<ThreadEntry>, StoreError> {
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT root, seq FROM thread_entry WHERE room = ?1 AND root >= ?2 AND root <= ?3
                 ORDER BY root, seq LIMIT ?4",
            )?;
            let found = query.query(params![room.to_bytes(), int(first), int(last), codec::rows(limit)])?;
            codec::collect(found, |row| Ok(ThreadEntry { root: row.number(0)?, seq: row.number(1)? }))
        })
        .await
    }

    async fn follow_thread(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        following: bool,
        _at: Millis,
    ) -> Result<(), StoreError> {
        self.write(move |db| {
            let mut upsert = db.prepare_cached(
                "INSERT INTO thread_view (user, room, root, following) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO UPDATE SET following = excluded.following",
            )?;
            upsert.execute(params![user.to_bytes(), room.to_bytes(), int(root), following])?;
            Ok(())
        })
        .await
    }

    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError> {
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT user FROM thread_view WHERE room = ?1 AND root = ?2 AND following = 1 LIMIT ?3",
            )?;
            let found = query.query(params![room.to_bytes(), int(root), codec::rows(MAX_FOLLOWED)])?;
            codec::collect(found, |row| codec::user_id(row, 0))
        })
        .await
    }

    async fn threads_in(&self, user: UserId, room: RoomId) -> Result<Vec<FollowedThread>, StoreError> {
        self.read(move |db| {
            let sql = format!("{VIEW} WHERE user = ?1 AND room = ?2 ORDER BY root DESC LIMIT ?3");
            let mut query = db.prepare_cached(&sql)?;
            let found = query.query(params![user.to_bytes(), room.to_bytes(), codec::rows(MAX_FOLLOWED)])?;
            codec::collect(found, view)
        })
        .await
    }

    async fn thread_of(&self, user: UserId, room: RoomId, root: Seq) -> Result<FollowedThread, StoreError> {
        self.read(move |db| {
            let mut query =
                db.prepare_cached(&format!("{VIEW} WHERE user = ?1 AND room = ?2 AND root = ?3"))?;
            let found =
                codec::first(query.query(params![user.to_bytes(), room.to_bytes(), int(root)])?, view)?;
            Ok(found.unwrap_or(FollowedThread { room, root, following: None, read: 0 }))
        })
        .await
    }

    async fn put_thread_mark(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        seq: Seq,
    ) -> Result<(), StoreError> {
        self.write(move |db| put_thread_mark(db, user, (room, root), seq)).await
    }
}
