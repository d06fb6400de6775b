//! Documents in SQLite.

use async_trait::async_trait;
use protocol::RoomId;
use rusqlite::Connection;

use super::{
    SqliteStore,
    codec::{RowExt, SqliteError, int, rows},
    query::ConnectionExt,
    threads::author,
};
use crate::{
    Documents, StoreError,
    rules::notifications::inbox::InboxUpdate,
    traits::documents::{DocumentKey, Lifetime, Record, Records},
};

const INSERT: &str =
    "INSERT OR IGNORE INTO document (kind, parent, id, content, expires_at) VALUES (?1, ?2, ?3, ?4, ?5)";

const fn columns(key: DocumentKey) -> (&'static str, [u8; 16], [u8; 16]) {
    (key.kind, key.parent.to_be_bytes(), key.id.to_be_bytes())
}

pub(super) fn put_inbox_update(
    db: &Connection,
    room: RoomId,
    update: &InboxUpdate,
) -> Result<(), SqliteError> {
    let target_author =
        update.unresolved_target.map(|target| author(db, room, target)).transpose()?.flatten();
    for record in update.records(room, target_author) {
        let (key, json) = Records::encode(&record);
        let (kind, parent, id) = columns(key);
        db.run(INSERT, (kind, parent, id, json, record.lifetime().map(|lifetime| int(lifetime.until))))?;
    }
    Ok(())
}

#[async_trait]
impl Documents for SqliteStore {
    async fn document(&self, key: DocumentKey) -> Result<Option<String>, StoreError> {
        let sql = "SELECT content FROM document WHERE kind = ?1 AND parent = ?2 AND id = ?3";
        self.first(sql, columns(key), |row| row.value(0)).await
    }

    async fn document_range(
        &self,
        kind: &'static str,
        parent: u128,
        (first, last): (u128, u128),
        limit: usize,
    ) -> Result<Vec<(u128, String)>, StoreError> {
        let sql = "SELECT id, content FROM document WHERE kind = ?1 AND parent = ?2 AND id BETWEEN ?3 AND ?4 ORDER BY id LIMIT ?5";
        let values = (kind, parent.to_be_bytes(), first.to_be_bytes(), last.to_be_bytes(), rows(limit));
        self.all(sql, values, |row| Ok((row.bits(0)?, row.value(1)?))).await
    }

    async fn replace_document(
        &self,
        key: DocumentKey,
        old: Option<&str>,
        new: &str,
        lifetime: Option<Lifetime>,
    ) -> Result<bool, StoreError> {
        let (kind, parent, id) = columns(key);
        let (new, expires_at) = (new.to_owned(), lifetime.map(|lifetime| int(lifetime.until)));
        let Some(old) = old else {
            return self.modify(INSERT, (kind, parent, id, new, expires_at)).await;
        };
        let sql = "UPDATE document SET content = ?4, expires_at = ?5 WHERE kind = ?1 AND parent = ?2 AND id = ?3 AND content = ?6";
        self.modify(sql, (kind, parent, id, new, expires_at, old.to_owned())).await
    }

    async fn delete_unchanged_document(&self, key: DocumentKey, old: &str) -> Result<bool, StoreError> {
        let (kind, parent, id) = columns(key);
        let sql = "DELETE FROM document WHERE kind = ?1 AND parent = ?2 AND id = ?3 AND content = ?4";
        self.modify(sql, (kind, parent, id, old.to_owned())).await
    }

    async fn delete_document(&self, key: DocumentKey) -> Result<bool, StoreError> {
        self.modify("DELETE FROM document WHERE kind = ?1 AND parent = ?2 AND id = ?3", columns(key)).await
    }
}
