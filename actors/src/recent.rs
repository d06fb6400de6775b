//! The newest entries of a room in memory. They answer requests without the store, and say who wrote what.

use std::{
    collections::VecDeque,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use protocol::{Body, Entry, Kind, Seq, UserId, client::HistoryFrom, encryption::changes_keys, entry::Mask};

/// Most bytes of bodies that are held. The newest entry is held however large it is.
const MAX_BYTES: usize = 256 * 1024;

/// The size of one room's entries is added to the total when it has changed by this much, so that few messages touch it.
const COUNT_STEP: usize = 2 * 1024;

/// Bytes of all [`RecentEntries`] in this process.
static TOTAL_BYTES: AtomicUsize = AtomicUsize::new(0);

/// About how many bytes the newest entries of all rooms take in this process. A body that a room shares with its audience
/// counts twice.
pub fn recent_entries_bytes() -> usize {
    TOTAL_BYTES.load(Relaxed)
}

/// Consecutive entries, oldest first. A deletion masks its target here, too.
#[derive(Debug)]
pub(crate) struct RecentEntries {
    entries: VecDeque<Entry>,
    bytes: usize,
    max_entries: usize,
    /// What is included in the total.
    counted: usize,
}

impl Drop for RecentEntries {
    fn drop(&mut self) {
        TOTAL_BYTES.fetch_sub(self.counted, Relaxed);
    }
}

impl RecentEntries {
    /// Holds at most so many entries.
    pub(crate) fn new(max_entries: usize) -> Self {
        Self { entries: VecDeque::new(), bytes: 0, max_entries, counted: 0 }
    }

    /// Adds the next entry and drops the oldest ones beyond the limits.
    pub(crate) fn push(&mut self, entry: Entry) {
        self.bytes += size(&entry);
        self.entries.push_back(entry);
        while self.entries.len() > self.max_entries || (self.bytes > MAX_BYTES && self.entries.len() > 1) {
            if let Some(dropped) = self.entries.pop_front() {
                self.bytes -= size(&dropped);
            }
        }
        self.count();
    }

    fn count(&mut self) {
        let bytes = self.bytes + self.entries.capacity() * size_of::<Entry>();
        if bytes.abs_diff(self.counted) >= COUNT_STEP {
            // Wraps around to a subtraction if there are fewer now.
            TOTAL_BYTES.fetch_add(bytes.wrapping_sub(self.counted), Relaxed);
            self.counted = bytes;
        }
    }

    /// Removes the bodies of `target`, its edits and the reactions to it.
    pub(crate) fn mask(&mut self, target: Seq) {
        let mut is_hidden = hidden_by_deletion(target);
        for entry in self.entries.iter_mut().filter(|entry| is_hidden(entry)) {
            self.bytes -= size(entry);
            entry.body = None;
            entry.masked = Some(Mask::Deleted);
        }
    }

    /// Removes the bodies of everything that this user has written, deleted or not.
    pub(crate) fn erase(&mut self, user: UserId) {
        for entry in self.entries.iter_mut().filter(|entry| is_content_of(entry, user)) {
            self.bytes -= size(entry);
            erase(entry);
        }
    }

    /// Gives an entry another body, if it is held.
    pub(crate) fn replace_body(&mut self, seq: Seq, body: Body) {
        let Some(index) = self.index_of(seq) else { return };
        let entry = &mut self.entries[index];
        self.bytes = self.bytes - size(entry) + body.as_json().len();
        entry.body = Some(body);
    }

    /// Drops everything below `first`.
    pub(crate) fn drop_below(&mut self, first: Seq) {
        while self.entries.front().is_some_and(|entry| entry.seq < first) {
            if let Some(dropped) = self.entries.pop_front() {
                self.bytes -= size(&dropped);
            }
        }
    }

    /// Forgets the entries that retention has removed, and the content of their edits and reactions.
    pub(crate) fn expire_below(&mut self, first: Seq) {
        self.drop_below(first);
        let is_amendment = |entry: &Entry| matches!(entry.kind, Kind::Edit | Kind::Reaction);
        for entry in self.entries.iter_mut().filter(|entry| is_amendment(entry) && entry.target < Some(first))
        {
            self.bytes -= size(entry);
            erase(entry);
        }
    }

    /// The entry with this number, if it is held.
    pub(crate) fn get(&self, seq: Seq) -> Option<&Entry> {
        self.index_of(seq).map(|index| &self.entries[index])
    }

    /// All held entries, oldest first.
    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter()
    }

    /// The number of the oldest held entry.
    pub(crate) fn first(&self) -> Option<Seq> {
        self.entries.front().map(|entry| entry.seq)
    }

    /// At most `limit` of the held entries from there, none below `first`.
    pub(crate) fn page(&self, from: Option<HistoryFrom>, first: Seq, limit: usize) -> Vec<Entry> {
        let (above, below, newest) = match from {
            None => (0, Seq::MAX, true),
            Some(HistoryFrom::Before(seq)) => (0, seq, true),
            Some(HistoryFrom::After(seq)) => (seq, Seq::MAX, false),
            Some(HistoryFrom::Around(seq)) => (seq.saturating_sub(limit as u64 / 2 + 1), Seq::MAX, false),
        };
        let above = above.max(first.saturating_sub(1));
        let within = || self.entries.iter().filter(|entry| entry.seq > above && entry.seq < below);
        let skipped = if newest { within().count().saturating_sub(limit) } else { 0 };
        within().skip(skipped).take(limit).cloned().collect()
    }

    fn index_of(&self, seq: Seq) -> Option<usize> {
        let index = usize::try_from(seq.checked_sub(self.first()?)?).ok()?;
        (index < self.entries.len()).then_some(index)
    }
}

/// Tells for entries in rising order whether a deletion of `target` removes their body: that of the target, of edits of it
/// and reactions to it, and of theirs.
pub(crate) fn hidden_by_deletion(target: Seq) -> impl FnMut(&Entry) -> bool {
    let mut hidden = vec![target];
    move |entry| {
        let amends = amended_by(entry).is_some_and(|target| hidden.binary_search(&target).is_ok());
        if amends {
            hidden.push(entry.seq);
        }
        amends || entry.seq == target
    }
}

/// The target of an edit or a reaction.
pub(crate) fn amended_by(entry: &Entry) -> Option<Seq> {
    entry.target.filter(|_| matches!(entry.kind, Kind::Edit | Kind::Reaction))
}

/// Whether an erasure of this user's content removes the body of this entry.
pub(crate) fn is_content_of(entry: &Entry, user: UserId) -> bool {
    let stays = matches!(entry.kind, Kind::Membership | Kind::Room)
        || changes_keys(&entry.kind)
        || entry.masked == Some(Mask::Erased);
    entry.from == user && !stays
}

/// Makes the entry look as it does after its erasure. One that was deleted before stays so.
pub(crate) fn erase(entry: &mut Entry) {
    entry.body = None;
    entry.masked.get_or_insert(Mask::Erased);
}

/// Bytes of an entry's body.
pub(crate) fn size(entry: &Entry) -> usize {
    entry.body.as_ref().map_or(0, |body| body.as_json().len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(seq: Seq, text: &str) -> Entry {
        Entry {
            seq,
            at: 0,
            from: UserId::from_u128(1),
            kind: Kind::Message,
            target: None,
            body: Some(Body::text(text).unwrap()),
            masked: None,
            writer: None,
            n: None,
        }
    }

    #[test]
    fn the_oldest_entries_are_dropped_by_number_and_by_size() {
        let mut entries = RecentEntries::new(100);
        (1..=150).for_each(|seq| entries.push(entry(seq, "x")));
        assert_eq!((entries.first(), entries.iter().count()), (Some(51), 100));
        let large = "y".repeat(15 * 1024);
        (151..=200).for_each(|seq| entries.push(entry(seq, &large)));
        assert!(entries.bytes <= MAX_BYTES && entries.get(200).is_some() && entries.get(151).is_none());
    }

    #[test]
    fn entries_that_are_not_stored_any_more_are_dropped() {
        let mut entries = RecentEntries::new(100);
        (1..=9).for_each(|seq| entries.push(entry(seq, "x")));
        entries.drop_below(4);
        assert_eq!(
            (entries.first(), entries.get(3).is_some(), entries.get(4).is_some()),
            (Some(4), false, true)
        );
        entries.drop_below(99);
        assert_eq!((entries.first(), entries.bytes), (None, 0));
    }

    #[test]
    fn an_erasure_empties_messages_and_keeps_membership() {
        let mut entries = RecentEntries::new(100);
        let bob = UserId::from_u128(2);
        entries.push(Entry { kind: Kind::Membership, ..entry(1, "alice joins") });
        entries.push(entry(2, "alice's"));
        entries.push(Entry { from: bob, ..entry(3, "bob's") });
        entries.push(entry(4, "alice's, deleted"));
        entries.mask(4);
        entries.erase(UserId::from_u128(1));
        let masks: Vec<_> = entries.iter().map(|entry| (entry.masked, entry.body.is_some())).collect();
        let (erased, deleted) = ((Some(Mask::Erased), false), (Some(Mask::Deleted), false));
        assert_eq!(masks, [(None, true), erased, (None, true), deleted]);
        entries.erase(UserId::from_u128(1));
        entries.drop_below(9);
        assert_eq!(entries.bytes, 0, "each body is counted once");
    }

    #[test]
    fn a_reaction_to_an_edit_goes_with_the_message() {
        let mut entries = RecentEntries::new(100);
        entries.push(entry(1, "secret"));
        entries.push(Entry { kind: Kind::Edit, target: Some(1), ..entry(2, "secret") });
        entries.push(Entry { kind: Kind::Reaction, target: Some(2), ..entry(3, "secret") });
        entries.push(Entry { kind: Kind::Reply, target: Some(2), ..entry(4, "an answer") });
        entries.mask(1);
        let masks: Vec<_> = entries.iter().map(|entry| entry.masked).collect();
        assert_eq!(masks, [Some(Mask::Deleted), Some(Mask::Deleted), Some(Mask::Deleted), None]);
    }

    #[test]
    fn a_deleted_entry_and_its_edits_have_no_body() {
        let mut entries = RecentEntries::new(100);
        (5..=7).for_each(|seq| entries.push(entry(seq, "secret")));
        entries.mask(6);
        entries.mask(99);
        entries.push(Entry { kind: Kind::Edit, target: Some(6), ..entry(8, "secret too") });
        entries.mask(6);
        assert!(entries.get(8).unwrap().body.is_none(), "nor do its edits");
        assert_eq!(entries.get(6).and_then(|entry| entry.masked), Some(Mask::Deleted));
        assert!(entries.get(6).unwrap().body.is_none() && entries.get(7).unwrap().body.is_some());
    }
}
