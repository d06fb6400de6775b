//! An operator asks about one user's sockets, about memory, and who has deleted a room.

use std::{collections::BTreeMap, sync::Arc};

use client::{Rest, rest::HttpMethod};
use futures_util::future::join_all;
use protocol::{ClientFrame, CloseCode, Encoding, RoomId, ServerFrame, client::Open};
use serde_json::{Value, json};
use store::{
    drivers::sqlite::{SqliteOptions, SqliteStore},
    traits::audit::Audit as _,
};
use tokio::{task::block_in_place, time::sleep};

use crate::support::{HIGH_LIMITS, PASSWORD, POLL, Server, end, frame_that, socket, until, within};

const ADMIN: (&str, &str) = ("ADMIN__LISTEN", "127.0.0.1:0");
/// The memory of one password hash with the default costs.
const HASH_KIB: u64 = 19 * 1024;
/// Growth of resident memory that is allowed for threads, buffers and pages of the program.
const SLACK_KIB: u64 = 12 * 1024;

fn open(room: RoomId) -> ClientFrame {
    ClientFrame::Open(Open {
        id: 1,
        room,
        after: None,
        incarnation: None,
        check: None,
        messages: None,
        thread: None,
    })
}

fn admin(server: &Server, arguments: &[&str]) -> Vec<Value> {
    block_in_place(|| server.admin(arguments, ""))
}

/// The values of these fields in each line.
fn fields(lines: &[Value], keys: &[&str]) -> Value {
    lines.iter().map(|line| keys.iter().map(|key| line[key].clone()).collect::<Value>()).collect()
}

async fn memory(server: &Server, part: &str) -> u64 {
    server.metric(&format!("rookery_memory_bytes{{part=\"{part}\"}}")).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_sockets_of_a_user_show_round_trip_backlog_errors_and_closes() {
    let server = Server::start(&[HIGH_LIMITS, &[ADMIN]].concat());
    let (ada, bob) = (server.user("ada").await, server.user("bob").await);
    let room = bob.create_room("busy").await.unwrap();
    ada.join(room).await.unwrap();
    let _other_user = socket(&bob, Encoding::Json, BTreeMap::new()).await;

    let (mut broken, _) = socket(&ada, Encoding::Json, BTreeMap::new()).await;
    broken.write_bytes(&[0xff; 16]).await.unwrap();
    assert_eq!(end(&mut broken).await.0, Some(CloseCode::ProtocolError.code()));

    let (mut stalled, stalled_welcome) = socket(&ada, Encoding::Json, BTreeMap::new()).await;
    stalled.send(&open(room)).await.unwrap();
    frame_that(&mut stalled, |frame| matches!(frame, ServerFrame::Opened(_)).then_some(())).await;
    within("a room that is behind", async {
        let (path, text) = (format!("/v1/rooms/{room}/entries"), "x".repeat(15_000));
        for n in 1.. {
            let said = json!({ "kind": "message", "body": { "text": text }, "writer": format!("{:032x}", 7), "n": n });
            assert_eq!(bob.call(HttpMethod::POST, &path, Some(said)).await.unwrap().status, 201);
            if server.metric("rookery_catch_ups_total").await > 0 {
                return;
            }
        }
    })
    .await;

    let (mut healthy, _) = socket(&ada, Encoding::MessagePack, BTreeMap::new()).await;
    healthy.send(&open(RoomId::from_u128(1))).await.unwrap();
    frame_that(&mut healthy, |frame| matches!(frame, ServerFrame::Error(_)).then_some(())).await;
    // A client answers pings while it reads.
    let reading = tokio::spawn(async move { end(&mut healthy).await });

    let lines = admin(&server, &["sockets", "ada"]);
    let [slow, fast, closed, summary] = &lines[..] else { panic!("{lines:#?}") };
    assert_eq!(slow["session"], json!(stalled_welcome.session));
    assert!(slow["round_trip_ms"].is_null() && slow["ping_unanswered_ms"].as_u64() > Some(1_000), "{slow}");
    assert!(slow["outbox_bytes"].as_u64() > Some(100_000), "{slow}");
    assert_eq!(slow["rooms_behind"][0]["room_name"], "busy");
    assert!(slow["rooms_behind"][0]["entries"].as_u64() > Some(0), "{slow}");
    assert!(fast["round_trip_ms"].as_f64() > Some(0.0) && fast["ping_unanswered_ms"].is_null(), "{fast}");
    assert_eq!((&fast["outbox_bytes"], &fast["errors"][0]["code"]), (&json!(0), &json!("not_found")));
    assert_eq!(closed["close_code"], CloseCode::ProtocolError.code());
    assert_eq!(
        (&summary["name"], &summary["open"], &summary["not_asked"]),
        (&json!("ada"), &json!(2), &json!([]))
    );
    assert!(!reading.is_finished(), "the question closes nothing");
    reading.abort();

    assert!(memory(&server, "outboxes").await > 100_000 && memory(&server, "recent_entries").await > 100_000);
    for nobody in ["nobody", &format!("{:032x}", 1)] {
        assert!(server.admin_error(&["sockets", nobody], "").contains("there is no user"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn frequent_questions_use_up_none_of_a_clients_limits() {
    let server = Server::start(&[]);
    let ada = server.user("ada").await;
    let (mut open, _) = socket(&ada, Encoding::Json, BTreeMap::new()).await;
    let reading = tokio::spawn(async move { end(&mut open).await });
    for _ in 0..20 {
        let lines = admin(&server, &["sockets", "ada"]);
        assert_eq!(fields(&lines[..1], &["state", "errors"]), json!([["open", []]]));
    }
    reading.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sign_ins_take_bounded_memory_and_give_it_back() {
    let server = Server::start(&[ADMIN]);
    let mut names = Vec::new();
    for number in 0..4 {
        names.push(format!("user-{number}"));
        server.user(&names[number]).await;
    }
    let released = || async {
        while memory(&server, "password_hashes").await > 0 {
            sleep(POLL).await;
        }
    };
    within("the end of the hashing threads", released()).await;
    let (before, rest) = (server.resident_kib(), server.rest());
    for _ in 0..6 {
        let signed_in = join_all(names.iter().map(|name| rest.sign_in(name, PASSWORD))).await;
        assert!(signed_in.iter().all(Result::is_ok));
        let now = server.resident_kib();
        assert!(now < before + 2 * HASH_KIB + SLACK_KIB, "{before} KiB before, {now} KiB now");
    }
    assert!(memory(&server, "password_hashes").await >= HASH_KIB * 1024);
    within("the end of the hashing threads", released()).await;
    until("the return of the memory", || server.resident_kib() < before + SLACK_KIB).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_profile_gives_its_memory_back() {
    let server = Arc::new(Server::start(&[ADMIN]));
    let heap = || memory(&server, "other");
    let before = heap().await;
    let asked = server.clone();
    let profile =
        tokio::task::spawn_blocking(move || asked.admin(&["profile", "--seconds", "2", "--raw"], ""));
    // The requests for metrics are the work that is sampled.
    let mut most = 0;
    while !profile.is_finished() {
        most = most.max(memory(&server, "profile").await);
    }
    let told = profile.await.unwrap().remove(0);
    assert!(most > 0 && told["dropped_samples"] == 0, "{most}");
    assert_eq!(memory(&server, "profile").await, 0);
    let after = heap().await;
    assert!(after < before + SLACK_KIB * 1024, "{before} bytes before, {after} after");
}

async fn delete(person: &Rest, room: RoomId) {
    let deleted = person.call(HttpMethod::DELETE, &format!("/v1/rooms/{room}"), None).await.unwrap();
    assert_eq!(deleted.status, 204);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_activity_log_names_who_deleted_a_room() {
    let server = Server::start(&[]);
    let (ada, bob) = (server.user("ada").await, server.user("bob").await);
    let (first, second) =
        (ada.create_room("Café Nord").await.unwrap(), bob.create_room("café nord").await.unwrap());
    let named_like_a_user = bob.create_room("ada").await.unwrap();
    bob.join(first).await.unwrap();
    let kick = format!("/v1/rooms/{first}/members/{}/kick", bob.session().user.id);
    ada.call(HttpMethod::POST, &kick, None).await.unwrap();
    for (person, room) in [(&ada, first), (&bob, second), (&bob, named_like_a_user)] {
        delete(person, room).await;
    }
    let shown = |arguments: &[&str]| {
        let lines = admin(&server, &[&["activity"], arguments].concat());
        fields(&lines, &["action", "actor_name", "room_name", "user_name"])
    };
    assert_eq!(
        shown(&["--room", "cafe nord", "--action", "room.deleted"]),
        json!([["room.deleted", "bob", "café nord", null], ["room.deleted", "ada", "Café Nord", null]])
    );
    assert_eq!(
        shown(&["--room", &first.to_string()]),
        json!([
            ["room.deleted", "ada", "Café Nord", null],
            ["member.kicked", "ada", "Café Nord", "bob"],
            ["room.created", "ada", "Café Nord", null]
        ])
    );
    assert_eq!(
        shown(&["--room", "ada", "--action", "room.d"]),
        json!([["room.deleted", "bob", "ada", null]])
    );
    assert_eq!(shown(&["--room", "ada", "--about", "ada"]), json!([]));
    assert_eq!(shown(&["--room", "ada", "--until", "1h"]), json!([]));

    let page = admin(&server, &["activity", "--room", "ada", "--limit", "1"]);
    let time = page[0]["time"].as_str().unwrap();
    assert!(time.len() == 20 && time.starts_with("20") && time.ends_with('Z'), "{time}");
    let rest = shown(&["--room", "ada", "--cursor", page[1]["next"].as_str().unwrap()]);
    assert_eq!(rest, json!([["room.created", "bob", "ada", null]]));
    for unknown in ["cafe", "", &format!("{:032x}", 1)] {
        assert!(server.admin_error(&["activity", "--room", unknown], "").contains("there is no room"));
    }
    let for_programs = admin(&server, &["audit", "--limit", "1"]).remove(0);
    let mut keys: Vec<&String> = for_programs.as_object().unwrap().keys().collect();
    keys.sort();
    assert_eq!(keys, ["action", "actor", "address", "at", "detail", "subject"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_deletion_is_found_after_the_activity_log_has_forgotten_it() {
    let mut server = Server::start(&[]);
    let ada = server.user("ada").await;
    delete(&ada, ada.create_room("old").await.unwrap()).await;
    server.kill();
    {
        let store = SqliteStore::open(&server.data(), SqliteOptions::default()).unwrap();
        while store.delete_audit_before(i64::MAX as u64).await.unwrap() {}
    }
    let lines = admin(&server, &["--offline", "activity", "--room", "old"]);
    assert_eq!(
        fields(&lines, &["action", "actor_name", "room_name", "detail"]),
        json!([["room.deleted", "ada", "old", "from the room's log"]])
    );
}
