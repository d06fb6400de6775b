//! Changes the kind or the state of an account.
//!
//! One write decides, because everything asks [`store::rules::people::account_policy`] at the time of use. The rest is a job: it closes connections, and
//! revokes what must not work again if the change is undone.

pub(crate) mod bots;
mod suspension;

use std::sync::Arc;

use actors::{Rooms, SecureRandom, Users, users::SignOutScope};
use protocol::{CloseCode, ErrorCode, UserId};
use store::{
    Store,
    rules::programs::integrations::RecordId,
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        paging::Pager,
    },
};

use crate::{
    administrators::Administrators,
    audit::Audit,
    backend_events::BackendEvents,
    directory::Directory,
    error::Error,
    jobs::{JobQueue, job::Job},
    key_store::KeyStore,
    links::Links,
    notices::Notices,
    provider_sessions::ProviderSessions,
    server_rights::ServerRights,
    sessions::Sessions,
};

/// Accounts that are read at once.
const PAGE: usize = 500;
/// How often a change is repeated after another one came first.
const TRIES: usize = 4;

/// Disables, suspends and enables accounts.
pub struct AccountStates {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) keys: KeyStore,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) notices: Arc<Notices>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) provider_sessions: Arc<ProviderSessions>,
    pub(crate) links: Arc<Links>,
    pub(crate) backend_events: Arc<BackendEvents>,
    pub(crate) administrators: Arc<Administrators>,
}

impl AccountStates {
    /// Changes the state to `to` if the present one is among `from`, and returns whether it has done so.
    pub(crate) async fn change_state(
        &self,
        user: UserId,
        from: &[AccountState],
        to: AccountState,
    ) -> Result<bool, Error> {
        self.change_state_and(user, from, to, async {}).await
    }

    /// The same, and runs `on_change` right after the write, so also if the rest fails and is left to the job.
    async fn change_state_and(
        &self,
        user: UserId,
        from: &[AccountState],
        to: AccountState,
        on_change: impl Future<Output = ()> + Send,
    ) -> Result<bool, Error> {
        let (id, mut is_changed) = (RecordId::from_u128(self.random.bits()), false);
        let change = async {
            let Some(account) = self.store_state(user, from, to).await? else { return Ok(()) };
            is_changed = true;
            on_change.await;
            self.apply_state(&account, id).await
        };
        self.jobs.run_now(Job::ApplyAccountState { user, id }, Box::pin(change)).await?;
        Ok(is_changed)
    }

    pub(crate) async fn change_kind(&self, user: UserId, kind: AccountKind) -> Result<(), Error> {
        let id = RecordId::from_u128(self.random.bits());
        let change = async {
            if self.directory.existing_user(user).await?.kind == AccountKind::Guest {
                // The job of the last change may not have finished.
                self.revoke_issued(user).await?;
            }
            self.store.set_kind(user, kind).await?;
            self.apply_stored_state(user, id).await
        };
        self.jobs.run_now(Job::ApplyAccountState { user, id }, Box::pin(change)).await
    }

    /// Disables an account, unless it is deleted or erased. A repeat completes an interrupted call.
    pub(crate) async fn disable(&self, user: UserId) -> Result<(), Error> {
        self.disable_and(user, async {}).await
    }

    /// As [`Self::change_state_and`].
    pub(crate) async fn disable_and(
        &self,
        user: UserId,
        on_change: impl Future<Output = ()> + Send,
    ) -> Result<(), Error> {
        let from = [AccountState::Active, AccountState::Suspended, AccountState::Disabled];
        self.change_state_and(user, &from, AccountState::Disabled, on_change).await.map(drop)
    }

    /// Makes a disabled account active.
    pub(crate) async fn enable(&self, user: UserId) -> Result<(), Error> {
        self.change_state(user, &[AccountState::Disabled], AccountState::Active).await.map(drop)
    }

    /// Does what follows from the present kind and state. `id` keeps a repeat from sending notices twice.
    pub(crate) async fn apply_stored_state(&self, user: UserId, id: RecordId) -> Result<(), Error> {
        match self.store.settled_user(user).await? {
            Some(account) => self.apply_state(&account, id).await,
            None => Ok(()),
        }
    }

    /// Revokes the tokens of a user's bots: whoever had the account may have created one for themselves.
    pub(crate) async fn revoke_tokens_of_bots(&self, owner: UserId) -> Result<(), Error> {
        for bot in self.directory.bots_of(owner).await? {
            self.sessions.revoke_sessions(bot, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        }
        Ok(())
    }

    /// Stores every account in the present format. For bots, only their documents tell what `disabled` meant in earlier releases.
    pub(crate) async fn convert_account_states(&self) -> Result<(), Error> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for UserRecord { user, kind, state, .. } in
                pager.advance(self.store.all_users(pager.cursor(), PAGE).await?)
            {
                let is_deleted = (kind, state) == (AccountKind::Bot, AccountState::Disabled)
                    && self.directory.bot(user).await?.is_none();
                self.store
                    .change_state(user, state, if is_deleted { AccountState::Deleted } else { state })
                    .await?;
            }
        }
        Ok(())
    }

    /// The write alone, for a caller that is a job itself. Returns the changed account.
    pub(crate) async fn store_state(
        &self,
        user: UserId,
        from: &[AccountState],
        to: AccountState,
    ) -> Result<Option<UserRecord>, Error> {
        for _ in 0..TRIES {
            let found = self.store.user(user).await?.filter(|account| from.contains(&account.state));
            let Some(account) = found else { return Ok(None) };
            if to == AccountState::Active && account.is_closed() && account.kind.is_person() {
                // The job of the last change may not have finished, and earlier releases had no such job.
                self.revoke_everything(user).await?;
            }
            if self.store.change_state(user, account.state, to).await? {
                return Ok(Some(UserRecord { state: to, ..account }));
            }
        }
        Err(Error::new(ErrorCode::Unavailable, "too many concurrent changes of this account"))
    }

    async fn apply_state(&self, account: &UserRecord, id: RecordId) -> Result<(), Error> {
        let user = account.user;
        self.users.profile_changed(user);
        if account.kind == AccountKind::Guest {
            self.revoke_issued(user).await?;
        }
        match account.state {
            AccountState::Active => {}
            AccountState::Suspended => self.apply_suspension(account, id).await?,
            // A bot that is switched off keeps its tokens.
            AccountState::Disabled if !account.kind.is_person() => {
                self.users.sign_out(user, SignOutScope::AllExcept(None), CloseCode::Disabled);
            }
            AccountState::Deleted => self.finish_bot_deletion(user).await?,
            AccountState::Disabled | AccountState::Erasing | AccountState::Erased => {
                self.revoke_everything(user).await?
            }
        }
        if !account.may_act() {
            self.backend_events.tell_backends_of_absence(user, id.as_u128()).await?;
        }
        Ok(())
    }

    pub(crate) async fn revoke_everything(&self, user: UserId) -> Result<(), Error> {
        self.sessions.revoke_sessions(user, SignOutScope::AllExcept(None), CloseCode::Disabled).await?;
        self.provider_sessions.require_reauthentication(user).await?;
        self.links.delete_reset_link(user).await?;
        self.directory.revoke_claim_link(user).await?;
        self.revoke_issued(user).await
    }

    async fn revoke_issued(&self, user: UserId) -> Result<(), Error> {
        self.revoke_tokens_of_bots(user).await?;
        self.links.revoke_all_invites_of(user).await
    }
}
