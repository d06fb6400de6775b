//! Preferences, and which requests tell connections of a change.

use protocol::server::Changed;
use serde_json::{Map, Value, json};

use crate::support::rest::server;

const PATH: &str = "/v1/me/preferences";

#[tokio::test]
async fn preferences_follow_their_user_and_change_by_name() {
    let server = server().await;
    let (laptop, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let phone = server.sign_in("ann").await;
    let first = json!({ "values": { "theme": "dark", "saved.a-1_": { "at": [1, null] }, "sound": false } });
    assert_eq!(server.patch(PATH).by(&laptop).json(first.clone()).send().await.expect(200).json(), first);
    let change = json!({ "values": { "theme": null, "sound": true, "never": null } });
    let after = json!({ "values": { "saved.a-1_": { "at": [1, null] }, "sound": true } });
    assert_eq!(server.patch(PATH).by(&phone).json(change).send().await.expect(200).json(), after);
    for nothing in [json!({}), json!({ "values": null }), json!({ "values": {} })] {
        assert_eq!(server.patch(PATH).by(&phone).json(nothing).send().await.expect(200).json(), after);
    }
    assert_eq!(server.get(PATH).by(&laptop).send().await.expect(200).json(), after);
    assert_eq!(server.get(PATH).by(&bob).send().await.expect(200).json(), json!({ "values": {} }));
}

#[tokio::test]
async fn preferences_beyond_a_limit_change_nothing() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let set =
        async |values: Value| server.patch(PATH).by(&ann).json(json!({ "values": values })).send().await;
    let (longest, too_long) = ("n".repeat(100), "n".repeat(101));
    for name in ["", "Theme", "a b", "é", "a/b", &too_long] {
        set(json!({ "fine": 1, name: 1 })).await.expect(400).refused("invalid");
    }
    set(json!({ "fine": 1, "large": "x".repeat(1_023) })).await.expect(400).refused("invalid");
    set(json!(["fine"])).await.expect(400).refused("invalid");
    let kept = json!({ longest: "x".repeat(1_022) });
    assert_eq!(set(kept.clone()).await.expect(200).json()["values"], kept);

    let others: Map<String, Value> = (1..2_000).map(|number| (format!("n{number}"), json!(1))).collect();
    let full = set(others.into()).await.expect(200).json();
    set(json!({ "n1": 2, "more": 1 })).await.expect(409).refused("too_many");
    assert_eq!(server.get(PATH).by(&ann).send().await.expect(200).json(), full);
    set(json!({ "n1": null, "more": 1 })).await.expect(200);
}

#[tokio::test]
async fn each_change_of_profile_or_preferences_is_told() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let socket = server.connect(&ann).await;
    server.patch("/v1/me").by(&ann).json(json!({ "display_name": "Anna" })).send().await.expect(200);
    server.put("/v1/me/status").by(&ann).json(json!({ "text": "eating" })).send().await.expect(204);
    server.delete("/v1/me/avatar").by(&ann).send().await.expect(204);
    server.patch(PATH).by(&ann).json(json!({ "values": { "Wrong": 1 } })).send().await.expect(400);
    server.patch(PATH).by(&ann).json(json!({ "values": { "theme": "dark" } })).send().await.expect(200);
    let mut expected = vec![Changed { profiles: vec![ann.id], preferences: false, all: false }; 3];
    expected.push(Changed { profiles: Vec::new(), preferences: true, all: false });
    assert_eq!(socket.changes(), expected);
}
