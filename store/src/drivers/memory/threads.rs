//! Threads in memory.

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};

use super::{MemoryStore, State};
use crate::{
    StoreError, Threads,
    traits::threads::{FollowedThread, MAX_FOLLOWED, Participants, ThreadEntry},
};

/// How a user sees a thread. `following` is `None` until they are in it.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ThreadView {
    following: Option<bool>,
    read: Seq,
}

impl State {
    pub(super) fn put_participants(&mut self, room: RoomId, reply: &Participants) {
        let first = self.logs.get(&room).and_then(|log| log.author(reply.root));
        // A reply that is derived a second time is listed already, and must not undo a later choice.
        let is_new = !self.thread_entries.contains(&(room, ThreadEntry { root: reply.root, seq: reply.seq }));
        for user in reply.mentioned.iter().copied().chain(first).chain([reply.author]) {
            let following = &mut self.threads.entry((user, room, reply.root)).or_default().following;
            if following.is_none() || (is_new && reply.mentioned.contains(&user)) {
                *following = Some(true);
            }
        }
        if reply.marks_read {
            let view = self.threads.entry((reply.author, room, reply.root)).or_default();
            view.read = view.read.max(reply.seq);
        }
    }
}

#[async_trait]
impl Threads for MemoryStore {
    async fn thread_entries(
        &self,
        room: RoomId,
        first: Seq,
        last: Seq,
        limit: usize,
    ) -> Result<Vec<ThreadEntry>, StoreError> {
        let state = self.state();
        let range =
            (room, ThreadEntry { root: first, seq: 0 })..=(room, ThreadEntry { root: last, seq: Seq::MAX });
        Ok(state.thread_entries.range(range).take(limit).map(|(_, entry)| *entry).collect())
    }

    async fn follow_thread(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        following: bool,
        _at: Millis,
    ) -> Result<(), StoreError> {
        self.state().threads.entry((user, room, root)).or_default().following = Some(following);
        Ok(())
    }

    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError> {
        let state = self.state();
        let followers = state
            .threads
            .iter()
            .filter(|((_, of, at), view)| (*of, *at) == (room, root) && view.following == Some(true));
        Ok(followers.map(|((user, ..), _)| *user).collect())
    }

    async fn threads_in(&self, user: UserId, room: RoomId) -> Result<Vec<FollowedThread>, StoreError> {
        let state = self.state();
        let threads = state.threads.range((user, room, 0)..=(user, room, Seq::MAX)).rev().take(MAX_FOLLOWED);
        Ok(threads.map(|((_, _, root), view)| view.of(room, *root)).collect())
    }

    async fn threads_after(
        &self,
        user: UserId,
        after: Option<RoomId>,
    ) -> Result<Vec<FollowedThread>, StoreError> {
        let first = after.map_or((user, RoomId::from_u128(0), 0), |room| (user, room, Seq::MAX));
        let state = self.state();
        let threads = state.threads.range(first..=(user, RoomId::from_u128(u128::MAX), Seq::MAX));
        Ok(threads.take(MAX_FOLLOWED).map(|((_, room, root), view)| view.of(*room, *root)).collect())
    }

    async fn thread_of(&self, user: UserId, room: RoomId, root: Seq) -> Result<FollowedThread, StoreError> {
        let view = self.state().threads.get(&(user, room, root)).copied().unwrap_or_default();
        Ok(view.of(room, root))
    }

    async fn put_thread_mark(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        seq: Seq,
    ) -> Result<(), StoreError> {
        let mut state = self.state();
        let view = state.threads.entry((user, room, root)).or_default();
        view.read = view.read.max(seq);
        Ok(())
    }
}

impl ThreadView {
    fn of(self, room: RoomId, root: Seq) -> FollowedThread {
        FollowedThread { room, root, following: self.following, read: self.read }
    }
}
