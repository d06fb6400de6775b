//! Starts and stops a server. The parts are created in the order in which they depend on each other.

use std::{
    net::{SocketAddr, TcpListener},
    sync::Arc,
    time::Duration,
};

use actors::{Actors, Environment};
use anyhow::{Context, Result};
use cluster::Cluster;
use gateway::{
    Frames, Gateway, GatewayParts,
    auth::Auth,
    digest::Digests,
    rest::{Health, RestParts, RestSettings, router},
};
use telemetry::{LogThrottle, Tracer, metrics::Exporter, output};
use tokio::{
    signal::unix::SignalKind,
    time::{Instant, sleep_until, timeout_at},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    admin::{server::AdminServer, service::AdminService, support::SupportSources, user_sockets},
    advice::ConnectAdvisor,
    cleanup,
    clock_check::ClockCheck,
    cluster_database,
    cluster_join::{self, ClusterJoin},
    cluster_view::ClusterView,
    config::{self, Config},
    environment::{SteadyClock, SystemRandom},
    erased_names,
    file_storage::FileEnvironment,
    mail, message_search,
    metrics::{Disks, MetricSources, Metrics},
    notifications::Notifications,
    open_files,
    service_manager::ServiceManager,
    settings, signals,
    stores::OpenStore,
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
    let opened = tokio::select! {
        biased;
        opened = OpenStore::open_when_available(&config) => opened?,
        _ = signals.next() => return Ok(()),
    };
    let _lock = opened.lock(&config)?;
    let store = opened.store();
    let (tasks, stop, leaving) = (TaskTracker::new(), CancellationToken::new(), CancellationToken::new());
    cluster_join::claim_keyspace(&config.cluster, &opened, &tasks, &stop).await?;
    tasks.spawn(stop.clone().run_until_cancelled_owned(opened.clone().watch_risks()));
    let (clock, random) = (Arc::new(SteadyClock::start()), Arc::new(SystemRandom));
    let clock_check = ClockCheck::new(store.clone(), clock.clone(), &config.cluster).await?;
    clock_check.check().await;
    tasks.spawn(stop.clone().run_until_cancelled_owned(clock_check.clone().run()));
    let join = ClusterJoin::new(&config.cluster, clock_check.started_at())?;
    let environment = Environment {
        clock: clock.clone(),
        random: random.clone(),
        store: store.clone(),
        encode: Arc::new(Frames),
        peers: join.as_ref().map(ClusterJoin::peers),
        tracer: tracer.clone(),
        settings: Arc::new(settings::actors(&config)),
    };
    let actors = Actors::start(environment).await.context("can't start the actors")?;
    let (rooms, users) = (actors.rooms.clone(), actors.users.clone());
    let auth = Auth::start(store.clone(), clock.clone(), random.clone(), settings::auth(&config)?).await?;
    let auth = Arc::new(auth);
    let environment = (store.clone(), clock.clone() as _);
    let notifications = Notifications::start(&config, &auth, &actors, environment, (&tasks, &stop)).await?;
    let environment = FileEnvironment {
        store: store.clone(),
        rooms: rooms.clone(),
        clock: clock.clone(),
        random: random.clone(),
        tasks: tasks.clone(),
        stop: stop.clone(),
    };
    let files = environment.start(&config, &auth).await?;
    let health = Health::default();
    let mailer = mail::start(&config, clock.clone(), random.clone(), &tasks, &stop)?;
    let advisor = ConnectAdvisor::new(clock.clone(), random.clone(), leaving.clone());
    let search = message_search::start(&config, &opened, &rooms, (&tasks, &stop))?;
    let rest = RestParts {
        store: store.clone(),
        rooms: rooms.clone(),
        users: users.clone(),
        auth: auth.clone(),
        mailer: mailer.clone(),
        files: files.clone(),
        search: search.clone(),
        clock: clock.clone(),
        random: random.clone(),
        health: health.clone(),
        advise: advisor.advise(),
        sockets: advisor.sockets(),
        tracer: tracer.clone(),
        tasks: tasks.clone(),
        settings: RestSettings { push_key: notifications.public_key, ..settings::rest(&config) },
    };
    let gateway = GatewayParts {
        rooms: rooms.clone(),
        users: users.clone(),
        identifier: auth.clone(),
        router: router(rest),
        clock: clock.clone(),
        random: random.clone(),
        tracer: tracer.clone(),
        settings: settings::sockets(&config)?,
    };
    let gateway = Gateway::start(gateway).await?;
    let socket_reports = gateway.meter().reports();
    user_sockets::answer_other_servers(&users, &socket_reports);
    let joined = match join {
        Some(join) => Some(join.join(&config, &actors, clock.clone(), random.clone()).await?),
        None => None,
    };
    let (cluster, link_tls) = joined.unzip();
    let reloading = reload.run(gateway.reload_certificate(), link_tls, auth.clone());
    tasks.spawn(stop.clone().run_until_cancelled_owned(reloading));
    cluster.iter().for_each(|cluster| advisor.open(cluster));
    if let (Some(cluster), OpenStore::Scylla(store)) = (&cluster, &opened) {
        let watch = cluster_database::watch(store.clone(), cluster.clone(), random.clone());
        tasks.spawn(stop.clone().run_until_cancelled_owned(watch));
    }
    let view = ClusterView {
        rooms: rooms.clone(),
        users,
        socket_reports,
        cluster: cluster.clone(),
        public: settings::public_url(&config.listen),
        stop: leaving.clone(),
    };
    let snapshots = view.clone();
    let interval = settings::rest(&config).digest_interval;
    if let Some(mailer) = mailer.clone().filter(|_| interval > 0) {
        let (store, clock, public_url) = (store.clone(), clock.clone(), settings::public_url(&config.listen));
        tasks.spawn(Digests { store, clock, mailer, public_url, interval }.run(stop.clone()));
    }
    let parts = MetricSources {
        gateway: gateway.meter(),
        clock: clock.clone(),
        auth: auth.clone(),
        files: files.clone(),
        mail: mailer.map(|mailer| mailer.counters().clone()).unwrap_or_default(),
        rooms: rooms.clone(),
        notifier: notifications.notifier,
        store: opened.clone(),
        disks: Disks::watch(&config).context("can't watch the disk space")?,
        repeats: repeats.clone(),
        tracer,
        take_snapshot: Box::new(move || snapshots.snapshot()),
        certificates: settings::certificates(&config)?,
    };
    let metrics = Arc::new(Metrics::new(parts));
    if let Some(destination) = &config.telemetry.metrics {
        let collector = settings::collector(&config, destination)?;
        let every = Duration::from_secs(config.telemetry.metrics_s.into());
        let exporter = Exporter::new(collector).context("can't export metrics to telemetry.endpoint")?;
        tasks.spawn(metrics.clone().export(exporter, clock.clone(), every, stop.clone()));
    }
    let service = AdminService {
        store: store.clone(),
        auth,
        clock: clock.clone(),
        clock_check,
        retention: settings::actors(&config).retention,
        random,
        rooms: rooms.clone(),
        files: files.clone(),
        search: search.map(|search| search.indexer),
        public_url: settings::public_url(&config.listen),
        registration: settings::registration(config.auth.registration),
        cluster: Some(view),
        support: Some(Arc::new(SupportSources {
            configuration: config.chosen.clone(),
            metrics: metrics.clone(),
            repeats: repeats.clone(),
        })),
    };
    let admin =
        AdminServer { service, metrics, health: health.clone(), tasks: tasks.clone(), stop: stop.clone() };
    open_admin(&admin, &config).await?;
    tasks.spawn(log_repeats(repeats.clone(), stop.clone()));
    let cleanup = cleanup::run(
        store.clone(),
        clock.clone(),
        config.retention.activity_days.into(),
        config.store.folder.clone(),
    );
    tasks.spawn(stop.clone().run_until_cancelled_owned(cleanup));
    let erasing = erased_names::run(store.clone(), rooms.clone());
    let erasing = tasks.spawn(leaving.clone().run_until_cancelled_owned(erasing));
    // It goes on in the background if it takes longer.
    let _ = tokio::time::timeout(erased_names::HEAD_START, erasing).await;
    log_registration(config.auth.registration);
    health.set_started(true);
    // A server that can't join its cluster never gets ready, and still stops on a signal.
    let is_ready = tokio::select! {
        () = keep_ready(cluster.clone(), &health, &tasks, &leaving, gateway.send_away()) => true,
        _ = signals.next() => false,
    };
    let mut stop_delay = Duration::ZERO;
    if is_ready {
        tracing::info!(address = %gateway.local_addr(), folder = ?config.store.folder, "ready");
        output::stdout().print(&format!("Rookery is at {}/", settings::public_url(&config.listen)));
        manager.tell_ready();
        let is_interrupted = tokio::select! {
            signal = signals.next() => signal == SignalKind::interrupt(),
            () = leaving.cancelled() => false,
        };
        // SIGINT comes from Ctrl-C in a terminal: no load balancer needs the delay there.
        if !is_interrupted {
            stop_delay = Duration::from_secs(config.listen.stop_delay_s.into());
        }
    }
    leaving.cancel();
    manager.tell_stopping();
    tracing::info!("stopping: another signal ends this at once");
    health.set_ready(false);
    let stopping = async {
        let begun = Instant::now();
        if let Some(cluster) = &cluster {
            cluster_join::drain(cluster, &rooms, begun + ROOMS_STOP_TIMEOUT).await;
        }
        sleep_until(begun + stop_delay).await;
        let deadline = Instant::now() + STOP_TIMEOUT;
        let close_files = async {
            if let Some(files) = files.get() {
                // Uploads go on at another server, from where they are.
                let _ = timeout_at(deadline, files.close()).await;
            }
        };
        tokio::join!(close_files, gateway.stop(CLIENTS_STOP_TIMEOUT));
        stop.cancel();
        tasks.close();
        // Tasks that take longer are abandoned: what they were writing is not acknowledged.
        let _ = timeout_at(deadline, tasks.wait()).await;
        actors.stop(deadline.saturating_duration_since(Instant::now())).await;
        if let Some(cluster) = &cluster {
            cluster.leave().await;
        }
        opened.close().await;
    };
    tokio::select! {
        () = stopping => tracing::info!("stopped"),
        _ = signals.next() => tracing::warn!("another signal: ending at once"),
    }
    Ok(())
}

/// Reports this server as ready until it stops; in a cluster, only while the cluster considers it ready. Returns when the server
/// is ready for the first time, or stops.
async fn keep_ready(
    cluster: Option<Cluster>,
    health: &Health,
    tasks: &TaskTracker,
    leaving: &CancellationToken,
    send_away: impl Fn() + Send + Sync + 'static,
) {
    let Some(cluster) = cluster else { return health.set_ready(true) };
    let (first, was_ready) = tokio::sync::oneshot::channel::<()>();
    let (health, leaving) = (health.clone(), leaving.clone());
    tasks.spawn(async move {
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
                () = tokio::time::sleep(READY_POLL) => {}
            }
        }
    });
    // The task sends nothing: it drops the sender.
    let _ = was_ready.await;
}

/// Logs how often suppressed warnings and errors were repeated, and how many lines were dropped.
async fn log_repeats(repeats: LogThrottle, stop: CancellationToken) {
    while stop.run_until_cancelled(tokio::time::sleep(SUMMARY_INTERVAL)).await.is_some() {
        repeats.log_suppressed();
        output::log_dropped();
    }
}

/// Says who may create an account: many operators don't want the default.
fn log_registration(registration: config::Registration) {
    match registration {
        config::Registration::Open => {
            tracing::info!(
                "auth.registration is \"open\": everybody who reaches this server can create an account"
            );
        }
        config::Registration::Invited => {
            tracing::info!(
                "auth.registration is \"invited\": people need an invitation link to create an account"
            );
        }
        config::Registration::Closed => {
            tracing::info!("auth.registration is \"closed\": only administrators create accounts");
        }
    }
}

async fn open_admin(admin: &AdminServer, config: &Config) -> Result<()> {
    if let Some(path) = config.admin_socket() {
        admin.serve_socket(&path)?;
    }
    if let Some(address) = config.admin.address() {
        let address = admin.serve_tcp(address, &config.admin).await?;
        tracing::info!(%address, "health checks and metrics");
    }
    Ok(())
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
