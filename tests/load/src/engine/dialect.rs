//! The protocol of a server other than Rookery, as far as a benchmark needs it: subscribe to one room, send, and receive.
//!
//! The body of a message is `{"text":"…"}` everywhere, so that one text search finds the messages of every server.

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
    /// The path of the WebSocket for a room.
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
