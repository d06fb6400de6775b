//! A database that is as strict as ScyllaDB: the shared Cassandra node behind a proxy, or ScyllaDB itself.
//!
//! * [`rules`]: what ScyllaDB refuses;
//! * [`emulation`]: applies the rules, and imitates ScyllaDB's system tables and results;
//! * [`statement`], [`wire`]: what these need to know of CQL and of its protocol.

mod emulation;
mod rules;
mod statement;
mod wire;

use std::{collections::BTreeMap, net::SocketAddr, sync::OnceLock};

pub(crate) use self::emulation::{Emulation, Handling, Route};
use crate::{Proxy, shared};

/// Options of a keyspace, as the store writes them.
const WITH_TABLETS: &str = " AND tablets = {'enabled': true}";
const WITHOUT_TABLETS: &str = " AND tablets = {'enabled': false}";

/// The ScyllaDB that a proxy imitates.
#[derive(Clone, Debug)]
pub struct ScyllaSettings {
    /// Its version.
    pub version: String,
    /// Its setting `commitlog_sync`.
    pub commitlog_sync: String,
    /// The largest result of a read without pages, in bytes.
    pub max_unpaged_bytes: usize,
    /// The keyspaces that use tablets from the start.
    pub keyspaces_with_tablets: Vec<String>,
    /// The permissions of all clients, such as `SELECT ON KEYSPACE rookery` and `SELECT ON TABLE system.config`; `None` for a
    /// superuser.
    pub grants: Option<Vec<String>>,
}

impl Default for ScyllaSettings {
    fn default() -> Self {
        Self {
            version: "2026.1.11".to_owned(),
            commitlog_sync: "batch".to_owned(),
            max_unpaged_bytes: 100 << 20,
            keyspaces_with_tablets: Vec::new(),
            grants: None,
        }
    }
}

/// A database with ScyllaDB's rules.
#[derive(Debug)]
pub enum Scylla {
    /// The [`shared`] node behind a proxy.
    Emulated(Proxy),
    /// The one that `make test-scylla` has started.
    Real(SocketAddr),
}

impl Scylla {
    /// The real ScyllaDB at the address in `ROOKERY_TEST_SCYLLA`. Without that variable, a new proxy with the default settings.
    ///
    /// # Panics
    /// If the variable is no IP address with a port, or as [`Self::emulate`].
    #[expect(clippy::disallowed_methods, reason = "tests have no configuration")]
    pub fn start() -> Self {
        match std::env::var("ROOKERY_TEST_SCYLLA") {
            Ok(address) => {
                Self::Real(address.parse().expect("ROOKERY_TEST_SCYLLA is an IP address with a port"))
            }
            Err(_) => Self::emulate(ScyllaSettings::default()),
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

    fn inspect<T>(&self, read: impl FnOnce(&Emulation) -> T) -> Option<T> {
        match self {
            Self::Emulated(proxy) => proxy.inspect_emulation(read),
            Self::Real(_) => None,
        }
    }
}
