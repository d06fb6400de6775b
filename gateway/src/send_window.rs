//! The sends of a session that no room has answered. They are sent again, in order, when the room's actor ends or no
//! answer comes; the room recognises repeats.

use std::time::Duration;

use actors::{rooms::NewEntry, session::Refusal};
use protocol::{ErrorCode, RoomId, WriterId, limits};
use telemetry::Span;

use crate::limits::RetrySchedule;

/// One unanswered send.
#[derive(Debug)]
pub(crate) struct UnansweredSend {
    pub(crate) room: RoomId,
    pub(crate) entry: NewEntry,
    /// The number of the latest try; refusals of earlier ones are dropped.
    pub(crate) attempt: u32,
    /// When it came from the client, by the gateway's uptime.
    pub(crate) received_at: Duration,
    /// When the latest try was.
    pub(crate) sent_at: Duration,
    /// Its room has not answered for too long: until it answers this send, it gets no other.
    pub(crate) is_probe: bool,
    /// The writer's highest earlier counter that the room has acknowledged while this send waited.
    acked_before: Option<u64>,
    /// Ends with the answer, if the send is traced.
    pub(crate) span: Span,
}

impl UnansweredSend {
    /// A send before its first try.
    pub(crate) fn new(room: RoomId, entry: NewEntry, now: Duration) -> Self {
        Self {
            room,
            entry,
            attempt: 1,
            received_at: now,
            sent_at: now,
            is_probe: false,
            acked_before: None,
            span: Span::NONE,
        }
    }

    /// A copy for one more try; the original stays in the window, with the span.
    fn next_try(&self) -> Self {
        let Self { room, attempt, received_at, sent_at, is_probe, acked_before, .. } = *self;
        let entry = self.entry.clone();
        Self { room, entry, attempt, received_at, sent_at, is_probe, acked_before, span: Span::NONE }
    }

    fn is(&self, room: RoomId, writer: WriterId, n: u64) -> bool {
        self.room == room && self.entry.writer == writer && self.entry.n == n
    }

    fn bytes(&self) -> usize {
        self.entry.body.as_json().len()
    }
}

/// How often a send may reach the room before an earlier one until the client is told: more often than a room moves
/// between nodes while a send is on its way.
const OVERTAKEN: u32 = 8;

/// Whether a send may go to its room.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum EnterResult {
    /// Yes.
    New,
    /// No: the same send waits already, and is answered once.
    Waiting,
    /// No: a send with the same counter and other content waits.
    Conflict,
    /// No: too many sends or bytes wait.
    Full,
    /// No: the room has not answered an earlier send for too long.
    Unresponsive,
}

/// What the session does with a room's refusal.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum RefusalResult {
    /// Tells the client.
    Final(Refusal),
    /// Nothing: it is of an earlier try, or the send is answered already.
    Stale,
    /// Sends all of the room again, in order: this one reached the room before an earlier one.
    OutOfOrder,
}

/// At most [`limits::WINDOW_SENDS`] sends and [`limits::WINDOW_BYTES`] of bodies, in the order of arrival; beyond
/// them a send is refused with `too_many`.
#[derive(Debug, Default)]
pub(crate) struct SendWindow {
    sends: Vec<UnansweredSend>,
    bytes: usize,
    /// Of the sends that rooms have refused for now.
    pub(crate) retries: RetrySchedule,
}

impl SendWindow {
    /// How many sends wait, and when the oldest came from the client.
    pub(crate) fn waiting(&self) -> (usize, Option<Duration>) {
        (self.sends.len(), self.sends.iter().map(|send| send.received_at).min())
    }

    /// Adds a send before its first try.
    pub(crate) fn enter(&mut self, room: RoomId, draft: &NewEntry, now: Duration) -> EnterResult {
        if let Some(waiting) = self.sends.iter().find(|send| send.is(room, draft.writer, draft.n)) {
            let same = waiting.entry.kind == draft.kind
                && waiting.entry.target == draft.target
                && waiting.entry.body == draft.body;
            return if same { EnterResult::Waiting } else { EnterResult::Conflict };
        }
        if self.sends.iter().any(|send| send.room == room && send.is_probe) {
            return EnterResult::Unresponsive;
        }
        let send = UnansweredSend::new(room, draft.clone(), now);
        let bytes = self.bytes + send.bytes();
        if self.sends.len() >= limits::WINDOW_SENDS || bytes > limits::WINDOW_BYTES {
            return EnterResult::Full;
        }
        self.bytes = bytes;
        self.sends.push(send);
        EnterResult::New
    }

    /// Keeps the span of a traced send until it is answered.
    pub(crate) fn keep_span(&mut self, room: RoomId, writer: WriterId, n: u64, span: Span) {
        if let Some(send) = self.sends.iter_mut().find(|send| send.is(room, writer, n)) {
            send.span = span;
        }
    }

    /// The room has acknowledged it. `None` if it did not wait.
    pub(crate) fn settle(&mut self, room: RoomId, writer: WriterId, n: u64) -> Option<UnansweredSend> {
        let settled = self.take(room, writer, n)?;
        let is_later =
            |send: &&mut UnansweredSend| send.room == room && send.entry.writer == writer && send.entry.n > n;
        self.sends
            .iter_mut()
            .filter(is_later)
            .for_each(|send| send.acked_before = send.acked_before.max(Some(n)));
        Some(settled)
    }

    /// Removes a send that the room has not acknowledged.
    pub(crate) fn take(&mut self, room: RoomId, writer: WriterId, n: u64) -> Option<UnansweredSend> {
        let place = self.sends.iter().position(|send| send.is(room, writer, n))?;
        let send = self.sends.remove(place);
        self.bytes -= send.bytes();
        Some(send)
    }

    /// The room has refused it. If the client is told, the send is removed and returned.
    pub(crate) fn refuse(
        &mut self,
        room: RoomId,
        writer: WriterId,
        n: u64,
        attempt: u32,
        refusal: Refusal,
    ) -> (RefusalResult, Option<UnansweredSend>) {
        let latest = self.sends.iter().find(|send| send.is(room, writer, n) && send.attempt == attempt);
        let Some(latest) = latest else { return (RefusalResult::Stale, None) };
        // A race: the room has moved to another node, and the earlier send went to the old one. It may have been
        // acknowledged before this refusal is handled.
        let overtook = |next| {
            let waits = next < n && self.sends.iter().any(|send| send.is(room, writer, next));
            waits || latest.acked_before >= Some(next)
        };
        if refusal.code == ErrorCode::OutOfOrder
            && attempt < OVERTAKEN
            && refusal.expected.is_some_and(overtook)
        {
            return (RefusalResult::OutOfOrder, None);
        }
        // An earlier try may be stored already, or will be.
        let definite = refusal.definite && attempt == 1;
        (RefusalResult::Final(Refusal { definite, ..refusal }), self.take(room, writer, n))
    }

    /// The next tries of all unanswered sends of the room, in the order of their counters.
    pub(crate) fn retry(&mut self, room: RoomId, now: Duration) -> Vec<UnansweredSend> {
        let mut again: Vec<UnansweredSend> = self
            .sends
            .iter_mut()
            .filter(|send| send.room == room)
            .map(|send| {
                send.attempt += 1;
                send.sent_at = now;
                send.next_try()
            })
            .collect();
        again.sort_by_key(|send| (send.entry.writer, send.entry.n));
        again
    }

    /// If the room has not answered since `before`, keeps its oldest send as a probe, and removes and returns the
    /// others: a room that can't be reached must not fill the window that all rooms share.
    pub(crate) fn keep_probe(&mut self, room: RoomId, before: Duration) -> Vec<UnansweredSend> {
        let first = self.sends.iter_mut().find(|send| send.room == room);
        let Some(first) = first.filter(|send| send.received_at <= before) else { return Vec::new() };
        first.is_probe = true;
        let others: Vec<_> = self.sends.extract_if(.., |send| send.room == room && !send.is_probe).collect();
        self.bytes -= others.iter().map(UnansweredSend::bytes).sum::<usize>();
        others
    }

    /// Rooms that have not answered a send since `before`.
    pub(crate) fn overdue_rooms(&self, before: Duration) -> Vec<RoomId> {
        let mut rooms: Vec<RoomId> =
            self.sends.iter().filter(|send| send.sent_at <= before).map(|send| send.room).collect();
        rooms.sort_unstable();
        rooms.dedup();
        rooms
    }

    /// When the send was last tried that has waited longest since.
    pub(crate) fn oldest_try(&self) -> Option<Duration> {
        self.sends.iter().map(|send| send.sent_at).min()
    }

    /// Frees unused memory.
    pub(crate) fn shrink(&mut self) {
        if self.sends.is_empty() {
            self.sends = Vec::new();
        }
    }
}

/// The refusal of a send that does not fit into the window. Not definite: an earlier connection may have tried the same
/// counter.
pub(crate) fn full() -> Refusal {
    let message = format!(
        "at most {} sends with {} bytes in all may wait for an answer",
        limits::WINDOW_SENDS,
        limits::WINDOW_BYTES
    );
    Refusal { definite: false, ..Refusal::new(ErrorCode::TooMany, message) }
}

#[cfg(test)]
mod tests {
    use protocol::{Body, Kind, UserId};
    use telemetry::TraceContext;

    use super::*;

    const NOW: Duration = Duration::from_secs(1);

    fn room(number: u128) -> RoomId {
        RoomId::from_u128(number)
    }

    fn writer() -> WriterId {
        WriterId::from_u128(7)
    }

    fn draft(n: u64, text: &str) -> NewEntry {
        NewEntry {
            user: UserId::from_u128(1),
            writer: writer(),
            n,
            kind: Kind::Message,
            target: None,
            body: Body::text(text).unwrap(),
            trace: TraceContext::NONE,
            seen: Default::default(),
        }
    }

    fn refusal() -> Refusal {
        Refusal::new(ErrorCode::Muted, "muted")
    }

    #[test]
    fn a_send_that_overtook_an_unanswered_one_is_retried_after_it() {
        let mut window = SendWindow::default();
        window.enter(room(1), &draft(1, "a"), NOW);
        window.enter(room(1), &draft(2, "b"), NOW);
        let expects = |n| Refusal { expected: Some(n), ..Refusal::new(ErrorCode::OutOfOrder, "") };
        assert_eq!(window.refuse(room(1), writer(), 2, 1, expects(1)).0, RefusalResult::OutOfOrder);
        let again = window.retry(room(1), NOW);
        assert_eq!(
            again.iter().map(|send| (send.entry.n, send.attempt)).collect::<Vec<_>>(),
            [(1, 2), (2, 2)]
        );
        assert_eq!(window.refuse(room(1), writer(), 2, 1, expects(1)).0, RefusalResult::Stale);
        // The room lacks one that this session never had.
        assert!(matches!(window.refuse(room(1), writer(), 2, 2, expects(0)).0, RefusalResult::Final(_)));
    }

    #[test]
    fn a_send_that_overtook_one_acknowledged_meanwhile_is_retried() {
        let mut window = SendWindow::default();
        (1..=3).for_each(|n| _ = window.enter(room(1), &draft(n, "a"), NOW));
        let expects = |n| Refusal { expected: Some(n), ..Refusal::new(ErrorCode::OutOfOrder, "") };
        assert!(window.settle(room(1), writer(), 1).is_some());
        assert_eq!(window.refuse(room(1), writer(), 2, 1, expects(1)).0, RefusalResult::OutOfOrder);
        // What was refused for itself is not in the room: the client is to count anew.
        assert!(matches!(window.refuse(room(1), writer(), 2, 1, refusal()).0, RefusalResult::Final(_)));
        assert!(matches!(window.refuse(room(1), writer(), 3, 1, expects(2)).0, RefusalResult::Final(_)));
    }

    #[test]
    fn a_removed_send_was_not_overtaken() {
        let mut window = SendWindow::default();
        (1..=2).for_each(|n| _ = window.enter(room(1), &draft(n, "a"), NOW));
        assert!(window.take(room(1), writer(), 1).is_some());
        let expects = Refusal { expected: Some(1), ..Refusal::new(ErrorCode::OutOfOrder, "") };
        assert!(matches!(window.refuse(room(1), writer(), 2, 1, expects).0, RefusalResult::Final(_)));
    }

    #[test]
    fn a_send_is_settled_once() {
        let mut window = SendWindow::default();
        assert_eq!(window.enter(room(1), &draft(1, "a"), NOW), EnterResult::New);
        assert!(window.settle(room(2), writer(), 1).is_none());
        assert!(window.settle(room(1), writer(), 1).is_some());
        assert!(window.settle(room(1), writer(), 1).is_none());
    }

    #[test]
    fn a_repeated_send_waits_once_and_other_content_conflicts() {
        let mut window = SendWindow::default();
        assert_eq!(window.enter(room(1), &draft(1, "a"), NOW), EnterResult::New);
        assert_eq!(window.enter(room(1), &draft(1, "a"), NOW), EnterResult::Waiting);
        assert_eq!(window.enter(room(1), &draft(1, "b"), NOW), EnterResult::Conflict);
    }

    #[test]
    fn the_window_is_bounded_in_sends_and_in_bytes() {
        let mut window = SendWindow::default();
        for n in 1..=limits::WINDOW_SENDS as u64 {
            assert_eq!(window.enter(room(1), &draft(n, "a"), NOW), EnterResult::New);
        }
        assert_eq!(window.enter(room(1), &draft(33, "a"), NOW), EnterResult::Full);
        assert!(window.settle(room(1), writer(), 5).is_some());
        assert_eq!(window.enter(room(1), &draft(33, "a"), NOW), EnterResult::New);

        let mut window = SendWindow::default();
        let large = "x".repeat(limits::BODY_BYTES - 100);
        let taken =
            (1..=32).take_while(|n| window.enter(room(1), &draft(*n, &large), NOW) == EnterResult::New);
        assert_eq!(taken.count(), limits::WINDOW_BYTES / (limits::BODY_BYTES - 100 + 11));
    }

    #[test]
    fn retries_are_in_the_order_of_their_counters_and_leave_out_other_rooms() {
        let mut window = SendWindow::default();
        for (place, n) in [(1, 3), (2, 1), (1, 1), (1, 2)] {
            window.enter(room(place), &draft(n, "a"), NOW);
        }
        let again: Vec<_> =
            window.retry(room(1), 2 * NOW).iter().map(|send| (send.entry.n, send.attempt)).collect();
        assert_eq!(again, [(1, 2), (2, 2), (3, 2)]);
        assert_eq!(window.oldest_try(), Some(NOW), "the other room's");
        assert_eq!(window.overdue_rooms(NOW), [room(2)]);
    }

    #[test]
    fn a_room_that_does_not_answer_leaves_the_window_to_others() {
        let mut window = SendWindow::default();
        for n in 1..=limits::WINDOW_SENDS as u64 {
            window.enter(room(1), &draft(n, "a"), n as u32 * NOW);
        }
        assert_eq!(window.enter(room(2), &draft(1, "a"), NOW), EnterResult::Full);
        assert_eq!(window.keep_probe(room(1), NOW / 2).len(), 0, "it may still answer");
        let left: Vec<_> = window.keep_probe(room(1), NOW).iter().map(|send| send.entry.n).collect();
        assert_eq!(left, (2..=limits::WINDOW_SENDS as u64).collect::<Vec<_>>());
        assert_eq!(window.enter(room(2), &draft(1, "a"), NOW), EnterResult::New);
        assert_eq!(window.enter(room(1), &draft(2, "a"), NOW), EnterResult::Unresponsive);
        assert_eq!(window.enter(room(1), &draft(1, "a"), NOW), EnterResult::Waiting);
        assert!(window.settle(room(1), writer(), 1).is_some());
        assert_eq!(window.enter(room(1), &draft(2, "a"), NOW), EnterResult::New, "it answers");
    }

    #[test]
    fn a_refusal_of_an_earlier_try_is_stale_and_one_of_a_later_try_is_not_definite() {
        let mut window = SendWindow::default();
        window.enter(room(1), &draft(1, "a"), NOW);
        window.retry(room(1), NOW);
        assert_eq!(window.refuse(room(1), writer(), 1, 1, refusal()).0, RefusalResult::Stale);
        let told = window.refuse(room(1), writer(), 1, 2, refusal()).0;
        assert_eq!(told, RefusalResult::Final(Refusal { definite: false, ..refusal() }));
        assert_eq!(window.refuse(room(1), writer(), 1, 2, refusal()).0, RefusalResult::Stale);
    }

    #[test]
    fn the_first_refusal_of_a_first_try_stays_definite() {
        let mut window = SendWindow::default();
        window.enter(room(1), &draft(1, "a"), NOW);
        assert_eq!(window.refuse(room(1), writer(), 1, 1, refusal()).0, RefusalResult::Final(refusal()));
        assert_eq!(window.oldest_try(), None);
    }
}
