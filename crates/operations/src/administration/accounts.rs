//! Changes the accounts of other users.

use actors::users::SignOutScope;
use protocol::{CloseCode, ErrorCode, UserId};
use search::index::Forget;
use store::{
    rules::{programs::bots::is_bot, recovery::restores},
    traits::accounts::{AccountState, ProfileChange, UserRecord},
};

use super::Administration;
use crate::{
    audit::Action, directory::new_accounts::name_taken, error::Error, principal::Principal,
    validate::Validator,
};

impl Administration {
    /// Sets a user's password, and signs out all their devices.
    pub async fn set_password(&self, by: Principal, user: UserId, password: &str) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.existing_user(user).await?;
        Validator::check(|rules| rules.password_length("password", password))?;
        self.store.set_password(user, &self.credentials.hash_password(password).await?).await?;
        self.sessions.revoke_sessions(user, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        self.audit.try_record(by.action(Action::AccountPasswordReset, user)).await
    }

    /// Signs out all devices of a user, and revokes the tokens of their bots.
    pub async fn revoke_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.managed_account(by, user).await?;
        self.provider_sessions.require_reauthentication(user).await?;
        self.sessions.revoke_sessions(user, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        self.account_states.revoke_tokens_of_bots(user).await?;
        self.audit.try_record(by.action(Action::SessionAllEnded, user)).await
    }

    /// Disables an account, and revokes its sessions, its invitation links and the tokens of its bots. An administrator loses that role.
    ///
    /// # Errors
    /// `conflict` for the last administrator, unless the operator asks.
    pub async fn disable_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.managed_account(by, user).await?;
        self.administrators.remove_role_before_disabling(by, user).await?;
        let mut recorded = Ok(());
        self.account_states
            .disable_and(user, async {
                recorded = self.audit.try_record(by.action(Action::AccountDisabled, user)).await
            })
            .await?;
        if is_bot(user) {
            self.account_states.revoke_everything(user).await?;
        }
        recorded
    }

    /// Lets a disabled user sign in again, or gives a suspended user a new grace period. Only the operator can enable an erased account,
    /// which shows its user name again. An unfinished erasure is finished first.
    pub async fn enable_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let account = self.directory.managed_account(by, user).await?;
        self.provider_sessions.restart_grace_period(user).await?;
        match account.state {
            AccountState::Suspended if self.provider_sessions.is_admitted_by_provider(user).await? => {
                return self.account_states.lift_suspension(by, account).await.map(drop);
            }
            AccountState::Suspended => {
                return Err(Error::new(
                    ErrorCode::Conflict,
                    "no provider admits this user, so only their next sign-in lifts the suspension",
                ));
            }
            AccountState::Active | AccountState::Disabled => self.account_states.enable(user).await?,
            AccountState::Erasing | AccountState::Erased if matches!(by, Principal::Operator) => {
                // The state does not say whether the messages are erased, and the job leaves an enabled account alone.
                Box::pin(self.deletion.finish_erasure(user)).await?;
                self.account_states.change_state(user, &[AccountState::Erased], AccountState::Active).await?;
                let named = ProfileChange { display_name: Some(account.name), ..ProfileChange::default() };
                self.store.update_profile(user, &named).await?;
                self.users.profile_changed(user);
            }
            AccountState::Erasing | AccountState::Erased => return Err(erased()),
            AccountState::Deleted => return Err(Error::new(ErrorCode::Conflict, "this bot is deleted")),
        }
        self.audit.try_record(by.action(Action::AccountEnabled, user)).await
    }

    /// Changes the name that a user signs in with, their display name, or both.
    ///
    /// # Errors
    /// `invalid` or `taken`; `conflict` for an erased account.
    pub async fn rename_account(
        &self,
        by: Principal,
        user: UserId,
        name: Option<&str>,
        display_name: Option<&str>,
    ) -> Result<UserRecord, Error> {
        self.server_rights.require_administrator(by).await?;
        let before = self.directory.person(user).await?;
        if before.is_erased() {
            return Err(erased());
        }
        let (name, display_name) = Validator::check(|rules| {
            (name.map(|name| rules.user_name(name)), display_name.map(|name| rules.display_name(name)))
        })?;
        if let Some(name) = &name
            && !self.store.rename_user(user, name).await?
        {
            return Err(name_taken());
        }
        self.store.update_profile(user, &ProfileChange { display_name, ..ProfileChange::default() }).await?;
        self.users.profile_changed(user);
        let old_name = if name.is_some_and(|name| name != before.name) { &before.name } else { "" };
        self.audit.try_record(by.action(Action::AccountRenamed, user).with_detail(old_name)).await?;
        self.directory.existing_user(user).await
    }

    /// Lets all sessions expire after a restore, and returns their number. No server may be running.
    pub async fn expire_sessions(&self, by: Principal) -> Result<u64, Error> {
        self.server_rights.require_administrator(by).await?;
        let count = restores::expire_sessions(&*self.store, self.clock.now()).await?;
        // It has the words of lost messages, under numbers that new messages will get.
        self.deletion.remove_from_index(Forget::All).await?;
        self.audit.try_record(by.action(Action::SessionAllExpired, count)).await?;
        Ok(count)
    }
}

fn erased() -> Error {
    Error::new(ErrorCode::Conflict, "this account is erased")
}
