//! Checks the tokens of OpenID Connect Back-Channel Logout 1.0. The library verifies their signatures, but has no type for them.

use data_encoding::BASE64URL_NOPAD;
use openidconnect::{
    JsonWebKey, JsonWebKeyId, JwsSigningAlgorithm,
    core::{CoreJsonWebKey, CoreJwsSigningAlgorithm, CoreProviderMetadata},
    url::form_urlencoded,
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value};

use super::{CLOCK_TOLERANCE, OidcError, Provider, ProviderSettings};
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

#[derive(Deserialize)]
struct Header {
    alg: CoreJwsSigningAlgorithm,
    kid: Option<JsonWebKeyId>,
}

#[derive(Deserialize)]
struct Payload {
    iss: String,
    aud: Value,
    iat: f64,
    exp: Option<f64>,
    sub: Option<String>,
    sid: Option<String>,
    events: Map<String, Value>,
    nonce: Option<Value>,
}

impl Provider {
    /// Checks the form that the provider has posted.
    ///
    /// # Errors
    /// [`OidcError::Invalid`] unless it has a valid logout token for this client.
    pub async fn verify_logout(&self, form: &[u8], now: Millis) -> Result<Logout, OidcError> {
        let field = form_urlencoded::parse(form).find(|(name, _)| name == "logout_token");
        let token = field.ok_or_else(|| invalid("is missing"))?.1;
        let malformed = || invalid("is malformed");
        let (signed, signature) = token.rsplit_once('.').ok_or_else(malformed)?;
        let (header, payload) = signed.split_once('.').ok_or_else(malformed)?;
        let (header, payload): (Header, Payload) =
            decode(header).zip(decode(payload)).ok_or_else(malformed)?;
        let signature = BASE64URL_NOPAD.decode(signature.as_bytes()).map_err(|_| malformed())?;
        let logout = payload.check(&self.settings, now)?;
        if header.alg.uses_shared_secret() {
            let secret = &self.settings.client_secret;
            let key = CoreJsonWebKey::new_symmetric(secret.clone().into_bytes());
            let is_signed = !secret.is_empty()
                && key.verify_signature(&header.alg, signed.as_bytes(), &signature).is_ok();
            return if is_signed { Ok(logout) } else { Err(invalid("is not signed with the client secret")) };
        }
        // Each published key verifies only the algorithms of its type.
        let is_signed = |metadata: &CoreProviderMetadata| {
            let mut keys = metadata
                .jwks()
                .keys()
                .iter()
                .filter(|key| header.kid.is_none() || key.key_id() == header.kid.as_ref());
            keys.any(|key| key.verify_signature(&header.alg, signed.as_bytes(), &signature).is_ok())
        };
        if is_signed(&*self.metadata().await?) || is_signed(&*self.metadata_with_new_keys().await?) {
            return Ok(logout);
        }
        Err(invalid("is not signed by the provider"))
    }
}

impl Payload {
    fn check(self, settings: &ProviderSettings, now: Millis) -> Result<Logout, OidcError> {
        let audiences = self.aud.as_array().map_or(std::slice::from_ref(&self.aud), Vec::as_slice);
        if self.iss != settings.issuer || !audiences.iter().any(|audience| *audience == *settings.client_id) {
            return Err(invalid("has another issuer or audience"));
        }
        let millis = |seconds: f64| (seconds * 1000.0) as Millis;
        let issued_at = millis(self.iat);
        if self.exp.map_or(issued_at.saturating_add(DEFAULT_LIFETIME), millis)
            < now.saturating_sub(CLOCK_TOLERANCE)
        {
            return Err(invalid("has expired"));
        }
        let [subject, session] = [self.sub, self.sid].map(|id| id.filter(|id| !id.is_empty()));
        if !self.events.contains_key(EVENT) || self.nonce.is_some() || subject.is_none() && session.is_none()
        {
            return Err(invalid("is a token of another kind"));
        }
        Ok(Logout { subject, session, issued_at })
    }
}

fn decode<T: DeserializeOwned>(part: &str) -> Option<T> {
    serde_json::from_slice(&BASE64URL_NOPAD.decode(part.as_bytes()).ok()?).ok()
}

fn invalid(reason: &str) -> OidcError {
    OidcError::Invalid(format!("logout_token {reason}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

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
            Payload::deserialize(claims).unwrap().check(&settings, 9_000_000).is_ok()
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
