//! Settings. The program that uses this crate reads them from its configuration.

use std::path::PathBuf;

/// Where the files are.
#[derive(Clone)]
pub enum StorageOptions {
    /// In a folder, for a single server. It is created if it does not exist.
    Folder(PathBuf),
    /// In a bucket of a service that speaks the protocol of Amazon S3. All servers of a cluster share it.
    S3(S3Options),
}

/// Access to a bucket. It has no `Debug`, which would show the secret key.
#[derive(Clone)]
pub struct S3Options {
    /// URL of the service, such as `https://s3.eu-central-1.amazonaws.com`.
    pub endpoint: String,
    /// Such as `eu-central-1`. Many services other than Amazon's accept any.
    pub region: String,
    /// Name of the bucket. It must exist.
    pub bucket: String,
    /// What the names of all objects begin with, such as `rookery`. May be empty.
    pub prefix: String,
    /// Public half of the credentials.
    pub access_key: String,
    /// Secret half. Never shown or logged.
    pub secret_key: String,
    /// Whether the bucket is part of the path, not of the host name. Most services other than Amazon's need it.
    pub path_style: bool,
    /// Whether `endpoint` may begin with `http://` even if it is another machine. Then anybody on the way can read the files.
    pub allow_http: bool,
    /// A PEM file with certificate authorities that are trusted besides those of the system.
    pub ca_file: Option<PathBuf>,
}

/// What happens to a file when it is complete.
#[derive(Debug, Clone)]
pub struct ProcessingOptions {
    /// Pictures with more pixels are not decoded and become ordinary files. Decoding takes about 8 bytes of memory a pixel.
    pub max_pixels: u64,
    /// Pictures that are processed at the same time, each on a thread of low priority.
    pub threads: usize,
    /// The virus scanner that every file must pass.
    pub scanner: Option<ScannerAddress>,
    /// Whether it has failed the [test](ScannerAddress::passes_unscanned). Files wait meanwhile.
    pub scanner_passes_unscanned: std::sync::Arc<std::sync::atomic::AtomicBool>,
}

impl Default for ProcessingOptions {
    fn default() -> Self {
        Self {
            max_pixels: 50_000_000,
            threads: 1,
            scanner: None,
            scanner_passes_unscanned: Default::default(),
        }
    }
}

/// Where ClamAV's `clamd` listens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScannerAddress {
    /// Host and port, such as `127.0.0.1:3310`.
    Tcp(String),
    /// Path of a socket, such as `/run/clamav/clamd.ctl`.
    Unix(PathBuf),
}
