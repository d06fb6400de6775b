//! Claiming a room: raise the epoch, then read the state that the new owner needs.

use protocol::{Millis, RoomId, Seq};

use super::{ClaimError, Ownership, RecoveredRoom, derived_from_rows, newest_of_each};
use crate::{
    RoomLog, StoreError,
    backoff::Backoff,
    traits::{
        log::{BUCKET_ROWS, BucketHeader, CasOutcome, MessageCounts, RECENT_ROWS, Row, newest_bucket},
        members::DerivedUpdates,
    },
};

/// How often a claim may lose to other servers before its caller has to ask again who should own the room.
const MAX_LOSSES: u32 = 3;
/// Maximum number of attempts, whatever the reason for repeating them.
const MAX_ATTEMPTS: u32 = 12;
/// Earlier versions wrote followers of threads and read marks of authors up to a second after an entry, whatever
/// [`BucketHeader::marks_upto`] said. So the recent rows within this time of the newest one are derived again, too.
const LATE_UPDATES: Millis = 2_000;

/// Claims a room and reads the state that its owner needs. `nonces` returns random numbers.
///
/// # Errors
/// When other servers win three times, or the store fails. A failed claim with an unknown outcome may still raise the
/// epoch later. That can cost another owner the room, but never an entry.
pub async fn claim(
    log: &dyn RoomLog,
    room: RoomId,
    nonces: &mut (dyn FnMut() -> u128 + Send),
) -> Result<RecoveredRoom, ClaimError> {
    let mut claimant =
        Claimant { log, room, nonces: Vec::new(), losses: 0, compares_last_seq: true, unknown: None };
    let (bucket, header) = claimant.run(nonces).await?;
    Ok(recover(log, room, bucket, header).await?)
}

/// A claim with all its attempts.
struct Claimant<'a> {
    log: &'a dyn RoomLog,
    room: RoomId,
    /// The owner nonces written in earlier attempts. A bucket with one of them is already ours.
    nonces: Vec<u128>,
    losses: u32,
    /// Whether the claim is also conditional on `last_seq`, which saves a read afterwards.
    compares_last_seq: bool,
    /// The error of the last attempt with an unknown outcome.
    unknown: Option<StoreError>,
}

/// The result of an attempt.
enum ClaimAttempt {
    Won(u64, BucketHeader),
    Retry,
    Lost,
}

impl Claimant<'_> {
    /// The newest bucket with its header, after older owners can't append to it any more.
    async fn run(
        &mut self,
        fresh: &mut (dyn FnMut() -> u128 + Send),
    ) -> Result<(u64, BucketHeader), ClaimError> {
        let mut backoff = Backoff::new(fresh());
        for _ in 0..MAX_ATTEMPTS {
            match self.attempt(fresh()).await {
                Ok(ClaimAttempt::Won(bucket, header)) => return Ok((bucket, header)),
                Ok(ClaimAttempt::Retry) => {}
                Ok(ClaimAttempt::Lost) => {
                    self.losses += 1;
                    if self.losses == MAX_LOSSES {
                        return Err(ClaimError::Contended);
                    }
                    backoff.wait().await;
                }
                Err(error @ StoreError::Unknown(_)) => {
                    self.unknown = Some(error);
                    backoff.wait().await;
                }
                Err(error) => return Err(error.into()),
            }
        }
        Err(self.unknown.take().map_or(ClaimError::Contended, ClaimError::Store))
    }

    async fn attempt(&mut self, nonce: u128) -> Result<ClaimAttempt, StoreError> {
        match newest_bucket(self.log, self.room).await? {
            None => self.create(0, initial_header(nonce)).await,
            Some((bucket, found)) if found.is_full(bucket) => {
                let epoch = epoch_after(found.epoch);
                self.create(bucket + 1, BucketHeader { epoch, owner: nonce, write_id: nonce, ..found }).await
            }
            Some((bucket, found)) if self.nonces.contains(&found.owner) => {
                Ok(ClaimAttempt::Won(bucket, found))
            }
            Some((bucket, found)) => self.take_over(bucket, found, nonce).await,
        }
    }

    async fn create(&mut self, bucket: u64, header: BucketHeader) -> Result<ClaimAttempt, StoreError> {
        self.nonces.push(header.owner);
        match self.log.create_bucket(self.room, bucket, header).await? {
            CasOutcome::Applied(()) => Ok(ClaimAttempt::Won(bucket, header)),
            CasOutcome::Refused(_) => Ok(ClaimAttempt::Lost),
        }
    }

    async fn take_over(
        &mut self,
        bucket: u64,
        found: BucketHeader,
        nonce: u128,
    ) -> Result<ClaimAttempt, StoreError> {
        self.nonces.push(nonce);
        let expected_last = self.compares_last_seq.then_some(found.last_seq);
        let epoch = epoch_after(found.epoch);
        match self.log.take_over(self.room, bucket, found.epoch, expected_last, epoch, nonce).await? {
            CasOutcome::Applied(()) if self.compares_last_seq => {
                Ok(ClaimAttempt::Won(bucket, BucketHeader { epoch, owner: nonce, ..found }))
            }
            // The previous owner may have appended before the epoch was raised. The next attempt reads the final
            // sequence number, or finds the bucket full.
            CasOutcome::Applied(()) => Ok(ClaimAttempt::Retry),
            CasOutcome::Refused(Some(now)) if self.compares_last_seq && now.epoch == found.epoch => {
                // A busy owner appends between every read and claim, and would keep the room forever. From now on only
                // the epoch is compared.
                self.compares_last_seq = false;
                Ok(ClaimAttempt::Retry)
            }
            CasOutcome::Refused(_) => Ok(ClaimAttempt::Lost),
        }
    }
}

/// The epoch of the next owner, which keeps out the one before.
pub(super) fn epoch_after(epoch: u64) -> u64 {
    epoch + 1
}

const fn initial_header(nonce: u128) -> BucketHeader {
    BucketHeader { epoch: 1, last_seq: 0, owner: nonce, write_id: nonce, marks_upto: 0, member_seq: 0 }
}

/// Reads the newest rows, and completes the derived tables. That is harmless if the room turns out to be another's.
pub(super) async fn recover(
    log: &dyn RoomLog,
    room: RoomId,
    bucket: u64,
    header: BucketHeader,
) -> Result<RecoveredRoom, StoreError> {
    let BucketHeader { epoch, last_seq, member_seq, .. } = header;
    let (after, rows) = log_end(log, room, &header).await?;
    check_log_end(&rows, after, bucket, &header)
        .map_err(|what| StoreError::Corrupt(format!("room {room}: {what}")))?;
    let derived = put_missing(log, room, &header, &rows).await?;
    let ownership = Box::new(Ownership {
        room,
        bucket,
        epoch,
        last_seq,
        member_seq,
        counts: counts_of(&rows, last_seq),
        marks_upto: last_seq,
        pending_derived: DerivedUpdates::default(),
    });
    let marks = newest_of_each(&rows, Row::mark, |mark| mark.writer);
    Ok(RecoveredRoom { ownership, rows, marks, derived })
}

/// Completes the derived tables as a claim does, without claiming the room. `header` is that of the newest bucket.
pub async fn derive_again(log: &dyn RoomLog, room: RoomId, header: &BucketHeader) -> Result<(), StoreError> {
    let (_, rows) = log_end(log, room, header).await?;
    put_missing(log, room, header, &rows).await.map(drop)
}

/// The newest rows and all that the derived tables don't include, with the entry before them.
async fn log_end(
    log: &dyn RoomLog,
    room: RoomId,
    header: &BucketHeader,
) -> Result<(Seq, Vec<Row>), StoreError> {
    let BucketHeader { last_seq, marks_upto, .. } = *header;
    let after = marks_upto.min(last_seq.saturating_sub(RECENT_ROWS as u64));
    let limit = usize::try_from(last_seq.saturating_sub(after)).unwrap_or(usize::MAX);
    let rows = if limit == 0 { Vec::new() } else { log.rows_after(room, after, last_seq, limit).await? };
    Ok((after, rows))
}

/// Writes and returns what the derived tables may lack of a log that ends with `rows`.
async fn put_missing(
    log: &dyn RoomLog,
    room: RoomId,
    header: &BucketHeader,
    rows: &[Row],
) -> Result<DerivedUpdates, StoreError> {
    let late = rows.last().map_or(0, |row| row.at.saturating_sub(LATE_UPDATES));
    let complete = rows.iter().take_while(|row| row.seq <= header.marks_upto && row.at < late).count();
    let derived = derived_from_rows(&rows[complete..]);
    if derived != DerivedUpdates::default() {
        log.put_derived(room, &derived).await?;
    }
    Ok(derived)
}

/// The messages in a log that ends with these rows. Release `d61934f` may have written the last ones.
fn counts_of(rows: &[Row], last_seq: Seq) -> MessageCounts {
    let Some(counted) = rows.iter().rposition(|row| row.counts.is_some()) else {
        return MessageCounts::of_uncounted(last_seq);
    };
    rows[counted + 1..].iter().fold(rows[counted].counts(), MessageCounts::with)
}

/// Checks that the rows are the end of the log: without gaps up to `last_seq`, with epochs that never decrease and are
/// below the new one. Rows may only be missing at the start, in old buckets that retention has removed.
fn check_log_end(rows: &[Row], after: Seq, bucket: u64, header: &BucketHeader) -> Result<(), String> {
    let BucketHeader { epoch, last_seq, marks_upto, .. } = *header;
    let first_kept = after.max(marks_upto.min(bucket * BUCKET_ROWS)) + 1;
    let oldest = rows.first().map_or(last_seq + 1, |row| row.seq);
    if oldest > first_kept {
        return Err(format!("rows {first_kept} to {} are missing", oldest - 1));
    }
    if let Some(row) = rows.last().filter(|row| row.seq != last_seq) {
        return Err(format!("the newest row is {} instead of {last_seq}", row.seq));
    }
    if let Some(pair) = rows.windows(2).find(|pair| pair[0].seq + 1 != pair[1].seq) {
        return Err(format!("rows are missing between {} and {}", pair[0].seq, pair[1].seq));
    }
    if let Some(pair) = rows.windows(2).find(|pair| pair[0].epoch > pair[1].epoch) {
        return Err(format!("the epoch decreases at row {}", pair[1].seq));
    }
    if let Some(row) = rows.last().filter(|row| epoch_after(row.epoch) > epoch) {
        return Err(format!(
            "row {} has epoch {}, which is not below the room's {epoch}",
            row.seq, row.epoch
        ));
    }
    Ok(())
}
