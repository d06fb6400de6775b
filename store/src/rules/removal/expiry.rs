//! Removes the messages that are beyond a room's limit of age, whatever their bucket.
//!
//! Their rows stay without content, as those of deleted messages do, because a claim reads sequence numbers, totals and writer marks from
//! them. Then readers are told to begin after them. So any server can do this, and an interrupted run is simply repeated. The room's owner
//! learns the new beginning with its next [retention run](super::retention::run).

use protocol::{Millis, RoomId};

use super::{erasure::erase_with_amendments, retention::RetentionPolicy};
use crate::{
    Store, StoreError,
    rules::read_marks::unread::erased,
    traits::log::{Row, newest_bucket},
};

/// Rows per query, after the first.
const PAGE: usize = 1_000;
/// Rows in the first query, which mostly shows that nothing has expired.
const FIRST_PAGE: usize = 16;

/// The result of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Expired {
    /// The number of entries that are hidden since this run.
    pub entries: u64,
    /// The last moment at which the oldest remaining message is kept.
    pub next: Option<Millis>,
}

/// Removes the expired messages of a room, with their edits and reactions. `now` has to be trusted. An entry from the future is as old as
/// the next one that is not.
///
/// # Errors
/// When the store fails.
pub async fn run(
    store: &dyn Store,
    room: RoomId,
    policy: RetentionPolicy,
    now: Millis,
) -> Result<Expired, StoreError> {
    let Some((_, header)) = newest_bucket(store, room).await? else { return Ok(Expired::default()) };
    let (head, before) = (header.last_seq, store.retention_state(room).await?.first() - 1);
    let (mut upto, mut after, mut limit, mut next) = (before, before, FIRST_PAGE, None);
    while after < head && next.is_none() {
        let rows = store.rows_after(room, after, head, limit).await?;
        (after, limit) = (rows.last().map_or(head, |last| last.seq), PAGE);
        for row in rows.iter().filter(|row| is_written(row) && row.at <= now) {
            if !policy.exceeds_age(row.at, now) {
                next = policy.keeps_until(row.at);
                break;
            }
            upto = row.seq;
        }
    }
    if upto > before {
        erased::record(store, room, None, before, upto).await?;
        let mut after = before;
        while after < upto {
            let rows = store.rows_after(room, after, upto, PAGE).await?;
            after = rows.last().map_or(upto, |last| last.seq);
            erase_with_amendments(store, room, rows, head, now).await?;
        }
        store.set_expired(room, upto).await?;
    }
    Ok(Expired { entries: upto - before, next })
}

/// Whether a user has written the entry. Changes of the room and its members expire only with a later one that is.
fn is_written(row: &Row) -> bool {
    !row.changes_room()
}
