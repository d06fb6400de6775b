//! Options of a ScyllaDB or Cassandra store.

use std::{path::PathBuf, time::Duration};

/// How many replicas to create, and where.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Replication {
    /// As [`Self::Simple`] with three replicas, or with one on each node if there are fewer nodes.
    Automatic,
    /// This number of replicas on any nodes. Only for a single data centre.
    Simple(u32),
    /// A number of replicas for each data centre.
    Network(Vec<(String, u32)>),
}

impl Replication {
    /// The smallest number of replicas in a data centre, if the database has so many nodes.
    pub(super) fn least_copies(&self, nodes: usize) -> u32 {
        match self {
            Self::Automatic => nodes.clamp(1, 3) as u32,
            Self::Simple(copies) => *copies,
            Self::Network(centres) => centres.iter().map(|(_, copies)| *copies).min().unwrap_or_default(),
        }
    }
}

/// The database user.
#[derive(Clone, PartialEq, Eq)]
pub struct Credentials {
    /// The role name.
    pub user: String,
    /// Never logged.
    pub password: String,
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Credentials").field("user", &self.user).finish_non_exhaustive()
    }
}

/// TLS for connections to the database. The server's certificate is always verified.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TlsOptions {
    /// File with the PEM certificates of trusted authorities.
    pub ca_file: PathBuf,
    /// File with a PEM certificate chain for client authentication, with [`Self::key_file`].
    pub certificate_file: Option<PathBuf>,
    /// File with the PEM private key.
    pub key_file: Option<PathBuf>,
    /// Host name that the certificates of all nodes must have. Without it, each must have the node's IP address.
    pub server_name: Option<String>,
}

/// Options for opening a store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScyllaOptions {
    /// `host` or `host:port` of some nodes. The driver discovers the others.
    pub contact_points: Vec<String>,
    /// The keyspace: lower-case letters, digits and underscores.
    pub keyspace: String,
    /// Used when the keyspace is created.
    pub replication: Replication,
    /// The data centre that requests are sent to, if the keyspace has no home. `None` treats all nodes as equally close.
    pub local_data_centre: Option<String>,
    /// `None` connects without authentication.
    pub credentials: Option<Credentials>,
    /// `None` connects without encryption.
    pub tls: Option<TlsOptions>,
    /// Connections per Cassandra node or ScyllaDB shard, at least 1.
    pub connections: usize,
    /// Most concurrent appends, at least 1. The store lowers the limit while the database is slow.
    pub appends_in_flight: usize,
    /// Time limit for connecting.
    pub connect_timeout: Duration,
    /// Time limit for conditional writes. Must be longer than the database's own.
    pub conditional_timeout: Duration,
    /// Time limit for all other requests.
    pub request_timeout: Duration,
    /// Used by migrations only.
    pub migration: MigrationOptions,
}

/// Decisions about a keyspace that only an operator can make.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MigrationOptions {
    /// The new home: the data centre that all servers send their requests to. `None` keeps it, or chooses one for a new
    /// keyspace.
    pub home_data_centre: Option<String>,
    /// Records the first home of a keyspace while servers use it. Safe only if all of them use that data centre already.
    pub while_running: bool,
    /// Creates or updates the keyspace although the database can lose acknowledged messages.
    pub accept_risks: bool,
    /// Locks the releases before the previous one out of a keyspace that they can still use. That can't be undone. The migration looks
    /// for the lease of a cluster; the caller has looked for servers that hold none.
    pub lock_out_old_releases: bool,
}

impl Default for ScyllaOptions {
    fn default() -> Self {
        Self {
            contact_points: vec!["127.0.0.1:9042".to_owned()],
            keyspace: "rookery".to_owned(),
            replication: Replication::Automatic,
            local_data_centre: None,
            credentials: None,
            tls: None,
            connections: 1,
            appends_in_flight: 64,
            connect_timeout: Duration::from_secs(2),
            conditional_timeout: Duration::from_secs(4),
            request_timeout: Duration::from_secs(2),
            migration: MigrationOptions::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_keyspace_gets_three_replicas_where_there_are_three_nodes() {
        assert_eq!([1, 2, 3, 9].map(|nodes| Replication::Automatic.least_copies(nodes)), [1, 2, 3, 3]);
    }
}
