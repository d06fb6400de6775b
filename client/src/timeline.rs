//! The loaded part of a room's log: entries without holes, the newest ones live. For clients that show a room and load older
//! entries when people scroll. Without encryption, [`Timeline::older_messages`] does that with fewer requests.
//!
//! ```
//! use rookery_client::{protocol::{RoomId, ServerFrame}, timeline::Timeline};
//!
//! # fn frames() -> Vec<ServerFrame> { Vec::new() }
//! let mut timeline = Timeline::new(RoomId::from_u128(1));
//! for frame in frames() {
//!     timeline.apply(&frame); // those of `Event::Received`; others don't change it
//! }
//! if let Some(history) = timeline.older(1 << 40, 50) {
//!     // client.request(history): its page is a frame like the others
//! }
//! ```

mod earlier;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::{
    ClientFrame, Entry, Incarnation, Kind, RoomId, Seq, ServerFrame,
    client::{History, HistoryFrom, RequestId},
    entry::Mask,
    server::{Opened, Page},
};

use self::earlier::EarlierMessages;
use crate::encryption::{EntryState, OpenedEntry};

/// The loaded entries of one room.
#[derive(Debug, Clone)]
pub struct Timeline {
    room: RoomId,
    incarnation: Option<Incarnation>,
    /// The last entry before the loaded ones.
    base: Seq,
    entries: VecDeque<Entry>,
    /// The oldest entry that the user may read, once a page has told it.
    first: Option<Seq>,
    /// Of the loaded entries that are encrypted.
    states: BTreeMap<Seq, EntryState>,
    earlier: EarlierMessages,
}

impl Timeline {
    /// The timeline of a room of which nothing is loaded.
    pub fn new(room: RoomId) -> Self {
        Self {
            room,
            incarnation: None,
            base: 0,
            entries: VecDeque::new(),
            first: None,
            states: BTreeMap::new(),
            earlier: EarlierMessages::default(),
        }
    }

    /// The loaded entries: each has the `seq` after that of the one before.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = &Entry> {
        self.entries.iter()
    }

    /// The entry at this position, if it is loaded.
    pub fn get(&self, seq: Seq) -> Option<&Entry> {
        let index = seq.checked_sub(self.base + 1)?;
        self.entries.get(usize::try_from(index).ok()?)
    }

    /// The newest loaded entry; 0 if there is none.
    pub fn last(&self) -> Seq {
        self.base + self.entries.len() as Seq
    }

    /// The request for the page before the loaded entries. `None` if there is nothing older that the user may read.
    pub fn older(&self, id: RequestId, limit: u32) -> Option<ClientFrame> {
        let has_older = self.base > 0 && self.first.is_none_or(|first| first <= self.base);
        let from = Some(HistoryFrom::Before(self.base + 1));
        has_older.then_some(ClientFrame::History(History { id, room: self.room, from, limit: Some(limit) }))
    }

    /// Forgets the oldest entries beyond `most`. They can be loaded again.
    pub fn trim(&mut self, most: usize) {
        if self.entries.len() + self.earlier.len() > most {
            self.earlier = EarlierMessages::default();
        }
        let surplus = self.entries.len().saturating_sub(most);
        self.entries.drain(..surplus);
        self.base += surplus as Seq;
        self.states.retain(|seq, _| *seq > self.base);
    }

    /// Applies a frame; returns whether it has changed anything here. When entries are missing because the client was away for
    /// long, only those after them stay loaded.
    pub fn apply(&mut self, frame: &ServerFrame) -> bool {
        match frame {
            ServerFrame::Opened(opened) if opened.room == self.room => self.opened(opened),
            ServerFrame::Reset(reset) if reset.room == self.room => {
                self.begin(reset.head);
                self.incarnation = Some(reset.incarnation);
            }
            ServerFrame::Gap(gap) if gap.room == self.room && gap.upto > self.last() => self.begin(gap.upto),
            ServerFrame::Entries(new) if new.room == self.room => {
                new.entries.iter().for_each(|entry| self.push(entry));
                if new.entries.iter().any(|entry| self.outdates_pages(entry)) {
                    self.earlier = EarlierMessages::default();
                }
                self.mask(new.entries.iter());
            }
            ServerFrame::Page(page) if page.room == self.room => self.page(page),
            _ => return false,
        }
        true
    }

    /// Applies the entries of an [`Event::Opened`](crate::Event::Opened) for this room.
    pub fn update(&mut self, opened: &[OpenedEntry]) {
        for OpenedEntry { entry, state } in opened {
            // Not what was deleted meanwhile, nor the entry of another log.
            let is_same = |loaded: &Entry| loaded.masked.is_none() && loaded.at == entry.at;
            if self.get(entry.seq).is_some_and(is_same) {
                self.entries[(entry.seq - self.base - 1) as usize] = entry.clone();
                self.states.insert(entry.seq, *state);
            }
        }
    }

    /// What decryption has made of an entry, such as why it has no body.
    pub fn state(&self, seq: Seq) -> EntryState {
        self.states.get(&seq).copied().unwrap_or(EntryState::Plain)
    }

    fn begin(&mut self, base: Seq) {
        self.earlier = EarlierMessages::default();
        self.states.clear();
        self.entries.clear();
        self.base = base;
    }

    fn opened(&mut self, opened: &Opened) {
        let is_same_log = self.incarnation.is_none_or(|known| known == opened.incarnation);
        self.incarnation = Some(opened.incarnation);
        if !is_same_log || self.entries.is_empty() || opened.after > self.last() {
            self.begin(opened.after);
        }
    }

    fn push(&mut self, entry: &Entry) {
        if entry.seq <= self.last() {
            return;
        }
        if entry.seq > self.last() + 1 {
            self.begin(entry.seq - 1);
        }
        self.entries.push_back(entry.clone());
    }

    fn page(&mut self, page: &Page) {
        self.first = Some(page.first);
        if page.entries.is_empty() {
            // Nothing older can be read, whatever `first` says.
            self.first = Some(self.base + 1);
        }
        let older: Vec<&Entry> = page.entries.iter().filter(|entry| entry.seq <= self.base).collect();
        if older.last().is_none_or(|last| last.seq != self.base) {
            return;
        }
        self.earlier = EarlierMessages::default();
        for entry in older.into_iter().rev() {
            self.entries.push_front(entry.clone());
            self.base = entry.seq - 1;
        }
    }

    /// Removes the bodies that a deletion has deleted, as the server does in later answers.
    fn mask<'a>(&mut self, new: impl Iterator<Item = &'a Entry>) {
        let deleted: BTreeSet<Seq> =
            new.filter(|entry| entry.kind == Kind::Deletion).filter_map(|entry| entry.target).collect();
        if deleted.is_empty() {
            return;
        }
        for entry in &mut self.entries {
            let is_about = matches!(entry.kind, Kind::Edit | Kind::Reaction)
                && entry.target.is_some_and(|target| deleted.contains(&target));
            if (is_about || deleted.contains(&entry.seq)) && entry.masked.is_none() {
                (entry.body, entry.masked) = (None, Some(Mask::Deleted));
                self.states.remove(&entry.seq);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::{
        Body, UserId,
        entry::{Durability, Role},
        server::{Entries, Gap, Reset},
    };

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);
    const LIFE: Incarnation = Incarnation(1);

    fn entry(seq: Seq, kind: Kind, target: Option<Seq>) -> Entry {
        let (from, body) = (UserId::from_u128(2), Some(Body::text("hello").unwrap()));
        Entry { seq, at: 0, from, kind, target, body, masked: None, writer: None, n: None }
    }

    fn messages(seqs: impl IntoIterator<Item = Seq>) -> Vec<Entry> {
        seqs.into_iter().map(|seq| entry(seq, Kind::Message, None)).collect()
    }

    fn opened(after: Seq, head: Seq) -> ServerFrame {
        let (durability, role) = (Durability::Durable, Role::Member);
        ServerFrame::Opened(Opened { id: None, room: ROOM, incarnation: LIFE, durability, head, after, role })
    }

    fn live(entries: Vec<Entry>) -> ServerFrame {
        ServerFrame::Entries(Entries { room: ROOM, incarnation: LIFE, entries })
    }

    fn page(first: Seq, entries: Vec<Entry>) -> ServerFrame {
        ServerFrame::Page(Page { id: None, room: ROOM, incarnation: LIFE, head: 9, first, entries })
    }

    fn timeline(frames: Vec<ServerFrame>) -> Timeline {
        let mut timeline = Timeline::new(ROOM);
        frames.iter().for_each(|frame| assert!(timeline.apply(frame)));
        timeline
    }

    fn seqs(timeline: &Timeline) -> Vec<Seq> {
        let seqs: Vec<Seq> = timeline.entries().map(|entry| entry.seq).collect();
        assert!(seqs.iter().all(|seq| timeline.get(*seq).unwrap().seq == *seq));
        seqs
    }

    #[test]
    fn older_pages_join_the_live_entries() {
        let mut timeline = timeline(vec![opened(4, 6), live(messages(5..=6))]);
        let Some(ClientFrame::History(history)) = timeline.older(7, 50) else { panic!("nothing older") };
        assert_eq!(history.from, Some(HistoryFrom::Before(5)));
        timeline.apply(&page(2, messages(2..=4)));
        assert_eq!(seqs(&timeline), [2, 3, 4, 5, 6]);
        assert!(timeline.older(8, 50).is_none(), "the user may read nothing before 2");
        timeline.trim(2);
        assert_eq!(seqs(&timeline), [5, 6]);
        assert!(timeline.older(9, 50).is_some());
    }

    #[test]
    fn a_resume_continues_and_a_gap_begins_anew() {
        let mut timeline =
            timeline(vec![opened(0, 2), live(messages(1..=2)), opened(2, 4), live(messages(3..=4))]);
        assert_eq!(seqs(&timeline), [1, 2, 3, 4]);
        timeline.apply(&ServerFrame::Gap(Gap { room: ROOM, after: 4, upto: 90 }));
        timeline.apply(&live(messages(91..=92)));
        assert_eq!(seqs(&timeline), [91, 92]);
        timeline.apply(&ServerFrame::Reset(Reset { room: ROOM, head: 3, incarnation: Incarnation(2) }));
        assert_eq!((seqs(&timeline), timeline.last()), (vec![], 3));
    }

    #[test]
    fn a_deletion_removes_the_text_with_its_edits() {
        let entries = vec![
            entry(1, Kind::Message, None),
            entry(2, Kind::Edit, Some(1)),
            entry(3, Kind::Message, None),
            entry(4, Kind::Deletion, Some(1)),
        ];
        let timeline = timeline(vec![opened(0, 4), live(entries)]);
        let has_body: Vec<bool> = timeline.entries().map(|entry| entry.body.is_some()).collect();
        assert_eq!(has_body, [false, false, true, true]);
    }
}
