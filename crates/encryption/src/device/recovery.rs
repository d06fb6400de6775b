//! Gets the room keys that commits have sealed to the recovery code. That is possible only while the user enters the code, since no
//! device keeps it.

use protocol::RoomId;

use super::{Device, room::Room, rooms::unless_broken, sharing::RECOVERY_LABEL};
use crate::{api::RecoveryKeys, bytes::decode, crypto::Secret, error::Error, host::Host};

impl<H: Host> Device<H> {
    /// Stores the keys of all rooms of the user that this device lacks.
    pub(super) async fn recover_rooms(&self, code: &Secret) -> Result<(), Error> {
        for listed in self.encrypted_rooms().await? {
            unless_broken(self.recover_room(listed.room, code).await)?;
        }
        Ok(())
    }

    async fn recover_room(&self, room: RoomId, code: &Secret) -> Result<(), Error> {
        let mut room = self.load_room(room).await?;
        self.list_commits(&mut room).await?;
        let mut upto = room.keyring.head();
        // Most keys lead to all earlier ones, so one request is usually enough.
        while let Some(number) = room.newest_without_key(upto) {
            let found: RecoveryKeys = self.get(room.path(&format!("/recovery?upto={number}"))).await?;
            if let Some(plain) = found.sealed.and_then(|sealed| code.decrypt(RECOVERY_LABEL, &sealed)) {
                room.keyring.receive(decode(&plain).unwrap_or_default());
                room.keyring.read_back();
            }
            upto = found.number.min(number).saturating_sub(1);
        }
        self.store_room(&room).await
    }
}

impl Room {
    /// The number of the newest commit up to `upto` whose key is unknown.
    fn newest_without_key(&self, upto: u64) -> Option<u64> {
        let mut commits = self.keyring.commits.iter().filter(|commit| commit.number <= upto);
        commits.rfind(|commit| self.keyring.key(commit).is_none()).map(|commit| commit.number)
    }
}
