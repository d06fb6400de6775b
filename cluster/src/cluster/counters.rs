//! What the event loop and the handles tell each other about this node.

use std::sync::{Mutex, atomic::AtomicBool};

use crate::{presence::SyncCounters, silence::SilenceStats};

/// How complete this node's knowledge of online users is.
#[derive(Debug, Clone, Copy, Default)]
pub struct PresenceStats {
    /// Users shown as online, on all nodes together.
    pub online_users: u64,
    /// Nodes whose online users are not completely known here.
    pub incomplete_nodes: u64,
    /// What went wrong with the updates of other nodes, and was repaired.
    pub sync: SyncCounters,
}

#[derive(Default)]
pub(super) struct NodeCounters {
    pub(super) presence: Mutex<PresenceStats>,
    pub(super) silence: Mutex<SilenceStats>,
    /// Whether this node has announced itself as ready.
    pub(super) is_ready: AtomicBool,
    /// Whether this node is not ready because it was cut off from the database.
    pub(super) has_lost_database: AtomicBool,
}
