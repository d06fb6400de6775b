//! Handover of a room: the previous owner passes on the state that a claim would have to read. The next owner claims
//! the room with one conditional write. At the same time it reads the recent rows and completes the derived tables.

use protocol::{RoomId, Seq};

use super::{
    ClaimError, Ownership, RecoveredRoom,
    claim::{epoch_after, recover},
};
use crate::{
    RoomLog,
    traits::log::{BucketHeader, CasOutcome},
};

/// The state that an owner passes on. Outdated as soon as anybody has claimed the room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HandOver {
    /// The room.
    pub room: RoomId,
    /// The newest bucket.
    pub bucket: u64,
    /// The previous owner's epoch.
    pub epoch: u64,
    /// The newest row.
    pub last_seq: Seq,
    /// All rows up to this one are included in the writer marks.
    pub marks_upto: Seq,
    /// The newest membership or room entry.
    pub member_seq: Seq,
}

impl Ownership {
    /// Gives up the room. The next owner finds updates missing in the derived tables in the log, as after a crash.
    pub fn hand_over(self) -> HandOver {
        let Self { room, bucket, epoch, last_seq, marks_upto, member_seq, .. } = self;
        HandOver { room, bucket, epoch, last_seq, marks_upto, member_seq }
    }
}

/// Claims a room that was handed over, with one write. `nonce` is random.
///
/// # Errors
/// [`ClaimError::Contended`] if the room has changed since the handover or its newest bucket is full, and the errors of
/// the store. Use [`super::claim()`] in all cases.
pub async fn take_over(log: &dyn RoomLog, from: HandOver, nonce: u128) -> Result<RecoveredRoom, ClaimError> {
    let HandOver { room, bucket, epoch: old, last_seq, marks_upto, member_seq } = from;
    let epoch = epoch_after(old);
    let header = BucketHeader { epoch, last_seq, owner: nonce, write_id: nonce, marks_upto, member_seq };
    if header.is_full(bucket) {
        // Another server may be creating the next bucket with the same epoch.
        return Err(ClaimError::Contended);
    }
    // Reading in parallel is safe: if another owner appends in between, the claim fails.
    let (claimed, recovered) = tokio::join!(
        log.take_over(room, bucket, old, Some(last_seq), epoch, nonce),
        recover(log, room, bucket, header)
    );
    match claimed? {
        CasOutcome::Applied(()) => Ok(recovered?),
        CasOutcome::Refused(_) => Err(ClaimError::Contended),
    }
}
