//! The feeds of backends: the entries of all their rooms from one cursor, by request or by webhook.
//!
//! A room only reports that it has changed, to the one server that writes the backend's [journal](store::rules::programs::feed). That server adds the
//! new range, so a reader's cost follows the entries and not the number of rooms.
//!
//! ```text
//!   room ──┬─▶ journal ─▶ writers ─▶ store::rules::programs::feed ─▶ events ─┬─▶ GET /v1/backend/feed
//!   scans ─┘      └─▶ unread ──▲                            └─▶ webhook
//! ```

mod event;
mod events;
mod journal;
mod recipients;
mod scans;
mod unread;
mod webhook;
mod writers;

use std::time::Duration;

use actors::{ChangedRooms, FeedVersions};
pub use event::FeedEvent;
pub use events::FeedBatch;
use protocol::Seq;
use store::{
    StoreError,
    rules::programs::{
        backends::{Backend, BackendId},
        feed::FeedCursor,
    },
};
use tokio::{
    sync::{Notify, watch},
    time::timeout,
};
use tokio_util::sync::CancellationToken;

use self::writers::Writers;
use crate::outgoing::OutgoingParts;

/// The pause when the store has failed, or this server's limits are reached.
const OWN_PAUSE: Duration = Duration::from_secs(1);
/// Rooms or members that are read at the same time.
const CONCURRENT: usize = 16;
/// Rooms of one batch.
const BATCH: usize = 200;
/// How long a server that stops may store positions. The journal has them, too.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The background work for feeds. Cheap to clone.
#[derive(Clone)]
pub struct Feeds(OutgoingParts);

impl Feeds {
    /// Nothing happens before [`Self::run`].
    pub const fn new(parts: OutgoingParts) -> Self {
        Self(parts)
    }

    /// The events of a backend's rooms after a cursor.
    pub async fn read(&self, backend: &Backend, after: Option<FeedCursor>) -> Result<FeedBatch, StoreError> {
        events::read_events(&*self.0.store, backend, after).await
    }

    /// The entries of one room as events.
    pub async fn read_room(
        &self,
        backend: &Backend,
        room: &str,
        after: Seq,
        limit: usize,
    ) -> Result<Vec<FeedEvent>, StoreError> {
        events::read_room(&*self.0.store, backend, room, after, limit).await
    }

    /// Begins to watch a feed. Read it afterwards, so that no change is missed.
    pub fn watch(&self, backend: BackendId) -> FeedWatch {
        FeedWatch::new(backend, self.0.rooms.servers().feed_versions())
    }

    /// Asks the server that writes a feed's journal to announce its next change.
    pub fn request_announcement(&self, backend: BackendId) {
        self.0.rooms.servers().watch_feed(backend);
    }

    /// Writes this server's share of the journals, and delivers to their webhooks, until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let (parts, grown) = (&self.0, &ChangedRooms::default());
        grown.start();
        let (writers, overflow) = (Writers::new(parts), &Notify::new());
        // Before the first scan, so that no change is missed.
        parts.rooms.changed_backend_rooms();
        let work = async {
            tokio::join!(
                journal::run(&writers, grown, overflow),
                scans::run(&writers, grown, overflow),
                unread::run(&writers, grown, overflow),
                writers.store_positions(),
                webhook::run(parts)
            )
        };
        stop.run_until_cancelled(Box::pin(work)).await;
        let _ = timeout(CLOSE_TIMEOUT, writers.close()).await;
    }
}

/// Signals the changes of one backend's feed.
pub struct FeedWatch {
    backend: BackendId,
    versions: watch::Receiver<FeedVersions>,
    seen: u64,
}

impl FeedWatch {
    /// Begins to watch. Read the feed afterwards, so that no change is missed.
    fn new(backend: BackendId, versions: watch::Receiver<FeedVersions>) -> Self {
        let seen = versions.borrow().get(&backend).copied().unwrap_or(0);
        Self { backend, versions, seen }
    }

    /// Returns when the feed has changed since the last call.
    pub async fn changed(&mut self) {
        let Self { backend, versions, seen } = self;
        let changed = versions.wait_for(|versions| versions.get(backend) > Some(seen)).await;
        match changed.map(|versions| versions[backend]) {
            Ok(version) => *seen = version,
            // The server stops.
            Err(_) => std::future::pending().await,
        }
    }
}
