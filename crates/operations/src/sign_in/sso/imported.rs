//! The first sign-in of somebody who has an imported account. It claims that account if the operator trusts the provider's addresses so
//! far, and is refused otherwise.

use std::net::IpAddr;

use identity::oidc::{Claims, Provider};
use protocol::ErrorCode;
use store::traits::accounts::UserRecord;

use super::identities::user_name_of;
use crate::{
    credentials::sign_ins::disabled,
    directory::imported::ImportedHolder,
    error::{Error, NextStep},
    sign_in::SignIns,
};

impl SignIns {
    /// The account that this identity has claimed now. `None` if no import knows its user.
    pub(super) async fn claim_or_refuse_imported(
        &self,
        provider: &Provider,
        claims: &Claims,
        address: IpAddr,
    ) -> Result<Option<UserRecord>, Error> {
        let trusted = claims.trusted_email(&provider.settings);
        if let Some(email) = trusted
            && self.store.user_by_email(email).await?.is_some()
        {
            // The account that has confirmed the address counts first.
            return Ok(None);
        }
        // An address that is not verified claims nothing, but it is enough to refuse.
        let holder = match claims.stated_email() {
            Some(email) => self.directory.imported_holder(email).await?,
            None => None,
        };
        match holder {
            Some(ImportedHolder::Unclaimed { account, is_only: true })
                if provider.settings.claim_imported && trusted.is_some() =>
            {
                self.claim_identity(account.user, address, provider, claims).await?;
                self.accounts.finish_claim(&account, address).await.map(|()| Some(account))
            }
            Some(ImportedHolder::Unclaimed { .. }) => Err(Error::NextStep(NextStep::ClaimAccount)),
            Some(ImportedHolder::Claimed(account)) => {
                self.refuse_beside(&account, provider, claims).await.map(|()| None)
            }
            Some(ImportedHolder::Disabled) => Err(disabled().into()),
            None => self.refuse_imported_namesake(provider, claims).await.map(|()| None),
        }
    }

    /// A link that has reached the wrong colleague, or a browser in which they are signed in, must not give them this account.
    pub(super) async fn refuse_other_imported_user(
        &self,
        account: &UserRecord,
        claims: &Claims,
    ) -> Result<(), Error> {
        let holders = self.directory.imported_with_address(claims.stated_email().unwrap_or_default()).await?;
        if holders.is_empty() || holders.iter().any(|holder| holder.user == account.user) {
            return Ok(());
        }
        Err(Error::new(
            ErrorCode::Forbidden,
            "this link is for somebody else: your address belongs to another imported account",
        ))
    }

    /// Where the export or the provider has no addresses, the name is the only sign. Among strangers, it means nothing.
    async fn refuse_imported_namesake(&self, provider: &Provider, claims: &Claims) -> Result<(), Error> {
        let Some(handle) = claims.handles().next().filter(|_| !provider.settings.admits_the_public()) else {
            return Ok(());
        };
        // An import adds a number to a name that is taken or too short.
        for name in [user_name_of(claims.handles()), format!("{handle}-2"), format!("{handle}-3")] {
            let found = self.store.user_by_name(&name).await?;
            let Some(account) =
                found.filter(|account| account.email.is_none() || claims.stated_email().is_none())
            else {
                continue;
            };
            if self.directory.is_claimable(&account).await? {
                return Err(Error::NextStep(NextStep::ClaimAccount));
            } else if account.is_closed() && self.directory.claim_of(account.user).await?.is_some() {
                return Err(disabled().into());
            } else if self.directory.is_imported(account.user).await? {
                self.refuse_beside(&account, provider, claims).await?;
            }
        }
        Ok(())
    }
}
