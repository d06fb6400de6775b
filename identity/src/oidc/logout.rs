//! Checks the tokens of OpenID Connect Back-Channel Logout 1.0. The library verifies their signatures, but has no type for them.

use data_encoding::BASE64URL_NOPAD;
use openidconnect::{
    JsonWebKey, JsonWebKeyId,
    core::{CoreJwsSigningAlgorithm, CoreProviderMetadata},
    url::form_urlencoded,
};
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value};

use super::{CLOCK_TOLERANCE, OidcError, Provider, ProviderSettings};
use crate::Millis;

const EVENT: &str = "http://schemas.openid.net/event/backchannel-logout";
/// How long a token without `exp` is accepted. Keycloak before version 24 sends none.
const DEFAULT_LIFETIME_S: u64 = 10 * 60;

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
    iat: u64,
    exp: Option<u64>,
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
        if self.exp.unwrap_or(self.iat.saturating_add(DEFAULT_LIFETIME_S))
            < now.saturating_sub(CLOCK_TOLERANCE) / 1000
        {
            return Err(invalid("has expired"));
        }
        if !self.events.contains_key(EVENT)
            || self.nonce.is_some()
            || self.sub.is_none() && self.sid.is_none()
        {
            return Err(invalid("is a token of another kind"));
        }
        Ok(Logout { subject: self.sub, session: self.sid, issued_at: self.iat.saturating_mul(1000) })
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
        assert!(is_accepted("aud", json!(["them", "us"])));
        for (claim, value) in [
            ("iss", json!("https://other.example")),
            ("aud", json!("them")),
            ("iat", json!(8_000)),
            ("exp", json!(8_800)),
            ("sid", Value::Null),
            ("events", json!({})),
            ("nonce", json!("1")),
        ] {
            assert!(!is_accepted(claim, value), "{claim}");
        }
    }
}
