//! Gets summaries from the nodes on which rooms are placed, each node with one request, and counts in the store what they don't know.
//! Results come as soon as they are known, so a slow room delays no other.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};

use futures_util::{
    FutureExt, Stream, StreamExt,
    stream::{self, FuturesUnordered},
};
use protocol::entry::Durability;
use store::{Store, StoreError};
use tokio::time::{Instant, timeout};

use super::summaries::{MAX_ROOMS, Summaries, patience};
use crate::{
    peers::PeerId,
    remote::{RemoteNodes, rpc::PendingCalls, wire::PeerMessage},
    room_summary::{Counts, Reply, Request, Summary},
};

/// How long a node may take to answer, beyond its wait for the store. Then its rooms are counted in the store.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(1_500);
/// How long nodes are asked again while they read the store.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// A request, and whether its room is known to be durable. That saves a read if the store has to count.
pub(super) type Wanted = (Request, bool);
/// The result of the request at this place. Wanted counts are never [`Counts::Unknown`].
pub(super) type Found = (usize, Result<Summary, StoreError>);

/// What is to be done next for the requests at some places.
enum Step {
    Ask(Option<PeerId>, Vec<usize>),
    ReadRecords(Vec<usize>),
    Count(Vec<usize>),
}

/// All nodes that keep summaries, this one included.
pub(super) struct Owners {
    pub(super) store: Arc<dyn Store>,
    pub(super) remote: Arc<RemoteNodes>,
    pub(super) summaries: Arc<Summaries>,
    pub(super) calls: PendingCalls<Vec<Reply>>,
}

impl Owners {
    pub(super) fn new(store: Arc<dyn Store>, remote: Arc<RemoteNodes>) -> Self {
        let summaries = Arc::new(Summaries::new(Arc::clone(&store), Arc::clone(&remote)));
        Self { store, remote, summaries, calls: PendingCalls::default() }
    }

    /// One result for each request, in any order.
    pub(super) fn get<'a>(&'a self, wanted: &'a [Wanted]) -> impl Stream<Item = Found> + Send + 'a {
        let mut by_node: BTreeMap<Option<PeerId>, Vec<usize>> = BTreeMap::new();
        for (place, (request, _)) in wanted.iter().enumerate() {
            by_node.entry(self.remote.next_owner(request.room)).or_default().push(place);
        }
        let deadline = Instant::now() + READ_TIMEOUT;
        let start = move |step| self.step(wanted, step, deadline).boxed();
        let running = FuturesUnordered::new();
        for (node, places) in by_node {
            places.chunks(MAX_ROOMS).for_each(|places| running.push(start(Step::Ask(node, places.to_vec()))));
        }
        let results = stream::unfold(running, move |mut running| async move {
            let (found, steps) = running.next().await?;
            running.extend(steps.into_iter().map(start));
            Some((stream::iter(found), running))
        });
        results.flatten().boxed()
    }

    /// The summaries in the order of the requests, or the first error.
    pub(super) async fn get_all(&self, wanted: &[Wanted]) -> Result<Vec<Summary>, StoreError> {
        let (mut summaries, mut results) =
            (vec![Summary::default(); wanted.len()], std::pin::pin!(self.get(wanted)));
        while let Some((place, summary)) = results.next().await {
            summaries[place] = summary?;
        }
        Ok(summaries)
    }

    async fn step(&self, wanted: &[Wanted], step: Step, deadline: Instant) -> (Vec<Found>, Vec<Step>) {
        let (result, places) = match step {
            Step::Ask(node, places) => return self.ask(wanted, node, places, deadline).await,
            Step::ReadRecords(places) => (self.read_records(wanted, &places).await, places),
            Step::Count(places) => {
                (self.count(wanted, &places).await.map(|found| (found, Vec::new())), places)
            }
        };
        result.unwrap_or_else(|error| {
            (places.into_iter().map(|place| (place, Err(error.clone()))).collect(), Vec::new())
        })
    }

    async fn ask(
        &self,
        wanted: &[Wanted],
        node: Option<PeerId>,
        places: Vec<usize>,
        deadline: Instant,
    ) -> (Vec<Found>, Vec<Step>) {
        let requests: Vec<Request> = places.iter().map(|place| wanted[*place].0).collect();
        let replies = match node {
            None => Some(self.summaries.reply(&requests).await),
            Some(peer) => {
                timeout(patience(&requests) + ANSWER_TIMEOUT, self.call(peer, &requests)).await.ok().flatten()
            }
        };
        let replies =
            replies.into_iter().flatten().chain(std::iter::repeat(Reply::Found(Summary::default())));
        let (mut found, mut pending, mut unknown) = (Vec::new(), Vec::new(), Vec::new());
        for (place, reply) in places.into_iter().zip(replies) {
            match reply {
                Reply::Pending if Instant::now() < deadline => pending.push(place),
                Reply::Pending | Reply::Failed => {
                    found.push((
                        place,
                        Err(StoreError::Unavailable("the owner of a room can't read it".to_owned())),
                    ));
                }
                Reply::Found(Summary { counts: Counts::Unknown, .. }) if wanted[place].0.mark.is_some() => {
                    unknown.push(place)
                }
                Reply::Found(summary) => found.push((place, Ok(summary))),
            }
        }
        let again = (!pending.is_empty()).then_some(Step::Ask(node, pending));
        (
            found,
            again.into_iter().chain((!unknown.is_empty()).then_some(Step::ReadRecords(unknown))).collect(),
        )
    }

    /// `None` if the node does not answer.
    async fn call(&self, peer: PeerId, requests: &[Request]) -> Option<Vec<Reply>> {
        let mut call = self.calls.begin(peer);
        let rooms = requests.iter().copied().map(Into::into).collect();
        self.remote.send(peer, &PeerMessage::RequestSummaries { call: call.id, rooms }).ok()?;
        (&mut call.answer).await.ok()
    }

    /// Finds the rooms that have nothing to count.
    async fn read_records(
        &self,
        wanted: &[Wanted],
        places: &[usize],
    ) -> Result<(Vec<Found>, Vec<Step>), StoreError> {
        let (mut durable, unclear): (Vec<usize>, Vec<usize>) =
            places.iter().partition(|place| wanted[**place].1);
        let ids = Vec::from_iter(unclear.iter().map(|place| wanted[*place].0.room));
        let records = if ids.is_empty() { Vec::new() } else { self.store.rooms(&ids).await? };
        let existing = records.iter().filter(|record| !record.deleted);
        let kinds: HashMap<_, _> = existing.map(|record| (record.room, record.durability)).collect();
        let mut found = Vec::new();
        for (place, room) in unclear.into_iter().zip(ids) {
            match kinds.get(&room) {
                Some(Durability::Durable) => durable.push(place),
                Some(Durability::Ephemeral) => found.push((place, Ok(only(Counts::Ephemeral)))),
                None => found.push((place, Ok(only(Counts::Deleted)))),
            }
        }
        // A shared database takes one request for each room anyway.
        let together = if self.store.is_shared() { 1 } else { MAX_ROOMS };
        Ok((found, durable.chunks(together).map(|places| Step::Count(places.to_vec())).collect()))
    }

    async fn count(&self, wanted: &[Wanted], places: &[usize]) -> Result<Vec<Found>, StoreError> {
        let requests = places.iter().map(|place| wanted[*place].0);
        let marks = Vec::from_iter(requests.map(|request| (request.room, request.mark.unwrap_or(0))));
        let logs = self.store.log_counts(&marks).await?.into_iter();
        Ok(places.iter().copied().zip(logs.map(|log| Ok(only(Counts::without_owner(log))))).collect())
    }
}

fn only(counts: Counts) -> Summary {
    Summary { counts, overview: None }
}
