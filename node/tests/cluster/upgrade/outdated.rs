//! This build does not start beside servers that are older than the previous release, or on a keyspace that they can use.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use actors::{Clock, SecureRandom};
use cluster::{
    NodeName,
    gossip::{
        ClusterSecret, ClusterSecrets, EVENTS, Gossip, GossipSettings, INTERVAL, NodeMetadata, NodeRole,
        NodeState, PROTOCOL,
    },
};
use protocol::Millis;
use rookery_test_cassandra::shared;
use scylla::client::session_builder::SessionBuilder;

use super::{NO_STOP_DELAY, present, start, stop};
use crate::{
    nodes::{Nodes, secret},
    support::{Server, free_port, within},
};

async fn assert_refuses_to_start(server: &mut Server, beside: &str) {
    let printed = tokio::task::block_in_place(|| server.spawn());
    let (status, _) = server.ended().await;
    let log = server.log();
    assert_eq!(status.code(), Some(1), "{log}");
    assert!(log.contains(&format!("the server {beside}")), "{log}");
    assert!(log.contains("is older than 0.4.0"), "{log}");
    assert_eq!(printed.iter().next(), None, "it was never ready");
}

/// The clock and the random numbers of [`gossip_like_0_3_0`].
struct System;

impl Clock for System {
    fn now(&self) -> Millis {
        self.uptime().as_millis() as Millis
    }

    fn uptime(&self) -> Duration {
        UNIX_EPOCH.elapsed().unwrap()
    }
}

impl SecureRandom for System {
    fn bits(&self) -> u128 {
        self.uptime().as_nanos()
    }
}

/// Announces what a server of that release announces, without the minutes that it takes to build one.
fn gossip_like_0_3_0(secret: &[u8]) -> Gossip {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let meta = NodeMetadata {
        protocol: PROTOCOL,
        build: "0.3.0".to_owned(),
        roles: vec![NodeRole::Rooms],
        link: (Ipv4Addr::LOCALHOST, free_port()).into(),
        public: None,
        socket: None,
        zone: None,
        messages: 16,
    };
    let settings = GossipSettings {
        name: NodeName::new("old", 1).unwrap(),
        listen: address,
        advertise: address,
        seeds: Vec::new(),
        cluster_id: "rookery".to_owned(),
        secrets: ClusterSecrets::only(
            ClusterSecret::new(blake3::hash(secret).as_bytes()[0], secret).unwrap(),
        ),
        interval: INTERVAL,
        meta,
        clock: Arc::new(System),
        random: Arc::new(System),
    };
    let gossip = Gossip::start(settings, tokio::sync::mpsc::channel(EVENTS).0).unwrap();
    gossip.set_state(NodeState::Ready);
    gossip
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_refuses_to_start_until_an_outdated_one_has_stopped() {
    let nodes = Nodes::none().await;
    let old = gossip_like_0_3_0(&std::fs::read(secret(nodes.folder(), "secret")).unwrap());
    let mut server = nodes.another("new", &[("CLUSTER__SEEDS", &old.address().to_string())]);
    assert_refuses_to_start(&mut server, "old").await;
    within("the end of its gossip", old.stop()).await;
    tokio::task::block_in_place(|| server.run());
}

/// Servers of release `d61934f` hold no lease on the keyspace.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn old_releases_are_locked_out_only_when_none_of_their_servers_gossips() {
    let nodes = Nodes::none().await;
    let old = gossip_like_0_3_0(&std::fs::read(secret(nodes.folder(), "secret")).unwrap());
    let mut server = nodes.another("new", &[("CLUSTER__SEEDS", &old.address().to_string())]);
    let session =
        SessionBuilder::new().known_node_addr(shared().unwrap().contact_points()[0]).build().await.unwrap();
    let age = format!("UPDATE {}.schema_version SET version = 1 WHERE slot = 0 IF EXISTS", nodes.keyspace);
    session.query_unpaged(&*age, ()).await.unwrap();
    for command in ["migrate", "serve"] {
        let refusal = tokio::task::block_in_place(|| server.error(&[command], ""));
        assert!(refusal.contains("Stop all its servers and run `rookery migrate`"), "{refusal}");
    }
    within("the end of its gossip", old.stop()).await;

    // Without a cluster, only the data folder shows a server.
    let mut single = nodes.another("single", &[("CLUSTER__ENABLED", "false"), NO_STOP_DELAY]);
    let refusal = tokio::task::block_in_place(|| single.error(&["migrate"], ""));
    assert!(refusal.contains("add --server-stopped"), "{refusal}");
    tokio::task::block_in_place(|| {
        assert!(single.output(&["migrate", "--server-stopped"], "").status.success());
        single.run();
    });
    stop(&mut single).await;
    session.query_unpaged(&*age, ()).await.unwrap();
    assert!(tokio::task::block_in_place(|| single.output(&["migrate"], "")).status.success());

    session.query_unpaged(age, ()).await.unwrap();
    start(&mut server, present());
}
