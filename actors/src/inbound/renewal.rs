//! Keeps this node subscribed to rooms on other nodes, and other nodes to its rooms.
//!
//! Every subscription is renewed periodically. One that is known to be lost does not wait for that:
//!
//! | what happened | who repairs it |
//! |---|---|
//! | placement changed, or a link is up | the subscriber subscribes at once, and the owner resumes the leases that it has |
//! | the request was not sent, or the node does not own the room (yet); its owner ended, here or there | the subscriber tries again |
//! | the link or the room's mailbox was full | the owner tries again |

use std::collections::BTreeMap;

use protocol::{RoomId, Seq};
use tokio::time::Instant;

use super::Inbound;
use crate::{
    peers::PeerId,
    remote::{
        Location,
        wire::{PeerMessage, RawId},
    },
    room::RoomMessage,
    rooms::OPEN_BYTES,
};

/// Rooms in one message: some 40 KB.
const MAX_SUBSCRIPTIONS: usize = 2_000;

impl Inbound {
    /// Renews the subscriptions to the rooms of these owners.
    pub(super) fn renew_subscriptions(&self, which: impl Fn(PeerId) -> bool) {
        self.subscribe_to(self.rooms.context.audiences.heads(), which);
    }

    /// The subscription to a room may be lost.
    pub(super) fn subscribe_again(&self, room: RoomId) {
        if self.rooms.context.has_audience(room) {
            self.remote().lost_subscriptions.add(room);
        }
    }

    /// Tries again what is known to have failed.
    pub(super) fn repair_subscriptions(&self, now: Instant) {
        let (remote, audiences) = (self.remote(), &self.rooms.context.audiences);
        let lost = remote.lost_subscriptions.take_due(now);
        self.subscribe_to(lost.into_iter().filter_map(|room| audiences.head(room)), |_| true);
        for (room, peer) in remote.interrupted_streams.take_due(now) {
            if remote.subscriptions.subscribers(room).contains(&peer) {
                self.resume_stream(room, peer);
            }
        }
    }

    /// Has a room send its stream to a node that has a lease, if it doesn't already.
    pub(super) fn resume_stream(&self, room: RoomId, peer: PeerId) {
        self.cast_to_room(room, RoomMessage::Resume(peer));
    }

    /// Claims the rooms that this node has received from others, and that are placed here now. Their last owner may have
    /// committed entries that never arrived, or may still do so.
    pub(super) fn claim_received_rooms(&self) {
        let received = &self.remote().received_rooms;
        let rooms: Vec<RoomId> = received.iter().map(|room| *room).collect();
        for room in rooms.into_iter().filter(|room| self.remote().room_location(*room) == Location::Local) {
            received.remove(&room);
            if self.rooms.context.has_audience(room) {
                // If it is refused, the room has an actor with other requests, which claims it.
                let _ = self.rooms.cast(room, OPEN_BYTES, |_| RoomMessage::Claim);
            }
        }
    }

    fn subscribe_to(
        &self,
        heads: impl IntoIterator<Item = (RoomId, Seq, u64)>,
        which: impl Fn(PeerId) -> bool,
    ) {
        let remote = self.remote();
        let mut by_owner: BTreeMap<PeerId, Vec<_>> = BTreeMap::new();
        for (room, head, epoch) in heads {
            if let Location::Remote(owner) = self.rooms.locate(room)
                && which(owner)
            {
                by_owner.entry(owner).or_default().push((RawId(room), head, epoch));
            }
        }
        for (owner, rooms) in by_owner {
            for rooms in rooms.chunks(MAX_SUBSCRIPTIONS) {
                if remote.send(owner, &PeerMessage::Subscribe { rooms: rooms.to_vec() }).is_err() {
                    rooms.iter().for_each(|(room, ..)| remote.lost_subscriptions.add(room.0));
                }
            }
        }
    }
}
