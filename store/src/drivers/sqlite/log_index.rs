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
    traits::log_index::{BucketIndex, BucketLayout, ChangeList, EditRecord, MAX_EDITS},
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

    async fn timeline_layouts(
        &self,
        room: RoomId,
        first: u64,
        last: u64,
    ) -> Result<Vec<BucketLayout>, StoreError> {
        let sql =
            "SELECT bucket, upto, places FROM timeline_bucket WHERE room = ?1 AND bucket BETWEEN ?2 AND ?3
                 ORDER BY bucket";
        let layout = |row: &Row<'_>| {
            Ok(BucketLayout { bucket: row.number(0)?, upto: row.number(1)?, places: row.value(2)? })
        };
        self.all(sql, (room.to_bytes(), int(first), int(last)), layout).await
    }

    async fn timeline_positions(&self, room: RoomId, first: u64) -> Result<Vec<(u64, Seq)>, StoreError> {
        let sql = "SELECT bucket, upto FROM timeline_bucket WHERE room = ?1 AND bucket >= ?2 ORDER BY bucket";
        self.all(sql, (room.to_bytes(), int(first)), |row| Ok((row.number(0)?, row.number(1)?))).await
    }

    async fn timeline_changes(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<ChangeList>, StoreError> {
        let targets = targets.to_vec();
        self.read(move |db| {
            let sql = "SELECT target, source, changes FROM timeline_change WHERE room = ?1 AND target = ?2";
            let mut lists = Vec::new();
            for target in targets {
                let list = |row: &Row<'_>| {
                    Ok(ChangeList::decode(row.number(0)?, row.number(1)?, &row.value::<Vec<u8>>(2)?))
                };
                lists.extend(db.all(sql, (room.to_bytes(), int(target)), list)?);
            }
            Ok(lists)
        })
        .await
    }

    async fn put_timeline(
        &self,
        room: RoomId,
        layout: &BucketLayout,
        lists: &[ChangeList],
    ) -> Result<(), StoreError> {
        let BucketLayout { bucket, upto, places } = layout.clone();
        let lists: Vec<_> = lists.iter().map(|list| (list.target, list.encode())).collect();
        self.write(move |db| {
            let sql = "INSERT INTO timeline_change (room, target, source, upto, changes)
                 VALUES (?1, ?2, ?3, ?4, ?5)
                 ON CONFLICT DO UPDATE SET upto = excluded.upto, changes = excluded.changes
                 WHERE excluded.upto > upto";
            for (target, changes) in lists {
                db.run(sql, (room.to_bytes(), int(target), int(bucket), int(upto), changes))?;
            }
            let sql = "INSERT INTO timeline_bucket (room, bucket, upto, places) VALUES (?1, ?2, ?3, ?4)
                 ON CONFLICT DO UPDATE SET upto = excluded.upto, places = excluded.places
                 WHERE excluded.upto > upto";
            db.run(sql, (room.to_bytes(), int(bucket), int(upto), places))
        })
        .await
    }
}
