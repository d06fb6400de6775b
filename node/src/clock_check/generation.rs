//! The generation of a node is the time of its start, and other nodes ignore one that is lower than the last. So each generation is
//! stored, and the next start continues from it if the clock was set back.

use protocol::Millis;
use store::{Store, StoreError};
use tokio::sync::OnceCell;

/// The time that this start of a node goes by.
pub(super) struct Generation {
    /// Its name among the server keys.
    key: String,
    /// The value of that key at the start.
    previous: Option<Vec<u8>>,
    pub(super) started_at: Millis,
    stored: OnceCell<bool>,
}

impl Generation {
    pub(super) async fn next(store: &dyn Store, node: &str, now: Millis) -> Result<Self, StoreError> {
        let key = format!("generation/{node}");
        let previous = store.server_key(&key).await?;
        let last =
            previous.as_deref().and_then(|bytes| bytes.try_into().ok()).map_or(0, Millis::from_be_bytes);
        Ok(Self { key, previous, started_at: now.max(last.saturating_add(1)), stored: OnceCell::new() })
    }

    /// Stores it, unless an earlier call or a later start has changed the key.
    pub(super) async fn keep(&self, store: &dyn Store) -> Result<(), StoreError> {
        let new = self.started_at.to_be_bytes();
        let replace = || store.replace_server_key(&self.key, self.previous.as_deref(), &new);
        self.stored.get_or_try_init(replace).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use store::drivers::memory::MemoryStore;

    use super::*;

    #[tokio::test]
    async fn generations_rise_although_the_clock_is_set_back_between_starts() {
        let store = MemoryStore::default();
        for (now, expected) in [(9_000, 9_000), (5_000, 9_001), (5_001, 9_002), (10_000, 10_000)] {
            let generation = Generation::next(&store, "a", now).await.unwrap();
            generation.keep(&store).await.unwrap();
            assert_eq!(generation.started_at, expected);
        }
    }
}
