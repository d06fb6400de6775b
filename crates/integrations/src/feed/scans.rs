//! Finds the changes of rooms that were never reported, by comparing each room's head with its position in the journal.
//!
//! This is the only work that grows with the number of rooms. A server scans a backend when it takes over its journal, and all its
//! backends after another server has crashed or a link was down.

use std::{collections::BTreeMap, time::Duration};

use actors::ChangedRooms;
use protocol::RoomId;
use store::{
    StoreError,
    rules::programs::{
        backends::{Backend, BackendId},
        feed::FeedRoom,
    },
    traits::{
        documents::{MAX_DOCUMENTS, Records},
        kinds::SLOTS,
    },
};
use tokio::{
    sync::Notify,
    time::{Instant, sleep, sleep_until},
};

use super::{BATCH, OWN_PAUSE, journal, writers::Writers};

/// An append of a crashed server may take effect late, and a report may still have gone to the journal's previous server.
const SECOND_SCAN: Duration = Duration::from_secs(2 * 60);
/// Between further scans.
const SCAN_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

/// The backends that this server has scanned since it writes their journals, each with the time of its next scan.
type Schedule = BTreeMap<BackendId, Instant>;

/// Never returns.
pub(super) async fn run(writers: &Writers<'_>, grown: &ChangedRooms, overflow: &Notify) {
    let servers = writers.parts.rooms.servers();
    let (mut changes, mut schedule) = (servers.cluster_changes(), Schedule::new());
    let mut losses = *changes.borrow_and_update();
    loop {
        let next = match scan_due(writers, grown, &mut schedule).await {
            Ok(()) => schedule.values().copied().fold(Instant::now() + SCAN_INTERVAL, Instant::min),
            Err(error) => {
                tracing::warn!(%error, "the feeds of backends wait for the database");
                sleep(OWN_PAUSE).await;
                Instant::now()
            }
        };
        tokio::select! {
            Ok(()) = changes.changed() => {
                let before = std::mem::replace(&mut losses, *changes.borrow_and_update());
                if losses != before {
                    schedule.clear();
                }
            }
            () = overflow.notified() => schedule.clear(),
            () = sleep_until(next) => {}
        }
    }
}

async fn scan_due(
    writers: &Writers<'_>,
    grown: &ChangedRooms,
    schedule: &mut Schedule,
) -> Result<(), StoreError> {
    let servers = writers.parts.rooms.servers();
    schedule.retain(|backend, _| servers.writes_journal(*backend));
    for Backend { id, .. } in Records::new(&*writers.parts.store).list_all(0).await? {
        let pause = match schedule.get(&id) {
            _ if !servers.writes_journal(id) => continue,
            None => SECOND_SCAN,
            Some(due) if *due <= Instant::now() => SCAN_INTERVAL,
            Some(_) => continue,
        };
        // Its webhook may be this server's now.
        servers.feed_changed(id);
        scan(writers, id, grown).await?;
        schedule.insert(id, Instant::now() + pause);
    }
    Ok(())
}

async fn scan(writers: &Writers<'_>, backend: BackendId, grown: &ChangedRooms) -> Result<(), StoreError> {
    let store = &*writers.parts.store;
    for slot in 0..SLOTS {
        let mut next = Some(backend.first_room().as_u128());
        while let Some(first) = next {
            let mut rooms = Records::<FeedRoom>::new(store).list_from(slot, first).await?;
            rooms.retain(|feed| BackendId::of_room(feed.room) == Some(backend));
            next = rooms.get(MAX_DOCUMENTS - 1).map(|last| last.room.as_u128() + 1);
            for rooms in rooms.chunks(BATCH) {
                let ids: Vec<RoomId> = rooms.iter().map(|feed| feed.room).collect();
                let heads = store.heads(&ids).await?;
                let behind: Vec<RoomId> = rooms
                    .iter()
                    .zip(heads)
                    .filter(|(feed, head)| feed.checked < *head)
                    .map(|(feed, _)| feed.room)
                    .collect();
                journal::add(writers, backend, &behind, grown).await?;
            }
        }
    }
    Ok(())
}
