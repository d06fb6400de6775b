//! Reads what an operator supplies in files and on standard input: text, certificates, keys and secrets. Errors name the file and
//! the cause, and never quote its content.
//!
//! In reading order:
//!
//! * `text`: how bytes become text;
//! * `pem`: certificates and private keys; `reloading`: loads them again when their files change;
//! * `client`: the certificate authorities that a TLS client trusts;
//! * `secret`: secrets that all servers share.

mod client;
mod pem;
mod reloading;
mod secret;
mod text;

use std::{
    collections::BTreeMap,
    fmt::Display,
    fs::File,
    io::Read,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
};

pub use client::client_config;
pub use pem::{Identity, read_certificates, read_pem};
pub use reloading::Reloading;
pub use secret::SharedSecret;
pub use text::{NotText, decode, read_line, read_text};

/// Several times the size of a system's whole list of certificate authorities.
const MAX_FILE_BYTES: u64 = 4 * 1024 * 1024;

/// Why a file can't be used.
#[derive(Debug, thiserror::Error)]
#[error("{path}: {reason}")]
pub struct CredentialError {
    /// The file.
    pub path: PathBuf,
    /// The cause.
    pub reason: String,
}

impl CredentialError {
    fn new(path: &Path, reason: impl Display) -> Self {
        Self { path: path.to_owned(), reason: reason.to_string() }
    }
}

/// The cryptography of all TLS connections.
#[expect(
    deprecated,
    reason = "ring lacks post-quantum key exchange, but the alternative needs a large C library"
)]
pub fn crypto_provider() -> Arc<rustls::crypto::CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// The bytes of a file. A pipe has its content only once, so later calls return the bytes of the first.
///
/// # Errors
/// When the file can't be read, or is larger than 4 MiB.
pub fn read(path: &Path) -> Result<Vec<u8>, CredentialError> {
    /// A failure is kept, too: another read would take the rest of the pipe for the whole.
    type Content = Result<Vec<u8>, String>;
    /// By device and inode. It holds only pipes that the operator has named.
    static PIPES: Mutex<BTreeMap<(u64, u64), Content>> = Mutex::new(BTreeMap::new());

    let found = path.metadata().map_err(|error| CredentialError::new(path, error))?;
    if found.is_file() || found.is_dir() {
        return read_to_end(path);
    }
    let id = (found.dev(), found.ino());
    // Locked during the read, because two readers would each get a part.
    let mut pipes = PIPES.lock().unwrap_or_else(PoisonError::into_inner);
    let content = pipes.entry(id).or_insert_with(|| read_to_end(path).map_err(|error| error.reason));
    content.clone().map_err(|reason| CredentialError::new(path, reason))
}

fn read_to_end(path: &Path) -> Result<Vec<u8>, CredentialError> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes));
    read.map_err(|error| CredentialError::new(path, error))?;
    if bytes.len() as u64 > MAX_FILE_BYTES {
        return Err(CredentialError::new(path, "is larger than 4 MiB"));
    }
    Ok(bytes)
}
