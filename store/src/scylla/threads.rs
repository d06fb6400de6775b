//! Threads. Who follows one is stored under the user and under the thread. That somebody follows by taking part has the oldest
//! timestamp, so that it never overrides a choice.

use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Millis, RoomId, Seq, UserId};

use super::{
    Core, FAN_OUT, ScyllaStore,
    codec::{bits, int, limit, position},
};
use crate::{
    StoreError, Threads,
    log::bucket_of,
    threads::{FollowedThread, MAX_FOLLOWED, ThreadEntry},
};

/// The timestamp of those who follow by taking part.
const BY_TAKING_PART: i64 = 1;

impl Core {
    pub(super) async fn put_thread_entries(
        &self,
        room: RoomId,
        entries: &[ThreadEntry],
    ) -> Result<(), StoreError> {
        for entry in entries {
            let bucket = int(bucket_of(entry.root.max(1)));
            let values = (room.to_bytes(), bucket, int(entry.root), int(entry.seq));
            self.upsert(&self.statements.put_thread_entry, values).await?;
        }
        Ok(())
    }

    async fn set_following(
        &self,
        user: UserId,
        (room, root): (RoomId, Seq),
        following: bool,
        timestamp: i64,
    ) -> Result<(), StoreError> {
        let (user, room, root) = (user.to_bytes(), room.to_bytes(), int(root));
        let values = (timestamp, following, room, root, user);
        self.upsert(&self.statements.put_thread_follower, values).await?;
        self.upsert(&self.statements.put_followed_thread, (timestamp, following, user, room, root)).await
    }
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
            let found: Vec<(i64, i64)> = self.core.rows(&self.core.statements.thread_entries, values).await?;
            let entry = |(root, seq): (i64, i64)| ThreadEntry {
                root: root.cast_unsigned(),
                seq: seq.cast_unsigned(),
            };
            entries.extend(found.into_iter().map(entry));
        }
        Ok(entries)
    }

    async fn join_thread(&self, room: RoomId, root: Seq, users: &[UserId]) -> Result<(), StoreError> {
        stream::iter(users.to_vec())
            .map(|user| self.core.set_following(user, (room, root), true, BY_TAKING_PART))
            .buffer_unordered(FAN_OUT)
            .try_collect()
            .await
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
        let key = (user.to_bytes(), room.to_bytes(), int(root));
        let written: Option<(Option<i64>,)> = core.first(&core.statements.following_written, key).await?;
        let before = written.and_then(|(written,)| written).unwrap_or(BY_TAKING_PART);
        core.set_following(user, (room, root), following, position(at).max(before + 1)).await
    }

    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError> {
        let values = (room.to_bytes(), int(root), limit(MAX_FOLLOWED));
        let found: Vec<(Vec<u8>, Option<bool>)> =
            self.core.rows(&self.core.statements.thread_followers, values).await?;
        let following = found.into_iter().filter(|(_, following)| *following == Some(true));
        following.map(|(user, _)| Ok(UserId::from_u128(bits(&user)?))).collect()
    }

    async fn threads_of(&self, user: UserId) -> Result<Vec<FollowedThread>, StoreError> {
        type Columns = (Vec<u8>, i64, Option<bool>, Option<i64>);
        let values = (user.to_bytes(), limit(MAX_FOLLOWED));
        let found: Vec<Columns> = self.core.rows(&self.core.statements.threads_of, values).await?;
        let thread = |(room, root, following, read): Columns| {
            let (room, root) = (RoomId::from_u128(bits(&room)?), root.cast_unsigned());
            Ok(FollowedThread { room, root, following, read: read.unwrap_or(0).cast_unsigned() })
        };
        found.into_iter().map(thread).collect()
    }

    async fn thread_of(&self, user: UserId, room: RoomId, root: Seq) -> Result<FollowedThread, StoreError> {
        let values = (user.to_bytes(), room.to_bytes(), int(root));
        let found: Option<(Option<bool>, Option<i64>)> =
            self.core.first(&self.core.statements.thread_of, values).await?;
        let (following, read) = found.unwrap_or_default();
        Ok(FollowedThread { room, root, following, read: read.unwrap_or(0).cast_unsigned() })
    }

    async fn put_thread_mark(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        seq: Seq,
    ) -> Result<(), StoreError> {
        let values = (int(seq), int(seq), user.to_bytes(), room.to_bytes(), int(root));
        self.core.upsert(&self.core.statements.put_thread_mark, values).await
    }
}
