//! The messages between nodes about rooms and users, in postcard's format.
//!
//! Nodes of two versions run side by side, and postcard reads by position. So variants and fields are never moved or
//! inserted: new variants go to the end, and are sent only to nodes that know them. Unused ones become [`Retired`]. Names may change.
//! `fixtures/` holds the bytes of every message as the previous release writes them.
//!
//! Bodies and texts are borrowed from the received bytes. Rare requests are JSON inside their message, see
//! [`super::rpc`].

pub(crate) mod summaries;

use std::convert::Infallible;

use postcard::{DeserializerError, UnexpectedEnd};
use protocol::{
    Body, DeviceId, Entry, ErrorCode, Incarnation, Kind, Millis, RoomId, Seq, SessionId, UserId, WriterId,
    client::PresenceStatus,
    entry::{Durability, Mask, Role},
    server::{Ack, Gap, Opened, Reset},
};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use store::traits::members::MemberState;

use self::summaries::{WireReply, WireRequest, WireUpdate};
use crate::{messages::Seen, peers::PeerId, session::OwnChange, session::Refusal};

/// An id as its 16 bytes. (Its own serialised form is text, for clients.)
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RawId<T>(pub(crate) T);

macro_rules! raw_ids {
    ($($id:ident),*) => {$(
        impl Serialize for RawId<$id> {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_bytes(&self.0.to_bytes())
            }
        }

        impl<'de> Deserialize<'de> for RawId<$id> {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let bytes = <&[u8]>::deserialize(deserializer)?;
                let bytes = bytes.try_into().map_err(|_| de::Error::invalid_length(bytes.len(), &"16 bytes"))?;
                Ok(Self($id::from_bytes(bytes)))
            }
        }
    )*};
}

raw_ids!(RoomId, UserId, DeviceId, SessionId, WriterId);

type Room = RawId<RoomId>;
type User = RawId<UserId>;
type Socket = RawId<SessionId>;
type Writer = RawId<WriterId>;

/// A message from one node to another.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum PeerMessage<'a> {
    /// To the owner: a session of the sending node wants to receive a room.
    Open(WireOpen),
    /// To the owner: a user sends an entry.
    #[serde(borrow)]
    Send(WireSend<'a>),
    /// To the owner: a user is typing.
    Typing {
        room: Room,
        user: User,
    },
    /// To the owner: a [`super::rpc::RoomRequest`] in JSON, whose caller waits for the answer.
    Call {
        call: u64,
        room: Room,
        request: &'a [u8],
    },
    /// To the owner: the sending node receives these rooms, up to this entry and with this epoch. Renews the leases.
    Subscribe {
        rooms: Vec<(Room, Seq, u64)>,
    },
    /// To the owner: the sending node does not need the room's stream any more.
    Unsubscribe {
        room: Room,
    },
    /// From a node that got a request for a room: the room is not here but, as far as this node knows, at `next`.
    Moved {
        room: Room,
        next: Option<PeerId>,
    },
    /// From the owner: the answer to a call, in JSON.
    Reply {
        call: u64,
        answer: &'a [u8],
    },
    /// From the owner: the state of the room's stream, for a node that subscribes.
    Snapshot(WireSnapshot<'a>),
    /// From the owner: the newest entry of the room. Everything up to it was sent, and has arrived or is lost.
    Head {
        room: Room,
        epoch: u64,
        head: Seq,
    },
    Admit(Retired),
    /// From the owner: a session may not receive the room.
    RoomClosed {
        room: Room,
        session: Socket,
        id: Option<u64>,
        code: ErrorCode,
    },
    /// From the owner: a committed group of entries, with the answers for sessions of the receiving node.
    Group(WireGroup<'a>),
    /// From the owner: answers for sessions of a node that gets no entries.
    Acks {
        room: Room,
        acks: Vec<WireAck>,
    },
    /// From the owner: a send was refused.
    Refused(WireSendRefusal),
    /// From the owner: it does not own the room any more; `next` does, if that is known. Unanswered requests have to
    /// be repeated.
    OwnerEnded {
        room: Room,
        next: Option<PeerId>,
    },
    /// From the owner: a user is typing.
    OthersTyping {
        room: Room,
        user: User,
    },
    /// From the owner: entries below this one are not stored any more.
    DropBelow {
        room: Room,
        below: Seq,
    },
    /// From the owner: what this user has written was erased.
    EraseUser {
        room: Room,
        user: User,
    },
    /// From the last owner of a room to the next one.
    HandOver(WireHandOver),
    /// To a user's home: a session of theirs is on the sending node.
    Register(WireRegistration),
    /// To a user's home: a session is gone.
    Unregister {
        user: User,
        session: Socket,
    },
    /// To a user's home: these sessions are still connected. Renews their leases.
    RenewRegistrations {
        sockets: Vec<WireRegistration>,
    },
    /// To a user's home: the status that the user has chosen on a session.
    SetStatus {
        user: User,
        session: Socket,
        status: PresenceStatus,
    },
    /// From a user's home to the user's other nodes: the user has read everything up to `seq`.
    Read {
        user: User,
        room: Room,
        seq: Seq,
        from_home: bool,
    },
    /// From a user's home: whether a session may stay.
    Registered {
        user: User,
        session: Socket,
        refusal: Option<WireRefusal>,
    },
    /// From a user's home: how many nodes share the user's rate limit, and the user's own status if it has changed.
    UserUpdate {
        user: User,
        nodes: u16,
        status: Option<PresenceStatus>,
    },
    Heads(Retired),
    /// To all nodes: a user's membership in a room has changed.
    Member {
        room: Room,
        user: User,
        state: WireMemberState,
        head: Seq,
    },
    /// To all nodes: these sessions end.
    SignOut {
        user: User,
        device: Option<RawId<DeviceId>>,
        all_but: bool,
        code: u16,
    },
    CountedHeads(Retired),
    /// To the nodes of these users: what is new in a thread.
    Thread {
        room: Room,
        root: Seq,
        head: Option<Seq>,
        read: Option<Seq>,
        users: Vec<User>,
    },
    /// From a room's next owner to the last one: hand the room over now, or answer `Moved` if it is not there.
    RequestHandOver {
        room: Room,
    },
    /// From the owner, after the group that begins with this entry: answer with `Receipt`.
    RequestReceipt {
        room: Room,
        seq: Seq,
    },
    /// To the owner: this entry has reached the sending node now.
    Receipt {
        room: Room,
        seq: Seq,
    },
    Deletions(Retired),
    /// To all nodes: a user's profile has changed.
    ProfileChanged {
        user: User,
    },
    /// To a user's nodes: their preferences have changed.
    PreferencesChanged {
        user: User,
    },
    /// To any node: answer with `SocketReport`.
    RequestSocketReport {
        call: u64,
        user: User,
    },
    /// The answer to `RequestSocketReport`, in JSON.
    SocketReport {
        call: u64,
        report: &'a [u8],
    },
    /// From the owner: a session may receive the room, and read its log from `first` on.
    AdmitFrom {
        admission: WireAdmission,
        first: Seq,
    },
    RequestCounts(Retired),
    Counts(Retired),
    /// Some changes of rooms were never announced.
    Announcements(Announcements),
    RequestOverviews(Retired),
    Overviews(Retired),
    /// To the owner: a [`crate::messages::LatestRequest`].
    RequestLatest {
        call: u64,
        room: Room,
        after: Seq,
        upto: Seq,
        users: Vec<User>,
    },
    Latest(Retired),

    /// To all nodes: the settings of the server, or its administrators, have changed.
    SettingsChanged,
    /// To any node: answer with `ServerReport`.
    RequestServerReport {
        call: u64,
    },
    /// The answer to `RequestServerReport`, in JSON.
    ServerReport {
        call: u64,
        report: &'a [u8],
    },
    /// The feed of this backend has grown, or its webhook has changed.
    FeedChanged {
        backend: u16,
    },
    /// To all nodes: a key of this backend is revoked.
    KeyRevoked {
        backend: u16,
    },
    /// From the owner: the [`crate::messages::LatestEntries`]. Empty if the room has no actor.
    FullLatest {
        call: u64,
        entries: Vec<WireEntry<'a>>,
        firsts: Vec<Option<Seq>>,
        has_previews: bool,
    },
    HeadsWithEntries(Retired),
    /// To a user's home: handle this encoded message, and pass it on to the user's other nodes.
    ForUser {
        user: User,
        message: &'a [u8],
    },
    /// To the home of these users: as a `Read` for each.
    Reads {
        marks: Vec<(User, Room, Seq)>,
    },
    /// To the node that writes the journal of this room's backend: the room has changed.
    FeedRoomChanged {
        room: Room,
    },
    /// To that node: send `FeedChanged` for each page of the next minute.
    WatchFeed {
        backend: u16,
    },
    /// From the owner: a [`crate::streamed::StreamedUpdate`] in JSON, which follows the entry `head`.
    Streamed {
        room: Room,
        epoch: u64,
        head: Seq,
        update: &'a [u8],
    },
    /// To all nodes: this user has switched read receipts on.
    ReceiptConsent {
        user: User,
    },
    /// To the nodes of the user `to`: `user` has read everything up to `seq`.
    ReadReceipt {
        to: User,
        room: Room,
        user: User,
        seq: Seq,
    },

    /// An encoded message that is repeated on request: see [`super::announcements`].
    Announcement {
        number: u64,
        message: &'a [u8],
    },
    /// How far the announcements between the two nodes are.
    Progress(WireProgress),
    /// Repeat the announcements from this number on.
    RequestAnnouncements {
        from: u64,
    },
    /// To all nodes: the updates of rooms, with the new entries of those that the receiver follows.
    Updates {
        updates: Vec<WireUpdate>,
        entries: Vec<(Room, Vec<WireEntry<'a>>)>,
    },
    /// To the node on which these rooms are placed: answer with `Summaries`.
    RequestSummaries {
        call: u64,
        rooms: Vec<WireRequest>,
    },
    /// The answer to `RequestSummaries`, in its order.
    Summaries {
        call: u64,
        rooms: Vec<WireReply>,
    },
    /// To a user's nodes: a draft has this version, or is deleted.
    DraftChanged {
        user: User,
        room: Room,
        thread: Option<Seq>,
        version: Option<&'a str>,
    },
    /// As `Send`, if the author had not been shown everything. Needs [`OWN_VIEWS`].
    SendUnseen(WireSend<'a>, Seen),
    /// To a user's nodes, in place of `PreferencesChanged`. Needs [`OWN_VIEWS`].
    OwnChanged {
        user: User,
        change: OwnChange,
    },
}

/// The [`KNOWN_MESSAGES`](crate::peers::KNOWN_MESSAGES) from which on a node knows `SendUnseen` and `OwnChanged`.
pub(crate) const OWN_VIEWS: u32 = 19;

/// How far the announcements between two nodes are, by their numbers.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireProgress {
    /// The oldest one that the sender can still repeat.
    pub(crate) oldest: u64,
    /// The sender's next one.
    pub(crate) next: u64,
    /// The one that the sender expects next from the receiver.
    pub(crate) expected: u64,
    /// Whether the sender stops, and has no more.
    pub(crate) has_ended: bool,
}

/// The content of a variant that no supported release sends. It has no values: the variant only keeps the later ones in their positions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Retired {}

/// Why the receiver may lack announcements that nobody can repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Announcements {
    NoneYet(Retired),
    /// Rooms of the sender have ended without the outcome of their appends.
    Incomplete,
    Ended(Retired),
    /// A third node has failed, which may have served the receiver's rooms while that was silent.
    SubstituteFailed,
}

/// A request to receive a room.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireOpen {
    pub(crate) room: Room,
    pub(crate) session: Socket,
    pub(crate) user: User,
    pub(crate) device: RawId<DeviceId>,
    pub(crate) id: Option<u64>,
    pub(crate) after: Option<Seq>,
    pub(crate) incarnation: Option<u64>,
    /// The newest epoch that the node knows, if it is subscribed; otherwise it needs the state of the stream first.
    pub(crate) listening: Option<u64>,
}

/// A new entry with its author's session.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireSend<'a> {
    pub(crate) room: Room,
    pub(crate) session: Socket,
    pub(crate) user: User,
    pub(crate) device: RawId<DeviceId>,
    pub(crate) attempt: u32,
    pub(crate) writer: Writer,
    pub(crate) n: u64,
    pub(crate) kind: &'a str,
    pub(crate) target: Option<Seq>,
    pub(crate) body: &'a str,
}

/// An entry of a room's stream.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireEntry<'a> {
    seq: Seq,
    at: Millis,
    from: User,
    kind: &'a str,
    target: Option<Seq>,
    body: Option<&'a str>,
    masked: Option<Mask>,
}

/// The state of a room's stream.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireSnapshot<'a> {
    pub(crate) room: Room,
    pub(crate) epoch: u64,
    pub(crate) incarnation: u64,
    pub(crate) head: Seq,
    #[serde(borrow)]
    pub(crate) recent: Vec<WireEntry<'a>>,
}

/// A session that may receive the room, and where its stream begins.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireAdmission {
    pub(crate) room: Room,
    pub(crate) epoch: u64,
    pub(crate) session: Socket,
    pub(crate) id: Option<u64>,
    pub(crate) incarnation: u64,
    pub(crate) durability: Durability,
    pub(crate) head: Seq,
    pub(crate) after: Seq,
    pub(crate) role: Role,
    pub(crate) reset: Option<Seq>,
    pub(crate) gap: Option<(Seq, Seq)>,
    pub(crate) start: Seq,
}

/// A committed group. The answers come last: everything before them is encoded once for all nodes.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireGroup<'a> {
    pub(crate) room: Room,
    pub(crate) epoch: u64,
    #[serde(borrow)]
    pub(crate) entries: Vec<WireEntry<'a>>,
    pub(crate) removed: Option<(User, ErrorCode)>,
    pub(crate) room_deleted: bool,
    pub(crate) acks: Vec<WireAck>,
}

/// The answer to a send that is in the log.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireAck {
    pub(crate) session: Socket,
    pub(crate) attempt: u32,
    pub(crate) writer: Writer,
    pub(crate) n: u64,
    pub(crate) seq: Seq,
    pub(crate) at: Millis,
}

/// A refused send.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireSendRefusal {
    pub(crate) room: Room,
    pub(crate) session: Socket,
    pub(crate) writer: Writer,
    pub(crate) n: u64,
    pub(crate) attempt: u32,
    pub(crate) refusal: WireRefusal,
}

/// A [`Refusal`] in a fixed layout.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireRefusal {
    code: ErrorCode,
    message: String,
    retry_after_ms: Option<u64>,
    definite: bool,
    expected: Option<u64>,
    seq: Option<Seq>,
}

/// What the next owner needs to claim a room with one write.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireHandOver {
    pub(crate) room: Room,
    pub(crate) bucket: u64,
    pub(crate) epoch: u64,
    pub(crate) last_seq: Seq,
    pub(crate) marks_upto: Seq,
    pub(crate) member_seq: Seq,
    /// The nodes that are subscribed to the room.
    pub(crate) listeners: Vec<PeerId>,
}

/// A session, for its user's home.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct WireRegistration {
    pub(crate) user: User,
    pub(crate) session: Socket,
    pub(crate) device: RawId<DeviceId>,
    /// The status that the user has chosen on it, if any.
    pub(crate) status: Option<PresenceStatus>,
}

/// A [`MemberState`] in a fixed layout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum WireMemberState {
    Joined,
    Invited,
    Left,
    Kicked,
    Banned,
}

impl<'a> PeerMessage<'a> {
    /// The message as bytes.
    pub(crate) fn encode(&self) -> Vec<u8> {
        postcard::to_vec(self).expect("nothing in a message has an unknown length")
    }

    /// Reads a message.
    ///
    /// # Errors
    /// When these are not the bytes of a message.
    pub(crate) fn decode(bytes: &'a [u8]) -> Result<Self, DeserializerError<UnexpectedEnd, Infallible>> {
        postcard::from_bytes_exact(bytes)
    }
}

impl<'a> WireEntry<'a> {
    pub(crate) fn new(entry: &'a Entry) -> Self {
        Self {
            seq: entry.seq,
            at: entry.at,
            from: RawId(entry.from),
            kind: entry.kind.as_str(),
            target: entry.target,
            body: entry.body.as_ref().map(Body::as_json),
            masked: entry.masked,
        }
    }

    /// The entry as actors use it.
    ///
    /// # Errors
    /// When the body is not JSON.
    pub(crate) fn entry(&self) -> Result<Entry, serde_json::Error> {
        Ok(Entry {
            seq: self.seq,
            at: self.at,
            from: self.from.0,
            kind: Kind::from_name(self.kind),
            target: self.target,
            body: self.body.map(|text| Body::from_stored(text.to_owned())).transpose()?,
            masked: self.masked,
            writer: None,
            n: None,
        })
    }
}

/// Reads all entries or none.
///
/// # Errors
/// When a body is not JSON.
pub(crate) fn entries(told: &[WireEntry<'_>]) -> Result<Vec<Entry>, serde_json::Error> {
    told.iter().map(WireEntry::entry).collect()
}

impl WireAck {
    pub(crate) fn new(session: SessionId, attempt: u32, ack: &Ack) -> Self {
        let Ack { writer, n, seq, at, .. } = *ack;
        Self { session: RawId(session), attempt, writer: RawId(writer), n, seq, at }
    }

    pub(crate) fn ack(&self, room: RoomId) -> Ack {
        Ack { room, writer: self.writer.0, n: self.n, seq: self.seq, at: self.at }
    }
}

impl WireAdmission {
    /// The frames for the client: `reset` if its position is void, `opened`, and `gap` if entries are left out.
    pub(crate) fn frames(&self) -> (Option<Reset>, Opened, Option<Gap>) {
        let (room, incarnation) = (self.room.0, Incarnation(self.incarnation));
        let opened = Opened {
            id: self.id,
            room,
            incarnation,
            durability: self.durability,
            head: self.head,
            after: self.after,
            role: self.role,
        };
        let reset = self.reset.map(|head| Reset { room, head, incarnation });
        (reset, opened, self.gap.map(|(after, upto)| Gap { room, after, upto }))
    }
}

impl From<Refusal> for WireRefusal {
    fn from(refusal: Refusal) -> Self {
        let Refusal { code, message, retry_after_ms, definite, expected, seq } = refusal;
        Self { code, message, retry_after_ms, definite, expected, seq }
    }
}

impl From<WireRefusal> for Refusal {
    fn from(refused: WireRefusal) -> Self {
        let WireRefusal { code, message, retry_after_ms, definite, expected, seq } = refused;
        Self { code, message, retry_after_ms, definite, expected, seq }
    }
}

impl From<MemberState> for WireMemberState {
    fn from(state: MemberState) -> Self {
        match state {
            MemberState::Joined => Self::Joined,
            MemberState::Invited => Self::Invited,
            MemberState::Left => Self::Left,
            MemberState::Kicked => Self::Kicked,
            MemberState::Banned => Self::Banned,
        }
    }
}

impl From<WireMemberState> for MemberState {
    fn from(place: WireMemberState) -> Self {
        match place {
            WireMemberState::Joined => Self::Joined,
            WireMemberState::Invited => Self::Invited,
            WireMemberState::Left => Self::Left,
            WireMemberState::Kicked => Self::Kicked,
            WireMemberState::Banned => Self::Banned,
        }
    }
}
