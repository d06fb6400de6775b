//! Makes a database of a backup. The work is done in a scratch folder, so that no server ever finds it half done.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

use protocol::Millis;
use rusqlite::{Connection, OpenFlags, OptionalExtension};

use super::{
    DATABASE,
    backup::{
        BACKED_UP, COMPANIONS, Checked, OnProgress, PartialCopy, UsedContents, check_contents,
        check_integrity, ensure_own_log, ensure_unused, note, open_snapshot, with_suffix,
    },
    codec::{RowExt, SqliteError, int, user_id},
    query::ConnectionExt,
    schema,
};
use crate::{
    StoreError,
    drivers::{
        folder::{self, FolderLock},
        scratch::{Purpose, Scratch},
    },
    rules::{
        programs::bots::is_bot,
        recovery::restores::{RESTORED, Restore, next_incarnation_offset},
    },
    traits::documents::Record,
};

const HOUR: Millis = 60 * 60 * 1000;

/// What a restored database has.
#[derive(Debug)]
pub struct Restored {
    /// When the backup was made, if [`back_up`](super::backup::back_up) has made it.
    pub made_at: Option<Millis>,
    /// What has to be in the storage for files.
    pub contents: UsedContents,
    /// The entries of rooms that a server refuses to read.
    pub damaged_entries: u64,
    /// The names of the bots whose tokens the restore ends.
    pub bots: Vec<String>,
}

/// A database on its way into a data folder. Dropping it deletes it.
///
/// The errors of its methods name the file:
///
/// * [`StoreError::InUse`]: a server or another restore uses the folder;
/// * [`StoreError::Invalid`]: the folder has a database, or the backup is none;
/// * [`StoreError::NewerSchema`]: a newer version of the program wrote the backup;
/// * [`StoreError::Corrupt`]: the backup is damaged;
/// * [`StoreError::Full`] and [`StoreError::Unavailable`]: a file can't be read or written.
#[derive(Debug)]
pub struct Staging {
    scratch: Scratch,
    data: PathBuf,
    lock: Option<FolderLock>,
}

impl Staging {
    /// For a data folder without a database, which stays locked.
    pub fn for_empty(data: &Path) -> Result<Self, StoreError> {
        let lock = FolderLock::acquire(data)?;
        let file = data.join(DATABASE);
        if file.exists() {
            return Err(StoreError::Invalid(format!(
                "{} exists: move it away, or add --in-place",
                file.display()
            )));
        }
        ensure_unused(&file)?;
        Ok(Self { lock: Some(lock), ..Self::beside(data)? })
    }

    /// For a data folder that may have a database, and may be in use until [`Self::replace`].
    pub fn beside(data: &Path) -> Result<Self, StoreError> {
        Ok(Self { scratch: Scratch::claim(data, Purpose::Restore)?, data: data.to_owned(), lock: None })
    }

    /// Where the database can be opened and changed.
    pub fn folder(&self) -> &Path {
        self.scratch.path()
    }

    /// Copies a backup in.
    pub fn copy_from(&self, backup: &Path, progress: OnProgress<'_>) -> Result<(), StoreError> {
        let snapshot = open_snapshot(backup).map_err(|error| error.at_open(backup))?;
        let part = PartialCopy::create(with_suffix(&self.file(), ".part"))?;
        drop(part.fill(snapshot, progress)?);
        part.rename(&self.file())
    }

    /// Creates the file, for a caller who writes the backup into it.
    pub fn create(&self) -> Result<File, StoreError> {
        folder::create_exclusive(&self.file())
    }

    /// Checks the backup, which errors call `name`, and signs everybody out: it may know sign-ins that were ended later.
    pub fn prepare(&self, name: &Path, at: Millis) -> Result<Restored, StoreError> {
        prepare(&self.file(), at).map_err(|error| error.at_open(name))
    }

    /// Makes it the database of a data folder that has none.
    pub fn finish(mut self) -> Result<(), StoreError> {
        self.lock()?;
        ensure_unused(&self.data.join(DATABASE))?;
        self.move_in()
    }

    /// Makes it the database in place of the present one. Returns the new name of that, which expires like the
    /// [copies of updates](super::update_copies).
    pub fn replace(mut self, now: Millis) -> Result<PathBuf, StoreError> {
        self.lock()?;
        let (present, kept) =
            (self.data.join(DATABASE), self.data.join(format!("rookery.replaced-{now}.db")));
        // With a link, the folder has a database at every moment.
        let keep = |suffix: &str| {
            let (from, to) = (with_suffix(&present, suffix), with_suffix(&kept, suffix));
            if !suffix.is_empty() || fs::hard_link(&from, &to).is_err() {
                fs::rename(&from, &to)?;
            }
            File::open(&to)?.set_modified(UNIX_EPOCH + Duration::from_millis(now))
        };
        for suffix in COMPANIONS.into_iter().filter(|suffix| with_suffix(&present, suffix).exists()) {
            keep(suffix).map_err(|error| folder::failed("write", &kept, &error))?;
        }
        self.move_in().map(|()| kept)
    }

    fn lock(&mut self) -> Result<(), StoreError> {
        if with_suffix(&self.file(), "-wal").exists() {
            return Err(StoreError::Unavailable("the restored database was not closed cleanly".to_owned()));
        }
        if self.lock.is_none() {
            self.lock = Some(FolderLock::acquire(&self.data)?);
        }
        Ok(())
    }

    fn move_in(&self) -> Result<(), StoreError> {
        folder::forget_backup(&self.data);
        folder::rename_synced(&self.file(), &self.data.join(DATABASE))
    }

    fn file(&self) -> PathBuf {
        self.folder().join(DATABASE)
    }
}

/// If the database in `data` is a backup that somebody has copied there, does to it what a restore does.
///
/// # Errors
/// As those of [`Staging`].
pub fn restore_copied_backup(data: &Path, at: Millis) -> Result<Option<Restored>, StoreError> {
    let file = data.join(DATABASE);
    ensure_own_log(&file)?;
    let last_action = || -> Result<String, SqliteError> {
        let sql = "SELECT action FROM audit ORDER BY id DESC LIMIT 1";
        Ok(open_snapshot(&file)?.query_row(sql, [], |row| row.get(0))?)
    };
    // Opening the store reports what is wrong with a file.
    if !last_action().is_ok_and(|action| action == BACKED_UP) {
        return Ok(None);
    }
    let _lock = FolderLock::acquire(data)?;
    folder::create_private(&file)?;
    folder::forget_backup(data);
    prepare(&file, at).map(Some).map_err(|error| error.at_open(&file))
}

fn prepare(file: &Path, at: Millis) -> Result<Restored, SqliteError> {
    let db = Connection::open_with_flags(
        file,
        OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX,
    )?;
    let made_at = begin_anew(&db, at)?;
    let Checked { contents, damaged_entries } = check_contents(&db)?;
    Ok(Restored { made_at, contents, damaged_entries, bots: bots_with_tokens(&db)? })
}

fn bots_with_tokens(db: &Connection) -> Result<Vec<String>, SqliteError> {
    let sql = "SELECT user, name FROM account WHERE user IN (SELECT user FROM sign_in) ORDER BY name";
    let accounts = db.all(sql, (), |row| Ok((user_id(row, 0)?, row.value(1)?)))?;
    Ok(accounts.into_iter().filter(|(user, _)| is_bot(*user)).map(|(_, name)| name).collect())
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
    check_integrity(copy)?;
    let made_at = "SELECT at FROM audit WHERE action = ?1 ORDER BY id DESC LIMIT 1";
    let made_at = copy.query_row(made_at, [BACKED_UP], |row| Ok(row.number(0))).optional()?.transpose()?;
    copy.pragma_update_and_check(None, "secure_delete", true, |_| Ok(()))?;
    copy.execute_batch(
        "BEGIN; DELETE FROM ticket; DELETE FROM signing_key;
         UPDATE sign_in SET expires_at = 0, current_token = zeroblob(32), previous_token = NULL",
    )?;
    if let Some(backed_up_at) = made_at {
        note_restore(copy, &Restore { backed_up_at, restored_at: at, is_finished: false })?;
    }
    begin_incarnations(copy, at)?;
    note(copy, at, RESTORED)?;
    copy.execute_batch("COMMIT")?;
    Ok(made_at)
}

fn note_restore(copy: &Connection, restore: &Restore) -> Result<(), SqliteError> {
    // Older schemas have neither documents nor encryption keys.
    if copy.table_exists(None, "document")? {
        let ((parent, id), json) =
            (restore.key(), serde_json::to_string(restore).expect("it has a JSON form"));
        let sql = "INSERT OR IGNORE INTO document (kind, parent, id, content) VALUES (?1, ?2, ?3, ?4)";
        copy.execute(sql, (Restore::KIND.name, parent.to_be_bytes(), id.to_be_bytes(), json))?;
    }
    Ok(())
}
