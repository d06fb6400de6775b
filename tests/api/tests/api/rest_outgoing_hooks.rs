//! Outgoing webhooks. `node/tests` kills servers and receivers.

use std::sync::{
    Arc,
    atomic::{AtomicU16, Ordering::SeqCst},
};

use axum::response::IntoResponse;
use http::StatusCode;
use protocol::RoomId;
use rookery_test_fakes::START;
use serde_json::{Value, json};
use tokio::time::{Duration, sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::support::{
    PATIENCE,
    other_servers::{MOST_FAILURES, OtherServer, Received},
    rest::{RestServer, SignedInUser, server},
};

struct Scene {
    server: RestServer,
    ann: SignedInUser,
    room: RoomId,
    hooks: String,
    receiver: OtherServer,
    /// What the receiver answers.
    status: Arc<AtomicU16>,
}

async fn scene() -> Scene {
    let server = server().await;
    tokio::spawn(server.integrations.outgoing.clone().run(CancellationToken::new()));
    let (ann, room) = server.ann_and_room().await;
    let status = Arc::new(AtomicU16::new(204));
    let answered = Arc::clone(&status);
    let receiver = OtherServer::start(move |_| {
        (
            StatusCode::from_u16(answered.load(SeqCst)).unwrap(),
            [("location", "/elsewhere")],
            "no ".repeat(50_000),
        )
            .into_response()
    });
    Scene {
        server,
        ann,
        room,
        hooks: format!("/v1/rooms/{room}/outgoing-hooks"),
        receiver: receiver.await,
        status,
    }
}

impl Scene {
    async fn create(&self, maker: &SignedInUser, mut wish: Value) -> Value {
        wish["url"] = json!(format!("{}/in?key=secret", self.receiver.url.replace("//", "//me:secret%40@")));
        self.server.post(&self.hooks).by(maker).json(wish).send().await.expect(201).json()
    }

    async fn say(&self, text: &str) -> u64 {
        self.server.send_message(&self.ann, self.room, text).await
    }

    /// The webhook as Ann sees it, once this field has this value.
    async fn hook_with(&self, field: &str, value: Value) -> Value {
        let reached = async {
            loop {
                let hook = self.server.get(&self.hooks).by(&self.ann).send().await.json()["items"][0].clone();
                if hook[field] == value {
                    return hook;
                }
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(PATIENCE, reached).await.unwrap_or_else(|_| panic!("{field} becomes {value}"))
    }

    async fn resume(&self, hook: &Value) {
        let path = format!("{}/{}/resume", self.hooks, hook["id"].as_str().unwrap());
        self.server.post(&path).by(&self.ann).send().await.expect(204);
    }
}

fn event(request: &Received) -> Value {
    serde_json::from_str(&request.body).unwrap()
}

fn texts(requests: &[Received]) -> Vec<Value> {
    requests.iter().map(|request| event(request)["data"]["entry"]["body"]["text"].clone()).collect()
}

#[tokio::test]
async fn the_chosen_events_arrive_signed_and_in_order() {
    let scene = scene().await;
    scene.say("before").await;
    let hook = scene.create(&scene.ann, json!({ "events": ["message", "room"] })).await;
    let seq = scene.say("first").await;
    scene.server.new_member(&scene.ann, scene.room, "bob").await;
    let topic = scene.server.patch(&format!("/v1/rooms/{}", scene.room)).by(&scene.ann);
    topic.json(json!({ "topic": "Heat" })).send().await.expect(200);
    let requests = scene.receiver.wait_for(2).await;
    let entry = json!({ "seq": seq, "at": START, "from": scene.ann.id, "kind": "message", "body": { "text": "first" } });
    let data = json!({ "room": scene.room, "entry": entry, "from_bot": false });
    assert_eq!(
        event(&requests[0]),
        json!({ "type": "message", "timestamp": "2027-01-15T08:00:00.000Z", "data": data })
    );
    assert_eq!((requests[1].path.as_str(), &event(&requests[1])["type"]), ("/in?key=secret", &json!("room")));
    assert_eq!(requests[0].headers["authorization"], "Basic bWU6c2VjcmV0QA==");
    for Received { headers, body, .. } in &requests {
        let (secret, id) = (hook["secret"].as_str().unwrap(), headers["webhook-id"].to_str().unwrap());
        for (name, value) in integrations::signature::headers(secret, id, START / 1_000, body.as_bytes()) {
            assert_eq!(headers[name], value);
        }
    }
}

#[tokio::test]
async fn a_failed_event_is_repeated_with_its_id_and_holds_back_later_ones_until_the_webhook_is_resumed() {
    let scene = scene().await;
    // A redirect is a failure, and is not followed.
    scene.status.store(307, SeqCst);
    let hook = scene.create(&scene.ann, json!({})).await;
    let (first, last) = (scene.say("first").await, scene.say("second").await);
    let failed = scene.hook_with("state", json!("failed")).await;
    let newest = &failed["deliveries"][0];
    assert_eq!((&newest["seq"], &newest["status"]), (&json!(first), &json!(307)));
    assert_eq!(newest["answer"].as_str().unwrap().len(), 200);
    scene.status.store(200, SeqCst);
    scene.resume(&hook).await;
    scene.hook_with("after", json!(last)).await;
    let (requests, attempts) = (scene.receiver.received(), MOST_FAILURES as usize + 1);
    assert_eq!(texts(&requests), [vec![json!("first"); attempts], vec![json!("second")]].concat());
    assert!(
        requests[..attempts]
            .iter()
            .all(|request| request.headers["webhook-id"] == newest["id"].as_str().unwrap())
    );
    assert_ne!(requests[attempts].headers["webhook-id"], requests[0].headers["webhook-id"]);
}

#[tokio::test]
async fn gone_ends_a_webhook_and_what_is_deleted_meanwhile_is_not_delivered_later() {
    let scene = scene().await;
    scene.status.store(410, SeqCst);
    let hook = scene.create(&scene.ann, json!({})).await;
    let seq = scene.say("regretted").await;
    scene.hook_with("state", json!("gone")).await;
    let deletion = json!({ "kind": "deletion", "target": seq, "body": {} });
    scene
        .server
        .post(&format!("/v1/rooms/{}/entries", scene.room))
        .by(&scene.ann)
        .json(deletion)
        .send()
        .await
        .expect(201);
    scene.status.store(200, SeqCst);
    scene.resume(&hook).await;
    scene.hook_with("after", json!(seq + 1)).await;
    assert_eq!(texts(&scene.receiver.received()), [json!("regretted"), Value::Null]);
}

#[tokio::test]
async fn a_webhook_stops_with_the_rights_of_its_maker_and_others_see_only_its_host() {
    let scene = scene().await;
    let bob = scene.server.new_member(&scene.ann, scene.room, "bob").await;
    let role = async |role: &str| {
        let path = format!("/v1/rooms/{}/members/{}/role", scene.room, bob.id);
        scene.server.put(&path).by(&scene.ann).json(json!({ "role": role })).send().await.expect(204);
    };
    role("admin").await;
    scene.create(&bob, json!({})).await;
    let seq = scene.say("allowed").await;
    scene.hook_with("after", json!(seq)).await;
    role("member").await;
    scene.say("not any more").await;
    let hook = scene.hook_with("state", json!("forbidden")).await;
    assert_eq!(texts(&scene.receiver.received()), [json!("allowed")]);
    assert!(!hook.to_string().contains("secret") && hook["deliveries"].is_null(), "{hook}");
    let path = format!("{}/{}", scene.hooks, hook["id"].as_str().unwrap());
    scene.server.post(&format!("{path}/resume")).by(&scene.ann).send().await.refused("not_found");
    scene.server.delete(&path).by(&scene.ann).send().await.expect(204);
    assert_eq!(scene.server.store.documents("listed_hook", 0, 0).await.unwrap(), []);
}

#[tokio::test]
async fn a_receiver_for_slack_gets_a_message_event() {
    let scene = scene().await;
    scene.create(&scene.ann, json!({ "format": "slack" })).await;
    scene.say("a < b & c").await;
    let event = event(&scene.receiver.wait_for(1).await[0]);
    assert_eq!((&event["type"], &event["event"]["type"]), (&json!("event_callback"), &json!("message")));
    assert_eq!(
        (&event["event"]["text"], &event["event"]["user"]),
        (&json!("a &lt; b &amp; c"), &json!(scene.ann.id))
    );
    scene.server.clock.advance(5_000);
    let reply = json!({ "kind": "reply", "target": event["event"]["seq"], "body": { "text": "Yes", "thread": true } });
    scene.server.send_entry(&scene.ann, scene.room, reply).await.expect(201);
    let reply = self::event(&scene.receiver.wait_for(2).await[1]);
    assert_eq!(reply["event"]["thread_ts"], event["event"]["ts"]);
}

#[tokio::test]
async fn addresses_that_can_never_be_called_are_refused_without_connecting() {
    let Scene { server, ann, hooks, receiver, .. } = scene().await;
    let own = [
        "https://10.0.0.1/",
        "https://[::1]/",
        "https://0x7f.2/",
        "http://169.254.169.254/",
        "http://1.1.1.1/",
    ];
    for url in own.into_iter().chain(["ftp://a.example/", "mailto:me@a.example", "a.example"]) {
        let refused = server.post(&hooks).by(&ann).json(json!({ "url": url })).send().await;
        assert_eq!(refused.refused("invalid").fields(), ["url"], "{url}");
    }
    let wish = json!({ "url": receiver.url, "events": ["mesage"], "secret": "short" });
    assert_eq!(server.post(&hooks).by(&ann).json(wish).send().await.fields(), ["secret", "events"]);
}
