//! Clients are told which node to connect to.

use std::collections::BTreeSet;

use client::{Client, Rest, Settings, rest::HttpMethod};
use rookery_test_support::Random;
use serde_json::Value;
use tokio::time::sleep;

use crate::{
    nodes::{Nodes, socket_url},
    support::{PASSWORD, POLL, Server, within},
};

/// Clients of one user. Advice that nobody has followed leaves a node ahead by a few, which must not matter.
const CLIENTS: u64 = 30;
/// So many that each possible answer has come at least once.
const REQUESTS: usize = 200;

/// The URL that a node advises, and the number of nodes that it chose from.
async fn advice(asked: &Server) -> (String, u64) {
    let answer = asked.rest().call(HttpMethod::GET, "/v1/gateway", None).await.unwrap();
    let advice: Value = answer.parse().unwrap();
    (advice["url"].as_str().unwrap().to_owned(), advice["nodes"].as_u64().unwrap())
}

/// Waits until a node chooses from exactly these URLs; from then on it advises each of them and no other.
async fn assert_advises(asked: &Server, urls: &[String]) {
    let count = urls.len() as u64;
    within("advice about these", async {
        while advice(asked).await.1 != count {
            sleep(POLL).await;
        }
    })
    .await;
    let mut advised = BTreeSet::new();
    for _ in 0..REQUESTS {
        let (url, nodes) = advice(asked).await;
        assert!(urls.contains(&url) && nodes <= count, "{url} of {nodes}");
        advised.insert(url);
    }
    assert_eq!(advised.len(), urls.len(), "{advised:?}");
}

async fn sockets(server: &Server) -> u64 {
    server.metric("rookery_sessions").await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_are_sent_to_nodes_that_are_ready_and_never_to_one_that_stops() {
    let mut nodes = Nodes::three_with(&[("LIMITS__SOCKETS_PER_USER", "100")]).await;
    let urls: Vec<String> = nodes.servers.iter().map(socket_url).collect();
    for server in &nodes.servers {
        assert_advises(server, &urls).await;
    }

    let person = Rest::new(nodes.servers[0].address()).register("asker", PASSWORD).await.unwrap();
    let mut random = Random(7);
    let clients: Vec<Client> = (0..CLIENTS)
        .map(|_| Settings { asks: true, ..Settings::new(person.clone(), random.writer()) })
        .map(|settings| Client::start(settings, tokio::time::Instant::now()))
        .collect();
    for client in &clients {
        within("a session", client.wait_connected()).await.unwrap();
    }
    let mut counts = Vec::new();
    for server in &nodes.servers {
        counts.push(sockets(server).await);
    }
    assert!(counts.iter().all(|count| *count >= CLIENTS / 6), "{counts:?}");

    nodes.servers[2].signal("TERM");
    let stayed = [&nodes.servers[0], &nodes.servers[1]];
    for server in stayed {
        // The third node may still be running and disconnecting its clients.
        assert_advises(server, &urls[..2]).await;
    }
    within("all clients on the others", async {
        while sockets(stayed[0]).await + sockets(stayed[1]).await < CLIENTS {
            sleep(POLL).await;
        }
    })
    .await;
    let (status, _) = nodes.servers[2].ended().await;
    assert!(status.success(), "{status}: {}", nodes.servers[2].log());
    for server in &nodes.servers[..2] {
        assert_advises(server, &urls[..2]).await;
    }

    nodes.restart(2);
    for server in &nodes.servers {
        assert_advises(server, &urls).await;
    }
    nodes.servers.iter().for_each(|server| server.assert_quiet(std::slice::from_ref(&person)));
}
