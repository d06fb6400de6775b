//! Sends: repeats are recognised first, then permissions and slow mode are checked, then the entry is queued.

use protocol::{
    Body, ErrorCode, Kind, Millis, Seq, UserId, WriterId,
    entry::{Durability, Role},
    files::{MAX_FILES, has_too_many_files},
    imported::without_mark,
    limits,
    mentions::{self, Mentions},
    moderation::{self, Permitted},
    server::Ack,
    threads::ThreadReply,
};
use store::{
    StoreError,
    traits::{
        log::WriterMark,
        members::{MemberRecord, RoomRecord},
    },
};

use super::{
    ParkedSends, RoomState, backends, encryption,
    io::{RoomOutput, TargetEntry},
    no_such_room,
};
use crate::{
    messages::{HookState, NewEntry, ReplyTo, SendRequest},
    room::{dedup::SendStatus, pending::PendingEntry, permissions},
    session::Refusal,
};

/// Sends of one writer that may wait for an answer of the store: twice a session's window.
const MAX_PARKED: usize = limits::WINDOW_SENDS * 2;

/// Sending.
impl RoomState {
    pub(super) fn send(&mut self, mut send: SendRequest, now: Millis, out: &mut Vec<RoomOutput>) {
        if send.entry.kind == Kind::Deletion {
            // A body that a client sends with a deletion would outlive what is deleted.
            send.entry.body = Body::empty();
        } else if let Some(body) = without_mark(&send.entry.body) {
            // Not refused, because a client may copy all fields of a message that it edits or forwards.
            send.entry.body = body;
        }
        if let Some(parked) = self.parked.get_mut(&send.entry.writer) {
            if parked.sends.len() < MAX_PARKED {
                parked.sends.push_back(send);
            } else {
                let refusal = Refusal::new(ErrorCode::Overloaded, "too many sends are waiting");
                out.push(refused(send, refusal.retry_after(1_000)));
            }
            return;
        }
        let status = match self.writers.status(&send.entry) {
            // A backend's id for a message stands for the first one, whatever a repeat contains.
            SendStatus::Conflict | SendStatus::OtherUser if send.is_from_backend => {
                self.writers.earlier(send.entry.writer, send.entry.n)
            }
            status => status,
        };
        match status {
            SendStatus::Next => self.accept(send, now, out),
            // Before any answer that tells that the room exists.
            _ if send.reported_at.is_none() && self.visible_record(send.entry.user).is_err() => {
                self.refuse(send, no_such_room(), out)
            }
            SendStatus::NotLoaded if self.durability() == Durability::Ephemeral => {
                if self.writers.is_full() {
                    let refusal = Refusal::new(ErrorCode::Overloaded, "too many writers in this room");
                    return self.refuse(send, refusal.retry_after(60_000), out);
                }
                // It can't be a repeat, since nothing else remembers writers of an ephemeral room. The check comes
                // first, so that refused users take no memory.
                if let Err(refusal) = self.check(&send, now) {
                    return self.refuse(send, refusal, out);
                }
                self.writers.load(send.entry.writer, None);
                let writer = send.entry.writer;
                self.send(send, now, out);
                self.writers.forget_unused(writer);
            }
            SendStatus::NotLoaded => {
                out.push(RoomOutput::LoadWriter(send.entry.writer));
                self.park(send);
            }
            SendStatus::Pending => {
                let same = |waiting: &&mut PendingEntry| {
                    (waiting.entry.writer, waiting.entry.n) == (send.entry.writer, send.entry.n)
                };
                if let Some(waiting) = self.in_flight.iter_mut().chain(&mut self.queue).find(same) {
                    waiting.add_reply(send.reply);
                }
            }
            SendStatus::Committed { seq, at } => {
                let ack = Ack { room: self.id, writer: send.entry.writer, n: send.entry.n, seq, at };
                out.push(RoomOutput::Ack { to: send.reply, ack });
            }
            SendStatus::Stored(seq) => {
                let mut refusal = Refusal::new(ErrorCode::Stored, "stored earlier, and too old to compare");
                refusal.seq = seq;
                refusal.definite = false;
                self.refuse(send, refusal, out);
            }
            SendStatus::Conflict => {
                let mut refusal =
                    Refusal::new(ErrorCode::Conflict, "this counter was used for another entry");
                refusal.definite = false;
                self.refuse(send, refusal, out);
            }
            SendStatus::OutOfOrder { expected } => {
                // A repeat may have been accepted by an earlier incarnation of an ephemeral room: nobody knows.
                let lost = self.durability() == Durability::Ephemeral && send.reply.is_repeat();
                let code = if lost { ErrorCode::Unknown } else { ErrorCode::OutOfOrder };
                let mut refusal = Refusal::new(code, "a counter is missing before this one");
                refusal.expected = Some(expected);
                refusal.definite = !lost;
                self.refuse(send, refusal, out);
            }
            SendStatus::OtherUser => {
                let refusal = Refusal::new(ErrorCode::Forbidden, "this writer belongs to another user");
                self.refuse(send, refusal, out);
            }
        }
    }

    /// Accepts the writer's next send if permissions and slow mode allow it. A refusal does not use up the counter.
    fn accept(&mut self, mut send: SendRequest, now: Millis, out: &mut Vec<RoomOutput>) {
        if self.durability() == Durability::Ephemeral && send.reply.is_repeat() {
            let mut refusal =
                Refusal::new(ErrorCode::Unknown, "it may have been delivered before the room restarted");
            refusal.definite = false;
            return self.refuse(send, refusal, out);
        }
        if send.is_author_erased {
            return self.refuse(send, Refusal::new(ErrorCode::Forbidden, "the account was erased"), out);
        }
        if !send.is_block_checked
            && let Some(question) = self.block_question(&send.entry)
        {
            out.push(question);
            self.park(send);
            return;
        }
        let checked = self.check(&send, now);
        if checked.is_ok()
            && let Some(question) = self.read_mark_question(&mut send)
        {
            out.push(question);
            self.park(send);
            return;
        }
        match checked {
            Err(refusal) => {
                self.refuse(send, refusal, out);
            }
            Ok(_) if matches!(send.hook, HookState::Due) => {
                out.push(RoomOutput::CallHook(send.entry.clone()));
                self.park(send);
            }
            Ok(SendCheck::Allowed) => {
                match &send.hook {
                    HookState::Replaced(original) => {
                        self.writers.accept(&NewEntry { body: Body::clone(original), ..send.entry.clone() })
                    }
                    HookState::Passed | HookState::Due => self.writers.accept(&send.entry),
                }
                if self.is_direct() && send.reported_at.is_none() {
                    self.before_direct_entry(&send.entry, now);
                }
                self.count_for_slow_mode(&send.entry);
                self.decide_read_mark(&send);
                self.enqueue(send, now);
            }
            Ok(SendCheck::NeedsTarget(target)) => {
                let (writer, is_deleted) = (send.entry.writer, self.is_deletion_pending(target));
                out.push(RoomOutput::LoadTarget { writer, target });
                let head = self.head;
                let parked = self.park(send);
                (parked.asked, parked.asked_at) = (Some((target, is_deleted)), head);
            }
        }
    }

    /// Refuses a send for a reason that the room knows from memory.
    pub(super) fn refuse(&self, send: SendRequest, refusal: Refusal, out: &mut Vec<RoomOutput>) {
        self.answer(refused(send, refusal), out);
    }

    pub(super) fn check(&self, send: &SendRequest, now: Millis) -> Result<SendCheck, Refusal> {
        let entry = &send.entry;
        if let Some(reported_at) = send.reported_at {
            return self.check_reported(entry, reported_at);
        }
        let record = self.visible_record(entry.user)?;
        let member = self.limited_member(entry.user);
        permissions::may_send(&member, now)?;
        permissions::not_archived(record)?;
        // Only the REST API creates these, with bodies of its own. A client could hide text in them from an erasure.
        let moderates = matches!(send.reply, ReplyTo::Request(_))
            && moderation::is_for_administrators(&entry.kind)
            && (member.administers()
                || (entry.kind.as_str() == moderation::PINS && member.is_among(record.permissions.pin)));
        if !entry.kind.is_sendable() && !moderates {
            return Err(Refusal::new(ErrorCode::Unsupported, "clients can't send entries of this kind"));
        }
        if entry.kind.needs_target() != entry.target.is_some() {
            return Err(Refusal::new(
                ErrorCode::Invalid,
                "replies, edits, deletions and reactions need a target; other entries have none",
            ));
        }
        encryption::check_body(entry, record)?;
        self.check_trusted(send)?;
        self.check_command_claim(entry, now)?;
        // A streamed message was checked with each addition.
        if !self.is_unfinished(entry.writer) {
            self.check_posting(record, entry)?;
        }
        self.check_mentions(record, entry, &member)?;
        if ThreadReply::is_malformed(&entry.kind, &entry.body) {
            return Err(Refusal::new(
                ErrorCode::Invalid,
                "`thread` and `also_in_room` must be true or false",
            ));
        }
        if has_too_many_files(&entry.kind, &entry.body) {
            return Err(Refusal::new(ErrorCode::Invalid, format!("a message has at most {MAX_FILES} files")));
        }
        self.check_slow_mode(record, entry)?;
        let Some(target) = entry.target else { return Ok(SendCheck::Allowed) };
        // A command can be used in a thread that is older than its bot.
        let joined_seq = if self.is_room_bot(entry.user) { 0 } else { member.joined_seq };
        let first = self.first_readable(record, &MemberRecord { joined_seq, ..member });
        if target < first || target > self.head {
            return Err(Refusal::new(ErrorCode::NotFound, "the target does not exist"));
        }
        let is_in_thread = ThreadReply::of(&entry.kind, entry.target, &entry.body).is_some();
        if !is_in_thread && !matches!(entry.kind, Kind::Deletion | Kind::Edit | Kind::Reaction) {
            return Ok(SendCheck::Allowed);
        }
        match self.target(entry.writer, target) {
            Some(Some(found)) if is_in_thread => match found.is_message && !found.is_in_thread {
                true => Ok(SendCheck::Allowed),
                false => Err(Refusal::new(
                    ErrorCode::Invalid,
                    "the target of a reply in a thread must be the message that began the thread",
                )),
            },
            Some(Some(found)) => {
                self.check_target(&entry.kind, target, found, &member)?;
                self.check_trusted_target(send, found)?;
                self.check_indirect_reaction(entry, found).map(|()| SendCheck::Allowed)
            }
            Some(None) => Err(Refusal::new(ErrorCode::NotFound, "the target does not exist")),
            None => Ok(SendCheck::NeedsTarget(target)),
        }
    }

    /// In an announcement room, members still react, and reply in threads.
    pub(super) fn check_posting(&self, record: &RoomRecord, entry: &NewEntry) -> Result<(), Refusal> {
        if record.permissions.post == Permitted::Admins
            && ThreadReply::is_room_message(&entry.kind, entry.target, Some(&entry.body))
            && self.limited_author(entry).is_some()
        {
            return Err(Refusal::new(
                ErrorCode::Forbidden,
                "only administrators may post here: reply in a thread",
            ));
        }
        Ok(())
    }

    fn check_mentions(
        &self,
        record: &RoomRecord,
        entry: &NewEntry,
        member: &MemberRecord,
    ) -> Result<(), Refusal> {
        let Some(mentioned) = Mentions::of(&entry.kind, &entry.body) else {
            return match Mentions::are_malformed(&entry.kind, &entry.body) {
                true => Err(Refusal::new(
                    ErrorCode::Invalid,
                    "`mentions` must be an object with the ids of `users`, or with `room`",
                )),
                false => Ok(()),
            };
        };
        if mentioned.users.len() > mentions::MAX_USERS {
            return Err(Refusal::new(
                ErrorCode::Invalid,
                format!("a message mentions at most {} users", mentions::MAX_USERS),
            ));
        }
        let is_reserved = || match record.permissions.mention_all {
            Permitted::Default => self.members.people() > mentions::FREE_ROOM_MEMBERS as usize,
            Permitted::Members => false,
            Permitted::Admins => true,
        };
        if mentioned.room && member.role < Role::Admin && is_reserved() {
            return Err(Refusal::new(ErrorCode::Forbidden, "only administrators may mention everybody here"));
        }
        Ok(())
    }

    /// Whether `member` may delete, edit or react to an entry.
    fn check_target(
        &self,
        kind: &Kind,
        target: Seq,
        found: TargetEntry,
        member: &MemberRecord,
    ) -> Result<(), Refusal> {
        let invalid = |message| Err(Refusal::new(ErrorCode::Invalid, message));
        let is_deleted = || found.is_masked || self.is_deletion_pending(target);
        match kind {
            Kind::Deletion if !found.is_user_content => invalid("only what users have sent can be deleted"),
            Kind::Deletion => permissions::may_delete(member, found.author, self.is_moderated()),
            Kind::Edit if !found.is_message => invalid("only messages and replies can be edited"),
            _ if is_deleted() => invalid("nothing can be added to a deleted entry"),
            Kind::Edit => permissions::may_edit(member, found.author),
            _ => Ok(()),
        }
    }

    /// A reaction to an edit or a reaction is deleted with their message. While a deletion is newer than what is known of the
    /// target, it has to be sent again.
    fn check_indirect_reaction(&self, entry: &NewEntry, found: TargetEntry) -> Result<(), Refusal> {
        let known_upto = self.parked.get(&entry.writer).map_or(self.head, |parked| parked.asked_at);
        if entry.kind == Kind::Reaction && found.is_amendment() && self.last_deletion_seq > known_upto {
            return Err(Refusal::new(ErrorCode::Overloaded, "a deletion is being stored").retry_after(100));
        }
        Ok(())
    }

    /// Whether a deletion of this entry was accepted, durable or not.
    pub(super) fn is_deletion_pending(&self, target: Seq) -> bool {
        let mut waiting = self.in_flight.iter().chain(&self.queue);
        waiting.any(|waiting| waiting.entry.kind == Kind::Deletion && waiting.entry.target == Some(target))
            || self
                .recent_entries
                .iter()
                .any(|entry| entry.kind == Kind::Deletion && entry.target == Some(target))
    }

    /// A streamed message has counted when it was started.
    fn slowed_author(&self, entry: &NewEntry) -> Option<UserId> {
        self.limited_author(entry).filter(|_| !self.is_unfinished(entry.writer))
    }

    pub(super) fn count_for_slow_mode(&mut self, entry: &NewEntry) {
        if self.record.as_ref().is_some_and(|record| record.slow_mode_s > 0)
            && let Some(user) = self.slowed_author(entry)
        {
            self.last_sent.insert(user, self.uptime);
        }
    }

    fn check_slow_mode(&self, record: &RoomRecord, entry: &NewEntry) -> Result<(), Refusal> {
        let pause = Millis::from(record.slow_mode_s) * 1_000;
        if pause == 0 {
            return Ok(());
        }
        let Some(last) = self.slowed_author(entry).and_then(|user| self.last_sent.get(&user)) else {
            return Ok(());
        };
        let passed = self.uptime.saturating_sub(*last).as_millis() as Millis;
        if passed < pause {
            return Err(Refusal::new(ErrorCode::RateLimited, "slow mode").retry_after(pause - passed));
        }
        Ok(())
    }

    /// What is known of an entry. `None`: ask the store. `Some(None)`: there is no such entry.
    pub(super) fn target(&self, writer: WriterId, seq: Seq) -> Option<Option<TargetEntry>> {
        let held = self.recent_entries.get(seq);
        let held = held.map(|entry| {
            TargetEntry::new(entry.from, &entry.kind, entry.body.as_ref(), entry.masked.is_some())
        });
        // A reaction may be deleted with a message to which only older entries link it.
        let is_decided = held.is_some_and(|held| held.is_masked || !held.is_amendment());
        if is_decided || self.durability() == Durability::Ephemeral {
            return Some(held);
        }
        let asked = self.parked.get(&writer)?.target.as_ref()?;
        (asked.0 == seq).then_some(asked.1)
    }

    /// To be called before the deletion is queued.
    pub(super) fn note_accepted_deletion(&mut self, deleted: Option<Seq>) {
        let asked = self.parked.values_mut().filter_map(|parked| parked.asked.as_mut());
        asked.for_each(|(target, is_deleted)| *is_deleted |= Some(*target) == deleted);
        self.last_deletion_seq = self.last_seq + 1;
    }

    pub(super) fn enqueue(&mut self, send: SendRequest, now: Millis) {
        if send.entry.kind == Kind::Deletion {
            self.note_accepted_deletion(send.entry.target);
        }
        self.last_seq += 1;
        if self.durability() == Durability::Durable {
            self.last_log_seq += 1;
        }
        self.queue.push_back(PendingEntry {
            seq: self.last_seq,
            log_seq: self.last_log_seq,
            at: now,
            entry: send.entry,
            change: None,
            replies: vec![send.reply],
            commands: Vec::new(),
            span: send.span,
            permit: send.permit,
        });
    }

    fn park(&mut self, send: SendRequest) -> &mut ParkedSends {
        let parked = self.parked.entry(send.entry.writer).or_default();
        parked.sends.push_front(send);
        parked
    }

    pub(super) fn writer_loaded(
        &mut self,
        writer: WriterId,
        mark: Result<Option<WriterMark>, StoreError>,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        match mark {
            Ok(mark) => {
                self.writers.load(writer, mark);
                self.unpark(writer, now, out);
            }
            Err(error) => self.refuse_parked(writer, &error, out),
        }
    }

    pub(super) fn target_loaded(
        &mut self,
        writer: WriterId,
        target: Seq,
        found: Result<Option<TargetEntry>, StoreError>,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        match found {
            Ok(found) => {
                if let Some(parked) = self.parked.get_mut(&writer) {
                    let is_deleted = parked.asked.take().is_some_and(|(_, is_deleted)| is_deleted);
                    let is_masked = |found: &TargetEntry| found.is_masked || is_deleted;
                    let found = found.map(|found| TargetEntry { is_masked: is_masked(&found), ..found });
                    parked.target = Some((target, found));
                }
                self.unpark(writer, now, out);
            }
            Err(error) => self.refuse_parked(writer, &error, out),
        }
    }

    /// Continues with a writer's sends until one has to wait again. The first one is decided with the looked-up
    /// entry.
    pub(super) fn unpark(&mut self, writer: WriterId, now: Millis, out: &mut Vec<RoomOutput>) {
        let Some(mut parked) = self.parked.remove(&writer) else { return };
        if let Some(asked) = parked.target.take()
            && let Some(first) = parked.sends.pop_front()
        {
            // `target` finds the looked-up entry here.
            let (target, asked_at) = (Some(asked), parked.asked_at);
            self.parked.insert(writer, ParkedSends { target, asked_at, ..ParkedSends::default() });
            self.accept(first, now, out);
            self.parked.remove(&writer);
        }
        while let Some(send) = parked.sends.pop_front() {
            self.send(send, now, out);
            if let Some(again) = self.parked.get_mut(&writer) {
                again.sends.append(&mut parked.sends);
            }
        }
        if !self.is_unfinished(writer) {
            self.writers.forget_unused(writer);
        }
    }

    pub(super) fn refuse_parked(&mut self, writer: WriterId, error: &StoreError, out: &mut Vec<RoomOutput>) {
        let Some(parked) = self.parked.remove(&writer) else { return };
        out.extend(parked.sends.into_iter().map(|send| refused(send, Refusal::unavailable(error))));
    }
}

pub(super) enum SendCheck {
    Allowed,
    NeedsTarget(Seq),
}

impl TargetEntry {
    pub(crate) fn new(author: UserId, kind: &Kind, body: Option<&Body>, is_masked: bool) -> Self {
        Self {
            author,
            is_user_content: kind.is_sendable() && *kind != Kind::Deletion,
            is_message: matches!(kind, Kind::Message | Kind::Reply),
            // The number of the root makes no difference here.
            is_in_thread: body.is_some_and(|body| ThreadReply::of(kind, Some(1), body).is_some()),
            is_masked,
            has_trusted: body.is_some_and(backends::has_trusted),
        }
    }

    /// Whether it is an edit or a reaction.
    fn is_amendment(self) -> bool {
        self.is_user_content && !self.is_message
    }
}

/// The answer to a refused send.
pub(super) fn refused(send: SendRequest, refusal: Refusal) -> RoomOutput {
    let SendRequest { entry: NewEntry { writer, n, .. }, reply: to, permit, span, .. } = send;
    RoomOutput::Refuse { to, writer, n, refusal, span, permit }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use store::{records::request_writers::request_writer, traits::log::MessageCounts};
    use tokio::sync::oneshot;

    use super::*;
    use crate::{
        messages::Responder,
        room::state::{
            Recovery,
            io::{RoomInput, Unconfirmed},
        },
        test_support::{ANN, ROOM, draft, public_room},
    };

    /// A room whose appends succeed at once. What the store is asked for stays in `out`, and so do refusals.
    struct TestRoom {
        state: RoomState,
        out: Vec<RoomOutput>,
        sent: u64,
    }

    impl TestRoom {
        fn new() -> Self {
            Self::with(Durability::Durable)
        }

        fn with(durability: Durability) -> Self {
            let recovery = Recovery {
                originals: None,
                bot_owners: Default::default(),
                incarnation_offset: 0,
                epoch: 1,
                log_head: 0,
                counts: MessageCounts::default(),
                rows: Vec::new(),
                marks: Vec::new(),
                roster: None,
                deleted: Default::default(),
                first_kept: 1,
            };
            let mut room = Self { state: RoomState::new(ROOM, recovery), out: Vec::new(), sent: 0 };
            let reply = Responder::new(oneshot::channel().0, None);
            room.take(RoomInput::Create {
                bots: Default::default(),
                new: Box::new(public_room(durability)),
                reply,
            });
            room
        }

        fn take(&mut self, input: RoomInput) {
            let mut inputs = VecDeque::from([input]);
            while let Some(input) = inputs.pop_front() {
                let mut out = Vec::new();
                self.state.handle(input, crate::Now { wall: 1_000, uptime: Default::default() }, &mut out);
                for output in out {
                    match output {
                        RoomOutput::RequestAppendPermit => inputs.push_back(RoomInput::AppendPermitted),
                        RoomOutput::Append { .. } => inputs.push_back(RoomInput::Appended { marked_upto: 0 }),
                        RoomOutput::LoadWriter(writer) => {
                            inputs.push_back(RoomInput::WriterLoaded { writer, mark: Ok(None) });
                        }
                        output => self.out.push(output),
                    }
                }
            }
        }

        fn send(&mut self, entry: NewEntry) {
            self.take(RoomInput::Send(SendRequest::new(entry, ReplyTo::Request(oneshot::channel().0), None)));
        }

        fn say(&mut self, count: u64) {
            for _ in 0..count {
                self.sent += 1;
                self.send(draft(ANN, self.sent, "Hello"));
            }
        }

        /// Sends something about an earlier entry that the room does not hold any more, from another device.
        fn change(&mut self, kind: Kind, target: Seq) -> WriterId {
            let writer = WriterId::from_u128(900 + self.out.len() as u128);
            self.send(NewEntry { writer, kind, target: Some(target), ..draft(ANN, 1, "changed") });
            writer
        }

        /// The store answers as if nothing was deleted.
        fn answer(&mut self, writer: WriterId, target: Seq) {
            let found = Ok(Some(TargetEntry::new(ANN, &Kind::Message, None, false)));
            self.take(RoomInput::TargetLoaded { writer, target, found });
        }

        fn refusals(&self) -> Vec<&str> {
            let answers = self.out.iter().filter_map(|output| match output {
                RoomOutput::Confirm { what: Unconfirmed::Answer(answer), .. } => Some(&**answer),
                _ => None,
            });
            let refusals = answers.filter_map(|answer| match answer {
                RoomOutput::Refuse { refusal, .. } => Some(refusal.message.as_ref()),
                _ => None,
            });
            refusals.collect()
        }
    }

    #[test]
    fn only_an_ephemeral_room_forgets_the_writer_of_a_request_at_once() {
        for durability in [Durability::Durable, Durability::Ephemeral] {
            let (mut room, own) = (TestRoom::with(durability), draft(ANN, 1, "Hello"));
            let remembered = [own.writer, request_writer(1)].map(|writer| {
                room.send(NewEntry { writer, ..own.clone() });
                room.state.writers.earlier(writer, 1) != SendStatus::NotLoaded
            });
            assert_eq!(room.refusals(), [""; 0]);
            assert_eq!(remembered, [true, durability == Durability::Durable]);
        }
    }

    #[test]
    fn what_is_deleted_while_the_store_is_asked_for_it_can_not_be_edited() {
        let mut room = TestRoom::new();
        room.say(200);
        let target = 20;
        let early = room.change(Kind::Edit, target);
        let deletion = room.change(Kind::Deletion, target);
        room.answer(deletion, target);
        let late = room.change(Kind::Edit, target);
        room.say(200);
        assert_eq!(room.refusals(), [""; 0]);
        room.answer(early, target);
        room.answer(late, target);
        assert_eq!(room.refusals(), ["nothing can be added to a deleted entry"; 2]);
    }

    #[test]
    fn a_reaction_to_an_edit_is_not_decided_by_an_answer_from_before_a_deletion() {
        let mut room = TestRoom::new();
        room.say(200);
        let (message, edit) = (20, 21);
        let found = || Ok(Some(TargetEntry::new(ANN, &Kind::Edit, None, false)));
        let early = room.change(Kind::Reaction, edit);
        let deletion = room.change(Kind::Deletion, message);
        room.answer(deletion, message);
        let late = room.change(Kind::Reaction, edit);
        room.take(RoomInput::TargetLoaded { writer: late, target: edit, found: found() });
        assert_eq!(room.refusals(), [""; 0], "the store knew of the deletion");
        room.take(RoomInput::TargetLoaded { writer: early, target: edit, found: found() });
        assert_eq!(room.refusals(), ["a deletion is being stored"]);
    }
}
