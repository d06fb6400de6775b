//! Threads: which replies are in them, who follows them, and how far followers have read.

use async_trait::async_trait;
use futures_util::future::try_join_all;
use protocol::{RoomId, Seq, UserId, entry::HistoryAccess, limits::MAX_COUNTER};

pub use crate::records::derived::{Participants, ThreadEntry};
use crate::{
    Store, StoreError,
    deleted::{LogEnd, deleted_among},
    members::RoomRecord,
    openings::first_for_member,
};

/// Most threads of a user that are read at once.
pub const MAX_FOLLOWED: usize = 1_000;
/// Memberships of followers that are read at the same time.
const CONCURRENT: usize = 16;

/// A thread as a user sees it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FollowedThread {
    /// The room.
    pub room: RoomId,
    /// The message that began the thread.
    pub root: Seq,
    /// Whether the user is told of replies; `None` if they have never been in the thread.
    pub following: Option<bool>,
    /// The last reply that the user has read.
    pub read: Seq,
}

/// Threads. Their replies and [`Participants`] are written with the log, in [`crate::members::DerivedUpdates`].
#[async_trait]
pub trait Threads: Send + Sync {
    /// Replies in the threads that begin with messages from `first` to `last`, which are at most a bucket of the log apart.
    /// Ordered by thread and reply.
    async fn thread_entries(
        &self,
        room: RoomId,
        first: Seq,
        last: Seq,
        limit: usize,
    ) -> Result<Vec<ThreadEntry>, StoreError>;

    /// A user begins or stops following a thread. `at` orders choices.
    async fn follow_thread(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        following: bool,
        at: protocol::Millis,
    ) -> Result<(), StoreError>;

    /// All users who follow a thread.
    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError>;

    /// The newest [`MAX_FOLLOWED`] threads of a room that a user follows, has read or has stopped following, the newest first.
    async fn threads_in(&self, user: UserId, room: RoomId) -> Result<Vec<FollowedThread>, StoreError>;

    /// Up to [`crate::paging::MAX_EXAMINED`] rooms for which [`Self::threads_in`] finds something, in order.
    async fn rooms_with_threads(&self, user: UserId) -> Result<Vec<RoomId>, StoreError>;

    /// How a user sees a thread.
    async fn thread_of(&self, user: UserId, room: RoomId, root: Seq) -> Result<FollowedThread, StoreError>;

    /// Marks the replies of a thread up to `seq` as read. A mark never moves back.
    async fn put_thread_mark(
        &self,
        user: UserId,
        room: RoomId,
        root: Seq,
        seq: Seq,
    ) -> Result<(), StoreError>;
}

/// Those of these replies that are not deleted.
///
/// # Errors
/// When the store fails.
pub async fn without_deleted(
    store: &dyn Store,
    room: RoomId,
    mut replies: Vec<ThreadEntry>,
) -> Result<Vec<ThreadEntry>, StoreError> {
    if replies.is_empty() {
        return Ok(replies);
    }
    let seqs = replies.iter().map(|reply| reply.seq).collect();
    let deleted = deleted_among(store, room, seqs, LogEnd::read(store, room, MAX_COUNTER).await?).await?;
    replies.retain(|reply| !deleted.contains(&reply.seq));
    Ok(replies)
}

/// As [`Threads::thread_followers`], without those who may not read as far back as the thread begins. They follow it because they
/// were mentioned before they joined, or have left and returned.
///
/// # Errors
/// When the store fails.
pub async fn followers_who_may_read(
    store: &dyn Store,
    room: RoomId,
    root: Seq,
) -> Result<Vec<UserId>, StoreError> {
    let (followers, record, openings) =
        tokio::try_join!(store.thread_followers(room, root), store.room(room), store.openings(room))?;
    let Some(RoomRecord { history, .. }) = record else { return Ok(Vec::new()) };
    if history == HistoryAccess::All && openings.is_empty() {
        return Ok(followers);
    }
    let mut readers = Vec::new();
    for users in followers.chunks(CONCURRENT) {
        let members: Vec<_> = users.iter().map(|user| store.member(room, *user)).collect();
        for member in try_join_all(members).await?.into_iter().flatten() {
            if first_for_member(history, &openings, member.joined_seq) <= root {
                readers.push(member.user);
            }
        }
    }
    Ok(readers)
}
