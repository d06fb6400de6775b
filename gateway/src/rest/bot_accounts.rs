//! Creates and ends the accounts of bots, for their owners and for the webhooks and commands of rooms.

use actors::{
    rooms::{RoomCommand, is_group},
    users::SignOutScope,
};
use protocol::{ErrorCode, RoomId, UserId, entry::Visibility};
use store::{
    accounts::UserRecord,
    bots::{Bot, bot_id},
    documents::{Record, Records},
    members::RoomRecord,
};

use crate::{
    auth::secret::RandomSecret,
    rest::{context::RestContext, problem::Problem, registration::store_account, views::colour_of},
};

/// Most incoming webhooks, outgoing webhooks and commands of a room, each.
const PER_ROOM: usize = 50;

impl RestContext {
    /// The stored records of one type.
    pub(crate) fn records<R: Record>(&self) -> Records<'_, R> {
        Records::new(&*self.store)
    }

    /// The room, if `user` may add one more record of this type to it.
    pub(crate) async fn room_for_integration<R: Record>(
        &self,
        room: RoomId,
        user: UserId,
    ) -> Result<RoomRecord, Problem> {
        let found =
            self.access(room, user).await?.may_administer()?.not_encrypted("webhooks and commands")?.room;
        if found.visibility == Visibility::Direct || is_group(room) {
            return Err(Problem::new(
                ErrorCode::Forbidden,
                "direct rooms and group conversations have no webhooks and commands",
            ));
        }
        if self.records::<R>().list(room.as_u128()).await?.len() >= PER_ROOM {
            return Err(Problem::new(
                ErrorCode::TooMany,
                format!("a room can have at most {PER_ROOM} of these"),
            ));
        }
        self.rates.integrations.take(&user)?;
        Ok(found)
    }

    /// Creates a bot. With a `room`, it is that of a webhook or command.
    pub(crate) async fn create_bot(
        &self,
        owner: UserId,
        room: Option<RoomId>,
        name: String,
        display_name: String,
    ) -> Result<UserRecord, Problem> {
        let id = bot_id(self.random.bits());
        // Every account has a password hash. Nobody knows this password.
        let password_hash =
            self.auth.hash_password(&RandomSecret::<32>::random(&*self.random).text()).await?;
        let account = UserRecord {
            user: id,
            name,
            display_name,
            full_name: None,
            email: None,
            colour: colour_of(id),
            password_hash,
            disabled: room.is_some(),
            created_at: self.clock.now(),
            avatar: None,
        };
        store_account(self, &account).await?;
        self.records().create(&Bot { id, owner, room }).await?;
        Ok(account)
    }

    /// Creates the bot of a webhook or command, as a member of its room.
    pub(crate) async fn create_room_bot(
        &self,
        by: UserId,
        room: RoomId,
        display_name: String,
    ) -> Result<UserId, Problem> {
        let name = format!("bot-{:016x}", self.random.bits() as u64);
        let bot = self.create_bot(by, Some(room), name, display_name).await?.user;
        self.rooms.command(room, by, RoomCommand::Invite(bot)).await?;
        self.rooms.command(room, bot, RoomCommand::Join { invite: None }).await?;
        Ok(bot)
    }

    /// Takes a bot out of a room. It stays if it is the last owner.
    pub(crate) async fn remove_bot_from(&self, room: RoomId, bot: UserId) -> Result<(), Problem> {
        match self.rooms.command(room, bot, RoomCommand::Leave).await {
            Err(refusal) if refusal.code.is_transient() || refusal.code == ErrorCode::Unknown => {
                Err(refusal.into())
            }
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Disables a bot, and ends its tokens and sockets. The account stays as the author of its messages.
    pub(crate) async fn disable_bot(&self, bot: UserId) -> Result<(), Problem> {
        self.store.set_disabled(bot, true).await?;
        self.auth.end_sign_ins(bot, None).await?;
        self.finish_sign_out(bot, SignOutScope::AllExcept(None)).await;
        Ok(())
    }

    /// A bot that `user` manages: as its owner, as an administrator of its room, or of the server.
    pub(crate) async fn managed_bot(&self, bot: UserId, user: UserId) -> Result<Bot, Problem> {
        let bot = self.records::<Bot>().get((bot.as_u128(), 0)).await?.ok_or_else(no_such_bot)?;
        match bot.room {
            Some(room) => self.access(room, user).await?.may_administer().map(|_| bot),
            None if bot.owner == user || self.settings.administrators.contains(&user) => Ok(bot),
            None => Err(no_such_bot()),
        }
    }

    /// As [`Self::managed_bot`], without those of webhooks and commands.
    pub(crate) async fn own_bot(&self, bot: UserId, user: UserId) -> Result<Bot, Problem> {
        Some(self.managed_bot(bot, user).await?).filter(|bot| bot.room.is_none()).ok_or_else(no_such_bot)
    }
}

fn no_such_bot() -> Problem {
    Problem::new(ErrorCode::NotFound, "no such bot")
}
