//! Starts and stops a server. The parts are created in the order in which they depend on each other.

use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

use actors::{Actors, Peers};
use anyhow::{Context, Result};
use cluster::Cluster;
use gateway::{Gateway, GatewayParts, counters::QueueCounters};
use integrations::Integrations;
use operations::{Operations, Policy, Registration, digest::Digests, file_service::FileAccess};
use rest::{Health, MessageSearch, RestParts, RestSettings, router};
use store::drivers::scratch::Scratch;
use telemetry::{LogThrottle, Tracer, metrics::Exporter, output};
use tokio::{
    runtime::Handle,
    signal::unix::SignalKind,
    time::{Instant, sleep, sleep_until, timeout_at},
};

use crate::{
    admin::{restore, server::AdminServer, service::AdminService, user_sockets},
    advice::ConnectAdvisor,
    backups::Backups,
    cleanup,
    clock_check::ClockCheck,
    cluster_database, cluster_join,
    cluster_join::ClusterJoin,
    cluster_recovery,
    cluster_view::ClusterView,
    config::Config,
    context::NodeContext,
    crashes::Crashes,
    file_storage,
    finalisation::Finalisation,
    health, identity_providers, mail, message_search,
    metrics::{Disks, Metrics},
    notifications::Notifications,
    open_files, rebalancing, recovery,
    scanner_check::ScannerCheck,
    service_manager::ServiceManager,
    settings, signals,
    signals::{ReloadSignal, StopSignals},
    stores::OpenStore,
    web_client::WEB_ASSETS,
};

/// Between two checks whether the cluster considers this server ready.
const READY_POLL: Duration = Duration::from_millis(50);
/// Between two summaries of repeated warnings and errors that were not logged.
const SUMMARY_INTERVAL: Duration = Duration::from_secs(10);
/// A server that is not ready for this long tells its clients to reconnect. By then a load balancer has noticed, and sends them
/// to another server.
const MAX_UNREADY: Duration = Duration::from_secs(10);
/// Time limit for handing rooms over to other servers. Clients stay connected meanwhile.
const ROOMS_STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for everything after that.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// The part of it for closing connections and finishing requests.
const CLIENTS_STOP_TIMEOUT: Duration = Duration::from_secs(8);

/// Runs the server until a signal stops it.
///
/// # Errors
/// When the server can't start.
pub(crate) async fn serve(mut config: Config, tracer: Tracer, repeats: &LogThrottle) -> Result<()> {
    let (mut signals, reload) = signals::listen()?;
    let manager = ServiceManager::connect()?;
    config.listen.settle(free_port)?;
    open_files::raise_limit();
    let open = async {
        restore::if_empty(&config).await?;
        OpenStore::open_when_available(&config).await
    };
    let opened = tokio::select! {
        biased;
        opened = Box::pin(open) => opened?,
        _ = signals.next() => return Ok(()),
    };
    let _lock = opened.lock(&config)?;
    [&*config.store.folder, config.backup_scratch()].into_iter().for_each(Scratch::remove_abandoned);
    recovery::begin_use(&opened).await?;
    let node = claim_database(config, opened, tracer).await?;
    let clock_check = start_clock_check(&node).await?;
    let join = ClusterJoin::new(&node.config.cluster, clock_check.started_at())?;
    let mut server = Server::start_services(node, join.as_ref().map(ClusterJoin::peers)).await?;
    recovery::finish_restore(&server.operations).await?;
    let gateway = server.start_gateway().await?;
    server.join_cluster(join, &gateway, reload).await?;
    server.start_digests()?;
    server.start_deliveries();
    let metrics = server.start_metrics(&gateway, repeats, clock_check)?;
    metrics.backups.load_problems().await?;
    health::offer(&metrics);
    server.open_admin(metrics.clone()).await?;
    server.start_maintenance(repeats);
    server.node.spawn_until_stop(metrics.cluster.finalisation.clone().run());
    server.node.spawn_until_stop(metrics.backups.clone().run());
    let stop_delay = server.run(&gateway, &manager, &mut signals).await?;
    drop(metrics);
    server.announce_stop(&manager);
    tokio::select! {
        () = server.stop(gateway, stop_delay) => tracing::info!("stopped"),
        _ = signals.next() => tracing::warn!("another signal: ending at once"),
    }
    Ok(())
}

/// Keeps other clusters out of the database, and watches its settings.
async fn claim_database(config: Config, opened: OpenStore, tracer: Tracer) -> Result<NodeContext> {
    let renewal = cluster_join::claim_keyspace(&config.cluster, &opened).await?;
    let node = NodeContext::new(config, opened, tracer);
    if let Some(renewal) = renewal {
        node.spawn_until_stop(renewal);
    }
    node.spawn_until_stop(node.opened.clone().watch_risks());
    Ok(node)
}

async fn start_clock_check(node: &NodeContext) -> Result<Arc<ClockCheck>> {
    let clock_check = ClockCheck::new(node.store.clone(), node.clock.clone(), &node.config.cluster).await?;
    clock_check.check().await;
    node.spawn_until_stop(clock_check.clone().run());
    Ok(clock_check)
}

/// The parts of a server behind its gateway.
struct Server {
    node: NodeContext,
    actors: Actors,
    operations: Arc<Operations>,
    notifications: Notifications,
    integrations: Integrations,
    files: FileAccess,
    search: Option<MessageSearch>,
    advisor: Arc<ConnectAdvisor>,
    health: Health,
    read_counters: Arc<QueueCounters>,
    /// `None` outside a cluster, and before [`Self::join_cluster`].
    cluster: Option<Cluster>,
}

impl Server {
    /// Starts everything that requests need.
    async fn start_services(node: NodeContext, peers: Option<Arc<dyn Peers>>) -> Result<Self> {
        let actors = node.start_actors(peers).await?;
        let auth = node.start_auth().await?;
        let notifications = Notifications::start(&node, &auth, &actors).await?;
        let files = file_storage::start(&node, &auth, &actors.rooms, true).await?;
        let integrations = crate::integrations::start(&node, &actors.rooms)?;
        let mailer = mail::start(&node)?;
        let search = message_search::start(&node, &actors.rooms)?;
        let (advisor, health) = (ConnectAdvisor::new(&node), Health::default());
        Ok(Self {
            operations: node.operations(
                &actors,
                auth,
                mailer,
                identity_providers::all(&node.config)?,
                search.as_ref(),
            ),
            node,
            actors,
            notifications,
            integrations,
            files,
            search,
            advisor,
            health,
            read_counters: Arc::default(),
            cluster: None,
        })
    }

    /// Listens for clients.
    async fn start_gateway(&self) -> Result<Gateway> {
        let NodeContext { config, clock, random, tracer, .. } = self.node.clone();
        let (rooms, users) = (self.actors.rooms.clone(), self.actors.users.clone());
        let (push_key, has_fcm) = (self.notifications.public_key.clone(), self.notifications.has_fcm);
        let router = router(RestParts {
            web_assets: WEB_ASSETS,
            operations: self.operations.clone(),
            files: self.files.clone(),
            search: self.search.clone(),
            integrations: self.integrations.clone(),
            health: self.health.clone(),
            advise: self.advisor.advise(),
            sockets: self.advisor.sockets(),
            tracer: tracer.clone(),
            read_counters: self.read_counters.clone(),
            settings: RestSettings { push_key, has_fcm, ..settings::rest(&config) },
        });
        let (identifier, settings) = (self.operations.credentials.clone(), settings::sockets(&config)?);
        let parts = GatewayParts {
            rooms,
            users,
            identifier,
            router,
            views: rest::VIEWS,
            operations: Some(self.operations.clone()),
            clock,
            random,
            tracer,
            settings,
        };
        Ok(Gateway::start(parts).await?)
    }

    /// Joins the cluster, if there is one. From then on all certificates are loaded, and SIGHUP reloads them.
    async fn join_cluster(
        &mut self,
        join: Option<ClusterJoin>,
        gateway: &Gateway,
        reload: ReloadSignal,
    ) -> Result<()> {
        let node = &self.node;
        user_sockets::answer_other_servers(&self.actors.users, &gateway.meter().reports());
        let joined = match join {
            Some(join) => Some(join.join(node, &self.actors).await?),
            None => None,
        };
        let (cluster, link_tls) = joined.unzip();
        node.spawn_until_stop(reload.run(
            gateway.reload_certificate(),
            link_tls,
            self.operations.credentials.clone(),
        ));
        let notifier = self.notifications.notifier.clone();
        Crashes::start(node, self.actors.rooms.clone(), cluster.clone(), notifier).await;
        if let Some(cluster) = &cluster {
            self.advisor.open(cluster);
            node.spawn_until_stop(cluster_recovery::run(node.clone(), cluster.clone()));
            if node.config.cluster.rebalance {
                node.spawn_until_stop(rebalancing::run(
                    cluster.clone(),
                    self.actors.users.clone(),
                    gateway.move_clients(),
                ));
            }
        }
        if let (Some(cluster), OpenStore::Scylla(store)) = (&cluster, &node.opened) {
            node.spawn_until_stop(cluster_database::watch(
                store.clone(),
                cluster.clone(),
                node.random.clone(),
            ));
        }
        self.cluster = cluster;
        Ok(())
    }

    /// Starts the mails about unread messages, if they are configured.
    fn start_digests(&self) -> Result<()> {
        let NodeContext { config, store, clock, .. } = self.node.clone();
        let Policy { public_url, digest_interval: interval, .. } = settings::policy(&config);
        let Some(mailer) = self.operations.mailer.as_ref().filter(|_| interval > 0) else { return Ok(()) };
        mail::start_digests(&self.node, mailer, Digests { store, clock, public_url, interval })
    }

    /// Starts the outgoing webhooks and the feeds. Before the cluster is joined, all rooms would count as those of this server.
    fn start_deliveries(&self) {
        self.node.tasks.spawn(self.integrations.outgoing.clone().run(self.node.stop.clone()));
        self.node.tasks.spawn(self.integrations.feeds.clone().run(self.node.stop.clone()));
    }

    /// Collects the sources of metrics, and exports them if a collector is configured.
    fn start_metrics(
        &self,
        gateway: &Gateway,
        repeats: &LogThrottle,
        clock_check: Arc<ClockCheck>,
    ) -> Result<Arc<Metrics>> {
        let NodeContext { config, tasks, leaving, .. } = &self.node;
        let cluster = ClusterView {
            rooms: self.actors.rooms.clone(),
            users: self.actors.users.clone(),
            socket_reports: gateway.meter().reports(),
            cluster: self.cluster.clone(),
            public: settings::public_url(&config.listen),
            stop: leaving.clone(),
            finalisation: Finalisation::new(
                &self.node,
                self.operations.clone(),
                self.actors.rooms.clone(),
                self.cluster.clone(),
            ),
        };
        let metrics = Arc::new(Metrics {
            node: self.node.clone(),
            clock_check,
            backups: Backups::new(&self.node),
            scanner_check: ScannerCheck::start(&self.node),
            meter: gateway.meter(),
            read_counters: self.read_counters.clone(),
            operations: self.operations.clone(),
            files: self.files.clone(),
            notifier: self.notifications.notifier.clone(),
            hooks: self.integrations.counters.clone(),
            cluster,
            runtime: Handle::current().metrics(),
            disks: Disks::watch(config).context("can't watch the disk space")?,
            repeats: repeats.clone(),
            certificates: settings::certificates(config)?,
        });
        if let Some(destination) = &config.telemetry.metrics {
            let collector = settings::collector(config, destination)?;
            let every = Duration::from_secs(config.telemetry.metrics_s.into());
            let exporter = Exporter::new(collector).context("can't export metrics to telemetry.endpoint")?;
            tasks.spawn(metrics.clone().export(exporter, every));
        }
        Ok(metrics)
    }

    /// Listens for operators.
    async fn open_admin(&self, metrics: Arc<Metrics>) -> Result<()> {
        let NodeContext { config, tasks, stop, .. } = self.node.clone();
        let service = AdminService {
            cluster: Some(metrics.cluster.clone()),
            metrics: Some(metrics.clone()),
            backups: metrics.backups.clone(),
            ..AdminService::new(
                &self.node,
                metrics.clock_check.clone(),
                self.operations.clone(),
                self.files.clone(),
            )
        };
        let admin = AdminServer { service, metrics, health: self.health.clone(), tasks, stop };
        if let Some(path) = config.admin_socket() {
            admin.serve_socket(&path)?;
        }
        if let Some(address) = config.admin.address() {
            let address = admin.serve_tcp(address, &config.admin).await?;
            tracing::info!(%address, "health checks and metrics");
        }
        Ok(())
    }

    /// Starts the summaries in the log, the deletion of old records, the job queue, the usage counts, and the checks at identity providers.
    fn start_maintenance(&self, repeats: &LogThrottle) {
        let node = &self.node;
        node.spawn_until_stop(log_repeats(repeats.clone()));
        node.spawn_until_stop(cleanup::run(node.clone()));
        node.tasks.spawn(node.leaving.clone().run_until_cancelled_owned(self.operations.clone().run_jobs()));
        node.tasks.spawn(self.operations.usage.clone().count_usage(node.stop.clone()));
        // Also without providers: the sessions of one that was removed have to end.
        let period = Duration::from_secs(node.config.auth.provider_check_s.into());
        node.tasks
            .spawn(self.operations.sign_in.clone().watch_provider_sessions(period, node.leaving.clone()));
    }

    /// Gets ready, and serves until a signal or `rookery admin drain`. Returns how long load balancers need to notice the stop.
    ///
    /// # Errors
    /// When it finds an outdated server in its cluster before it is ready. It has no rooms then, and ends without a shutdown.
    async fn run(
        &self,
        gateway: &Gateway,
        manager: &ServiceManager,
        signals: &mut StopSignals,
    ) -> Result<Duration> {
        let NodeContext { config, leaving, .. } = &self.node;
        if let Ok(settings) = self.operations.server_rights.settings().await {
            log_registration(settings.registration);
        }
        let setup_link = self.first_setup_link().await;
        self.health.set_started(true);
        tokio::select! {
            biased;
            refusal = cluster_join::refusal(self.cluster.as_ref()) => {
                if let Some(cluster) = &self.cluster {
                    cluster.leave().await;
                }
                return Err(refusal);
            }
            () = self.keep_ready(gateway.send_away()) => {}
            // A server that can't join its cluster never gets ready, and still stops on a signal.
            _ = signals.next() => return Ok(Duration::ZERO),
        }
        tracing::info!(address = %gateway.local_addr(), folder = ?config.store.folder, "ready");
        output::stdout().print(&format!("Rookery is at {}/", settings::public_url(&config.listen)));
        if let Some(link) = setup_link {
            output::stdout().print(&format!("Create the administrator's account within an hour: {link}"));
        }
        manager.tell_ready();
        let is_interrupted = tokio::select! {
            signal = signals.next() => signal == SignalKind::interrupt(),
            () = leaving.cancelled() => false,
        };
        // SIGINT comes from Ctrl-C in a terminal: no load balancer needs the delay there.
        Ok(if is_interrupted {
            Duration::ZERO
        } else {
            Duration::from_secs(config.listen.stop_delay_s.into())
        })
    }

    /// Creates a setup link if this is a single server with passwords and without accounts. In a cluster, each server would replace the others' links.
    async fn first_setup_link(&self) -> Option<String> {
        let create = async {
            if self.cluster.is_some()
                || !self.node.config.auth.passwords
                || !self.operations.accounts.is_new_server().await?
            {
                if !self.operations.accounts.has_administrator().await? {
                    tracing::info!("this server has no administrator: run `rookery admin appoint NAME`");
                }
                return Ok(None);
            }
            self.operations.accounts.create_setup_link().await.map(|(link, _)| Some(link))
        };
        let created = create.await.inspect_err(
            |error| tracing::warn!(%error, "can't create a setup link: run `rookery admin setup-link`"),
        );
        created.ok().flatten()
    }

    /// Reports this server as ready until it stops; in a cluster, only while the cluster considers it ready. Returns when the
    /// server is ready for the first time, or stops.
    async fn keep_ready(&self, send_away: impl Fn() + Send + Sync + 'static) {
        let Some(cluster) = self.cluster.clone() else { return self.health.set_ready(true) };
        let (first, was_ready) = tokio::sync::oneshot::channel::<()>();
        let (health, leaving) = (self.health.clone(), self.node.leaving.clone());
        self.node.tasks.spawn(async move {
            let mut first = Some(first);
            // When clients are told to reconnect, unless this server is ready again by then.
            let mut disconnect_at = None;
            loop {
                let is_ready = cluster.is_ready();
                health.set_ready(is_ready && !leaving.is_cancelled());
                if is_ready {
                    drop(first.take());
                    disconnect_at = Some(Instant::now() + MAX_UNREADY);
                } else if disconnect_at.take_if(|at| Instant::now() >= *at).is_some() {
                    tracing::warn!(
                        "this server has not been ready for some time: its clients are told to reconnect"
                    );
                    send_away();
                }
                tokio::select! {
                    () = leaving.cancelled() => return health.set_ready(false),
                    () = sleep(READY_POLL) => {}
                }
            }
        });
        // The task sends nothing: it drops the sender.
        let _ = was_ready.await;
    }

    fn announce_stop(&self, manager: &ServiceManager) {
        self.node.leaving.cancel();
        manager.tell_stopping();
        tracing::info!("stopping: another signal ends this at once");
        self.health.set_ready(false);
    }

    /// Hands the rooms over and waits for the rest of `delay`. Then it ends connections, tasks and actors, leaves the cluster, and
    /// closes the database.
    async fn stop(self, gateway: Gateway, delay: Duration) {
        let Self { node, actors, files, search, cluster, .. } = self;
        // So that the index closes with the last task that uses it, and within the time limit.
        drop(search);
        let begun = Instant::now();
        if let Some(cluster) = &cluster {
            cluster_join::drain(cluster, &actors.rooms, begun + ROOMS_STOP_TIMEOUT).await;
        }
        sleep_until(begun + delay).await;
        let deadline = Instant::now() + STOP_TIMEOUT;
        let close_files = async {
            if let Some(files) = files.get() {
                // Uploads go on at another server, from where they are.
                let _ = timeout_at(deadline, files.close()).await;
            }
        };
        tokio::join!(close_files, gateway.stop(CLIENTS_STOP_TIMEOUT));
        node.stop.cancel();
        node.tasks.close();
        // Tasks that take longer are abandoned: what they were writing is not acknowledged.
        let _ = timeout_at(deadline, node.tasks.wait()).await;
        actors.stop(deadline.saturating_duration_since(Instant::now())).await;
        if let Some(cluster) = &cluster {
            cluster.leave().await;
        }
        node.opened.close().await;
    }
}

/// Logs how often suppressed warnings and errors were repeated, and how many lines were dropped.
async fn log_repeats(repeats: LogThrottle) {
    loop {
        sleep(SUMMARY_INTERVAL).await;
        repeats.log_suppressed();
        output::log_dropped();
    }
}

/// Says who may create an account.
fn log_registration(registration: Registration) {
    let (value, meaning) = match registration {
        Registration::Open => ("open", "everybody who reaches this server can create an account"),
        Registration::Invited => ("invited", "people need an invitation link to create an account"),
        Registration::Closed => ("closed", "only administrators create accounts"),
    };
    tracing::info!("auth.registration is {value:?}: {meaning}");
}

/// Replaces port 0 by a free port, because the cluster needs the final URL before the server listens. If another process takes
/// the port meanwhile, starting fails with an error.
fn free_port(address: SocketAddr) -> Result<SocketAddr> {
    if address.port() != 0 {
        return Ok(address);
    }
    let listener =
        TcpListener::bind(address).with_context(|| format!("can't listen on listen.address {address}"))?;
    Ok(listener.local_addr()?)
}
