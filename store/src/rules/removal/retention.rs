//! Removes old entries of a room's log. Run by the room's owner; a run can stop at any step and be resumed.
//!
//! The messages in other buckets lose their content by [`super::expiry`]. Only whole buckets are removed, from the oldest on, and never:
//!
//! * the newest bucket, in which a claim looks for the room's head;
//! * buckets with membership or room entries that are missing in the derived tables, because the members are derived
//!   from them;
//! * buckets with rows that are missing in the writer marks, because a claim reads those.
//!
//! ```text
//!   find removable buckets ─▶ set_oldest_bucket(oldest) ─▶ empty_bucket(emptied), …
//!                             hidden from readers now      until emptied = oldest, in this run or a later one
//! ```
//!
//! The limit of age applies only while the clock is trusted. An entry from the future is as old as the next one that is not.
//!
//! Files that only removed entries have shown are removed, too: see [`crate::traits::files`].
//!
//! A removable bucket stays removable: nothing is appended to it any more, and tables and marks only move forward. So a
//! replaced owner that has not noticed does no harm.

use protocol::{FileId, Millis, RoomId, Seq};

pub use crate::records::rooms::RetentionPolicy;
use crate::{
    Store, StoreError,
    rules::read_marks::unread::erased,
    traits::log::{BUCKET_ROWS, BucketHeader, newest_bucket},
};

const DAY_MS: Millis = 24 * 60 * 60 * 1000;

impl RetentionPolicy {
    /// Whether it keeps everything.
    pub fn is_unlimited(&self) -> bool {
        self.max_age_days.is_none() && self.max_entries.is_none()
    }

    fn exceeds_entries(&self, above: u64) -> bool {
        self.max_entries.is_some_and(|most| above >= most)
    }

    /// The last moment at which an entry of this time is kept.
    pub fn keeps_until(&self, at: Millis) -> Option<Millis> {
        self.max_age_days.map(|days| at.saturating_add(Millis::from(days) * DAY_MS))
    }

    pub(super) fn exceeds_age(&self, at: Millis, now: Millis) -> bool {
        self.keeps_until(at).is_some_and(|end| end < now)
    }
}

/// The time of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunTime {
    /// Both limits apply.
    Trusted(Millis),
    /// The clock may be far ahead: only the limit of entries applies.
    Untrusted(Millis),
}

/// The result of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RemovedEntries {
    /// The first sequence number that can be read now.
    pub first: Seq,
    /// Number of emptied buckets.
    pub buckets: u64,
    /// Whether there is more to remove: run it again.
    pub more: bool,
}

impl RemovedEntries {
    /// Number of removed entries.
    pub fn entries(&self) -> u64 {
        self.buckets * BUCKET_ROWS
    }
}

/// Removes entries beyond the limits of the room's own policy, or else of `default`. One run examines and removes at
/// most `most` buckets. It first completes an earlier run, even if the policy has changed since.
///
/// # Errors
/// When the store fails. A later run continues.
pub async fn run(
    store: &dyn Store,
    room: RoomId,
    default: RetentionPolicy,
    time: RunTime,
    most: u64,
) -> Result<RemovedEntries, StoreError> {
    let policy = store.retention_policy(room).await?.unwrap_or(default);
    let (policy, now) = match time {
        RunTime::Trusted(now) => (policy, now),
        RunTime::Untrusted(now) => (RetentionPolicy { max_age_days: None, ..policy }, now),
    };
    let mut kept = store.retention_state(room).await?;
    let mut examined = 0;
    if !policy.is_unlimited()
        && let Some((newest, header)) = newest_bucket(store, room).await?
    {
        let check =
            RetentionCheck { policy, newest, header, reflected: reflected(store, room, &header).await?, now };
        let before = kept.oldest;
        while examined < most && check.is_removable(store, room, kept.oldest).await? {
            kept.oldest += 1;
            examined += 1;
        }
        if kept.oldest > before {
            store.set_oldest_bucket(room, kept.oldest).await?;
        }
    }
    let upto = kept.oldest.min(kept.emptied.saturating_add(most));
    let buckets = upto.saturating_sub(kept.emptied);
    for bucket in kept.emptied..upto {
        let files = store.files_in_bucket(room, bucket).await?;
        if !files.is_empty() {
            let files: Vec<u128> = files.into_iter().map(FileId::as_u128).collect();
            store.put_file_checks(&files, now).await?;
        }
        erased::forget_bucket(store, room, bucket).await?;
        store.empty_bucket(room, bucket, now).await?;
    }
    Ok(RemovedEntries {
        first: kept.first(),
        buckets,
        more: upto < kept.oldest || (most > 0 && examined == most),
    })
}

/// The entry up to which the derived tables include all membership and room entries.
async fn reflected(store: &dyn Store, room: RoomId, header: &BucketHeader) -> Result<Seq, StoreError> {
    let applied = store.room(room).await?.map_or(0, |record| record.applied_seq);
    // There are none after `member_seq`.
    Ok(if applied >= header.member_seq { header.last_seq } else { applied })
}

/// Everything needed to decide whether a bucket can be removed.
struct RetentionCheck {
    policy: RetentionPolicy,
    newest: u64,
    header: BucketHeader,
    reflected: Seq,
    now: Millis,
}

impl RetentionCheck {
    async fn is_removable(&self, store: &dyn Store, room: RoomId, bucket: u64) -> Result<bool, StoreError> {
        let last = (bucket + 1) * BUCKET_ROWS;
        if bucket >= self.newest || last > self.header.marks_upto || last > self.reflected {
            return Ok(false);
        }
        if self.policy.exceeds_entries(self.header.last_seq - last) {
            return Ok(true);
        }
        if self.policy.max_age_days.is_none() {
            return Ok(false);
        }
        let at = self.written_by(store, room, last).await?;
        Ok(at.is_some_and(|at| self.policy.exceeds_age(at, self.now)))
    }

    /// The time of an entry. If that is in the future, the time of the next entry that is not; `None` without one.
    async fn written_by(
        &self,
        store: &dyn Store,
        room: RoomId,
        seq: Seq,
    ) -> Result<Option<Millis>, StoreError> {
        // Doubles the step until it has passed the entries from the future, and then bisects.
        let (mut future, mut next) = (seq, seq);
        let mut at = time_of(store, room, next).await?;
        while at > self.now {
            if next >= self.header.last_seq {
                return Ok(None);
            }
            (future, next) = (next, (2 * next - seq + 1).min(self.header.last_seq));
            at = time_of(store, room, next).await?;
        }
        while next - future > 1 {
            let middle = future.midpoint(next);
            match time_of(store, room, middle).await? {
                found if found > self.now => future = middle,
                found => (next, at) = (middle, found),
            }
        }
        Ok(Some(at))
    }
}

async fn time_of(store: &dyn Store, room: RoomId, seq: Seq) -> Result<Millis, StoreError> {
    let rows = store.rows_after(room, seq - 1, seq, 1).await?;
    let at = rows.first().filter(|row| row.seq == seq).map(|row| row.at);
    at.ok_or_else(|| StoreError::Corrupt(format!("room {room}: row {seq} is missing")))
}
