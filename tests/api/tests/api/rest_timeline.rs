//! Pages of messages. `histories` compares their content with the log.

use serde_json::{Value, json};

use crate::{
    rest_current::{get, post},
    support::rest::server,
};

#[tokio::test]
async fn both_kinds_of_rooms_have_pages_as_the_document_describes_them() {
    let server = server().await;
    let (ann, eve) = (server.sign_up("ann").await, server.sign_up("eve").await);
    let api = get(&server, &ann, "/v1/openapi.json").await;
    for durability in ["durable", "ephemeral"] {
        let wish = json!({ "name": "Garden", "visibility": "private", "durability": durability });
        let room = server.create_room(&ann, wish).await;
        let path = format!("/v1/rooms/{room}/timeline");
        assert_eq!(get(&server, &ann, &path).await["items"], json!([]));
        let root = server.send_message(&ann, room, "At 8").await;
        let quote = post(&server, &ann, room, ("reply", root), json!({ "text": "Or later" })).await;
        let reply =
            post(&server, &ann, room, ("reply", root), json!({ "text": "Aside", "thread": true })).await;
        post(&server, &ann, room, ("edit", root), json!({ "text": "At 9" })).await;
        post(&server, &ann, room, ("reaction", root), json!({ "emoji": "👍" })).await;
        let head = post(&server, &ann, room, ("reaction", root), json!({ "emoji": 7 })).await;

        let page = get(&server, &ann, &format!("{path}?limit=1")).await;
        assert_eq!(
            json!([page["items"][0]["seq"], page["older"], page["newer"], page["head"]]),
            json!([quote, quote, null, head])
        );
        let thread = get(&server, &ann, &format!("{path}?thread={root}")).await;
        let first = &thread["root"];
        assert_eq!((first, &thread["items"][0]["seq"]), (&page["quoted"][0], &json!(reply)));
        let shown = json!([
            first["body"]["text"],
            first["reactions"][0]["mine"],
            first["reactions"][1],
            first["thread"]["replies"]
        ]);
        assert_eq!(shown, json!(["At 9", true, null, 1]));
        assert_eq!(thread["users"][0]["name"], "ann");
        for (name, place) in [
            ("Timeline", ""),
            ("TimelineItem", "/root"),
            ("TimelineItem", "/items/0"),
            ("ThreadSummary", "/root/thread"),
            ("Reaction", "/root/reactions/0"),
            ("Reactor", "/root/reactions/0/users/0"),
        ] {
            for field in thread.pointer(place).unwrap().as_object().unwrap().keys() {
                assert!(
                    api["components"]["schemas"][name]["properties"][field].is_object(),
                    "{name}.{field}"
                );
            }
        }

        server.get(&path).by(&eve).send().await.expect(404);
        for (query, status) in [
            ("before=1&after=1", 400),
            ("around=-1", 400),
            ("thread=0", 404),
            (&format!("thread={head}"), 404),
            (&format!("thread={}", u64::MAX), 404),
            (&format!("after={}", u64::MAX), 200),
            ("before=0&limit=0", 200),
        ] {
            server.get(&format!("{path}?{query}")).by(&ann).send().await.expect(status);
        }
    }
}

#[tokio::test]
async fn a_backend_and_its_users_get_pages_with_authors() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let room = shop.room("order", &["ada", "bob"]).await;
    let sent = shop.done("PUT rooms/order/messages/1", json!({ "text": "Why?", "from": "ada" })).await;
    shop.done(&format!("PATCH rooms/order/entries/{}", sent["seq"]), json!({ "text": "When?" })).await;
    let page = shop.get("rooms/order/timeline").await;
    let (item, author) = (&page["items"][0], &page["users"][0]);
    assert_eq!(
        json!([item["body"]["text"], item["from"], author["external_id"]]),
        json!(["When?", author["id"], "ada"])
    );
    let bobs = get(&server, &shop.sign_in("bob").await, &format!("/v1/rooms/{room}/timeline")).await;
    assert_eq!(bobs["items"], page["items"]);
    assert_eq!((&bobs["users"][0]["id"], bobs["users"][0].get("external_id")), (&author["id"], None));
    server.backend("other").await.ask("GET rooms/order/timeline", Value::Null).await.expect(404);
}

#[tokio::test]
async fn a_page_names_the_newest_authors_of_each_thread() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (busy, calm) =
        (server.send_message(&ann, room, "Busy").await, server.send_message(&ann, room, "Calm").await);
    let reply = json!({ "text": "Yes", "thread": true });
    post(&server, &ann, room, ("reply", calm), reply.clone()).await;
    let mut newest_first = Vec::new();
    for number in 0..6 {
        let user = server.new_member(&ann, room, &format!("user{number}")).await;
        post(&server, &user, room, ("reply", calm), json!({ "text": "Not in the thread" })).await;
        post(&server, &user, room, ("reply", busy), reply.clone()).await;
        post(&server, &user, room, ("reply", busy), reply.clone()).await;
        newest_first.insert(0, user.id);
    }
    let deleted = post(&server, &ann, room, ("reply", busy), reply).await;
    post(&server, &ann, room, ("deletion", deleted), json!({})).await;

    let path = format!("/v1/rooms/{room}/timeline?before={}", calm + 1);
    assert_eq!(get(&server, &ann, &path).await["participants"], Value::Null);
    let page = get(&server, &ann, &format!("{path}&participants=true")).await;
    assert_eq!(
        page["participants"],
        json!([{ "root": busy, "users": newest_first[..5] }, { "root": calm, "users": [ann.id] }])
    );
    assert_eq!(page["users"].as_array().unwrap().len(), 6, "Ann and the five");
}
