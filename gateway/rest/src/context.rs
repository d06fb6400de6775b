//! What all handlers of the REST API share.

use std::{
    ops::Deref,
    sync::{Arc, LazyLock},
};

use axum::body::Bytes;
use gateway::{admission::AdmissionQueue, counters::QueueCounters};
use integrations::Integrations;
use operations::{Operations, file_service::FileAccess};
use search::{Finder, IndexerHandle};
use telemetry::Tracer;

use crate::{
    advice::{ConnectAdvice, Sockets},
    health::Health,
    rates::RateLimiters,
    routes::{Route, RouteSet},
    settings::RestSettings,
    web::{Asset, WebClient},
};

/// What the REST API needs.
#[derive(Clone)]
pub struct RestParts {
    /// What the handlers translate requests into.
    pub operations: Arc<Operations>,
    /// Files of users.
    pub files: FileAccess,
    /// Search in messages; `None` if this server has none.
    pub search: Option<MessageSearch>,
    /// Webhooks, commands and previews of links.
    pub integrations: Integrations,
    /// Whether the server has started and is ready; the node sets it.
    pub health: Health,
    /// Chooses the server that a client should connect to.
    pub advise: ConnectAdvice,
    /// The sockets of all servers that may be chosen.
    pub sockets: Sockets,
    /// Traces requests.
    pub tracer: Tracer,
    /// Counts of the queue of `GET` requests.
    pub read_counters: Arc<QueueCounters>,
    /// The files of the web client.
    pub web_assets: &'static [Asset],
    /// Settings from the configuration.
    pub settings: RestSettings,
}

/// Search in messages.
#[derive(Clone)]
pub struct MessageSearch {
    /// Answers queries.
    pub finder: Finder,
    /// Fills the index.
    pub indexer: IndexerHandle,
}

pub(crate) struct RestContext {
    pub(crate) parts: RestParts,
    pub(crate) routes: Vec<Route>,
    pub(crate) rates: RateLimiters,
    pub(crate) read_queue: Arc<AdmissionQueue>,
    pub(crate) web_client: WebClient,
    /// Held while a large payload of a sender is converted.
    pub(crate) conversions: Arc<tokio::sync::Mutex<()>>,
    /// A permit for each of GitHub's huge payloads that is in memory.
    pub(crate) huge_payloads: tokio::sync::Semaphore,
    /// A permit for each addition to a streamed message that is being applied.
    pub(crate) running_additions: Arc<tokio::sync::Semaphore>,
    /// The OpenAPI document, encoded once.
    /// Made at the first request, because few servers ever get one.
    pub(crate) openapi: LazyLock<Bytes, Box<dyn FnOnce() -> Bytes + Send>>,
}

/// The state of all handlers. It dereferences to the context, the parts and the operations.
#[derive(Clone)]
pub(crate) struct Rest(Arc<RestContext>);

/// The routes of a file or a folder.
pub(crate) type Routes = RouteSet<Rest>;

impl Rest {
    pub(crate) fn new(context: RestContext) -> Self {
        Self(Arc::new(context))
    }
}

impl Deref for Rest {
    type Target = RestContext;

    fn deref(&self) -> &RestContext {
        &self.0
    }
}

impl Deref for RestContext {
    type Target = RestParts;

    fn deref(&self) -> &RestParts {
        &self.parts
    }
}

impl Deref for RestParts {
    type Target = Operations;

    fn deref(&self) -> &Operations {
        &self.operations
    }
}
