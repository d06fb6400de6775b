//! What the events of the cluster mean for unread counts.

use std::time::Duration;

use tokio::{sync::oneshot, time::timeout};

use super::{UnreadHandle, UnreadMessage};
use crate::{
    peers::PeerId,
    remote::{
        losses::Loss,
        wire::{Announcements, PeerMessage},
    },
};

impl UnreadHandle {
    pub(crate) fn link_lost(&self, peer: PeerId) {
        self.sources.owners.calls.link_lost(peer);
    }

    pub(crate) fn placement_changed(&self) {
        self.summaries().placement_changed();
        self.tell(UnreadMessage::PlacementChanged);
    }

    /// This node may have missed anything that happened on others.
    pub(crate) fn outdate(&self) {
        self.summaries().outdate(Loss::Any);
        self.sources.owners.remote.losses.assume_any();
    }

    /// Rooms of this node end without the outcome of their appends, so nobody announces these.
    pub(crate) fn rooms_abandoned(&self) {
        self.sources.owners.remote.announce(&PeerMessage::Announcements(Announcements::Incomplete));
        self.outdate();
    }

    /// Announces the updates that wait for the next tick. Returns whether it did in time.
    pub(crate) async fn flush(&self, deadline: Duration) -> bool {
        let (done, is_done) = oneshot::channel();
        self.tell(UnreadMessage::Flush(done));
        matches!(timeout(deadline, is_done).await, Ok(Ok(())))
    }

    /// This node stops, and has announced everything.
    pub(crate) fn announce_end(&self) {
        self.sources.owners.remote.end_announcements();
    }
}
