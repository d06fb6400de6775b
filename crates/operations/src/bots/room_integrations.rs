//! What the webhooks and commands of a room have in common: their limit, and the bots that write for them.

use actors::rooms::{RoomCommand, is_group};
use protocol::{ErrorCode, RoomId, UserId, entry::Visibility};
use serde::Serialize;
use store::traits::{
    accounts::{AccountKind, ROOM_BOT_PREFIX, UserRecord},
    documents::Record,
    members::RoomRecord,
};

use super::Bots;
use crate::{audit::Action, error::Error, principal::SignedIn};

/// Most incoming webhooks, outgoing webhooks and commands of a room, each.
const PER_ROOM: usize = 50;

/// Whether the bot of a webhook or command can write in its room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum RoomBotState {
    /// It can.
    Active,
    /// An administrator has kicked or banned it.
    Removed,
    /// An administrator has muted it.
    Muted,
}

impl Bots {
    /// The room, if `user` may add one more record of this type to it.
    pub(super) async fn room_for_integration<R: Record>(
        &self,
        room: RoomId,
        user: UserId,
    ) -> Result<RoomRecord, Error> {
        let found = self
            .room_access
            .of(room, user)
            .await?
            .may_administer()?
            .not_encrypted("webhooks and commands")?
            .room;
        if found.visibility == Visibility::Direct || is_group(room) {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "direct rooms and group conversations have no webhooks and commands",
            ));
        }
        check_count(self.store.records::<R>().list(room.as_u128()).await?.len() + 1)?;
        self.integrations_by_user.take(&user)?;
        Ok(found)
    }

    /// Stores a webhook or command, unless its room has too many by now. `false` if its key exists. Its `bot` leaves the room unless
    /// the record is stored.
    pub(super) async fn store_integration<R: Record>(
        &self,
        record: &R,
        room: RoomId,
        bot: Option<UserId>,
    ) -> Result<bool, Error> {
        let stored = self.quotas.create_within_limit(record, |all| check_count(all.len())).await;
        if let Some(bot) = bot.filter(|_| !matches!(stored, Ok(true))) {
            self.account_states.remove_bot_from(room, bot).await?;
        }
        stored
    }

    /// Creates the bot of a webhook or command, as a member of its room.
    pub(super) async fn create_room_bot(
        &self,
        by: UserId,
        room: RoomId,
        display_name: String,
    ) -> Result<UserId, Error> {
        let name = format!("{ROOM_BOT_PREFIX}{:016x}", self.random.bits() as u64);
        let account = UserRecord {
            kind: AccountKind::RoomBot,
            ..self.directory.new_bot_account(name, display_name).await?
        };
        self.store_bot(&account, by, Some(room)).await?;
        self.admit_room_bot(by, room, account.user).await?;
        Ok(account.user)
    }

    /// Whether the bot of a webhook or command can write.
    pub async fn room_bot_state(&self, room: RoomId, bot: UserId) -> Result<RoomBotState, Error> {
        Ok(match self.store.member(room, bot).await?.filter(|member| member.is_joined()) {
            None => RoomBotState::Removed,
            Some(member) if member.muted_until.is_some_and(|until| until > self.clock.now()) => {
                RoomBotState::Muted
            }
            Some(_) => RoomBotState::Active,
        })
    }

    /// Lets the bot of a webhook or command write again. The room refuses callers who don't administer it.
    pub(super) async fn restore_room_bot(
        &self,
        caller: SignedIn,
        room: RoomId,
        bot: UserId,
    ) -> Result<(), Error> {
        for command in [RoomCommand::Unban(bot), RoomCommand::Unmute(bot)] {
            self.rooms.command(room, caller.user, command).await?;
        }
        self.admit_room_bot(caller.user, room, bot).await?;
        self.audit.record(caller.action(Action::BotRestored, bot).with_detail(room)).await;
        Ok(())
    }

    async fn admit_room_bot(&self, by: UserId, room: RoomId, bot: UserId) -> Result<(), Error> {
        self.rooms.command(room, by, RoomCommand::Invite(bot)).await?;
        self.rooms.command(room, bot, RoomCommand::Join { invite: None }).await?;
        Ok(())
    }
}

fn check_count(count: usize) -> Result<(), Error> {
    Error::limit(count, PER_ROOM, format!("a room can have at most {PER_ROOM} of these"))
}

pub(super) fn switched_off() -> Error {
    Error::new(ErrorCode::Forbidden, "an administrator of the server has switched this off")
}
