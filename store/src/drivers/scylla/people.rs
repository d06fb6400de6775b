//! Status texts and reports.

use std::collections::{HashMap, hash_map::Entry};

use async_trait::async_trait;
use futures_util::StreamExt;
use protocol::{Millis, RoomId, Seq, UserId, entry::Durability};
use scylla::client::pager::TypedRowStream;

use super::{
    Core, ScyllaStore,
    codec::{int, limit},
    decode::Decode,
};
use crate::{
    Listing, People, StoreError,
    traits::{
        listing,
        paging::Listed,
        people::{Report, ReportPlace, StatusText, oldest_report},
    },
};

/// Recipient, room, message, reporter, author and time of a report.
type ReportHead = (Vec<u8>, Vec<u8>, i64, Vec<u8>, Vec<u8>, i64);

fn unavailable(error: impl std::fmt::Display) -> StoreError {
    StoreError::Unavailable(error.to_string())
}

impl Core {
    async fn all_reports(&self) -> Result<TypedRowStream<ReportHead>, StoreError> {
        let pages = self.connection.execute_pages(&self.statements.all_reports, &()).await;
        pages.map_err(unavailable)?.rows_stream().map_err(super::errors::corrupt)
    }

    /// Deletes the expired reports from ephemeral rooms, and those whose time to live began again when they were copied.
    pub(super) async fn delete_expired_reports(&self, now: Millis) -> Result<(), StoreError> {
        let mut rooms: HashMap<RoomId, bool> = HashMap::new();
        let mut reports = self.all_reports().await?;
        while let Some(report) = reports.next().await {
            let (to, room, seq, reporter, _, at) = report.map_err(unavailable)?;
            if at.cast_unsigned() >= oldest_report(Durability::Ephemeral, now) {
                continue;
            }
            let is_ephemeral = match rooms.entry(RoomId::decode(room.clone())?) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(new) => {
                    let record = self.room(*new.key()).await?;
                    *new.insert(record.is_some_and(|room| room.durability == Durability::Ephemeral))
                }
            };
            if is_ephemeral || at.cast_unsigned() < oldest_report(Durability::Durable, now) {
                self.upsert(&self.statements.drop_report, (to, room, seq, reporter)).await?;
            }
        }
        Ok(())
    }
}

#[async_trait]
impl People for ScyllaStore {
    async fn set_status_text(&self, user: UserId, status: Option<&StatusText>) -> Result<(), StoreError> {
        let core = &self.core;
        match status {
            Some(StatusText { text, until }) => {
                core.upsert(&core.statements.put_status_text, (user.to_bytes(), text, until.map(int))).await
            }
            None => core.upsert(&core.statements.drop_status_text, (user.to_bytes(),)).await,
        }
    }

    async fn status_texts(&self, users: &[UserId]) -> Result<Vec<Option<StatusText>>, StoreError> {
        let found = self.core.rows_of_users(&self.core.statements.status_texts, users).await?;
        let texts: HashMap<UserId, StatusText> =
            found.into_iter().map(|(user, text, until)| (user, StatusText { text, until })).collect();
        Ok(users.iter().map(|user| texts.get(user).cloned()).collect())
    }

    async fn put_report(&self, to: RoomId, report: &Report) -> Result<(), StoreError> {
        let values = (
            to.to_bytes(),
            report.room.to_bytes(),
            int(report.seq),
            report.reporter.to_bytes(),
            report.author.to_bytes(),
            int(report.at),
            &report.reason,
            &report.text,
        );
        self.core.upsert(&self.core.statements.put_report, values).await
    }

    async fn reports(
        &self,
        to: RoomId,
        cursor: Option<&str>,
        most: usize,
    ) -> Result<Listing<Report>, StoreError> {
        type Columns = (RoomId, Seq, UserId, UserId, Millis, String, String);
        let (ReportPlace(room, seq, reporter), most) = (ReportPlace::of(cursor)?, listing::clamp_limit(most));
        let values = (to.to_bytes(), room.to_bytes(), int(seq), reporter.to_bytes(), limit(most + 1));
        let found = self.core.rows(&self.core.statements.reports, values).await?;
        let report = |columns: Columns| {
            let (room, seq, reporter, author, at, reason, text) = columns;
            Report { room, seq, reporter, author, at, reason, text }
        };
        Ok(listing::paginate(found.into_iter().map(report).collect(), most, Report::cursor))
    }

    async fn reported_by(&self, to: RoomId, reporter: UserId) -> Result<Vec<(RoomId, Seq)>, StoreError> {
        self.core.rows(&self.core.statements.reported_by, (to.to_bytes(), reporter.to_bytes())).await
    }

    async fn erase_reports(&self, user: UserId) -> Result<(), StoreError> {
        let mut reports = self.core.all_reports().await?;
        while let Some(report) = reports.next().await {
            let (to, room, seq, reporter, author, _) = report.map_err(unavailable)?;
            if [UserId::decode(reporter.clone())?, UserId::decode(author)?].contains(&user) {
                self.core.upsert(&self.core.statements.drop_report, (to, room, seq, reporter)).await?;
            }
        }
        Ok(())
    }

    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError> {
        let values = (to.to_bytes(), room.to_bytes(), int(seq));
        self.core.upsert(&self.core.statements.drop_reports, values).await
    }
}
