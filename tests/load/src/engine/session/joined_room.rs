//! One room of a user: their messages to it, and the checks of its entries.

use std::collections::VecDeque;

use client::send_queue::{SendQueue, Settled, Verdict};
use protocol::{ClientFrame, Kind, RoomId, Seq, WriterId, client::Send};

use super::{Checks, RunRecorder};
use crate::engine::{
    run_stats::LatencyKind,
    scan::{self, MessageFormat, MessageStamp},
    stream::{Continuity, RoomStream},
};

#[derive(Debug)]
pub(super) struct JoinedRoom {
    pub(super) stream: RoomStream,
    pub(super) sends: SendQueue,
    pub(super) sends_not_before: u64,
    /// When unanswered messages were due.
    due: Vec<(usize, u64)>,
    /// Own messages that have not come back as entries, in ascending order.
    pub(super) on_their_way: VecDeque<u32>,
    /// The position of the newest own message that has come back.
    pub(super) newest_own: Seq,
}

/// Random, not seeded: rooms may know the writers of earlier runs with the same seed.
fn new_writer() -> WriterId {
    WriterId::from_u128(rand::random())
}

impl JoinedRoom {
    /// A user who joins a room again begins to count at 1, and therefore gets a new writer.
    pub(super) fn new(index: usize, room: RoomId) -> Self {
        let (stream, sends) = (RoomStream::new(index, room), SendQueue::new(new_writer()));
        Self {
            stream,
            sends,
            sends_not_before: 0,
            due: Vec::new(),
            on_their_way: VecDeque::new(),
            newest_own: 0,
        }
    }

    /// Queues a message.
    pub(super) fn push(&mut self, stamp: MessageStamp, format: &MessageFormat) {
        self.sends.push(stamp.message as usize, Kind::Message, None, format.body(stamp));
        self.due.push((stamp.message as usize, stamp.at));
        self.on_their_way.push_back(stamp.message);
    }

    /// The next message to send.
    pub(super) fn next_send(&mut self) -> Option<ClientFrame> {
        let writer = self.sends.writer();
        let pending = self.sends.take()?;
        Some(ClientFrame::Send(Send {
            room: self.stream.room,
            writer,
            n: pending.n,
            kind: pending.kind.clone(),
            target: pending.target,
            body: pending.body.clone(),
            traceparent: None,
            seen: None,
            is_keyed: false,
        }))
    }

    /// Handles live entries, which are almost everything that arrives. Returns whether one of them was an own message.
    pub(super) fn entries(
        &mut self,
        rest: &[u8],
        now: u64,
        checks: Checks,
        recorder: &mut RunRecorder,
    ) -> bool {
        let (mut delivered, mut has_own) = (0, false);
        for (seq, entry) in scan::each(rest) {
            let continuity = self.stream.entry(seq);
            match continuity {
                Continuity::Live => delivered += 1,
                late => self.count_late(late, seq, "in the live stream", recorder),
            }
            let is_skipped = checks == Checks::SequenceOnly && self.on_their_way.is_empty();
            if is_skipped || continuity == Continuity::Duplicate {
                continue;
            }
            let stamp = scan::stamps(entry).next();
            if let Some(stamp) = stamp.filter(|_| checks == Checks::All && continuity == Continuity::Live) {
                recorder.stats.record(LatencyKind::Delivery, now.saturating_sub(stamp.at));
            }
            has_own |= self.received(seq, stamp, now, recorder);
        }
        recorder.stats.count(self.stream.room_index, |counts| counts.delivered += delivered);
        has_own
    }

    /// Handles an entry of a page that fills a gap.
    pub(super) fn filled(&mut self, entry: &protocol::Entry, now: u64, recorder: &mut RunRecorder) {
        let continuity = self.stream.filled(entry.seq);
        self.count_late(continuity, entry.seq, "in a page", recorder);
        let stamp = entry.body.as_ref().and_then(|body| scan::stamps(body.as_json().as_bytes()).next());
        self.received(entry.seq, stamp, now, recorder);
    }

    /// Counts an entry that is no live delivery.
    fn count_late(&self, continuity: Continuity, seq: Seq, place: &str, recorder: &mut RunRecorder) {
        let (room, stats) = (self.stream.room_index, &mut recorder.stats);
        match continuity {
            Continuity::Live | Continuity::Backlog => stats.count(room, |counts| counts.caught_up += 1),
            Continuity::Missing(missing) => stats.missing(room, missing, place),
            Continuity::Duplicate => stats.duplicate(room, seq),
        }
    }

    /// Compares the entry with what other users received. Returns whether it is an own message.
    fn received(
        &mut self,
        seq: Seq,
        stamp: Option<MessageStamp>,
        now: u64,
        recorder: &mut RunRecorder,
    ) -> bool {
        let message = stamp.map(|stamp| stamp.message);
        if let Err(fault) = recorder.checker.received(self.stream.room_index, seq, message) {
            recorder.stats.fault(self.stream.room_index, seq, fault);
        }
        message.is_some_and(|message| self.came_back(message, seq, now, recorder))
    }

    /// Returns whether a received message is an own one. If it has no answer yet, this is its answer.
    pub(super) fn came_back(&mut self, message: u32, seq: Seq, now: u64, recorder: &mut RunRecorder) -> bool {
        let Ok(index) = self.on_their_way.binary_search(&message) else { return false };
        self.on_their_way.remove(index);
        self.newest_own = self.newest_own.max(seq);
        if let Some(n) = self.sends.number_of(message as usize) {
            self.apply(|sends| sends.seen(n, seq), now, recorder);
        }
        true
    }

    /// Passes an event to the send queue, and does what it asks for.
    pub(super) fn apply(
        &mut self,
        event: impl FnOnce(&mut SendQueue) -> Verdict,
        now: u64,
        recorder: &mut RunRecorder,
    ) {
        let mut verdict = event(&mut self.sends);
        if verdict.retire {
            verdict.settled.extend(self.sends.retire(new_writer()));
        }
        if let Some(wait) = verdict.wait_ms {
            self.sends_not_before = now + wait * 1_000;
        }
        verdict.settled.iter().for_each(|settled| self.settled(settled, now, recorder));
    }

    fn settled(&mut self, settled: &Settled, now: u64, recorder: &mut RunRecorder) {
        let (message, seq) = match settled {
            Settled::Acked { message, ack } => (*message, Some(ack.seq)),
            Settled::Stored { message, seq } => (*message, *seq),
            Settled::Refused { message, code } => {
                recorder.stats.error(|| format!("a message was refused: {code:?}"));
                (*message, None)
            }
            Settled::Unknown { message } => {
                recorder.stats.error(|| "nobody can tell whether a message was stored".to_owned());
                (*message, None)
            }
        };
        let due = self.due.iter().position(|(due, _)| *due == message);
        let due = due.map(|index| self.due.swap_remove(index).1);
        let (Some(seq), Some(due)) = (seq, due) else { return };
        recorder.checker.acked(message as u32, seq);
        recorder.stats.count(self.stream.room_index, |counts| counts.answered += 1);
        recorder.stats.record(LatencyKind::Answer, now.saturating_sub(due));
    }
}
