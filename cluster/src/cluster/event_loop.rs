//! The cluster's event loop: one task that applies membership changes, presence updates and link events, and reports
//! them to the actors.

mod failures;

use std::{
    collections::HashMap,
    sync::{Arc, PoisonError, atomic::Ordering},
    time::Duration,
};

use actors::{Clock, ClusterHandler, PeerId, Peers, peers::Priority};
use bytes::Bytes;
use telemetry::TraceContext;
use tokio::{
    sync::{Notify, mpsc, watch},
    time::{Instant, MissedTickBehavior, interval},
};

use super::counters::{NodeCounters, PresenceStats};
use crate::{
    ClusterPeers, NodeName,
    database_watch::DatabaseWatch,
    early_states::EarlyStates,
    gossip::{Gossip, GossipEvent, MembershipChange, MembershipView, NodeLoad, NodeRole, NodeState},
    link::{LinkHandler, LinkSettings, Links},
    presence::{Directory, DirectoryOutput},
    readiness::{PeerReadiness, ReadinessChange, ReadinessPolicy},
    silence::{self, SilenceDetector},
    suspects::SuspectedPeers,
};

/// Link events that wait for the event loop. When it is full, further events are dropped: presence requests and
/// responses are repeated by the requester, and gossip also reports nodes whose links came up or broke.
pub(super) const LINK_EVENTS: usize = 256;
/// Presence flushes per gossip interval. A change waits for the next flush and then for the next gossip round: at ten
/// nodes and 5,000 changes a second the 99th percentile was 0.44 to 0.49 s with two flushes and 0.51 to 0.57 s with
/// one, in few runs each, with no more bytes.
const FLUSHES_PER_INTERVAL: u32 = 2;
/// Interval at which this node publishes its load.
const LOAD_REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// First byte of presence messages. No message between actors begins with it.
const PRESENCE_PREFIX: u8 = 0xff;
/// Second byte of a presence message: its kind.
const REQUEST: u8 = 0;
const RESPONSE: u8 = 1;
/// The name of the sending node's state.
const STATE: u8 = 2;
/// Asks whether the database responds, with the sender's time in milliseconds: 8 bytes, big-endian.
const DATABASE_CHECK: u8 = 3;
/// The answer if it does, with the same bytes. Otherwise there is none.
const DATABASE_RESPONDS: u8 = 4;
/// A [`silence::Signal`].
const SILENCE: u8 = 5;

/// Measures the current load of this node.
pub type LoadSource = Box<dyn Fn() -> NodeLoad + Send + Sync>;

/// Receives the events of links, and passes them to the actors and the event loop.
pub(super) struct LinkEventForwarder {
    pub(super) handler: Arc<dyn ClusterHandler>,
    pub(super) events: mpsc::Sender<LinkEvent>,
}

/// An event of a link that the event loop handles.
pub(super) enum LinkEvent {
    /// A presence request or response.
    Presence { peer: PeerId, kind: u8, bytes: Bytes },
    /// A link is up.
    Up(PeerId),
    /// A link is lost.
    Down(PeerId),
    /// A peer whose link was lost refuses new connections.
    ConnectionRefused(PeerId),
}

impl LinkEventForwarder {
    fn forward(&self, event: LinkEvent) {
        // `LINK_EVENTS` says why events may be dropped when the queue is full.
        let _ = self.events.try_send(event);
    }
}

impl LinkHandler for LinkEventForwarder {
    fn up(&self, peer: PeerId) {
        self.handler.link_up(peer);
        self.forward(LinkEvent::Up(peer));
    }

    fn down(&self, peer: PeerId) {
        self.handler.link_lost(peer);
        self.forward(LinkEvent::Down(peer));
    }

    fn suspended(&self, peer: PeerId) {
        self.handler.link_lost(peer);
    }

    fn resumed(&self, peer: PeerId) {
        self.handler.link_up(peer);
    }

    fn received(&self, peer: PeerId, message: Bytes, trace: TraceContext) {
        match message.as_ref() {
            [PRESENCE_PREFIX, kind, ..] => {
                self.forward(LinkEvent::Presence { peer, kind: *kind, bytes: message.slice(2..) });
            }
            bytes => self.handler.received(peer, bytes, trace),
        }
    }
}

/// The state of the event loop.
pub(super) struct EventLoop {
    pub(super) gossip: Gossip,
    pub(super) peers: Arc<ClusterPeers>,
    pub(super) handler: Arc<dyn ClusterHandler>,
    pub(super) forwarder: Arc<LinkEventForwarder>,
    pub(super) link_settings: LinkSettings,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) directory: Directory,
    /// The latest presence values of each node by key. Kept, because they may arrive before the node becomes a member.
    pub(super) values: HashMap<NodeName, HashMap<Box<str>, Box<str>>>,
    pub(super) suspects: SuspectedPeers,
    pub(super) silence: SilenceDetector,
    pub(super) early_states: EarlyStates,
    /// The state that this node has told the others over their links.
    pub(super) told_state: NodeState,
    pub(super) counters: Arc<NodeCounters>,
    pub(super) load: LoadSource,
    pub(super) readiness: ReadinessPolicy,
    pub(super) database: DatabaseWatch,
    pub(super) database_responses: Arc<Notify>,
    /// The last node that was found to be too old for this cluster.
    pub(super) outdated: watch::Sender<Option<NodeName>>,
    pub(super) started_at: Instant,
}

impl EventLoop {
    pub(super) async fn run(
        mut self,
        mut gossip_events: mpsc::Receiver<GossipEvent>,
        mut link_events: mpsc::Receiver<LinkEvent>,
        gossip_interval: Duration,
    ) {
        let mut views = self.gossip.views();
        let mut flushes = interval(gossip_interval / FLUSHES_PER_INTERVAL);
        flushes.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut silence_checks = interval(silence::TICK);
        silence_checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut load_reports = interval(LOAD_REPORT_INTERVAL);
        self.apply_view();
        loop {
            tokio::select! {
                event = gossip_events.recv() => match event {
                    Some(event) => self.handle_gossip_event(event).await,
                    None => return,
                },
                changed = views.changed() => match changed {
                    Ok(()) => self.apply_view(),
                    Err(_) => return,
                },
                Some(event) = link_events.recv() => self.handle_link_event(event),
                () = self.database_responses.notified() => self.database.responded(self.started_at.elapsed()),
                _ = flushes.tick() => self.tick(),
                _ = silence_checks.tick() => self.check_silence(),
                _ = load_reports.tick() => self.gossip.set_load((self.load)()),
            }
            self.poll_directory();
        }
    }

    /// Connects links to the members of the current view, and updates the placement.
    fn apply_view(&mut self) {
        let view = self.gossip.view();
        if let Some(links) = self.peers.links() {
            let others = view.members.iter().filter(|member| member.name != view.me);
            links.set_live(others.map(|member| (member.name.clone(), member.meta.link)).collect());
        }
        self.update_placement(&view);
        if view.state != self.told_state {
            self.told_state = view.state;
            self.tell_state();
            if self.counters.has_lost_database.load(Ordering::Relaxed) {
                self.handler.database_lost();
            }
        }
    }

    /// Has the other nodes change their placement before gossip tells them.
    fn tell_state(&self) {
        for peer in self.peers.others().iter().copied() {
            // If it is lost, gossip makes up for it.
            self.send(peer, STATE, self.told_state.as_str().as_bytes());
        }
    }

    /// Places rooms and users on the ready members that are not suspected to be dead.
    fn update_placement(&mut self, view: &MembershipView) {
        let suspected = self.suspects.among(view.members.iter().map(|member| member.name.peer()));
        let view = self.early_states.apply(view, self.now());
        if self.peers.update(&view, &suspected) {
            self.handler.placement_changed();
        }
    }

    fn handle_link_event(&mut self, event: LinkEvent) {
        match event {
            LinkEvent::Presence { peer, kind, bytes } => self.handle_presence_message(peer, kind, &bytes),
            LinkEvent::Up(peer) => {
                if self.suspects.clear(peer) {
                    self.update_placement(&self.gossip.view());
                }
            }
            LinkEvent::Down(peer) => self.probe(peer),
            LinkEvent::ConnectionRefused(peer) => {
                tracing::warn!(%peer, "the node refuses connections after its link broke: treating it as dead before gossip reports it");
                self.suspects.add(peer, self.now());
                self.handler.peer_refused(peer);
                self.update_placement(&self.gossip.view());
            }
        }
    }

    async fn handle_gossip_event(&mut self, event: GossipEvent) {
        match event {
            GossipEvent::Membership(change) => self.handle_membership_change(change),
            GossipEvent::Value { node, key, value } => {
                let now = self.now();
                self.directory.update(&node, [(&*key, &*value)], now);
                self.values.entry(node).or_default().insert(key, value);
            }
            GossipEvent::Restarted { old, new } => self.restart_links(&old, new).await,
        }
    }

    fn handle_membership_change(&mut self, change: MembershipChange) {
        let now = self.now();
        match change {
            MembershipChange::Joined(member) => {
                let values = self.values.entry(member.name.clone()).or_default();
                self.directory.alive(&member.name, values.iter().map(|(key, value)| (&**key, &**value)), now);
            }
            MembershipChange::Changed(_) => {}
            MembershipChange::Leaving(name) => self.directory.left(&name, now),
            MembershipChange::Left(name) => self.remove_node(&name, Directory::left),
            MembershipChange::Lost(name) => self.remove_node(&name, Directory::lost),
            MembershipChange::Superseded { old, .. } => self.remove_node(&old, Directory::left),
            MembershipChange::Outdated(name) => _ = self.outdated.send_replace(Some(name)),
            MembershipChange::Isolated(_) => self.directory.isolate(true, now),
            MembershipChange::Rejoined => {
                self.directory.isolate(false, now);
                self.handler.rejoined();
            }
        }
    }

    fn remove_node(&mut self, name: &NodeName, remove: fn(&mut Directory, &NodeName, u64)) {
        self.values.remove(name);
        let now = self.now();
        remove(&mut self.directory, name, now);
        self.handler.peer_gone(name.peer());
    }

    /// Gossip was restarted, and other nodes see a new generation of this node. The links have to use its name too.
    async fn restart_links(&mut self, old: &NodeName, new: NodeName) {
        tracing::warn!(%old, %new, "restarting links, because gossip was restarted");
        self.link_settings.name = new.clone();
        if let Some(links) = self.peers.links() {
            self.peers.set_links(None);
            links.stop(Duration::ZERO).await;
        }
        match Links::start(self.link_settings.clone(), Arc::clone(&self.forwarder) as _).await {
            Ok(links) => self.peers.set_links(Some(links)),
            Err(error) => {
                tracing::error!(%error, "can't restart links: this node can't reach the others until it is restarted")
            }
        }
        self.apply_view();
        // The order matters: users are published under the new generation before those of the old one are removed.
        // Otherwise they would briefly appear offline.
        self.directory.restart(&new);
        self.peers.presence(|presence| presence.restart(&new));
        self.tick();
        self.directory.left(old, self.now());
    }

    /// Expires suspicions, publishes presence changes and checks readiness.
    fn tick(&mut self) {
        let now = self.now();
        if self.suspects.expire(now, |peer| self.gossip.heartbeat(peer)) {
            self.update_placement(&self.gossip.view());
        }
        let flush = self.peers.presence(|presence| presence.is_due().then(|| presence.flush(now)));
        if let Some(flush) = flush {
            if let Err(error) = self.gossip.put(flush.values.iter().cloned()) {
                tracing::error!(%error, "can't publish presence changes");
            }
            self.directory.flushed(&flush);
        }
        if let Some(links) = self.peers.links() {
            links.set_pause(self.handler.link_pause());
        }
        self.check_database();
        self.update_readiness();
    }

    /// While the database is silent, asks the nodes that could take the rooms over whether it responds to them.
    fn check_database(&self) {
        let (now, view) = (self.started_at.elapsed(), self.gossip.view());
        if view.state != NodeState::Ready || !self.database.is_silent(now) {
            return;
        }
        for member in view.placeable(NodeRole::Rooms) {
            if member.name != view.me {
                // If it is lost, the next tick asks again.
                self.send(member.name.peer(), DATABASE_CHECK, &(now.as_millis() as u64).to_be_bytes());
            }
        }
    }

    /// Announces this node as ready once the readiness policy allows it, and withdraws that if too many links or
    /// the database are lost.
    fn update_readiness(&mut self) {
        let (view, links) = (self.gossip.view(), self.peers.links());
        let readiness = |name: &NodeName| PeerReadiness {
            linked: links.as_ref().is_some_and(|links| links.is_ready(name.peer())),
            users: self.directory.knows(name),
        };
        let now = self.started_at.elapsed();
        let can_take_over = |peer| view.placeable(NodeRole::Rooms).any(|member| member.name.peer() == peer);
        let change = self.readiness.check(now, &view, self.database.access(now, can_take_over), readiness);
        let is_ready = self.counters.is_ready.load(Ordering::Relaxed);
        // A changed state appears in the view only after the next gossip round; until then, the policy may report the
        // same change again.
        match change {
            Some(ReadinessChange::Ready) if !is_ready => {
                tracing::info!("this node is ready");
                self.gossip.set_state(NodeState::Ready);
                self.counters.is_ready.store(true, Ordering::Relaxed);
                self.counters.has_lost_database.store(false, Ordering::Relaxed);
            }
            Some(ReadinessChange::SteppedDown) if is_ready => {
                tracing::error!(
                    "this node is no longer ready: it is linked to less than half of the other ready nodes"
                );
                self.step_down();
            }
            Some(ReadinessChange::LostDatabase) if is_ready => {
                tracing::error!(
                    "this node is no longer ready: the database responds to other nodes, but not to it"
                );
                self.database.stepped_down(now);
                self.counters.has_lost_database.store(true, Ordering::Relaxed);
                self.step_down();
            }
            Some(_) | None => {}
        }
    }

    /// Nodes of every version place nothing on a node that is joining.
    fn step_down(&self) {
        self.gossip.set_state(NodeState::Joining);
        self.counters.is_ready.store(false, Ordering::Relaxed);
    }

    /// Milliseconds on the monotonic clock.
    fn now(&self) -> u64 {
        self.clock.uptime().as_millis() as u64
    }

    /// Handles a message that is not for the actors: about the users, the state, the database or the silence of a node.
    fn handle_presence_message(&mut self, peer: PeerId, kind: u8, bytes: &[u8]) {
        match kind {
            REQUEST => self.send_snapshot(peer, bytes),
            RESPONSE => {
                if let Some(name) = self.peers.name(peer) {
                    self.directory.receive_page(&name, bytes, self.now());
                }
            }
            STATE => {
                if let Some(state) = str::from_utf8(bytes).ok().and_then(NodeState::parse) {
                    self.early_states.add(peer, state, self.now());
                    self.update_placement(&self.gossip.view());
                }
            }
            DATABASE_CHECK => {
                if self.database.is_responding(self.started_at.elapsed()) {
                    self.send(peer, DATABASE_RESPONDS, bytes);
                }
            }
            DATABASE_RESPONDS => {
                if let Ok(asked_at) = bytes.try_into().map(u64::from_be_bytes) {
                    let asked_at = Duration::from_millis(asked_at).min(self.started_at.elapsed());
                    self.database.confirmed(peer, asked_at);
                }
            }
            SILENCE => self.handle_signal(peer, bytes),
            _ => tracing::warn!(%peer, kind, "ignoring a presence message of unknown kind"),
        }
    }

    fn send_snapshot(&self, peer: PeerId, request: &[u8]) {
        let pages = match self.peers.presence(|presence| presence.answer(request)) {
            Ok(pages) => pages,
            Err(error) => return tracing::warn!(%peer, %error, "ignoring a malformed presence request"),
        };
        for page in pages {
            if !self.send(peer, RESPONSE, &page) {
                return; // the peer repeats its request
            }
        }
    }

    fn send(&self, peer: PeerId, kind: u8, bytes: &[u8]) -> bool {
        let message = presence_message(kind, bytes);
        actors::Peers::send(&*self.peers, peer, Priority::Required, message.into(), TraceContext::NONE)
            .is_ok()
    }

    fn poll_directory(&mut self) {
        let now = self.clock.read();
        let uptime = now.uptime.as_millis() as u64;
        self.directory.set_wall_clock(now.wall, uptime);
        let polled = self.directory.poll(uptime);
        for output in polled.outputs {
            match output {
                DirectoryOutput::StatusChanged { user, status, at } => {
                    self.handler.status_changed(user, status, at)
                }
                DirectoryOutput::WentOffline { users, at } => self.handler.users_dropped(users, at),
                DirectoryOutput::SendRequest { node, request } => {
                    _ = self.send(node.peer(), REQUEST, &request)
                }
            }
        }
        *self.counters.presence.lock().unwrap_or_else(PoisonError::into_inner) = PresenceStats {
            online_users: self.directory.users() as u64,
            incomplete_nodes: self.directory.unknown() as u64,
            sync: self.directory.counters(),
        };
    }
}

fn presence_message(kind: u8, bytes: &[u8]) -> Vec<u8> {
    [&[PRESENCE_PREFIX, kind], bytes].concat()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::fixtures;

    #[test]
    fn presence_messages_begin_as_in_the_releases() {
        for fixture in fixtures("presence_messages") {
            let kind = match fixture.means["kind"].as_str() {
                Some("request") => REQUEST,
                Some("page") => RESPONSE,
                Some("state") => STATE,
                Some("database check") => DATABASE_CHECK,
                Some("database responds") => DATABASE_RESPONDS,
                other => panic!("{other:?}"),
            };
            let content = fixture.means["content"].as_str().unwrap();
            assert_eq!(presence_message(kind, content.as_bytes()), fixture.bytes, "{}", fixture.name);
        }
    }
}
