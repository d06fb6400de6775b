//! Lets a proxy in front of Cassandra behave like ScyllaDB.
//!
//! * [`rules`]: what ScyllaDB refuses;
//! * [`emulation`]: applies the rules, and imitates ScyllaDB's system tables and results;
//! * [`statement`], [`wire`]: what these need to know of CQL and of its protocol.

mod emulation;
mod rules;
mod statement;
mod wire;

pub use self::emulation::SeenRequest;
pub(crate) use self::emulation::{Emulation, Handling, Route};

/// Options of a keyspace, as the store writes them.
pub(crate) const WITH_TABLETS: &str = " AND tablets = {'enabled': true}";
pub(crate) const WITHOUT_TABLETS: &str = " AND tablets = {'enabled': false}";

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
            version: "2026.1.18".to_owned(),
            commitlog_sync: "batch".to_owned(),
            max_unpaged_bytes: 100 << 20,
            keyspaces_with_tablets: Vec::new(),
            grants: None,
        }
    }
}
