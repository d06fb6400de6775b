//! What every part of a server is started with.

use std::sync::{Arc, atomic::AtomicBool};

use actors::{Actors, Environment, Peers, SecureRandom};
use anyhow::{Context, Result};
use gateway::Frames;
use identity::oidc::Provider;
use operations::{OperationParts, Operations, credentials::CredentialService, mail::Mailer};
use rest::MessageSearch;
use store::Store;
use telemetry::Tracer;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    config::Config,
    environment::{SteadyClock, SystemRandom},
    settings,
    stores::OpenStore,
};

/// What every part of a server is started with, also for admin commands without a server. Cheap to clone.
#[derive(Clone)]
pub(crate) struct NodeContext {
    pub(crate) config: Arc<Config>,
    /// For what differs between the databases. Everything else uses `store`.
    pub(crate) opened: OpenStore,
    pub(crate) store: Arc<dyn Store>,
    pub(crate) clock: Arc<SteadyClock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) tracer: Tracer,
    pub(crate) scanner_passes_unscanned: Arc<AtomicBool>,
    /// The server waits for these before it stops its actors.
    pub(crate) tasks: TaskTracker,
    /// Cancelled when the server begins to stop. Cancelling it stops the server.
    pub(crate) leaving: CancellationToken,
    /// Cancelled when the clients have gone, to end the tasks.
    pub(crate) stop: CancellationToken,
}

impl NodeContext {
    pub(crate) fn new(config: Config, opened: OpenStore, tracer: Tracer) -> Self {
        Self {
            config: Arc::new(config),
            store: opened.store(),
            opened,
            clock: Arc::new(SteadyClock::start()),
            random: Arc::new(SystemRandom),
            tracer,
            scanner_passes_unscanned: Arc::default(),
            tasks: TaskTracker::new(),
            leaving: CancellationToken::new(),
            stop: CancellationToken::new(),
        }
    }

    /// Runs a task that may be dropped at any point when the server stops.
    pub(crate) fn spawn_until_stop(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(task));
    }

    /// Starts the actors. `peers` is `None` outside a cluster.
    pub(crate) async fn start_actors(&self, peers: Option<Arc<dyn Peers>>) -> Result<Actors> {
        let environment = Environment {
            clock: self.clock.clone(),
            random: self.random.clone(),
            store: self.store.clone(),
            encode: Arc::new(Frames),
            peers,
            tracer: self.tracer.clone(),
            settings: Arc::new(settings::actors(&self.config)),
        };
        Actors::start(environment).await.context("can't start the actors")
    }

    /// Loads the signing keys.
    pub(crate) async fn start_auth(&self) -> Result<Arc<CredentialService>> {
        let settings = settings::auth(&self.config)?;
        Ok(Arc::new(
            CredentialService::start(self.store.clone(), self.clock.clone(), self.random.clone(), settings)
                .await?,
        ))
    }

    /// Puts the operations together from the parts that are running.
    pub(crate) fn operations(
        &self,
        actors: &Actors,
        auth: Arc<CredentialService>,
        mailer: Option<Mailer>,
        providers: Vec<Provider>,
        search: Option<&MessageSearch>,
    ) -> Arc<Operations> {
        let Self { config, store, clock, random, tasks, .. } = self.clone();
        let (rooms, users, indexer) =
            (actors.rooms.clone(), actors.users.clone(), search.map(|search| search.indexer.clone()));
        let policy = settings::policy(&config);
        Operations::new(OperationParts {
            store,
            rooms,
            users,
            credentials: auth,
            mailer,
            providers: providers.into(),
            indexer,
            clock,
            random,
            tasks,
            policy,
        })
    }
}
