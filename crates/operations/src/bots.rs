//! The accounts of bots, and what their owners can do with them.
//!
//! `tokens` manages their tokens, and `room_integrations` the bots that write for webhooks and commands.

mod commands;
mod incoming_hooks;
pub(crate) mod room_integrations;
mod tokens;

use actors::{rooms::RoomCommand, users::SignOutScope};
use protocol::{CloseCode, ErrorCode, RoomId, UserId};
use store::{
    rules::{
        programs::bots::{Bot, DeletedBot, ListedBot, OwnedBot, bot_id},
        removal::ownership,
    },
    traits::{
        accounts::{AccountKind, AccountState, ProfileChange, UserRecord},
        documents::Record,
        files::FileOwner,
        paging::Pager,
    },
};

use crate::{
    audit::Action,
    auth::secret::RandomSecret,
    context::Operations,
    error::{Error, may_succeed_later},
    principal::SignedIn,
    validate::Validator,
};

/// Most bots of one user.
pub(crate) const MAX_BOTS: usize = 20;
/// Rooms of a bot that are read at once.
const PAGE: usize = 100;

impl Operations {
    /// Creates a bot that the caller owns. Its display name is its `name` by default.
    pub async fn create_bot(
        &self,
        caller: SignedIn,
        name: &str,
        display_name: Option<&str>,
    ) -> Result<UserRecord, Error> {
        let owner = caller.user;
        if !self.permissions(owner).await?.create_bots {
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
        check(self.bots_of(owner).await?.len() + 1)?;
        self.rates.integrations.take(&owner)?;
        let account = self.new_bot_account(name, display_name).await?;
        // Before the account, whose name would stay taken after a refusal.
        let owned = OwnedBot { owner, bot: account.user };
        self.create_within_limit(&owned, |all| check(all.len())).await?;
        if let Err(error) = self.store_bot(&account, owner, None).await {
            self.records::<OwnedBot>().delete(owned.key()).await?;
            return Err(error);
        }
        self.audit(caller.action(Action::BotCreated, account.user)).await;
        Ok(account)
    }

    /// The bots that a user owns, without those of webhooks and commands.
    pub async fn bots_of(&self, owner: UserId) -> Result<Vec<UserId>, Error> {
        Ok(self.records::<OwnedBot>().list(owner.as_u128()).await?.iter().map(|owned| owned.bot).collect())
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
        Ok((self.existing_user(bot).await?, owner))
    }

    /// Revokes a bot's tokens, and takes it out of its rooms. Its account stays as the author of its messages.
    pub async fn delete_bot(&self, caller: SignedIn, bot: UserId) -> Result<(), Error> {
        self.own_bot(caller, bot).await?;
        let from = [AccountState::Active, AccountState::Disabled, AccountState::Deleted];
        self.change_state(bot, &from, AccountState::Deleted).await?;
        self.audit(caller.action(Action::BotDeleted, bot)).await;
        Ok(())
    }

    pub(crate) async fn finish_bot_deletion(&self, bot: UserId) -> Result<(), Error> {
        let Some(Bot { owner, .. }) = self.bot(bot).await? else { return Ok(()) };
        self.revoke_sessions(bot, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        let mut pager = Pager::default();
        while pager.has_more() {
            for one in pager.advance(self.store.rooms_of(bot, pager.cursor(), PAGE).await?) {
                self.remove_bot_from(one.room.room, bot).await?;
            }
        }
        let has_files = self.store.file_space(FileOwner::User(bot)).await?.files > 0;
        self.records().create(&DeletedBot { owner, bot, has_files }).await?;
        // Last, so that the request can be repeated after a failure.
        self.delete_documents_of(bot).await
    }

    /// Deletes the documents of an account that has no sessions any more, and a bot's entry in the list of its owner.
    pub(crate) async fn delete_documents_of(&self, user: UserId) -> Result<(), Error> {
        // The check needs the user's key box.
        self.keys.check(user).await?;
        if let Some(Bot { owner, .. }) = self.bot(user).await? {
            self.records::<OwnedBot>().delete(OwnedBot { owner, bot: user }.key()).await?;
        }
        Ok(ownership::delete_of_user(&*self.store, user).await?)
    }

    /// Takes a bot out of a room. It stays if it is the last owner.
    pub async fn remove_bot_from(&self, room: RoomId, bot: UserId) -> Result<(), Error> {
        match self.rooms.command(room, bot, RoomCommand::Leave).await {
            Err(refusal) if may_succeed_later(&refusal) => Err(refusal.into()),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// A bot that the caller manages: as its owner, as an administrator of its room, or as an administrator of the server.
    pub async fn managed_bot(&self, caller: SignedIn, bot: UserId) -> Result<Bot, Error> {
        let bot = self.bot(bot).await?.ok_or_else(no_such_bot)?;
        match bot.room {
            Some(room) => self.access(room, caller.user).await?.may_administer().map(|_| bot),
            None if bot.owner == caller.user || self.admin_role(caller.into()).await?.is_some() => Ok(bot),
            None => Err(no_such_bot()),
        }
    }

    /// As [`Self::managed_bot`], without the bots of webhooks and commands.
    pub async fn own_bot(&self, caller: SignedIn, bot: UserId) -> Result<Bot, Error> {
        Some(self.managed_bot(caller, bot).await?).filter(|bot| bot.room.is_none()).ok_or_else(no_such_bot)
    }

    pub(crate) async fn new_bot_account(
        &self,
        name: String,
        display_name: String,
    ) -> Result<UserRecord, Error> {
        // Every account has a password hash. Nobody knows this password.
        let account =
            self.new_record(bot_id, name, &RandomSecret::<32>::random(&*self.random).text()).await?;
        Ok(UserRecord { display_name, kind: AccountKind::Bot, ..account })
    }

    /// With a `room`, it is the bot of a webhook or command.
    pub(crate) async fn store_bot(
        &self,
        account: &UserRecord,
        owner: UserId,
        room: Option<RoomId>,
    ) -> Result<(), Error> {
        self.store_account(account).await?;
        self.records().create(&Bot { id: account.user, owner, room }).await?;
        self.records().create(&ListedBot { bot: account.user }).await?;
        Ok(())
    }

    pub(crate) async fn bot(&self, account: UserId) -> Result<Option<Bot>, Error> {
        Ok(self.records().get((account.as_u128(), 0)).await?)
    }
}

fn no_such_bot() -> Error {
    Error::new(ErrorCode::NotFound, "no such bot")
}
