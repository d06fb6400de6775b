//! Keys that all servers share and that are never rotated. They are kept in the store, encrypted if there is a [`Seal`].

use actors::SecureRandom;
use store::{
    Store, StoreError,
    traits::notifications::{BACKENDS_KEY, FILES_KEY, PUSH_KEY, SIGN_IN_KEY},
};

use super::{contention::until_decided, seal, seal::Seal};

/// The names of the keys.
pub const SECRET_KEYS: [&str; 4] = [PUSH_KEY, FILES_KEY, BACKENDS_KEY, SIGN_IN_KEY];

/// Why there is no key.
#[derive(Debug, thiserror::Error)]
pub enum ServerKeyError {
    /// The store is unavailable.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The stored key was encrypted with another secret, or is damaged.
    #[error(
        "can't decrypt the key {0:?} in the database: it was encrypted with another secret. Set auth.seal_secret_file or \
         auth.seal_secret_file_previous to it. If it is lost for good, run `rookery admin --offline discard-keys`"
    )]
    Sealed(String),
}

/// The key with this name. The first server that needs it stores the one that `create` returns.
pub(crate) async fn load(
    store: &dyn Store,
    random: &dyn SecureRandom,
    seal: Option<&Seal>,
    name: &str,
    create: impl FnOnce() -> Vec<u8>,
) -> Result<Vec<u8>, ServerKeyError> {
    let mut kept = store.server_key(name).await?;
    if kept.is_none() {
        let new = create();
        let encrypted = encrypted(random, seal, name, &new);
        if until_decided(|| store.replace_server_key(name, None, &encrypted)).await? {
            return Ok(new);
        }
        // Another server, or an earlier attempt, was faster.
        kept = store.server_key(name).await?;
    }
    let kept = kept.ok_or_else(|| StoreError::Unavailable("the new key can't be read back yet".into()))?;
    open(store, random, seal, name, &kept).await
}

async fn open(
    store: &dyn Store,
    random: &dyn SecureRandom,
    seal: Option<&Seal>,
    name: &str,
    kept: &[u8],
) -> Result<Vec<u8>, ServerKeyError> {
    let private = seal::read(seal, name, kept).ok_or_else(|| ServerKeyError::Sealed(name.to_owned()))?;
    if seal.is_some_and(|seal| !seal.is_current(name, kept)) {
        // So that the previous secret is no longer needed. If it fails, or another server does the same, the next start finds out.
        let _ = store.replace_server_key(name, Some(kept), &encrypted(random, seal, name, &private)).await;
    }
    Ok(private)
}

/// The names of the stored keys that `seal` can't decrypt.
///
/// # Errors
/// Those of the store.
pub async fn unreadable_keys(
    store: &dyn Store,
    seal: Option<&Seal>,
) -> Result<Vec<&'static str>, StoreError> {
    let mut names = Vec::new();
    for name in SECRET_KEYS {
        let kept = store.server_key(name).await?;
        names.extend(kept.is_some_and(|kept| seal::read(seal, name, &kept).is_none()).then_some(name));
    }
    Ok(names)
}

/// Fails unless all stored keys can be decrypted, and encrypts them with the current secret.
pub(crate) async fn check_all(
    store: &dyn Store,
    random: &dyn SecureRandom,
    seal: Option<&Seal>,
) -> Result<(), ServerKeyError> {
    if let Some(name) = unreadable_keys(store, seal).await?.first() {
        return Err(ServerKeyError::Sealed((*name).to_owned()));
    }
    for name in SECRET_KEYS.into_iter().filter(|_| seal.is_some()) {
        if let Some(kept) = store.server_key(name).await? {
            open(store, random, seal, name, &kept).await?;
        }
    }
    Ok(())
}

/// Puts `new` in the place of a key. No server may run.
///
/// # Errors
/// Those of the store.
pub async fn replace_key(
    store: &dyn Store,
    random: &dyn SecureRandom,
    seal: Option<&Seal>,
    name: &str,
    new: &[u8],
) -> Result<(), StoreError> {
    let (old, new) = (store.server_key(name).await?, encrypted(random, seal, name, new));
    store.replace_server_key(name, old.as_deref(), &new).await.map(drop)
}

fn encrypted(random: &dyn SecureRandom, seal: Option<&Seal>, name: &str, private: &[u8]) -> Vec<u8> {
    seal.map_or_else(|| private.to_vec(), |seal| seal.encrypt(random, name, private))
}

#[cfg(test)]
mod tests {
    use rookery_test_fakes::FakeRandom;
    use store::{Notifications, drivers::memory::MemoryStore};

    use super::*;

    fn seal(current: u8, previous: Option<u8>) -> Seal {
        Seal::new(&[current; 32], previous.map(|byte| [byte; 32]).as_ref().map(|secret| &secret[..])).unwrap()
    }

    #[tokio::test]
    async fn all_servers_get_the_first_key_while_its_secret_is_replaced() {
        let (store, random) = (MemoryStore::new(), FakeRandom::default());
        let key = async |seal: Option<Seal>, new: &[u8]| {
            load(&store, &random, seal.as_ref(), "push", || new.to_vec()).await
        };
        assert_eq!(key(None, b"first").await.unwrap(), b"first");
        assert_eq!(key(None, b"other").await.unwrap(), b"first");
        assert_eq!(key(Some(seal(1, None)), b"other").await.unwrap(), b"first");
        let kept = store.server_key("push").await.unwrap().unwrap();
        assert!(!kept.ends_with(b"first"), "it is encrypted from now on");
        assert_eq!(key(Some(seal(2, Some(1))), b"other").await.unwrap(), b"first");
        assert_eq!(key(Some(seal(2, None)), b"other").await.unwrap(), b"first");
        assert!(matches!(key(Some(seal(1, None)), b"other").await, Err(ServerKeyError::Sealed(_))));
        assert!(matches!(key(None, b"other").await, Err(ServerKeyError::Sealed(_))));
    }
}
