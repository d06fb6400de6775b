//! Counts failures by key, and slows down whoever causes them: after a few failures without a wait, the wait doubles with
//! each further one.
//!
//! An attempt counts as a failure until it has succeeded, so that a hundred guesses at once count as a hundred. Each
//! node counts for itself, in memory.

use std::{
    collections::HashMap,
    hash::{BuildHasher, Hash, RandomState},
    sync::{Mutex, PoisonError},
    time::Duration,
};

use protocol::Millis;

/// Counters, at most: some 15 MB. Keys are hashed to one of them with a random key, so attackers can neither use up the
/// memory nor choose whom they collide with. Two keys with the same counter share their failures.
const COUNTERS: u64 = 1 << 16;
/// Attempts of one counter whose times are kept.
const KEPT_TIMES: usize = 16;

/// When attempts have to wait, and how long.
#[derive(Debug, Clone, Copy)]
pub struct ThrottlePolicy {
    /// Failures without a wait.
    pub free: u32,
    /// The wait after the first failure beyond them, in milliseconds.
    pub first_ms: Millis,
    /// The longest wait, in milliseconds.
    pub longest_ms: Millis,
    /// The count starts again after this long without a failure, in milliseconds.
    pub forget_ms: Millis,
}

impl ThrottlePolicy {
    /// For one account and those who share a count for it: five failures without a wait, then 1 s, 2 s, … 5 minutes.
    pub const ACCOUNT: Self =
        Self { free: 5, first_ms: 1_000, longest_ms: 5 * 60_000, forget_ms: 60 * 60_000 };
    /// For one account and everybody: a hundred failures without a wait, then 1 s, 2 s, … 1 minute. Nobody gets there alone
    /// from one network. A longer wait would let attackers keep the owner out of new devices.
    pub const ACCOUNT_EVERYWHERE: Self =
        Self { free: 100, first_ms: 1_000, longest_ms: 60_000, forget_ms: 60 * 60_000 };
    /// For one address, which a whole office may share: thirty failures without a wait, then 1 s, 2 s, … 15 minutes.
    pub const ADDRESS: Self =
        Self { free: 30, first_ms: 1_000, longest_ms: 15 * 60_000, forget_ms: 60 * 60_000 };

    fn wait(&self, failures: u32) -> Millis {
        match failures.checked_sub(self.free) {
            None | Some(0) => 0,
            Some(beyond) => {
                let doubled = self.first_ms.saturating_mul(1u64 << (beyond - 1).min(40));
                doubled.min(self.longest_ms)
            }
        }
    }
}

#[derive(Debug, Default)]
struct Failures {
    count: u32,
    /// The uptimes of the last attempts, oldest first. When one is taken back, the wait counts from the one before.
    times: Vec<Millis>,
}

/// Counts failures by key.
pub(crate) struct Throttle {
    policy: ThrottlePolicy,
    counters: Mutex<HashMap<u64, Failures>>,
    hasher: RandomState,
}

impl Throttle {
    pub(crate) fn new(policy: ThrottlePolicy) -> Self {
        Self { policy, counters: Mutex::default(), hasher: RandomState::new() }
    }

    /// Starts an attempt, which counts as a failure for now. An error is the wait in milliseconds.
    pub(crate) fn attempt(&self, key: &impl Hash, uptime: Duration) -> Result<(), Millis> {
        let mut counters = self.counters.lock().unwrap_or_else(PoisonError::into_inner);
        let failures = counters.entry(self.counter(key)).or_default();
        let now = uptime.as_millis() as Millis;
        let passed = failures.times.last().map_or(0, |last| now.saturating_sub(*last));
        if passed >= self.policy.forget_ms {
            failures.count = 0;
        }
        let wait = self.policy.wait(failures.count);
        if passed < wait {
            return Err(wait - passed);
        }
        failures.count = failures.count.saturating_add(1);
        if failures.times.len() == KEPT_TIMES {
            failures.times.remove(0);
        }
        failures.times.push(now);
        Ok(())
    }

    /// The attempt has succeeded: clears all failures.
    pub(crate) fn reset(&self, key: &impl Hash) {
        self.counters.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.counter(key));
    }

    /// The attempt was neither a failure nor a proof: takes back this one.
    pub(crate) fn take_back(&self, key: &impl Hash) {
        let mut counters = self.counters.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(failures) = counters.get_mut(&self.counter(key)) {
            failures.count = failures.count.saturating_sub(1);
            if failures.times.len() > 1 {
                failures.times.pop();
            }
        }
    }

    fn counter(&self, key: &impl Hash) -> u64 {
        self.hasher.hash_one(key) % COUNTERS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LENIENT: ThrottlePolicy =
        ThrottlePolicy { free: 2, first_ms: 1_000, longest_ms: 3_000, forget_ms: 60_000 };

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[test]
    fn the_wait_doubles_up_to_the_longest() {
        let throttle = Throttle::new(LENIENT);
        assert_eq!(throttle.attempt(&"ann", ms(0)), Ok(()));
        assert_eq!(throttle.attempt(&"ann", ms(0)), Ok(()));
        assert_eq!(throttle.attempt(&"ann", ms(0)), Ok(()), "as many waits as failures beyond the free ones");
        assert_eq!(throttle.attempt(&"ann", ms(400)), Err(600));
        assert_eq!(throttle.attempt(&"ann", ms(1_000)), Ok(()));
        assert_eq!(throttle.attempt(&"ann", ms(1_000)), Err(2_000));
        assert_eq!(throttle.attempt(&"ann", ms(3_000)), Ok(()));
        assert_eq!(throttle.attempt(&"ann", ms(3_000)), Err(3_000), "never longer than the longest");
    }

    #[test]
    fn a_refused_attempt_does_not_lengthen_the_wait() {
        let throttle = Throttle::new(LENIENT);
        for _ in 0..3 {
            assert_eq!(throttle.attempt(&"ann", ms(0)), Ok(()));
        }
        for _ in 0..10 {
            assert_eq!(throttle.attempt(&"ann", ms(0)), Err(1_000));
        }
    }

    #[test]
    fn success_and_time_clear_the_failures() {
        let throttle = Throttle::new(LENIENT);
        for _ in 0..3 {
            throttle.attempt(&"ann", ms(0)).unwrap();
        }
        throttle.reset(&"ann");
        assert_eq!(throttle.attempt(&"ann", ms(0)), Ok(()));
        for at in [0, 0, 1_000, 3_000] {
            throttle.attempt(&"ann", ms(at)).unwrap();
        }
        for _ in 0..3 {
            assert_eq!(throttle.attempt(&"ann", ms(63_000)), Ok(()), "forgotten after a minute of quiet");
        }
    }

    #[test]
    fn a_success_neither_restarts_the_wait_nor_keeps_old_failures_alive() {
        let throttle = Throttle::new(LENIENT);
        for _ in 0..3 {
            throttle.attempt(&"office", ms(0)).unwrap();
        }
        for at in [1_000, 1_000, 59_000] {
            assert_eq!(throttle.attempt(&"office", ms(at)), Ok(()));
            throttle.take_back(&"office");
        }
        for _ in 0..3 {
            assert_eq!(throttle.attempt(&"office", ms(60_000)), Ok(()));
        }
    }

    #[test]
    fn accounts_do_not_share_failures() {
        let throttle = Throttle::new(LENIENT);
        for _ in 0..3 {
            throttle.attempt(&"ann", ms(0)).unwrap();
        }
        assert!(throttle.attempt(&"ann", ms(0)).is_err());
        assert!((0..20).any(|other| throttle.attempt(&other, ms(0)).is_ok()));
    }
}
