//! Stores when users were last seen, a few at a time. Thousands leave at once when a proxy or a server restarts, and the
//! database is needed for their return just then.

use std::{
    collections::{HashMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use protocol::{Millis, UserId};
use store::Store;

/// Writes at the same time.
const WRITERS: usize = 4;
/// Users who wait, some 10 MB. Further ones keep the time that is stored.
const MAX_WAITING: usize = 200_000;

/// The queue of this node, and its tasks.
pub(crate) struct LastSeenWriter {
    store: Arc<dyn Store>,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    order: VecDeque<UserId>,
    times: HashMap<UserId, Millis>,
    writers: usize,
}

impl LastSeenWriter {
    pub(crate) fn new(store: Arc<dyn Store>) -> Arc<Self> {
        Arc::new(Self { store, queue: Mutex::default() })
    }

    pub(crate) fn add(self: &Arc<Self>, user: UserId, at: Millis) {
        if self.queue().add(user, at) {
            tokio::spawn(Arc::clone(self).write_all());
        }
    }

    async fn write_all(self: Arc<Self>) {
        let next = || self.queue().next();
        while let Some((user, at)) = next() {
            if let Err(error) = self.store.put_last_seen(user, at).await {
                tracing::warn!(user.id = %user, %error, "last seen not stored");
            }
        }
    }

    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Queue {
    /// Returns whether another writer has to start.
    fn add(&mut self, user: UserId, at: Millis) -> bool {
        if let Some(waiting) = self.times.get_mut(&user) {
            *waiting = at.max(*waiting);
        } else if self.order.len() < MAX_WAITING {
            self.times.insert(user, at);
            self.order.push_back(user);
        }
        let starts = self.writers < WRITERS;
        self.writers += usize::from(starts);
        starts
    }

    /// `None` ends the writer that asks.
    fn next(&mut self) -> Option<(UserId, Millis)> {
        let next = self.order.pop_front().and_then(|user| self.times.remove_entry(&user));
        if next.is_none() {
            *self = Self { writers: self.writers - 1, ..Self::default() };
        }
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn however_many_leave_few_writers_store_each_of_them_once() {
        let mut queue = Queue::default();
        let users = || (0..MAX_WAITING as u128 + 10).map(UserId::from_u128);
        assert_eq!(users().filter(|user| queue.add(*user, 1)).count(), WRITERS);
        assert!(!queue.add(UserId::from_u128(0), 2));
        let stored: Vec<_> = std::iter::from_fn(|| queue.next()).collect();
        assert_eq!(stored[0], (UserId::from_u128(0), 2));
        assert!(stored.iter().map(|(user, _)| *user).eq(users().take(MAX_WAITING)));
        assert!(queue.add(UserId::from_u128(0), 3), "one writer has ended");
    }
}
