//! The members of a backend's rooms. They join without an invitation.

use actors::rooms::{AdminCommand, RoomCommand};
use protocol::{RoomId, UserId, entry::Role};
use store::{
    rules::programs::backends::{Backend, BackendId, ExternalId},
    traits::{members::MemberState, paging::Pager},
};

use super::{BackendCaller, Backends, users::erased};
use crate::{audit::Action, error::Error};

/// Members that are read at once.
const PAGE: usize = 200;

impl Backends {
    /// Makes a user a member, who is created if necessary. Without a `role`, a member keeps theirs. With `unread`, a new member
    /// finds earlier messages unread.
    ///
    /// # Errors
    /// `not_found` for the room; `conflict` if the user is banned or erased.
    pub async fn put_member(
        &self,
        backend: &Backend,
        room: &ExternalId,
        user: &ExternalId,
        role: Option<Role>,
        unread: bool,
    ) -> Result<(), Error> {
        refuse_owner(role)?;
        let (room, system) =
            (self.directory.named_room(backend.room(room)).await?.room, backend.id.system_user());
        let user = self.create_user(backend, user, None).await?.ok_or_else(erased)?.user;
        self.add_to_backend_room(room, system, user, unread).await?;
        if let Some(role) = role {
            self.rooms.administer(room, system, AdminCommand::SetRole { user, role }).await?;
        }
        Ok(())
    }

    /// Removes a user from a room, if they are a member.
    pub async fn remove_member(
        &self,
        backend: &Backend,
        room: &ExternalId,
        user: &ExternalId,
    ) -> Result<(), Error> {
        let kick = RoomCommand::Kick(backend.user(user));
        Ok(self.rooms.command(backend.room(room), backend.id.system_user(), kick).await.map(drop)?)
    }

    /// Removes the backend's users who are not among `kept`. Staff stay.
    pub(super) async fn remove_other_users(
        &self,
        backend: &Backend,
        room: RoomId,
        kept: &[ExternalId],
    ) -> Result<(), Error> {
        let (kept, mut pager) = (Vec::from_iter(kept.iter().map(|id| backend.user(id))), Pager::default());
        while pager.has_more() {
            for member in pager.advance(self.store.members(room, None, pager.cursor(), PAGE).await?) {
                let is_present = matches!(member.state, MemberState::Joined | MemberState::Invited);
                if is_present && BackendId::of_user(member.user).is_some() && !kept.contains(&member.user) {
                    self.rooms
                        .command(room, backend.id.system_user(), RoomCommand::Kick(member.user))
                        .await?;
                }
            }
        }
        Ok(())
    }

    /// Bans a user from a room, or lifts the ban.
    pub async fn set_banned(
        &self,
        caller: &BackendCaller,
        room: &ExternalId,
        user: &ExternalId,
        banned: bool,
    ) -> Result<(), Error> {
        let room = self.directory.named_room(caller.room(room)).await?.room;
        // Lists of members show accounts.
        self.create_user(caller, user, None).await?;
        let user = caller.user(user);
        let (command, action) = match banned {
            true => (RoomCommand::Ban(user), Action::MemberBanned),
            false => (RoomCommand::Unban(user), Action::MemberUnbanned),
        };
        self.rooms.command(room, caller.id.system_user(), command).await?;
        self.audit.record(caller.principal().action(action, user).with_detail(room)).await;
        Ok(())
    }

    pub(super) async fn add_to_backend_room(
        &self,
        room: RoomId,
        by: UserId,
        user: UserId,
        unread: bool,
    ) -> Result<(), Error> {
        let command = if unread { AdminCommand::Assign(user) } else { AdminCommand::Add(user) };
        Ok(self.rooms.administer(room, by, command).await.map(drop)?)
    }

    /// Backends name a room's members in each request for it, and one who is banned or erased must not keep the others out.
    pub(super) async fn add_unless_excluded(
        &self,
        backend: &Backend,
        room: RoomId,
        user: &ExternalId,
    ) -> Result<(), Error> {
        let Some(account) = self.create_user(backend, user, None).await? else { return Ok(()) };
        let state = self.store.member(room, account.user).await?.map(|member| member.state);
        if state != Some(MemberState::Banned) {
            self.rooms.administer(room, backend.id.system_user(), AdminCommand::Add(account.user)).await?;
        }
        Ok(())
    }
}

/// The backend owns its rooms.
pub(super) fn refuse_owner(role: Option<Role>) -> Result<(), Error> {
    if role == Some(Role::Owner) { Err(Error::field("role", "must be member or admin")) } else { Ok(()) }
}
