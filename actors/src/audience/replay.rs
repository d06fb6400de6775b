//! The newest flushed entries of a room, for sessions that were away for a short while.

use bytes::Bytes;
use protocol::{Encoding, Entry, Seq, UserId};

use super::batch::{EncodedFrame, FrameBuilder};
use crate::recent::{RecentEntries, hidden_by_deletion};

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

    pub(crate) fn push(&mut self, entry: Entry) {
        self.last_answer = None;
        self.entries.push(entry);
    }

    /// Drops everything up to `target` and its edits, whose content must not be shown any more.
    pub(crate) fn drop_deleted(&mut self, target: Seq) {
        let mut is_hidden = hidden_by_deletion(target);
        let newest = self.entries.iter().filter(|entry| is_hidden(entry)).last();
        let upto = newest.map_or(0, |entry| entry.seq);
        self.drop_below(upto + 1);
    }

    /// Drops everything below `first`.
    pub(crate) fn drop_below(&mut self, first: Seq) {
        self.last_answer = None;
        self.entries.drop_below(first);
    }

    /// Removes the bodies of what this user has written.
    pub(crate) fn erase(&mut self, user: UserId) {
        self.last_answer = None;
        self.entries.erase(user);
    }

    /// A frame with everything after `at`. `None` if some of it is not held.
    pub(crate) fn after(&mut self, at: Seq, frames: &FrameBuilder, encoding: Encoding) -> Option<Bytes> {
        if self.entries.first()? > at + 1 {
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
