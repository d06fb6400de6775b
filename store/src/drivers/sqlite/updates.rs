//! The state of an update in SQLite.

use async_trait::async_trait;

use super::{SqliteStore, codec::int};
use crate::{
    StoreError, Updates,
    traits::updates::{Conversion, Release},
};

#[async_trait]
impl Updates for SqliteStore {
    /// Opening the database has raised its schema version: each release has a version of its own.
    async fn is_finalised(&self, _: Release) -> Result<bool, StoreError> {
        Ok(true)
    }

    async fn set_incarnation_offset(&self, offset: u64) -> Result<(), StoreError> {
        self.run("UPDATE schema_version SET incarnation_offset = ?1", [int(offset)]).await
    }

    async fn is_converted(&self, conversion: Conversion) -> Result<bool, StoreError> {
        let sql = "SELECT 1 FROM conversion WHERE name = ?1";
        Ok(self.first(sql, (conversion.name(),), |_| Ok(())).await?.is_some())
    }

    async fn set_converted(&self, conversion: Conversion, is_done: bool) -> Result<(), StoreError> {
        let sql = if is_done {
            "INSERT OR IGNORE INTO conversion (name) VALUES (?1)"
        } else {
            "DELETE FROM conversion WHERE name = ?1"
        };
        self.modify(sql, (conversion.name(),)).await.map(drop)
    }
}
