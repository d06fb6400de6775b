//! Tests a provider's configuration for an administrator, and names what is wrong.

use http::{Request, header::LOCATION};
use openidconnect::{
    AsyncHttpClient, Scope,
    core::{CoreAuthPrompt, CoreAuthenticationFlow, CoreProviderMetadata},
};
use serde::Serialize;

use super::{Attempt, Client, Login, OidcError, Provider, UserInfoResult, Vendor, unavailable};
use crate::Millis;

/// Nothing that is done with it can succeed, so its secret may be known.
const PROBE: Attempt = Attempt { secret: [0; 32], asks_again: false, is_confirmation: false };
/// Allows for times in whole seconds, and for the time that the provider needs to issue a token.
const ISSUE_TOLERANCE: Millis = 5_000;

/// The result of one test.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// What was tested. It is a public name.
    pub name: &'static str,
    /// Whether it has passed.
    pub outcome: Outcome,
    /// What was found, and what to do about it.
    pub detail: String,
}

/// Whether a test has passed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It has.
    Ok,
    /// Something may be wrong, or only a part works.
    Warning,
    /// Users can't sign in.
    Error,
}

impl Outcome {
    /// The check with this outcome.
    pub fn of(self, name: &'static str, detail: impl ToString) -> Check {
        Check { name, outcome: self, detail: detail.to_string() }
    }
}

impl Provider {
    /// Tests what can be tested without a user.
    pub async fn diagnose(&self) -> Vec<Check> {
        let discovered = self.discover().await.and_then(|metadata| Ok((self.client(&metadata)?, metadata)));
        let (client, metadata) = match discovered {
            Ok(discovered) => discovered,
            Err(error) => return vec![Outcome::Error.of("discovery", error)],
        };
        let keys = match metadata.jwks().keys().len() {
            0 => Outcome::Warning
                .of("keys", "the provider publishes no key, so it can only sign with the client secret"),
            count => Outcome::Ok.of("keys", format!("published keys: {count}")),
        };
        let (credentials, redirect) =
            tokio::join!(self.probe_credentials(&metadata), self.probe_redirect(&client, &metadata));
        vec![
            Outcome::Ok.of("discovery", "the provider is reachable, and names the configured issuer"),
            keys,
            credentials.unwrap_or_else(|error| Outcome::Error.of("client", error)),
            redirect.unwrap_or_else(|error| Outcome::Warning.of("redirect_uri", error)),
        ]
    }

    /// What a trial sign-in shows. It has begun at `asked_at`, with [`Attempt::asks_again`].
    pub fn diagnose_login(&self, login: &Login, asked_at: Millis) -> Vec<Check> {
        let claims = &login.claims;
        let (settings, claim) = (&self.settings, &self.settings.groups_claim);
        let admission = match claims.admit(settings) {
            Ok(()) => Outcome::Ok.of("admission", "this user may enter"),
            Err(error) if !settings.domains.is_empty() && claims.trusted_email(settings).is_none() => {
                Outcome::Error.of(
                    "admission",
                    format!("{error}. If users can't change their address at the provider, set trust_email"),
                )
            }
            Err(error) => Outcome::Error.of("admission", error),
        };
        let groups = match claims.groups(settings) {
            Some(groups) => Outcome::Ok.of("groups", format!("this user's groups: {}", groups.join(", "))),
            None if !settings.needs_groups() => Outcome::Ok.of("groups", "the configuration needs no groups"),
            None if claims.omits_groups(settings) => {
                Outcome::Warning.of("groups", "this user has too many groups, so the provider has left them out: send only those that are assigned to the application")
            }
            None => Outcome::Warning
                .of("groups", format!("the claim {claim:?} is missing: this user has no group, or the provider has to add that claim")),
        };
        vec![
            Outcome::Ok.of("sign_in", format!("the provider has signed in the subject {}", claims.subject())),
            Outcome::Ok.of("claims", claims.names().join(", ")),
            admission,
            groups,
            diagnose_session(login),
            self.diagnose_reauthentication(login, asked_at),
        ]
    }

    fn diagnose_reauthentication(&self, login: &Login, asked_at: Millis) -> Check {
        // Each duration comes from one clock, so the two clocks may differ.
        let age = login.claims.authenticated_at().map(|at| login.claims.issued_at().saturating_sub(at));
        let elapsed = login.finished_at.saturating_sub(asked_at);
        let finding = match age {
            _ if Vendor::of(&self.settings.issuer) == Vendor::Google => {
                "Google only lets the user choose an account"
            }
            None => "the provider does not say when it has authenticated this user (auth_time)",
            Some(age) if age > elapsed + ISSUE_TOLERANCE => {
                "the provider has not authenticated this user again"
            }
            Some(_) => {
                return Outcome::Ok.of("reauthentication", "the provider has authenticated this user again");
            }
        };
        let advice = "so a lost or shared device may sign in again without a password: end its session at the provider too";
        Outcome::Warning.of("reauthentication", format!("{finding}, {advice}"))
    }

    /// A provider authenticates the client before it looks at the code.
    async fn probe_credentials(&self, metadata: &CoreProviderMetadata) -> Result<Check, OidcError> {
        match self.exchange_code(metadata, &PROBE, "test").await {
            Ok(_) | Err(OidcError::Refused(_) | OidcError::Replaced) => {
                Ok(Outcome::Ok.of("client", "the provider has not objected to client_id and client_secret"))
            }
            Err(error) => Err(error),
        }
    }

    /// With `prompt=none`, a provider sends the browser straight back, but only to a registered URI.
    async fn probe_redirect(
        &self,
        client: &Client,
        metadata: &CoreProviderMetadata,
    ) -> Result<Check, OidcError> {
        let (url, ..) = client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || PROBE.state(), || PROBE.nonce())
            .add_scopes(self.scopes(metadata).into_iter().filter(|scope| scope != "openid").map(Scope::new))
            .set_pkce_challenge(PROBE.challenge())
            .add_prompt(CoreAuthPrompt::None)
            .url();
        let request = Request::get(url.as_str()).body(Vec::new()).map_err(unavailable)?;
        let response = self.transport.call(request).await.map_err(unavailable)?;
        let uri = &self.settings.redirect_uri;
        let location = response.headers().get(LOCATION).and_then(|location| location.to_str().ok());
        let (outcome, detail) = match location.filter(|location| location.starts_with(uri)) {
            Some(location) if location.contains("error=invalid_scope") => (
                Outcome::Error,
                format!(
                    "the client may not ask for the scopes {}: set scopes",
                    self.scopes(metadata).join(" ")
                ),
            ),
            Some(_) => (Outcome::Ok, format!("{uri} is registered")),
            None if response.status().is_client_error() => {
                (Outcome::Error, format!("register the redirect URI {uri} for this client"))
            }
            None => (Outcome::Warning, format!("only a trial sign-in can show whether {uri} is registered")),
        };
        Ok(outcome.of("redirect_uri", detail))
    }
}

/// Whether a disabled user is noticed. A trial with an enabled user can only show which signs there are.
fn diagnose_session(login: &Login) -> Check {
    if !login.credential.has_refresh_token() {
        return Outcome::Warning.of(
            "session",
            "the provider has issued no refresh token, so a disabled user may stay signed in for a day, and everybody has to sign \
             in daily: allow the scope offline_access and the grant type refresh_token for this client",
        );
    }
    let finding = match login.user_info {
        UserInfoResult::Profile => {
            return Outcome::Ok.of(
                "session",
                "a disabled user is noticed if the provider then refuses their refresh token, or withholds their profile at the \
                 UserInfo endpoint: disable a test user to be sure",
            );
        }
        UserInfoResult::NoProfile => "returns no profile",
        UserInfoResult::Refused => "refuses the access token",
        UserInfoResult::RateLimited(_) | UserInfoResult::Unavailable => "has failed",
        UserInfoResult::NotOffered => "does not exist",
    };
    Outcome::Warning.of(
        "session",
        format!(
            "the UserInfo endpoint {finding}, so a disabled user is noticed only if the provider refuses their refresh token: \
             disable a test user to be sure, or set max_session_s"
        ),
    )
}
