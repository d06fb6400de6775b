//! Signatures that were valid before. Clients that reconnect use the same token again: comparing its hash is some forty
//! times as fast as verifying its signature. Nothing else is cached: expiry, issuer and key are checked each time.

use std::{
    collections::HashSet,
    sync::{Mutex, PoisonError},
};

use ed25519_dalek::{Signature, SignatureError, VerifyingKey};

/// Signatures in one generation: as many as a table of 1 MiB holds. When the newer of the two is full, the older one is
/// dropped, and its signatures are verified again.
const GENERATION: usize = (1 << 15) / 8 * 7;

type Hash = [u8; 32];

#[derive(Default)]
pub(crate) struct SignatureCache(Mutex<[HashSet<Hash>; 2]>);

impl SignatureCache {
    /// Verifies a signature, unless the same one was valid before.
    ///
    /// # Errors
    /// If `key` has not signed these bytes.
    pub(crate) fn verify(
        &self,
        key: &VerifyingKey,
        signed: &[u8],
        signature: &Signature,
    ) -> Result<(), SignatureError> {
        let hash = hash(key, signed, signature);
        if self.generations().iter().any(|generation| generation.contains(&hash)) {
            return Ok(());
        }
        key.verify_strict(signed, signature)?;
        self.insert(hash);
        Ok(())
    }

    fn insert(&self, hash: Hash) {
        let [newer, older] = &mut *self.generations();
        if newer.len() >= GENERATION {
            *older = std::mem::take(newer);
        }
        newer.insert(hash);
    }

    fn generations(&self) -> std::sync::MutexGuard<'_, [HashSet<Hash>; 2]> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A hash of everything that the check depends on. Only the last part varies in length, so no two inputs look alike.
fn hash(key: &VerifyingKey, signed: &[u8], signature: &Signature) -> Hash {
    let mut hasher = blake3::Hasher::new();
    hasher.update(key.as_bytes()).update(&signature.to_bytes()).update(signed);
    *hasher.finalize().as_bytes()
}

#[cfg(test)]
mod tests {
    use ed25519_dalek::{Signer, SigningKey};

    use super::*;

    #[test]
    fn a_cached_signature_proves_nothing_else() {
        let (ours, foreign) = (SigningKey::from_bytes(&[1; 32]), SigningKey::from_bytes(&[2; 32]));
        let (cache, key) = (SignatureCache::default(), ours.verifying_key());
        let signature = ours.sign(b"alice");
        for _ in 0..2 {
            assert!(cache.verify(&key, b"alice", &signature).is_ok());
            assert!(cache.verify(&key, b"mallory", &signature).is_err());
            assert!(cache.verify(&key, b"alice", &foreign.sign(b"alice")).is_err());
            assert!(cache.verify(&foreign.verifying_key(), b"alice", &signature).is_err());
        }
        let cached = cache.generations().iter().flatten().count();
        assert_eq!(cached, 1, "invalid signatures are not cached");
    }

    #[test]
    fn the_cache_grows_with_its_use_up_to_a_bound() {
        let cache = SignatureCache::default();
        let capacity = || cache.generations().iter().map(HashSet::capacity).sum::<usize>();
        assert_eq!(capacity(), 0);
        (0..2 * GENERATION + 1).for_each(|number| cache.insert(blake3::hash(&number.to_le_bytes()).into()));
        assert_eq!(cache.generations().each_ref().map(HashSet::len), [1, GENERATION]);
        assert!(capacity() <= 2 * GENERATION);
    }
}
