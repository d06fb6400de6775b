//! Errors of the file storage, grouped by what the caller can conclude.

/// Why a call failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FileError {
    /// The storage, the scanner or a thread for pictures can't be reached or is busy. Nothing is lost: a retry may succeed.
    #[error("files are unavailable: {0}")]
    Unavailable(String),
    /// The disk or the bucket is full. Nothing is lost: a retry may succeed when there is space.
    #[error("the storage for files is full: {0}")]
    Full(String),
    /// The settings can't work.
    #[error("wrong settings for files: {0}")]
    Settings(String),
    /// The upload has fewer bytes than the caller assumes. It continues at `received`.
    #[error("{received} bytes have arrived, not more")]
    Incomplete {
        /// Bytes that arrived without a hole.
        received: u64,
    },
    /// More bytes came than the upload was announced with. Those that were announced are kept.
    #[error("there are more than the announced {length} bytes")]
    TooLong {
        /// The announced length.
        length: u64,
    },
    /// There is no such content.
    #[error("there is no such file")]
    NotFound,
    /// The range begins at or after the end.
    #[error("the file has only {size} bytes")]
    OutOfRange {
        /// The whole size in bytes.
        size: u64,
    },
    /// The virus scanner has found something. The upload will never be accepted.
    #[error("the file is infected: {0}")]
    Infected(String),
    /// The virus scanner has not read the whole file, because of its size, what it unpacks to, or the time that this takes. The upload
    /// will not be accepted until an operator changes these limits.
    #[error("the file is too large or too complex for the virus scanner to check all of it")]
    TooLargeToScan,
    /// The storage can't keep a file of this size.
    #[error("the storage takes files of {most} bytes at most")]
    TooLargeToStore {
        /// Its limit in bytes.
        most: u64,
    },
    /// An avatar must be a picture that can be decoded here.
    #[error("this is no picture that can be read: {0}")]
    NotAPicture(String),
}

impl FileError {
    /// Whether the same call may succeed later.
    pub fn is_temporary(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::Full(_))
    }

    /// For work on what the storage has just listed or accepted. If that is missing, another attempt finds out what is left.
    pub(crate) fn missing_is_temporary(self) -> Self {
        match self {
            Self::NotFound => Self::Unavailable("the storage lacks something that it just had".to_owned()),
            error => error,
        }
    }
}
