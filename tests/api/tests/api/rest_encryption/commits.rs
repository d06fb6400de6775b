//! How commits, key packages and backups are stored.

use std::{collections::BTreeSet, sync::Arc};

use actors::rooms::RoomCommand;
use futures_util::future::join_all;
use protocol::RoomId;
use rookery_test_fakes::devices::TestDevice;
use serde_json::{Value, json};
use store::{rules::encryption::commit_parent, traits::documents::DocumentKey};
use tokio::sync::mpsc;

use super::{ann_and_bob, device, person};
use crate::support::rest::{RestServer, server};

pub(super) async fn stored(
    server: &RestServer,
    kind: &'static str,
    room: RoomId,
    number: u64,
) -> Vec<(u128, String)> {
    server.store.documents(kind, commit_parent(room, number), 0).await.unwrap()
}

async fn outdate_key(server: &RestServer, by: &TestDevice, room: RoomId) {
    server.actors.rooms.command(room, by.user, RoomCommand::KeysChanged).await.unwrap();
}

/// The commit that the device sends next, which does not reach the server.
async fn next_commit(device: &mut TestDevice, room: RoomId) -> Value {
    let (sender, mut commits) = mpsc::channel(1);
    let real = device.replace_transport(Arc::new(|_| unreachable!("it is replaced at once")));
    let others = Arc::clone(&real);
    device.replace_transport(Arc::new(move |request| {
        if request.method != "POST" || !request.path.ends_with("/commits") {
            return others(request);
        }
        sender.try_send(request.body.unwrap()).unwrap();
        Box::pin(std::future::pending())
    }));
    let commit = tokio::select! {
        _ = device.seal(room, "Never sent") => panic!("no commit was needed"),
        commit = commits.recv() => commit.unwrap(),
    };
    device.replace_transport(real);
    serde_json::from_str(&commit).unwrap()
}

#[tokio::test]
async fn one_of_two_commits_wins_and_nothing_is_left_of_the_other() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    outdate_key(&server, &ann, room).await;
    let path = format!("/v1/rooms/{room}/group/commits");
    let (one, other) = (next_commit(&mut ann, room).await, next_commit(&mut bob, room).await);
    let answers = join_all([ann.call("POST", &path, one), bob.call("POST", &path, other)]).await;
    assert_eq!(answers.into_iter().filter_map(Result::err).collect::<Vec<_>>(), ["conflict"]);
    assert_eq!(
        (
            stored(&server, "commit", room, 2).await.len(),
            stored(&server, "commit_group", room, 2).await.len()
        ),
        (1, 1)
    );
    ann.say(room, "One").await;
    bob.say(room, "Two").await;
    assert_eq!([ann.read(room).await, bob.read(room).await], [["One", "Two"]; 2]);
}

#[tokio::test]
async fn what_a_crashed_server_has_stored_of_a_commit_is_ignored_and_removed() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    for kind in ["commit_group", "commit"] {
        let mut left: Value = serde_json::from_str(&stored(&server, kind, room, 1).await[0].1).unwrap();
        left["name"] = json!({ "room": room, "number": 2, "id": 0 });
        let key = DocumentKey { kind, parent: commit_parent(room, 2), id: 0 };
        assert!(server.store.replace_document(key, None, &left.to_string(), None).await.unwrap());
    }
    for text in ["Two", "Three"] {
        outdate_key(&server, &ann, room).await;
        ann.say(room, text).await;
    }
    assert_eq!(bob.read(room).await, ["Two", "Three"]);
    assert_eq!(
        (
            stored(&server, "commit", room, 2).await.len(),
            stored(&server, "commit_group", room, 2).await.len()
        ),
        (1, 0)
    );
}

#[tokio::test]
async fn a_damaged_foreign_large_or_overtaken_commit_changes_nothing() {
    let server = server().await;
    let (mut ann, bob, room) = ann_and_bob(&server).await;
    outdate_key(&server, &ann, room).await;
    let (path, commit) = (format!("/v1/rooms/{room}/group/commits"), next_commit(&mut ann, room).await);
    for (field, value, code) in [
        ("message", json!("AAAA"), "invalid"),
        ("group_info", json!("AAAA"), "invalid"),
        ("message", json!("A".repeat(1 << 20)), "invalid"),
        ("message", json!("A".repeat(2 << 20)), "too_large"),
        ("number", json!(u64::MAX), "conflict"),
    ] {
        let mut changed = commit.clone();
        changed[field] = value;
        assert_eq!(ann.call("POST", &path, changed).await.unwrap_err(), code, "{field}");
    }
    assert_eq!(bob.call("POST", &path, commit.clone()).await.unwrap_err(), "invalid");
    ann.moderate(room, bob.user, "kick").await.unwrap();
    assert_eq!(ann.call("POST", &path, commit).await.unwrap_err(), "conflict");
    for from in [2, u64::MAX] {
        assert_eq!(ann.get(&format!("{path}?from={from}")).await["commits"], json!([]));
    }
    ann.say(room, "It goes on").await;
}

async fn miss_commits(count: usize) {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    for _ in 0..count {
        outdate_key(&server, &ann, room).await;
        ann.seal(room, "Never sent").await;
    }
    ann.say(room, "Welcome back").await;
    assert_eq!(bob.read(room).await, ["Welcome back"]);
    assert_eq!(bob.get(&format!("/v1/rooms/{room}/group")).await["head"], count + 1);
}

#[tokio::test]
async fn a_device_follows_more_commits_than_one_answer_has() {
    miss_commits(130).await;
}

#[tokio::test]
#[ignore = "takes a minute: make test-encryption"]
async fn the_rates_allow_a_thousand_commits_and_a_new_device_in_sixty_rooms() {
    miss_commits(1_000).await;
    let server = server().await;
    let (mut ann, bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let mut rooms = Vec::new();
    for _ in 0..60 {
        rooms.push(ann.create_encrypted_room(&[&bob]).await);
    }
    let mut phone = device(&server, &server.sign_in("bob").await).recovered(&bob).await;
    for room in rooms {
        phone.say(room, "Here I am").await;
        assert_eq!(ann.read(room).await, ["Here I am"]);
    }
}

#[tokio::test]
async fn a_key_package_is_handed_out_once_and_only_for_members() {
    let server = server().await;
    let (ann, bob, room) = ann_and_bob(&server).await;
    let (path, cleo) = (format!("/v1/rooms/{room}/group/packages"), person(&server, "cleo").await);
    let left = bob.get("/v1/me/keys").await["packages"].as_u64().unwrap() as usize;
    let claim = json!({ "users": [ann.user, bob.user, bob.user, cleo.user] });
    let answers = join_all((0..left + 3).map(|_| ann.call("POST", &path, claim.clone()))).await;
    let packages: Vec<_> =
        answers.into_iter().flat_map(|one| one.unwrap()["packages"].as_array().unwrap().clone()).collect();
    let different: BTreeSet<_> = packages.iter().map(Value::to_string).collect();
    assert_eq!((packages.len(), different.len()), (left, left));
    let foreign = json!({ "packages": [packages[0]] });
    assert_eq!(ann.call("POST", "/v1/me/keys/packages", foreign).await.unwrap_err(), "conflict");
}

#[tokio::test]
async fn a_backup_is_replaced_only_by_its_successor_from_a_device_with_keys() {
    let server = server().await;
    let (ann, bob, room) = ann_and_bob(&server).await;
    let path = format!("/v1/rooms/{room}/group/backup");
    let next = json!({ "version": ann.get(&path).await["version"].as_u64().unwrap() + 1, "sealed": "AAAA" });
    let locked = device(&server, &server.sign_in("ann").await);
    assert_eq!(locked.call("PUT", &path, next.clone()).await.unwrap_err(), "conflict");
    ann.call("PUT", &path, next.clone()).await.unwrap();
    assert_eq!(ann.call("PUT", &path, next.clone()).await.unwrap_err(), "conflict");
    assert_eq!(ann.get(&path).await, next);
    assert_ne!(bob.get(&path).await, next);
}

#[tokio::test]
async fn refused_starts_of_groups_count_against_their_rate_limit() {
    let server = server().await;
    let (ann, mut bob, room) = ann_and_bob(&server).await;
    outdate_key(&server, &ann, room).await;
    let (path, mut start) = (format!("/v1/rooms/{room}/group/commits"), next_commit(&mut bob, room).await);
    start["message"] = Value::Null;
    for _ in 0..500 {
        assert_ne!(bob.call("POST", &path, start.clone()).await.unwrap_err(), "rate_limited");
    }
    assert_eq!(bob.call("POST", &path, start).await.unwrap_err(), "rate_limited");
    bob.say(room, "Other commits go on").await;
}

#[tokio::test]
async fn changes_of_a_key_box_have_a_rate_limit() {
    let server = server().await;
    let ann = person(&server, "ann").await;
    let again = json!({ "key_box": ann.get("/v1/me/keys").await["key_box"] });
    for _ in 1..60 {
        assert_eq!(ann.call("PUT", "/v1/me/keys", again.clone()).await.unwrap_err(), "conflict");
    }
    assert_eq!(ann.call("PUT", "/v1/me/keys", again).await.unwrap_err(), "rate_limited");
}

#[tokio::test]
async fn the_document_describes_the_fields_of_all_answers() {
    fn compare(api: &Value, schema: &Value, value: &Value) {
        let schema = schema["oneOf"].get(0).unwrap_or(schema);
        let schema = schema["$ref"].as_str().map_or(schema, |name| api.pointer(&name[1..]).unwrap());
        if let (Some(described), Some(fields)) = (schema["properties"].as_object(), value.as_object()) {
            assert_eq!(BTreeSet::from_iter(described.keys()), BTreeSet::from_iter(fields.keys()));
            fields.iter().for_each(|(name, field)| compare(api, &described[name], field));
        }
        value.as_array().into_iter().flatten().for_each(|item| compare(api, &schema["items"], item));
    }
    let server = server().await;
    let (mut ann, _, room) = ann_and_bob(&server).await;
    outdate_key(&server, &ann, room).await;
    device(&server, &server.sign_in("ann").await).keys.request_approval().await.unwrap();
    let api = ann.get("/v1/openapi.json").await;
    compare(&api, &api["components"]["schemas"]["CommitRequest"], &next_commit(&mut ann, room).await);
    for (path, item) in api["paths"].as_object().unwrap() {
        if item["get"]["tags"][0] == "encryption" {
            let answer = ann.get(&path.replace("{room}", &room.to_string())).await;
            compare(&api, &item["get"]["responses"]["200"]["content"]["application/json"]["schema"], &answer);
        }
    }
}
