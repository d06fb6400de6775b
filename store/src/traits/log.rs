//! A room's log, and the operations that a database must support.
//!
//! Rows are stored in buckets of [`BUCKET_ROWS`]: bucket `b` holds the sequence numbers `b·4096 + 1 ..= (b + 1)·4096`.
//! Each bucket has a [`BucketHeader`], and every write is conditional on it. The epoch fences off a replaced owner, and
//! the last sequence number makes an append idempotent. A database only has to support conditional writes within one
//! partition.

mod operations;
mod row_ranges;

use protocol::{Incarnation, RoomId, Seq};

pub(crate) use self::operations::readable_end_near;
pub use self::operations::{AppendPermit, ReadTask, RoomLog, newest_bucket};
pub use crate::records::{
    counts::LogCounts,
    rows::{MessageCounts, Row, WriterMark},
};
use crate::{StoreError, records::derived::DerivedUpdates};

/// Rows per bucket.
pub const BUCKET_ROWS: u64 = 4096;
/// Most rows of one append.
pub const MAX_APPEND_ROWS: usize = 256;
/// Most bytes of message bodies in one append. A single larger row is appended alone.
pub const MAX_APPEND_BYTES: usize = 64 * 1024;
/// Most rows by which the writer marks may lag behind the log. Bounds what a new owner has to read.
pub const MAX_MARK_LAG: u64 = 1024;
/// Rows that a new owner reads at least, if there are so many. They fill the room's cache of recent entries.
pub const RECENT_ROWS: usize = 100;

/// The incarnation of every durable room, without [`RoomLog::incarnation_offset`].
pub const DURABLE_INCARNATION: Incarnation = Incarnation(1);

/// The bucket that holds a sequence number, which starts at 1.
pub const fn bucket_of(seq: Seq) -> u64 {
    (seq - 1) / BUCKET_ROWS
}

/// The metadata of a bucket, on which all writes to it are conditional.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BucketHeader {
    /// The current owner's epoch.
    pub epoch: u64,
    /// The newest row; `bucket · 4096` while the bucket is empty.
    pub last_seq: Seq,
    /// The owner's nonce. An owner recognises its claim by it when the response was lost.
    pub owner: u128,
    /// The id of the last append. An owner recognises its append by it when the response was lost.
    pub write_id: u128,
    /// All rows up to this one are included in the writer marks.
    pub marks_upto: Seq,
    /// The newest entry of the whole log that [changes the room](Row::changes_room), not only of this bucket.
    pub member_seq: Seq,
}

impl BucketHeader {
    /// Whether the bucket is full. `bucket` is its number.
    pub const fn is_full(&self, bucket: u64) -> bool {
        self.end().is_full(bucket)
    }

    /// The part that readers need.
    pub const fn end(&self) -> BucketEnd {
        BucketEnd { last_seq: self.last_seq, marks_upto: self.marks_upto, member_seq: self.member_seq }
    }
}

/// Where a bucket ends. The fields are those of its [`BucketHeader`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BucketEnd {
    pub(crate) last_seq: Seq,
    pub(crate) marks_upto: Seq,
    pub(crate) member_seq: Seq,
}

impl BucketEnd {
    const fn is_full(self, bucket: u64) -> bool {
        self.last_seq >= (bucket + 1) * BUCKET_ROWS
    }
}

/// The progress of retention in a room. All numbers only increase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetentionState {
    /// The oldest bucket that can be read.
    pub oldest: u64,
    /// Buckets below this one are empty. The ones between it and `oldest` are still to be emptied.
    pub emptied: u64,
    /// The entries up to this one have [expired](crate::rules::removal::expiry). Their rows may still be there, without content.
    pub expired: Seq,
}

impl RetentionState {
    /// The first sequence number that users can read.
    pub fn first(&self) -> Seq {
        self.first_row().max(self.expired + 1)
    }

    /// The first row that a store returns. A claim needs the expired ones, too.
    pub(crate) const fn first_row(&self) -> Seq {
        self.oldest * BUCKET_ROWS + 1
    }

    /// Checks that a bucket is the next one to be emptied. Every store calls this first.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] for a bucket that can still be read, or is not the next one.
    pub fn check_emptying(&self, bucket: u64) -> Result<(), StoreError> {
        if bucket < self.oldest && bucket == self.emptied {
            return Ok(());
        }
        let Self { oldest, emptied, .. } = self;
        Err(StoreError::Invalid(format!(
            "bucket {bucket} can't be emptied: {emptied} is the next one, and {oldest} the oldest to keep"
        )))
    }
}

/// A conditional append. Either all of it takes effect or nothing.
#[derive(Debug, Clone, PartialEq)]
pub struct Append {
    /// The room.
    pub room: RoomId,
    /// Condition: the bucket's epoch …
    pub epoch: u64,
    /// … and its `last_seq`.
    pub expected_last: Seq,
    /// A random id. Retries of the same append keep it.
    pub write_id: u128,
    /// The new [`BucketHeader::marks_upto`].
    pub marks_upto: Seq,
    /// The new [`BucketHeader::member_seq`].
    pub member_seq: Seq,
    /// The rows from `expected_last + 1` on; at least one, all in one bucket.
    pub rows: Vec<Row>,
    /// Updates of the derived tables for these rows, and for earlier ones above `marks_upto`. A store writes them
    /// together with the rows or later: see [`Appended::derived_upto`].
    pub derived: DerivedUpdates,
}

impl Append {
    /// The bucket that the rows belong to.
    pub const fn bucket(&self) -> u64 {
        self.expected_last / BUCKET_ROWS
    }

    /// The last row.
    pub fn last(&self) -> Seq {
        self.expected_last + self.rows.len() as u64
    }

    /// Whether this is the last append that has taken effect in the bucket with this header.
    pub(crate) fn is_last_in(&self, header: &BucketHeader) -> bool {
        (header.epoch, header.write_id, header.last_seq) == (self.epoch, self.write_id, self.last())
    }

    /// Checks that the rows have no gaps, are in one bucket, belong to the epoch, and fit into one append. Every store
    /// calls this first, so that a faulty caller can't damage a log.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] with the reason.
    pub fn check(&self) -> Result<(), StoreError> {
        let first = self.expected_last + 1;
        let invalid =
            |what: String| Err(StoreError::Invalid(format!("append after {}: {what}", self.expected_last)));
        if self.rows.is_empty() || self.rows.len() > MAX_APPEND_ROWS {
            return invalid(format!("{} rows, 1 to {MAX_APPEND_ROWS} are allowed", self.rows.len()));
        }
        if bucket_of(self.last()) != self.bucket() {
            return invalid(format!("row {} is beyond the bucket", self.last()));
        }
        if self.last() > protocol::limits::MAX_COUNTER {
            return invalid("the log has reached its maximum length".to_owned());
        }
        if let Some((row, seq)) = self.rows.iter().zip(first..).find(|(row, seq)| row.seq != *seq) {
            return invalid(format!("row {} where {seq} belongs", row.seq));
        }
        if let Some(row) = self.rows.iter().find(|row| row.epoch != self.epoch) {
            return invalid(format!("row {} has epoch {} instead of {}", row.seq, row.epoch, self.epoch));
        }
        let bytes: usize =
            self.rows.iter().filter_map(|row| row.body.as_ref()).map(|body| body.as_json().len()).sum();
        if self.rows.len() > 1 && bytes > MAX_APPEND_BYTES {
            return invalid(format!("{bytes} bytes of bodies, at most {MAX_APPEND_BYTES} are allowed"));
        }
        Ok(())
    }
}

/// Checks the argument of [`RoomLog::erase`]: at least one row, in rising order, all in one bucket, with bodies, and
/// without membership and room entries. Every store calls this first.
///
/// # Errors
/// [`StoreError::Invalid`] with the reason.
pub fn check_erasure(rows: &[Row]) -> Result<(), StoreError> {
    let invalid = |what: &str| Err(StoreError::Invalid(format!("erasing {} rows: {what}", rows.len())));
    let Some(first) = rows.first().filter(|_| rows.len() <= MAX_APPEND_ROWS) else {
        return invalid("1 to 256 are allowed");
    };
    if rows.iter().any(|row| bucket_of(row.seq) != bucket_of(first.seq)) {
        return invalid("they are of several buckets");
    }
    if !rows.is_sorted_by(|one, next| one.seq < next.seq) {
        return invalid("they are not in order");
    }
    if rows.iter().any(|row| row.body.is_none() || row.changes_room()) {
        return invalid("some have no content, or one that stays");
    }
    Ok(())
}

/// The definite result of a conditional write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CasOutcome<T = ()> {
    /// The condition was met and the write took effect.
    Applied(T),
    /// The condition was not met. Holds the current header; `None` if the bucket does not exist.
    Refused(Option<BucketHeader>),
}

/// The result of a successful append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Appended {
    /// All rows up to this one are included in the derived tables. This is the last row if the store has written
    /// [`Append::derived`] too, and `marks_upto` otherwise.
    pub derived_upto: Seq,
}
