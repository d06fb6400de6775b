//! Ids from a seed, and a clock that follows the simulation's time.

use std::{sync::Mutex, time::Duration};

use actors::{Clock, SecureRandom};
use protocol::Millis;
use rookery_test_fakes::START;
use rookery_test_support::Random;
use tokio::time::Instant;

/// The ids of a server.
pub(super) struct Ids(pub(super) Mutex<Random>);

impl SecureRandom for Ids {
    fn bits(&self) -> u128 {
        self.0.lock().expect("no holder panics").draw_u128()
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
