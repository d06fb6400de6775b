//! Asks the nodes on which a user's rooms are placed for their counts, each node once, and answers such requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use protocol::{RoomId, Seq, UserId};
use store::{
    StoreError,
    traits::log::{LogCounts, MessageCounts},
};
use tokio::time::{Instant, timeout};

use super::{cache::Counted, summaries::Summaries};
use crate::{
    peers::PeerId,
    remote::{
        Location, RemoteNodes,
        rpc::PendingCalls,
        wire::{PeerMessage, RawId, WireCounts},
    },
};

/// Rooms in one request: some 10 KB, and twice as much in the answer. Larger requests are not answered.
pub(super) const MAX_ROOMS: usize = 500;
/// Deleted messages in one answer: some 40 KB. Rooms with further ones are counted in the store.
const MAX_DELETED: usize = 10_000;
/// How long a node may take to answer. Then its rooms are counted in the store.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// How long nodes are asked again while they read the store.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// All nodes that count, this one included.
pub(super) struct Owners {
    remote: Arc<RemoteNodes>,
    pub(super) summaries: Arc<Summaries>,
    pub(super) calls: PendingCalls<Vec<WireCounts>>,
}

impl Owners {
    pub(super) fn new(remote: Arc<RemoteNodes>, summaries: Arc<Summaries>) -> Self {
        Self { remote, summaries, calls: PendingCalls::default() }
    }

    /// Counts behind at most [`MAX_ROOMS`] marks of a user, in their order. None is [`Counted::Pending`].
    pub(super) async fn count(
        &self,
        user: UserId,
        marks: &[(RoomId, Seq)],
    ) -> Result<Vec<Counted>, StoreError> {
        let (mut counted, deadline) = (vec![Counted::Pending; marks.len()], Instant::now() + READ_TIMEOUT);
        while counted.contains(&Counted::Pending) {
            if Instant::now() > deadline {
                return Err(StoreError::Unavailable("the owners of rooms wait for the database".to_owned()));
            }
            let mut by_node: BTreeMap<Option<PeerId>, Vec<usize>> = BTreeMap::new();
            for place in (0..marks.len()).filter(|place| counted[*place] == Counted::Pending) {
                let node = match self.remote.room_location(marks[place].0) {
                    Location::Remote(peer) => Some(peer),
                    Location::Local | Location::Unknown => None,
                };
                by_node.entry(node).or_default().push(place);
            }
            let ask = |(node, places): (Option<PeerId>, Vec<usize>)| async move {
                let marks: Vec<_> = places.iter().map(|place| marks[*place]).collect();
                let answer = match node {
                    Some(peer) => self.ask(peer, user, &marks).await,
                    None => Some(self.summaries.count(user, &marks).await),
                };
                places.into_iter().zip(answer.unwrap_or_else(|| vec![Counted::Unknown; marks.len()]))
            };
            for (place, answer) in join_all(by_node.into_iter().map(ask)).await.into_iter().flatten() {
                counted[place] = answer;
            }
        }
        Ok(counted)
    }

    /// `None` if the node does not answer.
    async fn ask(&self, peer: PeerId, user: UserId, marks: &[(RoomId, Seq)]) -> Option<Vec<Counted>> {
        let mut call = self.calls.begin(peer);
        let asked = marks.iter().map(|(room, mark)| (RawId(*room), *mark)).collect();
        self.remote
            .send(peer, &PeerMessage::RequestCounts { call: call.id, user: RawId(user), marks: asked })
            .ok()?;
        let answer = timeout(ANSWER_TIMEOUT, &mut call.answer).await.ok()?.ok()?;
        (answer.len() == marks.len()).then(|| answer.into_iter().map(from_wire).collect())
    }

    /// Answers in a task that ends within a moment.
    pub(super) fn answer(&self, peer: PeerId, call: u64, user: UserId, marks: Vec<(RawId<RoomId>, Seq)>) {
        if marks.len() > MAX_ROOMS {
            return tracing::error!(%peer, rooms = marks.len(), "a peer asks for the counts of too many rooms");
        }
        let marks: Vec<_> = marks.into_iter().map(|(room, mark)| (room.0, mark)).collect();
        let (remote, summaries) = (Arc::clone(&self.remote), Arc::clone(&self.summaries));
        tokio::spawn(async move {
            let (counted, mut space) = (summaries.count(user, &marks).await, MAX_DELETED);
            let rooms = counted.into_iter().map(|counted| to_wire(counted, &mut space)).collect();
            let _ = remote.send(peer, &PeerMessage::Counts { call, rooms }); // if it is lost, the peer reads the store
        });
    }
}

/// `space`: how many deleted messages still fit into the answer.
fn to_wire(counted: Counted, space: &mut usize) -> WireCounts {
    match counted {
        Counted::Unknown => WireCounts::Unknown,
        Counted::Pending => WireCounts::Pending,
        Counted::Deleted => WireCounts::Deleted,
        Counted::Ephemeral => WireCounts::Ephemeral,
        Counted::Durable(log) if log.deleted.count() > *space => WireCounts::Unknown,
        Counted::Durable(LogCounts { head, total, read, removed_upto, deleted, .. }) => {
            *space -= deleted.count();
            let [total, read] = [total, read].map(|counts| (counts.messages, counts.room_mentions));
            WireCounts::Durable { head, total, read, removed_upto, deleted: deleted.after(0).collect() }
        }
    }
}

fn from_wire(counts: WireCounts) -> Counted {
    match counts {
        WireCounts::Unknown => Counted::Unknown,
        WireCounts::Pending => Counted::Pending,
        WireCounts::Deleted => Counted::Deleted,
        WireCounts::Ephemeral => Counted::Ephemeral,
        WireCounts::Durable { head, total, read, removed_upto, deleted } => {
            let [total, read] =
                [total, read].map(|(messages, room_mentions)| MessageCounts { messages, room_mentions });
            let deleted = deleted.into_iter().collect();
            Counted::Durable(LogCounts { head, total, read, removed_upto, deleted, authors: Vec::new() })
        }
    }
}
