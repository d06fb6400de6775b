//! Which sessions receive a room here, and how far each one was served. Pushes to outboxes and never waits.
//!
//! Contiguity is kept here, since nothing behind this point looks at the stream of a session. A member gets a batch
//! only if it continues where that member is. Otherwise, or when its outbox is full, the member is *behind*: its
//! session reads the log and rejoins. So does a member that may have to get an entry
//! [restricted](store::rules::reading::readable::restricted): frames are the same for all.

mod joining;
mod streamed;
mod typing;

use std::{
    collections::{BTreeMap, HashMap, VecDeque},
    sync::Arc,
};

use protocol::{
    Entry, ErrorCode, Kind, RoomId, Seq, ServerFrame, SessionId, StreamedId, UserId,
    entry::{Mask, Membership, MembershipChange, RoomChange},
    server::{Ack, Reset},
};

use self::{streamed::GrowingMessage, typing::TypingRound};
use super::{
    batch::{FrameBuilder, OutgoingBatch, ack_session, push_ack, settle},
    leaving::Leaving,
    replay::ReplayBuffer,
};
use crate::{
    messages::{Delivery, ReplyTo, RoomSnapshot},
    recent::{erase, hidden_by_deletion, is_content_of, size},
    session::{FrameClass, FrameEncoder, Notice, PushOutcome, Session},
};

/// Most bytes of bodies in one frame. A larger group is sent alone.
const FRAME_BYTES: usize = 64 * 1024;
/// Sessions served before other tasks get a turn: some 0.3 ms of system calls. A longer turn makes the next message wait,
/// since an idle thread only hears of it when this one looks for events.
const BURST: usize = 32;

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
    typing: Vec<TypingRound>,
    streamed: BTreeMap<StreamedId, GrowingMessage>,
}

struct Member {
    session: Session,
    /// The last entry that was pushed to it.
    at: Seq,
    /// It may read the log from this entry on, and perhaps from an earlier one.
    first: Seq,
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
            typing: Vec::new(),
            streamed: BTreeMap::new(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Adds what a snapshot has beyond the stream to the next flush, if it has all of that and all members may get it. Otherwise
    /// each member would read the log, whenever a busy room moves. Nothing may be pending.
    pub(crate) fn collect_missed(&mut self, snapshot: &RoomSnapshot) -> bool {
        if snapshot.head <= self.head || snapshot.incarnation != self.frames.incarnation {
            return false;
        }
        let Some(entries) = self.replay_of(snapshot.recent.clone()).into_entries_after(self.head) else {
            return false;
        };
        self.collect(snapshot.epoch, Delivery { entries, ..Delivery::only_acks(Vec::new()) });
        !self.pending.is_empty()
    }

    /// The room has a new owner. Entries that are in its log and were not flushed here are read by the members, whose
    /// permissions are checked again for that. Nothing may be pending.
    pub(crate) fn snapshot(&mut self, snapshot: RoomSnapshot) {
        if snapshot.epoch < self.epoch {
            return; // from an owner that was replaced and has not noticed
        }
        self.epoch = snapshot.epoch;
        self.end_streamed_by(&snapshot.recent);
        let replay = self.replay_of(snapshot.recent);
        if snapshot.incarnation != self.frames.incarnation {
            self.frames.incarnation = snapshot.incarnation;
            self.head = snapshot.head;
            self.reset_all();
        } else if snapshot.head > self.head {
            self.fall_behind_all(snapshot.head);
        }
        self.replay = replay;
    }

    /// A member whose removal was missed must not get past it from memory. The log refuses it.
    fn replay_of(&self, recent: Vec<Entry>) -> ReplayBuffer {
        let missed = recent.iter().rposition(|entry| entry.seq > self.head && self.removes_member(entry));
        let mut replay = ReplayBuffer::new();
        recent.into_iter().skip(missed.map_or(0, |place| place + 1)).for_each(|entry| replay.push(entry));
        replay
    }

    /// Whether an entry takes the user of one of the members out of the room, or deletes the room.
    fn removes_member(&self, entry: &Entry) -> bool {
        match (&entry.kind, &entry.body) {
            (Kind::Room, Some(body)) => body.parse().is_ok_and(|change: RoomChange| change.deleted),
            (Kind::Membership, Some(body)) => {
                body.parse().is_ok_and(|MembershipChange { user, change, .. }| {
                    matches!(change, Membership::Left | Membership::Kicked | Membership::Banned)
                        && self.members.iter().any(|member| member.session.user == user)
                })
            }
            _ => false,
        }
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
        self.end_typing(&delivery.entries);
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
        self.replay.expire_below(below);
    }

    /// Removes what this user has written from memory and from what is not flushed yet.
    pub(crate) fn erase_user(&mut self, user: UserId) {
        self.replay.erase(user);
        if store::records::groups::is_group(self.frames.room) {
            // Its names in the log change, too.
            self.replay = ReplayBuffer::new();
        }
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

    /// Pushes a batch to the next [`BURST`] members, except those who are leaving; `true` when all are served.
    pub(super) fn push_burst(&mut self, batch: &mut OutgoingBatch, leaving: &Leaving) -> bool {
        let upto = self.members.len().min(batch.next + BURST);
        let members = &mut self.members[batch.next..upto];
        let burst = leaving.begin_burst(members.iter().map(|member| member.session.id));
        members
            .iter_mut()
            .filter(|member| burst.skips(member.session.id))
            .for_each(|member| member.is_live = false);
        if batch.next == 0 && !batch.spans.is_empty() {
            self.push_traced(batch);
        }
        self.push_some(batch, upto - batch.next)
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
        self.end_streamed_by(&batch.entries);
        batch.entries.into_iter().for_each(|entry| self.replay.push(entry));
        batch.dead.into_iter().for_each(|session| self.leave(session));
        if let Some((user, code)) = batch.removed {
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
}

/// Changes of the room's actor.
impl AudienceState {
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
        let Some(frame) = batch.frame_for(frames, self.at, self.first, encoding) else {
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
        self.is_live = false;
        self.session.outbox.notify(Notice::Behind { room, at: self.at, head });
    }
}

fn bytes_of(delivery: &Delivery) -> usize {
    delivery.entries.iter().map(size).sum()
}
