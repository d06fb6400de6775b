//! Nodes lose their database: all of them, then a single one.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use client::rest::HttpMethod;
use rookery_test_cassandra::{Fault, Proxy, Rule, shared};
use rookery_test_support::relay::Relay;
use tokio::time::sleep;

use crate::{
    nodes::{Nodes, name},
    support::{POLL, within},
    workload::Workload,
};

/// Longer than it takes a single node to give up its rooms.
const OUTAGE: Duration = Duration::from_secs(6);
/// Limit for the time without an answer: 3 s until the cut is certain, claiming the room, and a slow machine.
const MAX_UNAVAILABLE: Duration = Duration::from_secs(15);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rooms_move_only_if_another_node_reaches_the_database() {
    let database = tokio::task::block_in_place(|| shared().unwrap().contact_points()[0]);
    let proxies = [(); 3].map(|()| Proxy::start(database).unwrap());
    // Drivers use the host that the database names, with the port of their contact point.
    let listen = SocketAddr::new(database.ip(), 0);
    let relays = proxies.each_ref().map(|proxy| Relay::to(listen, proxy.address()).unwrap());
    let nodes = Nodes::three_with_databases(relays.each_ref().map(Relay::address)).await;
    let mut workload = Workload::start(&nodes).await;
    workload.send_everywhere().await;
    let connections = || workload.clients.iter().map(|client| client.record().connections).sum::<u64>();
    let is_ready =
        async |place: usize| nodes.servers[place].ask_listener(None, "/healthz/ready").await.0 == 200;

    let (connected, begun) = (connections(), Instant::now());
    for proxy in &proxies {
        proxy.refuse();
        proxy.cut();
    }
    while begun.elapsed() < OUTAGE {
        for place in 0..3 {
            assert!(is_ready(place).await, "{} is not ready", name(place));
        }
        sleep(10 * POLL).await;
    }
    let path = format!("/v1/rooms/{}", workload.rooms[0]);
    for user in &workload.users[..3] {
        assert_eq!(user.call(HttpMethod::GET, &path, None).await.unwrap().code(), Some("unavailable"));
    }
    proxies.iter().for_each(Proxy::accept);
    workload.send_everywhere().await;
    assert_eq!(connections(), connected);

    // Its appends are stored, and it never learns that.
    workload.send_continuously();
    proxies[0].inject(Rule::new(Fault::HoldAnswer).times(u32::MAX));
    let (others, own) = tokio::join!(workload.time_to_ack(1, 0), workload.time_to_ack(0, 0));
    println!("the room of {} was unavailable for {others:?}, and for {own:?} to its own clients", name(0));
    assert!(others.max(own) < MAX_UNAVAILABLE);
    let lost = async |place: usize| nodes.servers[place].metric("rookery_cluster_database_lost").await;
    assert_eq!([lost(0).await, lost(1).await, lost(2).await], [1, 0, 0]);
    proxies[0].clear();
    proxies[0].release();
    within("the node is ready again", async {
        while lost(0).await == 1 || !is_ready(0).await {
            sleep(POLL).await;
        }
    })
    .await;
    workload.send_everywhere().await;
    workload.finish(&nodes).await;
    assert!(nodes.servers[1].metric("rookery_propagation_seconds_count").await > 0);
    nodes.assert_quiet(&workload);
}
