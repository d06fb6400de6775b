//! What administrators and backends do on this build holds on the previous release, without any preparation for going back.

use serde_json::{Value, json};

use super::{NO_STOP_DELAY, assert_no_errors, present, start, stop};
use crate::{
    nodes::Nodes,
    support::{
        Release,
        administrators::{ask, done},
        browser::get,
        programs::{ask_until_done, ask_with, create_key, sign_in_customer},
        sign_in::add_totp,
    },
};

pub(super) async fn restrict_during_the_update_and_go_back() {
    let released = Release::PREVIOUS.program();
    let mut nodes = Nodes::three_of(&released, &[NO_STOP_DELAY]).await;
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
    let accounts = server.admin(&["list-users"], "");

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
    nodes.servers.iter().for_each(assert_no_errors);
}
