//! Direct rooms that one user has left before the other one had made keys.
//!
//! Only the devices of the user who has left can let the other one in. So the room stays in their list of encrypted rooms, and they may
//! use its group, until that is done. They don't become a member again.

use protocol::{RoomId, UserId};
use store::{
    StoreError,
    rules::{encryption::OwedKeys, reading::reader::current_room},
    traits::{documents::Record, members::RoomRecord},
};

use super::KeyStore;

impl KeyStore {
    /// Notes that a user owes the keys of a room; `false` if that was known.
    pub(crate) async fn note_owed(&self, user: UserId, room: RoomId) -> Result<bool, StoreError> {
        self.records().create(&OwedKeys { user, room }).await
    }

    pub(crate) async fn owes_keys(&self, user: UserId, room: RoomId) -> Result<bool, StoreError> {
        Ok(self.records::<OwedKeys>().get(OwedKeys { user, room }.key()).await?.is_some())
    }

    /// The rooms whose keys a user still owes. Forgets the others.
    pub(crate) async fn owed_rooms(&self, user: UserId) -> Result<Vec<RoomRecord>, StoreError> {
        let mut rooms = Vec::new();
        for owed in self.records::<OwedKeys>().list_all(user.as_u128()).await? {
            match current_room(&*self.store, owed.room).await? {
                Some(room)
                    if self.newest_commit(&room).await?.is_some_and(|newest| newest.people == [user]) =>
                {
                    rooms.push(room)
                }
                Some(_) | None => _ = self.records::<OwedKeys>().delete(owed.key()).await?,
            }
        }
        Ok(rooms)
    }
}
