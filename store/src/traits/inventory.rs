//! Reads whole tables, for work that must miss nothing: a copy, or the decision that stored bytes are unused. No method here relies on
//! an index, or on the listing of another table.

use async_trait::async_trait;
use protocol::{FileId, Millis, UserId};

use crate::{
    Listing, StoreError,
    traits::{documents::DocumentKey, kinds::Kind},
};

/// Rows in a page. A document can have more than a megabyte.
pub(crate) const PAGE: usize = 100;

/// A document of any kind.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredDocument {
    /// Its key.
    pub key: DocumentKey,
    /// Its content.
    pub json: String,
    /// When it expires, if it does.
    pub expires_at: Option<Millis>,
}

/// The numbers of rows in the tables through which a copy finds everything else.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RowCounts {
    /// Accounts of all kinds.
    pub accounts: u64,
    /// Rooms, including deleted ones.
    pub rooms: u64,
    /// Files, including unfinished uploads.
    pub files: u64,
    /// Documents that don't expire.
    pub documents: u64,
}

/// Whole tables, in an order that depends on the store. A page may be empty although another one follows.
#[async_trait]
pub trait Inventory: Send + Sync {
    /// All files.
    async fn all_files(&self, cursor: Option<&str>) -> Result<Listing<FileId>, StoreError>;

    /// All documents. A CQL database knows only their remaining time, which is added to `now`.
    async fn all_documents(
        &self,
        cursor: Option<&str>,
        now: Millis,
    ) -> Result<Listing<StoredDocument>, StoreError>;

    /// The hash and the user of all links in mails.
    async fn all_mail_links(&self) -> Result<Vec<([u8; 32], UserId)>, StoreError>;

    /// Counts rows, with other statements than those of the listings.
    async fn row_counts(&self) -> Result<RowCounts, StoreError>;
}

/// The key of a stored document.
pub(crate) fn document_key(kind: &str, parent: u128, id: u128) -> Result<DocumentKey, StoreError> {
    let known = Kind::named(kind).map(|known| known.name);
    let kind = known
        .ok_or_else(|| StoreError::Invalid(format!("documents of the kind {kind:?} need a newer program")))?;
    Ok(DocumentKey { kind, parent, id })
}
