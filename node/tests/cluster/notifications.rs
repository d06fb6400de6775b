//! A server that stops passes its waiting notifications on.

use std::sync::{Arc, Mutex};

use client::rest::HttpMethod;
use http::Response;
use protocol::RoomId;
use rookery_test_fakes::web_push;
use rookery_test_support::{Random, https::HttpsServer};
use serde_json::{Value, json};

use crate::{
    nodes::Nodes,
    support::{programs::say, until},
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_server_sends_the_notification_that_a_stopped_one_had_waiting() {
    let payloads = Arc::new(Mutex::new(Vec::<Value>::new()));
    let log = Arc::clone(&payloads);
    let service = HttpsServer::start(move |request| {
        log.lock().unwrap().push(web_push::decrypt(request.body()));
        async { Response::default() }
    })
    .await;
    let mut nodes = Nodes::three_with(&[
        ("OUTBOUND__NETWORKS", "127.0.0.0/8,::1"),
        ("OUTBOUND__CA_FILE", service.ca_file.to_str().unwrap()),
        ("LISTEN__STOP_DELAY_S", "0"),
    ])
    .await;
    let (ann, bob) = (nodes.servers[0].user("ann").await, nodes.servers[0].user("bob").await);
    let keys = json!({ "p256dh": web_push::PUBLIC, "auth": web_push::SECRET });
    let subscription = json!({ "endpoint": service.url("/bob"), "keys": keys });
    assert_eq!(bob.call(HttpMethod::PUT, "/v1/me/push", Some(subscription)).await.unwrap().status, 200);
    let direct = format!("/v1/direct/{}", bob.session().user.id);
    let room: Value = ann.call(HttpMethod::PUT, &direct, None).await.unwrap().parse().unwrap();
    let room: RoomId = room["id"].as_str().unwrap().parse().unwrap();

    let seq = say(&ann, room, &mut Random(1)).await;
    let owner = &mut nodes.servers[Nodes::owner(room, 3)];
    owner.signal("TERM");
    let (status, _) = owner.ended().await;
    assert!(status.success(), "{status}: {}", owner.log());
    until("the notification", || !payloads.lock().unwrap().is_empty()).await;
    assert_eq!(payloads.lock().unwrap()[0]["seq"], seq);
}
