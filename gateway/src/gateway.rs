//! Starts and stops everything that listens.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use actors::{Clock, Rooms, SecureRandom, Users};
use axum::Router;
use operations::{Operations, credentials::Identifier};
use telemetry::Tracer;
use tokio::sync::Semaphore;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    Counters, RestViews, SocketSettings,
    admission::AdmissionQueue,
    heartbeat::TimerWheel,
    limits::AddressLimiter,
    listener,
    listener::Listener,
    proxies::{ProxyName, TrustedProxy},
    send_tracer::SendTracer,
    session::{GatewayContext, Meter, SessionRegistry},
    tls::{Certificates, TlsError},
    view::ViewSources,
};

/// How long aborted connections may take to end.
const LAST_MOMENT: Duration = Duration::from_secs(1);

/// What a gateway needs.
pub struct GatewayParts {
    /// Handle to all rooms.
    pub rooms: Rooms,
    /// Handle to all connected users.
    pub users: Users,
    /// Checks credentials.
    pub identifier: Arc<dyn Identifier>,
    /// Answers all requests but WebSocket upgrades.
    pub router: Router,
    /// The forms of the REST API for errors, profiles and the items of views.
    pub views: RestViews,
    /// What views are read from, and what completes messages with a key. Without it, connections have neither.
    pub operations: Option<Arc<Operations>>,
    /// The wall clock.
    pub clock: Arc<dyn Clock>,
    /// Source of ids and secrets.
    pub random: Arc<dyn SecureRandom>,
    /// Traces messages.
    pub tracer: Tracer,
    /// Limits and timeouts.
    pub settings: SocketSettings,
}

/// Why a gateway does not start.
#[derive(Debug, thiserror::Error)]
pub enum GatewayStartError {
    /// The address is in use or not available.
    #[error("can't listen on {address}: {source}")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// The cause.
        source: io::Error,
    },
    /// The certificate can't be used.
    #[error("can't use TLS: {0}")]
    Tls(#[from] TlsError),
}

/// A running gateway. Stop it with [`Self::stop`].
pub struct Gateway {
    address: SocketAddr,
    context: Arc<GatewayContext>,
    certificates: Option<Arc<Certificates>>,
    tasks: TaskTracker,
    stop: CancellationToken,
    abort: CancellationToken,
    /// Timers and watchers, which outlive the sessions.
    background: TaskTracker,
    background_stop: CancellationToken,
}

impl Gateway {
    /// Starts to listen.
    ///
    /// # Errors
    /// When the address is in use or the certificate can't be used.
    pub async fn start(parts: GatewayParts) -> Result<Self, GatewayStartError> {
        let GatewayParts {
            rooms,
            users,
            identifier,
            router,
            views,
            operations,
            clock,
            random,
            tracer,
            settings,
        } = parts;
        for name in proxy_names(&settings) {
            name.resolve_first().await;
        }
        let at = settings.listen;
        let listen = |source| GatewayStartError::Listen { address: at, source };
        let certificates = settings.tls.clone().map(Certificates::load).transpose()?;
        let listener = listener::listen(&settings).map_err(listen)?;
        let address = listener.local_addr().map_err(listen)?;
        let counters = Arc::<Counters>::default();
        let uptime = counters.uptime;
        let timers = TimerWheel::new(uptime);
        let connections = AddressLimiter::new(settings.max_connections_per_address);
        let unidentified = AddressLimiter::new(settings.max_unidentified_per_address);
        let (settings, registry) = (Arc::new(settings), Arc::<SessionRegistry>::default());
        let send_tracer = Arc::new(SendTracer::new(tracer, counters.clone()));
        let scheduler = Arc::clone(rooms.scheduler());
        let start_queue = AdmissionQueue::for_sessions(&settings, &counters);
        let view_sources = operations.clone().map(|operations| {
            let (rooms, users, clock, start_queue) =
                (rooms.clone(), users.clone(), clock.clone(), start_queue.clone());
            Arc::new(ViewSources { operations, rooms, users, forms: views, clock, start_queue })
        });
        let context = GatewayContext {
            view_sources,
            rooms,
            users,
            identifier,
            operations,
            views,
            clock,
            random,
            settings,
            counters,
            send_tracer,
            scheduler,
            uptime,
            timers,
            registry,
            start_queue,
        };
        let gateway = Self {
            address,
            context: Arc::new(context),
            certificates: certificates.clone(),
            tasks: TaskTracker::new(),
            stop: CancellationToken::new(),
            abort: CancellationToken::new(),
            background: TaskTracker::new(),
            background_stop: CancellationToken::new(),
        };
        gateway.start_background();
        let listening = Listener {
            context: gateway.context.clone(),
            port: address.port(),
            transport_security: listener::transport_security(&gateway.context.settings),
            router,
            certificates,
            connections,
            unidentified,
            turned_away: Arc::new(Semaphore::new(listener::MAX_TURNED_AWAY)),
            refused_origins: Default::default(),
            untrusted_proxies: Default::default(),
            tasks: gateway.tasks.clone(),
            stop: gateway.stop.clone(),
            abort: gateway.abort.clone(),
        };
        gateway.tasks.spawn(Arc::new(listening).accept(listener));
        Ok(gateway)
    }

    fn start_background(&self) {
        let stop = || self.background_stop.clone();
        self.background.spawn(self.context.timers.clone().run(stop()));
        if let Some(certificates) = self.certificates.clone() {
            self.background.spawn(certificates.watch(stop()));
        }
        for name in proxy_names(&self.context.settings) {
            self.background.spawn(name.watch(stop()));
        }
    }

    /// The address that it listens on, with the actual port.
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }

    /// Counters for metrics.
    pub fn counters(&self) -> Arc<Counters> {
        self.context.counters.clone()
    }

    /// Metrics that can be read also while the gateway stops.
    pub fn meter(&self) -> Meter {
        Meter { counters: self.counters(), registry: self.context.registry.clone() }
    }

    /// A function that asks all clients to reconnect, for when another server may serve them better. The gateway goes
    /// on accepting connections.
    pub fn send_away(&self) -> impl Fn() + Send + Sync + 'static {
        let context = Arc::clone(&self.context);
        move || context.registry.ask_to_reconnect(context.settings.return_spread)
    }

    /// A function that asks at most this many clients to reconnect at once, in the hope that they reach another server.
    pub fn move_clients(&self) -> impl Fn(usize) + Send + Sync + use<> {
        let context = Arc::clone(&self.context);
        move |clients| context.counters.rebalanced.add(context.registry.ask_some_to_reconnect(clients))
    }

    /// A function that reads the certificate and its key again, and logs the result. Open connections stay.
    pub fn reload_certificate(&self) -> impl Fn() + Send + Sync + 'static {
        let certificates = self.certificates.clone();
        move || certificates.iter().for_each(|certificates| certificates.reload())
    }

    /// Stops accepting connections, tells every client when to reconnect, and waits until all have gone, at most for
    /// `deadline`.
    pub async fn stop(self, deadline: Duration) {
        self.stop.cancel();
        self.tasks.close();
        self.context.registry.stop(self.context.settings.return_spread);
        if tokio::time::timeout(deadline, self.tasks.wait()).await.is_err() {
            tracing::warn!(tasks = self.tasks.len(), "some connections did not close in time: aborting them");
            self.abort.cancel();
            self.context.registry.kill();
            // What is left after that holds nothing that would be lost.
            let _ = tokio::time::timeout(LAST_MOMENT, self.tasks.wait()).await;
        }
        self.background_stop.cancel();
        self.background.close();
        self.background.wait().await;
    }
}

fn proxy_names(settings: &SocketSettings) -> Vec<Arc<ProxyName>> {
    settings.trusted_proxies.iter().filter_map(TrustedProxy::name).collect()
}

/// Without [`Self::stop`], all connections are aborted.
impl Drop for Gateway {
    fn drop(&mut self) {
        self.stop.cancel();
        self.abort.cancel();
        self.context.registry.kill();
        self.background_stop.cancel();
    }
}
