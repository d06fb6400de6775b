//! What the server says.

use serde::{Deserialize, Serialize};

use crate::{
    DeviceId, Entry, ErrorCode, Incarnation, Millis, RoomId, Seq, SessionId, UserId, WriterId,
    client::{PresenceStatus, RequestId},
    entry::{Durability, Role},
    input,
    limits::{Limits, Rates},
    streamed::{StreamedEnd, StreamedMessage, StreamedText},
    view::ViewChanges,
};

/// A frame from the server. Later versions add variants.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[non_exhaustive]
pub enum ServerFrame {
    /// The answer to `identify`.
    #[serde(deserialize_with = "input::object")]
    Welcome(Welcome),
    /// The room is open. Its next entry is `after + 1`, unless a `gap` comes first.
    #[serde(deserialize_with = "input::object")]
    Opened(Opened),
    /// The room is closed.
    #[serde(deserialize_with = "input::object")]
    Closed(Closed),
    /// Entries of an open room, in order.
    #[serde(deserialize_with = "input::object")]
    Entries(Entries),
    /// Entries that are not sent; read them with `history`.
    #[serde(deserialize_with = "input::object")]
    Gap(Gap),
    /// The client's position is no longer valid: forget the room's entries, and continue behind `head`.
    #[serde(deserialize_with = "input::object")]
    Reset(Reset),
    /// New entries in rooms that are not open, at most once a second for each room.
    #[serde(deserialize_with = "input::object")]
    Heads(Heads),
    /// A message is stored; in an ephemeral room, it is ordered.
    #[serde(deserialize_with = "input::object")]
    Ack(Ack),
    /// A message is not accepted.
    #[serde(deserialize_with = "input::object")]
    Refused(Refused),
    /// A page of the log.
    #[serde(deserialize_with = "input::object")]
    Page(Page),
    /// The user's read mark has moved, on this or another device.
    #[serde(deserialize_with = "input::object")]
    ReadMark(ReadMark),
    /// Somebody is typing. Stop showing it after five seconds.
    #[serde(deserialize_with = "input::object")]
    Typing(Typing),
    /// The presence of watched users, or its changes.
    #[serde(deserialize_with = "input::object")]
    Presence(Presence),
    /// The user's own status, combined over all devices.
    #[serde(deserialize_with = "input::object")]
    Status(OwnStatus),
    /// The answer to `refresh`.
    #[serde(deserialize_with = "input::object")]
    Refreshed(Refreshed),
    /// The answer to `ping`.
    #[serde(deserialize_with = "input::object")]
    Pong(Pong),
    /// The server is about to close the connection; the close code follows.
    #[serde(deserialize_with = "input::object")]
    Goodbye(Goodbye),
    /// A request was refused, or a frame could not be decoded.
    #[serde(deserialize_with = "input::object")]
    Error(Error),
    /// Something has changed that clients read through REST.
    #[serde(deserialize_with = "input::object")]
    Changed(Changed),
    /// The new entries of a room that is not open.
    #[serde(deserialize_with = "input::object")]
    Latest(Latest),
    /// The sums of the unread counts of all the user's rooms.
    #[serde(deserialize_with = "input::object")]
    Totals(Totals),
    /// Another member's read mark has moved.
    #[serde(deserialize_with = "input::object")]
    Receipt(ReadReceipt),
    /// One of the user's drafts was stored or deleted.
    #[serde(deserialize_with = "input::object")]
    Draft(DraftChanged),
    /// The answer to `authors`.
    #[serde(deserialize_with = "input::object")]
    Profiles(Profiles),
    /// An unfinished message with its text so far.
    #[serde(deserialize_with = "input::object")]
    Streamed(StreamedMessage),
    /// More text of an unfinished message, or another status.
    #[serde(deserialize_with = "input::object")]
    StreamedText(StreamedText),
    /// An unfinished message is stored or discarded.
    #[serde(deserialize_with = "input::object")]
    StreamedEnd(StreamedEnd),
    /// The users whom the user has blocked.
    #[serde(deserialize_with = "input::object")]
    Blocks(Blocks),
    /// Changes to the connection's view.
    #[serde(deserialize_with = "input::object")]
    View(Box<ViewChanges>),
}

/// The client is identified, and may send other frames.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Welcome {
    /// The request that it answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// Protocol version of the server.
    pub version: u32,
    /// The user that the client has signed in as.
    pub user: UserId,
    /// The sign-in that the access token belongs to.
    pub device: DeviceId,
    /// This connection.
    pub session: SessionId,
    /// The server's clock.
    pub server_time: Millis,
    /// When the access token expires; send `refresh` before.
    pub expires_at: Millis,
    /// The server pings about this often; a client that receives nothing for twice as long reconnects.
    pub heartbeat_ms: u64,
    /// The limits that apply on this server.
    pub limits: Limits,
    /// The rate limits of this server. They are boxed to keep [`ServerFrame`] small.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rates: Option<Box<Rates>>,
    /// Whether the connection has the [view](crate::view) that it has asked for. A server of an earlier release has none.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub view: bool,
}

/// The room is open.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Opened {
    /// The request that it answers; `None` after a resume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// The room.
    pub room: RoomId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// Whether acknowledged messages are stored.
    pub durability: Durability,
    /// Its newest entry.
    pub head: Seq,
    /// The stream begins behind this entry.
    pub after: Seq,
    /// The user's role in it.
    pub role: Role,
}

/// The room is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Closed {
    /// The request that it answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// The room.
    pub room: RoomId,
    /// Why, if the client has not asked for it: `not_a_member`, `banned` or `not_found`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<ErrorCode>,
}

/// Entries of an open room, in order and without holes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Entries {
    /// The room.
    pub room: RoomId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// At least one, each with the next sequence number.
    pub entries: Vec<Entry>,
}

/// The entries above `after` and up to `upto` are not sent here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Gap {
    /// The room.
    pub room: RoomId,
    /// The last entry before the gap.
    pub after: Seq,
    /// The last entry of the gap.
    pub upto: Seq,
}

/// The client's position is no longer valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reset {
    /// The room.
    pub room: RoomId,
    /// Its newest entry.
    pub head: Seq,
    /// Its present incarnation.
    pub incarnation: Incarnation,
}

/// New entries in rooms that are not open.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Heads {
    /// Rooms that are not open, and those of `threads`. At least one.
    pub rooms: Vec<Head>,
    /// Threads that the user follows, also in open rooms.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "input::or_default")]
    pub threads: Vec<ThreadHead>,
}

/// What is new in a [thread](crate::threads) that the user follows. Without `head` and `read`, a reply was deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ThreadHead {
    /// The room.
    pub room: RoomId,
    /// The message that began the thread.
    pub root: Seq,
    /// Its newest reply, if that is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub head: Option<Seq>,
    /// The last reply that the user has read, if that is new.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read: Option<Seq>,
}

/// The newest entry of a room, and how much of it is unread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    /// The room.
    pub room: RoomId,
    /// Its newest entry.
    pub head: Seq,
    /// Messages and replies behind the user's read mark; in an ephemeral room, all entries.
    pub unread: u64,
    /// Those of them that mention the user or everybody in the room.
    #[serde(default, skip_serializing_if = "is_zero", deserialize_with = "input::or_default")]
    pub mentions: u64,
    /// The user's read mark. Only the server's own copy for a [view](crate::view) has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub read_seq: Option<Seq>,
}

/// A message is stored; in an ephemeral room, it is ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ack {
    /// The room.
    pub room: RoomId,
    /// The writer of the message.
    pub writer: WriterId,
    /// The number of the message.
    pub n: u64,
    /// The sequence number of its entry.
    pub seq: Seq,
    /// When the server ordered it.
    pub at: Millis,
}

/// A message is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused {
    /// The room.
    pub room: RoomId,
    /// The writer of the message.
    pub writer: WriterId,
    /// The number of the message.
    pub n: u64,
    /// The reason.
    pub code: ErrorCode,
    /// A description for people; don't parse it.
    pub message: String,
    /// Nothing was or will be stored under this `n`, and the next message may use it. Otherwise keep `n` and content
    /// together.
    pub definite: bool,
    /// With `out_of_order`: the number that the room expects next.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected: Option<u64>,
    /// With `stored`: the sequence number of the entry, if the server still knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<Seq>,
    /// Milliseconds to wait before the next attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u64>,
}

/// A page of the log.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Page {
    /// The request that it answers; `None` in REST.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// The room.
    pub room: RoomId,
    /// Its incarnation.
    pub incarnation: Incarnation,
    /// The newest entry of the room when the page was read.
    pub head: Seq,
    /// The oldest entry that this reader may see, if the room has any.
    pub first: Seq,
    /// In order, without holes.
    pub entries: Vec<Entry>,
}

/// The user's own read mark.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadMark {
    /// The room.
    pub room: RoomId,
    /// Everything up to here is read.
    pub seq: Seq,
    /// What is left, as in [`Head`].
    pub unread: u64,
    /// Those of them that mention the user or everybody in the room.
    #[serde(default, skip_serializing_if = "is_zero", deserialize_with = "input::or_default")]
    pub mentions: u64,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// Somebody is typing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Typing {
    /// The room.
    pub room: RoomId,
    /// The user.
    pub user: UserId,
}

/// Presence of watched users.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Presence {
    /// At least one, each with the next sequence number.
    pub users: Vec<UserPresence>,
}

/// One user's presence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserPresence {
    /// The user.
    pub user: UserId,
    /// Their status; never `invisible`.
    pub status: PresenceStatus,
    /// When they were last connected, if they are offline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_seen: Option<Millis>,
}

/// The user's own status, combined over all devices.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnStatus {
    /// The status; `invisible` is shown to the user only.
    pub status: PresenceStatus,
}

/// Something has changed that clients read through REST. Best effort.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changed {
    /// Users whose profile has changed: watched ones, and the user of this connection.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "input::or_default")]
    pub profiles: Vec<UserId>,
    /// Whether the user's preferences have changed, or their keys, or what their devices ask of each other to get those.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub preferences: bool,
    /// Whether a server has failed that may have left any change of the user's own state unannounced, also of drafts and threads.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub all: bool,
}

/// The users whom the user has blocked: before the first counts unless there are none, and after each change.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Blocks {
    /// At most [`Self::MAX_USERS`] of them.
    pub users: Vec<UserId>,
}

impl Blocks {
    /// So many fit into the smallest outbox of a connection.
    pub const MAX_USERS: usize = 3_000;
}

/// The new entries of a room that is not open, before the [`Heads`] that announces them. Best effort, and only for
/// connections that ask for it with [`crate::client::Identify::latest`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Latest {
    /// The room.
    pub room: RoomId,
    /// At least one, consecutive and oldest first. They may repeat what the client has, or leave a gap. With
    /// [`previews`](crate::client::Identify::previews), messages between the first and the last may be missing, and texts are cut.
    pub entries: Vec<Entry>,
}

/// The sums over all rooms that the user has joined. Only for connections that ask for it with
/// [`crate::client::Identify::totals`], and only for users in more than [`Self::FEW_ROOMS`] rooms.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Totals {
    /// The number of rooms.
    pub rooms: u64,
    /// Those of them with unread messages.
    pub unread_rooms: u64,
    /// The sum of [`Head::unread`].
    pub unread: u64,
    /// The sum of [`Head::mentions`].
    pub mentions: u64,
}

impl Totals {
    /// Up to this many rooms, a connection receives the heads of all, and the client adds them up.
    pub const FEW_ROOMS: usize = 100;

    /// Counts one more room.
    pub fn add_room(&mut self, unread: u64, mentions: u64) {
        self.rooms += 1;
        self.unread_rooms += u64::from(unread > 0);
        self.unread += unread;
        self.mentions += mentions;
    }
}

/// Another member's read mark has moved, in a room with read receipts. Best effort.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadReceipt {
    /// The room.
    pub room: RoomId,
    /// The reader.
    pub user: UserId,
    /// They have read everything up to here. An earlier frame may have had a higher number.
    pub seq: Seq,
}

/// One of the user's drafts was stored or deleted. Best effort.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DraftChanged {
    /// The room.
    pub room: RoomId,
    /// The first message of the thread, if the draft is a reply in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub thread: Option<Seq>,
    /// The draft's new version; `None` if it was deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

/// The answer to [`crate::client::Authors`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Profiles {
    /// The request that it answers.
    pub id: RequestId,
    /// Profiles as REST returns them, without users who never were in the room.
    pub users: Vec<serde_json::Value>,
}

/// The server has accepted the new access token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refreshed {
    /// The request that it answers.
    pub id: RequestId,
    /// When the new token expires.
    pub expires_at: Millis,
}

/// The answer to `ping`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pong {
    /// The request that it answers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// The server's clock.
    pub server_time: Millis,
}

/// The server is about to close the connection.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Goodbye {
    /// The close code that follows.
    pub code: u16,
    /// A description for people; don't parse it.
    pub reason: String,
    /// Whether to reconnect.
    pub reconnect: bool,
    /// Milliseconds to wait before that.
    pub after_ms: u64,
}

/// A request was refused, or a frame could not be decoded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Error {
    /// The request that it answers, if that had a number.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<RequestId>,
    /// The reason.
    pub code: ErrorCode,
    /// A description for people; don't parse it.
    pub message: String,
    /// The room that it is about, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub room: Option<RoomId>,
    /// Milliseconds to wait before the next attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_after_ms: Option<u64>,
}
