//! A device that opens no room, as in the room list of the web client, and everything that it is told.

use std::sync::{Arc, Mutex};

use actors::{Clock, session::OwnChange};
use client::{
    Client,
    observe::{Observed, Observer},
};
use futures_util::FutureExt;
use protocol::{RoomId, Seq, UserId};
use rookery_test_support::{
    Random,
    attention::{Check, Event, Log, Times},
};
use store::{
    RoomLog,
    drivers::memory::MemoryStore,
    rules::notifications::inbox::states::{self, Change, Skipped},
};
use tokio::time::Instant;

use super::{person::settings, random::WallClock, servers::Servers, world::ROOMS};

/// The newest entries of a room among which mentions are kept new.
const KEPT_ENTRIES: Seq = 30;

/// Writes events down, each with its time and the newest entry that its room had stored.
#[derive(Clone)]
struct Notes {
    events: Arc<Mutex<Vec<(u64, Seq, Event)>>>,
    store: Arc<MemoryStore>,
    rooms: [RoomId; ROOMS],
    began: Instant,
}

impl Notes {
    fn index(&self, room: RoomId) -> Option<usize> {
        self.rooms.iter().position(|other| *other == room)
    }

    fn add(&self, event: Event) {
        let stored = match event {
            Event::Count { room, .. } | Event::Mark { room, .. } | Event::Preview { room, .. } => self
                .store
                .heads(&[self.rooms[room]])
                .now_or_never()
                .expect("the memory answers at once")
                .expect("it never fails")[0],
            _ => Seq::MAX,
        };
        self.events.lock().expect("no holder panics").push((
            self.began.elapsed().as_micros() as u64,
            stored,
            event,
        ));
    }
}

pub(super) struct Watcher {
    pub(super) user: UserId,
    pub(super) client: Client,
    notes: Notes,
}

impl Watcher {
    pub(super) fn start(
        (user, device): (u128, u128),
        rooms: [RoomId; ROOMS],
        random: &mut Random,
        servers: &Arc<Servers>,
        began: Instant,
    ) -> Self {
        let notes =
            Notes { events: Arc::default(), store: Arc::clone(&servers.database.memory), rooms, began };
        let frames = notes.clone();
        let observer = Observer::new(move |observed| match observed {
            Observed::Received(frame) => {
                Event::in_frame(frame, |room| frames.index(room)).into_iter().for_each(|it| frames.add(it))
            }
            Observed::Lost => frames.add(Event::Lost),
            Observed::Sent(_) | Observed::Seen(..) => {}
        });
        let client = Client::start_observed(
            settings(user, device, random, servers, Arc::default()),
            began,
            observer.with_previews(),
        );
        Self { user: UserId::from_u128(user), client, notes }
    }

    /// Notes what the user does on another device, or what their list shows.
    pub(super) fn note(&self, event: Event) {
        self.notes.add(event);
    }

    /// What a request to change inbox states does, on any server that runs.
    pub(super) async fn tick(&self, room: usize, servers: &Servers) {
        let Some(server) = servers.choose().filter(|server| server.is_ready()) else { return };
        let (id, asked_at) = (self.notes.rooms[room], self.notes.began.elapsed().as_micros() as u64);
        let upto = self.notes.store.heads(&[id]).await.expect("the memory answers")[0];
        let keep = Some(Skipped { after: upto.saturating_sub(KEPT_ENTRIES), upto, thread: None });
        let Some(seq) = self.keep_new(room, Change { keep, ..Change::default() }).await.pop() else { return };
        self.note(Event::Ticks { room, seq });
        self.keep_new(room, Change { done: vec![seq], ..Change::default() }).await;
        // As a request that arrives late.
        self.keep_new(room, Change { keep, ..Change::default() }).await;
        server.users().own_state_changed(self.user, OwnChange::Inbox(id));
        self.note(Event::Changes { asked_at });
    }

    /// Changes the states of a room's items. Returns those that are kept new.
    pub(super) async fn keep_new(&self, room: usize, change: Change) -> Vec<Seq> {
        let Notes { store, rooms, .. } = &self.notes;
        let now = WallClock::new(self.notes.began, 0).now();
        let (items, _) =
            states::change(&**store, self.user, rooms[room], &change, now).await.expect("the memory answers");
        items.iter().filter(|item| item.is_unread).map(|item| item.entry.entry.seq).collect()
    }

    /// The promises that are broken for this device.
    pub(super) fn check(&self, logs: &[Log], times: &Times) -> Vec<String> {
        let mut check = Check::new(self.user, logs.iter().collect(), times);
        self.notes
            .events
            .lock()
            .expect("no holder panics")
            .iter()
            .for_each(|(at, stored, event)| check.step(*at, *stored, event));
        let describe = |found: &rookery_test_support::attention::Violation| {
            format!(
                "{:?}: {} in room {} at {} ms: {}",
                found.promise,
                self.user,
                found.room,
                found.at / 1_000,
                found.text
            )
        };
        check.violations.iter().map(describe).collect()
    }
}
