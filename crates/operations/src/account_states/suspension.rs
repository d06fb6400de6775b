//! Suspends the accounts of users who may have left. Nothing is deleted: sessions expire, what the user has issued pauses, and the next
//! sign-in lifts the suspension.

use actors::users::SignOutScope;
use protocol::{CloseCode, ErrorCode, Millis, UserId};
use store::{
    rules::{
        people::{account_policy::Issued, strangers::rooms_ever_of},
        programs::integrations::{HookState, RecordId},
    },
    traits::accounts::{AccountState, UserRecord},
};

use super::AccountStates;
use crate::{
    audit::Action,
    error::Error,
    notices::{Notice, Pausing},
    principal::Principal,
};

const DAY: Millis = 24 * 60 * 60_000;

impl AccountStates {
    /// Suspends a user now, without waiting for the grace period.
    ///
    /// # Errors
    /// `conflict` for a disabled account, for one that no identity provider decides about, and for the last administrator.
    pub async fn suspend_account(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let account = self.directory.enabled_person(user).await?;
        if !self.directory.is_linked(user).await?
            && !self.server_rights.settings().await?.requires_provider_of(account.kind)
        {
            let reason = "this user could lift a suspension with their password: disable the account instead";
            return Err(Error::new(ErrorCode::Conflict, reason));
        }
        if !matches!(by, Principal::Operator) {
            self.administrators.require_other_administrator(user).await?;
        }
        self.suspend(by, user, "on request").await
    }

    /// Suspends an account if it is active. `reason` is for the activity log.
    pub(crate) async fn suspend(&self, by: Principal, user: UserId, reason: &str) -> Result<(), Error> {
        let audit = self.audit.record(by.action(Action::AccountSuspended, user).with_detail(reason));
        self.change_state_and(user, &[AccountState::Active], AccountState::Suspended, audit).await.map(drop)
    }

    /// Lifts the suspension of an account, if it has one, and returns the account as it is then.
    pub(crate) async fn lift_suspension(
        &self,
        by: Principal,
        account: UserRecord,
    ) -> Result<UserRecord, Error> {
        if account.state != AccountState::Suspended {
            return Ok(account);
        }
        let user = account.user;
        self.provider_sessions.restart_grace_period(user).await?;
        if self.change_state(user, &[AccountState::Suspended], AccountState::Active).await? {
            self.audit.record(by.action(Action::AccountUnsuspended, user)).await;
        }
        Ok(UserRecord { state: self.directory.own_record(user).await?.state, ..account })
    }

    /// Tells a user and the administrators what will pause after the `remaining` time, if anything will.
    pub(crate) async fn warn_of_suspension(
        &self,
        account: &UserRecord,
        id: u128,
        remaining: Millis,
    ) -> Result<(), Error> {
        let Some(pausing) = self.pausing_with(account).await? else { return Ok(()) };
        self.notices
            .tell_user_and_administrators(
                account,
                id,
                &Notice::SuspensionAhead { pausing, days: remaining.div_ceil(DAY) },
            )
            .await
    }

    pub(super) async fn apply_suspension(&self, account: &UserRecord, id: RecordId) -> Result<(), Error> {
        let user = account.user;
        for bot in self.directory.bots_of(user).await? {
            self.disconnect_unless_valid(bot, user).await?;
        }
        let devices: Vec<_> = self.store.sign_ins(user).await?.iter().map(|session| session.device).collect();
        self.sessions.expire_devices(user, &devices, "the account is suspended").await?;
        let Some(pausing) = self.pausing_with(account).await? else { return Ok(()) };
        self.notices.tell_user_and_administrators(account, id.as_u128(), &Notice::Suspended { pausing }).await
    }

    /// Closes the connections of a bot whose tokens don't work at present.
    pub(crate) async fn disconnect_unless_valid(&self, bot: UserId, owner: UserId) -> Result<(), Error> {
        if !Issued::Bot(bot).is_valid(&*self.store, owner).await? {
            self.users.sign_out(bot, SignOutScope::AllExcept(None), CloseCode::Disabled);
        }
        Ok(())
    }

    /// What pauses while this user is suspended; `None` if nothing does.
    async fn pausing_with(&self, account: &UserRecord) -> Result<Option<Pausing>, Error> {
        let (store, user) = (&*self.store, account.user);
        let (mut bots, mut webhooks, mut commands) = (Vec::new(), 0, 0);
        for bot in store.users(&self.directory.bots_of(user).await?).await? {
            if bot.may_act() && !Issued::Bot(bot.user).is_exempt(store, user).await? {
                bots.push(bot.name);
            }
        }
        for room in rooms_ever_of(store, user).await? {
            let created = self.created_by(user, room).await?;
            for hook in
                created.outgoing.iter().filter(|hook| hook.state == HookState::Active && !hook.switched_off)
            {
                webhooks += u64::from(!Issued::OutgoingWebhook(hook.id).is_exempt(store, user).await?);
            }
            for command in created.commands.iter().filter(|command| !command.switched_off) {
                commands += u64::from(!Issued::Command(command.bot).is_exempt(store, user).await?);
            }
        }
        let has_any = !bots.is_empty() || webhooks + commands > 0;
        Ok(has_any.then(|| Pausing { user: account.name.clone(), bots, webhooks, commands }))
    }
}
