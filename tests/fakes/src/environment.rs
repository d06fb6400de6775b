//! Time and randomness that tests control.

use std::{
    sync::atomic::{AtomicI64, AtomicU64, Ordering},
    time::Duration,
};

use actors::{Clock, SecureRandom};
use protocol::Millis;

/// When the tests' clocks begin.
pub const START: Millis = 1_800_000_000_000;

/// A clock that stands still until a test advances it.
#[derive(Default)]
pub struct FakeClock {
    uptime: AtomicU64,
    error: AtomicI64,
}

impl FakeClock {
    /// Advances the wall clock and the uptime.
    pub fn advance(&self, millis: Millis) {
        self.uptime.fetch_add(millis, Ordering::SeqCst);
    }

    /// Sets the wall clock ahead of the right time, or behind it. A clock that is ahead is not trusted.
    pub fn set_error(&self, millis: i64) {
        self.error.store(millis, Ordering::SeqCst);
    }
}

impl Clock for FakeClock {
    fn now(&self) -> Millis {
        (START + self.uptime.load(Ordering::SeqCst)).saturating_add_signed(self.error.load(Ordering::SeqCst))
    }

    fn uptime(&self) -> Duration {
        Duration::from_millis(self.uptime.load(Ordering::SeqCst))
    }

    fn trusted_now(&self) -> Option<Millis> {
        (self.error.load(Ordering::SeqCst) <= 0).then(|| self.now())
    }
}

/// The same numbers in each run: none comes twice, and all bits vary.
#[derive(Default)]
pub struct FakeRandom(AtomicU64);

impl FakeRandom {
    /// Continues with the numbers that follow so many others.
    pub fn seek(&self, count: u64) {
        self.0.store(count, Ordering::SeqCst);
    }
}

impl SecureRandom for FakeRandom {
    fn bits(&self) -> u128 {
        let count = self.0.fetch_add(1, Ordering::SeqCst);
        let hash = blake3::hash(&count.to_be_bytes());
        u128::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"))
    }
}
