//! Whole tables in memory. Each is one page.

use async_trait::async_trait;
use protocol::{FileId, Millis, UserId};

use super::MemoryStore;
use crate::{
    Inventory, Listing, StoreError,
    traits::inventory::{RowCounts, StoredDocument},
};

#[async_trait]
impl Inventory for MemoryStore {
    async fn all_files(&self, _: Option<&str>) -> Result<Listing<FileId>, StoreError> {
        Ok(Listing { items: self.state().files.keys().copied().collect(), next: None })
    }

    async fn all_documents(&self, _: Option<&str>, _: Millis) -> Result<Listing<StoredDocument>, StoreError> {
        let documents = self.state().documents.clone().into_iter();
        let items = documents.map(|(key, (json, lifetime))| StoredDocument {
            key,
            json,
            expires_at: lifetime.map(|lifetime| lifetime.until),
        });
        Ok(Listing { items: items.collect(), next: None })
    }

    async fn all_mail_links(&self) -> Result<Vec<([u8; 32], UserId)>, StoreError> {
        Ok(self.state().mail_links.iter().map(|(hash, link)| (*hash, link.user)).collect())
    }

    async fn row_counts(&self) -> Result<RowCounts, StoreError> {
        let state = self.state();
        Ok(RowCounts {
            accounts: state.users.len() as u64,
            rooms: state.rooms.len() as u64,
            files: state.files.len() as u64,
            documents: state.documents.values().filter(|(_, lifetime)| lifetime.is_none()).count() as u64,
        })
    }
}
