//! The setup link, and the rooms of newcomers.

use std::sync::Arc;

use operations::{Policy, Registration};
use serde_json::json;
use store::drivers::memory::MemoryStore;

use crate::support::{
    administrators::{column, token_in},
    rest::{RestServer, TestResponse, server, server_with_policy, signed_in},
};

const HOUR: u64 = 60 * 60_000;

async fn setup_token(server: &RestServer) -> String {
    token_in(&server.operations.accounts.create_setup_link().await.unwrap().0).to_owned()
}

async fn check(server: &RestServer, token: &str) -> TestResponse {
    server.post("/v1/setup/check").json(json!({ "token": token })).send().await
}

async fn register(server: &RestServer, name: &str, token: &str) -> TestResponse {
    server
        .register_with(
            name,
            json!({ "setup_token": token, "display_name": "Åsa Öberg", "join_default_rooms": true }),
        )
        .await
}

#[tokio::test]
async fn the_link_makes_one_administrator_even_if_registration_is_closed() {
    let policy = Policy { registration: Some(Registration::Closed), ..Policy::default() };
    let server = server_with_policy(Arc::new(MemoryStore::new()), policy).await;
    server.backend("shop").await.room("order", &["customer"]).await;
    let token = setup_token(&server).await;
    check(&server, &token).await.expect(204);
    register(&server, "no good", &token).await.refused("invalid");
    let (one, other) = tokio::join!(register(&server, "asa", &token), register(&server, "eve", &token));
    let (made, refused) = if one.status == 201 { (one, other) } else { (other, one) };
    refused.refused("invite_invalid");
    let user = &made.json()["user"];
    assert_eq!([&user["display_name"], &user["permissions"]["administration"]], ["Åsa Öberg", "full"]);
    assert_eq!(server.room_names(&signed_in(&made)).await, ["general"]);
    assert_eq!(server.store.all_users(None, 10).await.unwrap().items.len(), 3, "two belong to the backend");
    check(&server, &token).await.refused("invite_invalid");
    assert!(server.operations.accounts.create_setup_link().await.is_err());
}

#[tokio::test]
async fn a_link_ends_after_an_hour_with_the_next_link_and_with_an_appointment() {
    let server = server().await;
    let token = setup_token(&server).await;
    server.clock.advance(HOUR - 1);
    check(&server, &token).await.expect(204);
    server.clock.advance(1);
    register(&server, "eve", &token).await.refused("invite_invalid");
    let (replaced, token) = (setup_token(&server).await, setup_token(&server).await);
    check(&server, &replaced).await.refused("invite_invalid");
    server.administrator("ann").await;
    register(&server, "eve", &token).await.refused("invite_invalid");
}

#[tokio::test]
async fn a_taken_name_leaves_the_link_valid_and_a_server_with_users_gets_no_room() {
    let server = server().await;
    let token = setup_token(&server).await;
    server.sign_up("ann").await;
    register(&server, "ann", &token).await.refused("taken");
    let boss = signed_in(&register(&server, "boss", &token).await.expect(201));
    assert_eq!(column(&server.admin_get(&boss, "administrators").await["items"], "/user/name"), ["boss"]);
    assert_eq!(server.store.all_rooms(None, 10).await.unwrap().items, []);
}

#[tokio::test]
async fn newcomers_join_the_chosen_rooms_and_api_accounts_only_if_the_settings_say_so() {
    let server = server().await;
    let boss = signed_in(&register(&server, "boss", &setup_token(&server).await).await);
    let newcomer =
        async |name| signed_in(&server.register_with(name, json!({ "join_default_rooms": true })).await);
    assert_eq!(server.room_names(&newcomer("ann").await).await, ["general"]);
    assert_eq!(server.room_names(&server.sign_up("program").await).await, [""; 0]);
    let [kept, deleted] =
        [(); 2].map(|()| server.create_room(&boss, json!({ "name": "staff", "visibility": "private" })));
    let (kept, deleted) = (kept.await, deleted.await);
    server
        .change_settings(&boss, json!({ "default_rooms": [deleted, kept], "default_rooms_for_api": true }))
        .await;
    server.administer(&boss, &format!("POST rooms/{deleted}/delete"), json!({})).await.expect(204);
    assert_eq!(server.room_names(&server.sign_up("script").await).await, ["staff"]);
}
