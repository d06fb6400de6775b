//! Connects OpenMLS to [`crate::crypto`]. Its own provider would add four more curves and a second version of each library.

use std::{collections::BTreeMap, convert::Infallible, sync::PoisonError};

use ed25519_dalek::{Signer as _, SigningKey};
use hkdf::Hkdf;
use hmac::{Hmac, KeyInit, Mac};
use openmls::prelude::tls_codec::SecretVLBytes;
use openmls_memory_storage::MemoryStorage;
use openmls_traits::{
    OpenMlsProvider,
    crypto::OpenMlsCrypto,
    random::OpenMlsRand,
    signatures::{Signer, SignerError},
    types::{
        AeadType, Ciphersuite, CryptoError, ExporterSecret, HashType, HpkeCiphertext, HpkeConfig,
        HpkeKeyPair, KemOutput, SignatureScheme,
    },
};
use sha2::{Digest, Sha256};

use crate::{
    bytes::Bytes,
    crypto::{self, Random, Secret},
};

/// The only cipher suite. Groups and key packages of others are refused, so the provider need not look at algorithms.
pub(crate) const SUITE: Ciphersuite = Ciphersuite::MLS_128_DHKEMX25519_CHACHA20POLY1305_SHA256_Ed25519;

/// What OpenMLS has stored.
pub(crate) type Stored = BTreeMap<Bytes, Bytes>;

pub(crate) struct Provider {
    random: Random,
    storage: MemoryStorage,
}

impl Provider {
    pub(crate) fn new(random: &Random, stored: impl IntoIterator<Item = (Bytes, Bytes)>) -> Self {
        let values =
            std::sync::RwLock::new(stored.into_iter().map(|(key, value)| (key.0, value.0)).collect());
        Self { random: random.clone(), storage: MemoryStorage { values } }
    }

    pub(crate) fn stored(&self) -> Stored {
        let values = self.storage.values.read().unwrap_or_else(PoisonError::into_inner);
        values.iter().map(|(key, value)| (Bytes(key.clone()), Bytes(value.clone()))).collect()
    }

    /// Returns whether the value was there.
    pub(crate) fn remove(&self, key: &[u8]) -> bool {
        self.storage.values.write().unwrap_or_else(PoisonError::into_inner).remove(key).is_some()
    }
}

impl OpenMlsProvider for Provider {
    type CryptoProvider = Self;
    type RandProvider = Self;
    type StorageProvider = MemoryStorage;

    fn storage(&self) -> &MemoryStorage {
        &self.storage
    }

    fn crypto(&self) -> &Self {
        self
    }

    fn rand(&self) -> &Self {
        self
    }
}

impl OpenMlsRand for Provider {
    type Error = Infallible;

    fn random_array<const N: usize>(&self) -> Result<[u8; N], Infallible> {
        Ok(self.random.array().0)
    }

    fn random_vec(&self, len: usize) -> Result<Vec<u8>, Infallible> {
        let mut bytes = vec![0; len];
        self.random.fill(&mut bytes);
        Ok(bytes)
    }
}

impl Signer for Secret {
    fn sign(&self, payload: &[u8]) -> Result<Vec<u8>, SignerError> {
        Ok(self.signer().sign(payload).to_vec())
    }

    fn signature_scheme(&self) -> SignatureScheme {
        SignatureScheme::ED25519
    }
}

impl OpenMlsCrypto for Provider {
    fn supports(&self, suite: Ciphersuite) -> Result<(), CryptoError> {
        if suite == SUITE { Ok(()) } else { Err(CryptoError::UnsupportedCiphersuite) }
    }

    fn supported_ciphersuites(&self) -> Vec<Ciphersuite> {
        vec![SUITE]
    }

    fn hkdf_extract(&self, _: HashType, salt: &[u8], ikm: &[u8]) -> Result<SecretVLBytes, CryptoError> {
        Ok(Hkdf::<Sha256>::extract(Some(salt), ikm).0.as_slice().into())
    }

    fn hkdf_expand(
        &self,
        _: HashType,
        prk: &[u8],
        info: &[u8],
        len: usize,
    ) -> Result<SecretVLBytes, CryptoError> {
        let mut output = vec![0; len];
        let hkdf = Hkdf::<Sha256>::from_prk(prk).map_err(|_| CryptoError::InvalidLength)?;
        hkdf.expand(info, &mut output).map_err(|_| CryptoError::HkdfOutputLengthInvalid)?;
        Ok(output.into())
    }

    fn hmac(&self, _: HashType, key: &[u8], message: &[u8]) -> Result<SecretVLBytes, CryptoError> {
        let hmac = Hmac::<Sha256>::new_from_slice(key).map_err(|_| CryptoError::InvalidLength)?;
        Ok(hmac.chain_update(message).finalize().into_bytes().as_slice().into())
    }

    fn hash(&self, _: HashType, data: &[u8]) -> Result<Vec<u8>, CryptoError> {
        Ok(Sha256::digest(data).to_vec())
    }

    fn aead_encrypt(
        &self,
        _: AeadType,
        key: &[u8],
        plain: &[u8],
        nonce: &[u8],
        aad: &[u8],
    ) -> Result<Vec<u8>, CryptoError> {
        crypto::aead_seal(key, nonce, plain, aad).ok_or(CryptoError::InvalidLength)
    }

    fn aead_decrypt(
        &self,
        _: AeadType,
        key: &[u8],
        sealed: &[u8],
        nonce: &[u8],
        aad: &[u8],
    ) -> Result<Vec<u8>, CryptoError> {
        crypto::aead_open(key, nonce, sealed, aad).ok_or(CryptoError::AeadDecryptionError)
    }

    fn signature_key_gen(&self, _: SignatureScheme) -> Result<(Vec<u8>, Vec<u8>), CryptoError> {
        let key = self.random.secret().signer();
        Ok((key.to_bytes().to_vec(), key.verifying_key().to_bytes().to_vec()))
    }

    fn verify_signature(
        &self,
        _: SignatureScheme,
        data: &[u8],
        key: &[u8],
        signature: &[u8],
    ) -> Result<(), CryptoError> {
        crypto::verify(key, data, signature).ok_or(CryptoError::InvalidSignature)
    }

    fn sign(&self, _: SignatureScheme, data: &[u8], key: &[u8]) -> Result<Vec<u8>, CryptoError> {
        Ok(SigningKey::try_from(key).map_err(|_| CryptoError::InvalidLength)?.sign(data).to_vec())
    }

    fn hpke_seal(
        &self,
        _: HpkeConfig,
        key: &[u8],
        info: &[u8],
        aad: &[u8],
        plain: &[u8],
    ) -> Result<HpkeCiphertext, CryptoError> {
        let (encapsulated, sealed) = crypto::hpke_seal(key, info, plain, aad, &self.random);
        Ok(HpkeCiphertext { kem_output: encapsulated.into(), ciphertext: sealed.into() })
    }

    fn hpke_open(
        &self,
        _: HpkeConfig,
        sealed: &HpkeCiphertext,
        key: &[u8],
        info: &[u8],
        aad: &[u8],
    ) -> Result<Vec<u8>, CryptoError> {
        crypto::hpke_receiver(key, sealed.kem_output.as_slice(), info)
            .and_then(|mut receiver| receiver.open(sealed.ciphertext.as_slice(), aad).ok())
            .ok_or(CryptoError::HpkeDecryptionError)
    }

    fn hpke_setup_sender_and_export(
        &self,
        _: HpkeConfig,
        key: &[u8],
        info: &[u8],
        context: &[u8],
        len: usize,
    ) -> Result<(KemOutput, ExporterSecret), CryptoError> {
        let (encapsulated, sender) =
            crypto::hpke_sender(key, info, &self.random).ok_or(CryptoError::SenderSetupError)?;
        let mut secret = vec![0; len];
        sender.export(context, &mut secret).map_err(|_| CryptoError::ExporterError)?;
        Ok((encapsulated, secret.into()))
    }

    fn hpke_setup_receiver_and_export(
        &self,
        _: HpkeConfig,
        encapsulated: &[u8],
        key: &[u8],
        info: &[u8],
        context: &[u8],
        len: usize,
    ) -> Result<ExporterSecret, CryptoError> {
        let receiver =
            crypto::hpke_receiver(key, encapsulated, info).ok_or(CryptoError::ReceiverSetupError)?;
        let mut secret = vec![0; len];
        receiver.export(context, &mut secret).map_err(|_| CryptoError::ExporterError)?;
        Ok(secret.into())
    }

    fn derive_hpke_keypair(&self, _: HpkeConfig, seed: &[u8]) -> Result<HpkeKeyPair, CryptoError> {
        let (private, public) = crypto::hpke_keys(seed);
        Ok(HpkeKeyPair { private: private.0.as_slice().into(), public: public.0.to_vec() })
    }
}
