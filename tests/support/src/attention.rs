//! Checks that a device with no open room hears of what is meant for its user: counts, previews, read marks and inbox items. The
//! simulation and the chaos tests share it. The promises are those of `docs/internals/reliability.md`.

mod log;

use std::collections::{BTreeMap, BTreeSet};

use protocol::{
    RoomId, Seq, ServerFrame, UserId,
    server::{Head, Latest, ReadMark},
};
use serde::{Deserialize, Serialize};

pub use self::log::Log;
use self::log::text_start;

/// Everything is current so long after the last fault and the last change, in microseconds.
pub const CURRENT_WITHIN: u64 = 15_000_000;
/// The most time without a fault that may pass between a connection's `welcome` and its first counts, in microseconds.
pub const FIRST_COUNTS_WITHIN: u64 = 10_000_000;
/// The newest kept mentions of a room that have to be listed. The server keeps 500 states, ticks included.
const LISTED_MENTIONS: usize = 300;

/// What a device is told, and what its user does on any device. `room` is an index into the run's rooms.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variants say what their fields are")]
pub enum Event {
    /// The server has accepted a new connection.
    Connected,
    /// The connection has ended.
    Lost,
    /// A room in a `heads` frame.
    Count { room: usize, head: Seq, unread: u64, mentions: u64 },
    /// A `read_mark` frame.
    Mark { room: usize, seq: Seq, unread: u64, mentions: u64 },
    /// A `latest` frame, with the start of each entry's text.
    Preview { room: usize, entries: Vec<(Seq, Option<String>)> },
    /// The user asks to move their read mark.
    Reads { room: usize, seq: Seq },
    /// The server has confirmed that the mentions among these entries stay new.
    Kept { room: usize, after: Seq, upto: Seq },
    /// The user asks to tick off a mention.
    Ticks { room: usize, seq: Seq },
    /// The user asks that the mentions up to this entry no longer stay new.
    Clears { room: usize, upto: Seq },
    /// The server has confirmed a change of the user's own state, which the user has asked for at this time.
    Changes { asked_at: u64 },
    /// A `changed` frame about the user's own state.
    Changed,
    /// At the end: the room in the user's list, with its last message.
    Listed { room: usize, head: Seq, mark: Seq, unread: u64, mentions: u64, last: Option<Seq> },
    /// At the end: the room's inbox items that are kept new.
    Inbox { room: usize, new: Vec<Seq> },
}

impl Event {
    /// The events in a frame. `index` gives the index of a room of the run.
    pub fn in_frame(frame: &ServerFrame, index: impl Fn(RoomId) -> Option<usize>) -> Vec<Self> {
        let count = |&Head { room, head, unread, mentions, .. }| {
            Some(Self::Count { room: index(room)?, head, unread, mentions })
        };
        match *frame {
            ServerFrame::Welcome(_) => vec![Self::Connected],
            ServerFrame::Changed(ref changed) if changed.preferences => vec![Self::Changed],
            ServerFrame::Heads(ref heads) => heads.rooms.iter().filter_map(count).collect(),
            ServerFrame::ReadMark(ReadMark { room, seq, unread, mentions }) => {
                Vec::from_iter(index(room).map(|room| Self::Mark { room, seq, unread, mentions }))
            }
            ServerFrame::Latest(Latest { room, ref entries }) => {
                let entries = entries.iter().map(|entry| (entry.seq, text_start(entry))).collect();
                Vec::from_iter(index(room).map(|room| Self::Preview { room, entries }))
            }
            _ => Vec::new(),
        }
    }
}

/// A promise that is checked here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Promise {
    /// `unread-counts`
    Counts,
    /// `stays-new`
    StaysNew,
    /// `first-counts`
    FirstCounts,
    /// `marks-announced`
    MarksAnnounced,
    /// `reads-only-shown`
    ReadsOnlyShown,
    /// `ticks-final`
    TicksFinal,
    /// `changes-announced`
    ChangesAnnounced,
    /// `removed-members`
    Removed,
}

/// A broken promise.
#[derive(Debug, Clone)]
#[expect(missing_docs, reason = "the names say it")]
pub struct Violation {
    pub promise: Promise,
    pub at: u64,
    pub room: usize,
    pub text: String,
}

/// The times of a run, in microseconds since it began.
#[derive(Debug, Clone, Default)]
pub struct Times {
    /// From when to when each fault lasted.
    pub faults: Vec<(u64, u64)>,
    /// All faults were over.
    pub calm_from: u64,
    /// Nobody wrote or read any more.
    pub quiet_from: u64,
}

impl Times {
    /// How much of this time was without a fault.
    fn without_faults(&self, mut from: u64, to: u64) -> u64 {
        let (mut faults, mut free) = (self.faults.clone(), 0);
        faults.sort_unstable();
        for (began, ended) in faults.into_iter().chain([(to, to)]) {
            free += began.min(to).saturating_sub(from);
            from = from.max(ended);
        }
        free
    }
}

/// Checks the events of one device in order.
pub struct Check<'a> {
    user: UserId,
    logs: Vec<&'a Log>,
    times: &'a Times,
    connected_at: Option<u64>,
    changes: Changes,
    actions: Vec<Actions>,
    shown: Vec<Shown>,
    /// How much was compared for each promise.
    pub checked: BTreeMap<Promise, usize>,
    /// What was found.
    pub violations: Vec<Violation>,
}

/// What the user has done in a room.
#[derive(Default, Clone)]
struct Actions {
    reads: BTreeSet<Seq>,
    kept: Vec<(Seq, Seq)>,
    ticked: BTreeSet<Seq>,
    cleared: Seq,
}

/// What the present connection was told of its user's own changes.
#[derive(Default)]
struct Changes {
    /// When it got its first counts. From then on, changes have to be announced.
    since: Option<u64>,
    announced_at: u64,
    /// When the oldest change was confirmed that is not announced yet.
    waiting_since: Option<u64>,
}

/// What the present connection was told of a room.
#[derive(Default, Clone, Copy, Debug)]
struct Shown {
    head: Option<Seq>,
    counts: (u64, u64),
    mark: Seq,
    changed_at: u64,
    /// The highest mark that existed with the first count since the user's last join. Later ones have to be announced.
    earlier_mark: Option<Seq>,
}

impl<'a> Check<'a> {
    /// `logs` are those of all rooms, by index.
    pub fn new(user: UserId, logs: Vec<&'a Log>, times: &'a Times) -> Self {
        let (actions, shown) = (vec![Actions::default(); logs.len()], vec![Shown::default(); logs.len()]);
        Self {
            user,
            logs,
            times,
            connected_at: None,
            changes: Changes::default(),
            actions,
            shown,
            checked: BTreeMap::new(),
            violations: Vec::new(),
        }
    }

    /// Checks the next event. No entry after `stored` was in its room's log at that time.
    pub fn step(&mut self, at: u64, stored: Seq, event: &Event) {
        match *event {
            Event::Connected => {
                (self.connected_at, self.shown) = (Some(at), vec![Shown::default(); self.logs.len()])
            }
            Event::Lost => {
                let waiting =
                    Vec::from_iter((0..self.logs.len()).filter(|room| self.shown[*room].head.is_none()));
                waiting.into_iter().for_each(|room| self.check_first_count(at, room));
                self.check_announcement(at);
                (self.connected_at, self.changes) = (None, Changes::default());
            }
            Event::Changes { asked_at } if self.changes.since.is_some_and(|since| since < asked_at) => {
                self.changes.waiting_since.get_or_insert(at);
                if self.changes.announced_at >= asked_at {
                    self.check_announcement(at);
                }
            }
            Event::Changes { .. } => {}
            Event::Changed => {
                self.check_announcement(at);
                self.changes.announced_at = at;
            }
            Event::Count { room, head, unread, mentions } => {
                self.changes.since.get_or_insert(at);
                self.count(at, room, stored, head, (unread, mentions))
            }
            Event::Mark { room, seq, unread, mentions } => {
                self.mark(at, room, stored, seq, (unread, mentions))
            }
            Event::Preview { room, ref entries } => {
                entries.iter().for_each(|(seq, text)| self.preview(at, room, stored, *seq, text.as_deref()))
            }
            Event::Reads { room, seq } => _ = self.actions[room].reads.insert(seq),
            Event::Kept { room, after, upto } => self.actions[room].kept.push((after, upto)),
            Event::Ticks { room, seq } => _ = self.actions[room].ticked.insert(seq),
            Event::Clears { room, upto } => self.actions[room].cleared = self.actions[room].cleared.max(upto),
            Event::Listed { room, head, mark, unread, mentions, last } => {
                self.check_announcement(at);
                self.listed(at, room, (head, last), mark, (unread, mentions))
            }
            Event::Inbox { room, ref new } => self.inbox(at, room, new),
        }
    }

    fn expect(&mut self, holds: bool, promise: Promise, at: u64, room: usize, text: impl FnOnce() -> String) {
        *self.checked.entry(promise).or_default() += 1;
        if !holds {
            self.violations.push(Violation { promise, at, room, text: text() });
        }
    }

    /// The read marks that the user has caused so far.
    fn marks(&self, room: usize, stored: Seq) -> impl Iterator<Item = Seq> {
        let (log, reads, mut mark) = (self.logs[room], &self.actions[room].reads, 0);
        let by_entries =
            log.user(self.user).marks.iter().take_while(move |seq| **seq <= stored).filter(move |seq| {
                mark = reads.range(..**seq).next_back().map_or(mark, |read| mark.max(*read));
                let is_moved = !log.would_skip(self.user, **seq, mark);
                mark = if is_moved { **seq } else { mark };
                is_moved
            });
        by_entries.chain(reads).copied().chain([0])
    }

    fn is_calm(&self, at: u64) -> bool {
        at >= self.times.calm_from + CURRENT_WITHIN
    }

    /// Ends the wait for an announcement.
    fn check_announcement(&mut self, at: u64) {
        let Some(since) = self.changes.waiting_since.take() else { return };
        let waited = self.times.without_faults(since, at);
        self.expect(waited < CURRENT_WITHIN, Promise::ChangesAnnounced, at, 0, || {
            format!(
                "a change of the user's own state was not announced for {} ms without a fault",
                waited / 1_000
            )
        });
    }

    fn check_first_count(&mut self, at: u64, room: usize) {
        let facts = self.logs[room].user(self.user);
        let Some(since) = self.connected_at.filter(|_| facts.last_join > 0 && facts.absences.is_empty())
        else {
            return;
        };
        let waited = self.times.without_faults(since, at);
        self.expect(waited <= FIRST_COUNTS_WITHIN, Promise::FirstCounts, at, room, || {
            format!("a connection has had no count for {} ms without a fault", waited / 1_000)
        });
    }

    fn count(&mut self, at: u64, room: usize, stored: Seq, head: Seq, counts: (u64, u64)) {
        let (log, shown) = (self.logs[room], self.shown[room]);
        if shown.head.is_none() {
            self.check_first_count(at, room);
        }
        let (user, is_calm, ticked) = (self.user, self.is_calm(at), &self.actions[room].ticked.clone());
        let allows = |mark: Seq| {
            let [unread, mentions] = log.allowed(user, ticked, mark, &(head..=head), is_calm);
            unread.contains(&counts.0) && mentions.contains(&counts.1)
        };
        let marks = Vec::from_iter(self.marks(room, stored).filter(|mark| *mark >= shown.mark));
        let follows = head <= stored.min(log.head()) && marks.iter().rev().copied().any(allows);
        self.expect(follows, Promise::Counts, at, room, || {
            let allowed =
                marks.iter().map(|mark| (mark, log.allowed(user, ticked, *mark, &(head..=head), is_calm)));
            format!(
                "the counts {counts:?} up to {head} are not among {:?}, after {shown:?}",
                Vec::from_iter(allowed)
            )
        });
        let earlier_mark = marks.into_iter().max().filter(|_| head >= log.user(self.user).last_join);
        let changed_at =
            if (shown.head, shown.counts) == (Some(head), counts) { shown.changed_at } else { at };
        self.shown[room] = Shown {
            head: Some(head),
            counts,
            changed_at,
            earlier_mark: shown.earlier_mark.or(earlier_mark),
            ..shown
        };
    }

    fn mark(&mut self, at: u64, room: usize, stored: Seq, mark: Seq, counts: (u64, u64)) {
        let (log, shown) = (self.logs[room], self.shown[room]);
        self.check_cause(at, room, stored, mark);
        let heads = shown.head.unwrap_or(0)..=stored.min(log.head());
        let [unread, mentions] = log.allowed(self.user, &self.actions[room].ticked, mark, &heads, false);
        self.expect(
            unread.contains(&counts.0) && mentions.contains(&counts.1),
            Promise::Counts,
            at,
            room,
            || format!("the counts {counts:?} after the mark {mark} are not in {unread:?} and {mentions:?}, after {shown:?}"),
        );
        let changed_at = if (shown.mark, shown.counts) == (mark, counts) { shown.changed_at } else { at };
        self.shown[room] = Shown { mark, counts, changed_at, ..shown };
    }

    fn check_cause(&mut self, at: u64, room: usize, stored: Seq, mark: Seq) {
        let is_caused = self.marks(room, stored).any(|other| other == mark);
        let shown = &self.logs[room].user(self.user).shown;
        let is_own_message = shown.contains_key(&mark);
        if !shown.is_empty() {
            self.expect(is_caused || !is_own_message, Promise::ReadsOnlyShown, at, room, || {
                format!("the user's message {mark} has read messages that they had not been shown")
            });
        }
        self.expect(is_caused || is_own_message, Promise::StaysNew, at, room, || {
            format!("the user has done nothing that moves the mark to {mark}")
        });
    }

    fn preview(&mut self, at: u64, room: usize, stored: Seq, seq: Seq, text: Option<&str>) {
        let log = self.logs[room];
        let deleted_by = log.deleted.get(&seq).copied();
        let follows = log.entries.get(&seq).is_some_and(|(_, own)| match (text, own) {
            (Some(_), _) if deleted_by.is_some_and(|by| Some(by) <= self.shown[room].head) => false,
            (Some(text), Some(own)) => text == own,
            // An edit loses its body with its target, and the store erases deleted bodies.
            (None, _) | (_, None) => deleted_by.is_some() || log.messages.binary_search(&seq).is_err(),
        });
        self.expect(follows, Promise::Counts, at, room, || {
            format!("the preview {text:?} of {seq} does not follow from the log")
        });
        let is_absent =
            log.user(self.user).absences.iter().any(|(from, until)| seq > *from && stored < *until);
        self.expect(!is_absent, Promise::Removed, at, room, || {
            format!("a removed member has got the preview of {seq}")
        });
    }

    /// Compares the list, and what the connection shows, with the log.
    fn listed(&mut self, at: u64, room: usize, end: (Seq, Option<Seq>), mark: Seq, counts: (u64, u64)) {
        let (log, shown) = (self.logs[room], self.shown[room]);
        self.check_cause(at, room, Seq::MAX, mark);
        let (unread, mentions) = log.news(self.user, &self.actions[room].ticked, mark, log.head());
        let (right_end, mentions) = ((log.head(), log.messages.last().copied()), mentions.len() as u64);
        self.expect((end, counts) == (right_end, (unread, mentions)), Promise::Counts, at, room, || {
            format!(
                "the list has {end:?} and {counts:?}, and the log {right_end:?} and {:?}",
                (unread, mentions)
            )
        });
        let Some(connected_at) = self.connected_at else { return };
        let deadline = connected_at.max(self.times.calm_from).max(self.times.quiet_from) + CURRENT_WITHIN;
        if shown.head.is_none() {
            self.check_first_count(at, room);
        }
        let is_current =
            (shown.head, shown.counts.0) == (Some(log.head()), unread) && shown.changed_at <= deadline;
        let text = || {
            format!(
                "the log has {unread} unread with {mentions} mentions after {mark} up to {}, and the device {shown:?}",
                log.head()
            )
        };
        self.expect(is_current && shown.counts.1 <= mentions, Promise::Counts, at, room, text);
        self.expect(shown.counts.1 >= mentions, Promise::StaysNew, at, room, text);
        let is_later = shown.earlier_mark.is_some_and(|earlier| mark > earlier);
        self.expect(!is_later || shown.mark == mark, Promise::MarksAnnounced, at, room, text);
    }

    fn inbox(&mut self, at: u64, room: usize, new: &[Seq]) {
        let Actions { kept, ticked, cleared, .. } = &self.actions[room];
        let news = |(after, upto): &(Seq, Seq)| self.logs[room].news(self.user, ticked, *after, *upto).1;
        let mentions = BTreeSet::from_iter(kept.iter().flat_map(news).filter(|seq| seq > cleared));
        let lost = mentions.iter().rev().take(LISTED_MENTIONS).find(|seq| !new.contains(seq)).copied();
        let ticks = Vec::from_iter(ticked.iter().copied());
        self.expect(lost.is_none(), Promise::StaysNew, at, room, || {
            format!("the mention {lost:?} is not new")
        });
        for seq in ticks {
            self.expect(!new.contains(&seq), Promise::TicksFinal, at, room, || {
                format!("the mention {seq} was ticked off, and is new again")
            });
        }
    }
}
