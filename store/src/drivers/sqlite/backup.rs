//! Copies a database to a file while a server uses it. [`super::restore`] makes a database of such a copy.
//!
//! The copy is read in one transaction, so it is the database as it was at one moment. Commits continue meanwhile. They
//! stay in the write-ahead log until the copy is complete, which needs that much disk space.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Read,
    path::{Path, PathBuf},
    time::Duration,
};

use protocol::{FileId, Millis, RoomId};
use rusqlite::{
    Connection, OpenFlags,
    backup::{Backup, StepResult},
    config::DbConfig,
};

use super::{
    DATABASE,
    codec::{LOG_COLUMNS, RowExt, SqliteError, int, log_row},
    open_for_reading,
    page_gaps::{self, GapError},
};
use crate::{
    StoreError,
    drivers::folder::{self, FolderLock},
    traits::files::{FileRecord, FileState},
};

/// Pages that are copied between two syncs: 4 MiB. Larger syncs would hold up those of the server's commits.
const STEP_PAGES: i32 = 1024;
/// What SQLite appends to the names of files that belong to a database.
pub(super) const COMPANIONS: [&str; 4] = ["", "-wal", "-shm", "-journal"];
/// The activity that is recorded in a backup, and never in its source.
pub(super) const BACKED_UP: &str = "store.backed_up";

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

/// The stored contents that the files in a database use, each with its [checksum](crate::traits::files::FileContent::checksum).
pub type UsedContents = BTreeMap<FileId, Option<[u8; 32]>>;

/// What the check of a copy has found.
#[derive(Debug)]
pub struct Checked {
    /// What has to be in the storage for files.
    pub contents: UsedContents,
    /// The entries of rooms that a server would refuse to read.
    pub damaged_entries: u64,
}

/// Copies the database in `folder` to the new file `to`, which only its user can read, and checks the copy. A server may be running,
/// and the disk of `folder` may be full. Blocks until the copy is synced. `at` is recorded in its activity log.
///
/// # Errors
/// Each names the file.
///
/// * [`StoreError::Invalid`]: there is no database, or `to` exists. Nothing is ever overwritten;
/// * [`StoreError::Corrupt`]: the copy is damaged, probably because the database is;
/// * [`StoreError::Full`] and [`StoreError::Unavailable`]: the copy can't be written. Its parts are deleted.
pub fn back_up(
    folder: &Path,
    to: &Path,
    at: Millis,
    progress: OnProgress<'_>,
) -> Result<Checked, StoreError> {
    let (part, copy) = copy_database(folder, to, progress)?;
    let finish = || {
        check_integrity(&copy)?;
        note(&copy, at, BACKED_UP)?;
        check_contents(&copy)
    };
    let checked = finish().map_err(|error| error.at_open(&part.path))?;
    part.clear_gaps(&copy)?;
    drop(copy);
    part.rename(to).map(|()| checked)
}

/// Copies the database in `folder` as it is into the empty folder `to`, for a command that must not change the original.
///
/// # Errors
/// As [`back_up`].
pub fn duplicate(folder: &Path, to: &Path) -> Result<(), StoreError> {
    let to = to.join(DATABASE);
    let (part, copy) = copy_database(folder, &to, &mut |_| ())?;
    drop(copy);
    part.rename(&to)
}

/// The contents that the database in `folder` uses now. A server may be running.
///
/// # Errors
/// When the database can't be read.
pub fn contents_in_use(folder: &Path) -> Result<UsedContents, StoreError> {
    let (snapshot, _lock) = open_folder(folder)?;
    used_contents(&snapshot).map_err(|error| error.at_open(&folder.join(DATABASE)))
}

/// The most bytes that a copy of the database in `folder` would have now.
pub fn size(folder: &Path) -> u64 {
    let size =
        |suffix| fs::metadata(with_suffix(&folder.join(DATABASE), suffix)).map_or(0, |file| file.len());
    size("") + size("-wal")
}

fn copy_database(
    folder: &Path,
    to: &Path,
    progress: OnProgress<'_>,
) -> Result<(PartialCopy, Connection), StoreError> {
    let (snapshot, _lock) = open_folder(folder)?;
    ensure_unused(to)?;
    let part = PartialCopy::create(with_suffix(to, ".part"))?;
    let copy = part.fill(snapshot, progress)?;
    // Without a write-ahead log, the copy can be read in a folder that is read-only.
    copy.pragma_update_and_check(None, "journal_mode", "DELETE", |_| Ok(()))
        .map_err(|error| SqliteError::from(error).at_open(&part.path))?;
    Ok((part, copy))
}

fn open_folder(folder: &Path) -> Result<(Connection, Option<FolderLock>), StoreError> {
    let source = folder.join(DATABASE);
    if !source.exists() {
        return Err(StoreError::Invalid(format!("there is no database {}", source.display())));
    }
    match open_snapshot(&source) {
        Ok(snapshot) => Ok((snapshot, None)),
        Err(error) => match FolderLock::acquire(folder) {
            Ok(lock) => {
                Ok((open_snapshot_alone(&source).map_err(|error| error.at_open(&source))?, Some(lock)))
            }
            Err(_) => Err(error.at_open(&source)),
        },
    }
}

pub(super) fn check_integrity(db: &Connection) -> Result<(), SqliteError> {
    let fault: String = db.query_row("PRAGMA quick_check(1)", [], |row| row.get(0))?;
    if fault == "ok" { Ok(()) } else { Err(StoreError::Corrupt(fault).into()) }
}

/// SQLite checks only the structure of its pages, so this also verifies the checksum of each entry.
pub(super) fn check_contents(db: &Connection) -> Result<Checked, SqliteError> {
    // Earlier schemas lack some of the columns that the checksum does not cover.
    let mut columns = LOG_COLUMNS.to_owned();
    for added in ["messages", "room_mentions", "keeps_mark"] {
        if !db.column_exists(None, "room_log", added)? {
            columns = columns.replace(added, "NULL");
        }
    }
    // The rows in `arrival` may have been moved to their rooms' logs already, which a server then reads instead.
    let mut query = db.prepare(&format!(
        "SELECT {columns}, room FROM room_log UNION ALL SELECT {columns}, room FROM arrival
         WHERE NOT EXISTS (SELECT 1 FROM room_log WHERE room = arrival.room AND seq = arrival.seq)"
    ))?;
    let (mut rows, mut damaged_entries) = (query.query([])?, 0);
    while let Some(row) = rows.next()? {
        let read = row.bits(13).and_then(|room| log_row(RoomId::from_u128(room), row));
        damaged_entries += u64::from(read.is_err());
    }
    Ok(Checked { contents: used_contents(db)?, damaged_entries })
}

fn used_contents(db: &Connection) -> Result<UsedContents, SqliteError> {
    let mut contents = UsedContents::new();
    // Schema 2 has no files.
    if !db.table_exists(None, "file")? {
        return Ok(contents);
    }
    for state in db.prepare("SELECT state FROM file")?.query_map([], |row| row.get::<_, String>(0))? {
        if let FileState::Ready(content) = FileRecord::parse_state(&state?)? {
            contents.insert(content.key, content.checksum());
        }
    }
    Ok(contents)
}

pub(super) fn note(copy: &Connection, at: Millis, action: &str) -> Result<(), SqliteError> {
    let sql = "INSERT INTO audit (at, action, subject, detail) VALUES (?1, ?2, '', 'by the operator')";
    copy.execute(sql, (int(at), action))?;
    Ok(())
}

/// An error if there is a database of this name, or what is left of one: SQLite would add an old write-ahead log to the
/// new database.
pub(super) fn ensure_unused(file: &Path) -> Result<(), StoreError> {
    let found = COMPANIONS.iter().map(|suffix| with_suffix(file, suffix)).find(|path| path.exists());
    match found {
        None => Ok(()),
        Some(path) => Err(StoreError::Invalid(format!(
            "{} exists: move it away, or choose another name",
            path.display()
        ))),
    }
}

/// An error if a backup was copied over a database whose write-ahead log is still there, which SQLite would add to it. Call it before
/// this process opens the database: closing a file releases the locks of all connections.
pub(super) fn ensure_own_log(file: &Path) -> Result<(), StoreError> {
    /// The place in the header that is 1 if the database has no write-ahead log.
    const WRITE_VERSION: usize = 18;
    let (log, mut header) = (with_suffix(file, "-wal"), [0; WRITE_VERSION + 1]);
    let is_foreign = fs::metadata(&log).is_ok_and(|log| log.len() > 0)
        && File::open(file).and_then(|mut file| file.read_exact(&mut header)).is_ok()
        && header[WRITE_VERSION] == 1;
    if is_foreign {
        let reason = format!(
            "{} belongs to the database that {} has replaced: move it away",
            log.display(),
            file.display()
        );
        return Err(StoreError::Invalid(reason));
    }
    Ok(())
}

pub(super) fn with_suffix(file: &Path, suffix: &str) -> PathBuf {
    let mut name = file.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}

/// A connection that sees the database as it is now, whatever others commit.
pub(super) fn open_snapshot(file: &Path) -> Result<Connection, SqliteError> {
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
pub(super) struct PartialCopy {
    path: PathBuf,
    file: File,
}

impl PartialCopy {
    pub(super) fn create(path: PathBuf) -> Result<Self, StoreError> {
        let file = folder::create_exclusive(&path)?;
        Ok(Self { path, file })
    }

    /// Copies all pages, and opens the copy.
    pub(super) fn fill(
        &self,
        source: Connection,
        progress: OnProgress<'_>,
    ) -> Result<Connection, StoreError> {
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

    /// Pages are copied whole, with what remains of deleted rows. `copy` is the copy's only connection.
    fn clear_gaps(&self, copy: &Connection) -> Result<(), StoreError> {
        let cleared = File::options().read(true).write(true).open(&self.path).map_err(GapError::from);
        let cleared = cleared.and_then(|file| page_gaps::clear(copy, &file, Duration::MAX));
        cleared
            .map_err(|error| StoreError::Unavailable(format!("can't write {}: {error}", self.path.display())))
    }

    /// Gives the copy its name, which must be free.
    pub(super) fn rename(self, to: &Path) -> Result<(), StoreError> {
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
