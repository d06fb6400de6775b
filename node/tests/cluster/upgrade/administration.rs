//! What administrators and backends do on this build holds on the previous release, without any preparation for going back. What
//! that release can't read is refused until the update is finalised.

use client::Rest;
use protocol::RoomId;
use serde_json::{Value, json};

use super::{NO_STOP_DELAY, assert_no_errors, present, start, stop};
use crate::{
    nodes::Nodes,
    support::{
        Release, Server,
        administrators::{ask, done},
        browser::get,
        programs::{ask_until_done, ask_with, create_key, sign_in_customer},
        sign_in::{TestProvider, add_totp},
        until,
    },
};

pub(super) async fn restrict_during_the_update_and_go_back() {
    let released = Release::PREVIOUS.program();
    let provider = TestProvider::start();
    let mut nodes = Nodes::three_of(&released, &[&[NO_STOP_DELAY][..], &provider.variables()].concat()).await;
    let server = &mut nodes.servers[0];
    stop(server).await;
    start(server, present());
    let (boss, ann, guest) =
        (server.administrator("boss").await, server.user("ann").await, server.user("guest").await);
    let (room, key) = (ann.create_room("ovens").await.unwrap(), create_key(server));
    let customer = sign_in_customer(server, &key, "42").await;
    ask_until_done(server, &key, "PUT /v1/backend/rooms/order", &json!({ "members": [42] })).await;
    let (send, message) = ("PUT /v1/backend/rooms/order/messages/shipped", json!({ "text": "Shipped" }));
    let sent = ask_until_done(server, &key, send, &message).await;
    let recovery_code = add_totp(&server.user("careful").await).await;
    done(&boss, &format!("PUT /v1/admin/users/{}/guest", guest.session().user.id), json!({})).await;
    done(&boss, &format!("PUT /v1/admin/rooms/{room}/archived"), json!({ "archived": true })).await;
    done(&boss, "PATCH /v1/admin/settings", json!({ "room_creators": "administrators" })).await;
    for name in ["leaver", "returner"] {
        server.user(name).await;
        server.admin(&["disable", name], "");
    }
    let lobby = boss.create_room("lobby").await.unwrap();
    let requests = new_requests(&provider.sign_in("sue", server, server).await, lobby);
    for (request, body) in &requests {
        let refusal = ask(&boss, request, body.clone()).await;
        assert!(refusal.status == 409 && refusal.body.to_string().contains("finalis"), "{}", refusal.body);
    }
    let mut accounts = server.admin(&["list-users"], "");
    for account in &mut accounts {
        account.as_object_mut().unwrap().retain(|field, _| field != "kind" && field != "state");
    }

    stop(server).await;
    start(server, &released);
    assert_eq!(server.admin(&["list-users"], ""), accounts);
    assert_eq!(ask_until_done(server, &key, send, &message).await, sent);
    let (_, rooms) = ask_with(server, &customer, "GET /v1/rooms", &Value::Null).await;
    assert_eq!(rooms["items"][0]["name"], "order", "{rooms}");
    assert_eq!(get(&ann, &format!("/v1/rooms/{room}")).await["archived"], true);
    assert!(ann.create_room("stoves").await.is_err());
    done(&server.rest(), "POST /v1/sessions", json!({ "name": "guest" })).await;
    let mut careful = json!({ "name": "careful" });
    assert_eq!(ask(&server.rest(), "POST /v1/sessions", careful.clone()).await.status, 403);
    careful["code"] = recovery_code.into();
    done(&server.rest(), "POST /v1/sessions", careful).await;
    assert_eq!(ask(&server.rest(), "POST /v1/sessions", json!({ "name": "leaver" })).await.status, 403);
    // The release changes only its own columns.
    server.admin(&["enable", "returner"], "");
    server.admin(&["make-guest", "careful"], "");

    finalise(&mut nodes.servers).await;
    for (request, body) in requests {
        done(&boss, &request, body).await;
    }
    assert_kinds_and_states(&boss).await;
    assert_eq!(get(&ann, &format!("/v1/rooms/{room}")).await["archived"], true);
    nodes.servers.iter().for_each(assert_no_errors);
}

/// An administrator's requests that need a finalised update.
fn new_requests(linked: &Rest, room: RoomId) -> [(String, Value); 2] {
    [
        (format!("POST /v1/admin/users/{}/suspend", linked.session().user.id), Value::Null),
        ("POST /v1/invites".to_owned(), json!({ "guest": true, "rooms": [room] })),
    ]
}

/// Only the first server runs afterwards.
async fn finalise(servers: &mut [Server]) {
    let (first, others) = servers.split_first_mut().unwrap();
    stop(first).await;
    start(first, present());
    for server in others {
        stop(server).await;
    }
    until("the finalisation", || first.output(&["admin", "finalise-update"], "").status.success()).await;
}

async fn assert_kinds_and_states(administrator: &Rest) {
    let page = get(administrator, "/v1/admin/users?limit=100").await;
    let accounts = page["items"].as_array().unwrap();
    for (name, kind, state) in [
        ("ann", "member", "active"),
        ("guest", "guest", "active"),
        ("careful", "guest", "active"),
        ("leaver", "member", "disabled"),
        ("returner", "member", "active"),
        ("sue", "member", "suspended"),
    ] {
        let account = accounts.iter().find(|account| account["user"]["name"] == name).unwrap();
        assert!(account["kind"] == kind && account["state"] == state, "{account}");
    }
}
