//! How far members have read.
//!
//! A room that stores no messages counts them anew in each incarnation. Only its owner knows its newest one, and a read
//! mark is valid within one incarnation.

use protocol::{Entry, ErrorCode, Incarnation, RoomId, Seq, UserId, entry::Durability, server::Page};
use store::{
    StoreError,
    rules::read_marks::exclusions::Exclusions,
    traits::{marks, members::UserRoom},
};

use super::Rooms;
use crate::{
    messages::ReadPosition,
    remote::Location,
    session::{Refusal, store_is_away},
    users::Users,
};

/// Bits of a stored mark of an ephemeral room that hold the sequence number. The incarnation is above them, so a later
/// one always has the higher mark.
const SEQ_BITS: u32 = 32;

impl Rooms {
    /// The newest entry of a member's room, and how far the member has read.
    ///
    /// # Errors
    /// When the store fails, or the owner of an ephemeral room can't be reached.
    pub async fn read_position(&self, user: UserId, mine: &UserRoom) -> Result<ReadPosition, Refusal> {
        if mine.room.durability == Durability::Ephemeral {
            return self.ephemeral_position(user, mine.room.room).await;
        }
        self.durable_position(user, mine).await.map_err(|error| store_is_away(&error))
    }

    /// The same in an ephemeral room.
    pub(crate) async fn ephemeral_position(
        &self,
        user: UserId,
        room: RoomId,
    ) -> Result<ReadPosition, Refusal> {
        Ok(self.position_and_newest(user, room, 1).await?.0)
    }

    /// The same, with up to `limit` of the newest entries.
    ///
    /// Without an actor the room has no entries. To start one would cost a claim in the store, and memory for minutes, for each
    /// such room of each member who connects.
    pub(super) async fn position_and_newest(
        &self,
        user: UserId,
        room: RoomId,
        limit: usize,
    ) -> Result<(ReadPosition, Vec<Entry>), Refusal> {
        if self.locate(room) == Location::Local && !self.is_active(room) {
            return Ok(Default::default());
        }
        let Page { incarnation, head, entries, .. } = self.recent_page(user, room, None, limit).await?;
        let mark = self.stored_mark(user, marks_of(room)).await;
        let read = from_stored(incarnation, mark.map_err(|error| store_is_away(&error))?).min(head);
        Ok((ReadPosition { head, read, unread: head - read, mentions: 0 }, entries))
    }

    async fn durable_position(&self, user: UserId, mine: &UserRoom) -> Result<ReadPosition, StoreError> {
        let (store, room) = (&*self.context.environment.store, mine.room.room);
        let head = self.stored_head(room).await?;
        let mark = self.stored_mark(user, room).await?.max(mine.unread_after());
        let (read, log) = marks::count_unread(store, user, &[(room, mark)]).await?.pop().unwrap_or_default();
        let (unread, mut by_name, mut exclusions) = (&self.context.unread, Vec::new(), Exclusions::default());
        if log.unread().messages > 0 {
            (by_name, exclusions) = tokio::try_join!(store.mentions_in(user, room), unread.exclusions(user))?;
        }
        Ok(ReadPosition { head, ..unread.position(&exclusions, room, read, log, &by_name).await? })
    }

    async fn stored_head(&self, room: RoomId) -> Result<Seq, StoreError> {
        Ok(self.context.environment.store.heads(&[room]).await?.first().copied().unwrap_or(0))
    }

    async fn stored_mark(&self, user: UserId, room: RoomId) -> Result<Seq, StoreError> {
        Ok(self.context.environment.store.read_marks(user, &[room]).await?.first().copied().unwrap_or(0))
    }

    /// The messages that would be unread if the user's mark were at `after`, as far as the user may read them.
    ///
    /// # Errors
    /// As [`Self::page`].
    pub async fn unread_after(&self, user: UserId, room: RoomId, after: Seq) -> Result<u64, Refusal> {
        let page = self.page(user, room, None, 1).await?;
        let after = after.max(page.first.saturating_sub(1)).min(page.head);
        if self.durability(room).await? == Durability::Ephemeral {
            return Ok(page.head - after);
        }
        let count = async {
            let (store, unread, wanted) =
                (&self.context.environment.store, &self.context.unread, [(room, after)]);
            let (mut logs, blocked) = tokio::try_join!(store.log_counts(&wanted), store.blocked_by(user))?;
            unread
                .position(&Exclusions::new(blocked, []), room, after, logs.pop().unwrap_or_default(), &[])
                .await
        };
        Ok(count.await.map_err(|error| store_is_away(&error))?.unread)
    }

    /// As [`Self::mark_read`] for a user who has the room open, without a read and without waiting: the mark is stored within a
    /// second, and then sent to the user's sessions. `false` if that is not possible, and nothing was done.
    pub fn mark_read_later(&self, user: UserId, room: RoomId, seq: Seq) -> bool {
        let is_in_log = self.context.audiences.durable_head(room).is_some_and(|head| seq <= head);
        is_in_log && self.context.pending_marks.add(user, room, seq)
    }

    /// Marks everything up to `seq` as read, and sends the mark to the user's sessions. Beyond the newest entry, the
    /// mark is at the newest entry.
    ///
    /// # Errors
    /// When the store fails, or the user is not a member of the room.
    pub async fn mark_read(
        &self,
        users: &Users,
        user: UserId,
        room: RoomId,
        seq: Seq,
    ) -> Result<(), Refusal> {
        let store = &self.context.environment.store;
        let member = store.member(room, user).await.map_err(|error| store_is_away(&error))?;
        if !member.is_some_and(|member| member.is_joined()) {
            return Err(Refusal::new(ErrorCode::NotAMember, "only members may read a room"));
        }
        let seq = if self.durability(room).await? == Durability::Ephemeral {
            let page = self.recent_page(user, room, None, 1).await?;
            let mark = to_stored(page.incarnation, seq.min(page.head));
            let stored = store.put_read_mark(user, marks_of(room), mark).await;
            from_stored(page.incarnation, stored.map_err(|error| store_is_away(&error))?)
        } else {
            let mark = seq.min(self.stored_head(room).await.map_err(|error| store_is_away(&error))?);
            store.put_read_mark(user, room, mark).await.map_err(|error| store_is_away(&error))?
        };
        users.show_read_mark(user, room, seq);
        self.context.author_marks.told(user, room, seq);
        Ok(())
    }
}

/// The id under which the marks of an ephemeral room are stored. Under its own id, release `d61934f` has stored marks
/// that count the entries of its log.
fn marks_of(room: RoomId) -> RoomId {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 read marks of an ephemeral room");
    hasher.update(&room.to_bytes());
    let mut id = [0; 16];
    id.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
    RoomId::from_bytes(id)
}

fn to_stored(Incarnation(incarnation): Incarnation, seq: Seq) -> Seq {
    let incarnation = incarnation.min(u64::from(u32::MAX >> 1));
    incarnation << SEQ_BITS | seq.min(u64::from(u32::MAX))
}

/// The mark in this incarnation; 0 if the stored one is of another.
fn from_stored(incarnation: Incarnation, stored: Seq) -> Seq {
    let begin = to_stored(incarnation, 0);
    if stored >> SEQ_BITS == begin >> SEQ_BITS { stored - begin } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_valid_in_its_incarnation_and_below_those_of_later_ones() {
        let old = to_stored(Incarnation(7), 500);
        assert_eq!(from_stored(Incarnation(7), old), 500);
        assert_eq!(from_stored(Incarnation(8), old), 0);
        assert!(to_stored(Incarnation(8), 1) > old);
        assert!(
            i64::try_from(to_stored(Incarnation(u64::MAX), u64::MAX)).is_ok(),
            "databases have signed numbers"
        );
    }
}
