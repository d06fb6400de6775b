//! Encrypts signing keys in the store, so that a copy of the store alone can't sign tokens.
//!
//! ```text
//!  0                  16      40
//!  "rookery-seal-v1:"  nonce   PKCS #8 DER, encrypted with XChaCha20-Poly1305; 16-byte tag
//! ```
//!
//! The key's id is authenticated, too, so that no key can take the place of another. Keys without this prefix are
//! unencrypted PKCS #8, which begins with the byte `0` of DER: the two can't be confused.
//!
//! Keys are encrypted with the literal bytes of the secret's file, and are
//! decrypted with every encoding of its text: see [`SharedSecret`].

use std::fmt;

use actors::SecureRandom;
use chacha20poly1305::{
    KeyInit, XChaCha20Poly1305, XNonce,
    aead::{Aead, Payload},
};
use operator_files::SharedSecret;

use crate::credentials::secret::RandomSecret;

/// Marks an encrypted key and its format.
const PREFIX: &[u8] = b"rookery-seal-v1:";
/// Bytes of a nonce: enough for random nonces never to repeat.
const NONCE: usize = 24;
/// The minimum length of a secret, in bytes: that of the derived key.
const LEAST: usize = 32;
/// Makes this key independent of others that are derived from the same secret. Part of the format: it must not change.
const CONTEXT: &str = "rookery 2026-11 signing keys in the store";

/// Encrypts the signing keys that are written to the store, and decrypts those that are read.
///
/// All nodes of a cluster need the same secret. It may have other uses too: the encryption key is derived from it.
#[derive(Clone)]
pub struct Seal {
    current: Ciphers,
    previous: Option<Ciphers>,
}

/// The keys that are derived from one secret.
#[derive(Clone)]
struct Ciphers {
    literal: XChaCha20Poly1305,
    other_encodings: Vec<XChaCha20Poly1305>,
}

impl Ciphers {
    fn new(secret: &SharedSecret) -> Result<Self, ShortSecret> {
        let other_encodings =
            secret.other_encodings().iter().filter_map(|other| cipher(other).ok()).collect();
        Ok(Self { literal: cipher(secret.literal())?, other_encodings })
    }

    fn decrypt(&self, key_id: &str, rest: &[u8]) -> Option<Vec<u8>> {
        let mut all = std::iter::once(&self.literal).chain(&self.other_encodings);
        all.find_map(|cipher| decrypt(cipher, key_id, rest))
    }
}

/// The secret is too short; it has this many bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the secret has {0} bytes and needs at least {LEAST}")]
pub struct ShortSecret(pub usize);

impl Seal {
    /// Encrypts with `current`; decrypts with `current` or `previous`, so that the secret can be replaced.
    ///
    /// # Errors
    /// When one of them has fewer than 32 bytes.
    pub fn new(current: &[u8], previous: Option<&[u8]>) -> Result<Self, ShortSecret> {
        Self::from_secrets(&SharedSecret::new(current), previous.map(SharedSecret::new).as_ref())
    }

    /// The same with secrets that were read from files.
    ///
    /// # Errors
    /// When one of them has fewer than 32 bytes.
    pub fn from_secrets(
        current: &SharedSecret,
        previous: Option<&SharedSecret>,
    ) -> Result<Self, ShortSecret> {
        Ok(Self { current: Ciphers::new(current)?, previous: previous.map(Ciphers::new).transpose()? })
    }

    /// Encrypts a key for the store.
    pub(super) fn encrypt(&self, random: &dyn SecureRandom, key_id: &str, private: &[u8]) -> Vec<u8> {
        let nonce = *RandomSecret::<NONCE>::random(random).bytes();
        let payload = Payload { msg: private, aad: key_id.as_bytes() };
        let sealed = self.current.literal.encrypt(&XNonce::from(nonce), payload);
        let sealed = sealed.expect("a key is shorter than the 256 GiB that the cipher takes");
        [PREFIX, &nonce, &sealed].concat()
    }

    /// Whether a stored key is encrypted with the current secret. Another encoding of it counts, because other
    /// servers may have that one, unless it is given as the previous secret.
    pub(super) fn is_current(&self, key_id: &str, kept: &[u8]) -> bool {
        let Some(rest) = kept.strip_prefix(PREFIX) else { return false };
        let is_literal = |secret: &Ciphers| decrypt(&secret.literal, key_id, rest).is_some();
        is_literal(&self.current)
            || !self.previous.as_ref().is_some_and(is_literal) && self.current.decrypt(key_id, rest).is_some()
    }

    /// Decrypts a key; `None` if the secret or the key id is another, or the data is damaged.
    fn decrypt(&self, key_id: &str, rest: &[u8]) -> Option<Vec<u8>> {
        std::iter::once(&self.current).chain(&self.previous).find_map(|secret| secret.decrypt(key_id, rest))
    }
}

impl fmt::Debug for Seal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Seal").finish_non_exhaustive()
    }
}

/// The PKCS #8 DER of a stored key; `None` if `seal` can't decrypt it.
pub(super) fn read(seal: Option<&Seal>, key_id: &str, kept: &[u8]) -> Option<Vec<u8>> {
    match kept.strip_prefix(PREFIX) {
        Some(rest) => seal?.decrypt(key_id, rest),
        None => Some(kept.to_vec()),
    }
}

fn decrypt(cipher: &XChaCha20Poly1305, key_id: &str, rest: &[u8]) -> Option<Vec<u8>> {
    let (nonce, sealed) = rest.split_first_chunk::<NONCE>()?;
    cipher.decrypt(&XNonce::from(*nonce), Payload { msg: sealed, aad: key_id.as_bytes() }).ok()
}

fn cipher(secret: &[u8]) -> Result<XChaCha20Poly1305, ShortSecret> {
    if secret.len() < LEAST {
        return Err(ShortSecret(secret.len()));
    }
    Ok(XChaCha20Poly1305::new(&blake3::derive_key(CONTEXT, secret).into()))
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use rookery_test_fakes::FakeRandom;

    use super::*;

    fn seal(current: u8, previous: Option<u8>) -> Seal {
        Seal::new(&[current; 32], previous.map(|byte| [byte; 32]).as_ref().map(|secret| &secret[..])).unwrap()
    }

    #[test]
    fn a_secret_is_long_enough_and_is_never_shown() {
        assert_eq!(Seal::new(&[7; 31], None).unwrap_err(), ShortSecret(31));
        assert_eq!(Seal::new(&[7; 32], Some(&[7; 5])).unwrap_err(), ShortSecret(5));
        assert_eq!(format!("{:?}", seal(1, Some(2))), "Seal { .. }");
    }

    #[test]
    fn keys_are_decrypted_with_the_current_or_the_previous_secret_and_no_other() {
        let kept = seal(1, None).encrypt(&FakeRandom::default(), "k", b"private");
        let opens = |seal: Seal| read(Some(&seal), "k", &kept);
        assert_eq!(opens(seal(1, None)).unwrap(), b"private");
        assert_eq!(opens(seal(2, Some(1))).unwrap(), b"private");
        assert_eq!(opens(seal(2, Some(3))), None);
        assert_eq!(read(None, "k", &kept), None, "no secret opens nothing");
    }

    #[test]
    fn a_secret_of_a_windows_editor_encrypts_as_releases_do_and_is_the_same_as_its_text() {
        let text = "s".repeat(32);
        let saved = format!("\u{feff}{text}");
        let windows = Seal::new(format!("{saved}\r\n").as_bytes(), None).unwrap();
        let plain = Seal::new(text.as_bytes(), None).unwrap();
        let kept = windows.encrypt(&FakeRandom::default(), "k", b"private");
        assert!(decrypt(&cipher(saved.as_bytes()).unwrap(), "k", &kept[PREFIX.len()..]).is_some());
        assert_eq!(read(Some(&plain), "k", &kept).unwrap(), b"private");
        assert!(plain.is_current("k", &kept), "releases with the other file still need it as it is");
        assert!(!Seal::new(text.as_bytes(), Some(saved.as_bytes())).unwrap().is_current("k", &kept));

        let kept = plain.encrypt(&FakeRandom::default(), "k", b"private");
        assert_eq!(read(Some(&windows), "k", &kept).unwrap(), b"private");
        assert!(windows.is_current("k", &kept));
    }

    #[test]
    fn a_secret_in_utf16_without_a_byte_order_mark_is_the_same_as_its_text() {
        let text = "s".repeat(32);
        let unmarked = Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes));
        let seals = [text.as_bytes(), &unmarked].map(|secret| Seal::new(secret, None).unwrap());
        for kept in seals.iter().map(|seal| seal.encrypt(&FakeRandom::default(), "k", b"private")) {
            assert!(seals.iter().all(|seal| read(Some(seal), "k", &kept).unwrap() == b"private"));
        }
    }

    #[test]
    fn encrypted_keys_are_unreadable_and_never_the_same() {
        let (seal, random) = (seal(1, None), FakeRandom::default());
        let (one, other) = (seal.encrypt(&random, "k", b"private"), seal.encrypt(&random, "k", b"private"));
        assert!(!one.windows(4).any(|part| part == b"priv"));
        assert_ne!(one[PREFIX.len()..], other[PREFIX.len()..]);
    }

    #[test]
    fn an_encrypted_key_that_was_changed_cut_or_moved_is_not_decrypted() {
        let seal = seal(1, None);
        let kept = seal.encrypt(&FakeRandom::default(), "k", b"private");
        for at in PREFIX.len()..kept.len() {
            let mut changed = kept.clone();
            changed[at] ^= 1;
            assert_eq!(read(Some(&seal), "k", &changed), None, "byte {at}");
            assert_eq!(read(Some(&seal), "k", &kept[..at]), None, "{at} bytes");
        }
        assert_eq!(read(Some(&seal), "another", &kept), None);
    }

    #[test]
    fn encrypted_keys_keep_the_format_that_released_versions_read_and_write() {
        let kept = include_str!("../../../fixtures/sealed-signing-key.hex").trim_end();
        let kept = HEXLOWER.decode(kept.as_bytes()).unwrap();
        assert_eq!(read(Some(&seal(1, None)), "k", &kept).unwrap(), b"private");
        assert_eq!(seal(1, None).encrypt(&FakeRandom::default(), "k", b"private"), kept);
    }

    #[test]
    fn an_unencrypted_key_is_read_as_it_is() {
        assert_eq!(read(None, "k", b"0plain").unwrap(), b"0plain");
        assert_eq!(read(Some(&seal(1, None)), "k", b"0plain").unwrap(), b"0plain");
    }
}
