//! The index of the logs in SQLite.

use async_trait::async_trait;
use protocol::{RoomId, Seq};
use rusqlite::Row;

use super::{
    SqliteStore,
    codec::{self, RowExt, int},
    query::ConnectionExt,
};
use crate::{
    LogIndex, StoreError,
    log_index::{BucketIndex, EditRecord, MAX_EDITS},
};

#[async_trait]
impl LogIndex for SqliteStore {
    async fn bucket_indexes(&self, room: RoomId, first: u64) -> Result<Vec<BucketIndex>, StoreError> {
        let sql = "SELECT bucket, upto, last_message FROM bucket_index WHERE room = ?1 AND bucket >= ?2
                 ORDER BY bucket";
        let index = |row: &Row<'_>| {
            Ok(BucketIndex { bucket: row.number(0)?, upto: row.number(1)?, last_message: row.number(2)? })
        };
        self.all(sql, (room.to_bytes(), int(first)), index).await
    }

    async fn edits(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<EditRecord>, StoreError> {
        let targets = targets.to_vec();
        self.read(move |db| {
            let sql = "SELECT seq FROM edit WHERE room = ?1 AND target = ?2 ORDER BY seq DESC LIMIT ?3";
            let mut edits = Vec::new();
            for target in targets {
                let values = (room.to_bytes(), int(target), codec::rows(MAX_EDITS));
                let found = db.all(sql, values, |row| row.number(0))?;
                edits.extend(found.into_iter().map(|seq| EditRecord { target, seq }));
            }
            Ok(edits)
        })
        .await
    }

    async fn put_bucket_index(
        &self,
        room: RoomId,
        index: BucketIndex,
        edits: &[EditRecord],
    ) -> Result<(), StoreError> {
        let edits = edits.to_vec();
        self.write(move |db| {
            let sql = "INSERT OR IGNORE INTO edit (room, target, seq) VALUES (?1, ?2, ?3)";
            for EditRecord { target, seq } in edits {
                db.run(sql, (room.to_bytes(), int(target), int(seq)))?;
            }
            let sql = "INSERT INTO bucket_index (room, bucket, upto, last_message) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO UPDATE SET upto = excluded.upto, last_message = excluded.last_message
                 WHERE excluded.upto > upto";
            db.run(sql, (room.to_bytes(), int(index.bucket), int(index.upto), int(index.last_message)))
        })
        .await
    }
}
