//! Limits for the requests of encrypted rooms.

use std::{sync::Arc, time::Duration};

use actors::Clock;
use protocol::limits::Rate;
use tokio::sync::Semaphore;

use crate::rate_limits::KeyedRateLimiter;

/// Commits that are checked at the same time. Each takes a thread, for some 100 ms in the largest rooms; others wait.
const COMMIT_CHECKS: usize = 2;
/// Commits that wait or are being checked, of up to 2 MiB each. Further ones are refused as `overloaded`.
const WAITING_COMMITS: usize = 128;

pub(crate) struct KeyLimits {
    /// Changes of a key box, by user. Each may add an entry to all their encrypted rooms.
    pub(crate) key_boxes: KeyedRateLimiter,
    /// Commits, by user. A new device makes one in each encrypted room.
    pub(crate) commits: KeyedRateLimiter,
    /// Their size in KiB, by user: they are kept as long as their room.
    pub(crate) commit_kib: KeyedRateLimiter,
    /// Commits that start a new group, by user.
    pub(crate) group_starts: KeyedRateLimiter,
    /// Requests that use up key packages, by user.
    pub(crate) package_claims: KeyedRateLimiter,
    /// Held while a commit waits for `commit_checks`, or has it.
    pub(crate) waiting_commits: Semaphore,
    /// Held while a commit is checked.
    pub(crate) commit_checks: Arc<Semaphore>,
}

impl KeyLimits {
    pub(crate) fn new(clock: &Arc<dyn Clock>) -> Self {
        let one_every = |every, burst| KeyedRateLimiter::one_every(every, burst, Arc::clone(clock));
        let daily = |most: u32| one_every(Duration::from_secs(24 * 60 * 60) / most, most);
        Self {
            key_boxes: one_every(Duration::from_secs(60), 60),
            commits: KeyedRateLimiter::new(Rate { per_second: 2, burst: 2_000 }, Arc::clone(clock)),
            commit_kib: daily(512 << 10),
            group_starts: daily(500),
            package_claims: daily(2_000),
            waiting_commits: Semaphore::new(WAITING_COMMITS),
            commit_checks: Arc::new(Semaphore::new(COMMIT_CHECKS)),
        }
    }
}
