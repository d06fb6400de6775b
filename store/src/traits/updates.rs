//! Updates from the previous release.
//!
//! Until an update is *finalised*, servers of the previous release may use the database, so nothing may be written that they would
//! misread. Code that wants to write such data asks [`Updates::is_finalised`], or calls [`require_finalised`] if it has no
//! alternative. It names the [`Release`] that has introduced the data, so it does not wait again during a later update. Afterwards,
//! each [`Conversion`] brings old data up to date, once for each database.
//!
//! ```text
//!   migrate ──▶ both releases run ──finalise──▶ only this release starts ──▶ conversions
//! ```

use std::fmt;

use async_trait::async_trait;

use crate::{Store, StoreError};

/// A release whose update ends with finalisation, the oldest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Release {
    /// Version 0.3.0.
    V0_3,
    /// Version 0.4.0.
    V0_4,
    /// Version 0.5.0.
    V0_5,
}

impl Release {
    /// The release that this program runs beside. A store opens only if the update to that release is finalised.
    pub const PREVIOUS: Self = Self::V0_4;
    /// The release of this program. A feature never names it, because its meaning changes with each release.
    pub(crate) const CURRENT: Self = Self::V0_5;
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::V0_3 => "0.3.0",
            Self::V0_4 => "0.4.0",
            Self::V0_5 => "0.5.0",
        })
    }
}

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
    /// Keeps the files of open reports of messages that are not encrypted.
    ReportedPlainFiles,
    /// Erases the server's notices to erased users, which have the notes of their reminders.
    ErasedNotices,
    /// Lists imported accounts by their e-mail addresses.
    ImportedAddresses,
    /// Decides when messages begin to expire one by one.
    Expiry,
}

impl Conversion {
    /// All conversions, in the order of their releases.
    pub const ALL: &[Self] = &[
        Self::ErasedNames,
        Self::DeletedRooms,
        Self::BotList,
        Self::KeyChecks,
        Self::ErasedTraces,
        Self::ReportedFiles,
        Self::AccountStates,
        Self::ReportedPlainFiles,
        Self::ErasedNotices,
        Self::ImportedAddresses,
        Self::Expiry,
    ];

    /// The release whose finalisation it waits for.
    pub const fn release(self) -> Release {
        match self {
            Self::ErasedNames
            | Self::DeletedRooms
            | Self::BotList
            | Self::KeyChecks
            | Self::ErasedTraces
            | Self::ReportedFiles
            | Self::AccountStates => Release::V0_3,
            Self::ReportedPlainFiles | Self::ErasedNotices | Self::ImportedAddresses => Release::V0_4,
            Self::Expiry => Release::V0_5,
        }
    }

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
            Self::ReportedPlainFiles => "reported_plain_files",
            Self::ErasedNotices => "erased_notices",
            Self::ImportedAddresses => "imported_addresses",
            Self::Expiry => "expiry",
        }
    }
}

/// How far the database has been updated.
#[async_trait]
pub trait Updates: Send + Sync {
    /// Whether the releases before this one can no longer use the database. Each call reads the database until that is so, and none
    /// afterwards.
    async fn is_finalised(&self, release: Release) -> Result<bool, StoreError>;

    /// Stores the [`incarnation_offset`](crate::RoomLog::incarnation_offset) for stores that are opened from now on.
    async fn set_incarnation_offset(&self, offset: u64) -> Result<(), StoreError>;

    /// Whether a conversion has finished.
    async fn is_converted(&self, conversion: Conversion) -> Result<bool, StoreError>;

    /// Records that a conversion has finished, or that it has to run again.
    async fn set_converted(&self, conversion: Conversion, is_done: bool) -> Result<(), StoreError>;
}

/// Refuses an `action`, such as "copying into this database", until the update to `release` is finalised.
///
/// # Errors
/// [`StoreError::NotFinalised`], which clients get as `conflict`, and those of the store.
pub async fn require_finalised(
    store: &dyn Store,
    release: Release,
    action: &'static str,
) -> Result<(), StoreError> {
    store.is_finalised(release).await?.then_some(()).ok_or(StoreError::NotFinalised(action))
}

/// Has all conversions run again, for a database that gets its data from a copy or a snapshot.
pub(crate) async fn repeat_conversions(store: &dyn Store) -> Result<(), StoreError> {
    for conversion in Conversion::ALL {
        store.set_converted(*conversion, false).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_current_release_is_the_version_of_this_program() {
        let (major, minor) = (env!("CARGO_PKG_VERSION_MAJOR"), env!("CARGO_PKG_VERSION_MINOR"));
        assert_eq!(Release::CURRENT.to_string(), format!("{major}.{minor}.0"));
        assert_eq!(Release::PREVIOUS as u8 + 1, Release::CURRENT as u8);
    }

    #[test]
    fn conversions_are_in_the_order_of_their_releases() {
        assert!(Conversion::ALL.is_sorted_by_key(|conversion| conversion.release()));
    }
}
