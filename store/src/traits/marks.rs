//! How far users have read, which unread messages mention them, and when they were last online.

use std::collections::HashSet;

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};

pub use crate::records::rows::AuthorMark;
use crate::{
    Store, StoreError,
    traits::{
        log::LogCounts,
        members::{Concern, Mention},
    },
};

/// Most [`Mention`]s that one query reads, and most mentions by name that are counted in a room.
pub const MAX_MENTIONS: usize = 1_000;
/// Most queries for one user's [`Mention`]s in one room. Only the user's own messages need more than one.
const MAX_MENTION_PAGES: usize = 32;

/// A last-seen time that is this far ahead of a new one comes from a wrong clock, in milliseconds.
pub(crate) const WRONG_CLOCK: Millis = 24 * 60 * 60 * 1_000;

/// How far a user has read a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReadMark {
    /// The reader.
    pub user: UserId,
    /// The room.
    pub room: RoomId,
    /// The last entry that was read.
    pub seq: Seq,
}

/// Read marks, mentions and last-seen times.
#[async_trait]
pub trait Marks: Send + Sync {
    /// Moves a read mark forward and returns its new position. A position behind the current one is ignored.
    async fn put_read_mark(&self, user: UserId, room: RoomId, seq: Seq) -> Result<Seq, StoreError>;

    /// Moves many read marks forward, with one commit if the store has commits. After an error, any of them may have moved.
    async fn put_read_marks(&self, marks: &[ReadMark]) -> Result<(), StoreError> {
        for mark in marks {
            self.put_read_mark(mark.user, mark.room, mark.seq).await?;
        }
        Ok(())
    }

    /// A user's read marks in the order of `rooms`; 0 if there is none. An [`AuthorMark`] is stored soon after its message.
    async fn read_marks(&self, user: UserId, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError>;

    /// The [`Mention`]s of a user, at most [`MAX_MENTIONS`], by room and in order. Those that the user has read may be
    /// missing. A mention is stored soon after its message. Rooms of strangers are among them: see [`mentions_in_rooms`].
    async fn mentions(&self, user: UserId) -> Result<Vec<(RoomId, Mention)>, StoreError>;

    /// As [`Self::mentions`], for one room: the newest up to an entry.
    async fn mentions_upto(&self, user: UserId, room: RoomId, upto: Seq) -> Result<Vec<Mention>, StoreError>;

    /// A user's newest [`Mention`]s in a room, in order, back to the [`MAX_MENTIONS`]th mention by name. So neither read mentions nor
    /// the user's own messages take the place of unread mentions.
    async fn mentions_in(&self, user: UserId, room: RoomId) -> Result<Vec<Mention>, StoreError> {
        let (mut found, mut by_name, mut upto) = (Vec::new(), 0, Seq::MAX >> 1);
        for _ in 0..MAX_MENTION_PAGES {
            let page = self.mentions_upto(user, room, upto).await?;
            let is_last = page.len() < MAX_MENTIONS;
            for mention in page.into_iter().rev() {
                if by_name == MAX_MENTIONS {
                    break;
                }
                by_name += usize::from(mention.concern == Concern::Mentioned);
                upto = mention.seq.saturating_sub(1);
                found.push(mention);
            }
            if is_last || by_name == MAX_MENTIONS {
                break;
            }
        }
        found.reverse();
        Ok(found)
    }

    /// Removes a user's mentions in a room up to this entry.
    async fn delete_mentions(&self, user: UserId, room: RoomId, upto: Seq) -> Result<(), StoreError>;

    /// Records when a user was last online. An earlier time than the stored one is ignored, unless that is more
    /// than a day ahead.
    async fn put_last_seen(&self, user: UserId, at: Millis) -> Result<(), StoreError>;

    /// Forgets what a user has read in a room, and which of its threads they follow. What follows from the log may be derived again.
    async fn delete_marks(&self, user: UserId, room: RoomId) -> Result<(), StoreError>;

    /// Forgets when a user was last seen.
    async fn delete_last_seen(&self, user: UserId) -> Result<(), StoreError>;

    /// When these users were last online, in the order of `users`.
    async fn last_seen(&self, users: &[UserId]) -> Result<Vec<Option<Millis>>, StoreError>;
}

/// A user's mentions in these rooms, as [`Marks::mentions_in`] finds them. Those in other rooms take none of their places.
///
/// # Errors
/// When the store fails.
pub async fn mentions_in_rooms(
    store: &dyn Store,
    user: UserId,
    rooms: &[RoomId],
) -> Result<Vec<(RoomId, Mention)>, StoreError> {
    let mut mentions = store.mentions(user).await?;
    // The list may be cut in its last room.
    let cut = mentions.last().map(|(room, _)| *room).filter(|_| mentions.len() >= MAX_MENTIONS);
    let is_cut = |room: &RoomId| cut.is_some_and(|cut| *room >= cut);
    let wanted: HashSet<&RoomId> = rooms.iter().collect();
    mentions.retain(|(room, _)| wanted.contains(room) && !is_cut(room));
    for room in rooms {
        if is_cut(room) {
            mentions
                .extend(store.mentions_in(user, *room).await?.into_iter().map(|mention| (*room, mention)));
        }
    }
    Ok(mentions)
}

/// As [`crate::RoomLog::log_counts`] for the read marks of a user, each with the mark that it was counted from.
///
/// A room whose owner has crashed lacks the last [`AuthorMark`]s until it is used again. So if one of them is this user's, the mark
/// is moved here. It is stored before it is returned: nobody sees a mark that could go back.
///
/// # Errors
/// When the store can't be read.
pub async fn count_unread(
    store: &dyn Store,
    user: UserId,
    marks: &[(RoomId, Seq)],
) -> Result<Vec<(Seq, LogCounts)>, StoreError> {
    let logs = store.log_counts(marks).await?;
    let mut counted = Vec::with_capacity(logs.len());
    for ((room, mark), log) in marks.iter().copied().zip(logs) {
        let own = log.authors.iter().rfind(|author| author.user == user).map(|author| author.seq);
        match own {
            Some(own) if store.put_read_mark(user, room, own).await.is_ok() => {
                counted.push((own, store.log_counts(&[(room, own)]).await?.pop().unwrap_or(log)));
            }
            Some(_) | None => counted.push((mark, log)),
        }
    }
    Ok(counted)
}
