//! Threads with read-only connections. A query sees everything that was committed before it was requested.

use std::{
    cell::RefCell,
    io,
    rc::Rc,
    sync::{
        Arc, Mutex, PoisonError,
        mpsc::{Receiver, SyncSender, TrySendError, sync_channel},
    },
    thread::{self, JoinHandle},
};

use futures_util::FutureExt;
use rusqlite::Connection;
use tokio::sync::oneshot;

use super::codec::SqliteError;
use crate::{StoreError, traits::log::ReadTask};

/// Most queued reads. At about 20,000 short queries per second, a full queue takes 50 ms. Further reads are refused, so
/// that a server under a storm of joins completes those that it has accepted.
const MAX_QUEUED: usize = 1024;

thread_local! {
    /// This thread's connection, on threads of the pool.
    static THREAD_CONNECTION: RefCell<Option<Rc<Connection>>> = const { RefCell::new(None) };
}

/// A handle to the threads.
#[derive(Debug)]
pub(super) struct ReadPool {
    queue: SyncSender<ReadMessage>,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

type Query = Box<dyn FnOnce(&Connection) + Send>;

enum ReadMessage {
    Run(Query),
    RunTask(ReadTask),
    Stop,
}

impl ReadPool {
    /// Starts one thread per connection.
    pub(super) fn start(connections: Vec<Connection>) -> io::Result<Self> {
        let (queue, waiting) = sync_channel(MAX_QUEUED);
        let waiting = Arc::new(Mutex::new(waiting));
        let threads = connections.into_iter().map(|db| {
            let waiting = waiting.clone();
            thread::Builder::new().name("store-reader".to_owned()).spawn(move || serve(db, &waiting))
        });
        let threads = threads.collect::<Result<_, _>>()?;
        Ok(Self { queue, threads: Mutex::new(threads) })
    }

    /// Runs a task with several reads on one thread of the pool. Otherwise each read would cost two thread switches,
    /// which take longer than most queries.
    pub(super) fn run_task(&self, task: ReadTask) -> Result<(), StoreError> {
        self.enqueue(ReadMessage::RunTask(task))
    }

    /// Runs `query` on a free thread; or directly, if called within a task of [`Self::run_task`].
    pub(super) async fn run<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> Result<T, SqliteError> + Send + 'static,
    ) -> Result<T, StoreError> {
        if let Some(db) = thread_connection() {
            return query(&db).map_err(SqliteError::without_effect);
        }
        let (reply, result) = oneshot::channel();
        let query: Query = Box::new(move |db| {
            // The caller may have stopped waiting.
            let _ = reply.send(query(db).map_err(SqliteError::without_effect));
        });
        self.enqueue(ReadMessage::Run(query))?;
        result.await.unwrap_or_else(|_| Err(StoreError::Unavailable("the store was closed".to_owned())))
    }

    fn enqueue(&self, message: ReadMessage) -> Result<(), StoreError> {
        self.queue.try_send(message).map_err(|error| {
            StoreError::Unavailable(match error {
                TrySendError::Full(_) => "too many reads are waiting".to_owned(),
                TrySendError::Disconnected(_) => "the store is closed".to_owned(),
            })
        })
    }

    /// Completes queued reads and ends the threads.
    pub(super) fn stop(&self) {
        let threads = std::mem::take(&mut *self.threads.lock().unwrap_or_else(PoisonError::into_inner));
        for _ in &threads {
            // Fails only if all threads have ended.
            let _ = self.queue.send(ReadMessage::Stop);
        }
        // A task may hold the last reference to the store, so this can run on a thread of the pool, which can't join
        // itself.
        for thread in threads.into_iter().filter(|thread| thread.thread().id() != thread::current().id()) {
            if thread.join().is_err() {
                tracing::error!("a read thread of the store panicked");
            }
        }
    }
}

/// This thread's connection, if it belongs to the pool.
fn thread_connection() -> Option<Rc<Connection>> {
    THREAD_CONNECTION.with_borrow(Clone::clone)
}

fn serve(db: Connection, waiting: &Mutex<Receiver<ReadMessage>>) {
    let db = Rc::new(db);
    THREAD_CONNECTION.set(Some(Rc::clone(&db)));
    loop {
        let message = waiting.lock().unwrap_or_else(PoisonError::into_inner).recv();
        match message {
            Ok(ReadMessage::Run(query)) => query(&db),
            // If the task did not finish, its caller notices that the channel is closed.
            Ok(ReadMessage::RunTask(task)) => _ = task.now_or_never(),
            Ok(ReadMessage::Stop) | Err(_) => break,
        }
    }
    THREAD_CONNECTION.set(None);
}
