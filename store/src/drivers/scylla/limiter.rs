//! Limits concurrent appends. Conditional writes are the scarcest resource of a database. When responses become slow,
//! the limit is lowered. Rooms then collect messages while they wait, so appends become fewer and larger.

use std::{
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::traits::log::AppendPermit;

/// Above this average response time, appends wait for each other in the database until they time out, and a lower limit
/// does not reduce the throughput. It is far above the response time of a healthy database, where a lower limit would.
const SLOW_RESPONSE: Duration = Duration::from_millis(250);
/// Number of responses after which the limit is adjusted.
const RESPONSES_PER_ROUND: u32 = 32;
/// The limit is never lowered below this.
const MIN_LIMIT: usize = 8;
/// Most concurrent claims and new buckets. They have a limit of their own, so that a room that changes its owner does
/// not wait behind busy rooms.
const MAX_CLAIMS: usize = 16;

/// Limits the log's conditional writes, first come, first served.
pub(super) struct AppendLimiter {
    appends: Arc<Semaphore>,
    /// Permits in use beyond a lowered limit. So many are not given back.
    excess: Arc<AtomicUsize>,
    claims: Arc<Semaphore>,
    limit: Mutex<AdaptiveLimit>,
}

/// The permit of an append. While rooms wait no permit is ever free, so the limit can only be lowered as they return.
#[derive(Debug)]
struct HeldPermit {
    permit: Option<OwnedSemaphorePermit>,
    excess: Arc<AtomicUsize>,
}

impl Drop for HeldPermit {
    fn drop(&mut self) {
        let is_excess = take_up_to(&self.excess, 1) == 1;
        if let Some(permit) = self.permit.take_if(|_| is_excess) {
            permit.forget();
        }
    }
}

/// Lowers a count by at most so much, and returns by how much.
fn take_up_to(count: &AtomicUsize, most: usize) -> usize {
    let lower = |count: usize| (count > 0).then(|| count.saturating_sub(most));
    count.try_update(Relaxed, Relaxed, lower).unwrap_or(0).min(most)
}

/// Adapts the limit to the response times. Contains no clock.
#[derive(Debug)]
struct AdaptiveLimit {
    max: usize,
    current: usize,
    /// Moving average in microseconds. Each response has a weight of one eighth.
    mean_us: u64,
    responses: u32,
}

/// How to change the number of permits.
#[derive(Debug, PartialEq, Eq)]
enum LimitChange {
    None,
    More(usize),
    Fewer(usize),
}

impl AdaptiveLimit {
    fn new(max: usize) -> Self {
        let max = max.clamp(1, Semaphore::MAX_PERMITS);
        Self { max, current: max, mean_us: 0, responses: 0 }
    }

    /// An append took this long, whether it succeeded or not.
    fn record_response(&mut self, after: Duration) -> LimitChange {
        let us = u64::try_from(after.as_micros()).unwrap_or(u64::MAX);
        self.mean_us = if self.mean_us == 0 { us } else { (self.mean_us / 8 * 7).saturating_add(us / 8) };
        self.responses += 1;
        if self.responses < RESPONSES_PER_ROUND {
            return LimitChange::None;
        }
        self.responses = 0;
        let wanted = if self.mean() > SLOW_RESPONSE {
            (self.current * 7 / 8).max(MIN_LIMIT.min(self.max))
        } else {
            (self.current + (self.current / 8).max(1)).min(self.max)
        };
        let before = std::mem::replace(&mut self.current, wanted);
        match wanted.cmp(&before) {
            std::cmp::Ordering::Greater => LimitChange::More(wanted - before),
            std::cmp::Ordering::Less => LimitChange::Fewer(before - wanted),
            std::cmp::Ordering::Equal => LimitChange::None,
        }
    }

    fn mean(&self) -> Duration {
        Duration::from_micros(self.mean_us)
    }
}

impl AppendLimiter {
    pub(super) fn new(max: usize) -> Self {
        let limit = AdaptiveLimit::new(max);
        let appends = Arc::new(Semaphore::new(limit.current));
        let claims = Arc::new(Semaphore::new(MAX_CLAIMS));
        Self { appends, excess: Arc::default(), claims, limit: Mutex::new(limit) }
    }

    fn held(&self, permit: OwnedSemaphorePermit) -> AppendPermit {
        AppendPermit::new(HeldPermit { permit: Some(permit), excess: Arc::clone(&self.excess) })
    }

    /// A permit for an append, if one is free.
    pub(super) fn try_permit(&self) -> Option<AppendPermit> {
        self.appends.clone().try_acquire_owned().ok().map(|permit| self.held(permit))
    }

    /// Waits for a permit for an append.
    pub(super) async fn permit(&self) -> AppendPermit {
        acquired(&self.appends).await.map_or_else(AppendPermit::default, |permit| self.held(permit))
    }

    /// Waits for a permit for a claim or a new bucket.
    pub(super) async fn claim_permit(&self) -> Option<OwnedSemaphorePermit> {
        acquired(&self.claims).await
    }

    /// Adjusts the limit after an append that took this long, whether it succeeded or not.
    pub(super) fn record_response(&self, after: Duration) {
        let change = self.limit.lock().unwrap_or_else(PoisonError::into_inner).record_response(after);
        match change {
            LimitChange::None => {}
            LimitChange::More(by) => self.appends.add_permits(by - take_up_to(&self.excess, by)),
            LimitChange::Fewer(by) => {
                self.excess.fetch_add(by - self.appends.forget_permits(by), Relaxed);
            }
        }
    }
}

/// A permit; `None` only if the semaphore were closed, which never happens.
async fn acquired(semaphore: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
    semaphore.clone().acquire_owned().await.ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(number: u64) -> Duration {
        Duration::from_millis(number)
    }

    fn rounds(limit: &mut AdaptiveLimit, rounds: u32, after: Duration) {
        for _ in 0..rounds * RESPONSES_PER_ROUND {
            limit.record_response(after);
        }
    }

    #[test]
    fn slow_responses_lower_the_limit_and_fast_ones_raise_it_again() {
        let mut limit = AdaptiveLimit::new(64);
        rounds(&mut limit, 100, ms(2_000));
        assert_eq!(limit.current, MIN_LIMIT);
        rounds(&mut limit, 100, ms(3));
        assert_eq!(limit.current, 64);
        let mut narrow = AdaptiveLimit::new(2);
        rounds(&mut narrow, 100, ms(2_000));
        assert_eq!(narrow.current, 2, "never more than was allowed");
    }

    #[tokio::test(start_paused = true)]
    async fn permits_are_limited_and_given_in_order() {
        let limiter = Arc::new(AppendLimiter::new(1));
        let first = limiter.try_permit().expect("free");
        assert!(limiter.try_permit().is_none(), "taken");
        let order = Arc::new(Mutex::new(Vec::new()));
        let waiting = (0..4).map(|place| {
            let (limiter, order) = (limiter.clone(), order.clone());
            async move {
                let _turn = limiter.permit().await;
                order.lock().unwrap().push(place);
            }
        });
        let all = futures_util::future::join_all(waiting);
        tokio::join!(all, async { drop(first) });
        assert_eq!(*order.lock().unwrap(), [0, 1, 2, 3]);
    }

    /// Runs appends that all wait from the start and take so long each. Returns how many ran when the last one began.
    async fn at_once_in_the_end(limiter: &AppendLimiter, each: Duration) -> usize {
        let running = AtomicUsize::new(0);
        let append = || async {
            let _permit = limiter.permit().await;
            let at_once = running.fetch_add(1, Relaxed) + 1;
            tokio::time::sleep(each).await;
            limiter.record_response(each);
            running.fetch_sub(1, Relaxed);
            at_once
        };
        let seen = futures_util::future::join_all((0..2_000).map(|_| append())).await;
        seen[seen.len() - 1]
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_is_lowered_while_rooms_wait() {
        let limiter = AppendLimiter::new(64);
        assert!(at_once_in_the_end(&limiter, ms(2_000)).await <= MIN_LIMIT);
        assert_eq!(limiter.appends.available_permits(), MIN_LIMIT);
        at_once_in_the_end(&limiter, ms(3)).await;
        assert_eq!(limiter.appends.available_permits(), 64, "no permit is lost");
    }

    #[tokio::test]
    async fn a_lower_limit_reduces_the_free_permits() {
        let limiter = AppendLimiter::new(16);
        for _ in 0..100 * RESPONSES_PER_ROUND {
            limiter.record_response(ms(2_000));
        }
        assert_eq!(limiter.appends.available_permits(), MIN_LIMIT);
    }
}
