//! The protocol of a room's single writer: claim, recover, append, retry after unknown outcomes, roll over to the next
//! bucket.
//!
//! It is safe if several servers believe that they own a room, because the conditions of the writes decide. A claim
//! raises the epoch, so that every later append of an older owner is refused. An append is conditional on the last
//! sequence number, so repeating it does no harm. After an unknown outcome, the *identical* append is sent again until
//! the outcome is known.
//!
//! ```text
//!   claim ─▶ RecoveredRoom ─▶ Ownership ─ append ─▶ Committed ─┐
//!     ▲                           ▲                 Refused ───┤ returns the ownership
//!     │                           └────────────────────────────┘
//!     └── claims again, with a new epoch ────── Fenced, Broken: the ownership is lost
//! ```
//!
//! `tests/model.rs` explores the protocol exhaustively within bounds; `tests/contract` runs it on every store.

mod claim;
mod confirm;
mod handover;

use std::{collections::HashSet, hash::Hash};

pub use claim::claim;
pub use claim::derive_again;
pub use confirm::confirm;
pub use handover::{HandOver, take_over};
use protocol::{RoomId, Seq, moderation::PINS};

use crate::{
    RoomLog, StoreError,
    backoff::Backoff,
    rules::notifications::inbox::InboxUpdate,
    traits::{
        files::FileUse,
        log::{
            Append, Appended, BUCKET_ROWS, BucketHeader, CasOutcome, MAX_APPEND_ROWS, MAX_MARK_LAG,
            MessageCounts, Row, WriterMark,
        },
        members::{DerivedUpdates, Mention},
        threads::{Participants, ThreadEntry},
    },
};

/// What an owner needs to append to a room, until another one claims it. It exists only in memory: after a restart the room has
/// to be claimed again.
#[derive(Debug)]
pub struct Ownership {
    room: RoomId,
    bucket: u64,
    epoch: u64,
    last_seq: Seq,
    member_seq: Seq,
    /// The messages in the log.
    counts: MessageCounts,
    /// All rows up to this one are included in the writer marks.
    marks_upto: Seq,
    /// Updates of the derived tables that the store may not have written yet.
    pending_derived: DerivedUpdates,
}

/// The state of a room after a successful claim.
#[derive(Debug)]
pub struct RecoveredRoom {
    /// The ownership of the room.
    pub ownership: Box<Ownership>,
    /// The newest [`crate::traits::log::RECENT_ROWS`] rows, and all rows that the writer marks don't include yet, in rising
    /// order.
    pub rows: Vec<Row>,
    /// The newest mark of every writer in `rows`.
    pub marks: Vec<WriterMark>,
    /// What the claim has derived again. The previous owner may have told nobody of it.
    pub derived: DerivedUpdates,
}

/// Why a claim failed.
#[derive(Debug, thiserror::Error)]
pub enum ClaimError {
    /// Another server claimed the room at the same time. Ask again which server should own it.
    #[error("lost the room to another owner")]
    Contended,
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Rows to append together.
#[derive(Debug)]
pub struct AppendBatch {
    /// From `head + 1` on, at most [`Ownership::free_rows`], with the ownership's epoch.
    pub rows: Vec<Row>,
    /// A random id.
    pub write_id: u128,
    /// Updates of rooms, members and invitations in the derived tables. [`Ownership::append`] adds those that
    /// follow from the rows alone.
    pub derived: DerivedUpdates,
}

/// The result of an append. Only `Committed` and `Refused` return the ownership.
#[derive(Debug)]
pub enum AppendResult {
    /// The rows are in the log.
    Committed(Box<Ownership>),
    /// The rows are not in the log and never will be.
    Refused(Box<Ownership>, StoreError),
    /// Another server owns the room now.
    Fenced {
        /// Whether all rows of the batch are in the log; otherwise none is.
        committed: bool,
    },
    /// The log contradicts what this owner has written, or the batch is invalid. Stop the room and raise an alarm.
    Broken(String),
}

/// Why an append ended without success.
enum AppendFailure {
    Refused(StoreError),
    Fenced { committed: bool },
    Broken(String),
}

impl Ownership {
    /// The room.
    pub fn room(&self) -> RoomId {
        self.room
    }

    /// The epoch, which all rows of this owner have.
    pub fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The newest row.
    pub fn head(&self) -> Seq {
        self.last_seq
    }

    /// The newest membership or room entry.
    pub fn member_seq(&self) -> Seq {
        self.member_seq
    }

    /// The messages in the log.
    pub fn counts(&self) -> MessageCounts {
        self.counts
    }

    /// All rows up to this one are included in the writer marks. The room may forget writers that have not sent
    /// anything since, and look them up again with [`RoomLog::writer_mark`].
    pub fn marks_upto(&self) -> Seq {
        self.marks_upto
    }

    /// The maximum size of the next append: 1 to [`MAX_APPEND_ROWS`] rows.
    pub fn free_rows(&self) -> u64 {
        (BUCKET_ROWS - self.last_seq % BUCKET_ROWS).min(MAX_APPEND_ROWS as u64)
    }

    /// Appends rows. Returns only when the outcome is known, however long that takes. If the future is dropped, the
    /// outcome stays unknown and the ownership is lost.
    ///
    /// Every active room holds one such future, so the rare cases are boxed to keep it small.
    pub fn append(
        mut self: Box<Self>,
        log: &dyn RoomLog,
        batch: AppendBatch,
    ) -> impl Future<Output = AppendResult> + Send {
        let append = self.build_append(batch);
        async move {
            let end = match append {
                Ok(append) => self.try_append(log, append).await,
                Err(stop) => Err(stop),
            };
            match end {
                Ok(()) => AppendResult::Committed(self),
                Err(AppendFailure::Refused(error)) => AppendResult::Refused(self, error),
                Err(AppendFailure::Fenced { committed }) => AppendResult::Fenced { committed },
                Err(AppendFailure::Broken(reason)) => {
                    AppendResult::Broken(format!("room {}: {reason}", self.room))
                }
            }
        }
    }

    async fn try_append(&mut self, log: &dyn RoomLog, mut append: Box<Append>) -> Result<(), AppendFailure> {
        if append.bucket() > self.bucket {
            Box::pin(self.roll_over(log, append.write_id)).await?;
        }
        if append.last() - self.marks_upto > MAX_MARK_LAG {
            Box::pin(self.flush_before_append(log, &mut append)).await?;
        }
        let outcome = match log.append(&append).await {
            Ok(outcome) => outcome,
            Err(error) => Box::pin(retry_append(log, &append, error)).await?,
        };
        match outcome {
            CasOutcome::Applied(Appended { derived_upto }) => self.record_commit(&append, derived_upto),
            CasOutcome::Refused(found) => Box::pin(self.resolve_refusal(log, &append, found)).await?,
        }
        Ok(())
    }

    /// Creates the append. It must not change from here on, because retries have to be identical.
    fn build_append(&self, batch: AppendBatch) -> Result<Box<Append>, AppendFailure> {
        let AppendBatch { mut rows, write_id, derived: own } = batch;
        let mut counts = self.counts;
        for row in &mut rows {
            counts = counts.with(row);
            row.counts = Some(counts);
        }
        let mut derived = self.pending_derived.clone();
        derived.merge(&own);
        derived.merge(&derived_from_rows(&rows));
        let roster = rows.iter().rev().find(|row| row.changes_room());
        let append = Append {
            room: self.room,
            epoch: self.epoch,
            expected_last: self.last_seq,
            write_id,
            marks_upto: self.marks_upto,
            member_seq: roster.map_or(self.member_seq, |row| row.seq),
            rows,
            derived,
        };
        append.check().map_err(|error| AppendFailure::Broken(error.to_string()))?;
        Ok(Box::new(append))
    }

    /// Creates the next bucket. Only an owner whose own bucket is full does this.
    async fn roll_over(&mut self, log: &dyn RoomLog, nonce: u128) -> Result<(), AppendFailure> {
        let next = self.bucket + 1;
        let header = BucketHeader {
            epoch: self.epoch,
            last_seq: self.last_seq,
            owner: nonce,
            write_id: nonce,
            marks_upto: self.marks_upto,
            member_seq: self.member_seq,
        };
        let mut retry = WriteRetry::new(self.room, nonce);
        let outcome = loop {
            match log.create_bucket(self.room, next, header).await {
                Ok(outcome) => break outcome,
                Err(error) => retry.after(error).await?,
            }
        };
        match outcome {
            CasOutcome::Applied(()) => self.bucket = next,
            CasOutcome::Refused(Some(found)) if found.owner == nonce && found.epoch == self.epoch => {
                self.bucket = next
            }
            CasOutcome::Refused(Some(_)) => return Err(AppendFailure::Fenced { committed: false }),
            CasOutcome::Refused(None) => {
                return Err(AppendFailure::Broken(format!("bucket {next} exists, but has no header")));
            }
        }
        Ok(())
    }

    /// Updates the derived tables first if more than [`MAX_MARK_LAG`] rows are missing in the writer marks, so that a
    /// later owner has to read only a bounded number of rows.
    async fn flush_before_append(
        &mut self,
        log: &dyn RoomLog,
        append: &mut Append,
    ) -> Result<(), AppendFailure> {
        let reason = "the derived tables lag too far behind and could not be brought up to date";
        self.flush_derived(log)
            .await
            .map_err(|error| AppendFailure::Refused(StoreError::Unavailable(format!("{reason}: {error}"))))?;
        append.marks_upto = self.marks_upto;
        append.derived.discard_upto(self.marks_upto);
        Ok(())
    }

    /// Writes all pending updates to the derived tables.
    async fn flush_derived(&mut self, log: &dyn RoomLog) -> Result<(), StoreError> {
        if self.pending_derived != DerivedUpdates::default() {
            log.put_derived(self.room, &self.pending_derived).await?;
        }
        self.marks_upto = self.last_seq;
        self.pending_derived = DerivedUpdates::default();
        Ok(())
    }

    fn record_commit(&mut self, append: &Append, derived_upto: Seq) {
        self.last_seq = append.last();
        self.member_seq = append.member_seq;
        self.counts = append.rows.last().map_or(self.counts, Row::counts);
        self.marks_upto = self.marks_upto.max(derived_upto.min(self.last_seq));
        self.pending_derived =
            if self.marks_upto == self.last_seq { DerivedUpdates::default() } else { append.derived.clone() };
        self.pending_derived.discard_upto(self.marks_upto);
    }

    /// Interprets a refused append, which may have taken effect in an earlier attempt.
    async fn resolve_refusal(
        &mut self,
        log: &dyn RoomLog,
        append: &Append,
        found: Option<BucketHeader>,
    ) -> Result<(), AppendFailure> {
        let Some(found) = found else {
            return Err(AppendFailure::Broken(format!("bucket {} is missing", self.bucket)));
        };
        if found.epoch > self.epoch {
            let committed = self.was_applied(log, append, found).await?;
            return Err(AppendFailure::Fenced { committed });
        }
        if append.is_last_in(&found) {
            self.record_commit(append, append.marks_upto);
            return Ok(());
        }
        Err(AppendFailure::Broken(format!(
            "appending {} to {} in epoch {}, found {} in epoch {}",
            append.expected_last + 1,
            append.last(),
            self.epoch,
            found.last_seq,
            found.epoch
        )))
    }

    /// Whether the append took effect before another owner claimed the room. One row is enough to tell, because an
    /// append takes effect as a whole and an owner has only one in progress.
    async fn was_applied(
        &self,
        log: &dyn RoomLog,
        append: &Append,
        found: BucketHeader,
    ) -> Result<bool, AppendFailure> {
        let Some(first) = append.rows.first().filter(|_| found.last_seq > append.expected_last) else {
            return Ok(false);
        };
        let mut backoff = Backoff::new(append.write_id);
        let rows = loop {
            match log.rows_after(self.room, append.expected_last, first.seq, 1).await {
                Ok(rows) => break rows,
                Err(StoreError::Corrupt(reason)) => return Err(AppendFailure::Broken(reason)),
                Err(_) => backoff.wait().await,
            }
        };
        match rows.first() {
            None => Err(AppendFailure::Broken(format!("row {} is missing", first.seq))),
            Some(row) if row.epoch != self.epoch => Ok(false),
            Some(row) if (row.writer, row.n, row.at) == (first.writer, first.n, first.at) => Ok(true),
            Some(row) => Err(AppendFailure::Broken(format!(
                "row {} differs from what was written in epoch {}",
                row.seq, self.epoch
            ))),
        }
    }
}

/// Repeats an append until its outcome is known. `error` is the result of the first attempt.
async fn retry_append(
    log: &dyn RoomLog,
    append: &Append,
    mut error: StoreError,
) -> Result<CasOutcome<Appended>, AppendFailure> {
    let mut retry = WriteRetry::new(append.room, append.write_id);
    loop {
        retry.after(error).await?;
        error = match log.append(append).await {
            Ok(outcome) => return Ok(outcome),
            Err(error) => error,
        };
    }
}

/// The updates that follow from the rows alone.
fn derived_from_rows(rows: &[Row]) -> DerivedUpdates {
    DerivedUpdates {
        marks: newest_of_each(rows, Row::mark, |mark| mark.writer),
        author_marks: newest_of_each(rows, Row::author_mark, |mark| mark.user),
        deletions: rows.iter().filter_map(Row::deletion).collect(),
        mentions: rows.iter().flat_map(Mention::of).collect(),
        inbox: rows.iter().filter_map(InboxUpdate::of).collect(),
        thread_entries: rows.iter().filter_map(ThreadEntry::of).collect(),
        participants: rows.iter().filter_map(Participants::of).collect(),
        pins: rows.iter().rfind(|row| row.kind.as_str() == PINS).map(|row| row.seq),
        file_uses: rows.iter().flat_map(FileUse::of).collect(),
        ..DerivedUpdates::default()
    }
}

/// The newest mark for each key, the newest first.
fn newest_of_each<M, K: Eq + Hash>(rows: &[Row], mark: fn(&Row) -> Option<M>, key: fn(&M) -> K) -> Vec<M> {
    // Most appends have one row, and need no set.
    let mut seen = HashSet::new();
    rows.iter().rev().filter_map(mark).filter(|mark| rows.len() == 1 || seen.insert(key(mark))).collect()
}

/// Decides whether to repeat a conditional write. After one unknown outcome, only a response to the condition is final:
/// an attempt that certainly failed says nothing about the earlier one.
struct WriteRetry {
    room: RoomId,
    backoff: Backoff,
    unknown: bool,
}

impl WriteRetry {
    fn new(room: RoomId, nonce: u128) -> Self {
        Self { room, backoff: Backoff::new(nonce), unknown: false }
    }

    async fn after(&mut self, error: StoreError) -> Result<(), AppendFailure> {
        match error {
            StoreError::Corrupt(reason) => return Err(AppendFailure::Broken(reason)),
            error if error.is_definite() && !self.unknown => return Err(AppendFailure::Refused(error)),
            error => {
                if self.backoff.tries() == 0 {
                    tracing::warn!(room = %self.room, %error, "outcome of a write unknown, sending it again");
                }
                self.unknown = true;
            }
        }
        self.backoff.wait().await;
        Ok(())
    }
}
