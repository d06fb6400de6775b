//! Finds the first other nodes from the configured seeds.
//!
//! chitchat resolves host names only once a minute, and waits for that before it starts. So it only gets seeds that are
//! addresses, and this module resolves the names.

use std::{collections::HashSet, net::SocketAddr, sync::Arc, time::Duration};

use chitchat::ChitchatHandle;
use tokio::{net::lookup_host, time::timeout};

use super::state::GossipCore;

/// Pause between two lookups while no other node is alive.
const LOOKUP_PAUSE_ALONE: Duration = Duration::from_secs(2);

/// Pause between two lookups while other nodes are alive. Lookups continue, because they reunite parts of a cluster
/// that were separated for so long that they forgot each other.
const LOOKUP_PAUSE: Duration = Duration::from_secs(30);

/// Time limit for a lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of addresses that are used of one name.
const MAX_ADDRESSES: usize = 256;

/// The seeds that are addresses, not names.
pub(super) fn addresses(seeds: &[String]) -> Vec<String> {
    seeds.iter().filter(|seed| is_address(seed)).cloned().collect()
}

fn is_address(seed: &str) -> bool {
    seed.parse::<SocketAddr>().is_ok()
}

/// Resolves the names again and again, and starts gossip with addresses that belong to no node that is alive. Never
/// returns if there are names.
pub(super) async fn discover(core: Arc<GossipCore>, chitchat: Arc<ChitchatHandle>) {
    let names: Vec<_> = core.settings.seeds.iter().filter(|seed| !is_address(seed)).collect();
    if names.is_empty() {
        return;
    }
    loop {
        for name in &names {
            let found = lookup(name).await;
            let known = alive(&chitchat).await;
            for address in found.into_iter().filter(|address| !known.contains(address)) {
                let _ = chitchat.gossip(address);
            }
        }
        let is_alone = alive(&chitchat).await.len() < 2;
        tokio::time::sleep(if is_alone { LOOKUP_PAUSE_ALONE } else { LOOKUP_PAUSE }).await;
    }
}

async fn lookup(name: &str) -> Vec<SocketAddr> {
    match timeout(LOOKUP_TIMEOUT, lookup_host(name)).await {
        Ok(Ok(found)) => found.take(MAX_ADDRESSES).collect(),
        Ok(Err(error)) => {
            tracing::debug!(name, %error, "can't resolve a seed");
            Vec::new()
        }
        Err(_) => Vec::new(),
    }
}

/// The addresses of all nodes that are alive, including this one.
async fn alive(chitchat: &ChitchatHandle) -> HashSet<SocketAddr> {
    chitchat.with_chitchat(|state| state.live_nodes().map(|node| node.gossip_advertise_addr).collect()).await
}
