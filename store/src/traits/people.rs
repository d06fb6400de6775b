//! What people say of themselves and of others: status texts, and reports of messages.

use std::str::FromStr;

use async_trait::async_trait;
use protocol::{Millis, RoomId, Seq, UserId, entry::Durability};

use crate::{
    Listing, Store, StoreError,
    traits::{listing, paging::Listed},
};

/// Stands for the administrators of the server, to whom messages can be reported. No room has this id.
pub const SERVER_REPORTS: RoomId = RoomId::from_u128(0);
/// How long reports are kept, in days.
pub const REPORT_DAYS: u64 = 90;
/// How long reports from ephemeral rooms are kept, in days: nothing else stores their texts.
pub const EPHEMERAL_REPORT_DAYS: u64 = 7;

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

impl Listed for Report {
    fn cursor(&self) -> String {
        format!("{}.{}.{}", self.room, self.seq, self.reporter)
    }
}

/// The place of a report in its list: room, message and reporter.
pub(crate) struct ReportPlace(pub(crate) RoomId, pub(crate) Seq, pub(crate) UserId);

impl ReportPlace {
    /// The place behind which a page begins.
    pub(crate) fn of(cursor: Option<&str>) -> Result<Self, StoreError> {
        Ok(listing::parse_cursor(cursor)?.unwrap_or(Self(RoomId::from_u128(0), 0, UserId::from_u128(0))))
    }
}

impl FromStr for ReportPlace {
    type Err = ();

    fn from_str(cursor: &str) -> Result<Self, ()> {
        let (room, rest) = cursor.split_once('.').ok_or(())?;
        let (seq, reporter) = rest.split_once('.').ok_or(())?;
        Ok(Self(room.parse().map_err(drop)?, seq.parse().map_err(drop)?, reporter.parse().map_err(drop)?))
    }
}

/// One of the reports of a message to the administrators of the server.
///
/// # Errors
/// When the store fails.
pub async fn first_report_of(
    store: &dyn Store,
    room: RoomId,
    seq: Seq,
) -> Result<Option<Report>, StoreError> {
    first_report_to(store, SERVER_REPORTS, room, seq).await
}

/// The same for any list.
///
/// # Errors
/// When the store fails.
pub async fn first_report_to(
    store: &dyn Store,
    to: RoomId,
    room: RoomId,
    seq: Seq,
) -> Result<Option<Report>, StoreError> {
    // No account has the id 0, so this is the place just before the reports of the message.
    let before = format!("{room}.{seq}.{}", UserId::from_u128(0));
    let next = store.reports(to, Some(&before), 1).await?.items.pop();
    Ok(next.filter(|report| (report.room, report.seq) == (room, seq)))
}

/// How long reports from a room are kept, in milliseconds.
pub const fn report_lifetime(durability: Durability) -> Millis {
    let days = match durability {
        Durability::Durable => REPORT_DAYS,
        Durability::Ephemeral => EPHEMERAL_REPORT_DAYS,
    };
    days * 24 * 60 * 60 * 1_000
}

/// The time before which reports from such a room are deleted.
pub(crate) const fn oldest_report(durability: Durability, now: Millis) -> Millis {
    now.saturating_sub(report_lifetime(durability))
}

/// Status texts and reports.
#[async_trait]
pub trait People: Send + Sync {
    /// Sets or removes a user's status text.
    async fn set_status_text(&self, user: UserId, status: Option<&StatusText>) -> Result<(), StoreError>;

    /// The status text of each user, also after its end.
    async fn status_texts(&self, users: &[UserId]) -> Result<Vec<Option<StatusText>>, StoreError>;

    /// Adds a report for the administrators of a room, or of [`SERVER_REPORTS`]. It replaces an earlier one of the same
    /// message by the same user. Reports go after their [`report_lifetime`].
    async fn put_report(&self, to: RoomId, report: &Report) -> Result<(), StoreError>;

    /// Reports for these administrators, ordered by room and message.
    async fn reports(
        &self,
        to: RoomId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<Report>, StoreError>;

    /// The messages that a user has reported to these administrators, in order.
    async fn reported_by(&self, to: RoomId, reporter: UserId) -> Result<Vec<(RoomId, Seq)>, StoreError>;

    /// Deletes all reports of a message for these administrators.
    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError>;

    /// Deletes the reports that a user has made, and those of their messages, in all lists.
    async fn erase_reports(&self, user: UserId) -> Result<(), StoreError>;
}
