//! What is sent, and to which browsers.

use actors::rooms::is_group;
use futures_util::future::join_all;
use protocol::{Millis, RoomId, Seq, UserId, files};
use serde::Serialize;
use store::{StoreError, members::MemberState, notifications::PushSubscription};
use tokio::time::sleep;

use super::{Notifier, candidates::Candidate, decision::is_wanted};
use crate::{
    counters::PushOutcome,
    encryption::MAX_PAYLOAD_BYTES,
    web_push::{PushError, Urgency},
};

/// Attempts to hand a notification to a push service.
const ATTEMPTS: u32 = 3;
/// Browsers in which a user gets notifications: those that have subscribed last.
const MAX_BROWSERS: usize = 20;
/// Characters of a message that a notification shows.
const TEXT_CHARS: usize = 500;

/// What the browser gets. Later versions may add fields.
#[derive(Debug, Serialize)]
struct Payload<'a> {
    /// The kind of notification, of which there is one.
    #[serde(rename = "type")]
    kind: &'static str,
    /// Whom it is for: several users may be signed in with one browser.
    user: UserId,
    room: RoomId,
    /// The name of the room; absent in direct rooms.
    #[serde(skip_serializing_if = "str::is_empty")]
    room_name: &'a str,
    seq: Seq,
    at: Millis,
    from: UserId,
    from_name: &'a str,
    is_direct: bool,
    is_mentioned: bool,
    /// The message that began the thread; absent if the message is in none.
    #[serde(skip_serializing_if = "Option::is_none")]
    thread: Option<Seq>,
    /// The beginning of the message, if the user wants it.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<&'a str>,
}

/// A notification that is ready to be sent.
pub(super) struct Notification {
    payload: Vec<u8>,
    room: RoomId,
    urgency: Urgency,
    subscriptions: Vec<PushSubscription>,
}

impl Notifier {
    /// Looks up whether the user wants and may have the notification, and what it says.
    pub(super) async fn prepare(&self, candidate: &Candidate) -> Result<Option<Notification>, StoreError> {
        let Candidate { user, room, is_conversation, is_mentioned, thread, message } = candidate;
        let is_meant = *is_mentioned || thread.is_some();
        let subscriptions = self.valid_subscriptions(*user).await?;
        if subscriptions.is_empty() {
            return Ok(None);
        }
        let settings = self.store.notification_settings(*user).await?;
        if !is_wanted(&settings, *room, (*is_conversation, is_meant), self.clock.now())
            || !self.may_have(candidate).await?
        {
            return Ok(None);
        }
        let (Some(record), Some(author)) =
            (self.store.room(*room).await?, self.store.user(message.from).await?)
        else {
            return Ok(None);
        };
        let text = text_of(candidate).filter(|_| settings.user.shows_text);
        let mut payload = Payload {
            kind: "message",
            user: *user,
            room: *room,
            room_name: &record.name,
            seq: message.seq,
            at: message.at,
            from: message.from,
            from_name: &author.display_name,
            is_direct: *is_conversation && !is_group(*room),
            is_mentioned: *is_mentioned,
            thread: *thread,
            text: text.as_deref(),
        };
        let mut encoded = encode(&payload);
        if encoded.len() > MAX_PAYLOAD_BYTES {
            payload.text = None;
            encoded = encode(&payload);
        }
        let urgency = if *is_conversation || is_meant { Urgency::High } else { Urgency::Normal };
        Ok(Some(Notification { payload: encoded, room: *room, urgency, subscriptions }))
    }

    /// Whether the user may read the message, has not read it yet, and has not blocked its author.
    async fn may_have(&self, candidate: &Candidate) -> Result<bool, StoreError> {
        let Candidate { user, room, thread, message, .. } = candidate;
        let member = self.store.member(*room, *user).await?;
        if member.is_none_or(|member| member.state != MemberState::Joined) {
            return Ok(false);
        }
        let read = match thread {
            Some(root) => self.store.thread_of(*user, *room, *root).await?.read,
            None => self.store.read_marks(*user, &[*room]).await?.first().copied().unwrap_or(0),
        };
        if read >= message.seq {
            return Ok(false);
        }
        let is_deleted = !self.store.deletions(*room, message.seq, message.seq).await?.is_empty();
        Ok(!is_deleted && !self.store.blocked_by(*user).await?.contains(&message.from))
    }

    /// The user's newest subscriptions. Deletes those whose sign-in has expired.
    async fn valid_subscriptions(&self, user: UserId) -> Result<Vec<PushSubscription>, StoreError> {
        let mut valid = Vec::new();
        for subscription in self.store.push_subscriptions(user).await?.into_iter().take(MAX_BROWSERS) {
            let sign_in = self.store.sign_in(subscription.device).await?;
            let expires_at = sign_in.filter(|sign_in| sign_in.user == user).map(|sign_in| sign_in.expires_at);
            if expires_at.is_some_and(|at| at > self.clock.now()) {
                valid.push(subscription);
            } else if expires_at.is_none_or(|at| self.clock.trusted_now().is_some_and(|now| at <= now)) {
                self.delete(&subscription).await;
            }
        }
        Ok(valid)
    }

    /// Sends a notification to all browsers of the user.
    pub(super) async fn deliver(&self, notification: &Notification) {
        let deliveries = notification.subscriptions.iter().map(async |subscription| {
            let outcome = self.deliver_to(subscription, notification).await;
            self.counters.of(outcome).add(1);
        });
        join_all(deliveries).await;
    }

    async fn deliver_to(&self, to: &PushSubscription, notification: &Notification) -> PushOutcome {
        let Notification { payload, room, urgency, .. } = notification;
        let topic = topic(to, *room);
        let mut attempt = 1;
        loop {
            match self.push.send(to, payload, &topic, *urgency, &*self.clock).await {
                Ok(()) => return PushOutcome::Sent,
                Err(PushError::Gone) => {
                    self.delete(to).await;
                    return PushOutcome::Gone;
                }
                Err(PushError::Busy) => return PushOutcome::Dropped,
                Err(PushError::Later { after, .. }) if attempt < ATTEMPTS => {
                    sleep(after.unwrap_or(self.settings.retry * attempt)).await;
                    attempt += 1;
                }
                Err(error) => {
                    tracing::warn!(user.id = %to.user, %error, "a notification was not sent");
                    if matches!(error, PushError::InvalidKey) {
                        self.delete(to).await;
                    }
                    return PushOutcome::Failed;
                }
            }
        }
    }

    async fn delete(&self, subscription: &PushSubscription) {
        let PushSubscription { user, device, id, .. } = subscription;
        if let Err(error) = self.store.delete_push_subscription(*user, *device, *id).await {
            tracing::warn!(user.id = %user, %error, "a subscription that has ended was not deleted");
        }
    }
}

fn encode(payload: &Payload<'_>) -> Vec<u8> {
    serde_json::to_vec(payload).expect("it has string keys")
}

fn text_of(candidate: &Candidate) -> Option<String> {
    let text = files::text_of(candidate.message.body.as_ref()?)?;
    Some(text.chars().take(TEXT_CHARS).collect())
}

/// Names the room towards a push service, differently for each browser, so that it can't find out who is in the same room. 32
/// characters are allowed.
fn topic(to: &PushSubscription, room: RoomId) -> String {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 topic of push notifications");
    hasher.update(&to.secret).update(&room.to_bytes());
    data_encoding::BASE64URL_NOPAD.encode(&hasher.finalize().as_bytes()[..24])
}
