//! The definition of "unread": a message is unread if the user can still read its content, and it is after their read mark in its
//! room or thread. [`crate::rules::read_marks::unread`] counts the same messages from totals, and [`crate::rules::notifications::notify`] decides which of them notify.

use std::collections::HashMap;

use protocol::{Entry, Millis, RoomId, Seq, UserId, threads::ThreadReply};

use super::item_states::ItemStates;
use crate::{
    Store, StoreError,
    rules::reading::openings::first_for_member,
    traits::{log::Row, threads::FollowedThread},
};

/// How far a member has read a room and its threads. The mark of a thread, and the states of inbox items, are looked up once, when
/// they are needed.
pub struct ReadState<'a> {
    pub(crate) store: &'a dyn Store,
    pub(crate) user: UserId,
    pub(crate) room: RoomId,
    pub(crate) joined_seq: Seq,
    mark: Seq,
    /// The first entry that the member may read, once it was needed.
    first_readable: Option<Seq>,
    threads: HashMap<Seq, FollowedThread>,
    states: Option<ItemStates>,
}

impl<'a> ReadState<'a> {
    /// For a caller who knows the room's mark. It is never before `joined_seq`.
    pub fn new(store: &'a dyn Store, user: UserId, room: RoomId, joined_seq: Seq, mark: Seq) -> Self {
        Self {
            store,
            user,
            room,
            joined_seq,
            mark: mark.max(joined_seq),
            first_readable: None,
            threads: HashMap::new(),
            states: None,
        }
    }

    /// As [`Self::new`], with the stored mark.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn load(
        store: &'a dyn Store,
        user: UserId,
        room: RoomId,
        joined_seq: Seq,
    ) -> Result<Self, StoreError> {
        let mark = store.read_marks(user, &[room]).await?.pop().unwrap_or(0);
        Ok(Self::new(store, user, room, joined_seq, mark))
    }

    /// The member.
    pub const fn user(&self) -> UserId {
        self.user
    }

    /// Moves the room's mark to this entry if it is a message with which the member has read the room. The store derives that mark a
    /// moment later.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn note_author(&mut self, entry: &Entry) -> Result<(), StoreError> {
        if entry.from == self.user && entry.seq > self.mark {
            let rows = self.store.rows_at(self.room, &[entry.seq].into()).await?;
            self.mark = rows.iter().find_map(Row::author_mark).map_or(self.mark, |mark| mark.seq);
        }
        Ok(())
    }

    /// Whether a message, or a reaction in an inbox, is unread. Pass only entries that the member may read, and deleted ones without
    /// their bodies. Whatever the room shows is compared with the room's mark, and other replies with their thread's. If the member may
    /// not read the start of a thread, they can't move its mark, so the room's counts.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn is_unread(&mut self, entry: &Entry) -> Result<bool, StoreError> {
        let Some(body) = entry.body.as_ref().filter(|_| entry.from != self.user && !entry.is_imported())
        else {
            return Ok(false);
        };
        let mark = match ThreadReply::of(&entry.kind, entry.target, body) {
            Some(ThreadReply { root, also_in_room: false }) if self.may_read(root).await? => {
                self.thread(root).await?.read
            }
            Some(_) | None => self.mark,
        };
        Ok(entry.seq > mark)
    }

    pub(crate) async fn is_ticked_off(&mut self, seq: Seq, now: Millis) -> Result<bool, StoreError> {
        let states = match &self.states {
            Some(states) => states,
            None => self.states.insert(ItemStates::load(self.store, self.user, self.room, now).await?),
        };
        Ok(states.is_unread(seq) == Some(false))
    }

    async fn may_read(&mut self, seq: Seq) -> Result<bool, StoreError> {
        if seq < self.joined_seq && self.first_readable.is_none() {
            let (room, openings) =
                tokio::try_join!(self.store.room(self.room), self.store.openings(self.room))?;
            self.first_readable = room.map(|room| first_for_member(room.history, &openings, self.joined_seq));
        }
        Ok(self.first_readable.is_none_or(|first| seq >= first))
    }

    pub(crate) async fn thread(&mut self, root: Seq) -> Result<FollowedThread, StoreError> {
        if let Some(thread) = self.threads.get(&root) {
            return Ok(*thread);
        }
        let thread = self.store.thread_of(self.user, self.room, root).await?;
        self.threads.insert(root, thread);
        Ok(thread)
    }
}
