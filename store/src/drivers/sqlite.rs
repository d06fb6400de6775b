//! The embedded store: one SQLite file in a data folder.
//!
//! * `schema`: the tables, and the migration of older files;
//! * `write_thread`: the only thread that writes. It commits all waiting writes in one transaction with one sync;
//! * `checkpointer`: a thread that copies the write-ahead log into the database;
//! * `read_pool`: a few threads with read-only connections;
//! * `buffered_log`, `write_buffer`: small appends of all rooms share pages until they are moved to their rooms' logs;
//! * `log`, `members`, `accounts`, `people`, `threads`, `files`, `marks`, `notifications`: the traits, as SQL; `log_tables`: the
//!   statements for logs; `retention`: deletes old rows;
//! * [`backup`]: copies the database while a server uses it; [`restore`]: makes a database of such a copy;
//! * [`page_gaps`]: overwrites the last copies of deleted rows;
//! * `query`: runs statements; `codec`: converts values and errors.
//!
//! ```text
//!   append, put_…      ─▶ bounded queue ─▶ write thread ─▶ WAL, synced ─▶ result
//!   rows_after, user … ─▶ bounded queue ─▶ read pool (sees all completed writes)
//! ```
//!
//! SQLite runs in WAL mode with normal locking, so that operators can read the file with `sqlite3` while the server
//! runs. Each log row has a checksum, which is verified at every read.

mod accounts;
pub mod backup;
mod buffered_log;
mod checkpointer;
mod codec;
mod documents;
mod emails;
mod files;
mod inventory;
mod log;
mod log_index;
mod log_tables;
mod marks;
mod members;
mod notifications;
pub mod page_gaps;
mod people;
mod preferences;
mod query;
mod read_pool;
pub mod restore;
mod retention;
mod row_cache;
mod schema;
mod threads;
pub mod update_copies;
mod updates;
mod write_buffer;
mod write_thread;

use std::{
    fs::File,
    path::{Path, PathBuf},
    sync::Arc,
    time::{Duration, Instant},
};

use rusqlite::{Connection, OpenFlags, config::DbConfig};

use crate::{
    StoreError,
    drivers::{folder, metrics::StoreMetrics},
};
use buffered_log::BufferedLog;
use checkpointer::Checkpointer;
use codec::SqliteError;
use read_pool::ReadPool;
use row_cache::RowCache;
use write_buffer::WriteBuffer;
use write_thread::WriteThread;

/// File name of the database in the data folder.
const DATABASE: &str = "rookery.db";
/// Only tools of operators lock the file, and only briefly.
const BUSY_TIMEOUT: Duration = Duration::from_secs(2);

/// When a commit is durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Synchronous {
    /// After a sync to disk. Survives a power loss.
    #[default]
    Full,
    /// After a write to the operating system. Survives a crash of the process, but not a power loss.
    Normal,
}

/// Options for opening a SQLite store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SqliteOptions {
    /// When a commit is durable.
    pub synchronous: Synchronous,
    /// Number of reading threads, 1 to 16.
    pub readers: usize,
    /// Most writes that can be queued, at least 1. Further ones fail as unavailable.
    pub write_queue: usize,
    /// Maximum size of the file in pages of 4 KiB. Writes beyond it fail as full. `None` is limited only by the disk.
    pub max_pages: Option<u32>,
}

impl Default for SqliteOptions {
    fn default() -> Self {
        Self { synchronous: Synchronous::Full, readers: 3, write_queue: 4096, max_pages: None }
    }
}

/// Counters since the store was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SqliteStats {
    /// Committed transactions.
    pub commits: u64,
    /// Writes in these transactions.
    pub writes: u64,
    /// Most writes in one transaction.
    pub largest_group: u64,
    /// Failed transactions.
    pub failures: u64,
}

/// The store.
#[derive(Debug)]
pub struct SqliteStore {
    folder: PathBuf,
    read_pool: ReadPool,
    write_thread: WriteThread,
    write_buffer: Arc<WriteBuffer>,
    row_cache: Arc<RowCache>,
    incarnation_offset: u64,
    metrics: StoreMetrics,
    /// For the threads. It must outlive the connections: closing any descriptor of a file releases all POSIX
    /// locks that the process has on that file, including SQLite's.
    _database: Arc<File>,
    _lock: folder::FolderLock,
}

impl SqliteStore {
    /// Whether `folder` certainly has no database, so that [`Self::open`] would create one.
    pub fn is_missing(folder: &Path) -> bool {
        matches!(folder.join(DATABASE).try_exists(), Ok(false))
    }

    /// Whether [`Self::open`] would migrate the database in `folder`, so that the release that wrote it can no longer open it.
    pub fn needs_migration(folder: &Path) -> bool {
        open_for_reading(&folder.join(DATABASE)).is_ok_and(|db| schema::is_outdated(&db))
    }

    /// Opens the store in `folder`, and creates it if it does not exist. Blocks, usually for milliseconds. Copies a
    /// database of an older schema before it changes the tables, which takes as long as the disk needs.
    ///
    /// Results of writes are delivered on the tokio runtime in which this is called, so it must run as long as callers
    /// wait for writes.
    ///
    /// # Errors
    /// Each names the folder or file.
    ///
    /// * [`StoreError::InUse`]: another process or store uses the folder;
    /// * [`StoreError::NewerSchema`]: a newer version of the program wrote it;
    /// * [`StoreError::Corrupt`]: the file is damaged or not a database;
    /// * [`StoreError::Unavailable`] and [`StoreError::Full`]: the folder can't be created or written.
    pub fn open(folder: &Path, options: SqliteOptions) -> Result<Self, StoreError> {
        let lock = folder::FolderLock::acquire(folder)?;
        let file = folder.join(DATABASE);
        backup::ensure_own_log(&file)?;
        folder::create_private(&file)?;
        let not_opened = |error| StoreError::Unavailable(format!("can't open {}: {error}", file.display()));
        let database = Arc::new(File::options().read(true).write(true).open(&file).map_err(not_opened)?);
        let named = |fault: SqliteError| fault.at_open(&file);
        let mut db = open_for_writing(&file, &options).map_err(named)?;
        schema::migrate(&mut db, &file).map_err(named)?;
        let incarnation_offset = restore::incarnation_offset(&db).map_err(named)?;
        let connections = (0..options.readers.clamp(1, 16)).map(|_| open_for_reading(&file));
        let connections = connections.collect::<Result<Vec<_>, _>>().map_err(named)?;
        let started =
            |error: std::io::Error| StoreError::Unavailable(format!("can't start a thread: {error}"));
        let write_buffer = Arc::new(WriteBuffer::default());
        let beside = open_for_writing(&file, &options).map_err(named)?;
        let synced = Arc::clone(&database);
        let checkpointer =
            Checkpointer::start(&mut db, beside, move || synced.sync_data()).map_err(started)?;
        let row_cache = Arc::new(RowCache::default());
        let buffered_log =
            BufferedLog::new(db, Arc::clone(&write_buffer), Arc::clone(&row_cache)).map_err(named)?;
        let write_thread =
            WriteThread::start(buffered_log, checkpointer, Arc::clone(&database), options.write_queue.max(1));
        Ok(Self {
            folder: folder.to_owned(),
            read_pool: ReadPool::start(connections).map_err(started)?,
            write_thread: write_thread.map_err(started)?,
            write_buffer,
            row_cache,
            incarnation_offset,
            metrics: StoreMetrics::default(),
            _database: database,
            _lock: lock,
        })
    }

    /// Completes queued requests, merges the write-ahead log into the database file, and ends the threads. Blocks until
    /// then. Later calls fail as unavailable. Dropping the store does the same, and also unlocks the folder.
    pub fn close(&self) {
        // SQLite removes the write-ahead log when the last connection closes, which has to be one that can write.
        self.read_pool.stop();
        self.write_thread.stop();
        tracing::debug!(folder = %self.folder.display(), "store closed");
    }

    /// The current counters.
    pub fn stats(&self) -> SqliteStats {
        self.write_thread.stats()
    }

    /// Bytes of log rows that are cached in memory.
    pub fn cached_bytes(&self) -> usize {
        self.row_cache.bytes()
    }

    /// Response times and errors.
    pub fn metrics(&self) -> &StoreMetrics {
        &self.metrics
    }

    async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> Result<T, SqliteError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let began = Instant::now();
        self.metrics.read(began, self.read_pool.run(query).await)
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Connection) -> Result<T, SqliteError> + Send + 'static,
    ) -> Result<T, StoreError> {
        self.write_log(move |buffered_log| {
            buffered_log.ensure_savepoint()?;
            work(buffered_log.db())
        })
        .await
    }

    /// As [`Self::write`], for writes to room logs.
    async fn write_log<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut BufferedLog) -> Result<T, SqliteError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let began = Instant::now();
        self.metrics.write(began, self.write_thread.run(work).await)
    }
}

impl Drop for SqliteStore {
    fn drop(&mut self) {
        self.close();
    }
}

fn open_for_writing(file: &Path, options: &SqliteOptions) -> Result<Connection, SqliteError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let db = Connection::open_with_flags(file, flags)?;
    prepare(&db)?;
    let mode: String = db.query_row("PRAGMA journal_mode = WAL", [], |row| row.get(0))?;
    if mode != "wal" {
        return Err(
            StoreError::Unavailable(format!("SQLite can't use a write-ahead log here, only {mode}")).into()
        );
    }
    let synchronous = match options.synchronous {
        Synchronous::Full => "FULL",
        Synchronous::Normal => "NORMAL",
    };
    db.pragma_update(None, "synchronous", synchronous)?;
    db.pragma_update(None, "wal_autocheckpoint", 0)?;
    db.pragma_update(None, "journal_size_limit", checkpointer::LOG_BYTES)?;
    // Overwrites deleted and erased content. Appends are not affected, because they delete nothing.
    db.pragma_update_and_check(None, "secure_delete", true, |_| Ok(()))?;
    if let Some(pages) = options.max_pages {
        db.pragma_update_and_check(None, "max_page_count", pages, |_| Ok(()))?;
    }
    Ok(db)
}

fn open_for_reading(file: &Path) -> Result<Connection, SqliteError> {
    let flags = OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let db = Connection::open_with_flags(file, flags)?;
    prepare(&db)?;
    Ok(db)
}

fn prepare(db: &Connection) -> Result<(), SqliteError> {
    db.busy_timeout(BUSY_TIMEOUT)?;
    db.set_prepared_statement_cache_capacity(128);
    // Otherwise SQLite may plan a statement anew for each value, which takes longer than our queries.
    db.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_QPSG, true)?;
    db.pragma_update(None, "cache_size", -16 * 1024)?;
    db.pragma_update(None, "temp_store", "MEMORY")?;
    db.pragma_update(None, "cell_size_check", true)?;
    Ok(())
}
