//! New rooms, and direct rooms.

use actors::rooms::{NewRoom, RoomCommand, direct_room};
use protocol::{
    ErrorCode, RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use store::traits::members::RoomRecord;

use super::not_direct;
use crate::{
    audit::Action, error::Error, principal::SignedIn, room_management::RoomManagement, validate::Validator,
};

/// A new room.
pub struct RoomWish {
    /// Its name.
    pub name: String,
    /// What it is about.
    pub topic: Option<String>,
    /// Public or private.
    pub visibility: Visibility,
    /// Durable by default.
    pub durability: Option<Durability>,
    /// How much of the log members can read; all by default.
    pub history: Option<HistoryAccess>,
}

impl RoomManagement {
    /// Creates a room that the caller owns.
    pub async fn create_room(&self, caller: SignedIn, wish: RoomWish) -> Result<RoomRecord, Error> {
        let mut rules = Validator::default();
        let name = rules.room_name(&wish.name);
        let topic = rules.topic(wish.topic.as_deref().unwrap_or_default());
        not_direct(&mut rules, Some(wish.visibility));
        rules.finish()?;
        if !self.server_rights.permissions(caller.user).await?.create_rooms {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "only administrators of this server may create rooms",
            ));
        }
        self.new_rooms.take(&caller.user)?;
        let new = NewRoom {
            room: RoomId::from_u128(self.random.bits()),
            by: caller.user,
            peer: None,
            name,
            topic,
            visibility: wish.visibility,
            durability: wish.durability.unwrap_or(Durability::Durable),
            history: wish.history.unwrap_or(HistoryAccess::All),
        };
        let room = self.rooms.create(new).await?;
        self.audit.record(caller.action(Action::RoomCreated, room.room)).await;
        Ok(room)
    }

    /// Accepts the direct room with `peer`, and creates it if there is none. Returns its id.
    pub async fn open_direct_room(&self, caller: SignedIn, peer: UserId) -> Result<RoomId, Error> {
        let id = direct_room(caller.user, peer);
        if !self.direct_exists(caller.user, peer).await? {
            self.create_direct(caller, peer).await?;
        }
        if !self.store.member(id, caller.user).await?.is_some_and(|member| member.has_accepted()) {
            self.rooms.command(id, caller.user, RoomCommand::Join { invite: None }).await?;
        }
        Ok(id)
    }

    /// Up to release 0.3.0, a crash could leave a direct room with only its creator. Creating it again completes it.
    async fn direct_exists(&self, by: UserId, peer: UserId) -> Result<bool, Error> {
        let id = direct_room(by, peer);
        let Some(record) = self.store.room(id).await? else { return Ok(false) };
        if peer == by || record.joined > 1 || record.deleted {
            return Ok(true);
        }
        let other = if record.created_by == by { peer } else { by };
        Ok(self.store.member(id, other).await?.is_some())
    }

    async fn create_direct(&self, caller: SignedIn, peer: UserId) -> Result<(), Error> {
        let by = caller.user;
        if peer != by {
            if !self.people.known_user(caller, peer).await?.may_be_invited() {
                return Err(Error::new(ErrorCode::NotFound, "no such user"));
            }
            self.people.require_not_blocked(peer, by).await?;
            self.people.approach(by, direct_room(by, peer), peer).await?;
        }
        let new = NewRoom {
            room: direct_room(by, peer),
            by,
            peer: (peer != by).then_some(peer),
            name: String::new(),
            topic: String::new(),
            visibility: Visibility::Direct,
            durability: Durability::Durable,
            history: HistoryAccess::All,
        };
        let room = self.rooms.create(new).await?;
        // A race: one of the two may block the other while the room is created. The room has to know of all blocks.
        for (user, other) in [(by, peer), (peer, by)] {
            if self.people.blocks(user, other).await? {
                self.rooms.command(room.room, user, RoomCommand::Block).await?;
            }
        }
        Ok(())
    }
}
