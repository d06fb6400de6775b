//! The erased messages of a room. An erasure adds no entry to the log, so a count can't find them as it finds deleted ones.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

use super::{DELETION_DEPTH, DeletedMessages};
use crate::{
    Store, StoreError,
    traits::{
        documents::{Record, Records},
        kinds::kind,
        log::{LogCounts, MessageCounts, bucket_of},
    },
};

/// Rows per query.
const PAGE: usize = 1_000;

/// The erased messages in one bucket of a log.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ErasedMessages {
    room: RoomId,
    bucket: u64,
    /// The messages in the room's totals, each with whether it mentioned everybody.
    in_room: BTreeSet<(Seq, bool)>,
    /// The replies that only their threads show.
    in_threads: BTreeSet<Seq>,
}

impl Record for ErasedMessages {
    kind! {
        name: "erased_messages", owner: Room, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.bucket.into())
    }
}

impl ErasedMessages {
    const fn new(room: RoomId, bucket: u64) -> Self {
        Self { room, bucket, in_room: BTreeSet::new(), in_threads: BTreeSet::new() }
    }

    fn add(&mut self, seq: Seq, counted: MessageCounts) {
        match counted.messages {
            0 => self.in_threads.insert(seq),
            _ => self.in_room.insert((seq, counted.room_mentions > 0)),
        };
    }

    fn merged(mut self, stored: Option<Self>) -> Self {
        if let Some(stored) = stored {
            self.in_room.extend(stored.in_room);
            self.in_threads.extend(stored.in_threads);
        }
        self
    }
}

/// Records that the messages of a user, or of all, after `after` and up to `upto` are erased, within the newest [`DELETION_DEPTH`] entries. It is
/// idempotent, and does not depend on whether the rows still have their bodies.
///
/// # Errors
/// When the store fails.
pub async fn record(
    store: &dyn Store,
    room: RoomId,
    user: Option<UserId>,
    after: Seq,
    upto: Seq,
) -> Result<(), StoreError> {
    let after = after.max(upto.saturating_sub(DELETION_DEPTH));
    // One row earlier, for its totals.
    let (mut at, mut totals, mut buckets) = (after.saturating_sub(1), None, BTreeMap::new());
    while at < upto {
        let rows = store.rows_after(room, at, upto, PAGE).await?;
        at = rows.last().map_or(upto, |row| row.seq);
        for row in rows {
            let before = std::mem::replace(&mut totals, row.counts);
            if row.seq > after && user.is_none_or(|user| row.from == user) && row.kind.is_message() {
                let counted = row
                    .counts
                    .zip(before)
                    .map_or_else(|| row.own_counts(), |(now, before)| now.since(before));
                let bucket = bucket_of(row.seq);
                buckets.entry(bucket).or_insert(ErasedMessages::new(room, bucket)).add(row.seq, counted);
            }
        }
    }
    for new in buckets.into_values() {
        Records::new(store).change(new.key(), |stored| Some(new.clone().merged(stored))).await?;
    }
    Ok(())
}

/// Deletes what is recorded of a bucket that retention removes.
pub(crate) async fn forget_bucket(store: &dyn Store, room: RoomId, bucket: u64) -> Result<(), StoreError> {
    Records::<ErasedMessages>::new(store).delete(ErasedMessages::new(room, bucket).key()).await.map(drop)
}

/// The erased messages and thread replies after this entry.
///
/// # Errors
/// When the store fails.
pub async fn after(store: &dyn Store, room: RoomId, after: Seq) -> Result<BTreeSet<Seq>, StoreError> {
    let seqs =
        |bucket: ErasedMessages| bucket.in_room.into_iter().map(|(seq, _)| seq).chain(bucket.in_threads);
    Ok(buckets_after(store, room, after)
        .await?
        .into_iter()
        .flat_map(seqs)
        .filter(|seq| *seq > after)
        .collect())
}

/// The erased messages among those that `counts` has after this read mark.
pub(crate) async fn among(
    store: &dyn Store,
    room: RoomId,
    counts: &LogCounts,
    mark: Seq,
) -> Result<DeletedMessages, StoreError> {
    let after = mark.max(counts.removed_upto).max(counts.head.saturating_sub(DELETION_DEPTH));
    let messages = buckets_after(store, room, after).await?.into_iter().flat_map(|bucket| bucket.in_room);
    Ok(messages.filter(|(seq, _)| *seq > after).collect())
}

async fn buckets_after(
    store: &dyn Store,
    room: RoomId,
    after: Seq,
) -> Result<Vec<ErasedMessages>, StoreError> {
    Records::new(store).list_from(room.as_u128(), bucket_of(after + 1).into()).await
}
