//! Threads: replies to a message that are read beside the room. Clients that don't know threads show them as replies.

use serde::Deserialize;

use crate::{Body, Kind, Seq, input};

/// A reply in a thread: an entry of the kind `reply` with `"thread": true` in its body.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ThreadReply {
    /// The message that began the thread: the target of the entry.
    pub root: Seq,
    /// Whether the room shows it, too, and counts it as unread: `"also_in_room": true`.
    pub also_in_room: bool,
}

impl ThreadReply {
    /// The place of an entry in a thread; `None` if it is in none.
    ///
    /// ```
    /// use rookery_protocol::{Body, Kind, threads::ThreadReply};
    /// use serde_json::json;
    ///
    /// let body = Body::new(&json!({ "text": "I agree", "thread": true })).unwrap();
    /// let reply = ThreadReply { root: 7, also_in_room: false };
    /// assert_eq!(ThreadReply::of(&Kind::Reply, Some(7), &body), Some(reply));
    /// ```
    pub fn of(kind: &Kind, target: Option<Seq>, body: &Body) -> Option<Self> {
        #[derive(Deserialize)]
        struct Flags {
            thread: bool,
            #[serde(default, deserialize_with = "input::or_default")]
            also_in_room: bool,
        }
        // Most replies have no such field, and need not be parsed.
        if *kind != Kind::Reply || !body.as_json().contains("\"thread\"") {
            return None;
        }
        let Flags { thread, also_in_room } = body.fields().ok()?;
        thread.then_some(Self { root: target?, also_in_room })
    }

    /// Whether a reply has a field `thread` or `also_in_room` that is no boolean, and so would be in no thread.
    pub fn is_malformed(kind: &Kind, body: &Body) -> bool {
        #[derive(Deserialize)]
        struct Flags {
            #[serde(rename = "thread")]
            _thread: Option<bool>,
            #[serde(rename = "also_in_room")]
            _also_in_room: Option<bool>,
        }
        *kind == Kind::Reply && body.as_json().contains("\"thread\"") && body.fields::<Flags>().is_err()
    }

    /// Whether an entry is a message that the room shows.
    pub fn is_room_message(kind: &Kind, target: Option<Seq>, body: Option<&Body>) -> bool {
        let in_thread = body.and_then(|body| Self::of(kind, target, body));
        kind.is_message() && in_thread.is_none_or(|reply| reply.also_in_room)
    }
}
