//! The contract between the actors and the cluster: the actors call [`Peers`], and the cluster calls [`ClusterHandler`].

use std::{collections::BTreeSet, fmt, sync::Arc, time::Duration};

use bytes::Bytes;
use protocol::{Millis, UserId, client::PresenceStatus};
use serde::{Deserialize, Serialize};
use telemetry::TraceContext;

/// One run of a node: after a restart it is another peer. A hash of the node's name and generation, so that all nodes
/// use the same id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct PeerId(u64);

impl PeerId {
    /// The run of the node `name` that began with `generation`.
    pub fn of(name: &str, generation: u64) -> Self {
        let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-11 peer id");
        hasher.update(&generation.to_le_bytes());
        hasher.update(name.as_bytes());
        let mut id = [0; 8];
        id.copy_from_slice(&hasher.finalize().as_bytes()[..8]);
        Self::from_bytes(id)
    }

    /// The inverse of [`Self::to_bytes`].
    pub fn from_bytes(bytes: [u8; 8]) -> Self {
        Self(u64::from_le_bytes(bytes))
    }

    /// The id for messages that are not encoded with serde.
    pub fn to_bytes(self) -> [u8; 8] {
        self.0.to_le_bytes()
    }
}

impl fmt::Debug for PeerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Display for PeerId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// What happens to a message when the link to the peer is full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    /// Never dropped silently: sent, or refused with an error.
    Required,
    /// Typing, presence, heads: dropped first.
    BestEffort,
}

/// The link to the peer is down or full. The message was not sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the link to the peer is down or full")]
pub struct LinkUnavailable;

/// Stands for the messages between nodes that this program knows, and is announced to the other nodes. Raise it after each release, and
/// with each group of new messages. Send those only to nodes whose [`Peers::known_messages`] is at least that number, which the
/// sender names in a constant of its own: a comparison with this constant would stop the messages again during the next update.
pub const KNOWN_MESSAGES: u32 = 19;
/// The [`KNOWN_MESSAGES`] of the previous release. Nodes that announce less don't become members of the cluster.
pub const MIN_KNOWN_MESSAGES: u32 = 18;

/// The cluster as this node sees it. Never blocks.
pub trait Peers: Send + Sync + 'static {
    /// This node.
    fn me(&self) -> PeerId;

    /// The node on which the key is placed; `None` while this node can't know it.
    fn home(&self, key: u128) -> Option<PeerId>;

    /// While the key's home is silent, but still a member: the node that serves a durable room with this key.
    fn substitute(&self, _key: u128) -> Option<PeerId> {
        None
    }

    /// The node on which the key was placed until some seconds ago, if it can be reached and may still own it.
    fn last_home(&self, _key: u128) -> Option<PeerId> {
        None
    }

    /// The other nodes that can be reached now.
    fn others(&self) -> Arc<[PeerId]>;

    /// The [`KNOWN_MESSAGES`] that a peer has announced.
    fn known_messages(&self, peer: PeerId) -> u32;

    /// Sends a message to a peer: whole, in order, at most once.
    ///
    /// # Errors
    /// When the link does not take it.
    fn send(
        &self,
        to: PeerId,
        priority: Priority,
        message: Bytes,
        trace: TraceContext,
    ) -> Result<(), LinkUnavailable>;

    /// Shows all nodes this status of a user whose home is here.
    fn show(&self, user: UserId, status: PresenceStatus, at: Millis);
}

/// What the cluster tells a node's actors. Tasks of the cluster call these methods, so they must not block.
pub trait ClusterHandler: Send + Sync + 'static {
    /// The link to a peer is up.
    fn link_up(&self, peer: PeerId);
    /// The link to a peer is lost, with all messages on it. The peer keeps its leases.
    fn link_lost(&self, peer: PeerId);
    /// The machine of a peer refuses connections, so its process has probably ended.
    fn peer_refused(&self, _peer: PeerId) {}
    /// A peer has left, is dead, or was restarted: its sessions are gone.
    fn peer_gone(&self, peer: PeerId);
    /// A peer sent a message that is not about presence. Messages of one peer arrive one at a time, in the order in which it sent
    /// them.
    fn received(&self, peer: PeerId, message: &[u8], trace: TraceContext);
    /// This node was cut off from most others and is connected again: it may have missed messages.
    fn rejoined(&self);
    /// Rooms and users may be placed on other nodes now.
    fn placement_changed(&self);
    /// These members are silent now, and their durable rooms have a [`Peers::substitute`].
    fn silence_changed(&self, _silent: &BTreeSet<PeerId>) {}
    /// This node is cut off from the database, and its rooms are placed on other nodes by now: they can't finish what
    /// they have begun.
    fn database_lost(&self) {}
    /// How long links wait between two small batches, because this node is busy; zero if it is not.
    fn link_pause(&self) -> Duration {
        Duration::ZERO
    }
    /// The status that other users see of this user since `at`, by the clock of the node that reports it.
    fn status_changed(&self, user: UserId, status: PresenceStatus, at: Millis);
    /// These users' node has been gone since `at`, and they are online on no other. At most a thousand per call.
    fn users_dropped(&self, users: Vec<UserId>, at: Millis);
}
