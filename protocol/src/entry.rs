//! Entries of a room's log. Everything that happens in a room is an entry with a sequence number.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
use serde_json::{Value, value::RawValue};

use crate::{FileId, Incarnation, InviteId, Millis, Seq, UserId, WriterId, input, limits, value::Plain};

/// One entry of a room's log, as clients receive it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// Sequence number in the room: 1, 2, 3, … without holes.
    pub seq: Seq,
    /// When the server ordered it.
    pub at: Millis,
    /// The user who has caused it.
    pub from: UserId,
    /// The kind. Later versions may add some.
    pub kind: Kind,
    /// The earlier entry that a reply, edit, deletion or reaction is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Seq>,
    /// The content. `None` if [`Self::masked`] says why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub body: Option<Body>,
    /// Why the body is missing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub masked: Option<Mask>,
    /// The sender's writer. Only the sender receives it, and only when the entry is read from the log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writer: Option<WriterId>,
    /// The sender's number of the message; as [`Self::writer`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub n: Option<u64>,
}

/// Why the body of an entry is missing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Mask {
    /// A later `deletion` entry has deleted it.
    Deleted,
    /// Its content was removed from storage, at somebody's request.
    Erased,
}

/// The kind of an entry. Unknown kinds are kept and passed on unchanged.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Kind {
    /// A message: `{"text": …}`.
    Message,
    /// An answer to [`Entry::target`]: `{"text": …}`.
    Reply,
    /// The new content of [`Entry::target`]: `{"text": …}`.
    Edit,
    /// Deletes [`Entry::target`], whose body is masked from then on.
    Deletion,
    /// An emoji at [`Entry::target`], or its removal: `{"emoji": …, "remove": bool}`.
    Reaction,
    /// A change of a membership: [`MembershipChange`]. Only the server creates it.
    Membership,
    /// A change of the room's settings: [`RoomChange`]. Only the server creates it.
    Room,
    /// A kind of a later version.
    Other(Arc<str>),
}

impl Kind {
    /// The name in frames and in storage.
    pub fn as_str(&self) -> &str {
        match self {
            Self::Message => "message",
            Self::Reply => "reply",
            Self::Edit => "edit",
            Self::Deletion => "deletion",
            Self::Reaction => "reaction",
            Self::Membership => "membership",
            Self::Room => "room",
            Self::Other(name) => name,
        }
    }

    /// The kind with this name.
    pub fn from_name(name: &str) -> Self {
        match name {
            "message" => Self::Message,
            "reply" => Self::Reply,
            "edit" => Self::Edit,
            "deletion" => Self::Deletion,
            "reaction" => Self::Reaction,
            "membership" => Self::Membership,
            "room" => Self::Room,
            other => Self::Other(other.into()),
        }
    }

    /// Whether it is something that somebody has written: a message or a reply.
    pub fn is_message(&self) -> bool {
        matches!(self, Self::Message | Self::Reply)
    }

    /// Whether an entry of this kind must name a target.
    pub fn needs_target(&self) -> bool {
        matches!(self, Self::Reply | Self::Edit | Self::Deletion | Self::Reaction)
    }

    /// Whether clients may send it. Only the server creates the others.
    pub fn is_sendable(&self) -> bool {
        matches!(self, Self::Message) || self.needs_target()
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl Serialize for Kind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.as_str())
    }
}

impl<'de> Deserialize<'de> for Kind {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Name;
        impl de::Visitor<'_> for Name {
            type Value = Kind;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "the name of an entry kind, at most {} bytes", limits::KIND_BYTES)
            }
            fn visit_str<E: de::Error>(self, name: &str) -> Result<Kind, E> {
                if name.is_empty() || name.len() > limits::KIND_BYTES {
                    return Err(E::invalid_length(name.len(), &self));
                }
                Ok(Kind::from_name(name))
            }
        }
        deserializer.deserialize_str(Name)
    }
}

/// The content of an entry: a JSON object, kept as compact text, so that it is stored and delivered without parsing.
///
/// ```
/// use rookery_protocol::Body;
/// use serde_json::json;
///
/// assert_eq!(Body::text("Hello").unwrap().as_json(), r#"{"text":"Hello"}"#);
/// let reaction = Body::new(&json!({ "emoji": "👍" })).unwrap();
/// assert_eq!(reaction.parse::<serde_json::Value>().unwrap()["emoji"], "👍");
/// assert!(Body::new(&json!(["not an object"])).is_err());
/// ```
#[derive(Clone)]
pub struct Body(Arc<RawValue>);

/// The value can't be an entry's body.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BodyError {
    /// Not a JSON object.
    #[error("a body is an object")]
    NotAnObject,
    /// Nested deeper than [`limits::BODY_DEPTH`].
    #[error("a body nests at most {} levels deep", limits::BODY_DEPTH)]
    TooDeep,
    /// Longer than [`limits::BODY_BYTES`] as JSON text.
    #[error("a body is at most {} bytes of JSON", limits::BODY_BYTES)]
    TooLarge,
    /// Has a key that `serde_json` reserves for itself: the object would be decoded as something else.
    #[error("no key of a body begins with {RESERVED_KEYS}")]
    ReservedKey,
}

/// `serde_json` uses objects with such keys to pass raw text and numbers through its own `Value`.
const RESERVED_KEYS: &str = "$serde_json::private::";

impl Body {
    /// The body that holds `value`.
    ///
    /// # Errors
    /// When `value` is no object, nests too deep, is too large or holds a reserved key.
    pub fn new(value: &Value) -> Result<Self, BodyError> {
        if !value.is_object() {
            return Err(BodyError::NotAnObject);
        }
        if depth_exceeds(value, limits::BODY_DEPTH) {
            return Err(BodyError::TooDeep);
        }
        if has_reserved_key(value) {
            return Err(BodyError::ReservedKey);
        }
        let text = value.to_string();
        if text.len() > limits::BODY_BYTES {
            return Err(BodyError::TooLarge);
        }
        let raw = RawValue::from_string(text).expect("serde_json prints valid JSON");
        Ok(Self(Arc::from(raw)))
    }

    /// The body of a message with this text.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn text(text: &str) -> Result<Self, BodyError> {
        Self::new(&serde_json::json!({ "text": text }))
    }

    /// The body without fields, which deletions have.
    pub fn empty() -> Self {
        let raw = RawValue::from_string("{}".to_owned()).expect("it is JSON");
        Self(Arc::from(raw))
    }

    /// A body from storage, as [`Self::as_json`] wrote it. Limits are not checked: what was accepted once stays readable.
    ///
    /// # Errors
    /// When the text is not JSON.
    pub fn from_stored(text: String) -> Result<Self, serde_json::Error> {
        RawValue::from_string(text).map(|raw| Self(Arc::from(raw)))
    }

    /// Deserializes a body for a caller who has to know why a value can't be one. For `#[serde(deserialize_with)]`.
    ///
    /// # Errors
    /// When there is no value that JSON could hold.
    pub fn deserialize_checked<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Result<Self, BodyError>, D::Error> {
        Plain::deserialize(deserializer).map(|Plain(value)| Self::new(&value))
    }

    /// The body as compact JSON.
    pub fn as_json(&self) -> &str {
        self.0.get()
    }

    /// Decodes the body into a type of this crate or of the caller.
    ///
    /// # Errors
    /// When the body does not fit the type.
    pub fn parse<T: de::DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        serde_json::from_str(self.0.get())
    }

    /// Reads fields that a client has written, by the rules of [`input`].
    pub(crate) fn fields<T: de::DeserializeOwned>(&self) -> Result<T, serde_json::Error> {
        input::from_json(self.0.get().as_bytes())
    }
}

impl fmt::Debug for Body {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Contents stay out of logs.
        write!(f, "Body({} bytes)", self.0.get().len())
    }
}

impl PartialEq for Body {
    fn eq(&self, other: &Self) -> bool {
        self.as_json() == other.as_json()
    }
}

impl Serialize for Body {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return self.0.serialize(serializer);
        }
        let Plain(value) = serde_json::from_str(self.0.get()).map_err(ser::Error::custom)?;
        value.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Body {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::deserialize_checked(deserializer)?.map_err(de::Error::custom)
    }
}

fn depth_exceeds(value: &Value, limit: usize) -> bool {
    match value {
        Value::Array(items) => limit == 0 || items.iter().any(|item| depth_exceeds(item, limit - 1)),
        Value::Object(fields) => limit == 0 || fields.values().any(|field| depth_exceeds(field, limit - 1)),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

fn has_reserved_key(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(has_reserved_key),
        Value::Object(fields) => {
            fields.iter().any(|(key, field)| key.starts_with(RESERVED_KEYS) || has_reserved_key(field))
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => false,
    }
}

/// The body of a membership entry.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembershipChange {
    /// The user whose membership has changed.
    pub user: UserId,
    /// The change.
    pub change: Membership,
    /// The new role, if that has changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// When a mute ends; without it, it has no end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Millis>,
    /// The invitation that the user has joined by.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub invite: Option<InviteId>,
}

/// A change of a membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Membership {
    /// The user has joined, with or without an invitation.
    Joined,
    /// An administrator of the room has invited the user.
    Invited,
    /// The user has left.
    Left,
    /// The user was removed, and may join again.
    Kicked,
    /// The user was removed, and may not join again.
    Banned,
    /// The ban has ended.
    Unbanned,
    /// The user may read, but not send.
    Muted,
    /// The user may send again.
    Unmuted,
    /// The user has another role.
    Role,
    /// In a direct room: the other user has blocked this one.
    Blocked,
    /// In a direct room: the block has ended.
    Unblocked,
}

/// The rights of a member. Each role includes those before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Reads and sends.
    Member,
    /// Also invites, kicks, bans and mutes members, and changes the room's settings.
    Admin,
    /// Also appoints administrators and deletes the room.
    Owner,
}

/// The body of a room entry: the settings that have changed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoomChange {
    /// `true` in the first entry of a room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub created: bool,
    /// `true` in its last entry.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deleted: bool,
    /// The name; direct rooms have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The topic.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// Who can find and join it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub visibility: Option<Visibility>,
    /// How far back members can read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<HistoryAccess>,
    /// Slow mode: seconds between two messages of one member; 0 turns it off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow_mode_s: Option<u32>,
    /// Whether messages are stored. Set in the first entry, and never changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub durability: Option<Durability>,
    /// The picture; `Some(None)` removes it.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub avatar: Option<Option<FileId>>,
    /// Whether the room is read-only from now on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archived: Option<bool>,
}

/// Tells a field that is null from one that is missing.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

/// Who can find and join a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Visibility {
    /// Everybody who is signed in can find and join it.
    Public,
    /// Only invited users can join it.
    Private,
    /// The direct messages of two users; nobody else can join.
    Direct,
}

/// How far back members can read the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HistoryAccess {
    /// From the first entry. In a public room, everybody who is signed in and not banned can read it.
    All,
    /// From the moment when the reader has joined last.
    SinceJoined,
}

/// Whether the messages of a room are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Durability {
    /// Acknowledged messages are stored.
    Durable,
    /// Messages are not stored, and delivered at most once. The newest ones are in memory as long as the room is active.
    Ephemeral,
}

/// A client's position in a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The last entry that the client has received.
    pub after: Seq,
    /// The incarnation of the room that it belongs to.
    pub incarnation: Incarnation,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_is_the_same_in_both_encodings() {
        let body = Body::text("hé \"quoted\"\n").unwrap();
        let packed = rmp_serde::to_vec_named(&body).unwrap();
        assert_eq!(rmp_serde::from_slice::<Body>(&packed).unwrap(), body);
        let text = serde_json::to_string(&body).unwrap();
        assert_eq!(serde_json::from_str::<Body>(&text).unwrap(), body);
    }

    #[test]
    fn bodies_beyond_the_limits_are_refused() {
        let deep = (0..=limits::BODY_DEPTH)
            .fold(serde_json::json!({}), |inner, _| serde_json::json!({ "a": inner }));
        assert_eq!(Body::new(&deep), Err(BodyError::TooDeep));
        assert_eq!(Body::text(&"x".repeat(limits::BODY_BYTES)), Err(BodyError::TooLarge));
        assert_eq!(Body::new(&serde_json::json!([])), Err(BodyError::NotAnObject));
    }

    #[test]
    fn a_body_with_a_parsers_private_key_is_refused_wherever_it_stands() {
        for text in [
            r#"{"$serde_json::private::RawValue":"{}"}"#,
            r#"{"a":1,"$serde_json::private::RawValue":"no JSON"}"#,
            r#"{"a":[{"b":{"$serde_json::private::Number":"1"}}]}"#,
        ] {
            let error = serde_json::from_str::<Body>(text).unwrap_err();
            assert!(error.to_string().contains("no key of a body"), "{error}");
            let Plain(value) = serde_json::from_str(text).unwrap();
            let packed = rmp_serde::to_vec_named(&value).unwrap();
            assert!(rmp_serde::from_slice::<Body>(&packed).is_err());
        }
    }

    #[test]
    fn a_removed_picture_is_not_an_unchanged_one() {
        let picture = Some(FileId::from_u128(7));
        for avatar in [None, Some(None), Some(picture)] {
            let change = RoomChange { avatar, ..RoomChange::default() };
            let text = serde_json::to_string(&change).unwrap();
            assert_eq!(serde_json::from_str::<RoomChange>(&text).unwrap(), change, "{text}");
        }
    }

    #[test]
    fn an_unknown_kind_is_carried() {
        let kind: Kind = serde_json::from_str("\"poll\"").unwrap();
        assert_eq!(serde_json::to_string(&kind).unwrap(), "\"poll\"");
        assert!(!kind.is_sendable());
    }
}
