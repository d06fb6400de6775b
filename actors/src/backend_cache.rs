//! This node's copies of the backends' settings, so that a message or a read mark costs no request to the store.

use std::{sync::Arc, time::Duration};

use dashmap::DashMap;
use store::{
    Store, StoreError,
    rules::programs::backends::{Backend, BackendId},
    traits::documents::Records,
};
use tokio::time::Instant;

use crate::remote::servers::Servers;

/// After this time, the next use reads a backend again: the server that changed it may have crashed before it told the others.
const MAX_AGE: Duration = Duration::from_secs(60);

pub(crate) struct BackendCache {
    store: Arc<dyn Store>,
    servers: Servers,
    copies: DashMap<BackendId, CachedBackend>,
}

struct CachedBackend {
    backend: Arc<Backend>,
    settings_version: u64,
    read_at: Instant,
}

impl BackendCache {
    pub(crate) fn new(store: Arc<dyn Store>, servers: Servers) -> Self {
        Self { store, servers, copies: DashMap::new() }
    }

    /// The backend, if its copy is current.
    pub(crate) fn peek(&self, id: BackendId) -> Option<Arc<Backend>> {
        let copy = self.copies.get(&id)?;
        let is_current =
            copy.settings_version == self.servers.settings_version() && copy.read_at.elapsed() < MAX_AGE;
        is_current.then(|| Arc::clone(&copy.backend))
    }

    /// The backend, if it exists.
    pub(crate) async fn get(&self, id: BackendId) -> Result<Option<Arc<Backend>>, StoreError> {
        if let Some(backend) = self.peek(id) {
            return Ok(Some(backend));
        }
        let (settings_version, read_at) = (self.servers.settings_version(), Instant::now());
        let found = Records::<Backend>::new(&*self.store).get(Backend::key_of(id)).await?.map(Arc::new);
        if let Some(backend) = found.clone() {
            self.copies.insert(id, CachedBackend { backend, settings_version, read_at });
        }
        Ok(found)
    }
}
