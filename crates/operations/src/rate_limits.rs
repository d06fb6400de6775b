//! Rate limits by user, address or any other key.

use std::{
    hash::{BuildHasher, Hash, RandomState},
    net::IpAddr,
    num::NonZeroU32,
    sync::Arc,
    time::Duration,
};

use actors::Clock;
use governor::{Quota, RateLimiter, clock, middleware::NoOpMiddleware, state::keyed::HashMapStateStore};
use protocol::limits::Rate;

/// Buckets of one limiter, at most. Keys are hashed to one of them with a random key, so clients can neither use up the
/// memory nor choose whom they collide with. Two keys with the same bucket share it.
const BUCKETS: u64 = 1 << 16;

/// A key has used up its rate.
#[derive(Debug, thiserror::Error)]
#[error("too many requests")]
pub struct RateLimited {
    /// When to try again, in milliseconds; at least 1.
    pub retry_after_ms: u64,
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
pub struct KeyedRateLimiter {
    buckets: RateLimiter<u64, HashMapStateStore<u64>, MonotonicClock, NoOpMiddleware<Duration>>,
    clock: MonotonicClock,
    hasher: RandomState,
}

impl KeyedRateLimiter {
    /// A rate or burst of 0 counts as 1.
    pub fn new(rate: Rate, clock: Arc<dyn Clock>) -> Self {
        Self::with_quota(Quota::per_second(at_least_one(rate.per_second)), rate.burst, clock)
    }

    /// One token after each `interval`, and `burst` at once. An interval of 0 counts as a second.
    pub fn one_every(interval: Duration, burst: u32, clock: Arc<dyn Clock>) -> Self {
        let quota = Quota::with_period(interval).unwrap_or(Quota::per_second(NonZeroU32::MIN));
        Self::with_quota(quota, burst, clock)
    }

    /// So many at once, and as many in a day.
    pub fn daily(most: u32, clock: Arc<dyn Clock>) -> Self {
        Self::one_every(Duration::from_hours(24) / most, most, clock)
    }

    fn with_quota(quota: Quota, burst: u32, clock: Arc<dyn Clock>) -> Self {
        let (quota, clock) = (quota.allow_burst(at_least_one(burst)), MonotonicClock(clock));
        let buckets = RateLimiter::new(quota, HashMapStateStore::default(), clock.clone());
        Self { buckets, clock, hasher: RandomState::new() }
    }

    /// Takes one token.
    pub fn take(&self, key: &impl Hash) -> Result<(), RateLimited> {
        self.take_many(key, 1)
    }

    /// Takes so many tokens, or none. More than the burst are never there.
    pub fn take_many(&self, key: &impl Hash, tokens: u32) -> Result<(), RateLimited> {
        let bucket = self.hasher.hash_one(key) % BUCKETS;
        let taken = self.buckets.check_key_n(&bucket, at_least_one(tokens));
        taken.map_err(|_| RateLimited { retry_after_ms: u64::MAX })?.map_err(|not_until| {
            let wait = not_until.wait_time_from(clock::Clock::now(&self.clock));
            let millis = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
            RateLimited { retry_after_ms: millis.max(1) }
        })
    }
}

fn at_least_one(number: u32) -> NonZeroU32 {
    NonZeroU32::new(number).unwrap_or(NonZeroU32::MIN)
}

/// The key of limits by address: an IPv4 address, or the /64 network that an IPv6 host has to itself.
pub fn network_of(address: IpAddr) -> u128 {
    match address.to_canonical() {
        IpAddr::V4(address) => u128::from(address.to_bits()),
        IpAddr::V6(address) => address.to_bits() & !u128::from(u64::MAX),
    }
}
