//! Errors of a store, grouped by what the caller can conclude.

/// Why a call failed, and whether it may have taken effect.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// It had no effect. A retry may succeed.
    #[error("the store is unavailable: {0}")]
    Unavailable(String),
    /// It had no effect: the disk is full.
    #[error("the store is full: {0}")]
    Full(String),
    /// It may have taken effect, or may do so later.
    #[error("the outcome is unknown: {0}")]
    Unknown(String),
    /// Stored data is inconsistent: a wrong checksum or a gap. Never repaired automatically.
    #[error("the store is corrupt: {0}")]
    Corrupt(String),
    /// Another process uses this data folder.
    #[error("the store is in use: {0}")]
    InUse(String),
    /// A newer version of the program wrote this store.
    #[error("the store has schema version {found}, this program knows up to {known}: use a newer program")]
    NewerSchema {
        /// The stored version.
        found: u32,
        /// The newest version that this program supports.
        known: u32,
    },
    /// The keyspace is empty.
    #[error("the store has schema version {found}, this program needs {known}: run `rookery migrate`")]
    OlderSchema {
        /// The stored version.
        found: u32,
        /// The newest version that this program supports.
        known: u32,
    },
    /// Releases that this program can't run beside may still use the keyspace.
    #[error(
        "releases before 0.4.0 can still use this keyspace. Stop all its servers and run `rookery migrate`, which locks these releases \
         out. To avoid the downtime, update to 0.4.0 and finalise that update first"
    )]
    OutdatedKeyspace,
    /// An older version of the program has created the tables, and this one needs more of them.
    #[error("the store lacks tables or columns of this version: run `rookery migrate`")]
    MissingTables,
    /// This action would write data that the previous release can't read.
    #[error("{0} has to wait until the update of the servers is finalised")]
    NotFinalised(&'static str),
    /// An argument is invalid, such as a cursor of another list.
    #[error("invalid argument: {0}")]
    Invalid(String),
}

impl StoreError {
    /// Whether the call certainly had no effect and never will.
    pub fn is_definite(&self) -> bool {
        !matches!(self, Self::Unknown(_))
    }
}
