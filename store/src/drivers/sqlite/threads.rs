//! Threads in SQLite.

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};
use rusqlite::{Connection, Row};

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
    query::ConnectionExt,
};
use crate::{
    StoreError, Threads,
    traits::threads::{FollowedThread, MAX_FOLLOWED, Participants, ThreadEntry},
};

const VIEW: &str = "SELECT room, root, following, read FROM thread_view";

fn view(row: &Row<'_>) -> Result<FollowedThread, SqliteError> {
    let (room, root, following, read) =
        (codec::room_id(row, 0)?, row.number(1)?, row.value(2)?, row.number(3)?);
    Ok(FollowedThread { room, root, following, read })
}

/// The author of an entry that is not buffered.
pub(super) fn author(db: &Connection, room: RoomId, seq: Seq) -> Result<Option<UserId>, SqliteError> {
    let sql = "SELECT sender FROM room_log WHERE room = ?1 AND seq = ?2";
    db.first(sql, (room.to_bytes(), int(seq)), |row| codec::user_id(row, 0))
}

/// The room must have no buffered rows: the first message is looked up in its log.
pub(super) fn put_participants(
    db: &Connection,
    room: RoomId,
    reply: &Participants,
) -> Result<(), SqliteError> {
    let first = author(db, room, reply.root)?;
    let sql = "INSERT INTO thread_view (user, room, root, following) VALUES (?1, ?2, ?3, 1)
         ON CONFLICT DO UPDATE SET following = 1 WHERE following IS NULL";
    for user in first.into_iter().chain([reply.author]) {
        db.run(sql, (user.to_bytes(), room.to_bytes(), int(reply.root)))?;
    }
    // A reply that is derived a second time is listed already, and must not undo a later choice.
    let sql = "INSERT INTO thread_view (user, room, root, following) VALUES (?1, ?2, ?3, 1)
         ON CONFLICT DO UPDATE SET following = 1 WHERE following IS NULL
             OR NOT EXISTS (SELECT 1 FROM thread_entry WHERE room = ?2 AND root = ?3 AND seq = ?4)";
    for user in &reply.mentioned {
        db.run(sql, (user.to_bytes(), room.to_bytes(), int(reply.root), int(reply.seq)))?;
    }
    if reply.marks_read {
        put_thread_mark(db, reply.author, (room, reply.root), reply.seq)?;
    }
    Ok(())
}

fn put_thread_mark(
    db: &Connection,
    user: UserId,
    (room, root): (RoomId, Seq),
    seq: Seq,
) -> Result<(), SqliteError> {
    let sql = "INSERT INTO thread_view (user, room, root, read) VALUES (?1, ?2, ?3, ?4)
         ON CONFLICT DO UPDATE SET read = excluded.read WHERE excluded.read > read";
    db.run(sql, (user.to_bytes(), room.to_bytes(), int(root), int(seq)))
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
        let sql = "SELECT root, seq FROM thread_entry WHERE room = ?1 AND root >= ?2 AND root <= ?3
                 ORDER BY root, seq LIMIT ?4";
        let values = (room.to_bytes(), int(first), int(last), codec::rows(limit));
        self.all(sql, values, |row| Ok(ThreadEntry { root: row.number(0)?, seq: row.number(1)? })).await
    }

    async fn follow_thread(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        following: bool,
        _at: Millis,
    ) -> Result<(), StoreError> {
        let sql = "INSERT INTO thread_view (user, room, root, following) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO UPDATE SET following = excluded.following";
        self.run(sql, (user.to_bytes(), room.to_bytes(), int(root), following)).await
    }

    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError> {
        let sql = "SELECT user FROM thread_view WHERE room = ?1 AND root = ?2 AND following = 1";
        let values = (room.to_bytes(), int(root));
        self.all(sql, values, |row| codec::user_id(row, 0)).await
    }

    async fn threads_in(&self, user: UserId, room: RoomId) -> Result<Vec<FollowedThread>, StoreError> {
        let sql = format!("{VIEW} WHERE user = ?1 AND room = ?2 ORDER BY root DESC LIMIT ?3");
        self.all(sql, (user.to_bytes(), room.to_bytes(), codec::rows(MAX_FOLLOWED)), view).await
    }

    async fn threads_after(
        &self,
        user: UserId,
        after: Option<RoomId>,
    ) -> Result<Vec<FollowedThread>, StoreError> {
        let sql = format!("{VIEW} WHERE user = ?1 AND room > ?2 ORDER BY room, root LIMIT ?3");
        let after = after.map_or_else(Vec::new, |room| room.to_bytes().to_vec());
        self.all(sql, (user.to_bytes(), after, codec::rows(MAX_FOLLOWED)), view).await
    }

    async fn thread_of(&self, user: UserId, room: RoomId, root: Seq) -> Result<FollowedThread, StoreError> {
        let sql = format!("{VIEW} WHERE user = ?1 AND room = ?2 AND root = ?3");
        let found = self.first(sql, (user.to_bytes(), room.to_bytes(), int(root)), view).await?;
        Ok(found.unwrap_or(FollowedThread { room, root, following: None, read: 0 }))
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
