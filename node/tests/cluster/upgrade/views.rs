//! A view on an updated server shows what people do on a server of the previous release.

use client::net::{Message, Socket};
use protocol::{Encoding, ServerFrame};
use rookery_test_support::Random;
use serde_json::{Value, json};

use crate::support::{
    Server, frame,
    view::{Team, Viewer, call, everything, id, mention, post},
};

pub(super) async fn follow_the_previous_release(updated: &Server, previous: &Server, number: u32) {
    let team = Team::create([updated, previous, previous], &format!("-view{number}")).await;
    let Team { ada, bob, eve, ada_elsewhere, room } = team;
    let mut socket = Socket::connect(&previous.address(), Encoding::Json, "").await.unwrap();
    let identify = json!({ "type": "identify", "token": ada.session().access_token, "view": everything() });
    socket.send_raw(Message::text(identify.to_string())).await.unwrap();
    assert!(matches!(frame(&mut socket).await, ServerFrame::Welcome(welcome) if !welcome.view));

    let mut viewer = Viewer::connect(&ada).await;
    viewer.open(room, None).await;
    let (row, seq) = (&format!("rooms/{room}"), mention(&bob, room, &ada).await);
    viewer.shows(&format!("inbox/{room}/{seq}"), json!({ "unread": true })).await;
    post(&bob, room, "edit", Some(seq), json!({ "text": "See" })).await;
    viewer.shows(&format!("messages/{room}/{seq}"), json!({ "body": { "text": "See" } })).await;
    let last = mention(&eve, room, &ada).await;
    viewer.shows(row, json!({ "unread": 2, "last": { "seq": last } })).await;

    call(&ada_elsewhere, &format!("PUT /v1/me/blocks/{}", id(&eve)), Value::Null).await;
    viewer.shows(row, json!({ "unread": 1, "last": { "seq": seq } })).await;
    call(&ada_elsewhere, "PATCH /v1/me/preferences", json!({ "values": { "theme": "dark" } })).await;
    viewer.shows("settings/preferences/theme", "dark".into()).await;
    call(&ada_elsewhere, &format!("PUT /v1/rooms/{room}/read"), json!({ "seq": last })).await;
    viewer.shows(row, json!({ "unread": 0 })).await;

    let key = Random(number.into()).writer();
    let message = json!({ "room": room, "kind": "message", "body": { "text": "Once" }, "seen": 0 });
    let stored = viewer.post(key, message.clone()).await.unwrap();
    assert_eq!(viewer.post(key, message).await, Ok(stored));
    assert_eq!(bob.log(room).await.unwrap().pop().unwrap().seq, stored);
}
