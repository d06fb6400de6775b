//! Confirming an ownership: an owner that only answers questions does not notice that another server has claimed the
//! room.

use protocol::{RoomId, Seq};

use crate::{RoomLog, StoreError, traits::log::BUCKET_ROWS};

/// Whether the owner with this epoch still owns the room: no other server had finished a claim when this call began.
/// `head` is the newest row that the owner knows. Returns the newest row of the log, or `None` if another server has
/// claimed the room.
///
/// A claim raises the epoch in the newest bucket, or creates the next one if that is full. So it is enough to read from
/// the bucket of the next row on.
///
/// # Errors
/// When the store fails.
pub async fn confirm(
    log: &dyn RoomLog,
    room: RoomId,
    epoch: u64,
    head: Seq,
) -> Result<Option<Seq>, StoreError> {
    let (mut bucket, mut newest) = (head / BUCKET_ROWS, head);
    while let Some(header) = log.committed_header(room, bucket).await? {
        if header.epoch != epoch {
            return Ok(None);
        }
        newest = header.last_seq;
        if !header.is_full(bucket) {
            break;
        }
        bucket += 1;
    }
    Ok(Some(newest))
}
