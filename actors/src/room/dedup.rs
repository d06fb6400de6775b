//! Recognises repeated sends. A client repeats a send until it is answered; `(writer, n)` makes sure that it is
//! stored once.
//!
//! Each writer counts its sends from 1 without gaps. For its newest [`MAX_SENDS`] sends the room keeps the answer and
//! a hash of the content. Of older ones it only knows that they are in the log.

use std::{
    collections::{HashMap, VecDeque},
    hash::{BuildHasher, BuildHasherDefault, DefaultHasher},
};

use protocol::{Kind, Millis, Seq, UserId, WriterId};
use store::{
    records::request_writers::REQUEST_WRITERS,
    traits::log::{Row, WriterMark},
};

use super::originals::Originals;
use crate::messages::NewEntry;

/// Sends remembered for each writer: twice as many as a session may have unanswered.
const MAX_SENDS: usize = 64;
/// Writers remembered in a room. Beyond this, those that the store knows as well are dropped.
const MAX_WRITERS: usize = 4_096;

/// Writers of an ephemeral room, which exist in this memory only. Beyond this, new ones are refused.
const MAX_EPHEMERAL_WRITERS: usize = 65_536;

/// A hash of an entry's content. It tells a repeat from another send that reuses the counter.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ContentHash(u64);

impl ContentHash {
    pub(crate) fn of_entry(entry: &NewEntry) -> Self {
        Self::new(entry.kind.as_str(), entry.target, entry.body.as_json())
    }

    fn of_row(row: &Row) -> Option<Self> {
        row.body.as_ref().map(|body| Self::new(row.kind.as_str(), row.target, body.as_json()))
    }

    fn new(kind: &str, target: Option<Seq>, body: &str) -> Self {
        // Earlier versions have stored what clients sent with a deletion.
        let body = if kind == Kind::Deletion.as_str() { "{}" } else { body };
        // Not a cryptographic hash: whoever makes two contents collide only loses their own second send.
        Self(BuildHasherDefault::<DefaultHasher>::default().hash_one((kind, target, body)))
    }
}

/// How a send relates to the earlier ones of its writer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SendStatus {
    /// The writer's next send.
    Next,
    /// A repeat of a send that is accepted and not yet durable.
    Pending,
    /// A repeat of a send that is in the log.
    Committed {
        /// The position of the entry.
        seq: Seq,
        /// When it was ordered.
        at: Millis,
    },
    /// A repeat of a send that is too old to compare, with the position if it is known.
    Stored(Option<Seq>),
    /// The counter was used for other content.
    Conflict,
    /// The writer has left out a counter.
    OutOfOrder {
        /// The counter to continue with.
        expected: u64,
    },
    /// The writer belongs to another user.
    OtherUser,
    /// The store has to be asked about this writer first.
    NotLoaded,
}

#[derive(Debug)]
struct RecentSend {
    n: u64,
    /// `None` after an erasure.
    content: Option<ContentHash>,
    /// `None` until it is durable.
    answer: Option<(Seq, Millis)>,
}

#[derive(Debug, Default)]
struct WriterHistory {
    /// `None` while the writer is known from the store's mark only, which does not name the user.
    user: Option<UserId>,
    /// The highest accepted `n`, durable or not.
    accepted: u64,
    /// The position of the highest durable send.
    newest: Seq,
    recent: VecDeque<RecentSend>,
}

/// All writers that the room knows.
#[derive(Debug, Default)]
pub(crate) struct Writers {
    writers: HashMap<WriterId, WriterHistory>,
    pub(super) originals: Option<Box<Originals>>,
}

impl Writers {
    /// Built from the newest rows of the log, and from the store's marks for older ones.
    pub(crate) fn recovered(rows: &[Row], marks: &[WriterMark]) -> Self {
        let mut writers = Self::default();
        for mark in marks {
            writers.load(mark.writer, Some(*mark));
        }
        for row in rows.iter().filter(|row| row.n > 0) {
            let writer = writers.writers.entry(row.writer).or_default();
            writer.user = Some(row.from);
            writer.accepted = writer.accepted.max(row.n);
            writer.newest = writer.newest.max(row.seq);
            writer.remember(RecentSend {
                n: row.n,
                content: ContentHash::of_row(row),
                answer: Some((row.seq, row.at)),
            });
        }
        writers
    }

    /// Adds what the store knows of a writer.
    pub(crate) fn load(&mut self, writer: WriterId, mark: Option<WriterMark>) {
        let known = self.writers.entry(writer).or_default();
        if let Some(mark) = mark.filter(|mark| mark.n > known.accepted) {
            known.accepted = mark.n;
            known.newest = mark.seq;
        }
    }

    /// Whether an ephemeral room can't take another writer.
    pub(crate) fn is_full(&self) -> bool {
        self.writers.len() >= MAX_EPHEMERAL_WRITERS
    }

    /// Drops a writer that has no accepted send, so that refused ones take no memory.
    pub(crate) fn forget_unused(&mut self, writer: WriterId) {
        let unused =
            self.writers.get(&writer).is_some_and(|known| known.accepted == 0 && known.recent.is_empty());
        if unused {
            self.writers.remove(&writer);
        }
    }

    /// Drops a writer that the server has created for one request.
    pub(crate) fn forget_request(&mut self, writer: WriterId) {
        if REQUEST_WRITERS.contains(&writer) {
            self.writers.remove(&writer);
        }
    }

    /// Looks up a send.
    pub(crate) fn status(&self, entry: &NewEntry) -> SendStatus {
        let Some(writer) = self.writers.get(&entry.writer) else { return SendStatus::NotLoaded };
        if writer.user.is_some_and(|user| user != entry.user) {
            return SendStatus::OtherUser;
        }
        if entry.n > writer.accepted + 1 || entry.n == 0 {
            return SendStatus::OutOfOrder { expected: writer.accepted + 1 };
        }
        if entry.n == writer.accepted + 1 {
            return SendStatus::Next;
        }
        let content =
            writer.recent.iter().find(|recent| recent.n == entry.n).and_then(|recent| recent.content);
        if content.is_some_and(|content| content != ContentHash::of_entry(entry))
            && !self.originals.as_ref().is_some_and(|originals| originals.contains(entry))
        {
            return SendStatus::Conflict;
        }
        self.earlier(entry.writer, entry.n)
    }

    /// What has become of a send that was accepted.
    pub(crate) fn earlier(&self, writer: WriterId, n: u64) -> SendStatus {
        let Some(writer) = self.writers.get(&writer) else { return SendStatus::NotLoaded };
        match writer.recent.iter().find(|recent| recent.n == n) {
            Some(RecentSend { answer: Some((seq, at)), .. }) => SendStatus::Committed { seq: *seq, at: *at },
            Some(_) => SendStatus::Pending,
            None => SendStatus::Stored((n == writer.accepted).then_some(writer.newest)),
        }
    }

    /// Notes that the writer's next send was accepted.
    pub(crate) fn accept(&mut self, entry: &NewEntry) {
        let writer = self.writers.entry(entry.writer).or_default();
        writer.user = Some(entry.user);
        writer.accepted = entry.n;
        writer.remember(RecentSend { n: entry.n, content: Some(ContentHash::of_entry(entry)), answer: None });
    }

    /// Notes the answer to a send that is durable.
    pub(crate) fn commit(&mut self, writer: WriterId, n: u64, seq: Seq, at: Millis) {
        let Some(writer) = self.writers.get_mut(&writer) else { return };
        writer.newest = seq;
        if let Some(recent) = writer.recent.iter_mut().rev().find(|recent| recent.n == n) {
            recent.answer = Some((seq, at));
        }
    }

    /// Drops the content hashes of this user, which would say something about what was erased.
    pub(crate) fn forget_content(&mut self, user: UserId) {
        for writer in self.writers.values_mut().filter(|writer| writer.user == Some(user)) {
            writer
                .recent
                .iter_mut()
                .filter(|recent| recent.answer.is_some())
                .for_each(|recent| recent.content = None);
        }
    }

    /// Limits the memory: beyond [`MAX_WRITERS`], drops writers whose sends all lie at or below `stored_upto`. Up to
    /// there the store's marks are complete and can be loaded again.
    pub(crate) fn trim(&mut self, stored_upto: Seq) {
        if self.writers.len() > MAX_WRITERS {
            self.writers.retain(|_, writer| {
                writer.newest > stored_upto
                    || writer.recent.back().is_some_and(|recent| recent.answer.is_none())
            });
        }
    }
}

impl WriterHistory {
    fn remember(&mut self, recent: RecentSend) {
        self.recent.push_back(recent);
        if self.recent.len() > MAX_SENDS && self.recent.front().is_some_and(|oldest| oldest.answer.is_some())
        {
            self.recent.pop_front();
        }
    }
}
