//! What one client received of one room are the entries of the log, from the position where it joined; gaps are named.
//!
//! Erasure is the only change to an entry. The content of an erased entry is compared between clients, since the log has it no
//! more, and a client that knows of the erasure must not receive the content again.

use std::collections::{HashMap, HashSet};

use protocol::{Incarnation, RoomId, Seq, UserId, entry::Mask};

use super::{
    log::Log,
    report::{Report, Violation},
};
use crate::record::{Fingerprint, Line, Seen};

/// The log of a room, and what the streams of all its clients are compared with besides.
#[derive(Debug)]
pub struct RoomStreams<'a> {
    room: RoomId,
    log: &'a Log,
    /// The contents that clients received of entries which are erased by now.
    shown: HashMap<Seq, Fingerprint>,
    /// What was found so far.
    pub report: Report,
}

impl<'a> RoomStreams<'a> {
    /// Nothing was compared with this log yet.
    pub fn new(room: RoomId, log: &'a Log) -> Self {
        Self { room, log, shown: HashMap::new(), report: Report::default() }
    }
}

/// Compares what one client receives of one room with its log, event by event. It keeps the position of the stream and no
/// entries, so a history may be longer than memory.
#[derive(Debug)]
pub struct StreamCheck {
    client: UserId,
    /// The position of the stream: its last entry, or where it began.
    at: Option<Seq>,
    /// The newest entry that this client has ever received: a later stream has to respect deletions up to here.
    known: Seq,
    is_open: bool,
    /// Whether the room was closed and not opened again, as for a removed member. Such a client fills no gaps.
    is_closed: bool,
    /// Whether the log lacks the stream's last entry, as after a restore that has kept the incarnation. A `reset` is due then.
    is_position_lost: bool,
    gaps: Vec<(Seq, Seq)>,
    /// Entries that this client received as erased.
    erased: HashSet<Seq>,
}

/// A check with the streams of the room that it belongs to.
struct Comparison<'c, 'r, 'a> {
    room: RoomId,
    client: UserId,
    stream: &'c mut StreamCheck,
    with: &'r mut RoomStreams<'a>,
}

impl StreamCheck {
    /// The client has received nothing yet.
    pub fn new(client: UserId) -> Self {
        Self {
            client,
            at: None,
            known: 0,
            is_open: false,
            is_closed: false,
            is_position_lost: false,
            gaps: Vec::new(),
            erased: HashSet::new(),
        }
    }

    /// Checks what the client received next.
    pub fn step(&mut self, with: &mut RoomStreams<'_>, seen: &Seen) {
        self.comparison(with).step(seen);
    }

    /// Checks an entry of a page that was not requested to fill a gap. `head` is the room's newest entry in that page.
    pub fn read(&mut self, with: &mut RoomStreams<'_>, line: &Line, head: Seq) {
        with.report.delivered += 1;
        self.comparison(with).compare(line, head);
    }

    /// The run has ended, and everything had time to arrive: the stream has reached the end of the log.
    pub fn finish(&mut self, with: &mut RoomStreams<'_>) {
        self.comparison(with).finish();
    }

    fn comparison<'c, 'r, 'a>(&'c mut self, with: &'r mut RoomStreams<'a>) -> Comparison<'c, 'r, 'a> {
        Comparison { room: with.room, client: self.client, stream: self, with }
    }
}

impl Comparison<'_, '_, '_> {
    fn step(&mut self, seen: &Seen) {
        match *seen {
            Seen::Opened { asked, after, incarnation, .. } => self.opened(asked, after, incarnation),
            Seen::Entry(line) => self.entry(&line),
            Seen::Paged { line, head } => self.paged(&line, head),
            Seen::Gap { after, upto } => self.gap(after, upto),
            Seen::Reset { head, incarnation } => self.reset(head, incarnation),
            Seen::Closed(_) => (self.stream.is_open, self.stream.is_closed) = (false, true),
            Seen::Lost => self.stream.is_open = false,
        }
    }

    fn opened(&mut self, asked: Option<Seq>, after: Seq, incarnation: Incarnation) {
        let (room, client) = (self.room, self.client);
        if let Some(asked) = asked {
            self.with.report.resumed += 1;
            if asked != after && incarnation == self.with.log.incarnation && !self.stream.is_position_lost {
                self.found(Violation::ResumedElsewhere { room, client, asked, after });
            }
        }
        self.stream.at = Some(after);
        (self.stream.is_open, self.stream.is_closed) = (true, false);
    }

    fn entry(&mut self, line: &Line) {
        let (room, client, seq) = (self.room, self.client, line.seq);
        self.with.report.delivered += 1;
        match self.stream.at {
            Some(_) | None if !self.stream.is_open => self.found(Violation::Unasked { room, client, seq }),
            Some(after) if seq <= after => self.found(Violation::Repeated { room, client, after, seq }),
            Some(after) if seq > after + 1 => self.found(Violation::SilentGap { room, client, after, seq }),
            Some(_) | None => {}
        }
        self.compare(line, self.stream.known);
        let stored = self.with.log.line(seq);
        self.stream.is_position_lost =
            seq > self.with.log.head() || stored.is_some_and(|stored| stored.line.at != line.at);
        self.stream.known = self.stream.known.max(seq);
        self.stream.at = Some(seq);
    }

    fn paged(&mut self, line: &Line, head: Seq) {
        let (room, client, seq) = (self.room, self.client, line.seq);
        self.with.report.delivered += 1;
        if seq < self.with.log.first() {
            return; // removed by retention: there is nothing to compare it with
        }
        match self.stream.gaps.first_mut() {
            Some((after, upto)) if seq == *after + 1 && seq <= *upto => {
                *after = seq;
                if *after == *upto {
                    self.stream.gaps.remove(0);
                }
            }
            Some(_) | None => self.found(Violation::PageHole { room, client, seq }),
        }
        // The page shows the log as it was at `head`, which may be older than the stream.
        self.compare(line, head);
    }

    fn gap(&mut self, after: Seq, upto: Seq) {
        let (room, client, at) = (self.room, self.client, self.stream.at.unwrap_or(0));
        self.with.report.gaps += 1;
        if at != after || upto <= after || upto > self.with.log.head() {
            self.found(Violation::WrongGap { room, client, at, after, upto });
        }
        self.stream.at = Some(upto);
        // What retention has removed can't be fetched.
        let after = after.max(self.with.log.first() - 1);
        if after < upto {
            self.stream.gaps.push((after, upto));
        }
    }

    fn reset(&mut self, head: Seq, incarnation: Incarnation) {
        let (room, client) = (self.room, self.client);
        if incarnation == self.with.log.incarnation && !self.stream.is_position_lost {
            self.found(Violation::NeedlessReset { room, client, head });
        }
        self.stream.at = Some(head);
    }

    /// Compares an entry with the log. Its body is withheld only with a reason, and always if its deletion was known: if it is
    /// at or below `known`.
    fn compare(&mut self, line: &Line, known: Seq) {
        let (room, client, seq) = (self.room, self.client, line.seq);
        let Some(stored) = self.with.log.line(seq).map(|entry| entry.line) else {
            if seq < self.with.log.first() {
                return; // removed by retention
            }
            self.found(Violation::NotInLog { room, client, seq });
            return;
        };
        self.compare_erased(line, stored.print.is_none());
        let deleted_at = self.with.log.deleted_at(seq);
        match (line.masked, line.print) {
            _ if line.at != stored.at => self.found(Violation::Differs { room, client, seq }),
            (None, Some(_)) if deleted_at.is_some_and(|deletion| deletion <= known) => {
                self.found(Violation::Unmasked { room, client, seq });
            }
            (None, print) if print.is_none() || stored.print.is_some_and(|stored| print != Some(stored)) => {
                self.found(Violation::Differs { room, client, seq });
            }
            (Some(Mask::Deleted), _) if deleted_at.is_none() => {
                self.found(Violation::MaskedWithoutReason { room, client, seq });
            }
            // What is deleted is erased soon, so both reasons are valid for it.
            (Some(Mask::Erased), _) if stored.masked != Some(Mask::Erased) && deleted_at.is_none() => {
                self.found(Violation::MaskedWithoutReason { room, client, seq });
            }
            _ => {}
        }
    }

    fn compare_erased(&mut self, line: &Line, is_erased_now: bool) {
        let (room, client, seq) = (self.room, self.client, line.seq);
        if line.masked == Some(Mask::Erased) {
            self.stream.erased.insert(seq);
        }
        let Some(print) = line.print else { return };
        if self.stream.erased.contains(&seq) {
            self.found(Violation::Restored { room, client, seq });
        }
        if is_erased_now && *self.with.shown.entry(seq).or_insert(print) != print {
            self.found(Violation::Differs { room, client, seq });
        }
    }

    fn finish(&mut self) {
        let (room, client, head) = (self.room, self.client, self.with.log.head());
        if let Some(at) = self.stream.at.filter(|at| self.stream.is_open && *at < head) {
            self.found(Violation::Behind { room, client, at, head });
        }
        if self.stream.is_closed {
            return;
        }
        for (after, upto) in std::mem::take(&mut self.stream.gaps) {
            self.found(Violation::GapLeft { room, client, after, upto });
        }
    }

    fn found(&mut self, violation: Violation) {
        self.with.report.violations.push(violation);
    }
}
