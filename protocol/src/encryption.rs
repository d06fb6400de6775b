//! What the server can read of a room that is encrypted end to end. The crate `rookery-encryption` seals and opens messages.

use serde::{Deserialize, Serialize};

use crate::{Body, Kind, UserId, input, mentions::Mentions};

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
