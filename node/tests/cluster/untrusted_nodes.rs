//! Nodes that must not join the cluster.

use std::time::{Duration, Instant};

use crate::{
    nodes::{Nodes, secret},
    support::Server,
    workload::Workload,
};

/// Longer than a starting node waits for links to the others.
const WATCHED: Duration = Duration::from_secs(20);

/// Limit for the start of a node while another one can't be linked.
const MAX_START_TIME: Duration = Duration::from_secs(15);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_another_secret_does_not_start() {
    let nodes = Nodes::three().await;
    let mut workload = Workload::start(&nodes).await;
    let wrong = secret(nodes.folder(), "another-secret");
    let mut untrusted = nodes.another("untrusted", &[("CLUSTER__SECRET_FILE", &wrong)]);
    workload.send_continuously();
    tokio::task::block_in_place(|| untrusted.spawn());
    assert!(!untrusted.ended().await.0.success());
    assert!(untrusted.log().contains("servers with another cluster.secret_file"), "{}", untrusted.log());
    for _ in 0..5 {
        workload.send_everywhere().await;
    }
    workload.finish(&nodes).await;
    assert_eq!(workload.errors(), []);
    nodes.assert_quiet(&workload);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_the_secret_and_a_foreign_certificate_gets_no_rooms() {
    let nodes = Nodes::three().await;
    let mut workload = Workload::start(&nodes).await;
    let wrong = nodes.folder().join("another-tls").display().to_string();
    let mut untrusted = nodes.another("untrusted", &[("CLUSTER__DEVELOPMENT_TLS", &wrong)]);
    workload.send_continuously();
    let begun = Instant::now();
    tokio::task::block_in_place(|| untrusted.spawn());
    let mut rounds = tokio::time::interval(Duration::from_secs(2));
    while begun.elapsed() < WATCHED {
        rounds.tick().await;
        workload.send_everywhere().await;
    }
    workload.finish(&nodes).await;
    for server in &nodes.servers {
        let members =
            ["ready", "joining"].map(|state| format!("rookery_cluster_members{{state=\"{state}\"}}"));
        assert_eq!([server.metric(&members[0]).await, server.metric(&members[1]).await], [3, 1]);
    }
    let mut trusted = nodes.another("trusted", &[]);
    let begun = Instant::now();
    tokio::task::block_in_place(|| trusted.run());
    println!("a new node was ready after {:?}", begun.elapsed());
    assert!(begun.elapsed() < MAX_START_TIME, "it waited for the untrusted node");
    untrusted.signal("TERM");
    assert!(untrusted.ended().await.0.success(), "{}", untrusted.log());
    assert!(logged(&untrusted, &["its TLS handshake failed"]) > 0);
    for place in 0..3 {
        assert!(!nodes.logged(place, &["the node can't be reached", "\"untrusted."]).is_empty());
    }
    nodes.assert_quiet(&workload);
}

fn logged(server: &Server, words: &[&str]) -> usize {
    server.log().lines().filter(|line| words.iter().all(|word| line.contains(word))).count()
}
