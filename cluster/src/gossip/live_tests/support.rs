//! Nodes for tests, and a cluster member that consists only of the codec and encryption.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Instant,
};

use actors::{Clock, SecureRandom};
use protocol::Millis;
use tokio::net::UdpSocket;

use super::{
    super::{codec::Codec, seal::Sealer},
    *,
};
use crate::NodeName;

/// Half of the default interval, so that a node is declared dead after 1.7 s.
pub(super) const FAST: Duration = Duration::from_millis(100);

const DEADLINE: Duration = Duration::from_secs(60);

const CLUSTER: &str = "test";

/// A fixed start time plus the time since the test started.
struct TestClock(Instant);

const START: Millis = 1_800_000_000_000;

impl Clock for TestClock {
    fn now(&self) -> Millis {
        START + self.0.elapsed().as_millis() as u64
    }

    fn uptime(&self) -> Duration {
        self.0.elapsed()
    }
}

struct CountingRandom(AtomicU64);

impl SecureRandom for CountingRandom {
    fn bits(&self) -> u128 {
        u128::from(self.0.fetch_add(1, Ordering::Relaxed))
    }
}

pub(super) fn secret(id: u8) -> ClusterSecret {
    ClusterSecret::new(id, &[id; 32]).unwrap()
}

/// The first secret is the current one.
pub(super) fn secrets(ids: &[u8]) -> ClusterSecrets {
    ClusterSecrets { current: secret(ids[0]), also: ids.get(1).copied().map(secret) }
}

pub(super) struct TestCluster {
    clock: Arc<TestClock>,
    random: Arc<CountingRandom>,
    seeds: Vec<String>,
    last_number: u64,
}

impl Default for TestCluster {
    fn default() -> Self {
        let clock = Arc::new(TestClock(Instant::now()));
        Self { clock, random: Arc::new(CountingRandom(AtomicU64::new(1))), seeds: Vec::new(), last_number: 0 }
    }
}

impl TestCluster {
    pub(super) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    pub(super) fn settings(&mut self, id: &str) -> GossipSettings {
        let any_port = "127.0.0.1:0".parse().unwrap();
        GossipSettings {
            name: NodeName::new(id, self.next_number()).unwrap(),
            listen: any_port,
            advertise: any_port,
            seeds: self.seeds.clone(),
            cluster_id: CLUSTER.into(),
            secrets: secrets(&[1]),
            interval: FAST,
            meta: NodeMetadata {
                protocol: PROTOCOL,
                build: "test".into(),
                roles: vec![NodeRole::Rooms, NodeRole::Gateway],
                link: "127.0.0.1:1".parse().unwrap(),
                public: Some("https://chat.example".into()),
                socket: Some("wss://a.chat.example/v1/socket".into()),
                zone: None,
                messages: actors::peers::KNOWN_MESSAGES,
            },
            clock: self.clock.clone(),
            random: self.random.clone(),
        }
    }

    pub(super) async fn start(&mut self, id: &str) -> Node {
        self.start_with(id, |_| {}).await
    }

    /// Starts a node, and waits until its view contains itself.
    pub(super) async fn start_with(&mut self, id: &str, change: impl FnOnce(&mut GossipSettings)) -> Node {
        let mut settings = self.settings(id);
        change(&mut settings);
        let (sender, events) = mpsc::channel(EVENTS);
        let gossip = Gossip::start(settings, sender).unwrap();
        if self.seeds.len() < 2 {
            self.seeds.push(gossip.address().to_string());
        }
        let node = Node { gossip, events };
        node.until("the node sees itself", |view| view.member(&view.me).is_some()).await;
        node
    }

    /// Starts nodes, and waits until each sees all others.
    pub(super) async fn start_all(&mut self, ids: &[&str]) -> Vec<Node> {
        let mut nodes = Vec::new();
        for id in ids {
            nodes.push(self.start(id).await);
        }
        for node in &nodes {
            node.until("all nodes are members", |view| view.members.len() == ids.len()).await;
        }
        nodes
    }
}

pub(super) struct Node {
    pub(super) gossip: Gossip,
    events: mpsc::Receiver<GossipEvent>,
}

impl Node {
    /// Waits until the view fulfils the condition.
    pub(super) async fn until(&self, what: &str, mut condition: impl FnMut(&MembershipView) -> bool) {
        let mut views = self.gossip.views();
        let waited = tokio::time::timeout(DEADLINE, views.wait_for(|view| condition(view))).await.map(drop);
        assert!(waited.is_ok(), "{what}: {:?}", self.gossip.view());
    }

    /// Waits until the metrics fulfil the condition.
    pub(super) async fn wait(&self, what: &str, mut condition: impl FnMut(&GossipMetrics) -> bool) {
        let metrics = self.gossip.metrics();
        let started_at = Instant::now();
        while !condition(&metrics) {
            assert!(started_at.elapsed() < DEADLINE, "{what}: {metrics:?}");
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    }

    /// Waits for an event.
    pub(super) async fn until_event(&mut self, mut condition: impl FnMut(&GossipEvent) -> bool) {
        while !condition(&self.next().await) {}
    }

    /// The membership changes up to and including this one.
    pub(super) async fn changes_until(&mut self, last: &MembershipChange) -> Vec<MembershipChange> {
        let mut changes = Vec::new();
        while changes.last() != Some(last) {
            if let GossipEvent::Membership(change) = self.next().await {
                changes.push(change);
            }
        }
        changes
    }

    /// The events that were not received yet.
    pub(super) fn pending_events(&mut self) -> Vec<GossipEvent> {
        std::iter::from_fn(|| self.events.try_recv().ok()).collect()
    }

    /// The next published value, with the node's id and the key.
    pub(super) async fn next_value(&mut self) -> (String, String, String) {
        loop {
            if let GossipEvent::Value { node, key, value } = self.next().await {
                return (node.id().to_owned(), key.into(), value.into());
            }
        }
    }

    async fn next(&mut self) -> GossipEvent {
        let event = tokio::time::timeout(DEADLINE, self.events.recv()).await;
        event.expect("an event before the deadline").expect("gossip is running")
    }
}

/// Sends datagrams that are too short, too long or of an unknown version.
pub(super) async fn send_invalid_datagrams(to: SocketAddr) {
    let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    for datagram in [&[1; 5][..], &[1; 2_000], &[9; 200], &[0; 200]] {
        socket.send_to(datagram, to).await.unwrap();
    }
}

/// A cluster member that sends single messages and runs no gossip.
pub(super) struct Member {
    socket: UdpSocket,
    codec: Codec,
    sealer: Sealer,
}

impl Member {
    pub(super) async fn new() -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        Self { socket, codec: Codec::open().await.unwrap(), sealer: Sealer::new(u64::MAX) }
    }

    pub(super) fn seal(&mut self, to: SocketAddr, message: &[u8]) -> Vec<Vec<u8>> {
        self.sealer.seal(&GossipKeys::new(CLUSTER, &secrets(&[1])), to, START + 15_000, message).unwrap()
    }

    /// The first message of a node that knows no others.
    pub(super) async fn syn(&mut self, to: SocketAddr) -> Vec<Vec<u8>> {
        // Magic number, protocol version 0, SYN, no nodes, cluster id.
        let mut bytes = 45_139_u16.to_le_bytes().to_vec();
        bytes.extend([0, 0, 0, 0]);
        bytes.extend((CLUSTER.len() as u16).to_le_bytes());
        bytes.extend(CLUSTER.as_bytes());
        let envelope = self.codec.decode(&bytes).await.unwrap();
        let encoded = self.codec.encode(envelope).await.unwrap();
        self.seal(to, &encoded)
    }

    pub(super) async fn send(&self, datagrams: &[Vec<u8>], to: SocketAddr) {
        for datagram in datagrams {
            self.socket.send_to(datagram, to).await.unwrap();
        }
    }
}
