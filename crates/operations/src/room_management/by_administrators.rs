//! Lists and changes rooms. Direct rooms and group conversations don't exist for administrators.

use actors::rooms::{AdminCommand, RoomCommand};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{ErrorCode, Millis, RoomId, UserId, entry::Role};
use serde::{Deserialize, Serialize};
use store::{
    Listing,
    rules::removal::retention::RetentionPolicy,
    traits::{
        documents::Record,
        kinds::kind,
        members::{MemberRecord, MemberState, RoomRecord, revoke_invites_of},
        paging::Pager,
    },
};

use super::RoomManagement;
use crate::{audit::Action, directory::require_active, error::Error, principal::Principal};

/// Members that are read at once.
const PAGE: usize = 1_000;
/// Rooms of a list that are described at the same time.
pub(crate) const CONCURRENT: usize = 8;

/// A room in a list.
#[derive(Debug)]
pub struct RoomSummary {
    /// The room.
    pub room: RoomRecord,
    /// Its owners. In a list, only those among its creator and its first 1,000 members.
    pub owners: Vec<UserId>,
    /// The time of the newest entry in its log.
    pub last_activity: Option<Millis>,
    /// Its own retention; `None` if that of the server applies.
    pub retention: Option<RetentionPolicy>,
}

/// Marks a room that an administrator has archived, so that its owner or its backend can't reopen it.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ArchiveLock {
    room: RoomId,
}

impl Record for ArchiveLock {
    kind! {
        name: "archive_lock", owner: Room, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Mirror("archive_locks"), archive: Omitted("who may make an archived room writable"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), 0)
    }
}

impl RoomManagement {
    /// The rooms with this text in their name, by id.
    pub async fn find_rooms(
        &self,
        by: Principal,
        text: &str,
        cursor: Option<String>,
        limit: usize,
    ) -> Result<Listing<RoomSummary>, Error> {
        self.server_rights.require_administrator(by).await?;
        let Listing { items, next } = self.directory.named_rooms(text, cursor, limit).await?;
        let summaries = stream::iter(items).map(|room| self.summarise_room(room, 1)).buffered(CONCURRENT);
        Ok(Listing { items: summaries.try_collect().await?, next })
    }

    /// One room, with all its owners.
    pub async fn room_summary(&self, by: Principal, room: RoomId) -> Result<RoomSummary, Error> {
        self.server_rights.require_administrator(by).await?;
        self.summarise_room(self.directory.named_room(room).await?, usize::MAX).await
    }

    /// Makes a user a member. The room's log shows its members who has done that.
    ///
    /// # Errors
    /// `encrypted` in an encrypted room; `conflict` if the user is banned or disabled.
    pub async fn add_member(&self, by: Principal, room: RoomId, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.named_room(room).await?;
        self.directory.enabled_person(user).await?;
        self.rooms.administer(room, by.author(), AdminCommand::Add(user)).await?;
        self.audit.try_record(by.action(Action::MemberAdded, user).with_detail(room)).await
    }

    /// The members of a room, by id. The administrator need not be one of them.
    pub async fn members_of_any_room(
        &self,
        by: Principal,
        room: RoomId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<MemberRecord>, Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.named_room(room).await?;
        Ok(self.store.members(room, Some(MemberState::Joined), cursor, limit).await?)
    }

    /// Removes a member with their bots, and revokes their links to the room. The room's log shows who has done that.
    ///
    /// # Errors
    /// `conflict` for the last owner.
    pub async fn remove_any_member(&self, by: Principal, room: RoomId, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.named_room(room).await?;
        self.directory.existing_user(user).await?;
        self.rooms.administer(room, by.author(), AdminCommand::Remove(user)).await?;
        revoke_invites_of(&*self.store, room, user, self.clock.now()).await?;
        self.audit.try_record(by.action(Action::MemberKicked, user).with_detail(room)).await
    }

    /// Makes a user the only owner of a room, and a member if necessary. The earlier owners become administrators of the room.
    pub async fn transfer_room(&self, by: Principal, room: RoomId, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.named_room(room).await?;
        require_active(&self.directory.enabled_person(user).await?)?;
        self.add_with_role(by, room, user, Role::Owner).await?;
        for owner in self.owners_of(room, usize::MAX).await?.into_iter().filter(|owner| *owner != user) {
            self.rooms
                .administer(room, by.author(), AdminCommand::SetRole { user: owner, role: Role::Admin })
                .await?;
        }
        self.audit.try_record(by.action(Action::RoomOwnerSet, room).with_detail(user)).await
    }

    /// Makes a member owner of a room, in the name of an owner who is suspended, disabled, erased or a bot.
    ///
    /// # Errors
    /// `conflict` if the room has an owner who could do that.
    pub async fn set_room_owner(&self, by: Principal, room: RoomId, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let owners = self.owners_of(room, usize::MAX).await?;
        if let Some(active) = self
            .store
            .users(&owners)
            .await?
            .iter()
            .find(|account| account.may_act() && account.kind.is_person())
        {
            let reason = format!("{} owns this room and can make others owners", active.name);
            return Err(Error::new(ErrorCode::Conflict, reason));
        }
        let owner = owners
            .first()
            .ok_or_else(|| Error::new(ErrorCode::NotFound, format!("room {room} has no owner")))?;
        self.rooms.command(room, *owner, RoomCommand::SetRole { user, role: Role::Owner }).await?;
        self.audit.try_record(by.action(Action::RoomOwnerSet, room).with_detail(user)).await
    }

    /// Makes a room read-only, or writable again.
    pub async fn set_archived(&self, by: Principal, room: RoomId, archived: bool) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.named_room(room).await?;
        let lock = ArchiveLock { room };
        if archived {
            self.store.records().create(&lock).await?;
        } else {
            self.store.records::<ArchiveLock>().delete(lock.key()).await?;
        }
        self.change_archival(room, by.author(), archived).await?;
        self.audit
            .try_record(by.action(if archived { Action::RoomArchived } else { Action::RoomUnarchived }, room))
            .await
    }

    /// Refuses a room that an administrator has archived as `forbidden`.
    pub(crate) async fn require_no_archive_lock(&self, room: RoomId) -> Result<(), Error> {
        match self.store.records::<ArchiveLock>().get(ArchiveLock { room }.key()).await? {
            Some(_) => {
                Err(Error::new(ErrorCode::Forbidden, "an administrator of the server has archived this room"))
            }
            None => Ok(()),
        }
    }

    pub(crate) async fn add_with_role(
        &self,
        by: Principal,
        room: RoomId,
        user: UserId,
        role: Role,
    ) -> Result<(), Error> {
        self.rooms.administer(room, by.author(), AdminCommand::Add(user)).await?;
        self.rooms.administer(room, by.author(), AdminCommand::SetRole { user, role }).await?;
        Ok(())
    }

    async fn summarise_room(&self, room: RoomRecord, pages_of_members: usize) -> Result<RoomSummary, Error> {
        let id = room.room;
        let mut owners = self.owners_of(id, pages_of_members).await?;
        if room.joined > PAGE as u64 && !owners.contains(&room.created_by) {
            let creator = self.store.member(id, room.created_by).await?;
            owners.extend(creator.filter(|member| member.role == Role::Owner).map(|member| member.user));
        }
        let head = self.store.heads(&[id]).await?.first().copied().unwrap_or(0);
        let newest = self.store.rows_after(id, head.saturating_sub(1), head, 1).await?;
        let retention = self.store.retention_policy(id).await?;
        Ok(RoomSummary { room, owners, last_activity: newest.first().map(|row| row.at), retention })
    }

    async fn owners_of(&self, room: RoomId, most_pages: usize) -> Result<Vec<UserId>, Error> {
        let (mut owners, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() && pager.pages() < most_pages {
            let members = pager
                .advance(self.store.members(room, Some(MemberState::Joined), pager.cursor(), PAGE).await?);
            owners
                .extend(members.iter().filter(|member| member.role == Role::Owner).map(|member| member.user));
        }
        Ok(owners)
    }
}
