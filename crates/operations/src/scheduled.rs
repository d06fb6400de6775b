//! Messages and reminders for later. Each is a document of its user, and has a [job](crate::jobs) for its time. `sending` is that job.
//!
//! ```text
//!   waiting ──job──▶ sending ──┬──▶ deleted (a message is in its room)
//!      ▲                       ├──▶ failed  (its room has refused it, or it is held)
//!      ├────── a new time ─────┴─── due     (a reminder)
//!      └────── at once, with its next time  (a reminder that repeats)
//! ```
//!
//! A message is *held* when its author may not want it any more: it becomes `failed` before its time, and a new time confirms it.

mod sending;

use actors::session::OwnChange;
use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom, Users, users::SignOutScope};
use protocol::{
    Body, DeviceId, ErrorCode, Kind as EntryKind, Millis, RoomId, Seq, UserId, WriterId,
    entry::Durability,
    files::{files_of, text_of},
    markup::is_blank,
};
use serde::{Deserialize, Serialize};
use store::{
    Store,
    rules::{
        calendar::{Every, Series, Zone},
        notifications::inbox::{states, states::Change},
        programs::integrations::RecordId,
    },
    traits::{documents::Record, kinds::kind},
};

use crate::{
    directory::{Directory, is_being_erased},
    error::Error,
    jobs::{
        JobQueue,
        job::{Job, JobHandle},
    },
    notices::{Notice, Notices},
    principal::SignedIn,
    quotas::Quotas,
    room_access::AccessChecks,
};

/// Most items of one user, in all states.
const MAX_ITEMS: usize = 200;
/// How far ahead an item can be.
const MAX_AHEAD: Millis = 366 * 24 * 60 * 60_000;
/// Most characters of a reminder's note.
const NOTE_CHARS: usize = 256;
/// By how much the clocks of servers may differ.
const CLOCK_MARGIN: Millis = 60_000;

/// A message or reminder for later. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Scheduled {
    user: UserId,
    /// The id that the client has chosen.
    pub id: RecordId,
    /// What is to happen, and when.
    pub plan: Plan,
    /// How far it is.
    pub state: ScheduledState,
    /// Orders the items that have the same time, by when they got it.
    rank: u64,
    job: JobHandle,
    /// The message's idempotency key. It outlasts changes, because a failure may follow an attempt that has stored the message.
    writer: WriterId,
    /// The room and the entry of a due reminder's notice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub notice: Option<(RoomId, Seq)>,
    /// The device that has last changed it. Version 0.3.0 does not store that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    device: Option<DeviceId>,
}

impl Record for Scheduled {
    kind! {
        name: "scheduled", owner: User, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("accounts"), archive: Omitted("scheduled messages and reminders"),
    }

    fn key(&self) -> (u128, u128) {
        key_of(self.user, self.id)
    }
}

/// What a user has asked for.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The room.
    pub room: RoomId,
    /// The message that it answers, or reminds of.
    pub target: Option<Seq>,
    /// When it is due.
    pub at: Millis,
    /// The message or the reminder.
    pub content: Content,
    /// The times of a reminder that repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub series: Option<Series>,
}

/// Changes to a [`Plan`]. `None` keeps a value.
pub struct PlanChange {
    /// With a time, the item waits again, whatever has become of it. One in the past means now.
    pub at: Option<Millis>,
    /// Of the same type as before.
    pub content: Option<Content>,
    /// How a reminder repeats; `Some(None)`: not any more.
    pub repeat: Option<Option<(Every, Zone)>>,
}

impl Plan {
    fn changed(&self, change: PlanChange, now: Millis) -> Self {
        let at = change.at.map_or(self.at, |at| at.max(now));
        let repeat = self.series.clone().map(|series| (series.every, series.zone));
        let series = match change.repeat.unwrap_or_else(|| repeat.clone()) {
            // A form that sends all its fields on 28 February must not move a series of the 31st.
            same if same == repeat && at == self.at => self.series.clone(),
            other => other.map(|(every, zone)| Series { every, zone, first: at }),
        };
        Self { at, series, content: change.content.unwrap_or_else(|| self.content.clone()), ..*self }
    }
}

/// What is sent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Content {
    /// A message to the room.
    Message(Body),
    /// A notice to the user, with this note, which may be empty.
    Reminder(String),
}

/// See the top of this file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ScheduledState {
    /// Its time has not come.
    Waiting,
    /// It may have been sent, so it can't be changed.
    Sending,
    /// The message was refused, with this code and description.
    Failed(ErrorCode, String),
    /// The user was reminded.
    Due,
}

/// Why a message has to wait for its author's confirmation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HoldCause {
    /// The session that has scheduled it was revoked, and may have been an intruder's.
    SignedOut,
    /// The server was restored from a backup, after which the message may have been sent or cancelled.
    Restored,
}

/// Scheduled messages and reminders.
pub struct Scheduler {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) quotas: Arc<Quotas>,
    pub(crate) room_access: Arc<AccessChecks>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) notices: Arc<Notices>,
}

impl Scheduler {
    /// A user's items, in the order in which they are sent.
    pub async fn items(&self, user: UserId) -> Result<Vec<Scheduled>, Error> {
        let mut items = self.store.records::<Scheduled>().list(user.as_u128()).await?;
        items.sort_by_key(|item| (item.plan.at, item.rank));
        Ok(items)
    }

    /// Creates an item, or returns the one that has this id and plan.
    ///
    /// # Errors
    /// `invalid`, `too_many`, `encrypted`, the refusals of a user who may not send or read now, and `conflict` if the id is in use.
    pub async fn schedule(&self, caller: SignedIn, id: RecordId, plan: Plan) -> Result<Scheduled, Error> {
        let user = caller.user;
        if self.store.records::<Scheduled>().get(key_of(user, id)).await?.is_none() {
            if plan.at <= self.clock.now() {
                return Err(Error::field("at", "must be in the future, in milliseconds since 1970"));
            }
            let new = self.waiting_item(caller, id, plan.clone()).await?;
            let rule = format!("you can have {MAX_ITEMS} scheduled messages and reminders");
            match self.quotas.create_within_limit(&new, |all| Error::limit(all.len(), MAX_ITEMS, rule)).await
            {
                Ok(true) => return self.announce_stored(new).await,
                // It may be stored, and then needs its job.
                Err(Error::Store(error)) => return Err(error.into()),
                refused => {
                    self.jobs.cancel(new.job).await;
                    refused?;
                }
            }
        }
        let earlier = self
            .store
            .records::<Scheduled>()
            .get(key_of(user, id))
            .await?
            .filter(|earlier| earlier.plan == plan);
        earlier.ok_or_else(|| Error::new(ErrorCode::Conflict, "another item has this id"))
    }

    /// Changes an item.
    ///
    /// # Errors
    /// As [`Self::schedule`] and [`Self::cancel_scheduled`].
    pub async fn change_scheduled(
        &self,
        caller: SignedIn,
        id: RecordId,
        change: PlanChange,
    ) -> Result<Scheduled, Error> {
        let old = self.changeable_item(caller.user, id).await?;
        let (has_time, plan) = (change.at.is_some(), old.plan.changed(change, self.clock.now()));
        if plan.series.is_some() && !has_time && old.state == ScheduledState::Due {
            return Err(Error::field("at", "is needed to repeat a reminder that is due"));
        }
        if std::mem::discriminant(&plan.content) != std::mem::discriminant(&old.plan.content) {
            return Err(Error::new(
                ErrorCode::Invalid,
                "a message has a `body`, and a reminder has a `note`",
            ));
        }
        let new = if has_time {
            let new = self.waiting_item(caller, id, plan).await?;
            self.finish_notice(&old).await?;
            Scheduled { writer: old.writer, ..new }
        } else {
            self.check_plan(caller.user, &plan).await?;
            Scheduled { plan, device: Some(caller.device), ..old.clone() }
        };
        let stored = self
            .store
            .records()
            .change(old.key(), |stored| (stored.as_ref() == Some(&old)).then(|| new.clone()))
            .await?;
        if new.job != old.job {
            self.jobs.cancel(if stored.is_some() { old.job } else { new.job }).await;
        }
        self.announce_stored(stored.ok_or_else(changed_meanwhile)?).await
    }

    /// Deletes an item. After a success, it is not sent.
    ///
    /// # Errors
    /// `not_found`, also if the message was sent; `conflict` while it is being sent.
    pub async fn cancel_scheduled(&self, caller: SignedIn, id: RecordId) -> Result<(), Error> {
        let old = self.changeable_item(caller.user, id).await?;
        self.finish_notice(&old).await?;
        if !self.store.records().delete_if(old.key(), |stored: Scheduled| stored == old).await? {
            return Err(changed_meanwhile());
        }
        self.jobs.cancel(old.job).await;
        self.users.own_state_changed(caller.user, OwnChange::Later);
        Ok(())
    }

    /// A due reminder and its notice are one item of the inbox, so the notice is done when the user has dealt with the reminder.
    async fn finish_notice(&self, item: &Scheduled) -> Result<(), Error> {
        let Some((room, seq)) = item.notice else { return Ok(()) };
        let done = Change { done: vec![seq], ..Change::default() };
        states::change(&*self.store, item.user, room, &done, self.clock.now()).await?;
        Ok(())
    }

    /// After a restore, an item may have a newer time than its job.
    pub(crate) async fn enqueue_scheduled_again(&self, user: UserId) -> Result<(), Error> {
        for item in self.store.records::<Scheduled>().list(user.as_u128()).await? {
            self.enqueue_sending(user, item.id, item.plan.at).await?;
        }
        Ok(())
    }

    /// Holds a user's unsent messages that are due by this time, tells the user, and returns their number.
    pub(crate) async fn hold_scheduled(
        &self,
        user: UserId,
        due_by: Millis,
        cause: HoldCause,
    ) -> Result<u64, Error> {
        self.hold_where(user, cause, |item| item.plan.at <= due_by).await
    }

    /// Holds the messages that these sessions may have scheduled.
    pub(crate) async fn hold_scheduled_by(&self, user: UserId, sessions: SignOutScope) -> Result<u64, Error> {
        let is_theirs = |item: &Scheduled| match sessions {
            SignOutScope::Device(device) => item.device.is_none_or(|last| last == device),
            SignOutScope::AllExcept(kept) => item.device.is_none() || item.device != kept,
        };
        self.hold_where(user, HoldCause::SignedOut, is_theirs).await
    }

    /// That includes a message in the state `sending`, whose job may wait for another attempt.
    async fn hold_where(
        &self,
        user: UserId,
        cause: HoldCause,
        is_chosen: impl Fn(&Scheduled) -> bool + Send + Sync,
    ) -> Result<u64, Error> {
        let is_affected = |item: &Scheduled| {
            matches!(item.plan.content, Content::Message(_)) && sending::is_pending(item) && is_chosen(item)
        };
        let mut items = self.items(user).await?;
        items.retain(is_affected);
        if items.is_empty() {
            return Ok(0);
        }
        let account = self.directory.existing_user(user).await?;
        let (code, reason) = match cause {
            HoldCause::SignedOut if account.is_closed() => (ErrorCode::Disabled, "your account was disabled"),
            HoldCause::SignedOut => {
                (ErrorCode::Unauthenticated, "the device that scheduled it was signed out")
            }
            HoldCause::Restored => (ErrorCode::Expired, "the server was restored from a backup"),
        };
        let state = ScheduledState::Failed(code, format!("{reason}: to send it, give it a new time"));
        let mut held = Vec::new();
        for item in items {
            let hold = |stored: Option<Scheduled>| {
                Some(Scheduled { state: state.clone(), ..stored.filter(is_affected)? })
            };
            held.extend(self.store.records().change(item.key(), hold).await?);
        }
        self.users.own_state_changed(user, OwnChange::Later);
        for Scheduled { id, plan, job, .. } in held.iter().filter(|_| !is_being_erased(&account)) {
            // A failure must not interrupt a revocation. The user's list shows the message anyway.
            let notice = Notice::NotSent { room: plan.room, id: *id, code };
            if let Err(error) = Box::pin(self.notices.send_notice(user, job.id.as_u128(), &notice)).await {
                tracing::warn!(%error, %user, "can't tell a user that their scheduled messages are held");
                break;
            }
        }
        Ok(held.len() as u64)
    }

    /// The job comes first, so that no crash leaves an item without one.
    async fn waiting_item(&self, caller: SignedIn, id: RecordId, plan: Plan) -> Result<Scheduled, Error> {
        let user = caller.user;
        self.check_plan(user, &plan).await?;
        let rank = self.items(user).await?.iter().map(|item| item.rank + 1).max().unwrap_or(0);
        let job = self.enqueue_sending(user, id, plan.at).await?;
        Ok(Scheduled {
            user,
            id,
            plan,
            state: ScheduledState::Waiting,
            rank,
            job,
            writer: WriterId::from_u128(self.random.bits()),
            notice: None,
            device: Some(caller.device),
        })
    }

    async fn announce_stored(&self, item: Scheduled) -> Result<Scheduled, Error> {
        // A revocation during this request has not seen the item yet.
        if let Some(device) = item.device
            && self.store.committed_sign_in(device).await?.is_none()
        {
            self.hold_scheduled_by(item.user, SignOutScope::Device(device)).await?;
        }
        // Its job may have run before the item was stored.
        if item.state == ScheduledState::Waiting && item.plan.at <= self.clock.now() + CLOCK_MARGIN {
            self.enqueue_sending(item.user, item.id, item.plan.at).await?;
        }
        self.users.own_state_changed(item.user, OwnChange::Later);
        Ok(item)
    }

    async fn enqueue_sending(&self, user: UserId, id: RecordId, at: Millis) -> Result<JobHandle, Error> {
        Ok(self.jobs.enqueue_at(Job::SendScheduled { user, id, at }, at).await?)
    }

    async fn changeable_item(&self, user: UserId, id: RecordId) -> Result<Scheduled, Error> {
        match self.store.records::<Scheduled>().get(key_of(user, id)).await? {
            None => Err(Error::new(ErrorCode::NotFound, "no such item: it may have been sent")),
            Some(item) if item.state == ScheduledState::Sending => Err(changed_meanwhile()),
            Some(item) => Ok(item),
        }
    }

    /// The room decides when the message is sent. This only refuses early what can't work.
    async fn check_plan(&self, user: UserId, plan: &Plan) -> Result<(), Error> {
        if plan.at > self.clock.now() + MAX_AHEAD {
            return Err(Error::field("at", "must be within 366 days"));
        }
        if plan.series.is_some() && matches!(plan.content, Content::Message(_)) {
            return Err(Error::field("repeat", "is only for reminders"));
        }
        let access = self.room_access.of(plan.room, user).await?.may_read()?;
        match &plan.content {
            Content::Reminder(note) if note.is_empty() => Ok(()),
            Content::Reminder(note) if note.chars().count() > NOTE_CHARS => {
                Err(Error::field("note", "must have at most 256 characters"))
            }
            Content::Reminder(_) => access.not_encrypted("the notes of reminders").map(drop),
            // Such a room does not recognise a repeat.
            Content::Message(_) if access.room.durability == Durability::Ephemeral => Err(Error::new(
                ErrorCode::Invalid,
                "the messages of this room are not stored, so they can't be scheduled",
            )),
            // An upload that no message shows is deleted after a day.
            Content::Message(body) if !files_of(&EntryKind::Message, body).is_empty() => {
                Err(Error::field("body", "can't have files"))
            }
            Content::Message(body) if sending::without_marking(body).is_none() => {
                Err(Error::field("body", "is too large: the server has to add the field `mark_read`"))
            }
            Content::Message(body) => {
                access.not_encrypted("scheduled messages")?.may_send(plan.at)?;
                text_of(body)
                    .filter(|text| !is_blank(text))
                    .map(drop)
                    .ok_or_else(|| Error::field("body", "must have a text"))
            }
        }
    }
}

const fn key_of(user: UserId, id: RecordId) -> (u128, u128) {
    (user.as_u128(), id.as_u128())
}

fn changed_meanwhile() -> Error {
    Error::new(ErrorCode::Conflict, "this item is being sent, or was changed on another device")
}
