//! What clients show as unread, compared with the log.

use std::{collections::BTreeMap, ops::RangeInclusive};

use protocol::{Entry, Kind, Millis, Seq, threads::ThreadReply};

/// How long a deleted message may still count, in milliseconds: a server may have to read the deletion in the database.
pub(super) const DELETION_LAG: Millis = 5_000;

/// The messages of a room's log that count as unread, and their deletions.
#[derive(Debug, Default)]
pub(super) struct UnreadMessages {
    /// In order.
    messages: Vec<Seq>,
    /// The first deletion of each deleted message, with its time.
    deleted: BTreeMap<Seq, (Seq, Millis)>,
    /// The time of each entry, in order.
    times: Vec<(Seq, Millis)>,
}

impl UnreadMessages {
    /// Takes the next entry of the log.
    pub(super) fn add(&mut self, entry: &Entry) {
        self.times.push((entry.seq, entry.at));
        if ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref()) {
            self.messages.push(entry.seq);
        }
        let target = entry.target.filter(|_| entry.kind == Kind::Deletion);
        if let Some(target) = target.filter(|target| self.messages.binary_search(target).is_ok()) {
            self.deleted.entry(target).or_insert((entry.seq, entry.at));
        }
    }

    /// The right counts behind `mark`, up to `head`. A server may know of later deletions, too. It has to know of earlier
    /// ones only if `is_calm`: during faults it may have missed them.
    fn allowed(&self, mark: Seq, head: Seq, is_calm: bool) -> RangeInclusive<u64> {
        let upto = |seq: Seq| self.messages.partition_point(|message| *message <= seq);
        let messages = upto(head).saturating_sub(upto(mark));
        let deleted = || self.deleted.range(mark + 1..).take_while(|(message, _)| **message <= head);
        let now = self.times.binary_search_by_key(&head, |(seq, _)| *seq).map_or(0, |at| self.times[at].1);
        let known = deleted().filter(|(_, (by, at))| is_calm && *by <= head && at + DELETION_LAG <= now);
        (messages - deleted().count()) as u64..=(messages - known.count()) as u64
    }
}

/// How far a user may have read a room: up to the mark that the client was told, or to one that it has sent since.
#[derive(Debug)]
pub(super) struct ReadUpto(Vec<Seq>);

impl ReadUpto {
    /// For a user who has joined with this entry.
    pub(super) fn joined(seq: Seq) -> Self {
        Self(vec![seq])
    }

    /// The client has asked to move its mark.
    pub(super) fn asked(&mut self, seq: Seq) {
        self.0.push(seq);
    }

    /// The server has said where the mark is. Later ones may still come.
    pub(super) fn told(&mut self, seq: Seq) {
        self.0.retain(|mark| *mark > seq);
        self.0.push(seq);
    }

    /// Whether a client that is told of this newest entry may have so many messages before it that it has not read.
    /// `is_calm`: whether the faults have been over for [`DELETION_LAG`].
    pub(super) fn allows(&self, room: &UnreadMessages, head: Seq, unread: u64, is_calm: bool) -> bool {
        self.0.iter().any(|mark| room.allowed(*mark, head, is_calm).contains(&unread))
    }
}
