//! What sessions still have to be told: counts and read marks that wait for a lookup, and heads that did not fit into a frame or an
//! outbox. No later frame repeats a read mark, or the head of a quiet room.

use std::collections::BTreeSet;

use protocol::{
    RoomId, ServerFrame, SessionId, UserId,
    server::{Head, Heads, ReadMark, ThreadHead},
};

use super::{Output, UnreadState, heads_frame};
use crate::{
    session::FrameClass,
    users::unread::passes::{MAX_HEADS, Unsent},
};

/// Most news of threads that wait for one session. It finds further replies when it lists its threads.
const MAX_THREADS: usize = 100;

/// What one session is owed. Each set has at most the rooms of its user.
#[derive(Default)]
pub(super) struct Owed {
    heads: BTreeSet<RoomId>,
    /// Whether `heads` are the session's first ones.
    is_first: bool,
    marks: BTreeSet<RoomId>,
    threads: Vec<ThreadHead>,
    /// Heads that have to wait for the next round of news.
    backlog: BTreeSet<RoomId>,
}

impl UnreadState {
    pub(super) fn owe_first_heads(&mut self, user: UserId, session: SessionId) {
        let heads = self.memberships(user).map(|membership| membership.room).collect();
        let owed = self.owed.entry((user, session)).or_default();
        (owed.heads, owed.is_first) = (heads, true);
    }

    pub(super) fn owe_head_to(&mut self, user: UserId, session: SessionId, room: RoomId) {
        self.owed.entry((user, session)).or_default().heads.insert(room);
    }

    pub(super) fn owe_head(&mut self, user: UserId, room: RoomId) {
        let sessions = Vec::from_iter(self.sessions_outside(user, room).map(|to| to.session.id));
        sessions.into_iter().for_each(|session| self.owe_head_to(user, session, room));
    }

    pub(super) fn owe_head_to_views(&mut self, user: UserId, room: RoomId) {
        let sessions =
            Vec::from_iter(self.told_sessions(user).filter(|to| to.wants_view).map(|to| to.session.id));
        sessions.into_iter().for_each(|session| self.owe_head_to(user, session, room));
    }

    /// Also to sessions that wait for their rooms.
    pub(super) fn owe_mark(&mut self, user: UserId, room: RoomId) {
        self.owe_head_to_views(user, room);
        for to in self.users.get(&user).into_iter().flat_map(|connected| &connected.sessions) {
            self.owed.entry((user, to.session.id)).or_default().marks.insert(room);
        }
    }

    /// Tells these users what is new in a thread.
    pub(crate) fn thread(&mut self, users: &[UserId], thread: ThreadHead, out: &mut Vec<Output>) {
        for &user in users {
            // The new reply may be of a blocked user.
            let thread =
                ThreadHead { head: thread.head.filter(|_| self.blocked_by(user).is_empty()), ..thread };
            for session in Vec::from_iter(self.told_sessions(user).map(|to| to.session.id)) {
                let threads = &mut self.owed.entry((user, session)).or_default().threads;
                threads.extend((threads.len() < MAX_THREADS).then_some(thread));
            }
            self.send_owed(user, out);
        }
    }

    pub(crate) fn add_to_backlog(&mut self, unsent: impl IntoIterator<Item = Unsent>) {
        for Unsent { user, session, rooms } in unsent {
            self.owed.entry((user, session)).or_default().backlog.extend(rooms);
        }
    }

    /// Sends all sessions what is known by now, and one frame of their backlog. To be called after the news.
    pub(crate) fn send_all_owed(&mut self, out: &mut Vec<Output>) {
        for ((user, session), mut owed) in std::mem::take(&mut self.owed) {
            owed.heads.extend(std::iter::from_fn(|| owed.backlog.pop_first()).take(MAX_HEADS));
            self.settle(user, session, owed, out);
        }
    }

    /// Sends a user's sessions what is known by now, and looks up the rest.
    pub(super) fn send_owed(&mut self, user: UserId, out: &mut Vec<Output>) {
        let sessions = self.users.get(&user).into_iter().flat_map(|connected| &connected.sessions);
        for session in Vec::from_iter(sessions.map(|to| to.session.id)) {
            if let Some(owed) = self.owed.remove(&(user, session)) {
                self.settle(user, session, owed, out);
            }
        }
    }

    fn settle(&mut self, user: UserId, id: SessionId, mut owed: Owed, out: &mut Vec<Output>) {
        let mut sessions = self.users.get(&user).into_iter().flat_map(|connected| &connected.sessions);
        let Some(to) = sessions.find(|to| to.session.id == id) else { return };
        if to.waits_since.is_none() {
            // The news bring such a head after its entries.
            let follows = |room: &RoomId| !to.open.contains(room) && self.awaits_entries(*room, to.detail);
            owed.heads.retain(|room| owed.is_first || !follows(room));
            let (session, has_marks) = (to.session.clone(), to.wants_view);
            let frames = self.take_frames(user, &mut owed, has_marks);
            out.extend(frames.into_iter().map(|(frame, class)| Output::Push(session.clone(), frame, class)));
        }
        if owed.heads.len() + owed.marks.len() + owed.threads.len() + owed.backlog.len() > 0 {
            self.owed.insert((user, id), owed);
        }
    }

    /// `has_marks`: whether heads come with their read marks.
    fn take_frames(
        &mut self,
        user: UserId,
        owed: &mut Owed,
        has_marks: bool,
    ) -> Vec<(ServerFrame, FrameClass)> {
        let (mut heads, mut frames) = (Vec::new(), Vec::new());
        let shown = |head, mark| Head { read_seq: has_marks.then_some(mark), ..head };
        owed.heads.retain(|room| self.has_to_wait(user, *room, |head, mark| heads.push(shown(head, mark))));
        if !heads.is_empty() {
            let class =
                if std::mem::take(&mut owed.is_first) { FrameClass::Answer } else { FrameClass::Ephemeral };
            frames.push((heads_frame(heads), class));
        }
        owed.marks.retain(|room| {
            self.has_to_wait(user, *room, |Head { room, unread, mentions, .. }, seq| {
                frames.push((
                    ServerFrame::ReadMark(ReadMark { room, seq, unread, mentions }),
                    FrameClass::Answer,
                ));
            })
        });
        // News of a thread comes with the counts of its room.
        owed.threads.retain(|thread| {
            self.has_to_wait(user, thread.room, |head, mark| {
                frames.push((
                    ServerFrame::Heads(Heads { rooms: vec![shown(head, mark)], threads: vec![*thread] }),
                    FrameClass::Ephemeral,
                ));
            })
        });
        frames
    }

    /// Calls `tell` with a member's count and read mark if these are known. Otherwise they are looked up.
    fn has_to_wait(&mut self, user: UserId, room: RoomId, tell: impl FnOnce(Head, protocol::Seq)) -> bool {
        let Some(membership) = self.membership(user, room) else { return false };
        self.count_or_ask(user, room).map(|head| tell(head, membership.mark.seq)).is_none()
    }
}
