//! Streamed messages: readers see their text grow, and the log gets one entry when they end. `docs/reference/streaming.md` has the rules.
//!
//! Only connections that ask with [`crate::client::Identify::streamed`] receive the frames about unfinished messages.

use serde::{Deserialize, Serialize};

use crate::{Body, Millis, RoomId, Seq, UserId, ids::StreamedId};

/// Longest status in characters.
pub const STATUS_CHARS: usize = 200;
/// Most additions in one request.
pub const MAX_ADDITIONS: usize = 256;

/// An unfinished message. It replaces an earlier one with its id.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StreamedMessage {
    /// Its room.
    pub room: RoomId,
    /// Its id, which the [`StreamedMark`] of its entry repeats.
    pub id: StreamedId,
    /// Rises when another writer starts again. Within one version, the text only grows.
    pub version: u32,
    /// Its author.
    pub from: UserId,
    /// When it was started.
    pub at: Millis,
    /// The entry that it replies to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target: Option<Seq>,
    /// The user who may stop it, besides the room's administrators.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_by: Option<UserId>,
    /// The body of a message, with the text so far.
    pub body: Body,
    /// What its writer is doing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
}

/// An addition to an unfinished message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamedText {
    /// The room of the message.
    pub room: RoomId,
    /// The id of the message.
    pub id: StreamedId,
    /// Follows the text that this connection has received.
    pub text: String,
    /// Replaces the status; `None` removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<String>,
}

/// The end of an unfinished message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamedEnd {
    /// The room of the message.
    pub room: RoomId,
    /// The id of the message.
    pub id: StreamedId,
    /// Its entry; `None` if it was discarded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seq: Option<Seq>,
}

/// Why a streamed message has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EndReason {
    /// Its text is complete.
    Finished,
    /// Its text goes on in a further message.
    Continued,
    /// A member has stopped it, or its author was removed.
    Stopped,
    /// Its writer has failed.
    Interrupted,
}

/// The field `streamed` in the body of an entry. Any author can write it, so it speaks only of that author's messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamedMark {
    /// The id that the message had while it was unfinished.
    pub id: StreamedId,
    /// Why it has ended.
    pub end: EndReason,
}

impl StreamedMark {
    /// The mark in a body, if it has one.
    pub fn of(body: &Body) -> Option<Self> {
        #[derive(Deserialize)]
        struct Marked {
            streamed: StreamedMark,
        }
        // Most messages have no such field, and need not be parsed.
        let Marked { streamed } = body.as_json().contains("\"streamed\"").then(|| body.fields().ok())??;
        Some(streamed)
    }
}
