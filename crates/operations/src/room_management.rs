//! What users do with a room. The room's actor, or the reader of its log, checks each of these requests.
//!
//! `members` changes memberships, `invites` manages invitation links, and `archive` makes a room read-only. `by_administrators` and `all_invites`
//! are for the administrators of the server.

mod all_invites;
pub(crate) mod archive;
pub(crate) mod by_administrators;
mod invites;
mod members;

use std::sync::Arc;

use actors::{
    Clock, Rooms, SecureRandom, Users,
    rooms::{NewEntry, PermissionChange, RoomCommand},
    session::Refusal,
};
use protocol::{
    Body, ErrorCode, Kind, Millis, RoomId, Seq, UserId, WriterId,
    client::HistoryFrom,
    entry::{Durability, HistoryAccess, Visibility},
    server::Page,
    timeline::{MemberRun, TimelinePage, TimelineQuery},
};
use serde::Serialize;
use store::{
    Store,
    rules::{
        programs::backends::BackendId,
        reading::{readable::Readable, reader::ReadAs, timeline},
    },
    traits::members::RoomRecord,
};
use telemetry::TraceContext;

pub use self::by_administrators::RoomSummary;
use crate::{
    accounts::Accounts,
    audit::{Action, Audit},
    backend_events::BackendEvents,
    deletion::Deletion,
    directory::Directory,
    error::Error,
    links::Links,
    principal::SignedIn,
    room_access::DeferredRoom,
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
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) links: Arc<Links>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) deletion: Arc<Deletion>,
    pub(crate) accounts: Arc<Accounts>,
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

    /// A page of the entries that the caller may read.
    pub async fn history_page(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        from: Option<HistoryFrom>,
        limit: usize,
    ) -> Result<Page, Error> {
        Ok(self.rooms.page(caller.user, room, from, limit).await?)
    }

    /// A page of messages as they are now. `None` if the thread does not begin with a message that the caller may read.
    pub async fn timeline_page(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        query: TimelineQuery,
    ) -> Result<Option<TimelinePage>, Error> {
        let mut page = self.rooms.timeline(caller.user, room, query).await?;
        if let (Some(page), Some(root)) = (&mut page, query.thread) {
            let thread = self.store.thread_of(caller.user, room, root).await?;
            (page.following, page.read_seq) = (Some(thread.following == Some(true)), Some(thread.read));
        }
        Ok(page)
    }

    /// As [`Self::timeline_page`], with long runs of joins and leaves as counts. Threads and ephemeral rooms have none.
    pub async fn timeline_page_with_runs(
        &self,
        caller: SignedIn,
        room: DeferredRoom,
        query: TimelineQuery,
    ) -> Result<Option<(TimelinePage, Vec<MemberRun>)>, Error> {
        if query.thread.is_none()
            && self.store.room(room.0).await?.is_some_and(|room| room.durability == Durability::Durable)
            && let Some(log) = Readable::if_any(&*self.store, caller.user, ReadAs::Anybody, room.0).await?
        {
            return Ok(timeline::page_with_runs(&log, query).await?);
        }
        Ok(self.timeline_page(caller, room, query).await?.map(|page| (page, Vec::new())))
    }

    /// Advances a member's read mark.
    pub async fn mark_read(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        seq: Seq,
    ) -> Result<(), Error> {
        Ok(self.rooms.mark_read(&self.users, caller.user, room, seq).await?)
    }

    /// Appends an entry. The room detects a duplicate before it checks permissions.
    pub async fn post_entry(
        &self,
        DeferredRoom(room): DeferredRoom,
        entry: NewEntry,
    ) -> Result<(Seq, Millis), Error> {
        Ok(self.rooms.post(room, entry).await?)
    }

    /// Adds an entry that only administrators of the room may cause, as the first of its writer. Returns its sequence number.
    pub async fn post_for_administrator(
        &self,
        user: UserId,
        room: RoomId,
        writer: WriterId,
        kind: &str,
        body: &impl Serialize,
    ) -> Result<Seq, Refusal> {
        let body = serde_json::to_value(body).expect("it has string keys");
        let entry = NewEntry {
            user,
            writer,
            n: 1,
            kind: Kind::from_name(kind),
            target: None,
            body: Body::new(&body).expect("it is bounded below a body's limit"),
            trace: TraceContext::current(),
        };
        Ok(self.rooms.post(room, entry).await?.0)
    }
}

/// Refuses the visibility `direct`, which users can't choose.
pub fn not_direct(rules: &mut Validator, visibility: Option<Visibility>) {
    rules.require(visibility != Some(Visibility::Direct), "visibility", "must be public or private");
}
