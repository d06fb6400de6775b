//! Runs statements. Each connection prepares a statement once and caches it.

use rusqlite::{Connection, Params, Row};

use super::{SqliteStore, codec::SqliteError};
use crate::StoreError;

/// The statements of a job that runs several.
pub(super) trait ConnectionExt {
    /// Runs a statement without a result.
    fn run(&self, sql: &str, values: impl Params) -> Result<(), SqliteError>;

    /// As [`Self::run`]. Returns whether a row was inserted, updated or deleted.
    fn modify(&self, sql: &str, values: impl Params) -> Result<bool, SqliteError>;

    /// Whether the result has a row.
    fn exists(&self, sql: &str, values: impl Params) -> Result<bool, SqliteError>;

    /// The first row of the result.
    fn first<T>(&self, sql: &str, values: impl Params, decode: Decode<T>) -> Result<Option<T>, SqliteError>;

    /// All rows of the result.
    fn all<T>(&self, sql: &str, values: impl Params, decode: Decode<T>) -> Result<Vec<T>, SqliteError>;
}

/// Converts a row of a result.
type Decode<T> = fn(&Row<'_>) -> Result<T, SqliteError>;

impl ConnectionExt for Connection {
    fn run(&self, sql: &str, values: impl Params) -> Result<(), SqliteError> {
        self.modify(sql, values).map(drop)
    }

    fn modify(&self, sql: &str, values: impl Params) -> Result<bool, SqliteError> {
        Ok(self.prepare_cached(sql)?.execute(values)? > 0)
    }

    fn exists(&self, sql: &str, values: impl Params) -> Result<bool, SqliteError> {
        Ok(self.prepare_cached(sql)?.exists(values)?)
    }

    fn first<T>(&self, sql: &str, values: impl Params, decode: Decode<T>) -> Result<Option<T>, SqliteError> {
        self.prepare_cached(sql)?.query(values)?.next()?.map(decode).transpose()
    }

    fn all<T>(&self, sql: &str, values: impl Params, decode: Decode<T>) -> Result<Vec<T>, SqliteError> {
        self.prepare_cached(sql)?.query_and_then(values, decode)?.collect()
    }
}

/// Jobs of one statement: those of [`ConnectionExt`], on the write thread or in the read pool.
impl SqliteStore {
    pub(super) async fn run(&self, sql: impl Sql, values: impl Values) -> Result<(), StoreError> {
        self.write(move |db| db.run(sql.as_ref(), values)).await
    }

    pub(super) async fn modify(&self, sql: impl Sql, values: impl Values) -> Result<bool, StoreError> {
        self.write(move |db| db.modify(sql.as_ref(), values)).await
    }

    pub(super) async fn first<T: Send + 'static>(
        &self,
        sql: impl Sql,
        values: impl Values,
        decode: Decode<T>,
    ) -> Result<Option<T>, StoreError> {
        self.read(move |db| db.first(sql.as_ref(), values, decode)).await
    }

    pub(super) async fn all<T: Send + 'static>(
        &self,
        sql: impl Sql,
        values: impl Values,
        decode: Decode<T>,
    ) -> Result<Vec<T>, StoreError> {
        self.read(move |db| db.all(sql.as_ref(), values, decode)).await
    }
}

/// A statement that can be sent to another thread.
pub(super) trait Sql: AsRef<str> + Send + 'static {}
impl<T: AsRef<str> + Send + 'static> Sql for T {}

/// Its values: a tuple or an array.
pub(super) trait Values: Params + Send + 'static {}
impl<T: Params + Send + 'static> Values for T {}
