//! Entries that the application reads one by one: put in order, each once, and never more than it can hold.

use std::collections::BTreeMap;

use protocol::{Entry, Seq};

use crate::error::WaitError;

/// Unread entries of one room at which its stream is paused. The log keeps the rest until the application has caught up.
const CAPACITY: usize = 1_000;

/// Unread entries of one room.
#[derive(Debug)]
pub(crate) struct Inbox {
    /// The last entry that was handed over. `None`: reading begins with the first entry after the room was opened.
    after: Option<Seq>,
    /// Up to here, entries have arrived or are in a known gap.
    covered: Option<Seq>,
    /// The newest entry of a new log, until the reader was told.
    reset: Option<Seq>,
    unread: BTreeMap<Seq, Entry>,
    is_paused: bool,
}

impl Inbox {
    pub(crate) fn new(after: Option<Seq>) -> Self {
        Self { after, covered: after, reset: None, unread: BTreeMap::new(), is_paused: false }
    }

    /// The position to open the room with, if the client has received nothing of it yet.
    pub(crate) fn after(&self) -> Option<Seq> {
        self.after
    }

    /// The room is open, and its newest entry is `head`.
    pub(crate) fn opened(&mut self, head: Seq) {
        self.after.get_or_insert(head);
        self.covered.get_or_insert(head);
    }

    /// The stream goes on behind `seq`. Returns the gap that this leaves: the last entry before, and the last one inside.
    pub(crate) fn skip_to(&mut self, seq: Seq) -> Option<(Seq, Seq)> {
        let covered = self.covered.filter(|covered| *covered < seq)?;
        self.covered = Some(seq);
        Some((covered, seq))
    }

    /// The room's log is another one now: reading goes on behind `head`.
    pub(crate) fn reset(&mut self, head: Seq) {
        self.unread.clear();
        (self.after, self.covered, self.reset) = (Some(head), Some(head), Some(head));
        self.is_paused = false;
    }

    /// Whether all entries up to `seq` were handed over, or were never asked for.
    fn is_past(&self, seq: Seq) -> bool {
        self.after.is_some_and(|after| seq <= after)
    }

    pub(crate) fn push(&mut self, entry: Entry) {
        if !self.is_past(entry.seq) {
            self.covered = self.covered.max(Some(entry.seq));
            self.unread.insert(entry.seq, entry);
            self.is_paused |= self.unread.len() >= CAPACITY;
        }
    }

    /// The next entry, or once why it does not follow the last one. `gap` is the last entry before the first gap that is not filled
    /// yet: what lies behind it has to wait.
    pub(crate) fn pop(&mut self, gap: Option<Seq>) -> Option<Result<Entry, WaitError>> {
        if let Some(head) = self.reset.take() {
            return Some(Err(WaitError::Reset { head }));
        }
        if !self.has_next(gap) {
            return None;
        }
        let upto = self.unread.first_key_value()?.0.saturating_sub(1);
        // 0 asks for whatever can be read.
        if let Some(after) = self.after.filter(|after| (1..upto).contains(after)) {
            self.after = Some(upto);
            return Some(Err(WaitError::Missing { after, upto }));
        }
        let (seq, entry) = self.unread.pop_first()?;
        self.after = Some(seq);
        // Not at once, so that a slow reader does not close and open the room for every entry.
        self.is_paused &= self.unread.len() > CAPACITY / 2;
        Some(Ok(entry))
    }

    /// Whether [`Self::pop`] has an entry.
    pub(crate) fn has_next(&self, gap: Option<Seq>) -> bool {
        let next = self.unread.first_key_value().map(|(seq, _)| *seq);
        next.is_some_and(|next| gap.is_none_or(|gap| next <= gap))
    }

    /// Whether the stream has to stop until the application has read more.
    pub(crate) fn is_paused(&self) -> bool {
        self.is_paused
    }
}

#[cfg(test)]
mod tests {
    use protocol::{Body, Kind, UserId};

    use super::*;

    fn entry(seq: Seq) -> Entry {
        Entry {
            seq,
            at: 0,
            from: UserId::from_u128(1),
            kind: Kind::Message,
            target: None,
            body: Some(Body::text("hello").unwrap()),
            masked: None,
            writer: None,
            n: None,
        }
    }

    fn read(inbox: &mut Inbox, gap: Option<Seq>) -> Vec<Seq> {
        std::iter::from_fn(|| inbox.pop(gap)).map(|entry| entry.unwrap().seq).collect()
    }

    #[test]
    fn reading_begins_behind_the_head_or_behind_the_given_entry() {
        for (after, expected) in [(None, vec![4]), (Some(2), vec![3, 4])] {
            let mut inbox = Inbox::new(after);
            inbox.opened(3);
            (1..=4).for_each(|seq| inbox.push(entry(seq)));
            assert_eq!(read(&mut inbox, None), expected);
        }
    }

    #[test]
    fn an_entry_that_arrives_again_is_handed_over_once() {
        let mut inbox = Inbox::new(Some(0));
        [1, 2, 2].into_iter().for_each(|seq| inbox.push(entry(seq)));
        assert_eq!(read(&mut inbox, None), [1, 2]);
        inbox.push(entry(2));
        assert_eq!(read(&mut inbox, None), [0; 0]);
    }

    #[test]
    fn what_lies_behind_a_gap_waits_until_the_gap_is_filled() {
        let mut inbox = Inbox::new(Some(0));
        [1, 4, 5].into_iter().for_each(|seq| inbox.push(entry(seq)));
        assert_eq!(read(&mut inbox, Some(1)), [1]);
        [2, 3].into_iter().for_each(|seq| inbox.push(entry(seq)));
        assert_eq!(read(&mut inbox, Some(2)), [2]);
        assert_eq!(read(&mut inbox, None), [3, 4, 5]);
    }

    #[test]
    fn a_full_inbox_pauses_the_stream_until_half_of_it_is_read() {
        let mut inbox = Inbox::new(Some(0));
        (1..CAPACITY as Seq).for_each(|seq| inbox.push(entry(seq)));
        assert!(!inbox.is_paused());
        inbox.push(entry(CAPACITY as Seq));
        assert!(inbox.is_paused());
        inbox.pop(None);
        assert!(inbox.is_paused(), "one entry is not worth opening the room again");
        while inbox.unread.len() > CAPACITY / 2 {
            inbox.pop(None);
        }
        assert!(!inbox.is_paused());
    }

    #[test]
    fn a_reset_forgets_what_was_not_read() {
        let mut inbox = Inbox::new(Some(0));
        inbox.push(entry(1));
        inbox.reset(7);
        [7, 8].into_iter().for_each(|seq| inbox.push(entry(seq)));
        assert_eq!(inbox.pop(None), Some(Err(WaitError::Reset { head: 7 })));
        assert_eq!(read(&mut inbox, None), [8]);
    }

    #[test]
    fn entries_that_are_gone_are_named_unless_the_reader_asked_for_whatever_there_is() {
        let (mut behind_one, mut from_the_start) = (Inbox::new(Some(1)), Inbox::new(Some(0)));
        behind_one.push(entry(5));
        from_the_start.push(entry(5));
        assert_eq!(behind_one.pop(None), Some(Err(WaitError::Missing { after: 1, upto: 4 })));
        assert_eq!((read(&mut behind_one, None), read(&mut from_the_start, None)), (vec![5], vec![5]));
    }
}
