//! Encrypted rooms: what follows from their logs, and where their [`documents`](crate::traits::documents) are. The store does not
//! interpret keys and commits.

use protocol::{
    RoomId, Seq, UserId,
    encryption::CommitEntry,
    entry::{Durability, Membership, Visibility},
};
use serde::{Deserialize, Serialize};

pub use crate::records::rooms::RoomEncryption;
use crate::{
    StoreError,
    rules::programs::{backends::BackendId, integrations::RecordId},
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
        members::{MemberRecord, MemberState, RoomRecord},
    },
};

/// Summaries with one parent, which are read together.
const SUMMARIES_PER_PARENT: u64 = 128;

/// The parent of all commits that were sent with this number. Commits are large, so each number has its own partition.
pub fn commit_parent(room: RoomId, number: u64) -> u128 {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 parent of a commit");
    let mut id = [0; 16];
    hasher.update(&room.to_bytes()).update(&number.to_be_bytes()).finalize_xof().fill(&mut id);
    u128::from_be_bytes(id)
}

/// The parent of the summary with this number: the [`commit_parent`] of the first one there.
pub fn summary_parent(room: RoomId, number: u64) -> u128 {
    commit_parent(room, number - number.saturating_sub(1) % SUMMARIES_PER_PARENT)
}

/// Lists a user who has a key box.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct KeyOwner {
    /// The user.
    pub user: UserId,
}

impl Record for KeyOwner {
    kind! {
        name: "key_owner", owner: ListedUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("readers skip an entry whose subject is gone"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128() % SLOTS, self.user.as_u128())
    }
}

/// A direct room that a user has left while the other one still waits for its keys. Only the user's devices can give them.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct OwedKeys {
    /// Who has left.
    pub user: UserId,
    /// The room.
    pub room: RoomId,
}

impl Record for OwedKeys {
    kind! {
        name: "owed_keys", owner: UserAndRoom, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.room.as_u128())
    }
}

/// A job of release `8844b0a6`. Later versions only read it, and move it into their job queue.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct KeyCheck {
    /// Random.
    pub id: RecordId,
    /// What to look at.
    pub subject: CheckSubject,
}

/// What a [`KeyCheck`] is about.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CheckSubject {
    /// The user may have new keys, or fewer devices.
    User(UserId),
    /// The room may be deleted.
    Room(RoomId),
}

impl Record for KeyCheck {
    kind! {
        name: "key_check", owner: Server, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("the work is checked again before it is done"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.id.as_u128() % SLOTS, self.id.as_u128())
    }
}

/// The column `encryption` of a room.
#[derive(Serialize, Deserialize)]
struct Column {
    newest: RoomEncryption,
    /// The room's when this was written. Releases before `8844b0a6` raised the room's, and left this one.
    applied_seq: Seq,
}

/// Encryption.
impl RoomRecord {
    /// Whether it is of a kind that can be encrypted. A backend has to read its rooms.
    pub fn is_encryptable(&self) -> bool {
        self.visibility != Visibility::Public
            && self.durability == Durability::Durable
            && BackendId::of_room(self.room).is_none()
    }

    /// The number of the newest commit; 0 if it is not encrypted.
    pub fn commits(&self) -> u64 {
        self.encryption.as_ref().map_or(0, |newest| newest.number)
    }

    /// Whether this user may have its keys. Who leaves a direct room is brought back by the next message.
    pub fn may_have_keys(&self, member: &MemberRecord) -> bool {
        matches!(member.state, MemberState::Joined | MemberState::Invited)
            || (self.visibility == Visibility::Direct && member.is_known())
    }

    /// Applies the `commit` entry `seq`.
    pub fn apply_commit(&mut self, commit: &CommitEntry, seq: Seq) {
        let outdated_seq = self.encryption.as_ref().map_or(0, |last| last.outdated_seq);
        let (number, key, id) = (commit.number, commit.key.clone(), commit.id);
        self.encryption = Some(RoomEncryption { number, key, id, seq, outdated_seq });
        if commit.needs_commit {
            self.outdate_key(seq);
        }
    }

    /// Applies the membership entry `seq` to the keys.
    pub fn apply_membership(&mut self, change: Membership, seq: Seq) {
        let is_removal = matches!(change, Membership::Left | Membership::Kicked | Membership::Banned);
        if is_removal && self.visibility != Visibility::Direct {
            self.outdate_key(seq);
        }
    }

    /// From the entry `seq` on, an encrypted room needs a commit.
    pub fn outdate_key(&mut self, seq: Seq) {
        if let Some(newest) = &mut self.encryption {
            newest.outdated_seq = newest.outdated_seq.max(seq);
        }
    }

    pub(crate) fn encryption_column(&self) -> Option<String> {
        let column = Column { newest: self.encryption.clone()?, applied_seq: self.applied_seq };
        Some(serde_json::to_string(&column).expect("it has a JSON form"))
    }

    /// If a release before `8844b0a6` has changed the room, it may have removed somebody, or passed over a commit. Then the key is
    /// outdated, and readers replay the log from before that change.
    pub(crate) fn with_encryption_column(mut self, json: Option<String>) -> Result<Self, StoreError> {
        let Some(json) = json else { return Ok(self) };
        let Column { newest, applied_seq } = serde_json::from_str(&json)
            .map_err(|error| StoreError::Corrupt(format!("room {}: encryption: {error}", self.room)))?;
        self.encryption = Some(newest);
        if applied_seq < self.applied_seq {
            self.outdate_key(self.applied_seq);
            self.applied_seq = applied_seq;
        }
        Ok(self)
    }
}
