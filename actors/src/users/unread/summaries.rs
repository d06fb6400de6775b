//! Keeps the summaries of the rooms that are placed on this node, for members on any node.
//!
//! A room's claim makes its summary and its commits keep it current. Otherwise the first member who asks has it read from the store,
//! for all. It is dropped when another node may have written to the room:
//!
//! * the room is placed elsewhere;
//! * another node announces a newer head, or a member has read beyond the head;
//! * announcements about the room may be [lost](crate::remote::losses).

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures_util::{
    FutureExt,
    future::{BoxFuture, Shared, join_all},
};
use protocol::{
    Entry, Kind, RoomId, Seq,
    current::CurrentMessage,
    entry::{Durability, RoomChange},
};
use store::{
    Store, StoreError,
    rules::{
        read_marks::log_summary::{self, LogGrowth, LogSummary, RecentMentions},
        reading::overview::RoomOverview,
    },
    traits::{log::Row, marks::AuthorMark, members::RoomRecord},
};
use tokio::{
    sync::Semaphore,
    time::{Instant, timeout, timeout_at},
};

use super::cache::{Cache, Log, Part, Read, Slot};
use crate::{
    remote::{Location, RemoteNodes, losses::Loss},
    room_counts::HeadUpdate,
    room_summary::{Counts, Reply, Request, Summary},
};

/// Rooms in one request: some 12 KB. Larger requests are not answered.
pub(super) const MAX_ROOMS: usize = 500;
/// How long counts wait for the store. The other rooms are answered then, and whoever asks can tell a slow database from a silent node.
const PATIENCE: Duration = Duration::from_millis(300);
/// The same for a room list, which needs all its rooms.
const LIST_PATIENCE: Duration = Duration::from_secs(8);
/// Lookups for one count. Two may lead to a read: of the log's end, and from an older mark on.
const MAX_LOOKUPS: usize = 4;
/// Overviews that are read from the store at the same time.
const MAX_OVERVIEW_READS: usize = 32;
/// A summary that was checked so shortly before a loss is reported has the last appends of the failed node.
pub(super) const FRESH: Duration = Duration::from_millis(500);

/// Ends with a read. That of an overview has its result, which the cache does not keep if the room has changed meanwhile.
type Reading = Shared<BoxFuture<'static, Result<Option<Arc<RoomOverview>>, Reply>>>;

/// The summaries of this node.
pub(crate) struct Summaries {
    store: Arc<dyn Store>,
    remote: Arc<RemoteNodes>,
    /// Not with a database in this process: to read it costs less than to note every commit.
    pub(super) keeps_counts: bool,
    overview_reads: Semaphore,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    cache: Cache,
    /// The reads under way: at most one for each part that somebody has asked for. The store limits their time.
    reads: HashMap<Read, Reading>,
}

/// When a claim began.
#[derive(Clone, Copy)]
pub(crate) struct ClaimStart(Instant);

/// How long a node may wait for the store before it answers these requests.
pub(super) fn patience(requests: &[Request]) -> Duration {
    if requests.iter().any(|request| request.with_overview) { LIST_PATIENCE } else { PATIENCE }
}

/// What rooms and the cluster tell.
impl Summaries {
    pub(super) fn new(store: Arc<dyn Store>, remote: Arc<RemoteNodes>) -> Self {
        let keeps_counts = remote.peers().is_some() || store.is_shared();
        Self {
            store,
            remote,
            keeps_counts,
            overview_reads: Semaphore::new(MAX_OVERVIEW_READS),
            state: Mutex::default(),
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// To be asked under the lock, so that [`Self::placement_changed`] misses no summary.
    fn is_here(&self, room: RoomId) -> bool {
        self.remote.room_location(room) == Location::Local
    }

    /// `None` if the room is placed elsewhere.
    fn change<T>(&self, room: RoomId, change: impl FnOnce(&mut Slot) -> T) -> Option<T> {
        self.state().cache.change(room, || self.is_here(room), change)
    }

    /// To be called before a room is claimed, so that what drops its summary also voids the result of the claim.
    pub(crate) fn begin_claim(&self, room: RoomId) -> ClaimStart {
        self.change(room, |_| ());
        ClaimStart(Instant::now())
    }

    /// A room was claimed. Its log ends with these rows, and the claim has completed the derived tables. Returns `false` if what it
    /// has read may be outdated: a slow claim can end when another node has long taken the room, and written to it.
    pub(crate) fn claimed(
        &self,
        room: RoomId,
        ClaimStart(start): ClaimStart,
        record: Option<&RoomRecord>,
        rows: &[Row],
        head: Seq,
    ) -> bool {
        let take = |slot: &mut Slot| {
            let is_current = slot.since <= start && slot.head() <= Some(head);
            match record.and_then(without_counts) {
                Some(log) => slot.set_log(log),
                // The known one may reach further back.
                None if slot.head() >= Some(head) => {}
                None if is_current && rows.last().map_or(0, |row| row.seq) == head => {
                    slot.set_log(Log::Durable(LogSummary::of(rows, head)));
                }
                None => slot.set_log(Log::Unread),
            }
            slot.checked_at = Instant::now();
            is_current
        };
        !self.keeps_counts || self.change(room, take).unwrap_or(false)
    }

    /// A room has committed entries, of which `reading` move their authors' read marks. To be called before anybody is told of them.
    pub(crate) fn committed<'a>(
        &self,
        room: RoomId,
        durability: Durability,
        update: &HeadUpdate,
        reading: impl Iterator<Item = &'a Entry>,
    ) {
        if !self.keeps_counts {
            return;
        }
        let author = |entry: &Entry| AuthorMark { user: entry.from, seq: entry.seq };
        self.change(room, |slot| match (durability, update.head.totals) {
            // If these entries create the room, its claim could not know its kind.
            (Durability::Ephemeral, _) if slot.head().is_some() => slot.set_log(Log::Ephemeral),
            (Durability::Ephemeral, _) => {}
            (Durability::Durable, Some(total)) if !update.deletions.is_incomplete => {
                slot.grow(|| LogGrowth {
                    head: update.head.seq,
                    total,
                    deleted: update.deletions.messages.iter().copied().collect(),
                    authors: reading.map(author).collect(),
                    mentions: RecentMentions { after: 0, all: update.mentioned.clone() },
                })
            }
            (Durability::Durable, _) => slot.set_log(Log::unsettled()),
        });
    }

    /// Takes the overview of a room from its owner; `None` if only the store knows it.
    pub(crate) fn set_overview(&self, room: RoomId, overview: Option<RoomOverview>) {
        self.change(room, |slot| slot.set_overview(overview.map(Arc::new)));
    }

    /// Sets the last message of a room whose settings and members have not changed after `member_seq`. Returns `false` if the whole
    /// overview has to be set instead.
    pub(crate) fn set_last(&self, room: RoomId, member_seq: Seq, last: Option<CurrentMessage>) -> bool {
        let set = |slot: &mut Slot| {
            let overview = slot.overview.as_mut().filter(|it| it.rules.record.applied_seq == member_seq);
            overview.map(|overview| Arc::make_mut(overview).last = last)
        };
        self.change(room, set).flatten().is_some()
    }

    /// Retention or an erasure has removed content of a room, its actor has failed, or it does not exist.
    pub(crate) fn forget(&self, room: RoomId) {
        self.state().cache.remove_if(room, |_| true);
    }

    pub(super) fn deleted(&self, room: RoomId) {
        self.change(room, |slot| slot.set_log(Log::Deleted));
    }

    /// Another node has announced these updates.
    pub(super) fn changed_elsewhere(&self, updates: &[(RoomId, HeadUpdate)]) {
        let cache = &mut self.state().cache;
        for (room, update) in updates {
            cache.remove_if(*room, |slot| {
                slot.head() < Some(update.head.seq) || update.deletions.is_incomplete
            });
        }
    }

    pub(super) fn placement_changed(&self) {
        self.state().cache.remove_all(|room, _| !self.is_here(room));
    }

    /// Drops the summaries that may lack what another node has written. A room of a failed node has come here since it was last heard.
    pub(super) fn outdate(&self, loss: Loss) {
        self.state().cache.remove_all(|_, slot| match loss {
            Loss::Of(_, heard_at) => slot.since >= heard_at && slot.checked_at.elapsed() > FRESH,
            Loss::Any => true,
        });
    }
}

/// What members ask.
impl Summaries {
    /// The replies in the order of the requests. Ends within their [`patience`].
    pub(super) async fn reply(self: &Arc<Self>, requests: &[Request]) -> Vec<Reply> {
        let deadline = Instant::now() + patience(requests);
        for &Request { room, mark, max_age, .. } in requests {
            self.state().cache.remove_if(room, |slot| {
                slot.head().is_some_and(|head| Some(head) < mark)
                    || max_age.is_some_and(|age| slot.checked_at.elapsed() > age)
            });
        }
        let reply = |request: &Request| {
            let reply = timeout_at(deadline, self.summary(*request));
            reply.map(|reply| reply.unwrap_or(Err(Reply::Pending)).map_or_else(|reply| reply, Reply::Found))
        };
        join_all(Vec::from_iter(requests.iter().map(reply))).await
    }

    async fn summary(
        self: &Arc<Self>,
        Request { room, mark, with_overview, .. }: Request,
    ) -> Result<Summary, Reply> {
        let mut summary = Summary::default();
        for mark in std::iter::repeat_n(mark.filter(|_| self.keeps_counts), MAX_LOOKUPS).flatten() {
            match self.look_up(room, mark, |slot| slot.counts(room, mark)) {
                Ok(counts) => {
                    summary.counts = counts.unwrap_or_default();
                    break;
                }
                Err(reading) => _ = reading.await?,
            }
        }
        // Counts that the caller reads in the store would be newer than the overview.
        if with_overview && (mark.is_none() || summary.counts != Counts::Unknown) {
            summary.overview = match self.look_up(room, 0, |slot| slot.overview(room)) {
                Ok(overview) => overview,
                Err(reading) => reading.await?,
            };
        }
        Ok(summary)
    }

    /// `None` if the room is placed elsewhere. `near` is an entry of its log.
    fn look_up<T>(
        self: &Arc<Self>,
        room: RoomId,
        near: Seq,
        part: impl FnOnce(&mut Slot) -> Result<T, Read>,
    ) -> Result<Option<T>, Reading> {
        let State { cache, reads } = &mut *self.state();
        cache.change(room, || self.is_here(room), part).transpose().map_err(|read| {
            // A task of its own, so that it ends even if nobody waits.
            let start = || {
                tokio::spawn(Arc::clone(self).read(read, near)).map(|read| read.unwrap_or(Err(Reply::Failed)))
            };
            reads.entry(read).or_insert_with(|| start().boxed().shared()).clone()
        })
    }

    async fn read(self: Arc<Self>, read: Read, near: Seq) -> Result<Option<Arc<RoomOverview>>, Reply> {
        let result = Box::pin(self.read_part(read, near)).await;
        self.state().reads.remove(&read);
        result.map_err(|error| {
            tracing::debug!(room.id = %read.room, %error, "can't summarise a room");
            // One damaged room must not keep its members from their other rooms.
            if matches!(error, StoreError::Corrupt(_)) {
                Reply::Found(Summary::default())
            } else {
                Reply::Failed
            }
        })
    }

    async fn read_part(&self, read: Read, near: Seq) -> Result<Option<Arc<RoomOverview>>, StoreError> {
        match read.part {
            Part::LogEnd => {
                let log = self.summarise(read.room, near).await?;
                self.state().cache.complete(read, |slot| slot.log_found(log));
            }
            Part::LogFrom(mark) => {
                let counts = self.store.log_counts(&[(read.room, mark)]).await?.pop().unwrap_or_default();
                self.state().cache.complete(read, |slot| {
                    if let Log::Durable(log) = &mut slot.log {
                        log.learn(mark, &counts);
                    }
                });
            }
            Part::Overview => {
                let late = |_| StoreError::Unavailable("too many rooms wait to be read".to_owned());
                let _turn = timeout(LIST_PATIENCE, self.overview_reads.acquire()).await.map_err(late)?;
                let overview = RoomOverview::read(&*self.store, read.room).await?.map(Arc::new);
                self.state().cache.complete(read, |slot| slot.overview.clone_from(&overview));
                return Ok(overview);
            }
        }
        Ok(None)
    }

    /// Only durable rooms store messages, and none follows the deletion of a room. So the end of most logs makes the room's record
    /// unnecessary.
    async fn summarise(&self, room: RoomId, near: Seq) -> Result<Log, StoreError> {
        let (rows, derived_upto) = log_summary::read_tail(&*self.store, room, near).await?;
        if rows.iter().any(deletes_room) {
            return Ok(Log::Deleted);
        }
        if !rows.iter().any(|row| row.kind.is_message()) {
            let Some(record) = self.store.room(room).await? else { return Ok(Log::unsettled()) };
            if let Some(log) = without_counts(&record) {
                return Ok(log);
            }
        }
        Ok(Log::Durable(LogSummary::of(&rows, derived_upto)))
    }
}

/// The log of a room that has nothing to count.
fn without_counts(record: &RoomRecord) -> Option<Log> {
    match record.durability {
        _ if record.deleted => Some(Log::Deleted),
        Durability::Ephemeral => Some(Log::Ephemeral),
        Durability::Durable => None,
    }
}

fn deletes_room(row: &Row) -> bool {
    let body = row.body.as_ref().filter(|_| row.kind == Kind::Room);
    body.is_some_and(|body| body.parse::<RoomChange>().is_ok_and(|change| change.deleted))
}
