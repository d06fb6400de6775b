//! State shared by the link actor, the senders and the background tasks of the links.

use std::{
    net::SocketAddr,
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use actors::PeerId;
use dashmap::DashMap;
use ractor::ActorRef;
use ractor_cluster::NodeServerMessage;
use tokio::sync::Notify;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use super::{
    message::LinkMessage,
    peer::Peer,
    queue::BATCH_DELAY,
    settings::{LinkHandler, LinkSettings},
    state::ConnectionId,
    stats::LinksStats,
    stream::ConnectionInfo,
};
use crate::NodeName;

/// Live nodes and the addresses on which they accept links.
pub(crate) type LiveNodes = Vec<(NodeName, SocketAddr)>;

pub(crate) struct LinkContext {
    pub(crate) settings: LinkSettings,
    pub(crate) handler: Arc<dyn LinkHandler>,
    started: Instant,
    /// Live nodes other than this one.
    pub(crate) peers: DashMap<PeerId, Arc<Peer>>,
    /// Open connections.
    pub(crate) connections: DashMap<ConnectionId, Arc<ConnectionInfo>>,
    /// The latest list of live nodes, until the link actor takes it.
    live: Mutex<Option<LiveNodes>>,
    /// A `Tick` is in the link actor's mailbox.
    pub(crate) tick_requested: AtomicBool,
    /// `flush_batches` has been notified and has not run yet.
    pub(crate) flush_requested: AtomicBool,
    pub(crate) flush_notify: Notify,
    pub(crate) actors: OnceLock<LinkActors>,
    pub(crate) tasks: TaskTracker,
    pub(crate) stop: CancellationToken,
    /// Cancelled when the links have ended, for whatever reason.
    pub(crate) ended: CancellationToken,
    /// The counts of rare events. Its list of peers stays empty.
    totals: Mutex<LinksStats>,
}

/// The actors of the links. Set once all of them have started.
pub(crate) struct LinkActors {
    pub(crate) link: ActorRef<LinkMessage>,
    pub(crate) server: ActorRef<NodeServerMessage>,
}

impl LinkContext {
    pub(crate) fn new(settings: LinkSettings, handler: Arc<dyn LinkHandler>) -> Arc<Self> {
        Arc::new(Self {
            settings,
            handler,
            started: Instant::now(),
            peers: DashMap::new(),
            connections: DashMap::new(),
            live: Mutex::default(),
            tick_requested: AtomicBool::new(false),
            flush_requested: AtomicBool::new(false),
            flush_notify: Notify::new(),
            actors: OnceLock::new(),
            tasks: TaskTracker::new(),
            stop: CancellationToken::new(),
            ended: CancellationToken::new(),
            totals: Mutex::default(),
        })
    }

    /// Time since the links were started. All times in this module use this clock.
    pub(crate) fn now(&self) -> Duration {
        self.started.elapsed()
    }

    pub(crate) fn totals(&self) -> MutexGuard<'_, LinksStats> {
        self.totals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a task that ends when the links stop.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.tasks.spawn(self.stop.clone().run_until_cancelled_owned(task));
    }

    pub(crate) fn cast(&self, message: LinkMessage) {
        if let Some(actors) = self.actors.get() {
            let _ = actors.link.cast(message);
        }
    }

    /// Asks the link actor to check its timeouts and the list of live nodes. At most one request is pending, because
    /// the actor may be busy with a slow handler.
    pub(crate) fn request_tick(&self) {
        if !self.tick_requested.swap(true, Ordering::AcqRel) {
            self.cast(LinkMessage::Tick);
        }
    }

    pub(crate) fn request_flush(&self) {
        if !self.flush_requested.swap(true, Ordering::AcqRel) {
            self.flush_notify.notify_one();
        }
    }

    pub(crate) fn set_live(&self, live: LiveNodes) {
        *self.live.lock().unwrap_or_else(PoisonError::into_inner) = Some(live);
        self.request_tick();
    }

    pub(crate) fn take_live(&self) -> Option<LiveNodes> {
        let live = self.live.lock().unwrap_or_else(PoisonError::into_inner).take();
        for (name, _) in live.iter().flatten().filter(|(name, _)| name.id() != self.settings.name.id()) {
            self.peers.entry(name.peer()).or_insert_with(|| Arc::new(Peer::new(name.clone())));
        }
        live
    }

    /// Removes the peers that are not live.
    pub(crate) fn keep_peers(&self, live: &LiveNodes) {
        self.peers.retain(|_, peer| live.iter().any(|(name, _)| *name == peer.name));
    }
}

/// Sends batches that are not full once their delay has passed.
pub(crate) async fn flush_batches(shared: Arc<LinkContext>) {
    while shared.stop.run_until_cancelled(shared.flush_notify.notified()).await.is_some() {
        let mut wait = Some(BATCH_DELAY);
        while let Some(time) = wait {
            tokio::time::sleep(time).await;
            shared.flush_requested.store(false, Ordering::Release);
            let now = shared.now();
            wait = shared.peers.iter().filter_map(|peer| peer.send_due(now)).min().map(|due| due - now);
        }
    }
}

/// Sends heartbeats, and triggers the link actor's ticks. Separate from the actor, so that a slow handler does not make
/// this node look dead.
pub(crate) async fn send_heartbeats(shared: Arc<LinkContext>) {
    let timeouts = shared.settings.timeouts;
    let mut ticks = tokio::time::interval(timeouts.tick());
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut next = Duration::ZERO;
    while shared.stop.run_until_cancelled(ticks.tick()).await.is_some() {
        shared.request_tick();
        let now = shared.now();
        if now >= next {
            next = now + timeouts.heartbeat;
            for peer in &shared.peers {
                peer.send_heartbeat(now, false);
            }
        }
    }
}
