//! A backend's files, cards and `trusted`, and its lists.

use serde_json::{Value, json};

use crate::support::{administrators::column, rest::server};

#[tokio::test]
async fn a_backend_sends_and_downloads_only_the_files_of_its_messages() {
    let server = server().await;
    let (shop, other) = (server.backend("shop").await, server.backend("other").await);
    let (room, buyer) = (shop.room("item", &["buyer"]).await, shop.sign_in("buyer").await);
    other.room("item", &[]).await;
    let upload = |length| {
        server
            .post("/v1/backend/rooms/item/files?name=bill.txt")
            .token(&shop.key)
            .header("content-length", length)
            .raw("bill")
            .send()
    };
    upload("5").await.refused("invalid");
    let bill = upload("4").await.expect(201).json();
    other.ask("PUT rooms/item/messages/1", json!({ "files": [bill] })).await.refused("invalid");
    shop.ask("PUT rooms/item/messages/1", json!({ "files": [bill], "from": "buyer" }))
        .await
        .refused("invalid");
    let sent = shop.done("PUT rooms/item/messages/1", json!({ "files": [bill["id"]] })).await["seq"]
        .as_u64()
        .unwrap();
    assert_eq!(server.entries_of_kind(&buyer, room, "message").await[0]["body"]["files"], json!([bill]));
    assert_eq!(server.links(&buyer, room, &[(sent, &bill)]).await.len(), 1);

    let photo = server.upload(&buyer, room, "photo.txt", b"photo").await;
    let seq = server.send_files(&buyer, room, &[&photo]).await;
    let download = |seq| format!("GET rooms/item/entries/{seq}/files/{}", photo["id"].as_str().unwrap());
    assert_eq!(shop.ask(&download(seq), Value::Null).await.text, "photo");
    shop.ask(&download(sent), Value::Null).await.refused("not_found");
    other.ask(&download(seq), Value::Null).await.refused("not_found");
    shop.done(&format!("DELETE rooms/item/entries/{seq}"), Value::Null).await;
    shop.ask(&download(seq), Value::Null).await.refused("not_found");
}

#[tokio::test]
async fn the_text_has_the_words_of_the_cards_through_all_edits() {
    let server = server().await;
    let shop = server.backend("shop").await;
    shop.room("item", &["buyer"]).await;
    let cards = json!([{ "text": "Shipped" }]);
    for wrong in [
        json!({ "text": "News", "cards": cards, "from": "buyer" }),
        json!({ "text": "News", "cards": [{ "heading": "Shipped" }] }),
    ] {
        assert!(shop.ask("PUT rooms/item/messages/1", wrong).await.fields()[0].starts_with("cards"));
    }
    let seq = shop.done("PUT rooms/item/messages/1", json!({ "cards": cards })).await["seq"].take();
    for change in [json!({ "text": "News" }), json!({ "cards": [] })] {
        shop.done(&format!("PATCH rooms/item/entries/{seq}"), change).await;
    }
    let events = shop.get("rooms/item/entries").await["items"].take();
    assert_eq!(column(&events, "/body/text"), ["Shipped", "News\n\nShipped", "News"]);
    assert_eq!(column(&events, "/body/cards/0/text"), ["Shipped", "Shipped"]);
}

#[tokio::test]
async fn each_change_of_trusted_is_an_entry_that_no_user_can_undo() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let (room, buyer) = (shop.room("item", &["buyer"]).await, shop.sign_in("buyer").await);
    let paid = json!({ "text": "10 euros", "from": "buyer", "trusted": { "paid": true } });
    let (seq, refund) = (
        shop.done("PUT rooms/item/messages/1", paid).await["seq"].take(),
        json!({ "trusted": { "paid": false } }),
    );
    shop.done(&format!("PATCH rooms/item/entries/{seq}"), refund.clone()).await;
    let edit = server.entries_of_kind(&buyer, room, "edit").await.remove(0);
    assert_eq!(edit["body"]["trusted"], refund["trusted"]);
    server
        .send_entry(&buyer, room, json!({ "kind": "deletion", "target": edit["seq"], "body": {} }))
        .await
        .refused("forbidden");
    let plain = server.send_message(&buyer, room, "1000 euros").await;
    assert_eq!(
        shop.ask(&format!("PATCH rooms/item/entries/{plain}"), refund.clone()).await.fields(),
        ["trusted"]
    );

    shop.done("PUT rooms/item", json!({ "archived": true })).await;
    shop.done("PUT rooms/item", refund).await;
    assert_eq!(server.entries_of_kind(&buyer, room, "room").await.len(), 3);
}

#[tokio::test]
async fn lists_have_all_own_rooms_and_users_that_still_exist() {
    let server = server().await;
    let (shop, other) = (server.backend("shop").await, server.backend("other").await);
    let foreign = other.room("foreign", &["foreign"]).await;
    let ids = Vec::from_iter((100..203).map(|id| id.to_string()));
    for id in &ids {
        shop.room(id, &[id]).await;
    }
    for list in ["rooms", "users"] {
        shop.done(&format!("DELETE {list}/100"), Value::Null).await;
        let mut page = shop.get(list).await;
        let mut listed = column(&page["items"], "/id");
        while let Some(next) = page["next"].as_str() {
            page = shop.get(&format!("{list}?cursor={next}")).await;
            listed.extend(column(&page["items"], "/id"));
        }
        listed.sort();
        assert_eq!(listed, ids[1..]);
    }
    let (room, buyer, seller) =
        (shop.room("101", &["102"]).await, shop.sign_in("101").await, shop.sign_in("102").await);
    let people = server
        .post("/v1/rooms/people")
        .by(&buyer)
        .json(json!({ "rooms": [foreign, room] }))
        .send()
        .await
        .json();
    assert_eq!(column(&people["items"], "/room"), [room.to_string()]);
    assert_eq!(column(&people["items"][0]["users"], "/id"), [seller.id.to_string()]);
}
