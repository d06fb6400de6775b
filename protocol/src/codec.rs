//! Encodes and decodes frames. The WebSocket subprotocol decides between JSON and MessagePack; the types are the same.
//!
//! ```
//! use rookery_protocol::{ClientFrame, Encoding, client::Ping};
//!
//! let frame = ClientFrame::Ping(Ping { id: Some(7) });
//! let bytes = Encoding::Json.encode_client(&frame);
//! assert_eq!(bytes, br#"{"type":"ping","id":7}"#);
//! assert_eq!(Encoding::Json.decode_client(&bytes).unwrap(), frame);
//! ```

use std::fmt;

use serde::{
    Deserialize, Deserializer, Serialize,
    de::{DeserializeOwned, DeserializeSeed, IgnoredAny, MapAccess, Visitor},
};

use crate::{
    Body, ClientFrame, ErrorCode, Incarnation, RoomId, ServerFrame, WriterId,
    client::{HistoryFrom, RequestId},
    entry::BodyError,
    input, limits,
};

/// Initial capacity of the output: most frames fit, and need no second allocation.
const USUAL_BYTES: usize = 512;

/// The encoding of frames on one connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Encoding {
    /// JSON in text frames, the default.
    Json,
    /// MessagePack maps in binary frames.
    MessagePack,
}

impl Encoding {
    /// Both encodings.
    pub const ALL: [Self; 2] = [Self::Json, Self::MessagePack];

    /// The name of its WebSocket subprotocol.
    pub const fn subprotocol(self) -> &'static str {
        match self {
            Self::Json => "rookery.v1.json",
            Self::MessagePack => "rookery.v1.msgpack",
        }
    }

    /// The encoding with this subprotocol.
    pub fn from_subprotocol(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|encoding| encoding.subprotocol() == name)
    }

    /// Encodes a frame of the server.
    pub fn encode_server(self, frame: &ServerFrame) -> Vec<u8> {
        self.encode(frame)
    }

    /// Encodes a frame of a client.
    pub fn encode_client(self, frame: &ClientFrame) -> Vec<u8> {
        self.encode(frame)
    }

    fn encode<T: Serialize>(self, frame: &T) -> Vec<u8> {
        match self {
            Self::Json => {
                let mut bytes = Vec::with_capacity(USUAL_BYTES);
                serde_json::to_writer(&mut bytes, frame).expect("frames have string keys and finite numbers");
                bytes
            }
            Self::MessagePack => rmp_serde::to_vec_named(frame).expect("frames have known lengths"),
        }
    }

    /// Decodes a frame of a client. Never panics, whatever the bytes.
    ///
    /// # Errors
    /// When the frame is too large, of an unknown kind, or malformed; with the number of the request if that could be
    /// read.
    pub fn decode_client(self, bytes: &[u8]) -> Result<ClientFrame, DecodeError> {
        if bytes.len() > limits::FRAME_BYTES {
            return Err(DecodeError::TooLarge);
        }
        let frame = self.decode(bytes).map_err(|reason| self.explain(bytes, reason, is_client_kind))?;
        if largest_counter(&frame) > limits::MAX_COUNTER {
            let reason = format!("counters, positions and request ids are at most {}", limits::MAX_COUNTER);
            return Err(self.explain(bytes, reason, is_client_kind));
        }
        Ok(frame)
    }

    /// Decodes a frame of the server. Never panics, whatever the bytes. There is no size limit: clients trust their server.
    ///
    /// # Errors
    /// As [`Self::decode_client`].
    pub fn decode_server(self, bytes: &[u8]) -> Result<ServerFrame, DecodeError> {
        self.decode(bytes).map_err(|reason| self.explain(bytes, reason, is_server_kind))
    }

    fn decode<T: DeserializeOwned>(self, bytes: &[u8]) -> Result<T, String> {
        match self {
            Self::Json => input::from_json(bytes).map_err(|error| error.to_string()),
            Self::MessagePack => {
                let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
                reader.set_max_depth(limits::BODY_DEPTH + 16);
                let frame = input::object(&mut reader).map_err(|error| error.to_string())?;
                match IgnoredAny::deserialize(&mut reader) {
                    Err(rmp_serde::decode::Error::InvalidMarkerRead(_)) => Ok(frame),
                    Ok(_) | Err(_) => Err("bytes after the frame".to_owned()),
                }
            }
        }
    }

    fn explain(self, bytes: &[u8], reason: String, is_known: fn(&str) -> bool) -> DecodeError {
        let FrameHead { kind, id, room, writer, n } = self.read_head(bytes);
        let Some(kind) = kind else { return DecodeError::Invalid { id, reason } };
        if kind == "send"
            && let (Some(writer), Some(n)) = (writer, n)
        {
            let Some(room) = room else {
                // `refused` needs a room.
                return DecodeError::Invalid { id, reason: format!("send {n} of writer {writer}: {reason}") };
            };
            return match self.decode::<SendBody>(bytes).map(|send| Body::new(&send.body)) {
                Ok(Err(error @ BodyError::TooLarge)) => {
                    let (code, reason) = (ErrorCode::TooLarge, error.to_string());
                    DecodeError::Send { room, writer, n, code, reason }
                }
                _ => DecodeError::Send { room, writer, n, code: ErrorCode::Invalid, reason },
            };
        }
        if is_known(&kind) {
            DecodeError::Invalid { id, reason }
        } else {
            DecodeError::Unsupported { id, kind }
        }
    }

    fn read_head(self, bytes: &[u8]) -> FrameHead {
        let mut head = FrameHead::default();
        // An error ends the reading. What was read before it is valid.
        match self {
            Self::Json => {
                let _ = head.deserialize(&mut serde_json::Deserializer::from_slice(bytes));
            }
            Self::MessagePack => {
                let mut reader = rmp_serde::Deserializer::from_read_ref(bytes);
                reader.set_max_depth(limits::BODY_DEPTH + 16);
                let _ = head.deserialize(&mut reader);
            }
        }
        head
    }
}

/// The fields that are needed to answer a frame that can't be decoded. Other fields are skipped, so that a text which is
/// no Unicode in the body of a `send` does not hide which message it is.
#[derive(Default)]
struct FrameHead {
    kind: Option<String>,
    id: Option<RequestId>,
    room: Option<RoomId>,
    writer: Option<WriterId>,
    n: Option<u64>,
}

impl<'de> DeserializeSeed<'de> for &mut FrameHead {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for &mut FrameHead {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a frame")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            match name.as_str() {
                "type" => self.kind = valid(fields.next_value()?),
                "id" => self.id = valid(fields.next_value()?).filter(|id| *id <= limits::MAX_COUNTER),
                "room" => self.room = valid(fields.next_value()?),
                "writer" => self.writer = valid(fields.next_value()?),
                "key" => {
                    if let Some(key) = valid(fields.next_value()?) {
                        (self.writer, self.n) = (Some(key), Some(1));
                    }
                }
                "n" => self.n = valid(fields.next_value()?).filter(|n| *n <= limits::MAX_COUNTER),
                _ => _ = fields.next_value::<IgnoredAny>()?,
            }
        }
        Ok(())
    }
}

/// The value as a `T`, if it is one.
fn valid<T: DeserializeOwned>(value: serde_json::Value) -> Option<T> {
    serde_json::from_value(value).ok()
}

/// The body of a `send`, to find out whether it is too large.
#[derive(Deserialize)]
struct SendBody {
    body: serde_json::Value,
}

/// The largest number in a frame that may be incremented later.
fn largest_counter(frame: &ClientFrame) -> u64 {
    let life = |incarnation: Option<Incarnation>| incarnation.map_or(0, |Incarnation(life)| life);
    match frame {
        ClientFrame::Identify(identify) => {
            let positions = identify.resume.values().flat_map(|room| [room.after, life(room.incarnation)]);
            positions.chain(identify.id).max().unwrap_or(0)
        }
        ClientFrame::Open(open) => {
            open.id.max(open.after.unwrap_or(0)).max(life(open.incarnation)).max(open.thread.unwrap_or(0))
        }
        ClientFrame::Close(close) => close.id,
        ClientFrame::Send(send) => send.n.max(send.target.max(send.seen).unwrap_or(0)),
        ClientFrame::History(history) => history.id.max(match history.from {
            Some(HistoryFrom::Before(seq) | HistoryFrom::After(seq) | HistoryFrom::Around(seq)) => seq,
            None => 0,
        }),
        ClientFrame::Authors(authors) => authors.id,
        ClientFrame::Read(read) => read.seq.max(read.thread.unwrap_or(0)),
        ClientFrame::Refresh(refresh) => refresh.id,
        ClientFrame::Ping(ping) => ping.id.unwrap_or(0),
        ClientFrame::Typing(_)
        | ClientFrame::Watch(_)
        | ClientFrame::Unwatch(_)
        | ClientFrame::Status(_)
        | ClientFrame::View(_) => 0,
    }
}

/// A frame that can't be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// Longer than [`limits::FRAME_BYTES`].
    #[error("a frame is at most {} bytes", limits::FRAME_BYTES)]
    TooLarge,
    /// A kind that this version does not know.
    #[error("unknown frame type {kind:?}")]
    Unsupported {
        /// The request's number, if it had one.
        id: Option<RequestId>,
        /// The `type` of the frame.
        kind: String,
    },
    /// A `send` of which room, writer and `n` could be read, but not the rest: it can be answered with `refused`.
    #[error("{reason}")]
    Send {
        /// The room.
        room: RoomId,
        /// The writer of the message.
        writer: WriterId,
        /// The number of the message.
        n: u64,
        /// `too_large` or `invalid`.
        code: ErrorCode,
        /// What is wrong, as text for people.
        reason: String,
    },
    /// Not a frame, or a frame with missing or invalid fields.
    #[error("{reason}")]
    Invalid {
        /// The request's number, if it could be read.
        id: Option<RequestId>,
        /// What is wrong, as text for people.
        reason: String,
    },
}

const CLIENT_KINDS: &[&str] = &[
    "identify", "open", "close", "send", "history", "read", "typing", "watch", "unwatch", "status",
    "refresh", "ping", "authors", "view",
];

const SERVER_KINDS: &[&str] = &[
    "welcome",
    "opened",
    "closed",
    "entries",
    "gap",
    "reset",
    "heads",
    "ack",
    "refused",
    "page",
    "read_mark",
    "typing",
    "presence",
    "status",
    "refreshed",
    "pong",
    "goodbye",
    "error",
    "changed",
    "latest",
    "totals",
    "receipt",
    "draft",
    "profiles",
    "streamed",
    "streamed_text",
    "streamed_end",
    "blocks",
    "view",
];

/// The `type` of every [`ClientFrame`].
pub fn client_kinds() -> &'static [&'static str] {
    CLIENT_KINDS
}

/// The `type` of every [`ServerFrame`].
pub fn server_kinds() -> &'static [&'static str] {
    SERVER_KINDS
}

fn is_client_kind(kind: &str) -> bool {
    CLIENT_KINDS.contains(&kind)
}

fn is_server_kind(kind: &str) -> bool {
    SERVER_KINDS.contains(&kind)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_kind_is_unsupported_and_keeps_its_number() {
        let error = Encoding::Json.decode_client(br#"{"type":"dance","id":7}"#).unwrap_err();
        assert_eq!(error, DecodeError::Unsupported { id: Some(7), kind: "dance".into() });
    }

    #[test]
    fn a_known_kind_with_wrong_fields_is_invalid_and_keeps_its_number() {
        let error = Encoding::Json.decode_client(br#"{"type":"open","id":7,"room":5}"#).unwrap_err();
        assert!(matches!(error, DecodeError::Invalid { id: Some(7), .. }), "{error:?}");
    }

    /// A `send` number 4 with these fields behind its number.
    fn send(rest: &str) -> String {
        let id = "0".repeat(32);
        format!(r#"{{"type":"send","room":"{id}","writer":"{id}","n":4,{rest}}}"#)
    }

    #[test]
    fn a_send_that_is_too_large_or_broken_can_still_be_refused_by_its_name() {
        let large = format!(r#""kind":"message","body":{{"text":"{}"}}"#, "x".repeat(limits::BODY_BYTES));
        let deep = format!(r#""kind":"message","body":{}1{}"#, r#"{"a":"#.repeat(200), "}".repeat(200));
        let long_kind = format!(r#""kind":"{}","body":{{}}"#, "k".repeat(limits::KIND_BYTES + 1));
        for (rest, expected) in [
            (large.as_str(), ErrorCode::TooLarge),
            (&deep, ErrorCode::Invalid),
            (&long_kind, ErrorCode::Invalid),
            (r#""kind":"message","body":7"#, ErrorCode::Invalid),
            (r#""kind":"message""#, ErrorCode::Invalid),
            (r#""kind":7,"body":{}"#, ErrorCode::Invalid),
            (r#""kind":"message","body":{"text":"half an emoji: \ud83d"}"#, ErrorCode::Invalid),
            (r#""kind":"message","body":{"\udc00":1}"#, ErrorCode::Invalid),
            (r#""kind":"message","body":{"$serde_json::private::RawValue":"1"}"#, ErrorCode::Invalid),
            (r#""kind":"message","target":-1,"body":{}"#, ErrorCode::Invalid),
            (r#""kind":"message","target":1e300,"body":{}"#, ErrorCode::Invalid),
            (r#""kind":"message","target":9007199254740992,"body":{}"#, ErrorCode::Invalid),
            (r#""id":"seven","kind":"message","body":[]"#, ErrorCode::Invalid),
            (r#""kind":"message","body":{"text":"no end"#, ErrorCode::Invalid),
        ] {
            let error = Encoding::Json.decode_client(send(rest).as_bytes()).unwrap_err();
            assert!(
                matches!(error, DecodeError::Send { n: 4, code, .. } if code == expected),
                "{rest}: {error:?}"
            );
        }
    }

    #[test]
    fn the_error_for_a_send_without_a_valid_room_describes_the_message() {
        let frame = send(r#""kind":"message","body":{}"#).replacen("0000", "room", 1);
        let error = Encoding::Json.decode_client(frame.as_bytes()).unwrap_err();
        let DecodeError::Invalid { reason, .. } = error else { panic!("{error:?}") };
        assert!(reason.starts_with(&format!("send 4 of writer {}: ", "0".repeat(32))), "{reason}");
    }

    #[test]
    fn a_packed_send_with_a_text_that_is_no_unicode_can_be_refused_by_its_name() {
        let frame: serde_json::Value =
            serde_json::from_str(&send(r#""kind":"message","body":{"text":"half: ???"}"#)).unwrap();
        let mut packed = rmp_serde::to_vec_named(&frame).unwrap();
        let half = packed.windows(3).position(|bytes| bytes == b"???").unwrap();
        packed[half..half + 3].copy_from_slice(&[0xed, 0xa0, 0xbd]);
        let error = Encoding::MessagePack.decode_client(&packed).unwrap_err();
        assert!(matches!(error, DecodeError::Send { n: 4, .. }), "{error:?}");
    }

    /// Frames are moved through queues by value, so a large variant slows down all others.
    #[test]
    fn frames_stay_small() {
        let sizes = [size_of::<ClientFrame>(), size_of::<ServerFrame>()];
        assert!(sizes[0] <= 128 && sizes[1] <= 176, "{sizes:?}");
    }

    #[test]
    fn unknown_fields_are_ignored() {
        let frame = Encoding::Json.decode_client(br#"{"type":"ping","id":1,"mood":"good"}"#).unwrap();
        assert_eq!(frame, ClientFrame::Ping(crate::client::Ping { id: Some(1) }));
    }

    #[test]
    fn a_counter_beyond_what_every_json_reader_keeps_exact_is_refused() {
        for (frame, id) in [
            (r#"{"type":"ping","id":9007199254740992}"#, None),
            (
                r#"{"type":"history","id":4,"room":"0000000000000000000000000000000a","from":{"after":18446744073709551615}}"#,
                Some(4),
            ),
            (
                r#"{"type":"identify","id":1,"resume":{"0000000000000000000000000000000a":{"after":9007199254740992}}}"#,
                Some(1),
            ),
        ] {
            let error = Encoding::Json.decode_client(frame.as_bytes()).unwrap_err();
            assert!(
                matches!(error, DecodeError::Invalid { id: told, .. } if told == id),
                "{frame}: {error:?}"
            );
        }
        assert!(Encoding::Json.decode_client(br#"{"type":"ping","id":9007199254740991}"#).is_ok());
    }

    #[test]
    fn bytes_after_a_frame_are_refused_in_both_encodings() {
        for encoding in Encoding::ALL {
            let frame = encoding.encode_client(&ClientFrame::Ping(crate::client::Ping { id: Some(1) }));
            for rest in [&[0xc1][..], &[0x01], &[0xd9], b"{}"] {
                let error = encoding.decode_client(&[&frame[..], rest].concat()).unwrap_err();
                assert!(matches!(error, DecodeError::Invalid { .. }), "{encoding:?} {rest:?}");
            }
        }
    }

    #[test]
    fn a_frame_nested_a_thousand_deep_is_refused_in_both_encodings() {
        let json = [b"[".repeat(1000), b"]".repeat(1000)].concat();
        assert!(Encoding::Json.decode_client(&json).is_err());
        let packed = [[0x91u8].repeat(60_000), vec![0xc0]].concat();
        assert!(Encoding::MessagePack.decode_client(&packed).is_err());
    }
}
