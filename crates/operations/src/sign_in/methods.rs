//! Which ways to sign in an account has, and which of them count.
//!
//! An account that is linked to an identity provider signs in only through a provider. Otherwise a user whom the provider has disabled
//! would come back with their password.

use protocol::{ErrorCode, UserId};
use store::rules::programs::backends::{BackendId, ExternalIdentity};

use crate::{context::Operations, error::Error, principal::Principal, sign_in::second_factor::PasskeyRecord};

/// The ways in which a user can sign in.
pub struct SignInMethods {
    /// Whether the account has a password, and is not linked.
    pub password: bool,
    /// The identities at providers, each with what the provider calls the user.
    pub identities: Vec<(ExternalIdentity, Option<String>)>,
    /// Whether it has an authenticator app.
    pub totp: bool,
    /// The passkeys, oldest first.
    pub passkeys: Vec<PasskeyRecord>,
    /// The number of unused recovery codes.
    pub recovery_codes: usize,
    /// Whether the last second factor can't be removed.
    pub second_factor_required: bool,
}

impl Operations {
    /// The methods of the caller, or of any user for an administrator.
    pub async fn sign_in_methods(&self, by: Principal, user: UserId) -> Result<SignInMethods, Error> {
        if by.author() != user {
            self.require_administrator(by).await?;
        }
        let (account, identities, factors, permissions) = tokio::try_join!(
            self.person(user),
            self.identities(user),
            self.second_factors(user),
            self.permissions(user)
        )?;
        let mut named = Vec::new();
        for identity in &identities {
            named.push((identity.clone(), self.name_at_provider(user, &identity.issuer).await?));
        }
        Ok(SignInMethods {
            password: !account.password_hash.is_empty() && identities.is_empty(),
            second_factor_required: permissions.second_factor_required && identities.is_empty(),
            identities: named,
            totp: factors.has_totp(),
            recovery_codes: factors.recovery_codes_left(),
            passkeys: factors.passkeys,
        })
    }

    pub(crate) fn require_passwords(&self) -> Result<(), Error> {
        let refusal = || {
            Error::new(
                ErrorCode::Forbidden,
                "this server has no passwords: users sign in through its identity provider",
            )
        };
        self.policy.passwords.then_some(()).ok_or_else(refusal)
    }

    /// A user's identities at providers.
    pub(crate) async fn identities(&self, user: UserId) -> Result<Vec<ExternalIdentity>, Error> {
        Ok(if BackendId::of_user(user).is_some() {
            Vec::new()
        } else {
            self.records().list(user.as_u128()).await?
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

    /// Call this before an account gets a second factor or a provider: from then on, its password alone does not sign in.
    pub(crate) async fn protect(&self, user: UserId) -> Result<(), Error> {
        self.store.set_protected(user, true).await?;
        Ok(())
    }

    /// Call this after such a change, or after a removal. Of two simultaneous changes, the one that writes last reads the other's result.
    pub(crate) async fn settle_protection(&self, user: UserId) -> Result<(), Error> {
        let is_needed = async || {
            let (factors, is_linked) = tokio::try_join!(self.second_factors(user), self.is_linked(user))?;
            Ok::<_, Error>(is_linked || factors.has_any())
        };
        let was_needed = is_needed().await?;
        self.store.set_protected(user, was_needed).await?;
        if !was_needed && is_needed().await? {
            self.store.set_protected(user, true).await?;
        }
        self.users.profile_changed(user);
        Ok(())
    }
}
