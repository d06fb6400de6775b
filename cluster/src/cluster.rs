//! Runs a node as a cluster member, from joining to leaving: gossip, links and presence.
//!
//! One task, the event loop, makes all decisions. It receives membership changes and presence values from gossip,
//! presence requests from links, and timer ticks. Actors receive events through [`ClusterHandler`] and call the cluster
//! through [`ClusterPeers`].

mod counters;
mod event_loop;

use std::{
    collections::{BTreeSet, HashMap},
    net::{IpAddr, SocketAddr},
    sync::{Arc, PoisonError, atomic::Ordering},
    time::Duration,
};

use actors::{Clock, ClusterHandler, SecureRandom};
use tokio::{
    sync::{Notify, mpsc, watch},
    time::Instant,
};
use tokio_util::task::AbortOnDropHandle;

use self::{
    counters::NodeCounters,
    event_loop::{EventLoop, LINK_EVENTS, LinkEventForwarder},
};
pub use self::{counters::PresenceStats, event_loop::LoadSource};
use crate::{
    ClusterPeers, NodeName,
    advice::{GatewayEndpoint, gateway_endpoints},
    database_watch::DatabaseWatch,
    early_states::EarlyStates,
    gossip::{self, ClusterSecrets, Gossip, KnownNode, MembershipView, NodeMetadata, NodeRole, NodeState},
    link::{LinkSettings, Links, LinksStats, NodeTls},
    presence::Directory,
    readiness::ReadinessPolicy,
    silence::{SilenceDetector, SilenceStats},
    suspects::SuspectedPeers,
};

/// Time limit for sending the queued messages of links, and again for closing the links, when this node leaves.
const LEAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// What a node needs to join a cluster.
pub struct ClusterSettings {
    /// Name and generation of this node.
    pub name: NodeName,
    /// UDP address that gossip listens on.
    pub gossip: SocketAddr,
    /// TCP address that links listen on.
    pub link: SocketAddr,
    /// IP address under which other nodes reach both.
    pub advertise: IpAddr,
    /// Addresses of nodes to contact first, as `host:port`. Names are resolved again periodically.
    pub seeds: Vec<String>,
    /// Identifies the cluster: nodes with another id ignore this one.
    pub cluster_id: String,
    /// The secrets that authenticate and encrypt gossip.
    pub secrets: ClusterSecrets,
    /// Time between two rounds of gossip, 20 ms to 1 s.
    pub interval: Duration,
    /// What may be placed on this node.
    pub roles: Vec<NodeRole>,
    /// Public URL of this node, for operators.
    pub public: Option<String>,
    /// WebSocket URL of this node, to which all nodes may direct clients. `None`: no clients are directed here.
    pub socket: Option<String>,
    /// Availability zone of this node.
    pub zone: Option<String>,
    /// Version of the program, for operators.
    pub build: String,
    /// TLS certificates for links.
    pub tls: NodeTls,
    /// Wall clock.
    pub clock: Arc<dyn Clock>,
    /// Source of random numbers.
    pub random: Arc<dyn SecureRandom>,
}

/// Why a node could not join the cluster.
#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// Gossip could not start.
    #[error(transparent)]
    Gossip(#[from] gossip::GossipStartError),
    /// The listener for links could not start.
    #[error(transparent)]
    Link(#[from] crate::link::LinkStartError),
}

/// This node's membership in the cluster. Cheap to clone; the event loop ends with the last clone.
#[derive(Clone)]
pub struct Cluster {
    gossip: Gossip,
    peers: Arc<ClusterPeers>,
    counters: Arc<NodeCounters>,
    database_responses: Arc<Notify>,
    outdated: watch::Sender<Option<NodeName>>,
    task: Arc<AbortOnDropHandle<()>>,
}

impl Cluster {
    /// Joins the cluster. The node accepts rooms and users once [`Self::is_ready`] returns true.
    ///
    /// # Errors
    /// When an address can't be bound, or a certificate can't be read.
    pub async fn join(
        settings: ClusterSettings,
        peers: Arc<ClusterPeers>,
        handler: Arc<dyn ClusterHandler>,
        load: LoadSource,
    ) -> Result<Self, JoinError> {
        let (events, link_events) = mpsc::channel(LINK_EVENTS);
        let forwarder = Arc::new(LinkEventForwarder { handler: Arc::clone(&handler), events });
        let mut link = LinkSettings::new(
            settings.name.clone(),
            settings.link,
            &settings.cluster_id,
            settings.tls.clone(),
            Arc::clone(&settings.random),
        );
        let links = Links::start(link.clone(), Arc::clone(&forwarder) as _).await?;
        // After a restart of gossip, links start again on the same port: with port 0 they would get another one.
        link.listen = links.local_addr();
        let (events, gossip_events) = mpsc::channel(gossip::EVENTS);
        let interval = settings.interval;
        let directory = Directory::new(&settings.name, settings.random.bits() as u64);
        let clock = Arc::clone(&settings.clock);
        let gossip = Gossip::start(gossip_settings(settings, links.local_addr()), events)?;
        peers.set_links(Some(links));
        let counters = Arc::new(NodeCounters::default());
        let database_responses = Arc::new(Notify::new());
        let outdated = watch::Sender::new(None);
        let event_loop = EventLoop {
            gossip: gossip.clone(),
            peers: Arc::clone(&peers),
            handler,
            forwarder,
            link_settings: link,
            clock,
            directory,
            values: HashMap::new(),
            suspects: SuspectedPeers::default(),
            silence: SilenceDetector::default(),
            early_states: EarlyStates::default(),
            told_state: NodeState::Joining,
            counters: Arc::clone(&counters),
            load,
            readiness: ReadinessPolicy::new(Duration::ZERO),
            database: DatabaseWatch::default(),
            database_responses: Arc::clone(&database_responses),
            outdated: outdated.clone(),
            started_at: Instant::now(),
        };
        let task = tokio::spawn(event_loop.run(gossip_events, link_events, interval));
        let task = Arc::new(AbortOnDropHandle::new(task));
        Ok(Self { gossip, peers, counters, database_responses, outdated, task })
    }

    /// The bound address of gossip.
    pub fn gossip_addr(&self) -> SocketAddr {
        self.gossip.address()
    }

    /// The current members as this node sees them.
    pub fn view(&self) -> Arc<MembershipView> {
        self.gossip.view()
    }

    /// The nodes that are alive, and those that have died in the last minutes.
    pub fn known_nodes(&self) -> BTreeSet<KnownNode> {
        self.gossip.known_nodes()
    }

    /// The ids of the silent nodes that keep this node isolated.
    pub fn missing_nodes(&self) -> Vec<Arc<str>> {
        self.gossip.missing_nodes()
    }

    /// Continues without these missing nodes. The caller knows that they serve nobody.
    pub fn give_up_on(&self, gone: Vec<Arc<str>>) {
        self.gossip.give_up_on(gone);
    }

    /// State and counters of the links; `None` before they start and after they stop.
    pub fn links(&self) -> Option<LinksStats> {
        self.peers.links().map(|links| links.stats())
    }

    /// Counters and gauges of gossip.
    pub fn gossip(&self) -> Arc<gossip::GossipMetrics> {
        self.gossip.metrics()
    }

    /// Counters and gauges of presence.
    pub fn presence(&self) -> PresenceStats {
        *self.counters.presence.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How often nodes were found to be silent.
    pub fn silence(&self) -> SilenceStats {
        *self.counters.silence.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether this node may serve clients: it is linked to enough other nodes, has the presence of their users, is not
    /// isolated from the majority or cut off from the database, and its event loop runs.
    pub fn is_ready(&self) -> bool {
        self.counters.is_ready.load(Ordering::Relaxed) && !self.view().isolated && !self.task.is_finished()
    }

    /// Waits until gossip has found a node that is older than the previous release, and returns its name.
    pub async fn outdated_node(&self) -> NodeName {
        let mut outdated = self.outdated.subscribe();
        loop {
            if let Some(name) = outdated.borrow_and_update().clone() {
                return name;
            }
            outdated.changed().await.expect("this handle is a sender");
        }
    }

    /// The database has responded to this node. From the first call on, it has to be repeated about twice a second while
    /// the database responds: otherwise this node gives up its rooms if others reach the database.
    pub fn database_responded(&self) {
        self.database_responses.notify_one();
    }

    /// Whether this node is not ready because it was cut off from the database while others reached it.
    pub fn has_lost_database(&self) -> bool {
        self.counters.has_lost_database.load(Ordering::Relaxed)
    }

    /// The node on which a key is placed. `None` while this node is isolated, or if no node is ready.
    pub fn home(&self, key: u128) -> Option<NodeName> {
        let peer = actors::Peers::home(&*self.peers, key)?;
        self.peers.name(peer)
    }

    /// The nodes that clients may be directed to: ready gateways with a WebSocket URL that this node has a working link
    /// to, and this node itself. Empty while this node is isolated.
    pub fn gateway_endpoints(&self) -> Vec<GatewayEndpoint> {
        let links = self.peers.links();
        gateway_endpoints(&self.view(), |peer| links.as_ref().is_some_and(|links| links.is_ready(peer)))
    }

    /// Announces this node as draining: nothing new is placed on it, and its rooms and users move to other nodes.
    pub fn drain(&self) {
        self.gossip.set_state(NodeState::Draining);
    }

    /// Sends the queued messages, announces that this node leaves, and stops gossip and links.
    pub async fn leave(&self) {
        if let Some(links) = self.peers.links() {
            links.flush(LEAVE_TIMEOUT).await;
        }
        self.gossip.stop().await;
        if let Some(links) = self.peers.links() {
            self.peers.set_links(None);
            links.stop(LEAVE_TIMEOUT).await;
        }
    }
}

fn gossip_settings(settings: ClusterSettings, link: SocketAddr) -> gossip::GossipSettings {
    let meta = NodeMetadata {
        protocol: gossip::PROTOCOL,
        build: settings.build,
        roles: settings.roles,
        link: SocketAddr::new(settings.advertise, link.port()),
        public: settings.public,
        socket: settings.socket,
        zone: settings.zone,
        messages: actors::peers::KNOWN_MESSAGES,
    };
    gossip::GossipSettings {
        name: settings.name,
        listen: settings.gossip,
        advertise: SocketAddr::new(settings.advertise, settings.gossip.port()),
        seeds: settings.seeds,
        cluster_id: settings.cluster_id,
        secrets: settings.secrets,
        interval: settings.interval,
        meta,
        clock: settings.clock,
        random: settings.random,
    }
}
