//! Keeps the [`RoomOverview`]s of the rooms that are placed on this node, for the room lists of members on any node.
//!
//! They outlast the rooms' actors. A room replaces its overview with each commit. Otherwise the first member who asks has it read from
//! the store, for all. It is dropped when a summary would be ([`super::summaries`]), and when content is erased.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use futures_util::{
    FutureExt,
    future::{BoxFuture, Shared, try_join_all},
};
use lru::LruCache;
use protocol::{RoomId, Seq, current::CurrentMessage};
use store::{Store, StoreError, rules::reading::overview::RoomOverview};
use tokio::{
    sync::Semaphore,
    time::{Instant, timeout},
};

use crate::remote::{Location, RemoteNodes};

/// Memory for all overviews: some 80,000 rooms. Beyond it, those go that were used least recently.
const MAX_BYTES: usize = 64 * 1024 * 1024;
/// What a room takes in the map.
const SLOT_BYTES: usize = 128;
/// Overviews that are read from the store at the same time.
const MAX_READS: usize = 32;
/// How long a read may take, including the wait for its turn.
pub(super) const READ_DEADLINE: Duration = Duration::from_secs(8);

/// `None` if this node can't say: the caller reads the store.
pub(crate) type Found = Option<Arc<RoomOverview>>;
type Reading = Shared<BoxFuture<'static, Result<Found, StoreError>>>;

/// The overviews of this node.
pub(crate) struct Overviews {
    store: Arc<dyn Store>,
    remote: Arc<RemoteNodes>,
    turns: Semaphore,
    cache: Mutex<Cache>,
}

enum Slot {
    Known(Arc<RoomOverview>),
    /// The store is being read, by the read with this number. Whatever changes the room replaces the slot, and the answer is not kept.
    Awaited(u64, Reading),
}

impl Slot {
    fn bytes(&self) -> usize {
        SLOT_BYTES + if let Self::Known(overview) = self { overview.bytes() } else { 0 }
    }
}

struct Cache {
    slots: LruCache<RoomId, Slot>,
    bytes: usize,
    reads: u64,
    clear_at: Option<Instant>,
}

impl Cache {
    fn put(&mut self, room: RoomId, slot: Slot) {
        self.bytes += slot.bytes();
        self.bytes -= self.slots.put(room, slot).map_or(0, |old| old.bytes());
        self.shrink();
    }

    fn shrink(&mut self) {
        while self.bytes > MAX_BYTES
            && let Some((_, oldest)) = self.slots.pop_lru()
        {
            self.bytes -= oldest.bytes();
        }
    }

    fn remove(&mut self, room: RoomId) {
        self.bytes -= self.slots.pop(&room).map_or(0, |old| old.bytes());
    }

    fn clear(&mut self) {
        self.slots.clear();
        self.bytes = 0;
    }
}

/// What rooms and the cluster tell.
impl Overviews {
    pub(super) fn new(store: Arc<dyn Store>, remote: Arc<RemoteNodes>) -> Self {
        let cache = Cache { slots: LruCache::unbounded(), bytes: 0, reads: 0, clear_at: None };
        Self { store, remote, turns: Semaphore::new(MAX_READS), cache: Mutex::new(cache) }
    }

    fn cache(&self) -> MutexGuard<'_, Cache> {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        if cache.clear_at.take_if(|at| *at <= Instant::now()).is_some() {
            cache.clear();
        }
        cache
    }

    /// To be asked under the lock, so that [`Self::placement_changed`] misses no overview.
    fn is_here(&self, room: RoomId) -> bool {
        self.remote.room_location(room) == Location::Local
    }

    /// Takes the overview of a room from its owner; `None` if only the store knows it.
    pub(crate) fn replace(&self, room: RoomId, overview: Option<RoomOverview>) {
        let mut cache = self.cache();
        match overview.filter(|_| self.is_here(room)) {
            Some(overview) => cache.put(room, Slot::Known(Arc::new(overview))),
            None => cache.remove(room),
        }
    }

    /// Sets the last message of a room whose settings and members have not changed after `member_seq`. Returns `false` if the overview
    /// has to be [replaced](Self::replace) instead.
    pub(crate) fn set_last(&self, room: RoomId, member_seq: Seq, last: Option<CurrentMessage>) -> bool {
        let cache = &mut *self.cache();
        let Some(Slot::Known(overview)) = cache.slots.get_mut(&room) else { return false };
        if overview.rules.record.applied_seq != member_seq {
            return false;
        }
        cache.bytes -= overview.bytes();
        Arc::make_mut(overview).last = last;
        cache.bytes += overview.bytes();
        cache.shrink();
        true
    }

    pub(crate) fn forget(&self, rooms: impl IntoIterator<Item = RoomId>) {
        let mut cache = self.cache();
        rooms.into_iter().for_each(|room| cache.remove(room));
    }

    pub(super) fn placement_changed(&self) {
        let mut cache = self.cache();
        let moved: Vec<RoomId> =
            cache.slots.iter().map(|(room, _)| *room).filter(|room| !self.is_here(*room)).collect();
        moved.into_iter().for_each(|room| cache.remove(room));
    }

    /// Drops all overviews, now and again at this time.
    pub(super) fn outdate(&self, again_at: Instant) {
        let mut cache = self.cache();
        cache.clear();
        cache.clear_at = Some(again_at);
    }
}

/// What members ask.
impl Overviews {
    /// The overviews of these rooms, in their order. Ends within [`READ_DEADLINE`].
    pub(super) async fn of(self: &Arc<Self>, rooms: &[RoomId]) -> Result<Vec<Found>, StoreError> {
        let lookups: Vec<_> = rooms.iter().map(|room| self.look_up(*room)).collect();
        let found = |lookup: Result<Found, Reading>| async {
            match lookup {
                Ok(found) => Ok(found),
                Err(reading) => reading.await,
            }
        };
        try_join_all(lookups.into_iter().map(found)).await
    }

    fn look_up(self: &Arc<Self>, room: RoomId) -> Result<Found, Reading> {
        let mut cache = self.cache();
        match cache.slots.get(&room) {
            Some(Slot::Known(overview)) => Ok(Some(Arc::clone(overview))),
            Some(Slot::Awaited(_, reading)) => Err(reading.clone()),
            None if !self.is_here(room) => Ok(None),
            None => {
                cache.reads += 1;
                let number = cache.reads;
                // A task of its own, so that it ends even if nobody waits.
                let task = tokio::spawn(Arc::clone(self).read(room, number));
                let reading = task.map(|found| found.unwrap_or(Ok(None))).boxed().shared();
                cache.put(room, Slot::Awaited(number, reading.clone()));
                Err(reading)
            }
        }
    }

    async fn read(self: Arc<Self>, room: RoomId, number: u64) -> Result<Found, StoreError> {
        let read = async {
            let _turn = self.turns.acquire().await;
            Box::pin(RoomOverview::read(&*self.store, room)).await
        };
        let late = || StoreError::Unavailable("too many rooms wait to be read".to_owned());
        let found = timeout(READ_DEADLINE, read)
            .await
            .unwrap_or_else(|_| Err(late()))
            .map(|found| found.map(Arc::new));
        let mut cache = self.cache();
        if matches!(cache.slots.peek(&room), Some(Slot::Awaited(awaited, _)) if *awaited == number) {
            match &found {
                Ok(Some(overview)) => cache.put(room, Slot::Known(Arc::clone(overview))),
                Ok(None) | Err(_) => cache.remove(room),
            }
        }
        match found {
            // One damaged room must not keep its members from their other rooms.
            Err(StoreError::Corrupt(_)) => Ok(None),
            found => found,
        }
    }
}
