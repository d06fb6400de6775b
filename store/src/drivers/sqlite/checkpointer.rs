//! Copies the write-ahead log into the database on a separate thread. This takes tens of milliseconds, during which
//! appends continue.
//!
//! ```text
//!   write thread: the log is long ──▶ checkpoint thread: copies and syncs, twice
//!   write thread: copies the small rest, and the next commit restarts the log
//! ```
//!
//! SQLite can only restart the log when all of it is in the database. While the write thread is busy, there are always
//! new pages, so it has to copy the last part itself.
//!
//! SQLite also syncs the database only after a copy that has reached the end of the log. The checkpoint thread therefore
//! syncs the file itself. Otherwise the write thread would wait for all copied pages. Durability does not depend on it.

use std::{
    io,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
        mpsc::{Receiver, SyncSender, TryRecvError, sync_channel},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use rusqlite::{Connection, DEFAULT_NAME, wal::CheckpointMode};

use super::BUSY_TIMEOUT;

/// Pages (4 KiB each) in the write-ahead log above which it is copied even under load: 32 MiB.
const MAX_LOG_PAGES: usize = 8192;
/// Pages that are worth a copy whenever the write thread is idle: 4 MiB.
const LONG_LOG_PAGES: usize = 1024;
/// The write-ahead log's file is truncated to this size when the log restarts.
pub(super) const LOG_BYTES: u32 = 64 << 20;
/// How often the thread copies per request. The second copy takes what was appended during the first.
const COPIES: usize = 2;

/// The write thread's handle.
#[derive(Debug)]
pub(super) struct Checkpointer {
    /// Pages in the log after the last commit.
    pages: Arc<AtomicUsize>,
    stage: Stage,
    requests: SyncSender<()>,
    done: Receiver<()>,
    thread: JoinHandle<()>,
}

/// The state of the current copy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// No copy is needed.
    Idle,
    /// The checkpoint thread is copying.
    Copying,
    /// The write thread has to copy the rest.
    Copied,
}

impl Checkpointer {
    /// `writer` is the committing connection, and `beside` a second one to the same file for the thread. `sync`
    /// syncs that file.
    pub(super) fn start(
        writer: &mut Connection,
        beside: Connection,
        sync: impl Fn() -> io::Result<()> + Send + 'static,
    ) -> Result<Self, io::Error> {
        let pages = Arc::new(AtomicUsize::new(0));
        let of_hook = Arc::clone(&pages);
        let count = move |_: &mut _, pages| {
            of_hook.store(usize::try_from(pages).unwrap_or(0), Relaxed);
            Ok(())
        };
        writer.wal_hook(Some(count)).map_err(io::Error::other)?;
        let (requests, requested) = sync_channel(1);
        let (tell, done) = sync_channel(1);
        let thread = thread::Builder::new().name("store-checkpoint".to_owned());
        let thread = thread.spawn(move || serve(&beside, sync, &requested, &tell))?;
        Ok(Self { pages, stage: Stage::Idle, requests, done, thread })
    }

    /// Called after each commit. Starts or finishes a copy if the log is long.
    pub(super) fn after_commit(&mut self, db: &Connection) {
        if self.is_copying() {
            return;
        }
        if self.pages.load(Relaxed) < MAX_LOG_PAGES {
            self.stage = Stage::Idle;
        } else if self.stage == Stage::Copied {
            // A long read transaction can prevent the restart. Each attempt then only copies the pages of the last
            // commit.
            copy(db, CheckpointMode::PASSIVE);
        } else {
            self.request();
        }
    }

    /// Requests a copy of the whole log. Returns `false` if the thread is still busy.
    pub(super) fn request(&mut self) -> bool {
        let is_free = !self.is_copying();
        if is_free {
            // The channel has room, because the thread receives each order before the next is sent. If the thread has
            // ended, the write thread copies everything.
            let _ = self.requests.try_send(());
            self.stage = Stage::Copying;
        }
        is_free
    }

    /// Whether the log is long enough for a copy to be worth its syncs.
    pub(super) fn is_long(&self) -> bool {
        self.pages.load(Relaxed) >= LONG_LOG_PAGES
    }

    /// Copies the whole log on this thread and truncates its file, whose unused end may still contain erased text. Returns
    /// `false` at once if a reader or a copy prevents that.
    pub(super) fn empty(&mut self, db: &Connection) -> bool {
        if self.is_copying() || db.busy_timeout(Duration::ZERO).is_err() {
            return false;
        }
        let is_busy = db.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |row| row.get::<_, bool>(0));
        db.busy_timeout(BUSY_TIMEOUT).is_ok() && matches!(is_busy, Ok(false))
    }

    fn is_copying(&mut self) -> bool {
        if self.stage == Stage::Copying && self.done.try_recv() != Err(TryRecvError::Empty) {
            self.stage = Stage::Copied;
        }
        self.stage == Stage::Copying
    }

    /// Ends the thread and merges the whole log.
    pub(super) fn finish(self, db: &Connection) {
        drop((self.requests, self.done));
        if self.thread.join().is_err() {
            tracing::error!("the store's checkpoint thread panicked");
        }
        copy(db, CheckpointMode::TRUNCATE);
    }
}

fn serve(db: &Connection, sync: impl Fn() -> io::Result<()>, requests: &Receiver<()>, done: &SyncSender<()>) {
    while requests.recv().is_ok() {
        for _ in 0..COPIES {
            copy(db, CheckpointMode::PASSIVE);
            // Linux reports a failed write to each descriptor, so SQLite's own sync still notices it.
            if let Err(error) = sync() {
                tracing::warn!(%error, "could not sync the database");
            }
        }
        if done.send(()).is_err() {
            break;
        }
    }
}

fn copy(db: &Connection, mode: CheckpointMode) {
    // A failed copy is harmless. The log stays valid and only grows.
    if let Err(error) = db.wal_checkpoint_v2(DEFAULT_NAME, mode) {
        tracing::warn!(%error, "could not merge the write-ahead log into the database");
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    /// Pages written by each commit of the tests, roughly.
    const COMMIT: i64 = 64;
    /// The log must restart before it has so many pages, even on a slow machine.
    const ENDLESS: usize = 16 * MAX_LOG_PAGES;

    fn open(file: &Path) -> Connection {
        let db = Connection::open(file).unwrap();
        db.execute_batch(
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0;",
        )
        .unwrap();
        db
    }

    fn start(file: &Path) -> (Connection, Checkpointer) {
        let mut db = open(file);
        db.execute_batch("CREATE TABLE page (body BLOB)").unwrap();
        let checkpointer = Checkpointer::start(&mut db, open(file), || Ok(())).unwrap();
        (db, checkpointer)
    }

    /// Commits without a pause until the log has restarted or has `upto` pages. Returns its length.
    fn write(db: &Connection, checkpointer: &mut Checkpointer, upto: usize) -> usize {
        let mut before = 0;
        loop {
            db.execute("INSERT INTO page VALUES (zeroblob(?1))", [COMMIT * 4096]).unwrap();
            checkpointer.after_commit(db);
            let pages = checkpointer.pages.load(Relaxed);
            if pages < before || pages >= upto {
                return pages;
            }
            before = pages;
        }
    }

    #[test]
    fn the_log_begins_anew_though_the_writer_never_rests_and_nothing_is_lost() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("db");
        let (db, mut checkpointer) = start(&file);
        for _ in 0..2 {
            assert!(write(&db, &mut checkpointer, ENDLESS) < MAX_LOG_PAGES, "it only grows");
        }
        let count = |db: &Connection| -> i64 {
            db.query_row("SELECT count(*) FROM page WHERE length(body) > 0", [], |row| row.get(0)).unwrap()
        };
        let written = count(&db);
        checkpointer.finish(&db);
        drop(db);
        assert_eq!(count(&open(&file)), written);
    }

    #[test]
    fn the_thread_syncs_after_each_copy() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("db");
        let (mut db, beside) = (open(&file), open(&file));
        let (synced, sizes) = sync_channel(COPIES);
        let sync = move || synced.try_send(file.metadata()?.len()).map_err(io::Error::other);
        let mut checkpointer = Checkpointer::start(&mut db, beside, sync).unwrap();
        db.execute_batch("CREATE TABLE page AS SELECT zeroblob(100000)").unwrap();
        assert!(checkpointer.request());
        checkpointer.finish(&db);
        assert_eq!(sizes.iter().filter(|size| *size > 100_000).count(), COPIES);
    }

    #[test]
    fn who_reads_an_old_state_keeps_the_log_and_sees_it_to_the_end() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("db");
        let (db, mut checkpointer) = start(&file);
        let reader = open(&file);
        reader.execute_batch("BEGIN").unwrap();
        let seen = || -> i64 { reader.query_row("SELECT count(*) FROM page", [], |row| row.get(0)).unwrap() };
        assert_eq!(seen(), 0);
        assert!(
            write(&db, &mut checkpointer, 2 * MAX_LOG_PAGES) >= 2 * MAX_LOG_PAGES,
            "the log began anew under a reader"
        );
        assert_eq!(seen(), 0);
        reader.execute_batch("COMMIT").unwrap();
        assert!(write(&db, &mut checkpointer, ENDLESS) < MAX_LOG_PAGES, "it only grows");
        checkpointer.finish(&db);
    }
}
