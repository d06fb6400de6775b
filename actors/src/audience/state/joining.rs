//! How sessions become members of an audience, continue after they were behind, and leave.

use bytes::Bytes;
use protocol::{ErrorCode, Seq, ServerFrame, SessionId};

use super::{AudienceState, Member};
use crate::{
    messages::{AdmittedSession, RoomSnapshot},
    session::{FrameClass, Notice, PushOutcome, Session},
};

impl AudienceState {
    /// Adds a session that the room has admitted. Nothing may be pending.
    pub(crate) fn admit(&mut self, epoch: u64, admit: AdmittedSession) {
        let AdmittedSession { session, reset, opened, gap, start, first, mut guard } = admit;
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
        self.members.push(Member { session, at: start, first, is_live: false });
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

    /// Notes from where a session may read.
    pub(crate) fn readable_from(&mut self, session: SessionId, first: Seq) {
        if let Some(&index) = self.index.get(&session) {
            let member = &mut self.members[index];
            member.first = member.first.min(first);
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
        let Some(frame) = self.replay.after(member.at, member.first, &self.frames, encoding) else {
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

    pub(crate) fn leave(&mut self, session: SessionId) {
        let Some(index) = self.index.remove(&session) else { return };
        self.members.swap_remove(index);
        self.streamed.values_mut().for_each(|growing| _ = growing.positions.remove(&session));
        if let Some(moved) = self.members.get(index) {
            self.index.insert(moved.session.id, index);
        }
    }

    /// Whether the session is a member.
    #[cfg(test)]
    pub(crate) fn has(&self, session: SessionId) -> bool {
        self.index.contains_key(&session)
    }

    pub(super) fn evict(&mut self, is_out: impl Fn(&Session) -> bool, code: ErrorCode) {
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
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use protocol::{
        Body, Entry, Kind,
        entry::{Durability, Role},
        server::Opened,
    };
    use serde_json::{Value, json};
    use store::traits::log::DURABLE_INCARNATION;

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
        AdmittedSession {
            session: session.clone(),
            reset: None,
            opened,
            gap: None,
            start: 5,
            first: 6,
            guard,
        }
    }

    /// A new owner has these entries behind entry 5.
    fn moved(entries: &[(Kind, Value)]) -> RoomSnapshot {
        let entry = |(seq, (kind, body)): (Seq, &(Kind, Value))| {
            let (kind, body, target, masked, writer, n) =
                (kind.clone(), Body::new(body).ok(), None, None, None, None);
            Entry { seq, at: 0, from: ANN, kind, target, body, masked, writer, n }
        };
        let recent = (6..).zip(entries).map(entry).collect();
        RoomSnapshot { epoch: 3, incarnation: DURABLE_INCARNATION, head: 5 + entries.len() as Seq, recent }
    }

    #[test]
    fn what_was_written_while_the_room_moved_comes_from_memory() {
        let mut audience = audience();
        let (session, heard) = session(ANN, 1);
        audience.admit(2, admitted(&session));
        let message = (Kind::Message, json!({ "text": "hello" }));
        let mut snapshot = moved(&[message.clone(), message]);
        let first = snapshot.recent.remove(0);
        assert!(!audience.collect_missed(&snapshot), "entry 6 is missing");
        snapshot.recent.insert(0, first);
        assert!(audience.collect_missed(&snapshot));
        let mut batch = audience.next_batch().unwrap();
        assert!(audience.push_some(&mut batch, 1));
        audience.finish(batch);
        audience.snapshot(snapshot);
        assert_eq!(audience.members[0].at, 7);
        assert!(!heard.noticed(|notice| matches!(notice, Notice::Behind { .. })));
    }

    #[test]
    fn who_was_removed_while_the_room_moved_does_not_continue_from_memory() {
        let kick = (Kind::Membership, json!({ "user": ANN, "change": "kicked" }));
        for removal in [kick, (Kind::Room, json!({ "deleted": true }))] {
            let mut audience = audience();
            let (session, _) = session(ANN, 1);
            audience.admit(2, admitted(&session));
            let snapshot = moved(&[removal]);
            assert!(!audience.collect_missed(&snapshot));
            audience.snapshot(snapshot);
            audience.rejoin(&session, 5);
            assert!(!audience.members[0].is_live);
        }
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
