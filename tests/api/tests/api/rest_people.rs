//! What people say of themselves and of others: status texts, disabled accounts, and reports of messages.

use serde_json::{Value, json};
use store::traits::accounts::AccountState;

use crate::support::rest::{SignedInUser, server};

#[tokio::test]
async fn a_profile_shows_what_its_owner_does_until_it_ends() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let set = async |status: Value| server.put("/v1/me/status").by(&ann).json(status).send().await;
    let shown = async || {
        let profile = server.get(&format!("/v1/users/{}", ann.id)).by(&bob).send().await.expect(200).json();
        let direct = server.put(&format!("/v1/direct/{}", ann.id)).by(&bob).send().await.expect(200).json();
        assert_eq!(direct["peer"]["status"], profile["status"]);
        profile["status"].clone()
    };
    set(json!({ "text": "  on holiday 🏖  " })).await.expect(204);
    assert_eq!(shown().await, json!({ "text": "on holiday 🏖" }));
    let until = actors::Clock::now(&*server.clock) + 60_000;
    set(json!({ "text": "eating", "until": until })).await.expect(204);
    assert_eq!(shown().await, json!({ "text": "eating", "until": until }));
    server.clock.advance(61_000);
    assert_eq!(shown().await, Value::Null);
    set(json!({ "text": "back" })).await.expect(204);
    set(json!({ "text": "" })).await.expect(204);
    assert_eq!(shown().await, Value::Null);
    set(json!({ "text": "late", "until": 5 })).await.expect(400).refused("invalid");
    set(json!({ "text": "x".repeat(101) })).await.expect(400).refused("invalid");
}

#[tokio::test]
async fn others_see_that_an_account_is_disabled() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let path = format!("/v1/direct/{}", bob.id);
    assert!(server.put(&path).by(&ann).send().await.expect(200).json()["peer"].get("disabled").is_none());
    assert!(server.store.change_state(bob.id, AccountState::Active, AccountState::Disabled).await.unwrap());
    assert_eq!(server.put(&path).by(&ann).send().await.expect(200).json()["peer"]["disabled"], true);
}

#[tokio::test]
async fn a_report_reaches_the_administrators_who_decide_about_it() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let eve = server.sign_up("eve").await;
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    server.join(&bob, room).await;
    server.join(&eve, room).await;
    let seq = server.send_message(&eve, room, "you weed").await;
    let report = |by, seq: u64| {
        let ask = server.post(&format!("/v1/rooms/{room}/entries/{seq}/report")).by(by);
        ask.json(json!({ "reason": "an insult" })).send()
    };
    report(&bob, seq).await.expect(204);
    report(&bob, seq).await.expect(204);
    report(&bob, 1).await.expect(404).refused("not_found");
    let remove = json!({ "kind": "deletion", "target": seq, "body": {} });
    server.post(&format!("/v1/rooms/{room}/entries")).by(&eve).json(remove).send().await.expect(201);
    report(&bob, seq).await.expect(404).refused("not_found");

    let list = async |by: &SignedInUser| server.get(&format!("/v1/rooms/{room}/reports")).by(by).send().await;
    list(&bob).await.expect(403).refused("forbidden");
    let told = list(&ann).await.expect(200).json()["items"].clone();
    assert_eq!(told.as_array().unwrap().len(), 1);
    let told = &told[0];
    assert_eq!((&told["text"], &told["reason"]), (&json!("you weed"), &json!("an insult")));
    assert_eq!((&told["author"]["name"], &told["reporter"]["name"]), (&json!("eve"), &json!("bob")));
    server.delete(&format!("/v1/rooms/{room}/reports/{seq}")).by(&ann).send().await.expect(204);
    assert_eq!(list(&ann).await.expect(200).json()["items"], json!([]));
    let for_server =
        server.store.reports(store::traits::people::SERVER_REPORTS, None, 10).await.unwrap().items;
    assert_eq!(for_server.len(), 1, "the others decide for themselves");
}

#[tokio::test]
async fn a_report_of_a_direct_message_goes_to_the_server_only() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let direct = server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200).json();
    let room = direct["id"].as_str().unwrap().parse().unwrap();
    let seq = server.send_message(&ann, room, "a threat").await;
    server.post(&format!("/v1/rooms/{room}/entries/{seq}/report")).by(&bob).send().await.expect(204);
    let list = server.get(&format!("/v1/rooms/{room}/reports")).by(&ann).send().await.expect(200).json();
    assert_eq!(list["items"], json!([]));
    assert_eq!(
        server.store.reports(store::traits::people::SERVER_REPORTS, None, 10).await.unwrap().items[0].text,
        "a threat"
    );
}

#[tokio::test]
async fn a_profile_has_a_job_title_and_a_time_zone_for_whoever_asks_for_them() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let change = async |change: Value| server.patch("/v1/me").by(&ann).json(change).send().await;
    let details = |profile: &Value| json!([profile["title"], profile["time_zone"]]);
    let shown = async || details(&server.get(&format!("/v1/users/{}", ann.id)).by(&bob).send().await.json());
    change(json!({ "title": " Gardener " })).await.expect(200);
    let both = json!(["Gardener", "Asia/Tokyo"]);
    assert_eq!(details(&change(json!({ "time_zone": "Asia/Tokyo" })).await.expect(200).json()), both);
    for (wrong, field) in [
        (json!({ "title": "a".repeat(65) }), "title"),
        (json!({ "title": "Cook", "time_zone": "Atlantis" }), "time_zone"),
        (json!({ "title": "Cook", "colour": "red" }), "colour"),
    ] {
        assert_eq!(change(wrong).await.refused("invalid").fields(), [field]);
    }
    assert_eq!(shown().await, both);
    for (is_asked, expected) in [(true, both), (false, json!([null, null]))] {
        let query =
            server.post("/v1/users/query").by(&bob).json(json!({ "ids": [ann.id], "details": is_asked }));
        assert_eq!(details(&query.send().await.json()["items"][0]), expected);
    }
    change(json!({ "title": "", "time_zone": "" })).await.expect(200);
    assert_eq!(shown().await, json!([null, null]));
}
