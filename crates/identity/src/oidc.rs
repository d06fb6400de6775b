//! Signs users in at an OpenID Connect provider: the authorization code flow with PKCE.
//!
//! * `settings`: what the operator has configured; `vendor`: where providers differ;
//! * `transport`: HTTP requests; `discovery`: the provider's endpoints and keys, in a cache;
//! * `attempt`: the secrets of one sign-in; `claims`: what the provider says of a user, and whether they may enter;
//! * `renewal`: asks whether a session is still valid; `logout`: back-channel logout; `diagnosis`: tests of the configuration.
//!
//! ```text
//!   authorization_url ──▶ browser ──▶ provider ──▶ browser ──▶ finish ──▶ Login ──▶ renew ──▶ renew ──▶ …
//! ```

mod attempt;
mod claims;
mod diagnosis;
mod discovery;
mod logout;
mod renewal;
mod settings;
mod transport;
mod vendor;

use std::{error::Error, time::Duration};

use chrono::DateTime;
use openidconnect::{
    AccessToken, AuthType, AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret,
    EndpointMaybeSet, EndpointNotSet, EndpointSet, IdToken, Nonce, OAuth2TokenResponse, RedirectUrl,
    RequestTokenError, Scope, StandardErrorResponse, SubjectIdentifier, TokenResponse, UserInfoClaims,
    UserInfoError,
    core::{
        CoreAuthPrompt, CoreAuthenticationFlow, CoreClient, CoreClientAuthMethod, CoreErrorResponseType,
        CoreGenderClaim, CoreIdToken, CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm,
        CoreProviderMetadata,
    },
};
use outbound::{GuardedClient, RequestError};
use tokio::{sync::Mutex, time::Instant};

pub use self::{
    attempt::Attempt,
    claims::Claims,
    diagnosis::{Check, Outcome},
    logout::Logout,
    renewal::{Credential, Renewal},
    settings::ProviderSettings,
    transport::outbound_settings,
};
use self::{claims::OtherClaims, discovery::Discovery, transport::Transport, vendor::Vendor};
use crate::Millis;

/// By how much the provider's clock may differ from ours.
const CLOCK_TOLERANCE: Millis = 2 * 60_000;
/// How long ago a user may have authenticated, when they were asked to do it again.
const FRESH: Millis = 10 * 60_000;

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;
type TokenError = RequestTokenError<RequestError, StandardErrorResponse<CoreErrorResponseType>>;

/// Why a provider has not vouched for a user. The texts have no secrets.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum OidcError {
    /// The provider is down, or the configuration is wrong. That says nothing about the user.
    #[error("{0}")]
    Unavailable(String),
    /// The provider, or the operator's limits, refuse the user.
    #[error("{0}")]
    Refused(String),
    /// A later sign-in of the same user has made the refresh token invalid: Dex keeps one for each user.
    #[error("the provider has replaced the refresh token")]
    Replaced,
    /// A client has sent something that the provider has not issued for this request.
    #[error("{0}")]
    Invalid(String),
}

/// A configured provider.
pub struct Provider {
    /// What the operator has configured.
    pub settings: ProviderSettings,
    transport: Transport,
    discovery: Discovery,
    /// When a renewal last failed after a long wait.
    stalled_at: Mutex<Option<Instant>>,
}

/// A successful sign-in at the provider.
pub struct Login {
    /// What the provider says of the user.
    pub claims: Claims,
    /// For [`Provider::renew`].
    pub credential: Credential,
}

impl Provider {
    /// Makes no request: a server starts while its provider is down. `client` needs the [`outbound_settings`].
    pub fn new(settings: ProviderSettings, client: GuardedClient) -> Self {
        Self {
            settings,
            transport: Transport(client),
            discovery: Discovery::default(),
            stalled_at: Mutex::default(),
        }
    }

    /// The page of the provider at which the user signs in.
    ///
    /// # Errors
    /// When the provider's endpoints are not known, and can't be discovered.
    pub async fn authorization_url(&self, attempt: &Attempt) -> Result<String, OidcError> {
        let metadata = self.metadata().await?;
        let (client, vendor) = (self.client(&metadata)?, Vendor::of(&self.settings.issuer));
        let (state, nonce, scopes) = (attempt.state(), attempt.nonce(), self.scopes(&metadata));
        let mut request = client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce)
            .set_pkce_challenge(attempt.challenge());
        if attempt.asks_again {
            request = request.add_prompt(vendor.prompt_to_ask_again());
        }
        if attempt.is_confirmation {
            request = request.set_max_age(Duration::ZERO);
        } else if vendor.needs_consent(&scopes) {
            request = request.add_prompt(CoreAuthPrompt::Consent);
        }
        if vendor == Vendor::Google && !attempt.is_confirmation {
            request = request.add_extra_param("access_type", "offline");
        }
        let is_wanted =
            |scope: &String| scope != "openid" && !(attempt.is_confirmation && scope == "offline_access");
        Ok(request.add_scopes(scopes.into_iter().filter(is_wanted).map(Scope::new)).url().0.into())
    }

    /// Completes a sign-in. `response` is the query string with which the provider has sent the browser back.
    ///
    /// # Errors
    /// [`OidcError::Refused`] if the user has cancelled, or the code was used before. The operator's limits are not checked here.
    pub async fn finish(&self, attempt: &Attempt, response: &str, now: Millis) -> Result<Login, OidcError> {
        let code = attempt.code_in(response, &self.settings.issuer)?;
        let client = self.client(&*self.metadata().await?)?;
        let request = client.exchange_code(AuthorizationCode::new(code)).map_err(unavailable)?;
        let tokens = request
            .set_pkce_verifier(attempt.verifier())
            .request_async(&self.transport)
            .await
            .map_err(token_error)?;
        let missing = || OidcError::Unavailable("the provider has sent no ID token".into());
        let mut claims =
            self.verified(tokens.id_token().ok_or_else(missing)?, Some(attempt.nonce()), now).await?;
        if attempt.is_confirmation && claims.authenticated_at().is_some_and(|at| at + FRESH < now) {
            return Err(OidcError::Refused("the provider has not asked you to sign in again".into()));
        }
        let user_info = self.user_info(&client, tokens.access_token().clone(), claims.subject()).await?;
        let has_groups = user_info.as_ref().is_some_and(|more| more.groups(&self.settings).is_some());
        if has_groups {
            claims.remove_groups(&self.settings);
        }
        user_info.into_iter().for_each(|more| claims.complete_with(more));
        Ok(Login { claims, credential: Credential::of(&tokens, has_groups, now) })
    }

    /// The claims of an ID token. One that comes with a refresh needs no nonce.
    async fn verified(
        &self,
        token: &CoreIdToken,
        nonce: Option<Nonce>,
        now: Millis,
    ) -> Result<Claims, OidcError> {
        let token: IdToken<
            OtherClaims,
            CoreGenderClaim,
            CoreJweContentEncryptionAlgorithm,
            CoreJwsSigningAlgorithm,
        > = token.to_string().parse().map_err(unavailable)?;
        let time = DateTime::from_timestamp_millis(now.saturating_sub(CLOCK_TOLERANCE).cast_signed())
            .unwrap_or_default();
        let verify = |metadata: &CoreProviderMetadata| {
            let client = self.client(metadata)?;
            let verifier =
                client.id_token_verifier().set_time_fn(move || time).set_other_audience_verifier_fn(|_| true);
            let claims = match &nonce {
                Some(nonce) => token.claims(&verifier, nonce),
                None => token.claims(&verifier, |_: Option<&Nonce>| Ok(())),
            };
            Ok(claims.map(Claims::of))
        };
        let mut verified = verify(&*self.metadata().await?)?;
        if matches!(verified, Err(ClaimsVerificationError::SignatureVerification(_))) {
            verified = verify(&*self.metadata_with_new_keys().await?)?;
        }
        let claims = verified.map_err(|error| {
            OidcError::Unavailable(format!("the ID token is not valid: {}", causes(&error)))
        })?;
        if claims.subject().trim().is_empty() {
            return Err(OidcError::Unavailable("the ID token has an empty subject".into()));
        }
        if !claims.is_for(&self.settings.client_id) {
            return Err(OidcError::Unavailable("the ID token was issued to another client".into()));
        }
        Ok(claims)
    }

    /// `None` if the provider has no UserInfo endpoint.
    async fn user_info(
        &self,
        client: &Client,
        token: AccessToken,
        subject: &str,
    ) -> Result<Option<Claims>, OidcError> {
        let Ok(request) = client.user_info(token, Some(SubjectIdentifier::new(subject.to_owned()))) else {
            return Ok(None);
        };
        let response: Result<UserInfoClaims<OtherClaims, CoreGenderClaim>, _> =
            request.request_async(&self.transport).await;
        match response {
            Ok(claims) => Ok(Some(Claims::of(&claims))),
            Err(UserInfoError::Response(http::StatusCode::UNAUTHORIZED, ..)) => {
                Err(OidcError::Refused("the provider no longer accepts its access token".into()))
            }
            Err(error) => {
                Err(OidcError::Unavailable(format!("the UserInfo endpoint has failed: {}", causes(&error))))
            }
        }
    }

    fn scopes(&self, metadata: &CoreProviderMetadata) -> Vec<String> {
        if !self.settings.scopes.is_empty() {
            return self.settings.scopes.clone();
        }
        let supported: Vec<&str> =
            metadata.scopes_supported().into_iter().flatten().map(|scope| scope.as_str()).collect();
        Vendor::of(&self.settings.issuer).default_scopes(&supported)
    }

    fn client(&self, metadata: &CoreProviderMetadata) -> Result<Client, OidcError> {
        let ProviderSettings { client_id, client_secret, redirect_uri, .. } = &self.settings;
        let secret = (!client_secret.is_empty()).then(|| ClientSecret::new(client_secret.clone()));
        let accepts_basic = !self.settings.secret_in_body
            && metadata
                .token_endpoint_auth_methods_supported()
                .is_none_or(|methods| methods.contains(&CoreClientAuthMethod::ClientSecretBasic));
        Ok(CoreClient::from_provider_metadata(metadata.clone(), ClientId::new(client_id.clone()), secret)
            .set_auth_type(if accepts_basic { AuthType::BasicAuth } else { AuthType::RequestBody })
            .set_redirect_uri(RedirectUrl::new(redirect_uri.clone()).map_err(unavailable)?))
    }
}

fn token_error(error: TokenError) -> OidcError {
    let RequestTokenError::ServerResponse(response) = error else {
        return OidcError::Unavailable(format!("the token endpoint has failed: {}", causes(&error)));
    };
    match response.error().as_ref() {
        // Dex reports a revoked refresh token as `invalid_request`.
        "invalid_request"
            if response
                .error_description()
                .is_some_and(|text| text.contains("claimed by another client")) =>
        {
            OidcError::Replaced
        }
        "invalid_grant" | "invalid_request" | "access_denied" | "interaction_required" => {
            OidcError::Refused(format!("the provider has refused: {response}"))
        }
        "invalid_client" | "unauthorized_client" => OidcError::Unavailable(format!(
            "the provider does not accept client_id and client_secret, or it needs secret_in_body: {response}"
        )),
        _ => OidcError::Unavailable(format!("the token endpoint has failed: {response}")),
    }
}

fn unavailable(error: impl Error) -> OidcError {
    OidcError::Unavailable(causes(&error))
}

/// The error with its causes, of which the library shows only the first.
fn causes(error: &dyn Error) -> String {
    let all = std::iter::successors(error.source(), |&cause| cause.source());
    all.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
