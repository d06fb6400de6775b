//! The key that all members derive for an epoch, and that opens each of its messages.

use protocol::RoomId;
use serde::{Deserialize, Serialize};

use crate::{
    bytes::{Bytes, KeyId, decode, encode},
    crypto::{Random, Secret, hash},
};

/// The time between two commits. A device never goes back to a lower one, whatever happens to the server's log.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Epoch {
    /// Counts the room's MLS groups. A new one follows a broken commit or a restored backup.
    pub group: u64,
    /// The epoch of that group.
    pub epoch: u64,
}

impl Epoch {
    pub(crate) fn next(self) -> Self {
        Self { epoch: self.epoch.saturating_add(1), ..self }
    }

    /// Epoch 0 of a group has only its creator, and is never published.
    pub(crate) fn next_group(self) -> Self {
        Self { group: self.group.saturating_add(1), epoch: 1 }
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RoomKey {
    pub(crate) epoch: Epoch,
    pub(crate) secret: Secret,
}

impl RoomKey {
    /// It covers the epoch, so that nobody can pass an old key off as one that a newcomer may have.
    pub(crate) fn id(&self, room: RoomId) -> KeyId {
        hash("room key id", &(room, self))
    }

    pub(crate) fn seal_last(&self, last: &Self, random: &Random) -> Bytes {
        self.secret.seal("last key", &encode(last), random)
    }

    pub(crate) fn open_last(&self, sealed: &[u8]) -> Option<Self> {
        decode(&self.secret.open("last key", sealed)?).ok().filter(|last: &Self| last.epoch < self.epoch)
    }
}
