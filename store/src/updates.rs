//! Updates from the previous release.
//!
//! Until an update is *finalised*, servers of the previous release may use the database, so nothing may be written that they would
//! misread. Code that wants to write such data asks [`Updates::is_finalised`], or calls [`require_finalised`] if it has no
//! alternative. Afterwards, each [`Conversion`] brings old data up to date, once for each database.
//!
//! ```text
//!   migrate ──▶ both releases run ──finalise──▶ only this release starts ──▶ conversions
//! ```

use async_trait::async_trait;

use crate::{Store, StoreError};

/// A change to the data of earlier releases. It is idempotent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Conversion {
    /// Removes the names of erased users from group conversations.
    ErasedNames,
    /// Deletes the webhooks and commands of deleted rooms.
    DeletedRooms,
    /// Adds all bots to the administrators' list.
    BotList,
    /// Moves key checks into the job queue.
    KeyChecks,
    /// Removes the password hashes, IP addresses and other traces of erased users.
    ErasedTraces,
    /// Keeps the files of open reports apart from their messages.
    ReportedFiles,
    /// Moves the kind and the state of each account into their own columns.
    AccountStates,
}

impl Conversion {
    /// All conversions.
    pub const ALL: &[Self] = &[
        Self::ErasedNames,
        Self::DeletedRooms,
        Self::BotList,
        Self::KeyChecks,
        Self::ErasedTraces,
        Self::ReportedFiles,
        Self::AccountStates,
    ];

    /// The name in the database. It is a stored format.
    pub const fn name(self) -> &'static str {
        match self {
            Self::ErasedNames => "erased_names",
            Self::DeletedRooms => "deleted_rooms",
            Self::BotList => "bot_list",
            Self::ErasedTraces => "erased_traces",
            Self::ReportedFiles => "reported_files",
            Self::KeyChecks => "key_checks",
            Self::AccountStates => "account_states",
        }
    }
}

/// How far the database has been updated.
#[async_trait]
pub trait Updates: Send + Sync {
    /// Whether the previous release can no longer use the database. Each call reads the database until that is so, and none afterwards.
    async fn is_finalised(&self) -> Result<bool, StoreError>;

    /// Stores the [`incarnation_offset`](crate::RoomLog::incarnation_offset) for stores that are opened from now on. The previous release
    /// ignores it.
    async fn set_incarnation_offset(&self, offset: u64) -> Result<(), StoreError>;

    /// Whether a conversion has finished.
    async fn is_converted(&self, conversion: Conversion) -> Result<bool, StoreError>;

    /// Records that a conversion has finished, or that it has to run again.
    async fn set_converted(&self, conversion: Conversion, is_done: bool) -> Result<(), StoreError>;
}

/// Refuses an `action`, such as "archiving a room", until the update is finalised.
///
/// # Errors
/// [`StoreError::NotFinalised`], which clients get as `conflict`, and those of the store.
pub async fn require_finalised(store: &dyn Store, action: &'static str) -> Result<(), StoreError> {
    store.is_finalised().await?.then_some(()).ok_or(StoreError::NotFinalised(action))
}

/// Has all conversions run again, for a database that gets its data from a copy or a snapshot.
pub(crate) async fn repeat_conversions(store: &dyn Store) -> Result<(), StoreError> {
    for conversion in Conversion::ALL {
        store.set_converted(*conversion, false).await?;
    }
    Ok(())
}
