//! How far users have read, which unread messages mention them, and when they were last online.

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};

use crate::StoreError;

/// Most mentions that are read of one user.
pub const MAX_MENTIONS: usize = 1_000;

/// A last-seen time that is this far ahead of a new one comes from a wrong clock, in milliseconds.
pub(crate) const WRONG_CLOCK: Millis = 24 * 60 * 60 * 1_000;

/// Read marks, mentions and last-seen times.
#[async_trait]
pub trait Marks: Send + Sync {
    /// Moves a read mark forward and returns its new position. A position behind the current one is ignored.
    async fn put_read_mark(&self, user: UserId, room: RoomId, seq: Seq) -> Result<Seq, StoreError>;

    /// A user's read marks in the order of `rooms`; 0 if there is none.
    async fn read_marks(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError>;

    /// The newest messages that mention a user, at most [`MAX_MENTIONS`], by room and in order. Those that the user has read may
    /// be missing. A mention is stored soon after its message.
    async fn mentions(&self, user: UserId) -> Result<Vec<(RoomId, Seq)>, StoreError>;

    /// Removes a user's mentions in a room up to this entry.
    async fn delete_mentions(&self, user: UserId, room: RoomId, upto: Seq) -> Result<(), StoreError>;

    /// Records when a user was last online. An earlier time than the stored one is ignored, unless that is more
    /// than a day ahead.
    async fn put_last_seen(&self, user: UserId, at: Millis) -> Result<(), StoreError>;

    /// When these users were last online, in the order of `users`.
    async fn last_seen(&self, users: &[UserId]) -> Result<Vec<Option<Millis>>, StoreError>;
}
