//! Lets simultaneous requests share a read. A browser sends several at once, and each needs the same login session.
//!
//! Nothing is cached: a request only gets the result of a read that began after it had arrived.

use std::{
    collections::HashMap,
    hash::Hash,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering::SeqCst},
    },
};

/// The reads of values by key. A key takes memory only while requests wait for it.
pub(super) struct SharedReads<K, V> {
    queues: Mutex<HashMap<K, Arc<Queue<V>>>>,
}

struct Queue<V> {
    arrivals: AtomicU64,
    /// Locked during a read. Holds its result, with the number of arrivals before it began.
    last: tokio::sync::Mutex<Option<(u64, V)>>,
}

impl<K: Copy + Eq + Hash, V: Clone> SharedReads<K, V> {
    pub(super) fn new() -> Self {
        Self { queues: Mutex::default() }
    }

    /// Runs `read`, unless another request has begun one since this call. So it waits for two reads at most.
    pub(super) async fn get(&self, key: K, read: impl Future<Output = V>) -> V {
        let new = || Arc::new(Queue { arrivals: AtomicU64::new(0), last: tokio::sync::Mutex::default() });
        let _waiting = Waiting { reads: self, key };
        let queue = Arc::clone(self.queues().entry(key).or_insert_with(new));
        let place = queue.arrivals.fetch_add(1, SeqCst);
        let mut last = queue.last.lock().await;
        if let Some((_, value)) = last.as_ref().filter(|(served, _)| place < *served) {
            return value.clone();
        }
        let served = queue.arrivals.load(SeqCst);
        last.insert((served, read.await)).1.clone()
    }

    fn queues(&self) -> MutexGuard<'_, HashMap<K, Arc<Queue<V>>>> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Removes a queue when its last request ends in any way. It must be dropped after that request's reference to the queue.
struct Waiting<'a, K: Copy + Eq + Hash, V: Clone> {
    reads: &'a SharedReads<K, V>,
    key: K,
}

impl<K: Copy + Eq + Hash, V: Clone> Drop for Waiting<'_, K, V> {
    fn drop(&mut self) {
        let mut queues = self.reads.queues();
        if queues.get(&self.key).is_some_and(|queue| Arc::strong_count(queue) == 1) {
            queues.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::future::join_all;
    use tokio::time::{sleep, timeout};

    use super::*;

    const READ: Duration = Duration::from_millis(10);

    /// Returns how many reads had begun before it.
    async fn read(begun: &AtomicU64) -> u64 {
        let earlier = begun.fetch_add(1, SeqCst);
        sleep(READ).await;
        earlier
    }

    #[tokio::test(start_paused = true)]
    async fn requests_that_arrive_during_a_read_share_the_next_one() {
        let (reads, begun) = (SharedReads::new(), AtomicU64::new(0));
        let results = join_all(["a", "a", "b", "a", "a"].map(|key| reads.get(key, read(&begun)))).await;
        assert_eq!(results, [0, 2, 1, 2, 2]);
        assert_eq!(reads.get("a", read(&begun)).await, 3);
        assert!(reads.queues().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_is_cancelled_holds_up_nobody_and_leaves_nothing() {
        let (reads, begun) = (SharedReads::new(), AtomicU64::new(0));
        let (cancelled, next) =
            tokio::join!(timeout(READ / 2, reads.get(1, read(&begun))), reads.get(1, read(&begun)));
        assert_eq!((cancelled.is_err(), next), (true, 1));
        assert!(timeout(READ / 2, reads.get(1, read(&begun))).await.is_err() && reads.queues().is_empty());
    }
}
