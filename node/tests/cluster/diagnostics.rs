//! An operator asks any node about a user's sockets and a deleted room.

use std::collections::BTreeMap;

use client::rest::HttpMethod;
use protocol::Encoding;
use serde_json::{Value, json};
use tokio::task::block_in_place;

use crate::{
    nodes::Nodes,
    support::{Server, end, on, socket, until},
};

/// The summary of `sockets`, and the nodes of the open sockets whose clients have answered.
fn sockets(server: &Server, user: &str) -> (Value, Vec<Value>) {
    let mut lines = block_in_place(|| server.admin(&["sockets", user], ""));
    let summary = lines.pop().unwrap();
    let answered = lines.iter().filter(|line| line["round_trip_ms"].is_number());
    (summary, answered.map(|line| line["node"].clone()).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_shows_all_sockets_of_a_user_and_names_nodes_that_do_not_answer() {
    let nodes = Nodes::three().await;
    let [first, second, third] = &nodes.servers[..] else { unreachable!() };
    let ada = first.user("ada").await;
    for server in [second, third] {
        let (mut open, _) = socket(&on(server, &ada), Encoding::Json, BTreeMap::new()).await;
        tokio::spawn(async move { end(&mut open).await });
    }
    for server in [first, second] {
        let (summary, answered) = sockets(server, "ada");
        assert_eq!(answered, ["node-1", "node-2"], "{summary}");
        assert_eq!(
            (&summary["asked"], &summary["not_asked"]),
            (&json!(["node-0", "node-1", "node-2"]), &json!([]))
        );
    }

    let room = ada.create_room("Gone").await.unwrap();
    on(second, &ada).call(HttpMethod::DELETE, &format!("/v1/rooms/{room}"), None).await.unwrap();
    let deleted =
        block_in_place(|| third.admin(&["activity", "--room", "gone", "--action", "room.deleted"], ""));
    assert_eq!(
        (deleted.len(), &deleted[0]["actor_name"], &deleted[0]["room_name"]),
        (1, &json!("ada"), &json!("Gone"))
    );

    third.signal("STOP");
    let assert_third_is_named = || {
        let (summary, answered) = sockets(first, "ada");
        assert_eq!(
            (answered, &summary["not_asked"][0]["node"]),
            (vec![json!("node-1")], &json!("node-2")),
            "{summary}"
        );
    };
    assert_third_is_named();
    until("the loss of the node", || block_in_place(|| first.admin(&["nodes"], "")).len() == 2).await;
    assert_third_is_named();
}
