//! Status texts and reports in SQLite.

use async_trait::async_trait;
use protocol::{RoomId, Seq, UserId};
use rusqlite::params;

use super::{
    SqliteStore,
    codec::{self, RowExt, int},
};
use crate::{
    Listing, People, StoreError, listing,
    paging::Listed,
    people::{Report, ReportPlace, StatusText},
};

#[async_trait]
impl People for SqliteStore {
    async fn set_status_text(&self, user: UserId, status: Option<&StatusText>) -> Result<(), StoreError> {
        let status = status.cloned();
        self.write(move |db| {
            match status {
                Some(StatusText { text, until }) => db
                    .prepare_cached(
                        "INSERT OR REPLACE INTO status_text (user, text, until) VALUES (?1, ?2, ?3)",
                    )?
                    .execute(params![user.to_bytes(), text, until.map(int)])?,
                None => db
                    .prepare_cached("DELETE FROM status_text WHERE user = ?1")?
                    .execute([user.to_bytes()])?,
            };
            Ok(())
        })
        .await
    }

    async fn status_texts(&self, users: &[UserId]) -> Result<Vec<Option<StatusText>>, StoreError> {
        let users = users.to_vec();
        self.read(move |db| {
            let mut query = db.prepare_cached("SELECT text, until FROM status_text WHERE user = ?1")?;
            let status = |user: UserId| {
                codec::first(query.query([user.to_bytes()])?, |row| {
                    let until: Option<i64> = row.value(1)?;
                    Ok(StatusText { text: row.value(0)?, until: until.map(i64::cast_unsigned) })
                })
            };
            users.into_iter().map(status).collect()
        })
        .await
    }

    async fn put_report(&self, to: RoomId, report: &Report) -> Result<(), StoreError> {
        let report = report.clone();
        self.write(move |db| {
            let mut insert = db.prepare_cached(
                "INSERT OR REPLACE INTO report (recipient, room, seq, reporter, author, at, reason, text)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
            )?;
            insert.execute(params![
                to.to_bytes(),
                report.room.to_bytes(),
                int(report.seq),
                report.reporter.to_bytes(),
                report.author.to_bytes(),
                int(report.at),
                report.reason,
                report.text,
            ])?;
            Ok(())
        })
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
        self.read(move |db| {
            let mut query = db.prepare_cached(
                "SELECT room, seq, reporter, author, at, reason, text FROM report
                 WHERE recipient = ?1 AND (room, seq, reporter) > (?2, ?3, ?4) ORDER BY room, seq, reporter LIMIT ?5",
            )?;
            let rows = codec::rows(limit + 1);
            let found = query.query(params![to.to_bytes(), room.to_bytes(), int(seq), reporter.to_bytes(), rows])?;
            let reports = codec::collect(found, |row| {
                Ok(Report {
                    room: codec::room_id(row, 0)?,
                    seq: row.number(1)?,
                    reporter: codec::user_id(row, 2)?,
                    author: codec::user_id(row, 3)?,
                    at: row.number(4)?,
                    reason: row.value(5)?,
                    text: row.value(6)?,
                })
            })?;
            Ok(listing::paginate(reports, limit, Report::cursor))
        })
        .await
    }

    async fn reported_by(&self, to: RoomId, reporter: UserId) -> Result<Vec<(RoomId, Seq)>, StoreError> {
        self.read(move |db| {
            let sql =
                "SELECT room, seq FROM report WHERE recipient = ?1 AND reporter = ?2 ORDER BY room, seq";
            let mut query = db.prepare_cached(sql)?;
            let found = query.query([to.to_bytes(), reporter.to_bytes()])?;
            codec::collect(found, |row| Ok((codec::room_id(row, 0)?, row.number(1)?)))
        })
        .await
    }

    async fn erase_reports(&self, user: UserId) -> Result<(), StoreError> {
        self.write(move |db| {
            db.prepare_cached("DELETE FROM report WHERE reporter = ?1 OR author = ?1")?
                .execute([user.to_bytes()])?;
            Ok(())
        })
        .await
    }

    async fn delete_reports(&self, to: RoomId, room: RoomId, seq: Seq) -> Result<(), StoreError> {
        self.write(move |db| {
            let sql = "DELETE FROM report WHERE recipient = ?1 AND room = ?2 AND seq = ?3";
            db.prepare_cached(sql)?.execute(params![to.to_bytes(), room.to_bytes(), int(seq)])?;
            Ok(())
        })
        .await
    }
}
