//! The JSON web tokens that backends sign for their users, with HS256 and an API key as the secret. They are exchanged for access tokens.
//!
//! The developer of a backend reads these refusals, so each says what to change.

use actors::session::Refusal;
use data_encoding::BASE64URL_NOPAD;
use protocol::{DeviceId, ErrorCode, Millis, UserId, limits};
use ring::hmac;
use serde_json::{Map, Value};
use store::rules::programs::backends::{Backend, BackendId, ExternalId, KeyId, KeyScope};

use super::{CredentialService, events::AuthMethod};

/// The claim `aud`.
const AUDIENCE: &str = "rookery";
/// The longest lifetime of a token.
const LIFETIME_MS: Millis = 60 * 60_000;
/// How far the clock of a backend may run ahead of ours.
const SKEW_MS: Millis = 60_000;

/// A token whose signature and claims are valid.
pub(crate) struct BackendToken {
    pub(crate) backend: Backend,
    /// The key that has signed it.
    pub(crate) key: KeyId,
    pub(crate) claims: UserClaims,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UserClaims {
    pub(crate) subject: ExternalId,
    pub(crate) name: Option<String>,
    pub(crate) picture: Option<String>,
    pub(crate) expires_at: Millis,
}

impl CredentialService {
    /// # Errors
    /// `unauthenticated`, `expired`, or `unavailable` when the store is.
    pub(crate) async fn verify_backend_token(&self, token: &str) -> Result<BackendToken, Refusal> {
        let verified = async {
            let (signed, claims, signature) = decode(token)?;
            let issuer = claims.get("iss").and_then(Value::as_str).unwrap_or_default();
            let backend = self.backend_named(issuer).await?;
            let backend = backend.ok_or_else(|| invalid("`iss` must be the name of a backend"))?;
            let key = self.signer(&backend, signed, &signature).await?;
            Ok(BackendToken { backend, key, claims: check(&claims, self.clock.now())? })
        };
        self.events.counted(AuthMethod::Token, verified.await, |refusal: &Refusal| refusal.code.into())
    }

    async fn signer(&self, backend: &Backend, signed: &str, signature: &[u8]) -> Result<KeyId, Refusal> {
        for key in backend.valid_keys(self.clock.now()) {
            let secret = hmac::Key::new(hmac::HMAC_SHA256, self.key_text(backend, key.id).await?.as_bytes());
            if hmac::verify(&secret, signed.as_bytes(), signature).is_ok() {
                let may_sign = key.scopes.contains(&KeyScope::Tokens);
                return may_sign.then_some(key.id).ok_or_else(|| invalid("its key lacks the scope `tokens`"));
            }
        }
        Err(invalid("it must be signed with the whole text of a valid API key"))
    }

    /// An access token that ends with the backend's token at the latest, and with the key that has signed that.
    pub(crate) async fn access_token_for(&self, token: &BackendToken) -> Result<BackendAccess, Refusal> {
        let BackendToken { backend, key, claims } = token;
        let device = DeviceId::from_u128(backend.derive("device", &[claims.subject.as_bytes()]));
        let mut access = self.new_claims(backend.user(&claims.subject), device);
        (access.exp, access.key) = (access.exp.min(claims.expires_at / 1_000), Some(*key));
        let (token, expires_at) = self.sign(&access).await?;
        Ok(BackendAccess { device, token, expires_at })
    }

    /// Checks that the key behind the access token of a backend's user still works.
    pub(super) async fn require_signer(&self, user: UserId, key: Option<KeyId>) -> Result<(), ErrorCode> {
        let Some(backend) = BackendId::of_user(user) else { return Ok(()) };
        let backend = self.backend(backend).await.map_err(|refusal| refusal.code)?;
        let has_key = |backend: Backend| backend.valid_keys(self.clock.now()).any(|one| Some(one.id) == key);
        // The client then asks its backend, which may have another key.
        backend.is_some_and(has_key).then_some(()).ok_or(ErrorCode::Expired)
    }
}

/// The access token of a backend's user. Not `Debug`, because it is secret.
pub struct BackendAccess {
    /// The same in all tokens of the user.
    pub device: DeviceId,
    /// Authenticates requests and sockets.
    pub token: String,
    /// When it expires.
    pub expires_at: Millis,
}

type Claims = Map<String, Value>;

/// The signed text, the unverified claims and the signature.
fn decode(token: &str) -> Result<(&str, Claims, Vec<u8>), Refusal> {
    if token.len() > limits::TOKEN_BYTES {
        return Err(invalid("it must have at most 4 KiB"));
    }
    let malformed = || invalid("it must be a JSON web token");
    let bytes = |part: &str| BASE64URL_NOPAD.decode(part.as_bytes()).map_err(|_| malformed());
    let object = |part| serde_json::from_slice::<Claims>(&bytes(part)?).map_err(|_| malformed());
    let (signed, signature) = token.trim().rsplit_once('.').ok_or_else(malformed)?;
    let (header, claims) = signed.split_once('.').ok_or_else(malformed)?;
    let header = object(header)?;
    if header.get("alg").is_none_or(|algorithm| algorithm != "HS256") || header.contains_key("crit") {
        return Err(invalid("`alg` must be HS256, without `crit`"));
    }
    Ok((signed, object(claims)?, bytes(signature)?))
}

fn check(claims: &Claims, now: Millis) -> Result<UserClaims, Refusal> {
    let claim = |name| claims.get(name).unwrap_or(&Value::Null);
    // Some libraries write fractions of seconds.
    let time = |name| claim(name).as_f64().map(|seconds| (seconds as Millis).saturating_mul(1_000));
    let text = |name| claim(name).as_str().filter(|text| !text.is_empty()).map(str::to_owned);
    if claim("aud") != AUDIENCE
        && claim("aud").as_array().is_none_or(|all| all.iter().all(|one| one != AUDIENCE))
    {
        return Err(invalid("`aud` must be \"rookery\""));
    }
    let subject = ExternalId::from_json(claim("sub")).map_err(|error| invalid(&format!("`sub` {error}")))?;
    let expires_at = time("exp").filter(|end| *end <= now + LIFETIME_MS + SKEW_MS);
    let expires_at =
        expires_at.ok_or_else(|| invalid("`exp` must be at most an hour away, in seconds since 1970"))?;
    if expires_at <= now {
        return Err(Refusal::new(ErrorCode::Expired, "the token has expired: sign a new one"));
    }
    if time("nbf").max(time("iat")) > Some(now + SKEW_MS) {
        return Err(invalid("`nbf` and `iat` must not be in the future: check the clocks"));
    }
    Ok(UserClaims { subject, name: text("name"), picture: text("picture"), expires_at })
}

fn invalid(reason: &str) -> Refusal {
    Refusal::new(ErrorCode::Unauthenticated, format!("the token is not valid: {reason}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const NOW: u64 = 1_800_000_000;

    fn checked(name: &str, value: Value) -> Result<UserClaims, Refusal> {
        let mut claims = json!({ "aud": "rookery", "sub": "42", "exp": NOW + 60 });
        claims[name] = value;
        check(claims.as_object().unwrap(), NOW * 1_000)
    }

    #[test]
    fn claims_are_read_as_common_libraries_write_them() {
        let plain = checked("name", Value::Null).unwrap();
        for (name, value) in [
            ("sub", json!(42)),
            ("aud", json!(["shop", "rookery"])),
            ("exp", json!(NOW as f64 + 60.5)),
            ("iat", json!(NOW + 30)),
            ("picture", json!("")),
        ] {
            assert_eq!(checked(name, value).unwrap(), plain, "{name}");
        }
    }

    #[test]
    fn a_refusal_names_the_wrong_claim() {
        for (name, value) in [
            ("aud", json!("shop")),
            ("aud", json!([])),
            ("aud", Value::Null),
            ("sub", json!("")),
            ("sub", json!(4.2)),
            ("sub", json!("x".repeat(256))),
            ("exp", Value::Null),
            ("exp", json!(NOW + 3_700)),
            ("exp", json!(NOW * 1_000)),
            ("nbf", json!(NOW + 61)),
        ] {
            let refusal = checked(name, value).unwrap_err();
            assert!(refusal.message.contains(&format!("`{name}`")), "{}", refusal.message);
        }
        assert_eq!(checked("exp", json!(NOW)).unwrap_err().code, ErrorCode::Expired);
    }
}
