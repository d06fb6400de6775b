//! A node tells a partition from the loss of the other nodes by their heartbeats in the database.

use rookery_test_support::switch::Switch;

use crate::{nodes::Nodes, support::until, workload::Workload};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-clusters"]
async fn a_node_stays_isolated_in_a_partition_and_continues_alone_once_the_others_are_gone() {
    let switch = Switch::new(14).unwrap();
    let mut nodes = Nodes::three_through(&switch).await;
    let mut workload = Workload::start(&nodes).await;
    workload.send_continuously();
    for other in [1, 2] {
        switch.block(0, other);
        switch.block(other, 0);
    }
    // One check more than it takes to give up.
    for checks in 1..=5 {
        until("a check", || {
            nodes.logged(0, &["waits while a missing server uses the database"]).len() >= checks
        })
        .await;
    }
    assert_eq!(nodes.logged(0, &["continuing without them"]), [""; 0]);
    workload.send_everywhere().await;

    nodes.servers[1..].iter_mut().for_each(|server| server.kill());
    until("the recovery", || !nodes.logged(0, &["continuing without them"]).is_empty()).await;
    workload.send_everywhere().await;

    switch.heal();
    [1, 2].into_iter().for_each(|place| nodes.restart(place));
    workload.send_everywhere().await;
    workload.finish(&nodes).await;
}
