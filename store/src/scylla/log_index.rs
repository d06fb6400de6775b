//! The index of the logs. The timestamp of a bucket's position is that position.

use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, Seq};

use super::{
    Core, FAN_OUT, ScyllaStore,
    codec::{int, limit},
    write_each,
};
use crate::{
    LogIndex, StoreError,
    log::bucket_of,
    log_index::{BucketIndex, EditRecord, MAX_EDITS},
};

impl Core {
    async fn edits(&self, room: RoomId, target: Seq) -> Result<Vec<EditRecord>, StoreError> {
        let values = (room.to_bytes(), int(bucket_of(target.max(1))), int(target), limit(MAX_EDITS));
        let found = self.rows(&self.statements.edits, values).await?;
        Ok(found.into_iter().map(|(seq,)| EditRecord { target, seq }).collect())
    }

    async fn put_edit(&self, room: RoomId, EditRecord { target, seq }: EditRecord) -> Result<(), StoreError> {
        let values = (room.to_bytes(), int(bucket_of(target.max(1))), int(target), int(seq));
        self.upsert(&self.statements.put_edit, values).await
    }
}

#[async_trait]
impl LogIndex for ScyllaStore {
    async fn bucket_indexes(&self, room: RoomId, first: u64) -> Result<Vec<BucketIndex>, StoreError> {
        let found =
            self.core.rows(&self.core.statements.bucket_indexes, (room.to_bytes(), int(first))).await?;
        let index = |(bucket, upto, last_message)| BucketIndex { bucket, upto, last_message };
        Ok(found.into_iter().map(index).collect())
    }

    async fn edits(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<EditRecord>, StoreError> {
        let edits = stream::iter(targets.to_vec()).map(|target| self.core.edits(room, target));
        edits.buffer_unordered(FAN_OUT).try_concat().await
    }

    async fn put_bucket_index(
        &self,
        room: RoomId,
        index: BucketIndex,
        edits: &[EditRecord],
    ) -> Result<(), StoreError> {
        write_each(edits.to_vec(), |edit| self.core.put_edit(room, edit)).await?;
        let BucketIndex { bucket, upto, last_message } = index;
        let values = (room.to_bytes(), int(bucket), int(upto), int(last_message), int(upto));
        self.core.upsert(&self.core.statements.put_bucket_index, values).await
    }
}
