//! A runtime that is independent of the test's.

use std::io;

use tokio::runtime::{Builder, Handle, Runtime};

/// A tokio runtime with one thread. Its tasks stop when it is dropped, which is also allowed in asynchronous code.
#[derive(Debug)]
pub struct BackgroundRuntime(Option<Runtime>);

impl BackgroundRuntime {
    /// Starts a runtime whose thread has this name.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn start(name: &str) -> io::Result<Self> {
        let runtime = Builder::new_multi_thread().worker_threads(1).thread_name(name).enable_all().build()?;
        Ok(Self(Some(runtime)))
    }

    /// The handle for entering the runtime or spawning tasks on it.
    pub fn handle(&self) -> &Handle {
        self.0.as_ref().expect("set until this is dropped").handle()
    }
}

impl Drop for BackgroundRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
