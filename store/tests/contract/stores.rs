//! Creates the stores.

use std::sync::Arc;

use rookery_store::{
    Store,
    drivers::{
        memory::MemoryStore,
        scylla::ScyllaStore,
        sqlite::{SqliteOptions, SqliteStore},
    },
};

use crate::support::keyspaces::Keyspace;

/// A store and the resources that it needs.
pub(crate) struct Home {
    store: Arc<dyn Store>,
    _folder: Option<tempfile::TempDir>,
    _keyspace: Option<Keyspace>,
}

impl Home {
    pub(crate) fn store(&self) -> Arc<dyn Store> {
        self.store.clone()
    }
}

pub(crate) async fn memory() -> Home {
    Home { store: Arc::new(MemoryStore::new()), _folder: None, _keyspace: None }
}

pub(crate) async fn sqlite() -> Home {
    let folder = tempfile::tempdir().expect("a folder");
    let store =
        SqliteStore::open(&folder.path().join("data"), SqliteOptions::default()).expect("a new store");
    Home { store: Arc::new(store), _folder: Some(folder), _keyspace: None }
}

pub(crate) async fn scylla() -> Home {
    let keyspace = Keyspace::take().await;
    let store = ScyllaStore::open(keyspace.options()).await.expect("a store");
    Home { store: Arc::new(store), _folder: None, _keyspace: Some(keyspace) }
}
