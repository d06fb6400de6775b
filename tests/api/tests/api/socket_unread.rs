//! Unread messages and mentions, as the devices of a user see them.

use serde_json::{Value, json};

use crate::support::socket::{SocketClient, SocketServer, room, server, user};

/// Sends an entry and returns its number.
async fn say(client: &mut SocketClient, kind: &str, target: Option<u64>, body: Value) -> u64 {
    let frame = json!({ "type": "send", "room": room(1), "kind": kind, "target": target, "body": body });
    client.send_frame(frame).await;
    client.receive("ack").await["seq"].as_u64().unwrap()
}

/// Waits until a client that does not have the room open is told of this entry; returns its unread messages and mentions.
async fn told(client: &mut SocketClient, head: u64) -> (u64, u64) {
    loop {
        let heads = client.receive("heads").await;
        let found = heads["rooms"].as_array().unwrap().iter().find(|item| item["room"] == json!(room(1)));
        if let Some(found) = found.filter(|found| found["head"] == head) {
            return (found["unread"].as_u64().unwrap(), found["mentions"].as_u64().unwrap_or(0));
        }
    }
}

/// A room with three members. The first one has it open, the second one is there with a phone that has not.
async fn people() -> (SocketServer, SocketClient, SocketClient) {
    let server = server().await;
    server.create_room(1, &[2, 3]).await;
    let (mut alice, bob) = (server.client(1).await, server.client(2).await);
    alice.open(1, None).await;
    (server, alice, bob)
}

#[tokio::test]
async fn only_messages_of_others_are_unread() {
    let (server, mut alice, mut phone) = people().await;
    let message = say(&mut alice, "message", None, json!({ "text": "hello" })).await;
    say(&mut alice, "edit", Some(message), json!({ "text": "Hello" })).await;
    let reaction = say(&mut alice, "reaction", Some(message), json!({ "emoji": "👍" })).await;
    assert_eq!(told(&mut phone, reaction).await, (1, 0));
    assert_eq!(told(&mut server.client(2).await, reaction).await, (1, 0), "the same after signing in");

    // Answering on another device that shows the room reads everything before the answer.
    let mut laptop = server.client(2).await;
    laptop.open(1, None).await;
    let answer = say(&mut laptop, "reply", Some(message), json!({ "text": "hi" })).await;
    let mut mark = phone.receive("read_mark").await;
    while mark["seq"] != answer {
        mark = phone.receive("read_mark").await;
    }
    assert_eq!(mark["unread"], 0);
    let last = say(&mut alice, "message", None, json!({ "text": "how are you?" })).await;
    assert_eq!(told(&mut phone, last).await, (1, 0));
}

#[tokio::test]
async fn mentions_are_counted_until_they_are_read() {
    let (server, mut alice, mut phone) = people().await;
    let mentions = |users: &[u128], room: bool| {
        let users: Vec<_> = users.iter().map(|number| user(*number)).collect();
        json!({ "text": "look", "mentions": { "users": users, "room": room } })
    };
    let by_name = say(&mut alice, "message", None, mentions(&[1, 2], false)).await;
    say(&mut alice, "message", None, mentions(&[3], false)).await;
    let last = say(&mut alice, "message", None, mentions(&[2], true)).await;
    assert_eq!(told(&mut phone, last).await, (3, 2));
    let mut laptop = server.client(2).await;
    assert_eq!(told(&mut laptop, last).await, (3, 2), "the same after signing in");

    laptop.send_frame(json!({ "type": "read", "room": room(1), "seq": by_name })).await;
    let mark = phone.receive("read_mark").await;
    assert_eq!((&mark["seq"], &mark["unread"], &mark["mentions"]), (&json!(by_name), &json!(2), &json!(1)));
    laptop.send_frame(json!({ "type": "read", "room": room(1), "seq": last })).await;
    let mark = phone.receive("read_mark").await;
    assert_eq!((&mark["unread"], mark.get("mentions")), (&json!(0), None));
}

#[tokio::test]
async fn deleted_messages_and_mentions_are_not_unread() {
    let (server, mut alice, mut phone) = people().await;
    let mentions = |mentions: Value| json!({ "text": "look", "mentions": mentions });
    let kept = say(&mut alice, "message", None, json!({ "text": "this stays" })).await;
    let by_name = say(&mut alice, "message", None, mentions(json!({ "users": [user(2)] }))).await;
    let everybody = say(&mut alice, "message", None, mentions(json!({ "room": true }))).await;
    let reaction = say(&mut alice, "reaction", Some(kept), json!({ "emoji": "👍" })).await;
    let edit = say(&mut alice, "edit", Some(kept), json!({ "text": "This stays" })).await;
    let aside = say(&mut alice, "reply", Some(kept), json!({ "text": "aside", "thread": true })).await;
    let mut last = 0;
    for (targets, left) in
        [(vec![reaction, edit, aside], (3, 2)), (vec![by_name, by_name], (2, 1)), (vec![everybody], (1, 0))]
    {
        for target in targets {
            last = say(&mut alice, "deletion", Some(target), json!({})).await;
        }
        assert_eq!(told(&mut phone, last).await, left);
    }
    assert_eq!(told(&mut server.client(3).await, last).await, (1, 0), "the same after signing in");
    phone.send_frame(json!({ "type": "read", "room": room(1), "seq": kept })).await;
    let mark = phone.receive("read_mark").await;
    assert_eq!((&mark["unread"], mark.get("mentions")), (&json!(0), None));

    say(&mut alice, "message", None, json!({ "text": "new" })).await;
    let last = say(&mut alice, "deletion", Some(kept), json!({})).await;
    assert_eq!(told(&mut phone, last).await, (1, 0), "what was read is not subtracted");
}

#[tokio::test]
async fn followers_of_a_thread_are_told_and_the_room_stays_read() {
    let (server, mut alice, mut phone) = people().await;
    let root = say(&mut alice, "message", None, json!({ "text": "Who waters?" })).await;
    phone.send_frame(json!({ "type": "read", "room": room(1), "seq": root })).await;
    phone.receive("read_mark").await;
    let mut laptop = server.client(2).await;
    let news = async |client: &mut SocketClient| loop {
        let heads = client.receive("heads").await;
        if let Some(threads) = heads.get("threads") {
            return threads[0].clone();
        }
    };
    let answer = say(&mut laptop, "reply", Some(root), json!({ "text": "I do", "thread": true })).await;
    let thread = json!({ "room": room(1), "root": root, "head": answer });
    assert_eq!(news(&mut alice).await, thread, "she has the room open");
    assert_eq!(news(&mut phone).await, thread);
    let mentions = json!({ "users": [user(3)] });
    let body = json!({ "text": "and Carol", "thread": true, "mentions": mentions });
    let mut carol = server.client(3).await;
    let last = say(&mut alice, "reply", Some(root), body).await;
    assert_eq!(news(&mut carol).await["head"], last);
    assert_eq!(told(&mut server.client(2).await, last).await, (0, 0));
    say(&mut alice, "deletion", Some(last), json!({})).await;
    assert_eq!(news(&mut carol).await, json!({ "room": room(1), "root": root }), "a reply was deleted");
}

#[tokio::test]
async fn in_a_large_room_only_administrators_mention_everybody() {
    let server = server().await;
    let members: Vec<u128> = (2..=21).collect();
    server.create_room(1, &members).await;
    let everybody = json!({ "text": "@room", "mentions": { "room": true } });
    let frame = json!({ "type": "send", "room": room(1), "kind": "message", "body": everybody });
    let (mut owner, mut member) = (server.client(1).await, server.client(2).await);
    member.send_frame(frame.clone()).await;
    assert_eq!(member.receive("refused").await["code"], "forbidden");
    owner.send_frame(frame).await;
    owner.receive("ack").await;

    let many: Vec<_> = (0..51).map(user).collect();
    let body = json!({ "text": "all of you", "mentions": { "users": many } });
    owner.send_frame(json!({ "type": "send", "room": room(1), "kind": "message", "body": body })).await;
    assert_eq!(owner.receive("refused").await["code"], "invalid");
    let body = json!({ "text": "hello", "mentions": "none" });
    owner.send_frame(json!({ "type": "send", "room": room(1), "kind": "message", "body": body })).await;
    assert_eq!(owner.receive("refused").await["code"], "invalid");
}
