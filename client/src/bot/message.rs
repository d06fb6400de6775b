//! What a handler gets, and what it returns.

use std::{
    fmt,
    sync::{Arc, Mutex},
};

use futures_util::{Stream, StreamExt, stream};
use protocol::{Body, Entry, Kind, Millis, RoomId, UserId, entry::BodyError, threads::ThreadReply};
use serde_json::{Value, json};

use crate::{
    encryption::Draft,
    streamed::{Source, StreamItem, source_of},
};

/// A message or reply of another user, with its newest edit.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct BotMessage {
    /// `BOT-ROOM-SEQ`: the same whenever this bot handles this message, in any process. A handler may run more than once, so give it
    /// to other systems as an idempotency key. A message from after a restore has `BOT-ROOM-SEQ-AT`, because it may have the
    /// sequence number of a lost one.
    pub key: String,
    /// Its room.
    pub room: RoomId,
    /// The text of the entry.
    pub text: String,
    /// The entry, with its author and its whole body.
    pub entry: Entry,
}

impl BotMessage {
    pub(super) fn new(bot: UserId, room: RoomId, entry: Entry, dated_from: Option<Millis>) -> Self {
        let body: Value = entry.body.as_ref().and_then(|body| body.parse().ok()).unwrap_or_default();
        let text = body["text"].as_str().unwrap_or_default().to_owned();
        let mut key = format!("{bot}-{room}-{}", entry.seq);
        if dated_from.is_some_and(|from| entry.at >= from) {
            key = format!("{key}-{}", entry.at);
        }
        Self { key, room, text, entry }
    }
}

/// The answer to a message. One that the server does not take, for example because it is too large, is reported and skipped.
#[derive(Debug, Clone)]
pub struct BotAnswer {
    kind: Kind,
    body: Value,
    pub(super) stream: Option<AnswerStream>,
}

/// The text of a streamed answer. The clones of an answer share it.
#[derive(Clone)]
pub(super) struct AnswerStream(Arc<Mutex<Option<Source<'static>>>>);

impl AnswerStream {
    pub(super) fn take(&self) -> Option<Source<'static>> {
        self.0.lock().expect("no holder panics").take()
    }
}

impl fmt::Debug for AnswerStream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("AnswerStream")
    }
}

/// The same text, with a paragraph of `words` before a failure.
pub(super) fn with_last_words(source: Source<'static>, words: String) -> Source<'static> {
    let mut separator = "";
    let extend = move |item| {
        let last_words = match &item {
            StreamItem::Text(text) if !text.trim().is_empty() => {
                separator = "\n\n";
                None
            }
            StreamItem::Failed(_) if !words.is_empty() => {
                Some(StreamItem::Text(format!("{separator}{words}")))
            }
            _ => None,
        };
        stream::iter(last_words.into_iter().chain([item]))
    };
    source.flat_map(extend).boxed()
}

impl BotAnswer {
    /// A reply with this text.
    pub fn text(text: &str) -> Self {
        Self::reply(json!({ "text": text }))
    }

    /// A reply that readers see grow, as with [`StreamWriter::send`](crate::streamed::StreamWriter::send). Begin expensive work
    /// inside the stream, because only one copy of the bot polls it. After a failed item, the handler is called again, as after its own error. In an
    /// encrypted room, the answer is reported and skipped.
    pub fn stream<T: Into<StreamItem> + 'static>(items: impl Stream<Item = T> + Send + 'static) -> Self {
        let stream = AnswerStream(Arc::new(Mutex::new(Some(source_of(items)))));
        Self { stream: Some(stream), ..Self::reply(json!({})) }
    }

    /// A reply with this body. If the message is in a thread, so is the reply.
    pub fn reply(body: Value) -> Self {
        Self { kind: Kind::Reply, body, stream: None }
    }

    /// A message to the room that does not name the one it answers.
    pub fn message(body: Value) -> Self {
        Self { kind: Kind::Message, body, stream: None }
    }

    /// An emoji at the message.
    pub fn reaction(emoji: &str) -> Self {
        Self { kind: Kind::Reaction, body: json!({ "emoji": emoji }), stream: None }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn last_words_precede_a_failure_in_a_paragraph_of_their_own() {
        for (first, expected) in [("Well,", "Well,\n\nSorry!"), ("", "Sorry!")] {
            let source = source_of(stream::iter([Ok(first), Err(anyhow::anyhow!("no model"))]));
            let shown = with_last_words(source, "Sorry".to_owned()).map(|item| match item {
                StreamItem::Text(text) => text,
                _ => "!".to_owned(),
            });
            assert_eq!(shown.collect::<String>().await, expected);
        }
    }

    #[test]
    fn only_the_keys_of_messages_from_after_a_restore_have_their_time() {
        let (bot, room) = (UserId::from_u128(1), RoomId::from_u128(2));
        let entry = json!({ "seq": 7, "at": 500, "from": bot, "kind": "message" }).to_string();
        let key =
            |restored_at| BotMessage::new(bot, room, serde_json::from_str(&entry).unwrap(), restored_at).key;
        assert_eq!(
            [None, Some(501), Some(500)].map(key),
            ["7", "7", "7-500"].map(|end| format!("{bot}-{room}-{end}"))
        );
    }
}
