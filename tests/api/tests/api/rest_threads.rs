//! Threads over REST.

use protocol::{RoomId, Seq};
use serde_json::{Value, json};

use crate::support::{
    eventually_async,
    rest::{RestServer, SignedInUser, server},
};

async fn reply(server: &RestServer, by: &SignedInUser, room: RoomId, root: Seq, text: &str) -> Seq {
    let body = json!({ "kind": "reply", "target": root, "body": { "text": text, "thread": true } });
    let posted = server.post(&format!("/v1/rooms/{room}/entries")).by(by).json(body).send().await.expect(201);
    posted.json()["seq"].as_u64().unwrap()
}

async fn mine(server: &RestServer, of: &SignedInUser) -> Vec<Value> {
    server.get("/v1/threads").by(of).send().await.expect(200).json()["items"].as_array().unwrap().clone()
}

#[tokio::test]
async fn who_takes_part_in_a_thread_follows_it_until_they_stop() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let eve = server.sign_up("eve").await;
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    server.join(&bob, room).await;
    server.join(&eve, room).await;
    let root = server.send_message(&ann, room, "Who waters?").await;
    let first = reply(&server, &bob, room, root, "I do").await;
    let last = reply(&server, &bob, room, root, "on Mondays").await;
    eventually_async("ann follows the thread", async || !mine(&server, &ann).await.is_empty()).await;
    let threads = mine(&server, &ann).await;
    let thread = &threads[0];
    assert_eq!(
        (&thread["replies"], &thread["unread"], &thread["read_seq"]),
        (&json!(2), &json!(2), &json!(0))
    );
    assert_eq!((&thread["root"]["seq"], &thread["last"]["seq"]), (&json!(root), &json!(last)));
    assert_eq!(mine(&server, &bob).await[0]["unread"], 0, "he has written the replies");
    assert!(mine(&server, &eve).await.is_empty());

    let path = format!("/v1/rooms/{room}/threads/{root}");
    let page = server.get(&format!("{path}?limit=1")).by(&eve).send().await.expect(200).json();
    assert_eq!(
        (&page["entries"][0]["seq"], &page["next"], &page["replies"]),
        (&json!(first), &json!(first), &json!(2))
    );
    assert_eq!(page["following"], false);
    let page = server.get(&format!("{path}?after={first}")).by(&ann).send().await.expect(200).json();
    assert_eq!(
        (&page["entries"][0]["seq"], &page["next"], &page["following"]),
        (&json!(last), &Value::Null, &json!(true))
    );
    let sizes =
        server.get(&format!("/v1/rooms/{room}/threads?from=1&to={last}")).by(&eve).send().await.expect(200);
    assert_eq!(sizes.json()["items"], json!([{ "root": root, "replies": 2, "last_seq": last }]));

    server.put(&path).by(&ann).json(json!({ "read": last + 5 })).send().await.expect(204);
    assert_eq!(mine(&server, &ann).await[0]["read_seq"], last);
    server.put(&path).by(&ann).json(json!({ "following": false })).send().await.expect(204);
    assert!(mine(&server, &ann).await.is_empty());
    server
        .put(&format!("/v1/rooms/{room}/threads/1"))
        .by(&ann)
        .json(json!({ "read": 1 }))
        .send()
        .await
        .expect(404);
    server.get(&format!("/v1/rooms/{room}/threads?from=1&to=1001")).by(&ann).send().await.expect(400);
}

#[tokio::test]
async fn the_list_can_be_limited_to_unread_threads_or_to_one() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (bob, mut roots) = (server.new_member(&ann, room, "bob").await, Vec::new());
    for (author, replier) in [(&ann, &ann), (&bob, &bob), (&ann, &bob)] {
        let root = server.send_message(author, room, "Who waters?").await;
        reply(&server, replier, room, root, "I do").await;
        roots.push(root);
    }
    eventually_async("ann follows two threads", async || mine(&server, &ann).await.len() >= 2).await;
    for (query, expected) in [
        ("unread=true".to_owned(), vec![roots[2]]),
        (format!("room={room}"), vec![roots[2], roots[0]]),
        (format!("room={room}&root={}", roots[0]), vec![roots[0]]),
        (format!("room={room}&root={}", roots[1]), vec![]),
    ] {
        let page = server.get(&format!("/v1/threads?{query}")).by(&ann).send().await.expect(200).json();
        let listed = page["items"].as_array().unwrap().iter().map(|one| one["root"]["seq"].as_u64().unwrap());
        assert_eq!(Vec::from_iter(listed), expected, "{query}");
    }
    server.get("/v1/threads?root=1").by(&ann).send().await.expect(400);
}

#[tokio::test]
async fn deleted_replies_are_not_counted() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    server.join(&bob, room).await;
    let root = server.send_message(&ann, room, "Who waters?").await;
    let first = reply(&server, &bob, room, root, "I do").await;
    let last = reply(&server, &bob, room, root, "not").await;
    eventually_async("ann follows the thread", async || !mine(&server, &ann).await.is_empty()).await;
    let delete = async |seq: Seq| {
        let body = json!({ "kind": "deletion", "target": seq, "body": {} });
        server.post(&format!("/v1/rooms/{room}/entries")).by(&bob).json(body).send().await.expect(201);
    };
    delete(last).await;
    let thread = &mine(&server, &ann).await[0];
    assert_eq!((&thread["replies"], &thread["unread"]), (&json!(1), &json!(1)));
    assert_eq!(thread["last"]["seq"], first);
    let path = format!("/v1/rooms/{room}/threads");
    let page = server.get(&format!("{path}/{root}")).by(&ann).send().await.expect(200).json();
    assert_eq!((&page["replies"], page["entries"].as_array().unwrap().len()), (&json!(1), 2));
    delete(first).await;
    assert!(mine(&server, &ann).await.is_empty());
    let sizes = server.get(&format!("{path}?from=1&to={last}")).by(&ann).send().await.expect(200).json();
    assert_eq!(sizes["items"], json!([]));
}

#[tokio::test]
async fn a_reply_that_no_thread_would_show_is_refused() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let root = server.send_message(&ann, room, "Lunch?").await;
    let first = reply(&server, &ann, room, root, "At noon").await;
    for (target, body) in [
        (first, json!({ "text": "nested", "thread": true })),
        (root, json!({ "text": "flag", "thread": "yes" })),
        (root, json!({ "text": "mention", "mentions": { "users": "bob" } })),
    ] {
        server
            .send_entry(&ann, room, json!({ "kind": "reply", "target": target, "body": body }))
            .await
            .refused("invalid");
    }
    assert_eq!(server.entries_of_kind(&ann, room, "reply").await.len(), 1);
}
