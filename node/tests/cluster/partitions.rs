//! The network between two nodes fails, in one or both directions, while both still reach the database.
//!
//! A third node that reaches both reports each of them as alive and relays their link: no room moves, and requests across the
//! cut wait for some seconds. A node that reaches no other node sends its clients away.

use std::time::{Duration, Instant};

use rookery_test_support::switch::Switch;

use crate::{
    nodes::{Nodes, name},
    support::{PATIENCE, POLL, until},
    workload::Workload,
};

/// Duration of the cut.
const CUT: Duration = Duration::from_secs(15);
/// No answer crosses the cut sooner: the link has to time out first, 5 s after the last heartbeat.
const MIN_ACROSS: Duration = Duration::from_secs(3);
/// Limit for an answer across the cut: the same timeout, a failed attempt to connect, and a slow machine.
const MAX_ACROSS: Duration = Duration::from_secs(15);
/// Limit for answers that don't cross the cut: a room that can't be reached may fill the client's send window for a while, and
/// the machine may be slow.
const MAX_BESIDE: Duration = Duration::from_secs(4);
/// The node of the sender and the node of the room.
const ACROSS: [(usize, usize); 2] = [(0, 1), (1, 0)];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_nodes_that_can_not_reach_each_other_are_linked_through_the_third() {
    let switch = Switch::new(11).unwrap();
    partition(&switch, &ACROSS).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cut_in_one_direction_is_relayed_through_the_third() {
    let switch = Switch::new(12).unwrap();
    partition(&switch, &ACROSS[..1]).await;
}

/// For a while, the first node of each pair in `silent` can't reach the second.
#[expect(clippy::print_stdout, reason = "shown when the test fails")]
async fn partition(switch: &Switch, silent: &[(usize, usize)]) {
    let nodes = Nodes::three_through(switch).await;
    let mut workload = Workload::start(&nodes).await;
    workload.send_continuously();
    workload.send_everywhere().await;
    silent.iter().for_each(|(from, to)| switch.block(*from, *to));
    let end = Instant::now() + CUT;
    let (one, other, beside, third) = tokio::join!(
        workload.time_to_ack(0, 1),
        workload.time_to_ack(1, 0),
        slowest(&workload, [(0, 0), (0, 2), (4, 1), (4, 2)], end),
        slowest(&workload, [(5, 0), (5, 1), (5, 2), (2, 2)], end),
    );
    println!("{silent:?} cut");
    println!("{} had no answer from {} for {one:?}, in the other direction for {other:?}", name(0), name(1));
    println!("the slowest answers that don't cross the cut: {beside:?}; at {}: {third:?}", name(2));
    workload.send_everywhere().await;
    assert_eq!(relayed(&nodes).await, [1, 1], "the cut has not ended");
    switch.heal();
    let begun = Instant::now();
    while relayed(&nodes).await != [0, 0] {
        assert!(begun.elapsed() < PATIENCE, "the direct link is not used again");
        tokio::time::sleep(POLL).await;
    }
    println!("linked directly {:?} after the end of the cut", begun.elapsed());
    workload.send_everywhere().await;
    workload.finish(&nodes).await;
    println!("the slowest answer took {:?}; told: {:?}", workload.slowest_ack(), workload.errors());
    assert!(one.min(other) >= MIN_ACROSS, "nothing was cut");
    assert!(one.max(other) < MAX_ACROSS);
    assert!(beside.iter().chain(&third).all(|waited| *waited < MAX_BESIDE));
    assert_eq!(workload.errors(), []);
    for place in 0..3 {
        assert_eq!(nodes.logged(place, &["a node sends no more heartbeats"]), Vec::<String>::new());
    }
    nodes.assert_quiet(&workload);
}

/// Whether the links between the first two nodes are relayed: 1 if so.
async fn relayed(nodes: &Nodes) -> [u64; 2] {
    let metric = |peer| format!("rookery_link_round{{peer=\"{}\"}}", name(peer));
    [nodes.servers[0].metric(&metric(1)).await, nodes.servers[1].metric(&metric(0)).await]
}

/// For each pair of client and room, the slowest answer until `until`.
async fn slowest(workload: &Workload, pairs: [(usize, usize); 4], until: Instant) -> [Duration; 4] {
    let mut slowest = [Duration::ZERO; 4];
    while Instant::now() < until {
        for (slowest, (client, room)) in slowest.iter_mut().zip(pairs) {
            *slowest = (*slowest).max(workload.time_to_ack(client, room).await);
        }
        tokio::time::sleep(POLL).await;
    }
    slowest
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_of_a_node_without_connection_to_the_others_are_sent_to_them() {
    let switch = Switch::new(13).unwrap();
    let nodes = Nodes::three_through(&switch).await;
    let mut workload = Workload::start(&nodes).await;
    workload.send_continuously();
    workload.send_everywhere().await;
    for other in [1, 2] {
        switch.block(0, other);
        switch.block(other, 0);
    }
    let begun = Instant::now();
    until("the node is not ready", || !nodes.logged(0, &["this node is isolated"]).is_empty()).await;
    let unready = begun.elapsed();
    // To the room of each node.
    for room in 0..3 {
        workload.send(0, room).await;
    }
    println!("not ready after {unready:?}, its clients served elsewhere after {:?}", begun.elapsed());
    assert_eq!(nodes.logged(0, &["its clients are told to reconnect"]).len(), 1);
    switch.heal();
    workload.send_everywhere().await;
    workload.finish(&nodes).await;
    nodes.assert_quiet(&workload);
}
