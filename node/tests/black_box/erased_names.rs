//! The name of an erased user leaves the names of group conversations, also if an earlier release has erased the user.

use client::rest::{HttpMethod, Rest};
use protocol::{Kind, RoomId, UserId};
use serde_json::{Value, json};
use store::{
    Accounts, Updates,
    drivers::sqlite::{SqliteOptions, SqliteStore},
    traits::updates::Conversion,
};

use crate::support::{POLL, Server, on, within};

async fn call(by: &Rest, method: HttpMethod, path: &str, body: Option<Value>) -> Value {
    let answer = by.call(method, path, body).await.unwrap();
    assert!(answer.status < 300, "{path}: {}", answer.body);
    answer.body
}

/// Ann, Zoë, and their group with Bob, which Zoë has not joined.
async fn group(server: &Server) -> (Rest, Rest, RoomId) {
    let (ann, bob, zoe) = (server.user("ann").await, server.user("bob").await, server.user("zoe77").await);
    call(&zoe, HttpMethod::PATCH, "/v1/me", Some(json!({ "display_name": "Zoë Quill" }))).await;
    let users: Vec<UserId> = [&bob, &zoe].map(|user| user.session().user.id).into();
    let group = call(&ann, HttpMethod::PUT, "/v1/groups", Some(json!({ "users": users }))).await;
    assert!(group["name"].as_str().unwrap().contains("Zoë Quill"));
    (ann, zoe, group["id"].as_str().unwrap().parse().unwrap())
}

async fn name(by: &Rest, room: RoomId) -> String {
    call(by, HttpMethod::GET, &format!("/v1/rooms/{room}"), None).await["name"].as_str().unwrap().to_owned()
}

/// The bodies of the room entries in the database.
fn changes(server: &Server, room: RoomId) -> Vec<Value> {
    let entries = server.admin(&["export-room", &room.to_string()], "").into_iter();
    entries.filter(|entry| entry["kind"] == Kind::Room.as_str()).map(|entry| entry["body"].clone()).collect()
}

#[tokio::test]
async fn erasure_removes_a_name_from_a_group_and_its_log_and_keeps_the_rest() {
    let server = Server::start(&[]);
    let (ann, zoe, room) = group(&server).await;
    call(&zoe, HttpMethod::PATCH, "/v1/me", Some(json!({ "display_name": "Zed" }))).await;
    for name in ["Zoë Quill's party", "Ann and Zed"] {
        let change = json!({ "name": name, "topic": "cake" });
        call(&ann, HttpMethod::PATCH, &format!("/v1/rooms/{room}"), Some(change)).await;
    }
    for _ in 0..2 {
        server.admin(&["erase-user", "zoe77", "--yes"], "");
    }
    assert_eq!(name(&ann, room).await, "Ann and (erased)");
    let changes = changes(&server, room);
    let [first, party, _, _] = &changes[..] else { panic!("one more entry, once: {changes:?}") };
    assert!(
        ["ann, bob, (erased)", "bob, ann, (erased)"].contains(&first["name"].as_str().unwrap()),
        "{first}"
    );
    assert_eq!((&first["created"], &first["history"]), (&json!(true), &json!("since_joined")));
    assert_eq!(*party, json!({ "name": "(erased)'s party", "topic": "cake" }));
    let read = serde_json::to_string(&ann.log(room).await.unwrap()).unwrap();
    assert!(read.contains("party") && !read.contains("Quill") && !read.contains("Zed"), "{read}");
}

#[tokio::test]
async fn a_server_that_starts_removes_names_of_users_who_were_erased_earlier() {
    let mut server = Server::start(&[]);
    let (ann, zoe, room) = group(&server).await;
    server.signal("INT");
    server.ended().await;
    // What release `a36f68c` did with the account.
    let store = SqliteStore::open(&server.data(), SqliteOptions::default()).unwrap();
    assert!(store.erase_profile(zoe.session().user.id).await.unwrap());
    store.set_converted(Conversion::ErasedNames, false).await.unwrap();
    store.close();
    drop(store);
    server.run();
    let ann = on(&server, &ann);
    within("the new name", async {
        while name(&ann, room).await.contains("Quill") {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    let changes = json!(changes(&server, room)).to_string();
    assert!(changes.contains("bob") && !changes.contains("Quill"), "{changes}");
}
