//! Rate limits of the REST API, by token buckets.

use std::{
    hash::{BuildHasher, Hash, RandomState},
    num::NonZeroU32,
    sync::Arc,
    time::Duration,
};

use actors::Clock;
use governor::{Quota, RateLimiter, clock, middleware::NoOpMiddleware, state::keyed::HashMapStateStore};
use protocol::ErrorCode;

use crate::rest::problem::Problem;

/// Buckets of one limiter, at most. Keys are hashed to one of them with a random key, so clients can neither use up the
/// memory nor choose whom they collide with. Two keys with the same bucket share it.
const BUCKETS: u64 = 1 << 16;

/// How many requests are allowed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RateLimit {
    /// How many a second on average.
    pub sustained: NonZeroU32,
    /// How many at once.
    pub burst: NonZeroU32,
}

impl RateLimit {
    /// The rate; 0 counts as 1.
    pub const fn new(sustained: u32, burst: u32) -> Self {
        Self { sustained: at_least_one(sustained), burst: at_least_one(burst) }
    }
}

const fn at_least_one(number: u32) -> NonZeroU32 {
    match NonZeroU32::new(number) {
        Some(number) => number,
        None => NonZeroU32::MIN,
    }
}

/// Lets governor use the server's monotonic clock.
#[derive(Clone)]
struct MonotonicClock(Arc<dyn Clock>);

impl clock::Clock for MonotonicClock {
    type Instant = Duration;

    fn now(&self) -> Duration {
        self.0.uptime()
    }
}

/// A token bucket for each key.
pub(crate) struct KeyedRateLimiter {
    buckets: RateLimiter<u64, HashMapStateStore<u64>, MonotonicClock, NoOpMiddleware<Duration>>,
    clock: MonotonicClock,
    hasher: RandomState,
}

impl KeyedRateLimiter {
    pub(crate) fn new(rate: RateLimit, clock: Arc<dyn Clock>) -> Self {
        Self::with_quota(Quota::per_second(rate.sustained).allow_burst(rate.burst), clock)
    }

    /// One token after each `interval`, and `burst` at once. An interval of 0 counts as a second.
    pub(crate) fn one_every(interval: Duration, burst: u32, clock: Arc<dyn Clock>) -> Self {
        let quota = Quota::with_period(interval).unwrap_or(Quota::per_second(NonZeroU32::MIN));
        Self::with_quota(quota.allow_burst(at_least_one(burst)), clock)
    }

    fn with_quota(quota: Quota, clock: Arc<dyn Clock>) -> Self {
        let clock = MonotonicClock(clock);
        let buckets = RateLimiter::new(quota, HashMapStateStore::default(), clock.clone());
        Self { buckets, clock, hasher: RandomState::new() }
    }

    /// Takes one token. The error says when to try again.
    pub(crate) fn take(&self, key: &impl Hash) -> Result<(), Problem> {
        let bucket = self.hasher.hash_one(key) % BUCKETS;
        self.buckets.check_key(&bucket).map_err(|not_until| {
            let wait = not_until.wait_time_from(clock::Clock::now(&self.clock));
            let millis = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
            Problem::new(ErrorCode::RateLimited, "too many requests").retry_after(millis.max(1))
        })
    }
}

pub(crate) struct RateLimiters {
    /// All requests, by address.
    pub(crate) addresses: KeyedRateLimiter,
    /// New accounts and sign-ins, by address.
    pub(crate) anonymous: KeyedRateLimiter,
    /// All requests, by user.
    pub(crate) users: KeyedRateLimiter,
    /// Entries in the activity log by clients that are not signed in, all together.
    pub(crate) anonymous_audit: KeyedRateLimiter,
    /// Mails to reset a password that clients of one network ask for.
    pub(crate) mails_by_network: KeyedRateLimiter,
    /// Mails to confirm an address that one user asks for.
    pub(crate) mails_by_user: KeyedRateLimiter,
    /// Mails to confirm an address, by the address. Not those to reset a password: who may ask for one must not say whether
    /// there is an account with this address.
    pub(crate) mails_to_address: KeyedRateLimiter,
    /// Mails to reset a password, by the account.
    pub(crate) resets_of_user: KeyedRateLimiter,
    /// New rooms and group conversations, by user.
    pub(crate) new_rooms: KeyedRateLimiter,
    /// Invitations by name and new direct rooms, by sender.
    pub(crate) invitations: KeyedRateLimiter,
    /// New invitation links, by user.
    pub(crate) invite_links: KeyedRateLimiter,
    /// Threads that a user follows or reads for the first time without taking part, by user.
    pub(crate) new_threads: KeyedRateLimiter,
}
