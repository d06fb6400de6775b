//! What a database must be able to do with a log.

use std::{collections::BTreeSet, pin::Pin, sync::Arc};

use async_trait::async_trait;
use protocol::{Body, Millis, RoomId, Seq, WriterId, limits::MAX_COUNTER};

use super::{
    Append, Appended, BucketEnd, BucketHeader, CasOutcome, LogCounts, RECENT_ROWS, RetentionState, Row,
    WriterMark, row_ranges,
};
use crate::{StoreError, records::derived::DerivedUpdates};

/// A task that reads from the store several times in sequence. It returns its result through a channel of its own.
pub type ReadTask = Pin<Box<dyn Future<Output = ()> + Send>>;

/// A permit for one append, until it is dropped. A store whose conditional writes slow each other down issues few.
#[derive(Debug, Default)]
pub struct AppendPermit {
    _permit: Option<Box<dyn std::fmt::Debug + Send + Sync>>,
}

impl AppendPermit {
    pub(crate) fn new(permit: impl std::fmt::Debug + Send + Sync + 'static) -> Self {
        Self { _permit: Some(Box::new(permit)) }
    }
}

/// The operations that a database must support. Each call ends in bounded time. After [`StoreError::Unknown`], or when
/// the future is dropped, the write may still take effect at any later time, even after newer writes.
#[async_trait]
pub trait RoomLog: Send + Sync {
    /// The database system's name in OpenTelemetry's semantic conventions.
    fn db_system(&self) -> &'static str {
        "other"
    }

    /// Added to the incarnation of every room. It is another one after the store was restored from a backup: positions
    /// in what came after the backup mean nothing any more.
    fn incarnation_offset(&self) -> u64 {
        0
    }

    /// Runs a task that does many short reads, close to the data if the store can. The task must wait for nothing but
    /// these reads. By default it runs in place.
    ///
    /// # Errors
    /// When the store is overloaded or closed. The task did not run then.
    async fn run_read_task(&self, task: ReadTask) -> Result<(), StoreError> {
        task.await;
        Ok(())
    }

    /// A bucket near the newest one; may be too low or too high. 0 for an unknown room.
    async fn bucket_hint(&self, room: RoomId) -> Result<u64, StoreError>;

    /// The [readable end](Self::readable_end) of a log and its [`Self::retention_state`], which a store may read together. `None` if the
    /// room has no log.
    async fn log_bounds(&self, room: RoomId) -> Result<Option<(BucketEnd, RetentionState)>, StoreError> {
        let kept = self.retention_state(room).await?;
        Ok(readable_end_near(self, room, self.bucket_hint(room).await?).await?.map(|end| (end, kept)))
    }

    /// The header of a bucket, read linearizably with conditional writes.
    async fn bucket_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError>;

    /// Whether other servers may use the same database and claim rooms from this one.
    fn is_shared(&self) -> bool {
        true
    }

    /// The header of a bucket, with the effect of every conditional write that was answered before this call. Cheaper
    /// than [`Self::bucket_header`], but may show a write that is still in progress, whose rows can't be read yet.
    async fn committed_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        self.bucket_header(room, bucket).await
    }

    /// The end of a bucket after every append that was answered before this call. All rows up to it can be read. Cheaper than
    /// [`Self::bucket_header`], but an append without an answer may take effect later, so no write may depend on its absence.
    async fn readable_end(&self, room: RoomId, bucket: u64) -> Result<Option<BucketEnd>, StoreError> {
        Ok(self.bucket_header(room, bucket).await?.map(|header| header.end()))
    }

    /// Creates a bucket if it does not exist.
    async fn create_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        header: BucketHeader,
    ) -> Result<CasOutcome, StoreError>;

    /// Sets epoch and owner if the epoch is `expected_epoch` and, if given, `last_seq` is `expected_last`.
    async fn take_over(
        &self,
        room: RoomId,
        bucket: u64,
        expected_epoch: u64,
        expected_last: Option<Seq>,
        epoch: u64,
        owner: u128,
    ) -> Result<CasOutcome, StoreError>;

    /// A permit for an append, if one is available at once. Otherwise, rooms collect further messages while they
    /// wait.
    fn try_append_permit(&self) -> Option<AppendPermit> {
        Some(AppendPermit::default())
    }

    /// Waits for a permit, first come, first served.
    async fn append_permit(&self) -> AppendPermit {
        AppendPermit::default()
    }

    /// Appends if epoch and last sequence number match. Once the rows are in the log, the store writes [`Append::derived`] without
    /// another call, also if it learns of them only by refusing a repeat.
    async fn append(&self, append: &Append) -> Result<CasOutcome<Appended>, StoreError>;

    /// The entry up to which this process has written the derived tables of a room, if it writes them after the log and keeps track
    /// of that. Asks no database.
    fn derived_progress(&self, _room: RoomId) -> Option<Seq> {
        None
    }

    /// The lowest `limit` rows above `after` and up to `upto`, in rising order, across buckets. Rows below the oldest
    /// readable bucket ([`Self::retention_state`]) are left out, even if they are not removed yet.
    async fn rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError>;

    /// For each of several rooms, the lowest `limit` rows above its position, as [`Self::rows_after`].
    async fn rows_after_each(
        &self,
        positions: &[(RoomId, Seq)],
        limit: usize,
    ) -> Result<Vec<Vec<Row>>, StoreError> {
        let mut pages = Vec::with_capacity(positions.len());
        for (room, after) in positions {
            pages.push(self.rows_after(*room, *after, MAX_COUNTER, limit).await?);
        }
        Ok(pages)
    }

    /// The highest `limit` rows below `before`, in rising order. None below the oldest readable bucket.
    async fn rows_before(&self, room: RoomId, before: Seq, limit: usize) -> Result<Vec<Row>, StoreError>;

    /// The readable rows with these sequence numbers, in rising order.
    async fn rows_at(&self, room: RoomId, seqs: &BTreeSet<Seq>) -> Result<Vec<Row>, StoreError> {
        row_ranges::rows_at(self, room, seqs).await
    }

    /// As [`Self::rows_after`], if the caller knows that `upto` is already in the log. Several callers may share one
    /// query.
    async fn committed_rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Arc<Vec<Row>>, StoreError> {
        self.rows_after(room, after, upto, limit).await.map(Arc::new)
    }

    /// As [`Self::rows_before`], if the caller knows that `before - 1` is already in the log. Several callers may share
    /// one query.
    async fn committed_rows_before(
        &self,
        room: RoomId,
        before: Seq,
        limit: usize,
    ) -> Result<Arc<Vec<Row>>, StoreError> {
        self.rows_before(room, before, limit).await.map(Arc::new)
    }

    /// The newest sequence number of each room, in the order of `rooms`; 0 without a log. May lag behind
    /// [`Self::bucket_header`] by appends in progress, so use it only for display.
    async fn heads(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError>;

    /// The messages in these rooms up to their newest entries and up to the given ones, with the deleted ones in between, in
    /// the same order. Like [`Self::heads`], only for display.
    async fn log_counts(&self, marks: &[(RoomId, Seq)]) -> Result<Vec<LogCounts>, StoreError>;

    /// Up to [`RECENT_ROWS`] of the newest rows in rising order, at least one if there are any, and an entry up to which the derived
    /// tables were complete before. Like [`Self::heads`], only for display. `near` is an entry of the log: if it is in the newest
    /// bucket, a store need not look for that.
    async fn log_tail(&self, room: RoomId, _near: Seq) -> Result<(Vec<Row>, Seq), StoreError> {
        let header = self.committed_header(room, self.bucket_hint(room).await?).await?;
        Ok((
            self.rows_before(room, Seq::MAX, RECENT_ROWS).await?,
            header.map_or(0, |header| header.marks_upto),
        ))
    }

    /// A writer's mark. May lag behind the log by the rows above [`BucketHeader::marks_upto`].
    async fn writer_mark(&self, room: RoomId, writer: WriterId) -> Result<Option<WriterMark>, StoreError>;

    /// The marks of up to `limit` writers after `after`, ordered by writer. They may lag like a single one. Marks that
    /// [expire](WriterMark::expires) are left out.
    async fn writer_marks(
        &self,
        room: RoomId,
        after: Option<WriterId>,
        limit: usize,
    ) -> Result<Vec<WriterMark>, StoreError>;

    /// Deletes marks that [expire](WriterMark::expires), a day after the first call that finds them. Returns `true` if there may be
    /// more: call it again. The default is for databases with a time to live.
    async fn expire_writer_marks(&self, _now: Millis) -> Result<bool, StoreError> {
        Ok(false)
    }

    /// Updates the derived tables. Updates older than the stored state are ignored.
    async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError>;

    /// Removes the bodies of rows in one bucket if all of them are unchanged, and of none otherwise. Returns whether it
    /// did. Only [`crate::rules::removal::erasure`] calls this, and explains why the condition is sufficient.
    async fn erase(&self, room: RoomId, rows: &[Row]) -> Result<bool, StoreError>;

    /// Gives a room entry another body, and the checksum for it, if it still is `row`. `false` if it is not, or is gone.
    async fn replace_body(&self, room: RoomId, row: &Row, body: &Body) -> Result<bool, StoreError>;

    /// The progress of retention.
    async fn retention_state(&self, room: RoomId) -> Result<RetentionState, StoreError>;

    /// Makes all rows below bucket `oldest` unreadable. Ignored if a later bucket is set already. Only
    /// [`crate::rules::removal::retention`] calls this, which knows which rows may be removed.
    async fn set_oldest_bucket(&self, room: RoomId, oldest: u64) -> Result<(), StoreError>;

    /// Raises [`RetentionState::expired`]. Only [`crate::rules::removal::expiry`] calls this, when these rows have no content any more.
    async fn set_expired(&self, room: RoomId, upto: Seq) -> Result<(), StoreError>;

    /// Deletes the rows of bucket [`RetentionState::emptied`], which must be below [`RetentionState::oldest`], and
    /// increments it. The header stays forever, so that a claim never takes the bucket for a new one. This is the only
    /// unconditional write to a log, which is safe because nothing is appended to such a bucket any more. `now` is the
    /// current time.
    async fn empty_bucket(&self, room: RoomId, bucket: u64, now: Millis) -> Result<(), StoreError>;
}

/// The newest bucket of a room with its header, found with a few linearizable reads; `None` if the room has no log. The
/// header's `last_seq` is the room's head.
///
/// # Errors
/// When the store fails.
pub async fn newest_bucket(
    log: &dyn RoomLog,
    room: RoomId,
) -> Result<Option<(u64, BucketHeader)>, StoreError> {
    find_newest(log.bucket_hint(room).await?, |bucket| log.bucket_header(room, bucket), |header| header.end())
        .await
}

/// The [readable end](RoomLog::readable_end) of a log. `hint` is that of [`RoomLog::bucket_hint`].
pub(crate) async fn readable_end_near(
    log: &(impl RoomLog + ?Sized),
    room: RoomId,
    hint: u64,
) -> Result<Option<BucketEnd>, StoreError> {
    Ok(find_newest(hint, |bucket| log.readable_end(room, bucket), |end| end).await?.map(|(_, end)| end))
}

/// Buckets are created in order, each one when the one before is full, and never deleted. So a bucket that is not full
/// is the newest, and a binary search corrects an outdated hint.
async fn find_newest<T: Copy, Read: Future<Output = Result<Option<T>, StoreError>>>(
    hint: u64,
    read: impl Fn(u64) -> Read,
    end_of: fn(T) -> BucketEnd,
) -> Result<Option<(u64, T)>, StoreError> {
    let mut probe = hint;
    let mut stride = 1;
    let mut full: Option<(u64, T)> = None;
    let mut absent: Option<u64> = None;
    loop {
        match read(probe).await? {
            Some(header) if !end_of(header).is_full(probe) => return Ok(Some((probe, header))),
            Some(header) => full = Some((probe, header)),
            None => absent = Some(probe),
        }
        probe = match (full, absent) {
            (Some((below, _)), Some(above)) if below + 1 >= above => return Ok(full),
            (Some((below, _)), Some(above)) => below + (above - below) / 2,
            (Some((below, _)), None) => below + stride,
            (None, Some(0)) => return Ok(None),
            (None, above) => above.unwrap_or(probe).saturating_sub(stride),
        };
        stride *= 2;
    }
}
