//! One signing key: its name in tokens, how it is read from the store, and what it derives: refresh tokens and proofs of
//! known devices.

use data_encoding::HEXLOWER;
use ed25519_dalek::{SigningKey, VerifyingKey, pkcs8::DecodePrivateKey};
use protocol::{DeviceId, Millis};
use store::traits::accounts;

use super::{seal, seal::Seal};
use crate::credentials::secret::RandomSecret;

pub(crate) struct Key {
    /// The `kid` of its tokens.
    pub(crate) id: String,
    pub(crate) signing: SigningKey,
    /// Derives the successors of refresh tokens.
    successor: [u8; 32],
    /// Proves which devices were signed in to an account.
    known_device: [u8; 32],
    pub(super) created_at: Millis,
}

impl Key {
    /// A key that is never rotated.
    pub(crate) fn new(signing: SigningKey) -> Self {
        let id = HEXLOWER.encode(&blake3::hash(signing.verifying_key().as_bytes()).as_bytes()[..8]);
        let successor = blake3::derive_key("rookery 2026-11 refresh token successor", signing.as_bytes());
        let known_device = blake3::derive_key("rookery 2026-12 known device", signing.as_bytes());
        Self { id, signing, successor, known_device, created_at: Millis::MAX }
    }

    /// Reads a key of the store; `None` if it can't be decrypted.
    pub(super) fn read(kept: &accounts::SigningKey, seal: Option<&Seal>) -> Option<Self> {
        let der = seal::read(seal, &kept.key_id, &kept.private)?;
        let signing = SigningKey::from_pkcs8_der(&der).ok()?;
        Some(Self { id: kept.key_id.clone(), created_at: kept.created_at, ..Self::new(signing) })
    }

    /// The refresh token that follows `secret`.
    pub(crate) fn successor(&self, secret: &RandomSecret<32>) -> RandomSecret<32> {
        RandomSecret::from_bytes(*blake3::keyed_hash(&self.successor, secret.bytes()).as_bytes())
    }

    /// The keyed hash of a device and the account with this name.
    pub(crate) fn device_hash(&self, device: DeviceId, name: &str) -> blake3::Hash {
        let mut hasher = blake3::Hasher::new_keyed(&self.known_device);
        hasher.update(&device.to_bytes()).update(name.as_bytes()).finalize()
    }

    pub(super) fn public(&self) -> VerifyingKey {
        self.signing.verifying_key()
    }
}
