//! Counts the [unread](crate::rules::read_marks::read_state) messages of a room without reading them.
//!
//! Each row has its totals, the number of messages up to it, so two rows give the messages between them. A deletion does not
//! lower the totals: that would be wrong for those who have read the message. Each reader subtracts the deleted messages
//! behind their own mark instead. What a deleted row has counted for is the difference to the row before it, also after its
//! body is gone. [`erased`] messages are subtracted in the same way.

pub mod erased;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use protocol::{RoomId, Seq};

pub use crate::records::counts::DeletedMessages;
use crate::{
    Store, StoreError,
    traits::log::{BUCKET_ROWS, LogCounts, MAX_MARK_LAG, MessageCounts, Row},
};

/// Deleted messages are subtracted within so many of the newest entries of a room. This bounds the work of one count.
pub const DELETION_DEPTH: u64 = 8 * BUCKET_ROWS;
/// The newest rows that a store reads with one query. In a quiet room, they include all that the derived tables may lack.
pub(crate) const NEWEST_ROWS: usize = 4;
/// Deleted entries whose rows are read together.
const ENTRIES_AT_ONCE: usize = 50;

/// [`crate::RoomLog::log_counts`] of one room in a store whose derived tables may lag. `newest` are the last rows of the log, in
/// order; the tables were complete up to `derived_upto` before this call. What they may lack is read in the log, because
/// after a crash nobody writes it until the room is used again.
pub(crate) async fn counts_from(
    store: &dyn Store,
    room: RoomId,
    mut newest: Vec<Row>,
    derived_upto: Seq,
    mark: Seq,
) -> Result<LogCounts, StoreError> {
    let head = newest.last().map_or(0, |row| row.seq);
    if mark >= head {
        return Ok(LogCounts::of(newest.last(), None, mark));
    }
    let from = mark.max(derived_upto).max(head.saturating_sub(MAX_MARK_LAG)).max(1);
    if newest.first().is_some_and(|row| row.seq > from) {
        let rows = store.committed_rows_after(room, from - 1, head, (head + 1 - from) as usize).await?;
        if rows.last().is_some_and(|row| row.seq == head) {
            newest = Arc::unwrap_or_clone(rows);
        }
    }
    let first = match newest.iter().find(|row| row.seq == mark.max(1)) {
        Some(row) => Some(row.clone()),
        None => store.rows_after(room, mark.saturating_sub(1), head, 1).await?.pop(),
    };
    let mut counts = LogCounts::of(newest.last(), first.as_ref(), mark);
    newest.retain(|row| row.seq > mark);
    counts.authors = newest.iter().filter_map(Row::author_mark).collect();
    let has_all_unread = newest.first().is_some_and(|row| row.seq == mark + 1);
    let may_have_deletions = !has_all_unread || newest.iter().any(|row| row.deletion().is_some());
    if may_have_deletions && let Some(search) = DeletionSearch::of(room, &counts, first.as_ref(), mark) {
        counts.deleted = search.run(store, &newest).await?;
    }
    let may_have_erasures = !has_all_unread || newest.iter().any(|row| row.body.is_none());
    if may_have_erasures && counts.unread().messages > 0 {
        let erased = erased::among(store, room, &counts, mark).await?;
        counts.deleted.merge(&erased);
    }
    Ok(counts)
}

/// [`counts_from`] each of these marks. Only the oldest one needs a search for deletions, and the others only their own rows.
pub(crate) async fn counts_from_each(
    store: &dyn Store,
    room: RoomId,
    newest: &[Row],
    derived_upto: Seq,
    marks: &BTreeSet<Seq>,
) -> Result<BTreeMap<Seq, LogCounts>, StoreError> {
    let count = |mark| counts_from(store, room, newest.to_vec(), derived_upto, mark);
    let mut found = BTreeMap::new();
    let Some(&oldest) = marks.first() else { return Ok(found) };
    let all = count(oldest).await?;
    let start = oldest.max(all.removed_upto);
    let within = marks.iter().copied().filter(|mark| start < *mark && *mark < all.head).collect();
    let rows = store.rows_at(room, &within).await?;
    for &mark in marks {
        let counts = match rows.iter().find(|row| row.seq == mark) {
            Some(row) => all.after(row),
            None if mark <= start => all.clone(),
            // Either nothing is unread, which takes no read, or retention has just removed the row.
            None => count(mark).await?,
        };
        found.insert(mark, counts);
    }
    Ok(found)
}

/// The part of a log in which unread messages may be deleted.
pub(crate) struct DeletionSearch {
    room: RoomId,
    pub(crate) after: Seq,
    head: Seq,
    /// Whether it begins with rows of release `d61934f`, of which all count as messages, even deletions.
    begins_uncounted: bool,
}

impl DeletionSearch {
    /// `None` if there is nothing to look for. `first` is the first row from `mark` on.
    pub(crate) fn of(room: RoomId, counts: &LogCounts, first: Option<&Row>, mark: Seq) -> Option<Self> {
        let (after, head) = (mark.max(counts.removed_upto), counts.head);
        let begins_uncounted = first?.counts.is_none();
        let messages = counts.total.since(counts.read).messages;
        // A deletion comes behind its target, and is no message.
        let has_other_entries = begins_uncounted || messages != head.saturating_sub(after);
        let after = after.max(head.saturating_sub(DELETION_DEPTH));
        (messages > 0 && has_other_entries).then_some(Self { room, after, head, begins_uncounted })
    }

    /// `newest` are the rows whose deletions may be missing in the table.
    pub(crate) async fn run(&self, store: &dyn Store, newest: &[Row]) -> Result<DeletedMessages, StoreError> {
        let Self { room, after, head, begins_uncounted } = *self;
        let mut deletions = store.deletions(room, after + 1, head).await?;
        deletions.extend(newest.iter().filter_map(Row::deletion).filter(|deletion| deletion.target > after));
        let mut seqs: BTreeSet<Seq> = deletions.iter().map(|deletion| deletion.target).collect();
        if begins_uncounted {
            seqs.extend(deletions.iter().map(|deletion| deletion.by).filter(|by| *by <= head));
        }
        let (seqs, mut found) = (Vec::from_iter(seqs), Vec::new());
        for seqs in seqs.chunks(ENTRIES_AT_ONCE) {
            let with_previous = seqs.iter().flat_map(|seq| [seq.saturating_sub(1), *seq]).collect();
            let rows = store.rows_at(room, &with_previous).await?;
            for (place, row) in rows.iter().enumerate().filter(|(_, row)| seqs.contains(&row.seq)) {
                let before = rows[..place].last().filter(|before| before.seq + 1 == row.seq);
                let counted = self.counted_for(row, before);
                found.extend((counted.messages > 0).then_some((row.seq, counted.room_mentions > 0)));
            }
        }
        Ok(found.into_iter().collect())
    }

    /// What a row has added to the counts of its log.
    fn counted_for(&self, row: &Row, before: Option<&Row>) -> MessageCounts {
        match (row.counts, before.and_then(|before| before.counts)) {
            (Some(upto), Some(before)) => upto.since(before),
            (None, _) if self.begins_uncounted => MessageCounts { messages: 1, room_mentions: 0 },
            _ => row.own_counts(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_subtracted_once_and_only_behind_the_mark() {
        let mut deleted: DeletedMessages = [(7, true), (3, false), (7, true)].into_iter().collect();
        assert_eq!(deleted.merge(&[(3, false), (5, false), (7, true)].into_iter().collect()), Some(5));
        assert_eq!(deleted.merge(&deleted.clone()), None);
        assert_eq!(deleted.between(2, 7), MessageCounts { messages: 3, room_mentions: 1 });
        assert_eq!(deleted.between(3, 6), MessageCounts { messages: 1, room_mentions: 0 });
        deleted.discard_upto(5);
        assert_eq!(deleted, [(7, true)].into_iter().collect());
    }
}
