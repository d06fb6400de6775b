//! Protects the secrets of users that the server has to read again: those of authenticator apps, and the tokens of identity providers.
//! The key is one of the server's, which `auth.seal_secret_file` encrypts in the store.

use actors::{SecureRandom, session::Refusal};
use chacha20poly1305::{
    KeyInit, XChaCha20Poly1305, XNonce,
    aead::{Aead, Payload},
};
use data_encoding::BASE64URL_NOPAD;
use protocol::{ErrorCode, UserId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use store::traits::notifications::SIGN_IN_KEY;

use super::{
    CredentialService, keys::server_key::ServerKeyError, refusals::store_failed, secret::RandomSecret,
};

/// Bytes of a nonce: enough for random nonces never to repeat.
const NONCE: usize = 24;

/// A nonce and encrypted JSON, in base64url. It opens only for its user.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Sealed(pub(super) String);

pub(crate) struct Vault {
    cipher: XChaCha20Poly1305,
    hash_key: [u8; 32],
}

impl Vault {
    pub(crate) fn new(key: &[u8]) -> Self {
        let cipher =
            XChaCha20Poly1305::new(&blake3::derive_key("rookery 2026-12 secrets of users", key).into());
        Self { cipher, hash_key: blake3::derive_key("rookery 2026-12 recovery codes", key) }
    }

    pub(crate) fn seal(&self, user: UserId, secret: &impl Serialize, random: &dyn SecureRandom) -> Sealed {
        let (nonce, json) =
            (*RandomSecret::<NONCE>::random(random).bytes(), serde_json::json!(secret).to_string());
        let sealed = self
            .cipher
            .encrypt(&XNonce::from(nonce), Payload { msg: json.as_bytes(), aad: &user.to_bytes() });
        let sealed = sealed.expect("a secret is shorter than the 256 GiB that the cipher takes");
        Sealed(BASE64URL_NOPAD.encode(&[&nonce[..], &sealed].concat()))
    }

    /// `None` if the server's key has been replaced since.
    pub(crate) fn open<T: DeserializeOwned>(&self, user: UserId, sealed: &Sealed) -> Option<T> {
        let bytes = BASE64URL_NOPAD.decode(sealed.0.as_bytes()).ok()?;
        let (nonce, msg) = bytes.split_first_chunk::<NONCE>()?;
        let json = self.cipher.decrypt(&XNonce::from(*nonce), Payload { msg, aad: &user.to_bytes() }).ok()?;
        serde_json::from_slice(&json).ok()
    }

    /// The hash of a short secret, which can't be guessed from a copy of the store.
    pub(crate) fn hash(&self, user: UserId, secret: &str) -> String {
        BASE64URL_NOPAD.encode(
            blake3::keyed_hash(&self.hash_key, &[&user.to_bytes(), secret.as_bytes()].concat()).as_bytes(),
        )
    }
}

impl CredentialService {
    pub(crate) async fn vault(&self) -> Result<&Vault, Refusal> {
        let load = || async {
            let create = || RandomSecret::<32>::random(&*self.random).bytes().to_vec();
            match self.server_key(SIGN_IN_KEY, create).await {
                Ok(key) => Ok(Vault::new(&key)),
                Err(ServerKeyError::Store(error)) => Err(store_failed(error)),
                Err(error @ ServerKeyError::Sealed(_)) => {
                    tracing::error!(%error, "neither one-time codes nor identity providers work");
                    Err(Refusal::new(ErrorCode::Internal, "the server can't decrypt its key for signing in"))
                }
            }
        };
        self.vault.get_or_try_init(load).await
    }
}

#[cfg(test)]
mod tests {
    use rookery_test_fakes::FakeRandom;

    use super::*;

    #[test]
    fn a_secret_opens_only_for_its_user_and_with_its_key() {
        let [ann, bob] = [1, 2].map(UserId::from_u128);
        let sealed = Vault::new(b"key").seal(ann, &"secret", &FakeRandom::default());
        let open = |key: &[u8], user| Vault::new(key).open::<String>(user, &sealed);
        assert_eq!(
            [open(b"key", ann), open(b"key", bob), open(b"other", ann)],
            [Some("secret".to_owned()), None, None]
        );
    }
}
