//! Preferences in SQLite.

use async_trait::async_trait;
use protocol::UserId;
use rusqlite::Connection;

use super::{
    SqliteStore,
    codec::{RowExt, SqliteError},
    query::ConnectionExt,
};
use crate::{
    Preferences, StoreError,
    traits::preferences::{PreferenceChanges, PreferenceValues, changed},
};

fn preferences(db: &Connection, user: UserId) -> Result<PreferenceValues, SqliteError> {
    let sql = "SELECT name, value FROM preference WHERE user = ?1";
    let found = db.all(sql, [user.to_bytes()], |row| Ok((row.value(0)?, row.value(1)?)))?;
    Ok(found.into_iter().collect())
}

#[async_trait]
impl Preferences for SqliteStore {
    async fn preferences(&self, user: UserId) -> Result<PreferenceValues, StoreError> {
        self.read(move |db| preferences(db, user)).await
    }

    async fn change_preferences(
        &self,
        user: UserId,
        changes: &PreferenceChanges,
    ) -> Result<Option<PreferenceValues>, StoreError> {
        let changes = changes.clone();
        self.write(move |db| {
            let Some(values) = changed(preferences(db, user)?, &changes) else { return Ok(None) };
            let put = "INSERT OR REPLACE INTO preference (user, name, value) VALUES (?1, ?2, ?3)";
            let delete = "DELETE FROM preference WHERE user = ?1 AND name = ?2";
            for (name, value) in &changes {
                match value {
                    Some(value) => db.run(put, (user.to_bytes(), name, value))?,
                    None => db.run(delete, (user.to_bytes(), name))?,
                }
            }
            Ok(Some(values))
        })
        .await
    }
}
