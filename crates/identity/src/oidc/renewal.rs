//! Asks a provider whether a user's session is still valid, and what it says of that user now.

use std::time::Duration;

use openidconnect::{AccessToken, OAuth2TokenResponse, RefreshToken, TokenResponse, core::CoreTokenResponse};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{CLOCK_TOLERANCE, Claims, Client, OidcError, Provider, token_error, unavailable};
use crate::Millis;

/// A provider that has failed after this long probably does not answer at all.
const STALL: Duration = Duration::from_secs(5);
/// Such a provider is not asked again for this long, so that it does not hold up the checks at other providers.
const STALL_PAUSE: Duration = Duration::from_secs(2 * 60);

/// What the provider can later be asked with about a session. It is secret, and a stored format.
#[derive(Clone, Serialize, Deserialize)]
pub struct Credential {
    token: Token,
    /// Whether the UserInfo endpoint has ever named this user's groups. If so, their absence there means that the user has none.
    has_groups_in_user_info: bool,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Token {
    Refresh(String),
    /// Without a refresh token, the UserInfo endpoint is asked until the access token expires.
    Access {
        token: String,
        expires_at: Millis,
    },
}

/// The provider has confirmed a session.
pub struct Renewal {
    /// Replaces the last one, which may be used up.
    pub credential: Credential,
    /// What the provider says of the user now; `None` if it has not repeated its claims.
    pub claims: Result<Option<Claims>, OidcError>,
}

impl Credential {
    pub(super) fn of(tokens: &CoreTokenResponse, has_groups_in_user_info: bool, now: Millis) -> Self {
        let expires_at =
            now.saturating_add(tokens.expires_in().unwrap_or_default().as_secs().saturating_mul(1000));
        let token = match tokens.refresh_token() {
            Some(token) => Token::Refresh(token.secret().clone()),
            None => Token::Access { token: tokens.access_token().secret().clone(), expires_at },
        };
        Self { token, has_groups_in_user_info }
    }

    pub(super) const fn has_refresh_token(&self) -> bool {
        matches!(self.token, Token::Refresh(_))
    }
}

impl Provider {
    /// Asks about the session of the user with this subject. `None` if the provider can't be asked with this credential, or not now.
    ///
    /// # Errors
    /// [`OidcError::Refused`] if the session has ended, or the user is disabled; [`OidcError::Replaced`].
    pub async fn renew(
        &self,
        subject: &str,
        credential: Credential,
        now: Millis,
    ) -> Result<Option<Renewal>, OidcError> {
        if self.stalled_at.lock().await.is_some_and(|at| at.elapsed() < STALL_PAUSE) {
            return Ok(None);
        }
        let begun = Instant::now();
        let renewed = self.try_renew(subject, credential, now).await;
        if matches!(renewed, Err(OidcError::Unavailable(_))) && begun.elapsed() >= STALL {
            *self.stalled_at.lock().await = Some(Instant::now());
        }
        renewed
    }

    async fn try_renew(
        &self,
        subject: &str,
        mut credential: Credential,
        now: Millis,
    ) -> Result<Option<Renewal>, OidcError> {
        let client = self.client(&*self.metadata().await?)?;
        let claims = match credential.token.clone() {
            Token::Refresh(token) => {
                let token = RefreshToken::new(token);
                let request = client.exchange_refresh_token(&token).map_err(unavailable)?;
                let tokens = request.request_async(&self.transport).await.map_err(token_error)?;
                if let Some(next) = tokens.refresh_token() {
                    credential.token = Token::Refresh(next.secret().clone());
                }
                self.renewed_claims(&client, &tokens, subject, &mut credential, now).await
            }
            Token::Access { expires_at, .. } if expires_at <= now + CLOCK_TOLERANCE => return Ok(None),
            Token::Access { token, .. } => {
                match self.user_info(&client, AccessToken::new(token), subject).await? {
                    Some(user_info) => Ok(self.combined(None, user_info, &mut credential)),
                    None => return Ok(None),
                }
            }
        };
        Ok(Some(Renewal { credential, claims }))
    }

    async fn renewed_claims(
        &self,
        client: &Client,
        tokens: &CoreTokenResponse,
        subject: &str,
        credential: &mut Credential,
        now: Millis,
    ) -> Result<Option<Claims>, OidcError> {
        if !self.settings.depends_on_claims() {
            // The operator may have removed the rules that have granted something.
            return Ok(Some(Claims::of(&())));
        }
        let claims = match tokens.id_token() {
            Some(token) => Some(self.verified(token, None, now).await?),
            None => None,
        };
        if claims.as_ref().is_some_and(|claims| claims.subject() != subject) {
            return Err(OidcError::Unavailable("the new ID token names another user".into()));
        }
        Ok(match self.user_info(client, tokens.access_token().clone(), subject).await? {
            Some(user_info) => self.combined(claims, user_info, credential),
            None => claims,
        })
    }

    /// `None` if the groups are unknown, because there is no ID token and the UserInfo endpoint never names any.
    fn combined(
        &self,
        id_token: Option<Claims>,
        user_info: Claims,
        credential: &mut Credential,
    ) -> Option<Claims> {
        credential.has_groups_in_user_info |= user_info.groups(&self.settings).is_some();
        let Some(mut claims) = id_token else {
            return credential.has_groups_in_user_info.then_some(user_info);
        };
        if credential.has_groups_in_user_info {
            claims.remove_groups(&self.settings);
        }
        claims.complete_with(user_info);
        Some(claims)
    }
}
