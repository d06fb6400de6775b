//! The index of the logs. The timestamp of a bucket's position is that position.

use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, Seq};

use super::{
    Core, FAN_OUT, ScyllaStore,
    codec::{int, limit},
    lists_by_bucket, write_each,
};
use crate::{
    LogIndex, StoreError,
    traits::{
        log::bucket_of,
        log_index::{BucketIndex, BucketLayout, ChangeList, EditRecord, MAX_EDITS},
    },
};

enum ListedEdits {
    All(Vec<EditRecord>),
    /// These messages need one request each, because the limit applies to each message.
    TooMany(Vec<Seq>),
}

impl Core {
    async fn edits(&self, room: RoomId, target: Seq) -> Result<Vec<EditRecord>, StoreError> {
        let values = (room.to_bytes(), int(bucket_of(target)), int(target), limit(MAX_EDITS));
        let found = self.rows(&self.statements.edits, values).await?;
        Ok(found.into_iter().map(|(seq,)| EditRecord { target, seq }).collect())
    }

    /// The edits of one list of [`lists_by_bucket`], unless there are more than [`MAX_EDITS`].
    async fn listed_edits(&self, room: RoomId, targets: Vec<Seq>) -> Result<ListedEdits, StoreError> {
        let listed: Vec<i64> = targets.iter().copied().map(int).collect();
        let values = (room.to_bytes(), int(bucket_of(targets[0])), listed, limit(MAX_EDITS + 1));
        let found: Vec<(Seq, Seq)> = self.rows(&self.statements.listed_edits, values).await?;
        if found.len() > MAX_EDITS {
            return Ok(ListedEdits::TooMany(targets));
        }
        Ok(ListedEdits::All(found.into_iter().map(|(target, seq)| EditRecord { target, seq }).collect()))
    }

    /// The changes of one list of [`lists_by_bucket`].
    async fn change_lists(&self, room: RoomId, targets: Vec<Seq>) -> Result<Vec<ChangeList>, StoreError> {
        let listed: Vec<i64> = targets.iter().copied().map(int).collect();
        let values = (room.to_bytes(), int(bucket_of(targets[0])), listed);
        let found: Vec<(Seq, u64, Vec<u8>)> = self.rows(&self.statements.timeline_changes, values).await?;
        Ok(found.iter().map(|(target, source, bytes)| ChangeList::decode(*target, *source, bytes)).collect())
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
        let lists = stream::iter(lists_by_bucket(targets.iter().copied()));
        let lists = lists.map(|targets| self.core.listed_edits(room, targets)).buffer_unordered(FAN_OUT);
        let (mut edits, mut unread) = (Vec::new(), Vec::new());
        for list in lists.try_collect::<Vec<_>>().await? {
            match list {
                ListedEdits::All(found) => edits.extend(found),
                ListedEdits::TooMany(targets) => unread.extend(targets),
            }
        }
        let others = stream::iter(unread).map(|target| self.core.edits(room, target));
        edits.extend(others.buffer_unordered(FAN_OUT).try_concat().await?);
        Ok(edits)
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

    async fn timeline_layouts(
        &self,
        room: RoomId,
        first: u64,
        last: u64,
    ) -> Result<Vec<BucketLayout>, StoreError> {
        let values = (room.to_bytes(), int(first), int(last));
        let found = self.core.rows(&self.core.statements.timeline_layouts, values).await?;
        Ok(found.into_iter().map(|(bucket, upto, places)| BucketLayout { bucket, upto, places }).collect())
    }

    async fn timeline_positions(&self, room: RoomId, first: u64) -> Result<Vec<(u64, Seq)>, StoreError> {
        self.core.rows(&self.core.statements.timeline_positions, (room.to_bytes(), int(first))).await
    }

    async fn timeline_changes(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<ChangeList>, StoreError> {
        stream::iter(lists_by_bucket(targets.iter().copied()))
            .map(|targets| self.core.change_lists(room, targets))
            .buffered(FAN_OUT)
            .try_concat()
            .await
    }

    async fn put_timeline(
        &self,
        room: RoomId,
        layout: &BucketLayout,
        lists: &[ChangeList],
    ) -> Result<(), StoreError> {
        let (room, source, upto) = (room.to_bytes(), int(layout.bucket), int(layout.upto));
        let values = |list: &ChangeList| {
            (room, int(bucket_of(list.target)), int(list.target), source, list.encode(), upto)
        };
        let (rows, statements): (Vec<_>, _) = (lists.iter().map(values).collect(), &self.core.statements);
        write_each(rows, |values| self.core.upsert(&statements.put_timeline_change, values)).await?;
        self.core.upsert(&statements.put_timeline_layout, (room, source, upto, &layout.places, upto)).await
    }
}
