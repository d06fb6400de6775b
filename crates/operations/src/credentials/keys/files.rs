//! Signing keys from files that the operator rotates: PKCS #8 in PEM, as `openssl genpkey -algorithm ed25519` writes
//! them.

use std::{
    io,
    path::{Path, PathBuf},
};

use ed25519_dalek::{SigningKey, pkcs8::DecodePrivateKey};
use rustls::pki_types::{PrivatePkcs8KeyDer, pem::PemObject};
use tokio::task::spawn_blocking;

use super::key::Key;

/// Why a file is not a signing key. The error never quotes its content.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// It can't be read.
    #[error("can't read the signing key {path}: {source}")]
    Read {
        /// The file.
        path: String,
        /// The cause.
        source: io::Error,
    },
    /// It holds no `PRIVATE KEY` in PEM format.
    #[error("the signing key {path} is not a PKCS #8 private key in PEM format, saved as UTF-8")]
    Pem {
        /// The file.
        path: String,
    },
    /// The key is damaged, or for another algorithm.
    #[error("the signing key {path} is not an Ed25519 key")]
    Algorithm {
        /// The file.
        path: String,
    },
}

impl crate::credentials::AuthSettings {
    /// Checks that a server can start with [`Self::key_files`].
    ///
    /// # Errors
    /// When a file is not a signing key.
    pub async fn check_key_files(&self) -> Result<(), KeyFileError> {
        read(&self.key_files).await.map(drop)
    }
}

/// The keys of all files in their order, each once.
pub(super) async fn read(paths: &[PathBuf]) -> Result<Vec<Key>, KeyFileError> {
    let mut keys: Vec<Key> = Vec::with_capacity(paths.len());
    for path in paths {
        let read = key(path).await?;
        // While the operator rotates keys, two files may hold the same one.
        if keys.iter().all(|key| key.id != read.id) {
            keys.push(read);
        }
    }
    Ok(keys)
}

async fn key(path: &Path) -> Result<Key, KeyFileError> {
    let shown = || path.display().to_string();
    let file = path.to_owned();
    let read = spawn_blocking(move || {
        operator_files::read_pem(&file).map_err(|error| io::Error::other(error.reason))
    });
    let text = read
        .await
        .map_err(io::Error::from)
        .flatten()
        .map_err(|source| KeyFileError::Read { path: shown(), source })?;
    // The parsers' errors are dropped: one of them quotes the line that it can't parse.
    let der = PrivatePkcs8KeyDer::from_pem_slice(text.as_bytes())
        .map_err(|_| KeyFileError::Pem { path: shown() })?;
    let signing = SigningKey::from_pkcs8_der(der.secret_pkcs8_der());
    Ok(Key::new(signing.map_err(|_| KeyFileError::Algorithm { path: shown() })?))
}
