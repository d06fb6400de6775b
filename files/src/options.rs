//! Settings. The program that uses this crate reads them from its configuration.

use std::{fmt, path::PathBuf};

use crate::{s3, scanner};

/// Where the files are.
#[derive(Debug, Clone)]
pub enum StorageOptions {
    /// In a folder, for a single server. It is created if it does not exist.
    Folder(PathBuf),
    /// In a bucket of a service that speaks the protocol of Amazon S3. All servers of a cluster share it.
    S3(S3Options),
}

impl StorageOptions {
    /// Bytes of the largest file that this storage can keep, if it has a limit.
    pub fn max_file_bytes(&self) -> Option<u64> {
        matches!(self, Self::S3(_)).then_some(s3::MAX_FILE_BYTES)
    }
}

/// Access to a bucket.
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

impl fmt::Debug for S3Options {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("S3Options")
            .field("endpoint", &self.endpoint)
            .field("region", &self.region)
            .field("bucket", &self.bucket)
            .field("prefix", &self.prefix)
            .field("access_key", &self.access_key)
            .field("path_style", &self.path_style)
            .field("allow_http", &self.allow_http)
            .field("ca_file", &self.ca_file)
            .finish_non_exhaustive()
    }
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
}

impl ProcessingOptions {
    /// Bytes of the largest file that the virus scanner can read, if there is one.
    pub fn max_file_bytes(&self) -> Option<u64> {
        self.scanner.is_some().then_some(scanner::MAX_FILE_BYTES)
    }
}

impl Default for ProcessingOptions {
    fn default() -> Self {
        Self { max_pixels: 50_000_000, threads: 1, scanner: None }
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
