//! Adds the new entries of changed rooms to the journals that this server writes, and reports other rooms to their journals' servers.

use std::{collections::HashMap, time::Duration};

use actors::ChangedRooms;
use protocol::{RoomId, Seq};
use store::{
    StoreError,
    rules::programs::{
        backends::BackendId,
        feed::{FeedItem, FeedRoom},
    },
};
use tokio::{sync::Notify, time::sleep};

use super::{
    BATCH, OWN_PAUSE,
    writers::{Addition, Writers, by_backend},
};

/// The pause after a batch. Meanwhile changes collect, so a busy server writes few pages.
const BATCH_PAUSE: Duration = Duration::from_millis(50);

/// Never returns. `grown` learns of the rooms whose messages may be unread, and `overflow` that more rooms have changed than were kept.
pub(super) async fn run(writers: &Writers<'_>, grown: &ChangedRooms, overflow: &Notify) {
    let changed = writers.parts.rooms.changed_backend_rooms();
    loop {
        let (changes, mut pause) = (changed.next().await, BATCH_PAUSE);
        if changes.all {
            overflow.notify_one();
        }
        for (backend, rooms) in by_backend(changes.rooms) {
            if let Err(error) = add(writers, backend, &rooms, grown).await {
                tracing::warn!(%error, "the feeds of backends wait for the database");
                rooms.into_iter().for_each(|room| changed.add(room));
                pause = OWN_PAUSE;
            }
        }
        sleep(pause).await;
    }
}

/// Adds or reports these rooms of a backend, or else leaves them for the next batch.
pub(super) async fn add(
    writers: &Writers<'_>,
    backend: BackendId,
    rooms: &[RoomId],
    grown: &ChangedRooms,
) -> Result<(), StoreError> {
    let (servers, changed) = (writers.parts.rooms.servers(), writers.parts.rooms.changed_backend_rooms());
    for rooms in rooms.chunks(BATCH) {
        if writers.is_elsewhere(backend) {
            rooms
                .iter()
                .filter(|room| !servers.report_to_journal(**room))
                .for_each(|room| changed.add(*room));
        } else {
            let next = if append(writers, backend, rooms).await? { grown } else { &changed };
            rooms.iter().for_each(|room| next.add(*room));
        }
    }
    Ok(())
}

async fn append(writers: &Writers<'_>, backend: BackendId, rooms: &[RoomId]) -> Result<bool, StoreError> {
    let heads = writers.parts.store.heads(rooms).await?;
    let heads: HashMap<RoomId, Seq> = rooms.iter().copied().zip(heads).collect();
    let item = |FeedRoom { room, id, upto: after, .. }| {
        let upto = *heads.get(&room).filter(|head| **head > after)?;
        Some(FeedItem { room, id, after, upto, unread_by: None, notice: None })
    };
    let decide = |positions: Vec<FeedRoom>| Addition {
        items: positions.into_iter().filter_map(item).collect(),
        checked: Vec::new(),
    };
    writers.append(backend, rooms, decide).await
}
