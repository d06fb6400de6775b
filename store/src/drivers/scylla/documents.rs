//! Documents over CQL. Their writes are conditional, so their order does not depend on clocks. Only the entries of inboxes, which
//! never change, are written without a condition.

use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::RoomId;

use super::{
    Core, FAN_OUT, ScyllaStore,
    codec::{self, int},
    write_each,
};
use crate::{
    Documents, StoreError,
    rules::notifications::inbox::{InboxRecord, InboxUpdate},
    traits::{
        documents::{DocumentKey, Lifetime, Record, Records},
        kinds::SLOTS,
    },
};

const fn columns(key: DocumentKey) -> (&'static str, [u8; 16], [u8; 16]) {
    (key.kind, key.parent.to_be_bytes(), key.id.to_be_bytes())
}

/// The time to live in seconds; 0 is for ever.
fn ttl(lifetime: Option<Lifetime>) -> i32 {
    let seconds = lifetime.map_or(0, |lifetime| lifetime.until.saturating_sub(lifetime.from) / 1_000 + 1);
    i32::try_from(seconds).unwrap_or(0)
}

impl Core {
    pub(super) async fn put_inbox_updates(
        &self,
        room: RoomId,
        updates: &[InboxUpdate],
    ) -> Result<(), StoreError> {
        let lookups: Vec<_> = updates.iter().map(|update| self.inbox_records(room, update)).collect();
        let records: Vec<InboxRecord> = stream::iter(lookups).buffer_unordered(FAN_OUT).try_concat().await?;
        let put = |record: InboxRecord| {
            let (key, json) = Records::encode(&record);
            let (kind, parent, id) = columns(key);
            let values = (ttl(record.lifetime()), int(record.seq), json, kind, parent, id);
            self.upsert(&self.statements.put_document, values)
        };
        write_each(records, put).await
    }

    async fn inbox_records(
        &self,
        room: RoomId,
        update: &InboxUpdate,
    ) -> Result<Vec<InboxRecord>, StoreError> {
        let target_author = match update.unresolved_target {
            Some(target) => self.author(room, target).await?.map(|(_, author)| author),
            None => None,
        };
        Ok(update.records(room, target_author))
    }
}

#[async_trait]
impl Documents for ScyllaStore {
    async fn document(&self, key: DocumentKey) -> Result<Option<String>, StoreError> {
        let found: Option<(String,)> = self.core.first(&self.core.statements.document, columns(key)).await?;
        Ok(found.map(|(json,)| json))
    }

    async fn document_range(
        &self,
        kind: &'static str,
        parent: u128,
        (first, last): (u128, u128),
        limit: usize,
    ) -> Result<Vec<(u128, String)>, StoreError> {
        let values =
            (kind, parent.to_be_bytes(), first.to_be_bytes(), last.to_be_bytes(), codec::limit(limit));
        self.core.paged_rows(&self.core.statements.documents, values).await
    }

    async fn documents_in_slots(&self, kind: &'static str) -> Result<Vec<String>, StoreError> {
        let values = (kind, Vec::from_iter((0..SLOTS).map(u128::to_be_bytes)));
        let found: Vec<(String,)> =
            self.core.paged_rows(&self.core.statements.documents_of_parents, values).await?;
        Ok(found.into_iter().map(|(json,)| json).collect())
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

    async fn delete_unchanged_document(&self, key: DocumentKey, old: &str) -> Result<bool, StoreError> {
        let (kind, parent, id) = columns(key);
        self.core.cas(&self.core.statements.delete_unchanged_document, (kind, parent, id, old)).await
    }

    async fn delete_document(&self, key: DocumentKey) -> Result<bool, StoreError> {
        self.core.cas(&self.core.statements.delete_document, columns(key)).await
    }
}
