//! Reports: what they keep, for how long, and how many.

use actors::Clock;
use protocol::{RoomId, Seq};
use serde_json::{Value, json};

use crate::{
    rest_current::{get, post},
    support::rest::{RestServer, SignedInUser, TestResponse, server},
};

const DAY: u64 = 24 * 60 * 60_000;

async fn report(server: &RestServer, by: &SignedInUser, room: RoomId, seq: Seq) -> TestResponse {
    server.post(&format!("/v1/rooms/{room}/entries/{seq}/report")).by(by).send().await
}

#[tokio::test]
async fn a_report_keeps_what_stood_there_and_says_for_how_long() {
    let server = server().await;
    for (name, durability, days) in [("ann", "ephemeral", 7), ("bob", "durable", 90)] {
        let owner = server.sign_up(name).await;
        let wish = json!({ "name": "Garden", "visibility": "public", "durability": durability });
        let room = server.create_room(&owner, wish).await;
        let author = server.sign_up(durability).await;
        server.join(&author, room).await;
        let seq = server.send_message(&author, room, "hello").await;
        post(&server, &author, room, ("edit", seq), json!({ "text": "you weed" })).await;
        report(&server, &owner, room, seq).await.expect(204);
        post(&server, &author, room, ("edit", seq), json!({ "text": "hello again" })).await;
        let end = server.clock.now() + days * DAY;
        let listed = async || {
            let owner = server.sign_in(name).await;
            get(&server, &owner, &format!("/v1/rooms/{room}/reports")).await["items"][0].clone()
        };
        server.clock.advance(days * DAY - 1);
        let told = listed().await;
        assert_eq!((&told["text"], &told["expires_at"]), (&json!("you weed"), &json!(end)), "{durability}");
        server.clock.advance(1);
        assert_eq!(listed().await, Value::Null, "{durability}");
    }
}

#[tokio::test]
async fn the_reports_of_one_person_hide_no_others() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let eve = server.sign_up("eve").await;
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    server.join(&bob, room).await;
    let mut seq = 0;
    for count in 1..=60 {
        seq = server.send_message(&bob, room, "hello").await;
        report(&server, &eve, room, seq).await.expect(if count <= 50 { 204 } else { 409 });
    }
    report(&server, &eve, room, seq - 10).await.expect(204);
    report(&server, &bob, room, seq).await.expect(204);
    let path = format!("/v1/rooms/{room}/reports");
    let first = get(&server, &ann, &format!("{path}?limit=50")).await;
    let rest = get(&server, &ann, &format!("{path}?cursor={}", first["next"].as_str().unwrap())).await;
    assert_eq!((&rest["items"][0]["reporter"]["name"], &rest["next"]), (&json!("bob"), &Value::Null));
    assert_eq!(get(&server, &ann, &path).await["items"].as_array().unwrap().len(), 51);
    server.get(&format!("{path}?cursor=x")).by(&ann).send().await.expect(400);
    server.delete(&format!("{path}/{}", seq - 10)).by(&ann).send().await.expect(204);
    report(&server, &eve, room, seq).await.expect(204);
}

#[tokio::test]
async fn an_administrator_gets_no_reports_from_before_what_they_may_read() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    for durability in ["durable", "ephemeral"] {
        let wish = json!({ "name": "Garden", "visibility": "public", "history": "since_joined", "durability": durability });
        let room = server.create_room(&ann, wish).await;
        let old = server.send_message(&ann, room, "before").await;
        report(&server, &ann, room, old).await.expect(204);
        server.clock.advance(1);
        server.join(&bob, room).await;
        let role = format!("/v1/rooms/{room}/members/{}/role", bob.id);
        server.put(&role).by(&ann).json(json!({ "role": "admin" })).send().await.expect(204);
        let new = server.send_message(&ann, room, "after").await;
        report(&server, &ann, room, new).await.expect(204);
        let page = get(&server, &bob, &format!("/v1/rooms/{room}/reports?limit=1")).await;
        assert_eq!(
            (&page["items"][0]["text"], &page["next"]),
            (&json!("after"), &Value::Null),
            "{durability}"
        );
    }
}
