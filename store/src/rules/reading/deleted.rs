//! Which entries of a log are deleted. The table of deletions may lag behind the log, so the newer entries are read, too.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use protocol::{Entry, RoomId, Seq, entry::Mask};

use crate::{
    Store, StoreError,
    traits::log::{BucketEnd, Row, bucket_of},
};

/// Rows per query.
const PAGE_ROWS: usize = 1000;
/// How far a chain of edits and reactions that refer to each other is followed before a page. The content of a longer one
/// is withheld.
const MAX_AMENDMENT_DEPTH: usize = 8;

/// The end of a log, where the table of deletions may lag behind.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LogEnd {
    /// The table has all deletions up to this entry.
    pub(crate) deletions_upto: Seq,
    pub(crate) head: Seq,
}

impl LogEnd {
    pub(crate) const fn of(end: BucketEnd) -> Self {
        Self { deletions_upto: end.marks_upto, head: end.last_seq }
    }

    pub(crate) async fn read(store: &dyn Store, room: RoomId, head: Seq) -> Result<Self, StoreError> {
        Ok(Self { deletions_upto: store.deletions_upto(room).await?, head })
    }
}

/// Which of `rows`, which are consecutive, are deleted by entries up to `head`. Combines the table of deletions with
/// the newer entries of the log. Edits of and reactions to a deleted entry count as deleted, too, and so do theirs.
///
/// # Errors
/// When the store fails.
pub async fn deleted_entries(
    store: &dyn Store,
    room: RoomId,
    rows: &[Row],
    head: Seq,
) -> Result<HashSet<Seq>, StoreError> {
    if rows.is_empty() {
        return Ok(HashSet::new());
    }
    deleted_in_page(store, room, rows, LogEnd::read(store, room, head).await?).await
}

/// One row, and whether it is deleted or erased. `None` if retention has removed it.
///
/// # Errors
/// When the store fails.
pub async fn row_at(store: &dyn Store, room: RoomId, seq: Seq) -> Result<Option<(Row, bool)>, StoreError> {
    let mut rows = store.rows_after(room, seq - 1, seq, 1).await?;
    let deleted = deleted_entries(store, room, &rows, Seq::MAX).await?;
    Ok(rows.pop().map(|row| {
        let is_masked = deleted.contains(&row.seq) || row.body.is_none();
        (row, is_masked)
    }))
}

/// As [`deleted_entries`], if the end of the log is known. The newest page of a log needs no read, unless it refers to older entries.
pub(crate) async fn deleted_in_page(
    store: &dyn Store,
    room: RoomId,
    rows: &[Row],
    end: LogEnd,
) -> Result<HashSet<Seq>, StoreError> {
    let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return Ok(HashSet::new()) };
    let has_end_of_table = (first.seq - 1..=last.seq).contains(&end.deletions_upto);
    let after = if has_end_of_table { last.seq } else { end.deletions_upto };
    let mut deleted = deletions_in_log(store, room, after, end.head).await?;
    deleted.extend(targets_of_deletions(rows));
    // A deletion follows its target. So the table adds nothing if it ends within the page, or before it.
    if end.deletions_upto > last.seq {
        deleted.extend(stored_targets(store, room, first.seq, last.seq).await?);
    }
    with_amendments(store, room, rows, deleted).await
}

/// The entries that deletions up to the end of the log name, among them all of `seqs` that are deleted themselves.
pub(crate) async fn deleted_among(
    store: &dyn Store,
    room: RoomId,
    mut seqs: Vec<Seq>,
    end: LogEnd,
) -> Result<HashSet<Seq>, StoreError> {
    seqs.retain(|seq| *seq < end.head);
    if seqs.is_empty() {
        return Ok(HashSet::new());
    }
    let mut deleted = deletions_in_log(store, room, end.deletions_upto, end.head).await?;
    seqs.sort_unstable();
    deleted.extend(stored_among(store, room, &seqs).await?);
    Ok(deleted)
}

/// As [`deleted_entries`], for the room's owner, whose `rows` include everything that is missing in the tables.
///
/// # Errors
/// When the store fails.
pub async fn deleted_entries_for_owner(
    store: &dyn Store,
    room: RoomId,
    rows: &[Row],
) -> Result<HashSet<Seq>, StoreError> {
    let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return Ok(HashSet::new()) };
    let mut deleted: HashSet<Seq> = targets_of_deletions(rows).collect();
    deleted.extend(stored_targets(store, room, first.seq, last.seq).await?);
    with_amendments(store, room, rows, deleted).await
}

fn targets_of_deletions(rows: &[Row]) -> impl Iterator<Item = Seq> {
    rows.iter().filter_map(Row::deletion).map(|deletion| deletion.target)
}

/// The targets of the deletions above `after` and up to `head`.
async fn deletions_in_log(
    store: &dyn Store,
    room: RoomId,
    mut after: Seq,
    head: Seq,
) -> Result<HashSet<Seq>, StoreError> {
    let mut targets = HashSet::new();
    while after < head {
        let page = store.rows_after(room, after, head, PAGE_ROWS).await?;
        let Some(last) = page.last() else { break };
        after = last.seq;
        targets.extend(targets_of_deletions(&page));
    }
    Ok(targets)
}

/// The entries from `first` to `last` that the table lists as deleted.
async fn stored_targets(
    store: &dyn Store,
    room: RoomId,
    first: Seq,
    last: Seq,
) -> Result<Vec<Seq>, StoreError> {
    Ok(store.deletions(room, first, last).await?.into_iter().map(|deletion| deletion.target).collect())
}

/// The same for these entries, which are in order, and those between them in one bucket.
async fn stored_among(store: &dyn Store, room: RoomId, seqs: &[Seq]) -> Result<Vec<Seq>, StoreError> {
    let mut targets = Vec::new();
    for seqs in seqs.chunk_by(|one, next| bucket_of(*one) == bucket_of(*next)) {
        if let (Some(first), Some(last)) = (seqs.first(), seqs.last()) {
            targets.extend(stored_targets(store, room, *first, *last).await?);
        }
    }
    Ok(targets)
}

/// Adds to `deleted` the edits and reactions among `rows` whose targets are deleted.
async fn with_amendments(
    store: &dyn Store,
    room: RoomId,
    rows: &[Row],
    mut deleted: HashSet<Seq>,
) -> Result<HashSet<Seq>, StoreError> {
    let Some(first) = rows.first() else { return Ok(deleted) };
    let mut amendments: BTreeMap<Seq, Seq> = rows.iter().filter_map(amendment).collect();
    // What they refer to may lie before the page, and may be an edit or a reaction itself.
    let mut older: BTreeSet<Seq> = amendments.values().copied().filter(|seq| *seq < first.seq).collect();
    let mut seen = older.clone();
    for _ in 0..MAX_AMENDMENT_DEPTH {
        if older.is_empty() {
            break;
        }
        deleted.extend(stored_among(store, room, &Vec::from_iter(older.iter().copied())).await?);
        older.retain(|seq| !deleted.contains(seq));
        let found: Vec<_> = store.rows_at(room, &older).await?.iter().filter_map(amendment).collect();
        older = found.iter().map(|(_, target)| *target).filter(|target| seen.insert(*target)).collect();
        amendments.extend(found);
    }
    deleted.extend(older);
    // In rising order, so that each target is decided before what refers to it.
    for (seq, target) in amendments {
        if deleted.contains(&target) {
            deleted.insert(seq);
        }
    }
    Ok(deleted)
}

/// The sequence numbers of an edit or a reaction, and of its target.
fn amendment(row: &Row) -> Option<(Seq, Seq)> {
    row.target.filter(|_| row.is_amendment()).map(|target| (row.seq, target))
}

/// Removes the body of a deleted entry.
pub(crate) fn withhold_deleted(entry: Entry, deleted: &HashSet<Seq>) -> Entry {
    if deleted.contains(&entry.seq) {
        return Entry { body: None, masked: Some(Mask::Deleted), ..entry };
    }
    entry
}
