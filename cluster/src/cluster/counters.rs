//! Counters and gauges of presence.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::presence::SyncCounters;

/// Counters and gauges of presence.
#[derive(Debug, Default)]
pub struct PresenceCounters {
    /// Gauge: users shown as online, on all nodes together.
    pub online_users: AtomicU64,
    /// Gauge: nodes whose online users are not completely known here.
    pub incomplete_nodes: AtomicU64,
    /// Gaps in the numbered updates of other nodes: updates were lost.
    pub gaps: AtomicU64,
    /// Times that the users of a node as known here differed from its own checksum.
    pub mismatches: AtomicU64,
    /// Snapshots of a node's users that were requested from it.
    pub snapshot_requests: AtomicU64,
    /// Whether this node has announced itself as ready.
    pub(super) is_ready: AtomicBool,
    /// Whether this node is not ready because it was cut off from the database.
    pub(super) has_lost_database: AtomicBool,
}

impl PresenceCounters {
    pub(super) fn update(&self, counters: SyncCounters, online_users: usize, incomplete_nodes: usize) {
        self.online_users.store(online_users as u64, Ordering::Relaxed);
        self.incomplete_nodes.store(incomplete_nodes as u64, Ordering::Relaxed);
        self.gaps.store(counters.gaps, Ordering::Relaxed);
        self.mismatches.store(counters.mismatches, Ordering::Relaxed);
        self.snapshot_requests.store(counters.asked, Ordering::Relaxed);
    }
}
