//! Imported accounts that wait for their users.

use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    accounts::UserRecord,
    documents::Record,
    kinds::{SLOTS, kind},
};

use super::Directory;
use crate::error::Error;

/// An imported account of a person who has not used their link.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct UnclaimedAccount {
    pub(crate) user: UserId,
    /// Whether the user administers the source.
    pub(crate) is_administrator: bool,
    /// The hash of the link's secret, and when it expires.
    pub(crate) link: Option<([u8; 32], Millis)>,
    /// When that link was mailed to the account's address. Its use then confirms the address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) mailed_at: Option<Millis>,
    /// Whether an import has disabled the account, and nobody has enabled or disabled it since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_disabled_by_import: bool,
}

pub(crate) const fn key_of(user: UserId) -> (u128, u128) {
    (user.as_u128() % SLOTS, user.as_u128())
}

impl Record for UnclaimedAccount {
    kind! {
        name: "unclaimed_account", owner: ListedUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Mirror("claim_links"), archive: Omitted("invitation links and reset links"),
    }

    fn key(&self) -> (u128, u128) {
        key_of(self.user)
    }
}

impl Directory {
    /// Notes that an account, which is created next, waits for its user.
    pub(crate) async fn offer_account(&self, user: UserId, is_administrator: bool) -> Result<(), Error> {
        let claim = UnclaimedAccount {
            user,
            is_administrator,
            link: None,
            mailed_at: None,
            is_disabled_by_import: false,
        };
        Ok(self.store.records().create(&claim).await.map(drop)?)
    }

    pub(crate) async fn note_disabled_by_import(&self, user: UserId) -> Result<(), Error> {
        let note = |stored: Option<UnclaimedAccount>| {
            Some(UnclaimedAccount { is_disabled_by_import: true, ..stored? })
        };
        Ok(self.store.records().change(key_of(user), note).await.map(drop)?)
    }

    pub(crate) async fn claim_of(&self, user: UserId) -> Result<Option<UnclaimedAccount>, Error> {
        Ok(self.store.records().get(key_of(user)).await?)
    }

    /// An account that anybody has got into by other means is claimed, too.
    pub(crate) async fn is_claimable(&self, account: &UserRecord) -> Result<bool, Error> {
        Ok(!account.is_closed()
            && self.is_unused(account).await?
            && self.claim_of(account.user).await?.is_some())
    }

    /// Whether nobody is signed in to an account, or has the means to.
    pub(crate) async fn is_unused(&self, account: &UserRecord) -> Result<bool, Error> {
        Ok(account.password_hash.is_empty()
            && !account.protected
            && self.store.count_sign_ins(account.user).await? == 0)
    }

    pub(crate) async fn claim_link_hash(&self, user: UserId) -> Result<Option<[u8; 32]>, Error> {
        Ok(self.claim_of(user).await?.and_then(|claim| claim.link).map(|(hash, _)| hash))
    }

    /// Every change of the account's state does this.
    pub(crate) async fn revoke_claim_link(&self, user: UserId) -> Result<(), Error> {
        let revoke = |stored: Option<UnclaimedAccount>| {
            let stored = stored.filter(|one| one.link.is_some() || one.is_disabled_by_import)?;
            Some(UnclaimedAccount { link: None, mailed_at: None, is_disabled_by_import: false, ..stored })
        };
        Ok(self.store.records().change(key_of(user), revoke).await.map(drop)?)
    }

    /// Revokes the links of all accounts, and returns their number.
    pub(crate) async fn revoke_claim_links(&self) -> Result<u64, Error> {
        let mut count = 0;
        for UnclaimedAccount { user, link, .. } in self.store.records().list_slots().await? {
            if link.is_some() {
                self.revoke_claim_link(user).await?;
                count += 1;
            }
        }
        Ok(count)
    }
}
