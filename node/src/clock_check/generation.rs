//! The generation of a node is the time of its start, and other nodes ignore one that is lower than the last. So a generation
//! from a clock that was ahead is stored once that shows, and the next start continues from it.

use protocol::Millis;
use store::{Store, StoreError};

/// The time that this start of a node goes by.
pub(super) struct Generation {
    /// Its name among the server keys.
    key: String,
    pub(super) started_at: Millis,
}

impl Generation {
    pub(super) async fn next(store: &dyn Store, node: &str, now: Millis) -> Result<Self, StoreError> {
        let key = format!("generation/{node}");
        let stored = store.server_key(&key).await?.and_then(|bytes| bytes.try_into().ok());
        let started_at = now.max(stored.map_or(0, Millis::from_be_bytes).saturating_add(1));
        Ok(Self { key, started_at })
    }

    /// Stores it if it is in the future.
    pub(super) async fn keep(&self, store: &dyn Store, now: Millis) -> Result<(), StoreError> {
        if self.started_at > now {
            let (old, new) = (store.server_key(&self.key).await?, self.started_at.to_be_bytes());
            if old.as_deref() != Some(&new) {
                store.replace_server_key(&self.key, old.as_deref(), &new).await?;
            }
        }
        Ok(())
    }
}
