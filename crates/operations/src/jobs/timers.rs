//! The stored jobs that this server knows of, and when it will try to claim each of them.

use std::collections::HashMap;

use store::rules::programs::integrations::RecordId;
use tokio::time::Instant;

use super::job::StoredJob;

/// Most jobs in memory. Further ones stay in the store until a later scan finds them.
const MAX_TIMERS: usize = 10_000;

#[derive(Default)]
pub(super) struct Timers(HashMap<RecordId, (Instant, StoredJob)>);

impl Timers {
    /// Keeps an existing timer, unless the job has been written since.
    pub(super) fn set(&mut self, stored: StoredJob, at: Instant) {
        let is_wanted = match self.0.get(&stored.id) {
            Some((_, known)) => known.version < stored.version,
            None => self.0.len() < MAX_TIMERS || stored.job.interval().is_some(),
        };
        if is_wanted {
            self.0.insert(stored.id, (at, stored));
        }
    }

    pub(super) fn remove(&mut self, id: RecordId) {
        self.0.remove(&id);
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.0.values().map(|(at, _)| *at).min()
    }

    /// Removes the job that has been due for longest.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<StoredJob> {
        let (_, stored) = *self.0.values().filter(|(at, _)| *at <= now).min_by_key(|(at, _)| *at)?;
        self.0.remove(&stored.id);
        Some(stored)
    }

    /// Counts the jobs that are due or have failed.
    pub(super) fn backlog(&self, now: Instant) -> usize {
        self.0.values().filter(|(at, stored)| *at <= now || stored.failures > 0).count()
    }
}
