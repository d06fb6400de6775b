//! Updates and summaries on their way between nodes.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use protocol::{Entry, RoomId};

use super::{UnreadHandle, UnreadMessage, followers::Followers, summaries::MAX_ROOMS};
use crate::{
    peers::PeerId,
    recent::size,
    remote::{
        RemoteNodes,
        wire::{
            self, PeerMessage, RawId, WireEntry,
            summaries::{WireReply, WireRequest, WireUpdate},
        },
    },
    room_counts::HeadUpdate,
    room_summary::Request,
};

/// Bytes of updates in one message, and the same of entries. A node asks for further entries.
const MAX_UPDATE_BYTES: usize = 128 * 1024;
/// Bytes of summaries in one message. The node asks again for further ones.
const MAX_SUMMARY_BYTES: usize = 256 * 1024;

/// Announces the updates of changed rooms to all nodes: some 30 bytes for each room, node and second. Subscriptions for every member
/// of every room would take memory on all nodes.
pub(super) fn announce_updates(
    remote: &RemoteNodes,
    followers: &Followers,
    updates: &[(RoomId, HeadUpdate)],
) {
    let (mut part, mut bytes) = (Vec::new(), 0);
    for update in updates.iter().map(|(room, update)| WireUpdate::new(*room, update)) {
        bytes += update.bytes();
        part.push(update);
        if bytes >= MAX_UPDATE_BYTES {
            announce_part(remote, followers, std::mem::take(&mut part));
            bytes = 0;
        }
    }
    if !part.is_empty() {
        announce_part(remote, followers, part);
    }
}

fn announce_part(remote: &RemoteNodes, followers: &Followers, updates: Vec<WireUpdate>) {
    let followed: Vec<_> =
        updates.iter().map(|update| (update.room, followers.take(update.room.0))).collect();
    let with_entries = |peer: PeerId| {
        let mut space = MAX_UPDATE_BYTES;
        let own =
            followed.iter().filter(|(_, (entries, peers))| !entries.is_empty() && peers.contains(&peer));
        let fitting = own.filter_map(|(room, (entries, _))| {
            space =
                space.checked_sub(entries.iter().map(|entry| size_of::<WireEntry>() + size(entry)).sum())?;
            Some((*room, entries.iter().map(WireEntry::new).collect()))
        });
        let entries: Vec<_> = fitting.collect();
        (!entries.is_empty()).then(|| PeerMessage::Updates { updates: updates.clone(), entries }.encode())
    };
    // A repeat has no entries, because they may have been deleted meanwhile.
    let plain = PeerMessage::Updates { updates: updates.clone(), entries: Vec::new() };
    remote.announce_encoded(&Bytes::from(plain.encode()), with_entries);
}

impl UnreadHandle {
    pub(crate) fn updates_received(
        &self,
        peer: PeerId,
        updates: impl Iterator<Item = (RoomId, HeadUpdate)>,
        entries: &[(RawId<RoomId>, Vec<WireEntry<'_>>)],
    ) {
        let readable =
            entries.iter().filter_map(|(room, entries)| Some((room.0, wire::entries(entries).ok()?)));
        let mut entries: HashMap<RoomId, Vec<Entry>> = readable.collect();
        let complete = |(room, update)| {
            (room, HeadUpdate { entries: entries.remove(&room).unwrap_or_default(), ..update })
        };
        let updates = Vec::from_iter(updates.map(complete));
        self.summaries().changed_elsewhere(&updates);
        self.tell(UnreadMessage::RemoteUpdates(peer, updates));
    }

    /// Answers in a task that has a deadline.
    pub(crate) fn summaries_requested(&self, peer: PeerId, call: u64, rooms: Vec<WireRequest>) {
        if rooms.len() > MAX_ROOMS {
            return tracing::error!(%peer, rooms = rooms.len(), "a peer asks for the summaries of too many rooms");
        }
        let (requests, sources) =
            (Vec::from_iter(rooms.into_iter().map(Request::from)), Arc::clone(&self.sources));
        tokio::spawn(async move {
            let (replies, mut bytes) = (sources.owners.summaries.reply(&requests).await, 0);
            let fit = |reply: WireReply| {
                let fits = bytes < MAX_SUMMARY_BYTES;
                bytes += reply.bytes();
                if fits { reply } else { WireReply::Pending }
            };
            let rooms = replies.into_iter().map(WireReply::from).map(fit).collect();
            // If it is lost, the peer reads the store.
            let _ = sources.owners.remote.send(peer, &PeerMessage::Summaries { call, rooms });
        });
    }

    pub(crate) fn summaries_received(&self, peer: PeerId, call: u64, rooms: Vec<WireReply>) {
        self.sources.owners.calls.complete(peer, call, rooms.into_iter().map(Into::into).collect());
    }
}
