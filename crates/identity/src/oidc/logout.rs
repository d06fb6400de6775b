//! Checks the tokens of OpenID Connect Back-Channel Logout 1.0.

use openidconnect::url::form_urlencoded;

use super::{CLOCK_TOLERANCE, Claims, OidcError, Provider, ProviderSettings, jwt::Jwt};
use crate::Millis;

const EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";
/// How long a token without `exp` is accepted. Keycloak before version 24 sends none.
const DEFAULT_LIFETIME: Millis = 10 * 60_000;

/// The provider's message that sessions have ended. It names a user, a session, or both.
#[derive(Debug, PartialEq, Eq)]
pub struct Logout {
    /// The user. Without a `session`, all of their sessions have ended.
    pub subject: Option<String>,
    /// The [session](super::Claims::session).
    pub session: Option<String>,
    /// By the provider's clock. Sessions that began later are not meant, so a repeated message does no harm.
    pub issued_at: Millis,
}

impl Provider {
    /// Checks the form that the provider has posted.
    ///
    /// # Errors
    /// [`OidcError::Invalid`] unless it has a valid logout token for this client.
    pub async fn verify_logout(&self, form: &[u8], now: Millis) -> Result<Logout, OidcError> {
        let field = form_urlencoded::parse(form).find(|(name, _)| name == "logout_token");
        let token = field.ok_or_else(|| invalid("is missing"))?.1;
        let token = Jwt::parse(&token).ok_or_else(|| invalid("is malformed"))?;
        let logout = Logout::of(&token.claims, &self.settings, now)?;
        if self.has_signed(&token).await? {
            Ok(logout)
        } else {
            Err(invalid("is not signed by the provider"))
        }
    }
}

impl Logout {
    fn of(claims: &Claims, settings: &ProviderSettings, now: Millis) -> Result<Self, OidcError> {
        if claims.text("iss") != Some(&settings.issuer) || !claims.has_audience(&settings.client_id) {
            return Err(invalid("has another issuer or audience"));
        }
        let issued_at = claims.time("iat").ok_or_else(|| invalid("is malformed"))?;
        let expires_at = claims.time("exp").unwrap_or(issued_at.saturating_add(DEFAULT_LIFETIME));
        if expires_at < now.saturating_sub(CLOCK_TOLERANCE) {
            return Err(invalid("has expired"));
        }
        let [subject, session] = ["sub", "sid"].map(|claim| claims.text(claim).map(str::to_owned));
        let has_event = claims.get("events").is_some_and(|events| events.get(EVENT).is_some());
        if !has_event || claims.get("nonce").is_some() || subject.is_none() && session.is_none() {
            return Err(invalid("is a token of another kind"));
        }
        Ok(Self { subject, session, issued_at })
    }
}

fn invalid(reason: &str) -> OidcError {
    OidcError::Invalid(format!("logout_token {reason}"))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn only_a_current_logout_token_for_this_client_is_accepted() {
        let settings = ProviderSettings {
            issuer: "https://id.example".into(),
            client_id: "us".into(),
            ..ProviderSettings::default()
        };
        let is_accepted = |claim: &str, value: Value| {
            let mut claims = json!({ "iss": "https://id.example", "aud": "us", "iat": 9_000, "sid": "1", "events": { EVENT: {} } });
            claims[claim] = value;
            Logout::of(&Claims::parse(claims.to_string().as_bytes()).unwrap(), &settings, 9_000_000).is_ok()
        };
        assert!(is_accepted("aud", json!(["them", "us"])) && is_accepted("iat", json!(8_999.5)));
        for (claim, value) in [
            ("iss", json!("https://other.example")),
            ("aud", json!("them")),
            ("iat", json!(8_000)),
            ("exp", json!(8_800)),
            ("sid", json!("")),
            ("events", json!({})),
            ("nonce", json!("1")),
        ] {
            assert!(!is_accepted(claim, value), "{claim}");
        }
    }
}
