//! The tables, and the migrations between their versions.

use std::{
    os::unix::ffi::OsStrExt,
    path::{Path, PathBuf},
};

use rusqlite::{Connection, OptionalExtension, TransactionBehavior, types::ValueRef};

use super::codec::SqliteError;
use crate::{StoreError, drivers::folder};

/// One migration per version. Released ones must never change. The first one creates the tables.
const STEPS: &[&str] = &[
    include_str!("schema/1.sql"),
    include_str!("schema/2.sql"),
    include_str!("schema/3.sql"),
    include_str!("schema/4.sql"),
    include_str!("schema/5.sql"),
    include_str!("schema/6.sql"),
    include_str!("schema/7.sql"),
    include_str!("schema/8.sql"),
    include_str!("schema/9.sql"),
    include_str!("schema/10.sql"),
    include_str!("schema/11.sql"),
];

/// Migrates the database to the newest version. Copies an existing database first.
pub(super) fn migrate(db: &mut Connection, file: &Path) -> Result<(), SqliteError> {
    let (found, known) = (known_version(db)?, newest());
    if (1..known).contains(&found) {
        let copy = back_up(db, file, found)?;
        tracing::info!(copy = %copy.display(), from = found, to = known, kept_days = super::update_copies::KEPT_DAYS, "migrating the database; the previous version was copied");
    }
    for (step, version) in STEPS.iter().zip(1u32..).skip_while(|(_, version)| *version <= found) {
        let change = db.transaction_with_behavior(TransactionBehavior::Immediate)?;
        change.execute_batch(step)?;
        if version == known {
            super::accounts::fill_access_columns(&change)?;
        }
        change.execute("UPDATE schema_version SET version = ?1", [version])?;
        change.commit()?;
    }
    Ok(())
}

/// Copies the database to a file beside it that is named after its version. An operator can return to the previous
/// release with it.
fn back_up(db: &Connection, file: &Path, version: u32) -> Result<PathBuf, SqliteError> {
    // The copy gets its final name only when it is complete and synced.
    let part = file.with_extension("part");
    folder::create_new_private(&part)?;
    let name = ValueRef::Text(part.as_os_str().as_bytes());
    if let Err(error) = db.execute("VACUUM INTO ?1", [name]) {
        // On a full disk, the database itself needs the space.
        let _ = std::fs::remove_file(&part);
        return Err(error.into());
    }
    // An earlier migration may have failed after its copy. Checking for a free name is safe, because the folder is
    // locked.
    let names = (1_u32..).map(|copy| match copy {
        1 => file.with_extension(format!("schema-{version}.db")),
        _ => file.with_extension(format!("schema-{version}.{copy}.db")),
    });
    let free = names.into_iter().find(|name| !name.exists()).unwrap_or_default();
    folder::rename_synced(&part, &free)?;
    Ok(free)
}

pub(super) fn is_outdated(db: &Connection) -> bool {
    version(db).is_ok_and(|found| (1..newest()).contains(&found))
}

fn newest() -> u32 {
    u32::try_from(STEPS.len()).unwrap_or(u32::MAX)
}

/// The version of the tables, which this program can open; 0 for an empty file.
pub(super) fn known_version(db: &Connection) -> Result<u32, SqliteError> {
    let (found, known) = (version(db)?, newest());
    if found > known {
        return Err(StoreError::NewerSchema { found, known }.into());
    }
    Ok(found)
}

fn version(db: &Connection) -> Result<u32, SqliteError> {
    let tables: i64 = db.query_row("SELECT count(*) FROM sqlite_schema", [], |row| row.get(0))?;
    if tables == 0 {
        return Ok(0);
    }
    let table = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name = 'schema_version'";
    if db.query_row(table, [], |_| Ok(())).optional()?.is_none() {
        return Err(StoreError::Invalid("this is another program's database".to_owned()).into());
    }
    Ok(db.query_row("SELECT version FROM schema_version", [], |row| row.get(0))?)
}
