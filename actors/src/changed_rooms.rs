//! Which rooms have changed, for whoever derives something from their logs in the background.

use std::{
    collections::{BTreeSet, HashMap, VecDeque},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use protocol::{RoomId, Seq};
use telemetry::TraceContext;
use tokio::sync::{Notify, watch};

/// Rooms that are remembered one by one. When more have changed before somebody asks, all count as changed.
const MAX_ROOMS: usize = 100_000;
/// Traces that are kept for a watched room. A newer one replaces the oldest.
const MAX_TRACES: usize = 256;

/// Rooms whose logs have new entries, or have lost old ones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RoomChanges {
    /// These.
    pub rooms: BTreeSet<RoomId>,
    /// Any room: there were too many.
    pub all: bool,
}

#[derive(Debug, Default)]
struct WatchedRoom {
    changed: watch::Sender<()>,
    /// The log does not store traces.
    traces: VecDeque<(Seq, TraceContext)>,
}

/// Collects the changes on this node. Rooms never wait for it.
#[derive(Debug, Default)]
pub struct ChangedRooms {
    /// Nothing is collected before somebody has asked.
    is_wanted: AtomicBool,
    /// Whether any room has changed since [`Self::take_activity`].
    is_active: AtomicBool,
    waiting: Mutex<RoomChanges>,
    changed: Notify,
    /// Whether [`Self::watch`] was ever called.
    is_watched: AtomicBool,
    watched: Mutex<HashMap<RoomId, WatchedRoom>>,
}

impl ChangedRooms {
    /// Begins to collect.
    pub fn start(&self) {
        self.is_wanted.store(true, Ordering::Relaxed);
    }

    /// Signals the changes of one room, apart from [`Self::next`].
    pub fn watch(&self, room: RoomId) -> watch::Receiver<()> {
        self.is_watched.store(true, Ordering::SeqCst);
        let mut watched = self.watched();
        watched.retain(|_, room| !room.changed.is_closed());
        watched.entry(room).or_default().changed.subscribe()
    }

    /// Remembers the traces of new entries, if their room is watched.
    pub(crate) fn keep_traces(&self, room: RoomId, traces: Vec<(Seq, TraceContext)>) {
        if !traces.is_empty()
            && let Some(watched) = self.watched().get_mut(&room)
        {
            watched.traces.extend(traces);
            watched.traces.drain(..watched.traces.len().saturating_sub(MAX_TRACES));
        }
    }

    /// The trace of a recent entry of a watched room; none if it was not traced.
    pub fn trace_of(&self, room: RoomId, seq: Seq) -> TraceContext {
        let watched = self.watched();
        let found = watched.get(&room).and_then(|room| room.traces.iter().find(|(traced, _)| *traced == seq));
        found.map_or(TraceContext::NONE, |(_, trace)| *trace)
    }

    /// A room has changed.
    pub fn add(&self, room: RoomId) {
        if self.is_watched.load(Ordering::SeqCst)
            && let Some(watched) = self.watched().get(&room)
        {
            watched.changed.send_replace(());
        }
        if !self.is_wanted.load(Ordering::Relaxed) {
            return;
        }
        self.is_active.store(true, Ordering::Relaxed);
        let mut waiting = self.waiting();
        if waiting.all {
            return;
        }
        if waiting.rooms.insert(room) {
            self.changed.notify_one();
        }
        if waiting.rooms.len() > MAX_ROOMS {
            *waiting = RoomChanges { rooms: BTreeSet::new(), all: true };
        }
    }

    /// Any room may have changed, or have become one of this node.
    pub fn add_all(&self) {
        if self.is_wanted.load(Ordering::Relaxed) {
            *self.waiting() = RoomChanges { rooms: BTreeSet::new(), all: true };
            self.changed.notify_one();
        }
    }

    /// Whether any room has changed since the last call.
    pub fn take_activity(&self) -> bool {
        self.is_active.swap(false, Ordering::Relaxed)
    }

    /// What has changed since the last call. Waits until something has. Only one caller at a time gets changes.
    pub async fn next(&self) -> RoomChanges {
        loop {
            let changes = std::mem::take(&mut *self.waiting());
            if changes != RoomChanges::default() {
                return changes;
            }
            self.changed.notified().await;
        }
    }

    fn watched(&self) -> MutexGuard<'_, HashMap<RoomId, WatchedRoom>> {
        self.watched.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn waiting(&self) -> MutexGuard<'_, RoomChanges> {
        // No code panics while it holds this.
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_room_that_changes_often_is_named_once() {
        let changed = ChangedRooms::default();
        changed.add(RoomId::from_u128(1));
        changed.start();
        for room in [3, 2, 3] {
            changed.add(RoomId::from_u128(room));
        }
        let rooms = [2, 3].map(RoomId::from_u128).into();
        assert_eq!(changed.next().await, RoomChanges { rooms, all: false });
        assert!(changed.waiting().rooms.is_empty());
    }

    #[tokio::test]
    async fn too_many_rooms_count_as_all() {
        let changed = ChangedRooms::default();
        changed.start();
        (0..=MAX_ROOMS as u128).for_each(|room| changed.add(RoomId::from_u128(room)));
        changed.add(RoomId::from_u128(7));
        assert_eq!(changed.next().await, RoomChanges { rooms: BTreeSet::new(), all: true });
    }
}
