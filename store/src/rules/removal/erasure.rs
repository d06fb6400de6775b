//! Removes content from a room's log: what a user has written ([`run`]), or what was deleted ([`run_deleted`]). That
//! somebody sent something, and when, stays. Run by the room's owner.
//!
//! Each row is replaced by the same row without its body and with a new checksum. Membership and room entries keep
//! their bodies, because the members are derived from them.
//!
//! **Condition.** The write is conditional on the row being what the owner has read. This is sufficient for the log: a
//! delayed duplicate, or a write of a replaced owner, finds the row erased or deleted and changes nothing. Comparing
//! the epoch would not help, because old buckets keep the epoch of their last append.
//!
//! **Cached rows.** A server that claims the room during the run may have read rows before they were erased. So the run
//! ends by reading the newest bucket's epoch. If it is still this owner's, nobody claimed the room meanwhile, and later
//! owners read erased rows. Otherwise the run fails. Its repetition, by the next owner, erases the rest and clears that
//! owner's caches. What was deleted is withheld by every owner, so a run for it needs no such check.

use protocol::{Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    RoomLog, Store, StoreError,
    backoff::Backoff,
    rules::reading::timeline,
    traits::{
        files::FileUse,
        log::{MAX_APPEND_ROWS, Row, bucket_of, newest_bucket},
    },
};

/// Rows per query.
const PAGE: usize = 1000;
/// How often a group of rows is retried after a conflict or an unknown outcome.
const TRIES: u32 = 8;

/// The result of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Erased {
    /// Rows erased in this run.
    pub erased: u64,
    /// Rows of the user that had no content before.
    pub already: u64,
}

/// Why a run failed. Erased rows stay erased; run it again.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EraseError {
    /// Another server has claimed the room and may have erased content in its caches.
    #[error("another owner has the room")]
    Fenced,
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Erases the content of all entries of `user` above `after` up to `upto`. `epoch` is the calling owner's.
///
/// # Errors
/// [`EraseError`].
pub async fn run(
    log: &dyn RoomLog,
    room: RoomId,
    epoch: u64,
    user: UserId,
    after: Seq,
    upto: Seq,
) -> Result<Erased, EraseError> {
    let mut sum = Erased::default();
    let mut at = after;
    while at < upto {
        let rows = log.rows_after(room, at, upto, PAGE).await?;
        let Some(last) = rows.last() else { break };
        at = last.seq;
        let (full, empty): (Vec<Row>, Vec<Row>) =
            rows.into_iter().filter(|row| row.is_erasable(user)).partition(|row| row.body.is_some());
        sum.already += empty.len() as u64;
        for bucket in full.chunk_by(|one, next| bucket_of(one.seq) == bucket_of(next.seq)) {
            for group in bucket.chunks(MAX_APPEND_ROWS) {
                erase(log, room, group.to_vec()).await?;
                sum.erased += group.len() as u64;
            }
        }
    }
    match newest_bucket(log, room).await? {
        Some((_, header)) if header.epoch == epoch => Ok(sum),
        _ => Err(EraseError::Fenced),
    }
}

/// Erases the content that the deletions from `first` to `head` hide: that of their targets, and of the edits of and reactions to
/// these. Returns the number of erased rows. Asks for a check of their files at `now`.
///
/// Erases a target after all that belongs to it. So a target that has no content any more needs no second run.
///
/// # Errors
/// When the store fails. What was erased stays erased.
pub async fn run_deleted(
    store: &dyn Store,
    room: RoomId,
    first: Seq,
    head: Seq,
    now: Millis,
) -> Result<u64, StoreError> {
    let (mut erased, mut after) = (0, first.saturating_sub(1));
    while after < head {
        let page = store.rows_after(room, after, head, PAGE).await?;
        let Some(last) = page.last() else { break };
        after = last.seq;
        let targets = page.iter().filter_map(|row| Some(row.deletion()?.target)).filter(|target| *target > 0);
        let targets = store.rows_at(room, &targets.collect()).await?;
        erased += erase_with_amendments(store, room, targets, head, now).await?;
    }
    Ok(erased)
}

/// Erases these rows, which are in order, after their edits and reactions up to `head`. Returns the number of erased rows.
pub(super) async fn erase_with_amendments(
    store: &dyn Store,
    room: RoomId,
    targets: Vec<Row>,
    head: Seq,
    now: Millis,
) -> Result<u64, StoreError> {
    let seqs = Vec::from_iter(targets.iter().filter(|row| has_deletable_content(row)).map(|row| row.seq));
    let (amendments, mut erased) = (Vec::from_iter(timeline::amendments(store, room, seqs, head).await?), 0);
    for seqs in amendments.rchunks(PAGE) {
        let rows = store.rows_at(room, &seqs.iter().copied().collect()).await?;
        erased += erase_deleted(store, room, rows, now).await?;
    }
    // A target may also be an amendment of another one.
    let others = targets.into_iter().filter(|row| amendments.binary_search(&row.seq).is_err());
    Ok(erased + erase_deleted(store, room, others.collect(), now).await?)
}

fn has_deletable_content(row: &Row) -> bool {
    row.body.is_some() && !row.changes_room()
}

/// Erases deleted rows, which are in order, from the newest to the oldest. Returns how many had content.
async fn erase_deleted(
    store: &dyn Store,
    room: RoomId,
    mut rows: Vec<Row>,
    now: Millis,
) -> Result<u64, StoreError> {
    rows.retain(has_deletable_content);
    let files: Vec<u128> = rows.iter().flat_map(FileUse::of).map(|used| used.file.as_u128()).collect();
    if !files.is_empty() {
        // First, because an erased row does not name them.
        store.put_file_checks(&files, now).await?;
    }
    for bucket in rows.chunk_by(|one, next| bucket_of(one.seq) == bucket_of(next.seq)).rev() {
        for group in bucket.rchunks(MAX_APPEND_ROWS) {
            erase(store, room, group.to_vec()).await?;
        }
    }
    Ok(rows.len() as u64)
}

/// Erases rows of one bucket. An earlier attempt may have erased some of them, and retention may have deleted them.
pub(crate) async fn erase<L: RoomLog + ?Sized>(
    log: &L,
    room: RoomId,
    mut rows: Vec<Row>,
) -> Result<(), StoreError> {
    let mut backoff = Backoff::new(room.as_u128());
    loop {
        let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return Ok(()) };
        let (first, last) = (first.seq, last.seq);
        match log.erase(room, &rows).await {
            Ok(true) => return Ok(()),
            Ok(false) if backoff.tries() < TRIES => {}
            Ok(false) => {
                return Err(StoreError::Unavailable(format!("rows {first} to {last} keep changing")));
            }
            Err(StoreError::Unknown(_)) if backoff.tries() < TRIES => {}
            Err(error) => return Err(error),
        }
        backoff.wait().await;
        rows = log.rows_at(room, &rows.iter().map(|row| row.seq).collect()).await?;
        rows.retain(|row| row.body.is_some());
    }
}
