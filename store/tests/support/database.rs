//! A database node that a test can pause, kill and disconnect. One test uses it at a time.

use std::{
    sync::{LazyLock, OnceLock},
    time::Duration,
};

use rookery_store::drivers::scylla::{ScyllaOptions, ScyllaStore, migrate};
use rookery_test_cassandra::{Cluster, ClusterOptions, Node, Proxy};
use tokio::sync::{Mutex, MutexGuard};

use super::keyspaces::replication;

/// A node that announces the address of a proxy, which the caller starts. No other test uses it while the guard exists.
pub(crate) async fn take_node(can_restart: bool) -> (&'static Cluster, MutexGuard<'static, ()>) {
    static CLUSTERS: [OnceLock<Cluster>; 2] = [const { OnceLock::new() }; 2];
    static ALONE: LazyLock<Mutex<()>> = LazyLock::new(Mutex::default);
    let alone = ALONE.lock().await;
    let options = ClusterOptions { behind_proxies: true, can_restart, ..ClusterOptions::default() };
    (CLUSTERS[usize::from(can_restart)].get_or_init(|| Cluster::start(options).expect("a database")), alone)
}

/// The node and its proxy.
pub(crate) struct Database {
    cluster: &'static Cluster,
    pub(crate) proxy: Proxy,
    _alone: MutexGuard<'static, ()>,
}

impl Database {
    /// For a test that does not kill the node.
    pub(crate) async fn take() -> Self {
        Self::behind_proxy(take_node(false).await)
    }

    pub(crate) async fn take_to_kill() -> Self {
        Self::behind_proxy(take_node(true).await)
    }

    fn behind_proxy((cluster, alone): (&'static Cluster, MutexGuard<'static, ()>)) -> Self {
        let proxy = Proxy::start(cluster.contact_points()[0]).expect("a proxy");
        Self { cluster, proxy, _alone: alone }
    }

    pub(crate) fn node(&self) -> Node<'static> {
        self.cluster.node(0)
    }

    /// Options for a new keyspace, through the proxy.
    pub(crate) async fn options(&self, keyspace: &str) -> ScyllaOptions {
        let options = ScyllaOptions {
            contact_points: vec![self.proxy.address().to_string()],
            keyspace: keyspace.to_owned(),
            replication: replication(1),
            conditional_timeout: Duration::from_secs(1),
            request_timeout: Duration::from_secs(1),
            ..ScyllaOptions::default()
        };
        let patient = ScyllaOptions { request_timeout: Duration::from_secs(20), ..options.clone() };
        migrate(&patient, 1, &mut |_| {}).await.expect("tables");
        options
    }

    pub(crate) async fn store(&self, keyspace: &str) -> (ScyllaStore, ScyllaOptions) {
        let options = self.options(keyspace).await;
        (ScyllaStore::open(&options).await.expect("a store"), options)
    }
}
