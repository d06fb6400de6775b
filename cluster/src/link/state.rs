//! The state machine of all links: which nodes to dial, and what phase each link is in. Performs no I/O; the time and
//! random numbers are arguments.
//!
//! ```text
//!          Dial           authenticated              both hellos         silence
//!   Down ───────► Dialing ─────────────► Authenticated ─────────► Up ◄───────────► suspended
//!    ▲               │                         │                  │
//!    └─ disconnected ┴──────── Closing ◄───────┴─ closed locally ─┘
//! ```
//!
//! Of two nodes, the one with the smaller id dials. Each side chooses a random session number and sends it to the other
//! in a hello. The link is up once the peer has replied with the local session number. Frames of earlier sessions carry
//! other numbers, and are dropped.
//!
//! A link is suspended when either end has received nothing for [`LinkTimeouts::suspend`]. It resumes when the peer
//! acknowledges a heartbeat that was sent after the suspension.
//!
//! If there is no direct connection, the dialler connects through a third node that both can reach ([`Relay`]). It tries
//! this after a suspended link has ended, after a single timeout, or after several refused dials in a row. From then on,
//! direct and relayed attempts alternate. While a link is relayed, the direct connection is probed regularly, and
//! replaces the relayed one as soon as it works again.

mod event;
mod peer_link;

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use actors::PeerId;

pub(crate) use self::event::{CloseReason, ConnectionId, LinkAction, LinkInput, Relay};
use self::peer_link::{LastReceived, PeerLink, Phase, retry_delay};
use super::timeouts::LinkTimeouts;
use crate::NodeName;

/// How long a connection stays open after a hello in another version, so that the local hello reaches the peer, too.
const HELLO_DELIVERY: Duration = Duration::from_millis(200);

/// Phase of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkPhase {
    /// There is no connection.
    Down,
    /// This node is opening a connection.
    Dialing,
    /// The peer is authenticated, and the hellos are being exchanged.
    Authenticated,
    /// Messages can be sent.
    Ready,
    /// The peer is silent. Messages are refused until it responds.
    Suspended,
    /// This node is closing the connection.
    Closing,
}

impl LinkPhase {
    /// The phase as shown in commands and the REST interface.
    pub fn word(self) -> &'static str {
        match self {
            Self::Down => "down",
            Self::Dialing => "dialing",
            Self::Authenticated => "authenticated",
            Self::Ready => "ready",
            Self::Suspended => "suspended",
            Self::Closing => "closing",
        }
    }
}

/// Status of a link.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LinkStatus {
    pub(crate) phase: LinkPhase,
    /// The link passes through a third node.
    pub(crate) relayed: bool,
    /// This node has received nothing for [`LinkTimeouts::suspend`]. The peer is told so in heartbeats.
    pub(crate) receives_nothing: bool,
}

impl LinkStatus {
    /// Status of a peer without a link.
    pub(crate) const NONE: Self = Self { phase: LinkPhase::Down, relayed: false, receives_nothing: false };
}

/// The state of all links of a node.
pub(crate) struct LinkTable {
    me: NodeName,
    timeouts: LinkTimeouts,
    links: BTreeMap<PeerId, PeerLink>,
    /// Accepted connections that have not authenticated yet, and their deadlines.
    unauthenticated: BTreeMap<ConnectionId, Duration>,
    next_connection: ConnectionId,
    stopping: bool,
}

type Outputs = Vec<LinkAction>;

impl LinkTable {
    pub(crate) fn new(me: NodeName, timeouts: LinkTimeouts) -> Self {
        let (links, unauthenticated) = (BTreeMap::new(), BTreeMap::new());
        Self { me, timeouts, links, unauthenticated, next_connection: 0, stopping: false }
    }

    /// Handles an event and returns the resulting actions. `now` is the time since a fixed point, `random` a new random
    /// number for each call.
    pub(crate) fn handle(&mut self, now: Duration, random: u64, input: LinkInput) -> Outputs {
        let mut out = Vec::new();
        match input {
            LinkInput::Live(live) => self.live(now, live, &mut out),
            LinkInput::DialFailed { connection, unreachable } => {
                self.disconnected(now, random, connection, unreachable, &mut out)
            }
            LinkInput::Disconnected { connection } => {
                self.disconnected(now, random, connection, false, &mut out)
            }
            LinkInput::Opened { connection, inbound } => self.opened(now, connection, inbound, &mut out),
            LinkInput::Authenticated { connection, name, certificate_matches, relayed } => {
                self.authenticated(now, random, connection, (&name, certificate_matches, relayed), &mut out);
            }
            LinkInput::Ready { connection } => self.ready(now, connection, &mut out),
            LinkInput::HelloReceived { peer, remote_session, local_session } => {
                self.hello_received(now, peer, (remote_session, local_session), &mut out)
            }
            LinkInput::OtherVersion { peer } => self.other_version(now, peer),
            LinkInput::BytesReceived { connection } => self.bytes_received(now, connection),
            LinkInput::HeartbeatReceived { peer, peer_receives, echo } => {
                self.heartbeat_received(now, peer, (peer_receives, echo), &mut out)
            }
            LinkInput::Reachable { peer } => self.reachable(now, peer, &mut out),
            LinkInput::Tick => self.tick(now, &mut out),
            LinkInput::Stop => self.stop(now, &mut out),
        }
        out
    }

    /// Current status of the link to a peer.
    pub(crate) fn status(&self, now: Duration, peer: PeerId) -> LinkStatus {
        let Some(link) = self.links.get(&peer) else { return LinkStatus::NONE };
        let phase = match link.phase {
            Phase::Down => LinkPhase::Down,
            Phase::Dialing { .. } => LinkPhase::Dialing,
            Phase::Authenticated { .. } => LinkPhase::Authenticated,
            Phase::Up { suspended: None, .. } => LinkPhase::Ready,
            Phase::Up { suspended: Some(_), .. } => LinkPhase::Suspended,
            Phase::Closing { .. } => LinkPhase::Closing,
        };
        let (is_up, receives_nothing) = match link.phase {
            Phase::Up { last_received, .. } => (true, now >= last_received.local + self.timeouts.suspend),
            _ => (false, false),
        };
        LinkStatus { phase, relayed: link.relayed && is_up, receives_nothing }
    }

    fn live(&mut self, now: Duration, live: Vec<(NodeName, SocketAddr)>, out: &mut Outputs) {
        let mut wanted: BTreeMap<PeerId, (NodeName, SocketAddr)> = live
            .into_iter()
            .filter(|(name, _)| name.id() != self.me.id() && !self.stopping)
            .map(|(name, address)| (name.peer(), (name, address)))
            .collect();
        let removed: Vec<PeerId> =
            self.links.keys().filter(|peer| !wanted.contains_key(peer)).copied().collect();
        for peer in removed {
            self.close(now, peer, CloseReason::NotLive, out);
            self.links.remove(&peer);
        }
        for (peer, link) in &mut self.links {
            if let Some((_, address)) = wanted.remove(peer) {
                link.address = address;
            }
        }
        for (peer, (name, address)) in wanted {
            let link = PeerLink {
                name,
                address,
                phase: Phase::Down,
                failures: 0,
                dial_at: now,
                relayed: false,
                probe_at: now,
                pending_hello: None,
                version_close_at: None,
            };
            self.links.insert(peer, link);
        }
        self.dial(now, out);
    }

    fn dial(&mut self, now: Duration, out: &mut Outputs) {
        let (me, deadline) = (self.me.clone(), now + 4 * self.timeouts.connect + self.timeouts.authenticate);
        let is_due = |link: &PeerLink| {
            matches!(link.phase, Phase::Down) && now >= link.dial_at && me.id() < link.name.id()
        };
        if !self.links.values().any(is_due) {
            return;
        }
        let relays = self.available_relays();
        for link in self.links.values_mut().filter(|link| is_due(link)) {
            self.next_connection += 2;
            let connection = self.next_connection;
            link.phase = Phase::Dialing { connection, deadline };
            let (name, address, via) = (link.name.clone(), link.address, link.choose_relay(&relays));
            out.push(LinkAction::Dial { connection, name, address, via });
        }
    }

    /// Probes the direct connection to peers with relayed links.
    fn probe(&mut self, now: Duration, out: &mut Outputs) {
        for link in self.links.values_mut() {
            let is_due = matches!(link.phase, Phase::Up { .. }) && now >= link.probe_at;
            if link.relayed && is_due && self.me.id() < link.name.id() {
                link.probe_at = now + self.timeouts.probe;
                out.push(LinkAction::Probe { name: link.name.clone(), address: link.address });
            }
        }
    }

    /// Peers with a direct, responsive link. They can relay connections.
    fn available_relays(&self) -> Vec<Relay> {
        let can_relay =
            |link: &&PeerLink| !link.relayed && matches!(link.phase, Phase::Up { suspended: None, .. });
        self.links.values().filter(can_relay).map(|link| (link.name.clone(), link.address)).collect()
    }

    /// Link address of a node with a direct link, for other nodes that use this one as a relay.
    pub(crate) fn direct_address(&self, id: &str) -> Option<SocketAddr> {
        let (_, address) = self.available_relays().into_iter().find(|(name, _)| name.id() == id)?;
        Some(address)
    }

    fn opened(&mut self, now: Duration, connection: ConnectionId, inbound: bool, out: &mut Outputs) {
        let new_deadline = now + self.timeouts.authenticate;
        if inbound && !self.stopping {
            self.unauthenticated.insert(connection, new_deadline);
            return;
        }
        match self.link_of(connection).map(|(_, link)| &mut link.phase) {
            Some(Phase::Dialing { deadline, .. }) => *deadline = new_deadline,
            Some(_) | None => out.push(LinkAction::Close { connection, why: CloseReason::Unwanted }),
        }
    }

    fn authenticated(
        &mut self,
        now: Duration,
        random: u64,
        connection: ConnectionId,
        (name, certificate_matches, relayed): (&NodeName, bool, bool),
        out: &mut Outputs,
    ) {
        let peer = name.peer();
        let dialled = self.link_of(connection).map(|(dialled, _)| dialled);
        let accepted = self.unauthenticated.remove(&connection).is_some();
        if !certificate_matches || dialled.is_some_and(|dialled| dialled != peer) {
            // This includes dialled connections. Their link stays in `Dialing` until the connection has ended, so that
            // the attempt counts as failed.
            out.push(LinkAction::Close { connection, why: CloseReason::WrongName });
        } else if dialled.is_none() && !accepted {
            out.push(LinkAction::Close { connection, why: CloseReason::Unwanted });
        } else if !self.links.contains_key(&peer) {
            out.push(LinkAction::Close { connection, why: CloseReason::NotLive });
        } else {
            if dialled.is_none() {
                self.close(now, peer, CloseReason::Replaced, out);
            }
            self.start_hello(now, peer, (connection, relayed), random);
        }
    }

    fn start_hello(
        &mut self,
        now: Duration,
        peer: PeerId,
        (connection, relayed): (ConnectionId, bool),
        random: u64,
    ) {
        let deadline = now + self.timeouts.authenticate;
        if let Some(link) = self.links.get_mut(&peer) {
            link.relayed = relayed;
            link.phase =
                Phase::Authenticated { connection, deadline, local_session: random.max(1), hello_sent: None };
        }
    }

    fn ready(&mut self, now: Duration, connection: ConnectionId, out: &mut Outputs) {
        let Some((_, link)) = self.link_of(connection) else { return };
        if let Phase::Authenticated { local_session, hello_sent, .. } = &mut link.phase {
            *hello_sent = Some(now);
            out.push(LinkAction::SendHello {
                connection,
                session: *local_session,
                to: link.pending_hello.take().unwrap_or(0),
            });
        }
    }

    fn hello_received(
        &mut self,
        now: Duration,
        peer: PeerId,
        (remote_session, to): (u64, u64),
        out: &mut Outputs,
    ) {
        let Some(link) = self.links.get_mut(&peer) else { return };
        match link.phase {
            Phase::Authenticated { connection, local_session, hello_sent: Some(_), .. } => {
                out.push(LinkAction::SendHello { connection, session: local_session, to: remote_session });
                if to == local_session {
                    let last_received =
                        LastReceived { local: now, remote: now, remote_receives_nothing: false };
                    link.phase = Phase::Up {
                        connection,
                        local_session,
                        remote_session,
                        last_received,
                        suspended: None,
                    };
                    (link.failures, link.pending_hello, link.probe_at) = (0, None, now + self.timeouts.probe);
                    out.push(LinkAction::Up { peer, connection, local_session, remote_session });
                }
            }
            // The peer has not received the local session number yet.
            Phase::Up { connection, local_session, remote_session: known, .. }
                if known == remote_session && to != local_session =>
            {
                out.push(LinkAction::SendHello { connection, session: local_session, to: remote_session });
            }
            Phase::Up { remote_session: known, .. } if known == remote_session => {}
            // The hello belongs to a session that is not ready here yet, or to one that has ended. The peer's reply
            // will show which: only a current session has the local session number.
            Phase::Down
            | Phase::Dialing { .. }
            | Phase::Authenticated { .. }
            | Phase::Up { .. }
            | Phase::Closing { .. } => link.pending_hello = Some(remote_session),
        }
    }

    fn other_version(&mut self, now: Duration, peer: PeerId) {
        if let Some(link) = self.links.get_mut(&peer) {
            link.version_close_at.get_or_insert(now + HELLO_DELIVERY);
            link.dial_at = now + self.timeouts.version_backoff;
        }
    }

    fn bytes_received(&mut self, now: Duration, connection: ConnectionId) {
        let Some((_, link)) = self.link_of(connection) else { return };
        let Phase::Up { last_received, .. } = &mut link.phase else { return };
        last_received.local = now;
        if !last_received.remote_receives_nothing {
            last_received.remote = now;
        }
    }

    /// Heartbeats that were delayed by a silence arrive after it and describe the past. A suspended link therefore
    /// resumes only when the peer echoes a heartbeat that was sent after the suspension. That proves that both
    /// directions work again.
    fn heartbeat_received(
        &mut self,
        now: Duration,
        peer: PeerId,
        (peer_receives, echo): (bool, Duration),
        out: &mut Outputs,
    ) {
        let Some(link) = self.links.get_mut(&peer) else { return };
        let Phase::Up { last_received, suspended, .. } = &mut link.phase else { return };
        // A peer reports this only after it has received nothing for `suspend`.
        let remote = if peer_receives {
            now
        } else {
            last_received.remote.min(now.saturating_sub(self.timeouts.suspend))
        };
        *last_received = LastReceived { local: now, remote, remote_receives_nothing: !peer_receives };
        if peer_receives && suspended.take_if(|since| echo >= *since).is_some() {
            out.push(LinkAction::Resumed { peer });
        }
    }

    /// Closes a relayed link. The next attempt is direct.
    fn reachable(&mut self, now: Duration, peer: PeerId, out: &mut Outputs) {
        let Some(link) = self.links.get_mut(&peer) else { return };
        if link.relayed && matches!(link.phase, Phase::Up { .. }) {
            self.close(now, peer, CloseReason::DirectRouteFound, out);
            self.links.entry(peer).and_modify(|link| link.relayed = false);
        }
    }

    fn tick(&mut self, now: Duration, out: &mut Outputs) {
        let overdue = self.unauthenticated.extract_if(.., |_, deadline| now >= *deadline);
        out.extend(
            overdue.map(|(connection, _)| LinkAction::Close { connection, why: CloseReason::TimedOut }),
        );
        let mut closing = Vec::new();
        for (&peer, link) in &mut self.links {
            if link.version_close_at.take_if(|at| now >= *at).is_some() {
                closing.push((peer, CloseReason::Version));
            } else if let Some(why) = link.check_timeouts(&self.timeouts, now, peer, out) {
                closing.push((peer, why));
            }
        }
        for (peer, why) in closing {
            self.close(now, peer, why, out);
        }
        self.probe(now, out);
        self.dial(now, out);
    }

    /// Closes the connection to a peer, if there is one. The peer is dialled again after the connection has ended.
    fn close(&mut self, now: Duration, peer: PeerId, why: CloseReason, out: &mut Outputs) {
        let deadline = now + self.timeouts.authenticate;
        let Some(link) = self.links.get_mut(&peer) else { return };
        let was_up = matches!(link.phase, Phase::Up { .. });
        if matches!(link.phase, Phase::Closing { .. }) {
            return;
        }
        let Some(connection) = link.phase.connection() else { return };
        link.choose_route(why == CloseReason::TimedOut);
        link.phase = Phase::Closing { connection, deadline };
        out.push(LinkAction::Close { connection, why });
        if was_up {
            out.push(LinkAction::Down { peer });
        }
    }

    fn disconnected(
        &mut self,
        now: Duration,
        random: u64,
        connection: ConnectionId,
        unreachable: bool,
        out: &mut Outputs,
    ) {
        self.unauthenticated.remove(&connection);
        let timeouts = self.timeouts;
        let Some((peer, link)) = self.link_of(connection) else { return };
        let was_up = matches!(link.phase, Phase::Up { .. });
        link.choose_route(unreachable);
        link.phase = Phase::Down;
        link.dial_at = link.dial_at.max(now + retry_delay(&timeouts, link.failures, random));
        link.failures = link.failures.saturating_add(1);
        if was_up {
            out.push(LinkAction::Down { peer });
        }
    }

    fn stop(&mut self, now: Duration, out: &mut Outputs) {
        self.stopping = true;
        let peers: Vec<PeerId> = self.links.keys().copied().collect();
        for peer in peers {
            self.close(now, peer, CloseReason::Stopping, out);
        }
        self.links.clear();
        let unauthenticated = std::mem::take(&mut self.unauthenticated);
        let close = |(connection, _)| LinkAction::Close { connection, why: CloseReason::Stopping };
        out.extend(unauthenticated.into_iter().map(close));
    }

    fn link_of(&mut self, connection: ConnectionId) -> Option<(PeerId, &mut PeerLink)> {
        let of = |link: &PeerLink| link.phase.connection() == Some(connection);
        self.links.iter_mut().find(|(_, link)| of(link)).map(|(peer, link)| (*peer, link))
    }
}

#[cfg(test)]
mod tests;
