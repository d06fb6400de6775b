//! What the ids of a source stand for on this server.

use serde::{Deserialize, Serialize};
use store::{
    rules::programs::integrations::RecordId,
    traits::{
        documents::Record,
        kinds::{Kind, SLOTS},
    },
};

use super::Import;
use crate::error::Error;

/// The user or room for an id of a source. It is stored before them, and outlives them, so that they are created once.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ImportedId {
    hash: RecordId,
    pub(crate) local: RecordId,
}

const fn key_of(hash: u128) -> (u128, u128) {
    (hash % SLOTS, hash)
}

impl Record for ImportedId {
    const KIND: Kind = Kind::ImportedId;

    fn key(&self) -> (u128, u128) {
        key_of(self.hash.as_u128())
    }
}

impl Import<'_> {
    /// A hash of the source and these parts. It is a stored format, and so are the parts that callers pass.
    pub(super) fn hash(&self, parts: &[&str]) -> u128 {
        let mut hasher = blake3::Hasher::new();
        for part in [self.source()].iter().chain(parts) {
            hasher.update(&(part.len() as u64).to_be_bytes()).update(part.as_bytes());
        }
        u128::from_be_bytes(*hasher.finalize().as_bytes().first_chunk().expect("a hash has 32 bytes"))
    }

    /// The id that an earlier import has assigned.
    pub(super) async fn assigned_id(&self, parts: &[&str]) -> Result<Option<u128>, Error> {
        let found = self.operations.records::<ImportedId>().get(key_of(self.hash(parts))).await?;
        Ok(found.map(|found| found.local.as_u128()))
    }

    /// Assigns `new` unless there is an id already, and returns the one that counts.
    pub(super) async fn assign_id(&self, parts: &[&str], new: u128) -> Result<u128, Error> {
        let record =
            ImportedId { hash: RecordId::from_u128(self.hash(parts)), local: RecordId::from_u128(new) };
        loop {
            if let Some(earlier) = self.assigned_id(parts).await? {
                return Ok(earlier);
            }
            if self.options.is_dry_run || self.operations.records().create(&record).await? {
                return Ok(new);
            }
        }
    }
}
