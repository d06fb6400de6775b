//! What is sent to a user, and the attempts to send it.

use std::{sync::Arc, time::Duration};

use actors::{rooms::is_group, session::Refusal};
use futures_util::future::join_all;
use protocol::{ErrorCode, RoomId, Seq, UserId, current::CurrentMessage};
use store::{
    rules::{
        notifications::{devices::PushAddress, notify::NotificationRule},
        people::strangers::is_from_stranger,
        programs::backends::{BackendId, RoomDetails},
        read_marks::read_state::ReadState,
    },
    traits::{documents::Records, members::UserRoom, notifications::NotificationLevel},
};
use tokio::time::Instant;

use super::{
    LookupError, Notifier, PLACES,
    candidates::{Candidate, NewMessage},
    targets::Target,
};
use crate::{
    counters::PushOutcome,
    encryption::Receiver,
    payload::{Payload, Urgency},
    web_push::PushError,
};

/// A notification that has waited longer for its turn at a push service is prepared again.
const FRESH_FOR: Duration = Duration::from_secs(1);
/// Characters of a message that a notification shows.
const TEXT_CHARS: usize = 500;

/// A notification that is ready to be sent.
pub(super) struct Notification {
    payload: Payload,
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
    /// Sends a notification to all browsers and apps of the user.
    pub(super) async fn send(self: &Arc<Self>, candidate: &Candidate) {
        let look_up = || self.look_up(|| self.targets(candidate.user));
        let Some(mut targets) = look_up().await.filter(|all| !all.is_empty()) else { return };
        self.unfinished.note_progress();
        let read_at = Instant::now();
        let _turn =
            if candidate.is_broadcast { Some(self.broadcasts.turns.wait(&targets).await) } else { None };
        if read_at.elapsed() >= FRESH_FOR {
            targets = look_up().await.unwrap_or_default();
        }
        let Some(notification) = self.look_up(|| self.prepare(candidate)).await.flatten() else { return };
        if notification.is_from_stranger && !self.counts_for_strangers(candidate.user).await {
            return;
        }
        let Ok(_place) = self.per_user[(candidate.user.as_u128() % PLACES) as usize].try_acquire() else {
            return self.give_up(1, "too many notifications are being sent to one user");
        };
        let deliveries = targets.iter().map(async |target| {
            let sent = self.deliver_to(target, Some(&notification), candidate).await;
            if let Err(Unavailable { reason, after }) = sent {
                tracing::warn!(user.id = %candidate.user, reason, "a push service is not available: trying again");
                self.retry_later(target, candidate, after);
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
        let is_urgent = *is_conversation || is_meant(&message);
        let payload = Payload {
            kind: "message",
            user: *user,
            room: *room,
            external_room: self.external_id(*user, *room).await?,
            room_name: mine.room.name.clone(),
            seq: message.seq,
            at: message.at,
            from: message.from,
            // Earlier releases accepted names of invisible characters.
            from_name: if protocol::markup::is_blank(&author.display_name) {
                author.name
            } else {
                author.display_name
            },
            is_direct: *is_conversation && !is_group(*room) && BackendId::of_room(*room).is_none(),
            is_mentioned: message.is_mentioned,
            thread: message.thread,
            text: text.map(|text| text.chars().take(TEXT_CHARS).collect()),
            urgency: if is_urgent { Urgency::High } else { Urgency::Normal },
        };
        let is_from_stranger = payload.is_direct
            && is_from_stranger(&*self.store, &mine.room, &mine.member, message.from).await?;
        Ok(Some(Notification { payload, is_from_stranger, prepared_at: Instant::now() }))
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

    /// Makes one attempt, and counts a final result.
    pub(super) async fn deliver_to(
        &self,
        to: &Target,
        prepared: Option<&Notification>,
        candidate: &Candidate,
    ) -> Result<(), Unavailable> {
        match self.attempt(to, prepared, candidate).await.transpose() {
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
        to: &Target,
        prepared: Option<&Notification>,
        candidate: &Candidate,
    ) -> Result<Option<()>, PushError> {
        match &to.address {
            PushAddress::WebPush { endpoint, public_key, secret } => {
                let turn = self.push.wait_for_turn(to.user, endpoint).await?;
                let Some(payload) = self.fresh_payload(to, prepared, candidate).await else {
                    return Ok(None);
                };
                // Chrome's push service lets only 20 messages with a topic through, and then one in three minutes.
                let topic = matches!(payload.urgency, Urgency::Normal).then(|| topic(secret, candidate.room));
                let receiver = Receiver { public_key, secret };
                self.push
                    .send(turn, endpoint, &receiver, &payload, topic.as_deref(), &*self.clock)
                    .await
                    .map(Some)
            }
            PushAddress::Fcm(token) => {
                let attempt =
                    |may_renew| Box::pin(self.attempt_fcm(to, token, prepared, candidate, may_renew));
                match attempt(true).await {
                    Err(PushError::TokenExpired) => attempt(false).await,
                    result => result,
                }
            }
        }
    }

    async fn attempt_fcm(
        &self,
        to: &Target,
        token: &str,
        prepared: Option<&Notification>,
        candidate: &Candidate,
        may_renew: bool,
    ) -> Result<Option<()>, PushError> {
        let Some((fcm, backend)) = self.fcm.as_ref().zip(BackendId::of_user(to.user)) else {
            return Ok(None);
        };
        let read = || self.look_up(move || async move { Ok(fcm.credentials(backend).await?) });
        let Some(credentials) = read().await.flatten() else { return Ok(None) };
        let read_at = Instant::now();
        // Before the turn, which must not be held during another request.
        let access = fcm.access(credentials).await?;
        let turn = fcm.wait_for_turn(to.user, &access).await?;
        if read_at.elapsed() >= FRESH_FOR && read().await.flatten().is_none() {
            return Ok(None);
        }
        let Some(payload) = self.fresh_payload(to, prepared, candidate).await else { return Ok(None) };
        fcm.send(turn, &access, (token, to.app), &payload, may_renew).await.map(Some)
    }

    async fn fresh_payload(
        &self,
        to: &Target,
        prepared: Option<&Notification>,
        candidate: &Candidate,
    ) -> Option<Payload> {
        match prepared {
            Some(prepared) if prepared.prepared_at.elapsed() < FRESH_FOR => Some(prepared.payload.clone()),
            _ => Some(Box::pin(self.look_up(|| self.prepare_again(to, candidate))).await.flatten()?.payload),
        }
    }

    /// The message, the user's rights and the user of the device may have changed meanwhile.
    async fn prepare_again(
        &self,
        to: &Target,
        candidate: &Candidate,
    ) -> Result<Option<Notification>, LookupError> {
        let is_subscribed = self.targets(to.user).await?.iter().any(|valid| valid.id == to.id);
        if is_subscribed { self.prepare(candidate).await } else { Ok(None) }
    }

    /// The id by which the app of a backend's user opens a room.
    async fn external_id(&self, user: UserId, room: RoomId) -> Result<Option<String>, LookupError> {
        if BackendId::of_user(user).is_none() {
            return Ok(None);
        }
        let details = Records::<RoomDetails>::new(&*self.store).get(RoomDetails::key_of(room)).await?;
        Ok(details.map(|details| details.id))
    }
}

/// Whether the message is for the user in particular: it mentions them, or is in one of their threads.
fn is_meant(message: &NewMessage) -> bool {
    message.is_mentioned || message.thread.is_some()
}

/// Names the room towards a push service, differently for each browser, so that it can't find out who is in the same room. 32
/// characters are allowed.
fn topic(secret: &[u8], room: RoomId) -> String {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 topic of push notifications");
    hasher.update(secret).update(&room.to_bytes());
    data_encoding::BASE64URL_NOPAD.encode(&hasher.finalize().as_bytes()[..24])
}
