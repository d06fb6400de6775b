//! Which entries of a log are deleted. The table of deletions may lag behind the log, so the newer entries are read, too.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use protocol::{Entry, RoomId, Seq, entry::Mask};

use crate::{
    Store, StoreError,
    log::{Row, bucket_of},
    members::DeletionRecord,
};

/// Rows per query.
const PAGE_ROWS: usize = 1000;
/// How far a chain of edits and reactions that refer to each other is followed before a page. The content of a longer one
/// is withheld.
const MAX_AMENDMENT_DEPTH: usize = 8;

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
    let newest = newest_deletions(store, room, head).await?;
    with_stored_deletions(store, room, rows, newest).await
}

/// The entries that deletions up to `head` name, among them all of `seqs` that are deleted themselves.
pub(crate) async fn deleted_among(
    store: &dyn Store,
    room: RoomId,
    mut seqs: Vec<Seq>,
    head: Seq,
) -> Result<HashSet<Seq>, StoreError> {
    seqs.retain(|seq| *seq < head);
    if seqs.is_empty() {
        return Ok(HashSet::new());
    }
    let mut deleted = newest_deletions(store, room, head).await?;
    seqs.sort_unstable();
    for seqs in seqs.chunk_by(|one, next| bucket_of(*one) == bucket_of(*next)) {
        if let (Some(first), Some(last)) = (seqs.first(), seqs.last()) {
            deleted
                .extend(store.deletions(room, *first, *last).await?.iter().map(|deletion| deletion.target));
        }
    }
    Ok(deleted)
}

/// The targets of deletions that may be missing in the table, up to `head`.
async fn newest_deletions(store: &dyn Store, room: RoomId, head: Seq) -> Result<HashSet<Seq>, StoreError> {
    let mut after = store.deletions_upto(room).await?;
    let mut targets = HashSet::new();
    while after < head {
        let page = store.rows_after(room, after, head, PAGE_ROWS).await?;
        let Some(last) = page.last() else { break };
        after = last.seq;
        targets.extend(page.iter().filter_map(Row::deletion).map(|deletion| deletion.target));
    }
    Ok(targets)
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
    with_stored_deletions(
        store,
        room,
        rows,
        rows.iter().filter_map(Row::deletion).map(|deletion| deletion.target).collect(),
    )
    .await
}

/// Adds the deletions from the table to `deleted`.
async fn with_stored_deletions(
    store: &dyn Store,
    room: RoomId,
    rows: &[Row],
    mut deleted: HashSet<Seq>,
) -> Result<HashSet<Seq>, StoreError> {
    let (Some(first), Some(last)) = (rows.first(), rows.last()) else { return Ok(deleted) };
    let target = |deletion: DeletionRecord| deletion.target;
    deleted.extend(store.deletions(room, first.seq, last.seq).await?.into_iter().map(target));
    let mut amendments: BTreeMap<Seq, Seq> = rows.iter().filter_map(amendment).collect();
    // What they refer to may lie before the page, and may be an edit or a reaction itself.
    let mut older: BTreeSet<Seq> = amendments.values().copied().filter(|seq| *seq < first.seq).collect();
    let mut seen = older.clone();
    for _ in 0..MAX_AMENDMENT_DEPTH {
        let targets: Vec<Seq> = older.iter().copied().collect();
        for targets in targets.chunk_by(|one, next| bucket_of(*one) == bucket_of(*next)) {
            if let (Some(first), Some(last)) = (targets.first(), targets.last()) {
                deleted.extend(store.deletions(room, *first, *last).await?.into_iter().map(target));
            }
        }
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
