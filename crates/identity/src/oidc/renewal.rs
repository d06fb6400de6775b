//! Asks a provider whether a user's session is still valid, and what it says of that user now.

use std::time::Duration;

use http::StatusCode;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::{CLOCK_TOLERANCE, Claims, OidcError, Provider, UserInfo, UserInfoResult, tokens::Tokens};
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
    /// Whether the last profile had nothing but groups. If so, an empty profile means that the user has left their last group.
    /// Older versions ignore this field, and drop it.
    #[serde(default)]
    has_only_groups: bool,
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

/// The provider has accepted a session's token. Some providers do that for a disabled user too, which only `user_info` shows.
pub struct Renewal {
    /// Replaces the last one, which may be used up.
    pub credential: Credential,
    /// What the provider says of the user now. `None` or an error if that is too little to apply the operator's rules. A missing
    /// name or e-mail address is unknown, not removed.
    pub claims: Result<Option<Claims>, OidcError>,
    /// How the UserInfo endpoint has responded.
    pub user_info: UserInfoResult,
}

impl Credential {
    pub(super) fn of(tokens: Tokens, user_info: UserInfoResult, now: Millis) -> Self {
        // If the endpoint refuses a new access token, a later refusal says nothing about the user.
        let lifetime = if user_info == UserInfoResult::Refused { 0 } else { tokens.lifetime };
        let token = match tokens.refresh {
            Some(token) => Token::Refresh(token),
            None => Token::Access { token: tokens.access, expires_at: now.saturating_add(lifetime) },
        };
        Self { token, has_groups_in_user_info: false, has_only_groups: false }
    }

    pub(super) const fn has_refresh_token(&self) -> bool {
        matches!(self.token, Token::Refresh(_))
    }
}

impl Provider {
    /// Asks about the session of the user with this subject. `None` if the provider can't be asked with this credential, or not now.
    ///
    /// # Errors
    /// [`OidcError::Refused`] if the session has ended, or the user is disabled; [`OidcError::Replaced`]. After any other error the
    /// session is unconfirmed. Nothing fails once a refresh token has been exchanged.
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
        if matches!(renewed, Err(OidcError::Unavailable(_) | OidcError::Failed(_)))
            && begun.elapsed() >= STALL
        {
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
        let metadata = self.metadata().await?;
        let (id_token, response) = match credential.token.clone() {
            Token::Refresh(token) => {
                let tokens = self.exchange_refresh_token(&metadata, &token).await?;
                credential.token = Token::Refresh(tokens.refresh.unwrap_or(token));
                (tokens.id, self.user_info(&metadata, &tokens.access, subject).await)
            }
            Token::Access { expires_at, .. } if expires_at <= now + CLOCK_TOLERANCE => return Ok(None),
            Token::Access { token, .. } => match self.user_info(&metadata, &token, subject).await {
                UserInfo::NotOffered => return Ok(None),
                UserInfo::Refused(StatusCode::UNAUTHORIZED) => {
                    return Err(OidcError::Refused("the provider no longer accepts its access token".into()));
                }
                response => (None, response.error().map_or(Ok(response), Err)?),
            },
        };
        let user_info = response.result();
        let claims = match self.renewed_id_token(id_token, subject, now).await {
            Err(error) if self.settings.depends_on_claims() => Err(error),
            id_token => self.current_claims(subject, id_token.unwrap_or_default(), response, &mut credential),
        };
        Ok(Some(Renewal { credential, claims, user_info }))
    }

    async fn renewed_id_token(
        &self,
        token: Option<String>,
        subject: &str,
        now: Millis,
    ) -> Result<Option<Claims>, OidcError> {
        let Some(token) = token else { return Ok(None) };
        let claims = self.verify_id_token(&token, None, now).await?;
        if claims.subject() != subject {
            return Err(OidcError::Unavailable("the new ID token names another user".into()));
        }
        Ok(Some(claims))
    }

    /// A missing claim means "none" only if the source that would have named it has responded.
    fn current_claims(
        &self,
        subject: &str,
        id_token: Option<Claims>,
        response: UserInfo,
        credential: &mut Credential,
    ) -> Result<Option<Claims>, OidcError> {
        let settings = &self.settings;
        let response = match response {
            UserInfo::NoProfile if credential.has_only_groups => {
                UserInfo::Profile(Claims::of_subject(subject))
            }
            response => response,
        };
        let (has_id_token, result, error) = (id_token.is_some(), response.result(), response.error());
        let mut claims = id_token.unwrap_or_else(|| Claims::of_subject(subject));
        if let UserInfo::Profile(profile) = response {
            claims.remove_outdated(&profile, settings);
            self.add_profile(&mut claims, profile, credential);
        }
        let has_all_sources =
            has_id_token && matches!(result, UserInfoResult::Profile | UserInfoResult::NotOffered);
        let knows_groups = if credential.has_groups_in_user_info {
            result == UserInfoResult::Profile
        } else {
            has_id_token && (error.is_none() || claims.settles_groups(settings))
        };
        let is_enough = (knows_groups || !settings.needs_groups()) && claims.settles_domain(settings);
        if has_all_sources || is_enough { Ok(Some(claims)) } else { error.map_or(Ok(None), Err) }
    }

    /// Adds the response of the UserInfo endpoint to the claims of an ID token, and notes where the groups come from.
    pub(super) fn add_profile(&self, claims: &mut Claims, profile: Claims, credential: &mut Credential) {
        credential.has_only_groups = !profile.has_name_or_email();
        credential.has_groups_in_user_info |= profile.groups(&self.settings).is_some();
        if credential.has_groups_in_user_info {
            claims.remove_groups(&self.settings);
        }
        claims.complete_with(profile);
    }
}
