//! The key that identifies this installation to push services (VAPID, RFC 8292). Browsers subscribe with its public half, and then
//! their push services take notifications only from whoever has the private one.

use std::fmt;

use data_encoding::BASE64URL_NOPAD;
use protocol::Millis;
use ring::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair},
};
use serde_json::json;

/// How long a token is valid, in seconds: half of what push services accept, because clocks differ.
const TOKEN_SECONDS: u64 = 12 * 60 * 60;

/// The stored key is not one of this kind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("this is no P-256 key in PKCS #8")]
pub struct InvalidVapidKey;

/// The key pair.
pub struct VapidKey(EcdsaKeyPair);

impl fmt::Debug for VapidKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("VapidKey").field("public", &self.public()).finish_non_exhaustive()
    }
}

impl VapidKey {
    /// A new private key, as PKCS #8 DER.
    pub fn generate() -> Vec<u8> {
        let key = EcdsaKeyPair::generate_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, &SystemRandom::new());
        key.expect("the operating system gives random numbers once it has started").as_ref().to_vec()
    }

    /// The key pair of a private key in PKCS #8 DER.
    ///
    /// # Errors
    /// When it is none of this kind.
    pub fn from_pkcs8(private: &[u8]) -> Result<Self, InvalidVapidKey> {
        let random = SystemRandom::new();
        EcdsaKeyPair::from_pkcs8(&ECDSA_P256_SHA256_FIXED_SIGNING, private, &random)
            .map(Self)
            .map_err(|_| InvalidVapidKey)
    }

    /// The public key as browsers take it: base64url.
    pub fn public(&self) -> String {
        BASE64URL_NOPAD.encode(self.0.public_key().as_ref())
    }

    /// The `Authorization` header for a push service, which is named by its origin. `contact` is a `mailto:` or `https:` URL of the
    /// operator.
    pub(crate) fn authorization(&self, origin: &str, contact: Option<&str>, now: Millis) -> String {
        let mut claims = json!({ "aud": origin, "exp": now / 1000 + TOKEN_SECONDS });
        if let Some(contact) = contact {
            claims["sub"] = contact.into();
        }
        let encode = |value: serde_json::Value| BASE64URL_NOPAD.encode(value.to_string().as_bytes());
        let signed = format!("{}.{}", encode(json!({ "typ": "JWT", "alg": "ES256" })), encode(claims));
        let signature = self.0.sign(&SystemRandom::new(), signed.as_bytes());
        let signature = signature.expect("the operating system gives random numbers once it has started");
        format!("vapid t={signed}.{}, k={}", BASE64URL_NOPAD.encode(signature.as_ref()), self.public())
    }
}
