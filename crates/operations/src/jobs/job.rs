//! The kinds of jobs, and how they are stored.

use std::time::Duration;

use protocol::{InviteId, Millis, RoomId, StreamedId, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::{
        encryption::CheckSubject,
        programs::{backends::BackendId, integrations::RecordId},
    },
    traits::{
        documents::Record,
        kinds::{SLOTS, kind},
        updates::Conversion,
    },
};

const HOUR: u64 = 60 * 60;

/// Background work. A job may run more than once, even on two servers at the same time, so it must be idempotent. Its JSON is a
/// stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Job {
    /// Tells a user's encrypted rooms about new keys and signed-out devices.
    CheckKeys { user: UserId },
    /// The same for all users, because sessions expire without a request.
    CheckAllKeys,
    /// Does what follows from the kind and the state of an account.
    ApplyAccountState { user: UserId, id: RecordId },
    /// Finishes an erasure.
    EraseUser { user: UserId },
    /// Deletes the last visit of an erased user.
    EraseLastVisit { user: UserId },
    /// Removes the names of erased users that older versions have left in groups.
    EraseLeftoverNames,
    /// Deletes the documents of a room, if the room is deleted.
    CleanUpRoom { room: RoomId },
    /// The same for all rooms.
    CleanUpAllRooms,
    /// Purges a room that was deleted, or notes it for later.
    PurgeRoom { room: RoomId },
    /// Purges the deleted rooms whose time is over.
    PurgeDueRooms,
    /// Applies retention to all rooms.
    ApplyRetention,
    /// Removes the expired messages of a room at this time, and again for those that expire before `until`.
    ExpireMessages { room: RoomId, at: Millis, until: Millis },
    /// Tells a room's owner that messages have expired.
    AnnounceExpiry { room: RoomId },
    /// Applies retention to all rooms once, because the limit of age has begun or changed.
    ExpireAllMessages { at: Millis },
    /// Makes a new user a member of the rooms of their invitation, and of those for all newcomers.
    JoinFirstRooms { user: UserId, invite: Option<InviteId>, wants_defaults: bool },
    /// Tells the administrators of a report.
    AnnounceReport {
        id: RecordId,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        author: Option<UserId>,
    },
    /// Removes former staff from the rooms of a backend.
    DismissStaff { backend: BackendId, user: UserId },
    /// Sends a user's scheduled message or reminder, if that is still due at this time.
    SendScheduled { user: UserId, id: RecordId, at: Millis },
    /// Ends a streamed message whose writers have failed.
    ExpireStream { room: RoomId, id: StreamedId },
    /// Deletes what is stored of invitations and reset links that have expired.
    CleanUpLinks,
    /// Adds the bots that earlier releases have created to the list of all bots.
    ListAllBots,
    /// Turns the key checks of earlier releases into jobs.
    ConvertKeyChecks,
    /// Removes the password hashes, IP addresses and other traces of erased users.
    EraseAllTraces,
    /// Keeps the files of open reports apart from their messages.
    KeepReportedFiles,
    /// Moves the kind and the state of each account into their own columns.
    ConvertAccountStates,
    /// Keeps the files of open reports of messages that are not encrypted.
    KeepReportedPlainFiles,
    /// Erases the notices to the users whom earlier releases have erased.
    EraseAllNotices,
    /// Lists the accounts of earlier imports by their e-mail addresses.
    ListImportedAddresses,
    /// Decides when messages begin to expire one by one.
    ScheduleExpiry,
    /// A job of a newer version, which is left to the servers that know it.
    #[serde(other)]
    Unknown,
}

/// The jobs that repeat, with their ids and intervals. Version 0.2.0 may have left jobs with the ids 2 and 4.
pub(super) const RECURRING: [(u128, Job, Duration); 4] = [
    (0, Job::CheckAllKeys, Duration::from_secs(HOUR)),
    (1, Job::ApplyRetention, Duration::from_secs(24 * HOUR)),
    (3, Job::CleanUpLinks, Duration::from_secs(24 * HOUR)),
    (6, Job::PurgeDueRooms, Duration::from_secs(24 * HOUR)),
];

impl Job {
    /// Whether it does harm if the clock is ahead.
    pub(super) const fn needs_trusted_clock(self) -> bool {
        matches!(
            self,
            Self::CheckAllKeys
                | Self::ApplyRetention
                | Self::CleanUpLinks
                | Self::PurgeDueRooms
                | Self::ExpireMessages { .. }
                | Self::ExpireAllMessages { .. }
        )
    }

    /// The time that was chosen for it, which may be far ahead.
    pub(super) const fn chosen_time(self) -> Option<Millis> {
        match self {
            Self::SendScheduled { at, .. }
            | Self::ExpireMessages { at, .. }
            | Self::ExpireAllMessages { at } => Some(at),
            _ => None,
        }
    }

    /// `None` for a job that runs once.
    pub(super) fn interval(self) -> Option<Duration> {
        RECURRING.iter().find(|(_, job, _)| *job == self).map(|(.., interval)| *interval)
    }

    /// The conversion that it carries out, if any.
    pub(super) fn conversion(self) -> Option<Conversion> {
        Conversion::ALL.iter().copied().find(|conversion| Self::from(*conversion) == self)
    }
}

impl From<Conversion> for Job {
    fn from(conversion: Conversion) -> Self {
        match conversion {
            Conversion::ErasedNames => Self::EraseLeftoverNames,
            Conversion::DeletedRooms => Self::CleanUpAllRooms,
            Conversion::BotList => Self::ListAllBots,
            Conversion::ErasedTraces => Self::EraseAllTraces,
            Conversion::ReportedFiles => Self::KeepReportedFiles,
            Conversion::KeyChecks => Self::ConvertKeyChecks,
            Conversion::AccountStates => Self::ConvertAccountStates,
            Conversion::ReportedPlainFiles => Self::KeepReportedPlainFiles,
            Conversion::ErasedNotices => Self::EraseAllNotices,
            Conversion::ImportedAddresses => Self::ListImportedAddresses,
            Conversion::Expiry => Self::ScheduleExpiry,
        }
    }
}

impl From<CheckSubject> for Job {
    fn from(subject: CheckSubject) -> Self {
        match subject {
            CheckSubject::User(user) => Self::CheckKeys { user },
            CheckSubject::Room(room) => Self::CleanUpRoom { room },
        }
    }
}

/// Names a stored job, so that it can be cancelled. Its JSON is a stored format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JobHandle {
    pub(crate) id: RecordId,
    pub(super) shared_key: Option<u64>,
}

impl JobHandle {
    pub(super) fn key(self) -> (u128, u128) {
        let key = self.shared_key.map_or(self.id.as_u128(), u128::from);
        (key % SLOTS, key)
    }
}

/// A job in the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct StoredJob {
    pub(super) id: RecordId,
    pub(super) job: Job,
    /// When a server may claim it. While it runs, this is the end of the lease.
    pub(super) due_at: Millis,
    /// Failed attempts since the last success.
    pub(super) failures: u32,
    /// Rises with every write, so that a claim fails if another server has written since.
    pub(super) version: u64,
    /// Its key, which other jobs have before and after it. `None` if the id is the key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) shared_key: Option<u64>,
}

impl Record for StoredJob {
    kind! {
        name: "job", owner: Server, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("the work is checked again before it is done"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        JobHandle { id: self.id, shared_key: self.shared_key }.key()
    }
}
