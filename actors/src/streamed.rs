//! What rooms, audiences and their callers exchange about streamed messages.
//!
//! A room keeps its unfinished messages in memory, and decides who may write. It never waits for the store because of them: its
//! reply tells the caller what to load or store. Every step can be repeated by another caller.

use std::{sync::Arc, time::Duration};

use dashmap::DashMap;
use protocol::{
    Body, Kind, LeaseId, Seq, StreamedId, UserId, WriterId,
    streamed::{EndReason, StreamedMessage},
};
use serde::{Deserialize, Serialize};
use store::rules::programs::streamed::UnfinishedMessage;
use telemetry::TraceContext;

use crate::messages::{NewEntry, Responder};

/// A message whose writers are silent for this long is interrupted.
pub const INTERRUPTED_AFTER: Duration = Duration::from_secs(30);
/// Rooms and audiences drop a message of which they have heard nothing for this long: they have missed its end.
pub(crate) const FORGOTTEN_AFTER: Duration = Duration::from_secs(120);

/// A request to the room of a streamed message.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub enum StreamedRequest {
    /// Check permissions and limits for a new message, and count it.
    Reserve(Box<UnfinishedMessage>),
    /// Continue from this stored checkpoint, unless the room has this attempt already.
    Restore(Box<UnfinishedMessage>),
    /// Renew the lease, and apply the addition if there is one.
    Write(WriteAccess, Option<Addition>),
    /// This member stops the message.
    Stop(StreamedId, UserId),
    /// Interrupt the message if its time is over.
    Expire(StreamedId),
    /// The message has become this entry, or is discarded.
    Remove(StreamedId, Option<Seq>),
    /// As `Write`. If the addition ends the message, these fields are added to its body.
    End(WriteAccess, Addition, Body),
}

/// Who writes to which message.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct WriteAccess {
    /// The idempotency key of the message.
    pub writer: WriterId,
    /// The authenticated account.
    pub account: UserId,
    /// The caller's attempt.
    pub lease: LeaseId,
}

/// More of a message.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Addition {
    /// The bytes that precede `text`.
    pub offset: usize,
    /// It may overlap what the room has.
    pub text: String,
    /// Replaces the status.
    pub status: Option<String>,
    /// Ends the message after `text`.
    pub end: Option<EndReason>,
}

/// The state of a message after a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum StreamedReply {
    /// `Restore` or `Remove` has succeeded.
    Done,
    /// `Reserve` has succeeded. The caller still has to check that the first of these users has not blocked the second.
    Reserved(Option<(UserId, UserId)>),
    /// The room does not have the message: look for a checkpoint.
    Unknown,
    /// The caller holds the message.
    Open {
        /// The bytes that the room has of the caller's text.
        length: usize,
        /// See [`UnfinishedMessage::capacity`].
        capacity: usize,
        /// From time to time: the author, whose account the caller has to check again.
        author_to_check: Option<UserId>,
        /// What the caller has to store.
        checkpoint: Option<Box<UnfinishedMessage>>,
    },
    /// Another writer holds the message. It is interrupted after this time, if that writer stays silent.
    Held(Duration),
    /// The lease of the other writer has expired.
    Vacant(Box<UnfinishedMessage>),
    /// The text is final: store its entry.
    Ending(Box<UnfinishedMessage>, EndReason),
    /// The message is this entry, or was discarded.
    Ended(Option<Seq>),
}

/// The entry that a message becomes; `None` if it ends without one.
pub fn final_entry(message: &UnfinishedMessage, end: EndReason) -> Option<NewEntry> {
    Some(NewEntry {
        user: message.from,
        writer: message.writer,
        n: 1,
        kind: if message.target.is_some() { Kind::Reply } else { Kind::Message },
        target: message.target,
        body: message.final_body(end)?,
        trace: TraceContext::NONE,
        seen: Default::default(),
    })
}

impl StreamedRequest {
    /// The bytes of its content, for the limit of the room's mailbox.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Reserve(message) | Self::Restore(message) => {
                message.fields.as_json().len() + message.text.len()
            }
            Self::Write(_, addition) => addition.as_ref().map_or(0, |addition| addition.text.len()),
            Self::End(_, addition, fields) => addition.text.len() + fields.as_json().len(),
            Self::Stop(..) | Self::Expire(_) | Self::Remove(..) => 0,
        }
    }
}

/// A request on its way into the room.
#[derive(Debug)]
pub(crate) struct StreamedCall {
    pub(crate) request: StreamedRequest,
    pub(crate) counts: UnfinishedCounts,
    pub(crate) reply: Responder<StreamedReply>,
}

/// What a room tells its audiences. Nodes exchange it as JSON. `Whole` is repeated, and so repairs a lost `Text`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum StreamedUpdate {
    /// The body of `message` lacks the text.
    Whole {
        message: Box<StreamedMessage>,
        text: String,
    },
    Text {
        id: StreamedId,
        version: u32,
        offset: usize,
        text: String,
        status: Option<String>,
    },
    End {
        id: StreamedId,
        seq: Option<Seq>,
    },
}

/// The unfinished messages of each backend or user in the rooms of this node. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub(crate) struct UnfinishedCounts(Arc<DashMap<UserId, usize>>);

/// Counts one message until it is dropped.
#[derive(Debug)]
pub(crate) struct CountedMessage {
    counts: UnfinishedCounts,
    pub(crate) owner: UserId,
    /// The owner's count with this message, when it was added.
    pub(crate) number: usize,
}

impl UnfinishedCounts {
    pub(crate) fn add(&self, owner: UserId) -> CountedMessage {
        let number = *self.0.entry(owner).and_modify(|count| *count += 1).or_insert(1);
        CountedMessage { counts: self.clone(), owner, number }
    }

    pub(crate) fn total(&self) -> usize {
        self.0.iter().map(|count| *count).sum()
    }
}

impl Drop for CountedMessage {
    fn drop(&mut self) {
        self.counts.0.remove_if_mut(&self.owner, |_, count| {
            *count -= 1;
            *count == 0
        });
    }
}
