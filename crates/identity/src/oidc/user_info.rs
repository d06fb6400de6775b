//! Calls the UserInfo endpoint. Its failure is a result like any other, because the ID token may be enough.

use std::time::Duration;

use http::{
    Request, StatusCode,
    header::{ACCEPT, AUTHORIZATION},
};
use openidconnect::{AsyncHttpClient, core::CoreProviderMetadata};
use tokio::time::timeout;

use super::{Claims, OidcError, Provider, causes, jwt::Jwt, transport::retry_after, unavailable};

/// Shorter than for other requests: a user waits, or a new refresh token is not stored yet.
const TIMEOUT: Duration = Duration::from_secs(8);

/// How the UserInfo endpoint has responded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UserInfoResult {
    /// With a name, an e-mail address or groups.
    Profile,
    /// With the subject, but no profile. Authelia does that for a disabled user, and AD FS for all users.
    NoProfile,
    /// With 401 or 403: the user is disabled, or the access token is meant for another audience.
    Refused,
    /// With 429, and perhaps with the time to wait.
    RateLimited(Option<Duration>),
    /// Not at all, with another error, or with something else than this user's claims.
    Unavailable,
    /// The provider has no such endpoint.
    NotOffered,
}

pub(super) enum UserInfo {
    Profile(Claims),
    NoProfile,
    Refused(StatusCode),
    Failed(OidcError),
    NotOffered,
}

impl UserInfo {
    pub(super) const fn result(&self) -> UserInfoResult {
        match self {
            Self::Profile(_) => UserInfoResult::Profile,
            Self::NoProfile => UserInfoResult::NoProfile,
            Self::Refused(_) => UserInfoResult::Refused,
            Self::Failed(OidcError::RateLimited(wait)) => UserInfoResult::RateLimited(*wait),
            Self::Failed(_) => UserInfoResult::Unavailable,
            Self::NotOffered => UserInfoResult::NotOffered,
        }
    }

    /// For a caller that can't do without the response. Never [`OidcError::Refused`].
    pub(super) fn error(&self) -> Option<OidcError> {
        match self {
            Self::Refused(status) => Some(outage(&format!(
                "{status}: add groups and e-mail address to the ID token, or check scopes"
            ))),
            Self::Failed(error) => Some(error.clone()),
            Self::Profile(_) | Self::NoProfile | Self::NotOffered => None,
        }
    }
}

impl Provider {
    pub(super) async fn user_info(
        &self,
        metadata: &CoreProviderMetadata,
        token: &str,
        subject: &str,
    ) -> UserInfo {
        let Some(url) = metadata.userinfo_endpoint() else { return UserInfo::NotOffered };
        let fetched = timeout(TIMEOUT, self.fetch_user_info(url.url().as_str(), token, subject)).await;
        fetched.unwrap_or_else(|_| Err(outage("no response in time"))).unwrap_or_else(UserInfo::Failed)
    }

    async fn fetch_user_info(&self, url: &str, token: &str, subject: &str) -> Result<UserInfo, OidcError> {
        let request = Request::get(url)
            .header(ACCEPT, "application/json")
            .header(AUTHORIZATION, format!("Bearer {token}"));
        let request = request.body(Vec::new()).map_err(unavailable)?;
        let response = self.transport.call(request).await.map_err(|error| outage(&causes(&error)))?;
        let claims = match response.status() {
            StatusCode::OK => self.claims_in(response.body()).await?,
            status @ (StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => {
                return Ok(UserInfo::Refused(status));
            }
            StatusCode::TOO_MANY_REQUESTS => return Err(OidcError::RateLimited(retry_after(&response))),
            status => return Err(outage(&status.to_string())),
        };
        if claims.subject() != subject {
            return Err(outage("the response names another subject"));
        }
        Ok(if claims.has_profile(&self.settings) { UserInfo::Profile(claims) } else { UserInfo::NoProfile })
    }

    /// The body is JSON, or a JWT if the client is registered for signed responses.
    async fn claims_in(&self, body: &[u8]) -> Result<Claims, OidcError> {
        match str::from_utf8(body).ok().and_then(Jwt::parse) {
            Some(token) if self.has_signed(&token).await? => Ok(token.claims),
            Some(_) => Err(outage("the response has no valid signature")),
            None => Claims::parse(body).ok_or_else(|| outage("the response is no JSON object")),
        }
    }
}

fn outage(reason: &str) -> OidcError {
    OidcError::Unavailable(format!("the UserInfo endpoint has failed: {reason}"))
}
