//! What the actors get from outside: time, randomness, the store and the encoder of frames.

use std::{sync::Arc, time::Duration};

use protocol::Millis;
use store::{Store, rules::removal::retention::RetentionPolicy};
use telemetry::Tracer;

use crate::{peers::Peers, session::FrameEncoder};

/// The time. The wall clock can be set to anything at any moment, so each purpose has its own method:
///
/// | to | use |
/// |---|---|
/// | store a date, show it, or compare it with one from another process | [`Self::now`] |
/// | wait, limit a rate, or let something in memory expire | [`Self::uptime`] |
/// | delete something because of its age | [`Self::trusted_now`] |
pub trait Clock: Send + Sync + 'static {
    /// The wall clock: milliseconds since 1970.
    fn now(&self) -> Millis;

    /// The monotonic clock. Only differences between readings of one process have a meaning.
    fn uptime(&self) -> Duration;

    /// The wall clock, unless it may be far ahead: then deletions for age have to wait. The default is for clocks that
    /// nobody sets, as in most tests.
    fn trusted_now(&self) -> Option<Millis> {
        Some(self.now())
    }

    /// Both clocks for the cost of one reading.
    fn read(&self) -> Now {
        Now { wall: self.now(), uptime: self.uptime() }
    }
}

/// One moment on both clocks.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// See [`Clock::now`].
    pub wall: Millis,
    /// See [`Clock::uptime`].
    pub uptime: Duration,
}

/// Random numbers that nobody can guess.
pub trait SecureRandom: Send + Sync + 'static {
    /// 128 fresh random bits.
    fn bits(&self) -> u128;
}

/// Everything that an actor gets from outside. Cheap to clone.
#[derive(Clone)]
pub struct Environment {
    /// The time.
    pub clock: Arc<dyn Clock>,
    /// The source of randomness.
    pub random: Arc<dyn SecureRandom>,
    /// The database.
    pub store: Arc<dyn Store>,
    /// Encodes frames for sockets.
    pub encode: Arc<dyn FrameEncoder>,
    /// The other nodes; `None` for a single node.
    pub peers: Option<Arc<dyn Peers>>,
    /// Creates spans for traced messages.
    pub tracer: Tracer,
    /// Limits and intervals.
    pub settings: Arc<ActorSettings>,
}

/// Limits and intervals of the actors, from the configuration.
#[derive(Debug, Clone)]
pub struct ActorSettings {
    /// An idle room's actor ends after this many milliseconds, unless the room is large. Default 60,000.
    pub room_idle_ms: u64,
    /// An idle user's actor ends after this many milliseconds; a small record stays. Default 30,000.
    pub user_idle_ms: u64,
    /// Others see a user as offline this many milliseconds after their last connection closed. Default 8,000.
    pub offline_after_ms: u64,
    /// Messages that may wait in one room before it refuses with `overloaded`. Default 4,096.
    pub room_waiting: usize,
    /// Bytes of bodies that may wait in one room before it refuses with `overloaded`. Default 8 MiB.
    pub room_waiting_bytes: usize,
    /// Connections that one user may have open. Default 20.
    pub user_sessions: usize,
    /// Sends per second that one user may make over all connections, sustained. Default 30.
    pub user_sends_per_s: u32,
    /// Sends that one user may make at once. Default 60.
    pub user_sends_burst: u32,
    /// What is kept of rooms without a retention policy of their own. Default: everything.
    pub retention: RetentionPolicy,
    /// Rooms that are claimed from the store at the same time. Default 64.
    pub claims: usize,
    /// The factor for the pauses of rooms and sockets while tasks wait for a processor. With 0 there are none.
    pub pacing: u32,
}

impl Default for ActorSettings {
    fn default() -> Self {
        Self {
            room_idle_ms: 60_000,
            user_idle_ms: 30_000,
            offline_after_ms: 8_000,
            room_waiting: 4_096,
            room_waiting_bytes: 8 * 1024 * 1024,
            user_sessions: 20,
            user_sends_per_s: 30,
            user_sends_burst: 60,
            retention: RetentionPolicy::default(),
            claims: 64,
            pacing: 8,
        }
    }
}
