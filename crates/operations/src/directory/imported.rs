//! Finds imported accounts by their e-mail addresses, so that no way in gives their users a second account. These addresses are not
//! confirmed, so the store has no index of them.

use archive::format::Id;
use protocol::UserId;
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::integrations::RecordId,
    traits::{
        accounts::UserRecord,
        documents::Record,
        emails::email_key,
        kinds::{SLOTS, kind},
    },
};

use super::Directory;
use crate::error::{Error, NextStep};

/// The accounts that imports have given one address. An account counts only while it still has that address.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ImportedAddress {
    hash: RecordId,
    users: Vec<UserId>,
}

fn key_of(email: &str) -> (u128, u128) {
    let hash = blake3::derive_key("rookery 2027-01 imported address", email_key(email.trim()).as_bytes());
    let id = u128::from_be_bytes(std::array::from_fn(|at| hash[at]));
    (id % SLOTS, id)
}

impl Record for ImportedAddress {
    kind! {
        name: "imported_address", owner: Server, retention: Permanent, since: V0_4, other_users: RemovedByErasure,
        restore: AsInBackup("readers skip an entry whose subject is gone"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.hash.as_u128() % SLOTS, self.hash.as_u128())
    }
}

/// The imported account with some address. Of several, one that is in use counts first, and a disabled one last.
pub(crate) enum ImportedHolder {
    Claimed(UserRecord),
    /// `is_only`: whether no other account waits for a user with this address.
    Unclaimed {
        account: UserRecord,
        is_only: bool,
    },
    Disabled,
}

/// The record from which an account was last imported.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ImportedUser {
    pub(crate) user: UserId,
    /// A hash of the source.
    pub(crate) source: RecordId,
    /// A hash of the source and the id.
    pub(crate) hash: RecordId,
    pub(crate) id: Id,
    /// Hashes of the user name, the two other names, and the e-mail address.
    pub(crate) seen: [u32; 4],
}

impl Record for ImportedUser {
    kind! {
        name: "imported_user", owner: User, retention: Permanent, since: V0_4, other_users: Absent,
        restore: Custom("imports"), archive: Omitted("what earlier imports remember"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.hash.as_u128())
    }
}

impl Directory {
    pub(crate) async fn imported_holder(&self, email: &str) -> Result<Option<ImportedHolder>, Error> {
        let (accounts, mut unclaimed) = (self.imported_with_address(email).await?, Vec::new());
        let disabled = (!accounts.is_empty()).then_some(ImportedHolder::Disabled);
        for account in accounts.into_iter().filter(|account| !account.is_closed()) {
            if !self.is_claimable(&account).await? {
                return Ok(Some(ImportedHolder::Claimed(account)));
            }
            unclaimed.push(account);
        }
        let is_only = unclaimed.len() == 1;
        Ok(unclaimed.pop().map(|account| ImportedHolder::Unclaimed { account, is_only }).or(disabled))
    }

    pub(crate) async fn imported_with_address(&self, email: &str) -> Result<Vec<UserRecord>, Error> {
        let key = key_of(email);
        let Some(ImportedAddress { users, .. }) = self.store.records().get(key).await? else {
            return Ok(Vec::new());
        };
        let mut accounts = self.store.users(&users).await?;
        accounts.retain(|account| account.email.as_deref().map(key_of) == Some(key));
        Ok(accounts)
    }

    /// Refuses a new account or an invitation for the address of an imported account.
    pub(crate) async fn refuse_imported_address(&self, email: &str) -> Result<(), Error> {
        let reason = match self.imported_holder(email).await? {
            None => return Ok(()),
            Some(ImportedHolder::Unclaimed { .. }) => return Err(Error::NextStep(NextStep::ClaimAccount)),
            Some(ImportedHolder::Claimed(_)) => "already has an account, which its user can sign in to",
            Some(ImportedHolder::Disabled) => {
                "belongs to a disabled account, which an administrator can enable"
            }
        };
        Err(Error::field("email", reason))
    }

    pub(crate) async fn list_imported_address(&self, user: UserId, email: &str) -> Result<(), Error> {
        let key = key_of(email);
        let add = |stored: Option<ImportedAddress>| {
            let mut users = stored.map(|stored| stored.users).unwrap_or_default();
            (!users.contains(&user)).then(|| {
                users.push(user);
                ImportedAddress { hash: RecordId::from_u128(key.1), users }
            })
        };
        self.store.records().change(key, add).await?;
        Ok(())
    }

    pub(crate) async fn unlist_imported_address(&self, account: &UserRecord) -> Result<(), Error> {
        let Some(key) = account.email.as_deref().map(key_of) else { return Ok(()) };
        let remove = |stored: Option<ImportedAddress>| {
            let mut stored = stored?;
            stored.users.retain(|user| *user != account.user);
            Some(stored)
        };
        if self.store.records().change(key, remove).await?.is_some() {
            self.store.records().delete_if(key, |stored: ImportedAddress| stored.users.is_empty()).await?;
        }
        Ok(())
    }

    pub(crate) async fn is_imported(&self, user: UserId) -> Result<bool, Error> {
        Ok(!self.store.records::<ImportedUser>().list(user.as_u128()).await?.is_empty())
    }
}
