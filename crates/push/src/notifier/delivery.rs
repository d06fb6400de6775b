//! What is sent, and to which browsers.

use std::{sync::Arc, time::Duration};

use actors::{rooms::is_group, session::Refusal};
use futures_util::future::join_all;
use protocol::{ErrorCode, Millis, RoomId, Seq, UserId, current::CurrentMessage};
use serde::Serialize;
use store::{
    rules::{
        notifications::notify::NotificationRule, people::strangers::is_from_stranger,
        programs::backends::BackendId, read_marks::read_state::ReadState,
    },
    traits::{
        members::UserRoom,
        notifications::{MAX_BROWSERS, NotificationLevel, PushSubscription},
    },
};
use tokio::time::Instant;

use super::{
    LookupError, Notifier, PLACES,
    candidates::{Candidate, NewMessage},
};
use crate::{
    counters::PushOutcome,
    encryption::MAX_PAYLOAD_BYTES,
    web_push::{PushError, Urgency},
};

/// A notification that has waited longer for its turn at a push service is prepared again.
const FRESH_FOR: Duration = Duration::from_secs(1);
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
    /// The beginning of the message without markup, if the user wants it.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<&'a str>,
}

/// A notification that is ready to be sent.
#[derive(Clone)]
pub(super) struct Notification {
    payload: Vec<u8>,
    urgency: Urgency,
    /// Whether it is for a direct room that a stranger has begun.
    is_from_stranger: bool,
    prepared_at: Instant,
}

/// A push service may take the notification later, `after` this time if it says so.
pub(super) struct Unavailable {
    pub(super) reason: String,
    pub(super) after: Option<Duration>,
}

impl Notifier {
    /// Sends a notification to all browsers of the user.
    pub(super) async fn send(self: &Arc<Self>, candidate: &Candidate) {
        let look_up = || self.look_up(|| self.valid_subscriptions(candidate.user));
        let Some(mut subscriptions) = look_up().await.filter(|all| !all.is_empty()) else { return };
        let read_at = Instant::now();
        let _turn = if candidate.is_broadcast {
            Some(self.broadcasts.turns.wait(&subscriptions).await)
        } else {
            None
        };
        if read_at.elapsed() >= FRESH_FOR {
            subscriptions = look_up().await.unwrap_or_default();
        }
        let Some(notification) = self.look_up(|| self.prepare(candidate)).await.flatten() else { return };
        if notification.is_from_stranger && !self.counts_for_strangers(candidate.user).await {
            return;
        }
        let Ok(_place) = self.per_user[(candidate.user.as_u128() % PLACES) as usize].try_acquire() else {
            return self.give_up(1, "too many notifications are being sent to one user");
        };
        let deliveries = subscriptions.iter().map(async |subscription| {
            let sent = self.deliver_to(subscription, Some(&notification), candidate).await;
            if let Err(Unavailable { reason, after }) = sent {
                tracing::warn!(user.id = %candidate.user, reason, "a push service is not available: trying again");
                self.retry_later(subscription, candidate, after);
            }
        });
        join_all(deliveries).await;
    }

    /// Counts a notification from a stranger; `false` if the user has got too many.
    async fn counts_for_strangers(&self, user: UserId) -> bool {
        let count = || async { Ok(self.stranger_limits.notification(user, self.clock.now()).await?) };
        self.look_up(count).await == Some(true)
    }

    /// Looks up whether the user wants and may have a notification at this moment, and what it says.
    async fn prepare(&self, candidate: &Candidate) -> Result<Option<Notification>, LookupError> {
        let Candidate { user, room, is_conversation, .. } = candidate;
        let rule = NotificationRule::load(&*self.store, *user, self.clock.now()).await?;
        if rule.level(*room, *is_conversation) == NotificationLevel::Nothing {
            return Ok(None);
        }
        let member = self.store.member(*room, *user).await?.filter(|member| member.is_joined());
        let (Some(record), Some(member)) = (self.store.room(*room).await?, member) else { return Ok(None) };
        let mine = UserRoom { room: record, member };
        let read = ReadState::load(&*self.store, *user, *room, mine.unread_after()).await?;
        let Some((message, current)) = self.choose(candidate, &rule, read).await? else {
            return Ok(None);
        };
        let Some(author) = self.store.user(message.from).await? else { return Ok(None) };
        let text = current.plain_text().filter(|_| rule.settings.user.shows_text);
        let text: Option<String> = text.map(|text| text.chars().take(TEXT_CHARS).collect());
        let mut payload = Payload {
            kind: "message",
            user: *user,
            room: *room,
            room_name: &mine.room.name,
            seq: message.seq,
            at: message.at,
            from: message.from,
            // Earlier releases accepted names of invisible characters.
            from_name: if protocol::markup::is_blank(&author.display_name) {
                &author.name
            } else {
                &author.display_name
            },
            is_direct: *is_conversation && !is_group(*room) && BackendId::of_room(*room).is_none(),
            is_mentioned: message.is_mentioned,
            thread: message.thread,
            text: text.as_deref(),
        };
        let mut encoded = encode(&payload);
        if encoded.len() > MAX_PAYLOAD_BYTES {
            payload.text = None;
            encoded = encode(&payload);
        }
        let urgency = if *is_conversation || is_meant(&message) { Urgency::High } else { Urgency::Normal };
        let is_from_stranger = payload.is_direct
            && is_from_stranger(&*self.store, &mine.room, &mine.member, message.from).await?;
        Ok(Some(Notification { payload: encoded, urgency, is_from_stranger, prepared_at: Instant::now() }))
    }

    /// The best message that notifies the user, as it is now.
    async fn choose(
        &self,
        candidate: &Candidate,
        rule: &NotificationRule,
        mut read: ReadState<'_>,
    ) -> Result<Option<(NewMessage, CurrentMessage)>, LookupError> {
        let Candidate { user, room, is_conversation, messages, .. } = candidate;
        let seqs: Vec<Seq> = messages.iter().map(|message| message.seq).collect();
        let found = match self.rooms.messages(*user, *room, &seqs).await {
            Err(Refusal {
                code: ErrorCode::NotFound | ErrorCode::NotAMember | ErrorCode::Banned, ..
            }) => return Ok(None),
            found => found?,
        };
        for message in messages {
            // An ephemeral room that has restarted has another message under the same number.
            let sent = (message.seq, message.at, message.from);
            let current = found.iter().find(|now| (now.entry.seq, now.entry.at, now.entry.from) == sent);
            if let Some(current) = current
                && rule.notifies(&mut read, *is_conversation, &current.entry).await?
            {
                return Ok(Some((*message, current.clone())));
            }
        }
        Ok(None)
    }

    /// The user's newest subscriptions. Deletes those whose sign-in has expired.
    async fn valid_subscriptions(&self, user: UserId) -> Result<Vec<PushSubscription>, LookupError> {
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

    /// Makes one attempt, and counts a final result.
    pub(super) async fn deliver_to(
        &self,
        to: &PushSubscription,
        prepared: Option<&Notification>,
        candidate: &Candidate,
    ) -> Result<(), Unavailable> {
        match self.attempt(to, prepared, candidate).await {
            None => {}
            Some(Ok(())) => {
                // An older notification of this room would replace the new one in the browser.
                if prepared.is_some() {
                    self.retries.take(to, candidate.room);
                }
                self.counters.of(PushOutcome::Sent).add(1);
            }
            Some(Err(PushError::Gone)) => {
                self.delete(to).await;
                self.counters.of(PushOutcome::Gone).add(1);
            }
            Some(Err(PushError::Later { reason, after })) => return Err(Unavailable { reason, after }),
            Some(Err(error @ (PushError::Busy | PushError::Throttled(_)))) => self.give_up(1, error),
            Some(Err(error)) => {
                tracing::warn!(user.id = %to.user, %error, "a notification was not sent");
                if matches!(error, PushError::InvalidKey) {
                    self.delete(to).await;
                }
                self.counters.of(PushOutcome::Failed).add(1);
            }
        }
        Ok(())
    }

    /// Waits for the turn at the push service, and sends what the user may have then; `None` if that is nothing.
    async fn attempt(
        &self,
        to: &PushSubscription,
        prepared: Option<&Notification>,
        candidate: &Candidate,
    ) -> Option<Result<(), PushError>> {
        let turn = match self.push.wait_for_turn(to).await {
            Ok(turn) => turn,
            Err(error) => return Some(Err(error)),
        };
        let Notification { payload, urgency, .. } = match prepared {
            Some(prepared) if prepared.prepared_at.elapsed() < FRESH_FOR => prepared.clone(),
            _ => Box::pin(self.look_up(|| self.prepare_again(to, candidate))).await.flatten()?,
        };
        Some(self.push.send(turn, to, &payload, &topic(to, candidate.room), urgency, &*self.clock).await)
    }

    /// The message, the user's rights and the browser's login session may have changed meanwhile.
    async fn prepare_again(
        &self,
        to: &PushSubscription,
        candidate: &Candidate,
    ) -> Result<Option<Notification>, LookupError> {
        let is_subscribed = self.valid_subscriptions(to.user).await?.iter().any(|valid| valid.id == to.id);
        if is_subscribed { self.prepare(candidate).await } else { Ok(None) }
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

/// Whether the message is for the user in particular: it mentions them, or is in one of their threads.
fn is_meant(message: &NewMessage) -> bool {
    message.is_mentioned || message.thread.is_some()
}

/// Names the room towards a push service, differently for each browser, so that it can't find out who is in the same room. 32
/// characters are allowed.
fn topic(to: &PushSubscription, room: RoomId) -> String {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 topic of push notifications");
    hasher.update(&to.secret).update(&room.to_bytes());
    data_encoding::BASE64URL_NOPAD.encode(&hasher.finalize().as_bytes()[..24])
}
