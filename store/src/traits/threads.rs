//! Threads: which replies are in them, who follows them, and how far followers have read.

use async_trait::async_trait;
use protocol::{RoomId, Seq, UserId};

use crate::StoreError;
pub use crate::records::derived::{Participants, ThreadEntry};

/// Most threads of a user that are read at once.
pub const MAX_FOLLOWED: usize = 1_000;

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

/// Threads. Their replies and [`Participants`] are written with the log, in [`crate::traits::members::DerivedUpdates`].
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

    /// As [`Self::threads_in`], for the rooms after one: the first [`MAX_FOLLOWED`], by room and the oldest first.
    async fn threads_after(
        &self,
        user: UserId,
        after: Option<RoomId>,
    ) -> Result<Vec<FollowedThread>, StoreError>;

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
