//! Files: what users have uploaded, which bytes belong to it, and which entries of the log show it. The bytes themselves are
//! kept elsewhere, under the id of the file that they were uploaded for.
//!
//! **A file is removed when nothing shows it any more.** Whoever takes away a reason to keep files asks for a check
//! ([`Files::put_file_checks`]), and each new file gets one for the day after its upload. The check looks into the log
//! ([`is_shown`](crate::rules::reading::shown_files::is_shown)), so that a superfluous one does no harm, and a repeated one neither.
//!
//! **Equal bytes are kept once.** [`Files::share_content`] names the files that use them. Whoever wants to use the bytes of
//! another file
//!
//! 1. becomes one of their users,
//! 2. makes sure that the other file is still [`FileState::Ready`] with them.
//!
//! A file is [`FileState::Removed`] before it stops to be a user ([`Files::release_content`]), and the last one deletes the bytes.
//! So either the second step fails, or the removal sees the new user.

use async_trait::async_trait;
use protocol::{FileId, Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};

pub use crate::records::derived::FileUse;
use crate::{Listing, StoreError, traits::enum_names::NamedEnum};

/// After this time, in milliseconds, an upload that is not finished is removed, and so is a file that no message shows.
pub const UNUSED: Millis = 24 * 60 * 60 * 1000;

/// Users of the same bytes that [`Files::share_content`] names.
pub const NAMED_USERS: usize = 8;

/// What a file is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FilePurpose {
    /// Messages of a room.
    Message,
    /// The picture of a user.
    UserAvatar,
    /// The picture of a room.
    RoomAvatar,
}

impl NamedEnum for FilePurpose {
    const NAMES: &'static [(Self, &'static str)] =
        &[(Self::Message, "message"), (Self::UserAvatar, "user_avatar"), (Self::RoomAvatar, "room_avatar")];
}

/// A file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileRecord {
    /// Its id.
    pub file: FileId,
    /// What it is for.
    pub purpose: FilePurpose,
    /// The room that it was uploaded to, and the only one whose messages can show it. Pictures of users have the id 0.
    pub room: RoomId,
    /// Who has uploaded it. Only their messages can show it.
    pub user: UserId,
    /// The name that it was uploaded with. Only pictures of users and rooms, and encrypted files, have none.
    pub name: String,
    /// Its length in bytes; until it is ready, the length that was announced.
    pub size: u64,
    /// When the upload began.
    pub created_at: Millis,
    /// What has become of it.
    pub state: FileState,
    /// Until then, one server works on it.
    pub busy_until: Millis,
    /// Counts the changes of this record.
    pub version: u64,
}

impl FileRecord {
    /// Whether its client has encrypted it.
    pub fn is_encrypted(&self) -> bool {
        self.purpose == FilePurpose::Message && self.name.is_empty()
    }
}

/// What has become of an upload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FileState {
    /// Bytes are missing, or it is being processed.
    Receiving,
    /// It can be used.
    Ready(FileContent),
    /// It can't be used.
    Refused {
        /// Which reason.
        code: String,
        /// The reason for people.
        message: String,
    },
    /// It is being removed, with its bytes if there are any.
    Removed(Option<FileContent>),
}

/// The bytes of a file, and what is known of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileContent {
    /// The file under whose id they are kept.
    pub key: FileId,
    /// BLAKE3 hash of them.
    #[serde(with = "hexadecimal")]
    pub hash: [u8; 32],
    /// The media type.
    #[serde(rename = "type")]
    pub media_type: String,
    /// Pixels of a picture or video.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dimensions: Option<Dimensions>,
    /// For pictures that clients show in place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub picture: Option<PictureInfo>,
    /// Length of sound or video.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_ms: Option<u64>,
}

impl FileContent {
    /// The `hash` of an avatar. Avatars are not shared, so each has one of its own.
    pub fn hash_of_avatar(avatar: FileId) -> [u8; 32] {
        let mut hash = [0; 32];
        hash[..16].copy_from_slice(&avatar.to_bytes());
        hash
    }

    /// The BLAKE3 hash of the stored original, unless it is an avatar.
    pub fn checksum(&self) -> Option<[u8; 32]> {
        Some(self.hash).filter(|hash| *hash != Self::hash_of_avatar(self.key))
    }
}

/// How large a picture or video is on a screen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dimensions {
    /// From left to right.
    pub width: u32,
    /// From top to bottom.
    pub height: u32,
}

/// How a picture is shown before it is loaded whole.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PictureInfo {
    /// A few bytes that show a blurred picture, in base64.
    pub preview: String,
    /// Whether a smaller picture is kept beside it.
    pub has_small: bool,
    /// Whether one of medium size is.
    pub has_large: bool,
    /// Whether it moves. Older servers don't note it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_animated: Option<bool>,
}

impl FileRecord {
    /// The state as stores keep it.
    pub(crate) fn state_text(&self) -> String {
        serde_json::to_string(&self.state).expect("it has string keys")
    }

    /// The inverse of [`Self::state_text`].
    pub(crate) fn parse_state(text: &str) -> Result<FileState, StoreError> {
        serde_json::from_str(text)
            .map_err(|error| StoreError::Corrupt(format!("the state of a file: {error}")))
    }
}

/// Whom files belong to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum FileOwner {
    /// Everything that a user has uploaded.
    User(UserId),
    /// Everything that was uploaded to a room.
    Room(RoomId),
}

impl FileOwner {
    /// The id of the user or room.
    pub(crate) fn to_bytes(self) -> [u8; 16] {
        match self {
            Self::User(user) => user.to_bytes(),
            Self::Room(room) => room.to_bytes(),
        }
    }
}

/// How much files take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FileSpace {
    /// Number of files.
    pub files: u64,
    /// Their size, each counted in full.
    pub bytes: u64,
}

/// What the files of a user or room count as, all of one moment.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct FileUsage {
    /// All of them, with the length that was announced for uploads.
    pub space: FileSpace,
    /// How many of them have no bytes.
    pub empty: u64,
    /// Those whose record was never changed, by id. An upload is changed first when its last byte has arrived.
    pub unchanged: Vec<FileId>,
}

impl FileUsage {
    /// Counts the next file.
    pub(crate) fn add(&mut self, file: FileId, size: u64, version: u64) {
        self.space.files += 1;
        self.space.bytes += size;
        self.empty += u64::from(size == 0);
        self.unchanged.extend((version == 1).then_some(file));
    }
}

/// A request to remove files if nothing shows them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileCheck {
    /// When it is due.
    pub at: Millis,
    /// A file; or a room or a user, for all of their files.
    pub subject: u128,
}

/// The users of the same bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SharedContent {
    /// The file under whose id they are kept.
    pub key: FileId,
    /// Up to [`NAMED_USERS`] other users.
    pub others: Vec<FileId>,
}

/// The keys that are unused after a file has released its bytes, which it had under `key`. `kept` is that of the files which share
/// them.
pub(crate) fn unused_keys(kept: FileId, was_last: bool, key: FileId) -> Vec<FileId> {
    let mut unused = Vec::new();
    if was_last {
        unused.push(kept);
    }
    if kept != key {
        unused.push(key);
    }
    unused
}

/// Files.
#[async_trait]
pub trait Files: Send + Sync {
    /// Stores a new file, and asks for a check at this time.
    async fn create_file(&self, file: &FileRecord, check_at: Millis) -> Result<(), StoreError>;

    /// Several files in the order of `files`.
    async fn files(&self, files: &[FileId]) -> Result<Vec<Option<FileRecord>>, StoreError>;

    /// Replaces name, size, state and `busy_until` if the version is still that of `file`, and raises it. `false` if the record
    /// has changed or is gone.
    async fn change_file(&self, file: &FileRecord) -> Result<bool, StoreError>;

    /// Deletes a record, and which entries show it.
    async fn delete_file(&self, file: &FileRecord) -> Result<(), StoreError>;

    /// The files of a user or room, by id.
    async fn files_of(
        &self,
        owner: FileOwner,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<FileId>, StoreError>;

    /// How much the files of a user or room take, with those that are being uploaded.
    async fn file_space(&self, owner: FileOwner) -> Result<FileSpace, StoreError>;

    /// The same in more detail, which takes longer.
    async fn file_usage(&self, owner: FileOwner) -> Result<FileUsage, StoreError>;

    /// Makes a file a user of the bytes with this hash. The first one says where they are kept.
    async fn share_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<SharedContent, StoreError>;

    /// A file uses the bytes with this hash no longer, which it has under `key`. Returns the keys that nobody uses now: their bytes
    /// can be deleted. Can be repeated.
    async fn release_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<Vec<FileId>, StoreError>;

    /// The entries that show a file, in rising order. Like all tables that are derived from the log, this one may lag behind it.
    /// Ids in messages can be made up, so the file need not exist, or belong to this room.
    async fn file_uses(&self, room: RoomId, file: FileId) -> Result<Vec<Seq>, StoreError>;

    /// The files that entries of one bucket of the log show.
    async fn files_in_bucket(&self, room: RoomId, bucket: u64) -> Result<Vec<FileId>, StoreError>;

    /// Asks for checks at this time: of files, or of all files of a user or room.
    async fn put_file_checks(&self, subjects: &[u128], at: Millis) -> Result<(), StoreError>;

    /// Checks that are due, in no particular order.
    async fn due_file_checks(&self, now: Millis, limit: usize) -> Result<Vec<FileCheck>, StoreError>;

    /// Checks that are due after this time, in no particular order.
    async fn file_checks_after(&self, at: Millis, limit: usize) -> Result<Vec<FileCheck>, StoreError>;

    /// A check is done.
    async fn delete_file_check(&self, check: FileCheck) -> Result<(), StoreError>;
}

/// Hashes as 64 hexadecimal digits.
mod hexadecimal {
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(hash: &[u8; 32], serializer: S) -> Result<S::Ok, S::Error> {
        let text: String = hash.iter().map(|byte| format!("{byte:02x}")).collect();
        serializer.serialize_str(&text)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[u8; 32], D::Error> {
        let text = String::deserialize(deserializer)?;
        let digits = text
            .as_bytes()
            .as_chunks::<2>()
            .0
            .iter()
            .map(|pair| std::str::from_utf8(pair).unwrap_or_default());
        let bytes: Result<Vec<u8>, _> = digits.map(|pair| u8::from_str_radix(pair, 16)).collect();
        let bytes = bytes.map_err(D::Error::custom)?;
        bytes.try_into().map_err(|_| D::Error::custom("a hash has 32 bytes"))
    }
}
