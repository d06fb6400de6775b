//! Encrypted rooms and their operator: what the server has of them, and that they outlast what operators do.

use std::{
    fs,
    path::Path,
    sync::{Arc, Mutex},
};

use http::Response;
use protocol::{Body, Encoding, Kind, RoomId, WriterId};
use rookery_test_cassandra::shared;
use rookery_test_collector::Collector;
use rookery_test_fakes::web_push;
use rookery_test_support::https::HttpsServer;
use serde_json::{Value, json};

use crate::support::{
    HIGH_LIMITS, PASSWORD, POLL, Server, connect,
    keys::{Secrets, TestDevice, device},
    until, within,
};

const HIDDEN: &str = "qzhiddenword";

async fn person(server: &Server, name: &str) -> TestDevice {
    device(&server.user(name).await).with_new_keys().await
}

async fn stop(server: &mut Server) {
    server.signal("TERM");
    assert!(server.ended().await.0.success());
}

/// The bytes of all files in or below the folder whose path has this part.
fn contents(path: &Path, part: &str) -> Vec<u8> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| contents(&entry.unwrap().path(), part)).collect(),
        Err(_) if path.is_file() && path.to_str().unwrap().contains(part) => fs::read(path).unwrap(),
        Err(_) => Vec::new(),
    }
}

async fn hits(who: &TestDevice, query: &str) -> usize {
    who.get(&format!("/v1/search?q={query}")).await["items"].as_array().unwrap().len()
}

/// Sends a message in the clear that notifies `to`, and waits until search finds it.
async fn say_in_the_clear(from: &TestDevice, to: &TestDevice, word: &str) {
    let body = json!({ "text": word, "mentions": { "users": [to.user] } });
    from.post(from.create_room(&[to]).await, body).await.unwrap();
    within("the index", async {
        while hits(to, word).await == 0 {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
}

/// `tests/api/tests/api/rest_encryption/cluster.rs` reads what passes between servers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn neither_a_text_nor_a_key_is_in_the_database_index_log_traces_or_notifications() {
    let (collector, pushed) = (Collector::start(), Arc::new(Mutex::new(Vec::<Value>::new())));
    let payloads = Arc::clone(&pushed);
    let service = HttpsServer::start(move |request| {
        payloads.lock().unwrap().push(web_push::decrypt(request.body()));
        async { Response::default() }
    })
    .await;
    let server = Server::start(&[
        ("OUTBOUND__NETWORKS", "127.0.0.0/8,::1"),
        ("OUTBOUND__CA_FILE", service.ca_file.to_str().unwrap()),
        ("PUSH__CONTACT", "mailto:admin@chat.example"),
        ("TELEMETRY__ENDPOINT", &collector.grpc()),
        ("TELEMETRY__RATIO", "1"),
        ("LOG__LEVEL", "debug"),
    ]);
    let (mut ann, mut bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let keys = json!({ "p256dh": web_push::PUBLIC, "auth": web_push::SECRET });
    bob.call("PUT", "/v1/me/push", json!({ "endpoint": service.url("/bob"), "keys": keys })).await.unwrap();
    bob.call("PUT", "/v1/me/notifications", json!({ "show_text": true })).await.unwrap();
    let room = ann.direct_room(bob.user).await;
    ann.keys.encrypt(room, &[bob.user]).await.unwrap();
    let mut phone = device(&server.rest().sign_in("ann", PASSWORD).await.unwrap()).recovered(&ann).await;
    phone.say(room, HIDDEN).await;
    assert_eq!(bob.read(room).await, [HIDDEN]);
    let secrets = Secrets::of(HIDDEN, &[&ann, &bob, &phone], room).await;
    let leaks = async |notifications: usize| {
        until("the notifications", || pushed.lock().unwrap().len() == notifications).await;
        let spans = collector.until("the spans", |spans| format!("{spans:?}").contains("/v1/search")).await;
        assert!(server.log().contains(&room.to_string()) && format!("{spans:?}").contains("group/commits"));
        let places = [
            ("database", contents(&server.data(), "rookery.db")),
            ("index", contents(&server.data(), "search")),
            ("log", server.log().into_bytes()),
            ("traces", format!("{spans:?}").into_bytes()),
            ("notifications", json!(*pushed.lock().unwrap()).to_string().into_bytes()),
        ];
        let found = places.iter().map(|(place, bytes)| (*place, secrets.found_in(bytes)));
        found.filter(|(_, found)| !found.is_empty()).collect::<Vec<_>>()
    };

    say_in_the_clear(&ann, &bob, "later").await;
    assert_eq!(leaks(2).await, []);
    assert_eq!((hits(&bob, "encrypted").await, hits(&bob, "from:ann").await), (0, 1));
    let of_room = pushed.lock().unwrap().iter().find(|payload| payload["room"] == json!(room)).cloned();
    assert_eq!(of_room.unwrap()["text"], Value::Null);
    say_in_the_clear(&ann, &bob, HIDDEN).await;
    assert_eq!(leaks(3).await, ["database", "index", "notifications"].map(|place| (place, vec!["text"])));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_goes_on_after_a_backup_is_restored_without_those_removed_since() {
    let mut server = Server::start(&[]);
    let (mut ann, mut bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let eve = person(&server, "eve").await;
    let room = ann.create_encrypted_room(&[&bob, &eve]).await;
    ann.say(room, "Kept").await;
    assert_eq!(bob.read(room).await, ["Kept"]);
    let file = server.folder().join("backup.db");
    server.admin(&["backup", file.to_str().unwrap()], "");
    ann.moderate(room, eve.user, "kick").await.unwrap();
    let later = ann.seal(room, "With a key that the backup lacks").await;
    stop(&mut server).await;
    fs::rename(server.data(), server.folder().join("before")).unwrap();
    server.admin(&["restore", file.to_str().unwrap()], "");
    server.run();

    // All sign-ins have ended.
    let again = async |name, before| {
        device(&server.rest().sign_in(name, PASSWORD).await.unwrap()).succeeding(before).await
    };
    let (mut eve, mut ann, mut bob) =
        (again("eve", &eve).await, again("ann", &ann).await, again("bob", &bob).await);
    assert_eq!(bob.post(room, later).await.unwrap_err(), "stale_keys");
    ann.say(room, "Again").await;
    assert_eq!([ann.read(room).await, bob.read(room).await], [["Kept", "Again"]; 2]);
    assert!(!eve.read(room).await.contains(&"Again".to_owned()));
}

/// Sends so many entries that retention can remove the oldest.
async fn fill_a_bucket(server: &Server, ann: &mut TestDevice, room: RoomId) {
    let body = Body::new(&ann.seal(room, "Filler").await).unwrap();
    let rest = server.rest().sign_in("ann", PASSWORD).await.unwrap();
    let client = connect(&rest, Encoding::Json, WriterId::from_u128(1));
    client.open(room);
    for _ in 0..210 {
        (0..20).for_each(|_| _ = client.try_send(room, Kind::Message, None, body.clone()).unwrap());
        within("the answers", client.wait_settled()).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_outlast_erasure_retention_a_crash_and_a_move_to_cassandra() {
    let database = tokio::task::spawn_blocking(shared).await.unwrap().unwrap().contact_points()[0];
    let mut server = Server::start(HIGH_LIMITS);
    let (mut ann, mut bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let (mut cleo, dave) = (person(&server, "cleo").await, person(&server, "dave").await);
    let room = cleo.create_encrypted_room(&[&ann, &bob, &dave]).await;
    server.admin(&["erase-user", "cleo", "--yes"], "");
    assert!(ann.needs_commit(room).await);
    fill_a_bucket(&server, &mut ann, room).await;
    server.admin(&["set-retention", &room.to_string(), "--max-entries", "10"], "");
    server.admin(&["retain"], "");
    assert_eq!(ann.get(&format!("/v1/rooms/{room}/entries?limit=1")).await["first"], 4_097);
    let sealed = ann.seal(room, "Too late").await;
    server.admin(&["disable", "dave"], "");
    server.kill();

    let target = format!(
        "[store]\nkind = \"scylla\"\n[scylla]\ncontact_points = [\"{database}\"]\nkeyspace = \"sealed\"\n"
    );
    let target = server.write_file("target.toml", &target);
    assert!(server.output(&["migrate", "--config", target.to_str().unwrap()], "").status.success());
    server.admin(&["copy-store", target.to_str().unwrap()], "");
    server.set_variable("ROOKERY__STORE__KIND", "scylla");
    server.set_variable("ROOKERY__SCYLLA__CONTACT_POINTS", &database.to_string());
    server.set_variable("ROOKERY__SCYLLA__KEYSPACE", "sealed");
    server.run();
    assert_eq!(ann.post(room, json!({ "text": "Hello" })).await.unwrap_err(), "encrypted");
    assert_eq!(ann.post(room, sealed).await.unwrap_err(), "stale_keys");
    ann.say(room, "Moved").await;
    assert_eq!(bob.read(room).await.pop().unwrap(), "Moved", "he has followed all commits only now");
}
