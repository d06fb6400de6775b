//! Reads single rows of a log in a store that only reads ranges.

use std::collections::BTreeSet;

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, Seq};

use crate::{RoomLog, StoreError, traits::log::Row};

/// Rows within so many entries are read with one query.
const RANGE_ROWS: usize = 32;
/// Queries at the same time.
const CONCURRENT: usize = 8;

/// See [`RoomLog::rows_at`].
pub(crate) async fn rows_at(
    log: &(impl RoomLog + ?Sized),
    room: RoomId,
    seqs: &BTreeSet<Seq>,
) -> Result<Vec<Row>, StoreError> {
    let mut ranges: Vec<(Seq, Seq)> = Vec::new();
    for seq in seqs.range(1..).copied() {
        match ranges.last_mut() {
            Some((first, last)) if seq - *first < RANGE_ROWS as u64 => *last = seq,
            Some(_) | None => ranges.push((seq, seq)),
        }
    }
    let read = |(first, last): (Seq, Seq)| async move {
        let mut rows = log.rows_after(room, first - 1, last, RANGE_ROWS).await?;
        rows.retain(|row| seqs.contains(&row.seq));
        Ok(rows)
    };
    stream::iter(ranges).map(read).buffered(CONCURRENT).try_concat().await
}
