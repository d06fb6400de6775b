//! Makes accepted entries durable, and then visible.

use protocol::{
    Kind, Seq,
    entry::{Durability, Mask},
    mentions::Mentions,
    threads::ThreadReply,
};
use store::{
    StoreError,
    rules::notifications::inbox::InboxUpdate,
    traits::{
        log::Row,
        members::{MemberRecord, MemberState, Mention, RoomRecord},
    },
};
use telemetry::TraceContext;

use super::{RoomState, io::RoomOutput, overview::LastMessage, send::refused};
use crate::{
    messages::{Delivery, NewEntry},
    room::{pending, pending::PendingEntry},
    room_counts::Deletions,
    session::Refusal,
    users::unread::EVERYBODY,
};

/// Appending and committing.
impl RoomState {
    /// Whom a row concerns. Only members count, so that nobody fills the inbox of a stranger. The author of a recent target is
    /// known here, which saves the store a read.
    fn inbox_update(&self, row: &Row) -> Option<InboxUpdate> {
        let mut update = InboxUpdate::of(row)?;
        if let Some(target) = update.unresolved_target.and_then(|seq| self.recent_entries.get(seq)) {
            update.users.push(target.from);
            update.unresolved_target = None;
        }
        update.users.retain(|user| self.member(*user).is_joined());
        Some(update)
    }

    /// Starts the next append. A group that is logged needs a permit: while the room waits for it, the group grows.
    pub(super) fn append_next_group(&mut self, has_permit: bool, out: &mut Vec<RoomOutput>) {
        while self.is_owner && self.in_flight.is_empty() {
            let Some(first) = self.queue.front() else { return };
            let durability = self.durability();
            let is_logged = durability == Durability::Durable || first.change.is_some();
            if is_logged && !has_permit {
                if !std::mem::replace(&mut self.is_permit_requested, true) {
                    out.push(RoomOutput::RequestAppendPermit);
                }
                return;
            }
            self.in_flight = pending::take_group(&mut self.queue, durability);
            if is_logged {
                let (mut rows, mut derived) = pending::rows_and_derived(&self.in_flight, self.epoch);
                rows.iter_mut().for_each(|row| row.keeps_mark = self.keeps_mark(row.seq));
                derived.inbox = rows.iter().filter_map(|row| self.inbox_update(row)).collect();
                let traced = self.in_flight.iter().filter(|waiting| waiting.entry.trace.is_sampled());
                let traces = traced.map(|waiting| waiting.entry.trace).collect();
                out.push(RoomOutput::Append { rows, derived: Box::new(derived), traces });
                return;
            }
            self.commit(out);
        }
    }

    pub(super) fn commit(&mut self, out: &mut Vec<RoomOutput>) {
        let group = std::mem::take(&mut self.in_flight);
        let Some(last) = group.last() else { return };
        (self.head, self.log_head) = (last.seq, last.log_seq);
        let mut delivery = Delivery {
            entries: Vec::with_capacity(group.len()),
            acks: Vec::new(),
            mentioned: Vec::new(),
            deletions: Deletions::default(),
            removed: last.change.as_ref().and_then(|change| change.removed),
            room_deleted: last.change.as_ref().is_some_and(|change| change.deleted),
            trace: group
                .iter()
                .map(|waiting| waiting.entry.trace)
                .find(TraceContext::is_sampled)
                .unwrap_or_default(),
            spans: Vec::new(),
            entry_traces: Vec::new(),
        };
        let mut after = Vec::new();
        for waiting in group {
            self.commit_one(waiting, &mut delivery, &mut after);
        }
        if delivery.room_deleted {
            let (user, state) = (EVERYBODY, MemberState::Left);
            after.push(RoomOutput::MembershipChanged { user, state, head: self.head });
        }
        out.push(RoomOutput::Deliver(delivery));
        out.append(&mut after);
        if self.record.as_ref().is_some_and(|record| record.deleted) && self.is_idle() {
            out.push(RoomOutput::Retire);
        }
    }

    fn commit_one(&mut self, waiting: PendingEntry, delivery: &mut Delivery, after: &mut Vec<RoomOutput>) {
        let (entry, ack) = (waiting.to_entry(), waiting.ack(self.id));
        if let (Kind::Deletion, Some(target)) = (&waiting.entry.kind, waiting.entry.target) {
            if self.durability() == Durability::Durable {
                self.note_deleted(target, &mut delivery.deletions);
                self.deleted_content.push(entry.seq);
            }
            self.recent_entries.mask(target);
        }
        self.count(&waiting, delivery);
        self.recent_entries.push(entry.clone());
        delivery.entries.push(entry);
        if waiting.entry.n > 0 {
            self.writers.commit(waiting.entry.writer, waiting.entry.n, waiting.seq, waiting.at);
            after.extend(self.commit_streamed(waiting.entry.writer, waiting.seq));
            // The server repeats no post to an ephemeral room, and webhooks would use up the room's writers.
            if self.durability() == Durability::Ephemeral {
                self.writers.forget_request(waiting.entry.writer);
            }
        }
        if waiting.entry.trace.is_sampled() {
            delivery.entry_traces.push((waiting.seq, waiting.entry.trace));
        }
        if waiting.span.is_some() {
            delivery.spans.push(waiting.span);
        }
        delivery.acks.extend(waiting.replies.into_iter().map(|reply| (reply, ack)));
        if let Some(change) = waiting.change {
            if let Some(member) = change.member {
                let is_assigned = member.is_joined() && member.joined_seq == MemberRecord::FROM_START;
                after.push(RoomOutput::MembershipChanged {
                    user: member.user,
                    state: member.state,
                    head: if is_assigned { member.joined_seq } else { waiting.seq },
                });
            }
            // Invited users get no entries. When their invitation is announced again, their clients request the room.
            let again =
                |&(user, head)| RoomOutput::MembershipChanged { user, state: MemberState::Invited, head };
            after.extend(change.invitations.iter().map(again));
            let record = RoomRecord { applied_seq: waiting.log_seq, ..change.room };
            after.extend(
                waiting
                    .commands
                    .into_iter()
                    .map(|to| RoomOutput::AnswerCommand { to, result: Ok(record.clone()) }),
            );
        } else if let Some(record) = &self.record {
            after.extend(
                waiting
                    .commands
                    .into_iter()
                    .map(|to| RoomOutput::AnswerCommand { to, result: Ok(record.clone()) }),
            );
        }
    }

    fn count(&mut self, waiting: &PendingEntry, delivery: &mut Delivery) {
        let NewEntry { user, writer, n, kind, target, body, .. } = &waiting.entry;
        if !ThreadReply::is_room_message(kind, *target, Some(body)) {
            return;
        }
        self.last_message = LastMessage::At { seq: waiting.seq, writer: *writer, n: *n };
        if *n == 0 {
            return; // imported
        }
        self.counts.messages += 1;
        self.counts.room_mentions +=
            u64::from(Mentions::of(kind, body).is_some_and(|mentions| mentions.room));
        let keeps_mark = self.keeps_mark(waiting.seq);
        delivery.mentioned.extend(Mention::in_message(waiting.seq, *user, kind, body, keeps_mark));
    }

    /// Notes what an entry has counted for, before its body is withheld.
    fn note_deleted(&self, target: Seq, deletions: &mut Deletions) {
        match self.recent_entries.get(target).map(|entry| (entry, &entry.body)) {
            Some((entry, Some(body))) => {
                if ThreadReply::is_room_message(&entry.kind, entry.target, Some(body)) && !entry.is_imported()
                {
                    let is_room_mention = Mentions::of(&entry.kind, body).is_some_and(|whom| whom.room);
                    deletions.messages.push((target, is_room_mention));
                }
            }
            Some((entry, None)) if entry.masked == Some(Mask::Deleted) => {}
            Some((_, None)) | None => deletions.is_incomplete = true,
        }
    }

    /// The store has definitely refused a group. Everything behind it was accepted on its terms, so all of it is
    /// refused, and the room ends.
    pub(super) fn refuse_all(&mut self, error: &StoreError, out: &mut Vec<RoomOutput>) {
        self.return_group();
        self.refuse_queued(&Refusal::unavailable(error), out);
        out.push(RoomOutput::Retire);
    }

    /// The group that was being appended is certainly not in the log: puts it back into the queue.
    pub(crate) fn return_group(&mut self) {
        self.in_flight.drain(..).rev().for_each(|waiting| self.queue.push_front(waiting));
    }

    /// Refuses everything that was accepted and never appended.
    pub(crate) fn refuse_queued(&mut self, refusal: &Refusal, out: &mut Vec<RoomOutput>) {
        for waiting in std::mem::take(&mut self.queue) {
            let (writer, n, mut span) = (waiting.entry.writer, waiting.entry.n, waiting.span);
            for to in waiting.replies {
                let (refusal, span) = (refusal.clone(), std::mem::take(&mut span));
                out.push(RoomOutput::Refuse { to, writer, n, refusal, span, permit: None });
            }
            out.extend(
                waiting
                    .commands
                    .into_iter()
                    .map(|to| RoomOutput::AnswerCommand { to, result: Err(refusal.clone()) }),
            );
        }
        for send in std::mem::take(&mut self.parked).into_values().flat_map(|parked| parked.sends) {
            out.push(refused(send, refusal.clone()));
        }
    }
}
