//! Applies retention. A daily job visits all rooms, and gives those whose messages expire before the next visit jobs of their own. Active
//! rooms also remove old buckets by themselves, whenever a bucket of their log fills up.

use protocol::{ErrorCode, Millis, RoomId, Seq, entry::Durability};
use serde::Serialize;
use store::{
    rules::removal::{expiry, retention::RetentionPolicy},
    traits::{log::BUCKET_ROWS, paging::Pager},
};

use super::Deletion;
use crate::{audit::Action, error::Error, jobs::job::Job, principal::Principal, progress::Progress};

/// Rooms that are read at once.
const PAGE: usize = 200;
const DAY: Millis = 24 * 60 * 60_000;
/// The least time between two runs for one room, and so the longest time for which an expired message stays.
const EXPIRY_STEP: Millis = 5 * 60_000;
/// The time that operators have to change a limit which has so far kept more than it says.
const NOTICE: Millis = 7 * DAY;

/// What retention has done. `rookery admin` prints it as JSON, so the fields are public names.
#[derive(Debug, Serialize)]
#[serde(untagged)]
#[expect(missing_docs, reason = "the variant says what the fields are")]
pub enum RetentionReport {
    /// So many entries were removed from this room, whose oldest entry is now `first`.
    Room { room: RoomId, first: Seq, removed: u64 },
    /// This room is not done yet.
    Failure { room: RoomId, error: String },
    /// The last report.
    Totals(RetentionTotals),
}

/// The sums over all rooms.
#[derive(Debug, Default, Clone, Copy, Serialize)]
pub struct RetentionTotals {
    rooms: u64,
    removed: u64,
    failures: u64,
    /// Rooms whose age limit was not applied, because the clock is not trusted.
    #[serde(skip_serializing_if = "is_zero")]
    waiting_for_clock: u64,
    /// Until this time, messages expire only in whole buckets.
    #[serde(skip_serializing_if = "Option::is_none")]
    expiry_begins_at: Option<Millis>,
}

impl Deletion {
    /// Gives a room its own retention policy, or with `None` the server's. Only for administrators.
    pub async fn set_retention(
        &self,
        by: Principal,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        match by {
            Principal::Operator => self.require_room(room).await?,
            Principal::User(..) | Principal::Anonymous(_) => _ = self.directory.named_room(room).await?,
        }
        self.store.set_retention_policy(room, policy).await?;
        if policy.unwrap_or(self.policy.retention).max_age_days.is_some() {
            // Not at once, so that a mistyped limit can be corrected.
            let at = self.clock.now() + EXPIRY_STEP;
            self.jobs.enqueue_at(Job::ExpireMessages { room, at, until: at + DAY }, at).await?;
        }
        self.audit.try_record(by.action(Action::RoomRetentionSet, room)).await
    }

    /// Applies retention now, to one room or to all. Only for administrators.
    pub async fn apply_retention(
        &self,
        by: Principal,
        room: Option<RoomId>,
        progress: &dyn Progress<RetentionReport>,
    ) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let (rooms, subject) = match room {
            Some(room) => self.require_room(room).await.map(|()| (vec![room], room.to_string()))?,
            None => (self.rooms_with_old_entries(false).await?, "all rooms".to_owned()),
        };
        let totals = self.retain(rooms, progress).await?;
        if room.is_none() {
            self.purge_due_rooms().await?;
        }
        self.audit.try_record(by.action(Action::RoomsRetained, subject)).await?;
        progress.report(RetentionReport::Totals(totals)).await;
        totals.result()
    }

    /// The daily job. It does not start the actors of rooms that keep everything.
    pub(crate) async fn apply_scheduled_retention(&self) -> Result<(), Error> {
        self.retain(self.rooms_with_old_entries(true).await?, &()).await?.result()
    }

    /// The rooms with a limit of age, and those with full buckets; of the latter `only_limited` ones, or all.
    async fn rooms_with_old_entries(&self, only_limited: bool) -> Result<Vec<RoomId>, Error> {
        let (mut found, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            let rooms = pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?);
            let durable = rooms.iter().filter(|room| room.durability == Durability::Durable);
            let ids: Vec<RoomId> = durable.map(|room| room.room).collect();
            for (room, head) in ids.iter().zip(self.store.heads(&ids).await?) {
                let policy = self.retention_of(*room).await?;
                let has_old_buckets = head > BUCKET_ROWS && !(only_limited && policy.is_unlimited());
                found.extend((has_old_buckets || policy.max_age_days.is_some()).then_some(*room));
            }
        }
        Ok(found)
    }

    async fn retain(
        &self,
        rooms: Vec<RoomId>,
        progress: &dyn Progress<RetentionReport>,
    ) -> Result<RetentionTotals, Error> {
        let mut totals =
            RetentionTotals { expiry_begins_at: self.announced_expiry().await?, ..Default::default() };
        let until = self.clock.now() + DAY;
        for room in rooms {
            totals.rooms += 1;
            if self.clock.trusted_now().is_none() {
                totals.waiting_for_clock += u64::from(self.retention_of(room).await?.max_age_days.is_some());
            }
            match self.retain_room(room, until).await {
                Ok((_, 0)) => {}
                Ok((first, removed)) => {
                    totals.removed += removed;
                    progress.report(RetentionReport::Room { room, first, removed }).await;
                }
                Err(error) => {
                    totals.failures += 1;
                    progress.report(RetentionReport::Failure { room, error: error.to_string() }).await;
                }
            }
        }
        Ok(totals)
    }

    /// Applies retention to a room, and schedules the next run if a message expires before `until`. Returns the room's oldest entry, and
    /// the number of removed ones.
    pub(crate) async fn retain_room(&self, room: RoomId, until: Millis) -> Result<(Seq, u64), Error> {
        let (policy, before) =
            (self.retention_of(room).await?, self.store.retention_state(room).await?.first());
        let mut first = before;
        if self.store.heads(&[room]).await?.pop() > Some(BUCKET_ROWS) {
            first = self.rooms.retain(room).await?.first;
        }
        let begins_at = self.server_rights.administration().await?.expiry_begins_at;
        let has_begun =
            |now: &Millis| policy.max_age_days.is_some() && begins_at.is_some_and(|at| at <= *now);
        if let Some(now) = self.clock.trusted_now().filter(has_begun) {
            let expired = expiry::run(&*self.store, room, policy, now).await?;
            if expired.entries > 0 {
                first += expired.entries;
                self.jobs.run_now(Job::AnnounceExpiry { room }, Box::pin(self.announce_expiry(room))).await?;
            }
            if let Some(at) =
                expired.next.map(|end| (end + 1).max(now + EXPIRY_STEP)).filter(|at| *at < until)
            {
                self.jobs.enqueue_at(Job::ExpireMessages { room, at, until }, at).await?;
            }
        }
        Ok((first, first.saturating_sub(before)))
    }

    /// Lets the room's owner forget the expired messages, and tell the connected clients.
    pub(crate) async fn announce_expiry(&self, room: RoomId) -> Result<(), Error> {
        match self.rooms.retain(room).await {
            Err(refusal) if refusal.code != ErrorCode::NotFound => Err(refusal.into()),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    /// Messages expire one by one from now on, or after a [`NOTICE`] if a limit of age applies to rooms from before.
    pub(crate) async fn schedule_expiry(&self) -> Result<(), Error> {
        let mut has_past = false;
        for room in self.rooms_with_old_entries(true).await? {
            has_past = has_past || self.retention_of(room).await?.max_age_days.is_some();
        }
        let mut at = if has_past { self.clock.now() + NOTICE } else { 0 };
        self.server_rights
            .change_administration(|document| {
                at = *document.expiry_begins_at.get_or_insert(at);
                Ok(())
            })
            .await?;
        if has_past {
            self.jobs.enqueue_at(Job::ExpireAllMessages { at }, at).await?;
        }
        Ok(())
    }

    /// The time from which messages will expire one by one, if that lies ahead.
    pub(crate) async fn announced_expiry(&self) -> Result<Option<Millis>, Error> {
        Ok(self.server_rights.administration().await?.expiry_begins_at.filter(|at| *at > self.clock.now()))
    }

    /// Starts retention soon if the configuration has another limit of age than at the last start.
    pub(crate) async fn notice_new_age_limit(&self) -> Result<(), Error> {
        let limit = self.policy.retention.max_age_days;
        if limit.is_some() && self.server_rights.administration().await?.applied_age_limit != limit {
            let at = self.clock.now() + EXPIRY_STEP;
            self.jobs.enqueue_at(Job::ExpireAllMessages { at }, at).await?;
            self.server_rights
                .change_administration(|document| {
                    document.applied_age_limit = limit;
                    Ok(())
                })
                .await?;
        }
        Ok(())
    }

    async fn retention_of(&self, room: RoomId) -> Result<RetentionPolicy, Error> {
        Ok(self.store.retention_policy(room).await?.unwrap_or(self.policy.retention))
    }

    async fn require_room(&self, room: RoomId) -> Result<(), Error> {
        let missing = || Error::new(ErrorCode::NotFound, format!("there is no room {room}"));
        self.store.room(room).await?.map(drop).ok_or_else(missing)
    }
}

impl RetentionTotals {
    fn result(self) -> Result<(), Error> {
        let Self { rooms, failures, .. } = self;
        let incomplete = || {
            Error::new(
                ErrorCode::Unavailable,
                format!("{failures} of {rooms} rooms failed: the next run finishes them"),
            )
        };
        (failures == 0).then_some(()).ok_or_else(incomplete)
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}
