//! Starts search in messages.

use std::sync::Arc;

use actors::Rooms;
use anyhow::{Context, Result};
use rest::MessageSearch;
use search::{EmbeddedIndex, Finder, Indexer, MessageIndex, OpenSearchIndex, OpenSearchOptions};

use crate::{config::OpenSearchConfig, context::NodeContext, stores::OpenStore};

/// Opens the index and begins to fill it. `None` if the configuration switches search off, or there is no index for this
/// database. If an index fails, the server works without search.
///
/// # Errors
/// When the configuration of OpenSearch can't be used.
pub(crate) fn start(node: &NodeContext, rooms: &Rooms) -> Result<Option<MessageSearch>> {
    let NodeContext { config, opened, store, tasks, stop, .. } = node;
    if !config.search.enabled {
        // It would keep words that are deleted or erased meanwhile.
        search::embedded::remove(&config.store.folder);
        return Ok(None);
    }
    let index: Arc<dyn MessageIndex> = match opened {
        OpenStore::Sqlite(_) => match EmbeddedIndex::open(&config.store.folder, store.incarnation_offset()) {
            Ok(index) => Arc::new(index),
            Err(error) => {
                tracing::error!(%error, "messages can't be searched");
                return Ok(None);
            }
        },
        OpenStore::Scylla(_) if config.opensearch.url.is_empty() => return Ok(None),
        OpenStore::Scylla(_) => Arc::new(opensearch(&config.opensearch)?),
    };
    let owned = rooms.clone();
    let (indexer, handle) =
        Indexer::new(store.clone(), index.clone(), Arc::new(move |room| owned.is_local(room)));
    tasks.spawn(indexer.run(rooms.changed_rooms(), stop.clone()));
    Ok(Some(MessageSearch { finder: Finder::new(store.clone(), index), indexer: handle }))
}

pub(crate) fn opensearch(config: &OpenSearchConfig) -> Result<OpenSearchIndex> {
    let options = OpenSearchOptions {
        url: config.url.clone(),
        prefix: config.prefix.clone(),
        credentials: config.credentials()?,
        ca_file: Some(config.ca_file.clone()).filter(|file| !file.as_os_str().is_empty()),
        refresh: false,
    };
    OpenSearchIndex::new(options).context("OpenSearch can't be used")
}
