//! The database of a run, and its faults. Each server reaches each node through a relay of its own, where the connection can be slowed
//! down or cut.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use anyhow::{Context, Result};
use rookery_test_cassandra::{Cluster, ClusterOptions, is_scylla};
use rookery_test_support::relay::Gate;
use tokio::{task::spawn_blocking, time::sleep};

use crate::{disk::Disk, network::Network, relay::RoutedRelay};

/// Delay of everything between servers and their database, while that is slow.
const SLOW: Duration = Duration::from_millis(120);
/// Cassandra's defaults, as operators have them. Other tests use fewer threads.
const CASSANDRA_THREADS: &str =
    "native_transport_max_threads: 128\nconcurrent_reads: 32\nconcurrent_writes: 32";

/// A running database. Each fault repairs itself, and returns what proves that it had an effect.
pub struct Database {
    cluster: Arc<Cluster>,
    /// How many nodes it has started with.
    nodes: usize,
    /// For each server, its relays to all nodes.
    relays: Vec<Vec<RoutedRelay>>,
    /// Has the data of the only node, if the power can be cut.
    disk: Option<Disk>,
}

impl Database {
    /// Starts so many nodes. If they are several, one more can [join](Self::join).
    pub(crate) async fn start(network: Network, servers: u8, nodes: u8, disk: Option<Disk>) -> Result<Self> {
        let has_spare = nodes > 1;
        let told = (0..nodes + u8::from(has_spare)).map(|node| network.add_database_address(node));
        let told: Vec<Ipv4Addr> = told.collect::<Result<_>>()?;
        let mut yaml = if is_scylla() { String::new() } else { CASSANDRA_THREADS.to_owned() };
        yaml.extend(disk.as_ref().map(Disk::database_folders));
        let nodes = usize::from(nodes);
        let options = ClusterOptions {
            nodes,
            has_spare,
            yaml,
            told_addresses: told.clone(),
            ..ClusterOptions::default()
        };
        let cluster =
            spawn_blocking(|| Cluster::start(options)).await?.context("the database does not start")?;
        let relays = (0..servers).map(|_| start_relays(&cluster, &told)).collect::<Result<_>>()?;
        Ok(Self { cluster: Arc::new(cluster), nodes, relays, disk })
    }

    /// Where a server reaches the first node.
    pub(crate) fn contact_point(&self, server: usize) -> SocketAddr {
        self.relays[server][0].address()
    }

    /// The process id of each node, if it runs.
    pub(crate) fn process_ids(&self) -> Vec<Option<u32>> {
        self.cluster.nodes().map(|node| node.process_id()).collect()
    }

    /// Sets the relays of all servers.
    pub(crate) fn set_gates(&self, gate: Gate) {
        self.relays.iter().flatten().for_each(|relay| relay.set(gate));
    }

    pub(crate) async fn cut_off(&self, server: usize, duration: Duration) -> Option<String> {
        obstruct(&self.relays[server..=server], Gate::HOLD, duration).await
    }

    pub(crate) async fn slow_down(&self, duration: Duration) -> Option<String> {
        obstruct(&self.relays, Gate { delay: SLOW, ..Gate::OPEN }, duration).await
    }

    pub(crate) async fn pause(&self, victim: usize, duration: Duration) -> Result<Option<String>> {
        let node = victim % self.nodes;
        // Both return when all threads of the process have followed.
        self.cluster.node(node).pause()?;
        sleep(duration).await;
        self.cluster.node(node).resume()?;
        Ok(Some(format!("database node {} stood still", node + 1)))
    }

    pub(crate) async fn kill(&self, victim: usize, duration: Duration) -> Result<Option<String>> {
        let node = victim % self.nodes;
        self.cluster.node(node).kill()?;
        sleep(duration).await;
        self.start_node(node).await?;
        Ok(Some(format!("database node {} ended and was started again", node + 1)))
    }

    pub(crate) async fn cut_power(&self, duration: Duration) -> Result<Option<String>> {
        let disk = self.disk.as_ref().context("the database has no disk of its own")?;
        self.cluster.node(0).pause()?;
        disk.cut_power()?;
        self.cluster.node(0).kill()?;
        sleep(duration).await;
        let has_lost = disk.restore_power()?;
        disk.repair_cassandra()?;
        self.start_node(0).await?;
        Ok(has_lost.then(|| "what was not synced was gone".to_owned()))
    }

    /// Adds a node, which stays. ScyllaDB goes on moving tablets to it afterwards.
    pub(crate) async fn join(&self, duration: Duration) -> Result<Option<String>> {
        self.start_node(self.nodes).await?;
        sleep(duration).await;
        Ok(Some(format!("all database nodes saw node {}", self.nodes + 1)))
    }

    async fn start_node(&self, node: usize) -> Result<()> {
        let cluster = Arc::clone(&self.cluster);
        Ok(spawn_blocking(move || cluster.node(node).restart().and_then(|()| cluster.await_up())).await??)
    }
}

/// The relays of one server. They share a port, because drivers connect to each address that the database tells them with the port
/// that they already know.
fn start_relays(cluster: &Cluster, told: &[Ipv4Addr]) -> Result<Vec<RoutedRelay>> {
    let mut relays: Vec<RoutedRelay> = Vec::new();
    for (node, address) in cluster.contact_points().into_iter().zip(told) {
        let port = relays.first().map_or(0, |first| first.address().port());
        relays.push(RoutedRelay::start((*address, port).into(), Arc::new(move || Some(node)))?);
    }
    Ok(relays)
}

async fn obstruct(relays: &[Vec<RoutedRelay>], gate: Gate, duration: Duration) -> Option<String> {
    let affected = || relays.iter().flatten().map(|relay| relay.affected()).sum::<u64>();
    let before = affected();
    relays.iter().flatten().for_each(|relay| relay.set(gate));
    sleep(duration).await;
    relays.iter().flatten().for_each(|relay| relay.set(Gate::OPEN));
    let count = affected() - before;
    (count > 0).then(|| format!("{count} pieces of data had to wait"))
}
