//! The send queue of one room: which message is sent next, what an answer means, and which numbers may be reused.
//!
//! A number belongs to one message from the first time it is sent until the server has refused it *definitely*. Only then may
//! another message get the number: otherwise two different messages could be taken for repeats of each other.
//!
//! A client that keeps its own connection uses it like this; [`Client`](crate::Client) does so for each room:
//!
//! ```
//! use rookery_client::send_queue::{SendQueue, Settled};
//! use protocol::{Body, Kind, RoomId, WriterId, server::Ack};
//!
//! let (room, writer) = (RoomId::from_u128(1), WriterId::from_u128(2));
//! let mut queue = SendQueue::new(writer);
//! queue.push(7, Kind::Message, None, Body::text("Hello").unwrap());
//!
//! let n = queue.take().unwrap().n; // goes into a `send` frame
//! assert_eq!((n, queue.in_flight()), (1, 1));
//!
//! queue.lost(); // the connection broke before the answer: the same message goes out under the same number
//! assert_eq!(queue.take().unwrap().n, 1);
//!
//! let ack = Ack { room, writer, n, seq: 418, at: 0 };
//! assert_eq!(queue.acked(ack).settled, [Settled::Acked { message: 7, ack }]);
//! ```

mod seals;

use std::{collections::VecDeque, time::Duration};

use protocol::{
    Body, ErrorCode, Kind, Seq, WriterId,
    server::{Ack, Refused},
};

pub(crate) use self::seals::Seal;
use crate::queue_file::StoredMessage;

/// Refusals of one message after a resend, none of them definite, before its outcome counts as unknown.
const INDEFINITE_REFUSALS: u32 = 5;
/// For how long it is repeated after the first of them, if the server is slow. The room's later messages wait meanwhile.
const INDEFINITE_TIMEOUT: Duration = Duration::from_secs(1);

/// A message without an answer.
#[derive(Debug)]
pub struct Pending {
    /// The caller's own number for it, as given to [`SendQueue::push`].
    pub message: usize,
    /// The counter `n` of its `send` frame.
    pub n: u64,
    /// The kind of entry that it becomes.
    pub kind: Kind,
    /// The entry that it replies to, edits, deletes or reacts to.
    pub target: Option<Seq>,
    /// The content.
    pub body: Body,
    /// The W3C trace context of the application's span, if it has one.
    pub traceparent: Option<String>,
    /// The last entry of the room that its author had been shown, if that is known.
    pub seen: Option<Seq>,
    pub(crate) seal: Option<Box<Seal>>,
    /// Sent on the current connection, and not answered yet.
    in_flight: bool,
    /// Times that it was sent since it was last definitely refused: each of them may have stored it.
    attempts: u32,
    /// Refusals that were not definite.
    refusals: u32,
    /// When the first of them came.
    refused_since: Option<Duration>,
    /// An earlier process has given it its number, and may have sent it.
    is_inherited: bool,
}

impl Pending {
    /// Size of the body in bytes.
    pub fn bytes(&self) -> usize {
        self.wire_body().as_json().len()
    }

    /// Whether it was sent before, and may have been stored then.
    pub fn is_repeat(&self) -> bool {
        self.attempts > 1
    }
}

/// The final outcome of a message. `message` is the number that [`SendQueue::push`] got.
#[derive(Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variant says what the fields are")]
pub enum Settled {
    /// Stored, at the position that the ack names.
    Acked { message: usize, ack: Ack },
    /// Stored by an earlier attempt; the server may not know any more at which `seq`.
    Stored { message: usize, seq: Option<Seq> },
    /// Not stored, and never will be.
    Refused { message: usize, code: ErrorCode },
    /// Nobody can tell whether it was stored.
    Unknown { message: usize },
}

/// What the caller has to do after an answer or a broken connection.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// Messages whose outcome is final now.
    pub settled: Vec<Settled>,
    /// Send nothing to this room for so many milliseconds.
    pub wait_ms: Option<u64>,
    /// This writer's counter can't be continued: call [`SendQueue::retire`] with a new writer.
    pub retire: bool,
}

/// The unanswered messages of one writer in one room, in the order of their numbers.
#[derive(Debug)]
pub struct SendQueue {
    writer: WriterId,
    /// The highest number that is known to be stored.
    stored_upto: u64,
    queue: VecDeque<Pending>,
    in_flight: usize,
    bytes_in_flight: usize,
    /// Rises when a number that a message had may go to another one.
    numbering: u64,
    /// The writer is that of an earlier process, whose file may be outdated: it may have used more numbers than the file says. So
    /// only inherited messages are sent, and the others wait for a new writer.
    is_inherited: bool,
}

impl SendQueue {
    /// An empty queue of a writer that has never sent to this room: its numbers begin at 1.
    pub fn new(writer: WriterId) -> Self {
        let queue = VecDeque::new();
        Self {
            writer,
            stored_upto: 0,
            queue,
            in_flight: 0,
            bytes_in_flight: 0,
            numbering: 0,
            is_inherited: false,
        }
    }

    /// The queue of an earlier process.
    pub(crate) fn restored(writer: WriterId, stored_upto: u64) -> Self {
        Self { stored_upto, is_inherited: true, ..Self::new(writer) }
    }

    /// Adds a message of an earlier process.
    pub(crate) fn restore(
        &mut self,
        message: usize,
        StoredMessage { n, seal, is_held, seen, content }: StoredMessage,
    ) {
        self.push(message, content.kind, content.target, content.body);
        if let Some(restored) = self.queue.back_mut() {
            (restored.n, restored.seal, restored.seen) = (n, seal, seen);
            (restored.attempts, restored.is_inherited) = (u32::from(!is_held), !is_held);
        }
    }

    /// Whether a message waits for a new writer.
    pub(crate) fn holds(&self, pending: &Pending) -> bool {
        self.is_inherited && !pending.is_inherited
    }

    /// The highest number that is known to be stored.
    pub(crate) fn stored_upto(&self) -> u64 {
        self.stored_upto
    }

    /// The unanswered messages, in the order of their numbers.
    pub(crate) fn pending(&self) -> impl Iterator<Item = &Pending> {
        self.queue.iter()
    }

    /// Rises when a number that a message had may go to another one.
    pub(crate) fn numbering(&self) -> u64 {
        self.numbering
    }

    /// The writer whose numbers the messages have.
    pub fn writer(&self) -> WriterId {
        self.writer
    }

    /// Messages without an answer, sent or waiting.
    pub fn len(&self) -> usize {
        self.queue.len()
    }

    /// Whether every message has its answer.
    pub fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    /// The `n` of a message that has no answer yet.
    pub fn number_of(&self, message: usize) -> Option<u64> {
        self.queue.iter().find(|pending| pending.message == message).map(|pending| pending.n)
    }

    /// Messages that were sent on the current connection and have no answer.
    pub fn in_flight(&self) -> usize {
        self.in_flight
    }

    /// Bytes of bodies in flight.
    pub fn bytes_in_flight(&self) -> usize {
        self.bytes_in_flight
    }

    /// Adds a message at the end. `message` is a number of the caller's, by which [`Settled`] names it.
    pub fn push(&mut self, message: usize, kind: Kind, target: Option<Seq>, body: Body) {
        // Answers may come in any order: the last message that waits need not have the highest number.
        let n = self.queue.back().map_or(0, |last| last.n).max(self.stored_upto) + 1;
        self.queue.push_back(Pending {
            message,
            n,
            kind,
            target,
            body,
            traceparent: None,
            seen: None,
            seal: None,
            in_flight: false,
            attempts: 0,
            refusals: 0,
            refused_since: None,
            is_inherited: false,
        });
    }

    /// Attaches a W3C `traceparent` to the message that was pushed last.
    pub fn follow(&mut self, traceparent: &str) {
        if let Some(newest) = self.queue.back_mut() {
            newest.traceparent = Some(traceparent.to_owned());
        }
    }

    /// Sets [`Pending::seen`] of the message that was pushed last.
    pub fn set_seen(&mut self, seen: Option<Seq>) {
        if let Some(newest) = self.queue.back_mut() {
            newest.seen = seen;
        }
    }

    /// The message that is sent next. `None` while messages behind a refused one still wait for their answers: sending now
    /// would break the order of the numbers. A message whose refusal was not definite is repeated alone.
    pub fn peek(&self) -> Option<&Pending> {
        let index = self.next_index()?;
        Some(&self.queue[index])
    }

    fn next_index(&self) -> Option<usize> {
        let continues = self.queue.front()?.n <= self.stored_upto + 1;
        let first_idle = self.queue.iter().position(|pending| !pending.in_flight)?;
        // The outcome of all that is in flight becomes unknown when the client gives up on a refused message.
        let is_behind_refusal = self.queue.range(..first_idle).any(|pending| pending.refusals > 0);
        (continues
            && first_idle == self.in_flight
            && !is_behind_refusal
            && !self.holds(&self.queue[first_idle]))
        .then_some(first_idle)
    }

    /// Takes the next message to send it now. It stays in the queue until it has an answer.
    pub fn take(&mut self) -> Option<&Pending> {
        let index = self.next_index()?;
        let pending = &mut self.queue[index];
        pending.in_flight = true;
        pending.attempts += 1;
        self.in_flight += 1;
        self.bytes_in_flight += pending.bytes();
        Some(&self.queue[index])
    }

    /// The connection is gone: all unanswered messages are sent again, under the same numbers.
    pub fn lost(&mut self) -> Verdict {
        for index in 0..self.queue.len() {
            self.clear_in_flight(index);
        }
        self.verdict(None)
    }

    /// Handles an `ack`.
    pub fn acked(&mut self, ack: Ack) -> Verdict {
        let settled = self.remove(ack.n).map(|message| Settled::Acked { message, ack });
        self.stored_upto = self.stored_upto.max(ack.n);
        self.verdict(settled)
    }

    /// Handles an own entry that was read from the log: it answers the send as an `ack` does.
    pub fn seen(&mut self, n: u64, seq: Seq) -> Verdict {
        let settled = self.remove(n).map(|message| Settled::Stored { message, seq: Some(seq) });
        self.stored_upto = self.stored_upto.max(n);
        self.verdict(settled)
    }

    /// Handles a `refused`.
    pub fn refused(&mut self, refused: &Refused) -> Verdict {
        self.refused_at(refused, Duration::ZERO)
    }

    /// The same with a clock, so that repeats also end after [`INDEFINITE_TIMEOUT`].
    pub(crate) fn refused_at(&mut self, refused: &Refused, now: Duration) -> Verdict {
        let Some(index) = self.queue.iter().position(|pending| pending.n == refused.n && pending.in_flight)
        else {
            return Verdict::default();
        };
        self.clear_in_flight(index);
        let pending = &mut self.queue[index];
        let definite = refused.definite && pending.attempts == 1;
        if definite {
            pending.attempts = 0;
        }
        match pending.meaning_of(refused.code) {
            ErrorCode::Stored => {
                let settled =
                    self.remove(refused.n).map(|message| Settled::Stored { message, seq: refused.seq });
                self.stored_upto = self.stored_upto.max(refused.n);
                self.verdict(settled)
            }
            ErrorCode::Unknown => {
                self.numbering += 1;
                let settled = self.remove(refused.n).map(|message| Settled::Unknown { message });
                self.verdict(settled)
            }
            // The room expects a number that it had acknowledged: it has lost its state, and this counter can't go on.
            ErrorCode::OutOfOrder
                if refused.expected.is_some_and(|expected| expected <= self.stored_upto) =>
            {
                Verdict { retire: true, ..Verdict::default() }
            }
            ErrorCode::OutOfOrder => self.verdict(None),
            code if code.is_transient() => {
                Verdict { wait_ms: Some(refused.retry_after_ms.unwrap_or(500)), ..self.verdict(None) }
            }
            code if definite => {
                // The next message gets the number.
                self.numbering += 1;
                let settled = self.remove(refused.n).map(|message| Settled::Refused { message, code });
                self.verdict(settled)
            }
            _ => self.indefinite_refusal(index, now),
        }
    }

    /// A refusal that is not definite: an earlier attempt may have stored the message.
    fn indefinite_refusal(&mut self, index: usize, now: Duration) -> Verdict {
        let pending = &mut self.queue[index];
        pending.refusals += 1;
        let deadline = *pending.refused_since.get_or_insert(now) + INDEFINITE_TIMEOUT;
        if pending.refusals < INDEFINITE_REFUSALS && now < deadline {
            return Verdict { wait_ms: Some(200), ..self.verdict(None) };
        }
        Verdict { retire: true, ..Verdict::default() }
    }

    /// Continues with a new writer. Messages that were never sent, or were definitely refused, move to it; the others are
    /// returned as [`Settled::Unknown`], since the old writer may have stored them.
    pub fn retire(&mut self, writer: WriterId) -> Vec<Settled> {
        self.lost();
        let (uncertain, fresh): (VecDeque<_>, _) =
            self.queue.drain(..).partition(|pending| pending.attempts > 0);
        *self = Self { queue: fresh, numbering: self.numbering, ..Self::new(writer) };
        self.renumber();
        uncertain.into_iter().map(|pending| Settled::Unknown { message: pending.message }).collect()
    }

    fn verdict(&mut self, settled: Option<Settled>) -> Verdict {
        // A number was freed by a refusal. Those behind it move up once all of them are answered, unless one of them may have
        // been stored: that one can neither move nor stay.
        let hole = self.queue.front().is_some_and(|oldest| oldest.n > self.stored_upto + 1);
        let mut retire = self.is_inherited && self.queue.iter().all(|pending| !pending.is_inherited);
        if hole && self.in_flight == 0 && !retire {
            retire = self.queue.iter().any(|pending| pending.attempts > 0);
            if !retire {
                self.renumber();
            }
        }
        Verdict { settled: settled.into_iter().collect(), wait_ms: None, retire }
    }

    fn renumber(&mut self) {
        self.numbering += 1;
        for (pending, n) in self.queue.iter_mut().zip(self.stored_upto + 1..) {
            pending.n = n;
        }
    }

    fn remove(&mut self, n: u64) -> Option<usize> {
        let index = self.queue.iter().position(|pending| pending.n == n && !self.holds(pending))?;
        self.clear_in_flight(index);
        self.queue.remove(index).map(|pending| pending.message)
    }

    fn clear_in_flight(&mut self, index: usize) {
        let pending = &mut self.queue[index];
        if pending.in_flight {
            pending.in_flight = false;
            self.in_flight -= 1;
            self.bytes_in_flight -= pending.bytes();
        }
    }
}

#[cfg(test)]
mod tests {
    use protocol::RoomId;

    use super::*;
    use crate::queue_file::Content;

    const WRITER: WriterId = WriterId::from_u128(1);
    const ROOM: RoomId = RoomId::from_u128(2);

    fn queue_of(messages: usize) -> SendQueue {
        let mut queue = SendQueue::new(WRITER);
        for message in 0..messages {
            queue.push(message, Kind::Message, None, Body::text(&format!("message {message}")).unwrap());
        }
        queue
    }

    fn take_all(queue: &mut SendQueue) -> Vec<(usize, u64)> {
        std::iter::from_fn(|| queue.take().map(|pending| (pending.message, pending.n))).collect()
    }

    fn ack(n: u64) -> Ack {
        Ack { room: ROOM, writer: WRITER, n, seq: 100 + n, at: 0 }
    }

    fn refusal(n: u64, code: ErrorCode, expected: Option<u64>) -> Refused {
        let message = String::new();
        let retry_after_ms = code.is_transient().then_some(70);
        Refused {
            room: ROOM,
            writer: WRITER,
            n,
            code,
            message,
            definite: true,
            expected,
            seq: None,
            retry_after_ms,
        }
    }

    #[test]
    fn messages_are_numbered_from_one_and_settled_by_their_acks() {
        let mut queue = queue_of(2);
        assert_eq!(take_all(&mut queue), [(0, 1), (1, 2)]);
        let verdict = queue.acked(ack(1));
        assert_eq!(verdict.settled, [Settled::Acked { message: 0, ack: ack(1) }]);
        assert_eq!((queue.len(), queue.in_flight()), (1, 1));
    }

    #[test]
    fn what_was_unanswered_goes_out_again_with_its_numbers() {
        let mut queue = queue_of(3);
        take_all(&mut queue);
        queue.acked(ack(1));
        assert_eq!(queue.lost(), Verdict::default());
        assert_eq!(take_all(&mut queue), [(1, 2), (2, 3)]);
    }

    #[test]
    fn a_transient_refusal_holds_back_later_messages_until_all_are_answered() {
        let mut queue = queue_of(3);
        take_all(&mut queue);
        assert_eq!(queue.refused(&refusal(1, ErrorCode::RateLimited, None)).wait_ms, Some(70));
        queue.push(3, Kind::Message, None, Body::text("later").unwrap());
        assert!(queue.peek().is_none(), "the second and third are still in flight");
        queue.refused(&refusal(2, ErrorCode::OutOfOrder, Some(1)));
        queue.refused(&refusal(3, ErrorCode::OutOfOrder, Some(1)));
        assert_eq!(take_all(&mut queue), [(0, 1), (1, 2), (2, 3), (3, 4)]);
    }

    #[test]
    fn the_next_message_gets_a_definitely_refused_number() {
        let mut queue = queue_of(3);
        take_all(&mut queue);
        let verdict = queue.refused(&refusal(1, ErrorCode::Muted, None));
        assert_eq!(verdict.settled, [Settled::Refused { message: 0, code: ErrorCode::Muted }]);
        queue.refused(&refusal(2, ErrorCode::OutOfOrder, Some(1)));
        assert!(queue.peek().is_none(), "the third may not move while it is in flight");
        queue.refused(&refusal(3, ErrorCode::OutOfOrder, Some(1)));
        assert_eq!(take_all(&mut queue), [(1, 1), (2, 2)]);
    }

    #[test]
    fn a_refusal_after_a_resend_is_not_definite() {
        let mut queue = queue_of(1);
        take_all(&mut queue);
        queue.lost();
        for _ in 1..INDEFINITE_REFUSALS {
            take_all(&mut queue);
            let verdict = queue.refused(&refusal(1, ErrorCode::Muted, None));
            assert_eq!((verdict.settled.len(), verdict.wait_ms, verdict.retire), (0, Some(200), false));
        }
        take_all(&mut queue);
        assert!(queue.refused(&refusal(1, ErrorCode::Muted, None)).retire);
    }

    #[test]
    fn a_slow_server_gets_fewer_repeats_of_a_refused_message() {
        let mut queue = queue_of(1);
        take_all(&mut queue);
        queue.lost();
        let retires = [60_000, 60_700, 61_400].map(|ms| {
            take_all(&mut queue);
            queue.refused_at(&refusal(1, ErrorCode::Invalid, None), Duration::from_millis(ms)).retire
        });
        assert_eq!(retires, [false, false, true]);
    }

    #[test]
    fn new_messages_wait_behind_a_refused_repeat_and_move_to_the_next_writer() {
        let mut queue = queue_of(3);
        queue.take();
        queue.lost();
        take_all(&mut queue);
        queue.refused(&refusal(1, ErrorCode::Invalid, None));
        for n in [2, 3] {
            queue.refused(&refusal(n, ErrorCode::OutOfOrder, Some(1)));
        }
        for _ in 1..INDEFINITE_REFUSALS {
            assert_eq!(take_all(&mut queue), [(0, 1)]);
            queue.refused(&refusal(1, ErrorCode::Invalid, None));
        }
        assert_eq!(queue.retire(WriterId::from_u128(9)), [Settled::Unknown { message: 0 }]);
        assert_eq!(take_all(&mut queue), [(1, 1), (2, 2)]);
    }

    #[test]
    fn a_freed_number_before_an_uncertain_message_retires_the_writer() {
        let mut queue = queue_of(3);
        queue.take();
        queue.take();
        queue.refused(&refusal(1, ErrorCode::Muted, None));
        assert!(queue.lost().retire, "the second may not move and can't stay");
        let writer = WriterId::from_u128(9);
        assert_eq!(queue.retire(writer), [Settled::Unknown { message: 1 }]);
        assert_eq!((queue.writer(), take_all(&mut queue)), (writer, vec![(2, 1)]));
    }

    #[test]
    fn a_server_that_has_forgotten_an_ack_retires_the_writer() {
        let mut queue = queue_of(2);
        take_all(&mut queue);
        queue.acked(ack(1));
        assert!(queue.refused(&refusal(2, ErrorCode::OutOfOrder, Some(1))).retire);
    }

    #[test]
    fn an_own_entry_from_the_log_is_an_answer() {
        let mut queue = queue_of(3);
        take_all(&mut queue);
        queue.lost();
        assert_eq!(queue.seen(2, 8).settled, [Settled::Stored { message: 1, seq: Some(8) }]);
        // The first one's entry was not received: it is sent again, and answered as a repeat.
        assert_eq!(take_all(&mut queue), [(0, 1), (2, 3)]);
        assert_eq!((queue.acked(ack(1)).retire, queue.acked(ack(3)).retire, queue.len()), (false, false, 0));
    }

    #[test]
    fn a_number_that_was_answered_early_is_not_used_again() {
        let mut queue = queue_of(3);
        take_all(&mut queue);
        queue.acked(ack(2));
        queue.acked(ack(3));
        queue.push(3, Kind::Message, None, Body::text("later").unwrap());
        assert_eq!(take_all(&mut queue), [(3, 4)]);
    }

    #[test]
    fn new_messages_never_get_a_number_of_an_earlier_process() {
        let mut queue = SendQueue::restored(WRITER, 4);
        let content = Content { kind: Kind::Message, target: None, body: Body::text("old").unwrap() };
        queue.restore(0, StoredMessage { n: 5, seal: None, is_held: false, seen: None, content });
        queue.push(1, Kind::Message, None, Body::text("new").unwrap());
        assert_eq!(take_all(&mut queue), [(0, 5)]);
        assert_eq!(queue.seen(6, 106), Verdict::default(), "the file was outdated");
        assert!(queue.acked(ack(5)).retire);
        assert_eq!((queue.retire(WriterId::from_u128(9)), take_all(&mut queue)), (vec![], vec![(1, 1)]));
    }

    #[test]
    fn a_repeat_of_a_stored_message_is_settled() {
        let mut queue = queue_of(2);
        take_all(&mut queue);
        let stored = Refused { seq: Some(8), definite: false, ..refusal(1, ErrorCode::Stored, None) };
        assert_eq!(queue.refused(&stored).settled, [Settled::Stored { message: 0, seq: Some(8) }]);
        assert_eq!(queue.acked(ack(2)).settled.len(), 1);
    }
}
