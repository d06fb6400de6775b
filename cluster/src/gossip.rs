//! Cluster membership by gossip: which nodes are alive, and what each announces about itself.
//!
//! ```text
//!  Gossip (handle) ── put, set_state, set_load ──▶ LocalKeys ──▶ ┌────────────────┐
//!                                                                │ gossip thread: │
//!  MembershipView, GossipEvent ◀── Membership ◀── snapshots ◀─── │ chitchat       │
//!                                                                └───────┬────────┘
//!                                                                        ▼
//!                                             UDP ◀── seal ◀── codec ◀── transport
//! ```
//!
//! In reading order:
//!
//! * [`announcement`]: what a node announces about itself;
//! * [`membership`]: which nodes are members; pure;
//! * [`secrets`] and [`seal`]: authentication and encryption of datagrams; [`peer_keys`]: the key for each node; pure;
//! * [`codec`] and [`transport`]: from chitchat to the network; [`unanswered`]: a node that hears nobody
//!   appears silent;
//! * [`local_keys`]: the keys that this node publishes, and their limits; pure;
//! * [`thread`] and [`instance`]: the gossip thread, which restarts chitchat after a failure;
//! * [`metrics`]: counters and gauges.
//!
//! Gossip has its own thread and runtime: if it shared a busy one, its heartbeats would be late, and all other nodes
//! would consider this node dead. No request waits for gossip.

pub mod announcement;
mod codec;
#[cfg(test)]
mod compatibility;
mod events;
mod instance;
#[cfg(test)]
mod live_tests;
pub mod local_keys;
pub mod membership;
pub mod metrics;
mod peer_keys;
pub(crate) mod seal;
pub mod secrets;
mod seeds;
mod settings;
mod state;
mod thread;
mod transport;
mod unanswered;

use std::{collections::BTreeSet, net::SocketAddr, sync::Arc, time::Duration};

use actors::PeerId;
use tokio::sync::{mpsc, watch};

pub(crate) use self::events::PUBLISHED;
pub use self::{
    announcement::{NodeLoad, NodeMetadata, NodeRole, NodeState, PROTOCOL},
    events::{EVENTS, GossipEvent},
    local_keys::InvalidEntry,
    membership::{ClusterMember, IsolationReason, KnownNode, MembershipChange, MembershipView},
    metrics::GossipMetrics,
    seal::RejectReason,
    secrets::{ClusterSecret, ClusterSecrets, SecretTooShort},
    settings::{GossipSettings, GossipStartError, INTERVAL},
};
use self::{
    secrets::GossipKeys,
    state::{GossipCore, GossipShared},
    transport::GossipSocket,
};

/// Valid gossip intervals. Shorter ones cost more than they gain; with longer ones, a node that pauses briefly would be
/// declared dead.
const INTERVALS: std::ops::RangeInclusive<Duration> = Duration::from_millis(20)..=Duration::from_secs(1);

/// The rounds after which [`Gossip::probe`] takes silence for absence. Each round contacts one seed, of which most may have stopped.
const PROBE_ROUNDS: u32 = 25;

/// The handle of this node's gossip. Cheap to clone. When the last clone is dropped, gossip stops at once, without
/// announcing that this node leaves.
#[derive(Clone)]
pub struct Gossip {
    shared: Arc<GossipShared>,
    view: watch::Receiver<Arc<MembershipView>>,
    secrets: Arc<watch::Sender<Arc<GossipKeys>>>,
    metrics: Arc<GossipMetrics>,
    address: SocketAddr,
    interval: Duration,
    cluster_id: Arc<str>,
    _end: Arc<tokio_util::sync::DropGuard>,
}

impl Gossip {
    /// Starts gossip on its own thread, in the state [`NodeState::Joining`]. `events` should have a capacity of about
    /// [`EVENTS`].
    ///
    /// # Errors
    /// When the interval is out of range, the address can't be bound, the thread can't start, or `meta` is longer than
    /// 16 KiB.
    pub fn start(
        mut settings: GossipSettings,
        events: mpsc::Sender<GossipEvent>,
    ) -> Result<Self, GossipStartError> {
        if !INTERVALS.contains(&settings.interval) {
            return Err(GossipStartError::Interval(settings.interval));
        }
        let socket = transport::bind(settings.listen)
            .map_err(|error| GossipStartError::Bind(settings.listen, error))?;
        let address = socket.local_addr().map_err(|error| GossipStartError::Bind(settings.listen, error))?;
        let keys = Arc::new(GossipKeys::new(&settings.cluster_id, &settings.secrets));
        let (secrets, keys) = watch::channel(keys);
        if settings.advertise.port() == 0 {
            settings.advertise.set_port(address.port());
        }
        let socket = GossipSocket::new(socket, &settings, keys);
        let metrics = socket.metrics.clone();
        let interval = settings.interval;
        let cluster_id = settings.cluster_id.as_str().into();
        let shared = GossipShared::new(thread::initial_keys(&settings.meta).map_err(GossipStartError::Meta)?);
        let (core, view) = GossipCore::new(settings, socket, events, shared.clone());
        thread::start(core).map_err(GossipStartError::Thread)?;
        let end = Arc::new(shared.stop.clone().drop_guard());
        let secrets = Arc::new(secrets);
        Ok(Self { shared, view, secrets, metrics, address, interval, cluster_id, _end: end })
    }

    /// Whether any node responds through the seeds. Gossips until one does, or for [`PROBE_ROUNDS`], and then leaves.
    ///
    /// # Errors
    /// As [`Self::start`].
    pub async fn probe(settings: GossipSettings) -> Result<bool, GossipStartError> {
        let (me, (events, _unread)) = (settings.name.clone(), mpsc::channel(EVENTS));
        let gossip = Self::start(settings, events)?;
        let has_heard = || gossip.known_nodes().iter().any(|node| node.name != me);
        for _ in 0..PROBE_ROUNDS {
            if has_heard() {
                break;
            }
            tokio::time::sleep(gossip.interval).await;
        }
        let has_heard = has_heard();
        gossip.stop().await;
        Ok(has_heard)
    }

    /// The bound UDP address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The current membership view.
    pub fn view(&self) -> Arc<MembershipView> {
        self.view.borrow().clone()
    }

    /// The nodes that are alive, and those that have died in the last minutes.
    pub fn known_nodes(&self) -> BTreeSet<KnownNode> {
        self.shared.known_nodes().clone()
    }

    pub(crate) fn missing_nodes(&self) -> Vec<Arc<str>> {
        self.shared.missing_nodes().silent.clone()
    }

    pub(crate) fn give_up_on(&self, gone: Vec<Arc<str>>) {
        self.shared.missing_nodes().gone = gone;
    }

    /// The latest heartbeat of a node, which grows while the node is alive; 0 if it is not.
    pub(crate) fn heartbeat(&self, peer: PeerId) -> u64 {
        self.shared.heartbeat(peer)
    }

    /// A receiver that always has the latest view, and is notified when it changes.
    pub fn views(&self) -> watch::Receiver<Arc<MembershipView>> {
        self.view.clone()
    }

    /// Announces the state of this node.
    pub fn set_state(&self, state: NodeState) {
        self.shared.publish_internal(announcement::STATE, state.as_str().to_owned());
    }

    /// Announces the load of this node. Every change costs something on every node: announce it every 5 s at most, and
    /// preferably only if it changed by more than 5 %.
    pub fn set_load(&self, load: NodeLoad) {
        self.shared.publish_internal(announcement::LOAD, announcement::text(&load));
    }

    /// Publishes values under keys that begin with `p/`, in this order and in one gossip round. Keys are never deleted.
    /// A value that is overwritten before the round is not sent.
    ///
    /// # Errors
    /// At the first entry that is invalid. The entries before it are published.
    pub fn put(&self, entries: impl IntoIterator<Item = (String, String)>) -> Result<(), InvalidEntry> {
        self.shared.put(entries)
    }

    /// Replaces the secrets, for all datagrams from now on.
    pub fn set_secrets(&self, secrets: &ClusterSecrets) {
        self.secrets.send_replace(Arc::new(GossipKeys::new(&self.cluster_id, secrets)));
    }

    /// Counters and gauges of gossip.
    pub fn metrics(&self) -> Arc<GossipMetrics> {
        self.metrics.clone()
    }

    /// Announces that this node leaves, waits three intervals for that to spread, and stops gossip.
    pub async fn stop(&self) {
        self.set_state(NodeState::Leaving);
        tokio::time::sleep(3 * self.interval).await;
        self.shared.stop.cancel();
        self.shared.ended.cancelled().await;
    }

    /// Aborts the chitchat task, as a failure would.
    #[cfg(test)]
    fn kill_task(&self) {
        self.shared.kill.notify_one();
    }

    /// Blocks the gossip thread for two detection times, as if the process was stopped.
    #[cfg(test)]
    fn freeze(&self) {
        self.shared.freeze.notify_one();
    }
}
