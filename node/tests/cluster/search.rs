//! Search in messages of a cluster, which shares an OpenSearch.

use client::Rest;
use protocol::RoomId;
use rookery_test_opensearch::OpenSearch;
use rookery_test_s3::{ACCESS_KEY, BUCKET, SECRET_KEY};
use serde_json::json;

use crate::{
    nodes::Nodes,
    support::{POLL, uploads, within},
};

async fn search(who: &Rest, text: &str) -> (u16, Vec<u64>) {
    let answer = who.call("GET".parse().unwrap(), &format!("/v1/search?q={text}"), None).await.unwrap();
    let items = answer.body["items"].as_array().cloned().unwrap_or_default();
    (answer.status, items.iter().filter_map(|item| item["seq"].as_u64()).collect())
}

/// Waits until a search finds so many messages, and returns them.
async fn found(who: &Rest, text: &str, count: usize) -> Vec<u64> {
    within(text, async {
        loop {
            let (_, found) = search(who, text).await;
            if found.len() == count {
                return found;
            }
            tokio::time::sleep(POLL).await;
        }
    })
    .await
}

async fn say(who: &Rest, room: RoomId, text: &str) -> u64 {
    let body = json!({ "kind": "message", "body": { "text": text } });
    let path = format!("/v1/rooms/{room}/entries");
    let answer = who.call("POST".parse().unwrap(), &path, Some(body)).await.unwrap();
    answer.body["seq"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs OpenSearch: make test-services"]
async fn messages_of_all_nodes_are_found_also_after_outages() {
    let opensearch = tokio::task::block_in_place(|| OpenSearch::start().unwrap());
    let endpoint = tokio::task::block_in_place(|| rookery_test_s3::shared().unwrap().endpoint());
    let mut nodes = Nodes::three_with(&[
        ("OPENSEARCH__URL", &opensearch.url()),
        ("FILES__STORE", "s3"),
        ("S3__ENDPOINT", &endpoint),
        ("S3__BUCKET", BUCKET),
        ("S3__ACCESS_KEY", ACCESS_KEY),
        ("S3__SECRET_KEY", SECRET_KEY),
    ])
    .await;
    let alice = nodes.servers[0].user("alice").await;
    let bob = nodes.servers[1].user("bob").await;
    // Enough for each node to own one.
    let mut rooms = Vec::new();
    for number in 0..9 {
        let room = alice.create_room(&format!("room {number}")).await.unwrap();
        say(&alice, room, &format!("common word{number}")).await;
        rooms.push(room);
    }
    found(&alice, "common", rooms.len()).await;
    assert_eq!(search(&bob, "common").await, (200, vec![]), "bob is no member");
    let file = uploads::upload(&nodes.servers[1], &alice, rooms[0], "minutes.txt", b"what was said").await;
    let with_file = uploads::send_file(&alice, rooms[0], &file).await;
    assert_eq!(found(&alice, "minutes", 1).await, [with_file]);

    // Nobody writes, so the other nodes have to notice the loss by themselves.
    assert!(opensearch.ask("DELETE /rookery-messages").unwrap().contains("200"));
    let answer = alice.call("GET".parse().unwrap(), "/v1/search?q=common", None).await.unwrap();
    assert_ne!(answer.body["complete"], true, "{}", answer.body);
    found(&alice, "common", rooms.len()).await;

    opensearch.pause().unwrap();
    let late = say(&alice, rooms[1], "sent meanwhile").await;
    assert_eq!(search(&alice, "meanwhile").await, (503, vec![]));
    opensearch.resume().unwrap();
    assert_eq!(found(&alice, "meanwhile", 1).await, [late]);

    // Others take over its rooms, with a message that it may not have indexed.
    let mut last = Vec::new();
    for room in &rooms {
        last.push(say(&alice, *room, "the end").await);
    }
    nodes.servers[2].kill();
    found(&alice, "end", rooms.len()).await;
    let (path, body) = (
        format!("/v1/rooms/{}/entries", rooms[3]),
        json!({ "kind": "deletion", "target": last[3], "body": {} }),
    );
    let deleted = alice.call("POST".parse().unwrap(), &path, Some(body)).await.unwrap();
    assert_eq!(deleted.status, 201, "{}", deleted.body);
    assert_eq!(search(&alice, "end").await.1.len(), rooms.len() - 1, "at once");
    nodes.servers[0].assert_quiet(&[alice, bob]);
}
