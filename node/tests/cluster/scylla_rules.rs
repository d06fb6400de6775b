//! An encrypted room on a database with ScyllaDB's rules.

use client::rest::HttpMethod;
use rookery_test_cassandra::Scylla;
use serde_json::json;

use crate::{nodes::Nodes, support::keys::device};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_encrypted_room_works_with_the_rules_of_scylladb() {
    let database = tokio::task::block_in_place(Scylla::start);
    let nodes = Nodes::three_with(&[("SCYLLA__CONTACT_POINTS", &database.address().to_string())]).await;
    let ann = nodes.servers[0].user("ann").await;
    let mut writer = device(&ann).with_new_keys().await;
    let mut reader = device(&nodes.servers[1].user("bob").await).with_new_keys().await;
    let room = writer.create_encrypted_room(&[&reader]).await;
    writer.say(room, "Only for members").await;
    assert_eq!(reader.read(room).await, ["Only for members"]);
    assert_eq!(reader.post(room, json!({ "text": "In the clear" })).await.unwrap_err(), "encrypted");

    let path = format!("/v1/rooms/{room}");
    assert_eq!(
        ann.call(HttpMethod::PATCH, &path, Some(json!({ "name": "Renamed" }))).await.unwrap().status,
        200
    );
    let shown = reader.get(&path).await;
    assert_eq!((&shown["name"], &shown["encrypted"]), (&json!("Renamed"), &json!(true)), "{shown}");
    assert_eq!(database.refusals(), [""; 0]);
}
