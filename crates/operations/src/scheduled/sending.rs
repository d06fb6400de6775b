//! Sends an item when its time has come. The job may run several times, even at once: rooms recognise the repeats by their writer.

use actors::session::OwnChange;
use actors::{rooms::NewEntry, session::Refusal};
use protocol::{Body, ErrorCode, Kind, Millis, UserId, unread::MARK_READ};
use serde_json::Value;
use store::{rules::programs::integrations::RecordId, traits::documents::Record};
use telemetry::TraceContext;

use super::{Content, Plan, Scheduled, ScheduledState, Scheduler, key_of};
use crate::{
    directory::is_being_erased,
    error::{Error, may_succeed_later},
    notices::Notice,
};

/// If a room asks for a longer wait, the message fails.
const MAX_DELAY: Millis = 5 * 60_000;

impl Scheduler {
    pub(crate) async fn send_scheduled(&self, user: UserId, id: RecordId, at: Millis) -> Result<(), Error> {
        let items = self.items(user).await?;
        let Some(place) = items.iter().position(|item| (item.id, item.plan.at) == (id, at)) else {
            return Ok(());
        };
        // Jobs run in any order, so each first sends what comes before its item in that room.
        for item in
            items[..=place].iter().filter(|item| item.plan.room == items[place].plan.room && is_pending(item))
        {
            self.send_item(user, item.id, item.plan.at).await?;
        }
        Ok(())
    }

    async fn send_item(&self, user: UserId, id: RecordId, at: Millis) -> Result<(), Error> {
        let claim = |stored: Option<Scheduled>| {
            let is_due = |item: &Scheduled| item.plan.at == at && is_pending(item);
            Some(Scheduled { state: ScheduledState::Sending, ..stored.filter(is_due)? })
        };
        let Some(item) = self.store.records().change(key_of(user, id), claim).await? else { return Ok(()) };
        let account = self.store.user(user).await?;
        // The erasure may have passed the user's notices already.
        if account.as_ref().is_some_and(is_being_erased) {
            return self.forget_sent(&item).await;
        }
        // After an outage, the missed times give one notice together.
        let next = item.plan.series.as_ref().and_then(|series| series.next_after(at.max(self.clock.now())));
        if let Some(next) = next.filter(|_| !account.is_some_and(|account| account.may_act())) {
            // Notices would pile up for as long as the account is disabled or suspended.
            return self.wait_for_next(&item, next).await;
        }
        let Plan { room, target: seq, .. } = item.plan;
        let (state, notice) = match &item.plan.content {
            Content::Reminder(note) => (
                ScheduledState::Due,
                Notice::Reminder {
                    room,
                    seq,
                    note: (!note.is_empty()).then(|| note.clone()),
                    repeats: next.is_some(),
                },
            ),
            Content::Message(body) => match self.post_scheduled(&item, body).await? {
                Some(Refusal { code, message, .. }) => {
                    (ScheduledState::Failed(code, message), Notice::NotSent { room, id, code })
                }
                None => return self.forget_sent(&item).await,
            },
        };
        // The id of the job is random, and new for each time.
        let notice = self.notices.post_notice(user, item.job.id.as_u128(), &notice).await?;
        if let Some(next) = next {
            return self.wait_for_next(&item, next).await;
        }
        let notice = notice.filter(|_| state == ScheduledState::Due);
        let settle = |stored: Option<Scheduled>| {
            Some(Scheduled { state: state.clone(), notice, ..stored.filter(|stored| *stored == item)? })
        };
        self.store.records().change(item.key(), settle).await?;
        self.users.own_state_changed(user, OwnChange::Later);
        Ok(())
    }

    /// The job comes first, so that no crash ends the series. A second job for the same time finds nothing to do.
    async fn wait_for_next(&self, item: &Scheduled, at: Millis) -> Result<(), Error> {
        let job = self.enqueue_sending(item.user, item.id, at).await?;
        let plan = Plan { at, ..item.plan.clone() };
        let next = Scheduled { plan, state: ScheduledState::Waiting, job, ..item.clone() };
        let advance = |stored: Option<Scheduled>| (stored.as_ref() == Some(item)).then(|| next.clone());
        if self.store.records().change(item.key(), advance).await?.is_none() {
            self.jobs.cancel(job).await;
        }
        self.users.own_state_changed(item.user, OwnChange::Later);
        Ok(())
    }

    /// Returns why the message will never be stored; `None` if it is stored. After an error, the job is repeated.
    async fn post_scheduled(&self, item: &Scheduled, body: &Body) -> Result<Option<Refusal>, Error> {
        let (user, Plan { room, target, .. }) = (item.user, &item.plan);
        if !self.store.user(user).await?.is_some_and(|account| account.may_act()) {
            return Ok(Some(Refusal::new(ErrorCode::Disabled, "your account was disabled or suspended")));
        }
        let body = without_marking(body).unwrap_or_else(|| body.clone());
        let kind = if target.is_some() { Kind::Reply } else { Kind::Message };

        match self
            .rooms
            .post(
                *room,
                NewEntry {
                    user,
                    writer: item.writer,
                    n: 1,
                    kind,
                    target: *target,
                    body,
                    trace: TraceContext::NONE,
                    seen: Default::default(),
                },
            )
            .await
        {
            // An earlier attempt has stored it.
            Ok(_) | Err(Refusal { code: ErrorCode::Stored | ErrorCode::Conflict, .. }) => Ok(None),
            // Slow mode can last for hours, in which the user could neither change nor cancel the message.
            Err(refusal) if refusal.retry_after_ms > Some(MAX_DELAY) => Ok(Some(refusal)),
            Err(refusal) if may_succeed_later(&refusal) => Err(refusal.into()),
            Err(refusal) => Ok(Some(refusal)),
        }
    }

    async fn forget_sent(&self, item: &Scheduled) -> Result<(), Error> {
        self.store.records::<Scheduled>().delete(item.key()).await?;
        self.users.own_state_changed(item.user, OwnChange::Later);
        Ok(())
    }
}

pub(super) fn is_pending(item: &Scheduled) -> bool {
    matches!(item.state, ScheduledState::Waiting | ScheduledState::Sending)
}

/// The author is not there, and so has not read what came before. `None` if the body is at the size limit.
pub(super) fn without_marking(body: &Body) -> Option<Body> {
    let mut fields: Value = body.parse().unwrap_or_default();
    fields[MARK_READ] = false.into();
    Body::new(&fields).ok()
}
