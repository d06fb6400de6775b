//! The rooms of a backend. They are private and durable, and belong to its system user.

use actors::rooms::{AdminCommand, NewRoom, RoomCommand};
use protocol::{
    ErrorCode, RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
    limits::{ROOM_NAME_CHARS, TOPIC_CHARS},
};
use store::{
    Listing,
    rules::{
        programs::{
            backends::{Backend, BackendId, DataObject, ExternalId, OwnData, RoomDetails},
            feed::FeedRoom,
        },
        reading::reader::current_room,
    },
    traits::members::RoomRecord,
};

use super::{BackendCaller, Backends};
use crate::{audit::Action, error::Error, principal::SignedIn, validate::Validator};

/// Most members that one request adds.
const MAX_MEMBERS: usize = 100;
/// Rooms of a user that are read for one page of unread counts.
const PAGE: usize = 100;

/// A room of a backend.
#[derive(Debug)]
pub struct BackendRoom {
    /// The room.
    pub record: RoomRecord,
    /// The product's data.
    pub own: OwnData,
}

/// What a backend says about a room. What is absent stays.
#[derive(Debug, Default)]
pub struct RoomChange {
    /// Default: the product's id.
    pub name: Option<String>,
    /// What the room is about.
    pub topic: Option<String>,
    /// Users who are added, unless they are banned or erased.
    pub members: Vec<ExternalId>,
    /// Whether the backend's other users are removed.
    pub only_members: bool,
    /// The product's data.
    pub own: OwnData,
    /// Whether it is read-only.
    pub archived: Option<bool>,
}

/// A room in which a user has unread messages.
#[derive(Debug)]
pub struct UnreadRoom {
    /// The product's id for it.
    pub id: String,
    /// Their number.
    pub unread: u64,
    /// Those of them that mention the user.
    pub mentions: u64,
}

impl Backends {
    /// Creates or changes a room.
    ///
    /// # Errors
    /// `invalid`; `conflict` if the room is deleted; `forbidden` for a new name or topic of an archived room.
    pub async fn put_room(
        &self,
        caller: &BackendCaller,
        id: &ExternalId,
        change: RoomChange,
    ) -> Result<BackendRoom, Error> {
        let (name, topic) = Validator::check(|rules| {
            rules.require(change.members.len() <= MAX_MEMBERS, "members", "must have at most 100 ids");
            rules.own_data("data", change.own.data.as_ref());
            rules.own_data("trusted", change.own.trusted.as_ref());
            (
                change.name.map(|name| rules.room_name(&Validator::shortened(&name, ROOM_NAME_CHARS))),
                change.topic.map(|topic| rules.topic(&Validator::shortened(&topic, TOPIC_CHARS))),
            )
        })?;
        let (room, system) = (caller.room(id), caller.id.system_user());
        let mut record = match current_room(&*self.store, room).await? {
            Some(record) => record,
            None => self.create_room(caller, id, name.clone(), topic.clone(), &change.own).await?,
        };
        if record.deleted {
            return Err(Error::new(
                ErrorCode::Conflict,
                "this room is deleted, and the id can't be used again",
            ));
        }
        if record.archived && change.archived == Some(false) {
            self.room_management.require_no_archive_lock(room).await?;
            record = self.room_management.change_archival(room, system, false).await?;
        }
        let (own, has_new_data) = self.change_room_data(room, id, &change.own).await?;
        let (name, topic) =
            (name.filter(|name| *name != record.name), topic.filter(|topic| *topic != record.topic));
        if name.is_some() || topic.is_some() || (has_new_data && !record.archived) {
            record = self.announce_change(room, system, name, topic).await?;
        } else if has_new_data {
            record = self.rooms.administer(room, system, AdminCommand::Announce).await?;
        }
        if change.only_members {
            self.remove_other_users(caller, room, &change.members).await?;
        }
        for member in &change.members {
            self.add_unless_excluded(caller, room, member).await?;
        }
        if change.archived == Some(true) {
            record = self.rooms.administer(room, system, AdminCommand::SetArchived(true)).await?;
        }
        Ok(BackendRoom { record, own })
    }

    /// A room; `not_found` if there is none, or it is deleted.
    pub async fn backend_room(&self, backend: &Backend, id: &ExternalId) -> Result<BackendRoom, Error> {
        let record = self.directory.named_room(backend.room(id)).await?;
        let own =
            self.directory.room_details(record.room).await?.map(|details| details.own).unwrap_or_default();
        Ok(BackendRoom { record, own })
    }

    /// Deletes a room, if it exists.
    pub async fn delete_backend_room(&self, caller: &BackendCaller, id: &ExternalId) -> Result<(), Error> {
        let room = caller.room(id);
        if current_room(&*self.store, room).await?.is_none_or(|room| room.deleted) {
            return Ok(());
        }
        match self.deletion.delete_as_administrator(caller.principal(), room).await {
            // Another request was faster.
            Err(Error::Refused(refusal)) if refusal.code == ErrorCode::NotFound => Ok(()),
            result => result,
        }
    }

    /// The id of the room that the backend of this user calls `id`, which need not exist.
    pub async fn room_of_own_backend(&self, user: UserId, id: &ExternalId) -> Result<RoomId, Error> {
        let none = || Error::new(ErrorCode::NotFound, "no such room");
        let backend = self.credentials.backend(BackendId::of_user(user).ok_or_else(none)?).await?;
        Ok(backend.ok_or_else(none)?.room(id))
    }

    /// Replaces the `data` of a backend's room, for one of its administrators.
    pub async fn set_room_data(&self, caller: SignedIn, room: RoomId, data: DataObject) -> Result<(), Error> {
        self.room_access.of(room, caller.user).await?.may_administer()?.may_send(self.clock.now())?;
        let refusal = || Error::new(ErrorCode::Forbidden, "only the rooms of a backend have data");
        let RoomDetails { id, .. } = self.directory.room_details(room).await?.ok_or_else(refusal)?;
        if let Some(backend) = BackendId::of_user(caller.user)
            && let Some(backend) = self.credentials.backend(backend).await?
        {
            super::refuse_unchecked_data(&backend)?;
        }
        Validator::check(|rules| rules.own_data("data", Some(&data)))?;
        let (_, is_changed) =
            self.change_room_data(room, &id, &OwnData { data: Some(data), trusted: None }).await?;
        if is_changed {
            self.announce_change(room, caller.user, None, None).await?;
        }
        Ok(())
    }

    /// Those of a page of a user's rooms that have unread messages.
    pub async fn unread_rooms(
        &self,
        backend: &Backend,
        user: &ExternalId,
        cursor: Option<&str>,
    ) -> Result<Listing<UnreadRoom>, Error> {
        let Listing { items: rooms, next } = self.rooms.list(backend.user(user), cursor, PAGE).await?;
        let mut items = Vec::new();
        for room in rooms {
            if let Some(position) = room.position.filter(|position| position.unread > 0)
                && let Some(RoomDetails { id, .. }) = self.directory.room_details(room.mine.room.room).await?
            {
                items.push(UnreadRoom { id, unread: position.unread, mentions: position.mentions });
            }
        }
        Ok(Listing { items, next })
    }

    async fn create_room(
        &self,
        caller: &BackendCaller,
        id: &ExternalId,
        name: Option<String>,
        topic: Option<String>,
        own: &OwnData,
    ) -> Result<RoomRecord, Error> {
        let room = caller.room(id);
        // Before the room's first entry, so that the feed misses none.
        self.store.records().create(&FeedRoom { room, id: id.to_string(), upto: 0, checked: 0 }).await?;
        self.change_room_data(room, id, own).await?;
        let new = NewRoom {
            room,
            by: caller.id.system_user(),
            peer: None,
            name: name.unwrap_or_else(|| Validator::label(Some(id), None)),
            topic: topic.unwrap_or_default(),
            visibility: Visibility::Private,
            durability: Durability::Durable,
            history: HistoryAccess::All,
        };
        match self.rooms.create(new).await {
            Ok(record) => {
                self.audit.record(caller.principal().action(Action::RoomCreated, room)).await;
                Ok(record)
            }
            Err(refusal) if refusal.code == ErrorCode::Conflict => {
                let record = current_room(&*self.store, room).await?;
                record.ok_or_else(|| Error::new(ErrorCode::Unavailable, "the room is being created"))
            }
            Err(refusal) => Err(refusal.into()),
        }
    }

    /// The new data, and whether they differ from the old ones.
    async fn change_room_data(
        &self,
        room: RoomId,
        id: &str,
        change: &OwnData,
    ) -> Result<(OwnData, bool), Error> {
        let mut own = OwnData::default();
        let apply = |stored: Option<RoomDetails>| {
            let is_new = stored.is_none();
            let old = stored.unwrap_or_else(|| RoomDetails::new(room, id.to_owned(), OwnData::default()));
            own = old.own.clone().changed(change);
            (is_new || old.own != own).then(|| RoomDetails { own: own.clone(), ..old })
        };
        let is_changed = self.store.records().change(RoomDetails::key_of(room), apply).await?.is_some();
        Ok((own, is_changed))
    }

    /// Adds a `room` entry, on which clients read the room's data again.
    async fn announce_change(
        &self,
        room: RoomId,
        by: UserId,
        name: Option<String>,
        topic: Option<String>,
    ) -> Result<RoomRecord, Error> {
        let update = RoomCommand::Update { name, topic, visibility: None, history: None, slow_mode_s: None };
        Ok(self.rooms.command(room, by, update).await?)
    }
}
