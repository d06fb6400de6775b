//! What a client says.

use std::{borrow::Cow, collections::BTreeMap};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{Body, Incarnation, Kind, Millis, RoomId, Seq, UserId, WriterId, input, view::ViewRequest};

/// The client's own number for a request; the answer repeats it. At most 2^53 - 1.
pub type RequestId = u64;

/// A frame from a client. Later versions add variants.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ClientFrame {
    /// Authenticates the client and resumes its rooms; the first frame. Answered with `welcome`.
    #[serde(deserialize_with = "input::object")]
    Identify(Box<Identify>),
    /// Receive all entries of a room. Answered with `opened`, then its entries.
    #[serde(deserialize_with = "input::object")]
    Open(Open),
    /// Stop receiving them. Answered with `closed`.
    #[serde(deserialize_with = "input::object")]
    Close(Close),
    /// Send a message to a room. Answered with `ack` or `refused`.
    #[serde(deserialize_with = "input::object")]
    Send(Send),
    /// Read a page of the log. Answered with `page`.
    #[serde(deserialize_with = "input::object")]
    History(History),
    /// Move the user's read mark. All devices of the user receive `read_mark`.
    #[serde(deserialize_with = "input::object")]
    Read(Read),
    /// The user is typing. Not stored, and not answered.
    #[serde(deserialize_with = "input::object")]
    Typing(Typing),
    /// Receive the presence of some users, and its changes. Answered with `presence`.
    #[serde(deserialize_with = "input::object")]
    Watch(Watch),
    /// Stop receiving their presence.
    #[serde(deserialize_with = "input::object")]
    Unwatch(Watch),
    /// Set the user's status on this device.
    #[serde(deserialize_with = "input::object")]
    Status(Status),
    /// Replace the access token before it expires. Answered with `refreshed`.
    #[serde(deserialize_with = "input::object")]
    Refresh(Refresh),
    /// Check that the connection works. Answered with `pong`.
    #[serde(deserialize_with = "input::object")]
    Ping(Ping),
    /// Read the profiles of users who are or were in an open room. Answered with `profiles`.
    #[serde(deserialize_with = "input::object")]
    Authors(Authors),
    /// Change what the view of this connection shows. Answered with `view`.
    #[serde(deserialize_with = "input::object")]
    View(Box<ViewRequest>),
}

/// Authenticates the client and resumes its rooms. Later versions add fields, so create it with `..Identify::default()`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Identify {
    /// The client's number for this request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// An access token. Without it and without `ticket`, the `?ticket=` in the address counts.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "input::any_text")]
    pub token: Option<String>,
    /// A ticket of `POST /v1/tickets`, valid once.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "input::any_text")]
    pub ticket: Option<String>,
    /// Name and version of the client, which operators see.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "input::any_text")]
    pub client: Option<String>,
    /// The client's position in each room.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty", deserialize_with = "positions")]
    pub resume: BTreeMap<RoomId, Resume>,
    /// Asks a server of version 0.4.0 for [`crate::server::Changed`]. Later servers ignore this field, and always send that frame.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub changes: bool,
    /// Asks for [`crate::server::Latest`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub latest: bool,
    /// Asks for [`crate::server::Totals`] instead of the first heads, if the user is in many rooms.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub totals: bool,
    /// With `latest`: asks for only as much of large rooms as a room list needs, and less often.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub previews: bool,
    /// Asks for the frames about [unfinished messages](crate::streamed).
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub streamed: bool,
    /// Asks for a [view](crate::view) in place of `heads`, `totals` and `draft`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub view: Option<Box<ViewRequest>>,
}

/// Reads `resume`, without the rooms that are `null`.
fn positions<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeMap<RoomId, Resume>, D::Error> {
    let rooms: BTreeMap<RoomId, Option<Resume>> = input::or_default(deserializer)?;
    Ok(rooms.into_iter().filter_map(|(room, position)| Some((room, position?))).collect())
}

impl std::fmt::Debug for Identify {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        // Credentials stay out of logs.
        f.debug_struct("Identify")
            .field("client", &self.client)
            .field("resume", &self.resume.len())
            .finish_non_exhaustive()
    }
}

/// Asks for the profiles of users who are or were in an open room.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Authors {
    /// The client's number for this request.
    pub id: RequestId,
    /// The room.
    pub room: RoomId,
    /// At most [`Self::MAX_USERS`].
    pub users: Vec<UserId>,
}

impl Authors {
    /// Most users in one request.
    pub const MAX_USERS: usize = 20;
}

/// The position of a client in one room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resume {
    /// The last entry that the client has received.
    pub after: Seq,
    /// Whether to open the room again; otherwise the client receives only its head and unread count.
    #[serde(default, deserialize_with = "input::or_default")]
    pub open: bool,
    /// The incarnation of the room that `after` belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<Incarnation>,
    /// The check value: `at` of the entry `after`. If the log has another entry there, because a backup was restored, the server
    /// responds with `reset`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<Millis>,
}

/// Receive all entries of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Open {
    /// The client's number for this request.
    pub id: RequestId,
    /// The room.
    pub room: RoomId,
    /// The last entry that the client has received; without it, the stream begins with the newest entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Seq>,
    /// The incarnation of the room that `after` belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<Incarnation>,
    /// The check value: `at` of the entry `after`. If the log has another entry there, because a backup was restored, the server
    /// responds with `reset`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<Millis>,
    /// Adds so many of the newest messages, and all later ones, to the connection's [view](crate::view), in place of the entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub messages: Option<usize>,
    /// With `messages`: the first message of a thread, whose replies are meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Seq>,
}

/// Stop receiving the entries of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Close {
    /// The client's number for this request.
    pub id: RequestId,
    /// The room.
    pub room: RoomId,
}

/// Send a message. Room, writer and `n` identify it: a repeat gets the same answer, and is not stored again.
///
/// A client may leave out `writer` and `n`, which then are [`Send::NO_WRITER`] and 0: the server numbers the message. Such a
/// message can't be repeated, because a repeat would be another message.
///
/// Or it may give each message a `key` instead, which is read as the writer of that one message.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(try_from = "SendFields")]
pub struct Send {
    /// The room.
    pub room: RoomId,
    /// The writer that numbers this message.
    pub writer: WriterId,
    /// Counts 1, 2, 3, … for each room and writer.
    pub n: u64,
    /// The kind of entry that it becomes.
    pub kind: Kind,
    /// The entry that it replies to, edits, deletes or reacts to.
    pub target: Option<Seq>,
    /// The content.
    pub body: Body,
    /// W3C trace context of the client's own span, if the message belongs to a trace. It is boxed to keep [`ClientFrame`] small.
    pub traceparent: Option<Box<String>>,
    /// The last entry of the room that the author had been shown. The message moves their read mark only if no other user's message
    /// follows that entry.
    pub seen: Option<Seq>,
    /// Whether `writer` is the message's own `key`, and `n` is 1. The server then orders and repeats it, and completes its body.
    pub is_keyed: bool,
}

impl Send {
    /// The writer of a message that the server has to number.
    pub const NO_WRITER: WriterId = WriterId::from_u128(0);

    /// Whether the client has left out `writer` and `n`.
    pub fn is_unnumbered(&self) -> bool {
        self.writer == Self::NO_WRITER && self.n == 0
    }
}

impl Serialize for Send {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Self { room, writer, n, kind, target, body, traceparent, seen, is_keyed } = self;
        let is_numbered = !self.is_unnumbered() && !is_keyed;
        let fields = SendFields {
            room: *room,
            key: is_keyed.then_some(*writer),
            writer: is_numbered.then_some(*writer),
            n: is_numbered.then_some(*n),
            kind: Cow::Borrowed(kind),
            target: *target,
            body: Cow::Borrowed(body),
            seen: *seen,
            traceparent: traceparent.as_deref().map(Cow::from),
        };
        fields.serialize(serializer)
    }
}

/// The fields of [`Send`] on the wire.
#[derive(Serialize, Deserialize)]
struct SendFields<'a> {
    room: RoomId,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<WriterId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    writer: Option<WriterId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    n: Option<u64>,
    kind: Cow<'a, Kind>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    target: Option<Seq>,
    body: Cow<'a, Body>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seen: Option<Seq>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "input::any_text")]
    traceparent: Option<Cow<'a, str>>,
}

impl TryFrom<SendFields<'_>> for Send {
    type Error = &'static str;

    fn try_from(fields: SendFields<'_>) -> Result<Self, Self::Error> {
        let SendFields { room, key, writer, n, kind, target, body, seen, traceparent } = fields;
        let (writer, n) = match (key, writer, n) {
            (Some(key), None, None) => (key, 1),
            (Some(_), ..) => return Err("`key` takes the place of `writer` and `n`"),
            (None, Some(writer), Some(n)) => (writer, n),
            (None, None, None) => (Self::NO_WRITER, 0),
            (None, ..) => return Err("`writer` and `n` belong together"),
        };
        let (kind, body, traceparent) =
            (kind.into_owned(), body.into_owned(), traceparent.map(|text| Box::new(text.into_owned())));
        Ok(Self { room, writer, n, kind, target, body, traceparent, seen, is_keyed: key.is_some() })
    }
}

/// Read a page of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct History {
    /// The client's number for this request.
    pub id: RequestId,
    /// The room.
    pub room: RoomId,
    /// The position of the page; without it, the newest one.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "page_position")]
    pub from: Option<HistoryFrom>,
    /// Most entries; 1 to [`crate::limits::PAGE_ENTRIES`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub limit: Option<u32>,
}

/// Reads `from`, whose other keys may be `null`.
fn page_position<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<HistoryFrom>, D::Error> {
    #[derive(Default, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Keys {
        before: Option<Seq>,
        after: Option<Seq>,
        around: Option<Seq>,
    }
    let Keys { before, after, around } = input::or_default(deserializer)?;
    match (before, after, around) {
        (None, None, None) => Ok(None),
        (Some(seq), None, None) => Ok(Some(HistoryFrom::Before(seq))),
        (None, Some(seq), None) => Ok(Some(HistoryFrom::After(seq))),
        (None, None, Some(seq)) => Ok(Some(HistoryFrom::Around(seq))),
        _ => Err(de::Error::custom("use only one of before, after and around")),
    }
}

/// The position of a page in the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HistoryFrom {
    /// The newest entries below this one.
    Before(Seq),
    /// The oldest entries above this one.
    After(Seq),
    /// Entries on both sides of this one, and itself.
    Around(Seq),
}

/// The position up to which the user has read a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Read {
    /// The room.
    pub room: RoomId,
    /// The last entry that the user has read. The mark never moves back.
    pub seq: Seq,
    /// The first message of a thread, if that thread's mark is meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Seq>,
}

/// The user is typing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Typing {
    /// The room.
    pub room: RoomId,
}

/// Users whose presence is watched.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Watch {
    /// Users on the screen.
    pub users: Vec<UserId>,
}

/// The status that the user sets.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The status that others see.
    pub status: PresenceStatus,
}

/// The presence of a user.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PresenceStatus {
    /// Connected.
    Online,
    /// Connected, but not at the screen.
    Away,
    /// Connected, and not to be disturbed.
    Dnd,
    /// Connected, and shown to others as offline.
    Invisible,
    /// Not connected. Only the server sends this.
    #[default]
    Offline,
}

/// Replaces the access token before it expires.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refresh {
    /// The client's number for this request.
    pub id: RequestId,
    /// A new access token of the same sign-in.
    pub token: String,
}

impl std::fmt::Debug for Refresh {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Refresh").field("id", &self.id).finish_non_exhaustive()
    }
}

/// Asks for a `pong`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ping {
    /// The client's number for this request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
}
