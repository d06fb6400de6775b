//! Random numbers from a seed, and a clock that follows the simulation's time.

use std::{sync::Mutex, time::Duration};

use actors::{Clock, SecureRandom};
use protocol::Millis;
use tokio::time::Instant;

use crate::fakes::START;

/// SplitMix64.
#[derive(Debug, Clone)]
pub(super) struct Random(pub(super) u64);

impl Random {
    pub(super) fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// A number below `bound`, or 0.
    pub(super) fn below(&mut self, bound: u64) -> u64 {
        self.next() % bound.max(1)
    }

    pub(super) fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }

    /// True so many times of a hundred.
    pub(super) fn percent(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }
}

/// The ids of a server.
pub(super) struct Ids(pub(super) Mutex<Random>);

impl SecureRandom for Ids {
    fn bits(&self) -> u128 {
        let mut random = self.0.lock().expect("no holder panics");
        u128::from(random.next()) << 64 | u128::from(random.next())
    }
}

/// The wall clock of a server, which may be wrong.
pub(super) struct WallClock {
    began: Instant,
    /// Milliseconds that it is ahead.
    ahead: u64,
}

impl WallClock {
    pub(super) fn new(began: Instant, ahead: u64) -> Self {
        Self { began, ahead }
    }
}

impl Clock for WallClock {
    fn now(&self) -> Millis {
        START + self.ahead + self.began.elapsed().as_millis() as u64
    }

    fn uptime(&self) -> Duration {
        self.began.elapsed()
    }
}
