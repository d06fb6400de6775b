//! The clock of sessions, which never goes back.

use std::time::Duration;

use tokio::time::Instant;

/// Time since the gateway started: what sessions reckon with.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Uptime(Instant);

impl Default for Uptime {
    fn default() -> Self {
        Self::start()
    }
}

impl Uptime {
    pub(crate) fn start() -> Self {
        Self(Instant::now())
    }

    pub(crate) fn now(self) -> Duration {
        self.0.elapsed()
    }
}
