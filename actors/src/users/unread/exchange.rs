//! Heads on their way between nodes. Only this file knows the messages that carry a [`HeadUpdate`]: `CountedHeads` has the
//! totals and mentions, and `Deletions`, which precedes it, has the deleted messages too. `HeadsWithEntries` takes the place of
//! `CountedHeads` for a node that follows some of the rooms.

use std::collections::HashMap;

use bytes::Bytes;
use protocol::{RoomId, Seq};
use store::traits::log::MessageCounts;
use telemetry::TraceContext;

use super::{UnreadHandle, UnreadMessage, followers::Followers};
use crate::{
    peers::Priority,
    recent::size,
    remote::{
        RemoteNodes,
        wire::{self, PeerMessage, RawId, WireEntry, WireHead},
    },
    room_counts::{Deletions, HeadUpdate, RoomCounts},
};

/// Rooms in one message to another node: some 80 KB.
const MAX_HEADS: usize = 2_000;
/// Bytes of entries in such a message. The node asks for further ones.
const MAX_ENTRY_BYTES: usize = 128 * 1024;

/// Sends the heads of changed rooms to all nodes: some 30 bytes for each room, node and second. Subscriptions for
/// every member of every room would take memory on all nodes.
pub(super) fn broadcast_heads(
    remote: &RemoteNodes,
    followers: &Followers,
    updates: impl Iterator<Item = (RoomId, HeadUpdate)>,
) {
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
        send_heads(remote, followers, heads);
    }
}

fn send_heads(remote: &RemoteNodes, followers: &Followers, heads: &[WireHead]) {
    remote.note_announcement();
    let followed: Vec<_> = heads.iter().map(|head| (head.room, followers.take(head.room.0))).collect();
    let plain = Bytes::from(PeerMessage::CountedHeads { heads: heads.to_vec() }.encode());
    for peer in remote.others().iter() {
        let mut space = MAX_ENTRY_BYTES;
        let own = followed.iter().filter(|(_, (entries, peers))| !entries.is_empty() && peers.contains(peer));
        let fitting = own.filter_map(|(room, (entries, _))| {
            space =
                space.checked_sub(entries.iter().map(|entry| size_of::<WireEntry>() + size(entry)).sum())?;
            Some((*room, entries.iter().map(WireEntry::new).collect()))
        });
        let entries: Vec<_> = fitting.collect();
        let bytes = match entries.is_empty() {
            true => plain.clone(),
            false => PeerMessage::HeadsWithEntries { heads: heads.to_vec(), entries }.encode().into(),
        };
        // A node that is not reached reads the store when it is back.
        let _ = remote.send_bytes(*peer, Priority::BestEffort, bytes, TraceContext::NONE);
    }
}

impl UnreadHandle {
    pub(crate) fn heads_received(
        &self,
        heads: Vec<WireHead>,
        entries: &[(RawId<RoomId>, Vec<WireEntry<'_>>)],
    ) {
        let by_room: HashMap<_, _> = entries.iter().map(|(room, entries)| (room.0, entries)).collect();
        let updates = heads.into_iter().map(|head| {
            let (room, update) = head.into_update(Deletions::default());
            let entries = by_room.get(&room).and_then(|entries| wire::entries(entries).ok());
            (room, HeadUpdate { entries: entries.unwrap_or_default(), ..update })
        });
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
        (room.0, HeadUpdate { mentioned, deletions, ..HeadUpdate::new(head) })
    }
}
