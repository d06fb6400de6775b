//! Events that the cluster reports to a node's actors.

use actors::{Inbound, PeerId};
use protocol::{Millis, UserId, client::PresenceStatus};
use telemetry::TraceContext;

/// Receives the events of the cluster. Tasks of the cluster call these methods, so they must not block.
pub trait ClusterHandler: Send + Sync + 'static {
    /// The link to a peer is up.
    fn link_up(&self, peer: PeerId);
    /// The link to a peer is lost, with all messages on it.
    fn link_lost(&self, peer: PeerId);
    /// A peer has left, is dead, or was restarted.
    fn peer_gone(&self, peer: PeerId);
    /// A peer sent a message that is not about presence. Messages of one peer arrive in the order in which it sent
    /// them.
    fn received(&self, peer: PeerId, message: &[u8], trace: TraceContext);
    /// This node was cut off from most others and is connected again.
    fn rejoined(&self);
    /// Rooms and users may be placed on other nodes now.
    fn placement_changed(&self);
    /// This node is cut off from the database, and its rooms are placed on other nodes by now: they can't finish what
    /// they have begun.
    fn database_lost(&self) {}
    /// The status that other users see of this user since `at`, by the clock of the node that reports it.
    fn status_changed(&self, user: UserId, status: PresenceStatus, at: Millis);
    /// These users' node has been gone since `at`, and they are online on no other. At most a thousand per call.
    fn users_dropped(&self, users: Vec<UserId>, at: Millis);
}

/// Calls the inherent methods of the same names.
impl ClusterHandler for Inbound {
    fn link_up(&self, peer: PeerId) {
        self.link_up(peer);
    }

    fn link_lost(&self, peer: PeerId) {
        self.link_lost(peer);
    }

    fn peer_gone(&self, peer: PeerId) {
        self.peer_gone(peer);
    }

    fn received(&self, peer: PeerId, message: &[u8], trace: TraceContext) {
        self.received(peer, message, trace);
    }

    fn rejoined(&self) {
        self.rejoined();
    }

    fn placement_changed(&self) {
        self.placement_changed();
    }

    fn database_lost(&self) {
        self.database_lost();
    }

    fn status_changed(&self, user: UserId, status: PresenceStatus, at: Millis) {
        self.status_changed(user, status, at);
    }

    fn users_dropped(&self, users: Vec<UserId>, at: Millis) {
        self.users_dropped(users, at);
    }
}
