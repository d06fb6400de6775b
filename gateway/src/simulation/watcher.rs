//! A device that opens no room, as in the room list of the web client, and everything that it is told.

use std::sync::{Arc, Mutex};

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
use store::{RoomLog, drivers::memory::MemoryStore};
use tokio::time::Instant;

use super::{person::settings, servers::Servers, world::ROOMS};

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
