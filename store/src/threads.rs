//! Threads: which replies are in them, who follows them, and how far followers have read.

use async_trait::async_trait;
use protocol::{RoomId, Seq, UserId, limits::MAX_COUNTER, mentions::Mentions};

use crate::{
    Store, StoreError,
    log::{Row, bucket_of},
    reader::newest_deletions,
};

/// Most followers of a thread, and most threads that a user follows.
pub const MAX_FOLLOWED: usize = 1_000;

/// A reply in a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ThreadEntry {
    /// The message that began the thread.
    pub root: Seq,
    /// The reply.
    pub seq: Seq,
}

impl ThreadEntry {
    /// The place of a row in a thread.
    pub fn of(row: &Row) -> Option<Self> {
        let reply = protocol::threads::ThreadReply::of(&row.kind, row.target, row.body.as_ref()?)?;
        Some(Self { root: reply.root, seq: row.seq })
    }
}

/// Who takes part in a thread by one reply. These users and the author of the first message follow the thread, unless they have
/// ended that before. The author of the reply has read it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Participants {
    /// The message that began the thread.
    pub root: Seq,
    /// The reply.
    pub seq: Seq,
    /// Its author.
    pub author: UserId,
    /// Those whom it mentions by name.
    pub mentioned: Vec<UserId>,
}

impl Participants {
    /// Those of a row, if it is a reply in a thread.
    pub fn of(row: &Row) -> Option<Self> {
        let ThreadEntry { root, seq } = ThreadEntry::of(row)?;
        let mentioned = Mentions::of(&row.kind, row.body.as_ref()?).unwrap_or_default().users;
        Some(Self { root, seq, author: row.from, mentioned })
    }

    /// The author and the mentioned users.
    pub(crate) fn users(&self) -> impl Iterator<Item = UserId> + Send {
        self.mentioned.iter().copied().chain([self.author])
    }
}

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

    /// Up to [`MAX_FOLLOWED`] users who follow a thread.
    async fn thread_followers(&self, room: RoomId, root: Seq) -> Result<Vec<UserId>, StoreError>;

    /// Up to [`MAX_FOLLOWED`] threads that a user follows, has read or has stopped following.
    async fn threads_of(&self, user: UserId) -> Result<Vec<FollowedThread>, StoreError>;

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

/// As [`Threads::thread_entries`], without deleted replies.
///
/// # Errors
/// When the store fails.
pub async fn replies(
    store: &dyn Store,
    room: RoomId,
    first: Seq,
    last: Seq,
    limit: usize,
) -> Result<Vec<ThreadEntry>, StoreError> {
    let mut replies = store.thread_entries(room, first, last, limit).await?;
    if replies.is_empty() {
        return Ok(replies);
    }
    let mut deleted = newest_deletions(store, room, MAX_COUNTER).await?;
    let mut seqs: Vec<Seq> = replies.iter().map(|reply| reply.seq).collect();
    seqs.sort_unstable();
    for seqs in seqs.chunk_by(|one, next| bucket_of(*one) == bucket_of(*next)) {
        if let (Some(first), Some(last)) = (seqs.first(), seqs.last()) {
            deleted
                .extend(store.deletions(room, *first, *last).await?.iter().map(|deletion| deletion.target));
        }
    }
    replies.retain(|reply| !deleted.contains(&reply.seq));
    Ok(replies)
}
