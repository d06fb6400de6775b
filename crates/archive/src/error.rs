//! Why an archive can't be read or written.

use std::fmt::Display;

/// Why an archive can't be read or written. The texts are for the operator.
#[derive(Debug, thiserror::Error)]
pub enum ArchiveError {
    /// The archive is wrong, damaged or too large.
    #[error("{0}")]
    Refused(String),
    /// The temporary database has failed, usually because its disk is full.
    #[error("the temporary database has failed: {0}")]
    Staging(#[from] rusqlite::Error),
    /// A write has failed.
    #[error("can't write: {0}")]
    Write(#[from] std::io::Error),
    /// The caller has asked to stop.
    #[error("interrupted")]
    Interrupted,
}

pub(crate) fn refused<T>(reason: impl Into<String>) -> Result<T, ArchiveError> {
    Err(ArchiveError::Refused(reason.into()))
}

pub(crate) fn unreadable(name: impl Display, error: impl Display) -> ArchiveError {
    ArchiveError::Refused(format!("can't read {name}: {error}"))
}
