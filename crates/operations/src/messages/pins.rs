//! The pinned messages of a room.

use protocol::{
    ErrorCode, RoomId, Seq, UserId,
    current::CurrentMessage,
    entry::Durability,
    moderation::{PINS, Pins},
};
use store::{
    records::request_writers::request_writer,
    rules::reading::{pins, pins::MAX_PINS, readable::Readable, reader::ReadAs},
};

use crate::{error::Error, messages::Messages, room_access::RoomAccess};

/// How often a change is tried when others change the list at the same time.
const ATTEMPTS: usize = 5;

impl Messages {
    /// The pinned messages that the user may read, without deleted ones.
    pub async fn pinned(&self, user: UserId, room: RoomId) -> Result<Vec<CurrentMessage>, Error> {
        let pinned = {
            // Members hear of a change before it is noted where the new list is, and then ask for it.
            let _no_change = self.pins.read().await;
            pins::read(&*self.store, room).await?
        };
        let mut items =
            if pinned.is_empty() { Vec::new() } else { self.current(user, room, &pinned).await? };
        items.retain(|message| message.entry.masked.is_none());
        Ok(items)
    }

    /// Pins or unpins a message.
    pub async fn set_pinned(
        &self,
        user: UserId,
        access: RoomAccess,
        seq: Seq,
        is_pinned: bool,
    ) -> Result<(), Error> {
        let room = access.id();
        // Decided first, so that no answer tells whether a message is pinned that the user may not read.
        if is_pinned {
            if access.room.durability == Durability::Ephemeral {
                return Err(Error::new(ErrorCode::Invalid, "the messages of this room are not stored"));
            }
            self.undeleted_message(user, room, seq).await?;
        } else if !Readable::if_any(&*self.store, user, ReadAs::Member, room)
            .await?
            .is_some_and(|of| of.contains(seq))
        {
            return Ok(());
        }
        // Members hear of a change before it is noted where the new list is, and then ask for it.
        let _one = self.pins.write().await;
        for attempt in 1.. {
            let position = pins::position(&*self.store, room).await?;
            let mut pins = pins::read_at(&*self.store, room, position).await?;
            if pins.contains(&seq) == is_pinned {
                break;
            }
            pins.retain(|pinned| *pinned != seq);
            if is_pinned {
                if pins.len() >= MAX_PINS {
                    pins = self.without_removed(user, room, pins).await?;
                }
                if pins.len() >= MAX_PINS {
                    let message = format!("a room has at most {MAX_PINS} pinned messages");
                    return Err(Error::new(ErrorCode::TooMany, message));
                }
                pins.insert(0, seq);
            }
            // A client may have used the writer, so that no change would ever follow this list.
            let is_last = attempt == ATTEMPTS;
            let writer = if is_last { request_writer(self.random.bits()) } else { pins::writer(position) };
            match self.post_for_administrator(user, room, writer, PINS, &Pins { pins, changed: seq }).await {
                Ok(at) => {
                    pins::set_position(&*self.store, room, at).await?;
                    break;
                }
                // Somebody else's change has followed the same list.
                Err(refusal)
                    if !is_last
                        && matches!(
                            refusal.code,
                            ErrorCode::Conflict | ErrorCode::Stored | ErrorCode::Forbidden
                        ) =>
                {
                    pins::find_newer(&*self.store, room, position).await?;
                }
                Err(refusal) => return Err(refusal.into()),
            }
        }
        Ok(())
    }

    /// The pins without messages that were deleted, or removed by retention: no list shows them, so nobody would unpin them.
    async fn without_removed(
        &self,
        user: UserId,
        room: RoomId,
        mut pins: Vec<Seq>,
    ) -> Result<Vec<Seq>, Error> {
        let kept = self.store.retention_state(room).await?.first();
        let messages = self.current(user, room, &pins).await?;
        let is_deleted =
            |seq: Seq| messages.iter().any(|one| one.entry.seq == seq && one.entry.masked.is_some());
        pins.retain(|seq| *seq >= kept && !is_deleted(*seq));
        Ok(pins)
    }
}
