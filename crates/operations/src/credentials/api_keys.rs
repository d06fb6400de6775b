//! The API keys of backends.
//!
//! A key also signs the tokens of the backend's users, so the server needs its text, and a hash would not do. The text is derived from a
//! key of the server, which `auth.seal_secret_file` encrypts in the store.
//!
//! ```text
//!   rkk_ │ the backend's name │ _ │ base64url of the key's id (4 bytes) and its secret (32 bytes)
//! ```

use actors::session::Refusal;
use data_encoding::BASE64URL_NOPAD;
use protocol::ErrorCode;
use store::{
    rules::programs::backends::{ApiKey, Backend, BackendId, KeyId},
    traits::{documents::Records, notifications::BACKENDS_KEY},
};

use super::{
    CredentialService,
    events::AuthMethod,
    keys::server_key::ServerKeyError,
    refusals::store_failed,
    secret::RandomSecret,
    vault::{Sealed, Vault},
};

/// Lets people and scanners for secrets recognise a key.
const PREFIX: &str = "rkk_";
/// The length of the last part.
const SECRET_CHARS: usize = 48;

/// Whether a text looks like an API key.
pub fn is_api_key(text: &str) -> bool {
    text.starts_with(PREFIX)
}

impl CredentialService {
    /// The backend that has this key, and the key's record.
    ///
    /// # Errors
    /// `unauthenticated`, or `unavailable` when the store is.
    pub async fn identify_backend(&self, text: &str) -> Result<(Backend, ApiKey), Refusal> {
        self.events.counted(AuthMethod::Token, self.verify_api_key(text).await, |refusal| refusal.code.into())
    }

    async fn verify_api_key(&self, text: &str) -> Result<(Backend, ApiKey), Refusal> {
        let invalid = || Refusal::new(ErrorCode::Unauthenticated, "this is no valid API key of a backend");
        let backend = self.backend_named(name_in(text).ok_or_else(invalid)?).await?.ok_or_else(invalid)?;
        for key in Vec::from_iter(backend.valid_keys(self.clock.now()).cloned()) {
            // These hashes are compared in constant time.
            if blake3::hash(self.key_text(&backend, key.id).await?.as_bytes())
                == blake3::hash(text.as_bytes())
            {
                return Ok((backend, key));
            }
        }
        Err(invalid())
    }

    /// The text of a key.
    pub(crate) async fn key_text(&self, backend: &Backend, key: KeyId) -> Result<String, Refusal> {
        let id = key.0.to_be_bytes();
        let secret =
            blake3::keyed_hash(self.root_key().await?, &[&backend.salt.to_bytes()[..], &id].concat());
        Ok(format!(
            "{PREFIX}{}_{}",
            backend.name,
            BASE64URL_NOPAD.encode(&[&id[..], secret.as_bytes()].concat())
        ))
    }

    pub(crate) async fn backend(&self, id: BackendId) -> Result<Option<Backend>, Refusal> {
        // A key is checked before its request waits in the queue, so a flood must not reach the database.
        let read = async { Records::new(&*self.store).get(Backend::key_of(id)).await.map_err(store_failed) };
        self.backend_reads.get(id, read).await
    }

    pub(crate) async fn backend_named(&self, name: &str) -> Result<Option<Backend>, Refusal> {
        Ok(self.backend(BackendId::of_name(name)).await?.filter(|backend| backend.name == name))
    }

    /// Encrypts the private key of a backend's service account, for the store.
    pub(crate) async fn seal_fcm_key(&self, backend: BackendId, key: &[u8]) -> Result<String, Refusal> {
        let vault = Vault::new(self.root_key().await?);
        Ok(vault.seal(backend.system_user(), &BASE64URL_NOPAD.encode(key), &*self.random).0)
    }

    /// The inverse of that. `None` if the server's key `backends` has been replaced since.
    ///
    /// # Errors
    /// When that key can't be read.
    pub async fn open_fcm_key(&self, backend: BackendId, sealed: String) -> Result<Option<Vec<u8>>, Refusal> {
        let text: Option<String> =
            Vault::new(self.root_key().await?).open(backend.system_user(), &Sealed(sealed));
        Ok(text.and_then(|text| BASE64URL_NOPAD.decode(text.as_bytes()).ok()))
    }

    async fn root_key(&self) -> Result<&[u8; 32], Refusal> {
        let load = || async {
            let create = || RandomSecret::<32>::random(&*self.random).bytes().to_vec();
            match self.server_key(BACKENDS_KEY, create).await {
                Ok(stored) => Ok(blake3::derive_key("rookery 2026-12 API keys", &stored)),
                Err(ServerKeyError::Store(error)) => Err(store_failed(error)),
                Err(error @ ServerKeyError::Sealed(_)) => {
                    tracing::error!(%error, "no API key works");
                    Err(Refusal::new(ErrorCode::Internal, "the server can't decrypt its API keys"))
                }
            }
        };
        self.root_of_api_keys.get_or_try_init(load).await
    }
}

fn name_in(key: &str) -> Option<&str> {
    let rest = key.strip_prefix(PREFIX)?;
    rest.get(..rest.len().checked_sub(SECRET_CHARS)?)?.strip_suffix('_')
}
