//! The accounts of bots, and what their owners can do with them.
//!
//! * `tokens`; [`feed`] and `answers`: for programs without a socket or a database;
//! * `incoming_hooks`, [`outgoing_hooks`], and [`commands`] with their `command_runs` and [`command_answers`];
//! * `room_integrations` and `posting`: what these share.

mod answers;
pub mod command_answers;
mod command_runs;
pub mod commands;
pub mod feed;
mod incoming_hooks;
pub mod outgoing_hooks;
mod posting;
pub(crate) mod room_integrations;
mod tokens;

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom, Users};
use protocol::{ErrorCode, RoomId, UserId};
use store::{
    Store,
    rules::programs::bots::{Bot, ListedBot, OwnedBot},
    traits::{
        accounts::{AccountState, ProfileChange, UserRecord},
        documents::Record,
    },
};

use crate::{
    account_states::AccountStates,
    audit::{Action, Audit},
    credentials::CredentialService,
    directory::Directory,
    error::Error,
    messages::Messages,
    principal::SignedIn,
    quotas::Quotas,
    rate_limits::KeyedRateLimiter,
    room_access::AccessChecks,
    server_rights::ServerRights,
    sessions::Sessions,
    validate::Validator,
};

/// Most bots of one user.
pub(crate) const MAX_BOTS: usize = 20;

/// Bots, incoming webhooks and commands.
pub struct Bots {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) room_access: Arc<AccessChecks>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) messages: Arc<Messages>,
    /// New bots, webhooks and commands.
    pub(crate) integrations_by_user: KeyedRateLimiter,
    /// Uses of commands.
    pub(crate) runs_by_user: KeyedRateLimiter,
    /// Requests for the feed.
    pub(crate) feeds_by_user: KeyedRateLimiter,
}

impl Bots {
    /// Creates a bot that the caller owns. Its display name is its `name` by default.
    pub async fn create_bot(
        &self,
        caller: SignedIn,
        name: &str,
        display_name: Option<&str>,
    ) -> Result<UserRecord, Error> {
        let owner = caller.user;
        if !self.server_rights.permissions(owner).await?.create_bots {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "only administrators of this server may create bots",
            ));
        }
        let mut rules = Validator::default();
        let name = rules.user_name(name);
        let display_name = display_name.map_or_else(|| name.clone(), |name| rules.display_name(name));
        rules.finish()?;
        let check = |count| Error::limit(count, MAX_BOTS, format!("you can have at most {MAX_BOTS} bots"));
        check(self.directory.bots_of(owner).await?.len() + 1)?;
        self.integrations_by_user.take(&owner)?;
        let account = self.directory.new_bot_account(name, display_name).await?;
        // Before the account, whose name would stay taken after a refusal.
        let owned = OwnedBot { owner, bot: account.user };
        self.quotas.create_within_limit(&owned, |all| check(all.len())).await?;
        if let Err(error) = self.store_bot(&account, owner, None).await {
            self.store.records::<OwnedBot>().delete(owned.key()).await?;
            return Err(error);
        }
        self.audit.record(caller.action(Action::BotCreated, account.user)).await;
        Ok(account)
    }

    /// Changes the display name of a bot, if one is given. Returns the bot's account and its owner.
    pub async fn update_bot(
        &self,
        caller: SignedIn,
        bot: UserId,
        display_name: Option<&str>,
    ) -> Result<(UserRecord, UserId), Error> {
        let owner = self.own_bot(caller, bot).await?.owner;
        let display_name = Validator::check(|rules| display_name.map(|name| rules.display_name(name)))?;
        self.store.update_profile(bot, &ProfileChange { display_name, ..ProfileChange::default() }).await?;
        self.users.profile_changed(bot);
        Ok((self.directory.existing_user(bot).await?, owner))
    }

    /// Revokes a bot's tokens, and takes it out of its rooms. Its account stays as the author of its messages.
    pub async fn delete_bot(&self, caller: SignedIn, bot: UserId) -> Result<(), Error> {
        self.own_bot(caller, bot).await?;
        let from = [AccountState::Active, AccountState::Disabled, AccountState::Deleted];
        self.account_states.change_state(bot, &from, AccountState::Deleted).await?;
        self.audit.record(caller.action(Action::BotDeleted, bot)).await;
        Ok(())
    }

    /// A bot that the caller manages: as its owner, as an administrator of its room, or as an administrator of the server.
    pub async fn managed_bot(&self, caller: SignedIn, bot: UserId) -> Result<Bot, Error> {
        let bot = self.directory.bot(bot).await?.ok_or_else(no_such_bot)?;
        match bot.room {
            Some(room) => self.room_access.of(room, caller.user).await?.may_administer().map(|_| bot),
            None if bot.owner == caller.user
                || self.server_rights.admin_role(caller.into()).await?.is_some() =>
            {
                Ok(bot)
            }
            None => Err(no_such_bot()),
        }
    }

    /// As [`Self::managed_bot`], without the bots of webhooks and commands.
    pub async fn own_bot(&self, caller: SignedIn, bot: UserId) -> Result<Bot, Error> {
        Some(self.managed_bot(caller, bot).await?).filter(|bot| bot.room.is_none()).ok_or_else(no_such_bot)
    }

    /// With a `room`, it is the bot of a webhook or command.
    async fn store_bot(
        &self,
        account: &UserRecord,
        owner: UserId,
        room: Option<RoomId>,
    ) -> Result<(), Error> {
        self.directory.store_account(account).await?;
        self.store.records().create(&Bot { id: account.user, owner, room }).await?;
        self.store.records().create(&ListedBot { bot: account.user }).await?;
        Ok(())
    }
}

fn no_such_bot() -> Error {
    Error::new(ErrorCode::NotFound, "no such bot")
}
