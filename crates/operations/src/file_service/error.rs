//! Why the file service has not done what was asked.

use files::FileError;
use store::StoreError;

use crate::rate_limits::RateLimited;

/// Why the file service has not done what was asked. The texts of refusals are for users.
#[derive(Debug, thiserror::Error)]
pub enum FileServiceError {
    /// The file exceeds the limit for one file, or the space of its user or room. Its bytes were not taken.
    #[error("{0}")]
    TooLarge(String),
    /// The user has too many files, empty files or unfinished uploads. No file was created.
    #[error("{0}")]
    TooMany(String),
    /// The user creates files too fast. No file was created.
    #[error(transparent)]
    RateLimited(#[from] RateLimited),
    /// A transfer has not got its turn in time. No byte was moved, and it can be tried again.
    #[error("too many files are being transferred")]
    Overloaded,
    /// The file stays for as long as a message shows it.
    #[error("a message shows this file: delete that")]
    InUse,
    /// The upload was not removed, because a server works on it. It can be tried again.
    #[error("the upload is being processed")]
    Processing,
    /// The database has failed. The work may be half done, and can be repeated.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The storage or the scanner has failed, or has refused the bytes: [`FileError::is_temporary`] says whether to try again.
    #[error(transparent)]
    Storage(#[from] FileError),
}
