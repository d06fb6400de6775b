//! The messages before a timeline's entries, from pages of messages as they are now.
//!
//! Each is turned back into the entries that still count: itself, its last edit and its reactions. The timeline has all later entries, so
//! one fold over both gives the present state, whichever is newer.

use std::collections::{BTreeMap, HashMap};

use protocol::{
    Body, Entry, Kind, Seq,
    client::HistoryFrom,
    threads::ThreadReply,
    timeline::{TimelineItem, TimelinePage, TimelineQuery},
};
use serde_json::json;

use super::Timeline;

#[derive(Debug, Clone, Default)]
pub(super) struct EarlierMessages {
    entries: BTreeMap<Seq, Entry>,
    /// For the room and for threads: from where on all messages are loaded; 0 if there are no older ones.
    complete_from: HashMap<Option<Seq>, Seq>,
    /// For each message: the size of its thread, and the head at which that was counted.
    threads: HashMap<Seq, (u64, Seq)>,
}

impl EarlierMessages {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}

impl Timeline {
    /// The query for [`Rest::timeline`](crate::Rest::timeline) that loads older messages of the room, or of this thread. `None` if there are
    /// none. Encrypted rooms need [`Self::older`] instead, whose entries the client decrypts.
    pub fn older_messages(&self, thread: Option<Seq>) -> Option<TimelineQuery> {
        let from = self.complete_from(thread);
        (from > thread.unwrap_or(1)).then(|| TimelineQuery {
            from: Some(HistoryFrom::Before(from)),
            thread,
            ..TimelineQuery::default()
        })
    }

    /// Adds the response to that query, unless the timeline has changed too much meanwhile: then ask again.
    pub fn add_messages(&mut self, query: TimelineQuery, page: &TimelinePage) {
        let is_current = self.older_messages(query.thread) == Some(query)
            && page.head >= self.base
            && self.incarnation.is_none_or(|known| known == page.incarnation);
        if !is_current || self.entries().any(|entry| entry.seq > page.head && entry.kind == Kind::Deletion) {
            return;
        }
        self.earlier.complete_from.insert(query.thread, page.older.unwrap_or(0));
        for item in page.all_items() {
            let entries = entries_of(item).filter(|entry| entry.seq <= self.base);
            self.earlier.entries.extend(entries.map(|entry| (entry.seq, entry)));
            self.earlier
                .threads
                .insert(item.entry.seq, (item.thread.map_or(0, |thread| thread.replies), page.head));
        }
    }

    /// From where on all messages of the room, or of this thread, are loaded. [`messages`](crate::messages::messages) may have single
    /// older ones, which replies quote.
    pub fn complete_from(&self, thread: Option<Seq>) -> Seq {
        self.earlier.complete_from.get(&thread).copied().unwrap_or(self.base + 1)
    }

    /// The number of replies of each loaded message that has a thread.
    pub fn thread_sizes(&self) -> HashMap<Seq, u64> {
        let mut threads = self.earlier.threads.clone();
        for entry in self.entries() {
            let Some(reply) = thread_reply(entry) else { continue };
            let (size, counted_at) = threads.entry(reply.root).or_default();
            *size += u64::from(entry.seq > *counted_at);
        }
        threads.into_iter().map(|(root, (size, _))| (root, size)).filter(|(_, size)| *size > 0).collect()
    }

    /// The entries from pages of messages, and then [`Self::entries`].
    pub(crate) fn entries_to_fold(&self) -> impl Iterator<Item = &Entry> {
        self.earlier.entries.values().chain(&self.entries)
    }

    /// Whether this entry may delete an edit, a reaction or a reply that pages have counted.
    pub(super) fn outdates_pages(&self, entry: &Entry) -> bool {
        let Some(seq) = entry.target.filter(|_| entry.kind == Kind::Deletion) else { return false };
        let target = self.get(seq).or(self.earlier.entries.get(&seq));
        target.is_none_or(|target| !target.kind.is_message() || thread_reply(target).is_some())
    }
}

fn thread_reply(entry: &Entry) -> Option<ThreadReply> {
    ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?)
}

fn entries_of(item: &TimelineItem) -> impl Iterator<Item = Entry> {
    let Entry { seq: target, at, from, ref body, .. } = item.entry;
    let change = move |seq, from, kind, body| Entry {
        seq,
        at,
        from,
        kind,
        target: Some(target),
        body,
        masked: None,
        writer: None,
        n: None,
    };
    let edit = item.edit_seq.map(|seq| change(seq, from, Kind::Edit, body.clone()));
    let reactors = item.reactions.iter().flat_map(|reaction| &reaction.users);
    let reactions = reactors.map(move |one| {
        change(one.seq, one.user, Kind::Reaction, Body::new(&json!({ "emoji": one.emoji })).ok())
    });
    [item.entry.clone()].into_iter().chain(edit).chain(reactions)
}
