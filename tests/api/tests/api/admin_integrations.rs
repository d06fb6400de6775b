//! The list of all bots, webhooks and commands, and switching them off.

use axum::response::Response;
use protocol::RoomId;
use serde_json::json;
use store::{
    rules::programs::bots::ListedBot,
    traits::documents::{Record, Records},
};
use tokio_util::sync::CancellationToken;

use crate::support::{
    administrators::column,
    other_servers::OtherServer,
    rest::{RestServer, SignedInUser, server},
};

/// Ann's bot, the path of her incoming webhook, and the receiver of her command and her outgoing webhook.
pub(crate) async fn one_of_each(
    server: &RestServer,
    ann: &SignedInUser,
    room: RoomId,
) -> (SignedInUser, String, OtherServer) {
    let receiver = OtherServer::start(|_| Response::default()).await;
    for route in ["commands", "outgoing-hooks"] {
        let wish = json!({ "name": "deploy", "url": format!("{}/{route}/secret-part", receiver.url) });
        server.post(&format!("/v1/rooms/{room}/{route}")).by(ann).send_known(wish).await.expect(201);
    }
    (
        server.create_bot(ann, "timer", json!({ "scopes": ["read"] })).await,
        server.create_hook(ann, room).await,
        receiver,
    )
}

async fn switch_all(server: &RestServer, by: &SignedInUser, switched_off: bool) {
    for id in column(&server.admin_get(by, "integrations").await["items"], "/id") {
        server
            .administer(by, &format!("PUT integrations/{id}"), json!({ "switched_off": switched_off }))
            .await
            .expect(204);
    }
}

#[tokio::test]
async fn the_list_has_every_kind_also_of_earlier_releases_and_no_secret() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let (bot, ..) = one_of_each(&server, &ann, room).await;
    assert!(Records::<ListedBot>::new(&*server.store).delete(ListedBot { bot: bot.id }.key()).await.unwrap());
    let first = server.admin_get(&boss, "integrations?limit=3").await;
    let second =
        server.admin_get(&boss, &format!("integrations?cursor={}", first["next"].as_str().unwrap())).await;
    let mut kinds = [&first, &second].map(|page| column(&page["items"], "/kind")).concat();
    kinds.sort();
    assert_eq!(kinds, ["bot", "command", "incoming_webhook", "outgoing_webhook"]);
    assert_eq!(column(&first["items"], "/owner/name"), ["ann"; 3]);
    assert!(!["secret-part", "whsec_"].iter().any(|secret| format!("{first}{second}").contains(secret)));
}

#[tokio::test]
async fn what_is_switched_off_does_nothing_until_an_administrator_switches_it_on() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let (bot, hook, receiver) = one_of_each(&server, &ann, room).await;
    switch_all(&server, &boss, true).await;
    tokio::spawn(server.integrations.outgoing.clone().run(CancellationToken::new()));
    server.send_message(&ann, room, "while it is off").await;
    let statuses = async || {
        let run = server.post(&format!("/v1/rooms/{room}/commands/deploy/runs")).by(&ann).send().await;
        let post = server.post(&hook).json(json!({ "text": "hot" })).send().await;
        [server.get("/v1/me").by(&bot).send().await, post, run].map(|answer| answer.status.as_u16())
    };
    assert_eq!(statuses().await, [403; 3]);
    let outgoing =
        server.get(&format!("/v1/rooms/{room}/outgoing-hooks")).by(&ann).send().await.json()["items"][0]
            .take();
    assert_eq!(outgoing["switched_off"], true);
    let resume = format!("/v1/rooms/{room}/outgoing-hooks/{}/resume", outgoing["id"].as_str().unwrap());
    server.post(&resume).by(&ann).send().await.refused("forbidden");
    let new_token = server.create_token(&ann, &bot, json!({ "scopes": ["read"] })).await;
    server.get("/v1/me").by(&new_token).send().await.refused("disabled");
    assert!(receiver.received().is_empty());

    switch_all(&server, &boss, false).await;
    assert!(receiver.wait_for(1).await[0].body.contains("while it is off"));
    assert_eq!(statuses().await, [200, 200, 201]);
}
