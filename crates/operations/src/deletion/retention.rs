//! Applies retention to rooms that are not active. Active rooms apply it by themselves, whenever a bucket of their log fills up.

use protocol::{ErrorCode, RoomId, Seq};
use serde::Serialize;
use store::{
    rules::removal::retention::RetentionPolicy,
    traits::{log::BUCKET_ROWS, paging::Pager},
};

use crate::{audit::Action, context::Operations, error::Error, principal::Principal, progress::Progress};

/// Rooms that are read at once.
const PAGE: usize = 200;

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
}

impl Operations {
    /// Gives a room its own retention policy, or with `None` the server's. Only for administrators.
    pub async fn set_retention(
        &self,
        by: Principal,
        room: RoomId,
        policy: Option<RetentionPolicy>,
    ) -> Result<(), Error> {
        self.require_administrator(by).await?;
        match by {
            Principal::Operator => self.require_room(room).await?,
            Principal::User(..) | Principal::Anonymous(_) => _ = self.named_room(room).await?,
        }
        self.store.set_retention_policy(room, policy).await?;
        self.try_audit(by.action(Action::RoomRetentionSet, room)).await
    }

    /// Applies retention now, to one room or to all. Only for administrators.
    pub async fn apply_retention(
        &self,
        by: Principal,
        room: Option<RoomId>,
        progress: &dyn Progress<RetentionReport>,
    ) -> Result<(), Error> {
        self.require_administrator(by).await?;
        let (rooms, subject) = match room {
            Some(room) => self.require_room(room).await.map(|()| (vec![room], room.to_string()))?,
            None => (self.rooms_with_full_buckets().await?, "all rooms".to_owned()),
        };
        let totals = self.retain(rooms, progress).await?;
        if room.is_none() {
            self.purge_due_rooms().await?;
        }
        self.try_audit(by.action(Action::RoomsRetained, subject)).await?;
        progress.report(RetentionReport::Totals(totals)).await;
        totals.result()
    }

    /// The daily job. It does not start the actors of rooms that keep everything.
    pub(crate) async fn apply_scheduled_retention(&self) -> Result<(), Error> {
        let mut limited = Vec::new();
        for room in self.rooms_with_full_buckets().await? {
            limited.extend((!self.retention_of(room).await?.is_unlimited()).then_some(room));
        }
        self.retain(limited, &()).await?.result()
    }

    /// A room's newest bucket is always kept, so the other rooms have nothing to remove.
    async fn rooms_with_full_buckets(&self) -> Result<Vec<RoomId>, Error> {
        let (mut found, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            let rooms = pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?);
            let ids: Vec<RoomId> = rooms.iter().map(|room| room.room).collect();
            let heads = self.store.heads(&ids).await?;
            found.extend(
                ids.into_iter().zip(heads).filter(|(_, head)| *head > BUCKET_ROWS).map(|(room, _)| room),
            );
        }
        Ok(found)
    }

    async fn retain(
        &self,
        rooms: Vec<RoomId>,
        progress: &dyn Progress<RetentionReport>,
    ) -> Result<RetentionTotals, Error> {
        let mut totals = RetentionTotals::default();
        for room in rooms {
            totals.rooms += 1;
            if self.clock.trusted_now().is_none() {
                totals.waiting_for_clock += u64::from(self.retention_of(room).await?.max_age_days.is_some());
            }
            match self.rooms.retain(room).await {
                Ok(done) if done.removed == 0 => {}
                Ok(done) => {
                    totals.removed += done.removed;
                    progress
                        .report(RetentionReport::Room { room, first: done.first, removed: done.removed })
                        .await;
                }
                Err(refusal) => {
                    totals.failures += 1;
                    progress.report(RetentionReport::Failure { room, error: refusal.message }).await;
                }
            }
        }
        Ok(totals)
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
