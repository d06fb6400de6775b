//! What the events of the cluster mean for unread counts.

use std::time::Duration;

use protocol::{RoomId, Seq, UserId};
use tokio::{sync::oneshot, time::timeout};

use super::{UnreadHandle, UnreadMessage};
use crate::{
    peers::PeerId,
    remote::wire::{Announcements, RawId, WireCounts},
};

impl UnreadHandle {
    pub(crate) fn link_up(&self, peer: PeerId) {
        self.losses.link_up(peer);
    }

    pub(crate) fn link_lost(&self, peer: PeerId) {
        self.losses.link_lost(peer);
        self.sources.owners.calls.link_lost(peer);
        self.overview_calls.calls.link_lost(peer);
    }

    /// Returns whether the node may have left something unannounced.
    pub(crate) fn peer_gone(&self, peer: PeerId) -> bool {
        self.outdate_if(self.losses.peer_gone(peer))
    }

    pub(crate) fn placement_changed(&self) {
        self.summaries().placement_changed();
        self.outdate_if(self.losses.placement_changed());
    }

    /// Rooms of this node end without the outcome of their appends, so nobody announces these.
    pub(crate) fn rooms_abandoned(&self) {
        self.losses.tell(Announcements::Incomplete);
        self.outdate();
    }

    pub(crate) fn announcements_received(&self, peer: PeerId, announcements: Announcements) {
        self.outdate_if(self.losses.told(peer, announcements));
    }

    /// Announces the heads that wait for the next tick. Returns whether it did in time.
    pub(crate) async fn flush(&self, deadline: Duration) -> bool {
        let (done, is_done) = oneshot::channel();
        self.tell(UnreadMessage::Flush(done));
        matches!(timeout(deadline, is_done).await, Ok(Ok(())))
    }

    /// This node stops, and has announced everything.
    pub(crate) fn announce_end(&self) {
        self.losses.tell(Announcements::Ended);
    }

    pub(crate) fn counts_requested(
        &self,
        peer: PeerId,
        call: u64,
        user: UserId,
        marks: Vec<(RawId<RoomId>, Seq)>,
    ) {
        self.sources.owners.answer(peer, call, user, marks);
    }

    pub(crate) fn counts_received(&self, peer: PeerId, call: u64, rooms: Vec<WireCounts>) {
        self.sources.owners.calls.complete(peer, call, rooms);
    }

    pub(crate) fn overviews_requested(&self, peer: PeerId, call: u64, rooms: Vec<RawId<RoomId>>) {
        self.overview_calls.answer(peer, call, rooms);
    }

    pub(crate) fn overviews_received(&self, peer: PeerId, call: u64, answer: &[u8]) {
        self.overview_calls.calls.complete(peer, call, answer.to_vec());
    }

    fn outdate_if(&self, may_be_lost: bool) -> bool {
        if may_be_lost {
            self.outdate();
        }
        may_be_lost
    }
}
