//! Which replica coordinates the conditional writes of a partition.
//!
//! Two writes of one partition that begin at different coordinators can interrupt each other, and then both have to start
//! again. So all servers send them to the same replica first. The driver does so only for single statements, and only if
//! ScyllaDB marks them as conditional: not for batches, and not with Cassandra.

use std::sync::Arc;

use scylla::{
    cluster::{ClusterState, NodeRef},
    policies::load_balancing::{FallbackPlan, LoadBalancingPolicy, RoutingInfo},
    routing::Shard,
};

/// Tries the replicas of a partition in an order that all servers compute from the partition and the ids of the replicas.
/// Replicas without a connection come last.
#[derive(Debug)]
pub(super) struct CommonReplicaOrder {
    /// Only replicas in this data centre; `None` for all.
    pub(super) data_centre: Option<String>,
    /// Chooses nodes when no replica can be reached.
    pub(super) others: Arc<dyn LoadBalancingPolicy>,
}

impl CommonReplicaOrder {
    /// The replicas that are connected, in the common order. None if the partition is unknown.
    fn replicas<'a>(
        &'a self,
        request: &RoutingInfo<'_>,
        cluster: &'a ClusterState,
    ) -> Vec<(NodeRef<'a>, Shard)> {
        let (Some(token), Some(table)) = (request.token, request.table) else { return Vec::new() };
        let Some(keyspace) = cluster.get_keyspace(table.ks_name()) else { return Vec::new() };
        let data_centre = self.data_centre.as_deref();
        let replicas =
            cluster.replica_locator().replicas_for_token(token, &keyspace.strategy, data_centre, table);
        let mut replicas: Vec<_> = replicas.into_iter().filter(|(node, _)| node.is_connected()).collect();
        replicas.sort_by_key(|(node, _)| place(token.value(), node.host_id.as_u128()));
        replicas
    }
}

impl LoadBalancingPolicy for CommonReplicaOrder {
    fn pick<'a>(
        &'a self,
        request: &'a RoutingInfo<'_>,
        cluster: &'a ClusterState,
    ) -> Option<(NodeRef<'a>, Option<Shard>)> {
        let first = self.replicas(request, cluster).into_iter().next();
        first.map(|(node, shard)| (node, Some(shard))).or_else(|| self.others.pick(request, cluster))
    }

    fn fallback<'a>(&'a self, request: &'a RoutingInfo<'_>, cluster: &'a ClusterState) -> FallbackPlan<'a> {
        let replicas = self.replicas(request, cluster);
        let tried: Vec<_> = replicas.iter().map(|(node, _)| node.host_id).collect();
        let others = self.others.fallback(request, cluster);
        let others = others.filter(move |(node, _)| !tried.contains(&node.host_id));
        Box::new(replicas.into_iter().map(|(node, shard)| (node, Some(shard))).chain(others))
    }

    fn name(&self) -> String {
        "CommonReplicaOrder".to_owned()
    }
}

/// The place of a replica in the order of a partition: the lowest comes first. Each replica is first for as many partitions
/// as the others.
fn place(token: i64, host: u128) -> (u64, u128) {
    (mix(token.cast_unsigned() ^ mix((host >> 64) as u64 ^ mix(host as u64))), host)
}

/// Spreads numbers evenly: the last step of the generator SplitMix64.
fn mix(number: u64) -> u64 {
    let number = (number ^ number >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ number >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ number >> 31
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTS: [u128; 3] = [7 << 99, 99, 200 << 64 | 5];

    fn first(token: i64, mut hosts: [u128; 3]) -> u128 {
        hosts.sort_by_key(|host| place(token, *host));
        hosts[0]
    }

    #[test]
    fn all_servers_choose_the_same_first_replica_and_share_the_partitions_out() {
        let [a, b, c] = HOSTS;
        let mut partitions = [0; 3];
        // Tokens of neighbouring partitions are far apart.
        for token in (0..3_000_i64).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15_u64.cast_signed())) {
            let chosen = first(token, [a, b, c]);
            for known in [[b, c, a], [c, a, b], [a, c, b], [c, b, a], [b, a, c]] {
                assert_eq!(
                    first(token, known),
                    chosen,
                    "a server that has learnt the nodes in another order"
                );
            }
            partitions[HOSTS.iter().position(|host| *host == chosen).unwrap()] += 1;
        }
        assert!(partitions.iter().all(|count| (800..1_200).contains(count)), "{partitions:?}");
    }
}
