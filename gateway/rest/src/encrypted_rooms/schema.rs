//! Copies of the types in [`encryption::api`] for the OpenAPI document. A test compares the fields.
#![expect(dead_code, reason = "these types are only described")]

use utoipa::ToSchema;

/// A value that only devices make and use. The crate `rookery-encryption` defines its fields.
#[derive(ToSchema)]
pub(crate) struct DeviceValue {}

/// 32 bytes.
#[derive(ToSchema)]
#[schema(example = "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")]
pub(crate) struct KeyBytes(String);

/// 16 bytes that name a room key without revealing it.
#[derive(ToSchema)]
#[schema(example = "AAAAAAAAAAAAAAAAAAAAAA==")]
pub(crate) struct KeyId(String);

/// Your keys.
#[derive(ToSchema)]
pub(crate) struct OwnKeys {
    /// Your public keys, and your secret ones sealed for each device. Null until you have made keys.
    key_box: Option<DeviceValue>,
    /// Your devices that are signed in.
    signed_in: Vec<String>,
    /// How many usable key packages of the asking device the server has.
    packages: u64,
    /// Devices that ask for your keys.
    approvals: Vec<DeviceApproval>,
}

/// A new key box, of at most 512 KiB.
#[derive(ToSchema)]
pub(crate) struct KeyBoxRequest {
    /// The version of the stored one, if there is one. Another is a `conflict`.
    replaces: Option<u64>,
    /// The new one.
    key_box: DeviceValue,
}

/// The public keys of a device.
#[derive(ToSchema)]
pub(crate) struct DeviceKeys {
    /// The device's id.
    device: String,
    /// Ed25519.
    signing: KeyBytes,
    /// X25519.
    encryption: KeyBytes,
}

/// What a new device and a confirming one have told each other so far.
#[derive(ToSchema)]
pub(crate) struct DeviceApproval {
    /// The new device.
    keys: DeviceKeys,
    /// Step 1, by the new device: a hash of its keys and its `nonce`.
    commitment: KeyBytes,
    /// Step 2, by the confirming device.
    challenge: Option<KeyBytes>,
    /// Step 3, by the new device.
    nonce: Option<KeyBytes>,
}

/// Key packages. Each adds one device to one room.
#[derive(ToSchema)]
pub(crate) struct KeyPackages {
    /// The packages.
    packages: Vec<DeviceValue>,
}

/// Whose key packages.
#[derive(ToSchema)]
pub(crate) struct PackageClaim {
    /// Members of the room; others are left out.
    users: Vec<String>,
}

/// The encrypted rooms that you have joined.
#[derive(ToSchema)]
pub(crate) struct EncryptedRooms {
    /// All of them.
    rooms: Vec<EncryptedRoom>,
}

/// An encrypted room.
#[derive(ToSchema)]
pub(crate) struct EncryptedRoom {
    /// The room's id.
    room: String,
    /// The key of its newest commit.
    key: KeyId,
    /// Whether it refuses messages until the next commit.
    needs_commit: bool,
}

/// The state of a room's encryption.
#[derive(ToSchema)]
pub(crate) struct GroupState {
    /// The incarnation of the room's log.
    incarnation: u64,
    /// The number of the newest commit; 0 if the room is not encrypted.
    head: u64,
    /// Whether it refuses messages until the next commit.
    needs_commit: bool,
    /// Whether its `history` is `all`.
    shares_history: bool,
    /// Who has joined or is invited; both people of a direct room.
    members: Vec<String>,
    /// The identities of members who are not in the group; of all members while it needs a commit.
    identities: Vec<DeviceValue>,
    /// Consecutive commits, beginning with `from`. If they end before `head`, ask again.
    commits: Vec<CommitSummary>,
}

/// What a device needs of a commit to read the messages behind it.
#[derive(ToSchema)]
pub(crate) struct CommitSummary {
    /// Counts the commits of the room, from 1.
    number: u64,
    /// Its entry in the log.
    seq: u64,
    /// The epoch that it begins.
    epoch: DeviceValue,
    /// The room key of that epoch.
    key: KeyId,
    /// The room key before, sealed with that one.
    last_key: Option<String>,
    /// Whether it has a welcome or shared keys for the asking device.
    is_for_me: bool,
}

/// Consecutive commits.
#[derive(ToSchema)]
pub(crate) struct Commits {
    /// At least the one with the number `from`, if it exists.
    commits: Vec<Commit>,
}

/// A commit, as one device gets it.
#[derive(ToSchema)]
pub(crate) struct Commit {
    /// Counts the commits of the room, from 1.
    number: u64,
    /// The device that has made it.
    device: String,
    /// The MLS commit; null if it starts a new group.
    message: Option<String>,
    /// The MLS welcome, if it adds the asking device.
    welcome: Option<String>,
    /// Older room keys for the asking device.
    shared_keys: Option<String>,
    /// All devices that it has older keys for.
    shared_with: Vec<String>,
    /// Ranges of commits whose room keys its device lacks.
    wanted: Vec<DeviceValue>,
}

/// A new commit, of at most 2 MiB.
#[derive(ToSchema)]
pub(crate) struct CommitRequest {
    /// One more than the room's `head`.
    number: u64,
    /// The MLS commit. Without it, a new group starts.
    message: Option<String>,
    /// The ratchet tree of a new group.
    tree: Option<String>,
    /// The signed MLS group info of the new epoch, without the tree.
    group_info: String,
    /// The MLS welcome for the added devices.
    welcome: Option<String>,
    /// The new room key.
    key: KeyId,
    /// The room key before, sealed with the new one.
    last_key: Option<String>,
    /// Older room keys, each sealed for one device.
    shared_keys: Vec<DeviceValue>,
    /// The new room key and older ones, each sealed for one person's recovery code.
    recovery_keys: Option<Vec<DeviceValue>>,
    /// Ranges of commits whose room keys the sending device lacks.
    wanted: Vec<DeviceValue>,
}

/// Room keys for your recovery code.
#[derive(ToSchema)]
pub(crate) struct RecoveryKeys {
    /// The commit that has them. Without keys: the oldest commit that was searched; ask again for those before it.
    number: u64,
    /// The keys.
    sealed: Option<String>,
}

/// What a device needs to join by itself.
#[derive(ToSchema)]
pub(crate) struct GroupInfo {
    /// The number of the newest commit.
    number: u64,
    /// Its MLS group info.
    group_info: String,
    /// The ratchet tree after it.
    tree: String,
}

/// The public keys of a room's members.
#[derive(ToSchema)]
pub(crate) struct KeyDirectory {
    /// Who has joined or is invited; both people of a direct room.
    members: Vec<MemberKeys>,
}

/// The public keys of a member.
#[derive(ToSchema)]
pub(crate) struct MemberKeys {
    /// The user's id.
    user: String,
    /// Null until they have made keys.
    identity: Option<DeviceValue>,
    /// The certificates of their devices that have the keys and are signed in.
    devices: Vec<DeviceValue>,
}

/// Your keys of one room, for your future devices; at most 512 KiB.
#[derive(ToSchema)]
pub(crate) struct KeyBackup {
    /// 0 if there is none. A new one has one more than the stored one; another number is a `conflict`.
    version: u64,
    /// Sealed with a key in your key box.
    sealed: Option<String>,
}
