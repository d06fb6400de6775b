//! Whom a message mentions: the field `mentions` in the body of messages and replies.

use serde::{Deserialize, Serialize};

use crate::{Body, Kind, UserId, input};

/// Most users that one message mentions.
pub const MAX_USERS: usize = 50;
/// The largest room in which every member may mention everybody. In larger ones, only administrators may.
pub const FREE_ROOM_MEMBERS: u64 = 20;

/// Whom a message mentions.
///
/// ```
/// use rookery_protocol::{Body, Kind, UserId, mentions::Mentions};
/// use serde_json::json;
///
/// let ada = UserId::from_u128(1);
/// let body = Body::new(&json!({ "text": "Hello @ada", "mentions": { "users": [ada] } })).unwrap();
/// assert_eq!(Mentions::of(&Kind::Message, &body), Some(Mentions { users: vec![ada], room: false }));
/// assert_eq!(Mentions::of(&Kind::Edit, &body), None); // the mention was in the message
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mentions {
    /// The mentioned users.
    #[serde(default, skip_serializing_if = "Vec::is_empty", deserialize_with = "input::or_default")]
    pub users: Vec<UserId>,
    /// Whether it mentions everybody in the room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not", deserialize_with = "input::or_default")]
    pub room: bool,
}

impl Mentions {
    /// Whether a message has a field `mentions` that can't be read, and so would mention nobody.
    pub fn are_malformed(kind: &Kind, body: &Body) -> bool {
        #[derive(Deserialize)]
        struct Mentioning {
            #[serde(rename = "mentions")]
            _mentions: Option<Mentions>,
        }
        kind.is_message() && body.as_json().contains("\"mentions\"") && body.fields::<Mentioning>().is_err()
    }

    /// The mentions of an entry; `None` if it mentions nobody. A field of another form mentions nobody.
    pub fn of(kind: &Kind, body: &Body) -> Option<Self> {
        #[derive(Deserialize)]
        struct Mentioning {
            mentions: Mentions,
        }
        // Most messages have no such field, and need not be parsed.
        if !kind.is_message() || !body.as_json().contains("\"mentions\"") {
            return None;
        }
        let Mentioning { mentions } = body.fields().ok()?;
        (mentions.room || !mentions.users.is_empty()).then_some(mentions)
    }

    /// The users whom a message of `author` mentions by name alone. Nobody mentions themselves, and a message that mentions
    /// everybody mentions nobody twice.
    pub fn by_name(self, author: UserId) -> impl Iterator<Item = UserId> {
        let Self { users, room } = self;
        users.into_iter().filter(move |user| !room && *user != author)
    }
}
