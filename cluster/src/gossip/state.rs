//! The state that survives restarts of chitchat: the keys of this node, the members, and the events that wait for the
//! rest of the node.

use std::{
    collections::{BTreeSet, HashMap, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::PeerId;
use tokio::{
    sync::{Notify, mpsc, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use super::{
    GossipEvent, GossipMetrics, GossipSettings, InvalidEntry, MembershipChange, MembershipView, PUBLISHED,
    local_keys::LocalKeys,
    membership::{GossipSnapshot, KnownNode, Membership},
    metrics::count,
    transport::{self, GossipSocket},
};
use crate::NodeName;

/// Maximum number of membership changes that wait until the receiver of events has capacity. Changes are rare, so this
/// limit is only reached if the receiver hangs. Then the oldest are dropped and counted; the view contains them.
const PENDING_EVENTS: usize = 1_024;

/// The state that the handles and the gossip thread share.
#[derive(Default)]
pub(super) struct GossipShared {
    local_keys: Mutex<LocalKeys>,
    /// The latest heartbeats of the nodes that are alive.
    heartbeats: Mutex<HashMap<PeerId, u64>>,
    known_nodes: Mutex<BTreeSet<KnownNode>>,
    missing_nodes: Mutex<MissingNodes>,
    /// Notified when `local_keys` changed.
    pub(super) keys_changed: Notify,
    pub(super) stop: CancellationToken,
    /// Cancelled when the gossip thread has ended.
    pub(super) ended: CancellationToken,
    #[cfg(test)]
    pub(super) kill: Notify,
    #[cfg(test)]
    pub(super) freeze: Notify,
}

/// The ids of the nodes that keep this node isolated.
#[derive(Default)]
pub(super) struct MissingNodes {
    /// As of the last snapshot.
    pub(super) silent: Vec<Arc<str>>,
    /// Those to give up on at the next snapshot.
    pub(super) gone: Vec<Arc<str>>,
}

impl GossipShared {
    pub(super) fn new(local_keys: LocalKeys) -> Arc<Self> {
        Arc::new(Self { local_keys: Mutex::new(local_keys), ..Self::default() })
    }

    fn local_keys(&self) -> MutexGuard<'_, LocalKeys> {
        self.local_keys.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn known_nodes(&self) -> MutexGuard<'_, BTreeSet<KnownNode>> {
        self.known_nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn missing_nodes(&self) -> MutexGuard<'_, MissingNodes> {
        self.missing_nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The keys written after the write `known`, and the sequence number of the last write.
    pub(super) fn keys_changed_since(&self, known: u64) -> (Vec<(String, String)>, u64) {
        let keys = self.local_keys();
        (keys.since(known), keys.last_write())
    }

    /// The latest heartbeat of a node; 0 if it is not alive.
    pub(super) fn heartbeat(&self, peer: PeerId) -> u64 {
        self.heartbeats.lock().unwrap_or_else(PoisonError::into_inner).get(&peer).copied().unwrap_or(0)
    }

    pub(super) fn publish_internal(&self, key: &str, value: String) {
        self.local_keys().put(key, value).expect("gossip's own keys are few, short and well formed");
        self.keys_changed.notify_one();
    }

    pub(super) fn put(
        &self,
        entries: impl IntoIterator<Item = (String, String)>,
    ) -> Result<(), InvalidEntry> {
        let mut keys = self.local_keys();
        let result = entries.into_iter().try_for_each(|(key, value)| match key.starts_with(PUBLISHED) {
            true => keys.put(&key, value),
            false => Err(InvalidEntry::Key(key)),
        });
        self.keys_changed.notify_one();
        result
    }
}

/// The state of the gossip thread, kept across restarts of chitchat.
pub(super) struct GossipCore {
    pub(super) shared: Arc<GossipShared>,
    pub(super) socket: Arc<GossipSocket>,
    pub(super) settings: GossipSettings,
    pub(super) metrics: Arc<GossipMetrics>,
    pub(super) events: mpsc::Sender<GossipEvent>,
    started_at: Instant,
    published: Mutex<PublishedView>,
}

/// The membership state, and what was published of it.
struct PublishedView {
    membership: Membership,
    views: watch::Sender<Arc<MembershipView>>,
    pending: VecDeque<GossipEvent>,
}

impl GossipCore {
    /// Returns the state, and a receiver of its membership views.
    pub(super) fn new(
        settings: GossipSettings,
        socket: GossipSocket,
        events: mpsc::Sender<GossipEvent>,
        shared: Arc<GossipShared>,
    ) -> (Arc<Self>, watch::Receiver<Arc<MembershipView>>) {
        let membership = Membership::new(settings.name.clone());
        let (views, view) = watch::channel(Arc::new(membership.view()));
        let published = Mutex::new(PublishedView { membership, views, pending: VecDeque::new() });
        let (metrics, socket, started_at) = (socket.metrics.clone(), Arc::new(socket), Instant::now());
        (Arc::new(Self { shared, socket, settings, metrics, events, started_at, published }), view)
    }

    pub(super) fn transport(&self) -> transport::SealedTransport {
        transport::SealedTransport(self.socket.clone())
    }

    /// Time since the thread started.
    pub(super) fn uptime(&self) -> Duration {
        self.started_at.elapsed()
    }

    fn published(&self) -> MutexGuard<'_, PublishedView> {
        self.published.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies a snapshot of chitchat's state, and publishes what it changes.
    pub(super) fn observe(&self, snapshot: &GossipSnapshot) {
        let heartbeats = snapshot.alive.iter().map(|node| (node.name.peer(), node.heartbeat)).collect();
        *self.shared.heartbeats.lock().unwrap_or_else(PoisonError::into_inner) = heartbeats;
        let mut published = self.published();
        published.membership.give_up_on(&std::mem::take(&mut self.shared.missing_nodes().gone));
        let changes = published.membership.observe(snapshot);
        self.shared.missing_nodes().silent = published.membership.missing();
        if changes.is_empty() {
            return;
        }
        published.publish();
        for change in changes {
            log(&change);
            self.queue_event(&mut published, GossipEvent::Membership(change));
        }
    }

    /// Continues with a new generation of this node after a restart of gossip.
    pub(super) fn set_generation(&self, old: NodeName, new: NodeName) {
        tracing::warn!(%old, %new, "restarting gossip with a new generation of this node");
        let mut published = self.published();
        published.membership.set_generation(new.clone());
        published.publish();
        self.queue_event(&mut published, GossipEvent::Restarted { old, new });
    }

    fn queue_event(&self, published: &mut PublishedView, event: GossipEvent) {
        if published.pending.len() == PENDING_EVENTS {
            published.pending.pop_front();
            count(&self.metrics.changes_dropped);
        }
        published.pending.push_back(event);
    }

    /// Sends waiting events, as far as the channel has capacity.
    pub(super) fn deliver_events(&self) {
        let mut published = self.published();
        while let Some(event) = published.pending.pop_front() {
            if let Err(mpsc::error::TrySendError::Full(event)) = self.events.try_send(event) {
                published.pending.push_front(event);
                return;
            }
        }
    }
}

impl PublishedView {
    fn publish(&mut self) {
        self.views.send_replace(Arc::new(self.membership.view()));
    }
}

fn log(change: &MembershipChange) {
    match change {
        MembershipChange::Joined(member) => tracing::info!(node = %member.name, "a node joined"),
        MembershipChange::Changed(member) => {
            tracing::debug!(node = %member.name, state = member.state.as_str(), "a node changed")
        }
        MembershipChange::Leaving(node) => tracing::info!(%node, "a node is leaving"),
        MembershipChange::Left(node) => tracing::info!(%node, "a node left"),
        MembershipChange::Lost(node) => tracing::warn!(%node, "a node sends no more heartbeats"),
        MembershipChange::Superseded { old, new } => tracing::warn!(%old, %new, "a node was restarted"),
        MembershipChange::Outdated(node) => {
            tracing::error!(%node, "a node is older than the previous release and can't join: stop it, or some rooms may be unavailable")
        }
        MembershipChange::Isolated(reason) => tracing::warn!(?reason, "this node is isolated"),
        MembershipChange::Rejoined => tracing::info!("this node is no longer isolated"),
    }
}
