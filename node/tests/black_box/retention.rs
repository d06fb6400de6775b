//! Deleting old messages and erasing users: what was removed is gone for everybody, and everything else is still there.

use client::{Client, check::Log, rest::HttpMethod};
use protocol::{Body, Encoding, Incarnation, Kind, RoomId, WriterId, entry::Mask};
use search::{EmbeddedIndex, MessageIndex, Query, index::IndexQuery};
use serde_json::{Value, json};

use crate::support::{CANARY, POLL, Server, check, connect, within};

/// Part of the messages of each user.
const ALICES: &str = "of alice";
const BOBS: &str = "of bob";

/// Entries that retention deletes together.
const BLOCK: u64 = 4_096;

/// A server that accepts thousands of messages from one user at once.
fn start_without_limits() -> Server {
    Server::start(&[
        ("LIMITS__USER_SENDS_PER_SECOND", "100000"),
        ("LIMITS__USER_SENDS_BURST", "100000"),
        ("LIMITS__FRAMES_PER_SECOND", "100000"),
        ("LIMITS__FRAMES_BURST", "100000"),
        // A room applies retention when it is loaded: here only the admin command should.
        ("ROOMS__IDLE_S", "3600"),
    ])
}

pub(crate) async fn send(client: &Client, room: RoomId, words: &str, count: u64) {
    for number in 0..count {
        let body = Body::text(&format!("{CANARY} {words} {number}")).unwrap();
        within("a place to say something", async {
            while client.try_send(room, Kind::Message, None, body.clone()).is_err() {
                tokio::time::sleep(std::time::Duration::from_millis(5)).await;
            }
        })
        .await;
    }
    within("the answers", client.wait_settled()).await.unwrap();
}

#[tokio::test]
async fn old_blocks_of_a_room_are_deleted_on_request() {
    let server = start_without_limits();
    let alice = server.user("alice").await;
    let room = alice.create_room("long").await.unwrap();
    let id = room.to_string();
    let clients = [connect(&alice, Encoding::MessagePack, WriterId::from_u128(0xa11ce))];
    clients[0].open(room);
    within("the stream", clients[0].wait_live(room)).await.unwrap();
    send(&clients[0], room, "once", BLOCK + 100).await;

    assert_eq!(
        server.admin(&["retain"], "").last(),
        Some(&json!({ "rooms": 1, "removed": 0, "failures": 0 }))
    );
    let chosen = server.admin(&["set-retention", &id, "--max-entries", "50"], "");
    assert_eq!(chosen[0]["retention"], json!({ "max_age_days": null, "max_entries": 50 }));
    let done = server.admin(&["retain", &id], "");
    assert_eq!(done[0], json!({ "room": id, "first": BLOCK + 1, "removed": BLOCK }));
    assert_eq!(done[1], json!({ "rooms": 1, "removed": BLOCK, "failures": 0 }));
    assert_eq!(server.admin(&["retain"], "").last().unwrap()["removed"], json!(0), "once is enough");

    let path = format!("/v1/rooms/{room}/entries?after=5&limit=3");
    let page = alice.call(HttpMethod::GET, &path, None).await.unwrap().body;
    assert_eq!((&page["first"], &page["entries"][0]["seq"]), (&json!(BLOCK + 1), &json!(BLOCK + 1)));
    send(&clients[0], room, "later", 5).await;
    let report = check(&server, &[room], &clients);
    assert!(report.violations.is_empty(), "{report}");
    assert_eq!(exported(&server, room).first(), BLOCK + 1);

    let back = server.admin(&["set-retention", &id, "--default"], "");
    assert_eq!(back[0]["retention"], Value::Null);
    let nowhere = format!("{:032x}", 1);
    assert!(server.admin_error(&["retain", &nowhere], "").contains("no room"));
    assert!(server.admin_error(&["set-retention", &nowhere], "").contains("no room"));
    server.assert_quiet(std::slice::from_ref(&alice));
}

fn exported(server: &Server, room: RoomId) -> Log {
    let output = server.output(&["admin", "export-room", &room.to_string()], "");
    Log::from_json_lines(Incarnation(1), &String::from_utf8(output.stdout).unwrap()).unwrap()
}

#[tokio::test]
async fn an_erased_user_leaves_no_content_behind() {
    let mut server = start_without_limits();
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let rooms = [alice.create_room("one").await.unwrap(), alice.create_room("two").await.unwrap()];
    let clients = [
        connect(&alice, Encoding::MessagePack, WriterId::from_u128(0xa11ce)),
        connect(&bob, Encoding::Json, WriterId::from_u128(0xb0b)),
    ];
    for room in rooms {
        bob.join(room).await.unwrap();
        clients.iter().for_each(|client| client.open(room));
        for (client, whose) in clients.iter().zip([ALICES, BOBS]) {
            within("the stream", client.wait_live(room)).await.unwrap();
            send(client, room, whose, 40).await;
        }
    }
    for client in &clients {
        for room in rooms {
            within("what everybody said", client.wait_caught_up(room, exported(&server, room).head()))
                .await
                .unwrap();
        }
    }
    // Erasure includes rooms that bob has left.
    let path = format!("/v1/rooms/{}/leave", rooms[1]);
    assert_eq!(bob.call(HttpMethod::POST, &path, None).await.unwrap().status, 204);

    assert!(server.admin_error(&["erase-user", "bob"], "").contains("--yes"));
    assert!(server.admin_error(&["erase-user", "nobody", "--yes"], "").contains("nobody"));
    let id = bob.session().user.id;
    let done = server.admin(&["erase-user", "bob", "--yes"], "");
    let sum = json!({ "user": id, "rooms": 2, "erased": 80, "already_erased": 0, "failures": 0 });
    assert_eq!((done.len(), &done[2]), (3, &sum), "{done:?}");
    let again = server.admin(&["erase-user", &id.to_string(), "--yes"], "");
    assert_eq!((&again[2]["erased"], &again[2]["already_erased"]), (&json!(0), &json!(80)));

    assert!(bob.refresh().await.is_err(), "the account is shut");
    let placeholder = format!("erased-{}", &id.to_string()[20..]);
    let shown = alice.call(HttpMethod::GET, &format!("/v1/users/{id}"), None).await.unwrap().body;
    assert_eq!((&shown["name"], &shown["display_name"]), (&json!(placeholder), &json!("(erased)")));
    for room in rooms {
        let log = alice.log(room).await.unwrap();
        let (bobs, others): (Vec<_>, Vec<_>) =
            log.iter().filter(|entry| entry.kind == Kind::Message).partition(|entry| entry.from == id);
        assert_eq!((bobs.len(), others.len()), (40, 40));
        assert!(bobs.iter().all(|entry| entry.body.is_none() && entry.masked == Some(Mask::Erased)));
        assert!(others.iter().all(|entry| entry.body.is_some()));
    }
    let report = check(&server, &rooms, &clients[..1]);
    assert!(report.violations.is_empty() && report.delivered > 100, "{report}");
    server.assert_quiet(&[alice, bob]);

    drop(clients);
    server.signal("TERM");
    assert!(server.ended().await.0.success());
    let paths = std::fs::read_dir(server.data()).unwrap().map(|entry| entry.unwrap().path());
    // The folder for uploads is empty.
    for path in paths.filter(|path| path.is_file()) {
        let holds = |text: &str| {
            std::fs::read(&path).unwrap().windows(text.len()).any(|part| part == text.as_bytes())
        };
        assert!(!holds(BOBS), "{} holds what was erased", path.display());
        // The search index has words and no texts.
        assert!(holds(ALICES) || !path.ends_with("rookery.db"), "and nothing else went");
    }
}

/// How many messages the search index of a stopped server has with a word.
async fn indexed(server: &Server, room: RoomId, word: &str) -> usize {
    let index = EmbeddedIndex::open(&server.data(), 0).unwrap();
    let terms = Query::parse(word, 0).unwrap().terms;
    let query = IndexQuery { terms, rooms: vec![room], limit: 10, ..IndexQuery::default() };
    index.find(query).await.unwrap().found.len()
}

#[tokio::test]
async fn a_user_who_is_erased_without_a_server_leaves_the_search_index() {
    let mut server = Server::start(&[]);
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("Room").await.unwrap();
    bob.join(room).await.unwrap();
    for (who, text) in [(&bob, "marmalade"), (&alice, "toast")] {
        let entry = json!({ "kind": "message", "body": { "text": text } });
        let path = format!("/v1/rooms/{room}/entries");
        assert_eq!(who.call(HttpMethod::POST, &path, Some(entry)).await.unwrap().status, 201);
    }
    within("the last message in the index", async {
        let search = async || alice.call(HttpMethod::GET, "/v1/search?q=toast", None).await.unwrap().body;
        while search().await["items"][0].is_null() {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    server.signal("TERM");
    assert!(server.ended().await.0.success());
    assert_eq!((indexed(&server, room, "marmalade").await, indexed(&server, room, "toast").await), (1, 1));
    server.admin(&["--offline", "erase-user", "bob", "--yes"], "");
    assert_eq!((indexed(&server, room, "marmalade").await, indexed(&server, room, "toast").await), (0, 1));
}
