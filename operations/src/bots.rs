//! The accounts of bots: those that users own, and those behind the webhooks and commands of rooms.

use actors::{
    rooms::{RoomCommand, is_group},
    users::SignOutScope,
};
use protocol::{CloseCode, ErrorCode, RoomId, UserId, entry::Visibility};
use store::{
    accounts::{ProfileChange, UserRecord},
    bots::{Bot, OwnedBot, bot_id},
    documents::Record,
    members::RoomRecord,
    ownership,
    paging::Pager,
};

use crate::{
    audit::Action, auth::secret::RandomSecret, context::Operations, error::Error, principal::SignedIn,
    validate::Validator,
};

/// Most bots of one user.
const MAX_BOTS: usize = 20;
/// Most incoming webhooks, outgoing webhooks and commands of a room, each.
const PER_ROOM: usize = 50;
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
        if !self.policy.users_create_bots && !self.is_administrator(caller.into()) {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "only administrators of this server may create bots",
            ));
        }
        let mut rules = Validator::default();
        let name = rules.user_name(name);
        let display_name = display_name.map_or_else(|| name.clone(), |name| rules.display_name(name));
        rules.finish()?;
        if self.bots_of(owner).await?.len() >= MAX_BOTS {
            return Err(Error::new(ErrorCode::TooMany, format!("you can have at most {MAX_BOTS} bots")));
        }
        self.rates.integrations.take(&owner)?;
        let account = self.store_bot(owner, None, name, display_name).await?;
        self.records().create(&OwnedBot { owner, bot: account.user }).await?;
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

    /// Revokes a bot's tokens, and takes it out of its rooms. Its disabled account stays as the author of its messages.
    pub async fn delete_bot(&self, caller: SignedIn, bot: UserId) -> Result<(), Error> {
        self.own_bot(caller, bot).await?;
        self.store.set_disabled(bot, true).await?;
        self.revoke_sessions(bot, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        self.audit(caller.action(Action::BotDeleted, bot)).await;
        let mut pager = Pager::default();
        while pager.has_more() {
            for one in pager.advance(self.store.rooms_of(bot, pager.cursor(), PAGE).await?) {
                self.remove_bot_from(one.room.room, bot).await?;
            }
        }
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

    /// The room, if `user` may add one more record of this type to it.
    pub async fn room_for_integration<R: Record>(
        &self,
        room: RoomId,
        user: UserId,
    ) -> Result<RoomRecord, Error> {
        let found =
            self.access(room, user).await?.may_administer()?.not_encrypted("webhooks and commands")?.room;
        if found.visibility == Visibility::Direct || is_group(room) {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "direct rooms and group conversations have no webhooks and commands",
            ));
        }
        if self.records::<R>().list(room.as_u128()).await?.len() >= PER_ROOM {
            return Err(Error::new(
                ErrorCode::TooMany,
                format!("a room can have at most {PER_ROOM} of these"),
            ));
        }
        self.rates.integrations.take(&user)?;
        Ok(found)
    }

    /// Creates the bot of a webhook or command, as a member of its room.
    pub async fn create_room_bot(
        &self,
        by: UserId,
        room: RoomId,
        display_name: String,
    ) -> Result<UserId, Error> {
        let name = format!("bot-{:016x}", self.random.bits() as u64);
        let bot = self.store_bot(by, Some(room), name, display_name).await?.user;
        self.rooms.command(room, by, RoomCommand::Invite(bot)).await?;
        self.rooms.command(room, bot, RoomCommand::Join { invite: None }).await?;
        Ok(bot)
    }

    /// Takes a bot out of a room. It stays if it is the last owner.
    pub async fn remove_bot_from(&self, room: RoomId, bot: UserId) -> Result<(), Error> {
        match self.rooms.command(room, bot, RoomCommand::Leave).await {
            Err(refusal) if refusal.code.is_transient() || refusal.code == ErrorCode::Unknown => {
                Err(refusal.into())
            }
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// A bot that the caller manages: as its owner, as an administrator of its room, or as an administrator of the server.
    pub async fn managed_bot(&self, caller: SignedIn, bot: UserId) -> Result<Bot, Error> {
        let bot = self.bot(bot).await?.ok_or_else(no_such_bot)?;
        match bot.room {
            Some(room) => self.access(room, caller.user).await?.may_administer().map(|_| bot),
            None if bot.owner == caller.user || self.is_administrator(caller.into()) => Ok(bot),
            None => Err(no_such_bot()),
        }
    }

    /// As [`Self::managed_bot`], without the bots of webhooks and commands.
    pub async fn own_bot(&self, caller: SignedIn, bot: UserId) -> Result<Bot, Error> {
        Some(self.managed_bot(caller, bot).await?).filter(|bot| bot.room.is_none()).ok_or_else(no_such_bot)
    }

    pub(crate) async fn bot(&self, account: UserId) -> Result<Option<Bot>, Error> {
        Ok(self.records().get((account.as_u128(), 0)).await?)
    }

    /// With a `room`, it is the bot of a webhook or command.
    async fn store_bot(
        &self,
        owner: UserId,
        room: Option<RoomId>,
        name: String,
        display_name: String,
    ) -> Result<UserRecord, Error> {
        // Every account has a password hash. Nobody knows this password.
        let account =
            self.new_record(bot_id, name, &RandomSecret::<32>::random(&*self.random).text()).await?;
        let account = UserRecord { display_name, disabled: room.is_some(), ..account };
        self.store_account(&account).await?;
        self.records().create(&Bot { id: account.user, owner, room }).await?;
        Ok(account)
    }
}

fn no_such_bot() -> Error {
    Error::new(ErrorCode::NotFound, "no such bot")
}
