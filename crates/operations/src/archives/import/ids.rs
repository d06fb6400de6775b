//! What the ids of a source stand for on this server, and what else an import remembers for the next one.

use protocol::{RoomId, UserId, WriterId};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::integrations::RecordId,
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
    },
};

use super::Import;
use crate::{archives::Archives, error::Error};

/// Accounts that are read at once.
const PAGE: usize = 200;

/// The user or room for an id of a source. It is stored before them, and outlives them, so that they are created once.
///
/// The first of the hashed parts says what it is: a `user`; a `room`; a `skipped room`, which a plan has left out; or an `undone room`,
/// whose `local` is a random number that is part of the keys of the room's entries from then on. `undoing` alone
/// marks a source whose import is being undone, and `included room` a room that this undo must not keep.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct ImportedId {
    hash: RecordId,
    pub(crate) local: RecordId,
    /// Whether the operator has chosen an existing account or room.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_chosen: bool,
}

impl ImportedId {
    pub(crate) const fn user(&self) -> UserId {
        UserId::from_u128(self.local.as_u128())
    }

    pub(crate) const fn room(&self) -> RoomId {
        RoomId::from_u128(self.local.as_u128())
    }
}

const fn key_of(hash: u128) -> (u128, u128) {
    (hash % SLOTS, hash)
}

impl Record for ImportedId {
    kind! {
        name: "imported_id", owner: Server, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Custom("imports"), archive: Omitted("what earlier imports remember"),
    }

    fn key(&self) -> (u128, u128) {
        key_of(self.hash.as_u128())
    }
}

/// What was done in an imported room, if a restore has lost both that and the import. Repeating the import must not undo it.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub(crate) struct ImportExclusion {
    pub(crate) room: RoomId,
    pub(crate) of: Excluded,
}

/// What an import must not bring back.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Excluded {
    /// The room was deleted.
    Room,
    /// It was made private.
    Publicity,
    /// The message with this key was deleted.
    Message(WriterId),
    /// This user has left, or was removed.
    Member(UserId),
    /// This user was banned.
    Banned(UserId),
}

impl Record for ImportExclusion {
    kind! {
        name: "import_exclusion", owner: Room, retention: Permanent, since: V0_4, other_users: IdsStay,
        restore: Custom("imports"), archive: Omitted("what earlier imports remember"),
    }

    fn key(&self) -> (u128, u128) {
        let id = match self.of {
            Excluded::Room => 0,
            Excluded::Publicity => 1,
            Excluded::Message(key) => key.as_u128(),
            Excluded::Member(user) | Excluded::Banned(user) => user.as_u128(),
        };
        (self.room.as_u128(), id)
    }
}

impl Archives {
    /// Lists the addresses of the accounts that 0.3.0 has imported.
    pub(crate) async fn list_imported_addresses(&self) -> Result<(), Error> {
        for slot in 0..SLOTS {
            for ids in self.store.records::<ImportedId>().list_all(slot).await?.chunks(PAGE) {
                let created = ids.iter().filter(|id| !id.is_chosen).map(ImportedId::user);
                for account in self.store.users(&Vec::from_iter(created)).await? {
                    if let Some(email) = account.email.filter(|_| account.kind.is_person()) {
                        self.directory.list_imported_address(account.user, &email).await?;
                    }
                }
            }
        }
        Ok(())
    }
}

impl Import<'_> {
    /// A hash of the source and these parts. It is a stored format, and so are the parts that callers pass.
    pub(super) fn hash(&self, parts: &[&str]) -> u128 {
        let mut hasher = blake3::Hasher::new();
        for part in [self.source()].iter().chain(parts) {
            hasher.update(&(part.len() as u64).to_be_bytes()).update(part.as_bytes());
        }
        u128::from_be_bytes(*hasher.finalize().as_bytes().first_chunk().expect("a hash has 32 bytes"))
    }

    /// What an earlier import has assigned.
    pub(super) async fn assigned_id(&self, parts: &[&str]) -> Result<Option<ImportedId>, Error> {
        Ok(self.operations.store.records().get(key_of(self.hash(parts))).await?)
    }

    /// Assigns `new` unless there is an id already, and returns the one that counts.
    pub(super) async fn assign_id(
        &self,
        parts: &[&str],
        new: u128,
        is_chosen: bool,
    ) -> Result<ImportedId, Error> {
        let record = ImportedId {
            hash: RecordId::from_u128(self.hash(parts)),
            local: RecordId::from_u128(new),
            is_chosen,
        };
        loop {
            if let Some(earlier) = self.assigned_id(parts).await? {
                return Ok(earlier);
            }
            if self.options.is_dry_run || self.operations.store.records().create(&record).await? {
                return Ok(record);
            }
        }
    }

    pub(super) async fn forget_id(&self, parts: &[&str]) -> Result<(), Error> {
        if !self.options.is_dry_run && self.assigned_id(parts).await?.is_some() {
            self.operations.store.records::<ImportedId>().delete(key_of(self.hash(parts))).await?;
        }
        Ok(())
    }
}
