//! The messages that don't count as unread for one user although they are after their read mark: those of users whom they have
//! blocked, and those that they have ticked off.
//!
//! A room's totals include them, so they are subtracted like deleted messages. To find them, the log has to be read. Only users who
//! have blocked somebody or ticked something off cause that, and they share what was read.

use std::{
    collections::{BTreeMap, BTreeSet},
    num::NonZeroUsize,
    sync::{Arc, Mutex, PoisonError},
};

use lru::LruCache;
use protocol::{Millis, RoomId, Seq, UserId};

use super::{item_states::ItemStates, unread::DeletedMessages};
use crate::{
    Store, StoreError,
    traits::{
        documents::Records,
        log::{BUCKET_ROWS, Row},
        log_index::PAGE_ROWS,
    },
};

/// Blocked users' messages are subtracted within so many of the newest entries of a room, and their mentions by name everywhere.
pub const BLOCK_DEPTH: u64 = BUCKET_ROWS;
/// Rooms whose authors are remembered, each in at most 128 KiB. Beyond that, the least recently used are read again.
const MAX_ROOMS: NonZeroUsize = NonZeroUsize::new(1_000).expect("not zero");

/// What one user has chosen not to count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Exclusions {
    /// In order.
    blocked: Vec<UserId>,
    /// The items of each room that are ticked off, in order.
    done: BTreeMap<RoomId, Vec<Seq>>,
}

impl Exclusions {
    /// Reads the user's blocks and ticks.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn load(store: &dyn Store, user: UserId, now: Millis) -> Result<Self, StoreError> {
        let states = Records::<ItemStates>::new(store);
        let (blocked, states) = tokio::try_join!(store.blocked_by(user), states.list_all(user.as_u128()))?;
        let done = states.into_iter().map(|states| (states.room, states.without_expired(now).done()));
        Ok(Self::new(blocked, done))
    }

    /// `done` has the items of each room in order.
    pub fn new(mut blocked: Vec<UserId>, done: impl IntoIterator<Item = (RoomId, Vec<Seq>)>) -> Self {
        blocked.sort_unstable();
        Self { blocked, done: done.into_iter().filter(|(_, seqs)| !seqs.is_empty()).collect() }
    }

    /// The blocked users, in order.
    pub fn blocked(&self) -> &[UserId] {
        &self.blocked
    }

    /// Whether this author is blocked.
    pub fn blocks(&self, author: UserId) -> bool {
        self.blocked.binary_search(&author).is_ok()
    }

    /// The items of a room after this entry that are ticked off.
    pub fn done_after(&self, room: RoomId, after: Seq) -> &[Seq] {
        self.done.get(&room).map_or(&[], |seqs| &seqs[seqs.partition_point(|seq| *seq <= after)..])
    }

    /// Whether a message of the room after this entry may be excluded.
    pub fn apply_after(&self, room: RoomId, after: Seq) -> bool {
        !self.blocked.is_empty() || !self.done_after(room, after).is_empty()
    }
}

/// The part of a room's log in which a user's unread messages are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnreadPart {
    /// The room.
    pub room: RoomId,
    /// The user's read mark.
    pub mark: Seq,
    /// A committed entry.
    pub head: Seq,
    /// The messages that mention the user by name.
    pub mentions: Vec<Seq>,
    /// Whether a message in it may mention everybody.
    pub has_room_mentions: bool,
}

/// A message that its room's totals include.
#[derive(Clone, Copy)]
struct Counted {
    seq: Seq,
    author: UserId,
    mentions_room: bool,
}

impl Counted {
    /// An erased message is subtracted for everybody.
    fn of(row: &Row) -> Option<Self> {
        let counts = row.body.as_ref().map(|_| row.own_counts()).filter(|counts| counts.messages > 0)?;
        Some(Self { seq: row.seq, author: row.from, mentions_room: counts.room_mentions > 0 })
    }
}

/// The messages after one entry of a log, and up to another.
#[derive(Default)]
struct Span {
    after: Seq,
    upto: Seq,
    messages: Vec<Counted>,
}

impl Span {
    /// Reads what is missing of this part.
    async fn extend(
        &mut self,
        store: &dyn Store,
        room: RoomId,
        after: Seq,
        upto: Seq,
    ) -> Result<(), StoreError> {
        if after > self.upto {
            *self = Self { after, upto: after, messages: Vec::new() };
        }
        if after < self.after {
            self.messages.splice(..0, read(store, room, after, self.after).await?);
            self.after = after;
        }
        if upto > self.upto {
            self.messages.extend(read(store, room, self.upto, upto).await?);
            self.upto = upto;
        }
        Ok(())
    }

    fn trim(&mut self) {
        self.after = self.after.max(self.upto.saturating_sub(BLOCK_DEPTH));
        self.messages.drain(..self.messages.partition_point(|message| message.seq <= self.after));
    }
}

async fn read(
    store: &dyn Store,
    room: RoomId,
    mut after: Seq,
    upto: Seq,
) -> Result<Vec<Counted>, StoreError> {
    let mut messages = Vec::new();
    while after < upto {
        let rows = store.committed_rows_after(room, after, upto, PAGE_ROWS).await?;
        messages.extend(rows.iter().filter_map(Counted::of));
        after = rows.last().map_or(upto, |row| row.seq);
    }
    Ok(messages)
}

/// Who has written the newest messages of rooms, as far as that was needed. Rows never change their authors, so it is never outdated.
pub struct Authorship(Mutex<LruCache<RoomId, Arc<tokio::sync::Mutex<Span>>>>);

impl Default for Authorship {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(MAX_ROOMS)))
    }
}

impl Authorship {
    /// The messages in this part of a log that don't count for the user.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn excluded(
        &self,
        store: &dyn Store,
        exclusions: &Exclusions,
        UnreadPart { room, mark, head, mentions, has_room_mentions }: &UnreadPart,
    ) -> Result<DeletedMessages, StoreError> {
        let done = exclusions.done_after(*room, *mark);
        let (mut named, mut messages) = (BTreeSet::from_iter(done.iter().copied()), Vec::new());
        if !exclusions.blocked.is_empty() {
            let (after, span) = (head.saturating_sub(BLOCK_DEPTH).max(*mark), self.span(*room));
            let mut span = span.lock().await;
            span.extend(store, *room, after, *head).await?;
            messages.extend(span.messages.iter().filter(|message| message.seq > after));
            span.trim();
            named.extend(mentions);
            named.retain(|seq| (mark + 1..=after).contains(seq));
        }
        named.retain(|seq| seq <= head);
        // A mention by name counts, so its row could only add that it mentions everybody.
        let is_known = |seq: &Seq| !has_room_mentions && done.contains(seq) && mentions.contains(seq);
        let known = Vec::from_iter(named.extract_if(.., is_known).map(|seq| (seq, false)));
        if !named.is_empty() {
            messages.extend(store.rows_at(*room, &named).await?.iter().filter_map(Counted::of));
        }
        let is_excluded = |message: &Counted| {
            (mark + 1..=*head).contains(&message.seq)
                && (exclusions.blocks(message.author) || done.binary_search(&message.seq).is_ok())
        };
        Ok(messages
            .into_iter()
            .filter(is_excluded)
            .map(|message| (message.seq, message.mentions_room))
            .chain(known)
            .collect())
    }

    fn span(&self, room: RoomId) -> Arc<tokio::sync::Mutex<Span>> {
        Arc::clone(self.0.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(room, Arc::default))
    }
}
