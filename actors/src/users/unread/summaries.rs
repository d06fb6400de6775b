//! Counts unread messages in the rooms that are placed on this node, for members on any node.
//!
//! A room's claim makes its summary and its commits keep it current. Otherwise the first member who asks has it read from the store,
//! for all. It is dropped when another node may have written to the room:
//!
//! * the room is placed elsewhere;
//! * another node announces a newer head, or a member has read beyond the head;
//! * announcements may be lost ([`super::losses`]).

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
    Entry, Kind, RoomId, Seq, UserId,
    entry::{Durability, RoomChange},
    unread::marks_read,
};
use store::{
    Store, StoreError,
    rules::read_marks::log_summary::{self, LogGrowth, LogSummary},
    traits::{log::Row, marks::AuthorMark, members::RoomRecord},
};
use tokio::time::{Instant, timeout_at};

use super::{
    cache::{Cache, Counted, Read, Summary},
    overviews::Overviews,
};
use crate::{
    remote::{Location, RemoteNodes},
    room_counts::HeadUpdate,
};

/// How long an answer waits for the store. Whoever asks can then tell a slow database from a silent node.
const PATIENCE: Duration = Duration::from_millis(500);
/// Lookups for one count. Two may lead to a read: of the log's end, and from an older mark on.
const MAX_LOOKUPS: usize = 4;
/// After a possible loss, summaries are dropped again after this time, because an append of a dead node may take effect late. It is
/// over before nodes load their users again.
const LATE_APPENDS: Duration = Duration::from_millis(2_500);

/// Ends with a read, and says whether the store has answered it.
type Reading = Shared<BoxFuture<'static, bool>>;

/// The summaries of this node.
pub(crate) struct Summaries {
    store: Arc<dyn Store>,
    remote: Arc<RemoteNodes>,
    is_enabled: bool,
    state: Mutex<State>,
    /// Kept here because the events that invalidate a summary invalidate an overview, too.
    pub(crate) overviews: Arc<Overviews>,
}

#[derive(Default)]
struct State {
    cache: Cache,
    /// The reads under way: at most one for each room and mark that somebody has asked for. The store limits their time.
    reads: HashMap<Read, Reading>,
    clear_at: Option<Instant>,
}

/// What rooms and the cluster tell.
impl Summaries {
    pub(super) fn new(store: Arc<dyn Store>, remote: Arc<RemoteNodes>) -> Self {
        let is_enabled = remote.peers().is_some() || store.is_shared();
        let overviews = Arc::new(Overviews::new(Arc::clone(&store), Arc::clone(&remote)));
        Self { store, remote, is_enabled, state: Mutex::default(), overviews }
    }

    /// Not with a database in this process: to read it costs less than to note every commit.
    pub(super) fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        if state.clear_at.take_if(|at| *at <= Instant::now()).is_some() {
            state.cache.retain(|_| false);
        }
        state
    }

    /// To be asked under the lock, so that [`Self::placement_changed`] misses no summary.
    fn is_here(&self, room: RoomId) -> bool {
        self.remote.room_location(room) == Location::Local
    }

    /// A room was claimed. Its log ends with these rows, and the claim has completed the derived tables.
    pub(crate) fn claimed(&self, room: RoomId, record: Option<&RoomRecord>, rows: &[Row], head: Seq) {
        if !self.is_enabled {
            return;
        }
        let summary =
            record.and_then(without_counts).unwrap_or_else(|| Summary::Durable(LogSummary::of(rows, head)));
        let cache = &mut self.state().cache;
        if cache.head(room).is_some_and(|known| known >= head) && matches!(summary, Summary::Durable(_)) {
            return; // it may reach further back
        }
        cache.remove(room);
        if self.is_here(room) && rows.last().map_or(0, |row| row.seq) == head {
            cache.insert(room, summary);
        }
    }

    /// A room has committed these entries. To be called before anybody is told of them.
    pub(crate) fn committed(
        &self,
        room: RoomId,
        durability: Durability,
        update: &HeadUpdate,
        entries: &[Entry],
    ) {
        if !self.is_enabled {
            return;
        }
        let moves_mark = |entry: &&Entry| marks_read(&entry.kind, entry.target, entry.body.as_ref());
        let author = |entry: &Entry| AuthorMark { user: entry.from, seq: entry.seq };
        let cache = &mut self.state().cache;
        match (durability, update.head.totals) {
            (Durability::Ephemeral, _) => cache.set_ephemeral(room),
            (Durability::Durable, Some(total)) if !update.deletions.is_incomplete => {
                cache.grow(room, || LogGrowth {
                    head: update.head.seq,
                    total,
                    deleted: update.deletions.messages.iter().copied().collect(),
                    authors: entries.iter().filter(moves_mark).map(author).collect(),
                });
            }
            (Durability::Durable, _) => cache.unsettle(room),
        }
    }

    /// Retention has removed entries of a room, or its actor has failed.
    pub(crate) fn forget(&self, room: RoomId) {
        self.state().cache.remove(room);
        self.overviews.forget([room]);
    }

    pub(super) fn deleted(&self, room: RoomId) {
        let cache = &mut self.state().cache;
        if self.is_enabled && self.is_here(room) {
            cache.insert(room, Summary::Deleted);
        }
    }

    /// Another node has announced these heads.
    pub(super) fn grown_elsewhere(&self, heads: impl Iterator<Item = (RoomId, Seq)> + Clone) {
        self.overviews.forget(heads.clone().map(|(room, _)| room));
        let cache = &mut self.state().cache;
        heads.for_each(|(room, head)| cache.grown_elsewhere(room, head));
    }

    pub(super) fn placement_changed(&self) {
        self.state().cache.retain(|room| self.is_here(room));
        self.overviews.placement_changed();
    }

    /// Another node may have written to any room without this node's knowledge.
    pub(super) fn outdate(&self) {
        let again_at = Instant::now() + LATE_APPENDS;
        self.overviews.outdate(again_at);
        let mut state = self.state();
        state.cache.retain(|_| false);
        state.clear_at = Some(again_at);
    }
}

/// What members ask.
impl Summaries {
    /// Counts behind the marks of a user, in their order. Ends within [`PATIENCE`].
    pub(super) async fn count(self: &Arc<Self>, user: UserId, marks: &[(RoomId, Seq)]) -> Vec<Counted> {
        let deadline = Instant::now() + PATIENCE;
        {
            let cache = &mut self.state().cache;
            marks.iter().for_each(|(room, mark)| cache.read_upto(*room, *mark));
        }
        let count = |&(room, mark): &(RoomId, Seq)| async move {
            for _ in 0..MAX_LOOKUPS {
                match self.look_up(user, room, mark) {
                    Ok(counted) => return counted,
                    Err(reading) => match timeout_at(deadline, reading).await {
                        Ok(true) => {}
                        Ok(false) => break,
                        Err(_) => return Counted::Pending,
                    },
                }
            }
            Counted::Unknown
        };
        let counts: Vec<_> = marks.iter().map(count).collect();
        join_all(counts).await
    }

    fn look_up(self: &Arc<Self>, user: UserId, room: RoomId, mark: Seq) -> Result<Counted, Reading> {
        let State { cache, reads, .. } = &mut *self.state();
        if !cache.has(room) && !self.is_here(room) {
            return Ok(Counted::Unknown);
        }
        cache.count(user, room, mark).map_err(|read| {
            // A task of its own, so that it ends even if nobody waits.
            let start = || tokio::spawn(Arc::clone(self).read(read, mark)).map(|read| read.unwrap_or(false));
            reads.entry(read).or_insert_with(|| start().boxed().shared()).clone()
        })
    }

    async fn read(self: Arc<Self>, read: Read, near: Seq) -> bool {
        let failed =
            |error: &StoreError| tracing::debug!(room.id = %read.room, %error, "can't summarise a room");
        if let Some(mark) = read.mark {
            let logs = self.store.log_counts(&[(read.room, mark)]).await.inspect_err(failed);
            let mut state = self.state();
            state.reads.remove(&read);
            logs.iter().flatten().for_each(|log| state.cache.learn(read, mark, log));
            return logs.is_ok();
        }
        let summary = self.summarise(read.room, near).await.inspect_err(failed).ok().flatten();
        let (mut state, is_found) = (self.state(), summary.is_some());
        state.reads.remove(&read);
        state.cache.found(read, summary);
        is_found
    }

    /// `None` if the store does not know the room. Only durable rooms store messages, and none follows the deletion of a room. So
    /// the end of most logs makes the room's record unnecessary.
    async fn summarise(&self, room: RoomId, near: Seq) -> Result<Option<Summary>, StoreError> {
        let (rows, derived_upto) = log_summary::read_tail(&*self.store, room, near).await?;
        if rows.iter().any(deletes_room) {
            return Ok(Some(Summary::Deleted));
        }
        if !rows.iter().any(|row| row.kind.is_message()) {
            let Some(record) = self.store.room(room).await? else { return Ok(None) };
            if let Some(summary) = without_counts(&record) {
                return Ok(Some(summary));
            }
        }
        Ok(Some(Summary::Durable(LogSummary::of(&rows, derived_upto))))
    }
}

/// The summary of a room whose log has nothing to count.
fn without_counts(record: &RoomRecord) -> Option<Summary> {
    match record.durability {
        _ if record.deleted => Some(Summary::Deleted),
        Durability::Ephemeral => Some(Summary::Ephemeral),
        Durability::Durable => None,
    }
}

fn deletes_room(row: &Row) -> bool {
    let body = row.body.as_ref().filter(|_| row.kind == Kind::Room);
    body.is_some_and(|body| body.parse::<RoomChange>().is_ok_and(|change| change.deleted))
}
