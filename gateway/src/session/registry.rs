//! All open sockets: to tell their clients to reconnect, and to measure what waits for them.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::Duration,
};

use super::reports::SocketReports;
use crate::{Counters, counters::UnsentFrames, outbox::SocketOutbox};

/// Between two clients that reconnect: hundreds are back within a second, and take a quarter of one core on the other
/// servers.
const RECONNECT_INTERVAL: Duration = Duration::from_millis(1);

#[derive(Default)]
pub(crate) struct SessionRegistry {
    sockets: Mutex<Sockets>,
    pub(crate) reports: Arc<SocketReports>,
}

#[derive(Default)]
struct Sockets {
    /// By the number of the registration.
    open: HashMap<u64, Weak<SocketOutbox>>,
    registered: u64,
    is_stopped: bool,
}

/// Keeps a socket registered until it is dropped.
pub(crate) struct Registration {
    registry: Arc<SessionRegistry>,
    number: u64,
}

impl SessionRegistry {
    pub(crate) fn register(self: &Arc<Self>, outbox: &Arc<SocketOutbox>) -> Registration {
        let mut sockets = self.lock();
        sockets.registered += 1;
        let number = sockets.registered;
        sockets.open.insert(number, Arc::downgrade(outbox));
        if sockets.is_stopped {
            outbox.stop(Duration::ZERO);
        }
        Registration { registry: self.clone(), number }
    }

    /// Tells every client to reconnect, also those that register from now on.
    pub(crate) fn stop(&self, longest: Duration) {
        self.lock().is_stopped = true;
        self.ask_to_reconnect(longest);
    }

    /// Tells every client to reconnect, one after the other, the last one after `longest` at most.
    pub(crate) fn ask_to_reconnect(&self, longest: Duration) {
        let outboxes = self.outboxes();
        let interval = RECONNECT_INTERVAL.min(longest / outboxes.len().max(1) as u32);
        for (place, outbox) in (0..).zip(outboxes) {
            outbox.stop(interval * place);
        }
    }

    /// Tells at most this many clients to reconnect at once, and returns their number. It takes the oldest connections, so that no
    /// client is asked twice in a row, and leaves out those that wait for an acknowledgement.
    pub(crate) fn ask_some_to_reconnect(&self, clients: usize) -> u64 {
        let mut open: Vec<_> =
            self.lock().open.iter().map(|(number, outbox)| (*number, outbox.clone())).collect();
        open.sort_unstable_by_key(|(number, _)| *number);
        let is_quiet = |outbox: &Arc<SocketOutbox>| {
            outbox.is_calm() && outbox.window(|window| window.oldest_try().is_none())
        };
        let asked: Vec<_> =
            open.iter().filter_map(|(_, outbox)| outbox.upgrade()).filter(is_quiet).take(clients).collect();
        asked.iter().for_each(|outbox| outbox.stop(Duration::ZERO));
        asked.len() as u64
    }

    /// Aborts the connections that are left.
    pub(crate) fn kill(&self) {
        self.outboxes().iter().for_each(|outbox| outbox.kill());
    }

    fn outboxes(&self) -> Vec<Arc<SocketOutbox>> {
        self.lock().open.values().filter_map(Weak::upgrade).collect()
    }

    fn lock(&self) -> MutexGuard<'_, Sockets> {
        self.sockets.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.registry.lock().open.remove(&self.number);
    }
}

/// Reads the metrics of a running gateway. Cheap to clone.
#[derive(Clone)]
pub struct Meter {
    /// Counters of events.
    pub counters: Arc<Counters>,
    pub(crate) registry: Arc<SessionRegistry>,
}

impl Meter {
    /// What waits to be sent in all outboxes. Takes some 0.1 µs for each.
    pub fn unsent(&self) -> UnsentFrames {
        let outboxes = self.registry.outboxes();
        let waiting = outboxes.iter().map(|outbox| outbox.pending() as u64).filter(|bytes| *bytes > 0);
        waiting.fold(UnsentFrames::default(), |UnsentFrames { bytes, sockets }, more| UnsentFrames {
            bytes: bytes + more,
            sockets: sockets + 1,
        })
    }

    /// Bytes that all WebSockets take while they are idle, without TLS and the kernel's buffers.
    pub fn socket_bytes(&self) -> usize {
        self.registry.lock().open.len() * super::idle_bytes()
    }

    /// Reports on the sockets of single users.
    pub fn reports(&self) -> Arc<SocketReports> {
        Arc::clone(&self.registry.reports)
    }
}
