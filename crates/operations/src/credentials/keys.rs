//! The keys that sign access tokens: in the store, which all nodes of a cluster share, or in files of the operator.
//!
//! In reading order: [`Keys`]; [`key`]; [`seal`], which encrypts keys in the store; [`files`]; [`server_key`]: keys for other
//! purposes.
//!
//! **In the store**, the newest key signs. Older ones verify until the last token that they signed has expired, and are
//! then deleted. After [`crate::credentials::AuthSettings::key_ms`] the next node that signs creates a new key. Two nodes that
//! do so at the same time create two: both verify, one of them signs. Keys that this node can't decrypt are logged once
//! and ignored; other nodes may be able to. A node that can decrypt none creates its own.
//!
//! **In files**, the first key signs and all verify. Nothing is written, and keys are not rotated. The files are read
//! at start, and again when a token names an unknown key. If one of them can't be read then, the known keys stay in
//! use.
//!
//! Refresh tokens depend on these keys as well: each is derived from its predecessor with a key that is derived from
//! the signing key (see [`crate::credentials::family`]). So there is one secret to keep. The signing keys may be rotated
//! between two requests with the same refresh token: therefore all keys are tried to find the successor that the first
//! one got.

mod contention;
mod files;
pub(crate) mod key;
pub(crate) mod seal;
pub(crate) mod server_key;

use std::{
    collections::BTreeSet,
    path::PathBuf,
    sync::{Arc, Mutex, PoisonError, RwLock},
    time::Duration,
};

use actors::{Clock, SecureRandom};
use data_encoding::BASE64URL_NOPAD;
use ed25519_dalek::{SigningKey, VerifyingKey, pkcs8::EncodePrivateKey};
use protocol::Millis;
use store::{Store, StoreError, traits::accounts};

use self::key::Key;
pub use self::{
    files::KeyFileError,
    seal::{Seal, ShortSecret},
    server_key::{SECRET_KEYS, ServerKeyError, replace_key, unreadable_keys},
};
use super::secret::RandomSecret;

/// Shortest time between two reloads for unknown key ids: anybody can invent ids.
const RELOAD_PAUSE: Duration = Duration::from_secs(1);
/// How much longer than its last token a key is kept, in milliseconds, because clocks differ.
const KEEP_MS: Millis = 60 * 60_000;

/// Why the signing keys can't be loaded.
#[derive(Debug, thiserror::Error)]
pub enum KeyLoadError {
    /// The store is unavailable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A file of [`crate::credentials::settings::AuthSettings::key_files`] is not a signing key.
    #[error(transparent)]
    KeyFile(#[from] KeyFileError),
    /// The encryption secret is wrong or missing.
    #[error(transparent)]
    ServerKey(#[from] ServerKeyError),
}

/// Lifetimes of keys and tokens.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lifetimes {
    /// How long a key signs, in milliseconds.
    pub(crate) key_ms: Millis,
    /// How long an access token is valid, in milliseconds.
    pub(crate) token_ms: Millis,
}

/// Where keys come from.
pub(crate) enum KeySource {
    /// The store, where they are encrypted if there is a [`Seal`].
    Store(Option<Seal>),
    /// These files; at least one.
    Files(Vec<PathBuf>),
}

/// All keys, the newest first.
type KeyRing = Arc<Vec<Arc<Key>>>;

pub(crate) struct Keys {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
    lifetimes: Lifetimes,
    source: KeySource,
    /// Never empty after [`Self::load`].
    ring: RwLock<KeyRing>,
    /// The uptime at the end of the last reload for an unknown key id, and its result. Locked during such a reload.
    last_search: tokio::sync::Mutex<Option<(Duration, Result<(), StoreError>)>>,
    /// Keys or files that could not be read at the last reload.
    unreadable: ReportedProblems,
    /// So that this node creates one new key, however many requests need it.
    rotation: tokio::sync::Mutex<()>,
}

impl Keys {
    /// Loads the keys, and creates one if the store has none that can be decrypted.
    pub(crate) async fn load(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        random: Arc<dyn SecureRandom>,
        lifetimes: Lifetimes,
        source: KeySource,
    ) -> Result<Self, KeyLoadError> {
        let keys = Self {
            store,
            clock,
            random,
            lifetimes,
            source,
            ring: RwLock::default(),
            last_search: tokio::sync::Mutex::default(),
            unreadable: ReportedProblems::default(),
            rotation: tokio::sync::Mutex::default(),
        };
        match &keys.source {
            KeySource::Store(_) => {
                keys.reload().await?;
                keys.newest().await?;
            }
            // A later reload may fail, because the known keys stay in use. At the start there are none.
            KeySource::Files(paths) => keys.replace(files::read(paths).await?),
        }
        Ok(keys)
    }

    /// The key that signs now.
    pub(crate) async fn newest(&self) -> Result<Arc<Key>, StoreError> {
        if let Some(key) = self.fresh() {
            return Ok(key);
        }
        let _one = self.rotation.lock().await;
        if let Some(key) = self.fresh() {
            return Ok(key);
        }
        // Another node may have created one.
        self.reload().await?;
        if let Some(key) = self.fresh() {
            return Ok(key);
        }
        match &self.source {
            KeySource::Store(seal) => self.create(seal.as_ref()).await,
            // Can't happen: keys of files never expire, and there is at least one.
            KeySource::Files(_) => Err(StoreError::Unavailable("no signing key".into())),
        }
    }

    /// The key with this id, if it is one of ours.
    pub(crate) async fn verifying(&self, id: &str) -> Result<Option<VerifyingKey>, StoreError> {
        if let Some(key) = self.find(id) {
            return Ok(Some(key));
        }
        // Whoever comes during a reload waits for it, and shares its failure: neither says that the token is wrong.
        let mut last = self.last_search.lock().await;
        if let Some((_, result)) = last.as_ref().filter(|(at, _)| self.clock.uptime() < *at + RELOAD_PAUSE) {
            return self.find(id).map_or_else(|| result.clone().map(|()| None), |key| Ok(Some(key)));
        }
        let result = self.reload().await;
        *last = Some((self.clock.uptime(), result.clone()));
        result?;
        Ok(self.find(id))
    }

    pub(crate) fn all(&self) -> KeyRing {
        Arc::clone(&self.ring.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Loads the keys again.
    pub(crate) async fn reload(&self) -> Result<(), StoreError> {
        match &self.source {
            KeySource::Store(seal) => self.reload_store(seal.as_ref()).await,
            KeySource::Files(paths) => {
                self.reload_files(paths).await;
                Ok(())
            }
        }
    }

    async fn reload_store(&self, seal: Option<&Seal>) -> Result<(), StoreError> {
        let kept = self.store.signing_keys().await?;
        let mut unreadable = BTreeSet::new();
        let read = |kept: &accounts::SigningKey| {
            let key = Key::read(kept, seal);
            if key.is_none() {
                unreadable.insert(kept.key_id.clone());
            }
            key
        };
        self.replace(kept.iter().filter_map(read).collect());
        for key_id in self.unreadable.replace(unreadable) {
            tracing::error!(
                key_id,
                "can't decrypt a signing key in the database: it was encrypted with another secret, or is damaged"
            );
        }
        Ok(())
    }

    async fn reload_files(&self, paths: &[PathBuf]) {
        match files::read(paths).await {
            Ok(keys) => {
                self.unreadable.replace(BTreeSet::new());
                self.replace(keys);
            }
            // Perhaps the operator is replacing the files: the next token with an unknown key tries again.
            Err(error) => {
                for error in self.unreadable.replace(BTreeSet::from([error.to_string()])) {
                    tracing::error!(
                        error,
                        "can't reload the signing keys from their files: the keys in use stay"
                    );
                }
            }
        }
    }

    fn replace(&self, keys: Vec<Key>) {
        let ring = Arc::new(keys.into_iter().map(Arc::new).collect());
        *self.ring.write().unwrap_or_else(PoisonError::into_inner) = ring;
    }

    /// The public halves as a JSON web key set.
    pub(crate) fn jwks(&self) -> serde_json::Value {
        let keys = self.all();
        let keys: Vec<_> = keys
            .iter()
            .map(|key| {
                serde_json::json!({
                    "kty": "OKP", "crv": "Ed25519", "use": "sig", "alg": "EdDSA", "kid": key.id,
                    "x": BASE64URL_NOPAD.encode(key.public().as_bytes()),
                })
            })
            .collect();
        serde_json::json!({ "keys": keys })
    }

    fn fresh(&self) -> Option<Arc<Key>> {
        let (keys, now) = (self.all(), self.clock.now());
        if matches!(self.source, KeySource::Files(_)) {
            return keys.first().cloned();
        }
        // A key from a clock that was ahead would sign until that time has come.
        let newest = keys.iter().find(|key| key.created_at <= now + KEEP_MS)?;
        (now.saturating_sub(newest.created_at) < self.lifetimes.key_ms).then(|| Arc::clone(newest))
    }

    fn find(&self, id: &str) -> Option<VerifyingKey> {
        self.all().iter().find(|key| key.id == id).map(|key| key.public())
    }

    async fn create(&self, seal: Option<&Seal>) -> Result<Arc<Key>, StoreError> {
        let now = self.clock.now();
        let kept = generate(&*self.random, seal, now);
        contention::until_decided(|| self.store.put_signing_key(&kept)).await?;
        tracing::info!(key_id = kept.key_id, "created a new key to sign access tokens");
        if let Some(now) = self.clock.trusted_now() {
            self.store.delete_signing_keys_before(self.expired_before(now)).await?;
        }
        self.reload().await?;
        let new = self.all().iter().find(|key| key.id == kept.key_id).cloned();
        new.ok_or_else(|| StoreError::Unavailable("the new signing key can't be read back yet".into()))
    }

    /// All tokens have expired at `now` whose key was created before this time.
    fn expired_before(&self, now: Millis) -> Millis {
        now.saturating_sub(self.lifetimes.key_ms + self.lifetimes.token_ms + KEEP_MS)
    }
}

/// Replaces all signing keys in the store by a new one. No server may run.
///
/// # Errors
/// Those of the store.
pub async fn replace_signing_keys(
    store: &dyn Store,
    random: &dyn SecureRandom,
    seal: Option<&Seal>,
    now: Millis,
) -> Result<(), StoreError> {
    // The store never deletes its newest key, which may come from a clock that was ahead.
    let created_at = store.signing_keys().await?.first().map_or(now, |newest| now.max(newest.created_at + 1));
    store.put_signing_key(&generate(random, seal, created_at)).await?;
    store.delete_signing_keys_before(created_at).await
}

fn generate(random: &dyn SecureRandom, seal: Option<&Seal>, created_at: Millis) -> accounts::SigningKey {
    let new = Key::new(SigningKey::from_bytes(RandomSecret::<32>::random(random).bytes()));
    let der = new.signing.to_pkcs8_der().expect("an Ed25519 key always has a PKCS #8 form");
    let private = match seal {
        Some(seal) => seal.encrypt(random, &new.id, der.as_bytes()),
        None => der.as_bytes().to_vec(),
    };
    accounts::SigningKey { key_id: new.id, private, created_at }
}

/// Problems that have been logged and persist, so that one that recurs every second is logged once.
#[derive(Default)]
struct ReportedProblems(Mutex<BTreeSet<String>>);

impl ReportedProblems {
    /// Replaces the problems by those of now, and returns the new ones.
    fn replace(&self, now: BTreeSet<String>) -> Vec<String> {
        let mut before = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let new = now.difference(&before).cloned().collect();
        *before = now;
        new
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use serde_json::json;

    use super::*;
    use crate::credentials::secret::RefreshToken;

    #[test]
    fn keys_and_refresh_tokens_keep_the_format_that_released_versions_read_and_write() {
        let fixture = include_str!("../../fixtures/signing-key.json");
        let fixture: serde_json::Value = serde_json::from_str(fixture).unwrap();
        let text = |name: &str| fixture[name].as_str().unwrap();
        let private = HEXLOWER.decode(text("private").as_bytes()).unwrap();
        let kept = accounts::SigningKey { key_id: text("key_id").to_owned(), private, created_at: 7 };
        let key = Key::read(&kept, None).unwrap();
        let token = RefreshToken::parse(text("refresh_token")).unwrap();
        let successor = RefreshToken { secret: key.successor(&token.secret), ..token };
        let written = json!({
            "key_id": Key::new(key.signing.clone()).id,
            "private": HEXLOWER.encode(key.signing.to_pkcs8_der().unwrap().as_bytes()),
            "refresh_token": token.text(),
            "refresh_token_hash": HEXLOWER.encode(&token.secret.hash()),
            "next_refresh_token": successor.text(),
        });
        assert_eq!(written, fixture);
    }

    #[test]
    fn a_problem_is_reported_once_and_again_after_it_was_solved() {
        let reported = ReportedProblems::default();
        let report = |names: &[&str]| reported.replace(names.iter().map(|name| (*name).to_owned()).collect());
        assert_eq!(report(&["a"]), ["a"]);
        assert_eq!(report(&["a", "b"]), ["b"]);
        assert!(report(&["a", "b"]).is_empty());
        assert!(report(&["b"]).is_empty());
        assert_eq!(report(&["a", "b"]), ["a"]);
    }
}
