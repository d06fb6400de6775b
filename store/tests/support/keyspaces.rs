//! Keyspaces of a real database. Each test takes an empty one, which is reused afterwards.

use std::{
    net::SocketAddr,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use rookery_store::drivers::scylla::{Replication, ScyllaOptions, migrate};
use rookery_test_cassandra::{Scylla, shared, wants_tablets};
use scylla::client::{session::Session, session_builder::SessionBuilder};

/// Unused keyspaces, and the number of all.
static FREE: Mutex<(Vec<String>, usize)> = Mutex::new((Vec::new(), 0));

/// An empty keyspace with all tables, in a database with ScyllaDB's rules.
pub(crate) struct Keyspace {
    options: ScyllaOptions,
}

impl Keyspace {
    /// Takes an unused keyspace.
    pub(crate) async fn take() -> Self {
        let (used, number) = {
            let mut free = FREE.lock().unwrap_or_else(PoisonError::into_inner);
            let used = free.0.pop();
            free.1 += usize::from(used.is_none());
            (used, free.1)
        };
        match used {
            Some(name) => {
                let options = options_for(Scylla::shared(), &name);
                empty(&session(&options).await, &options.keyspace).await;
                Self { options }
            }
            None => {
                let options = options_for(Scylla::shared(), &format!("test_{number}"));
                migrate(&options, 1, &mut |_| {}).await.expect("tables");
                Self { options }
            }
        }
    }

    pub(crate) fn options(&self) -> &ScyllaOptions {
        &self.options
    }
}

impl Drop for Keyspace {
    fn drop(&mut self) {
        FREE.lock().unwrap_or_else(PoisonError::into_inner).0.push(self.options.keyspace.clone());
    }
}

/// Options for a keyspace of the shared node. The first call in a process starts the node.
pub(crate) fn options(keyspace: String) -> ScyllaOptions {
    options_at(shared().expect("a database").node(0).address(), keyspace)
}

/// Options for a keyspace of a database with ScyllaDB's rules.
pub(crate) fn options_for(database: &Scylla, keyspace: &str) -> ScyllaOptions {
    let replication = match database {
        Scylla::Emulated(_) => with_tablets(1),
        Scylla::Real(_) => replication(1),
    };
    ScyllaOptions { replication, ..options_at(database.address(), keyspace.to_owned()) }
}

/// So many replicas, in the form that gives a keyspace tablets if the run wants them.
pub(crate) fn replication(replicas: u32) -> Replication {
    if wants_tablets() { with_tablets(replicas) } else { Replication::Simple(replicas) }
}

fn with_tablets(replicas: u32) -> Replication {
    Replication::Network(vec![("datacenter1".to_owned(), replicas)])
}

fn options_at(address: SocketAddr, keyspace: String) -> ScyllaOptions {
    ScyllaOptions {
        contact_points: vec![address.to_string()],
        keyspace,
        // Tests also run on busy machines.
        conditional_timeout: Duration::from_secs(20),
        request_timeout: Duration::from_secs(10),
        ..ScyllaOptions::default()
    }
}

/// A session for reading and changing rows directly.
pub(crate) async fn session(options: &ScyllaOptions) -> Session {
    SessionBuilder::new()
        .known_nodes(&options.contact_points)
        .fetch_schema_metadata(false)
        .build()
        .await
        .expect("a session")
}

/// Tables with timestamps of their own. A deletion that an earlier test has left there would hide new rows.
const OWN_TIMESTAMPS: [&str; 7] = [
    "last_seen",
    "bucket_index",
    "timeline_bucket",
    "timeline_change",
    "file_use",
    "file_in_bucket",
    "owned_file",
];

/// Truncates all tables. Safe here, because there is a single node and nothing is being written.
async fn empty(session: &Session, keyspace: &str) {
    let unrestored =
        format!("UPDATE {keyspace}.schema_version SET incarnation_offset = 0 WHERE slot = 0 IF EXISTS");
    session.query_unpaged(unrestored, ()).await.expect("the first incarnation");
    let tables = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ?";
    let tables =
        session.query_unpaged(tables, (keyspace,)).await.expect("tables").into_rows_result().expect("rows");
    for table in tables.rows::<(String,)>().expect("names") {
        let (table,) = table.expect("a name");
        // ScyllaDB keeps the state of conditional writes in tables with `$` in their names.
        if table.starts_with("schema_") || table == "home_data_centre" || table.contains('$') {
            continue;
        }
        let first = session.query_unpaged(format!("SELECT * FROM {keyspace}.{table} LIMIT 1"), ()).await;
        let has_rows = first.expect("a row or none").into_rows_result().expect("rows").rows_num() > 0;
        if has_rows || OWN_TIMESTAMPS.contains(&table.as_str()) {
            session.query_unpaged(format!("TRUNCATE {keyspace}.{table}"), ()).await.expect("an empty table");
        }
    }
}
