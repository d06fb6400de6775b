//! The documents of encryption.

use std::collections::BTreeSet;

use encryption::{
    api::{Approval, Backup, KeyBox, Package},
    server::{StoredCommit, StoredGroup, StoredSummary},
};
use protocol::{DeviceId, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::encryption::{commit_parent, summary_parent},
    traits::{
        documents::{Lifetime, Record},
        kinds::kind,
    },
};

/// A user's key box, and what their rooms have yet to be told.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UserKeys {
    pub(crate) user: UserId,
    pub(crate) key_box: KeyBox,
    /// Devices that may have keys of rooms. One that is signed out stays here until the rooms are told.
    pub(crate) devices: BTreeSet<DeviceId>,
    /// Whether the key box has changed so that the rooms have to be told.
    #[serde(default)]
    pub(crate) has_changed: bool,
    /// Rooms that could not be told. Only these are tried again, because each time costs a room a commit.
    #[serde(default)]
    pub(crate) untold: Vec<RoomId>,
}

impl Record for UserKeys {
    kind! {
        name: "key_box", owner: User, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("devices store their newer keys again"),
        archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }
}

/// The unused key packages of a device, oldest first.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct DevicePackages {
    pub(crate) user: UserId,
    pub(crate) device: DeviceId,
    pub(crate) packages: Vec<Package>,
}

impl Record for DevicePackages {
    kind! {
        name: "key_packages", owner: User, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("devices store their newer keys again"),
        archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.device.as_u128())
    }
}

/// A new device's request for its user's keys.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct PendingApproval {
    pub(crate) user: UserId,
    pub(crate) approval: Approval,
    pub(crate) lifetime: Lifetime,
}

impl Record for PendingApproval {
    kind! {
        name: "key_approval", owner: User, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it ends within minutes"), archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.approval.keys.device.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

/// A user's sealed keys of a room.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct RoomBackup {
    pub(crate) room: RoomId,
    pub(crate) user: UserId,
    pub(crate) backup: Backup,
}

impl Record for RoomBackup {
    kind! {
        name: "key_backup", owner: RoomAndUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("devices store their newer keys again"),
        archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.user.as_u128())
    }
}

/// Names one of the commits that were sent with a number. The log says which of them counts.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommitName {
    pub(crate) room: RoomId,
    pub(crate) number: u64,
    pub(crate) id: u64,
}

impl CommitName {
    pub(crate) fn key(self) -> (u128, u128) {
        (commit_parent(self.room, self.number), self.id.into())
    }
}

/// A commit, with all that its [`SummaryRecord`] needs.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct CommitRecord {
    pub(crate) name: CommitName,
    pub(crate) commit: StoredCommit,
    pub(crate) summary: StoredSummary,
    pub(crate) people: Vec<UserId>,
}

impl Record for CommitRecord {
    kind! {
        name: "commit", owner: Commit, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        self.name.key()
    }
}

/// The public state of the group after a commit. It is kept until the next one is in the log.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GroupRecord {
    pub(crate) name: CommitName,
    pub(crate) group: StoredGroup,
}

impl Record for GroupRecord {
    kind! {
        name: "commit_group", owner: Commit, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        self.name.key()
    }
}

/// A commit that is in the log, by its number. It outlasts its entry, which retention may remove.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SummaryRecord {
    pub(crate) name: CommitName,
    pub(crate) seq: Seq,
    pub(crate) summary: StoredSummary,
    /// Who is in the group after it.
    pub(crate) people: Vec<UserId>,
}

impl SummaryRecord {
    pub(crate) fn key_of(room: RoomId, number: u64) -> (u128, u128) {
        (summary_parent(room, number), number.into())
    }
}

impl Record for SummaryRecord {
    kind! {
        name: "commit_summary", owner: Commit, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("encryption keys, and that a room is encrypted"),
    }

    fn key(&self) -> (u128, u128) {
        Self::key_of(self.name.room, self.name.number)
    }
}
