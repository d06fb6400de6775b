//! A room's keys and people, sealed on the server for the user's other and future devices.

use protocol::RoomId;
use serde::{Deserialize, Serialize};

use super::{Device, TRIES, account::Account, room::Room, too_many_races};
use crate::{
    api::{Array, Backup},
    bytes::{decode, encode},
    crypto::{Secret, hash},
    error::Error,
    host::Host,
    known_group::KnownGroup,
    room_key::RoomKey,
};

/// Keys that fit into a backup. It needs one for each commit that does not carry the key before it.
const MAX_KEYS: usize = 5_000;

#[derive(Serialize, Deserialize)]
struct Content {
    room: RoomId,
    known: KnownGroup,
    keys: Vec<RoomKey>,
}

impl Content {
    fn open(backup: &Backup, room: RoomId, keys: &[Secret]) -> Option<Self> {
        let plain = keys.iter().find_map(|key| key.open("backup", backup.sealed.as_ref()?))?;
        decode(&plain).ok().filter(|content: &Self| content.room == room)
    }
}

impl Room {
    pub(super) fn is_backed_up(&self, account: &Account) -> bool {
        self.known.is_none() || self.backed_up == Some(self.backup_state(account))
    }

    fn backup_state(&self, account: &Account) -> Array<16> {
        hash("backup state", &(self.incarnation, self.keyring.len(), account.backup_keys.first()))
    }
}

impl<H: Host> Device<H> {
    /// Takes the backup's keys, and its people if this device knows none or has not followed them.
    pub(super) async fn restore(&self, account: &Account, room: &mut Room) -> Result<(), Error> {
        let backup = self.get(room.path("/backup")).await?;
        let Some(content) = Content::open(&backup, room.id, &account.backup_keys) else { return Ok(()) };
        room.keyring.receive(content.keys);
        room.keyring.read_back();
        // A device that was signed out could have written a backup with an earlier key.
        let is_newer = content.known.epoch > room.epoch()
            && !room.is_at(room.keyring.head())
            && Content::open(&backup, room.id, &account.backup_keys[..1]).is_some();
        if room.known.is_none() || is_newer {
            room.take_over(content.known);
        }
        Ok(())
    }

    /// `account` must be newer than the room's keys, or a device that was signed out before they were made could open them.
    pub(super) async fn back_up(&self, account: &Account, room: &mut Room) -> Result<(), Error> {
        for _ in 0..TRIES {
            if room.is_backed_up(account) {
                return Ok(());
            }
            if self.try_back_up(account, room).await? {
                room.backed_up = Some(room.backup_state(account));
            }
        }
        Err(too_many_races())
    }

    async fn try_back_up(&self, account: &Account, room: &mut Room) -> Result<bool, Error> {
        let key = account.backup_keys.first().ok_or(Error::Locked)?;
        let stored: Backup = self.get(room.path("/backup")).await?;
        let old = Content::open(&stored, room.id, &account.backup_keys).map_or_else(Vec::new, |old| old.keys);
        room.keyring.receive(old.clone());
        room.keyring.read_back();
        let known = room.known.clone().unwrap_or_default();
        // Another device may be ahead of this one.
        let newest = room.keyring.commits.last().map(|commit| commit.epoch);
        let ahead = old.into_iter().filter(|key| Some(key.epoch) > newest);
        let keys = ahead.chain(room.keyring.covering(|_| true)).take(MAX_KEYS).collect();
        let plain = encode(&Content { room: room.id, known, keys });
        if stored.sealed.and_then(|sealed| key.open("backup", &sealed)).as_ref() == Some(&plain) {
            return Ok(true);
        }
        let backup = Backup {
            version: stored.version.saturating_add(1),
            sealed: Some(key.seal("backup", &plain, &self.random)),
        };
        self.try_send("PUT", room.path("/backup"), &backup).await
    }
}
