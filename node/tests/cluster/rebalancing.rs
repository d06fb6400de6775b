//! A node that has all clients passes some to the others, through a load balancer that takes turns.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use client::{Rest, net::Server as Address};
use futures_util::future::join_all;
use protocol::Encoding;
use rookery_test_support::Random;
use rookery_test_support::{
    ANY_LOOPBACK_PORT,
    relay::{Relay, RelayOptions},
};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};

use crate::{
    nodes::Nodes,
    support::{PASSWORD, connect, within},
};

/// A load balancer for the first `in_use` nodes.
fn round_robin(nodes: &Nodes, in_use: Arc<AtomicUsize>) -> Relay {
    let targets: Vec<_> = nodes.servers.iter().map(|server| server.url().replace("http://", "")).collect();
    let mut turn = 0;
    let connect = move || {
        let target = targets[turn % in_use.load(Ordering::Relaxed)].clone();
        turn += 1;
        TcpStream::connect(target)
    };
    Relay::start(ANY_LOOPBACK_PORT, RelayOptions::default(), connect).unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-clusters"]
async fn within_five_minutes_each_node_is_within_a_fifth_of_the_mean() {
    let nodes = Nodes::three_with(&[("LIMITS__SOCKETS_PER_USER", "100")]).await;
    let in_use = Arc::new(AtomicUsize::new(1));
    let balancer = round_robin(&nodes, in_use.clone());
    let address = Address::at(&format!("http://{}", balancer.address())).unwrap();
    let user = Rest::new(address).register("ada", PASSWORD).await.unwrap();
    let mut random = Random(7);
    let clients: Vec<_> = (0..45).map(|_| connect(&user, Encoding::Json, random.writer())).collect();
    for client in &clients {
        within("a session", client.wait_connected()).await.unwrap();
    }
    let metrics = |name| join_all(nodes.servers.iter().map(move |server| server.metric(name)));
    assert_eq!(metrics("rookery_sessions").await, [45, 0, 0]);

    in_use.store(3, Ordering::Relaxed);
    let balanced = async {
        while !metrics("rookery_sessions").await.iter().all(|sessions| (12..=18).contains(sessions)) {
            sleep(Duration::from_secs(1)).await;
        }
    };
    let is_balanced = timeout(Duration::from_mins(5), balanced).await.is_ok();
    assert!(is_balanced, "{:?}", metrics("rookery_sessions").await);
    assert!(metrics("rookery_sockets_rebalanced_total").await[0] >= 27);
}
