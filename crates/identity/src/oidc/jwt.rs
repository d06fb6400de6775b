//! Verifies what a provider has signed: ID tokens, logout tokens and signed UserInfo responses.
//!
//! The library's own verifier refuses a token for the type of any standard claim, and needs key ids to choose between keys.

use data_encoding::BASE64URL_NOPAD;
use openidconnect::{
    JsonWebKey, JsonWebKeyId, JwsSigningAlgorithm, Nonce,
    core::{CoreJsonWebKey, CoreJwsSigningAlgorithm, CoreProviderMetadata},
};
use p521::ecdsa::{Signature, VerifyingKey, signature::Verifier};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{CLOCK_TOLERANCE, Claims, OidcError, Provider, ProviderSettings};
use crate::Millis;

/// Length of a coordinate on the curve P-521.
const P521_BYTES: usize = 66;

/// A token of which nothing is verified yet.
pub(super) struct Jwt<'a> {
    header: Header,
    pub(super) claims: Claims,
    signed: &'a [u8],
    signature: Vec<u8>,
}

#[derive(Deserialize)]
struct Header {
    alg: CoreJwsSigningAlgorithm,
    kid: Option<JsonWebKeyId>,
    typ: Option<String>,
    crit: Option<Value>,
}

impl<'a> Jwt<'a> {
    /// `None` if the token is malformed, encrypted, or needs an extension.
    pub(super) fn parse(token: &'a str) -> Option<Self> {
        let (signed, signature) = token.trim().rsplit_once('.')?;
        let (header, payload) = signed.split_once('.')?;
        let header: Header = serde_json::from_slice(&decode(header)?).ok()?;
        let (claims, signature) = (Claims::parse(&decode(payload)?)?, decode(signature)?);
        header.crit.is_none().then_some(Self { header, claims, signed: signed.as_bytes(), signature })
    }

    /// OpenID Connect Core 1.0, section 3.1.3.7, apart from the signature.
    fn check_id_token(
        &self,
        settings: &ProviderSettings,
        nonce: Option<&Nonce>,
        now: Millis,
    ) -> Result<(), &'static str> {
        let claims = &self.claims;
        let media_type = self.header.typ.as_deref().unwrap_or("jwt").to_ascii_lowercase();
        if !matches!(media_type.trim_start_matches("application/"), "jwt" | "jose" | "id_token+jwt") {
            Err("is a token of another kind")
        } else if claims.text("iss") != Some(&settings.issuer) {
            Err("has another issuer")
        } else if !claims.is_for(&settings.client_id) {
            Err("was issued to another client")
        } else if claims.time("exp").is_none_or(|at| at <= now.saturating_sub(CLOCK_TOLERANCE)) {
            Err("has expired: compare the clocks of this server and the provider")
        } else if claims.time("iat").is_none() {
            Err("has no time of issue")
        } else if nonce.is_some_and(|nonce| claims.text("nonce") != Some(nonce.secret())) {
            Err("has the wrong nonce")
        } else if claims.subject().trim().is_empty() {
            Err("has an empty subject")
        } else {
            Ok(())
        }
    }

    /// Whether nothing rules out this published key. Both tokens and keys may lack an id.
    fn fits(&self, key: &CoreJsonWebKey) -> bool {
        let ids = self.header.kid.as_ref().zip(key.key_id());
        ids.is_none_or(|(named, own)| named == own || named.is_empty() || own.is_empty())
    }

    /// A key verifies only the algorithms of its type, and never `none`.
    fn is_signed_with(&self, key: &CoreJsonWebKey) -> bool {
        if self.header.alg == CoreJwsSigningAlgorithm::EcdsaP521Sha512 {
            let parsed = es512_key(key).zip(Signature::from_slice(&self.signature).ok());
            return parsed.is_some_and(|(key, signature)| key.verify(self.signed, &signature).is_ok());
        }
        key.verify_signature(&self.header.alg, self.signed, &self.signature).is_ok()
    }
}

impl Provider {
    /// The claims of an ID token. One that comes with a refresh needs no nonce.
    pub(super) async fn verify_id_token(
        &self,
        token: &str,
        nonce: Option<&Nonce>,
        now: Millis,
    ) -> Result<Claims, OidcError> {
        let invalid = |reason: &str| OidcError::Unavailable(format!("the ID token {reason}"));
        let token = Jwt::parse(token).ok_or_else(|| invalid("is malformed or encrypted"))?;
        token.check_id_token(&self.settings, nonce, now).map_err(invalid)?;
        let is_announced = |metadata: &CoreProviderMetadata| {
            metadata.id_token_signing_alg_values_supported().contains(&token.header.alg)
        };
        if !is_announced(&*self.metadata().await?) && !is_announced(&*self.metadata_with_new_keys().await?) {
            return Err(invalid("is signed with an algorithm that the provider does not announce"));
        }
        if self.has_signed(&token).await? { Ok(token.claims) } else { Err(invalid("has no valid signature")) }
    }

    /// Whether the token is signed with the client secret or a published key.
    pub(super) async fn has_signed(&self, token: &Jwt<'_>) -> Result<bool, OidcError> {
        if token.header.alg.uses_shared_secret() {
            let secret = self.settings.client_secret.as_bytes();
            return Ok(
                !secret.is_empty() && token.is_signed_with(&CoreJsonWebKey::new_symmetric(secret.to_vec()))
            );
        }
        let is_signed = |metadata: &CoreProviderMetadata| {
            metadata.jwks().keys().iter().any(|key| token.fits(key) && token.is_signed_with(key))
        };
        Ok(is_signed(&*self.metadata().await?) || is_signed(&*self.metadata_with_new_keys().await?))
    }
}

/// The library reads such keys, but can't verify with them.
fn es512_key(key: &CoreJsonWebKey) -> Option<VerifyingKey> {
    let key = json!(key);
    let allows = |field: &str, value: &str| key[field].is_null() || key[field] == value;
    if key["crv"] != "P-521" || !allows("use", "sig") || !allows("alg", "ES512") {
        return None;
    }
    // Half of all coordinates begin with a zero byte, which some providers leave out.
    let coordinate = |name: &str| {
        let bytes = decode(key[name].as_str()?)?;
        Some([vec![0; P521_BYTES.checked_sub(bytes.len())?], bytes].concat())
    };
    let uncompressed_point = [vec![4], coordinate("x")?, coordinate("y")?].concat();
    VerifyingKey::from_sec1_bytes(&uncompressed_point).ok()
}

fn decode(part: &str) -> Option<Vec<u8>> {
    BASE64URL_NOPAD.decode(part.trim_end_matches('=').as_bytes()).ok()
}
