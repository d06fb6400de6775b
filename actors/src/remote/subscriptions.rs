//! Which nodes receive the streams of this node's rooms. A subscription is a lease: without renewal it ends.

use std::time::Duration;

use dashmap::{DashMap, mapref::entry::Entry};
use protocol::RoomId;
use tokio::time::Instant;

use crate::peers::PeerId;

/// How often a node renews its subscriptions.
pub(crate) const RENEW_EVERY: Duration = Duration::from_secs(5);
/// How long a subscription lasts without renewal: two renewals may be lost.
const LEASE: Duration = Duration::from_secs(18);

/// Subscribed nodes by room. Holds rooms that have listeners on other nodes.
#[derive(Default)]
pub(crate) struct Subscriptions(DashMap<RoomId, Vec<Lease>>);

#[derive(Debug, Clone, Copy)]
struct Lease {
    peer: PeerId,
    until: Instant,
}

impl Subscriptions {
    /// Subscribes a node to a room, or renews its lease.
    pub(crate) fn subscribe(&self, room: RoomId, peer: PeerId, now: Instant) {
        let until = now + LEASE;
        let mut leases = self.0.entry(room).or_default();
        match leases.iter_mut().find(|lease| lease.peer == peer) {
            Some(lease) => lease.until = until,
            None => leases.push(Lease { peer, until }),
        }
    }

    /// Ends a node's subscription to a room.
    pub(crate) fn unsubscribe(&self, room: RoomId, peer: PeerId) {
        if let Entry::Occupied(mut leases) = self.0.entry(room) {
            leases.get_mut().retain(|lease| lease.peer != peer);
            if leases.get().is_empty() {
                leases.remove();
            }
        }
    }

    /// The nodes that are subscribed to a room.
    pub(crate) fn subscribers(&self, room: RoomId) -> Vec<PeerId> {
        let leases = self.0.get(&room);
        leases.map(|all| all.iter().map(|lease| lease.peer).collect()).unwrap_or_default()
    }

    /// The rooms that a node is subscribed to.
    pub(crate) fn rooms_of(&self, peer: PeerId) -> Vec<RoomId> {
        let rooms = self.0.iter().filter(|leases| leases.iter().any(|lease| lease.peer == peer));
        rooms.map(|leases| *leases.key()).collect()
    }

    /// Removes a node that is gone.
    pub(crate) fn remove(&self, peer: PeerId) {
        self.remove_where(|lease| lease.peer == peer);
    }

    /// Removes leases that have run out; returns them.
    pub(crate) fn expire(&self, now: Instant) -> Vec<(RoomId, PeerId)> {
        self.remove_where(|lease| lease.until <= now)
    }

    fn remove_where(&self, is_out: impl Fn(&Lease) -> bool) -> Vec<(RoomId, PeerId)> {
        let mut out = Vec::new();
        self.0.retain(|room, leases| {
            let gone = leases.iter().filter(|lease| is_out(lease));
            out.extend(gone.map(|lease| (*room, lease.peer)));
            leases.retain(|lease| !is_out(lease));
            !leases.is_empty()
        });
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);

    #[test]
    fn a_lease_ends_unless_it_is_renewed() {
        let (subscriptions, now) = (Subscriptions::default(), Instant::now());
        let (one, two) = (PeerId::of("one", 1), PeerId::of("two", 1));
        subscriptions.subscribe(ROOM, one, now);
        subscriptions.subscribe(ROOM, two, now);
        subscriptions.subscribe(ROOM, one, now + RENEW_EVERY);
        assert_eq!(subscriptions.expire(now + LEASE), [(ROOM, two)]);
        assert_eq!(subscriptions.subscribers(ROOM), [one]);
        assert_eq!(subscriptions.expire(now + RENEW_EVERY + LEASE), [(ROOM, one)]);
        assert!(subscriptions.subscribers(ROOM).is_empty());
    }

    #[test]
    fn a_removed_peer_has_no_subscriptions() {
        let (subscriptions, now) = (Subscriptions::default(), Instant::now());
        let (one, two) = (PeerId::of("one", 1), PeerId::of("two", 1));
        subscriptions.subscribe(ROOM, one, now);
        subscriptions.subscribe(ROOM, two, now);
        assert_eq!(subscriptions.rooms_of(one), [ROOM]);
        subscriptions.remove(one);
        subscriptions.unsubscribe(ROOM, two);
        assert!(subscriptions.subscribers(ROOM).is_empty());
    }
}
