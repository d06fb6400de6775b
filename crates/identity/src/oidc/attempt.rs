//! The secrets that tie a provider's response to the browser that has asked for it.

use std::collections::BTreeMap;

use data_encoding::BASE64URL_NOPAD;
use openidconnect::{CsrfToken, Nonce, PkceCodeChallenge, PkceCodeVerifier, url::form_urlencoded};

use super::{ERROR_CHARS, OidcError};

/// One attempt to sign in. State, nonce and PKCE verifier are derived from a secret that only the browser keeps, so any server of a
/// cluster can finish the attempt.
pub struct Attempt {
    /// Random.
    pub secret: [u8; 32],
    /// Whether the provider is to show its sign-in page, even if the browser has a session there.
    pub asks_again: bool,
    /// Whether a signed-in user only confirms an action. That begins no session.
    pub is_confirmation: bool,
}

impl Attempt {
    pub(super) fn state(&self) -> CsrfToken {
        CsrfToken::new(self.derive("rookery 2026-12 OpenID Connect state"))
    }

    pub(super) fn nonce(&self) -> Nonce {
        Nonce::new(self.derive("rookery 2026-12 OpenID Connect nonce"))
    }

    pub(super) fn verifier(&self) -> PkceCodeVerifier {
        PkceCodeVerifier::new(self.derive("rookery 2026-12 OpenID Connect PKCE verifier"))
    }

    pub(super) fn challenge(&self) -> PkceCodeChallenge {
        PkceCodeChallenge::from_code_verifier_sha256(&self.verifier())
    }

    /// The authorization code in the query string of a callback.
    pub(super) fn code_in(&self, response: &str, issuer: &str) -> Result<String, OidcError> {
        let mut fields: BTreeMap<String, String> =
            form_urlencoded::parse(response.as_bytes()).into_owned().collect();
        if fields.get("state") != Some(self.state().secret())
            || fields.get("iss").is_some_and(|named| named != issuer)
        {
            return Err(OidcError::Invalid("this response belongs to another attempt to sign in".into()));
        }
        if let Some(error) = fields.get("error") {
            let reason: String =
                fields.get("error_description").unwrap_or(error).chars().take(ERROR_CHARS).collect();
            return Err(OidcError::Refused(format!("the provider has refused: {reason}")));
        }
        fields.remove("code").ok_or_else(|| OidcError::Invalid("the response has no code".into()))
    }

    fn derive(&self, purpose: &str) -> String {
        BASE64URL_NOPAD.encode(&blake3::derive_key(purpose, &self.secret))
    }
}
