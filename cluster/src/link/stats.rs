//! Statistics of the links, for metrics and the REST interface.

use std::{sync::atomic::Ordering, time::Duration};

use super::{peer::Peer, state::LinkPhase};

/// Statistics of one peer. Counters cover all sessions with its current generation; bytes cover the current connection
/// only.
#[derive(Debug, Clone)]
pub struct LinkStats {
    /// The peer's node name in text form.
    pub name: String,
    /// Phase of the link.
    pub phase: LinkPhase,
    /// The link passes through a third node, because there is no direct connection.
    pub relayed: bool,
    /// Bytes read from the connection, without TLS overhead.
    pub bytes_in: u64,
    /// Bytes written to the connection, without TLS overhead.
    pub bytes_out: u64,
    /// Messages received from the peer and handled here.
    pub messages_in: u64,
    /// Messages queued for the peer.
    pub messages_out: u64,
    /// Bytes in the send queue.
    pub queued: usize,
    /// Bytes sent that the peer has not acknowledged.
    pub in_flight: u64,
    /// Best-effort messages that were refused or evicted from the queue.
    pub dropped: u64,
    /// Required messages that were refused.
    pub refused: u64,
    /// How often the link was established.
    pub sessions: u64,
    /// Round-trip time of a heartbeat, without the time that it waited at the peer.
    pub rtt: Option<Duration>,
}

/// Statistics of all live peers, and totals that belong to no single peer.
#[derive(Debug, Clone, Default)]
pub struct LinksStats {
    /// Sorted by name.
    pub peers: Vec<LinkStats>,
    /// Received frames that could not be decoded.
    pub unreadable: u64,
    /// Received frames of sessions that had ended.
    pub stale: u64,
    /// Received hellos in a version that this build does not support.
    pub other_version: u64,
    /// Accepted connections whose TLS handshake failed.
    pub handshakes_failed: u64,
    /// Dials that failed.
    pub dials_failed: u64,
    /// Connections that this node closed.
    pub closed: u64,
    /// Messages refused because they were too long.
    pub oversized: u64,
}

pub(super) fn of(peer: &Peer) -> LinkStats {
    let (gauges, counters, status) = (peer.gauges(), &peer.counters, peer.status());
    LinkStats {
        name: peer.name.to_string(),
        phase: status.phase,
        relayed: status.relayed,
        bytes_in: counters.bytes_in.load(Ordering::Relaxed),
        bytes_out: counters.bytes_out.load(Ordering::Relaxed),
        messages_in: counters.messages_in.load(Ordering::Relaxed),
        messages_out: counters.messages_out.load(Ordering::Relaxed),
        queued: gauges.queued,
        in_flight: gauges.in_flight,
        dropped: counters.dropped.load(Ordering::Relaxed),
        refused: counters.refused.load(Ordering::Relaxed),
        sessions: counters.sessions.load(Ordering::Relaxed),
        rtt: gauges.rtt,
    }
}
