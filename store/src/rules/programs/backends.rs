//! Backends: other products that have their own users and rooms here. The id of such a user or room says whose it is, so that nothing has
//! to be read to keep backends apart.
//!
//! ```text
//!   48 bits: user or room │ 16 bits: the backend │ 64 bits: keyed hash of the product's own id
//! ```

use std::{collections::BTreeSet, fmt, ops::Deref};

use futures_util::future::try_join_all;
use protocol::{Entry, Millis, RoomId, UserId, WriterId};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{
    Store, StoreError,
    rules::programs::{
        bots::bot_id,
        integrations::{Receiver, RecordId},
    },
    traits::{
        documents::{Record, Records},
        kinds::kind,
    },
};

/// The first 48 bits of the id of a backend's user.
pub(crate) const USER_MARK: u128 = 0xe87e_2a10_05e2;
/// The same for a room.
const ROOM_MARK: u128 = 0xe87e_2a10_2003;
/// What the id of a system user has before the backend's number.
const SYSTEM_MARK: u128 = 1 << 16;

/// A backend's number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct BackendId(pub u16);

impl BackendId {
    /// The number for this name. Of two names with the same number, only one can be used.
    pub fn of_name(name: &str) -> Self {
        let hash = blake3::derive_key("rookery 2026-12 number of a backend", name.as_bytes());
        Self(u16::from_be_bytes([hash[0], hash[1]]))
    }

    /// The backend that has made this user.
    pub const fn of_user(user: UserId) -> Option<Self> {
        Self::marked(user.as_u128(), USER_MARK)
    }

    /// The backend that has made this room.
    pub const fn of_room(room: RoomId) -> Option<Self> {
        Self::marked(room.as_u128(), ROOM_MARK)
    }

    /// The lowest id that a room of this backend can have. The ids of its other rooms follow.
    pub const fn first_room(self) -> RoomId {
        RoomId::from_u128(ROOM_MARK << 80 | (self.0 as u128) << 64)
    }

    const fn marked(id: u128, mark: u128) -> Option<Self> {
        if id >> 80 == mark { Some(Self((id >> 64) as u16)) } else { None }
    }

    /// The bot that owns the backend's rooms, and writes its system messages.
    pub const fn system_user(self) -> UserId {
        bot_id(SYSTEM_MARK | self.0 as u128)
    }
}

/// Whether this is the [`BackendId::system_user`] of any backend.
pub fn is_system_user(user: UserId) -> bool {
    user == BackendId(user.as_u128() as u16).system_user()
}

/// The field in which an answer in the name of a user has its id.
pub const ANSWER_ID: &str = "answer_id";

/// The product's id for a user, a room or a message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExternalId(String);

/// What an [`ExternalId`] must be.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be an integer, or a text of 1 to 255 bytes other than \".\" and \"..\"")]
pub struct InvalidId;

impl ExternalId {
    /// The id with this text. HTTP clients would take `.` and `..` out of a path.
    ///
    /// # Errors
    /// When it is no id.
    pub fn new(text: String) -> Result<Self, InvalidId> {
        let is_valid = !matches!(&*text, "" | "." | "..") && text.len() <= 255;
        is_valid.then_some(Self(text)).ok_or(InvalidId)
    }

    /// The same for a JSON value. An integer is the same id as its digits.
    ///
    /// # Errors
    /// When it is no id.
    pub fn from_json(value: &Value) -> Result<Self, InvalidId> {
        match value {
            Value::String(text) => Self::new(text.clone()),
            Value::Number(number) if !number.is_f64() => Ok(Self(number.to_string())),
            _ => Err(InvalidId),
        }
    }
}

impl Deref for ExternalId {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}

/// A backend with its keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backend {
    /// Its number.
    pub id: BackendId,
    /// Its name, which is the issuer of its tokens.
    pub name: String,
    /// When it got its first key.
    pub created_at: Millis,
    /// Random. Ids and writers are derived from it, so that nobody else can compute or take them.
    pub salt: RecordId,
    /// Its keys, oldest first. Some may have expired.
    pub keys: Vec<ApiKey>,
    /// After how many seconds it is told that a user has not read a message.
    pub unread_after_s: u32,
    /// Checks its users' messages before they are stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message_hook: Option<MessageHook>,
    /// Whether the members of its rooms see each other's read marks.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub read_receipts: bool,
    /// What decides about push notifications for its users.
    #[serde(default, skip_serializing_if = "BackendPush::is_default")]
    pub push: BackendPush,
}

/// The part of a [`Backend`] that push notifications need.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackendPush {
    /// Whether any of its users has ever registered a device. Until then, its messages cause no search for devices.
    pub is_used: bool,
    /// The keys that were revoked, and when, for as long as a registration lasts. A key that has only expired is not among them.
    pub revoked_keys: Vec<(KeyId, Millis)>,
}

impl BackendPush {
    fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Backend {
    /// The key of a backend's record, and of others that it has one of.
    pub const fn key_of(id: BackendId) -> (u128, u128) {
        (0, id.0 as u128)
    }

    /// The id of the user whom the product calls `subject`.
    pub fn user(&self, subject: &str) -> UserId {
        UserId::from_u128(self.marked(USER_MARK, self.derive("user", &[subject.as_bytes()])))
    }

    /// The id of the room that the product calls `id`.
    pub fn room(&self, id: &str) -> RoomId {
        RoomId::from_u128(self.marked(ROOM_MARK, self.derive("room", &[id.as_bytes()])))
    }

    /// The product's id for a user; `None` if the user is erased, or not one of this backend.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn subject_of(&self, store: &dyn Store, user: UserId) -> Result<Option<String>, StoreError> {
        if BackendId::of_user(user) != Some(self.id) {
            return Ok(None);
        }
        let identity =
            Records::<ExternalIdentity>::new(store).get(ExternalIdentity::key_of(user, &self.name)).await?;
        Ok(identity.map(|identity| identity.subject))
    }

    /// 128 bits that follow from the salt and these parts.
    pub fn derive(&self, label: &str, parts: &[&[u8]]) -> u128 {
        let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 ids of a backend");
        for part in [&self.salt.to_bytes(), label.as_bytes()].iter().chain(parts) {
            hasher.update(&(part.len() as u64).to_be_bytes()).update(part);
        }
        let mut bits = [0; 16];
        hasher.finalize_xof().fill(&mut bits);
        u128::from_be_bytes(bits)
    }

    /// The idempotency key of its message with this id.
    pub fn writer_of_message(&self, room: RoomId, id: &str) -> WriterId {
        WriterId::from_u128(self.derive("message", &[&room.to_bytes(), id.as_bytes()]))
    }

    /// Whether it has sent this entry as an answer in the name of a user. A user can write [`ANSWER_ID`], but can't derive the writer.
    pub fn has_answered_with(&self, room: RoomId, entry: &Entry) -> bool {
        let marked = entry.body.as_ref().filter(|body| body.as_json().contains(ANSWER_ID));
        let fields: DataObject = marked.and_then(|body| body.parse().ok()).unwrap_or_default();
        let id = fields.get(ANSWER_ID).and_then(Value::as_str);
        id.is_some_and(|id| entry.writer == Some(self.writer_of_message(room, id)))
    }

    /// The keys that work at this time.
    pub fn valid_keys(&self, now: Millis) -> impl Iterator<Item = &ApiKey> {
        self.keys.iter().filter(move |key| key.expires_at.is_none_or(|end| now < end))
    }

    /// Whether a device that was registered with a token of this key gets notifications. None does while no key may sign users in.
    pub fn may_notify(&self, key: KeyId, now: Millis) -> bool {
        self.valid_keys(now).any(|valid| valid.scopes.contains(&KeyScope::Tokens))
            && self.push.revoked_keys.iter().all(|(revoked, _)| *revoked != key)
    }

    const fn marked(&self, mark: u128, hash: u128) -> u128 {
        mark << 80 | (self.id.0 as u128) << 64 | hash >> 64
    }
}

impl Record for Backend {
    kind! {
        name: "backend", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("server"), archive: Omitted("the API keys, staff, hooks and feeds of backends"),
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.id)
    }
}

/// The program that accepts, replaces or rejects the messages of a backend's users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MessageHook {
    /// Where requests go.
    pub receiver: Receiver,
    /// How long it may take.
    pub timeout_ms: u32,
    /// Whether a message is stored if the hook fails.
    pub accepts_on_failure: bool,
    /// When and why it has failed lately.
    pub last_failure: Option<(Millis, String)>,
    /// The key that has set it, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_by: Option<KeyId>,
}

/// A key of a backend. Its text is derived from a key of the server, and is not stored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApiKey {
    /// Random.
    pub id: KeyId,
    /// What it allows.
    pub scopes: Vec<KeyScope>,
    /// When it was made.
    pub created_at: Millis,
    /// When it expires, because another one has replaced it.
    pub expires_at: Option<Millis>,
}

/// Names a key among those of its backend. People see it as eight hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyId(pub u32);

impl KeyId {
    /// The inverse of its display.
    pub fn parse(text: &str) -> Option<Self> {
        u32::from_str_radix(text, 16).ok().map(Self)
    }
}

impl fmt::Display for KeyId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}", self.0)
    }
}

/// Something that a key allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum KeyScope {
    /// Signing the tokens of users.
    Tokens,
    /// Reading, creating and changing users.
    Users,
    /// Erasing users.
    Erase,
    /// Rooms, their members and bans.
    Rooms,
    /// Sending, editing and deleting messages.
    Write,
    /// Entries, the feed and unread counts.
    Read,
}

impl KeyScope {
    /// All of them.
    pub const ALL: [Self; 6] = [Self::Tokens, Self::Users, Self::Erase, Self::Rooms, Self::Write, Self::Read];

    /// Its public name.
    pub const fn name(self) -> &'static str {
        ["tokens", "users", "erase", "rooms", "write", "read"][self as usize]
    }
}

/// Who an account is in another system.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExternalIdentity {
    /// The account.
    pub user: UserId,
    /// The system: the name of a backend, or the issuer URL of an identity provider.
    pub issuer: String,
    /// The user's id there.
    pub subject: String,
}

impl ExternalIdentity {
    /// The key of an account's identity with this issuer.
    pub fn key_of(user: UserId, issuer: &str) -> (u128, u128) {
        let hash = blake3::derive_key("rookery 2026-12 issuer of an identity", issuer.as_bytes());
        (user.as_u128(), u128::from_be_bytes(std::array::from_fn(|at| hash[at])))
    }
}

impl Record for ExternalIdentity {
    kind! {
        name: "external_identity", owner: User, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("accounts"), archive: Omitted("links to identity providers"),
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.user, &self.issuer)
    }
}

/// A JSON object of the product.
pub type DataObject = Map<String, Value>;

/// What a product attaches to a user or room.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnData {
    /// What clients can write, too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub data: Option<DataObject>,
    /// What only the backend can write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trusted: Option<DataObject>,
}

impl OwnData {
    /// With the parts that `change` has replaced.
    #[must_use]
    pub fn changed(self, change: &Self) -> Self {
        Self { data: change.data.clone().or(self.data), trusted: change.trusted.clone().or(self.trusted) }
    }
}

/// What a backend's user has besides the account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserDetails {
    /// The account.
    pub user: UserId,
    /// The URL of a picture, which clients load themselves.
    pub picture: Option<String>,
    /// The product's data.
    pub own: OwnData,
    /// Whether the backend has said that this user is a program.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_bot: bool,
}

impl UserDetails {
    /// Those of a user who has none.
    pub const fn empty(user: UserId) -> Self {
        Self { user, picture: None, own: OwnData { data: None, trusted: None }, is_bot: false }
    }

    /// Those of any account. Only a backend's user costs a read.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn of(store: &dyn Store, user: UserId) -> Result<Self, StoreError> {
        let none = Self::empty(user);
        if BackendId::of_user(user).is_none() {
            return Ok(none);
        }
        Ok(Records::new(store).get(none.key()).await?.unwrap_or(none))
    }
}

impl Record for UserDetails {
    kind! {
        name: "user_details", owner: User, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Mirror("backend_data"), archive: Carried,
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }
}

/// Leaves out the items whose user is a backend's bot.
///
/// # Errors
/// When the store fails.
pub async fn without_backend_bots<T>(
    store: &dyn Store,
    items: Vec<T>,
    user_of: fn(&T) -> UserId,
) -> Result<Vec<T>, StoreError> {
    let reads: Vec<_> = items.iter().map(|item| UserDetails::of(store, user_of(item))).collect();
    let details = try_join_all(reads).await?;
    Ok(items.into_iter().zip(details).filter(|(_, details)| !details.is_bot).map(|(item, _)| item).collect())
}

/// What a backend's room has besides its record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomDetails {
    /// The room.
    pub room: RoomId,
    /// The product's id for it.
    pub id: String,
    /// The product's data.
    pub own: OwnData,
    /// The staff whom the backend has made administrators of the room. Unlike other administrators, they can't let others in.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub moderators: BTreeSet<UserId>,
}

impl RoomDetails {
    /// The record of a new room.
    pub const fn new(room: RoomId, id: String, own: OwnData) -> Self {
        Self { room, id, own, moderators: BTreeSet::new() }
    }

    /// The key of a room's record.
    pub const fn key_of(room: RoomId) -> (u128, u128) {
        (room.as_u128(), 0)
    }
}

impl Record for RoomDetails {
    kind! {
        name: "room_details", owner: Room, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Mirror("backend_data"), archive: Carried,
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.room)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::programs::bots::is_bot;

    fn backend(name: &str, salt: u128) -> Backend {
        let (id, salt) = (BackendId::of_name(name), RecordId::from_u128(salt));
        Backend {
            id,
            name: name.to_owned(),
            created_at: 0,
            salt,
            keys: Vec::new(),
            unread_after_s: 60,
            message_hook: None,
            read_receipts: false,
            push: BackendPush::default(),
        }
    }

    #[test]
    fn an_id_names_its_backend_and_can_not_be_computed_without_the_salt() {
        let (shop, user) = (backend("shop", 1), backend("shop", 1).user("42"));
        assert_eq!([BackendId::of_user(user), BackendId::of_room(shop.room("42"))], [Some(shop.id); 2]);
        assert_eq!(BackendId::of_room(RoomId::from_u128(user.as_u128())), None);
        assert_ne!(user, backend("shop", 2).user("42"));
        assert!(is_bot(shop.id.system_user()) && is_system_user(shop.id.system_user()));
        assert!(!is_system_user(bot_id(0)) && !is_system_user(user));
    }

    #[test]
    fn derived_ids_never_change() {
        let shop = backend("shop", 1);
        assert_eq!(
            [shop.user("42").to_string(), shop.room("order-17").to_string()],
            ["e87e2a1005e2e025adac870d108fd05b", "e87e2a102003e0255976550df260b73e"]
        );
    }
}
