//! What one client received, event by event. The streams themselves are checked by the client library; here is what needs the
//! times of events, or more than one room.

use std::{collections::BTreeMap, time::Duration};

use client::{
    Record,
    check::{RoomStreams, StreamCheck},
    record::Seen,
};
use protocol::Seq;
use rookery_test_support::attention;

use super::{
    CALM_ANSWER, Findings, invariant,
    invariant::Invariant,
    presence::{PresenceCheck, PresenceView},
    room::RoomFacts,
    story::Finding,
};
use crate::history::{ClientEvent, ClientInfo, Received, Run, SentMessage, ack};

/// After its connection was disturbed, a client may need so long to be connected again, in microseconds.
const RECONNECT: u64 = 2_000_000;

/// Checks one client.
pub(super) struct ReceiverCheck<'r> {
    info: &'r ClientInfo,
    run: &'r Run,
    facts: &'r [RoomFacts],
    rooms: Vec<RoomCheck>,
    sent: BTreeMap<usize, Record>,
    presence: PresenceView,
    attention: attention::Check<'r>,
    /// When the harness disturbed the client's own connection.
    disturbed: Vec<(u64, u64)>,
}

/// What is kept for each room.
struct RoomCheck {
    stream: StreamCheck,
    /// The newest entry that the client has sent or received.
    known: Seq,
    /// The same when it last asked to open the room.
    asked_to_open: Seq,
    /// The same for each page that it asked for and has not got yet, in order.
    asked_for_pages: Vec<Seq>,
    /// How often the user joined again after a removal.
    rejoins: usize,
    read_mark: Seq,
    /// The last message that was sent with a key.
    keyed: Seq,
}

impl<'r> ReceiverCheck<'r> {
    pub(super) fn new(
        info: &'r ClientInfo,
        run: &'r Run,
        facts: &'r [RoomFacts],
        times: &'r attention::Times,
    ) -> Self {
        let room = |_| RoomCheck {
            stream: StreamCheck::new(info.user),
            known: 0,
            asked_to_open: 0,
            asked_for_pages: Vec::new(),
            rejoins: 0,
            read_mark: 0,
            keyed: 0,
        };
        let rooms = facts.iter().map(room).collect();
        Self {
            info,
            run,
            facts,
            rooms,
            sent: BTreeMap::new(),
            presence: PresenceView::default(),
            attention: attention::Check::new(
                info.user,
                facts.iter().map(|room| &room.messages).collect(),
                times,
            ),
            disturbed: Vec::new(),
        }
    }

    /// Checks the next event.
    pub(super) fn step(
        &mut self,
        at: u64,
        event: &ClientEvent,
        streams: &mut [RoomStreams<'_>],
        findings: &mut Findings,
    ) {
        match event {
            ClientEvent::Connected { .. } => {
                // Open rooms are resumed with the first frame.
                for room in &mut self.rooms {
                    room.asked_to_open = room.known;
                    room.asked_for_pages.clear();
                }
                self.presence.connected(at);
            }
            ClientEvent::Lost { .. } => {
                for (room, streams) in self.rooms.iter_mut().zip(streams) {
                    room.stream.step(streams, &Seen::Lost);
                }
                self.presence.lost(at);
            }
            ClientEvent::Asks { room, page } => {
                let room = &mut self.rooms[*room];
                if *page {
                    room.asked_for_pages.push(room.known);
                } else {
                    room.asked_to_open = room.known;
                }
            }
            ClientEvent::Opened { room, asked, after, head, incarnation } => {
                let seen =
                    Seen::Opened { asked: *asked, after: *after, head: *head, incarnation: *incarnation };
                self.seen(at, *room, &seen, streams, findings);
                self.answered(at, *room, *head, self.rooms[*room].asked_to_open, findings);
            }
            ClientEvent::Entries { room, entries } => {
                for entry in entries {
                    self.seen(at, *room, &Seen::Entry(entry.line()), streams, findings);
                    self.check_membership(at, *room, entry, findings);
                    self.knows(*room, entry.0);
                }
            }
            ClientEvent::Page { room, head, fills, entries } => {
                for entry in entries {
                    let line = entry.line();
                    if *fills {
                        self.seen(at, *room, &Seen::Paged { line, head: *head }, streams, findings);
                    } else {
                        self.compare(at, *room, streams, findings, |check, with| {
                            check.read(with, &line, *head)
                        });
                    }
                    self.check_membership(at, *room, entry, findings);
                }
                let asked = &mut self.rooms[*room].asked_for_pages;
                // Nobody knows which request is answered, so it counts as the oldest.
                if !*fills && let Some(oldest) = asked.first().copied() {
                    asked.pop();
                    self.answered(at, *room, *head, oldest, findings);
                }
                self.knows(*room, *head);
            }
            ClientEvent::ReadAll { room, head, entries } => {
                self.read_all(at, *room, *head, *entries, findings)
            }
            ClientEvent::Gap { room, after, upto } => {
                self.seen(at, *room, &Seen::Gap { after: *after, upto: *upto }, streams, findings);
            }
            ClientEvent::Reset { room, head, incarnation } => {
                self.seen(
                    at,
                    *room,
                    &Seen::Reset { head: *head, incarnation: *incarnation },
                    streams,
                    findings,
                );
            }
            ClientEvent::Closed { room, code } => {
                self.seen(at, *room, &Seen::Closed(*code), streams, findings);
            }
            ClientEvent::Acked { room, seq, .. } => {
                let id = self.facts[*room].id;
                self.record(*room).acks.extend(ack(id, event));
                self.knows(*room, *seq);
            }
            ClientEvent::Message(message) => self.message(message, findings),
            ClientEvent::Keyed { room, seq } => {
                let before = std::mem::replace(&mut self.rooms[*room].keyed, *seq);
                if *seq < before {
                    let text = format!("the message {seq} was sent after the message {before}");
                    findings.add(Invariant::SenderOrder, self.finding(at, *room, *seq, text));
                }
            }
            ClientEvent::Attention(event) => self.attention.step(at, Seq::MAX, event),
            ClientEvent::ReadMark { room, seq } => {
                findings.checked(Invariant::ReadMarks, 1);
                let before = std::mem::replace(&mut self.rooms[*room].read_mark, *seq);
                if *seq < before {
                    let text = format!("the read mark went back from {before} to {seq}");
                    findings.add(Invariant::ReadMarks, self.finding(at, *room, *seq, text));
                }
            }
            ClientEvent::Presence { user, online } => self.presence.saw(*user, *online),
            ClientEvent::Rejoins { room } => self.rooms[*room].rejoins += 1,
            ClientEvent::Disturbed { until } => self.disturbed.push((at, until + RECONNECT)),
            ClientEvent::Error { .. } | ClientEvent::Requested { .. } => {}
        }
    }

    /// The client's file has ended. Gives what it has sent to each room.
    pub(super) fn finish(
        mut self,
        streams: &mut [RoomStreams<'_>],
        presence: &mut PresenceCheck,
        findings: &mut Findings,
    ) -> BTreeMap<usize, Record> {
        for room in 0..self.rooms.len() {
            self.compare(self.run.ended_at, room, streams, findings, StreamCheck::finish);
        }
        findings.checked(Invariant::Progress, self.rooms.len());
        for (promise, count) in &self.attention.checked {
            findings.checked((*promise).into(), *count);
        }
        for attention::Violation { promise, at, room, text } in std::mem::take(&mut self.attention.violations)
        {
            findings.add(promise.into(), Finding { seq: None, ..self.finding(at, room, 0, text) });
        }
        presence.add(self.info, self.presence);
        self.sent
    }

    fn seen(
        &mut self,
        at: u64,
        room: usize,
        seen: &Seen,
        streams: &mut [RoomStreams<'_>],
        findings: &mut Findings,
    ) {
        self.compare(at, room, streams, findings, |check, with| check.step(with, seen));
    }

    /// Runs a check of the client library, and notes what it finds with the present time.
    fn compare(
        &mut self,
        at: u64,
        room: usize,
        streams: &mut [RoomStreams<'_>],
        findings: &mut Findings,
        check: impl FnOnce(&mut StreamCheck, &mut RoomStreams<'_>),
    ) {
        let with = &mut streams[room];
        check(&mut self.rooms[room].stream, with);
        if with.report.violations.is_empty() {
            return;
        }
        let violations = std::mem::take(&mut with.report.violations);
        let (id, user) = (self.facts[room].id.to_string(), self.info.user.to_string());
        findings.add_all(violations, |violation| Finding {
            at: Some(at),
            room: Some(room),
            seq: invariant::seq(violation),
            client: Some(self.info.name.clone()),
            text: violation
                .to_string()
                .replace(&id, &self.run.rooms[room].name)
                .replace(&user, &self.info.name),
        });
    }

    fn knows(&mut self, room: usize, seq: Seq) {
        let known = &mut self.rooms[room].known;
        *known = seq.max(*known);
    }

    /// The server has answered with the room's newest entry: it can't be older than what the client knew when it asked.
    fn answered(&mut self, at: u64, room: usize, head: Seq, asked: Seq, findings: &mut Findings) {
        findings.checked(Invariant::ReadYourWrites, 1);
        if head < asked {
            let text = format!(
                "the client knew entry {asked} when it asked, and was told that the newest is {head}"
            );
            findings.add(Invariant::ReadYourWrites, self.finding(at, room, head, text));
        }
        self.knows(room, head);
    }

    /// An entry that was written after the user's removal is not delivered before the user joins again.
    fn check_membership(&self, at: u64, room: usize, entry: &Received, findings: &mut Findings) {
        let Some(absence) = self.facts[room].absence(self.info.user, entry.0) else {
            return;
        };
        findings.checked(Invariant::Removed, 1);
        if self.rooms[room].rejoins <= absence {
            let text =
                format!("entry {} was delivered after the user had been removed from the room", entry.0);
            findings.add(Invariant::Removed, self.finding(at, room, entry.0, text));
        }
    }

    fn read_all(&self, at: u64, room: usize, head: Seq, entries: u64, findings: &mut Findings) {
        findings.checked(Invariant::SameLog, 1);
        let log = self.facts[room].log();
        let stored = if log.head() == 0 { 0 } else { log.head() + 1 - log.first() };
        if (head, entries) != (log.head(), stored) {
            let stored_head = log.head();
            let text = format!(
                "the API has {entries} entries up to {head}, the database {stored} up to {stored_head}"
            );
            findings.add(Invariant::SameLog, self.finding(at, room, head, text));
        }
    }

    fn message(&mut self, message: &SentMessage, findings: &mut Findings) {
        let SentMessage { room, due, settled, n, .. } = *message;
        let id = self.facts[room].id;
        self.record(room).messages.push(message.message(id));
        // What was never answered is found by the client library.
        let Some(settled) = settled.filter(|_| due >= self.run.calm_from) else { return };
        if self.disturbed.iter().any(|(from, until)| due < *until && settled > *from) {
            return;
        }
        findings.checked(Invariant::Progress, 1);
        let waited = settled.saturating_sub(due);
        if waited > CALM_ANSWER {
            let text = format!(
                "message {n} was answered after {:?}, though no fault was active",
                Duration::from_micros(waited)
            );
            findings.add(Invariant::Progress, Finding { seq: None, ..self.finding(settled, room, 0, text) });
        }
    }

    fn record(&mut self, room: usize) -> &mut Record {
        self.sent.entry(room).or_insert_with(|| Record { user: self.info.user, ..Record::default() })
    }

    fn finding(&self, at: u64, room: usize, seq: Seq, text: String) -> Finding {
        Finding { at: Some(at), room: Some(room), seq: Some(seq), client: Some(self.info.name.clone()), text }
    }
}
