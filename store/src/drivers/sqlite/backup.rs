//! Copies a database to a file while a server uses it, and restores such a copy.
//!
//! The copy is read in one transaction, so it is the database as it was at one moment. Commits continue meanwhile. They
//! stay in the write-ahead log until the copy is complete, which needs that much disk space.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::{Path, PathBuf},
};

use protocol::{FileId, Millis};
use rusqlite::{
    Connection, OpenFlags, OptionalExtension,
    backup::{Backup, StepResult},
    config::DbConfig,
};

use super::{
    DATABASE,
    codec::{RowExt, SqliteError, int, user_id},
    open_for_reading,
    query::ConnectionExt,
    schema,
};
use crate::{
    StoreError,
    drivers::folder::{self, FolderLock},
    rules::{
        programs::bots::is_bot,
        recovery::restores::{Restore, next_incarnation_offset},
    },
    traits::{
        documents::Record,
        files::{FileRecord, FileState},
    },
};

/// Pages that are copied between two syncs: 4 MiB. Larger syncs would hold up those of the server's commits.
const STEP_PAGES: i32 = 1024;
/// What SQLite appends to the names of files that belong to a database.
const COMPANIONS: [&str; 4] = ["", "-wal", "-shm", "-journal"];
const HOUR: Millis = 60 * 60 * 1000;
/// The activity that is recorded in a backup.
const BACKED_UP: &str = "store.backed_up";

/// How far a copy has come, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CopyProgress {
    /// Bytes copied.
    pub copied: u64,
    /// Size of the database.
    pub total: u64,
}

/// Receives the progress of a copy, several times a second.
pub type OnProgress<'a> = &'a mut dyn FnMut(CopyProgress);

/// The stored contents that the files in a database use.
pub type UsedContents = BTreeSet<FileId>;

/// Copies the database in `folder` to the new file `to`, which only its user can read. A server may be running, and the disk
/// of `folder` may be full. Blocks until the copy is synced. `at` is recorded in its activity log.
///
/// # Errors
/// Each names the file.
///
/// * [`StoreError::Invalid`]: there is no database, or `to` exists. Nothing is ever overwritten;
/// * [`StoreError::Full`] and [`StoreError::Unavailable`]: the copy can't be written. Its parts are deleted.
pub fn back_up(
    folder: &Path,
    to: &Path,
    at: Millis,
    progress: OnProgress<'_>,
) -> Result<UsedContents, StoreError> {
    let source = folder.join(DATABASE);
    if !source.exists() {
        return Err(StoreError::Invalid(format!("there is no database {}", source.display())));
    }
    ensure_unused(to)?;
    let part = PartialCopy::create(with_suffix(to, ".part"))?;
    let (snapshot, _lock) = match open_snapshot(&source) {
        Ok(snapshot) => (snapshot, None),
        Err(error) => match FolderLock::acquire(folder) {
            Ok(lock) => (open_snapshot_alone(&source).map_err(|error| error.at_open(&source))?, Some(lock)),
            Err(_) => return Err(error.at_open(&source)),
        },
    };
    let copy = part.fill(snapshot, progress)?;
    // Without a write-ahead log, the copy can be read in a folder that is read-only.
    let noted = copy
        .pragma_update_and_check(None, "journal_mode", "DELETE", |_| Ok(()))
        .map_err(SqliteError::from)
        .and_then(|()| note(&copy, at, BACKED_UP));
    let contents = noted.and_then(|()| used_contents(&copy)).map_err(|error| error.at_open(&part.path))?;
    drop(copy);
    part.rename(to).map(|()| contents)
}

/// A restored database that does not have its name yet. Dropping it deletes it.
#[derive(Debug)]
pub struct RestoredCopy {
    /// When the backup was made, if [`back_up`] has made it.
    pub made_at: Option<Millis>,
    /// What has to be in the storage for files.
    pub contents: UsedContents,
    /// The names of the bots whose tokens the restore ends.
    pub bots: Vec<String>,
    part: PartialCopy,
    file: PathBuf,
    _lock: FolderLock,
}

impl RestoredCopy {
    /// Makes it the database of its folder.
    ///
    /// # Errors
    /// [`StoreError::Full`] and [`StoreError::Unavailable`]: the file can't be renamed.
    pub fn finish(self) -> Result<(), StoreError> {
        self.part.rename(&self.file)
    }

    /// Moves it to a folder of its own, where it can be opened and changed without a server ever finding it half changed.
    ///
    /// # Errors
    /// As [`Self::finish`].
    pub fn stage(self) -> Result<StagedCopy, StoreError> {
        let Self { part, file, _lock, .. } = self;
        let staged = StagedCopy { folder: file.with_extension("restoring"), file, _lock };
        // An interrupted restore has left it.
        let _ = fs::remove_dir_all(&staged.folder);
        drop(FolderLock::acquire(&staged.folder)?);
        part.rename(&staged.folder.join(DATABASE)).map(|()| staged)
    }
}

/// A restored database in a temporary folder. Dropping it deletes that folder.
#[derive(Debug)]
pub struct StagedCopy {
    /// Where it can be opened.
    pub folder: PathBuf,
    file: PathBuf,
    _lock: FolderLock,
}

impl StagedCopy {
    /// Makes it the database of the data folder.
    ///
    /// # Errors
    /// It has not been closed, or can't be renamed.
    pub fn finish(self) -> Result<(), StoreError> {
        let staged = self.folder.join(DATABASE);
        if with_suffix(&staged, "-wal").exists() {
            return Err(StoreError::Unavailable("the restored database was not closed cleanly".to_owned()));
        }
        folder::rename_synced(&staged, &self.file)
    }
}

impl Drop for StagedCopy {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// Copies a backup into a `folder` without a database, and signs everybody out: the backup may know sign-ins that were
/// ended later. The caller restores the files, and then calls [`RestoredCopy::finish`].
///
/// # Errors
/// Each names the file.
///
/// * [`StoreError::InUse`]: a server uses the folder;
/// * [`StoreError::Invalid`]: the folder has a database, or `from` is none;
/// * [`StoreError::NewerSchema`]: a newer version of the program wrote the backup;
/// * [`StoreError::Corrupt`]: the backup is damaged;
/// * [`StoreError::Full`] and [`StoreError::Unavailable`]: a file can't be read or written.
pub fn restore(
    from: &Path,
    folder: &Path,
    at: Millis,
    progress: OnProgress<'_>,
) -> Result<RestoredCopy, StoreError> {
    let snapshot = open_snapshot(from).map_err(|error| error.at_open(from))?;
    let lock = FolderLock::acquire(folder)?;
    let file = folder.join(DATABASE);
    ensure_unused(&file)?;
    let part = PartialCopy::create(file.with_extension("restored.part"))?;
    let copy = part.fill(snapshot, progress)?;
    let made_at = begin_anew(&copy, at).map_err(|error| error.at_open(from))?;
    let contents = used_contents(&copy).map_err(|error| error.at_open(from))?;
    let bots = bots_with_tokens(&copy).map_err(|error| error.at_open(from))?;
    Ok(RestoredCopy { made_at, contents, bots, part, file, _lock: lock })
}

fn bots_with_tokens(db: &Connection) -> Result<Vec<String>, SqliteError> {
    let sql = "SELECT user, name FROM account WHERE user IN (SELECT user FROM sign_in) ORDER BY name";
    let accounts = db.all(sql, (), |row| Ok((user_id(row, 0)?, row.value(1)?)))?;
    Ok(accounts.into_iter().filter(|(user, _)| is_bot(*user)).map(|(_, name)| name).collect())
}

fn used_contents(db: &Connection) -> Result<UsedContents, SqliteError> {
    let mut contents = UsedContents::new();
    // Schema 2 has no files.
    if !db.table_exists(None, "file")? {
        return Ok(contents);
    }
    for state in db.prepare("SELECT state FROM file")?.query_map([], |row| row.get::<_, String>(0))? {
        if let FileState::Ready(content) = FileRecord::parse_state(&state?)? {
            contents.insert(content.key);
        }
    }
    Ok(contents)
}

/// What a restored database adds to the incarnations of its rooms. Epochs, which are the incarnations of ephemeral rooms,
/// stay far below.
pub(super) fn incarnation_offset(db: &Connection) -> Result<u64, SqliteError> {
    if has_offset_column(db)?
        && let Some(offset) = db.query_row("SELECT incarnation_offset FROM schema_version", [], |row| {
            Ok(row.optional_number(0))
        })??
    {
        return Ok(offset);
    }
    let restored: u32 = db.query_row("PRAGMA user_version", [], |row| row.get(0))?;
    Ok(u64::from(restored) << 32)
}

fn has_offset_column(db: &Connection) -> Result<bool, SqliteError> {
    Ok(db.column_exists(None, "schema_version", "incarnation_offset")?)
}

/// Raises [`incarnation_offset`]. A backup of an earlier release keeps its schema, and gets the hour of the restore, as that release expects.
fn begin_incarnations(copy: &Connection, at: Millis) -> Result<(), SqliteError> {
    if has_offset_column(copy)? {
        let offset = next_incarnation_offset(incarnation_offset(copy)?, at);
        copy.execute("UPDATE schema_version SET incarnation_offset = ?1", [int(offset)])?;
        return Ok(());
    }
    let before: i64 = copy.query_row("PRAGMA user_version", [], |row| row.get(0))?;
    copy.pragma_update(None, "user_version", int(at / HOUR).max(before + 1))?;
    Ok(())
}

/// Checks the copy. Lets all sign-ins expire (see [`crate::rules::recovery::restores`]), deletes the keys that signed their tokens, and voids what clients
/// know of rooms. Returns when the backup was made.
fn begin_anew(copy: &Connection, at: Millis) -> Result<Option<Millis>, SqliteError> {
    if schema::known_version(copy)? == 0 {
        return Err(StoreError::Invalid("this database is empty".to_owned()).into());
    }
    let fault: String = copy.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))?;
    if fault != "ok" {
        return Err(StoreError::Corrupt(fault).into());
    }
    let made_at = "SELECT at FROM audit WHERE action = ?1 ORDER BY id DESC LIMIT 1";
    let made_at = copy.query_row(made_at, [BACKED_UP], |row| Ok(row.number(0))).optional()?.transpose()?;
    copy.pragma_update_and_check(None, "secure_delete", true, |_| Ok(()))?;
    copy.execute_batch(
        "BEGIN; DELETE FROM ticket; DELETE FROM signing_key;
         UPDATE sign_in SET expires_at = 0, current_token = zeroblob(32), previous_token = NULL",
    )?;
    if let Some(backed_up_at) = made_at {
        note_restore(copy, &Restore { backed_up_at, restored_at: at })?;
    }
    begin_incarnations(copy, at)?;
    note(copy, at, "store.restored")?;
    copy.execute_batch("COMMIT")?;
    Ok(made_at)
}

fn note_restore(copy: &Connection, restore: &Restore) -> Result<(), SqliteError> {
    // Older schemas have neither documents nor encryption keys.
    if copy.table_exists(None, "document")? {
        let ((parent, id), json) =
            (restore.key(), serde_json::to_string(restore).expect("it has a JSON form"));
        let sql = "INSERT OR IGNORE INTO document (kind, parent, id, content) VALUES (?1, ?2, ?3, ?4)";
        copy.execute(sql, (Restore::KIND.name(), parent.to_be_bytes(), id.to_be_bytes(), json))?;
    }
    Ok(())
}

fn note(copy: &Connection, at: Millis, action: &str) -> Result<(), SqliteError> {
    let sql = "INSERT INTO audit (at, action, subject, detail) VALUES (?1, ?2, '', 'by the operator')";
    copy.execute(sql, (int(at), action))?;
    Ok(())
}

/// An error if there is a database of this name, or what is left of one: SQLite would add an old write-ahead log to the
/// new database.
fn ensure_unused(file: &Path) -> Result<(), StoreError> {
    let found = COMPANIONS.iter().map(|suffix| with_suffix(file, suffix)).find(|path| path.exists());
    match found {
        None => Ok(()),
        Some(path) => Err(StoreError::Invalid(format!(
            "{} exists: move it away, or choose another name",
            path.display()
        ))),
    }
}

fn with_suffix(file: &Path, suffix: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// A connection that sees the database as it is now, whatever others commit.
fn open_snapshot(file: &Path) -> Result<Connection, SqliteError> {
    begin_snapshot(open_for_reading(file)?)
}

/// The same without the file in which connections share the index of the write-ahead log, for which a full disk has no space.
/// Nobody else can open the database meanwhile.
fn open_snapshot_alone(file: &Path) -> Result<Connection, SqliteError> {
    let db = Connection::open_with_flags(
        file,
        OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX,
    )?;
    db.set_db_config(DbConfig::SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true)?;
    db.execute_batch("PRAGMA locking_mode = EXCLUSIVE; PRAGMA query_only = true")?;
    begin_snapshot(db)
}

fn begin_snapshot(db: Connection) -> Result<Connection, SqliteError> {
    db.execute_batch("BEGIN")?;
    // The first query decides which state a transaction sees.
    db.query_row("SELECT count(*) FROM sqlite_schema", [], |_| Ok(()))?;
    Ok(db)
}

/// A copy that gets its name when it is complete. Deleted if that does not happen.
#[derive(Debug)]
struct PartialCopy {
    path: PathBuf,
    file: File,
}

impl PartialCopy {
    fn create(path: PathBuf) -> Result<Self, StoreError> {
        let file = folder::create_exclusive(&path)?;
        Ok(Self { path, file })
    }

    /// Copies all pages, and opens the copy.
    fn fill(&self, source: Connection, progress: OnProgress<'_>) -> Result<Connection, StoreError> {
        let copy = self.copy_pages(&source, progress);
        copy.map_err(|error| error.at_open(&self.path))
    }

    fn copy_pages(&self, source: &Connection, progress: OnProgress<'_>) -> Result<Connection, SqliteError> {
        let page = source.query_row("PRAGMA page_size", [], |row| Ok(row.number(0)))??;
        let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
        let mut copy = Connection::open_with_flags(&self.path, flags)?;
        // If it fails, the copy is deleted, so that it needs no journal. It is synced here.
        copy.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF")?;
        let backup = Backup::new(source, &mut copy)?;
        loop {
            let step = backup.step(STEP_PAGES)?;
            if !matches!(step, StepResult::Done | StepResult::More) {
                return Err(StoreError::Unavailable("another program locks the database".to_owned()).into());
            }
            self.file.sync_data().map_err(|error| folder::failed("write", &self.path, &error))?;
            let pages = backup.progress();
            let bytes = |pages: i32| u64::try_from(pages).unwrap_or(0) * page;
            progress(CopyProgress {
                copied: bytes(pages.pagecount - pages.remaining),
                total: bytes(pages.pagecount),
            });
            if step == StepResult::Done {
                break;
            }
        }
        drop(backup);
        drop(copy);
        // Opened again, because the connection has cached the settings of an empty database.
        Ok(Connection::open_with_flags(&self.path, flags)?)
    }

    /// Gives the copy its name, which must be free.
    fn rename(self, to: &Path) -> Result<(), StoreError> {
        // Another program may have used the name since the first check.
        drop(folder::create_exclusive(to)?);
        folder::rename_synced(&self.path, to).inspect_err(|_| _ = fs::remove_file(to))
    }
}

impl Drop for PartialCopy {
    fn drop(&mut self) {
        for suffix in COMPANIONS {
            // There is nothing left if it was renamed.
            let _ = fs::remove_file(with_suffix(&self.path, suffix));
        }
    }
}
