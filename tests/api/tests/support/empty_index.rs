//! A search index for tests that don't search: it claims to have everything, and finds nothing.

use async_trait::async_trait;
use protocol::{RoomId, Seq, limits::MAX_COUNTER};
use search::{
    IndexError, MessageIndex,
    index::{Candidates, Forget, IndexQuery, RoomUpdate},
};

pub struct EmptyIndex;

#[async_trait]
impl MessageIndex for EmptyIndex {
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        Ok(vec![MAX_COUNTER; rooms.len()])
    }

    async fn update(&self, _: Vec<RoomUpdate>) -> Result<(), IndexError> {
        Ok(())
    }

    async fn forget(&self, _: Forget) -> Result<(), IndexError> {
        Ok(())
    }

    async fn find(&self, _: IndexQuery) -> Result<Candidates, IndexError> {
        Ok(Candidates::default())
    }
}
