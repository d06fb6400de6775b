//! Heads on their way between nodes. Only this file knows the two messages that carry a [`HeadUpdate`]: `CountedHeads` has the
//! totals and mentions, and `Deletions`, which precedes it, has the deleted messages too.

use protocol::{RoomId, Seq};
use store::log::MessageCounts;

use super::{UnreadHandle, UnreadMessage};
use crate::{
    peers::Priority,
    remote::{
        RemoteNodes,
        wire::{PeerMessage, RawId, WireHead},
    },
    room_counts::{Deletions, HeadUpdate, RoomCounts},
};

/// Rooms in one message to another node: some 80 KB.
const MAX_HEADS: usize = 2_000;

/// Sends the heads of changed rooms to all nodes: some 30 bytes for each room, node and second. Subscriptions for
/// every member of every room would take memory on all nodes.
pub(super) fn broadcast_heads(remote: &RemoteNodes, updates: impl Iterator<Item = (RoomId, HeadUpdate)>) {
    let mut all = Vec::new();
    for (room, update) in updates {
        let head = WireHead::new(room, &update);
        if !update.deletions.is_empty() {
            // Required: no later head repeats them.
            let Deletions { messages, is_incomplete } = update.deletions;
            let message = PeerMessage::Deletions { head: head.clone(), messages, is_incomplete };
            remote.broadcast(Priority::Required, &message);
        }
        all.push(head);
    }
    for heads in all.chunks(MAX_HEADS) {
        remote.broadcast(Priority::BestEffort, &PeerMessage::CountedHeads { heads: heads.to_vec() });
    }
}

impl UnreadHandle {
    pub(crate) fn heads_received(&self, heads: Vec<WireHead>) {
        let updates = heads.into_iter().map(|head| head.into_update(Deletions::default()));
        self.updates_received(updates.collect());
    }

    pub(crate) fn deletions_received(&self, head: WireHead, messages: Vec<(Seq, bool)>, is_incomplete: bool) {
        self.updates_received(vec![head.into_update(Deletions { messages, is_incomplete })]);
    }

    fn updates_received(&self, updates: Vec<(RoomId, HeadUpdate)>) {
        self.summaries().grown_elsewhere(updates.iter().map(|(room, update)| (*room, update.head.seq)));
        self.tell(UnreadMessage::RemoteHeads(updates));
    }
}

impl WireHead {
    pub(crate) fn new(room: RoomId, update: &HeadUpdate) -> Self {
        let MessageCounts { messages, room_mentions } = update.head.totals.unwrap_or_default();
        let mentioned = update.mentioned.iter().map(|(user, seq)| (RawId(*user), *seq)).collect();
        Self { room: RawId(room), seq: update.head.seq, messages, room_mentions, mentioned }
    }

    fn into_update(self, deletions: Deletions) -> (RoomId, HeadUpdate) {
        let Self { room, seq, messages, room_mentions, mentioned } = self;
        let head = RoomCounts::new(seq, MessageCounts { messages, room_mentions });
        let mentioned = mentioned.into_iter().map(|(user, seq)| (user.0, seq)).collect();
        (room.0, HeadUpdate { head, mentioned, deletions })
    }
}
