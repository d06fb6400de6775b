//! A node is killed or suspended: other nodes take its rooms over, and it can't append to them when it comes back.

use std::time::{Duration, Instant};

use crate::{
    nodes::{Nodes, name},
    support::until,
    workload::Workload,
};

/// Longer than it takes to be declared dead.
const SUSPENDED: Duration = Duration::from_secs(10);
/// Limit for the time without an answer: failure detection, claiming the room, and a slow machine.
const MAX_UNAVAILABLE: Duration = Duration::from_secs(20);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rooms_of_a_killed_node_are_taken_over() {
    let mut nodes = Nodes::three().await;
    let mut workload = Workload::start(&nodes).await;
    workload.send_continuously();
    for victim in 0..3 {
        workload.send_everywhere().await;
        let (owned_elsewhere, there) = ((victim + 2) % 3, (victim + 1) % 3);
        nodes.servers[victim].kill();
        // For a client of another node in a room of the killed one, and for a client of the killed node in another room.
        let (room, gateway) =
            tokio::join!(workload.time_to_ack(there, victim), workload.time_to_ack(victim, owned_elsewhere));
        println!(
            "{} killed: its room was unavailable for {room:?}, its clients for {gateway:?}",
            name(victim)
        );
        assert!(room.max(gateway) < MAX_UNAVAILABLE);
        nodes.restart(victim);
    }
    workload.send_everywhere().await;
    workload.finish(&nodes).await;
    let resumed: u64 = workload.clients.iter().map(|client| client.record().connections).sum();
    assert!(resumed > workload.clients.len() as u64, "no client had to reconnect");
    nodes.assert_quiet(&workload);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_owner_is_fenced_when_it_resumes() {
    let nodes = Nodes::three().await;
    let mut workload = Workload::start(&nodes).await;
    workload.send_continuously();
    workload.send_everywhere().await;
    let begun = Instant::now();
    nodes.servers[0].signal("STOP");
    let away = workload.time_to_ack(1, 0).await;
    println!("{} suspended: its room was unavailable for {away:?}", name(0));
    assert!(away < MAX_UNAVAILABLE);
    assert!(nodes.servers[1].metric("rookery_cluster_silence_alarms_total").await > 0);
    tokio::time::sleep(SUSPENDED.saturating_sub(begun.elapsed())).await;
    nodes.servers[0].signal("CONT");
    let fenced = || nodes.logged(0, &["another owner has the room"]);
    until("the end of the old owner's claim", || !fenced().is_empty()).await;
    println!("{}", fenced().join("\n"));
    workload.send_everywhere().await;
    workload.finish(&nodes).await;
    nodes.assert_quiet(&workload);
}
