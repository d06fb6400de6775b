//! Documents over CQL. All their writes are conditional, so their order does not depend on clocks.

use async_trait::async_trait;

use super::ScyllaStore;
use crate::{
    Documents, StoreError,
    documents::{DocumentKey, Lifetime},
};

const fn columns(key: DocumentKey) -> (&'static str, [u8; 16], [u8; 16]) {
    (key.kind, key.parent.to_be_bytes(), key.id.to_be_bytes())
}

/// The time to live in seconds; 0 is for ever.
fn ttl(lifetime: Option<Lifetime>) -> i32 {
    let seconds = lifetime.map_or(0, |lifetime| lifetime.until.saturating_sub(lifetime.from) / 1_000 + 1);
    i32::try_from(seconds).unwrap_or(0)
}

#[async_trait]
impl Documents for ScyllaStore {
    async fn document(&self, key: DocumentKey) -> Result<Option<String>, StoreError> {
        let found: Option<(String,)> = self.core.first(&self.core.statements.document, columns(key)).await?;
        Ok(found.map(|(json,)| json))
    }

    async fn documents(
        &self,
        kind: &'static str,
        parent: u128,
        from: u128,
    ) -> Result<Vec<(u128, String)>, StoreError> {
        self.core
            .paged_rows(&self.core.statements.documents, (kind, parent.to_be_bytes(), from.to_be_bytes()))
            .await
    }

    async fn replace_document(
        &self,
        key: DocumentKey,
        old: Option<&str>,
        new: &str,
        lifetime: Option<Lifetime>,
    ) -> Result<bool, StoreError> {
        let (kind, parent, id) = columns(key);
        let values = (ttl(lifetime), new, kind, parent, id, old);
        self.core.cas(&self.core.statements.replace_document, values).await
    }

    async fn delete_document(&self, key: DocumentKey) -> Result<bool, StoreError> {
        self.core.cas(&self.core.statements.delete_document, columns(key)).await
    }
}
