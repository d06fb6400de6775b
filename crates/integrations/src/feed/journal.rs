//! Adds the new entries of this node's rooms to the journals of their backends.
//!
//! What a crashed server had not added yet is found by comparing each room's head with its [`FeedRoom`]. That scan runs at the start and
//! when rooms move, and is the only work that grows with the number of rooms.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use actors::ChangedRooms;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::RoomId;
use store::{
    StoreError,
    backends::{Backend, BackendId},
    documents::{MAX_DOCUMENTS, Records},
    feed::{FeedItem, FeedRoom, Journal},
    kinds::SLOTS,
};
use tokio::time::{Instant, sleep, timeout_at};

use super::{CONCURRENT, OWN_PAUSE};
use crate::outgoing::OutgoingParts;

/// The pause after a batch. Meanwhile changes collect, so a busy server writes few pages.
const BATCH_PAUSE: Duration = Duration::from_millis(50);
/// Rooms of one batch.
const BATCH: usize = 200;
/// After a move, a room's earlier owner may still have appended an entry, and then crashed.
const SECOND_SCAN: Duration = Duration::from_secs(2 * 60);
/// Between further scans.
const SCAN_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

/// Never returns. `grown` learns of the rooms whose messages may be unread.
pub(super) async fn run(parts: &OutgoingParts, grown: &ChangedRooms) {
    let changed = parts.rooms.changed_backend_rooms();
    changed.add_all();
    let mut next_scan = Instant::now() + SECOND_SCAN;
    loop {
        let changes = timeout_at(next_scan, changed.next()).await;
        let result = match &changes {
            Ok(changes) if !changes.all => add_changed(parts, &changes.rooms, grown).await,
            Ok(_) | Err(_) => {
                next_scan = Instant::now() + if changes.is_ok() { SECOND_SCAN } else { SCAN_INTERVAL };
                scan(parts, grown).await
            }
        };
        if let Err(error) = &result {
            tracing::warn!(%error, "the feeds of backends wait for the database");
            match changes {
                Ok(changes) if !changes.all => changes.rooms.into_iter().for_each(|room| changed.add(room)),
                Ok(_) | Err(_) => changed.add_all(),
            }
        }
        sleep(if result.is_ok() { BATCH_PAUSE } else { OWN_PAUSE }).await;
    }
}

async fn add_changed(
    parts: &OutgoingParts,
    rooms: &BTreeSet<RoomId>,
    grown: &ChangedRooms,
) -> Result<(), StoreError> {
    let records = &Records::<FeedRoom>::new(&*parts.store);
    let read = stream::iter(rooms.iter().copied()).map(|room| records.get(FeedRoom::key_of(room)));
    let found: Vec<Option<FeedRoom>> = read.buffered(CONCURRENT).try_collect().await?;
    add(parts, &Vec::from_iter(found.into_iter().flatten()), grown).await
}

async fn scan(parts: &OutgoingParts, grown: &ChangedRooms) -> Result<(), StoreError> {
    let backends = Records::<Backend>::new(&*parts.store).list(0).await?;
    for slot in (0..SLOTS).filter(|_| !backends.is_empty()) {
        let mut next = Some(0);
        while let Some(first) = next {
            let mut rooms = Records::<FeedRoom>::new(&*parts.store).list_from(slot, first).await?;
            next = rooms.get(MAX_DOCUMENTS - 1).map(|last| last.room.as_u128() + 1);
            rooms.retain(|room| parts.rooms.is_local(room.room));
            add(parts, &rooms, grown).await?;
        }
    }
    // Their webhooks may be this node's now.
    backends.iter().for_each(|backend| parts.rooms.servers().feed_changed(backend.id));
    Ok(())
}

async fn add(parts: &OutgoingParts, rooms: &[FeedRoom], grown: &ChangedRooms) -> Result<(), StoreError> {
    for rooms in rooms.chunks(BATCH) {
        let heads = parts.store.heads(&Vec::from_iter(rooms.iter().map(|room| room.room))).await?;
        let mut items = BTreeMap::<BackendId, Vec<FeedItem>>::new();
        for (FeedRoom { room, id, upto, .. }, head) in rooms.iter().zip(&heads) {
            if let Some(backend) = BackendId::of_room(*room).filter(|_| head > upto) {
                let item =
                    FeedItem { room: *room, id: id.clone(), after: *upto, upto: *head, unread_by: None };
                items.entry(backend).or_default().push(item);
            }
        }
        for (backend, items) in items {
            append(parts, backend, items).await?;
        }
        let unchecked = rooms.iter().zip(heads).filter(|(room, head)| room.checked < *head);
        unchecked.for_each(|(room, _)| grown.add(room.room));
    }
    Ok(())
}

async fn append(parts: &OutgoingParts, backend: BackendId, items: Vec<FeedItem>) -> Result<(), StoreError> {
    Journal::of(&*parts.store, backend).append(&items, parts.clock.now()).await?;
    parts.rooms.servers().feed_changed(backend);
    let records = &Records::<FeedRoom>::new(&*parts.store);
    let advance = |FeedItem { room, upto, .. }| async move {
        let raised =
            |stored: Option<FeedRoom>| Some(FeedRoom { upto, ..stored.filter(|stored| stored.upto < upto)? });
        records.change(FeedRoom::key_of(room), raised).await.map(drop)
    };
    stream::iter(items).map(advance).buffer_unordered(CONCURRENT).try_collect().await
}
