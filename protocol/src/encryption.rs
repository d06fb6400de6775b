//! What the server can read of a room that is encrypted end to end. The crate `rookery-encryption` seals and opens messages.

use serde::{Deserialize, Serialize};

use crate::{Body, FileId, Kind, UserId, input, mentions::Mentions};

/// Most people who have joined an encrypted room or are invited to it.
pub const MAX_PEOPLE: usize = 100;
/// The kind of [`CommitEntry`].
pub const COMMIT: &str = "commit";
/// The kind of the entry, with an empty body, that says: its user has new keys, or one of their devices was signed out.
pub const KEYS_CHANGED: &str = "keys_changed";
/// The `text` of sealed messages, replies and edits, which clients without encryption show.
pub const PLACEHOLDER: &str = "Encrypted message. Update your app to read it.";

/// Whether it is [`COMMIT`] or [`KEYS_CHANGED`]. Only the server creates these.
pub fn changes_keys(kind: &Kind) -> bool {
    matches!(kind, Kind::Other(name) if [COMMIT, KEYS_CHANGED].contains(&&**name))
}

/// The body of a `commit` entry: the room has a new key. The first one switches encryption on.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitEntry {
    /// Counts the commits of the room: 1, 2, 3, …
    pub number: u64,
    /// The id of the new key, in Base64.
    pub key: String,
    /// Random, below 2^53. The server tells the commit by it from others that were sent with the same number.
    pub id: u64,
    /// Whether it starts a new group.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub started: bool,
    /// Whether the room needs another commit before it takes messages: a device that joins by itself can't remove others.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_commit: bool,
    /// Who gets the keys from now on.
    #[serde(default)]
    pub added: Vec<UserId>,
    /// Who does not get them any more.
    #[serde(default)]
    pub removed: Vec<UserId>,
}

/// A sealed body, which has no other fields.
///
/// ```
/// use rookery_protocol::{Body, encryption::SealedBody};
/// use serde_json::json;
///
/// let body = Body::new(&json!({ "sealed": "AAAA", "commit": 7, "key": "BBBB" })).unwrap();
/// assert_eq!(SealedBody::of(&body).unwrap().commit, 7);
/// assert_eq!(SealedBody::of(&Body::text("sealed").unwrap()), None);
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct SealedBody {
    /// The content, in Base64.
    pub sealed: String,
    /// The commit whose key has sealed it.
    pub commit: u64,
    /// The id of that key.
    pub key: String,
    /// [`PLACEHOLDER`], except in reactions.
    pub text: Option<String>,
    /// A copy for unread counts and notifications. Clients trust only what is sealed.
    pub mentions: Option<Mentions>,
    /// A copy: see [`crate::threads`].
    #[serde(default, deserialize_with = "input::or_default")]
    pub thread: bool,
    /// A copy: see [`crate::threads`].
    #[serde(default, deserialize_with = "input::or_default")]
    pub also_in_room: bool,
    /// The ids of its files, which the server keeps for as long as the message.
    #[serde(default, deserialize_with = "input::or_default")]
    pub files: Vec<SealedFile>,
}

/// What the server learns of a file from a sealed body.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SealedFile {
    /// Its id.
    pub id: FileId,
}

/// The lengths of an encrypted file: a header, then a thumbnail if there is one, then the content. Both parts consist of chunks with
/// one tag each.
///
/// ```
/// use rookery_protocol::encryption::file_format::{CHUNK_BYTES, part_bytes};
///
/// assert_eq!([0, 1, CHUNK_BYTES, CHUNK_BYTES + 1].map(part_bytes), [16, 17, 65_552, 65_569]);
/// ```
pub mod file_format {
    /// The first bytes.
    pub const HEADER: &[u8; 16] = b"rookery file 1\r\n";
    /// Plain bytes of each chunk but the last of its part.
    pub const CHUNK_BYTES: u64 = 65_536;
    /// What encryption adds to a chunk.
    pub const TAG_BYTES: u64 = 16;
    /// Most plain bytes of a thumbnail.
    pub const MAX_THUMBNAIL_BYTES: u64 = 1 << 20;

    /// The chunks of a part with so many plain bytes. An empty part has one.
    pub const fn chunks(plain: u64) -> u64 {
        plain.saturating_sub(1) / CHUNK_BYTES + 1
    }

    /// The encrypted length of such a part.
    pub const fn part_bytes(plain: u64) -> u64 {
        plain.saturating_add(chunks(plain) * TAG_BYTES)
    }

    /// The greatest encrypted length of a file with so many plain bytes.
    pub const fn max_file_bytes(plain: u64) -> u64 {
        part_bytes(plain).saturating_add(HEADER.len() as u64 + part_bytes(MAX_THUMBNAIL_BYTES))
    }
}

impl SealedBody {
    /// `None` if the body is not sealed, or has anything in the clear that a sealed one must not have.
    pub fn of(body: &Body) -> Option<Self> {
        // Most bodies have no such field, and need not be parsed.
        if !body.as_json().contains("\"sealed\":") {
            return None;
        }
        body.fields().ok().filter(|body: &Self| body.text.as_deref().is_none_or(|text| text == PLACEHOLDER))
    }
}

/// Whether it is a [`SealedBody`], whose `text` is not what its author has written.
pub fn is_sealed(body: &Body) -> bool {
    SealedBody::of(body).is_some()
}
