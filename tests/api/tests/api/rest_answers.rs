//! Positions, answers that are stored once, and the feed.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use futures_util::future::join_all;
use serde_json::{Value, json};

use crate::support::rest::{lenient, server, server_on};

#[tokio::test]
async fn an_entry_gets_one_answer_of_each_account_whatever_is_repeated() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bot = server.create_bot(&ann, "helper", json!({ "scopes": ["read", "write"] })).await;
    server.add_bot(&ann, &bot, room).await;
    let path =
        format!("/v1/rooms/{room}/entries/{}/answer", server.send_message(&ann, room, "Roll the dice").await);
    let roll = |number: u32| json!({ "body": { "text": number.to_string() } });
    for response in join_all((1..=6).map(|number| server.put(&path).by(&bot).json(roll(number)).send())).await
    {
        response.expect(200);
    }
    server.put(&path).by(&ann).json(roll(7)).send().await.expect(200);
    for _ in 0..300 {
        server.send_message(&ann, room, "So that the room forgets").await;
    }
    server.actors.stop(Duration::from_secs(10)).await;

    let (auth, rest) = lenient();
    let restarted = server_on(Arc::clone(&server.store), auth, rest).await;
    restarted.put(&path).by(&bot).json(roll(8)).send().await.expect(200);
    let log = restarted.store.rows_after(room, 0, 1_000, 1_000).await.unwrap();
    let authors: Vec<_> = log.iter().filter(|row| row.target.is_some()).map(|row| row.from).collect();
    assert_eq!(authors, [bot.id, ann.id]);
}

#[tokio::test]
async fn answers_to_the_replies_of_a_thread_stay_in_it() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let mut seq = server.send_message(&ann, room, "A question").await;
    let root = seq;
    for _ in 0..3 {
        let answer = server.put(&format!("/v1/rooms/{room}/entries/{seq}/answer")).by(&ann);
        seq = answer.json(json!({ "body": { "text": "And?", "thread": true } })).send().await.json()["seq"]
            .as_u64()
            .unwrap();
    }
    let replies = server.entries_of_kind(&ann, room, "reply").await;
    assert_eq!(replies.iter().map(|reply| &reply["target"]).collect::<Vec<_>>(), [root; 3]);
}

#[tokio::test]
async fn a_position_begins_at_the_join_and_moves_forward_within_the_log() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let before = server.send_message(&ann, room, "Not for the bot").await;
    let bot = server.create_bot(&ann, "helper", json!({ "scopes": ["read", "write"] })).await;
    server.add_bot(&ann, &bot, room).await;
    let (path, joined) = (format!("/v1/rooms/{room}/position"), before + 2);
    let head = server.send_message(&bot, room, "Sending moves the read mark").await;
    assert_eq!(server.get(&path).by(&bot).send().await.expect(200).json()["after"], joined);
    for (after, expected) in [(1, joined), (1_000, head), (joined, head)] {
        assert_eq!(
            server.put(&path).by(&bot).json(json!({ "after": after })).send().await.json()["after"],
            expected
        );
    }
    let wish = json!({ "name": "Live", "visibility": "public", "durability": "ephemeral" });
    let ephemeral = server.create_room(&ann, wish).await;
    server.get(&format!("/v1/rooms/{ephemeral}/position")).by(&ann).send().await.refused("invalid");
}

#[tokio::test]
async fn the_feed_has_every_entry_of_every_room_once_and_in_order() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let mut heads = BTreeMap::new();
    for number in 0..25 {
        let room = server.create_room(&ann, json!({ "name": "Room", "visibility": "private" })).await;
        for _ in 0..if number == 0 { 250 } else { 1 } {
            heads.insert(room.to_string(), server.send_message(&ann, room, "Hello").await);
        }
    }
    let (mut feed, mut seen) = (json!({ "more": true }), BTreeMap::<String, u64>::new());
    while feed["more"] == true {
        feed = server
            .post("/v1/feed")
            .by(&ann)
            .json(json!({ "after": feed["after"] }))
            .send()
            .await
            .expect(200)
            .json();
        for item in feed["items"].as_array().unwrap() {
            let last = seen.entry(item["room"].as_str().unwrap().to_owned()).or_default();
            for entry in item["entries"].as_array().unwrap() {
                *last += 1;
                assert_eq!(entry["seq"], *last);
            }
        }
    }
    assert_eq!((&seen, &feed["after"]), (&heads, &json!(heads)));
}

#[tokio::test]
async fn the_feed_names_what_a_member_has_missed_and_may_not_read() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server
        .create_room(&ann, json!({ "name": "Room", "visibility": "public", "history": "since_joined" }))
        .await;
    server.join(&bob, room).await;
    let read = async |after: &Value| {
        server.post("/v1/feed").by(&bob).json(json!({ "after": after })).send().await.expect(200).json()
    };
    let after = read(&Value::Null).await["after"].clone();
    server.post(&format!("/v1/rooms/{room}/leave")).by(&bob).send().await.expect(204);
    let hidden = server.send_message(&ann, room, "While he is away").await;
    assert_eq!(read(&after).await["items"], json!([]));
    server.join(&bob, room).await;
    assert_eq!(
        read(&after).await["items"][0]["gap"],
        json!({ "after": after[room.to_string()], "upto": hidden })
    );
}

#[tokio::test]
async fn a_check_value_of_another_entry_resets_the_feed_and_neither_moves_the_position_nor_answers() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (id, position) = (room.to_string(), format!("/v1/rooms/{room}/position"));
    let read =
        async |request: Value| server.post("/v1/feed").by(&ann).json(request).send().await.expect(200).json();
    let seq = server.send_message(&ann, room, "First").await;
    let first = read(json!({})).await;
    let at = first["checks"][&id].as_u64().unwrap();
    let from = |after: u64, check: u64| json!({ "after": { &id: after }, "checks": { &id: check } });

    let idle = read(from(seq, at)).await;
    assert_eq!(
        (&idle["items"], &idle["reset"], &idle["checks"]),
        (&json!([]), &Value::Null, &first["checks"])
    );
    for lost in [from(seq, at + 1), from(seq + 1, at)] {
        let feed = read(lost).await;
        assert_eq!((&feed["reset"], &feed["after"][&id]), (&json!([id]), &json!(0)));
    }
    let next = server.send_message(&ann, room, "Second").await;
    assert_eq!(read(from(seq, at + 1)).await["reset"], json!([id]));
    assert_eq!(read(from(seq, at)).await["items"][0]["entries"][0]["seq"], next);

    for (check, is_valid) in [(at + 1, false), (at, true)] {
        server.put(&position).by(&ann).json(json!({ "after": seq, "check": check })).send().await.expect(200);
        let stored = server.get(&position).by(&ann).send().await.json();
        assert_eq!(stored == json!({ "after": seq, "check": at }), is_valid, "{stored}");
        let answer = server.put(&format!("/v1/rooms/{room}/entries/{seq}/answer")).by(&ann);
        answer.json(json!({ "body": { "text": "Yes" }, "check": check })).send().await;
        assert_eq!(server.entries_of_kind(&ann, room, "reply").await.len(), usize::from(is_valid));
    }
}
