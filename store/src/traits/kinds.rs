//! What each kind of [document](crate::traits::documents) declares about its whole life.
//!
//! A record needs a declaration, and [`kind!`] adds each one to [`Kind::all`]. Erasure, restore, export and the deletion of a room walk
//! that list. It has the kinds of all crates that the program links.

use std::{collections::BTreeSet, sync::LazyLock};

#[doc(hidden)]
pub use inventory::submit;
use protocol::UserId;
use serde::{Serialize, de::DeserializeOwned};

use crate::traits::updates::Release;

/// Lists of the whole server are spread over so many parents, from 0.
pub const SLOTS: u128 = 16;

/// Who owns the documents of a kind, and where their keys name the owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Owner {
    /// The parent is a user.
    User,
    /// The parent is a room.
    Room,
    /// The parent is a user and the id is a room. The document is deleted with either.
    UserAndRoom,
    /// The parent is a room and the id is a user. The document is deleted with either.
    RoomAndUser,
    /// The parent is the [`commit_parent`](crate::rules::encryption::commit_parent) of an encrypted room.
    Commit,
    /// The id is a user, and the parent is that id modulo [`SLOTS`], so that all users with such a document can be listed.
    ListedUser,
    /// The document belongs to the server. Its parent is less than [`SLOTS`].
    Server,
    /// The key names no owner. Only for documents that expire.
    Nobody,
}

/// How long the documents of a kind are kept, unless their owner is deleted first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retention {
    /// Until they are deleted.
    Permanent,
    /// Until their [`Lifetime`](crate::traits::documents::Lifetime) is over.
    Expiring,
}

/// What becomes of users whom a document names besides its owner, when they are erased, or lost in a restore.
#[derive(Debug, Clone, Copy)]
pub enum OtherUsers {
    /// It names none.
    Absent,
    /// It has their ids, which then lead to an erased account.
    IdsStay,
    /// This function removes them: see [`forget`]. Only for documents of the [server](Owner::Server) with the parent 0.
    Removed(fn(&str, &BTreeSet<UserId>) -> Option<String>),
    /// The erasure has a step of its own for them.
    RemovedByErasure,
}

/// What a restore does with the documents of a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restore {
    /// They become those of the replaced database, if the backup has their owner. The report counts the changes under this name.
    Mirror(&'static str),
    /// The same for documents that are a part of others, which are counted instead.
    MirrorUncounted,
    /// They are deleted unless the replaced database has them unchanged. Without one, the report counts them under this name.
    SingleUse(&'static str),
    /// They are deleted if the replaced database lacks them.
    UnlessDeleted,
    /// They depend on other data, so this module of the restore decides.
    Custom(&'static str),
    /// They stay as they are, for this reason.
    AsInBackup(&'static str),
}

/// Whether an export has the documents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Archive {
    /// The archive's format has a record or a field for them.
    Carried,
    /// They are left out, and the report says so in these words.
    Omitted(&'static str),
    /// They are a server's own bookkeeping, which means nothing elsewhere.
    Internal,
}

/// A kind of document. Only [`kind!`] creates one.
#[derive(Debug, Clone, Copy)]
pub struct Kind {
    /// The name in the database. It is a stored format.
    pub name: &'static str,
    /// The documents are deleted with their owner.
    pub owner: Owner,
    /// How long they are kept otherwise.
    pub retention: Retention,
    /// The release that has introduced the kind, or 0.3.0 for an earlier one. None is stored until the update to it is finalised.
    pub since: Release,
    /// How they forget a user.
    pub other_users: OtherUsers,
    /// What a restore does with them.
    pub restore: Restore,
    /// Whether an export has them.
    pub archive: Archive,
    #[doc(hidden)]
    pub __listed: (),
}

inventory::collect!(Kind);

impl Kind {
    /// All kinds, by name.
    pub fn all() -> &'static [Self] {
        static ALL: LazyLock<Vec<Kind>> = LazyLock::new(|| {
            let mut all = Vec::from_iter(inventory::iter::<Kind>.into_iter().copied());
            all.sort_by_key(|kind| kind.name);
            all
        });
        &ALL
    }

    /// The kind with this name, if this program has it.
    pub fn named(name: &str) -> Option<Self> {
        Self::all().iter().find(|kind| kind.name == name).copied()
    }
}

/// Declares the [`Kind`] of a [`Record`](crate::traits::documents::Record), in its `impl`, and adds it to [`Kind::all`]. Every field is required.
#[macro_export]
macro_rules! kind {
    (
        name: $name:literal, owner: $owner:ident, retention: $retention:ident, since: $since:ident,
        other_users: $users:ident $(($forget:expr))?, restore: $restore:ident $(($how:expr))?, archive: $archive:ident $(($what:expr))?,
    ) => {
        const KIND: $crate::traits::kinds::Kind = {
            use $crate::traits::{kinds, updates};
            const DECLARED: kinds::Kind = kinds::Kind {
                name: $name,
                owner: kinds::Owner::$owner,
                retention: kinds::Retention::$retention,
                since: updates::Release::$since,
                other_users: kinds::OtherUsers::$users $(($forget))?,
                restore: kinds::Restore::$restore $(($how))?,
                archive: kinds::Archive::$archive $(($what))?,
                __listed: (),
            };
            const _: () = DECLARED.check();
            kinds::submit!(DECLARED);
            DECLARED
        };
    };
}
pub use kind;

impl Kind {
    /// Refuses, at compile time, a declaration that the walks over all kinds can't follow.
    #[doc(hidden)]
    pub const fn check(&self) {
        let is_permanent = matches!(self.retention, Retention::Permanent);
        let is_mirrored = matches!(self.restore, Restore::Mirror(_) | Restore::MirrorUncounted);
        assert!(
            !is_permanent || !matches!(self.owner, Owner::Nobody),
            "a document without an owner has to expire"
        );
        assert!(
            !is_mirrored || is_permanent && !matches!(self.owner, Owner::RoomAndUser | Owner::Commit),
            "a restore mirrors only permanent documents of the server, a user or a room"
        );
        assert!(
            !matches!(self.other_users, OtherUsers::Removed(_))
                || is_permanent && matches!(self.owner, Owner::Server),
            "users are removed only from permanent documents of the server"
        );
    }
}

/// A record that lists users.
pub trait ListsUsers: Serialize + DeserializeOwned {
    /// Removes these users, and returns whether it had any.
    fn remove(&mut self, users: &BTreeSet<UserId>) -> bool;
}

/// For [`OtherUsers::Removed`]: a document without these users. `None` if it has none of them, or can't be read.
pub fn forget<R: ListsUsers>(json: &str, users: &BTreeSet<UserId>) -> Option<String> {
    let mut record: R = serde_json::from_str(json).ok()?;
    record.remove(users).then(|| serde_json::to_string(&record).expect("a record has a JSON form"))
}
