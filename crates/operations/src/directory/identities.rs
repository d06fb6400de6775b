//! The identity providers, and which account each identity belongs to.

use identity::oidc::Provider;
use protocol::{ErrorCode, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::backends::{BackendId, ExternalIdentity},
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
    },
};

use super::Directory;
use crate::error::Error;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IdentityOwner {
    /// A hash of issuer and subject.
    pub(crate) id: u128,
    pub(crate) user: UserId,
    /// The name with which the account is to be created. Simultaneous first sign-ins therefore create the same account.
    pub(crate) name: String,
}

impl IdentityOwner {
    pub(crate) fn key_of(issuer: &str, subject: &str) -> (u128, u128) {
        // An issuer is a URL, and has no zero byte.
        let hash = blake3::derive_key(
            "rookery 2026-12 identity at a provider",
            [issuer, subject].join("\0").as_bytes(),
        );
        let id = u128::from_be_bytes(std::array::from_fn(|at| hash[at]));
        (id % SLOTS, id)
    }
}

impl Record for IdentityOwner {
    kind! {
        name: "identity_owner", owner: Server, retention: Permanent, since: V0_3, other_users: RemovedByErasure,
        restore: Custom("accounts"), archive: Omitted("links to identity providers"),
    }

    fn key(&self) -> (u128, u128) {
        (self.id % SLOTS, self.id)
    }
}

impl Directory {
    /// A user's identities at providers.
    pub(crate) async fn identities(&self, user: UserId) -> Result<Vec<ExternalIdentity>, Error> {
        Ok(if BackendId::of_user(user).is_some() {
            Vec::new()
        } else {
            self.store.records().list(user.as_u128()).await?
        })
    }

    pub(crate) async fn is_linked(&self, user: UserId) -> Result<bool, Error> {
        Ok(!self.identities(user).await?.is_empty())
    }

    pub(crate) async fn refuse_linked(&self, user: UserId) -> Result<(), Error> {
        let Some(identity) = self.identities(user).await?.pop() else { return Ok(()) };
        let reason = match self.provider_of(&identity.issuer) {
            Some(provider) => format!("this account signs in through {}", provider.settings.label),
            None => "this account is linked to an identity provider that the server no longer uses: ask an administrator".into(),
        };
        Err(Error::new(ErrorCode::Forbidden, reason))
    }

    /// The provider with this name, or `not_found`.
    pub fn provider(&self, name: &str) -> Result<&Provider, Error> {
        let found = self.providers.iter().find(|provider| provider.settings.name == name);
        found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such identity provider"))
    }

    /// The provider with this issuer, if it is still configured.
    pub fn provider_of(&self, issuer: &str) -> Option<&Provider> {
        self.providers.iter().find(|provider| provider.settings.issuer == issuer)
    }

    /// From then on, this identity no longer signs in to its account.
    pub(crate) async fn release_identity(&self, identity: &ExternalIdentity) -> Result<(), Error> {
        if self.owner_of(&identity.issuer, &identity.subject).await? == Some(identity.user) {
            self.store
                .records::<IdentityOwner>()
                .delete(IdentityOwner::key_of(&identity.issuer, &identity.subject))
                .await?;
        }
        Ok(())
    }

    pub(crate) async fn owner_of(&self, issuer: &str, subject: &str) -> Result<Option<UserId>, Error> {
        Ok(self
            .store
            .records::<IdentityOwner>()
            .get(IdentityOwner::key_of(issuer, subject))
            .await?
            .map(|owner| owner.user))
    }
}
