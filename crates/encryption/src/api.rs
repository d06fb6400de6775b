//! What devices and the server exchange as JSON. Nothing here is secret from the server.

pub use protocol::encryption::MAX_PEOPLE;
use protocol::{DeviceId, Incarnation, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

pub use crate::{
    bytes::{Array, Bytes, KeyId, PublicKey, Signature},
    identity::{Certificate, DeviceKeys, Identity, Package},
    key_box::KeyBox,
    room_key::Epoch,
};

/// Opens one sealed entry. The server gets it only in a report.
pub type MessageKey = Array<32>;

/// Most devices that have the keys of one person.
pub const MAX_DEVICES: usize = 10;
/// Most unused key packages of one device.
pub const MAX_PACKAGES: usize = 40;
/// Most ranges in [`NewCommit::wanted`].
pub const MAX_WANTED: usize = 64;
/// Most bytes of a [`NewCommit`] as JSON: the start of a group with all devices that a room can have.
pub const MAX_COMMIT_BYTES: usize = 2 << 20;
/// Most bytes of a [`NewKeyBox`] or a [`Backup`] as JSON.
pub const MAX_SEALED_BYTES: usize = 512 << 10;

/// The answer to `GET /v1/me/keys`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct OwnKeys {
    /// `None` until the user has made keys.
    pub key_box: Option<KeyBox>,
    /// The user's devices that are signed in, and those that keep their keys until they sign in again.
    pub signed_in: Vec<DeviceId>,
    /// How many usable key packages of the asking device the server has.
    pub packages: usize,
    /// Signed-in devices that ask for the keys.
    pub approvals: Vec<Approval>,
}

/// The body of `PUT /v1/me/keys`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NewKeyBox {
    /// The version of the stored key box, if there is one. Another is a `conflict`.
    pub replaces: Option<u64>,
    /// The new one.
    pub key_box: KeyBox,
}

/// The body of `PUT /v1/me/keys/approvals`: what a new device and a confirming one have told each other so far.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Approval {
    /// The new device.
    pub keys: DeviceKeys,
    /// Step 1, by the new device: a hash of its keys and its `nonce`.
    pub commitment: Array<32>,
    /// Step 2, by the confirming device: a random number.
    pub challenge: Option<Array<32>>,
    /// Step 3, by the new device.
    pub nonce: Option<Array<32>>,
}

/// The body of `POST /v1/me/keys/packages`, and the answer to [`PackageClaim`].
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Packages {
    /// The packages.
    pub packages: Vec<Package>,
}

/// The body of `POST /v1/rooms/{room}/group/packages`, which uses up one package of each of their devices but the asking one.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PackageClaim {
    /// Members of the room; others are left out.
    pub users: Vec<UserId>,
}

/// The answer to `GET /v1/me/keys/rooms`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct EncryptedRooms {
    /// The encrypted rooms that the user has joined.
    pub rooms: Vec<EncryptedRoom>,
}

/// An encrypted room of a user.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct EncryptedRoom {
    /// The room.
    pub room: RoomId,
    /// The key of its newest commit.
    pub key: KeyId,
    /// As [`GroupState::needs_commit`].
    pub needs_commit: bool,
}

/// The answer to `GET /v1/rooms/{room}/group?from=NUMBER`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GroupState {
    /// The incarnation of the room's log.
    pub incarnation: Incarnation,
    /// The number of the newest commit; 0 if the room is not encrypted.
    pub head: u64,
    /// Whether messages are refused until the next commit, because somebody has left or their keys have changed.
    pub needs_commit: bool,
    /// Whether the room's `history` is `all`.
    pub shares_history: bool,
    /// Who has joined or is invited; both people of a direct room.
    pub members: Vec<UserId>,
    /// The identities of members who are not in the group; of all members while `needs_commit`.
    pub identities: Vec<Identity>,
    /// Consecutive commits, beginning with `from`. If they end before `head`, ask again.
    pub commits: Vec<CommitSummary>,
}

/// What a device needs of a commit to read the messages behind it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitSummary {
    /// Counts the commits of the room: 1, 2, 3, …
    pub number: u64,
    /// Its entry in the log.
    pub seq: Seq,
    /// The epoch that it begins.
    pub epoch: Epoch,
    /// The room key of that epoch.
    pub key: KeyId,
    /// The room key before, sealed with that one.
    pub last_key: Option<Bytes>,
    /// Whether the asking device has made it, or gets a welcome or older keys with it.
    pub is_for_me: bool,
}

/// The answer to `GET /v1/rooms/{room}/group/commits?from=NUMBER`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Commits {
    /// Consecutive commits, beginning with `from`: at least one, if it exists.
    pub commits: Vec<Commit>,
}

/// A commit, as one device gets it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Commit {
    /// As [`CommitSummary::number`].
    pub number: u64,
    /// The device that has made it.
    pub device: DeviceId,
    /// As [`NewCommit::message`].
    pub message: Option<Bytes>,
    /// The MLS welcome, if the commit adds the asking device.
    pub welcome: Option<Bytes>,
    /// Older room keys for the asking device.
    pub shared_keys: Option<Bytes>,
    /// All devices that it has older keys for.
    pub shared_with: Vec<DeviceId>,
    /// As [`NewCommit::wanted`].
    pub wanted: Vec<CommitRange>,
}

/// The commits with the numbers from `first` to `last`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitRange {
    /// The lowest number.
    pub first: u64,
    /// The highest number.
    pub last: u64,
}

/// Something that only one device can open.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedForDevice {
    /// The device.
    pub device: DeviceId,
    /// Encrypted to its [`DeviceKeys::encryption`].
    pub sealed: Bytes,
}

/// Something that only the recovery code of one person can open.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedForRecovery {
    /// The person.
    pub user: UserId,
    /// Encrypted to their [`Identity::recovery`].
    pub sealed: Bytes,
}

/// The answer to `GET /v1/rooms/{room}/group/recovery?upto=NUMBER`: the newest commit up to that number which has keys for the asking
/// user's recovery code.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RecoveryKeys {
    /// That commit, or the oldest one that was searched.
    pub number: u64,
    /// Its [`NewCommit::recovery_keys`] for the user; `None` if no searched commit has any.
    pub sealed: Option<Bytes>,
}

/// The body of `POST /v1/rooms/{room}/group/commits`. The first one switches encryption on.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct NewCommit {
    /// One more than [`GroupState::head`]. Another is a `conflict`.
    pub number: u64,
    /// The MLS commit. `None` starts a new group.
    pub message: Option<Bytes>,
    /// The ratchet tree of a new group.
    pub tree: Option<Bytes>,
    /// The signed MLS group info of the new epoch, without the tree.
    pub group_info: Bytes,
    /// The MLS welcome for the added devices.
    pub welcome: Option<Bytes>,
    /// As [`CommitSummary::key`].
    pub key: KeyId,
    /// As [`CommitSummary::last_key`].
    pub last_key: Option<Bytes>,
    /// Older room keys that `last_key` does not lead to.
    pub shared_keys: Vec<SealedForDevice>,
    /// For each person: the new room key, and older ones that they get with this commit. Commits that release `8844b0a6` has stored have none.
    #[serde(default, deserialize_with = "protocol::input::or_default")]
    pub recovery_keys: Vec<SealedForRecovery>,
    /// Commits whose room keys the sending device lacks.
    pub wanted: Vec<CommitRange>,
}

/// The answer to `GET /v1/rooms/{room}/group/info`: what a device needs to join by itself.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct GroupInfo {
    /// The newest commit.
    pub number: u64,
    /// Its [`NewCommit::group_info`].
    pub group_info: Bytes,
    /// The ratchet tree after it.
    pub tree: Bytes,
}

/// The answer to `GET /v1/rooms/{room}/group/devices`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Directory {
    /// One for each of [`GroupState::members`].
    pub members: Vec<MemberKeys>,
}

/// The public keys of a room's member.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct MemberKeys {
    /// The member.
    pub user: UserId,
    /// `None` until they have made keys.
    pub identity: Option<Identity>,
    /// The devices of their key box that are signed in.
    pub devices: Vec<Certificate>,
}

/// A user's keys of one room, for their future devices: `GET` and `PUT /v1/rooms/{room}/group/backup`.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Backup {
    /// 0 if there is none. A `PUT` names one more than is stored; another is a `conflict`.
    pub version: u64,
    /// Sealed with a key in the key box.
    pub sealed: Option<Bytes>,
}

impl GroupState {
    pub(crate) fn identity(&self, user: UserId) -> Option<&Identity> {
        self.identities.iter().find(|identity| identity.user == user)
    }
}

impl Directory {
    pub(crate) fn member(&self, user: UserId) -> Option<&MemberKeys> {
        self.members.iter().find(|member| member.user == user)
    }

    pub(crate) fn identity(&self, user: UserId) -> Option<&Identity> {
        self.member(user)?.identity.as_ref()
    }

    /// Whether the device is signed in and has its user's keys, of whichever generation its certificate is.
    pub(crate) fn has_device(&self, device: &Certificate) -> bool {
        let same = |own: &Certificate| own.keys == device.keys && own.identity.root == device.identity.root;
        self.member(device.identity.user).is_some_and(|member| member.devices.iter().any(same))
    }
}
