//! Removes what a user has written from the room: from the log, and from everything that room and audience hold in
//! memory. A group conversation also loses the names of erased users: see [`store::rules::people::group_names`].

use std::collections::VecDeque;

use protocol::{
    ErrorCode, Millis, Seq, UserId,
    entry::{Durability, RoomChange},
};
use store::rules::{
    people::group_names::GroupNames,
    removal::erasure::{self, EraseError},
};
use telemetry::TraceContext;

use super::{
    RoomState,
    io::{ErasedPart, RoomOutput},
};
use crate::{messages::Responder, recent, session::Refusal};

/// Erasures, one after the other. Limited by the room's mailbox permits.
#[derive(Debug, Default)]
pub(super) struct Erasures {
    run: Option<ErasureRun>,
    waiting: VecDeque<(UserId, Responder<erasure::Erased>)>,
}

#[derive(Debug)]
struct ErasureRun {
    user: UserId,
    reply: Responder<erasure::Erased>,
    /// The log was searched up to here; `None` before the first search.
    upto: Option<Seq>,
    /// Whether the store is working on it.
    is_running: bool,
    sum: erasure::Erased,
}

impl Erasures {
    pub(super) fn is_idle(&self) -> bool {
        self.run.is_none() && self.waiting.is_empty()
    }
}

impl RoomState {
    /// Queues an erasure and starts it if no other one runs.
    pub(super) fn erase(
        &mut self,
        user: UserId,
        reply: Responder<erasure::Erased>,
        out: &mut Vec<RoomOutput>,
    ) {
        // They may wait for a message hook until after the erasure.
        for send in self.parked.values_mut().flat_map(|parked| &mut parked.sends) {
            send.is_author_erased |= send.entry.user == user;
        }
        self.erasures.waiting.push_back((user, reply));
        self.continue_erasure(out);
    }

    /// The store has finished a part of the log.
    pub(super) fn erasure_part_done(
        &mut self,
        part: Result<ErasedPart, EraseError>,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        let Some(run) = &mut self.erasures.run else { return };
        run.is_running = false;
        match part {
            Ok(part) => {
                run.sum.erased += part.rows.erased;
                run.sum.already += part.rows.already;
                let upto = run.upto.unwrap_or(0);
                if let Some(names) = part.names {
                    self.take_names(*names, upto, now);
                }
                self.continue_erasure(out);
            }
            Err(error) => {
                let refusal = match error {
                    EraseError::Fenced => Refusal::new(ErrorCode::Unavailable, "another owner has the room"),
                    EraseError::Store(error) => Refusal::unavailable(&error),
                };
                self.end_run(Err(refusal), out);
            }
        }
    }

    /// Follows the log, whose names of the group were changed up to `upto`. The room's record is derived from the log, so it takes
    /// another entry to change its name.
    fn take_names(&mut self, names: GroupNames, upto: Seq, now: Millis) {
        for (seq, body) in names.entries {
            self.recent_entries.replace_body(seq, body);
        }
        let is_outdated = self.record.as_ref().is_some_and(|record| record.name != names.name);
        // After a newer change, the run is repeated.
        if is_outdated && !self.has_changed_group(upto) {
            let change = RoomChange { name: Some(names.name), ..RoomChange::default() };
            self.enqueue_room(names.erased, &change, now, TraceContext::NONE);
        }
    }

    /// Whether this is a group conversation that may have got a name above `upto`.
    fn has_changed_group(&self, upto: Seq) -> bool {
        self.room_changed_seq > upto && self.is_group
    }

    /// Takes the next step: starts the next erasure, searches newer entries, or ends. Entries that are not durable
    /// yet come first.
    pub(super) fn continue_erasure(&mut self, out: &mut Vec<RoomOutput>) {
        if self.erasures.run.is_none()
            && let Some((user, reply)) = self.erasures.waiting.pop_front()
        {
            let sum = erasure::Erased::default();
            self.erasures.run = Some(ErasureRun { user, reply, upto: None, is_running: false, sum });
        }
        let Some(run) = self.erasures.run.as_ref().filter(|run| !run.is_running) else { return };
        let (user, upto) = (run.user, run.upto);
        if self.has_pending_content(user) || self.has_changed_group(self.head) {
            return; // continues when they are durable
        }
        let more = match (self.durability(), upto) {
            (Durability::Ephemeral, _) => None,
            (Durability::Durable, None) => Some(0),
            (Durability::Durable, Some(upto)) => Some(upto)
                .filter(|upto| self.may_have_newer_content(user, *upto) || self.has_changed_group(*upto)),
        };
        self.erase_from_memory(user, out);
        match (more, &mut self.erasures.run) {
            (Some(after), Some(run)) => {
                run.upto = Some(self.head);
                run.is_running = true;
                out.push(RoomOutput::Erase { user, after, upto: self.head });
            }
            _ => self.end_run(Ok(()), out),
        }
    }

    fn end_run(&mut self, result: Result<(), Refusal>, out: &mut Vec<RoomOutput>) {
        if let Some(run) = self.erasures.run.take() {
            let answer = RoomOutput::AnswerErasure { to: run.reply, result: result.map(|()| run.sum) };
            match self.durability() {
                // The run has ended with a look at the epoch.
                Durability::Durable => out.push(answer),
                Durability::Ephemeral => self.answer(answer, out),
            }
        }
        if !self.erasures.waiting.is_empty() {
            self.continue_erasure(out);
        }
    }

    fn has_pending_content(&self, user: UserId) -> bool {
        self.in_flight
            .iter()
            .chain(&self.queue)
            .any(|waiting| waiting.entry.user == user && waiting.change.is_none())
    }

    /// Whether the user may have written something above `upto`. What is not in memory any more has to be searched.
    fn may_have_newer_content(&self, user: UserId, upto: Seq) -> bool {
        if self.head <= upto {
            return false;
        }
        let is_held = self.recent_entries.first().is_some_and(|first| first <= upto + 1);
        !is_held
            || self.recent_entries.iter().any(|entry| entry.seq > upto && recent::is_content_of(entry, user))
    }

    /// Empties the memory before the store is asked, and again for newer entries: nobody gets the content from here
    /// in between.
    fn erase_from_memory(&mut self, user: UserId, out: &mut Vec<RoomOutput>) {
        self.recent_entries.erase(user);
        self.writers.forget_content(user);
        self.erase_streamed(user, out);
        out.push(RoomOutput::EraseFromMemory { user });
    }
}
