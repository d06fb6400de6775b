//! The only thread that writes. It takes all queued jobs, runs them in one transaction, syncs once, and sends the
//! results.
//!
//! Results are sent only after the commit. A failed job is rolled back alone. A failed commit fails all jobs of the
//! transaction.

use std::{
    fs::File,
    io,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
        mpsc::{Receiver, RecvTimeoutError, SyncSender, TrySendError, sync_channel},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use rusqlite::Connection;
use tokio::{runtime::Handle, sync::oneshot};

use super::{
    SqliteStats, buffered_log::BufferedLog, checkpointer::Checkpointer, codec::SqliteError, page_gaps,
    query::ConnectionExt,
};
use crate::StoreError;

/// Most jobs in one transaction. Bounds how long the first job waits for the last.
const MAX_GROUP: usize = 256;
/// After this time without jobs, the thread may move buffered rows and merge the write-ahead log.
const IDLE_TIMEOUT: Duration = Duration::from_millis(250);
/// How long a merge is postponed after a few small writes, because it takes six syncs.
const MERGE_INTERVAL: Duration = Duration::from_secs(30);
/// How long the gaps of pages may delay a stop.
const CLEAR_TIME_LIMIT: Duration = Duration::from_secs(2);

/// A handle to the thread.
#[derive(Debug)]
pub(super) struct WriteThread {
    queue: SyncSender<WriteMessage>,
    thread: Mutex<Option<JoinHandle<()>>>,
    counters: Arc<WriteCounters>,
}

enum WriteMessage {
    Run(Box<dyn WriteJob>),
    Stop,
}

#[derive(Debug, Default)]
struct WriteCounters {
    commits: AtomicU64,
    writes: AtomicU64,
    largest_group: AtomicU64,
    failures: AtomicU64,
}

impl WriteThread {
    /// `database` is the connection's file, and `capacity` the maximum number of queued jobs.
    pub(super) fn start(
        mut buffered_log: BufferedLog,
        checkpointer: Checkpointer,
        database: Arc<File>,
        capacity: usize,
    ) -> io::Result<Self> {
        let (queue, waiting) = sync_channel(capacity);
        let counters = Arc::new(WriteCounters::default());
        let (of_thread, runtime) = (counters.clone(), Handle::try_current().ok());
        let thread = thread::Builder::new().name("store-writer".to_owned());
        let thread = thread.spawn(move || {
            serve(&mut buffered_log, checkpointer, &waiting, &of_thread, runtime);
            clear_gaps(buffered_log.db(), &database);
        })?;
        Ok(Self { queue, thread: Mutex::new(Some(thread)), counters })
    }

    /// Runs `work` in a transaction, and returns its result once it is durable.
    pub(super) async fn run<T: Send + 'static>(
        &self,
        job: impl FnOnce(&mut BufferedLog) -> Result<T, SqliteError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let (reply, result) = oneshot::channel();
        let task = PendingWrite { job: Some(job), outcome: None, reply };
        self.queue.try_send(WriteMessage::Run(Box::new(task))).map_err(|error| {
            StoreError::Unavailable(match error {
                TrySendError::Full(_) => "too many writes are waiting".to_owned(),
                TrySendError::Disconnected(_) => "the store is closed".to_owned(),
            })
        })?;
        result.await.unwrap_or_else(|_| Err(StoreError::Unknown("the store was closed".to_owned())))
    }

    /// Completes queued jobs and ends the thread.
    pub(super) fn stop(&self) {
        let thread = self.thread.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(thread) = thread {
            // Fails only if the thread has ended.
            let _ = self.queue.send(WriteMessage::Stop);
            if thread.join().is_err() {
                tracing::error!("the store's write thread panicked");
            }
        }
    }

    pub(super) fn stats(&self) -> SqliteStats {
        SqliteStats {
            commits: self.counters.commits.load(Ordering::Relaxed),
            writes: self.counters.writes.load(Ordering::Relaxed),
            largest_group: self.counters.largest_group.load(Ordering::Relaxed),
            failures: self.counters.failures.load(Ordering::Relaxed),
        }
    }
}

/// A job with a waiting caller.
trait WriteJob: Send {
    /// Runs the job and keeps its result.
    fn run(&mut self, buffered_log: &mut BufferedLog) -> Result<(), StoreError>;
    /// Sends the result to the caller, or the error of the whole transaction.
    fn send_result(self: Box<Self>, committed: Result<(), StoreError>);
}

struct PendingWrite<W, T> {
    job: Option<W>,
    outcome: Option<Result<T, StoreError>>,
    reply: oneshot::Sender<Result<T, StoreError>>,
}

impl<W, T> WriteJob for PendingWrite<W, T>
where
    W: FnOnce(&mut BufferedLog) -> Result<T, SqliteError> + Send,
    T: Send,
{
    fn run(&mut self, buffered_log: &mut BufferedLog) -> Result<(), StoreError> {
        let Some(job) = self.job.take() else { return Ok(()) };
        match self.outcome.insert(job(buffered_log).map_err(SqliteError::without_effect)) {
            Ok(_) => Ok(()),
            Err(error) => Err(error.clone()),
        }
    }

    fn send_result(self: Box<Self>, committed: Result<(), StoreError>) {
        let outcome = self
            .outcome
            .unwrap_or_else(|| Err(StoreError::Unavailable("the write was not executed".to_owned())));
        // A caller that stopped waiting has to treat the outcome as unknown.
        let _ = self.reply.send(committed.and(outcome));
    }
}

fn serve(
    buffered_log: &mut BufferedLog,
    mut checkpointer: Checkpointer,
    queue: &Receiver<WriteMessage>,
    counters: &WriteCounters,
    runtime: Option<Handle>,
) {
    let mut group: Vec<Box<dyn WriteJob>> = Vec::new();
    let mut merge = Merge { due: Some(Instant::now()), has_erased: false };
    let mut is_open = true;
    while is_open {
        match next(buffered_log, &mut checkpointer, queue, &mut merge) {
            Some(WriteMessage::Run(job)) => group.push(job),
            Some(WriteMessage::Stop) | None => break,
        }
        while group.len() < MAX_GROUP {
            match queue.try_recv() {
                Ok(WriteMessage::Run(job)) => group.push(job),
                Ok(WriteMessage::Stop) => {
                    is_open = false;
                    break;
                }
                Err(_) => break,
            }
        }
        let committed = commit(buffered_log, &mut group);
        count(counters, group.len() as u64, committed.is_ok());
        if let Err(error) = &committed {
            tracing::error!(%error, writes = group.len(), "a group of writes failed");
        }
        merge.after_commit(buffered_log, &checkpointer);
        send_results(&mut group, committed, runtime.as_ref());
        checkpointer.after_commit(buffered_log.db());
    }
    while flush_when_idle(buffered_log) {}
    checkpointer.finish(buffered_log.db());
}

fn clear_gaps(db: &Connection, database: &File) {
    if db.total_changes() > 0
        && let Err(error) = page_gaps::clear(db, database, CLEAR_TIME_LIMIT)
    {
        tracing::warn!(%error, "parts of deleted rows may remain in the database's file: SQLite's VACUUM removes them");
    }
}

/// Sends results from the callers' runtime. From this thread, each would cost a system call to wake the receiver.
fn send_results(
    group: &mut Vec<Box<dyn WriteJob>>,
    committed: Result<(), StoreError>,
    runtime: Option<&Handle>,
) {
    let jobs = std::mem::take(group);
    let send = move || jobs.into_iter().for_each(|job| job.send_result(committed.clone()));
    match runtime {
        Some(runtime) => _ = runtime.spawn(async move { send() }),
        None => send(),
    }
}

fn count(counters: &WriteCounters, writes: u64, committed: bool) {
    if !committed {
        counters.failures.fetch_add(1, Ordering::Relaxed);
        return;
    }
    counters.commits.fetch_add(1, Ordering::Relaxed);
    counters.writes.fetch_add(writes, Ordering::Relaxed);
    counters.largest_group.fetch_max(writes, Ordering::Relaxed);
}

/// When the buffered rows and the write-ahead log have to be merged into the database.
struct Merge {
    /// `None` if nothing was written since the last time.
    due: Option<Instant>,
    /// The files may still have text that was erased.
    has_erased: bool,
}

impl Merge {
    fn after_commit(&mut self, buffered_log: &mut BufferedLog, checkpointer: &Checkpointer) {
        let has_erased = buffered_log.take_erasure();
        self.has_erased |= has_erased;
        if has_erased || buffered_log.has_many_rows() || checkpointer.is_long() {
            self.due = Some(Instant::now());
        }
        self.due.get_or_insert_with(|| Instant::now() + MERGE_INTERVAL);
    }

    fn run(&mut self, db: &Connection, checkpointer: &mut Checkpointer) {
        self.due = None;
        if self.has_erased && checkpointer.empty(db) {
            self.has_erased = false;
        } else if !checkpointer.request() {
            self.due = Some(Instant::now());
        } else if self.has_erased {
            self.due = Some(Instant::now() + MERGE_INTERVAL);
        }
    }
}

/// The next job. While there is none, moves buffered rows and merges the log when that is due.
fn next(
    buffered_log: &mut BufferedLog,
    checkpointer: &mut Checkpointer,
    queue: &Receiver<WriteMessage>,
    merge: &mut Merge,
) -> Option<WriteMessage> {
    while let Some(due) = merge.due {
        match queue.recv_timeout(IDLE_TIMEOUT.max(due.saturating_duration_since(Instant::now()))) {
            Ok(message) => return Some(message),
            Err(RecvTimeoutError::Disconnected) => return None,
            Err(RecvTimeoutError::Timeout) => {}
        }
        while flush_when_idle(buffered_log) {
            if let Ok(message) = queue.try_recv() {
                return Some(message);
            }
        }
        merge.run(buffered_log.db(), checkpointer);
    }
    queue.recv().ok()
}

/// Moves some buffered rows. Returns whether there are more, and whether it made progress.
fn flush_when_idle(buffered_log: &mut BufferedLog) -> bool {
    let before = buffered_log.backlog();
    before > 0 && commit(buffered_log, &mut []).is_ok() && (1..before).contains(&buffered_log.backlog())
}

/// Runs a group of jobs in one transaction. An error applies to all of them.
fn commit(buffered_log: &mut BufferedLog, group: &mut [Box<dyn WriteJob>]) -> Result<(), StoreError> {
    let outcome = transaction(buffered_log, group);
    match &outcome {
        Ok(()) => buffered_log.committed(),
        Err(_) => buffered_log.failed(),
    }
    if outcome.is_err() && !buffered_log.db().is_autocommit() {
        // If the rollback fails too, no further transaction can start, so this one is never committed.
        let _ = buffered_log.db().run("ROLLBACK", ());
    }
    outcome
}

fn transaction(buffered_log: &mut BufferedLog, group: &mut [Box<dyn WriteJob>]) -> Result<(), StoreError> {
    buffered_log.db().run("BEGIN IMMEDIATE", ()).map_err(SqliteError::without_effect)?;
    buffered_log.begin().map_err(SqliteError::without_effect)?;
    for job in &mut *group {
        buffered_log.run_job(|buffered_log| job.run(buffered_log)).map_err(SqliteError::without_effect)?;
    }
    if group.is_empty() || buffered_log.is_over_limit() {
        // If the disk is full, the rows stay in the buffer.
        buffered_log
            .run_job(|buffered_log| buffered_log.flush_oldest().map_err(SqliteError::without_effect))
            .map_err(SqliteError::without_effect)?;
    }
    buffered_log.db().run("COMMIT", ()).map_err(SqliteError::at_commit)
}

#[cfg(test)]
mod tests {
    use std::{cell::RefCell, path::Path};

    use protocol::{Body, Kind, RoomId, UserId, WriterId};
    use rusqlite::{
        Connection,
        trace::{TraceEvent, TraceEventCodes},
    };

    use super::*;
    use crate::{
        drivers::sqlite::schema,
        traits::{
            log::{Append, CasOutcome, Row},
            members::DerivedUpdates,
        },
    };

    thread_local! {
        /// The first word of each statement that has run.
        static STATEMENTS: RefCell<Vec<String>> = const { RefCell::new(Vec::new()) };
    }

    fn note(event: TraceEvent<'_>) {
        if let TraceEvent::Stmt(_, sql) = event {
            STATEMENTS.with_borrow_mut(|all| all.extend(sql.split_whitespace().next().map(str::to_owned)));
        }
    }

    fn message(room: RoomId) -> Append {
        let row = Row {
            seq: 1,
            epoch: 1,
            writer: WriterId::from_u128(1),
            n: 1,
            from: UserId::from_u128(1),
            at: 1,
            kind: Kind::Message,
            target: None,
            body: Some(Body::text("hello").unwrap()),
            counts: None,
            keeps_mark: false,
        };
        let (marks, author_marks) =
            (row.mark().into_iter().collect(), row.author_mark().into_iter().collect());
        let derived = DerivedUpdates { marks, author_marks, ..DerivedUpdates::default() };
        Append {
            room,
            epoch: 1,
            expected_last: 0,
            write_id: 1,
            marks_upto: 0,
            member_seq: 0,
            rows: vec![row],
            derived,
        }
    }

    #[test]
    fn a_commit_moves_buffered_rows_in_proportion_to_its_messages() {
        let mut db = Connection::open_in_memory().unwrap();
        schema::migrate(&mut db, Path::new("")).unwrap();
        let mut rooms = (1..=2_000).map(RoomId::from_u128);
        for room in rooms.clone() {
            let bucket = "INSERT INTO room_bucket VALUES (?1, 0, 1, 0, zeroblob(16), zeroblob(16), 0, 0)";
            db.run(bucket, [room.to_bytes()]).unwrap();
        }
        let mut log = BufferedLog::new(db, Arc::default(), Arc::default()).unwrap();
        let mut in_log = 0;
        // The first commit finds nothing to move, and the last is that of an idle server.
        for (messages, moved) in [(1_200, 0), (2, 64), (100, 512), (0, 512)] {
            for room in rooms.by_ref().take(messages) {
                assert!(matches!(log.append(&message(room)), Ok(CasOutcome::Applied(_))));
            }
            commit(&mut log, &mut []).unwrap();
            in_log += moved;
            assert_eq!(log.db().query_row("SELECT count(*) FROM room_log", [], |row| row.get(0)), Ok(in_log));
        }
    }

    #[test]
    fn a_message_takes_four_statements_and_changes_one_row() {
        let (mut db, room) = (Connection::open_in_memory().unwrap(), RoomId::from_u128(7));
        schema::migrate(&mut db, Path::new("")).unwrap();
        let bucket = "INSERT INTO room_bucket VALUES (?1, 0, 1, 0, zeroblob(16), zeroblob(16), 0, 0)";
        db.execute(bucket, [room.to_bytes()]).unwrap();
        db.trace_v2(TraceEventCodes::SQLITE_TRACE_STMT, Some(note)).unwrap();
        let mut log = BufferedLog::new(db, Arc::default(), Arc::default()).unwrap();
        let changes = log.db().total_changes();
        STATEMENTS.take();

        let (reply, mut result) = oneshot::channel();
        let job = Some(move |log: &mut BufferedLog| log.append(&message(room)));
        let mut group: Vec<Box<dyn WriteJob>> = vec![Box::new(PendingWrite { job, outcome: None, reply })];
        let committed = commit(&mut log, &mut group);
        send_results(&mut group, committed, None);

        assert!(matches!(result.try_recv(), Ok(Ok(CasOutcome::Applied(_)))));
        assert_eq!(STATEMENTS.take(), ["BEGIN", "SELECT", "INSERT", "COMMIT"]);
        assert_eq!(log.db().total_changes() - changes, 1);
    }
}
