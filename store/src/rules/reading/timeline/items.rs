//! Reads the edits and reactions that count, and applies them to their messages.

use std::collections::{BTreeMap, HashSet};

use protocol::{
    Entry, Seq,
    timeline::{ThreadSummary, TimelineItem},
};

use super::{
    index::{restore_replaced, seqs_of},
    indexing::Changes,
};
use crate::{
    StoreError,
    rules::reading::{
        deleted::withhold_deleted,
        readable::{Readable, restricted},
    },
    traits::{
        log::Row,
        log_index::{Change, PAGE_ROWS},
    },
};

/// The reactions that one page holds in memory: about 50,000 ordinary ones. Older ones are left out, and their messages say so.
const MAX_REACTION_BYTES: usize = 8 << 20;

/// These rows as they are now, by sequence number.
pub(super) async fn read(
    log: &Readable<'_>,
    rows: &[Row],
    mut changes: Changes,
) -> Result<BTreeMap<Seq, TimelineItem>, StoreError> {
    changes.retain(|target, _| rows.iter().any(|row| row.seq == *target && row.kind.is_message()));
    let deleted = remove_deleted(log, rows, &mut changes).await?;
    let (mut entries, unread) = reactions(log, &changes).await?;
    entries.extend(newest_edits(log, rows, &changes).await?);
    let threads = threads(log, &changes).await?;
    let item = |row: &Row| {
        let mut item =
            TimelineItem::from(restricted(withhold_deleted(log.entry(row), &deleted), log.first()));
        if let Some(changes) = changes.get(&row.seq) {
            item.apply_all(changes.keys().filter_map(|seq| entries.get(seq)), log.user());
            item.reactions_truncated = changes.keys().any(|seq| unread.binary_search(seq).is_ok());
            item.thread = threads.get(&row.seq).copied();
        }
        (row.seq, item)
    };
    Ok(rows.iter().map(item).collect())
}

/// Removes the changes that are deleted, themselves or with their message. Returns deleted entries, among them those of `rows`.
async fn remove_deleted(
    log: &Readable<'_>,
    rows: &[Row],
    all: &mut Changes,
) -> Result<HashSet<Seq>, StoreError> {
    let mut asked: Vec<Seq> = rows.iter().map(|row| row.seq).collect();
    for changes in all.values() {
        asked.extend(seqs_of(changes, Change::Edit).last());
        asked.extend(
            [Change::Reaction, Change::Reply].into_iter().flat_map(|change| seqs_of(changes, change)),
        );
    }
    let mut deleted = log.deleted(asked).await?;
    // What a deleted change has replaced counts again, unless it is deleted too.
    let mut earlier = Vec::new();
    for (target, changes) in all.iter_mut() {
        if deleted.contains(target) {
            changes.retain(|_, change| *change == Change::Reply);
        }
        let edits = seqs_of(changes, Change::Edit);
        if edits.last().is_some_and(|seq| deleted.contains(seq)) {
            earlier.extend(edits);
        }
        if seqs_of(changes, Change::Reaction).iter().any(|seq| deleted.contains(seq)) {
            earlier.extend(seqs_of(changes, Change::ReplacedReaction));
            restore_replaced(changes);
        }
    }
    deleted.extend(log.deleted(earlier).await?);
    all.values_mut().for_each(|changes| changes.retain(|seq, _| !deleted.contains(seq)));
    Ok(deleted)
}

/// The reactions that fit into a page, and the numbers of the others in order.
async fn reactions(
    log: &Readable<'_>,
    all: &Changes,
) -> Result<(BTreeMap<Seq, Entry>, Vec<Seq>), StoreError> {
    let mut unread: Vec<Seq> = all.values().flat_map(|changes| seqs_of(changes, Change::Reaction)).collect();
    unread.sort_unstable();
    let (mut entries, mut bytes) = (BTreeMap::new(), 0);
    // The newest first, so that no reaction is shown without its removal.
    while !unread.is_empty() && bytes < MAX_REACTION_BYTES {
        let seqs = unread.split_off(unread.len().saturating_sub(PAGE_ROWS));
        let mut rows = log.rows(&seqs).await?;
        while bytes < MAX_REACTION_BYTES
            && let Some(row) = rows.pop()
        {
            bytes += size_of::<Entry>() + row.body.as_ref().map_or(0, |body| body.as_json().len());
            entries.insert(row.seq, log.entry(&row));
        }
        unread.extend(rows.iter().map(|row| row.seq));
    }
    Ok((entries, unread))
}

/// The newest edit of each message. One that has lost its body meanwhile gives way to the one before.
async fn newest_edits(
    log: &Readable<'_>,
    rows: &[Row],
    all: &Changes,
) -> Result<BTreeMap<Seq, Entry>, StoreError> {
    let mut open: Vec<(&Row, Vec<Seq>)> = (rows.iter().filter(|row| row.body.is_some()))
        .filter_map(|row| Some((row, seqs_of(all.get(&row.seq)?, Change::Edit))))
        .collect();
    let (mut entries, mut is_retry) = (BTreeMap::new(), false);
    loop {
        let seqs: Vec<Seq> = open.iter_mut().filter_map(|(_, edits)| edits.pop()).collect();
        if seqs.is_empty() {
            return Ok(entries);
        }
        let edits = log.rows(&seqs).await?;
        let deleted = if is_retry { log.deleted(seqs).await? } else { HashSet::new() };
        for edit in edits.iter().filter(|edit| edit.body.is_some() && !deleted.contains(&edit.seq)) {
            open.retain(|(message, _)| edit.target != Some(message.seq) || edit.from != message.from);
            entries.insert(edit.seq, log.entry(edit));
        }
        is_retry = true;
    }
}

async fn threads(log: &Readable<'_>, all: &Changes) -> Result<BTreeMap<Seq, ThreadSummary>, StoreError> {
    let newest: Vec<Seq> = all.values().filter_map(|changes| seqs_of(changes, Change::Reply).pop()).collect();
    let summary = |last: &Row| {
        let root = last.target?;
        let replies = seqs_of(all.get(&root)?, Change::Reply).len() as u64;
        Some((root, ThreadSummary { replies, last_seq: last.seq, last_at: log.entry(last).written_at() }))
    };
    Ok(log.rows(&newest).await?.iter().filter_map(summary).collect())
}
