//! What the routes of bots, webhooks, commands and previews need in a scene.

use axum::response::Response;
use protocol::{Kind, RoomId, UserId};
use serde_json::{Value, json};
use store::{
    rules::programs::{
        bots::bot_id,
        integrations::{Command, EventFormat, HookState, IncomingHook, OutgoingHook, Receiver, RecordId},
    },
    traits::documents::Records,
};

use crate::support::{other_servers::OtherServer, rest::RestServer};

/// The id of both webhooks, and of a bot that nobody owns.
const ID: UserId = bot_id(1);

/// Gives the room a webhook of each kind and a command.
pub(super) async fn add_to(server: &RestServer, room: RoomId, created_by: UserId) {
    let (store, name, created_at) = (&*server.store, "deploy".to_owned(), 0);
    let receiver =
        Receiver { url: OtherServer::start(|_| Response::default()).await.url, secret: String::new() };
    let incoming = IncomingHook {
        room,
        bot: ID,
        name: name.clone(),
        hash: [0; 32],
        created_by,
        created_at,
        switched_off: false,
        renewed_by: None,
    };
    let outgoing = OutgoingHook {
        room,
        id: RecordId::from_u128(ID.as_u128()),
        receiver: receiver.clone(),
        events: vec![Kind::Message],
        format: EventFormat::Rookery,
        created_by,
        created_at,
        state: HookState::Gone,
        after: 0,
        failures: 0,
        deliveries: Vec::new(),
        switched_off: false,
        first_creator: None,
    };
    let command = Command {
        room,
        name,
        description: String::new(),
        usage: String::new(),
        receiver,
        bot: ID,
        created_by,
        created_at,
        switched_off: false,
    };
    Records::new(store).create(&incoming).await.unwrap();
    Records::new(store).create(&outgoing).await.unwrap();
    Records::new(store).create(&command).await.unwrap();
}

pub(super) fn path(route: &str) -> String {
    let ids = ["{bot}", "{token_id}", "{hook}", "{run}", "{picture}", "{integration}"];
    let route = route.replace("streams/{id}", &format!("streams/{ID}"));
    ids.iter().fold(route.replace("{command}", "deploy"), |path, name| path.replace(name, &ID.to_string()))
}

/// A request that the right person is granted.
pub(super) fn body(route: &str) -> Option<Value> {
    Some(match route.trim_start_matches("/v1/rooms/{room}") {
        "/v1/bots" | "/hooks" => json!({ "name": "helper" }),
        "/v1/bots/{bot}/tokens" => json!({ "scopes": ["read"] }),
        "/position" => json!({ "after": 1 }),
        "/entries/{seq}/answer" => json!({ "body": { "text": "hi" } }),
        "/streams/{id}" => json!({ "lease": ID }),
        "/v1/streams" => json!({ "additions": [] }),
        "/outgoing-hooks" | "/commands" => json!({ "name": "other", "url": "http://127.0.0.1:9/" }),
        "/previews" => json!({ "seqs": [1] }),
        "/previews/settings" => json!({ "enabled": false }),
        "/v1/bots/{bot}"
        | "/v1/bots/{bot}/rooms/{room}"
        | "/v1/feed"
        | "/streams/{id}/stop"
        | "/v1/hooks/{token}"
        | "/v1/hooks/{token}/github"
        | "/v1/command-responses/{token}"
        | "/v1/hooks/{token}/slack"
        | "/hooks/{hook}/renew"
        | "/hooks/{hook}/restore"
        | "/commands/{command}/restore"
        | "/outgoing-hooks/{hook}/resume"
        | "/commands/{command}/runs" => json!({}),
        _ => return None,
    })
}
