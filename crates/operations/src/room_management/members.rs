//! Joining and leaving a room, and what its administrators do with members. The room's actor checks each change.

use actors::rooms::{RoomCommand, is_group};
use protocol::{
    ErrorCode, Millis, RoomId, UserId,
    entry::{Durability, Role, Visibility},
    moderation::{BAN_REASON, BanReason},
};
use store::records::request_writers::request_writer;

use super::RoomManagement;
use crate::{
    audit::Action,
    error::Error,
    principal::SignedIn,
    room_access::{DeferredRoom, RoomAccess},
    validate::Validator,
};

impl RoomManagement {
    /// Joins a room, with the `secret` of an invitation link if there is one. Returns the id of the room.
    pub async fn join_room(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        secret: Option<&str>,
    ) -> Result<RoomId, Error> {
        let invite = match secret {
            // The invitation may be used up: by this user.
            Some(_)
                if self.store.member(room, caller.user).await?.is_some_and(|member| member.is_joined()) =>
            {
                return Ok(room);
            }
            Some(secret) => Some(self.invite_for(room, caller.user, secret).await?),
            None => None,
        };
        self.rooms.command(room, caller.user, RoomCommand::Join { invite }).await?;
        Ok(room)
    }

    /// Leaves a room, and revokes the caller's invitation links to it.
    pub async fn leave_room(&self, caller: SignedIn, DeferredRoom(room): DeferredRoom) -> Result<(), Error> {
        self.rooms.command(room, caller.user, RoomCommand::Leave).await?;
        self.end_invites_of(room, caller.user).await;
        Ok(())
    }

    /// Removes a member without a ban, and revokes their invitation links.
    pub async fn kick_member(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        user: UserId,
    ) -> Result<(), Error> {
        self.rooms.command(room, caller.user, RoomCommand::Kick(user)).await?;
        self.end_invites_of(room, user).await;
        self.audit.record(caller.action(Action::MemberKicked, user).with_detail(room)).await;
        Ok(())
    }

    /// Bans a user, and revokes their invitation links.
    pub async fn ban_member(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        user: UserId,
        reason: Option<&str>,
    ) -> Result<(), Error> {
        let reason = Validator::check(|rules| rules.reason(reason.unwrap_or_default()))?;
        self.people.known_user(caller, user).await?;
        let banned_from = self.rooms.command(room, caller.user, RoomCommand::Ban(user)).await?;
        // An ephemeral room stores no messages, and so no reasons.
        if !reason.is_empty() && banned_from.durability == Durability::Durable {
            let body = BanReason { user, reason };
            let writer = request_writer(self.random.bits());
            self.messages.post_for_administrator(caller.user, room, writer, BAN_REASON, &body).await?;
        }
        self.end_invites_of(room, user).await;
        self.audit.record(caller.action(Action::MemberBanned, user).with_detail(room)).await;
        Ok(())
    }

    /// Lifts a ban.
    pub async fn unban_member(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        user: UserId,
    ) -> Result<(), Error> {
        self.rooms.command(room, caller.user, RoomCommand::Unban(user)).await?;
        self.audit.record(caller.action(Action::MemberUnbanned, user).with_detail(room)).await;
        Ok(())
    }

    /// Mutes a member until a time, or until they are unmuted.
    pub async fn mute_member(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        user: UserId,
        until: Option<Millis>,
    ) -> Result<(), Error> {
        if until.is_some_and(|until| until <= self.clock.now()) {
            return Err(Error::field("until", "must be in the future"));
        }
        self.rooms.command(room, caller.user, RoomCommand::Mute { user, until }).await?;
        self.audit.record(caller.action(Action::MemberMuted, user).with_detail(room)).await;
        Ok(())
    }

    /// Lets a muted member send again.
    pub async fn unmute_member(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        user: UserId,
    ) -> Result<(), Error> {
        self.rooms.command(room, caller.user, RoomCommand::Unmute(user)).await?;
        self.audit.record(caller.action(Action::MemberUnmuted, user).with_detail(room)).await;
        Ok(())
    }

    /// Changes a member's role. The invitation links of a former administrator are revoked.
    pub async fn set_member_role(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        user: UserId,
        role: Role,
    ) -> Result<(), Error> {
        self.rooms.command(room, caller.user, RoomCommand::SetRole { user, role }).await?;
        if role < Role::Admin {
            self.end_invites_of(room, user).await;
        }
        let detail = format!("{role:?} in {room}").to_lowercase();
        self.audit.record(caller.action(Action::MemberRole, user).with_detail(detail)).await;
        Ok(())
    }

    /// Invites a user.
    pub async fn invite_member(&self, by: UserId, room: RoomId, user: UserId) -> Result<(), Error> {
        if self.directory.existing_user(user).await?.is_closed() {
            return Err(Error::new(ErrorCode::Conflict, "this account is disabled"));
        }
        self.people.require_not_blocked(user, by).await?;
        if is_group(room) {
            self.invite_to_group(by, room, user).await?;
        } else {
            self.people.approach(by, room, user).await?;
            self.rooms.command(room, by, RoomCommand::Invite(user)).await?;
        }
        Ok(())
    }

    /// Adds a bot that `by` manages.
    pub async fn add_bot(&self, by: UserId, access: RoomAccess, bot: UserId) -> Result<(), Error> {
        let room = access.id();
        if is_group(room) {
            access.may_administer()?;
            self.invite_to_group(by, room, bot).await?;
        } else if access.room.visibility != Visibility::Public {
            self.rooms.command(room, by, RoomCommand::Invite(bot)).await?;
        }
        self.rooms.command(room, bot, RoomCommand::Join { invite: None }).await?;
        Ok(())
    }
}
