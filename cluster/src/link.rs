//! Encrypted links between nodes. Messages arrive in order and at most once. Built on the sessions of ractor_cluster.
//!
//! ```text
//! send ─► Peer: LinkQueue ─batch─► local proxy of the remote link actor ─session, TLS─► LinkActor ─► LinkHandler
//!              ▲ credit                                                                     │
//!              └──────────────────────── heartbeat: bytes consumed ◄────────────────────────┘
//! ```
//!
//! In reading order:
//!
//! * [`frame`]: the wire format;
//! * [`queue`]: the send queue: batching and flow control;
//! * [`state`]: the state machine: which nodes to dial, and when a link is up, suspended or closed;
//! * [`actor`]: the only remotable actor; it carries out what `state` decides;
//! * [`peer`]: the handle through which senders reach one node;
//! * [`connect`], [`stream`], [`tls`]: connections, their timeouts and their authentication;
//! * [`relay`]: links relayed through a third node when there is no direct connection.
//!
//! ractor_cluster provides sessions, message delivery to remote actors, and authentication by a shared cookie. The
//! cookie here is the cluster id, which prevents misconfiguration and is not a secret; TLS certificates authenticate
//! the nodes. ractor_cluster has no backpressure, does not reconnect and does not detect a silent peer, so this module
//! does. It also creates a proxy for every remotable actor on every node, which is why there is only one such actor.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use actors::{
    PeerId,
    peers::{LinkUnavailable, Priority},
};
use bytes::Bytes;
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef};
use ractor_cluster::{NodeServer, NodeServerMessage, node::NodeConnectionMode};
use telemetry::TraceContext;
use tokio::net::TcpListener;

mod actor;
mod connect;
mod context;
mod frame;
mod message;
mod peer;
mod queue;
mod relay;
mod settings;
mod socket;
mod state;
mod stats;
mod stream;
mod timeouts;
mod tls;

pub use frame::MAX_PAYLOAD_BYTES;
#[cfg(fuzzing)]
pub use frame::read_all;
pub use queue::LinkLimits;
pub use settings::{LinkHandler, LinkSettings};
pub use state::LinkPhase;
pub use stats::{LinkStats, LinksStats};
pub use timeouts::LinkTimeouts;
pub use tls::{ANY_NODE, NodeTls, NodeTlsFiles, TlsError};

use crate::NodeName;
use actor::{LinkActor, SessionObserver, actor_name};
use context::{LinkActors, LinkContext};
use message::LinkMessage;

/// Longest frame that a session reads, in bytes: a batch and the library's envelope. A peer that sends a longer one is
/// disconnected.
const MAX_READ_BYTES: u64 = 2 * frame::MAX_FRAME_BYTES as u64;

/// Timeout for each shutdown step that does not wait for queued messages.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Interval at which [`Links::flush`] checks whether all messages were handled.
const FLUSH_POLL: Duration = Duration::from_millis(5);

/// Why links could not be started.
#[derive(Debug, thiserror::Error)]
pub enum LinkStartError {
    /// The listen address is not available.
    #[error("can't listen for links on {0}: {1}")]
    Listen(SocketAddr, io::Error),
    /// An actor could not be spawned: links with the same node name already run in this process.
    #[error(transparent)]
    Spawn(#[from] ractor::SpawnErr),
}

/// The links of this node to all other nodes. Cheap to clone. They run until [`Self::stop`], under one generation of
/// the node name. To change the generation, stop them and start new ones.
#[derive(Clone)]
pub struct Links {
    shared: Arc<LinkContext>,
    root: ActorCell,
    local_addr: SocketAddr,
}

impl Links {
    /// Starts to listen for other nodes. Dials none before [`Self::set_live`] is called.
    ///
    /// # Errors
    /// When the address is in use, or links with the same node name already run in this process.
    pub async fn start(
        settings: LinkSettings,
        handler: Arc<dyn LinkHandler>,
    ) -> Result<Self, LinkStartError> {
        let cannot = |error| LinkStartError::Listen(settings.listen, error);
        let listener = TcpListener::bind(settings.listen).await.map_err(cannot)?;
        let local_addr = listener.local_addr().map_err(cannot)?;
        let shared = LinkContext::new(settings, handler);
        let root = start_actors(&shared).await?;
        shared.tasks.spawn(connect::accept(Arc::clone(&shared), listener));
        shared.tasks.spawn(context::send_heartbeats(Arc::clone(&shared)));
        shared.tasks.spawn(context::flush_batches(Arc::clone(&shared)));
        Ok(Self { shared, root, local_addr })
    }

    /// The address on which this node accepts links.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Sets the nodes to link with: all live nodes according to gossip, with their link addresses. This node itself is
    /// ignored. Links to nodes that are not in the list are closed.
    pub fn set_live(&self, live: Vec<(NodeName, SocketAddr)>) {
        self.shared.set_live(live);
    }

    /// Queues a message for a peer. Never waits for the network; the queue's lock is held at most while a batch is
    /// copied.
    ///
    /// # Errors
    /// When the message was not queued: the link is down or suspended, its queue is full, or the message is longer than
    /// [`MAX_PAYLOAD_BYTES`]. A best-effort message can still be dropped after it was queued.
    pub fn send(
        &self,
        to: PeerId,
        priority: Priority,
        message: Bytes,
        trace: TraceContext,
    ) -> Result<(), LinkUnavailable> {
        if message.len() > MAX_PAYLOAD_BYTES {
            self.shared.totals().oversized += 1;
            return Err(LinkUnavailable);
        }
        let peer = self.shared.peers.get(&to).ok_or(LinkUnavailable)?;
        if peer.send(self.shared.now(), priority, message, trace)?.is_some() {
            self.shared.request_flush();
        }
        Ok(())
    }

    /// Sets the period of small batches, if it is longer than the usual millisecond. Applies to the links that are up.
    pub fn set_pause(&self, pause: Duration) {
        self.shared.peers.iter().for_each(|peer| peer.set_pause(pause));
    }

    /// Whether messages can be sent to this peer now.
    pub fn is_ready(&self, peer: PeerId) -> bool {
        self.shared.peers.get(&peer).is_some_and(|peer| peer.phase() == LinkPhase::Ready)
    }

    /// Waits until all peers have handled the messages queued for them, for at most `deadline`. Returns false on
    /// timeout.
    pub async fn flush(&self, deadline: Duration) -> bool {
        let done = async {
            while !self.check_flushed() {
                tokio::time::sleep(FLUSH_POLL).await;
            }
        };
        tokio::time::timeout(deadline, done).await.is_ok()
    }

    fn check_flushed(&self) -> bool {
        let now = self.shared.now();
        let mut done = true;
        for peer in self.shared.peers.iter().filter(|peer| !peer.is_drained()) {
            done = false;
            peer.skip_delay(now);
            peer.send_heartbeat(now, true);
        }
        done
    }

    /// Flushes for at most `deadline`, then closes all links and the listener.
    pub async fn stop(&self, deadline: Duration) {
        if !self.flush(deadline).await {
            tracing::warn!("links stopped before all messages were handled");
        }
        self.shared.stop.cancel();
        self.shared.cast(LinkMessage::Stop);
        if let Some(actors) = self.shared.actors.get() {
            // Draining handles all messages already in the mailbox, including the `Stop` sent above.
            let _ = actors.link.drain_and_wait(Some(STOP_TIMEOUT)).await;
            let _ = actors.server.stop_and_wait(None, Some(STOP_TIMEOUT)).await;
        }
        for connection in &self.shared.connections {
            connection.closed.cancel();
        }
        self.root.stop(None);
        self.shared.tasks.close();
        let _ = tokio::time::timeout(STOP_TIMEOUT, self.shared.tasks.wait()).await;
        let _ = tokio::time::timeout(STOP_TIMEOUT, self.shared.ended.cancelled()).await;
    }

    /// Completes when the links have ended: after [`Self::stop`], or because one of their actors failed unexpectedly.
    /// After a failure, the owner must start new links with a new generation.
    pub async fn ended(&self) {
        self.shared.ended.cancelled().await;
    }

    /// Current statistics of all links.
    pub fn stats(&self) -> LinksStats {
        let mut peers: Vec<_> = self.shared.peers.iter().map(|peer| stats::of(&peer)).collect();
        peers.sort_by(|a, b| a.name.cmp(&b.name));
        LinksStats { peers, ..self.shared.totals().clone() }
    }
}

/// Names of the actors in this process that other nodes can send to. Only the link actor should be listed:
/// ractor_cluster creates a proxy for each of them on every node.
pub fn remotable() -> Vec<String> {
    let all = ractor::registry::get_all_pids().into_iter();
    all.filter(ActorCell::supports_remoting).map(|actor| actor.get_name().unwrap_or_default()).collect()
}

async fn start_actors(shared: &Arc<LinkContext>) -> Result<ActorCell, ractor::SpawnErr> {
    #[expect(clippy::disallowed_methods, reason = "the root has no supervisor; Links::ended reports its end")]
    let (root, _) = LinkSupervisor::spawn(None, LinkSupervisor(Arc::clone(shared)), ()).await?;
    let root = root.get_cell();
    let started = start_children(shared, &root).await;
    if started.is_err() {
        root.stop(None);
    }
    started.map(|()| root)
}

async fn start_children(shared: &Arc<LinkContext>, root: &ActorCell) -> Result<(), ractor::SpawnErr> {
    let settings = &shared.settings;
    let name = actor_name(&settings.name);
    let (link, _) =
        LinkActor::spawn_linked(Some(name), LinkActor(Arc::clone(shared)), (), root.clone()).await?;
    let (server, _) = NodeServer::spawn_linked(None, node_server(settings), (), root.clone()).await?;
    let subscription = Box::new(SessionObserver(link.clone()));
    let subscribe = NodeServerMessage::SubscribeToEvents { id: "links".to_owned(), subscription };
    let _ = server.cast(subscribe);
    let _ = shared.actors.set(LinkActors { link, server });
    Ok(())
}

/// The library always opens a plain-text listener of its own. It is bound to a random loopback port, and
/// [`SessionObserver`] closes any connection that arrives there.
fn node_server(settings: &LinkSettings) -> NodeServer {
    NodeServer::new(
        0,
        settings.cluster_id.clone(),
        settings.name.to_string(),
        // The library treats nodes with the same host and port as one node. The node id is unique, so it is passed as
        // the host.
        settings.name.id().to_owned(),
        None,
        Some(NodeConnectionMode::Isolated),
    )
    .with_listen_addr(std::net::Ipv4Addr::LOCALHOST.into())
    .with_max_inbound_frame_size(MAX_READ_BYTES)
}

/// Supervises the link actor and the node server. Neither works without the other, so both stop when one fails.
struct LinkSupervisor(Arc<LinkContext>);

impl Actor for LinkSupervisor {
    type Msg = NoMessage;
    type State = ();
    type Arguments = ();

    async fn pre_start(&self, _: ActorRef<NoMessage>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<NoMessage>, (): &mut ()) -> Result<(), ActorProcessingErr> {
        if !self.0.stop.is_cancelled() {
            tracing::error!("an actor of the links failed: all links were closed");
        }
        self.0.stop.cancel();
        self.0.ended.cancel();
        Ok(())
    }
}

/// The supervisor receives no messages.
enum NoMessage {}

impl ractor::Message for NoMessage {}

#[cfg(test)]
mod compatibility;
#[cfg(test)]
mod live_tests;
