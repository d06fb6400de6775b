//! A database with its data folder, read without the server's code.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
};

use data_encoding::HEXLOWER;
use rusqlite::{Connection, OpenFlags, types::ValueRef};
use serde_json::{Value, json};
use store::{
    Store,
    drivers::{
        scylla::{ScyllaOptions, ScyllaStore},
        sqlite::{SqliteOptions, SqliteStore},
    },
};

use crate::{
    cql::{EmptyKeyspaces, Keyspace},
    support::{PATIENCE, Server},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Engine {
    Sqlite,
    Cql,
}

/// The rows of all tables in the database's catalogue.
pub(crate) type Dump = BTreeMap<String, Vec<Row>>;

/// Values as text, by column.
pub(crate) struct Row(pub(crate) BTreeMap<String, String>);

impl Row {
    /// Empty if the value is null or the table has no such column.
    pub(crate) fn get(&self, column: &str) -> &str {
        self.0.get(column).map_or("", String::as_str)
    }

    pub(crate) fn text(&self) -> String {
        self.0.values().flat_map(|value| [value.as_str(), " "]).collect()
    }
}

/// Ids are hexadecimal, as in the API. Other blobs may contain text.
pub(crate) fn blob_text(bytes: &[u8]) -> String {
    if bytes.len() == 16 { HEXLOWER.encode(bytes) } else { String::from_utf8_lossy(bytes).into_owned() }
}

pub(crate) struct Storage {
    /// Also the name of the data folder within the server's folder.
    pub(crate) name: String,
    pub(crate) folder: PathBuf,
    pub(crate) keyspace: Option<Keyspace>,
}

impl Storage {
    /// An empty storage with a configuration file.
    pub(crate) async fn create(server: &Server, keyspaces: &EmptyKeyspaces, engine: Engine) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(0);
        let name = format!("store_{}", NEXT.fetch_add(1, Ordering::Relaxed));
        let keyspace = if engine == Engine::Cql { Some(keyspaces.take().await) } else { None };
        let storage = Self { folder: server.folder().join(&name), name, keyspace };
        let lines: Vec<_> =
            storage.settings().iter().map(|(key, value)| format!("{key} = {value}")).collect();
        server.write_file(&storage.config(), &lines.join("\n"));
        storage
    }

    pub(crate) fn engine(&self) -> Engine {
        if self.keyspace.is_some() { Engine::Cql } else { Engine::Sqlite }
    }

    /// The name of the configuration file within the server's folder.
    pub(crate) fn config(&self) -> String {
        format!("{}.toml", self.name)
    }

    pub(crate) fn files(&self) -> PathBuf {
        self.folder.join("files")
    }

    /// The content of the configuration file as environment variables.
    pub(crate) fn variables(&self) -> Vec<(String, String)> {
        let variable = |(key, value): (&str, Value)| {
            let value = value.get(0).unwrap_or(&value);
            let name = format!("ROOKERY__{}", key.to_uppercase().replace('.', "__"));
            (name, value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        };
        self.settings().into_iter().map(variable).collect()
    }

    fn settings(&self) -> Vec<(&'static str, Value)> {
        let mut settings = vec![("store.folder", json!(self.folder)), ("files.store", json!("folder"))];
        match &self.keyspace {
            None => settings.push(("store.kind", json!("sqlite"))),
            Some(keyspace) => settings.extend([
                ("store.kind", json!("scylla")),
                ("scylla.keyspace", json!(keyspace.name)),
                ("scylla.contact_points", json!([keyspace.address])),
                ("scylla.connect_timeout_ms", json!(20_000)),
                ("scylla.request_timeout_ms", json!(20_000)),
                ("scylla.conditional_timeout_ms", json!(20_000)),
            ]),
        }
        settings
    }

    /// For SQLite, the server must be stopped.
    pub(crate) async fn open(&self) -> Arc<dyn Store> {
        let Some(keyspace) = &self.keyspace else {
            return Arc::new(SqliteStore::open(&self.folder, SqliteOptions::default()).unwrap());
        };
        let options = ScyllaOptions {
            contact_points: vec![keyspace.address.to_string()],
            keyspace: keyspace.name.clone(),
            connect_timeout: PATIENCE,
            conditional_timeout: PATIENCE,
            request_timeout: PATIENCE,
            ..ScyllaOptions::default()
        };
        Arc::new(ScyllaStore::open(&options).await.unwrap())
    }

    pub(crate) async fn dump(&self) -> Dump {
        if let Some(keyspace) = &self.keyspace {
            return keyspace.dump().await;
        }
        let file = self.folder.join("rookery.db");
        let mut database = Connection::open_with_flags(file, OpenFlags::SQLITE_OPEN_READ_ONLY).unwrap();
        // One transaction, because the server moves rows between tables.
        let snapshot = database.transaction().unwrap();
        let tables = select(
            &snapshot,
            "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite%'",
        );
        let names = tables.iter().map(|table| table.get("name"));
        names.map(|name| (name.to_owned(), select(&snapshot, &format!("SELECT * FROM {name}")))).collect()
    }

    /// Deletes a storage that the server no longer uses.
    pub(crate) async fn discard(&self) {
        fs::remove_dir_all(&self.folder).unwrap();
        if let Some(keyspace) = &self.keyspace {
            keyspace.discard().await;
        }
    }
}

fn select(database: &Connection, query: &str) -> Vec<Row> {
    let mut statement = database.prepare(query).unwrap();
    let columns: Vec<String> = statement.column_names().map(str::to_owned).collect();
    let rows = statement.query_map([], |row| {
        let values = (0..columns.len()).map(|index| match row.get_ref_unwrap(index) {
            ValueRef::Null => String::new(),
            ValueRef::Integer(number) => number.to_string(),
            ValueRef::Real(number) => number.to_string(),
            ValueRef::Text(bytes) => String::from_utf8_lossy(bytes).into_owned(),
            ValueRef::Blob(bytes) => blob_text(bytes),
        });
        Ok(Row(columns.iter().cloned().zip(values).collect()))
    });
    rows.unwrap().map(Result::unwrap).collect()
}

pub(crate) fn files_below(path: &Path) -> Vec<PathBuf> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().flat_map(|entry| files_below(&entry.path())).collect(),
        Err(_) => Vec::from_iter(path.is_file().then(|| path.to_owned())),
    }
}

/// The contents of the files below a folder whose names begin with `prefix`. The server may delete files meanwhile.
pub(crate) fn read_files(folder: &Path, prefix: &str) -> String {
    let mut paths = files_below(folder);
    paths.retain(|path| path.file_name().unwrap().to_string_lossy().starts_with(prefix));
    let contents: Vec<_> = paths.iter().filter_map(|path| fs::read(path).ok()).collect();
    String::from_utf8_lossy(&contents.concat()).into_owned()
}

pub(crate) fn copy_files(from: &Path, to: &Path) {
    for path in files_below(from) {
        let target = to.join(path.strip_prefix(from).unwrap());
        fs::create_dir_all(target.parent().unwrap()).unwrap();
        fs::copy(path, target).unwrap();
    }
}
