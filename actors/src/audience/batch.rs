//! A batch of entries on its way to the members of an audience. It is encoded once per encoding.

use std::{collections::HashMap, sync::Arc};

use bytes::Bytes;
use protocol::{
    Encoding, Entry, ErrorCode, Incarnation, RoomId, Seq, ServerFrame, SessionId, UserId,
    server::{Ack, Entries},
};
use store::rules::reading::readable::oldest_revealed;
use telemetry::Span;

use crate::{
    messages::{Delivery, ReplyTo},
    session::{FrameClass, FrameEncoder, Outbox, Session},
};

/// Builds frames out of entries and answers.
#[derive(Clone)]
pub(crate) struct FrameBuilder {
    pub(crate) room: RoomId,
    pub(crate) incarnation: Incarnation,
    pub(crate) encode: Arc<dyn FrameEncoder>,
}

impl FrameBuilder {
    /// Encodes a frame of these entries, which it borrows meanwhile.
    pub(crate) fn entries(&self, entries: &mut Vec<Entry>, encoding: Encoding) -> Bytes {
        let (room, incarnation) = (self.room, self.incarnation);
        let frame = Entries { room, incarnation, entries: std::mem::take(entries) };
        let frame = ServerFrame::Entries(frame);
        let bytes = self.encode.encode(&frame, encoding);
        if let ServerFrame::Entries(frame) = frame {
            *entries = frame.entries;
        }
        bytes
    }

    pub(crate) fn ack(&self, ack: Ack, encoding: Encoding) -> Bytes {
        self.encode.encode(&ServerFrame::Ack(ack), encoding)
    }
}

/// Answers a send of a session that does not get the entry in the room's stream.
pub(crate) fn ack_session(encode: &dyn FrameEncoder, session: &Session, ack: Ack) {
    if settle(&*session.outbox, &ack) {
        push_ack(encode, session, ack);
    }
}

/// Removes a send from the session's unanswered ones. This has to come before the push: the client may send the next
/// entry as soon as it reads the answer.
pub(crate) fn settle(outbox: &dyn Outbox, ack: &Ack) -> bool {
    outbox.settle(ack.room, ack.writer, ack.n)
}

/// Pushes the answer to a settled send, into the outbox's reserve if it is full.
pub(crate) fn push_ack(encode: &dyn FrameEncoder, session: &Session, ack: Ack) {
    let frame = encode.encode(&ServerFrame::Ack(ack), session.outbox.encoding());
    // If even that is full, the outbox closes the connection, and the client repeats the send on the next one.
    let _ = session.outbox.push(&[frame], FrameClass::Acks);
}

/// A frame that all sessions with the same encoding share.
#[derive(Default)]
pub(crate) struct EncodedFrame {
    json: Option<Bytes>,
    message_pack: Option<Bytes>,
}

impl EncodedFrame {
    pub(crate) fn get(&mut self, encoding: Encoding, make: impl FnOnce() -> Bytes) -> Bytes {
        let slot = match encoding {
            Encoding::Json => &mut self.json,
            Encoding::MessagePack => &mut self.message_pack,
        };
        slot.get_or_insert_with(make).clone()
    }
}

/// Entries on their way to all members.
pub(crate) struct OutgoingBatch {
    pub(crate) entries: Vec<Entry>,
    pub(crate) first: Seq,
    pub(crate) last: Seq,
    /// The least [`oldest_revealed`] of the entries.
    oldest_revealed: Seq,
    frame: EncodedFrame,
    /// The answers of each session; removed when the session is served.
    pub(crate) acks: HashMap<SessionId, (Session, Vec<Ack>)>,
    pub(crate) removed: Option<(UserId, ErrorCode)>,
    pub(crate) room_deleted: bool,
    /// The next member to serve.
    pub(crate) next: usize,
    /// Members that did not get it.
    pub(crate) passed: usize,
    pub(crate) dead: Vec<SessionId>,
    /// The spans of the traced groups in it. They end with the batch.
    pub(crate) spans: Vec<Span>,
}

impl OutgoingBatch {
    /// A batch that starts with this group. Requests that wait for an answer get it now.
    pub(crate) fn new(first: Delivery) -> Self {
        let mut batch = Self {
            entries: Vec::new(),
            first: first.entries.first().map_or(0, |entry| entry.seq),
            last: 0,
            oldest_revealed: Seq::MAX,
            frame: EncodedFrame::default(),
            acks: HashMap::new(),
            removed: None,
            room_deleted: false,
            next: 0,
            passed: 0,
            dead: Vec::new(),
            spans: Vec::new(),
        };
        batch.take(first);
        batch
    }

    /// Adds the next group.
    pub(crate) fn take(&mut self, mut delivery: Delivery) {
        self.last = delivery.entries.last().map_or(self.last, |entry| entry.seq);
        self.oldest_revealed =
            delivery.entries.iter().filter_map(oldest_revealed).fold(self.oldest_revealed, Seq::min);
        if self.entries.is_empty() {
            self.entries = delivery.entries;
        } else {
            self.entries.append(&mut delivery.entries);
        }
        self.removed = delivery.removed;
        self.room_deleted = delivery.room_deleted;
        self.spans.extend(delivery.spans);
        for (reply, ack) in delivery.acks {
            match reply {
                ReplyTo::Request(reply) => _ = reply.send(Ok((ack.seq, ack.at))),
                ReplyTo::Session { session, .. } => {
                    self.acks.entry(session.id).or_insert_with(|| (session, Vec::new())).1.push(ack);
                }
            }
        }
    }

    /// Deliveries so far: entries times members.
    pub(crate) fn deliveries(&self) -> u64 {
        (self.entries.len() * (self.next - self.passed)) as u64
    }

    /// Whether no group may follow in this batch.
    pub(crate) fn is_last(&self) -> bool {
        self.removed.is_some() || self.room_deleted
    }

    /// The frame for a member that has everything up to `at`. `None` if entries before this batch are missing there, or
    /// if it tells of entries before `readable`.
    pub(crate) fn frame_for(
        &mut self,
        frames: &FrameBuilder,
        at: Seq,
        readable: Seq,
        encoding: Encoding,
    ) -> Option<Bytes> {
        if at + 1 < self.first || self.oldest_revealed < readable {
            return None;
        }
        if at + 1 == self.first {
            return Some(self.frame.get(encoding, || frames.entries(&mut self.entries, encoding)));
        }
        let mut rest = self.entries.iter().filter(|entry| entry.seq > at).cloned().collect();
        Some(frames.entries(&mut rest, encoding))
    }
}
