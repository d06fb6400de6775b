//! Tells the cluster whenever the database responds to this server. The cluster decides from that whether another server
//! has to take its rooms over.

use std::{sync::Arc, time::Duration};

use actors::SecureRandom;
use cluster::Cluster;
use protocol::RoomId;
use store::{
    Store,
    drivers::scylla::{ScyllaStats, ScyllaStore},
};
use tokio::{
    task::JoinSet,
    time::{MissedTickBehavior, interval, timeout},
};

/// Between two looks at the store's counters.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Time limit of a probe. Probes overlap, so that a single slow one doesn't look like silence: at most eight at once.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Reports responses until it is dropped. Responses to any request count, so an overloaded server that gets some is not
/// taken for one that is cut off. Only a server that had none since the last look sends a read of its own.
pub(crate) async fn watch(store: Arc<ScyllaStore>, cluster: Cluster, random: Arc<dyn SecureRandom>) {
    let mut checks = interval(CHECK_INTERVAL);
    checks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut probes, mut reported) = (JoinSet::new(), None);
    loop {
        checks.tick().await;
        while probes.try_join_next().is_some() {}
        let ScyllaStats { conditional, upserts, reads, .. } = store.stats();
        let responses = Some(conditional + upserts + reads);
        if std::mem::replace(&mut reported, responses) != responses {
            cluster.database_responded();
            continue;
        }
        // Another id each time, so that probes don't depend on the same replicas. The counters show the outcome.
        let (store, room): (Arc<dyn Store>, _) = (store.clone(), RoomId::from_u128(random.bits()));
        probes.spawn(async move { drop(timeout(PROBE_TIMEOUT, store.room(room)).await) });
    }
}
