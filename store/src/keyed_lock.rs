//! A lock for each key, so that only the requests for the same thing wait for each other.

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{Arc, Mutex, PoisonError, Weak},
};

use tokio::sync::OwnedMutexGuard;

/// Locks that exist only while they are held or awaited.
#[derive(Debug)]
pub struct KeyedLock<K>(Mutex<HashMap<K, Weak<tokio::sync::Mutex<()>>>>);

impl<K> Default for KeyedLock<K> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Hash + Eq> KeyedLock<K> {
    /// Waits for the lock of this key, first come, first served.
    pub async fn lock(&self, key: K) -> OwnedMutexGuard<()> {
        self.lock_of(key).lock_owned().await
    }

    fn lock_of(&self, key: K) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if locks.len() == locks.capacity() {
            locks.retain(|_, lock| lock.strong_count() > 0);
        }
        let lock = locks.get(&key).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(key, Arc::downgrade(&lock));
        lock
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn only_the_same_key_waits_and_free_locks_are_forgotten() {
        let locks = KeyedLock::default();
        let held = locks.lock(0).await;
        for key in 1..50 {
            assert!(locks.lock(key).now_or_never().is_some());
        }
        assert!(locks.lock(0).now_or_never().is_none());
        assert!(locks.0.lock().unwrap().len() < 10);
        drop(held);
        assert!(locks.lock(0).now_or_never().is_some());
    }
}
