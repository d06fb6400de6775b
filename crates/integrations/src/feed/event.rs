//! One event of a feed.

use protocol::{Body, Millis, Seq, UserId, entry::Mask};
use serde::Serialize;
use store::rules::programs::{backends::is_system_user, feed::FeedItem};

/// An estimate of an event's bytes without its ids and texts.
const EVENT_BYTES: usize = 256;

/// An entry of a room, the news that a user has not read it, or a notice. The REST API describes the fields.
#[derive(Debug, Clone, Serialize)]
pub struct FeedEvent {
    pub(super) id: String,
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) room: String,
    pub(super) seq: Seq,
    pub(super) at: Millis,
    pub(super) from: Option<String>,
    pub(super) from_id: UserId,
    pub(super) system: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) answer: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) target: Option<Seq>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) body: Option<Body>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) masked: Option<Mask>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) user: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) user_id: Option<UserId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) other: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) from_staff: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) staff: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) other_staff: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) reason: Option<String>,
}

impl FeedEvent {
    pub(super) fn new(id: String, kind: &str, item: &FeedItem, at: Millis, from_id: UserId) -> Self {
        Self {
            id,
            kind: kind.to_owned(),
            room: item.id.clone(),
            seq: 0,
            at,
            from: None,
            from_id,
            system: is_system_user(from_id),
            answer: false,
            target: None,
            body: None,
            masked: None,
            user: None,
            user_id: None,
            other: None,
            from_staff: None,
            staff: None,
            other_staff: None,
            reason: None,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let texts =
            [&self.from, &self.user, &self.other, &self.reason].into_iter().flatten().chain([&self.room]);
        EVENT_BYTES
            + texts.map(String::len).sum::<usize>()
            + self.body.as_ref().map_or(0, |body| body.as_json().len())
    }
}
