//! Files in SQLite.

use async_trait::async_trait;
use protocol::{FileId, Millis, RoomId, Seq};
use rusqlite::{Connection, Row, params};

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
    query::ConnectionExt,
};
use crate::{
    Files, Listing, StoreError,
    traits::{
        enum_names::NamedEnum,
        files::{
            FileCheck, FileOwner, FileRecord, FileSpace, FileUsage, NAMED_USERS, SharedContent, unused_keys,
        },
        listing,
        log::BUCKET_ROWS,
    },
};

const FILE: &str = "file, purpose, room, user, name, size, created_at, state, busy_until, version";

fn file_record(row: &Row<'_>) -> Result<FileRecord, SqliteError> {
    Ok(FileRecord {
        file: codec::file_id(row, 0)?,
        purpose: row.named(1)?,
        room: codec::room_id(row, 2)?,
        user: codec::user_id(row, 3)?,
        name: row.value(4)?,
        size: row.number(5)?,
        created_at: row.number(6)?,
        state: FileRecord::parse_state(&row.value::<String>(7)?)?,
        busy_until: row.number(8)?,
        version: row.number(9)?,
    })
}

/// The column of table `file` that names the owner.
fn column(owner: FileOwner) -> &'static str {
    match owner {
        FileOwner::User(_) => "user",
        FileOwner::Room(_) => "room",
    }
}

#[async_trait]
impl Files for SqliteStore {
    async fn create_file(&self, file: &FileRecord, check_at: Millis) -> Result<(), StoreError> {
        let file = file.clone();
        self.write(move |db| {
            let mut insert = db.prepare_cached(&format!(
                "INSERT INTO file ({FILE}) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10) ON CONFLICT DO NOTHING"
            ))?;
            insert.execute(params![
                file.file.to_bytes(),
                file.purpose.name(),
                file.room.to_bytes(),
                file.user.to_bytes(),
                file.name,
                int(file.size),
                int(file.created_at),
                file.state_text(),
                int(file.busy_until),
                int(file.version),
            ])?;
            put_checks(db, &[file.file.as_u128()], check_at)
        })
        .await
    }

    async fn files(&self, files: &[FileId]) -> Result<Vec<Option<FileRecord>>, StoreError> {
        let files = files.to_vec();
        let sql = format!("SELECT {FILE} FROM file WHERE file = ?1");
        self.read(move |db| files.iter().map(|file| db.first(&sql, [file.to_bytes()], file_record)).collect())
            .await
    }

    async fn change_file(&self, file: &FileRecord) -> Result<bool, StoreError> {
        let sql = "UPDATE file SET name = ?3, size = ?4, state = ?5, busy_until = ?6, version = version + 1
                 WHERE file = ?1 AND version = ?2";
        let FileRecord { size, busy_until, version, .. } = *file;
        let (id, name, state) = (file.file.to_bytes(), file.name.clone(), file.state_text());
        self.modify(sql, (id, int(version), name, int(size), state, int(busy_until))).await
    }

    async fn delete_file(&self, file: &FileRecord) -> Result<(), StoreError> {
        let (file, room) = (file.file.to_bytes(), file.room.to_bytes());
        self.write(move |db| {
            db.run("DELETE FROM file WHERE file = ?1", [file])?;
            db.run("DELETE FROM file_use WHERE file = ?1 AND room = ?2", [file, room])
        })
        .await
    }

    async fn files_of(
        &self,
        owner: FileOwner,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<FileId>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, limit)?;
        let owned_by = column(owner);
        let sql = format!("SELECT file FROM file WHERE {owned_by} = ?1 AND file > ?2 ORDER BY file LIMIT ?3");
        let values = (owner.to_bytes(), after, codec::rows(limit + 1));
        let items = self.all(sql, values, |row| codec::file_id(row, 0)).await?;
        Ok(listing::paginate(items, limit, FileId::to_string))
    }

    async fn file_space(&self, owner: FileOwner) -> Result<FileSpace, StoreError> {
        let owned_by = column(owner);
        let sql = format!("SELECT count(*), coalesce(sum(size), 0) FROM file WHERE {owned_by} = ?1");
        let space = |row: &Row<'_>| Ok(FileSpace { files: row.number(0)?, bytes: row.number(1)? });
        Ok(self.first(sql, [owner.to_bytes()], space).await?.unwrap_or_default())
    }

    async fn file_usage(&self, owner: FileOwner) -> Result<FileUsage, StoreError> {
        self.read(move |db| {
            let sql =
                format!("SELECT file, size, version FROM file WHERE {} = ?1 ORDER BY file", column(owner));
            let mut query = db.prepare_cached(&sql)?;
            let mut rows = query.query([owner.to_bytes()])?;
            let mut usage = FileUsage::default();
            while let Some(row) = rows.next()? {
                usage.add(codec::file_id(row, 0)?, row.number(1)?, row.number(2)?);
            }
            Ok(usage)
        })
        .await
    }

    async fn share_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<SharedContent, StoreError> {
        self.write(move |db| {
            let sql = "INSERT INTO content (hash, key) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
            db.run(sql, (hash, key.to_bytes()))?;
            let sql = "INSERT INTO content_user (hash, file) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
            db.run(sql, (hash, file.to_bytes()))?;
            let sql = "SELECT file FROM content_user WHERE hash = ?1 AND file != ?2 LIMIT ?3";
            let values = (hash, file.to_bytes(), codec::rows(NAMED_USERS));
            let others = db.all(sql, values, |row| codec::file_id(row, 0))?;
            Ok(SharedContent { key: key_of(db, hash)?.unwrap_or(key), others })
        })
        .await
    }

    async fn release_content(
        &self,
        hash: [u8; 32],
        file: FileId,
        key: FileId,
    ) -> Result<Vec<FileId>, StoreError> {
        self.write(move |db| {
            let Some(kept) = key_of(db, hash)? else { return Ok(vec![key]) };
            db.run("DELETE FROM content_user WHERE hash = ?1 AND file = ?2", (hash, file.to_bytes()))?;
            let was_last = !db.exists("SELECT 1 FROM content_user WHERE hash = ?1", [hash])?;
            if was_last {
                db.run("DELETE FROM content WHERE hash = ?1", [hash])?;
            }
            Ok(unused_keys(kept, was_last, key))
        })
        .await
    }

    async fn file_uses(&self, room: RoomId, file: FileId) -> Result<Vec<Seq>, StoreError> {
        let sql = "SELECT seq FROM file_use WHERE file = ?1 AND room = ?2 ORDER BY seq";
        self.all(sql, [file.to_bytes(), room.to_bytes()], |row| row.number(0)).await
    }

    async fn files_in_bucket(&self, room: RoomId, bucket: u64) -> Result<Vec<FileId>, StoreError> {
        let sql = "SELECT DISTINCT file FROM file_use WHERE room = ?1 AND seq > ?2 AND seq <= ?3";
        let (before, last) = (int(bucket * BUCKET_ROWS), int((bucket + 1) * BUCKET_ROWS));
        self.all(sql, (room.to_bytes(), before, last), |row| codec::file_id(row, 0)).await
    }

    async fn put_file_checks(&self, subjects: &[u128], at: Millis) -> Result<(), StoreError> {
        let subjects = subjects.to_vec();
        self.write(move |db| put_checks(db, &subjects, at)).await
    }

    async fn due_file_checks(&self, now: Millis, limit: usize) -> Result<Vec<FileCheck>, StoreError> {
        let sql = "SELECT at, subject FROM file_check WHERE at <= ?1 ORDER BY at, subject LIMIT ?2";
        self.all(sql, [int(now), codec::rows(limit)], file_check).await
    }

    async fn file_checks_after(&self, at: Millis, limit: usize) -> Result<Vec<FileCheck>, StoreError> {
        let sql = "SELECT at, subject FROM file_check WHERE at > ?1 LIMIT ?2";
        self.all(sql, [int(at), codec::rows(limit)], file_check).await
    }

    async fn delete_file_check(&self, check: FileCheck) -> Result<(), StoreError> {
        let sql = "DELETE FROM file_check WHERE at = ?1 AND subject = ?2";
        self.run(sql, (int(check.at), check.subject.to_be_bytes())).await
    }
}

fn key_of(db: &Connection, hash: [u8; 32]) -> Result<Option<FileId>, SqliteError> {
    db.first("SELECT key FROM content WHERE hash = ?1", [hash], |row| codec::file_id(row, 0))
}

fn put_checks(db: &Connection, subjects: &[u128], at: Millis) -> Result<(), SqliteError> {
    let sql = "INSERT INTO file_check (at, subject) VALUES (?1, ?2) ON CONFLICT DO NOTHING";
    subjects.iter().try_for_each(|subject| db.run(sql, (int(at), subject.to_be_bytes())))
}

fn file_check(row: &Row<'_>) -> Result<FileCheck, SqliteError> {
    Ok(FileCheck { at: row.number(0)?, subject: row.bits(1)? })
}
