//! File paths and errors of the TLS configuration.

use std::path::PathBuf;

use rustls::Error;

/// The TLS files of a node, in PEM format.
#[derive(Debug, Clone)]
pub struct NodeTlsFiles {
    /// This node's certificate, followed by intermediate certificates if there are any.
    pub certificate: PathBuf,
    /// The private key of that certificate.
    pub key: PathBuf,
    /// CA certificates. Nodes with a certificate signed by one of them can join the cluster.
    pub ca: PathBuf,
}

/// Why the TLS configuration can't be loaded or created.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file can't be used, or the certificate and the key don't match.
    #[error(transparent)]
    File(#[from] operator_files::CredentialError),
    /// A file of the development CA can't be written or read.
    #[error("{path}: {source}")]
    Io {
        /// Path of the file.
        path: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// The CA certificates can't be used.
    #[error("{path}: {reason}")]
    Ca {
        /// Path of the CA file.
        path: PathBuf,
        /// Description of the error.
        reason: String,
    },
    /// rustls does not support the certificate or the key.
    #[error(transparent)]
    Rustls(#[from] Error),
    /// A development certificate can't be created.
    #[error(transparent)]
    Rcgen(#[from] rcgen::Error),
}
