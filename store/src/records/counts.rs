//! What the number of unread messages is computed from.

use std::collections::BTreeSet;

use protocol::Seq;

use super::rows::{AuthorMark, MessageCounts, Row};

/// The end of a room's log, as somebody sees it who has read up to an earlier entry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LogCounts {
    /// The newest entry.
    pub head: Seq,
    /// The messages up to the newest entry.
    pub total: MessageCounts,
    /// The messages up to the earlier entry, and those that are not stored any more.
    pub read: MessageCounts,
    /// The last entry that is not stored any more, if the earlier entry is gone, too; otherwise 0.
    pub removed_upto: Seq,
    /// The deleted and erased messages among the others.
    pub deleted: DeletedMessages,
    /// The read marks that follow from the newest entries, in order. They may not be stored yet.
    pub authors: Vec<AuthorMark>,
}

impl LogCounts {
    /// The counts of a log with this newest row, for somebody who has read up to `mark`. `first` is the first row from there on.
    /// Knows of no deletions.
    pub(crate) fn of(newest: Option<&Row>, first: Option<&Row>, mark: Seq) -> Self {
        let Some(newest) = newest else { return Self::default() };
        let (head, total) = (newest.seq, newest.counts());
        let first = first.filter(|_| mark < head);
        Self {
            head,
            total,
            read: first.map_or(total, |row| row.counts_upto(mark)),
            removed_upto: first.filter(|row| row.seq > mark).map_or(0, |row| row.seq - 1),
            deleted: DeletedMessages::default(),
            authors: newest.author_mark().filter(|_| mark < head).into_iter().collect(),
        }
    }

    /// The same for somebody who has also read up to this row.
    pub(crate) fn after(&self, row: &Row) -> Self {
        Self {
            head: self.head,
            total: self.total,
            read: row.counts(),
            removed_upto: 0,
            deleted: self.deleted.after(row.seq).collect(),
            authors: self.authors.iter().copied().filter(|author| author.seq > row.seq).collect(),
        }
    }

    /// The messages behind the earlier entry that are not deleted.
    pub fn unread(&self) -> MessageCounts {
        self.total.since(self.read).since(self.deleted.between(0, self.head))
    }
}

/// Deleted messages of one room that its [`MessageCounts`] include.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeletedMessages {
    /// All of them, in order.
    messages: Vec<Seq>,
    /// Those that mentioned everybody, in order.
    room_mentions: Vec<Seq>,
}

/// Each message comes with whether it mentioned everybody.
impl FromIterator<(Seq, bool)> for DeletedMessages {
    fn from_iter<I: IntoIterator<Item = (Seq, bool)>>(found: I) -> Self {
        let (mut messages, mut room_mentions) = (BTreeSet::new(), BTreeSet::new());
        for (seq, is_room_mention) in found {
            messages.insert(seq);
            room_mentions.extend(is_room_mention.then_some(seq));
        }
        Self { messages: messages.into_iter().collect(), room_mentions: room_mentions.into_iter().collect() }
    }
}

impl DeletedMessages {
    /// Whether this message is one of them.
    pub fn contains(&self, seq: Seq) -> bool {
        self.messages.binary_search(&seq).is_ok()
    }

    /// Those above `after` and up to `upto`.
    pub fn between(&self, after: Seq, upto: Seq) -> MessageCounts {
        let count = |seqs: &[Seq]| count_upto(seqs, upto).saturating_sub(count_upto(seqs, after)) as u64;
        MessageCounts { messages: count(&self.messages), room_mentions: count(&self.room_mentions) }
    }

    /// How many they are.
    pub fn count(&self) -> usize {
        self.messages.len()
    }

    /// Those above this entry, each with whether it mentioned everybody.
    pub fn after(&self, after: Seq) -> impl Iterator<Item = (Seq, bool)> {
        let later = &self.messages[count_upto(&self.messages, after)..];
        later.iter().map(|seq| (*seq, self.room_mentions.binary_search(seq).is_ok()))
    }

    /// Adds others. Returns the newest one that was not here.
    pub fn merge(&mut self, others: &Self) -> Option<Seq> {
        let newest = others.messages.iter().copied().rfind(|seq| !self.contains(*seq))?;
        for (own, other) in
            [(&mut self.messages, &others.messages), (&mut self.room_mentions, &others.room_mentions)]
        {
            own.extend(other);
            own.sort_unstable();
            own.dedup();
        }
        Some(newest)
    }

    /// Removes those up to this entry.
    pub fn discard_upto(&mut self, upto: Seq) {
        for seqs in [&mut self.messages, &mut self.room_mentions] {
            let count = count_upto(seqs, upto);
            seqs.drain(..count);
        }
    }
}

fn count_upto(seqs: &[Seq], upto: Seq) -> usize {
    seqs.partition_point(|seq| *seq <= upto)
}
