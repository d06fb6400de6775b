//! The features of the previous release work on this build while the update is pending. What administrators and backends do meanwhile
//! holds on the previous release, without any preparation for going back.

use std::time::UNIX_EPOCH;

use client::Rest;
use serde_json::{Value, json};

use super::{NO_STOP_DELAY, assert_no_errors, present, start, stop};
use crate::{
    nodes::Nodes,
    support::{
        Server,
        administrators::{ask, done},
        browser::get,
        previous_release,
        programs::{ask_until_done, ask_with, create_key, sign_in_customer},
        sign_in::{TestProvider, add_totp},
        until,
    },
};

pub(super) async fn restrict_during_the_update_and_go_back() {
    let released = previous_release();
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
    let sue = provider.sign_in("sue", server, server).await.session().user.id;
    done(&boss, &format!("POST /v1/admin/users/{sue}/suspend"), Value::Null).await;
    done(&boss, "POST /v1/invites", json!({ "guest": true, "rooms": [lobby] })).await;
    let reminder = json!({ "type": "reminder", "room": lobby, "at": UNIX_EPOCH.elapsed().unwrap().as_millis() + 3_600_000 });
    done(&boss, &format!("PUT /v1/me/scheduled/{lobby}"), reminder).await;
    let scheduled = get(&boss, "/v1/me/scheduled").await;
    let (stream, lease) = ("PUT /v1/backend/rooms/order/streams/answer", json!({ "lease": "2".repeat(32) }));
    ask_until_done(server, &key, stream, &lease).await;
    server.write_archive(&[]);
    assert_eq!(server.import(&["own.jsonl"])["rooms"], 1);
    let accounts = server.admin(&["list-users"], "");
    assert_eq!(server.admin(&["nodes"], "")[0]["update"]["state"], "blocked");

    stop(server).await;
    start(server, &released);
    assert_eq!(server.admin(&["list-users"], ""), accounts);
    assert_eq!(ask_until_done(server, &key, send, &message).await, sent);
    assert_eq!(get(&boss, "/v1/me/scheduled").await, scheduled);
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
    server.admin(&["enable", "returner"], "");
    server.admin(&["make-guest", "careful"], "");

    finalise(&mut nodes.servers).await;
    assert_kinds_and_states(&boss).await;
    assert_eq!(get(&ann, &format!("/v1/rooms/{room}")).await["archived"], true);
    nodes.servers.iter().for_each(assert_no_errors);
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
