//! Access tokens: JSON web tokens, signed with Ed25519. Keys, time and the signature cache are arguments.
//!
//! As strict as RFC 8725 recommends: one algorithm, one `typ`, no key taken from the token (`kid` only selects one of
//! ours), no `crit`, and a size limit before anything is decoded.

use data_encoding::BASE64URL_NOPAD;
use ed25519_dalek::{Signature, Signer, SigningKey, VerifyingKey};
use protocol::{DeviceId, Millis, UserId, limits};
use serde::{Deserialize, Serialize};
use store::rules::programs::backends::KeyId;

use super::signature_cache::SignatureCache;

/// How far another node's clock may run ahead of ours.
const SKEW_MS: Millis = 60_000;
const ALGORITHM: &str = "EdDSA";
const TYPE: &str = "at+jwt";

/// The claims of a token. Times are in seconds since 1970, as in all JSON web tokens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Claims {
    /// The issuer: the installation that made it.
    pub(crate) iss: String,
    /// The audience: the installation that it is for.
    pub(crate) aud: String,
    /// The user.
    pub(crate) sub: UserId,
    /// The sign-in, which has a device id.
    pub(crate) sid: DeviceId,
    /// Not valid before this time.
    pub(crate) nbf: u64,
    /// When it was issued.
    pub(crate) iat: u64,
    /// When it expires.
    pub(crate) exp: u64,
    /// In a token from a refresh: the [mark](crate::credentials::family::mark) of the refresh token that came with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) rtm: Option<u32>,
    /// For the user of a backend: the API key that has signed their token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<KeyId>,
}

#[derive(Serialize, Deserialize)]
struct Header {
    alg: String,
    typ: String,
    kid: String,
    // Presence alone refuses: we understand no critical extension.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    crit: Option<serde_json::Value>,
}

/// Why a token is not accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum TokenError {
    /// It is no token, or not one that this server makes.
    #[error("malformed")]
    Malformed,
    /// The signature is not valid.
    #[error("signature")]
    Signature,
    /// It is of another installation.
    #[error("issuer or audience")]
    WrongIssuer,
    /// It becomes valid later, by more than the clocks of two servers may differ.
    #[error("not yet valid")]
    NotYetValid,
    /// It has expired.
    #[error("expired")]
    Expired,
}

/// The issuer and the audience that a token must have.
#[derive(Debug, Clone)]
pub(crate) struct ExpectedClaims<'a> {
    /// `iss`.
    pub(crate) issuer: &'a str,
    /// `aud`.
    pub(crate) audience: &'a str,
}

/// Signs a token with these claims.
pub(crate) fn sign(key: &SigningKey, key_id: &str, claims: &Claims) -> String {
    let header = Header { alg: ALGORITHM.into(), typ: TYPE.into(), kid: key_id.into(), crit: None };
    let mut token = format!("{}.{}", encode(&header), encode(claims));
    let signature = key.sign(token.as_bytes());
    token.push('.');
    token.push_str(&BASE64URL_NOPAD.encode(&signature.to_bytes()));
    token
}

/// A decoded token whose signature and claims have not been checked.
pub(crate) struct UnverifiedToken<'a> {
    /// The id of the key that it claims to be signed with.
    pub(crate) key_id: String,
    signed: &'a str,
    payload: &'a str,
    signature: Signature,
}

impl<'a> UnverifiedToken<'a> {
    /// Decodes a token.
    pub(crate) fn parse(token: &'a str) -> Result<Self, TokenError> {
        if token.len() > limits::TOKEN_BYTES {
            return Err(TokenError::Malformed);
        }
        let (signed, signature) = token.rsplit_once('.').ok_or(TokenError::Malformed)?;
        let (header, payload) = signed.split_once('.').ok_or(TokenError::Malformed)?;
        let header: Header = decode(header)?;
        if header.alg != ALGORITHM || header.typ != TYPE || header.crit.is_some() {
            return Err(TokenError::Malformed);
        }
        let signature = BASE64URL_NOPAD.decode(signature.as_bytes()).map_err(|_| TokenError::Malformed)?;
        let signature = Signature::from_slice(&signature).map_err(|_| TokenError::Malformed)?;
        Ok(Self { key_id: header.kid, signed, payload, signature })
    }

    /// The claims, if `key` has signed them and they are valid at `now`.
    pub(crate) fn verify(
        self,
        key: &VerifyingKey,
        cache: &SignatureCache,
        expected: &ExpectedClaims<'_>,
        now: Millis,
    ) -> Result<Claims, TokenError> {
        cache.verify(key, self.signed.as_bytes(), &self.signature).map_err(|_| TokenError::Signature)?;
        let claims: Claims = decode(self.payload)?;
        if claims.iss != expected.issuer || claims.aud != expected.audience {
            return Err(TokenError::WrongIssuer);
        }
        if claims.nbf.max(claims.iat).saturating_mul(1000) > now.saturating_add(SKEW_MS) {
            return Err(TokenError::NotYetValid);
        }
        if claims.exp.saturating_mul(1000) <= now {
            return Err(TokenError::Expired);
        }
        Ok(claims)
    }
}

fn encode(part: &impl Serialize) -> String {
    let json = serde_json::to_vec(part).expect("texts and numbers always serialise");
    BASE64URL_NOPAD.encode(&json)
}

fn decode<T: for<'de> Deserialize<'de>>(part: &str) -> Result<T, TokenError> {
    let json = BASE64URL_NOPAD.decode(part.as_bytes()).map_err(|_| TokenError::Malformed)?;
    serde_json::from_slice(&json).map_err(|_| TokenError::Malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Millis = 1_800_000_000_000;
    const HERE: ExpectedClaims<'static> = ExpectedClaims { issuer: "rookery", audience: "chat" };

    fn key() -> SigningKey {
        SigningKey::from_bytes(&[5; 32])
    }

    fn claims() -> Claims {
        let now = NOW / 1000;
        Claims {
            iss: "rookery".into(),
            aud: "chat".into(),
            sub: UserId::from_u128(1),
            sid: DeviceId::from_u128(2),
            nbf: now,
            iat: now,
            exp: now + 600,
            rtm: None,
            key: None,
        }
    }

    fn judge(token: &str, now: Millis) -> Result<Claims, TokenError> {
        UnverifiedToken::parse(token)?.verify(&key().verifying_key(), &SignatureCache::default(), &HERE, now)
    }

    fn with_header(header: &serde_json::Value) -> String {
        let signed = format!("{}.{}", encode(header), encode(&claims()));
        let signature = BASE64URL_NOPAD.encode(&key().sign(signed.as_bytes()).to_bytes());
        format!("{signed}.{signature}")
    }

    #[test]
    fn a_token_has_the_claims_that_were_signed() {
        assert_eq!(judge(&sign(&key(), "k", &claims()), NOW), Ok(claims()));
    }

    #[test]
    fn tokens_keep_the_format_that_released_versions_read_and_write() {
        let token = include_str!("../../fixtures/access-token.txt").trim_end();
        assert_eq!(judge(token, NOW), Ok(claims()));
        assert_eq!(sign(&key(), "k", &claims()), token);
    }

    #[test]
    fn another_key_or_a_changed_byte_is_refused() {
        let foreign = sign(&SigningKey::from_bytes(&[6; 32]), "k", &claims());
        assert_eq!(judge(&foreign, NOW), Err(TokenError::Signature));
        let token = sign(&key(), "k", &claims());
        let parts: Vec<_> = token.split('.').collect();
        let mut other = claims();
        other.sub = UserId::from_u128(99);
        let forged = format!("{}.{}.{}", parts[0], encode(&other), parts[2]);
        assert_eq!(judge(&forged, NOW), Err(TokenError::Signature));
    }

    #[test]
    fn a_token_expires_exactly_and_becomes_valid_within_the_clock_skew() {
        let token = sign(&key(), "k", &claims());
        assert_eq!(judge(&token, NOW + 600_000), Err(TokenError::Expired));
        assert!(judge(&token, NOW + 599_999).is_ok());
        assert!(judge(&token, NOW - SKEW_MS).is_ok());
        assert_eq!(judge(&token, NOW - SKEW_MS - 1), Err(TokenError::NotYetValid));
    }

    #[test]
    fn another_issuer_or_audience_is_refused() {
        for (iss, aud) in [("other", "chat"), ("rookery", "other")] {
            let claims = Claims { iss: iss.into(), aud: aud.into(), ..claims() };
            assert_eq!(judge(&sign(&key(), "k", &claims), NOW), Err(TokenError::WrongIssuer));
        }
    }

    #[test]
    fn a_header_with_another_algorithm_type_or_extension_is_refused() {
        for header in [
            serde_json::json!({"alg": "none", "typ": TYPE, "kid": "k"}),
            serde_json::json!({"alg": "HS256", "typ": TYPE, "kid": "k"}),
            serde_json::json!({"alg": ALGORITHM, "typ": "JWT", "kid": "k"}),
            serde_json::json!({"alg": ALGORITHM, "typ": TYPE}),
            serde_json::json!({"alg": ALGORITHM, "typ": TYPE, "kid": "k", "crit": ["exp"]}),
        ] {
            assert_eq!(judge(&with_header(&header), NOW), Err(TokenError::Malformed), "{header}");
        }
        let with_jwk = serde_json::json!({"alg": ALGORITHM, "typ": TYPE, "kid": "k", "jwk": {"kty": "OKP"}});
        assert!(judge(&with_header(&with_jwk), NOW).is_ok(), "keys in the token are not even read");
    }

    #[test]
    fn text_that_is_no_token_is_malformed() {
        let long = "a".repeat(limits::TOKEN_BYTES + 1);
        for text in ["", ".", "..", "...", "a.b.c", "e30.e30.e30", &long] {
            assert_eq!(judge(text, NOW), Err(TokenError::Malformed), "{text}");
        }
    }
}
