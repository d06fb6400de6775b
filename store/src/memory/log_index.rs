//! The index of the logs in memory.

use async_trait::async_trait;
use protocol::{RoomId, Seq};

use super::MemoryStore;
use crate::{
    LogIndex, StoreError,
    log_index::{BucketIndex, EditRecord, MAX_EDITS},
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
}
