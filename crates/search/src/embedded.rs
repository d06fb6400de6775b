//! The index of a single server: SQLite's FTS5 in a file of its own, so that appends to the log never wait for it.
//!
//! * `writer`: changes; `compaction`: removes the words of deleted messages from the file;
//! * `reader`: queries.
//!
//! The file has nothing that the log doesn't have. If it is missing, damaged or of another version, it is made anew.

mod compaction;
mod reader;
mod writer;

use std::{
    fs::{File, OpenOptions},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError, mpsc},
    thread::JoinHandle,
    time::Duration,
};

use async_trait::async_trait;
use protocol::{RoomId, Seq};
use rusqlite::{Connection, ErrorCode, OpenFlags};
use tokio::sync::{Semaphore, oneshot};

use crate::index::{Candidates, Forget, IndexError, IndexQuery, MessageIndex, RoomUpdate};
use compaction::Compaction;

/// File name of the index in the data folder.
pub const FILE: &str = "search.db";
/// The version of the tables and of how texts are divided. An index of another version is made anew.
const VERSION: i64 = 3;
/// Changes that wait for the write thread. The indexer waits for each of its own; others are rare. When it is full, further ones
/// fail as unavailable.
const WRITE_QUEUE: usize = 16;
/// Queries that run at the same time.
const READERS: usize = 2;
/// Queries that wait for a reader. Further ones fail as unavailable.
const WAITING_QUERIES: usize = 64;
/// How long a query waits for a reader.
const READER_TIMEOUT: Duration = Duration::from_secs(5);
/// Pages of the write-ahead log after which it is copied into the file: 1 MB. Each time, the disk is synced twice, and meanwhile the
/// messages' log waits for its own syncs: with 64 MB some 100 ms.
const CHECKPOINT_PAGES: u32 = 250;

type Work = Box<dyn FnOnce(&mut Connection) + Send>;

/// The index.
pub struct EmbeddedIndex {
    file: PathBuf,
    /// `None` once closed.
    writes: Mutex<Option<mpsc::SyncSender<Work>>>,
    write_thread: Mutex<Option<JoinHandle<()>>>,
    idle_readers: Arc<Mutex<Vec<Connection>>>,
    readers: Arc<Semaphore>,
    waiting: Arc<Semaphore>,
}

impl EmbeddedIndex {
    /// Opens the index in the data folder, which must be locked for this process. `source` identifies the log: an index of
    /// another one is made anew. Blocks, usually for milliseconds.
    ///
    /// # Errors
    /// When the file can't be written.
    pub fn open(folder: &Path, source: u64) -> Result<Self, IndexError> {
        let file = folder.join(FILE);
        let db = match open_existing(&file, source) {
            Ok(db) => db,
            Err(reason) => {
                if file.exists() {
                    tracing::warn!(file = %file.display(), %reason, "the search index is built anew");
                }
                create(folder, source).map_err(|error| failed(&error))?
            }
        };
        let readers: Result<Vec<_>, _> = (0..READERS).map(|_| open_for_reading(&file)).collect();
        let readers = readers.map_err(|error| failed(&error))?;
        let database = OpenOptions::new().read(true).write(true).open(&file);
        let database = database
            .map_err(|error| IndexError::Unavailable(format!("can't open {}: {error}", file.display())))?;
        let (writes, queue) = mpsc::sync_channel(WRITE_QUEUE);
        let thread = std::thread::Builder::new().name("search-writer".to_owned());
        let thread = thread.spawn(move || write(db, &database, &queue));
        let thread =
            thread.map_err(|error| IndexError::Unavailable(format!("can't start a thread: {error}")))?;
        Ok(Self {
            file,
            writes: Mutex::new(Some(writes)),
            write_thread: Mutex::new(Some(thread)),
            idle_readers: Arc::new(Mutex::new(readers)),
            readers: Arc::new(Semaphore::new(READERS)),
            waiting: Arc::new(Semaphore::new(WAITING_QUERIES)),
        })
    }

    /// Completes queued changes and ends the thread. Blocks until then; dropping the index does the same.
    pub fn close(&self) {
        // SQLite merges the write-ahead log into the file when the last connection closes, which has to be one that can write.
        lock(&self.idle_readers).clear();
        lock(&self.writes).take();
        if let Some(thread) = lock(&self.write_thread).take()
            && thread.join().is_err()
        {
            tracing::error!(file = %self.file.display(), "the thread of the search index has failed");
        }
    }

    /// Whether the words of all removed messages have left the file.
    ///
    /// # Errors
    /// When the file can't be read.
    pub async fn is_compact(&self) -> Result<bool, IndexError> {
        self.write(|db| Ok(compaction::is_done(db))).await
    }

    async fn write<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, IndexError> {
        let (reply, answer) = oneshot::channel();
        let work: Work = Box::new(move |db| {
            let _ = reply.send(work(db)); // nobody may be waiting any more
        });
        let queued = lock(&self.writes).as_ref().map(|writes| writes.try_send(work));
        match queued {
            Some(Ok(())) => {}
            Some(Err(_)) => return Err(IndexError::Unavailable("too many changes are waiting".to_owned())),
            None => return Err(closed()),
        }
        answer.await.map_err(|_| closed())?.map_err(|error| failed(&error))
    }

    async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, IndexError> {
        let overloaded = || IndexError::Unavailable("too many searches are waiting".to_owned());
        let waiting = Arc::clone(&self.waiting).try_acquire_owned().map_err(|_| overloaded())?;
        let permit = tokio::time::timeout(READER_TIMEOUT, Arc::clone(&self.readers).acquire_owned()).await;
        let permit = permit.map_err(|_| overloaded())?.map_err(|_| closed())?;
        drop(waiting);
        let idle = Arc::clone(&self.idle_readers);
        let task = tokio::task::spawn_blocking(move || {
            let db = lock(&idle).pop();
            let result = db.as_ref().map(query);
            lock(&idle).extend(db);
            drop(permit);
            result
        });
        let result = task.await.map_err(|error| IndexError::Unavailable(error.to_string()))?;
        result.ok_or_else(closed)?.map_err(|error| failed(&error))
    }
}

impl Drop for EmbeddedIndex {
    fn drop(&mut self) {
        self.close();
    }
}

#[async_trait]
impl MessageIndex for EmbeddedIndex {
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        let rooms = rooms.to_vec();
        self.read(move |db| reader::positions(db, &rooms)).await
    }

    async fn update(&self, updates: Vec<RoomUpdate>) -> Result<(), IndexError> {
        self.write(move |db| writer::update(db, &updates)).await
    }

    async fn forget(&self, what: Forget) -> Result<(), IndexError> {
        self.write(move |db| writer::forget(db, what)).await
    }

    async fn find(&self, query: IndexQuery) -> Result<Candidates, IndexError> {
        self.read(move |db| reader::find(db, &query)).await
    }

    fn is_on_this_machine(&self) -> bool {
        true
    }
}

/// The write thread: changes first, and compaction while there are none.
fn write(mut db: Connection, file: &File, queue: &mpsc::Receiver<Work>) {
    // Others come first. If the system refuses, it works all the same.
    let _ = rustix::process::nice(10);
    let mut compaction = Compaction::new(&db);
    loop {
        let next = match compaction.pause() {
            Some(pause) => queue.recv_timeout(pause),
            None => queue.recv().map_err(|_| mpsc::RecvTimeoutError::Disconnected),
        };
        match next {
            Ok(work) => {
                work(&mut db);
                compaction.look(&db);
            }
            Err(mpsc::RecvTimeoutError::Timeout) => compaction.step(&db, file),
            Err(mpsc::RecvTimeoutError::Disconnected) => return,
        }
    }
}

fn open_existing(file: &Path, source: u64) -> Result<Connection, String> {
    let db = open_for_writing(file).map_err(|error| error.to_string())?;
    let stored = |key: &str| {
        db.query_row("SELECT value FROM about WHERE key = ?1", [key], |row| row.get::<_, i64>(0))
            .map_err(|error| error.to_string())
    };
    if stored("version")? != VERSION {
        return Err("it is of another version".to_owned());
    }
    if stored("source")? != source.cast_signed() {
        return Err("it belongs to another log".to_owned());
    }
    Ok(db)
}

/// Removes the index from the data folder, which must be locked for this process. The next one that is opened is built anew.
pub fn remove(folder: &Path) {
    for end in ["", "-wal", "-shm"] {
        let path = folder.join(format!("{FILE}{end}"));
        if let Err(error) = std::fs::remove_file(&path)
            && error.kind() != std::io::ErrorKind::NotFound
        {
            tracing::error!(file = %path.display(), %error, "can't remove the search index");
        }
    }
}

fn create(folder: &Path, source: u64) -> rusqlite::Result<Connection> {
    remove(folder);
    let file = &folder.join(FILE);
    // Texts of messages can be guessed from their words. SQLite copies the permissions to its other files.
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(file);
    created.map_err(|_| rusqlite::Error::InvalidPath(file.to_owned()))?;
    let mut db = open_for_writing(file)?;
    let transaction = db.transaction()?;
    transaction.execute_batch(include_str!("embedded/schema.sql"))?;
    let about = [("version", VERSION), ("source", source.cast_signed()), ("removed", 0)];
    for (key, value) in about {
        transaction.execute("INSERT INTO about VALUES (?1, ?2)", (key, value))?;
    }
    transaction.commit()?;
    Ok(db)
}

fn open_for_writing(file: &Path) -> rusqlite::Result<Connection> {
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let db = Connection::open_with_flags(file, flags)?;
    prepare(&db)?;
    db.pragma_update_and_check(None, "journal_mode", "WAL", |_| Ok(()))?;
    // After a power loss, the last changes may be missing. They are read from the log again.
    db.pragma_update(None, "synchronous", "NORMAL")?;
    db.pragma_update(None, "wal_autocheckpoint", CHECKPOINT_PAGES)?;
    // Merged parts of the index leave words in free pages, and some of these words are deleted later.
    db.pragma_update_and_check(None, "secure_delete", "ON", |_| Ok(()))?;
    Ok(db)
}

fn open_for_reading(file: &Path) -> rusqlite::Result<Connection> {
    let db = Connection::open_with_flags(
        file,
        OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX,
    )?;
    prepare(&db)?;
    Ok(db)
}

fn prepare(db: &Connection) -> rusqlite::Result<()> {
    db.busy_timeout(Duration::from_secs(2))?;
    db.set_prepared_statement_cache_capacity(32);
    db.pragma_update(None, "cache_size", -16 * 1024)?;
    db.pragma_update(None, "temp_store", "MEMORY")
}

fn failed(error: &rusqlite::Error) -> IndexError {
    match error.sqlite_error_code() {
        Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase) => IndexError::Damaged(error.to_string()),
        _ => IndexError::Unavailable(error.to_string()),
    }
}

fn closed() -> IndexError {
    IndexError::Unavailable("it is closed".to_owned())
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    // No code panics while it holds one of these.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
