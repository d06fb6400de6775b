//! The interface of the cluster for rooms and users. Every call is answered from local state, without waiting and
//! without using gossip.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::{
        Arc, Mutex, PoisonError, RwLock,
        atomic::{AtomicBool, Ordering},
    },
};

use actors::{
    PeerId, Peers,
    peers::{LinkUnavailable, Priority},
};
use bytes::Bytes;
use protocol::{Millis, UserId, client::PresenceStatus};
use telemetry::TraceContext;

use crate::{
    NodeName,
    gossip::{MembershipView, NodeRole},
    link::Links,
    placement::{Candidate, Placement, PlacementHistory},
    presence::PresencePublisher,
};

/// The cluster as this node's actors see it. It exists before the node joins; until then it knows no other node, places
/// no key and sends nothing.
pub struct ClusterPeers {
    view: RwLock<ViewSnapshot>,
    links: RwLock<Option<Links>>,
    presence: Mutex<PresencePublisher>,
    /// While set, this node can't tell where anything is placed.
    is_isolated: AtomicBool,
}

/// What the latest membership view contains.
struct ViewSnapshot {
    me: PeerId,
    placement: PlacementHistory,
    others: Arc<[PeerId]>,
    members: Arc<[NodeName]>,
    /// The messages that each member knows.
    messages: Arc<HashMap<PeerId, u32>>,
}

impl ClusterPeers {
    /// The state of the node `me` before it has joined.
    pub fn new(me: &NodeName) -> Arc<Self> {
        let view = ViewSnapshot {
            me: me.peer(),
            placement: PlacementHistory::default(),
            others: Arc::new([]),
            members: Arc::new([]),
            messages: Arc::default(),
        };
        Arc::new(Self {
            view: RwLock::new(view),
            links: RwLock::new(None),
            presence: Mutex::new(PresencePublisher::new(me)),
            is_isolated: AtomicBool::new(true),
        })
    }

    /// Applies a new membership view. Nothing is placed on `suspected` nodes, although they are members. Returns
    /// whether a room or user may now be placed on another node.
    pub(crate) fn update(&self, view: &MembershipView, suspected: &HashSet<PeerId>) -> bool {
        let usable =
            view.placeable(NodeRole::Rooms).filter(|member| !suspected.contains(&member.name.peer()));
        let placement = Placement::new(usable.map(|member| Candidate::new(member.name.clone())));
        let members: Vec<NodeName> = view.members.iter().map(|member| member.name.clone()).collect();
        let others = members.iter().filter(|name| **name != view.me).map(NodeName::peer).collect();
        let messages = view.members.iter().map(|member| (member.name.peer(), member.meta.messages));
        let was_isolated = self.is_isolated.swap(view.isolated, Ordering::Relaxed);
        let mut current = self.view.write().unwrap_or_else(PoisonError::into_inner);
        let has_changed = current.placement.update(placement) || current.me != view.me.peer();
        current.me = view.me.peer();
        current.others = others;
        current.members = members.into();
        current.messages = Arc::new(messages.collect());
        has_changed || was_isolated != view.isolated
    }

    /// The other nodes that rooms are placed on.
    pub(crate) fn other_owners(&self) -> Vec<PeerId> {
        let view = self.view();
        view.placement.current().peers().filter(|peer| *peer != view.me).collect()
    }

    /// Returns whether the silent nodes have changed.
    pub(crate) fn set_silent(&self, silent: &BTreeSet<PeerId>) -> bool {
        self.view.write().unwrap_or_else(PoisonError::into_inner).placement.set_silent(silent)
    }

    /// Sets the links that messages are sent over.
    pub(crate) fn set_links(&self, links: Option<Links>) {
        *self.links.write().unwrap_or_else(PoisonError::into_inner) = links;
    }

    pub(crate) fn links(&self) -> Option<Links> {
        self.links.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The name of a peer, if it is a member.
    pub(crate) fn name(&self, peer: PeerId) -> Option<NodeName> {
        let members = Arc::clone(&self.view().members);
        members.iter().find(|name| name.peer() == peer).cloned()
    }

    /// Gives access to the presence that this node publishes of its users.
    pub(crate) fn presence<T>(&self, with: impl FnOnce(&mut PresencePublisher) -> T) -> T {
        with(&mut self.presence.lock().unwrap_or_else(PoisonError::into_inner))
    }

    fn view(&self) -> std::sync::RwLockReadGuard<'_, ViewSnapshot> {
        self.view.read().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Peers for ClusterPeers {
    fn me(&self) -> PeerId {
        self.view().me
    }

    fn home(&self, key: u128) -> Option<PeerId> {
        if self.is_isolated.load(Ordering::Relaxed) {
            return None;
        }
        let placement = Arc::clone(self.view().placement.current());
        placement.home(key)
    }

    fn substitute(&self, key: u128) -> Option<PeerId> {
        self.view().placement.substitute(key)
    }

    fn last_home(&self, key: u128) -> Option<PeerId> {
        let home = self.view().placement.last_home(key)?;
        self.links()?.is_ready(home).then_some(home)
    }

    fn others(&self) -> Arc<[PeerId]> {
        Arc::clone(&self.view().others)
    }

    fn known_messages(&self, peer: PeerId) -> u32 {
        self.view().messages.get(&peer).copied().unwrap_or(0)
    }

    fn send(
        &self,
        to: PeerId,
        priority: Priority,
        message: Bytes,
        trace: TraceContext,
    ) -> Result<(), LinkUnavailable> {
        let links = self.links.read().unwrap_or_else(PoisonError::into_inner);
        links.as_ref().ok_or(LinkUnavailable)?.send(to, priority, message, trace)
    }

    fn show(&self, user: UserId, status: PresenceStatus, at: Millis) {
        self.presence(|presence| presence.change(user, status, at));
    }
}
