//! What rooms keep for other programs: webhooks, commands and previews of links.

use protocol::{Body, Kind, Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

use crate::traits::{
    documents::{Lifetime, Record},
    kinds::kind,
};

/// The random id of a record. It has the form of all ids.
pub type RecordId = protocol::InviteId;

/// An address to which other programs post messages for a room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IncomingHook {
    /// The room.
    pub room: RoomId,
    /// The author of its messages, and its id.
    pub bot: UserId,
    /// What the room's administrators call it.
    pub name: String,
    /// The hash of the token in its address.
    pub hash: [u8; 32],
    /// Who has made it.
    pub created_by: UserId,
    /// When.
    pub created_at: Millis,
    /// Whether an administrator of the server has switched it off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub switched_off: bool,
    /// Who has received its present address, if that is not the first one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewed_by: Option<UserId>,
}

impl Record for IncomingHook {
    kind! {
        name: "incoming_hook", owner: Room, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("rooms"), archive: Omitted("webhooks and commands"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.bot.as_u128())
    }
}

/// A program on another server, which gets signed requests.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receiver {
    /// Its address, which may hold a secret.
    pub url: String,
    /// The secret that signs requests.
    pub secret: String,
}

impl Receiver {
    /// What is left of a backend's receiver when the key that has set it is revoked. Its holder knows the URL and the secret.
    pub const PAUSED: Self = Self { url: String::new(), secret: String::new() };
    /// Why nothing is sent to it.
    pub const PAUSE_REASON: &str = "the key that has set it was revoked: set it again";

    /// Whether it is [`Self::PAUSED`].
    pub fn is_paused(&self) -> bool {
        self.url.is_empty()
    }
}

impl std::fmt::Debug for Receiver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Receiver").finish_non_exhaustive()
    }
}

/// A receiver of a room's entries, and how far it has got them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutgoingHook {
    /// The room.
    pub room: RoomId,
    /// Its id.
    pub id: RecordId,
    /// Who gets the entries.
    pub receiver: Receiver,
    /// The kinds of entries that it gets.
    pub events: Vec<Kind>,
    /// How they look.
    pub format: EventFormat,
    /// Who has made it. The log is read with their rights.
    pub created_by: UserId,
    /// When.
    pub created_at: Millis,
    /// Whether it delivers.
    pub state: HookState,
    /// Everything up to this entry is delivered.
    pub after: Seq,
    /// Failed attempts since the last success.
    pub failures: u32,
    /// The last attempts, newest first.
    pub deliveries: Vec<Delivery>,
    /// Whether an administrator of the server has switched it off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub switched_off: bool,
    /// After a hand-over: who has chosen the receiver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_creator: Option<UserId>,
}

impl Record for OutgoingHook {
    kind! {
        name: "outgoing_hook", owner: Room, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("rooms"), archive: Omitted("webhooks and commands"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.id.as_u128())
    }
}

/// The form of the events of an outgoing webhook.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EventFormat {
    /// The entry, in the envelope of Standard Webhooks.
    #[default]
    Rookery,
    /// A `message` of Slack's Events API.
    Slack,
}

/// Whether an outgoing webhook delivers, or why not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HookState {
    /// It delivers, or tries to.
    Active,
    /// The receiver has answered 410.
    Gone,
    /// No attempt has succeeded for days.
    Failed,
    /// Its maker does not administer the room any more.
    Forbidden,
    /// The room has become encrypted.
    Encrypted,
}

/// One attempt to deliver an event.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// The id of the event.
    pub id: String,
    /// Its entry.
    pub seq: Seq,
    /// When it was tried.
    pub at: Millis,
    /// The HTTP status, if there was a response.
    pub status: Option<u16>,
    /// The beginning of the response, or why there was none.
    pub answer: String,
}

/// An outgoing webhook in the list of all, from which each node takes those of its rooms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ListedHook {
    /// The room.
    pub room: RoomId,
    /// The webhook.
    pub id: RecordId,
    /// Who has made it.
    pub created_by: UserId,
    /// How often it was resumed. A change makes its node try again at once.
    pub resumed: u64,
}

impl ListedHook {
    /// The entry of a webhook.
    pub const fn of(hook: &OutgoingHook, resumed: u64) -> Self {
        Self { room: hook.room, id: hook.id, created_by: hook.created_by, resumed }
    }
}

impl Record for ListedHook {
    kind! {
        name: "listed_hook", owner: Server, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("readers skip an entry whose subject is gone"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (0, self.id.as_u128())
    }
}

/// A command of a room, which a program answers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// The room.
    pub room: RoomId,
    /// Its name, without the slash.
    pub name: String,
    /// What it does.
    pub description: String,
    /// Its arguments.
    pub usage: String,
    /// The program.
    pub receiver: Receiver,
    /// The author of its answers to the room.
    pub bot: UserId,
    /// Who has made it.
    pub created_by: UserId,
    /// When.
    pub created_at: Millis,
    /// Whether an administrator of the server has switched it off.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub switched_off: bool,
}

impl Command {
    /// The key of the command with this name.
    pub fn key_of(room: RoomId, name: &str) -> (u128, u128) {
        (room.as_u128(), hash_in(room, name))
    }
}

impl Record for Command {
    kind! {
        name: "command", owner: Room, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("rooms"), archive: Omitted("webhooks and commands"),
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.room, &self.name)
    }
}

/// One use of a command, while its program may answer.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CommandRun {
    /// Its id.
    pub id: RecordId,
    /// The room.
    pub room: RoomId,
    /// The command's name.
    pub name: String,
    /// The command's bot.
    pub bot: UserId,
    /// Who has used it.
    pub user: UserId,
    /// Their name.
    pub user_name: String,
    /// The hash of the token in its `response_url`.
    pub hash: [u8; 32],
    /// How many more answers that address takes.
    pub answers_left: u32,
    /// The answers that only the user sees.
    pub answers: Vec<Body>,
    /// The root of the thread in which the command was used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Seq>,
    /// The newest answer, if that is a message in the room.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub posted: Option<Seq>,
    /// For how long it takes answers.
    pub lifetime: Lifetime,
}

impl Record for CommandRun {
    kind! {
        name: "command_run", owner: Nobody, retention: Expiring, since: V0_3, other_users: IdsStay,
        restore: SingleUse("command_runs"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.id.as_u128(), self.room.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

/// What was found at an address. Each room has its own: a quick answer would tell that somebody elsewhere has sent the link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CachedPreview {
    /// A hash of room and address.
    pub id: RecordId,
    /// What is known.
    pub state: PreviewState,
    /// For how long.
    pub lifetime: Lifetime,
}

impl CachedPreview {
    /// The id for an address in a room.
    pub fn id_of(room: RoomId, url: &str) -> RecordId {
        RecordId::from_u128(hash_in(room, url))
    }
}

impl Record for CachedPreview {
    kind! {
        name: "preview", owner: Nobody, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it is only a cache"), archive: Omitted("link previews, and whether rooms allow them"),
    }

    fn key(&self) -> (u128, u128) {
        (self.id.as_u128(), 0)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

/// What is known of an address.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PreviewState {
    /// A node is fetching it.
    Fetching,
    /// It has no preview.
    Nothing,
    /// It has this one.
    Found(PagePreview),
}

/// The preview of a page or of a picture.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PagePreview {
    /// The title of the page, or the name of the picture.
    pub title: String,
    /// What the page says about itself.
    pub text: Option<String>,
    /// The name of its site.
    pub site: Option<String>,
    /// The id of a [`PreviewPicture`], with its width and height.
    pub picture: Option<(RecordId, u32, u32)>,
}

/// A small copy of a picture on another server.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreviewPicture {
    /// Random: who has it may see the picture.
    pub id: RecordId,
    /// WebP, in base64.
    pub webp: String,
    /// For how long it is kept.
    pub lifetime: Lifetime,
}

impl Record for PreviewPicture {
    kind! {
        name: "preview_picture", owner: Nobody, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it is only a cache"), archive: Omitted("link previews, and whether rooms allow them"),
    }

    fn key(&self) -> (u128, u128) {
        (self.id.as_u128(), 0)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

fn hash_in(room: RoomId, text: &str) -> u128 {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 id of a text in a room");
    let mut id = [0; 16];
    hasher.update(&room.to_bytes()).update(text.as_bytes()).finalize_xof().fill(&mut id);
    u128::from_be_bytes(id)
}
