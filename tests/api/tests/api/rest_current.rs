//! Messages that are shown apart from their room: as they are now, and nothing from before what one may read.

use actors::Clock;
use protocol::{RoomId, Seq};
use serde_json::{Value, json};
use store::traits::log::BUCKET_ROWS;

use crate::support::{
    PATIENCE,
    rest::{RestServer, SignedInUser, server},
};

pub(crate) async fn post(
    server: &RestServer,
    by: &SignedInUser,
    room: RoomId,
    (kind, target): (&str, Seq),
    body: Value,
) -> Seq {
    let entry = json!({ "kind": kind, "target": target, "body": body });
    let posted = server.post(&format!("/v1/rooms/{room}/entries")).by(by).json(entry).send().await;
    posted.expect(201).json()["seq"].as_u64().unwrap()
}

pub(crate) async fn get(server: &RestServer, by: &SignedInUser, path: &str) -> Value {
    server.get(path).by(by).send().await.expect(200).json()
}

#[tokio::test]
async fn an_edit_shows_wherever_its_message_is_shown() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    server.join(&bob, room).await;
    let (path, sent_at) = (format!("/v1/rooms/{room}"), server.clock.now());
    let root = server.send_message(&ann, room, "At 8").await;
    server.put(&format!("{path}/pins/{root}")).by(&ann).send().await.expect(204);
    let mentions = json!({ "users": [bob.id] });
    let aside = json!({ "text": "Bob?", "thread": true, "mentions": mentions });
    let reply = post(&server, &ann, room, ("reply", root), aside).await;
    server.clock.advance(5);
    post(&server, &ann, room, ("edit", root), json!({ "text": "At 9" })).await;
    post(&server, &ann, room, ("edit", reply), json!({ "text": "Bob!" })).await;
    for _ in 0..80 {
        post(&server, &bob, room, ("reaction", root), json!({ "emoji": "👍" })).await;
    }

    let messages = get(&server, &bob, &format!("{path}/messages?seqs={reply},{root},1,9999")).await;
    let [last, first] = &messages["items"].as_array().unwrap()[..] else { panic!("{messages}") };
    let expected = json!({
        "seq": root, "at": sent_at, "from": ann.id, "kind": "message", "body": { "text": "At 9" }, "edited_at": sent_at + 5,
    });
    assert_eq!(first, &expected);
    assert_eq!(last["body"], json!({ "text": "Bob!", "thread": true, "mentions": mentions }));
    for (path, place, expected) in [
        (format!("{path}/pins"), "/items/0", first),
        ("/v1/rooms".to_owned(), "/items/0/last", first),
        (path.clone(), "/last", first),
        ("/v1/threads".to_owned(), "/items/0/root", first),
        ("/v1/threads".to_owned(), "/items/0/last", last),
        (format!("{path}/threads/{root}"), "/root", first),
        (format!("{path}/threads/{root}"), "/entries/0", last),
    ] {
        assert_eq!(get(&server, &bob, &path).await.pointer(place), Some(expected), "{path} {place}");
    }
    for seqs in ["x", "-1", "1,,2", &"1,".repeat(101)] {
        server.get(&format!("{path}/messages?seqs={seqs}")).by(&bob).send().await.expect(400);
    }
}

#[tokio::test]
async fn edits_and_deletions_show_in_both_kinds_of_rooms() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for durability in ["durable", "ephemeral"] {
        let wish = json!({ "name": "Garden", "visibility": "private", "durability": durability });
        let room = server.create_room(&ann, wish).await;
        let path = format!("/v1/rooms/{room}");
        assert_eq!(get(&server, &ann, &path).await.get("last"), None, "{durability}");
        let seq = server.send_message(&ann, room, "At 8").await;
        let shown = async || {
            let message =
                get(&server, &ann, &format!("{path}/messages?seqs={seq}")).await["items"][0].clone();
            assert_eq!(get(&server, &ann, &path).await["last"], message, "{durability}");
            (message["body"]["text"].clone(), message["masked"].clone())
        };
        post(&server, &ann, room, ("edit", seq), json!({ "text": "At 9" })).await;
        let mistake = post(&server, &ann, room, ("edit", seq), json!({ "text": "At 19" })).await;
        assert_eq!(shown().await, (json!("At 19"), Value::Null), "{durability}");
        post(&server, &ann, room, ("deletion", mistake), json!({})).await;
        assert_eq!(shown().await, (json!("At 9"), Value::Null), "{durability}");
        post(&server, &ann, room, ("deletion", seq), json!({})).await;
        assert_eq!(shown().await, (Value::Null, json!("deleted")), "{durability}");
    }
}

#[tokio::test]
async fn an_owner_indexes_the_bucket_that_it_fills() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "private" })).await;
    let seq = server.send_message(&ann, room, "At 8").await;
    let edit = post(&server, &ann, room, ("edit", seq), json!({ "text": "At 9" })).await;
    for n in 1..=BUCKET_ROWS - edit {
        let entry = actors::rooms::NewEntry {
            user: ann.id,
            writer: protocol::WriterId::from_u128(7),
            n,
            kind: protocol::Kind::Message,
            target: None,
            body: protocol::Body::empty(),
            trace: telemetry::TraceContext::NONE,
            seen: Default::default(),
        };
        server.actors.rooms.post(room, entry).await.unwrap();
    }
    let indexed = async {
        while server.store.bucket_indexes(room, 0).await.unwrap().is_empty()
            || server.store.timeline_positions(room, 0).await.unwrap().is_empty()
        {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(PATIENCE, indexed).await.expect("without a reader");
    let messages = get(&server, &ann, &format!("/v1/rooms/{room}/messages?seqs={seq}")).await;
    assert_eq!(messages["items"][0]["body"]["text"], "At 9");
}

#[tokio::test]
async fn nothing_shows_from_before_the_first_readable_entry() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let visitor = server.sign_up("eve").await;
    let wish = json!({ "name": "Garden", "visibility": "public", "history": "since_joined" });
    let room = server.create_room(&ann, wish).await;
    let path = format!("/v1/rooms/{room}");
    let pin = |seq: Seq| format!("{path}/pins/{seq}");
    let old = server.send_message(&ann, room, "a secret").await;
    server.join(&bob, room).await;
    let aside = json!({ "text": "aside", "thread": true, "mentions": { "users": [bob.id, visitor.id] } });
    post(&server, &ann, room, ("reply", old), aside).await;
    post(&server, &ann, room, ("edit", old), json!({ "text": "a secret!" })).await;
    server.put(&pin(old)).by(&ann).send().await.expect(204);
    for list in [
        format!("{path}/pins"),
        format!("{path}/threads?from=1&to=99"),
        format!("{path}/messages?seqs={old}"),
        "/v1/threads".to_owned(),
    ] {
        assert_eq!(get(&server, &ann, &list).await["items"].as_array().unwrap().len(), 1, "{list}");
        for reader in [&bob, &visitor] {
            assert_eq!(get(&server, reader, &list).await["items"], json!([]), "{list}");
        }
    }
    assert_eq!(get(&server, &bob, &path).await.get("last"), None);

    let new = server.send_message(&ann, room, "welcome").await;
    server.put(&pin(new)).by(&ann).send().await.expect(204);
    let log = get(&server, &bob, &format!("{path}/entries")).await;
    let bodies = |kind: &str| -> Vec<Value> {
        let entries = log["entries"].as_array().unwrap().iter().filter(|entry| entry["kind"] == kind);
        entries.map(|entry| entry["body"].clone()).collect()
    };
    assert_eq!(bodies("edit"), [json!({})]);
    assert_eq!(
        bodies("pins"),
        [json!({ "pins": [], "changed": 0 }), json!({ "pins": [new], "changed": new })]
    );

    let role = format!("{path}/members/{}/role", bob.id);
    server.put(&role).by(&ann).json(json!({ "role": "admin" })).send().await.expect(204);
    server.put(&pin(old)).by(&bob).send().await.expect(404);
    server.delete(&pin(old)).by(&bob).send().await.expect(204);
    assert_eq!(get(&server, &ann, &format!("{path}/pins")).await["items"][1]["seq"], old);
}

#[tokio::test]
async fn deleted_messages_give_up_their_places_among_the_pins() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Garden", "visibility": "private" })).await;
    let pin = async |seq: Seq| server.put(&format!("/v1/rooms/{room}/pins/{seq}")).by(&ann).send().await;
    let mut seq = 0;
    for count in 1..=51 {
        seq = server.send_message(&ann, room, "a rule").await;
        pin(seq).await.expect(if count <= 50 { 204 } else { 409 });
    }
    post(&server, &ann, room, ("deletion", seq - 2), json!({})).await;
    pin(seq).await.expect(204);
}

#[tokio::test]
async fn threads_that_one_may_not_read_take_no_places_in_the_list() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let thread = async |room: RoomId| {
        let root = server.send_message(&ann, room, "Who waters?").await;
        let aside = json!({ "text": "Bob?", "thread": true, "mentions": { "users": [bob.id] } });
        server.clock.advance(1);
        post(&server, &ann, room, ("reply", root), aside).await;
        root
    };
    let hidden = server.create_room(&ann, json!({ "name": "Shed", "visibility": "private" })).await;
    let wish = json!({ "name": "Garden", "visibility": "public", "history": "since_joined" });
    let room = server.create_room(&ann, wish).await;
    for _ in 0..130 {
        thread(hidden).await;
        thread(room).await;
    }
    server.join(&bob, room).await;
    let roots = [thread(room).await, thread(room).await, thread(room).await];
    let read = json!({ "read": roots[2] + 1 });
    server
        .put(&format!("/v1/rooms/{room}/threads/{}", roots[2]))
        .by(&bob)
        .json(read)
        .send()
        .await
        .expect(204);

    let listed = |page: &Value| -> Vec<Seq> {
        page["items"].as_array().unwrap().iter().map(|one| one["root"]["seq"].as_u64().unwrap()).collect()
    };
    assert_eq!(listed(&get(&server, &bob, "/v1/threads").await), [roots[2], roots[1], roots[0]]);
    let unread = get(&server, &bob, "/v1/threads?limit=2").await;
    assert_eq!(listed(&unread), [roots[1], roots[0]]);
    let rest = get(&server, &bob, &format!("/v1/threads?cursor={}", unread["next"].as_str().unwrap())).await;
    assert_eq!((listed(&rest), &rest["next"]), (vec![roots[2]], &Value::Null));
    server.get("/v1/threads?cursor=1").by(&bob).send().await.expect(400);
}
