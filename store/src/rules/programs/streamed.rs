//! The checkpoint of a streamed message. It exists from the start of the message until its entry is in the log.

use protocol::{
    Body, LeaseId, Millis, RoomId, Seq, StreamedId, UserId, WriterId,
    entry::BodyError,
    limits::BODY_BYTES,
    streamed::{EndReason, StreamedMark},
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::{
    rules::programs::backends::DataObject,
    traits::{
        documents::{Lifetime, Record},
        kinds::kind,
    },
};

/// A job ends each message within minutes, unless all servers are stopped.
const KEPT: Millis = 7 * 24 * 60 * 60 * 1_000;
/// The text of a message that has ended before its first word. Clients and notifications expect some text.
const NO_TEXT: &str = "…";

/// A message that is being written.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UnfinishedMessage {
    /// Its room.
    pub room: RoomId,
    /// The idempotency key of its entry. Readers must not learn it: they could use it up.
    pub writer: WriterId,
    /// The account that writes it: a backend's system user, or the author.
    pub account: UserId,
    /// Its author.
    pub from: UserId,
    /// The entry that it replies to.
    pub target: Option<Seq>,
    /// The user who may stop it.
    pub asked_by: Option<UserId>,
    /// Its body without the text.
    pub fields: Body,
    /// When it was started.
    pub started_at: Millis,
    /// The attempt that holds it.
    pub lease: LeaseId,
    /// The number of that attempt, from 1.
    pub attempt: u32,
    /// Its text so far.
    pub text: String,
    /// Whether the text is still that of an earlier attempt.
    pub is_text_inherited: bool,
}

/// The id by which readers know the message with this idempotency key.
pub fn streamed_id(writer: WriterId) -> StreamedId {
    let mut id = [0; 16];
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 id of a streamed message");
    hasher.update(&writer.to_bytes()).finalize_xof().fill(&mut id);
    StreamedId::from_bytes(id)
}

/// The body with these fields, this text and this mark.
///
/// # Errors
/// When it is too large.
pub fn body_with(fields: &Body, text: &str, mark: Option<StreamedMark>) -> Result<Body, BodyError> {
    let mut all: DataObject = fields.parse().map_err(|_| BodyError::NotAnObject)?;
    all.insert("text".to_owned(), text.into());
    all.extend(mark.map(|mark| ("streamed".to_owned(), json!(mark))));
    Body::new(&all.into())
}

/// The most bytes that the text of a message with these fields may take in JSON, however it ends.
pub fn text_capacity(fields: &Body) -> usize {
    let longest = StreamedMark { id: StreamedId::from_u128(0), end: EndReason::Interrupted };
    body_with(fields, "", Some(longest)).map_or(0, |body| BODY_BYTES - body.as_json().len())
}

impl UnfinishedMessage {
    /// Each message has a partition of its own, so no read meets the tombstones of others.
    pub const fn key_of(room: RoomId, id: StreamedId) -> (u128, u128) {
        (id.as_u128(), room.as_u128())
    }

    /// See [`streamed_id`].
    pub fn id(&self) -> StreamedId {
        streamed_id(self.writer)
    }

    /// The text that the present attempt has written.
    pub fn own_text(&self) -> &str {
        if self.is_text_inherited { "" } else { &self.text }
    }

    /// Changes whenever the text may have been replaced.
    pub fn version(&self) -> u32 {
        2 * self.attempt - u32::from(self.is_text_inherited)
    }

    /// The message after another writer has taken it over.
    #[must_use]
    pub fn taken_over(self, lease: LeaseId) -> Self {
        Self { lease, attempt: self.attempt + 1, is_text_inherited: true, ..self }
    }

    /// See [`text_capacity`].
    pub fn capacity(&self) -> usize {
        text_capacity(&self.fields)
    }

    /// The body of its entry; `None` if it ends without one.
    pub fn final_body(&self, end: EndReason) -> Option<Body> {
        let text = match end {
            EndReason::Finished if self.own_text().trim().is_empty() => return None,
            _ if self.text.trim().is_empty() => NO_TEXT,
            _ => &self.text,
        };
        // The room accepts no text beyond the capacity.
        body_with(&self.fields, text, Some(StreamedMark { id: self.id(), end })).ok()
    }
}

impl Record for UnfinishedMessage {
    kind! {
        name: "unfinished_message", owner: Nobody, retention: Expiring, since: V0_3, other_users: IdsStay,
        restore: UnlessDeleted, archive: Omitted("the text of messages that are still being streamed"),
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.room, self.id())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.started_at, until: self.started_at + KEPT })
    }
}
