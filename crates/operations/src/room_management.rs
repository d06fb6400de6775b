//! What users do with a room. The room's actor has the last word on each change.
//!
//! `creation` and `groups` create rooms, `members` changes memberships, `invites` manages invitation links, and `archive` makes a room
//! read-only. `by_administrators` and `all_invites` are for the administrators of the server.

mod all_invites;
pub(crate) mod archive;
pub(crate) mod by_administrators;
mod creation;
mod groups;
mod invites;
mod members;

use std::sync::Arc;

use actors::{
    Clock, Rooms, SecureRandom,
    rooms::{PermissionChange, RoomCommand},
};
use protocol::{
    ErrorCode, FileId, RoomId,
    entry::{HistoryAccess, Visibility},
};
use store::{Store, rules::programs::backends::BackendId, traits::members::RoomRecord};

pub use self::{by_administrators::RoomSummary, creation::RoomWish};
use crate::{
    audit::{Action, Audit},
    backend_events::BackendEvents,
    deletion::Deletion,
    directory::Directory,
    error::Error,
    file_service::avatars::release_avatar,
    links::Links,
    messages::Messages,
    people::People,
    principal::SignedIn,
    rate_limits::KeyedRateLimiter,
    room_access::{DeferredRoom, RoomAccess},
    server_rights::ServerRights,
    validate::Validator,
};

/// Changes to a room. `None` keeps a value.
pub struct RoomSettingsChange {
    /// The room's name.
    pub name: Option<String>,
    /// An empty text removes the topic.
    pub topic: Option<String>,
    /// Public or private.
    pub visibility: Option<Visibility>,
    /// How much of the log members can read.
    pub history: Option<HistoryAccess>,
    /// Seconds between two messages of a member; 0 turns slow mode off.
    pub slow_mode_s: Option<u32>,
}

/// Changes rooms and their members.
pub struct RoomManagement {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) links: Arc<Links>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) deletion: Arc<Deletion>,
    pub(crate) people: Arc<People>,
    pub(crate) messages: Arc<Messages>,
    /// New rooms and group conversations, by user.
    pub(crate) new_rooms: KeyedRateLimiter,
    /// New invitation links, by user.
    pub(crate) new_links: KeyedRateLimiter,
}

impl RoomManagement {
    /// Changes a room that the caller administers.
    pub async fn update_room(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        change: RoomSettingsChange,
    ) -> Result<RoomRecord, Error> {
        let mut rules = Validator::default();
        let name = change.name.map(|name| rules.room_name(&name));
        let topic = change.topic.map(|topic| rules.topic(&topic));
        not_direct(&mut rules, change.visibility);
        rules.slow_mode(change.slow_mode_s.unwrap_or(0));
        rules.finish()?;
        let must_be_private = caller.rights.is_restricted() || BackendId::of_room(room).is_some();
        if must_be_private && change.visibility == Some(Visibility::Public) {
            return Err(Error::new(ErrorCode::Forbidden, "you can't make this room public"));
        }
        let (visibility, history, slow_mode_s) = (change.visibility, change.history, change.slow_mode_s);
        let command = RoomCommand::Update { name, topic, visibility, history, slow_mode_s };
        self.change_room(caller, room, command).await
    }

    /// Changes who may do what in a room that the caller administers.
    pub async fn set_room_permissions(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        change: PermissionChange,
    ) -> Result<RoomRecord, Error> {
        self.change_room(caller, room, RoomCommand::SetPermissions(change)).await
    }

    async fn change_room(
        &self,
        caller: SignedIn,
        room: RoomId,
        command: RoomCommand,
    ) -> Result<RoomRecord, Error> {
        let mut changed = self.rooms.command(room, caller.user, command).await?;
        // The answers of other servers have neither.
        (changed.avatar, changed.encryption) =
            self.store.room(room).await?.map(|room| (room.avatar, room.encryption)).unwrap_or_default();
        self.audit.record(caller.action(Action::RoomChanged, room)).await;
        Ok(changed)
    }

    /// Deletes a room that the caller owns.
    pub async fn delete_own_room(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
    ) -> Result<(), Error> {
        self.deletion.delete_room(caller, room).await
    }

    /// Sets the picture of a room that the caller administers.
    pub async fn set_room_avatar(&self, caller: SignedIn, room: RoomId, avatar: FileId) -> Result<(), Error> {
        let before = self.store.room(room).await?.and_then(|room| room.avatar);
        let changed = self.rooms.command(room, caller.user, RoomCommand::SetAvatar(Some(avatar))).await;
        release_avatar(&*self.store, if changed.is_ok() { before } else { Some(avatar) }, self.clock.now())
            .await?;
        changed?;
        self.audit.record(caller.action(Action::RoomChanged, room)).await;
        Ok(())
    }

    /// Removes that picture.
    pub async fn remove_room_avatar(&self, caller: SignedIn, access: RoomAccess) -> Result<(), Error> {
        if access.room.avatar.is_some() {
            self.rooms.command(access.id(), caller.user, RoomCommand::SetAvatar(None)).await?;
            self.audit.record(caller.action(Action::RoomChanged, access.id())).await;
        }
        Ok(release_avatar(&*self.store, access.room.avatar, self.clock.now()).await?)
    }
}

/// Refuses the visibility `direct`, which users can't choose.
fn not_direct(rules: &mut Validator, visibility: Option<Visibility>) {
    rules.require(visibility != Some(Visibility::Direct), "visibility", "must be public or private");
}
