//! A keyspace on the shared database node. A snapshot is a copy of its cells with their timestamps and times to live.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
    time::UNIX_EPOCH,
};

use data_encoding::HEXLOWER;
use futures_util::{StreamExt, stream};
use rookery_test_cassandra::{is_scylla, replication};
use scylla::{
    client::{session::Session, session_builder::SessionBuilder},
    statement::unprepared::Statement,
    value::{self, CqlValue},
};

use crate::{
    storage::{Dump, Row, blob_text},
    support::{PATIENCE, Server},
};

/// Concurrent writes while a snapshot is loaded.
const WRITES: usize = 32;
/// Migrated keyspaces that wait for their use. Each takes memory of the node, so further migrations wait.
const SPARE_KEYSPACES: usize = 2;
/// Dropping a keyspace takes seconds. The node has enough memory to keep those of the short test.
const KEPT_KEYSPACES: usize = 3;

pub(crate) struct Keyspace {
    number: usize,
    pub(crate) name: String,
    pub(crate) address: SocketAddr,
    session: Session,
}

/// `INSERT` statements, from the name of the table on.
pub(crate) struct Snapshot(Vec<String>);

struct Cell {
    column: String,
    /// `partition_key`, `clustering`, `static` or `regular`.
    kind: String,
    value: CqlValue,
    /// `None` for a part of the key.
    timestamp: Option<i64>,
    /// In seconds; 0 if the cell does not expire.
    ttl: i32,
}

/// Migrated keyspaces. A migration takes seconds, so a thread runs them ahead of the test.
pub(crate) struct EmptyKeyspaces(mpsc::Receiver<(usize, SocketAddr)>);

impl EmptyKeyspaces {
    pub(crate) fn prepare(server: &Server, count: usize) -> Self {
        static NEXT: AtomicUsize = AtomicUsize::new(0);
        let (sender, receiver) = mpsc::sync_channel(SPARE_KEYSPACES);
        let replicas = if is_scylla() { replication(1) } else { "datacenter1:1".to_owned() };
        let mut migrate = server.command(&["migrate"]);
        migrate.env("ROOKERY__STORE__KIND", "scylla").env("ROOKERY__SCYLLA__REPLICATION", replicas);
        for kind in ["CONNECT", "REQUEST", "CONDITIONAL"] {
            migrate.env(format!("ROOKERY__SCYLLA__{kind}_TIMEOUT_MS"), "20000");
        }
        thread::spawn(move || {
            (0..count).try_for_each(|_| {
                let address = rookery_test_cassandra::shared().unwrap().contact_points()[0];
                let number = NEXT.fetch_add(1, Ordering::Relaxed);
                migrate.env("ROOKERY__SCYLLA__CONTACT_POINTS", address.to_string());
                let output =
                    migrate.env("ROOKERY__SCYLLA__KEYSPACE", keyspace_name(number)).output().unwrap();
                assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
                sender.send((number, address))
            })
        });
        Self(receiver)
    }

    pub(crate) async fn take(&self) -> Keyspace {
        let (number, address) = self.0.recv().unwrap();
        let builder = SessionBuilder::new()
            .known_node_addr(address)
            .connection_timeout(PATIENCE)
            .fetch_schema_metadata(false);
        Keyspace { number, name: keyspace_name(number), address, session: builder.build().await.unwrap() }
    }
}

fn keyspace_name(number: usize) -> String {
    format!("installation_{}_{number}", std::process::id())
}

impl Keyspace {
    /// A row with a time to live gets `expires_at`, like a document in SQLite, unless it has that column.
    pub(crate) async fn dump(&self) -> Dump {
        let now = UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
        let row = |cells: Vec<Cell>| {
            let expiry = cells.iter().find(|cell| cell.ttl > 0).map(|cell| now + i64::from(cell.ttl) * 1_000);
            let expiry = expiry.map(|at| ("expires_at".to_owned(), at.to_string()));
            Row(expiry
                .into_iter()
                .chain(cells.into_iter().map(|cell| (cell.column, text(cell.value))))
                .collect())
        };
        self.tables()
            .await
            .into_iter()
            .map(|(table, rows)| (table, rows.into_iter().map(row).collect()))
            .collect()
    }

    /// Leaves out `ticket`, as the manual says.
    pub(crate) async fn snapshot(&self) -> Snapshot {
        let mut tables = self.tables().await;
        tables.remove("ticket");
        Snapshot(
            tables.iter().flat_map(|(table, rows)| rows.iter().flat_map(|row| inserts(table, row))).collect(),
        )
    }

    pub(crate) async fn load(&self, snapshot: &Snapshot) {
        let writes =
            stream::iter(&snapshot.0).map(|insert| self.query(format!("INSERT INTO {}.{insert}", self.name)));
        writes.buffer_unordered(WRITES).count().await;
    }

    pub(crate) async fn discard(&self) {
        if self.number >= KEPT_KEYSPACES {
            self.query(format!("DROP KEYSPACE {}", self.name)).await;
        }
    }

    async fn tables(&self) -> BTreeMap<String, Vec<Vec<Cell>>> {
        let query = "SELECT table_name, column_name, kind FROM system_schema.columns WHERE keyspace_name";
        let mut catalogue = BTreeMap::<_, Vec<_>>::new();
        for row in self.query(format!("{query} = '{}'", self.name)).await {
            let [table, column, kind] = [0, 1, 2].map(|index| text(row.columns[index].clone().unwrap()));
            catalogue.entry(table).or_default().push((column, kind));
        }
        // ScyllaDB's own tables for conditional writes.
        catalogue.retain(|table, _| !table.ends_with("$paxos"));
        let mut tables = BTreeMap::new();
        for (table, columns) in catalogue {
            let mut rows = self.rows(&table, &columns).await;
            if columns.iter().any(|(_, kind)| kind == "static") {
                self.remove_stale_keys(&table, &columns, &mut rows).await;
            }
            tables.insert(table, rows);
        }
        tables
    }

    /// In a scan with `WRITETIME` or `TTL`, ScyllaDB gives a partition without rows the clustering key of the row before it.
    async fn remove_stale_keys(&self, table: &str, columns: &[(String, String)], rows: &mut [Vec<Cell>]) {
        let key = |row: &[Cell]| -> Vec<String> {
            row.iter().filter(|cell| is_key(&cell.kind)).map(|cell| literal(&cell.value)).collect()
        };
        let key_columns = Vec::from_iter(columns.iter().filter(|(_, kind)| is_key(kind)).cloned());
        let keys: BTreeSet<_> = self.rows(table, &key_columns).await.iter().map(|row| key(row)).collect();
        for row in rows.iter_mut().filter(|row| row.iter().all(|cell| cell.kind != "regular")) {
            if !keys.contains(&key(row)) {
                row.retain(|cell| cell.kind != "clustering");
            }
        }
    }

    /// The cells that are not null. `columns` are names and kinds.
    async fn rows(&self, table: &str, columns: &[(String, String)]) -> Vec<Vec<Cell>> {
        let selector = |(name, kind): &(String, String)| {
            if is_key(kind) { name.clone() } else { format!("{name}, WRITETIME({name}), TTL({name})") }
        };
        let selectors = columns.iter().map(selector).collect::<Vec<_>>().join(", ");
        let cells = |row: value::Row| {
            let mut values = row.columns.into_iter();
            let mut next = || values.next().unwrap();
            let cells = columns.iter().filter_map(|(column, kind)| {
                let (value, timestamp, ttl) =
                    if is_key(kind) { (next(), None, None) } else { (next(), next(), next()) };
                let (timestamp, ttl) =
                    (timestamp.and_then(|at| at.as_bigint()), ttl.and_then(|ttl| ttl.as_int()));
                Some(Cell {
                    column: column.clone(),
                    kind: kind.clone(),
                    value: value?,
                    timestamp,
                    ttl: ttl.unwrap_or(0),
                })
            });
            cells.collect()
        };
        self.query(format!("SELECT {selectors} FROM {}.{table}", self.name))
            .await
            .into_iter()
            .map(cells)
            .collect()
    }

    async fn query(&self, query: String) -> Vec<value::Row> {
        let mut statement = Statement::new(&query);
        statement.set_request_timeout(Some(PATIENCE));
        let result = self.session.query_unpaged(statement, ()).await.expect(&query);
        if !result.is_rows() {
            return Vec::new();
        }
        result.into_rows_result().unwrap().rows().unwrap().map(Result::unwrap).collect()
    }
}

fn is_key(kind: &str) -> bool {
    matches!(kind, "partition_key" | "clustering")
}

/// One statement for all cells of a row that were written together.
fn inserts(table: &str, row: &[Cell]) -> Vec<String> {
    let mut writes = BTreeMap::<_, Vec<&Cell>>::new();
    for cell in row {
        if let Some(timestamp) = cell.timestamp {
            writes.entry((cell.kind == "static", timestamp, cell.ttl)).or_default().push(cell);
        }
    }
    let has = |kind: &str| row.iter().any(|cell| cell.kind == kind);
    if !has("regular") && (has("clustering") || !has("static")) {
        // The database tells no timestamp of a row that has only a key. With the lowest one, every later deletion applies.
        writes.insert((false, 1, 0), Vec::new());
    }
    let insert = |((is_static, timestamp, ttl), cells): ((bool, i64, i32), Vec<&Cell>)| {
        let key = row
            .iter()
            .filter(|cell| cell.kind == "partition_key" || (cell.kind == "clustering" && !is_static));
        let (columns, values): (Vec<_>, Vec<_>) =
            key.chain(cells).map(|cell| (cell.column.as_str(), literal(&cell.value))).unzip();
        format!(
            "{table} ({}) VALUES ({}) USING TIMESTAMP {timestamp} AND TTL {ttl}",
            columns.join(", "),
            values.join(", ")
        )
    };
    writes.into_iter().map(insert).collect()
}

fn literal(value: &CqlValue) -> String {
    match value {
        // ScyllaDB needs the type for a clustering column in descending order.
        CqlValue::Blob(bytes) => format!("(blob)0x{}", HEXLOWER.encode(bytes)),
        CqlValue::Text(text) => format!("'{}'", text.replace('\'', "''")),
        other => other.to_string(),
    }
}

fn text(value: CqlValue) -> String {
    match value {
        CqlValue::Blob(bytes) => blob_text(&bytes),
        CqlValue::Text(text) => text,
        other => other.to_string(),
    }
}
