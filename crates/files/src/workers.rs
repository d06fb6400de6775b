//! Threads that decode pictures, with low priority, so that messages don't wait for them.

use std::sync::Arc;

use tokio::{
    runtime::{self, Runtime},
    sync::{OwnedSemaphorePermit, Semaphore},
};

use crate::FileError;

/// The niceness of these threads, 0 to 19. With 10, a thread that delivers messages gets nine times as much CPU.
const NICENESS: i32 = 10;
/// Files that wait for a thread: some seconds of work for each of a few hundred clients. Further ones are told to try again.
const MAX_WAITING: usize = 256;

/// The threads, and who waits for them.
pub(crate) struct Workers {
    /// Places for those who work or wait.
    queue: Arc<Semaphore>,
    threads: Arc<Semaphore>,
    runtime: Option<Runtime>,
}

/// The right to use a thread. Whoever has it may load a picture into memory.
pub(crate) struct Turn(#[expect(dead_code, reason = "held until dropped")] [OwnedSemaphorePermit; 2]);

impl Workers {
    /// Starts without threads; they start with the first work.
    pub(crate) fn new(threads: usize) -> Result<Self, FileError> {
        let threads = threads.max(1);
        let runtime = runtime::Builder::new_current_thread()
            .max_blocking_threads(threads)
            .thread_name("pictures")
            .on_thread_start(lower_priority)
            .build()
            .map_err(|error| FileError::Unavailable(error.to_string()))?;
        Ok(Self {
            queue: Arc::new(Semaphore::new(threads + MAX_WAITING)),
            threads: Arc::new(Semaphore::new(threads)),
            runtime: Some(runtime),
        })
    }

    /// Waits until a thread is free.
    pub(crate) async fn turn(&self) -> Result<Turn, FileError> {
        let busy = |_| FileError::Unavailable("too many files at the same time".to_owned());
        let place = Arc::clone(&self.queue).try_acquire_owned().map_err(busy)?;
        let thread = Arc::clone(&self.threads).acquire_owned().await;
        Ok(Turn([place, thread.map_err(|error| FileError::Unavailable(error.to_string()))?]))
    }

    /// Does the work on a thread. None if it panics, which a decoder may do with a broken file.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        turn: Turn,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let runtime = self.runtime.as_ref()?;
        let done = runtime.spawn_blocking(move || {
            // Held by the work, not by its caller: one that gives up must not make room while the work goes on.
            let _held = turn;
            work()
        });
        done.await.ok()
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        // Without waiting: dropping a runtime within another one would panic.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Lets other threads go first. Where that is not permitted, the priority stays as it is.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::setpriority_process(Some(rustix::thread::gettid()), NICENESS) {
        tracing::debug!(%error, "can't lower the priority of the threads that decode pictures");
    }
}
