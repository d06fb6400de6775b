//! What an application passes to a writer, and what it gets back.

use std::fmt::Display;

use anyhow::Error;
use futures_util::{Stream, StreamExt, stream::BoxStream};
use protocol::{Seq, streamed::EndReason};
use serde_json::{Value, json};

/// An item of a stream. Strings convert into it, and so do results.
#[derive(Debug)]
#[non_exhaustive]
pub enum StreamItem {
    /// More text. Unless it is empty, it removes the status.
    Text(String),
    /// What the writer is doing, such as "Searching orders…". A status beyond 200 characters is shortened with an ellipsis.
    Status(String),
    /// The text can't be completed.
    Failed(Error),
}

impl From<String> for StreamItem {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<&str> for StreamItem {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl<T: Into<StreamItem>, E: Into<Error>> From<Result<T, E>> for StreamItem {
    fn from(result: Result<T, E>) -> Self {
        result.map_or_else(|error| Self::Failed(error.into()), Into::into)
    }
}

/// The application's stream.
pub(crate) type Source<'a> = BoxStream<'a, StreamItem>;

pub(crate) fn source_of<'a, T: Into<StreamItem> + 'a>(
    items: impl Stream<Item = T> + Send + 'a,
) -> Source<'a> {
    items.map(Into::into).boxed()
}

/// A streamed message without its text.
#[derive(Debug, Clone)]
pub struct NewStream {
    pub(super) room: String,
    pub(super) id: String,
    pub(super) fields: Value,
}

impl NewStream {
    /// A room stores one message for each `id` of an author, so derive it from the message's cause, such as `report-17`. A bot names
    /// the room by its [`RoomId`](protocol::RoomId), and a backend by its own id.
    pub fn new(room: impl Display, id: impl Display) -> Self {
        Self { room: room.to_string(), id: id.to_string(), fields: json!({}) }
    }

    /// Makes it a reply to this entry, whose author may stop it.
    #[must_use]
    pub fn reply_to(self, seq: Seq) -> Self {
        self.field("reply_to", seq)
    }

    /// Sets another field of the request that starts it, such as a bot's `body` or a backend's `from`.
    #[must_use]
    pub fn field(mut self, name: &str, value: impl Into<Value>) -> Self {
        self.fields[name] = value.into();
        self
    }

    /// The message that holds a part of the text. Parts count from 1.
    pub(super) fn part(&self, number: usize) -> Self {
        let id = if number == 1 { self.id.clone() } else { format!("{}.{number}", self.id) };
        Self { id, ..self.clone() }
    }

    /// `rooms/ROOM/streams/ID`, percent-encoded.
    pub(super) fn path(&self) -> String {
        let byte = |byte: u8| match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'.' => char::from(byte).to_string(),
            _ => format!("%{byte:02X}"),
        };
        let [room, id] = [&self.room, &self.id].map(|text| text.bytes().map(byte).collect::<String>());
        format!("rooms/{room}/streams/{id}")
    }
}

/// A streamed message that has ended, whichever writer has written it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SentStream {
    /// Its entries: several for a long text, and none if it was discarded.
    pub seqs: Vec<Seq>,
    /// How its last part has ended. `None` if that part was discarded, deleted, or stored earlier as an ordinary message.
    pub end: Option<EndReason>,
}
