//! The only actor of a node that other nodes can send to. It receives all frames and connection events, passes them to
//! [`LinkTable`], carries out the resulting actions, and delivers messages to the [`LinkHandler`](super::LinkHandler).

use std::{
    collections::HashMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use actors::PeerId;
use bytes::Bytes;
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef};
use ractor_cluster::{NodeEventSubscription, NodeSessionMessage, node::NodeServerSessionInformation};

use super::{
    connect,
    context::LinkContext,
    frame::{self, Frame, Heartbeat, Hello},
    message::{LinkMessage, SessionEvent},
    peer::Peer,
    queue::LinkQueue,
    state::{CloseReason, ConnectionId, LinkAction, LinkInput, LinkTable},
    stream::parse_label,
};
use crate::NodeName;

/// After this many handled bytes, the peer is sent an acknowledgement. An eighth of the default credit, so that a peer
/// never has to wait for credit while this node keeps up.
const ACK_EVERY: u64 = 512 * 1024;

/// Forwards session events to the link actor. Runs inside the node server, so it must not block.
pub(crate) struct SessionObserver(pub(crate) ActorRef<LinkMessage>);

impl SessionObserver {
    fn notify(&self, session: &NodeServerSessionInformation, event: SessionEvent) {
        match parse_label(&session.peer_addr) {
            Some(connection) => {
                let _ = self.0.cast(LinkMessage::Session(connection, event));
            }
            // The connection came through the library's own plain-text listener, without TLS.
            None => {
                session.actor.stop(Some("the connection did not come through the link listener".to_owned()))
            }
        }
    }
}

impl NodeEventSubscription for SessionObserver {
    fn node_session_opened(&self, session: NodeServerSessionInformation) {
        self.notify(&session, SessionEvent::Opened(session.actor.clone()));
    }

    fn node_session_disconnected(&self, session: NodeServerSessionInformation) {
        self.notify(&session, SessionEvent::Disconnected);
    }

    fn node_session_authenticated(&self, session: NodeServerSessionInformation) {
        let name = session.peer_name.as_ref().map(|peer| peer.name.clone()).unwrap_or_default();
        self.notify(&session, SessionEvent::Authenticated(name));
    }

    fn node_session_ready(&self, session: NodeServerSessionInformation) {
        self.notify(&session, SessionEvent::Ready);
    }
}

/// Name of a node's link actor. Peers find the actor by this name among the remote actors of a session.
pub(crate) fn actor_name(node: &NodeName) -> String {
    format!("link {node}")
}

/// An open session and what is known of its peer so far.
struct OpenSession {
    actor: ActorRef<NodeSessionMessage>,
    peer: Option<NodeName>,
    remote: Option<ActorRef<LinkMessage>>,
    /// Value of `bytes_in` at the last tick.
    bytes_seen: u64,
}

pub(crate) struct LinkActor(pub(crate) Arc<LinkContext>);

pub(crate) struct LinkActorState {
    shared: Arc<LinkContext>,
    state: LinkTable,
    sessions: HashMap<ConnectionId, OpenSession>,
    /// Links that are up, by local session number.
    up: HashMap<u64, Arc<Peer>>,
}

impl Actor for LinkActor {
    type Msg = LinkMessage;
    type State = LinkActorState;
    type Arguments = ();

    async fn pre_start(
        &self,
        _: ActorRef<LinkMessage>,
        (): (),
    ) -> Result<LinkActorState, ActorProcessingErr> {
        let shared = Arc::clone(&self.0);
        let state = LinkTable::new(shared.settings.name.clone(), shared.settings.timeouts);
        Ok(LinkActorState { shared, state, sessions: HashMap::new(), up: HashMap::new() })
    }

    async fn handle(
        &self,
        _: ActorRef<LinkMessage>,
        message: LinkMessage,
        link: &mut LinkActorState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            LinkMessage::Frame(frame) => link.frame(frame),
            LinkMessage::Unreadable => link.unreadable(&"a call"),
            LinkMessage::Session(connection, event) => link.session(connection, event),
            LinkMessage::DialFailed(connection, unreachable) => {
                link.input(LinkInput::DialFailed { connection, unreachable })
            }
            LinkMessage::Reachable(peer) => link.input(LinkInput::Reachable { peer }),
            // The requester may have disconnected.
            LinkMessage::DirectAddress(id, answer) => _ = answer.send(link.state.direct_address(&id)),
            LinkMessage::Tick => link.tick(),
            LinkMessage::Stop => link.input(LinkInput::Stop),
        }
        Ok(())
    }
}

impl LinkActorState {
    fn frame(&mut self, frame: Vec<u8>) {
        let length = frame.len();
        match frame::decode(frame, self.shared.settings.version) {
            Ok(Frame::Batch { to, entries }) => self.batch(to, length, entries),
            Ok(Frame::Heartbeat(heartbeat)) => self.heartbeat(&heartbeat),
            Ok(Frame::Hello(hello)) => self.hello(&hello),
            Ok(Frame::OtherVersion { version, hello }) => self.other_version(version, &hello),
            Err(error) => self.unreadable(&error),
        }
    }

    fn batch(&mut self, to: u64, length: usize, mut entries: Bytes) {
        let Some(peer) = self.up.get(&to).cloned() else { return self.stale() };
        let id = peer.name.peer();
        let mut count = 0;
        loop {
            match frame::next_entry(&mut entries) {
                Ok(Some((trace, payload))) => self.shared.handler.received(id, payload, trace),
                Ok(None) => break,
                Err(error) => {
                    self.unreadable(&error);
                    break;
                }
            }
            count += 1;
        }
        peer.counters.messages_in.fetch_add(count, Ordering::Relaxed);
        peer.consumed(self.shared.now(), length as u64, ACK_EVERY);
    }

    fn heartbeat(&mut self, heartbeat: &Heartbeat) {
        let Some(peer) = self.up.get(&heartbeat.to).cloned() else { return self.stale() };
        let (peer_receives, echo) = (!heartbeat.receives_nothing, Duration::from_micros(heartbeat.echo));
        // Must come before the reply, which tells the peer that this node receives its data.
        self.input(LinkInput::HeartbeatReceived { peer: peer.name.peer(), peer_receives, echo });
        if peer.receive_heartbeat(self.shared.now(), heartbeat).is_some() {
            // The remaining messages wait for their batch to fill.
            self.shared.request_flush();
        }
    }

    fn hello(&mut self, hello: &Hello) {
        match hello.name.parse::<NodeName>() {
            Ok(name) => {
                let (remote_session, local_session) = (hello.session, hello.to);
                self.input(LinkInput::HelloReceived { peer: name.peer(), remote_session, local_session });
            }
            Err(error) => self.unreadable(&error),
        }
    }

    fn other_version(&mut self, version: u8, hello: &Hello) {
        self.shared.totals().other_version += 1;
        tracing::error!(
            peer = hello.name,
            build = hello.build,
            version,
            own_version = self.shared.settings.version,
            "the peer uses an incompatible version of the link protocol"
        );
        if let Ok(name) = hello.name.parse::<NodeName>() {
            self.input(LinkInput::OtherVersion { peer: name.peer() });
        }
    }

    fn stale(&self) {
        self.shared.totals().stale += 1;
    }

    fn unreadable(&self, error: &dyn std::fmt::Display) {
        self.shared.totals().unreadable += 1;
        tracing::warn!(%error, "a frame from another node can't be decoded");
    }

    fn session(&mut self, connection: ConnectionId, event: SessionEvent) {
        match event {
            SessionEvent::Opened(actor) => {
                let inbound = self.shared.connections.get(&connection).is_some_and(|info| info.inbound);
                self.sessions
                    .insert(connection, OpenSession { actor, peer: None, remote: None, bytes_seen: 0 });
                self.input(LinkInput::Opened { connection, inbound });
            }
            SessionEvent::Authenticated(name) => self.authenticated(connection, &name),
            SessionEvent::Ready => self.ready(connection),
            SessionEvent::Disconnected => self.disconnected(connection),
        }
    }

    fn authenticated(&mut self, connection: ConnectionId, name: &str) {
        let name = name.split_once('@').and_then(|(node, _)| node.parse::<NodeName>().ok());
        let Some(session) = self.sessions.get_mut(&connection) else { return };
        let Some(name) = name else {
            return session.actor.stop(Some("the peer's name is not a valid node name".to_owned()));
        };
        session.peer = Some(name.clone());
        let info = self.shared.connections.get(&connection).map(|info| Arc::clone(&info));
        let relayed = info.as_ref().is_some_and(|info| info.relayed);
        let certificate_matches = info.is_some_and(|info| info.identity.is_valid_for(name.id()));
        self.input(LinkInput::Authenticated { connection, name, certificate_matches, relayed });
    }

    /// Finds the proxy of the peer's link actor among the session's remote actors.
    fn ready(&mut self, connection: ConnectionId) {
        let Some(session) = self.sessions.get_mut(&connection) else { return };
        let Some(name) = session.peer.as_ref().map(actor_name) else { return };
        let mirrored = session.actor.get_cell().get_children().into_iter();
        let remote = mirrored
            .filter(|child| matches!(child.get_id(), ActorId::Remote { .. }))
            .find(|child| child.get_name().as_ref() == Some(&name));
        match remote {
            Some(remote) => {
                session.remote = Some(remote.into());
                self.input(LinkInput::Ready { connection });
            }
            None => session.actor.stop(Some("the peer has no link actor".to_owned())),
        }
    }

    fn disconnected(&mut self, connection: ConnectionId) {
        self.sessions.remove(&connection);
        if let Some((_, info)) = self.shared.connections.remove(&connection) {
            info.closed.cancel();
        }
        self.input(LinkInput::Disconnected { connection });
    }

    fn tick(&mut self) {
        // Reset first, so that events from here on request another tick.
        self.shared.tick_requested.store(false, Ordering::Release);
        if let Some(live) = self.shared.take_live() {
            self.input(LinkInput::Live(live.clone()));
            self.shared.keep_peers(&live);
        }
        for connection in self.orphaned_connections() {
            self.disconnected(connection);
        }
        for connection in self.active_connections() {
            self.input(LinkInput::BytesReceived { connection });
        }
        self.input(LinkInput::Tick);
    }

    /// Connections whose stream was dropped before a session started, so that no session event reports their end.
    fn orphaned_connections(&self) -> Vec<ConnectionId> {
        let connections = self.shared.connections.iter();
        connections.filter(|info| Arc::strong_count(info) == 1).map(|info| *info.key()).collect()
    }

    /// Connections that received bytes since the last tick. Also updates the byte counters of their peers.
    fn active_connections(&mut self) -> Vec<ConnectionId> {
        let mut active = Vec::new();
        for (&connection, session) in &mut self.sessions {
            let Some(info) = self.shared.connections.get(&connection) else { continue };
            let bytes = info.bytes_in.load(Ordering::Relaxed);
            let peer = session.peer.as_ref().and_then(|name| self.shared.peers.get(&name.peer()));
            if std::mem::replace(&mut session.bytes_seen, bytes) != bytes {
                active.push(connection);
            }
            if let Some(peer) = peer {
                peer.counters.bytes_in.store(bytes, Ordering::Relaxed);
                peer.counters.bytes_out.store(info.bytes_out.load(Ordering::Relaxed), Ordering::Relaxed);
            }
        }
        active
    }

    fn input(&mut self, input: LinkInput) {
        let now = self.shared.now();
        let is_change = !matches!(input, LinkInput::BytesReceived { .. });
        // The lower 64 of the 128 random bits.
        let random = self.shared.settings.random.bits() as u64;
        let outputs = self.state.handle(now, random, input);
        // `BytesReceived` arrives ten times per second from each peer and almost never causes an action: skip the
        // status update.
        if !is_change && outputs.is_empty() {
            return;
        }
        for output in outputs {
            self.act(output);
        }
        for peer in &self.shared.peers {
            peer.set_status(self.state.status(now, *peer.key()));
        }
    }

    fn act(&mut self, output: LinkAction) {
        match output {
            LinkAction::Dial { connection, name, address, via } => {
                connect::spawn_dial(&self.shared, connection, (name, address), via);
            }
            LinkAction::Probe { name, address } => connect::spawn_probe(&self.shared, name, address),
            LinkAction::Close { connection, why } => self.close(connection, why),
            LinkAction::SendHello { connection, session, to } => self.send_hello(connection, session, to),
            LinkAction::Up { peer, connection, local_session, remote_session } => {
                self.up(peer, connection, (local_session, remote_session))
            }
            LinkAction::Suspended { peer } => self.suspend(peer, true),
            LinkAction::Resumed { peer } => self.suspend(peer, false),
            LinkAction::Down { peer } => self.down(peer),
        }
    }

    fn close(&self, connection: ConnectionId, why: CloseReason) {
        self.shared.totals().closed += 1;
        tracing::info!(connection, ?why, "closing a connection to another node");
        // Both are needed: stopping the session ends its actors, and cancelling the stream unblocks pending reads and
        // writes.
        if let Some(session) = self.sessions.get(&connection) {
            session.actor.stop(Some(format!("{why:?}")));
        }
        if let Some(info) = self.shared.connections.get(&connection) {
            info.closed.cancel();
        }
    }

    fn send_hello(&self, connection: ConnectionId, session: u64, to: u64) {
        let Some(remote) = self.sessions.get(&connection).and_then(|session| session.remote.as_ref()) else {
            return;
        };
        let settings = &self.shared.settings;
        let (name, build) = (settings.name.to_string(), env!("CARGO_PKG_VERSION").to_owned());
        let frame = Hello { to, session, name, build }.encode(settings.version);
        let _ = remote.cast(LinkMessage::Frame(frame));
    }

    fn up(&mut self, peer: PeerId, connection: ConnectionId, (local_session, remote_session): (u64, u64)) {
        let remote = self.sessions.get(&connection).and_then(|session| session.remote.clone());
        let found = self.shared.peers.get(&peer).map(|peer| Arc::clone(&peer));
        let (Some(remote), Some(peer)) = (remote, found) else { return };
        let settings = &self.shared.settings;
        let queue = LinkQueue::new(settings.limits, settings.version, remote_session);
        peer.open(remote, settings.version, remote_session, queue);
        tracing::info!(peer = %peer.name, "link up");
        self.shared.handler.up(peer.name.peer());
        self.up.insert(local_session, peer);
    }

    fn suspend(&self, peer: PeerId, suspended: bool) {
        let Some(link) = self.shared.peers.get(&peer).map(|peer| Arc::clone(&peer)) else { return };
        link.suspend(suspended);
        if suspended {
            tracing::info!(peer = %link.name, "link suspended: the peer is silent");
            let now = self.shared.now();
            link.set_status(self.state.status(now, peer));
            link.send_heartbeat(now, true);
            self.shared.handler.suspended(peer);
        } else {
            tracing::info!(peer = %link.name, "link resumed");
            self.shared.handler.resumed(peer);
        }
    }

    fn down(&mut self, peer: PeerId) {
        self.up.retain(|_, up| {
            up.name.peer() != peer || {
                up.close();
                tracing::info!(peer = %up.name, "link down");
                false
            }
        });
        self.shared.handler.down(peer);
    }
}
