//! The records of Rookery's archive format. `docs/archive.schema.json` describes the same. Fields may only be added, with defaults.

use std::ops::Deref;

use jiff::Timestamp;
use protocol::{Millis, RoomId, entry::HistoryAccess};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The version that this program reads and writes.
pub const VERSION: u32 = 1;
/// The file that begins with the header.
pub const MAIN_FILE: &str = "rookery.jsonl";
/// The folder that is not searched for records.
pub const FILES_FOLDER: &str = "files/";
/// A smaller number would be a time before 1974, and is more likely in seconds.
const EARLIEST: Millis = 100_000_000_000;
/// A larger one is more likely in microseconds.
const LATEST: Millis = 1_000 * EARLIEST;

/// A JSON object.
pub type Object = Map<String, Value>;

/// One line.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub enum Record {
    /// The first line. The others may come in any order.
    Archive(Header),
    /// An account.
    User(User),
    /// A room with its members.
    Room(Room),
    /// A message with its reactions and files.
    Message(Message),
    /// A user group with its members.
    UserGroup(UserGroup),
    /// A custom emoji.
    Emoji(Emoji),
}

/// The first line of an archive.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Header {
    /// The version of the format.
    pub version: u32,
    /// A name for the system that the ids belong to. Archives with the same source continue each other.
    pub source: String,
    /// The name of the backend whose users and rooms these are.
    #[serde(default, skip_serializing_if = "is_default")]
    pub backend: Option<String>,
}

/// An account.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct User {
    /// Unique among the users of the source.
    pub id: Id,
    /// The name to sign in with, which texts mention as `@name`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub name: String,
    /// The name that others see.
    #[serde(default, skip_serializing_if = "is_default")]
    pub display_name: String,
    /// The full name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub full_name: String,
    /// The job title.
    #[serde(default, skip_serializing_if = "is_default")]
    pub title: String,
    /// The name of the user's time zone, such as `Europe/Berlin`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub time_zone: String,
    /// An e-mail address. It is stored as unconfirmed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub email: String,
    /// Who or what is behind it. Default: `member`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: UserKind,
    /// Whether it is deactivated.
    #[serde(default, skip_serializing_if = "is_default")]
    pub disabled: bool,
    /// Whether the user administers the source.
    #[serde(default, skip_serializing_if = "is_default")]
    pub administrator: bool,
    /// The path of a picture in the archive; for a backend's user, a URL.
    #[serde(default, skip_serializing_if = "is_default")]
    pub picture: Option<String>,
    /// The name of the backend that it belongs to. Default: that of the header.
    #[serde(default, skip_serializing_if = "is_default")]
    pub backend: Option<String>,
    /// That backend's id for it. Default: `id`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub external_id: Option<Id>,
    /// The product's data that clients can write, too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub data: Option<Object>,
    /// The product's data that only its backend can write.
    #[serde(default, skip_serializing_if = "is_default")]
    pub trusted: Option<Object>,
}

/// Who or what is behind an account.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum UserKind {
    /// An ordinary user.
    #[default]
    Member,
    /// A user who knows only their own rooms.
    Guest,
    /// A program. It arrives as an author without tokens.
    Bot,
    /// The author of a backend's system messages.
    System,
    /// An author who has no account in the source.
    Placeholder,
}

/// A named list of users.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct UserGroup {
    /// The name that texts mention as `@name`.
    pub name: String,
    /// What the group is.
    #[serde(default, skip_serializing_if = "is_default")]
    pub description: String,
    /// The ids of its users.
    #[serde(default, skip_serializing_if = "is_default")]
    pub members: Vec<Id>,
}

/// A picture that is shown for `:name:`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Emoji {
    /// What is between the colons.
    pub name: String,
    /// The path of its picture in the archive.
    pub picture: String,
}

/// A room with its members.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Room {
    /// Unique among the rooms of the source.
    pub id: Id,
    /// Who can find and join it. Default: `private`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub kind: RoomKind,
    /// Whether it is public in a part of the source, such as a team, and private here only because not everybody is in that part.
    #[serde(skip)]
    pub is_public_in_source: bool,
    /// Its name.
    #[serde(default, skip_serializing_if = "is_default")]
    pub name: String,
    /// What it is about.
    #[serde(default, skip_serializing_if = "is_default")]
    pub topic: String,
    /// When it was created.
    #[serde(default, skip_serializing_if = "is_default")]
    pub created_at: Option<Time>,
    /// Whether it is read-only.
    #[serde(default, skip_serializing_if = "is_default")]
    pub archived: bool,
    /// How far back members can read. Default: `all`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub history: Option<HistoryAccess>,
    /// All present members, and banned users.
    #[serde(default, skip_serializing_if = "is_default")]
    pub members: Vec<Member>,
    /// Its id on the Rookery server that has exported it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub origin: Option<RoomId>,
    /// The name of the backend that it belongs to. Default: that of the header.
    #[serde(default, skip_serializing_if = "is_default")]
    pub backend: Option<String>,
    /// That backend's id for it. Default: `id`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub external_id: Option<Id>,
    /// The product's data that clients can write, too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub data: Option<Object>,
    /// The product's data that only its backend can write.
    #[serde(default, skip_serializing_if = "is_default")]
    pub trusted: Option<Object>,
}

/// Who can find and join a room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RoomKind {
    /// Everybody but guests.
    Public,
    /// Invited users.
    #[default]
    Private,
    /// The direct messages of two users.
    Direct,
    /// A group conversation.
    Group,
}

/// A user in a room.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Member {
    /// The user.
    pub user: Id,
    /// Their rights. Default: `member`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub role: MemberRole,
    /// They may not read earlier messages. It makes the history of a new room `since_joined`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reads_from: Option<Time>,
}

/// The rights of a user in a room.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum MemberRole {
    /// Reads and sends.
    #[default]
    Member,
    /// Also manages members and settings.
    Admin,
    /// Also appoints administrators and deletes the room.
    Owner,
    /// No member, and may neither join nor read.
    Banned,
}

/// A message as it is now.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Message {
    /// Unique in its room.
    pub id: Id,
    /// Its room.
    pub room: Id,
    /// Its author.
    pub from: Id,
    /// When it was sent.
    pub at: Time,
    /// Its text, in Markdown.
    #[serde(default, skip_serializing_if = "is_default")]
    pub text: String,
    /// The message that it answers.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reply_to: Option<Id>,
    /// Whether it is in the thread of that message.
    #[serde(default, skip_serializing_if = "is_default")]
    pub thread: bool,
    /// Whether the room shows this reply of a thread, too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub also_in_room: bool,
    /// When it was edited last.
    #[serde(default, skip_serializing_if = "is_default")]
    pub edited_at: Option<Time>,
    /// Whether it is deleted. Its replies stay.
    #[serde(default, skip_serializing_if = "is_default")]
    pub deleted: bool,
    /// Whether it is pinned.
    #[serde(default, skip_serializing_if = "is_default")]
    pub pinned: bool,
    /// Its reactions.
    #[serde(default, skip_serializing_if = "is_default")]
    pub reactions: Vec<Reaction>,
    /// Its files.
    #[serde(default, skip_serializing_if = "is_default")]
    pub files: Vec<Attachment>,
    /// The product's data that clients can write, too.
    #[serde(default, skip_serializing_if = "is_default")]
    pub data: Option<Object>,
    /// The product's data that only its backend can write.
    #[serde(default, skip_serializing_if = "is_default")]
    pub trusted: Option<Object>,
    /// Other fields of its body, such as `cards`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub fields: Object,
}

/// The users who have reacted with one emoji.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Reaction {
    /// The emoji itself, or a short text.
    pub emoji: String,
    /// The users.
    pub users: Vec<Id>,
}

/// A file of a message. Without `path` and `url`, the message says that it is not available.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Attachment {
    /// Its name. Default: the end of `path`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub name: String,
    /// Where it is in the archive.
    #[serde(default, skip_serializing_if = "is_default")]
    pub path: Option<String>,
    /// Where it can be fetched, if the operator asks for that.
    #[serde(default, skip_serializing_if = "is_default")]
    pub url: Option<String>,
}

/// The source's id for something. An integer is the same id as its digits.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "Value")]
pub struct Id(pub String);

impl Id {
    /// The id with this text.
    pub fn new(text: impl ToString) -> Self {
        Self(text.to_string())
    }
}

impl Deref for Id {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

impl TryFrom<Value> for Id {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        match value {
            Value::String(text) if !text.is_empty() => Ok(Self(text)),
            Value::Number(number) if !number.is_f64() => Ok(Self::new(number)),
            _ => Err("an id is an integer, or a text that is not empty"),
        }
    }
}

/// Milliseconds since 1970. An archive may also have the text of RFC 3339.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "Value")]
pub struct Time(pub Millis);

impl Time {
    /// `None` if the number is probably in another unit.
    pub fn new(millis: Millis) -> Option<Self> {
        (EARLIEST..LATEST).contains(&millis).then_some(Self(millis))
    }
}

impl TryFrom<Value> for Time {
    type Error = &'static str;

    fn try_from(value: Value) -> Result<Self, Self::Error> {
        let parse = |text: &str| text.parse::<Timestamp>().ok()?.as_millisecond().try_into().ok();
        let millis = match &value {
            Value::String(text) => text.parse().ok().or_else(|| parse(text)),
            other => other.as_f64().map(|millis| millis as Millis),
        };
        millis.and_then(Self::new).ok_or("a time is in milliseconds since 1970, or like 2026-03-28T08:00:00Z")
    }
}

impl Member {
    /// An ordinary member.
    pub fn new(user: impl ToString) -> Self {
        Self { user: Id::new(user), ..Self::default() }
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}
