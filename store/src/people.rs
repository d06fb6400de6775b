//! What people say of themselves and of others: status texts, and reports of messages.

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId};

use crate::{Store, StoreError};

/// Stands for the administrators of the server, to whom messages can be reported. No room has this id.
pub const SERVER_REPORTS: RoomId = RoomId::from_u128(0);
/// How long reports are kept, in days.
pub const REPORT_DAYS: u64 = 90;

/// What a user wants others to know now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatusText {
    /// The text.
    pub text: String,
    /// When it ends.
    pub until: Option<Millis>,
}

/// A message that somebody has reported.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Report {
    /// The room of the message.
    pub room: RoomId,
    /// Its sequence number.
    pub seq: Seq,
    /// Who has reported it.
    pub reporter: UserId,
    /// Who has written it.
    pub author: UserId,
    /// When it was reported.
    pub at: Millis,
    /// Why, in the reporter's words.
    pub reason: String,
    /// What the message said then.
    pub text: String,
}

/// The time before which reports are deleted.
pub(crate) fn oldest_report(now: Millis) -> Millis {
    now.saturating_sub(REPORT_DAYS * 24 * 60 * 60 * 1_000)
}

/// Status texts and reports.
#[async_trait]
pub trait People: Send + Sync {
    /// Sets or removes a user's status text.
    async fn set_status_text(&self, user: UserId, status: Option<&StatusText>) -> Result<(), StoreError>;

    /// The status text of each user, also after its end.
    async fn status_texts(&self, users: &[UserId]) -> Result<Vec<Option<StatusText>>, StoreError>;

    /// Adds a report for the administrators of a room, or of [`SERVER_REPORTS`]. It replaces an earlier one of the same
    /// message by the same user. Reports go after [`REPORT_DAYS`].
    async fn put_report(&self, to: RoomId, report: &Report) -> Result<(), StoreError>;

    /// Reports for these administrators, ordered by room and message.
    async fn reports(&self, to: RoomId, limit: usize) -> Result<Vec<Report>, StoreError>;

    /// Deletes all reports of a message for these administrators.
    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError>;
}

/// Deletes reports of messages that a user has written or reported, in one list.
///
/// # Errors
/// Those of the store.
pub async fn erase_reports(store: &dyn Store, to: RoomId, user: UserId) -> Result<(), StoreError> {
    for report in store.reports(to, usize::MAX).await? {
        if [report.author, report.reporter].contains(&user) {
            store.delete_reports(to, report.room, report.seq).await?;
        }
    }
    Ok(())
}
