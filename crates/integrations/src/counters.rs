//! Counters of webhooks, for metrics.

use telemetry::metrics::Counter;

/// What became of the requests of webhooks.
#[derive(Debug, Default)]
pub struct HookCounters {
    /// Incoming requests that were answered with success.
    pub accepted: Counter,
    /// Incoming requests that the sender has to repeat.
    pub postponed: Counter,
    /// Incoming requests that were refused for good.
    pub refused: Counter,
    /// Outgoing events that a receiver has taken.
    pub delivered: Counter,
    /// Outgoing attempts that failed.
    pub failed: Counter,
}
