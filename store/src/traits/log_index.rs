//! Finds the edits of a message, and the newest message of a room, without reading the log behind them.
//!
//! The index has a position in each bucket, up to which it is complete. A reader reads what lies behind it in the log, and
//! adds that to the index. So it is right whichever version has written the log, and may be lost or left out of a copy. An
//! owner that has written a whole bucket adds it at once ([`BucketIndexer`]). The index holds sequence numbers only.

mod timeline;

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use protocol::{Entry, Kind, RoomId, Seq, threads::ThreadReply};

pub use self::timeline::{BucketLayout, Change, ChangeList, Place};
use crate::{
    Store, StoreError,
    traits::log::{BUCKET_ROWS, Row, bucket_of},
};

/// Edits of one message that are read: its newest ones. If all of them are deleted, it is shown as it was sent.
pub const MAX_EDITS: usize = 200;
/// So many rows are cheaper to read again than to look up in the index, or to add to it.
pub(crate) const FEW_ROWS: usize = 64;
/// The newest rows, among which most rooms have their newest message.
const NEWEST_ROWS: usize = 4;
/// Rows per query.
pub(crate) const PAGE_ROWS: usize = 1_000;

/// An edit of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct EditRecord {
    /// The message.
    pub target: Seq,
    /// The edit.
    pub seq: Seq,
}

impl EditRecord {
    fn of(seq: Seq, kind: &Kind, target: Option<Seq>) -> Option<Self> {
        Some(Self { target: target.filter(|target| *kind == Kind::Edit && *target > 0)?, seq })
    }
}

/// How far a bucket is indexed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BucketIndex {
    /// The bucket.
    pub bucket: u64,
    /// The index has all edits in the bucket up to this entry.
    pub upto: Seq,
    /// The bucket's newest message up to there that the room shows; 0 if it has none.
    pub last_message: Seq,
}

impl BucketIndex {
    const fn empty(bucket: u64) -> Self {
        Self { bucket, upto: bucket * BUCKET_ROWS, last_message: 0 }
    }

    const fn end(&self) -> Seq {
        (self.bucket + 1) * BUCKET_ROWS
    }
}

/// The index of the logs.
#[async_trait]
pub trait LogIndex: Send + Sync {
    /// The indexed buckets from `first` on, in order. Read them before the edits.
    async fn bucket_indexes(&self, room: RoomId, first: u64) -> Result<Vec<BucketIndex>, StoreError>;

    /// The newest [`MAX_EDITS`] edits of each of these messages, in any order.
    async fn edits(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<EditRecord>, StoreError>;

    /// Adds edits, and then moves a bucket's position. One behind the stored position is ignored.
    async fn put_bucket_index(
        &self,
        room: RoomId,
        index: BucketIndex,
        edits: &[EditRecord],
    ) -> Result<(), StoreError>;

    /// The stored layouts of the buckets from `first` to `last`, in order.
    async fn timeline_layouts(
        &self,
        room: RoomId,
        first: u64,
        last: u64,
    ) -> Result<Vec<BucketLayout>, StoreError>;

    /// The bucket and `upto` of each stored layout from `first` on, in order.
    async fn timeline_positions(&self, room: RoomId, first: u64) -> Result<Vec<(u64, Seq)>, StoreError>;

    /// The stored changes of these messages, in any order. Read the layouts or positions first.
    async fn timeline_changes(&self, room: RoomId, targets: &[Seq]) -> Result<Vec<ChangeList>, StoreError>;

    /// Stores the changes in a bucket, and then its layout. Each record replaces only one that was stored with a lower `upto`.
    async fn put_timeline(
        &self,
        room: RoomId,
        layout: &BucketLayout,
        lists: &[ChangeList],
    ) -> Result<(), StoreError>;
}

/// Indexes a bucket from the entries that its owner commits.
#[derive(Debug, Default)]
pub struct BucketIndexer {
    /// `None` unless it has seen the bucket from its beginning.
    index: Option<BucketIndex>,
    edits: Vec<EditRecord>,
}

impl BucketIndexer {
    /// Takes the next entry of the log. If that completes a bucket, returns what to store.
    pub fn push(&mut self, entry: &Entry) -> Option<(BucketIndex, Vec<EditRecord>)> {
        if entry.seq % BUCKET_ROWS == 1 {
            *self = Self { index: Some(BucketIndex::empty(bucket_of(entry.seq))), edits: Vec::new() };
        }
        // A reply without its body may have been in a thread: readers find that out.
        let is_clear = entry.body.is_some() || entry.kind != Kind::Reply;
        let mut index = self.index.take().filter(|index| is_clear && index.upto + 1 == entry.seq)?;
        index.upto = entry.seq;
        if ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref()) {
            index.last_message = entry.seq;
        }
        self.edits.extend(EditRecord::of(entry.seq, &entry.kind, entry.target));
        if index.upto == index.end() {
            return Some((index, std::mem::take(&mut self.edits)));
        }
        self.index = Some(index);
        None
    }
}

/// The edits of these messages up to `head`, ordered by message and edit.
pub(crate) async fn edits_of(
    store: &dyn Store,
    room: RoomId,
    targets: &BTreeSet<Seq>,
    head: Seq,
) -> Result<BTreeSet<EditRecord>, StoreError> {
    let Some(oldest) = targets.first().copied().filter(|oldest| *oldest < head) else {
        return Ok(BTreeSet::new());
    };
    let is_wanted = |edit: &EditRecord| targets.contains(&edit.target) && edit.seq <= head;
    if head - oldest <= FEW_ROWS as u64 {
        let rows = store.committed_rows_after(room, oldest, head, FEW_ROWS).await?;
        return Ok(edits_in(&rows).filter(is_wanted).collect());
    }
    let known = known_buckets(store, room, bucket_of(oldest), head).await?;
    let listed: Vec<Seq> = targets.iter().copied().collect();
    let mut edits: BTreeSet<EditRecord> =
        store.edits(room, &listed).await?.into_iter().filter(is_wanted).collect();
    for bucket in bucket_of(oldest)..=bucket_of(head) {
        let known = known.get(&bucket).copied().unwrap_or(BucketIndex::empty(bucket));
        let (_, new) = catch_up(store, room, known, head).await?;
        edits.extend(new.into_iter().filter(is_wanted));
    }
    Ok(edits)
}

/// The newest message from `first` to `head` that the room shows, deleted or not.
pub(crate) async fn last_message(
    store: &dyn Store,
    room: RoomId,
    first: Seq,
    head: Seq,
) -> Result<Option<Seq>, StoreError> {
    let rows = store.committed_rows_before(room, head + 1, NEWEST_ROWS).await?;
    let (mut first, mut found) = (first, last_message_in(&rows));
    let is_older = found.is_none() && rows.first().is_some_and(|row| row.seq >= first.max(2));
    let may_have_expired = rows.iter().any(|row| Some(row.seq) == found && row.body.is_none());
    if is_older || may_have_expired {
        first = first.max(store.retention_state(room).await?.first());
    }
    if is_older {
        let oldest = bucket_of(first);
        let known = known_buckets(store, room, oldest, head).await?;
        for bucket in (oldest..=bucket_of(head)).rev() {
            let known = known.get(&bucket).copied().unwrap_or(BucketIndex::empty(bucket));
            let (index, _) = catch_up(store, room, known, head).await?;
            if index.last_message > 0 {
                found = Some(index.last_message);
                break;
            }
        }
    }
    Ok(found.filter(|seq| *seq >= first))
}

/// The indexed buckets from `first` on, without one that another reader has indexed beyond `head`.
async fn known_buckets(
    store: &dyn Store,
    room: RoomId,
    first: u64,
    head: Seq,
) -> Result<BTreeMap<u64, BucketIndex>, StoreError> {
    let known = store.bucket_indexes(room, first).await?.into_iter();
    Ok(known.filter(|index| index.upto <= head).map(|index| (index.bucket, index)).collect())
}

/// Reads the rows of a bucket that the index lacks, up to `head`, and adds them to it. Returns their edits.
async fn catch_up(
    store: &dyn Store,
    room: RoomId,
    known: BucketIndex,
    head: Seq,
) -> Result<(BucketIndex, Vec<EditRecord>), StoreError> {
    let (mut index, mut edits, end) = (known, Vec::new(), known.end().min(head));
    while index.upto < end {
        // With the row before, whose counts tell whether a deleted reply was in the room.
        let rows = store.committed_rows_after(room, index.upto.saturating_sub(1), end, PAGE_ROWS).await?;
        let Some(last) = rows.last().filter(|last| last.seq > index.upto) else { break };
        edits.extend(edits_in(&rows).filter(|edit| edit.seq > index.upto));
        index.last_message =
            last_message_in(&rows).filter(|seq| *seq > index.upto).unwrap_or(index.last_message);
        index.upto = last.seq;
    }
    let added = index.upto - known.upto;
    let is_worth_it = added >= FEW_ROWS as u64 || (added > 0 && index.upto == index.end());
    if is_worth_it && let Err(error) = store.put_bucket_index(room, index, &edits).await {
        tracing::debug!(%room, %error, "can't extend the index of a log: the next reader tries again");
    }
    Ok((index, edits))
}

fn edits_in(rows: &[Row]) -> impl Iterator<Item = EditRecord> {
    rows.iter().filter_map(|row| EditRecord::of(row.seq, &row.kind, row.target))
}

/// The newest of these consecutive rows that is known to be a message that the room shows.
pub fn last_message_in(rows: &[Row]) -> Option<Seq> {
    let is_shown = |(place, row): &(usize, &Row)| match (&row.kind, &row.body, row.counts) {
        (Kind::Reply, None, Some(counts)) => {
            rows[..*place].last().is_some_and(|before| before.counts().messages < counts.messages)
        }
        _ => ThreadReply::is_room_message(&row.kind, row.target, row.body.as_ref()),
    };
    rows.iter().enumerate().rfind(is_shown).map(|(_, row)| row.seq)
}

#[cfg(test)]
mod tests {
    use protocol::{Body, UserId};

    use super::*;

    /// What an owner stores that commits these entries: the second of each bucket is a message, the others edit it.
    fn indexed(seqs: impl Iterator<Item = Seq>) -> Vec<(BucketIndex, usize)> {
        let mut indexer = BucketIndexer::default();
        let entry = |seq: Seq| Entry {
            seq,
            at: 0,
            from: UserId::from_u128(1),
            kind: if seq % BUCKET_ROWS == 2 { Kind::Message } else { Kind::Edit },
            target: Some(2),
            body: Some(Body::empty()),
            masked: None,
            writer: None,
            n: None,
        };
        seqs.filter_map(|seq| indexer.push(&entry(seq))).map(|(index, edits)| (index, edits.len())).collect()
    }

    #[test]
    fn an_owner_indexes_only_buckets_that_it_has_seen_completely() {
        let second = BucketIndex { bucket: 1, upto: 2 * BUCKET_ROWS, last_message: BUCKET_ROWS + 2 };
        assert_eq!(indexed(7..=2 * BUCKET_ROWS + 9), [(second, 4_095)]);
        assert_eq!(indexed((1..=2 * BUCKET_ROWS).filter(|seq| *seq != 9)), [(second, 4_095)]);
    }
}
