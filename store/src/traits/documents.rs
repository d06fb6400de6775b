//! JSON documents that change by compare-and-set. One table holds all their [kinds](crate::traits::kinds).

use std::marker::PhantomData;

use async_trait::async_trait;
use protocol::Millis;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::{
    Store, StoreError,
    backoff::Backoff,
    traits::{
        kinds::{Kind, SLOTS},
        updates::{Release, require_finalised},
    },
};

/// Most documents that are listed at once.
pub const MAX_DOCUMENTS: usize = 5_000;
/// How often a change is repeated after another one came first: for some seconds.
const TRIES: u32 = 12;

/// The name of a document. Those with the same kind and parent can be listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct DocumentKey {
    /// What it describes.
    pub kind: &'static str,
    /// What it belongs to, such as a room.
    pub parent: u128,
    /// Its id there.
    pub id: u128,
}

/// The time for which a document is kept. It may stay longer: until [`crate::Accounts::delete_expired`], or by the clock of a CQL
/// database for the same duration from its last write.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lifetime {
    /// Its beginning.
    pub from: Millis,
    /// Its end.
    pub until: Millis,
}

/// Documents as text. Use them through [`Records`].
#[async_trait]
pub trait Documents: Send + Sync {
    /// The document with this key.
    async fn document(&self, key: DocumentKey) -> Result<Option<String>, StoreError>;

    /// The documents of a kind and parent with their ids, from this id on and in order; at most [`MAX_DOCUMENTS`].
    async fn documents(
        &self,
        kind: &'static str,
        parent: u128,
        from: u128,
    ) -> Result<Vec<(u128, String)>, StoreError> {
        self.document_range(kind, parent, (from, u128::MAX), MAX_DOCUMENTS).await
    }

    /// The same from the first of `ids` to the last, which must not be lower; at most `limit`. A CQL database also reads the deleted
    /// and expired documents in that range.
    async fn document_range(
        &self,
        kind: &'static str,
        parent: u128,
        ids: (u128, u128),
        limit: usize,
    ) -> Result<Vec<(u128, String)>, StoreError>;

    /// All documents of a kind and parent in order, however many.
    async fn documents_of_parent(&self, kind: &'static str, parent: u128) -> Result<Vec<String>, StoreError> {
        let (mut all, mut next) = (Vec::new(), Some(0));
        while let Some(first) = next {
            let page = self.documents(kind, parent, first).await?;
            next = page.get(MAX_DOCUMENTS - 1).and_then(|(last, _)| last.checked_add(1));
            all.extend(page.into_iter().map(|(_, json)| json));
        }
        Ok(all)
    }

    /// All documents of a kind that is spread over the [`SLOTS`], in any order. A CQL database takes one request for each page of them.
    async fn documents_in_slots(&self, kind: &'static str) -> Result<Vec<String>, StoreError> {
        let mut all = Vec::new();
        for slot in 0..SLOTS {
            all.extend(self.documents_of_parent(kind, slot).await?);
        }
        Ok(all)
    }

    /// Stores a document if the present one is `old`; `None`: if there is none. `false` if it is another.
    async fn replace_document(
        &self,
        key: DocumentKey,
        old: Option<&str>,
        new: &str,
        lifetime: Option<Lifetime>,
    ) -> Result<bool, StoreError>;

    /// Deletes a document; `false` if there was none.
    async fn delete_document(&self, key: DocumentKey) -> Result<bool, StoreError>;

    /// Deletes a document if it is `old`; `false` if it is another, or there is none.
    async fn delete_unchanged_document(&self, key: DocumentKey, old: &str) -> Result<bool, StoreError>;
}

/// A type that is stored as a document. Its JSON is a stored format: fields may only be added, with defaults.
pub trait Record: Serialize + DeserializeOwned + Clone + Send + Sync {
    /// Its kind, which [`kind!`](crate::traits::kinds::kind) declares.
    const KIND: Kind;

    /// The parent and the id in its key.
    fn key(&self) -> (u128, u128);

    /// For how long it is kept. Default: until it is deleted.
    fn lifetime(&self) -> Option<Lifetime> {
        None
    }
}

impl dyn Store + '_ {
    /// The records of one type.
    pub fn records<R: Record>(&self) -> Records<'_, R> {
        Records::new(self)
    }
}

/// The records of one type. All methods fail when the store does, or with [`StoreError::Corrupt`].
pub struct Records<'a, R> {
    store: &'a dyn Store,
    kind: PhantomData<R>,
}

impl<'a, R: Record> Records<'a, R> {
    /// Those in this store.
    pub fn new(store: &'a dyn Store) -> Self {
        Self { store, kind: PhantomData }
    }

    /// The record with this key.
    pub async fn get(&self, key: (u128, u128)) -> Result<Option<R>, StoreError> {
        self.store.document(Self::named(key)).await?.as_deref().map(Self::decode).transpose()
    }

    /// The records of a parent, by id; at most [`MAX_DOCUMENTS`].
    pub async fn list(&self, parent: u128) -> Result<Vec<R>, StoreError> {
        self.list_from(parent, 0).await
    }

    /// All records of a parent, however many.
    pub async fn list_all(&self, parent: u128) -> Result<Vec<R>, StoreError> {
        let found = self.store.documents_of_parent(R::KIND.name, parent).await?;
        found.iter().map(|json| Self::decode(json)).collect()
    }

    /// All records of a kind that is spread over the [`SLOTS`], by key.
    pub async fn list_slots(&self) -> Result<Vec<R>, StoreError> {
        let found = self.store.documents_in_slots(R::KIND.name).await?;
        let mut records = found.iter().map(|json| Self::decode(json)).collect::<Result<Vec<R>, _>>()?;
        records.sort_by_cached_key(R::key);
        Ok(records)
    }

    /// At most [`MAX_DOCUMENTS`] records of a parent, from this id on.
    pub async fn list_from(&self, parent: u128, id: u128) -> Result<Vec<R>, StoreError> {
        self.list_range(parent, (id, u128::MAX), MAX_DOCUMENTS).await
    }

    /// The records of a [range of documents](Documents::document_range).
    pub(crate) async fn list_range(
        &self,
        parent: u128,
        ids: (u128, u128),
        limit: usize,
    ) -> Result<Vec<R>, StoreError> {
        let found = self.store.document_range(R::KIND.name, parent, ids, limit).await?;
        found.iter().map(|(_, json)| Self::decode(json)).collect()
    }

    /// Stores a new record; `false` if there is one with its key.
    pub async fn create(&self, record: &R) -> Result<bool, StoreError> {
        self.replace(None, record).await
    }

    /// Stores what `change` makes of the present record, and returns it. If that is `None`, nothing changes. `change` is called
    /// again if another change came first.
    pub async fn change(
        &self,
        key: (u128, u128),
        mut change: impl FnMut(Option<R>) -> Option<R> + Send,
    ) -> Result<Option<R>, StoreError> {
        let mut backoff = Backoff::unseeded();
        while backoff.tries() < TRIES {
            let old = self.store.document(Self::named(key)).await?;
            let Some(new) = change(old.as_deref().map(Self::decode).transpose()?) else { return Ok(None) };
            if self.replace(old.as_deref(), &new).await? {
                return Ok(Some(new));
            }
            backoff.wait().await;
        }
        Err(StoreError::Unavailable(format!("too many concurrent changes of a {}", R::KIND.name)))
    }

    /// Deletes a record; `false` if there was none.
    pub async fn delete(&self, key: (u128, u128)) -> Result<bool, StoreError> {
        self.store.delete_document(Self::named(key)).await
    }

    /// Deletes a record if `is_meant` accepts it, and nobody changes it meanwhile; otherwise returns `false`.
    pub async fn delete_if(
        &self,
        key: (u128, u128),
        is_meant: impl FnOnce(R) -> bool + Send,
    ) -> Result<bool, StoreError> {
        let Some(old) = self.store.document(Self::named(key)).await? else { return Ok(false) };
        Ok(is_meant(Self::decode(&old)?)
            && self.store.delete_unchanged_document(Self::named(key), &old).await?)
    }

    async fn replace(&self, old: Option<&str>, new: &R) -> Result<bool, StoreError> {
        if R::KIND.since > Release::PREVIOUS {
            require_finalised(self.store, R::KIND.since, "storing this").await?;
        }
        let (key, json) = Self::encode(new);
        self.store.replace_document(key, old, &json, new.lifetime()).await
    }

    /// The key and the text of a record's document.
    pub(crate) fn encode(record: &R) -> (DocumentKey, String) {
        (Self::named(record.key()), serde_json::to_string(record).expect("a record has a JSON form"))
    }

    fn named((parent, id): (u128, u128)) -> DocumentKey {
        DocumentKey { kind: R::KIND.name, parent, id }
    }

    fn decode(json: &str) -> Result<R, StoreError> {
        // Without the parser's message, which may quote a secret.
        serde_json::from_str(json)
            .map_err(|_| StoreError::Corrupt(format!("a {} can't be read", R::KIND.name)))
    }
}
