//! What the operator and the server's administrators do to accounts and rooms. Everybody else is refused as `forbidden`.

use actors::{rooms::RoomCommand, users::SignOutScope};
use protocol::{CloseCode, ErrorCode, RoomId, UserId, entry::Role};
use store::{bots::is_bot, members::MemberState, paging::Pager, restores};

use crate::{audit::Action, context::Operations, error::Error, principal::Principal, validate::Validator};

/// Members that are read at once.
const PAGE: usize = 200;

impl Operations {
    /// Sets a user's password, and signs out all their devices.
    pub async fn set_password(&self, by: Principal, user: UserId, password: &str) -> Result<(), Error> {
        self.require_administrator(by)?;
        self.existing_user(user).await?;
        Validator::check(|rules| rules.password_length("password", password))?;
        self.store.set_password(user, &self.auth.hash_password(password).await?).await?;
        self.revoke_sessions(user, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        self.try_audit(by.action(Action::AccountPasswordReset, user)).await
    }

    /// Signs out all devices of a user, and revokes the tokens of their bots.
    pub async fn revoke_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.require_administrator(by)?;
        self.existing_user(user).await?;
        self.revoke_credentials(user, CloseCode::SignedOut).await?;
        self.try_audit(by.action(Action::SessionAllEnded, user)).await
    }

    /// Disables an account, and revokes its sessions, its invitation links and the tokens of its bots.
    pub async fn disable_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.require_administrator(by)?;
        self.existing_user(user).await?;
        self.disable(user).await?;
        self.try_audit(by.action(Action::AccountDisabled, user)).await
    }

    /// Lets a user sign in again.
    pub async fn enable_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.require_administrator(by)?;
        if self.existing_user(user).await?.disabled {
            // Older versions disabled accounts without revoking their links.
            self.revoke_all_invites_of(user).await?;
        }
        self.store.set_disabled(user, false).await?;
        self.try_audit(by.action(Action::AccountEnabled, user)).await
    }

    /// Lets all sessions expire after a restore, and returns their number. No server may be running.
    pub async fn expire_sessions(&self, by: Principal) -> Result<u64, Error> {
        self.require_administrator(by)?;
        let count = restores::expire_sessions(&*self.store, self.clock.now()).await?;
        self.try_audit(by.action(Action::SessionAllExpired, count)).await?;
        Ok(count)
    }

    /// Makes a member owner of a room, in the name of an owner who is disabled, erased or a bot.
    ///
    /// # Errors
    /// `conflict` if the room has an owner who could do that.
    pub async fn set_room_owner(&self, by: Principal, room: RoomId, user: UserId) -> Result<(), Error> {
        self.require_administrator(by)?;
        let owners = self.owners_of(room).await?;
        if let Some(active) =
            self.store.users(&owners).await?.iter().find(|account| !account.disabled && !is_bot(account.user))
        {
            let reason = format!("{} owns this room and can make others owners", active.name);
            return Err(Error::new(ErrorCode::Conflict, reason));
        }
        let owner = owners
            .first()
            .ok_or_else(|| Error::new(ErrorCode::NotFound, format!("room {room} has no owner")))?;
        self.rooms.command(room, *owner, RoomCommand::SetRole { user, role: Role::Owner }).await?;
        self.try_audit(by.action(Action::RoomOwnerSet, room)).await
    }

    pub(crate) async fn disable(&self, user: UserId) -> Result<(), Error> {
        self.store.set_disabled(user, true).await?;
        self.revoke_credentials(user, CloseCode::Disabled).await?;
        self.revoke_all_invites_of(user).await
    }

    async fn revoke_credentials(&self, user: UserId, code: CloseCode) -> Result<(), Error> {
        self.revoke_sessions(user, SignOutScope::AllExcept(None), code).await?;
        // Whoever had the account may have created a bot token for themselves.
        for bot in self.bots_of(user).await? {
            self.revoke_sessions(bot, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        }
        Ok(())
    }

    async fn owners_of(&self, room: RoomId) -> Result<Vec<UserId>, Error> {
        let (mut owners, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            let members = pager
                .advance(self.store.members(room, Some(MemberState::Joined), pager.cursor(), PAGE).await?);
            owners
                .extend(members.iter().filter(|member| member.role == Role::Owner).map(|member| member.user));
        }
        Ok(owners)
    }
}
