//! Asks the nodes on which a user's rooms are placed for their overviews, each node once, and answers such requests.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::try_join_all;
use protocol::{Entry, FileId, Millis, RoomId, Seq, UserId, current::CurrentMessage};
use serde::{Deserialize, Serialize};
use store::{
    StoreError,
    rules::{
        encryption::RoomEncryption,
        reading::{
            openings::{OpenedTo, Opening},
            overview::RoomOverview,
        },
    },
    traits::members::{AccessRules, RoomRecord},
};
use tokio::time::timeout;

use super::overviews::{Found, Overviews, READ_DEADLINE};
use crate::{
    peers::PeerId,
    remote::{
        RemoteNodes,
        rpc::PendingCalls,
        wire::{PeerMessage, RawId},
    },
};

/// Rooms in one request. Larger requests are not answered.
const MAX_ROOMS: usize = 500;
/// Bytes of the overviews in one answer, which has to fit into a message of a link. Further rooms are read from the store.
const MAX_ANSWER_BYTES: usize = 256 * 1024;
/// How long a node may take to answer. Then its rooms are read from the store.
const ANSWER_TIMEOUT: Duration = READ_DEADLINE.saturating_add(Duration::from_secs(1));

/// The answer of a node, as JSON. `None` if its reads of the store have failed.
type Answer = Option<Vec<Option<WireOverview>>>;

/// The overviews of all nodes, this one included.
pub(super) struct OverviewCalls {
    remote: Arc<RemoteNodes>,
    overviews: Arc<Overviews>,
    pub(super) calls: PendingCalls<Vec<u8>>,
}

impl OverviewCalls {
    pub(super) fn new(remote: Arc<RemoteNodes>, overviews: Arc<Overviews>) -> Self {
        Self { remote, overviews, calls: PendingCalls::default() }
    }

    /// The overviews of those of at most [`MAX_ROOMS`] rooms whose owners give one.
    pub(super) async fn of(&self, rooms: &[RoomId]) -> Result<Vec<Arc<RoomOverview>>, StoreError> {
        let mut by_node: BTreeMap<Option<PeerId>, Vec<RoomId>> = BTreeMap::new();
        rooms.iter().for_each(|room| by_node.entry(self.remote.next_owner(*room)).or_default().push(*room));
        let ask = |(node, rooms): (Option<PeerId>, Vec<RoomId>)| async move {
            match node {
                Some(peer) => self.ask(peer, &rooms).await,
                None => self.overviews.of(&rooms).await,
            }
        };
        Ok(try_join_all(by_node.into_iter().map(ask)).await?.into_iter().flatten().flatten().collect())
    }

    /// Empty if the node does not answer. An error if it waits for the database, which further reads would only slow down.
    async fn ask(&self, peer: PeerId, rooms: &[RoomId]) -> Result<Vec<Found>, StoreError> {
        let mut call = self.calls.begin(peer);
        let request = PeerMessage::RequestOverviews {
            call: call.id,
            rooms: rooms.iter().copied().map(RawId).collect(),
        };
        if self.remote.send(peer, &request).is_err() {
            return Ok(Vec::new());
        }
        let Ok(Ok(json)) = timeout(ANSWER_TIMEOUT, &mut call.answer).await else { return Ok(Vec::new()) };
        let answer: Answer = serde_json::from_slice(&json).unwrap_or_else(|error| {
            tracing::error!(%peer, %error, "a peer has sent unreadable overviews");
            Some(Vec::new())
        });
        let rooms =
            answer.ok_or_else(|| StoreError::Unavailable("the owner of a room can't read it".to_owned()))?;
        Ok(rooms.into_iter().map(|room| room.map(|room| Arc::new(room.into()))).collect())
    }

    /// Answers in a task that has a deadline.
    pub(super) fn answer(&self, peer: PeerId, call: u64, rooms: Vec<RawId<RoomId>>) {
        if rooms.len() > MAX_ROOMS {
            return tracing::error!(%peer, rooms = rooms.len(), "a peer asks for the overviews of too many rooms");
        }
        let rooms: Vec<RoomId> = rooms.into_iter().map(|room| room.0).collect();
        let (remote, overviews) = (Arc::clone(&self.remote), Arc::clone(&self.overviews));
        tokio::spawn(async move {
            let mut space = MAX_ANSWER_BYTES;
            let mut fit = |found: Found| {
                let overview = found?;
                space = space.checked_sub(overview.bytes())?;
                Some(WireOverview::from(Arc::unwrap_or_clone(overview)))
            };
            let answer: Answer =
                overviews.of(&rooms).await.ok().map(|found| found.into_iter().map(&mut fit).collect());
            let answer = serde_json::to_vec(&answer).expect("all keys are texts");
            let _ = remote.send(peer, &PeerMessage::Overviews { call, answer: &answer }); // if it is lost, the peer reads the store
        });
    }
}

/// A [`RoomOverview`] between nodes.
#[derive(Serialize, Deserialize)]
struct WireOverview {
    record: RoomRecord,
    /// The JSON of `record` has neither this nor `encryption`.
    avatar: Option<FileId>,
    encryption: Option<RoomEncryption>,
    openings: Vec<(Seq, i64)>,
    last: Option<(Entry, Option<Millis>)>,
    people: Vec<UserId>,
}

impl From<RoomOverview> for WireOverview {
    fn from(
        RoomOverview { rules: AccessRules { mut record, openings }, last, people }: RoomOverview,
    ) -> Self {
        Self {
            avatar: record.avatar,
            encryption: record.encryption.take(),
            record,
            openings: openings.iter().map(|opening| (opening.seq, opening.to.code())).collect(),
            last: last.map(|last| (last.entry, last.edited_at)),
            people,
        }
    }
}

impl From<WireOverview> for RoomOverview {
    fn from(WireOverview { record, avatar, encryption, openings, last, people }: WireOverview) -> Self {
        let openings = openings.into_iter().map(|(seq, to)| Opening { seq, to: OpenedTo::from_code(to) });
        Self {
            rules: AccessRules {
                record: RoomRecord { avatar, encryption, ..record },
                openings: openings.collect(),
            },
            last: last.map(|(entry, edited_at)| CurrentMessage { entry, edited_at }),
            people,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As nodes write it. Never change it: nodes of two versions have to read it.
    const FIXTURE: &str = include_str!("../../../fixtures/overview.json");

    #[test]
    fn an_overview_is_written_as_it_was_read() {
        let overview = RoomOverview::from(serde_json::from_str::<WireOverview>(FIXTURE).unwrap());
        assert!(overview.rules.record.avatar.is_some() && overview.rules.record.encryption.is_some());
        let written = serde_json::to_value(WireOverview::from(overview)).unwrap();
        assert_eq!(written, serde_json::from_str::<serde_json::Value>(FIXTURE).unwrap());
    }
}
