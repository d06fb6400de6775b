//! Restrictions of administrators wait until all servers know them, and the previous release opens what they have stored.

use serde_json::{Value, json};

use super::{NO_STOP_DELAY, assert_no_errors, start, stop};
use crate::{
    nodes::Nodes,
    support::{
        PASSWORD, POLL, Release,
        administrators::{ask, done},
        browser::get,
        free_port, on,
        programs::{ask_until_done, ask_with, create_hook, create_key, sign_in_customer},
        sign_in::add_totp,
        within,
    },
};

pub(super) async fn restrict_after_the_update_and_go_back() {
    let released = Release::PREVIOUS.program();
    let mut nodes = Nodes::three_with(&[NO_STOP_DELAY]).await;
    let (boss, ann) = (nodes.servers[0].administrator("boss").await, nodes.servers[0].user("ann").await);
    let (room, ann_id) = (ann.create_room("ovens").await.unwrap(), ann.session().user.id);
    create_hook(&ann, room).await;
    let hook = get(&boss, "/v1/admin/integrations").await["items"][0]["id"].take();
    let (guest, key) = (nodes.servers[0].user("guest").await, create_key(&nodes.servers[0]));
    let customer = sign_in_customer(&nodes.servers[0], &key, "42").await;
    ask_until_done(&nodes.servers[0], &key, "PUT /v1/backend/rooms/order", &json!({ "members": [42] })).await;
    let careful = nodes.servers[0].user("careful").await;
    add_totp(&careful).await;
    let link =
        done(&boss, &format!("POST /v1/admin/users/{}/reset-link", careful.session().user.id), json!({}))
            .await;
    let restrictions = [
        ("POST /v1/me/second-factor-setups".to_owned(), json!({})),
        ("PATCH /v1/admin/settings".to_owned(), json!({ "second_factor": "administrators" })),
        (format!("PUT /v1/admin/users/{}/guest", guest.session().user.id), json!({})),
        ("POST /v1/admin/backends/other/keys".to_owned(), json!({})),
        (format!("PUT /v1/admin/rooms/{room}/archived"), json!({ "archived": true })),
        (format!("PUT /v1/admin/integrations/{}", hook.as_str().unwrap()), json!({ "switched_off": true })),
        ("PATCH /v1/admin/settings".to_owned(), json!({ "room_creators": "administrators" })),
    ];
    done(&boss, &format!("PUT /v1/admin/rooms/{room}/members/{}", boss.session().user.id), Value::Null).await;
    for (request, body) in &restrictions {
        done(&boss, request, body.clone()).await;
    }

    done(&boss, "PATCH /v1/admin/settings", json!({ "second_factor": "optional" })).await;

    stop(&mut nodes.servers[2]).await;
    start(&mut nodes.servers[2], &released);
    within("the report of an outdated server", async {
        while !get(&boss, "/v1/admin/health").await["problems"].to_string().contains("outdated_server") {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    for (request, body) in &restrictions {
        assert_eq!(ask(&boss, request, body.clone()).await.body["code"], "conflict", "{request}");
    }
    let send = "PUT /v1/backend/rooms/order/messages/shipped";
    let (_, refusal) = ask_with(&nodes.servers[0], &key, send, &json!({ "text": "Shipped" })).await;
    assert_eq!(refusal["code"], "unavailable", "a backend has to repeat its message: {refusal}");
    for token in [&key, &customer, &guest.session().access_token] {
        let (status, answer) = ask_with(&nodes.servers[2], token, "GET /v1/users", &Value::Null).await;
        assert!(matches!(status, 401 | 403), "{answer}");
    }
    // What concerns only an account works, and holds there.
    done(&boss, &format!("PATCH /v1/admin/users/{ann_id}"), json!({ "name": "anna" })).await;
    done(&boss, &format!("POST /v1/admin/users/{ann_id}/reset-link"), json!({})).await;
    let there = on(&nodes.servers[2], &ann);
    done(&there, "POST /v1/sessions", json!({ "name": "anna" })).await;
    assert!(get(&there, "/v1/rooms").await.to_string().contains("rookery:notices"));
    assert_eq!(get(&there, &format!("/v1/rooms/{room}")).await["slow_mode_s"], 1 << 30);
    assert_eq!(there.log(room).await.unwrap(), ann.log(room).await.unwrap());
    nodes.servers.iter().for_each(assert_no_errors);
    // That release resets passwords only if it has a mail server, which need not be running.
    let (server, port) = (&mut nodes.servers[2], free_port().to_string());
    stop(server).await;
    server.share_public_url(&mut None);
    for (key, value) in
        [("SERVER", "127.0.0.1"), ("PORT", &port), ("ENCRYPTION", "none"), ("SENDER", "chat@example.org")]
    {
        server.set_variable(&format!("ROOKERY__MAIL__{key}"), value);
    }
    start(server, &released);
    let reset =
        json!({ "token": link["url"].as_str().unwrap().rsplit('/').next(), "new_password": PASSWORD });
    assert_eq!(
        ask(&there, "PUT /v1/password-reset", reset).await.body["detail"],
        "this link is no longer valid"
    );
    // That release logs errors for these, because it can't read their password hashes.
    for name in ["guest", "careful"] {
        let signed_in = ask(&there, "POST /v1/sessions", json!({ "name": name })).await;
        assert!(matches!(signed_in.status, 401 | 403), "{}", signed_in.body);
    }
}
