//! Documents in memory.

use async_trait::async_trait;
use protocol::RoomId;

use super::{MemoryStore, State};
use crate::{
    Documents, StoreError,
    rules::notifications::inbox::InboxUpdate,
    traits::documents::{DocumentKey, Lifetime, Record, Records},
};

impl State {
    pub(super) fn put_inbox_update(&mut self, room: RoomId, update: &InboxUpdate) {
        let target_author = update.unresolved_target.and_then(|target| self.logs.get(&room)?.author(target));
        for record in update.records(room, target_author) {
            let (key, json) = Records::encode(&record);
            self.documents.insert(key, (json, record.lifetime()));
        }
    }
}

#[async_trait]
impl Documents for MemoryStore {
    async fn document(&self, key: DocumentKey) -> Result<Option<String>, StoreError> {
        Ok(self.state().documents.get(&key).map(|(json, _)| json.clone()))
    }

    async fn document_range(
        &self,
        kind: &'static str,
        parent: u128,
        (first, last): (u128, u128),
        limit: usize,
    ) -> Result<Vec<(u128, String)>, StoreError> {
        let key = |id| DocumentKey { kind, parent, id };
        let state = self.state();
        let found = state.documents.range(key(first)..=key(last)).take(limit);
        Ok(found.map(|(key, (json, _))| (key.id, json.clone())).collect())
    }

    async fn replace_document(
        &self,
        key: DocumentKey,
        old: Option<&str>,
        new: &str,
        lifetime: Option<Lifetime>,
    ) -> Result<bool, StoreError> {
        let mut state = self.state();
        let is_unchanged = state.documents.get(&key).map(|(json, _)| json.as_str()) == old;
        if is_unchanged {
            state.documents.insert(key, (new.to_owned(), lifetime));
        }
        Ok(is_unchanged)
    }

    async fn delete_unchanged_document(&self, key: DocumentKey, old: &str) -> Result<bool, StoreError> {
        let documents = &mut self.state().documents;
        Ok(documents.get(&key).is_some_and(|(json, _)| json == old) && documents.remove(&key).is_some())
    }

    async fn delete_document(&self, key: DocumentKey) -> Result<bool, StoreError> {
        Ok(self.state().documents.remove(&key).is_some())
    }
}
