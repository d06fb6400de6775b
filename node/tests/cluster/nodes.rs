//! Three servers that form a cluster, beside one database.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    sync::atomic::{AtomicU64, Ordering},
};

use client::net::Server as Address;
use cluster::{
    NodeName,
    placement::{Candidate, Placement},
};
use protocol::RoomId;
use rookery_test_cassandra::{replication, shared};
use rookery_test_support::switch::{NodeAddresses, Switch};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional},
    net::TcpStream,
    sync::{Semaphore, SemaphorePermit},
};

use crate::{
    support::{HIGH_LIMITS, Server, free_port},
    workload::Workload,
};

/// Timeouts for a database that a busy machine makes slow.
const SETTINGS: &[(&str, &str)] = &[
    ("SCYLLA__CONDITIONAL_TIMEOUT_MS", "20000"),
    ("SCYLLA__REQUEST_TIMEOUT_MS", "20000"),
    ("LIMITS__RETURN_SPREAD_S", "1"),
    ("ADMIN__LISTEN", "127.0.0.1:0"),
];

/// Two tests run at a time: on a small machine, more nodes would not answer in time.
static TURNS: Semaphore = Semaphore::const_new(2);
/// Each test has a keyspace of its own.
static KEYSPACES: AtomicU64 = AtomicU64::new(0);

/// The servers of a cluster.
pub(crate) struct Nodes {
    pub(crate) servers: Vec<Server>,
    seeds: String,
    pub(crate) keyspace: String,
    folder: TempDir,
    _turn: SemaphorePermit<'static>,
}

/// Free ports on loopback for gossip and links.
fn free_addresses() -> NodeAddresses {
    let [gossip, link] = [free_port(), free_port()].map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
    NodeAddresses { gossip, link, advertise: Ipv4Addr::LOCALHOST.into() }
}

/// Creates a file with a secret.
pub(crate) fn secret(folder: &Path, name: &str) -> String {
    let path = folder.join(name);
    fs::write(&path, format!("{name:-<40}")).unwrap();
    path.display().to_string()
}

/// The name of node `place`.
pub(crate) fn name(place: usize) -> String {
    format!("node-{place}")
}

/// The WebSocket URL that clients are given for a running node.
pub(crate) fn socket_url(server: &Server) -> String {
    format!("{}/v1/socket", server.url().replacen("http", "ws", 1))
}

impl Nodes {
    /// Starts three nodes and waits until they are ready.
    pub(crate) async fn three() -> Self {
        Self::three_with(&[]).await
    }

    /// The database and the secrets of a cluster without any node.
    pub(crate) async fn none() -> Self {
        Self::at(Vec::new(), &[]).await
    }

    /// Three nodes with these variables.
    pub(crate) async fn three_with(own: &[(&str, &str)]) -> Self {
        Self::at(std::iter::repeat_with(free_addresses).take(3).collect(), own).await
    }

    /// The same through a network that tests can cut.
    pub(crate) async fn three_through(switch: &Switch) -> Self {
        let addresses = tokio::task::block_in_place(|| (0..3).map(|_| switch.plug().unwrap()).collect());
        Self::at(addresses, &[]).await
    }

    /// The same with another build of `rookery`.
    pub(crate) async fn three_of(program: &Path, own: &[(&str, &str)]) -> Self {
        Self::three_adjusted(own, |server| server.set_program(program)).await
    }

    /// The same with a change to each server before it starts.
    pub(crate) async fn three_adjusted(own: &[(&str, &str)], adjust: impl FnMut(&mut Server)) -> Self {
        Self::run(std::iter::repeat_with(free_addresses).take(3).collect(), own, adjust).await
    }

    /// The same with an address of the database for each node.
    pub(crate) async fn three_with_databases(databases: [SocketAddr; 3]) -> Self {
        let addresses = std::iter::repeat_with(free_addresses).take(3).collect();
        let mut databases = databases.iter().map(SocketAddr::to_string);
        let adjust = |server: &mut Server| {
            server.set_variable("ROOKERY__SCYLLA__CONTACT_POINTS", &databases.next().unwrap())
        };
        Self::run(addresses, &[], adjust).await
    }

    async fn at(addresses: Vec<NodeAddresses>, own: &[(&str, &str)]) -> Self {
        Self::run(addresses, own, |_| {}).await
    }

    /// Starts a node on each of these addresses. `adjust` may change each server before it starts.
    async fn run(
        addresses: Vec<NodeAddresses>,
        own: &[(&str, &str)],
        mut adjust: impl FnMut(&mut Server),
    ) -> Self {
        let turn = TURNS.acquire().await.expect("a turn");
        let folder = tempfile::tempdir().unwrap();
        let keyspace = format!("cluster_{}", KEYSPACES.fetch_add(1, Ordering::Relaxed));
        let seed = |node: &NodeAddresses| SocketAddr::new(node.advertise, node.gossip.port()).to_string();
        let seeds = addresses.iter().map(seed).collect::<Vec<_>>().join(",");
        let mut nodes = Self { servers: Vec::new(), seeds, keyspace, folder, _turn: turn };
        for (number, node) in addresses.iter().enumerate() {
            let mut server = nodes.prepare(&name(number), node, own);
            adjust(&mut server);
            nodes.servers.push(server);
        }
        tokio::task::block_in_place(|| {
            let spare = nodes.another("migration", &[own, &[("CLUSTER__SEEDS", "127.0.0.1:1")]].concat());
            let migrated = nodes.servers.first().unwrap_or(&spare).output(&["migrate"], "");
            assert!(migrated.status.success(), "{migrated:?}");
            std::thread::scope(|scope| {
                for server in &mut nodes.servers {
                    scope.spawn(|| server.run());
                }
            });
        });
        nodes
    }

    /// Another node, which is not started yet, with these variables.
    pub(crate) fn another(&self, name: &str, own: &[(&str, &str)]) -> Server {
        self.prepare(name, &free_addresses(), own)
    }

    fn prepare(&self, name: &str, addresses: &NodeAddresses, own: &[(&str, &str)]) -> Server {
        let database = match own.iter().find(|(name, _)| *name == "SCYLLA__CONTACT_POINTS") {
            Some((_, address)) => (*address).to_owned(),
            None => tokio::task::block_in_place(|| shared().unwrap().contact_points()[0].to_string()),
        };
        let secret = secret(self.folder.path(), "secret");
        let tls = self.folder.path().join("tls").display().to_string();
        let [gossip, link] = [addresses.gossip, addresses.link].map(|address| address.to_string());
        let advertise = addresses.advertise.to_string();
        let listen = SocketAddr::from((Ipv4Addr::LOCALHOST, free_port())).to_string();
        let socket = format!("ws://{listen}/v1/socket");
        let variables = [
            ("STORE__KIND", "scylla"),
            ("SCYLLA__CONTACT_POINTS", &database),
            ("SCYLLA__REPLICATION", &replication(1)),
            ("SCYLLA__KEYSPACE", &self.keyspace),
            ("CLUSTER__ENABLED", "true"),
            ("CLUSTER__NODE", name),
            ("CLUSTER__SEEDS", &self.seeds),
            ("CLUSTER__SECRET_FILE", &secret),
            ("CLUSTER__DEVELOPMENT_TLS", &tls),
            ("CLUSTER__GOSSIP", &gossip),
            ("CLUSTER__LINK", &link),
            ("CLUSTER__ADVERTISE", &advertise),
            ("CLUSTER__SOCKET_URL", &socket),
            ("LISTEN__ADDRESS", &listen),
        ];
        // The last value of a variable counts.
        Server::prepare(&[HIGH_LIMITS, SETTINGS, &variables, own].concat())
    }

    /// The folder with what all nodes share: secret and certificates.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Starts a stopped node again, and waits until it is ready.
    pub(crate) fn restart(&mut self, place: usize) {
        tokio::task::block_in_place(|| self.servers[place].run());
    }

    /// Lines of a node's log that contain all of these words.
    pub(crate) fn logged(&self, place: usize, words: &[&str]) -> Vec<String> {
        let log = self.servers[place].log();
        let lines = log.lines().filter(|line| words.iter().all(|word| line.contains(word)));
        lines.map(str::to_owned).collect()
    }

    /// The address of a load balancer that prefers node `first`, and uses the next ones while it is not ready.
    pub(crate) async fn balancer(&self, first: usize) -> Address {
        let address = |server: &Server| server.url().split_once("//").unwrap().1.parse().unwrap();
        let mut targets: Vec<SocketAddr> = self.servers.iter().map(address).collect();
        targets.rotate_left(first);
        let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async move {
            while let Ok((mut client, _)) = listener.accept().await {
                let targets = targets.clone();
                tokio::spawn(async move {
                    for target in targets {
                        if is_ready(target).await
                            && let Ok(mut server) = TcpStream::connect(target).await
                        {
                            // An error ends both connections, as it would without a balancer.
                            let _ = copy_bidirectional(&mut client, &mut server).await;
                            return;
                        }
                    }
                });
            }
        });
        Address::at(&url).unwrap()
    }

    /// Which node owns a room while the first `count` nodes run.
    pub(crate) fn owner(room: RoomId, count: usize) -> usize {
        let names: Vec<_> = (0..count).map(|place| NodeName::new(&name(place), 1).unwrap()).collect();
        let home = Placement::new(names.iter().cloned().map(Candidate::new)).home(room.as_u128());
        names.iter().position(|name| Some(name.peer()) == home).unwrap()
    }

    /// No node has panicked, or logged a secret or a message.
    pub(crate) fn assert_quiet(&self, workload: &Workload) {
        self.servers.iter().for_each(|server| server.assert_quiet(&workload.users));
    }
}

/// Whether a node reports that it is ready for clients.
async fn is_ready(target: SocketAddr) -> bool {
    let asked = async {
        let mut server = TcpStream::connect(target).await?;
        server.write_all(b"GET /healthz/ready HTTP/1.0\r\n\r\n").await?;
        let mut answer = [0; 12];
        server.read_exact(&mut answer).await?;
        std::io::Result::Ok(answer.ends_with(b" 200"))
    };
    asked.await.unwrap_or(false)
}
