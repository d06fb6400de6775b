//! Asks clients to reconnect while this server has far more than its share. [`cluster::rebalancing`] decides how many.

use actors::Users;
use cluster::{
    Cluster, NodeName,
    gossip::NodeRole,
    rebalancing::{ROUND, Rebalancer, Rebalancing},
};
use tokio::time::sleep;

/// The clients of a round leave in this many steps.
const STEPS: u32 = 10;

/// Runs until it is dropped. `move_clients` asks that many clients to reconnect.
pub(crate) async fn run(cluster: Cluster, users: Users, move_clients: impl Fn(usize)) {
    let mut rebalancer = Rebalancer::default();
    loop {
        match rebalancer.round(users.sockets() as u64, other_gateways(&cluster)) {
            Rebalancing::Wait => sleep(ROUND).await,
            Rebalancing::Move(clients) => {
                for step in 0..STEPS {
                    move_clients(((clients + u64::from(step)) / u64::from(STEPS)) as usize);
                    sleep(ROUND / STEPS).await;
                }
            }
            Rebalancing::GiveUp => tracing::warn!(
                "clients that reconnect don't reach the emptier servers: rebalancing pauses for an hour. Turn off the load \
                 balancer's sticky sessions, or cluster.rebalance"
            ),
        }
    }
}

/// The other servers that accept clients, with their connections. Empty unless this server is one of them.
fn other_gateways(cluster: &Cluster) -> Vec<(NodeName, u64)> {
    let view = cluster.view();
    let is_gateway = view.placeable(NodeRole::Gateway).any(|member| member.name == view.me);
    let others = view.placeable(NodeRole::Gateway).filter(|member| is_gateway && member.name != view.me);
    others.map(|member| (member.name.clone(), member.load.sessions)).collect()
}
