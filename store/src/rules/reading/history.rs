//! History pages for a user, with access checks and without deleted content.

use std::sync::Arc;

use protocol::{Incarnation, RoomId, Seq, UserId, client::HistoryFrom, limits::PAGE_ENTRIES, server::Page};
use tokio::sync::oneshot;

use crate::{
    Store, StoreError,
    rules::reading::{
        deleted::{LogEnd, deleted_in_page, withhold_deleted},
        readable::{Readable, restricted},
        reader::{ReadAs, ReadError, to_entry},
    },
    traits::log::{DURABLE_INCARNATION, Row},
};

/// A history page for `user`, as sent over WebSocket and REST. `limit` is restricted to `1 ..= PAGE_ENTRIES`. Without
/// `from`, it is the newest page.
///
/// # Errors
/// When the user may not read the room, or the store fails.
pub async fn page(
    store: &dyn Store,
    user: UserId,
    read_as: ReadAs,
    room: RoomId,
    from: Option<HistoryFrom>,
    limit: usize,
) -> Result<Page, ReadError> {
    let (end, kept) = store.log_bounds(room).await?.ok_or(ReadError::NotFound)?;
    let readable = Readable::at(store, user, read_as, room, end).await?;
    let range = ReadableRange { room, lowest: readable.first().max(kept.first()), head: readable.head() };
    let rows = range.rows(store, from, limit.clamp(1, PAGE_ENTRIES)).await?;
    let deleted = deleted_in_page(store, room, &rows, LogEnd::of(end)).await?;
    let shown =
        |row: &Row| restricted(withhold_deleted(to_entry(row, Some(user)), &deleted), readable.first());
    Ok(Page {
        id: None,
        room,
        incarnation: Incarnation(DURABLE_INCARNATION.0 + store.incarnation_offset()),
        head: range.head,
        first: range.first(from, &rows),
        entries: rows.iter().map(shown).collect(),
    })
}

/// As [`page`], run by the store close to the data: see [`crate::RoomLog::run_read_task`].
///
/// # Errors
/// As [`page`].
pub async fn page_on_reader(
    store: Arc<dyn Store>,
    user: UserId,
    read_as: ReadAs,
    room: RoomId,
    from: Option<HistoryFrom>,
    limit: usize,
) -> Result<Page, ReadError> {
    let (reply, answer) = oneshot::channel();
    let asked = Arc::clone(&store);
    let task = async move {
        let page = page(&*asked, user, read_as, room, from, limit).await;
        // The caller may close the store as soon as it has the page.
        drop(asked);
        let _ = reply.send(page); // nobody may be waiting any more
    };
    store.run_read_task(Box::pin(task)).await?;
    let closed = || StoreError::Unavailable("the store was closed".to_owned());
    answer.await.unwrap_or_else(|_| Err(closed().into()))
}

/// The part of a log that a user may read.
struct ReadableRange {
    room: RoomId,
    lowest: Seq,
    head: Seq,
}

impl ReadableRange {
    async fn rows(
        &self,
        store: &dyn Store,
        from: Option<HistoryFrom>,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError> {
        let rows = match from {
            None => self.below(store, self.head + 1, limit).await?,
            Some(HistoryFrom::Before(seq)) => self.below(store, seq, limit).await?,
            Some(HistoryFrom::After(seq)) => self.above(store, seq, limit).await?,
            Some(HistoryFrom::Around(seq)) => {
                let mut rows = if limit > 1 { self.below(store, seq, limit / 2).await? } else { Vec::new() };
                let rest = limit - rows.len();
                rows.extend(self.above(store, seq.saturating_sub(1), rest).await?);
                rows
            }
        };
        match rows.windows(2).find(|pair| pair[0].seq + 1 != pair[1].seq) {
            Some(pair) => Err(StoreError::Corrupt(format!(
                "room {}: rows are missing after {}",
                self.room, pair[0].seq
            ))),
            None => Ok(rows),
        }
    }

    async fn below(&self, store: &dyn Store, before: Seq, limit: usize) -> Result<Vec<Row>, StoreError> {
        let rows = store.committed_rows_before(self.room, before.min(self.head + 1), limit).await?;
        Ok(rows.iter().filter(|row| row.seq >= self.lowest).cloned().collect())
    }

    async fn above(&self, store: &dyn Store, after: Seq, limit: usize) -> Result<Vec<Row>, StoreError> {
        let after = after.max(self.lowest.saturating_sub(1));
        store.committed_rows_after(self.room, after, self.head, limit).await.map(Arc::unwrap_or_clone)
    }

    /// The first entry that can be read, or the next one to come if all are removed. `lowest` was read before `rows`.
    fn first(&self, from: Option<HistoryFrom>, rows: &[Row]) -> Seq {
        let first = self.lowest.min(self.head + 1);
        let found = rows.first().map_or(self.head + 1, |row| row.seq);
        match from {
            // Retention has removed more in between, and the reader must learn of the gap.
            Some(HistoryFrom::After(seq)) if found > first.max(seq.saturating_add(1)) => found,
            _ => first,
        }
    }
}
