//! Threads: replies to a message that are read beside the room.

use std::ops::RangeInclusive;

use protocol::{RoomId, Seq, UserId, current::CurrentMessage};
use store::{
    rules::reading::{
        readable::Readable, reader::ReadAs, thread_readers::without_deleted, timeline::thread_replies,
    },
    traits::threads::{FollowedThread, ThreadEntry},
};

use crate::{error::Error, messages::Messages};

/// Some replies of a thread, as they are now.
pub struct ThreadPart {
    /// Its first message.
    pub root: CurrentMessage,
    /// The replies, the oldest first.
    pub entries: Vec<CurrentMessage>,
    /// How many it has in all, without deleted ones.
    pub replies: u64,
    /// Whether the reader follows it, and how far they have read.
    pub mine: FollowedThread,
    /// The last of `entries`, if more follow.
    pub next: Option<Seq>,
}

impl Messages {
    /// The replies to those of these messages that the user may read, without deleted ones.
    pub async fn replies_to(
        &self,
        user: UserId,
        room: RoomId,
        roots: RangeInclusive<Seq>,
    ) -> Result<Vec<ThreadEntry>, Error> {
        let readable = Readable::if_any(&*self.store, user, ReadAs::Anybody, room).await?;
        let first = readable.and_then(|readable| roots.clone().find(|root| readable.contains(*root)));
        let Some(first) = first else { return Ok(Vec::new()) };
        let replies = thread_replies(&*self.store, room, first, *roots.end()).await?;
        Ok(without_deleted(&*self.store, room, replies).await?)
    }

    /// The replies after `after` in the thread that begins at `seq`.
    pub async fn thread(
        &self,
        user: UserId,
        room: RoomId,
        seq: Seq,
        after: Seq,
        limit: usize,
    ) -> Result<ThreadPart, Error> {
        let root = self.message(user, room, seq).await?;
        let all = thread_replies(&*self.store, room, seq, seq).await?;

        let mut wanted: Vec<Seq> = all.iter().map(|reply| reply.seq).filter(|seq| *seq > after).collect();

        let has_more = wanted.len() > limit;
        wanted.truncate(limit);
        let next = wanted.last().copied().filter(|_| has_more);
        let entries = self.current(user, room, &wanted).await?;
        let mine = self.store.thread_of(user, room, seq).await?;
        let replies = without_deleted(&*self.store, room, all).await?.len() as u64;
        Ok(ThreadPart { root, entries, replies, mine, next })
    }

    /// Begins or stops following a thread, and advances the user's read mark in it.
    pub async fn change_thread(
        &self,
        user: UserId,
        room: RoomId,
        seq: Seq,
        following: Option<bool>,
        read: Option<Seq>,
    ) -> Result<(), Error> {
        self.message(user, room, seq).await?;
        let before = self.store.thread_of(user, room, seq).await?;
        if before.following.is_none() && before.read == 0 {
            self.new_threads.take(&self.quotas.quota_holder(user).await?)?;
        }
        if let Some(following) = following {
            self.store.follow_thread(user, room, seq, following, self.clock.now()).await?;
            self.users.thread_changed(user, room, seq);
        }
        if let Some(read) = read {
            let newest =
                thread_replies(&*self.store, room, seq, seq).await?.last().map_or(0, |last| last.seq);
            let read = read.min(newest);
            self.store.put_thread_mark(user, room, seq, read).await?;
            self.users.thread_read(user, room, seq, read);
        }
        Ok(())
    }
}
