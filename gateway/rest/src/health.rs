//! Whether this server has started and is ready.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use tokio::sync::watch;

/// Set by the node, read by the health checks. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Health(Arc<Flags>);

#[derive(Debug, Default)]
struct Flags {
    started: AtomicBool,
    ready: watch::Sender<bool>,
}

impl Health {
    /// Whether the server has finished its start.
    pub fn set_started(&self, started: bool) {
        self.0.started.store(started, Ordering::Relaxed);
    }

    /// Whether the server takes clients and requests: not while it starts, stops or can't reach its database.
    pub fn set_ready(&self, ready: bool) {
        self.0.ready.send_if_modified(|old| std::mem::replace(old, ready) != ready);
    }

    /// Whether the server has finished its start.
    pub fn is_started(&self) -> bool {
        self.0.started.load(Ordering::Relaxed)
    }

    /// Whether the server takes clients and requests.
    pub fn is_ready(&self) -> bool {
        *self.0.ready.borrow()
    }

    /// Returns when that changes.
    pub(crate) async fn readiness_changed(&self) {
        // The sender is a part of `self`, so this can't fail.
        let _ = self.0.ready.subscribe().changed().await;
    }
}
