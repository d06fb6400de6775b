//! Fetches the new entries of a room from the memory of its owner, once for all members on this node who don't have it open.

use std::time::Duration;

use protocol::Seq;
use tokio::{sync::oneshot, time::timeout};

use super::Rooms;
use crate::{
    messages::{LatestEntries, LatestRequest},
    peers::PeerId,
    remote::wire::{self, PeerMessage, RawId, WireEntry},
    room::RoomMessage,
};

/// How long an owner may take to answer. Heads wait for that. With a short deadline, clients would read the store just when the servers
/// are overloaded.
const DEADLINE: Duration = Duration::from_secs(2);

impl Rooms {
    /// `None` if the room has no actor any more, or its owner does not answer in time.
    pub(crate) async fn latest(&self, request: LatestRequest) -> Option<LatestEntries> {
        let remote = &self.context.remote;
        let Some(peer) = remote.next_owner(request.room) else { return self.latest_here(request).await };
        let (mut call, LatestRequest { room, after, upto, users }) =
            (self.context.latest_calls.begin(peer), request);
        let users = users.into_iter().map(RawId).collect();
        remote.send_best_effort(
            peer,
            &PeerMessage::RequestLatest { call: call.id, room: RawId(room), after, upto, users },
        );
        timeout(DEADLINE, &mut call.answer).await.ok()?.ok()?
    }

    async fn latest_here(&self, request: LatestRequest) -> Option<LatestEntries> {
        let (reply, answer) = oneshot::channel();
        self.context
            .rooms
            .get(request.room)?
            .actor
            .cast(RoomMessage::Latest(Box::new(request), reply))
            .ok()?;
        timeout(DEADLINE, answer).await.ok()?.ok()
    }

    /// Answers another node, in a task that has a deadline.
    pub(crate) fn latest_requested(&self, peer: PeerId, call: u64, request: LatestRequest) {
        self.context.unread.followers.add(request.room, peer);
        let rooms = self.clone();
        tokio::spawn(async move {
            let LatestEntries { entries, firsts, has_previews } =
                rooms.latest_here(request).await.unwrap_or_default();
            let entries = entries.iter().map(WireEntry::new).collect();
            let answer = PeerMessage::FullLatest { call, entries, firsts, has_previews };
            rooms.context.remote.send_best_effort(peer, &answer);
        });
    }

    pub(crate) fn latest_received(
        &self,
        peer: PeerId,
        call: u64,
        entries: &[WireEntry<'_>],
        firsts: Vec<Option<Seq>>,
        has_previews: bool,
    ) {
        let latest =
            wire::entries(entries).ok().map(|entries| LatestEntries { entries, firsts, has_previews });
        self.context.latest_calls.complete(peer, call, latest);
    }
}
