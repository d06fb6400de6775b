//! Proofs that a device was signed in to an account before. With one, a client is not held up by the wrong passwords of
//! others ([`crate::credentials::guesses`]). It proves nothing else: signing in still needs the password.
//!
//! A proof is the device's id with a keyed hash of it and the account's name, so nothing is stored. It is valid as long as
//! the signing key that it is made with is kept, and made anew with each refresh.

use std::sync::Arc;

use protocol::DeviceId;

use super::{keys::key::Key, secret::RandomSecret};

const ID_BYTES: usize = 16;

/// The proof for a device that is signed in to the account with this name.
pub(crate) fn prove(key: &Key, device: DeviceId, name: &str) -> String {
    let mut bytes = [0; 48];
    bytes[..ID_BYTES].copy_from_slice(&device.to_bytes());
    bytes[ID_BYTES..].copy_from_slice(key.device_hash(device, name).as_bytes());
    RandomSecret::from_bytes(bytes).text()
}

/// The device that this proof is for, if it is one for the account with this name.
pub(crate) fn check(keys: &[Arc<Key>], proof: &str, name: &str) -> Option<DeviceId> {
    let proof = RandomSecret::<48>::parse(proof)?;
    let (id, hash) = proof.bytes().split_at(ID_BYTES);
    let device = DeviceId::from_bytes(id.try_into().ok()?);
    let shown = blake3::Hash::from_bytes(hash.try_into().ok()?);
    // Hashes are compared in constant time.
    keys.iter().any(|key| key.device_hash(device, name) == shown).then_some(device)
}

#[cfg(test)]
mod tests {
    use ed25519_dalek::SigningKey;

    use super::*;

    #[test]
    fn a_proof_is_for_one_account_and_by_one_installation() {
        let key = |seed| vec![Arc::new(Key::new(SigningKey::from_bytes(&[seed; 32])))];
        let device = DeviceId::from_u128(7);
        let proof = prove(&key(1)[0], device, "ann");
        assert_eq!(proof, include_str!("../../fixtures/device-proof.txt").trim(), "as in release a36f68c");
        assert_eq!(check(&key(1), &proof, "ann"), Some(device));
        assert_eq!(check(&key(1), &proof, "bob"), None);
        assert_eq!(check(&key(2), &proof, "ann"), None);
        for text in ["", "nonsense", &proof[1..], &proof.replace(&proof[..1], "_")] {
            assert_eq!(check(&key(1), text, "ann"), None, "{text}");
        }
    }
}
