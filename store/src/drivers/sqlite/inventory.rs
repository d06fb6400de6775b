//! Whole tables in SQLite.

use async_trait::async_trait;
use protocol::{FileId, Millis, UserId};
use rusqlite::Row;

use super::{
    SqliteStore,
    codec::{self, RowExt},
};
use crate::{
    Inventory, Listing, StoreError,
    traits::{
        inventory::{PAGE, RowCounts, StoredDocument, document_key},
        listing,
    },
};

#[async_trait]
impl Inventory for SqliteStore {
    async fn all_files(&self, cursor: Option<&str>) -> Result<Listing<FileId>, StoreError> {
        let (after, limit) = listing::page_by_id(cursor, PAGE)?;
        let sql = "SELECT file FROM file WHERE file > ?1 ORDER BY file LIMIT ?2";
        let items = self.all(sql, (after, codec::rows(limit + 1)), |row| codec::file_id(row, 0)).await?;
        Ok(listing::paginate(items, limit, FileId::to_string))
    }

    async fn all_documents(
        &self,
        cursor: Option<&str>,
        _: Millis,
    ) -> Result<Listing<StoredDocument>, StoreError> {
        let after: i64 = listing::parse_cursor(cursor)?.unwrap_or(0);
        let sql = "SELECT rowid, kind, parent, id, content, expires_at FROM document WHERE rowid > ?1 ORDER BY rowid LIMIT ?2";
        let document = |row: &Row<'_>| {
            let key = document_key(&row.value::<String>(1)?, row.bits(2)?, row.bits(3)?)?;
            Ok((
                row.number(0)?,
                StoredDocument { key, json: row.value(4)?, expires_at: row.optional_number(5)? },
            ))
        };
        let found = self.all(sql, (after, codec::rows(PAGE + 1)), document).await?;
        let Listing { items, next } = listing::paginate(found, PAGE, |(row, _)| row.to_string());
        Ok(Listing { items: items.into_iter().map(|(_, document)| document).collect(), next })
    }

    async fn all_mail_links(&self) -> Result<Vec<([u8; 32], UserId)>, StoreError> {
        self.all("SELECT hash, user FROM mail_link", (), |row| Ok((row.value(0)?, codec::user_id(row, 1)?)))
            .await
    }

    async fn row_counts(&self) -> Result<RowCounts, StoreError> {
        let sql =
            "SELECT (SELECT count(*) FROM account), (SELECT count(*) FROM room), (SELECT count(*) FROM file),
                 (SELECT count(*) FROM document WHERE expires_at IS NULL)";
        let counts = |row: &Row<'_>| {
            Ok(RowCounts {
                accounts: row.number(0)?,
                rooms: row.number(1)?,
                files: row.number(2)?,
                documents: row.number(3)?,
            })
        };
        Ok(self.first(sql, (), counts).await?.unwrap_or_default())
    }
}
