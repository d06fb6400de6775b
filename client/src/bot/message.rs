//! What a handler gets, and what it returns.

use protocol::{Body, Entry, Kind, RoomId, UserId, entry::BodyError, threads::ThreadReply};
use serde_json::{Value, json};

use crate::encryption::Draft;

/// A message or reply of somebody else, as it was sent: without later edits.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct BotMessage {
    /// `BOT-ROOM-SEQ`: the same whenever this bot handles this message, in any process. A handler may run more than once, so give it
    /// to other systems as an idempotency key.
    pub key: String,
    /// Its room.
    pub room: RoomId,
    /// The text of the entry.
    pub text: String,
    /// The entry, with its author and its whole body.
    pub entry: Entry,
}

impl BotMessage {
    pub(super) fn new(bot: UserId, room: RoomId, entry: Entry) -> Self {
        let body: Value = entry.body.as_ref().and_then(|body| body.parse().ok()).unwrap_or_default();
        let text = body["text"].as_str().unwrap_or_default().to_owned();
        Self { key: format!("{bot}-{room}-{}", entry.seq), room, text, entry }
    }
}

/// The answer to a message. One that the server does not take, for example because it is too large, is reported and skipped.
#[derive(Debug, Clone)]
pub struct BotAnswer {
    kind: Kind,
    body: Value,
}

impl BotAnswer {
    /// A reply with this text.
    pub fn text(text: &str) -> Self {
        Self::reply(json!({ "text": text }))
    }

    /// A reply with this body. If the message is in a thread, so is the reply.
    pub fn reply(body: Value) -> Self {
        Self { kind: Kind::Reply, body }
    }

    /// A message to the room that does not name the one it answers.
    pub fn message(body: Value) -> Self {
        Self { kind: Kind::Message, body }
    }

    /// An emoji at the message.
    pub fn reaction(emoji: &str) -> Self {
        Self { kind: Kind::Reaction, body: json!({ "emoji": emoji }) }
    }

    /// The entry that the server makes of it as the answer to `entry`.
    pub(super) fn draft_for(&self, entry: &Entry) -> Result<Draft, BodyError> {
        let thread = entry.body.as_ref().and_then(|body| ThreadReply::of(&entry.kind, entry.target, body));
        let mut body = self.body.clone();
        if let (Kind::Reply, Some(_), Some(fields)) = (&self.kind, thread, body.as_object_mut()) {
            fields.insert("thread".to_owned(), true.into());
        }
        let root = thread.filter(|_| self.kind == Kind::Reply).map(|thread| thread.root);
        Ok(Draft {
            // With the time, because a restored backup gives the position to another entry.
            id: format!("answer-{}-{}", entry.seq, entry.at),
            kind: self.kind.clone(),
            target: self.kind.needs_target().then(|| root.unwrap_or(entry.seq)),
            body: Body::new(&body)?,
        })
    }
}
