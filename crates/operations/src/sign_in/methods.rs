//! Which ways to sign in an account has, and which of them count.
//!
//! An account that is linked to an identity provider signs in only through a provider. Otherwise a user whom the provider has disabled
//! would come back with their password.

use protocol::UserId;
use store::rules::programs::backends::ExternalIdentity;

use super::{SignIns, second_factor::record::PasskeyRecord};
use crate::{error::Error, principal::Principal};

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

impl SignIns {
    /// The methods of the caller, or of any user for an administrator.
    pub async fn sign_in_methods(&self, by: Principal, user: UserId) -> Result<SignInMethods, Error> {
        if by.author() != user {
            self.server_rights.require_administrator(by).await?;
        }
        let (account, identities, factors, permissions) = tokio::try_join!(
            self.directory.person(user),
            self.directory.identities(user),
            self.second_factors(user),
            self.server_rights.permissions(user)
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

    /// Call this before an account gets a second factor or a provider: from then on, its password alone does not sign in.
    pub(super) async fn protect(&self, user: UserId) -> Result<(), Error> {
        self.store.set_protected(user, true).await?;
        Ok(())
    }

    /// Call this after such a change, or after a removal. Of two simultaneous changes, the one that writes last reads the other's result.
    pub(super) async fn settle_protection(&self, user: UserId) -> Result<(), Error> {
        let is_needed = async || {
            let (factors, is_linked) =
                tokio::try_join!(self.second_factors(user), self.directory.is_linked(user))?;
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
