//! Status texts and reports in SQLite.

use async_trait::async_trait;
use protocol::{RoomId, Seq, UserId};
use rusqlite::Row;

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
    query::ConnectionExt,
};
use crate::{
    Listing, People, StoreError,
    traits::{
        listing,
        paging::Listed,
        people::{Report, ReportPlace, StatusText},
    },
};

#[async_trait]
impl People for SqliteStore {
    async fn set_status_text(&self, user: UserId, status: Option<&StatusText>) -> Result<(), StoreError> {
        let Some(StatusText { text, until }) = status.cloned() else {
            return self.run("DELETE FROM status_text WHERE user = ?1", [user.to_bytes()]).await;
        };
        let sql = "INSERT OR REPLACE INTO status_text (user, text, until) VALUES (?1, ?2, ?3)";
        self.run(sql, (user.to_bytes(), text, until.map(int))).await
    }

    async fn status_texts(&self, users: &[UserId]) -> Result<Vec<Option<StatusText>>, StoreError> {
        let users = users.to_vec();
        let sql = "SELECT text, until FROM status_text WHERE user = ?1";
        let status = |row: &Row<'_>| Ok(StatusText { text: row.value(0)?, until: row.optional_number(1)? });
        self.read(move |db| users.iter().map(|user| db.first(sql, [user.to_bytes()], status)).collect()).await
    }

    async fn put_report(&self, to: RoomId, report: &Report) -> Result<(), StoreError> {
        let sql = "INSERT OR REPLACE INTO report (recipient, room, seq, reporter, author, at, reason, text)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)";
        let Report { room, seq, reporter, author, at, reason, text } = report.clone();
        let (reporter, author) = (reporter.to_bytes(), author.to_bytes());
        self.run(sql, (to.to_bytes(), room.to_bytes(), int(seq), reporter, author, int(at), reason, text))
            .await
    }

    async fn reports(
        &self,
        to: RoomId,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<Report>, StoreError> {
        let (ReportPlace(room, seq, reporter), limit) =
            (ReportPlace::of(cursor)?, listing::clamp_limit(limit));
        let sql = "SELECT room, seq, reporter, author, at, reason, text FROM report
                 WHERE recipient = ?1 AND (room, seq, reporter) > (?2, ?3, ?4) ORDER BY room, seq, reporter LIMIT ?5";
        let values = (to.to_bytes(), room.to_bytes(), int(seq), reporter.to_bytes(), codec::rows(limit + 1));
        Ok(listing::paginate(self.all(sql, values, report).await?, limit, Report::cursor))
    }

    async fn reported_by(&self, to: RoomId, reporter: UserId) -> Result<Vec<(RoomId, Seq)>, StoreError> {
        let sql = "SELECT room, seq FROM report WHERE recipient = ?1 AND reporter = ?2 ORDER BY room, seq";
        let values = [to.to_bytes(), reporter.to_bytes()];
        self.all(sql, values, |row| Ok((codec::room_id(row, 0)?, row.number(1)?))).await
    }

    async fn erase_reports(&self, user: UserId) -> Result<(), StoreError> {
        self.run("DELETE FROM report WHERE reporter = ?1 OR author = ?1", [user.to_bytes()]).await
    }

    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError> {
        let sql = "DELETE FROM report WHERE recipient = ?1 AND room = ?2 AND seq = ?3";
        self.run(sql, (to.to_bytes(), room.to_bytes(), int(seq))).await
    }
}

fn report(row: &Row<'_>) -> Result<Report, SqliteError> {
    Ok(Report {
        room: codec::room_id(row, 0)?,
        seq: row.number(1)?,
        reporter: codec::user_id(row, 2)?,
        author: codec::user_id(row, 3)?,
        at: row.number(4)?,
        reason: row.value(5)?,
        text: row.value(6)?,
    })
}
