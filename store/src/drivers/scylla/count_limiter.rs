//! Limits how many rooms have their unread messages counted at once. After a change in the cluster, all users of a server
//! are counted together. Without a limit, appends and history pages would wait behind these reads in the database.

use std::{
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

use tokio::{
    sync::Semaphore,
    time::{Instant, timeout},
};

use crate::StoreError;

/// A count makes some four queries, one after the other. If it takes longer than this, they wait in the database.
const SLOW_COUNT: Duration = Duration::from_millis(100);
/// The limit at the start, and the lowest one.
const MIN_LIMIT: usize = 4;
const MAX_LIMIT: usize = 256;
/// Longest wait for a permit.
const MAX_WAIT: Duration = Duration::from_secs(30);

/// First come, first served. A slow count lowers the limit by one; a fast one raises it by one if it is used up.
pub(super) struct CountLimiter {
    permits: Semaphore,
    limit: AtomicUsize,
}

impl CountLimiter {
    pub(super) const fn new() -> Self {
        Self { permits: Semaphore::const_new(MIN_LIMIT), limit: AtomicUsize::new(MIN_LIMIT) }
    }

    /// Runs a count once the limit allows it.
    pub(super) async fn run<T>(
        &self,
        count: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let Ok(Ok(permit)) = timeout(MAX_WAIT, self.permits.acquire()).await else {
            return Err(StoreError::Unavailable("too many unread counts wait for the database".to_owned()));
        };
        let began = Instant::now();
        let counted = count.await;
        if counted.is_err() || began.elapsed() > SLOW_COUNT {
            if self.change_limit(|limit| (limit > MIN_LIMIT).then(|| limit - 1)) {
                permit.forget();
            }
        } else if self.permits.available_permits() == 0
            && self.change_limit(|limit| (limit < MAX_LIMIT).then(|| limit + 1))
        {
            self.permits.add_permits(1);
        }
        counted
    }

    fn change_limit(&self, change: impl FnMut(usize) -> Option<usize>) -> bool {
        self.limit.try_update(Relaxed, Relaxed, change).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::future::{join_all, try_join_all};
    use tokio::time::sleep;

    use super::*;

    /// Runs many counts that take so long each, and returns how many ran at once: at most, and when the last one began.
    async fn burst(limiter: &CountLimiter, counts: usize, each: Duration) -> (usize, usize) {
        let running = AtomicUsize::new(0);
        let count = || async {
            let at_once = running.fetch_add(1, Relaxed) + 1;
            sleep(each).await;
            running.fetch_sub(1, Relaxed);
            Ok(at_once)
        };
        let seen = try_join_all((0..counts).map(|_| limiter.run(count()))).await.unwrap();
        (*seen.iter().max().unwrap(), seen[counts - 1])
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_follows_the_speed_of_the_database() {
        let limiter = CountLimiter::new();
        assert_eq!(burst(&limiter, 100, SLOW_COUNT * 2).await.0, MIN_LIMIT);
        assert_eq!(burst(&limiter, 2_000, SLOW_COUNT / 10).await.0, MAX_LIMIT);
        assert_eq!(burst(&limiter, 400, SLOW_COUNT * 2).await, (MAX_LIMIT, MIN_LIMIT));
    }

    #[tokio::test(start_paused = true)]
    async fn a_count_does_not_wait_for_ever() {
        let limiter = CountLimiter::new();
        let stuck = || async {
            sleep(MAX_WAIT * 2).await;
            Ok(())
        };
        let answers = join_all((0..=MIN_LIMIT).map(|_| limiter.run(stuck()))).await;
        assert!(matches!(answers[..], [.., Ok(()), Err(StoreError::Unavailable(_))]), "{answers:?}");
    }
}
