//! Features that need the text of messages.

use std::time::Duration;

use axum::response::Response;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{ann_and_bob, device, person};
use crate::{
    rest_mail::confirmed,
    support::{PATIENCE, other_servers::OtherServer, rest::server},
};

#[tokio::test]
async fn drafts_are_refused_and_those_from_before_are_deleted() {
    let server = server().await;
    let (owner, room) = server.ann_and_room().await;
    let mut ann = device(&server, &owner).with_new_keys().await;
    let path = format!("/v1/rooms/{room}/draft");
    let save =
        async || server.put(&path).by(&owner).json(json!({ "body": { "text": "Secret" } })).send().await;
    save().await.expect(200);
    ann.keys.encrypt(room, &[]).await.unwrap();
    save().await.refused("encrypted");
    assert_eq!(server.get("/v1/me/drafts").by(&owner).send().await.json()["items"], json!([]));
    assert!(server.store.documents("drafts", owner.id.as_u128(), 0).await.unwrap().is_empty());
}

#[tokio::test]
async fn plain_files_webhooks_commands_and_previews_stop_and_say_why() {
    let server = server().await;
    tokio::spawn(server.integrations.outgoing.clone().run(CancellationToken::new()));
    let (owner, room) = server.ann_and_room().await;
    let (mut ann, path) = (device(&server, &owner).with_new_keys().await, format!("/v1/rooms/{room}"));
    let receiver = OtherServer::start(|_| Response::default()).await;
    let (incoming, wish) =
        (server.create_hook(&owner, room).await, json!({ "name": "deploy", "url": receiver.url }));
    let outgoing =
        ann.call("POST", &format!("{path}/outgoing-hooks"), json!({ "url": receiver.url })).await.unwrap();
    ann.call("POST", &format!("{path}/commands"), wish.clone()).await.unwrap();
    let upload = server.begin_upload(&owner, room, "a.txt", 1).await.expect(201);
    ann.keys.encrypt(room, &[]).await.unwrap();
    let seq = ann.say(room, "Hello").await;

    let resume = format!("/outgoing-hooks/{}/resume", outgoing["id"].as_str().unwrap());
    for (method, route, body) in [
        ("PATCH", "", json!({ "visibility": "public" })),
        ("POST", "/hooks", json!({ "name": "deploy" })),
        ("POST", "/outgoing-hooks", json!({ "url": receiver.url })),
        ("POST", &resume, Value::Null),
        ("POST", "/commands", wish),
        ("POST", "/commands/deploy/runs", json!({ "text": "now" })),
        ("PUT", "/streams/1", json!({ "lease": room })),
        ("POST", "/previews", json!({ "seqs": [seq] })),
        ("POST", "/files", json!({ "room": room, "seq": seq, "file": room })),
    ] {
        assert_eq!(
            ann.call(method, &format!("{path}{route}"), body).await.unwrap_err(),
            "encrypted",
            "{route}"
        );
    }
    server.begin_upload(&owner, room, "a.txt", 1).await.expect(409).refused("encrypted");
    server.append(&owner, upload.headers["location"].to_str().unwrap(), 0, b"a").await.refused("encrypted");
    let posted = server.post(&incoming).json(json!({ "text": "Hot" })).send().await;
    assert_eq!(posted.expect(403).text, "channel_is_encrypted");
    let stopped = async {
        while ann.get(&format!("{path}/outgoing-hooks")).await["items"][0]["state"] != "encrypted" {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(PATIENCE, stopped).await.unwrap();
    assert_eq!(ann.get(&format!("{path}/outgoing-hooks")).await["items"][0]["deliveries"], json!([]));
}

#[tokio::test]
async fn a_sealed_message_is_pinned_and_reported_without_its_text() {
    let server = server().await;
    let (ann, mut bob, room) = ann_and_bob(&server).await;
    let (path, seq) = (format!("/v1/rooms/{room}"), bob.say(room, "Rude").await);
    ann.call("PUT", &format!("{path}/pins/{seq}"), Value::Null).await.unwrap();
    ann.call("POST", &format!("{path}/entries/{seq}/report"), json!({ "reason": "An insult" }))
        .await
        .unwrap();
    let report = ann.get(&format!("{path}/reports")).await["items"][0].take();
    assert_eq!([&report["text"], &report["reason"]], ["", "An insult"]);
}

#[tokio::test]
async fn a_mail_counts_sealed_messages_and_quotes_none() {
    const DAY: u64 = 24 * 60 * 60_000;
    let server = server().await;
    let (ann, mut bob) = (confirmed(&server, "ann", "ann@example.org").await, person(&server, "bob").await);
    server.put("/v1/me/digest").by(&ann).json(json!({ "digest": "messages" })).send().await.expect(204);
    let room = bob.direct_room(ann.id).await;
    bob.post(room, json!({ "text": "In the clear" })).await.unwrap();
    bob.keys.encrypt(room, &[ann.id]).await.unwrap();
    bob.say(room, "Sealed").await;
    server.clock.advance(DAY);
    let text = crate::rest_digest::sent(&server).await.pop().unwrap().text;
    assert!(text.contains("2 messages from @bob"), "{text}");
    assert_eq!(
        text.lines().filter(|line| line.contains("@bob:")).collect::<Vec<_>>(),
        ["    @bob: In the clear"]
    );
}
