//! Single sign-on: users sign in through the operator's OpenID Connect providers.
//!
//! * `identities`: finds, creates, links and unlinks accounts by issuer and subject; `imported`: users who have an imported account;
//! * `grants`: the role and the rooms that groups grant;
//! * `profiles`: the name and the address that follow a provider; `requirement`: single sign-on for everybody;
//! * `checks` and `renewals`: ask the providers whether these sessions are still valid; `logout`: accepts their logouts;
//! * `grace`: suspends users whom no provider confirms;
//! * `removed`: the users of providers that are no longer configured.
//!
//! ```text
//!   authorize ──▶ provider ──▶ sign_in_with_provider ──▶ account, grants, session ◀── checks, logout
//! ```

mod checks;
mod grace;
mod grants;
mod identities;
mod imported;
mod logout;
mod profiles;
mod removed;
mod renewals;
mod requirement;

use std::net::IpAddr;

use identity::oidc::{Attempt, Login, OidcError, Provider};
pub use identity::oidc::{Check, Outcome};
use protocol::{DeviceId, ErrorCode, Millis, RoomId};
use serde::{Deserialize, Serialize};

use super::{NewDevice, SignIns};
use crate::{
    audit::Action,
    credentials::{events::AuthMethod, sign_ins::SignInTokens},
    error::{Error, NextStep},
    policy::Registration,
    principal::{Principal, SignedIn},
    provider_sessions::reauthentication::{Begun, Purpose},
    sessions::{
        confirmation::RECENT,
        pending::{Step, StepSecret},
    },
};

/// The beginning of a sign-in at a provider. Not `Debug`, because of the secret.
pub struct AuthorizationRequest {
    /// The provider's page.
    pub url: String,
    /// The browser keeps it until it is back.
    pub secret: String,
}

/// What a browser has brought back. Not `Debug`, because of the secret.
pub struct ProviderResponse<'a> {
    /// The name of the provider whose callback it has come to.
    pub provider: &'a str,
    /// That of the [`AuthorizationRequest`].
    pub secret: &'a str,
    /// The query string of the callback.
    pub response: &'a str,
}

/// What a user brings to a sign-in, besides the provider's response. Not `Debug`, because of the secrets.
#[derive(Clone, Copy, Default)]
pub struct Arrival<'a> {
    /// The room and the secret of an invitation link.
    pub invite: Option<(RoomId, &'a str)>,
    /// That of [`NextStep::UseProvider`].
    pub link_token: Option<&'a str>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Authorization {
    provider: String,
    /// `None` for a sign-in.
    caller: Option<(DeviceId, Purpose)>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    reauthenticate: bool,
}

impl Step for Authorization {
    const NAME: &'static str = "attempt to sign in";
    const LIFETIME: Millis = 10 * 60_000;
}

impl Authorization {
    fn attempt(&self, secret: &StepSecret) -> Attempt {
        Attempt {
            // The session that the browser happens to have at the provider may be somebody else's.
            asks_again: self.reauthenticate || self.caller.is_some(),
            secret: *secret.bytes(),
            is_confirmation: matches!(self.caller, Some((_, Purpose::Confirm))),
        }
    }
}

impl SignIns {
    /// Begins a sign-in. With `reauthenticate`, the provider is asked not to accept the browser's session there.
    ///
    /// # Errors
    /// `unavailable` if the provider has never been reached.
    pub async fn authorize(
        &self,
        provider: &str,
        address: IpAddr,
        reauthenticate: bool,
    ) -> Result<AuthorizationRequest, Error> {
        let provider = self.directory.provider(provider)?;
        self.begin_authorization(
            provider,
            None,
            self.provider_sessions.take_refusal(address).await? || reauthenticate,
        )
        .await
    }

    /// The same for a signed-in user. Only [`Purpose::Link`] needs a confirmation.
    pub async fn authorize_for(
        &self,
        caller: SignedIn,
        provider: &str,
        purpose: Purpose,
        password: Option<&str>,
    ) -> Result<AuthorizationRequest, Error> {
        let provider = self.directory.provider(provider)?;
        match purpose {
            Purpose::Link => self.sessions.confirm_unless_new(caller, password).await?,
            Purpose::Test => self.server_rights.require_administrator(caller.into()).await?,
            Purpose::Confirm => {}
        }
        self.begin_authorization(provider, Some((caller.device, purpose)), false).await
    }

    /// Completes a sign-in. The first one creates the account.
    ///
    /// # Errors
    /// `not_found` for a used secret; `invalid` for the response to another attempt; `forbidden` if the provider or the operator's limits
    /// refuse the user; `disabled`; `unavailable`; [`Error::NextStep`].
    pub async fn sign_in_with_provider(
        &self,
        response: ProviderResponse<'_>,
        arrival: Arrival<'_>,
        device: NewDevice<'_>,
    ) -> Result<SignInTokens, Error> {
        let signed_in = Box::pin(self.try_sign_in_with_provider(response, arrival, device));
        self.counted(AuthMethod::Provider, signed_in.await)
    }

    /// Completes what [`Self::authorize_for`] has begun. Returns the results of a [`Purpose::Test`].
    ///
    /// # Errors
    /// As [`Self::sign_in_with_provider`]; `taken` if the identity belongs to another account.
    pub async fn finish_authorization(
        &self,
        caller: SignedIn,
        response: ProviderResponse<'_>,
        invite: Option<(RoomId, &str)>,
    ) -> Result<Vec<Check>, Error> {
        let Begun { provider, purpose, attempt, at } =
            self.take_authorization(&response, Some(caller.device)).await?;
        if purpose == Some(Purpose::Test) {
            return match Box::pin(provider.finish(&attempt, response.response, self.clock.now())).await {
                Ok(login) => self
                    .provider_sessions
                    .note_new_credential(caller.user, provider, &login)
                    .await
                    .map(|()| provider.diagnose_login(&login, at)),
                Err(error) => Ok(vec![Outcome::Error.of("sign_in", error)]),
            };
        }
        let login = self.admitted_login(provider, &attempt, response.response, caller.into()).await?;
        if purpose == Some(Purpose::Link) {
            Box::pin(self.link(caller, provider, &login)).await?;
            if let Some(invitation) = self.accounts.invitation_if_valid(invite).await? {
                self.accounts.accept_as_existing_user(caller.user, &invitation).await?;
            }
        } else if self.directory.owner_of(&provider.settings.issuer, login.claims.subject()).await?
            == Some(caller.user)
        {
            self.sessions.note_confirmation(caller.user, caller.device, RECENT).await?;
        } else {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "you have signed in at the provider as another user",
            ));
        }
        Ok(Vec::new())
    }

    /// Tests the configuration of a provider.
    pub async fn test_provider(&self, by: Principal, provider: &str) -> Result<Vec<Check>, Error> {
        self.server_rights.require_administrator(by).await?;
        let provider = self.directory.provider(provider)?;
        let mut checks = Box::pin(provider.diagnose()).await;
        if provider.settings.admits_the_public() {
            let detail = "anybody can have an account at this provider, so it creates accounts only while registration is open: set \
                          domains or groups";
            checks.push(Outcome::Warning.of("admission", detail));
        }
        if self.is_open_beside(provider).await? {
            checks.push(Outcome::Warning.of(
                "admission",
                "registration is open, so anybody can get around domains and groups with a password",
            ));
        }
        for (group, room) in &provider.settings.rooms {
            let room = RoomId::from_u128(*room);
            checks.push(match self.directory.named_room(room).await {
                Ok(found) if found.encryption.is_none() => {
                    Outcome::Ok.of("rooms", format!("the group {group} joins {}", found.name))
                }
                Ok(found) => Outcome::Warning
                    .of("rooms", format!("{} is encrypted, so only its members can add users", found.name)),
                Err(Error::Refused(_)) => Outcome::Warning.of("rooms", format!("no room has the id {room}")),
                Err(error) => return Err(error),
            });
        }
        Ok(checks)
    }

    /// Whether anybody can register with a password, although this provider limits who may enter.
    pub(crate) async fn is_open_beside(&self, provider: &Provider) -> Result<bool, Error> {
        let settings = self.server_rights.settings().await?;
        let is_limited = !provider.settings.domains.is_empty() || !provider.settings.groups.is_empty();
        Ok(is_limited && settings.registration == Registration::Open && settings.sso_required_since.is_none())
    }

    async fn try_sign_in_with_provider(
        &self,
        response: ProviderResponse<'_>,
        arrival: Arrival<'_>,
        device: NewDevice<'_>,
    ) -> Result<SignInTokens, Error> {
        let (begun, address) = (self.take_authorization(&response, None).await?, device.address);
        let Begun { provider, attempt, .. } = &begun;
        let login =
            self.admitted_login(provider, attempt, response.response, Principal::Anonymous(address)).await?;
        if let Some(token) = arrival.link_token {
            if !attempt.asks_again {
                return Err(Error::NextStep(NextStep::Reauthenticate));
            }
            let user = self.links.take_link_token(token).await?;
            let before = self.directory.own_record(user).await?;
            let is_claim = self.directory.is_claimable(&before).await?;
            if is_claim {
                self.refuse_other_imported_user(&before, &login.claims).await?;
            }
            self.claim_identity(user, address, provider, &login.claims).await?;
            if is_claim {
                self.accounts.finish_claim(&before, address).await?;
            }
            self.provider_sessions.expire_strays(user, Millis::MAX).await?;
        }
        let invitation = self.accounts.invitation_if_valid(arrival.invite).await?;
        let mut account =
            Box::pin(self.account_of(provider, &login.claims, invitation.as_ref(), address)).await?;
        let user = account.user;
        if !account.is_closed() {
            self.provider_sessions.check_authentication_time(user, &begun, &login.claims, address).await?;
            Box::pin(self.apply_claims(user, provider, &login.claims)).await?;
            account = self.account_states.lift_suspension(Principal::User(user, address), account).await?;
            if let Some(invitation) = &invitation {
                self.accounts.accept_as_existing_user(user, invitation).await?;
            }
        }
        let tokens = self.start_session(account, device).await?;
        self.provider_sessions.note_provider_session(user, tokens.device, provider, &login).await?;
        Ok(tokens)
    }

    async fn begin_authorization(
        &self,
        provider: &Provider,
        caller: Option<(DeviceId, Purpose)>,
        reauthenticate: bool,
    ) -> Result<AuthorizationRequest, Error> {
        let (secret, step) = (
            StepSecret::random(&*self.random),
            Authorization { provider: provider.settings.name.clone(), caller, reauthenticate },
        );
        let url = Box::pin(provider.authorization_url(&step.attempt(&secret)))
            .await
            .map_err(|error| refusal(provider, error))?;
        self.sessions.store_step(secret.bytes(), step).await?;
        Ok(AuthorizationRequest { url, secret: secret.text() })
    }

    /// The attempt is used up before its code: a provider that sees a code twice revokes the tokens that it has issued for it.
    async fn take_authorization(
        &self,
        response: &ProviderResponse<'_>,
        device: Option<DeviceId>,
    ) -> Result<Begun<'_>, Error> {
        let secret = StepSecret::parse(response.secret).ok_or_else(Authorization::unknown)?;
        let pending = self.sessions.pending_under::<Authorization>(secret.bytes()).await?;
        let (at, step) = (pending.lifetime.from, self.sessions.finish_step(pending).await?);
        let (begun_by, purpose) = step.caller.unzip();
        if step.provider != response.provider || begun_by != device {
            return Err(Error::new(
                ErrorCode::Invalid,
                "this response belongs to another attempt to sign in",
            ));
        }
        Ok(Begun {
            provider: self.directory.provider(&step.provider)?,
            purpose,
            attempt: step.attempt(&secret),
            at,
        })
    }

    /// A user who is refused here also loses the sessions and grants that they have from this provider.
    async fn admitted_login(
        &self,
        provider: &Provider,
        attempt: &Attempt,
        response: &str,
        who: Principal,
    ) -> Result<Login, Error> {
        let finished = Box::pin(provider.finish(attempt, response, self.clock.now())).await;
        if matches!(finished, Ok(_) | Err(OidcError::Unavailable(_))) {
            self.provider_sessions.note_provider_works(provider, finished.is_ok());
        }
        let login = finished.map_err(|error| refusal(provider, error))?;
        let Err(error) = login.claims.admit(&provider.settings) else { return Ok(login) };
        self.audit
            .record(who.action(Action::SessionRefused, &provider.settings.name).with_detail(&error))
            .await;
        if let Some(user) = self.directory.owner_of(&provider.settings.issuer, login.claims.subject()).await?
        {
            Box::pin(self.shut_out(user, provider, &login.claims, &error.to_string())).await?;
        }
        Err(refusal(provider, error))
    }
}

fn refusal(provider: &Provider, error: OidcError) -> Error {
    match error {
        OidcError::Refused(reason) => Error::new(ErrorCode::Forbidden, reason),
        OidcError::Replaced => Error::new(ErrorCode::Forbidden, error.to_string()),
        OidcError::Invalid(reason) => Error::new(ErrorCode::Invalid, reason),
        OidcError::Unavailable(_) | OidcError::RateLimited(_) | OidcError::Failed(_) => {
            let reason = error.to_string();
            tracing::warn!(
                provider = provider.settings.name,
                reason,
                "an identity provider is unavailable or misconfigured"
            );
            // The reason may name hosts of the operator's network.
            let advice =
                "can't be reached, or is not set up correctly: an administrator can test it on their page";
            Error::new(ErrorCode::Unavailable, format!("{} {advice}", provider.settings.label))
        }
    }
}
