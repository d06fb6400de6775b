//! Invitation links to the server, and the lists of all links.

use serde_json::{Value, json};

use crate::support::{
    administrators::{column, invite_in},
    rest::{RestServer, SignedInUser, TestResponse, server, server_without_mail, signed_in},
};

async fn invited_server() -> (RestServer, SignedInUser, SignedInUser) {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    server.change_settings(&boss, json!({ "registration": "invited", "name": "Corvid Bakery" })).await;
    (server, boss, ann)
}

async fn invite(server: &RestServer, by: &SignedInUser, options: Value) -> TestResponse {
    server.post("/v1/invites").by(by).json(options).send().await
}

async fn register(server: &RestServer, name: &str, url: &Value) -> TestResponse {
    server.register_with(name, json!({ "invite": invite_in(url) })).await
}

#[tokio::test]
async fn a_link_leads_into_its_rooms_and_lists_its_users_until_it_is_revoked() {
    let (server, boss, ann) = invited_server().await;
    let room = server.create_room(&ann, json!({ "name": "Ovens", "visibility": "private" })).await;
    let made = invite(&server, &boss, json!({ "rooms": [room] })).await.expect(201).json();
    let checked =
        server.post("/v1/invites/check").json(invite_in(&made["url"])).send().await.expect(200).json();
    assert_eq!(checked["invited_by"], "boss");
    for (name, registration) in [("bob", "open"), ("cleo", "invited")] {
        server.change_settings(&boss, json!({ "registration": registration })).await;
        assert_eq!(
            server.room_names(&signed_in(&register(&server, name, &made["url"]).await)).await,
            ["Ovens"]
        );
    }
    let listed = server.admin_get(&boss, "invites").await["items"][0].take();
    assert_eq!(
        (column(&listed["used_by"], "/name"), &listed["uses"]),
        (vec!["cleo".into(), "bob".into()], &json!(2))
    );
    assert!(listed.get("url").is_none());
    server
        .administer(&boss, &format!("DELETE invites/{}", made["id"].as_str().unwrap()), json!({}))
        .await
        .expect(204);
    register(&server, "dan", &made["url"]).await.refused("invite_invalid");
    assert_eq!(server.admin_get(&boss, "invites").await["items"], json!([]));
}

#[tokio::test]
async fn a_mailed_link_names_the_server_and_works_once() {
    let (server, boss, _) = invited_server().await;
    invite(&server, &boss, json!({ "email": "no address" })).await.refused("invalid");
    let made =
        invite(&server, &boss, json!({ "email": "bob@example.org", "max_uses": 9 })).await.expect(201).json();
    let mail = server.mails().await.pop().unwrap();
    assert_eq!([&mail.to, made["email"].as_str().unwrap()], ["bob@example.org"; 2]);
    assert!(
        mail.text.contains(made["url"].as_str().unwrap()) && mail.text.contains("Corvid Bakery"),
        "{}",
        mail.text
    );
    register(&server, "bob", &made["url"]).await.expect(201);
    register(&server, "eve", &made["url"]).await.refused("invite_invalid");
    assert_eq!(server.admin_get(&boss, "invites").await["items"][0].get("email"), None);
    let silent = server_without_mail().await;
    invite(&silent, &silent.administrator("boss").await, json!({ "email": "bob@example.org" }))
        .await
        .refused("conflict");
}

#[tokio::test]
async fn links_of_members_are_limited_and_create_accounts_only_while_members_may_invite() {
    let (server, boss, ann) = invited_server().await;
    let room = server.create_room(&ann, json!({ "name": "Ovens", "visibility": "private" })).await;
    invite(&server, &ann, json!({ "rooms": [room] })).await.refused("forbidden");
    invite(&server, &ann, json!({ "email": "bob@example.org" })).await.refused("forbidden");
    let beyond =
        invite(&server, &ann, json!({ "max_uses": 26, "expires_in_s": 30 * 24 * 60 * 60 + 1 })).await;
    assert_eq!(beyond.fields(), ["expires_in_s", "max_uses"]);
    let to_server = invite(&server, &ann, json!({})).await.expect(201).json();
    assert_eq!(to_server["max_uses"], 25);
    let to_room = server.post(&format!("/v1/rooms/{room}/invites")).by(&ann).send().await.expect(201).json();
    register(&server, "bob", &to_server["url"]).await.expect(201);
    server.change_settings(&boss, json!({ "inviters": "administrators" })).await;
    for link in [&to_server, &to_room] {
        register(&server, "eve", &link["url"]).await.refused("invite_invalid");
    }
    invite(&server, &ann, json!({})).await.refused("forbidden");
    let join = server.post(&format!("/v1/rooms/{room}/join")).by(&server.sign_in("bob").await);
    join.json(json!({ "invite_secret": to_room["secret"] })).send().await.expect(200);
}

#[tokio::test]
async fn links_to_rooms_are_listed_with_their_users_and_revoked() {
    let (server, boss, ann) = invited_server().await;
    let room = server.create_room(&ann, json!({ "name": "Ovens", "visibility": "private" })).await;
    let made = server.post(&format!("/v1/rooms/{room}/invites")).by(&ann).send().await.expect(201).json();
    register(&server, "bob", &made["url"]).await.expect(201);
    let listed = server.admin_get(&boss, "room-invites").await["items"].take();
    let shown = ["/created_by/name", "/rooms/0/name", "/used_by/0/name"]
        .map(|pointer| column(&listed, pointer))
        .concat();
    assert_eq!(shown, ["ann", "Ovens", "bob"]);
    let revoke = format!("DELETE rooms/{room}/invites/{}", made["id"].as_str().unwrap());
    server.administer(&boss, &revoke, json!({})).await.expect(204);
    register(&server, "eve", &made["url"]).await.refused("invite_invalid");
}

#[tokio::test]
async fn pages_of_links_have_each_link_once() {
    let (server, boss, _) = invited_server().await;
    for _ in 0..3 {
        invite(&server, &boss, json!({})).await.expect(201);
    }
    let first = server.admin_get(&boss, "invites?limit=2").await;
    let second =
        server.admin_get(&boss, &format!("invites?cursor={}", first["next"].as_str().unwrap())).await;
    let all = column(&server.admin_get(&boss, "invites").await["items"], "/id");
    assert_eq!((all.len(), [&first, &second].map(|page| column(&page["items"], "/id")).concat()), (3, all));
}

#[tokio::test]
async fn the_address_of_an_expired_invitation_is_deleted() {
    let (server, boss, _) = invited_server().await;
    invite(&server, &boss, json!({ "email": "bob@example.org", "expires_in_s": 1 })).await.expect(201);
    invite(&server, &boss, json!({ "email": "cleo@example.org" })).await.expect(201);
    server.clock.advance(1_000);
    tokio::time::pause();
    server.run_jobs();
    // Recurring jobs first run after ten minutes.
    tokio::time::sleep(std::time::Duration::from_secs(11 * 60)).await;
    let stored = format!("{:?}", server.store.documents("invite_details", 0, 0).await.unwrap());
    assert!(stored.contains("cleo@") && !stored.contains("bob@"), "{stored}");
}
