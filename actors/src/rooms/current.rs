//! Messages as they are now: from the store, or from the memory of an ephemeral room's owner.

use protocol::{
    Entry, RoomId, Seq, UserId,
    current::CurrentMessage,
    entry::Durability,
    limits::PAGE_ENTRIES,
    threads::ThreadReply,
    timeline::{TimelinePage, TimelineQuery},
};
use store::{
    rules::reading::{readable::Readable, reader::ReadAs, timeline},
    traits::members::UserRoom,
};

use super::{Rooms, unreadable};
use crate::{
    messages::ReadPosition,
    session::{Refusal, store_is_away},
};

impl Rooms {
    /// These messages and replies as they are now, in the same order and each once. Other entries, and those from before what the
    /// user may read, are left out.
    ///
    /// # Errors
    /// As [`Self::page`].
    pub async fn messages(
        &self,
        user: UserId,
        room: RoomId,
        seqs: &[Seq],
    ) -> Result<Vec<CurrentMessage>, Refusal> {
        if self.durability(room).await? == Durability::Durable {
            let readable = self.readable(user, room).await?;
            return readable.messages(seqs).await.map_err(|error| store_is_away(&error));
        }
        let entries = self.recent_page(user, room, None, PAGE_ENTRIES).await?.entries;
        let first_times = seqs.iter().enumerate().filter(|(place, seq)| !seqs[..*place].contains(seq));
        let found = first_times.filter_map(|(_, seq)| entries.iter().find(|entry| entry.seq == *seq));
        Ok(found.filter(|entry| entry.kind.is_message()).map(|message| current(message, &entries)).collect())
    }

    /// A page of messages as they are now. `None` if the thread does not begin with a message that the user may read.
    ///
    /// # Errors
    /// As [`Self::page`].
    pub async fn timeline(
        &self,
        user: UserId,
        room: RoomId,
        query: TimelineQuery,
    ) -> Result<Option<TimelinePage>, Refusal> {
        if self.durability(room).await? == Durability::Durable {
            let readable = self.readable(user, room).await?;
            return timeline::page(&readable, query).await.map_err(|error| store_is_away(&error));
        }
        Ok(timeline::page_of_entries(&self.page(user, room, None, PAGE_ENTRIES).await?, user, query))
    }

    /// How far a member has read, and the newest message that the room shows to them.
    ///
    /// # Errors
    /// As [`Self::page`].
    pub(super) async fn preview(
        &self,
        user: UserId,
        mine: &UserRoom,
    ) -> Result<(ReadPosition, Option<CurrentMessage>), Refusal> {
        let (room, away) = (mine.room.room, |error| store_is_away(&error));
        let blocked = self.context.environment.store.blocked_by(user).await.map_err(away)?;
        if mine.room.durability == Durability::Durable {
            let readable = self.readable(user, room).await?;
            let mut last = readable.last_message().await.map_err(away)?;
            if let Some(hidden) = last.take_if(|last| blocked.contains(&last.entry.from)) {
                let is_blocked = |author| blocked.contains(&author);
                last = readable.last_message_without(hidden.entry.seq, is_blocked).await.map_err(away)?;
            }
            return Ok((self.read_position(user, mine).await?, last));
        }
        let (position, entries) = self.position_and_newest(user, room, PAGE_ENTRIES).await?;
        let is_shown = |entry: &&Entry| {
            !blocked.contains(&entry.from)
                && ThreadReply::is_room_message(&entry.kind, entry.target, entry.body.as_ref())
        };
        Ok((position, entries.iter().rfind(is_shown).map(|message| current(message, &entries))))
    }

    async fn readable(&self, user: UserId, room: RoomId) -> Result<Readable<'_>, Refusal> {
        Readable::of(&*self.context.environment.store, user, ReadAs::Anybody, room).await.map_err(unreadable)
    }
}

/// A message after the newest of its edits among `entries`.
fn current(message: &Entry, entries: &[Entry]) -> CurrentMessage {
    let sent = CurrentMessage::from(message.clone());
    entries.iter().rev().find_map(|edit| sent.edited(edit)).unwrap_or(sent)
}
