//! Rooms and users on other nodes.
//!
//! In reading order:
//!
//! * [`wire`]: the messages between nodes;
//! * [`announcements`]: what a node tells others once, and [`losses`]: whether some of that is missing;
//! * [`forwarder`]: sends and open requests of local sessions to rooms on other nodes, until they are answered;
//! * [`rpc`]: requests to other nodes that a caller waits for;
//! * [`subscriptions`]: which nodes receive which rooms of this node; [`retries`]: those that are to be repaired;
//! * [`silence`]: nodes that don't respond, and who serves their rooms meanwhile;
//! * [`receipts`]: how long entries take to reach other nodes;
//! * [`servers`]: what servers tell each other for their administrators; [`feeds`]: for backends;
//! * [`proxy`]: a session of another node, as rooms and users of this node hold it.
//!
//! ```text
//!   session ─▶ Rooms ─┬─ owned here ───▶ room ─▶ audience ─▶ outbox
//!                     └─ owned elsewhere ─▶ forwarder ─▶ link ┈┈▶ inbound ─▶ room
//!              outbox ◀─ audience ◀─ inbound ◀┈┈ link ◀───────────────────────┘   once per subscribed node
//! ```
//!
//! The link delivers a message at most once, and loses what is on it when it breaks. So everything is repeated: sends
//! by the session that waits for an answer, open requests by the forwarder, subscriptions and registrations as
//! leases, announcements on request. Sequence numbers reveal a gap in a room's stream.

mod announcements;
pub(crate) mod feeds;
pub(crate) mod forwarder;
pub(crate) mod losses;
pub(crate) mod proxy;
pub(crate) mod receipts;
mod relayed;
mod retries;
pub(crate) mod rpc;
pub(crate) mod servers;
mod silence;
pub(crate) mod subscriptions;
pub(crate) mod wire;

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use dashmap::DashSet;
use protocol::{RoomId, Seq, UserId};
use telemetry::TraceContext;

use self::{
    announcements::Outgoing,
    feeds::FeedExchange,
    forwarder::Forwarder,
    losses::Losses,
    receipts::ReceiptSampler,
    relayed::Relayed,
    retries::Retries,
    rpc::PendingCalls,
    servers::ServerExchange,
    silence::Silence,
    subscriptions::Subscriptions,
    wire::{PeerMessage, RawId},
};
use crate::{
    local_sessions::LocalSessions,
    peers::{LinkUnavailable, PeerId, Peers, Priority},
};

/// Where a room or user lives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Location {
    /// On this node.
    Local,
    /// On another node.
    Remote(PeerId),
    /// This node can't know now.
    Unknown,
}

/// What the actors of this node know of the others, and their way to them. A single node has no peers.
pub(crate) struct RemoteNodes {
    peers: Option<Arc<dyn Peers>>,
    pub(crate) sessions: LocalSessions,
    pub(crate) forwarder: Forwarder,
    pub(crate) calls: PendingCalls,
    pub(crate) subscriptions: Subscriptions,
    /// Rooms of this node that have stopped sending to a node with a lease.
    pub(crate) interrupted_streams: Retries<(RoomId, PeerId)>,
    /// Rooms that this node may have to subscribe to again.
    pub(crate) lost_subscriptions: Retries<RoomId>,
    /// Rooms of this node that another node may have written to, each with an entry that its audience here has to reach, or 0.
    pub(crate) outdated_streams: Retries<(RoomId, Seq)>,
    /// Rooms whose audience here gets its stream from another node.
    pub(crate) received_rooms: DashSet<RoomId>,
    pub(crate) receipt_sampler: ReceiptSampler,
    pub(crate) servers: ServerExchange,
    pub(crate) feeds: FeedExchange,
    pub(crate) losses: Losses,
    pub(crate) silence: Silence,
    outgoing: Mutex<Outgoing>,
    relayed: Relayed,
}

impl RemoteNodes {
    pub(crate) fn new(peers: Option<Arc<dyn Peers>>, sessions: LocalSessions) -> Arc<Self> {
        Arc::new(Self {
            peers,
            sessions,
            forwarder: Forwarder::default(),
            calls: PendingCalls::default(),
            subscriptions: Subscriptions::default(),
            interrupted_streams: Retries::default(),
            lost_subscriptions: Retries::default(),
            outdated_streams: Retries::default(),
            received_rooms: DashSet::new(),
            receipt_sampler: ReceiptSampler::default(),
            servers: ServerExchange::default(),
            feeds: FeedExchange::default(),
            losses: Losses::default(),
            relayed: Relayed::default(),
            silence: Silence::default(),
            outgoing: Mutex::default(),
        })
    }

    /// The cluster, unless this is a single node.
    pub(crate) fn peers(&self) -> Option<&Arc<dyn Peers>> {
        self.peers.as_ref()
    }

    /// Where a room is placed. A room that this node still owns stays until it was handed over.
    pub(crate) fn room_location(&self, room: RoomId) -> Location {
        self.locate(|peers| {
            let home = peers.home(room.as_u128())?;
            Some(
                peers.substitute(room.as_u128()).filter(|_| !self.silence.is_ephemeral(room)).unwrap_or(home),
            )
        })
    }

    /// The node on which a room is placed, if it is another one.
    pub(crate) fn next_owner(&self, room: RoomId) -> Option<PeerId> {
        match self.room_location(room) {
            Location::Remote(peer) => Some(peer),
            Location::Local | Location::Unknown => None,
        }
    }

    /// Asks the node on which the room was placed before to hand it over. Returns whether an answer may come.
    pub(crate) fn request_handover(&self, room: RoomId) -> bool {
        let Some(peers) = &self.peers else { return false };
        peers
            .last_home(room.as_u128())
            .filter(|last| *last != peers.me())
            .is_some_and(|last| self.send(last, &PeerMessage::RequestHandOver { room: RawId(room) }).is_ok())
    }

    /// Where a user's home is: the node that knows all their sessions.
    pub(crate) fn home_location(&self, user: UserId) -> Location {
        self.locate(|peers| peers.home(user.as_u128()))
    }

    fn locate(&self, node: impl FnOnce(&dyn Peers) -> Option<PeerId>) -> Location {
        let Some(peers) = &self.peers else { return Location::Local };
        match node(&**peers) {
            Some(peer) if peer == peers.me() => Location::Local,
            Some(peer) => Location::Remote(peer),
            None => Location::Unknown,
        }
    }

    /// The other nodes that can be reached now.
    pub(crate) fn others(&self) -> Arc<[PeerId]> {
        self.peers.as_ref().map(|peers| peers.others()).unwrap_or_default()
    }

    /// Whether a node has announced at least this [`KNOWN_MESSAGES`](crate::peers::KNOWN_MESSAGES).
    pub(crate) fn knows(&self, peer: PeerId, messages: u32) -> bool {
        self.peers.as_ref().is_some_and(|peers| peers.known_messages(peer) >= messages)
    }

    /// Sends a message that the peer needs.
    pub(crate) fn send(&self, peer: PeerId, message: &PeerMessage<'_>) -> Result<(), LinkUnavailable> {
        self.send_bytes(peer, Priority::Required, message.encode().into(), TraceContext::NONE)
    }

    /// Sends a message that may be dropped.
    pub(crate) fn send_best_effort(&self, peer: PeerId, message: &PeerMessage<'_>) {
        // A later message or a lease makes up for it.
        let _ = self.send_bytes(peer, Priority::BestEffort, message.encode().into(), TraceContext::NONE);
    }

    /// Sends a message to all other nodes that is not repeated if a link loses it.
    pub(crate) fn broadcast(&self, worth: Priority, message: &PeerMessage<'_>) {
        let Some(peers) = &self.peers else { return };
        let others = peers.others();
        if others.is_empty() {
            return;
        }
        let bytes = Bytes::from(message.encode());
        for peer in others.iter() {
            // A node that is not reached reads the store when it is back.
            let _ = peers.send(*peer, worth, bytes.clone(), TraceContext::NONE);
        }
    }

    pub(crate) fn send_bytes(
        &self,
        peer: PeerId,
        worth: Priority,
        bytes: Bytes,
        trace: TraceContext,
    ) -> Result<(), LinkUnavailable> {
        self.peers.as_ref().ok_or(LinkUnavailable)?.send(peer, worth, bytes, trace)
    }
}
