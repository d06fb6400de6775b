//! What a server keeps of a room's log to count the unread messages of all its members without the database.
//!
//! The totals up to an entry never change, so they can be kept for ever. Between two entries with nothing but messages between
//! them, or with no message, they follow from the two ends. So a log of plain messages takes two points, however long it is.

use std::sync::Arc;

use protocol::{RoomId, Seq};

use crate::{
    Store, StoreError,
    rules::read_marks::unread::{DELETION_DEPTH, DeletedMessages},
    traits::{
        log::{LogCounts, MAX_MARK_LAG, MessageCounts, Row},
        marks::AuthorMark,
        members::Mention,
    },
};

/// Most points of one log: 24 KiB. Beyond it the oldest one goes, and marks before the next one are counted in the store.
const MAX_POINTS: usize = 1_024;
/// The newest authors that are kept while a log grows. The store has the marks of earlier ones, or gets them within a moment.
const MAX_AUTHORS: usize = 32;

/// The newest mentions that are kept: those of two messages that name as many users as they may.
const MAX_RECENT_MENTIONS: usize = 2 * protocol::mentions::MAX_USERS;

/// An entry with the totals up to it.
type Point = (Seq, MessageCounts);

/// Answers as [`crate::RoomLog::log_counts`] does, as long as it is told how the log grows, and neither retention nor
/// an erasure removes anything.
#[derive(Debug, Clone)]
pub struct LogSummary {
    /// In order, and never empty: the last one is the head.
    points: Vec<Point>,
    deleted: DeletedMessages,
    /// `deleted` is complete behind this entry.
    complete_after: Seq,
    /// The last entry that is known not to be stored any more.
    removed_upto: Seq,
    /// Marks that the store may lack, in order.
    authors: Vec<AuthorMark>,
    mentions: RecentMentions,
}

/// The mentions at the end of a log, which the store may still lack.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RecentMentions {
    /// None is missing after this entry.
    pub after: Seq,
    /// In order.
    pub all: Vec<Mention>,
}

impl RecentMentions {
    fn extend(&mut self, later: impl Iterator<Item = Mention>) {
        self.all.extend(later);
        let excess = self.all.len().saturating_sub(MAX_RECENT_MENTIONS);
        self.after = self.all.drain(..excess).map(|mention| mention.seq).fold(self.after, Seq::max);
    }
}

/// What new entries add to a log.
#[derive(Debug, Clone, Default)]
pub struct LogGrowth {
    /// The newest of them.
    pub head: Seq,
    /// The messages in the log up to it.
    pub total: MessageCounts,
    /// All messages that they delete.
    pub deleted: DeletedMessages,
    /// The read marks that follow from them, in order.
    pub authors: Vec<AuthorMark>,
    /// Their mentions.
    pub mentions: RecentMentions,
}

impl LogGrowth {
    /// Adds later entries.
    pub fn merge(&mut self, later: &Self) {
        (self.head, self.total) = (later.head, later.total);
        self.deleted.merge(&later.deleted);
        add_authors(&mut self.authors, later.authors.iter().copied(), MAX_AUTHORS);
        self.mentions.extend(later.mentions.all.iter().copied());
    }
}

/// The newest rows of a log in order, with all that the derived tables may lack, and the entry up to which these are complete.
/// `near` is an entry of the log, the later the better.
///
/// # Errors
/// When the store fails.
pub async fn read_tail(store: &dyn Store, room: RoomId, near: Seq) -> Result<(Vec<Row>, Seq), StoreError> {
    let (mut rows, derived_upto) = store.log_tail(room, near).await?;
    let head = rows.last().map_or(0, |row| row.seq);
    let after = derived_upto.max(head.saturating_sub(MAX_MARK_LAG));
    if rows.first().is_some_and(|row| row.seq > after + 1) {
        let more = store.committed_rows_after(room, after, head, (head - after) as usize).await?;
        if more.last().is_some_and(|row| row.seq == head) {
            rows = Arc::unwrap_or_clone(more);
        }
    }
    Ok((rows, derived_upto))
}

impl LogSummary {
    /// Of a log that ends with these rows, which have no gaps. The store has the read marks of authors up to `derived_upto`.
    pub fn of(rows: &[Row], derived_upto: Seq) -> Self {
        let mut authors = Vec::new();
        let marks = rows.iter().filter(|row| row.seq > derived_upto).filter_map(Row::author_mark);
        add_authors(&mut authors, marks, usize::MAX);
        let mut mentions =
            RecentMentions { after: rows.first().map_or(0, |row| row.seq - 1), all: Vec::new() };
        mentions.extend(rows.iter().flat_map(Mention::of));
        // Rows of release `d61934f` have no totals, so only the store counts them.
        let counted = rows.iter().rposition(|row| row.counts.is_none()).map_or(0, |last| last + 1);
        let rows = &rows[counted.min(rows.len().saturating_sub(1))..];
        let first = rows.first().map_or_else(Point::default, |row| (row.seq, row.counts()));
        // A deletion comes behind its target, so these rows have all deletions of each other.
        let counted_for = |target: Seq| {
            let before = usize::try_from(target.checked_sub(first.0 + 1)?).ok()?;
            let own = rows.get(before + 1)?.counts().since(rows[before].counts());
            (own.messages > 0).then_some((target, own.room_mentions > 0))
        };
        let targets = rows.iter().filter_map(|row| Some(row.deletion()?.target));
        let erased = rows.iter().filter(|row| row.body.is_none()).map(|row| row.seq);
        let deleted = targets.chain(erased).filter_map(counted_for).collect();
        let mut summary = Self {
            points: vec![first],
            deleted,
            complete_after: first.0,
            removed_upto: 0,
            authors,
            mentions,
        };
        rows.iter().skip(1).for_each(|row| summary.push((row.seq, row.counts())));
        summary
    }

    /// The newest entry.
    pub fn head(&self) -> Seq {
        self.newest().0
    }

    fn newest(&self) -> Point {
        self.points.last().copied().unwrap_or_default()
    }

    /// Roughly the memory that it has allocated.
    pub fn bytes(&self) -> usize {
        self.points.capacity() * size_of::<Point>()
            + self.authors.capacity() * size_of::<AuthorMark>()
            + self.mentions.all.capacity() * size_of::<Mention>()
            + self.deleted.count() * 2 * size_of::<Seq>()
    }

    /// The counts behind a read mark. `None` if only the store knows them: see [`Self::learn`].
    pub fn counts(&self, mark: Seq) -> Option<LogCounts> {
        let (head, total) = self.newest();
        if mark >= head {
            return Some(LogCounts { head, total, read: total, ..LogCounts::default() });
        }
        let after = Some(mark.max(self.removed_upto)).filter(|after| *after >= self.complete_after)?;
        Some(LogCounts {
            head,
            total,
            read: self.totals_at(after)?,
            removed_upto: if mark <= self.removed_upto { self.removed_upto } else { 0 },
            deleted: self.deleted.after(after.max(head.saturating_sub(DELETION_DEPTH))).collect(),
            authors: self.authors.iter().copied().filter(|author| author.seq > mark).collect(),
        })
    }

    /// The newest mentions after a read mark.
    pub fn mentions(&self, mark: Seq) -> RecentMentions {
        let RecentMentions { after, all } = &self.mentions;
        RecentMentions {
            after: *after,
            all: all.iter().copied().filter(|mention| mention.seq > mark).collect(),
        }
    }

    fn totals_at(&self, seq: Seq) -> Option<MessageCounts> {
        let next = match self.points.binary_search_by_key(&seq, |point| point.0) {
            Ok(place) => return Some(self.points[place].1),
            Err(next) => next,
        };
        let (before, totals) = self.points[next.checked_sub(1)?];
        let slope = slope((before, totals), *self.points.get(next)?)?;
        Some(MessageCounts { messages: totals.messages + slope * (seq - before), ..totals })
    }

    /// Takes new entries. It may know some of them already, but must not have missed any before them.
    pub fn grow(&mut self, growth: &LogGrowth) {
        let known = self.head();
        if growth.head > known {
            self.mentions.after = self.mentions.after.max(growth.mentions.after);
            self.mentions.extend(growth.mentions.all.iter().copied().filter(|mention| mention.seq > known));
            self.push((growth.head, growth.total));
            add_authors(&mut self.authors, growth.authors.iter().copied(), MAX_AUTHORS);
        }
        self.add_deleted(&growth.deleted);
    }

    /// Takes what the store has answered for a mark. The store must have been asked after this summary was made.
    pub fn learn(&mut self, mark: Seq, log: &LogCounts) {
        let after = mark.max(log.removed_upto);
        if after >= self.head().min(log.head) {
            return;
        }
        self.make_room();
        if let Err(place) = self.points.binary_search_by_key(&after, |point| point.0) {
            self.points.insert(place, (after, log.read));
        }
        self.add_deleted(&log.deleted);
        self.complete_after = self.complete_after.min(after);
        self.removed_upto = self.removed_upto.max(log.removed_upto);
    }

    fn add_deleted(&mut self, deleted: &DeletedMessages) {
        if self.deleted.merge(deleted).is_some() {
            self.deleted.discard_upto(self.head().saturating_sub(DELETION_DEPTH));
        }
    }

    fn push(&mut self, point: Point) {
        if let [.., before, _] = self.points[..]
            && slope(before, point).is_some()
        {
            self.points.pop();
        }
        self.make_room();
        self.points.push(point);
    }

    fn make_room(&mut self) {
        if self.points.len() >= MAX_POINTS {
            self.points.remove(0);
        }
    }
}

/// What each entry between two points adds to the messages, if that is the same for all and none mentions everybody.
fn slope((from, before): Point, (to, after): Point) -> Option<u64> {
    let messages = after.messages.checked_sub(before.messages)?;
    let is_even = after.room_mentions == before.room_mentions && (messages == 0 || messages == to - from);
    is_even.then_some(messages.min(1))
}

/// Keeps the newest mark of each of the newest `most` authors.
fn add_authors(authors: &mut Vec<AuthorMark>, later: impl Iterator<Item = AuthorMark>, most: usize) {
    for mark in later {
        authors.retain(|earlier| earlier.user != mark.user);
        authors.drain(..(authors.len() + 1).saturating_sub(most));
        authors.push(mark);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn grow(summary: &mut LogSummary, head: Seq, messages: u64) {
        let total = MessageCounts { messages, room_mentions: 0 };
        summary.grow(&LogGrowth { head, total, ..LogGrowth::default() });
    }

    fn unread(summary: &LogSummary, mark: Seq) -> Option<u64> {
        summary.counts(mark).map(|log| log.unread().messages)
    }

    #[test]
    fn a_mark_within_a_group_of_messages_and_other_entries_is_not_guessed() {
        let mut summary = LogSummary::of(&[], 0);
        for (head, messages) in [(2, 0), (6, 4), (10, 6), (8, 5)] {
            grow(&mut summary, head, messages);
        }
        let counted = [1, 3, 6, 8, 10, 11].map(|mark| unread(&summary, mark));
        assert_eq!(counted, [Some(6), Some(5), Some(2), None, Some(0), Some(0)]);
    }

    #[test]
    fn memory_does_not_grow_with_the_log() {
        let (mut plain, mut mixed) = (LogSummary::of(&[], 0), LogSummary::of(&[], 0));
        for seq in 1..=10_000 {
            grow(&mut plain, seq, seq);
            grow(&mut mixed, seq, seq / 2);
        }
        assert_eq!((plain.points.len(), unread(&plain, 1)), (2, Some(9_999)));
        assert_eq!(
            (mixed.points.len(), unread(&mixed, 1), unread(&mixed, 9_000)),
            (MAX_POINTS, None, Some(500))
        );
    }
}
