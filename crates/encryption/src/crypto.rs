//! The primitives of MLS's cipher suite 3, as our own formats use them: each input begins with a label that says what it is for.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use chacha20poly1305::{
    ChaCha20Poly1305, KeyInit,
    aead::{Aead, Payload},
};
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use hkdf::Hkdf;
use hpke::{Deserializable, Kem as _, OpModeR, OpModeS, Serializable, kdf::HkdfSha256};
use rand_chacha::{
    ChaCha20Rng,
    rand_core::{Rng, SeedableRng},
};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use zeroize::Zeroize;

use crate::bytes::{Array, Bytes, PublicKey, Signature, encode};

type Kem = hpke::kem::X25519HkdfSha256;
type HpkeSender = hpke::aead::AeadCtxS<hpke::aead::ChaCha20Poly1305, HkdfSha256, Kem>;
type HpkeReceiver = hpke::aead::AeadCtxR<hpke::aead::ChaCha20Poly1305, HkdfSha256, Kem>;

const NONCE_BYTES: usize = 12;

/// The source of all randomness. Clones share it.
#[derive(Clone)]
pub(crate) struct Random(Option<Arc<Mutex<ChaCha20Rng>>>);

impl Random {
    pub(crate) const SYSTEM: Self = Self(None);

    pub(crate) fn seeded(seed: [u8; 32]) -> Self {
        Self(Some(Arc::new(Mutex::new(ChaCha20Rng::from_seed(seed)))))
    }

    pub(crate) fn fill(&self, bytes: &mut [u8]) {
        match self.generator() {
            Some(mut generator) => generator.fill_bytes(bytes),
            None => getrandom::fill(bytes).expect("the operating system has random numbers"),
        }
    }

    pub(crate) fn array<const N: usize>(&self) -> Array<N> {
        let mut bytes = [0; N];
        self.fill(&mut bytes);
        Array(bytes)
    }

    pub(crate) fn secret(&self) -> Secret {
        Secret(self.array().0)
    }

    fn generator(&self) -> Option<MutexGuard<'_, ChaCha20Rng>> {
        Some(self.0.as_ref()?.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// 32 secret bytes. They are a symmetric key, or the seed of a signing key and an encryption key.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Secret(pub(crate) [u8; 32]);

impl Drop for Secret {
    fn drop(&mut self) {
        self.0.zeroize();
    }
}

impl Secret {
    /// HKDF-SHA256 without salt.
    pub(crate) fn derive(&self, label: &str, context: &impl Serialize) -> Self {
        let mut derived = Self([0; 32]);
        let hkdf = Hkdf::<Sha256>::new(None, &self.0);
        hkdf.expand(&labelled(label, context), &mut derived.0).expect("HKDF can give 32 bytes");
        derived
    }

    pub(crate) fn signer(&self) -> SigningKey {
        SigningKey::from_bytes(&self.derive("signing key", &()).0)
    }

    pub(crate) fn signing_key(&self) -> PublicKey {
        Array(self.signer().verifying_key().to_bytes())
    }

    pub(crate) fn sign(&self, label: &str, value: &impl Serialize) -> Signature {
        Array(self.signer().sign(&labelled(label, value)).to_bytes())
    }

    pub(crate) fn encryption_key(&self) -> PublicKey {
        self.hpke_keys().1
    }

    /// Opens what [`encrypt_to`] has made for [`Self::encryption_key`].
    pub(crate) fn decrypt(&self, label: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        let (encapsulated, sealed) = sealed.split_at_checked(32)?;
        hpke_receiver(&self.hpke_keys().0.0, encapsulated, &labelled(label, &()))?.open(sealed, &[]).ok()
    }

    /// A random nonce, then ChaCha20-Poly1305 with a key that is derived for the label.
    pub(crate) fn seal(&self, label: &str, plain: &[u8], random: &Random) -> Bytes {
        let nonce = random.array::<NONCE_BYTES>().0;
        let sealed = aead_seal(&self.derive(label, &()).0, &nonce, plain, &[]);
        Bytes([&nonce[..], &sealed.expect("key and nonce have their lengths")].concat())
    }

    pub(crate) fn open(&self, label: &str, sealed: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = sealed.split_at_checked(NONCE_BYTES)?;
        aead_open(&self.derive(label, &()).0, nonce, sealed, &[])
    }

    fn hpke_keys(&self) -> (Self, PublicKey) {
        hpke_keys(&self.derive("encryption key", &()).0)
    }
}

fn labelled(label: &str, value: &impl Serialize) -> Vec<u8> {
    encode(&("rookery 1", label, value))
}

/// The first `N` bytes of SHA-256.
pub(crate) fn hash<const N: usize>(label: &str, value: &impl Serialize) -> Array<N> {
    let digest = Sha256::digest(labelled(label, value));
    Array(std::array::from_fn(|index| digest[index]))
}

/// `count` decimal digits of a hash; at most 9.
pub(crate) fn digits(label: &str, value: &impl Serialize, count: usize) -> String {
    format!("{:0count$}", u64::from_be_bytes(hash(label, value).0) % 10u64.pow(count as u32))
}

pub(crate) fn is_signed(key: &PublicKey, label: &str, value: &impl Serialize, signature: &Signature) -> bool {
    verify(&key.0, &labelled(label, value), &signature.0).is_some()
}

pub(crate) fn verify(key: &[u8], message: &[u8], signature: &[u8]) -> Option<()> {
    VerifyingKey::try_from(key).ok()?.verify_strict(message, &signature.try_into().ok()?).ok()
}

/// HPKE: the encapsulated key, then the ciphertext.
pub(crate) fn encrypt_to(key: &PublicKey, label: &str, plain: &[u8], random: &Random) -> Bytes {
    let (encapsulated, sealed) = hpke_seal(&key.0, &labelled(label, &()), plain, &[], random);
    Bytes([encapsulated, sealed].concat())
}

/// An unusable key gets an empty ciphertext. If that were an error, its owner could keep everybody else from making commits.
pub(crate) fn hpke_seal(
    key: &[u8],
    info: &[u8],
    plain: &[u8],
    aad: &[u8],
    random: &Random,
) -> (Vec<u8>, Vec<u8>) {
    hpke_sender(key, info, random)
        .and_then(|(encapsulated, mut sender)| Some((encapsulated, sender.seal(plain, aad).ok()?)))
        .unwrap_or_default()
}

pub(crate) fn hpke_keys(seed: &[u8]) -> (Secret, PublicKey) {
    let (private, public) = Kem::derive_keypair(seed);
    (Secret(private.to_bytes().into()), Array(public.to_bytes().into()))
}

pub(crate) fn hpke_sender(key: &[u8], info: &[u8], random: &Random) -> Option<(Vec<u8>, HpkeSender)> {
    let key = Deserializable::from_bytes(key).ok()?;
    let mut generator = ChaCha20Rng::from_seed(random.array().0);
    let (encapsulated, sender) =
        hpke::setup_sender_with_rng(&OpModeS::<Kem>::Base, &key, info, &mut generator).ok()?;
    Some((encapsulated.to_bytes().to_vec(), sender))
}

pub(crate) fn hpke_receiver(key: &[u8], encapsulated: &[u8], info: &[u8]) -> Option<HpkeReceiver> {
    let (key, encapsulated) =
        (Deserializable::from_bytes(key).ok()?, Deserializable::from_bytes(encapsulated).ok()?);
    hpke::setup_receiver(&OpModeR::Base, &key, &encapsulated, info).ok()
}

pub(crate) fn aead_seal(key: &[u8], nonce: &[u8], msg: &[u8], aad: &[u8]) -> Option<Vec<u8>> {
    ChaCha20Poly1305::new_from_slice(key).ok()?.encrypt(nonce.try_into().ok()?, Payload { msg, aad }).ok()
}

pub(crate) fn aead_open(key: &[u8], nonce: &[u8], msg: &[u8], aad: &[u8]) -> Option<Vec<u8>> {
    ChaCha20Poly1305::new_from_slice(key).ok()?.decrypt(nonce.try_into().ok()?, Payload { msg, aad }).ok()
}
