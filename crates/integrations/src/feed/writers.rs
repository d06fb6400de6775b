//! The journals that this server has written to lately.

use std::collections::{BTreeMap, btree_map::Entry};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, Seq};
use store::{
    StoreError,
    rules::programs::{
        backends::BackendId,
        feed::{FeedItem, FeedRoom, Journal, JournalWriter},
    },
};
use tokio::{
    sync::{Mutex, Notify},
    time::{Instant, sleep, timeout_at},
};

use super::{CONCURRENT, OWN_PAUSE};
use crate::outgoing::OutgoingParts;

pub(super) struct Writers<'a> {
    pub(super) parts: &'a OutgoingParts,
    open: Mutex<BTreeMap<BackendId, JournalWriter<'a>>>,
    /// Wakes [`Self::store_positions`].
    used: Notify,
}

/// The arguments of [`JournalWriter::append`].
#[derive(Default)]
pub(super) struct Addition {
    pub(super) items: Vec<FeedItem>,
    pub(super) checked: Vec<(RoomId, Seq)>,
}

pub(super) fn by_backend(rooms: impl IntoIterator<Item = RoomId>) -> BTreeMap<BackendId, Vec<RoomId>> {
    let mut grouped: BTreeMap<BackendId, Vec<RoomId>> = BTreeMap::new();
    for (backend, room) in rooms.into_iter().filter_map(|room| Some((BackendId::of_room(room)?, room))) {
        grouped.entry(backend).or_default().push(room);
    }
    grouped
}

impl<'a> Writers<'a> {
    pub(super) fn new(parts: &'a OutgoingParts) -> Self {
        Self { parts, open: Mutex::default(), used: Notify::new() }
    }

    pub(super) fn is_elsewhere(&self, backend: BackendId) -> bool {
        !self.parts.rooms.servers().writes_journal(backend)
    }

    /// How far these rooms are in the journal.
    pub(super) async fn positions(
        &self,
        backend: BackendId,
        rooms: &[RoomId],
    ) -> Result<Vec<FeedRoom>, StoreError> {
        let mut open = self.open.lock().await;
        let writer = match open.entry(backend) {
            Entry::Occupied(writer) => writer.into_mut(),
            Entry::Vacant(place) => place.insert(self.open_writer(backend).await?),
        };
        current(writer, rooms).await
    }

    /// Appends what `decide` makes of the present positions of these rooms. `false` if another server came first: try again.
    pub(super) async fn append(
        &self,
        backend: BackendId,
        rooms: &[RoomId],
        decide: impl FnOnce(Vec<FeedRoom>) -> Addition + Send,
    ) -> Result<bool, StoreError> {
        let mut open = self.open.lock().await;
        // It is put back only after a success.
        let mut writer = match open.remove(&backend) {
            Some(writer) => writer,
            None => self.open_writer(backend).await?,
        };
        let Addition { items, checked } = decide(current(&writer, rooms).await?);
        if !writer.append(&items, &checked, self.parts.clock.now()).await? {
            return Ok(false);
        }
        if !items.is_empty() {
            self.parts.rooms.servers().feed_changed(backend);
        }
        open.insert(backend, writer);
        self.used.notify_one();
        Ok(true)
    }

    async fn open_writer(&self, backend: BackendId) -> Result<JournalWriter<'a>, StoreError> {
        self.used.notify_one();
        JournalWriter::open(Journal::of(&*self.parts.store, backend)).await
    }

    /// Stores positions when they are due. Never returns.
    pub(super) async fn store_positions(&self) {
        loop {
            match self.store_due().await {
                Ok(Some(due)) => _ = timeout_at(due, self.used.notified()).await,
                Ok(None) => self.used.notified().await,
                Err(error) => {
                    tracing::warn!(%error, "can't store the positions of a feed: trying again");
                    sleep(OWN_PAUSE).await;
                }
            }
        }
    }

    /// Returns when more is due.
    async fn store_due(&self) -> Result<Option<Instant>, StoreError> {
        let mut open = self.open.lock().await;
        for writer in open.values_mut() {
            writer.store_due(Instant::now()).await?;
        }
        open.retain(|_, writer| writer.due_at().is_some());
        Ok(open.values().filter_map(JournalWriter::due_at).min())
    }

    /// Stores all positions, because the server may stay off until the pages have expired.
    pub(super) async fn close(self) {
        for writer in self.open.into_inner().into_values() {
            if let Err(error) = writer.close().await {
                tracing::debug!(%error, "the next writer of a feed finds its positions in the journal");
            }
        }
    }
}

async fn current(writer: &JournalWriter<'_>, rooms: &[RoomId]) -> Result<Vec<FeedRoom>, StoreError> {
    let reads: Vec<_> = rooms.iter().map(|room| writer.current(*room)).collect();
    let found: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}
