//! A database that is as strict as ScyllaDB: the shared Cassandra node behind a proxy, or ScyllaDB itself.

use std::{collections::BTreeMap, net::SocketAddr, sync::OnceLock};

use crate::{
    Proxy, is_scylla,
    scylla::{Emulation, ScyllaSettings, SeenRequest},
    shared,
};

/// A database with ScyllaDB's rules.
#[derive(Debug)]
pub enum Scylla {
    /// The [`shared`] node behind a proxy.
    Emulated(Proxy),
    /// The [`shared`] node, which runs ScyllaDB.
    Real(SocketAddr),
}

impl Scylla {
    /// The [`shared`] node if that runs ScyllaDB, and otherwise a new proxy with the default settings.
    ///
    /// # Panics
    /// As [`Self::emulate`].
    pub fn start() -> Self {
        if is_scylla() {
            Self::Real(shared().expect("a database").node(0).address())
        } else {
            Self::emulate(ScyllaSettings::default())
        }
    }

    /// The one that all tests of a process share. None of them may send a statement that it refuses.
    pub fn shared() -> &'static Self {
        static SHARED: OnceLock<Scylla> = OnceLock::new();
        SHARED.get_or_init(Self::start)
    }

    /// A new proxy with these settings.
    ///
    /// # Panics
    /// If the node or the proxy can't be started.
    pub fn emulate(settings: ScyllaSettings) -> Self {
        let node = shared().expect("a database").node(0).address();
        Self::Emulated(Proxy::start_with(node, Some(Emulation::new(settings))).expect("a proxy"))
    }

    /// Where it accepts clients.
    pub fn address(&self) -> SocketAddr {
        match self {
            Self::Emulated(proxy) => proxy.address(),
            Self::Real(address) => *address,
        }
    }

    /// The statements that the proxy has refused, each with its error. They include those of background tasks, which no caller sees.
    pub fn refusals(&self) -> Vec<String> {
        self.inspect(|emulation| emulation.refusals.clone()).unwrap_or_default()
    }

    /// Each statement that was prepared, and whether it was run; `None` without a proxy.
    pub fn prepared_statements(&self) -> Option<BTreeMap<String, bool>> {
        self.inspect(Emulation::prepared_statements)
    }

    /// The requests that the proxy has seen, after the first `skip`.
    pub fn requests(&self, skip: usize) -> Vec<SeenRequest> {
        self.inspect(|emulation| emulation.requests(skip)).unwrap_or_default()
    }

    fn inspect<T>(&self, read: impl FnOnce(&Emulation) -> T) -> Option<T> {
        match self {
            Self::Emulated(proxy) => proxy.inspect_emulation(read),
            Self::Real(_) => None,
        }
    }
}
