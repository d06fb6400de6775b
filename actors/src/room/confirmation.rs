//! Makes sure that what the room answers from memory is true. Another server may have claimed the room while this one
//! was paused or cut off, and an owner that appends nothing does not notice.
//!
//! A read of the epoch that began after a request arrived proves that the room's memory was up to date since. One read
//! serves all that wait for it; what arrives during a read waits for the next one. Appends are proofs themselves, so
//! accepted sends don't wait, and neither does anything on a store that only one server uses.

use std::{collections::HashSet, sync::Arc, time::Duration};

use protocol::{ErrorCode, Seq};
use ractor::ActorRef;
use store::{StoreError, rules::owner};
use tokio::time::{Instant, timeout};

use super::{
    Phase, RoomActor, RoomActorState, RoomMessage,
    ownership::room_moves,
    state::{
        RoomState,
        io::{RoomOutput, Unconfirmed},
    },
};
use crate::{
    messages::ReplyTo,
    session::{Notice, Refusal},
};

/// How long a read may take, and after it the append that an answer depends on. Callers wait for 10 s, and the store's
/// own limits are shorter by default.
const DEADLINE: Duration = Duration::from_secs(8);

/// What waits to be confirmed. Limited by the room's mailbox permits, which everything here holds.
#[derive(Debug, Default)]
pub(super) struct Confirmations {
    /// Waits for the read that is under way; `None` if there is none.
    reading: Option<Vec<Waiting>>,
    /// Arrived after that read had begun.
    next: Vec<Waiting>,
    /// Confirmed, but the room has not seen yet that the log is durable far enough. Each with its deadline, in order.
    confirmed: Vec<(Waiting, Instant)>,
    /// [`RoomMessage::AppendOverdue`] will come.
    has_timer: bool,
}

#[derive(Debug)]
struct Waiting {
    what: Unconfirmed,
    /// The log has to be durable up to here.
    upto: Seq,
}

impl Confirmations {
    /// Begins a read, which serves everything that waits now. Returns `false` if another one is under way.
    fn begin_read(&mut self) -> bool {
        let may_begin = self.reading.is_none();
        if may_begin {
            self.reading = Some(std::mem::take(&mut self.next));
        }
        may_begin
    }

    /// The read has ended: what it served.
    fn end_read(&mut self) -> Vec<Waiting> {
        self.reading.take().unwrap_or_default()
    }

    /// Removes what depends on nothing above `log_head`.
    fn take_durable(&mut self, log_head: Seq) -> Vec<Unconfirmed> {
        let is_durable = |(waiting, _): &mut (Waiting, Instant)| waiting.upto <= log_head;
        self.confirmed.extract_if(.., is_durable).map(|(waiting, _)| waiting.what).collect()
    }

    /// Removes what should have become durable by now.
    fn take_overdue(&mut self, now: Instant) -> Vec<Unconfirmed> {
        let is_overdue = |(_, deadline): &mut (Waiting, Instant)| *deadline <= now;
        self.confirmed.extract_if(.., is_overdue).map(|(waiting, _)| waiting.what).collect()
    }

    fn take_all(&mut self) -> Vec<Unconfirmed> {
        let Self { reading, next, confirmed, .. } = std::mem::take(self);
        let confirmed = confirmed.into_iter().map(|(waiting, _)| waiting);
        reading.into_iter().flatten().chain(next).chain(confirmed).map(|waiting| waiting.what).collect()
    }
}

impl RoomActor {
    /// Goes on with a request, or gives an answer, once the room's memory is confirmed and the log is durable up to
    /// `upto`.
    pub(super) fn confirm(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        what: Unconfirmed,
        upto: Seq,
    ) {
        let waiting = Waiting { what, upto };
        if waiting.what.is_confirmed() || !self.context.environment.store.is_shared() {
            return self.await_append(myself, actor, waiting);
        }
        actor.confirmations.next.push(waiting);
        self.read_epoch(myself, actor);
    }

    /// Reads the room's epoch from the store, if that is not under way.
    pub(super) fn read_epoch(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let Phase::Serving { state, .. } = &actor.phase else {
            return self.reroute_unconfirmed(myself, actor);
        };
        if !actor.confirmations.begin_read() {
            return;
        }
        let (store, id, myself) = (Arc::clone(&self.context.environment.store), self.id, myself.clone());
        let (epoch, head) = (state.epoch(), state.log_head());
        tokio::spawn(async move {
            let read = timeout(DEADLINE, owner::confirm(&*store, id, epoch, head)).await;
            let newest =
                read.unwrap_or_else(|_| Err(StoreError::Unavailable("no answer in time".to_owned())));
            // If the actor has ended, what waited went to the next one.
            let _ = myself.cast(RoomMessage::EpochRead(newest));
        });
    }

    /// The store has answered. `newest` is the newest entry in the log, or `None` if another server has claimed the
    /// room.
    pub(super) fn epoch_read(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        newest: Result<Option<Seq>, StoreError>,
    ) {
        if !matches!(actor.phase, Phase::Serving { .. }) {
            return;
        }
        match newest {
            Ok(Some(newest)) => {
                for Waiting { what, upto } in actor.confirmations.end_read() {
                    // Others may have read entries already whose append this owner still waits for.
                    self.await_append(myself, actor, Waiting { what, upto: upto.max(newest) });
                }
            }
            Ok(None) => return self.replaced(myself, actor),
            Err(error) => {
                tracing::warn!(room.id = %self.id, %error, "can't confirm that the room is still here");
                let served = actor.confirmations.end_read().into_iter();
                // The others have waited, too: the next read would only let them wait longer.
                for waiting in served.chain(std::mem::take(&mut actor.confirmations.next)).collect::<Vec<_>>()
                {
                    self.refuse_unconfirmed(myself, actor, waiting.what);
                }
            }
        }
        if !actor.confirmations.next.is_empty() {
            self.read_epoch(myself, actor);
        }
    }

    /// Another node has claimed the room.
    fn replaced(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let Phase::Serving { state, ownership } = &mut actor.phase else { return };
        if ownership.is_some() {
            tracing::info!(room.id = %self.id, "another owner has the room");
            self.retire(myself, actor);
            self.context.remote.outdated_streams.add((self.id, 0));
            return self.announce_end(actor);
        }
        // The append under way may have been in time. Its outcome decides what its senders are told, and ends the room.
        state.set_owner(false);
        actor.is_replaced = true;
        for Waiting { what, .. } in actor.confirmations.end_read() {
            self.await_append(myself, actor, Waiting { what, upto: Seq::MAX });
        }
    }

    /// Goes on at once if the log is durable far enough, and otherwise after an append.
    fn await_append(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState, waiting: Waiting) {
        let Phase::Serving { state, .. } = &actor.phase else {
            actor.confirmations.next.push(waiting);
            return self.reroute_unconfirmed(myself, actor);
        };
        if waiting.upto <= state.log_head() {
            return self.go_on(myself, actor, waiting.what);
        }
        actor.confirmations.confirmed.push((waiting, Instant::now() + DEADLINE));
        if !std::mem::replace(&mut actor.confirmations.has_timer, true) {
            myself.send_after(DEADLINE, || RoomMessage::AppendOverdue);
        }
    }

    /// An append has ended: goes on with what has waited for it.
    pub(super) fn appended_upto(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let Phase::Serving { state, .. } = &actor.phase else { return };
        for what in actor.confirmations.take_durable(state.log_head()) {
            self.go_on(myself, actor, what);
        }
    }

    /// Refuses what has waited for an append for too long.
    pub(super) fn append_overdue(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let now = Instant::now();
        for what in actor.confirmations.take_overdue(now) {
            self.refuse_unconfirmed(myself, actor, what);
        }
        let next = actor.confirmations.confirmed.first().map(|(_, deadline)| *deadline - now);
        actor.confirmations.has_timer = next.is_some();
        if let Some(wait) = next {
            myself.send_after(wait, || RoomMessage::AppendOverdue);
        }
    }

    fn go_on(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState, what: Unconfirmed) {
        match what {
            Unconfirmed::Request(mut input) => {
                input.set_confirmed();
                self.take(myself, actor, *input);
            }
            Unconfirmed::Answer(answer) => self.perform(myself, actor, *answer),
        }
    }

    fn refuse_unconfirmed(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        what: Unconfirmed,
    ) {
        // Not definite: another owner may have stored an earlier attempt.
        let refusal = Refusal::new(ErrorCode::Unavailable, "the database does not answer").retry_after(1_000);
        let refusal = Refusal { definite: false, ..refusal };
        match what {
            Unconfirmed::Request(input) => self.refuse(*input, &refusal),
            Unconfirmed::Answer(answer) => self.perform(myself, actor, answer.refused(refusal)),
        }
    }

    /// The room was given up: passes everything that waits to the next owner.
    pub(super) fn reroute_unconfirmed(&self, myself: &ActorRef<RoomMessage>, actor: &mut RoomActorState) {
        let mut told = HashSet::new();
        for what in actor.confirmations.take_all() {
            match what {
                Unconfirmed::Request(input) => self.reroute(vec![*input]),
                Unconfirmed::Answer(answer) => match *answer {
                    // Once for each session, which then repeats all that is unanswered.
                    RoomOutput::Refuse { to: ReplyTo::Session { session, .. }, .. } => {
                        if told.insert(session.id) {
                            session.outbox.notify(Notice::RoomEnded { room: self.id });
                        }
                    }
                    answer => self.perform(myself, actor, answer.refused(room_moves())),
                },
            }
        }
    }

    /// Refuses requests whose entries were never appended, so that their callers ask the next owner. Sessions get no refusal:
    /// the notice that the room has ended makes them repeat their sends.
    pub(super) fn reroute_queued(
        &self,
        myself: &ActorRef<RoomMessage>,
        actor: &mut RoomActorState,
        state: &mut RoomState,
    ) {
        let mut answers = Vec::new();
        state.refuse_queued(&room_moves(), &mut answers);
        for answer in answers {
            if !matches!(answer, RoomOutput::Refuse { to: ReplyTo::Session { .. }, .. }) {
                self.perform(myself, actor, answer);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(upto: Seq) -> Waiting {
        let what = Unconfirmed::Answer(Box::new(RoomOutput::Retire));
        Waiting { what, upto }
    }

    #[test]
    fn a_read_serves_what_came_before_it_began() {
        let mut confirmations = Confirmations::default();
        confirmations.next.extend([answer(1), answer(2)]);
        assert!(confirmations.begin_read());
        confirmations.next.push(answer(3));
        assert!(!confirmations.begin_read(), "one read at a time");
        let upto = |served: Vec<Waiting>| served.iter().map(|waiting| waiting.upto).collect::<Vec<_>>();
        assert_eq!(upto(confirmations.end_read()), [1, 2]);
        assert!(confirmations.begin_read());
        assert_eq!(upto(confirmations.end_read()), [3]);
    }

    #[test]
    fn what_depends_on_an_append_waits_for_it_or_until_its_deadline() {
        let mut confirmations = Confirmations::default();
        let now = Instant::now();
        confirmations.confirmed.extend([
            (answer(7), now),
            (answer(5), now + DEADLINE),
            (answer(9), now + DEADLINE),
        ]);
        assert_eq!(confirmations.take_durable(6).len(), 1);
        assert_eq!(confirmations.take_overdue(now).len(), 1);
        assert_eq!(confirmations.take_all().len(), 1);
    }
}
