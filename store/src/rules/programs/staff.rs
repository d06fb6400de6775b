//! Staff: ordinary accounts that a backend may add to its rooms.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use protocol::{Entry, UserId, entry::MembershipChange, unread::joins_with_unread};
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    rules::programs::{backends::BackendId, bots::is_bot},
    traits::{
        accounts::UserRecord,
        documents::{Record, Records},
        kinds::{SLOTS, kind},
    },
};

/// The user whom this entry adds to a room with its earlier messages unread.
pub fn assigned_by(entry: &Entry) -> Option<UserId> {
    let is_membership = entry.kind == protocol::Kind::Membership;
    let body = entry.body.as_ref().filter(|body| is_membership && joins_with_unread(body))?;
    body.parse().ok().map(|change: MembershipChange| change.user)
}

/// Whether an account works for a backend.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// It never was staff.
    None,
    /// It is staff, and can sign in.
    Active,
    /// It was removed from the staff, or is disabled, suspended or erased.
    Absent,
}

/// The backends that an account works for.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Staff {
    /// The account.
    pub user: UserId,
    /// The backends that may use it now.
    pub backends: BTreeSet<BackendId>,
    /// Also those that could earlier. Their events still name the account.
    pub known_to: BTreeSet<BackendId>,
}

impl Staff {
    /// The record of an account that never was staff.
    pub const fn none(user: UserId) -> Self {
        Self { user, backends: BTreeSet::new(), known_to: BTreeSet::new() }
    }

    /// The record of any account.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn of(store: &dyn Store, user: UserId) -> Result<Self, StoreError> {
        let none = Self::none(user);
        if is_bot(user) || BackendId::of_user(user).is_some() {
            return Ok(none);
        }
        Ok(Records::new(store).get(none.key()).await?.unwrap_or(none))
    }

    /// The records of all backends.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn all(store: &dyn Store) -> Result<Vec<Self>, StoreError> {
        let records = Records::<Self>::new(store);
        let reads: Vec<_> = (0..SLOTS).map(|slot| records.list_all(slot)).collect();
        Ok(try_join_all(reads).await?.concat())
    }

    /// The standing of a member of the backend's rooms. An erased account has no record, and counts as former staff.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn standing(
        store: &dyn Store,
        backend: BackendId,
        user: UserId,
    ) -> Result<Standing, StoreError> {
        if is_bot(user) || BackendId::of_user(user).is_some() {
            return Ok(Standing::None);
        }
        let (staff, account) = tokio::try_join!(Self::of(store, user), store.user(user))?;
        Ok(match account {
            Some(account) if account.may_act() && staff.backends.contains(&backend) => Standing::Active,
            Some(account) if account.is_erased() || staff.known_to.contains(&backend) => Standing::Absent,
            Some(_) | None => Standing::None,
        })
    }

    /// An account, if it is or was staff of this backend.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn account_for(
        store: &dyn Store,
        backend: BackendId,
        user: UserId,
    ) -> Result<Option<UserRecord>, StoreError> {
        if !Self::of(store, user).await?.known_to.contains(&backend) {
            return Ok(None);
        }
        store.user(user).await
    }
}

impl Record for Staff {
    kind! {
        name: "staff", owner: ListedUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Mirror("staff"), archive: Omitted("the API keys, staff, hooks and feeds of backends"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128() % SLOTS, self.user.as_u128())
    }
}
