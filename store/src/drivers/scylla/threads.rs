//! Threads. Who follows one is stored under the user and under the thread. That somebody follows by taking part has the oldest
//! timestamp, so that it never overrides a choice. A mention has the time of its reply, and overrides earlier choices.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Millis, RoomId, Seq, UserId};

use super::{
    Core, FAN_OUT, ScyllaStore,
    codec::{int, limit, position},
    write_each,
};
use crate::{
    StoreError, Threads,
    traits::{
        log::bucket_of,
        threads::{FollowedThread, MAX_FOLLOWED, Participants, ThreadEntry},
    },
};

/// The timestamp of those who follow by taking part.
const BY_TAKING_PART: i64 = 1;

impl Core {
    pub(super) async fn put_thread_entries(
        &self,
        room: RoomId,
        entries: &[ThreadEntry],
    ) -> Result<(), StoreError> {
        let put = |ThreadEntry { root, seq }| {
            let values = (room.to_bytes(), int(bucket_of(root.max(1))), int(root), int(seq));
            self.upsert(&self.statements.put_thread_entry, values)
        };
        write_each(entries.to_vec(), put).await
    }

    /// Has those who take part in these replies follow their threads.
    pub(super) async fn put_followers(
        &self,
        room: RoomId,
        replies: &[Participants],
    ) -> Result<(), StoreError> {
        let roots: BTreeSet<Seq> = replies.iter().map(|reply| reply.root).collect();
        let firsts = stream::iter(roots).map(|root| self.author(room, root)).buffer_unordered(FAN_OUT);
        let firsts = firsts.try_collect::<Vec<_>>().await?.into_iter().flatten();
        let authors = replies.iter().map(|reply| (reply.root, reply.author)).chain(firsts);
        let mut followers: BTreeMap<_, _> = authors.map(|follower| (follower, BY_TAKING_PART)).collect();
        for reply in replies {
            followers.extend(reply.mentioned.iter().map(|user| ((reply.root, *user), position(reply.at))));
        }
        let follow =
            |((root, user), timestamp)| self.set_following(user, (room, root), Some(true), timestamp);
        write_each(Vec::from_iter(followers), follow).await
    }

    /// An entry with its author; `None` if it is removed or damaged, which must not stop the room.
    pub(super) async fn author(&self, room: RoomId, seq: Seq) -> Result<Option<(Seq, UserId)>, StoreError> {
        let before = seq.saturating_sub(1);
        match self.rows_of_bucket(room, bucket_of(before + 1), before, seq, 1).await {
            Ok((rows, _)) => Ok(rows.first().map(|row| (seq, row.from))),
            Err(StoreError::Corrupt(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Marks these replies as read by their authors.
    pub(super) async fn put_thread_marks(
        &self,
        room: RoomId,
        replies: &[Participants],
    ) -> Result<(), StoreError> {
        let read = replies.iter().filter(|reply| reply.marks_read);
        let newest: BTreeMap<_, _> = read.map(|reply| ((reply.root, reply.author), reply.seq)).collect();
        let put = |((root, user), seq)| self.put_thread_mark(user, (room, root), seq);
        write_each(Vec::from_iter(newest), put).await
    }

    async fn put_thread_mark(
        &self,
        user: UserId,
        (room, root): (RoomId, Seq),
        seq: Seq,
    ) -> Result<(), StoreError> {
        let values = (int(seq), int(seq), user.to_bytes(), room.to_bytes(), int(root));
        self.upsert(&self.statements.put_thread_mark, values).await
    }

    pub(super) async fn delete_followed_thread(
        &self,
        user: UserId,
        thread: FollowedThread,
    ) -> Result<(), StoreError> {
        let FollowedThread { room, root, read, .. } = thread;
        let written = self.following_written(user, (room, root)).await?;
        self.set_following(user, (room, root), None, written).await?;
        let values = (int(read), None::<i64>, user.to_bytes(), room.to_bytes(), int(root));
        self.upsert(&self.statements.put_thread_mark, values).await
    }

    async fn following_written(&self, user: UserId, (room, root): (RoomId, Seq)) -> Result<i64, StoreError> {
        let key = (user.to_bytes(), room.to_bytes(), int(root));
        let written: Option<(Option<i64>,)> = self.first(&self.statements.following_written, key).await?;
        Ok(written.and_then(|(written,)| written).unwrap_or(BY_TAKING_PART))
    }

    async fn set_following(
        &self,
        user: UserId,
        (room, root): (RoomId, Seq),
        following: Option<bool>,
        timestamp: i64,
    ) -> Result<(), StoreError> {
        let (user, room, root) = (user.to_bytes(), room.to_bytes(), int(root));
        tokio::try_join!(
            self.upsert(&self.statements.put_thread_follower, (timestamp, following, room, root, user)),
            self.upsert(&self.statements.put_followed_thread, (timestamp, following, user, room, root))
        )
        .map(drop)
    }
}

fn followed_thread(
    (room, root, following, read): (RoomId, Seq, Option<bool>, Option<Seq>),
) -> FollowedThread {
    FollowedThread { room, root, following, read: read.unwrap_or(0) }
}

#[async_trait]
impl Threads for ScyllaStore {
    async fn thread_entries(
        &self,
        room: RoomId,
        first: Seq,
        last: Seq,
        most: usize,
    ) -> Result<Vec<ThreadEntry>, StoreError> {
        let mut entries = Vec::new();
        for bucket in bucket_of(first.max(1))..=bucket_of(last.max(1)) {
            let rest = limit(most - entries.len());
            if rest == 0 {
                break;
            }
            let values = (room.to_bytes(), int(bucket), int(first), int(last), rest);
            let found = self.core.rows(&self.core.statements.thread_entries, values).await?;
            entries.extend(found.into_iter().map(|(root, seq)| ThreadEntry { root, seq }));
        }
        Ok(entries)
    }

    async fn follow_thread(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        following: bool,
        at: Millis,
    ) -> Result<(), StoreError> {
        let core = &self.core;
        // A choice replaces the one before, also if that was made while a clock was ahead.
        let before = core.following_written(user, (room, root)).await?;
        core.set_following(user, (room, root), Some(following), position(at).max(before + 1)).await
    }

    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError> {
        let (core, values) = (&self.core, (room.to_bytes(), int(root)));
        let found: Vec<(UserId, Option<bool>)> =
            core.paged_rows(&core.statements.thread_followers, values).await?;
        Ok(found.into_iter().filter_map(|(user, following)| following?.then_some(user)).collect())
    }

    async fn threads_in(&self, user: UserId, room: RoomId) -> Result<Vec<FollowedThread>, StoreError> {
        let values = (user.to_bytes(), room.to_bytes(), limit(MAX_FOLLOWED));
        let found = self.core.rows(&self.core.statements.threads_in, values).await?;
        Ok(found.into_iter().map(followed_thread).collect())
    }

    async fn threads_after(
        &self,
        user: UserId,
        after: Option<RoomId>,
    ) -> Result<Vec<FollowedThread>, StoreError> {
        let after = after.map_or_else(Vec::new, |room| room.to_bytes().to_vec());
        let values = (user.to_bytes(), after, limit(MAX_FOLLOWED));
        let found = self.core.rows(&self.core.statements.threads_after, values).await?;
        Ok(found.into_iter().map(followed_thread).collect())
    }

    async fn thread_of(&self, user: UserId, room: RoomId, root: Seq) -> Result<FollowedThread, StoreError> {
        let values = (user.to_bytes(), room.to_bytes(), int(root));
        let found = self.core.first(&self.core.statements.thread_of, values).await?;
        let (following, read): (Option<bool>, Option<Seq>) = found.unwrap_or_default();
        Ok(FollowedThread { room, root, following, read: read.unwrap_or(0) })
    }

    async fn put_thread_mark(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        seq: Seq,
    ) -> Result<(), StoreError> {
        self.core.put_thread_mark(user, (room, root), seq).await
    }
}
