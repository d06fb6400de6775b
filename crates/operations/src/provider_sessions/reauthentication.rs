//! Keeps a device that was signed out from coming back with the provider's cookie alone.
//!
//! The server learns who is signing in only from the provider's response. If that rests on an authentication from before the sign-out, the
//! server refuses it, and the next attempt asks the provider to authenticate the user again.
//!
//! An authentication after the sign-out is not enough: GitLab's `auth_time` is the user's latest one on any device. So while a cookie
//! from before may be valid, the authentication has to belong to this attempt.

use std::net::IpAddr;

use identity::oidc::{Attempt, Claims, MAX_AUTHENTICATION_AGE, Provider};
use protocol::{ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{
    Store,
    traits::documents::{Record, Records},
};

use super::{ProviderAccess, ProviderSessions};
use crate::{
    error::{Error, NextStep},
    rate_limits::network_of,
    sessions::pending::Step,
};

/// For this long after a sign-out, the provider has to authenticate the user at each sign-in.
const COOKIE_LIFETIME: Millis = 30 * 24 * 60 * 60_000;
/// The times in a token are whole seconds.
const ROUNDING: Millis = 1_000;

/// A refusal, stored under the client's network. It lets clients go on that don't know [`NextStep::Reauthenticate`].
#[derive(Clone, Serialize, Deserialize)]
struct Refused {}

impl Step for Refused {
    const NAME: &'static str = "request to authenticate again";
    const LIFETIME: Millis = 10 * 60_000;
}

/// Why a signed-in user goes to a provider.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    /// To sign in through it from now on.
    Link,
    /// Instead of their password, before a grave action.
    Confirm,
    /// An administrator wants to see what it sends.
    Test,
}

/// An authorization that a browser has come back from.
pub(crate) struct Begun<'a> {
    pub(crate) provider: &'a Provider,
    pub(crate) purpose: Option<Purpose>,
    pub(crate) attempt: Attempt,
    pub(crate) at: Millis,
}

impl ProviderSessions {
    /// Call this before devices are signed out from elsewhere: they may be in other hands.
    pub(crate) async fn require_reauthentication(&self, user: UserId) -> Result<(), Error> {
        if self.directory.is_linked(user).await? {
            self.change_access(user, |access| access.signed_out_at = Some(self.clock.now())).await?;
        }
        Ok(())
    }

    /// After a restore, a sign-out since the backup must still hold against the provider's cookie.
    pub(crate) async fn copy_sign_out_time(&self, replaced: &dyn Store, user: UserId) -> Result<(), Error> {
        if let Some(later) =
            Records::<ProviderAccess>::new(replaced).get(ProviderAccess::none(user).key()).await?
        {
            self.change_access(user, |access| access.signed_out_at = later.signed_out_at).await?;
        }
        Ok(())
    }

    /// Whether a sign-in from this network was refused by [`Self::check_authentication_time`] since the last call.
    pub(crate) async fn take_refusal(&self, address: IpAddr) -> Result<bool, Error> {
        match self.sessions.pending_under::<Refused>(&network_of(address).to_be_bytes()).await {
            Ok(pending) => Ok(self.sessions.finish_step(pending).await.is_ok()),
            Err(Error::Refused(_)) => Ok(false),
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn check_authentication_time(
        &self,
        user: UserId,
        Begun { provider, attempt, at: begun_at, .. }: &Begun<'_>,
        claims: &Claims,
        address: IpAddr,
    ) -> Result<(), Error> {
        let Some(signed_out_at) = self.provider_access(user).await?.signed_out_at else { return Ok(()) };
        // Each duration comes from one clock, so the provider's may differ from ours.
        let since_sign_out = self.clock.now().abs_diff(signed_out_at);
        let allowed_age = if attempt.asks_again { MAX_AUTHENTICATION_AGE } else { 0 };
        let of_attempt = self.clock.now().abs_diff(*begun_at) + allowed_age;
        let is_recent = since_sign_out <= COOKIE_LIFETIME;
        let is_fresh = match claims.authenticated_at().map(|at| claims.issued_at().saturating_sub(at)) {
            Some(age) if is_recent => age <= since_sign_out.min(of_attempt) + ROUNDING,
            Some(age) => age <= since_sign_out + ROUNDING,
            None => attempt.asks_again || !is_recent,
        };
        if is_fresh {
            return Ok(());
        }
        if attempt.asks_again {
            let label = &provider.settings.label;
            return Err(Error::new(
                ErrorCode::Forbidden,
                format!("you were signed out: sign out at {label}, too, and then sign in again"),
            ));
        }
        // It fails if another refusal from this network is stored, which does as well.
        _ = self.sessions.store_step(&network_of(address).to_be_bytes(), Refused {}).await;
        Err(Error::NextStep(NextStep::Reauthenticate))
    }
}
