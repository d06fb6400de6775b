//! The index of the logs in SQLite.

use async_trait::async_trait;
use protocol::{RoomId, Seq};
use rusqlite::params;

use super::{
    SqliteStore,
    codec::{self, RowExt, int},
};
use crate::{
    LogIndex, StoreError,
    log_index::{BucketIndex, EditRecord, MAX_EDITS},
};

#[async_trait]
impl LogIndex for SqliteStore {
    async fn bucket_indexes(&self, room: RoomId, first: u64) -> Result<Vec<BucketIndex>, StoreError> {
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT bucket, upto, last_message FROM bucket_index WHERE room = ?1 AND bucket >= ?2
                 ORDER BY bucket",
            )?;
            codec::collect(query.query(params![room.to_bytes(), int(first)])?, |row| {
                Ok(BucketIndex { bucket: row.number(0)?, upto: row.number(1)?, last_message: row.number(2)? })
            })
        })
        .await
    }

    async fn edits(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<EditRecord>, StoreError> {
        let targets = targets.to_vec();
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT seq FROM edit WHERE room = ?1 AND target = ?2 ORDER BY seq DESC LIMIT ?3",
            )?;
            let mut edits = Vec::new();
            for target in targets {
                let found = query.query(params![room.to_bytes(), int(target), codec::rows(MAX_EDITS)])?;
                edits.extend(codec::collect(found, |row| Ok(EditRecord { target, seq: row.number(0)? }))?);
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
            let mut insert =
                db.prepare_cached("INSERT OR IGNORE INTO edit (room, target, seq) VALUES (?1, ?2, ?3)")?;
            for EditRecord { target, seq } in edits {
                insert.execute(params![room.to_bytes(), int(target), int(seq)])?;
            }
            let mut upsert = db.prepare_cached(
                "INSERT INTO bucket_index (room, bucket, upto, last_message) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO UPDATE SET upto = excluded.upto, last_message = excluded.last_message
                 WHERE excluded.upto > upto",
            )?;
            let BucketIndex { bucket, upto, last_message } = index;
            upsert.execute(params![room.to_bytes(), int(bucket), int(upto), int(last_message)])?;
            Ok(())
        })
        .await
    }
}
