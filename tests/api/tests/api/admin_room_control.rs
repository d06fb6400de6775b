//! What administrators decide about a room without joining it: its members, and that it stays archived.

use serde_json::{Value, json};

use crate::support::rest::{SignedInUser, server};

#[tokio::test]
async fn members_are_listed_and_removed_with_their_bots_except_the_last_owner() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let bob = server.new_member(&ann, room, "bob").await;
    let role = format!("/v1/rooms/{room}/members/{}/role", bob.id);
    server.put(&role).by(&ann).json(json!({ "role": "owner" })).send().await.expect(204);
    let bot = server.create_bot(&bob, "timer", json!({ "scopes": ["read"] })).await;
    server.add_bot(&bob, &bot, room).await;
    let members =
        async || server.admin_pages(&boss, &format!("rooms/{room}/members?limit=2"), "/user/name").await;
    let remove = async |user: &SignedInUser| {
        server.administer(&boss, &format!("DELETE rooms/{room}/members/{}", user.id), json!({})).await
    };
    assert_eq!(members().await, ["ann", "bob", "timer"]);
    remove(&bob).await.expect(204);
    remove(&ann).await.refused("conflict");
    assert_eq!(members().await, ["ann"]);
    for (reader, code) in [(&boss, "not_found"), (&bob, "not_a_member"), (&bot, "not_a_member")] {
        server.get(&format!("/v1/rooms/{room}/entries")).by(reader).send().await.refused(code);
    }
    let removal = json!({ "user": bob.id, "change": "kicked", "by_administrator": true });
    assert!(
        server.entries_of_kind(&ann, room, "membership").await.iter().any(|entry| entry["body"] == removal)
    );
}

#[tokio::test]
async fn an_owner_cannot_delete_an_archived_room() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    for (archived, status) in [(true, 403), (false, 204)] {
        server
            .administer(&boss, &format!("PUT rooms/{room}/archived"), json!({ "archived": archived }))
            .await
            .expect(204);
        server.delete(&format!("/v1/rooms/{room}")).by(&ann).send().await.expect(status);
    }
}

#[tokio::test]
async fn a_backend_reopens_only_what_it_has_archived_itself_but_can_always_delete() {
    let server = server().await;
    let (boss, shop) = (server.administrator("boss").await, server.backend("shop").await);
    let archive = format!("PUT rooms/{}/archived", shop.room("order", &[]).await);
    for (archived, status) in [(true, 403), (false, 200), (true, 403)] {
        server.administer(&boss, &archive, json!({ "archived": archived })).await.expect(204);
        shop.done("PUT rooms/order", json!({ "archived": true })).await;
        shop.ask("PUT rooms/order", json!({ "archived": false })).await.expect(status);
    }
    shop.done("DELETE rooms/order", Value::Null).await;
    shop.ask("GET rooms/order", Value::Null).await.refused("not_found");
}
