//! The index of the logs in memory.

use async_trait::async_trait;
use protocol::{RoomId, Seq};

use super::MemoryStore;
use crate::{
    LogIndex, StoreError,
    traits::log_index::{BucketIndex, BucketLayout, ChangeList, EditRecord, MAX_EDITS},
};

#[async_trait]
impl LogIndex for MemoryStore {
    async fn bucket_indexes(&self, room: RoomId, first: u64) -> Result<Vec<BucketIndex>, StoreError> {
        let state = self.state();
        Ok(state.bucket_indexes.range((room, first)..=(room, u64::MAX)).map(|(_, index)| *index).collect())
    }

    async fn edits(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<EditRecord>, StoreError> {
        let state = self.state();
        let mut edits = Vec::new();
        for target in targets.iter().copied() {
            let all = (room, EditRecord { target, seq: 0 })..=(room, EditRecord { target, seq: Seq::MAX });
            edits.extend(state.edits.range(all).rev().take(MAX_EDITS).map(|(_, edit)| *edit));
        }
        Ok(edits)
    }

    async fn put_bucket_index(
        &self,
        room: RoomId,
        index: BucketIndex,
        edits: &[EditRecord],
    ) -> Result<(), StoreError> {
        let mut state = self.state();
        state.edits.extend(edits.iter().map(|edit| (room, *edit)));
        let stored = state.bucket_indexes.entry((room, index.bucket)).or_insert(index);
        if stored.upto < index.upto {
            *stored = index;
        }
        Ok(())
    }

    async fn timeline_layouts(
        &self,
        room: RoomId,
        first: u64,
        last: u64,
    ) -> Result<Vec<BucketLayout>, StoreError> {
        Ok(self
            .state()
            .layouts
            .range((room, first)..=(room, last))
            .map(|(_, layout)| layout.clone())
            .collect())
    }

    async fn timeline_positions(&self, room: RoomId, first: u64) -> Result<Vec<(u64, Seq)>, StoreError> {
        let layouts = self.timeline_layouts(room, first, u64::MAX).await?;
        Ok(layouts.iter().map(|layout| (layout.bucket, layout.upto)).collect())
    }

    async fn timeline_changes(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<ChangeList>, StoreError> {
        let state = self.state();
        let of = |target: &Seq| state.change_lists.range((room, *target, 0)..=(room, *target, u64::MAX));
        Ok(targets.iter().flat_map(of).map(|(_, (_, list))| list.clone()).collect())
    }

    async fn put_timeline(
        &self,
        room: RoomId,
        layout: &BucketLayout,
        lists: &[ChangeList],
    ) -> Result<(), StoreError> {
        let mut state = self.state();
        for list in lists {
            let key = (room, list.target, list.bucket);
            if state.change_lists.get(&key).is_none_or(|(upto, _)| *upto < layout.upto) {
                state.change_lists.insert(key, (layout.upto, list.clone()));
            }
        }
        if state.layouts.get(&(room, layout.bucket)).is_none_or(|stored| stored.upto < layout.upto) {
            state.layouts.insert((room, layout.bucket), layout.clone());
        }
        Ok(())
    }
}
