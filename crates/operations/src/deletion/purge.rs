//! Decides when a deleted room is [purged](store::rules::removal::purge): a backend's room at once, and any other after
//! [`Policy::deleted_room_days`](crate::Policy). Rooms that earlier releases deleted wait for the operator.

use protocol::{ErrorCode, Millis, RoomId};
use search::index::Forget;
use serde::{Deserialize, Serialize};
use store::{
    rules::{programs::backends::BackendId, reading::reader::current_room},
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
        paging::Pager,
    },
};

use super::Deletion;
use crate::{audit::Action, error::Error, principal::Principal};

const DAY: Millis = 24 * 60 * 60_000;
/// Rooms that are read at once.
const PAGE: usize = 500;

/// A deleted room that awaits its purge.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct PendingPurge {
    room: RoomId,
    deleted_at: Millis,
}

const fn key_of(room: RoomId) -> (u128, u128) {
    (room.as_u128() % SLOTS, room.as_u128())
}

impl Record for PendingPurge {
    kind! {
        name: "pending_purge", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("rooms"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        key_of(self.room)
    }
}

impl Deletion {
    /// Purges one deleted room now, or all of them. Returns their number.
    ///
    /// # Errors
    /// `conflict` if the room is not deleted.
    pub async fn purge_rooms(&self, by: Principal, only: Option<RoomId>) -> Result<usize, Error> {
        self.server_rights.require_administrator(by).await?;
        let (mut rooms, mut pager) = (Vec::from_iter(only), Pager::default());
        while only.is_none() && pager.has_more() {
            let page = pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?);
            rooms.extend(page.iter().filter(|record| record.deleted).map(|record| record.room));
        }
        for room in &rooms {
            self.purge(*room).await?;
        }
        let subject = only.map_or("all deleted rooms".to_owned(), |room| room.to_string());
        self.audit.try_record(by.action(Action::RoomsPurged, subject)).await.map(|()| rooms.len())
    }

    /// Purges a room that was just deleted, or notes it for later.
    pub(crate) async fn schedule_purge(&self, room: RoomId) -> Result<(), Error> {
        if current_room(&*self.store, room).await?.is_none_or(|record| !record.deleted) {
            return Ok(());
        }
        if BackendId::of_room(room).is_some() || self.policy.deleted_room_days == 0 {
            return self.purge(room).await;
        }
        self.store.records().create(&PendingPurge { room, deleted_at: self.clock.now() }).await?;
        Ok(())
    }

    /// Purges the rooms whose time is over. One that fails does not hold up the others.
    pub(crate) async fn purge_due_rooms(&self) -> Result<(), Error> {
        let Some(now) = self.clock.trusted_now() else { return Ok(()) };
        let (records, mut result) = (self.store.records::<PendingPurge>(), Ok(()));
        for slot in 0..SLOTS {
            for PendingPurge { room, deleted_at } in records.list_all(slot).await? {
                if deleted_at > now + DAY {
                    // The clock was ahead.
                    records
                        .change(key_of(room), |pending| Some(PendingPurge { deleted_at: now, ..pending? }))
                        .await?;
                } else if deleted_at + Millis::from(self.policy.deleted_room_days) * DAY <= now {
                    result = result.and(self.purge(room).await);
                }
            }
        }
        result
    }

    pub(crate) async fn purge(&self, room: RoomId) -> Result<(), Error> {
        if !store::rules::removal::purge::run(&*self.store, room).await? {
            return Err(Error::new(ErrorCode::Conflict, format!("there is no deleted room {room}")));
        }
        self.remove_from_index(Forget::Room(room)).await?;
        self.store.records::<PendingPurge>().delete(key_of(room)).await?;
        Ok(())
    }
}
