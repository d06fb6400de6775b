//! Finds entries and their timestamps in a frame without parsing it, which decides how many users one core can simulate.

use std::sync::LazyLock;

use memchr::memmem::Finder;
use protocol::{Body, Seq, UserId};
use serde_json::json;

/// The beginning of every `entries` frame; the id of the room follows.
const HEAD: &[u8] = br#"{"type":"entries","room":""#;
const ID_CHARS: usize = 32;

static ENTRY: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(br#"{"seq":"#));
pub(super) static TEXT: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(br#""text":""#));

const TIME_CHARS: usize = 16;
const ID_DIGITS: usize = 10;
/// Characters that every message needs.
const STAMP_CHARS: usize = TIME_CHARS + ID_DIGITS;

/// The data in each message of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MessageStamp {
    /// When it was due, in microseconds since the start of the run.
    pub(crate) at: u64,
    /// Its number in the order checker.
    pub(crate) message: u32,
}

/// What the messages of a user look like.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageFormat {
    /// Characters of the text: the stamp, and padding.
    pub(crate) chars: usize,
    /// A letter makes the whole text one word for the search index.
    pub(crate) padding: char,
    /// Whom each message mentions.
    pub(crate) mention: Option<UserId>,
}

impl MessageFormat {
    /// Texts of this length, padded with dots.
    pub(crate) const fn plain(chars: usize) -> Self {
        Self { chars, padding: '.', mention: None }
    }

    fn text(&self, stamp: MessageStamp) -> String {
        let MessageStamp { at, message } = stamp;
        let padding = self.padding.to_string().repeat(self.chars.saturating_sub(STAMP_CHARS));
        format!("{at:0TIME_CHARS$}{message:0ID_DIGITS$}{padding}")
    }

    pub(crate) fn body(&self, stamp: MessageStamp) -> Body {
        let body = match self.mention {
            Some(user) => Body::new(&json!({ "text": self.text(stamp), "mentions": { "users": [user] } })),
            None => Body::text(&self.text(stamp)),
        };
        body.expect("the text of a message is below the limit")
    }
}

/// The room id of an `entries` frame, and the rest of it; `None` for other frames.
pub(crate) fn entries(payload: &[u8]) -> Option<(&[u8; ID_CHARS], &[u8])> {
    payload.strip_prefix(HEAD)?.split_first_chunk()
}

/// The `type` of a frame.
pub(crate) fn kind(payload: &[u8]) -> Option<&[u8]> {
    payload.strip_prefix(br#"{"type":""#)?.split(|byte| *byte == b'"').next()
}

/// The sequence number of each entry in the rest of a frame, and its bytes.
pub(crate) fn each(rest: &[u8]) -> impl Iterator<Item = (Seq, &[u8])> {
    let mut begins = ENTRY.find_iter(rest).peekable();
    std::iter::from_fn(move || {
        let begin = begins.next()?;
        let end = begins.peek().copied().unwrap_or(rest.len());
        let entry = &rest[begin + ENTRY.needle().len()..end];
        Some((leading_number(entry), entry))
    })
}

/// The stamps of all messages of this program in a payload, an entry or a body.
pub(crate) fn stamps(bytes: &[u8]) -> impl Iterator<Item = MessageStamp> {
    stamps_after(&TEXT, bytes)
}

/// The same in a protocol whose texts follow this prefix.
pub(super) fn stamps_after(
    prefix: &'static Finder<'static>,
    bytes: &[u8],
) -> impl Iterator<Item = MessageStamp> {
    prefix.find_iter(bytes).filter_map(|at| stamp(&bytes[at + prefix.needle().len()..]))
}

fn stamp(text: &[u8]) -> Option<MessageStamp> {
    let (at, rest) = text.split_first_chunk::<TIME_CHARS>()?;
    let message = rest.first_chunk::<ID_DIGITS>()?;
    if !at.iter().chain(message).all(u8::is_ascii_digit) {
        return None;
    }
    Some(MessageStamp { at: leading_number(at), message: u32::try_from(leading_number(message)).ok()? })
}

/// At most 16 digits, the longest number of the protocol.
fn leading_number(bytes: &[u8]) -> u64 {
    let digits = bytes.iter().take(TIME_CHARS).take_while(|byte| byte.is_ascii_digit());
    digits.fold(0, |number, digit| number * 10 + u64::from(digit - b'0'))
}

#[cfg(test)]
mod tests {
    use protocol::{Encoding, Entry, Incarnation, Kind, RoomId, ServerFrame, server::Entries};

    use super::*;

    fn entry(seq: Seq, kind: Kind, body: Body) -> Entry {
        let from = UserId::from_u128(3);
        Entry {
            seq,
            at: 1_767_262_021_000,
            from,
            kind,
            target: None,
            body: Some(body),
            masked: None,
            writer: None,
            n: None,
        }
    }

    #[test]
    fn entries_are_found_as_the_protocol_writes_them() {
        let stamp = MessageStamp { at: 1_234_567, message: 89 };
        let room = RoomId::from_u128(17);
        let entries = vec![
            entry(9, Kind::Membership, Body::new(&serde_json::json!({ "change": "joined" })).unwrap()),
            entry(10, Kind::Message, MessageFormat::plain(40).body(stamp)),
            entry(11, Kind::Message, Body::text("from somebody else, who quotes {\"seq\":7}").unwrap()),
        ];
        let frame = ServerFrame::Entries(Entries { room, incarnation: Incarnation(1), entries });
        let payload = Encoding::Json.encode_server(&frame);
        let (id, rest) = super::entries(&payload).unwrap();
        assert_eq!(id.as_slice(), room.to_string().as_bytes());
        let found: Vec<_> = each(rest).map(|(seq, entry)| (seq, stamps(entry).next())).collect();
        assert_eq!(found, [(9, None), (10, Some(stamp)), (11, None)]);
    }

    #[test]
    fn messages_are_found_in_a_frame_of_entries() {
        let sent = [MessageStamp { at: 17, message: 3 }, MessageStamp { at: 18, message: 4 }];
        let mentioning = MessageFormat { mention: Some(UserId::from_u128(1)), ..MessageFormat::plain(30) };
        let bodies = [MessageFormat::plain(30).body(sent[0]), mentioning.body(sent[1])];
        let payload =
            json!({ "type": "entries", "entries": bodies.map(|body| entry(1, Kind::Message, body)) });
        assert_eq!(stamps(payload.to_string().as_bytes()).collect::<Vec<_>>(), sent);
    }

    #[test]
    fn other_frames_are_ignored() {
        assert_eq!(super::entries(br#"{"type":"ack","room":"00000000000000000000000000000011"}"#), None);
        assert_eq!(super::entries(br#"{"type":"entries","room":"00"#), None);
    }

    #[test]
    fn a_message_has_the_requested_length_and_always_its_stamp() {
        let stamp = MessageStamp { at: u64::from(u32::MAX), message: u32::MAX };
        assert_eq!(MessageFormat::plain(100).text(stamp).len(), 100);
        assert_eq!(MessageFormat::plain(0).text(stamp).len(), STAMP_CHARS);
    }
}
