//! Which sessions receive a room here, and how far each one was served. Pushes to outboxes and never waits.
//!
//! Contiguity is kept here, since nothing behind this point looks at the stream of a session. A member gets a batch
//! only if it continues where that member is. Otherwise, or when its outbox is full, the member is *behind*: its
//! session reads the log and rejoins.

use std::{
    collections::{BTreeSet, HashMap, VecDeque},
    sync::Arc,
};

use bytes::Bytes;
use protocol::{
    ErrorCode, Kind, RoomId, Seq, ServerFrame, SessionId, UserId,
    entry::Mask,
    server::{Ack, Reset, Typing},
};
use store::bugs::{self, Bug};

use super::{
    batch::{FrameBuilder, OutgoingBatch, ack_session, push_ack, settle},
    replay::ReplayBuffer,
};
use crate::{
    messages::{AdmittedSession, Delivery, ReplyTo, RoomSnapshot},
    recent::{erase, hidden_by_deletion, is_content_of, size},
    session::{FrameClass, FrameEncoder, Notice, PushOutcome, Session},
};

/// Most bytes of bodies in one frame. A larger group is sent alone.
const FRAME_BYTES: usize = 64 * 1024;

/// The sessions of this node that receive one room.
pub(crate) struct AudienceState {
    frames: FrameBuilder,
    epoch: u64,
    /// The newest entry that was flushed.
    head: Seq,
    replay: ReplayBuffer,
    members: Vec<Member>,
    index: HashMap<SessionId, usize>,
    pending: VecDeque<Delivery>,
}

struct Member {
    session: Session,
    /// The last entry that was pushed to it.
    at: Seq,
    /// Whether it gets the stream. Otherwise it is behind and reads the log.
    is_live: bool,
}

impl AudienceState {
    pub(crate) fn new(room: RoomId, encode: Arc<dyn FrameEncoder>, snapshot: RoomSnapshot) -> Self {
        let mut replay = ReplayBuffer::new();
        snapshot.recent.into_iter().for_each(|entry| replay.push(entry));
        Self {
            frames: FrameBuilder { room, incarnation: snapshot.incarnation, encode },
            epoch: snapshot.epoch,
            head: snapshot.head,
            replay,
            members: Vec::new(),
            index: HashMap::new(),
            pending: VecDeque::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// The room has a new owner. Entries that are in its log and were not flushed here are read by the members, whose
    /// permissions are checked again for that. Nothing may be pending.
    pub(crate) fn snapshot(&mut self, snapshot: RoomSnapshot) {
        if snapshot.epoch < self.epoch {
            return; // from an owner that was replaced and has not noticed
        }
        self.epoch = snapshot.epoch;
        if snapshot.incarnation != self.frames.incarnation {
            self.frames.incarnation = snapshot.incarnation;
            self.head = snapshot.head;
            self.reset_all();
        } else if snapshot.head > self.head {
            self.fall_behind_all(snapshot.head);
        }
        self.replay = ReplayBuffer::new();
        snapshot.recent.into_iter().for_each(|entry| self.replay.push(entry));
    }

    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// The newest entry that was flushed.
    pub(crate) fn head(&self) -> Seq {
        self.head
    }

    /// If entries are missing before this group, the last one of them. Groups are lost between nodes only.
    pub(crate) fn missing_before(&self, epoch: u64, delivery: &Delivery) -> Option<Seq> {
        let end = self.pending.iter().rev().find_map(|waiting| waiting.entries.last());
        let end = end.map_or(self.head, |entry| entry.seq);
        let first = delivery.entries.first()?.seq;
        (epoch >= self.epoch && first > end + 1).then_some(first - 1)
    }

    /// The newest entry of the room is `head`; what is missing up to there was lost. Nothing may be pending.
    pub(crate) fn head_is(&mut self, epoch: u64, head: Seq) {
        if epoch == self.epoch && head > self.head {
            self.fall_behind_all(head);
        }
    }

    /// Adds a committed group to the next flush. A deletion in it also applies to what is not flushed yet.
    pub(crate) fn collect(&mut self, epoch: u64, delivery: Delivery) {
        if epoch < self.epoch {
            return;
        }
        let deletions = delivery.entries.iter().filter(|entry| entry.kind == Kind::Deletion);
        let targets: Vec<Seq> = deletions.filter_map(|deletion| deletion.target).collect();
        self.pending.push_back(delivery);
        for target in targets {
            let pending = self.pending.iter_mut().flat_map(|waiting| &mut waiting.entries);
            let mut is_hidden = hidden_by_deletion(target);
            for entry in pending.filter(|entry| is_hidden(entry)) {
                entry.body = None;
                entry.masked = Some(Mask::Deleted);
            }
        }
    }

    /// Groups up to `head` were dropped because too much was waiting: members read them in the log. Nothing may be
    /// pending.
    pub(crate) fn skip(&mut self, head: Seq, acks: Vec<(ReplyTo, Ack)>) {
        for (reply, ack) in acks {
            match reply {
                ReplyTo::Request(reply) => _ = reply.send(Ok((ack.seq, ack.at))),
                ReplyTo::Session { session, .. } => ack_session(&*self.frames.encode, &session, ack),
            }
        }
        self.fall_behind_all(head);
    }

    /// Drops entries below this one. Sessions that need them read the log, which says what is gone.
    pub(crate) fn drop_below(&mut self, below: Seq) {
        self.replay.drop_below(below);
    }

    /// Removes what this user has written from memory and from what is not flushed yet.
    pub(crate) fn erase_user(&mut self, user: UserId) {
        self.replay.erase(user);
        let pending = self.pending.iter_mut().flat_map(|waiting| &mut waiting.entries);
        pending.filter(|entry| is_content_of(entry, user)).for_each(erase);
    }

    fn fall_behind_all(&mut self, head: Seq) {
        self.replay = ReplayBuffer::new();
        self.head = self.head.max(head);
        let room = self.frames.room;
        self.members
            .iter_mut()
            .filter(|member| member.is_live && member.at < head)
            .for_each(|member| member.fall_behind(room, head));
    }
}

/// Flushing.
impl AudienceState {
    /// The next batch: everything that is pending up to a size, cut where a membership ends.
    pub(crate) fn next_batch(&mut self) -> Option<OutgoingBatch> {
        let first = self.pending.pop_front()?;
        let mut bytes = bytes_of(&first);
        let mut batch = OutgoingBatch::new(first);
        while !batch.is_last() {
            let Some(next) = self.pending.front() else { break };
            bytes += bytes_of(next);
            if bytes > FRAME_BYTES {
                break;
            }
            batch.take(self.pending.pop_front()?);
        }
        Some(batch)
    }

    /// Pushes a batch to the next `most` members; `true` when all are served.
    pub(crate) fn push_some(&mut self, batch: &mut OutgoingBatch, most: usize) -> bool {
        let upto = batch.next.saturating_add(most).min(self.members.len());
        for member in &mut self.members[batch.next..upto] {
            member.serve(&self.frames, batch);
        }
        batch.next = upto;
        upto == self.members.len()
    }

    /// How many members the audience has.
    pub(super) fn receivers(&self) -> usize {
        self.members.len()
    }

    /// The member that was served last, and whether it got the batch.
    pub(super) fn served(&self, batch: &OutgoingBatch) -> Option<(&Session, bool)> {
        let member = self.members.get(batch.next.checked_sub(1)?)?;
        Some((&member.session, member.at >= batch.last))
    }

    /// Ends a batch after the last push: answers sessions that are not members, and removes members that may not
    /// receive the room any more.
    pub(crate) fn finish(&mut self, batch: OutgoingBatch) {
        for (session, acks) in batch.acks.into_values() {
            acks.into_iter().for_each(|ack| ack_session(&*self.frames.encode, &session, ack));
        }
        self.head = batch.last;
        for entry in batch.entries {
            if let (Kind::Deletion, Some(target)) = (&entry.kind, entry.target) {
                self.replay.drop_deleted(target);
            }
            self.replay.push(entry);
        }
        batch.dead.into_iter().for_each(|session| self.leave(session));
        if let Some((user, code)) = batch.removed.filter(|_| !bugs::is_on(Bug::KeptMember)) {
            self.evict(|session| session.user == user, code);
        }
        if batch.room_deleted {
            self.evict(|_| true, ErrorCode::NotFound);
        }
    }

    /// Flushes everything at once.
    #[cfg(test)]
    pub(crate) fn flush(&mut self) {
        while let Some(mut batch) = self.next_batch() {
            self.push_some(&mut batch, usize::MAX);
            self.finish(batch);
        }
    }

    /// Tells everybody but `user` that they are typing.
    pub(crate) fn typing(&self, user: UserId) {
        let mut frames = super::batch::EncodedFrame::default();
        let frame = ServerFrame::Typing(Typing { room: self.frames.room, user });
        for member in self.members.iter().filter(|member| member.is_live && member.session.user != user) {
            let encoding = member.session.outbox.encoding();
            let bytes = frames.get(encoding, || self.frames.encode.encode(&frame, encoding));
            let _ = member.session.outbox.push(&[bytes], FrameClass::Ephemeral); // may be dropped: it is only typing
        }
    }
}

/// Joining and leaving.
impl AudienceState {
    /// Adds a session that the room has admitted. Nothing may be pending.
    pub(crate) fn admit(&mut self, epoch: u64, admit: AdmittedSession) {
        let AdmittedSession { session, reset, opened, gap, start, mut guard } = admit;
        guard.disarm();
        if epoch < self.epoch {
            // The answer of an earlier owner: the session opens the room again, unless a later one has answered, too.
            if !self.index.contains_key(&session.id) {
                session.outbox.notify(Notice::AudienceEnded { room: self.frames.room, at: start });
            }
            return;
        }
        if epoch > self.epoch || opened.head > self.head {
            // Something was lost between the nodes, perhaps a deletion: what is in memory can't be shown any more.
            let (incarnation, head) = (opened.incarnation, opened.head);
            self.snapshot(RoomSnapshot { epoch, incarnation, head, recent: Vec::new() });
        }
        let member = self.index.get(&session.id).map(|index| &self.members[*index]);
        if opened.id.is_none() && member.is_some_and(|member| member.is_live && member.at > start) {
            // The request was repeated, and an earlier answer has begun the stream.
            return session.outbox.notify(Notice::Opened { room: self.frames.room });
        }
        let encoding = session.outbox.encoding();
        let told =
            [reset.map(ServerFrame::Reset), Some(ServerFrame::Opened(opened)), gap.map(ServerFrame::Gap)];
        let frames: Vec<Bytes> =
            told.into_iter().flatten().map(|frame| self.frames.encode.encode(&frame, encoding)).collect();
        if session.outbox.push(&frames, FrameClass::Answer) != PushOutcome::Taken {
            return; // the outbox closes the connection
        }
        session.outbox.notify(Notice::Opened { room: self.frames.room });
        self.leave(session.id);
        self.index.insert(session.id, self.members.len());
        let at = start + u64::from(bugs::is_on(Bug::SkippedEntry));
        self.members.push(Member { session, at, is_live: false });
        let newest = self.members.len() - 1;
        self.go_live(newest);
    }

    /// Continues the stream for a session that has read the log up to `at`. Nothing may be pending.
    pub(crate) fn rejoin(&mut self, session: &Session, at: Seq) {
        match self.index.get(&session.id) {
            Some(&index) => {
                self.members[index].at = at;
                self.go_live(index);
            }
            None => session.outbox.notify(Notice::AudienceEnded { room: self.frames.room, at }),
        }
    }

    /// Gives a member what it is missing, if that is in memory. Then the stream continues for it.
    fn go_live(&mut self, index: usize) {
        let member = &mut self.members[index];
        if member.at >= self.head {
            member.is_live = true;
            return;
        }
        let encoding = member.session.outbox.encoding();
        let Some(frame) = self.replay.after(member.at, &self.frames, encoding) else {
            return member.fall_behind(self.frames.room, self.head);
        };
        match member.session.outbox.push(&[frame], FrameClass::Stream) {
            PushOutcome::Taken => {
                member.at = self.head;
                member.is_live = true;
            }
            PushOutcome::Full => member.fall_behind(self.frames.room, self.head),
            PushOutcome::Dead => {
                let session = member.session.id;
                self.leave(session);
            }
        }
    }

    /// Pushes no more entries to those of the next burst who are leaving. Unlike [`Self::leave`], this may happen in the
    /// middle of a batch.
    pub(super) fn pause(&mut self, batch: &OutgoingBatch, leaving: &BTreeSet<SessionId>) {
        if leaving.is_empty() {
            return;
        }
        for member in self.members.iter_mut().skip(batch.next).take(super::BURST) {
            member.is_live &= !leaving.contains(&member.session.id);
        }
    }

    pub(crate) fn leave(&mut self, session: SessionId) {
        let Some(index) = self.index.remove(&session) else { return };
        self.members.swap_remove(index);
        if let Some(moved) = self.members.get(index) {
            self.index.insert(moved.session.id, index);
        }
    }

    /// Whether the session is a member.
    #[cfg(test)]
    pub(crate) fn has(&self, session: SessionId) -> bool {
        self.index.contains_key(&session)
    }

    fn evict(&mut self, is_out: impl Fn(&Session) -> bool, code: ErrorCode) {
        let out: Vec<Session> = self
            .members
            .iter()
            .map(|member| &member.session)
            .filter(|session| is_out(session))
            .cloned()
            .collect();
        for session in out {
            self.leave(session.id);
            session.outbox.notify(Notice::RoomClosed { room: self.frames.room, id: None, code });
        }
    }

    /// Tells all members that the room's actor has ended.
    pub(crate) fn room_ended(&self) {
        for member in &self.members {
            member.session.outbox.notify(Notice::RoomEnded { room: self.frames.room });
        }
    }

    /// Starts a new incarnation of an ephemeral room, in which old positions mean nothing.
    fn reset_all(&mut self) {
        let FrameBuilder { room, incarnation, encode } = &self.frames;
        let reset = ServerFrame::Reset(Reset { room: *room, head: self.head, incarnation: *incarnation });
        let mut dead = Vec::new();
        for member in &mut self.members {
            if !member.is_live {
                // It is reading entries that are gone: it opens the room again, and gets a `reset` there.
                let notice = Notice::AudienceEnded { room: *room, at: member.at };
                member.session.outbox.notify(notice);
                dead.push(member.session.id);
                continue;
            }
            let frame = encode.encode(&reset, member.session.outbox.encoding());
            member.at = self.head;
            member.is_live = true;
            if member.session.outbox.push(&[frame], FrameClass::Answer) != PushOutcome::Taken {
                dead.push(member.session.id);
            }
        }
        dead.into_iter().for_each(|session| self.leave(session));
    }
}

/// An audience that fails has members left: they open the room again where they were.
impl Drop for AudienceState {
    fn drop(&mut self) {
        for member in &self.members {
            member.session.outbox.notify(Notice::AudienceEnded { room: self.frames.room, at: member.at });
        }
    }
}

impl Member {
    fn serve(&mut self, frames: &FrameBuilder, batch: &mut OutgoingBatch) {
        let acks = match batch.acks.is_empty() {
            true => Vec::new(),
            false => batch.acks.remove(&self.session.id).map(|(_, acks)| acks).unwrap_or_default(),
        };
        // It is behind, or has read the log beyond this batch: it only needs its answers.
        if !self.is_live || self.at >= batch.last {
            batch.passed += 1;
            return self.ack_session(frames, acks);
        }
        let outbox = &*self.session.outbox;
        let encoding = outbox.encoding();
        let Some(frame) = batch.frame_for(frames, self.at, encoding) else {
            batch.passed += 1;
            self.fall_behind(frames.room, batch.last);
            return self.ack_session(frames, acks);
        };
        // Before the push, because a client that has all its answers may send the next entries at once.
        let acks: Vec<Ack> = acks.into_iter().filter(|ack| settle(outbox, ack)).collect();
        let pushed = if acks.is_empty() {
            outbox.push(&[frame], FrameClass::Deferrable)
        } else {
            let answers = acks.iter().map(|ack| frames.ack(*ack, encoding));
            outbox
                .push(&std::iter::once(frame).chain(answers).collect::<Vec<_>>(), FrameClass::EntriesAndAcks)
        };
        match pushed {
            PushOutcome::Taken => self.at = batch.last,
            PushOutcome::Full => {
                batch.passed += 1;
                self.fall_behind(frames.room, batch.last);
                acks.into_iter().for_each(|ack| push_ack(&*frames.encode, &self.session, ack));
            }
            PushOutcome::Dead => {
                batch.passed += 1;
                batch.dead.push(self.session.id);
            }
        }
    }

    /// Pushes answers alone. The outbox has a reserve for as many as a session may have unanswered.
    fn ack_session(&self, frames: &FrameBuilder, acks: Vec<Ack>) {
        acks.into_iter().for_each(|ack| ack_session(&*frames.encode, &self.session, ack));
    }

    fn fall_behind(&mut self, room: RoomId, head: Seq) {
        if bugs::is_on(Bug::SilentOverflow) {
            self.at = head;
            return;
        }
        self.is_live = false;
        self.session.outbox.notify(Notice::Behind { room, at: self.at, head });
    }
}

fn bytes_of(delivery: &Delivery) -> usize {
    delivery.entries.iter().map(size).sum()
}

#[cfg(test)]
mod tests {
    use protocol::{
        entry::{Durability, Role},
        server::Opened,
    };
    use store::log::DURABLE_INCARNATION;

    use super::*;
    use crate::{
        messages::OpenGuard,
        test_support::{ANN, PlainFrames, ROOM, open, session},
    };

    fn audience() -> AudienceState {
        let incarnation = DURABLE_INCARNATION;
        let snapshot = RoomSnapshot { epoch: 2, incarnation, head: 5, recent: Vec::new() };
        AudienceState::new(ROOM, Arc::new(PlainFrames), snapshot)
    }

    /// A session that receives what comes after entry 5.
    fn admitted(session: &Session) -> AdmittedSession {
        let (incarnation, durability, role) = (DURABLE_INCARNATION, Durability::Durable, Role::Member);
        let opened = Opened { id: None, room: ROOM, incarnation, durability, head: 5, after: 5, role };
        let guard = OpenGuard::new(&open(session, None));
        AdmittedSession { session: session.clone(), reset: None, opened, gap: None, start: 5, guard }
    }

    #[test]
    fn who_has_read_the_newest_entries_in_the_log_is_not_behind() {
        let mut audience = audience();
        let (session, heard) = session(ANN, 1);
        audience.admit(2, admitted(&session));
        audience.rejoin(&session, 6);
        audience.head_is(2, 6);
        assert!(!heard.noticed(|notice| matches!(notice, Notice::Behind { .. })));
        audience.head_is(2, 7);
        assert!(heard.noticed(|notice| *notice == Notice::Behind { room: ROOM, at: 6, head: 7 }));
    }

    #[test]
    fn the_late_answer_of_an_earlier_owner_does_not_end_a_stream() {
        let mut audience = audience();
        let (session, heard) = session(ANN, 1);
        let has_ended = || heard.noticed(|notice| matches!(notice, Notice::AudienceEnded { .. }));
        audience.admit(2, admitted(&session));
        audience.admit(1, admitted(&session));
        assert!(!has_ended());
        audience.leave(session.id);
        audience.admit(1, admitted(&session));
        assert!(has_ended());
    }

    #[test]
    fn a_second_answer_to_a_repeated_request_does_not_begin_the_stream_again() {
        let mut audience = audience();
        let (session, heard) = session(ANN, 1);
        audience.admit(2, admitted(&session));
        audience.rejoin(&session, 6);
        audience.admit(2, admitted(&session));
        assert_eq!(heard.count(|frame| matches!(frame, ServerFrame::Opened(_))), 1);
    }
}
