//! The protocol of a server other than Rookery, as far as a benchmark needs it: subscribe to one room, send, and receive.
//!
//! The body of a message is `{"text":"…"}` wherever the protocol allows it. A text search finds the messages of every server.

use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::scan::{self, MessageStamp};

/// Follows the id that the archive gave the message. An error repeats the body, but after other elements.
static XMPP_BODY: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("'urn:xmpp:sid:0'/><body>"));
static MATRIX_BODY: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(r#""body":""#));

/// A room, and the token to access it.
#[derive(Debug, Clone)]
pub(crate) struct RoomLogin {
    pub(crate) token: String,
    /// The id of the room, as the server's protocol writes it.
    pub(crate) room: String,
}

/// The payloads that a client sends and receives.
#[derive(Debug)]
pub(crate) struct Dialect {
    pub(crate) transport: Transport,
    /// The path of the WebSocket for a room; with Matrix, the path for sending to it.
    pub(crate) path: fn(room: &str) -> String,
    /// The first payloads of a client, which authenticate it and subscribe to its room. Empty if connecting is enough.
    pub(crate) handshake: fn(&RoomLogin) -> Vec<String>,
    /// A message to a room; `n` counts the messages of the client.
    pub(crate) message: fn(room: &str, n: u64, body: &str) -> String,
    /// The kind of a payload without messages.
    pub(crate) classify: fn(&[u8]) -> FrameKind,
    /// The answer to a payload that contains a ping of the application. The socket answers WebSocket pings.
    pub(crate) pong: fn(&[u8]) -> Option<&'static str>,
}

/// How messages travel.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Transport {
    /// As unchanged bodies, over a WebSocket.
    WebSocket,
    /// As texts in stanzas, over a WebSocket.
    Xmpp,
    /// As texts in events, over HTTP with long polling.
    Matrix,
}

impl Transport {
    /// The stamps of all messages in a payload.
    pub(crate) fn stamps(self, payload: &[u8]) -> impl Iterator<Item = MessageStamp> {
        let prefix = match self {
            Self::WebSocket => &scan::TEXT,
            Self::Xmpp => &XMPP_BODY,
            Self::Matrix => &MATRIX_BODY,
        };
        scan::stamps_after(prefix, payload)
    }
}

/// The text of a benchmark's message, which needs no escaping in JSON or XML.
pub(crate) fn text_of(body: &str) -> &str {
    body.trim_start_matches(r#"{"text":""#).trim_end_matches(r#""}"#)
}

/// The kind of a payload without messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FrameKind {
    /// The client is subscribed to the room.
    Subscribed,
    /// The room is not ready yet: connect again.
    Retry,
    /// Of no interest to a measurement.
    Ignored,
    /// An error or a refusal, which a measurement should not see.
    Unexpected,
}
