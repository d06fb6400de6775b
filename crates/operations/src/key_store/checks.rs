//! When a device with keys is signed out, all encrypted rooms of its user need an MLS commit. This module tells them.
//!
//! The request that signs the device out does that at once. [Jobs](crate::jobs) repeat it after a crash, and every hour for all users,
//! because sessions also expire.

use std::{collections::BTreeSet, future::ready};

use actors::{rooms::RoomCommand, session::Refusal};
use futures_util::{StreamExt, stream};
use protocol::{ErrorCode, RoomId, UserId};
use store::{
    StoreError,
    rules::{encryption::KeyOwner, people::strangers::rooms_ever_of, reading::reader::current_room},
    traits::{
        documents::{MAX_DOCUMENTS, Record},
        kinds::SLOTS,
    },
};

use super::{
    CONCURRENT, KeyStore,
    records::{DevicePackages, UserKeys},
};
use crate::credentials::refusals::store_failed;

impl KeyStore {
    /// Tells a user's rooms about signed-out devices and new keys, if there are any. A failure is logged, and left to a job.
    pub(crate) async fn announce_changes(&self, user: UserId) {
        if let Err(error) = Box::pin(self.check_user(user)).await {
            tracing::warn!(%error, "can't check the keys of encrypted rooms: trying again");
        }
    }

    /// As [`Self::announce_changes`], but fails unless all rooms have been told.
    pub(crate) async fn check(&self, user: UserId) -> Result<(), Refusal> {
        if !Box::pin(self.check_user(user)).await.map_err(store_failed)? {
            let reason = "not all encrypted rooms know of the sign-out yet";
            return Err(Refusal::new(ErrorCode::Unavailable, reason).retry_after(1_000));
        }
        Ok(())
    }

    /// Does [`Self::announce_changes`] for all users who have keys.
    pub(crate) async fn check_everybody(&self) -> Result<(), StoreError> {
        for slot in 0..SLOTS {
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
        // Also the rooms that the user has left, because they keep the keys of a direct room.
        let rooms = if has_news {
            Vec::from_iter(rooms_ever_of(&*self.store, user).await?)
        } else {
            read.untold.clone()
        };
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
}
