//! When a device with keys is signed out, all its user's encrypted rooms need a commit.
//!
//! The request that signs it out tells them. Before that it stores a [`KeyCheck`], so that a task finishes the work after a crash.
//! Each hour the task also checks everybody: sign-ins expire without a check.

use std::{
    collections::{BTreeSet, HashSet},
    future::ready,
    time::Duration,
};

use actors::{rooms::RoomCommand, session::Refusal};
use futures_util::{StreamExt, stream};
use protocol::{ErrorCode, RoomId, UserId};
use store::{
    StoreError,
    documents::{MAX_DOCUMENTS, Record},
    encryption::{CheckSubject, KeyCheck, KeyOwner},
    integrations::RecordId,
    kinds::SLOTS,
    ownership,
    paging::Pager,
    reader::current_room,
};
use tokio::time::sleep;

use super::{
    CONCURRENT, KeyService,
    records::{DevicePackages, UserKeys},
};
use crate::auth::refusals::store_failed;

/// Between two looks for checks. A check is carried out at the second look, when the request that has stored it is over.
const INTERVAL: Duration = Duration::from_secs(15);
/// Between two checks of everybody.
const FULL_INTERVAL: Duration = Duration::from_secs(60 * 60);
/// Rooms of a user that are read at once.
const PAGE: usize = 500;

impl KeyService {
    /// Tells a user's rooms of signed-out devices and new keys, if there are any. If that fails, [`Self::run_checks`] repeats it.
    pub async fn announce_changes(&self, user: UserId) {
        log_failure(Box::pin(self.check_user(user)).await);
    }

    /// Removes the keys of a user whose sign-ins have ended. Their commits stay, because others need them.
    ///
    /// # Errors
    /// When the store or a room is unavailable. Call it again.
    pub async fn erase(&self, user: UserId) -> Result<(), Refusal> {
        if !Box::pin(self.check_user(user)).await.map_err(store_failed)? {
            let reason = "not all encrypted rooms know of the sign-out yet";
            return Err(Refusal::new(ErrorCode::Unavailable, reason).retry_after(1_000));
        }
        ownership::delete_of_user(&*self.store, user).await.map_err(store_failed)
    }

    /// Carries out the checks that are placed on this server. Never returns.
    pub async fn run_checks(self) {
        let requested = async {
            let mut seen = HashSet::new();
            loop {
                sleep(INTERVAL).await;
                log_failure(self.check_requested(&mut seen).await);
            }
        };
        let everybody = async {
            loop {
                sleep(INTERVAL).await;
                // By a clock that is ahead, all sign-ins have expired.
                if self.clock.trusted_now().is_some() {
                    log_failure(self.check_everybody().await);
                    sleep(FULL_INTERVAL - INTERVAL).await;
                }
            }
        };
        tokio::join!(Box::pin(requested), Box::pin(everybody));
    }

    fn own_slots(&self) -> Vec<u128> {
        (0..SLOTS).filter(|slot| self.rooms.is_home(*slot)).collect()
    }

    async fn check_requested(&self, seen: &mut HashSet<RecordId>) -> Result<(), StoreError> {
        let mut checks: Vec<KeyCheck> = Vec::new();
        for slot in self.own_slots() {
            checks.extend(self.records::<KeyCheck>().list(slot).await?);
        }
        let due = std::mem::replace(seen, checks.iter().map(|check| check.id).collect());
        checks.retain(|check| due.contains(&check.id));
        for check in checks {
            let done = match check.subject {
                CheckSubject::User(user) => self.check_user(user).await,
                CheckSubject::Room(room) => self.clear_if_deleted(room).await.map(|()| true),
            };
            if done == Ok(true) {
                self.records::<KeyCheck>().delete(check.key()).await?;
            }
            log_failure(done);
        }
        Ok(())
    }

    async fn check_everybody(&self) -> Result<(), StoreError> {
        for slot in self.own_slots() {
            let mut next = Some(0);
            while let Some(from) = next {
                let owners = self.records::<KeyOwner>().list_from(slot, from).await?;
                next = owners.get(MAX_DOCUMENTS - 1).and_then(|last| last.user.as_u128().checked_add(1));
                for KeyOwner { user } in owners {
                    self.announce_changes(user).await;
                }
            }
        }
        Ok(())
    }

    /// Returns whether nothing is left to do.
    async fn check_user(&self, user: UserId) -> Result<bool, StoreError> {
        let Some(read) = self.records::<UserKeys>().get((user.as_u128(), 0)).await? else { return Ok(true) };
        let devices = BTreeSet::from_iter(self.signed_in(&read.key_box).await?);
        let has_news = read.has_changed || !read.devices.is_subset(&devices);
        let rooms = if has_news { self.rooms_ever_of(user).await? } else { read.untold.clone() };
        let untold = self.tell_rooms(user, rooms).await;
        for gone in &read.devices - &devices {
            self.records::<DevicePackages>().delete((user.as_u128(), gone.as_u128())).await?;
        }
        let told = UserKeys { devices, has_changed: false, untold, ..read.clone() };
        let unless_changed = |now: Option<UserKeys>| (now.as_ref() == Some(&read)).then(|| told.clone());
        let is_stored = told == read || self.records().change(read.key(), unless_changed).await?.is_some();
        Ok(is_stored && told.untold.is_empty())
    }

    /// Returns those that have failed.
    async fn tell_rooms(&self, user: UserId, rooms: Vec<RoomId>) -> Vec<RoomId> {
        let tell = |room| async move {
            let error =
                self.tell_room(user, room).await.err().filter(|error| error.code != ErrorCode::NotFound)?;
            tracing::warn!(room.id = %room, user.id = %user, %error, "a room does not know of changed keys yet");
            Some(room)
        };
        stream::iter(rooms).map(tell).buffer_unordered(CONCURRENT).filter_map(ready).collect().await
    }

    async fn tell_room(&self, user: UserId, room: RoomId) -> Result<(), Refusal> {
        let record = current_room(&*self.store, room).await.map_err(store_failed)?;
        if record.is_some_and(|room| !room.deleted && room.encryption.is_some()) {
            self.rooms.command(room, user, RoomCommand::KeysChanged).await?;
        }
        Ok(())
    }

    /// Also those that the user has left: they keep the keys of a direct room.
    async fn rooms_ever_of(&self, user: UserId) -> Result<Vec<RoomId>, StoreError> {
        let (mut rooms, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            rooms.extend(pager.advance(self.store.rooms_ever_of(user, pager.cursor(), PAGE).await?));
        }
        Ok(rooms)
    }
}

fn log_failure<T>(result: Result<T, StoreError>) {
    if let Err(error) = result {
        tracing::warn!(%error, "can't check the keys of encrypted rooms: trying again");
    }
}
