//! What one client sent, was answered and received. It grows as long as the client runs, by some 150 bytes for each message and
//! less for each received entry; bodies are kept as fingerprints only.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
    time::Duration,
};

use protocol::{
    Body, Entry, ErrorCode, Incarnation, Kind, Millis, RoomId, Seq, UserId, WriterId, entry::Mask,
    server::Ack,
};

/// The record of one client.
#[derive(Debug, Clone, Default)]
pub struct Record {
    /// The user whose client it is.
    pub user: UserId,
    /// Its messages, in the order in which they were queued.
    pub messages: Vec<Message>,
    /// Every received `ack`, repeats included.
    pub acks: Vec<Ack>,
    /// What was received of each room, in order, over all connections.
    pub rooms: BTreeMap<RoomId, Vec<Seen>>,
    /// Number of connections.
    pub connections: u64,
    /// How often a message was sent again.
    pub resends: u64,
    /// How often a message was refused with a wait, and sent again later.
    pub postponed: u64,
    /// Received `error` frames and close frames: code and message.
    pub told: Vec<(String, String)>,
}

/// A message that the application has queued.
#[derive(Debug, Clone)]
pub struct Message {
    /// The room that it was sent to.
    pub room: RoomId,
    /// The writer under which it was sent last.
    pub writer: WriterId,
    /// The number under which it was sent last.
    pub n: u64,
    /// Fingerprint of author, kind, target and body.
    pub print: Fingerprint,
    /// When it was first sent, on the caller's clock; `None` if it never was.
    pub asked_at: Option<Duration>,
    /// When its answer arrived.
    pub settled_at: Option<Duration>,
    /// The answer so far.
    pub outcome: Outcome,
}

/// The outcome of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// No answer yet.
    Open,
    /// Stored at this position.
    Acked(Seq),
    /// Stored by an earlier attempt; the server may not know any more where.
    Stored(Option<Seq>),
    /// Not stored, and it never will be.
    Refused(ErrorCode),
    /// Nobody can tell whether it was stored.
    Unknown,
}

/// Something that was received of a room.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Seen {
    /// The room was opened.
    Opened {
        /// The position that the client had asked for, if any.
        asked: Option<Seq>,
        /// The entry after which the stream begins.
        after: Seq,
        /// The newest entry at that moment.
        head: Seq,
        /// The room's incarnation.
        incarnation: Incarnation,
    },
    /// An entry of the live stream.
    Entry(Line),
    /// An entry of a page that was requested to fill a gap.
    Paged {
        /// The entry.
        line: Line,
        /// The newest entry of the room when the page was read.
        head: Seq,
    },
    /// The server left entries out, and named them.
    Gap {
        /// The last entry before the gap.
        after: Seq,
        /// The last entry of the gap.
        upto: Seq,
    },
    /// The position became invalid.
    Reset {
        /// The newest entry.
        head: Seq,
        /// The new incarnation.
        incarnation: Incarnation,
    },
    /// The room was closed: by the client, or by the server for this reason.
    Closed(Option<ErrorCode>),
    /// The connection was lost.
    Lost,
}

/// An entry as one client received it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Line {
    /// Its sequence number.
    pub seq: Seq,
    /// When it was ordered, by the server's clock.
    pub at: Millis,
    /// Fingerprint of author, kind, target and body; `None` when the body was withheld.
    pub print: Option<Fingerprint>,
    /// Why the body was withheld.
    pub masked: Option<Mask>,
}

impl Line {
    /// The line for an entry.
    pub fn of(entry: &Entry) -> Self {
        let print = |body: &Body| Fingerprint::of(entry.from, &entry.kind, entry.target, body);
        Self { seq: entry.seq, at: entry.at, print: entry.body.as_ref().map(print), masked: entry.masked }
    }
}

/// A 64-bit hash of author, kind, target and body: enough to notice accidental differences.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Fingerprint(pub u64);

impl Fingerprint {
    /// The fingerprint of an entry with this content. What is sent with a deletion does not count: the server drops it.
    pub fn of(from: UserId, kind: &Kind, target: Option<Seq>, body: &Body) -> Self {
        let body = if *kind == Kind::Deletion { "{}" } else { body.as_json() };
        let mut hasher = DefaultHasher::new();
        (from.as_u128(), kind.as_str(), target, body).hash(&mut hasher);
        Self(hasher.finish())
    }
}
