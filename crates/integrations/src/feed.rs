//! The feeds of backends: the entries of all their rooms from one cursor, by request or by webhook.
//!
//! A room only notes in memory that it has changed. The node that owns it then adds the new range to the backend's
//! [journal](store::feed), so a reader's cost follows the entries and not the number of rooms.
//!
//! ```text
//!   room ─▶ journal ─▶ store::feed ─▶ events ─┬─▶ GET /v1/backend/feed
//!              └─▶ unread ──▲                 └─▶ webhook
//! ```

mod events;
mod journal;
mod recipients;
mod unread;
mod webhook;

use std::time::Duration;

use actors::{ChangedRooms, FeedVersions};
pub use events::{FeedBatch, FeedEvent, read_events, read_room};
use store::backends::BackendId;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::outgoing::OutgoingParts;

/// The pause when the store has failed, or this server's limits are reached.
const OWN_PAUSE: Duration = Duration::from_secs(1);
/// Rooms or members that are read at the same time.
const CONCURRENT: usize = 8;

/// The background work for feeds. Cheap to clone.
#[derive(Clone)]
pub struct Feeds(pub OutgoingParts);

impl Feeds {
    /// Keeps the journals for this node's rooms, and delivers to its share of the webhooks, until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        let (parts, grown) = (&self.0, &ChangedRooms::default());
        grown.start();
        let work = async {
            tokio::join!(journal::run(parts, grown), unread::run(parts, grown), webhook::run(parts))
        };
        stop.run_until_cancelled(work).await;
    }
}

/// Signals the changes of one backend's feed.
pub struct FeedWatch {
    backend: BackendId,
    versions: watch::Receiver<FeedVersions>,
    seen: Option<u64>,
}

impl FeedWatch {
    /// Begins to watch. Read the feed afterwards, so that no change is missed.
    pub fn new(backend: BackendId, versions: watch::Receiver<FeedVersions>) -> Self {
        let seen = versions.borrow().get(&backend).copied();
        Self { backend, versions, seen }
    }

    /// Returns when the feed has changed since the last call.
    pub async fn changed(&mut self) {
        let Self { backend, versions, seen } = self;
        let changed = versions.wait_for(|versions| versions.get(backend) != seen.as_ref()).await;
        match changed.map(|versions| versions.get(backend).copied()) {
            Ok(version) => *seen = version,
            // The server stops.
            Err(_) => std::future::pending().await,
        }
    }
}
