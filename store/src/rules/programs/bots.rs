//! Bots: accounts of programs, their tokens, and how far they have handled a room. The id of an account says that it is a bot, so
//! that nothing has to be read to show it as one.

use protocol::{DeviceId, Millis, RoomId, Seq, UserId, WriterId};
use serde::{Deserialize, Serialize};

pub use crate::records::bots::{bot_id, is_bot};
use crate::{
    Store, StoreError,
    traits::{
        documents::{Record, Records},
        kinds::{SLOTS, kind},
    },
};

/// The id of a message that answers an entry or an event begins with this.
pub const ANSWER_PREFIX: &str = "answer-";

/// Who manages a bot. Its profile is an ordinary account, with a password that nobody knows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bot {
    /// The account.
    pub id: UserId,
    /// Who has made it.
    pub owner: UserId,
    /// For the bot of a webhook or command: the room whose administrators manage it. It has no tokens.
    pub room: Option<RoomId>,
}

impl Record for Bot {
    kind! {
        name: "bot", owner: User, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("accounts"), archive: Omitted("the owners, tokens and positions of bots"),
    }

    fn key(&self) -> (u128, u128) {
        (self.id.as_u128(), 0)
    }
}

/// A bot in the list of its owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnedBot {
    /// The owner.
    pub owner: UserId,
    /// The bot.
    pub bot: UserId,
}

impl Record for OwnedBot {
    kind! {
        name: "owned_bot", owner: User, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("accounts"), archive: Omitted("the owners, tokens and positions of bots"),
    }

    fn key(&self) -> (u128, u128) {
        (self.owner.as_u128(), self.bot.as_u128())
    }
}

/// A bot in the list of all bots, including those of webhooks and commands.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedBot {
    /// The bot.
    pub bot: UserId,
}

impl Record for ListedBot {
    kind! {
        name: "listed_bot", owner: ListedUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("readers skip an entry whose subject is gone"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.bot.as_u128() % SLOTS, self.bot.as_u128())
    }
}

/// A bot that its owner has deleted. Its messages are erased with the owner's, and its files still count for the owner.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedBot {
    /// The owner.
    pub owner: UserId,
    /// The bot.
    pub bot: UserId,
    /// Whether it had files when it was deleted.
    pub has_files: bool,
}

impl Record for DeletedBot {
    kind! {
        name: "deleted_bot", owner: User, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("accounts"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.owner.as_u128(), self.bot.as_u128())
    }
}

/// The user who owns this bot. `None` for the bot of a webhook or command, and for a person, for whom nothing is read.
///
/// # Errors
/// When the store fails.
pub async fn owner_of(store: &dyn Store, account: UserId) -> Result<Option<UserId>, StoreError> {
    if !is_bot(account) {
        return Ok(None);
    }
    let bot = Records::<Bot>::new(store).get((account.as_u128(), 0)).await?;
    Ok(bot.filter(|bot| bot.room.is_none()).map(|bot| bot.owner))
}

/// The user whose quotas an account uses: its [owner](owner_of), or else the account itself.
///
/// # Errors
/// When the store fails.
pub async fn quota_holder(store: &dyn Store, account: UserId) -> Result<UserId, StoreError> {
    Ok(owner_of(store, account).await?.unwrap_or(account))
}

/// Something that a token allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    /// Reading rooms.
    Read,
    /// Sending entries.
    Write,
    /// Joining and leaving rooms.
    Join,
    /// Uploading and downloading files.
    Files,
}

/// A token of a bot. It is valid as long as the [`SignIn`](crate::traits::accounts::SignIn) with its id, which has no refresh token.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BotToken {
    /// The bot.
    pub bot: UserId,
    /// The id of its sign-in.
    pub id: DeviceId,
    /// The bot's owner, whose rights the token depends on.
    pub owner: UserId,
    /// What its owner calls it.
    pub name: String,
    /// The hash of its text.
    pub hash: [u8; 32],
    /// What it allows.
    pub scopes: Vec<Scope>,
    /// The only room in which it does.
    pub room: Option<RoomId>,
    /// When it was made.
    pub created_at: Millis,
    /// When it ends.
    pub expires_at: Option<Millis>,
    /// After a hand-over: the owner who has received its text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_owner: Option<UserId>,
}

impl Record for BotToken {
    kind! {
        name: "bot_token", owner: User, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("accounts"), archive: Omitted("the owners, tokens and positions of bots"),
    }

    fn key(&self) -> (u128, u128) {
        (self.bot.as_u128(), self.id.as_u128())
    }
}

/// How far an account has handled a room. The read mark can't say that, because sending moves it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The account.
    pub user: UserId,
    /// The room.
    pub room: RoomId,
    /// The last entry that it has handled.
    pub after: Seq,
    /// Random. The writers of its answers are derived from it, so that nobody else can use them first.
    pub seed: WriterId,
}

impl Position {
    /// The writer whose first entry is the answer to `seq`.
    pub fn writer_of_answer(&self, seq: Seq) -> WriterId {
        let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 writer of an answer");
        let mut id = [0; 16];
        hasher.update(&self.seed.to_bytes()).update(&seq.to_be_bytes()).finalize_xof().fill(&mut id);
        WriterId::from_bytes(id)
    }

    /// The writer of the streamed message with this id. `answer-SEQ` is the answer to that entry.
    pub fn writer_of_stream(&self, id: &str) -> WriterId {
        if let Some(seq) = id.strip_prefix(ANSWER_PREFIX).and_then(|seq| seq.parse().ok()) {
            return self.writer_of_answer(seq);
        }
        let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 writer of a streamed message");
        let mut writer = [0; 16];
        hasher.update(&self.seed.to_bytes()).update(id.as_bytes()).finalize_xof().fill(&mut writer);
        WriterId::from_bytes(writer)
    }
}

impl Record for Position {
    kind! {
        name: "position", owner: UserAndRoom, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("the owners, tokens and positions of bots"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.room.as_u128())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_says_whether_it_is_a_bot() {
        assert_eq!(bot_id(u128::MAX).to_string(), "b07acc0017edffffffffffffffffffff");
        assert!(is_bot(bot_id(0)) && is_bot(bot_id(u128::MAX)));
        assert!(!is_bot(UserId::from_u128(bot_id(0).as_u128() - 1)) && !is_bot(UserId::from_u128(u128::MAX)));
    }
}
