//! Fills the index from the rooms' logs.
//!
//! The index has its own position for each room. The indexer reads what comes after it, and writes both together. So nothing is
//! lost or indexed twice when a server stops at any moment, and an empty index is filled again while the server runs.

mod pace;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use actors::{ChangedRooms, changed_rooms::RoomChanges};
use protocol::{
    Kind, RoomId, Seq,
    entry::{Durability, RoomChange},
    limits::MAX_COUNTER,
};
use store::{
    Store, StoreError,
    traits::{
        log::{BUCKET_ROWS, Row},
        members::RoomRecord,
        paging::Pager,
    },
};
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::CancellationToken;

use self::pace::Pace;
use crate::{
    document::Document,
    finder::SearchError,
    index::{Forget, IndexError, MessageIndex, RoomUpdate},
};

/// Rows per query: with the longest messages, 3 MB.
const ROWS: usize = 200;
/// Most rooms have few new rows. So many are read of so many rooms together: with the longest messages, 8 MB.
const FIRST_ROWS: usize = 8;
const ROOMS_AT_ONCE: usize = 64;
/// Rooms that are compared with the index together.
const ROOMS: usize = 500;
/// How long changes are collected. New messages are found after this time and that of writing them.
const DELAY: Duration = Duration::from_secs(1);
/// Between two comparisons of all rooms with the index.
const COMPARE_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// How often a remote index is checked for a loss while nothing is written.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// After an error.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// Requests to forget that wait for the indexer. Those who make more wait themselves.
const REQUESTS: usize = 16;
/// In place of a number of losses, while rooms are compared with the index.
const INCOMPLETE: u64 = u64::MAX;

/// Fills an index. See the top of this file.
pub struct Indexer {
    store: Arc<dyn Store>,
    index: Arc<dyn MessageIndex>,
    requests: mpsc::Receiver<Request>,
    /// The number of [`MessageIndex::losses`] after which all rooms were indexed, or [`INCOMPLETE`].
    complete_after: Arc<AtomicU64>,
    is_local: IsLocal,
    /// `None` before it runs.
    changed: Option<Arc<ChangedRooms>>,
}

/// Whether this server indexes a room. Of several, each does so for the rooms that it owns.
pub type IsLocal = Arc<dyn Fn(RoomId) -> bool + Send + Sync>;

struct Request {
    what: Forget,
    reply: oneshot::Sender<Result<(), IndexError>>,
}

/// A change of the index that the log asks for.
enum Change {
    Update(Vec<RoomUpdate>, Pace),
    Forget(RoomId),
}

/// What others ask the indexer.
#[derive(Clone)]
pub struct IndexerHandle {
    requests: mpsc::Sender<Request>,
    complete_after: Arc<AtomicU64>,
    losses: watch::Receiver<u64>,
}

impl IndexerHandle {
    /// Whether the index has all rooms of this server. Older messages may be missing until then.
    pub fn is_complete(&self) -> bool {
        self.complete_after.load(Ordering::Relaxed) == *self.losses.borrow()
    }

    /// Removes something from the index. What the log still has is found again only after [`Forget::All`] and
    /// [`Forget::Room`].
    ///
    /// # Errors
    /// When the index fails, or the indexer has ended.
    pub async fn forget(&self, what: Forget) -> Result<(), IndexError> {
        let ended = || IndexError::Unavailable("the server stops".to_owned());
        let (reply, answer) = oneshot::channel();
        self.requests.send(Request { what, reply }).await.map_err(|_| ended())?;
        answer.await.map_err(|_| ended())?
    }
}

impl Indexer {
    /// An indexer that is not running yet, and its handle.
    pub fn new(
        store: Arc<dyn Store>,
        index: Arc<dyn MessageIndex>,
        is_local: IsLocal,
    ) -> (Self, IndexerHandle) {
        let (sender, requests) = mpsc::channel(REQUESTS);
        let complete_after = Arc::new(AtomicU64::new(INCOMPLETE));
        let handle = IndexerHandle {
            requests: sender,
            complete_after: Arc::clone(&complete_after),
            losses: index.losses(),
        };
        (Self { store, index, requests, complete_after, is_local, changed: None }, handle)
    }

    /// Indexes what is missing, and then what changes, until `stop`.
    pub async fn run(mut self, changed: Arc<ChangedRooms>, stop: CancellationToken) {
        let mut waiting = RoomChanges { rooms: BTreeSet::new(), all: true };
        self.changed = Some(Arc::clone(&changed));
        loop {
            let delay = match self.index(&mut waiting, &stop).await {
                Ok(()) => DELAY,
                Err(error) => {
                    tracing::warn!(%error, "messages can't be indexed for search: trying again");
                    RETRY_DELAY
                }
            };
            let is_idle = waiting == RoomChanges::default();
            tokio::select! {
                () = stop.cancelled() => return,
                Some(request) = self.requests.recv() => {
                    waiting.all |= matches!(request.what, Forget::All | Forget::Room(_));
                    let _ = request.reply.send(self.index.forget(request.what).await); // nobody may be waiting
                    continue;
                }
                RoomChanges { rooms, all } = changed.next(), if is_idle => {
                    waiting.rooms.extend(rooms);
                    waiting.all |= all;
                }
                () = tokio::time::sleep(delay), if !is_idle => continue,
                () = until_lost(&*self.index, self.complete_after.load(Ordering::Relaxed)), if is_idle => {}
                // A server that has failed may have left something behind.
                () = tokio::time::sleep(COMPARE_INTERVAL), if is_idle => waiting.all = true,
            }
            // Collects what follows at once, so that a busy room is read once for many messages.
            tokio::select! {
                () = stop.cancelled() => return,
                () = tokio::time::sleep(delay) => {}
            }
        }
    }

    /// Indexes rooms, and removes those from `waiting` that are done.
    async fn index(&self, waiting: &mut RoomChanges, stop: &CancellationToken) -> Result<(), SearchError> {
        let losses = *self.index.losses().borrow();
        waiting.all |= self.complete_after.load(Ordering::Relaxed) != losses;
        if waiting.all {
            self.complete_after.store(INCOMPLETE, Ordering::Relaxed);
            if !self.index_all(stop).await? {
                return Ok(());
            }
            waiting.all = false;
            self.complete_after.store(losses, Ordering::Relaxed);
        }
        while !waiting.rooms.is_empty() {
            let rooms: Vec<RoomId> = waiting.rooms.iter().take(ROOMS).copied().collect();
            if !self.index_rooms(&rooms, stop).await? {
                break;
            }
            rooms.iter().for_each(|room| {
                waiting.rooms.remove(room);
            });
        }
        Ok(())
    }

    /// Whether something else comes first. What is done stays so, and the rest is found again.
    fn is_interrupted(&self, stop: &CancellationToken) -> bool {
        stop.is_cancelled() || !self.requests.is_empty()
    }

    /// Compares all rooms with the index, and indexes what it lacks. Returns whether it has come to the end, rather than been
    /// interrupted by `stop` or a request.
    ///
    /// # Errors
    /// When the store or the index fails. What was indexed stays so.
    pub async fn index_all(&self, stop: &CancellationToken) -> Result<bool, SearchError> {
        let mut pager = Pager::default();
        while pager.has_more() {
            let page = pager.advance(self.store.all_rooms(pager.cursor(), ROOMS).await?);
            let rooms: Vec<RoomId> =
                page.iter().filter(|room| has_messages(room)).map(|room| room.room).collect();
            let rooms: Vec<RoomId> = rooms.into_iter().filter(|room| (self.is_local)(*room)).collect();
            let heads = self.store.heads(&rooms).await?;
            let positions = self.index.positions(&rooms).await?;
            let current = self.index.current_positions(&rooms).await?;
            let mut behind = Vec::new();
            for (((room, head), position), current) in
                rooms.into_iter().zip(heads).zip(positions).zip(current)
            {
                if position.max(current) > head {
                    // The log has lost its end, which a restored backup or a power loss can do.
                    self.index.forget(Forget::Room(room)).await?;
                }
                // Retention may have removed something of a long one.
                if position != head || current != head || head > BUCKET_ROWS {
                    behind.push(room);
                }
            }
            if !self.index_rooms(&behind, stop).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Indexes what the index lacks of these rooms. Returns whether that is all, as [`Self::index_all`].
    ///
    /// # Errors
    /// When the store or the index fails. What was indexed stays so.
    pub async fn index_rooms(&self, rooms: &[RoomId], stop: &CancellationToken) -> Result<bool, SearchError> {
        // The log is read while the index writes the batch before.
        let (sender, receiver) = mpsc::channel(1);
        let (read, written) = tokio::join!(self.read_rooms(rooms, stop, sender), self.write(receiver, stop));
        written?;
        read
    }

    async fn write(
        &self,
        mut changes: mpsc::Receiver<Change>,
        stop: &CancellationToken,
    ) -> Result<(), IndexError> {
        while let Some(change) = changes.recv().await {
            match change {
                Change::Update(updates, pace) => {
                    let began = Instant::now();
                    self.index.update(updates).await?;
                    let pause = tokio::time::sleep(pace.pause_after(began.elapsed()));
                    stop.run_until_cancelled(pause).await;
                }
                Change::Forget(room) => self.index.forget(Forget::Room(room)).await?,
            }
        }
        Ok(())
    }

    /// Reads what the index lacks. Also ends when nobody receives the changes any more, which then says why.
    async fn read_rooms(
        &self,
        rooms: &[RoomId],
        stop: &CancellationToken,
        changes: mpsc::Sender<Change>,
    ) -> Result<bool, SearchError> {
        let mut positions = self.positions(rooms).await?.into_iter();
        let (mut batch, mut size, mut bytes) = (Vec::new(), 0, 0);
        let (mut pace, mut first_pages) = (self.next_pace(), Vec::new().into_iter());
        while let rest @ &[(room, mut position), ..] = positions.as_slice() {
            if first_pages.as_slice().is_empty() {
                let next = &rest[..rest.len().min(ROOMS_AT_ONCE)];
                first_pages = self.store.rows_after_each(next, FIRST_ROWS).await?.into_iter();
            }
            positions.next();
            let mut first_page = first_pages.next();
            let mut is_last = false;
            while !is_last {
                if self.is_interrupted(stop) {
                    let _ = changes.send(Change::Update(batch, pace)).await; // returns the same if it fails
                    return Ok(false);
                }
                let before = bytes;
                let rows;
                (rows, is_last) = match first_page.take().filter(|page| page.len() < FIRST_ROWS) {
                    Some(page) => {
                        bytes += bytes_of(&page);
                        (page, true)
                    }
                    None => self.rows_after(room, position, pace, (size, &mut bytes)).await?,
                };
                let Some(last) = rows.last().map(|row| row.seq) else {
                    batch.extend(self.removed_by_retention(room, position).await?);
                    break;
                };
                let count = rows.len();
                let Some(update) = self.changes_of(room, position, rows).await? else {
                    bytes = before;
                    if changes.send(Change::Forget(room)).await.is_err() {
                        return Ok(false);
                    }
                    break;
                };
                batch.push(update);
                size += count;
                position = last;
                // A batch has each room once.
                if size >= pace.rows || bytes >= pace.bytes || !is_last {
                    if changes.send(Change::Update(std::mem::take(&mut batch), pace)).await.is_err() {
                        return Ok(false);
                    }
                    (size, bytes, pace) = (0, 0, self.next_pace());
                }
            }
        }
        Ok(batch.is_empty() || changes.send(Change::Update(batch, pace)).await.is_ok())
    }

    /// Those of the rooms that may have messages, each with its position in the index.
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<(RoomId, Seq)>, SearchError> {
        let (any, current) =
            tokio::try_join!(self.index.positions(rooms), self.index.current_positions(rooms))?;
        let mut positions = Vec::with_capacity(rooms.len());
        for (room, (any, current)) in rooms.iter().copied().zip(std::iter::zip(any, current)) {
            // An older server that forgets a room knows only of the first.
            let position = any.min(current);
            if position > 0 || self.store.room(room).await?.as_ref().is_some_and(has_messages) {
                positions.push((room, position));
            }
        }
        Ok(positions)
    }

    fn next_pace(&self) -> Pace {
        Pace::next(self.index.is_on_this_machine(), self.changed.as_ref())
    }

    /// The rows that fill a batch of `size` rows and `bytes`, or all that there are, and whether these are the last.
    async fn rows_after(
        &self,
        room: RoomId,
        position: Seq,
        pace: Pace,
        (size, bytes): (usize, &mut usize),
    ) -> Result<(Vec<Row>, bool), StoreError> {
        let mut rows = Vec::new();
        while size + rows.len() < pace.rows && *bytes < pace.bytes {
            let after = rows.last().map_or(position, |row: &Row| row.seq);
            let page = self.store.rows_after(room, after, MAX_COUNTER, ROWS).await?;
            let is_last = page.len() < ROWS;
            *bytes += bytes_of(&page);
            rows.extend(page);
            if is_last {
                return Ok((rows, true));
            }
        }
        Ok((rows, false))
    }

    /// What these rows, which come after `position`, change in the index; `None` if the room is deleted.
    async fn changes_of(
        &self,
        room: RoomId,
        position: Seq,
        rows: Vec<Row>,
    ) -> Result<Option<RoomUpdate>, StoreError> {
        let mut documents: BTreeMap<Seq, Document> = BTreeMap::new();
        let mut deleted = BTreeSet::new();
        let upto = rows.last().map_or(position, |row| row.seq);
        for row in &rows {
            match (&row.kind, row.target) {
                (Kind::Message | Kind::Reply, _) => {
                    documents.extend(Document::of(row).map(|document| (row.seq, document)));
                }
                (Kind::Edit, Some(target)) if !deleted.contains(&target) => {
                    let known = match documents.remove(&target) {
                        None if target <= position => self.document(room, target).await?,
                        known => known,
                    };
                    documents.extend(known.map(|document| (target, document.edited(row))));
                }
                (Kind::Deletion, Some(target)) => {
                    documents.remove(&target);
                    deleted.insert(target);
                }
                (Kind::Room, _) if deletes_room(row) => return Ok(None),
                _ => {}
            }
        }
        let first = self.store.retention_state(room).await?.first();
        documents.retain(|seq, _| *seq >= first);
        let (documents, deleted) = (documents.into_values().collect(), deleted.into_iter().collect());
        Ok(Some(RoomUpdate { room, upto, documents, deleted, first }))
    }

    /// The same without new rows: old ones may be gone.
    async fn removed_by_retention(&self, room: RoomId, upto: Seq) -> Result<Option<RoomUpdate>, StoreError> {
        let first = self.store.retention_state(room).await?.first();
        let update = RoomUpdate { room, upto, documents: Vec::new(), deleted: Vec::new(), first };
        Ok((first > 1).then_some(update))
    }

    /// An older message.
    async fn document(&self, room: RoomId, seq: Seq) -> Result<Option<Document>, StoreError> {
        let rows = self.store.rows_after(room, seq.saturating_sub(1), seq, 1).await?;
        Ok(rows.first().and_then(Document::of))
    }
}

/// Returns when the index was lost more often than `known`.
async fn until_lost(index: &dyn MessageIndex, known: u64) {
    let mut losses = index.losses();
    while *losses.borrow_and_update() == known {
        let check = async {
            if index.is_on_this_machine() {
                return std::future::pending().await;
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
            index.check().await
        };
        tokio::select! {
            Ok(()) = losses.changed() => {}
            _ = check => {} // an outage is logged when there is something to index
        }
    }
}

fn bytes_of(rows: &[Row]) -> usize {
    rows.iter().filter_map(|row| row.body.as_ref()).map(|body| body.as_json().len()).sum()
}

fn has_messages(room: &RoomRecord) -> bool {
    room.durability == Durability::Durable && !room.deleted
}

fn deletes_room(row: &Row) -> bool {
    row.body.as_ref().and_then(|body| body.parse::<RoomChange>().ok()).is_some_and(|change| change.deleted)
}
