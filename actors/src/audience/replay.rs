//! The newest flushed entries of a room, for sessions that were away for a short while.

use bytes::Bytes;
use protocol::{Encoding, Entry, Kind, Seq, UserId, entry::Mask};
use store::rules::reading::readable::oldest_revealed;

use super::batch::{EncodedFrame, FrameBuilder};
use crate::recent::{RecentEntries, amended_by};

/// Entries that are held: more than a resuming session gets, because some are flushed while it reads.
const MAX_ENTRIES: usize = 128;

/// The newest entries. After a network failure many sessions resume at the same position, so the last answer is kept
/// encoded.
pub(crate) struct ReplayBuffer {
    entries: RecentEntries,
    last_answer: Option<(Seq, EncodedFrame)>,
}

impl ReplayBuffer {
    pub(crate) fn new() -> Self {
        Self { entries: RecentEntries::new(MAX_ENTRIES), last_answer: None }
    }

    /// Adds the next entry. A deletion removes the bodies of its target and of what belongs to that.
    pub(crate) fn push(&mut self, entry: Entry) {
        if let (Kind::Deletion, Some(target)) = (&entry.kind, entry.target) {
            self.entries.mask(target);
            self.drop_undecided(target);
        }
        self.last_answer = None;
        self.entries.push(entry);
    }

    /// Drops everything up to the reactions of which only the log can say whether they are deleted with `deleted`: their
    /// target is not held, and may be an edit of it.
    fn drop_undecided(&mut self, deleted: Seq) {
        let unknown = deleted + 1..self.entries.first().unwrap_or(0);
        let mut undecided: Vec<Seq> = Vec::new();
        for entry in self.entries.iter().filter(|entry| entry.masked != Some(Mask::Deleted)) {
            let Some(target) = amended_by(entry) else { continue };
            if entry.kind == Kind::Reaction && unknown.contains(&target)
                || undecided.binary_search(&target).is_ok()
            {
                undecided.push(entry.seq);
            }
        }
        if let Some(newest) = undecided.last() {
            self.drop_below(newest + 1);
        }
    }

    /// Drops what retention has removed.
    pub(crate) fn expire_below(&mut self, first: Seq) {
        self.last_answer = None;
        self.entries.expire_below(first);
    }

    /// Drops everything below `first`.
    fn drop_below(&mut self, first: Seq) {
        self.last_answer = None;
        self.entries.drop_below(first);
    }

    /// Removes the bodies of what this user has written.
    pub(crate) fn erase(&mut self, user: UserId) {
        self.last_answer = None;
        self.entries.erase(user);
    }

    /// Everything after `at`. `None` if some of it is not held.
    pub(crate) fn into_entries_after(self, at: Seq) -> Option<Vec<Entry>> {
        let missed = self.entries.iter().filter(|entry| entry.seq > at);
        (self.entries.first()? <= at + 1).then(|| missed.cloned().collect())
    }

    /// A frame with everything after `at`. `None` if some of it is not held, or tells of entries before `readable`.
    pub(crate) fn after(
        &mut self,
        at: Seq,
        readable: Seq,
        frames: &FrameBuilder,
        encoding: Encoding,
    ) -> Option<Bytes> {
        let missed = self.entries.iter().filter(|entry| entry.seq > at);
        let reveals = missed.filter_map(oldest_revealed).any(|oldest| oldest < readable);
        if reveals || self.entries.first()? > at + 1 {
            return None;
        }
        if self.last_answer.as_ref().is_none_or(|(after, _)| *after != at) {
            self.last_answer = Some((at, EncodedFrame::default()));
        }
        let entries = &self.entries;
        let (_, answer) = self.last_answer.as_mut()?;
        Some(answer.get(encoding, || {
            let mut entries = entries.iter().filter(|entry| entry.seq > at).cloned().collect();
            frames.entries(&mut entries, encoding)
        }))
    }
}
