//! Reports that prove what an encrypted message said.

use protocol::{RoomId, Seq};
use rookery_test_fakes::devices::TestDevice;
use serde_json::{Value, json};

use super::{ann_and_bob, device, files::upload, person, send};
use crate::support::rest::server;

async fn keys_of(device: &mut TestDevice, room: RoomId, seq: Seq) -> Vec<Value> {
    let evidence = device.keys.evidence(room, seq).await.unwrap();
    evidence.iter().filter_map(|one| Some(json!({ "seq": one.seq, "key": one.key? }))).collect()
}

async fn report(device: &TestDevice, room: RoomId, seq: Seq, keys: &[Value]) -> Result<Value, String> {
    device.call("POST", &format!("/v1/rooms/{room}/entries/{seq}/report"), json!({ "keys": keys })).await
}

async fn listed(device: &TestDevice, room: RoomId) -> Value {
    let report = device.get(&format!("/v1/rooms/{room}/reports")).await["items"][0].clone();
    json!([report["verified"], report["earlier_texts"], report["text"]])
}

#[tokio::test]
async fn administrators_read_each_reported_version_also_after_the_room_has_a_new_key() {
    let server = server().await;
    let (mut ann, mut bob) = (person(&server, "ann").await, person(&server, "bob").await);
    let room = ann.create_room(&[&bob]).await;
    let seq = bob.post(room, json!({ "text": "Plain" })).await.unwrap();
    ann.keys.encrypt(room, &[bob.user]).await.unwrap();
    send(&mut bob, room, Some(seq), json!({ "text": "Rude\u{1e}Invented" })).await;
    ann.keys.renew(room).await.unwrap();
    send(&mut bob, room, Some(seq), json!({ "text": "Kind" })).await;
    let keys = keys_of(&mut ann, room, seq).await;
    send(&mut bob, room, Some(seq), json!({ "text": "Not seen" })).await;
    report(&ann, room, seq, &keys).await.unwrap();
    assert_eq!(listed(&ann, room).await, json!([true, ["Plain", "Rude Invented"], "Kind"]));
}

#[tokio::test]
async fn a_key_opens_only_its_own_version_of_its_own_message() {
    let server = server().await;
    let (mut ann, mut bob, room) = ann_and_bob(&server).await;
    let (kind, other) = (bob.say(room, "Kind").await, bob.say(room, "Other").await);
    let (own, edit) =
        (ann.say(room, "Rude").await, send(&mut bob, room, Some(other), json!({ "text": "Rude" })).await);
    let key =
        async |device: &mut TestDevice, seq| keys_of(device, room, seq).await.pop().unwrap()["key"].take();
    let [right, of_own, of_edit] =
        [key(&mut ann, kind).await, key(&mut ann, own).await, key(&mut ann, other).await];
    for (what, version, key) in [
        ("a guessed key", kind, &json!("A".repeat(43) + "=")),
        ("the key of another message", kind, &of_own),
        ("the reporter's own message", own, &of_own),
        ("an edit of another message", edit, &of_edit),
        ("the right key for another entry", other, &right),
        ("an entry that does not exist", 1_000, &right),
    ] {
        let keys = [json!({ "seq": kind, "key": right }), json!({ "seq": version, "key": key })];
        assert_eq!(report(&ann, room, kind, &keys).await.unwrap_err(), "invalid", "{what}");
    }
    let keys = vec![json!({ "seq": kind, "key": right }); 202];
    assert_eq!(report(&ann, room, kind, &keys).await.unwrap_err(), "invalid");
    assert_eq!(listed(&ann, room).await, json!([null, null, null]));
    report(&ann, room, kind, &keys[..201]).await.unwrap();
    assert_eq!(listed(&ann, room).await, json!([true, null, "Kind"]));
}

#[tokio::test]
async fn the_administrators_of_the_server_open_reported_files_for_as_long_as_the_report_is_open() {
    let server = server().await;
    let (boss, signed_in) = (server.administrator("boss").await, server.sign_up("bob").await);
    let (mut ann, mut bob) =
        (person(&server, "ann").await, device(&server, &signed_in).with_new_keys().await);
    let (room, elsewhere) = (ann.create_encrypted_room(&[&bob]).await, bob.create_encrypted_room(&[]).await);
    let descriptor =
        |file: Value| json!({ "id": file["id"], "name": "rude.png", "encrypted": { "key": "k" } });
    let own = descriptor(upload(&server, &signed_in, room, &[0, 1]).await);
    let foreign = descriptor(upload(&server, &signed_in, elsewhere, &[0, 2]).await);
    let seq = send(&mut bob, room, None, json!({ "text": "", "files": [own, foreign] })).await;
    let (path, keys) = (format!("/v1/reports/{room}/{seq}"), keys_of(&mut ann, room, seq).await);
    let files = async |by| server.get(&format!("{path}/files")).by(by).send().await;
    files(&boss).await.expect(404);

    report(&ann, room, seq, &keys).await.unwrap();
    files(&signed_in).await.refused("forbidden");
    let items = files(&boss).await.expect(200).json()["items"].take();
    assert_eq!((&items[0]["file"], &items[1]), (&own, &Value::Null));
    assert_eq!(server.get(items[0]["url"].as_str().unwrap()).send().await.expect(200).bytes, [0, 1][..]);

    server.delete(&path).by(&boss).send().await.expect(204);
    report(&ann, room, seq, &[]).await.unwrap();
    assert_eq!(files(&boss).await.json()["items"], json!([]), "the keys went with the first report");
    report(&ann, room, seq, &keys).await.unwrap();
    let deletion = json!({ "kind": "deletion", "target": seq, "body": {} });
    bob.call("POST", &format!("/v1/rooms/{room}/entries"), deletion).await.unwrap();
    assert_eq!(listed(&ann, room).await[2], "rude.png, rude.png");
    let id: protocol::FileId = own["id"].as_str().unwrap().parse().unwrap();
    server
        .delete(&format!("/v1/uploads/{id}"))
        .by(&signed_in)
        .header("tus-resumable", "1.0.0")
        .send()
        .await
        .expect(204);
    ann.call("DELETE", &format!("/v1/rooms/{room}"), Value::Null).await.unwrap();
    server.operations.deletion.purge_rooms(operations::Principal::Operator, Some(room)).await.unwrap();
    server.files.remove_due().await.unwrap();
    let url = files(&boss).await.json()["items"][0]["url"].take();
    assert_eq!(server.get(url.as_str().unwrap()).send().await.expect(200).bytes, [0, 1][..]);

    server.delete(&path).by(&boss).send().await.expect(204);
    server.files.remove_due().await.unwrap();
    assert_eq!(server.store.files(&[id]).await.unwrap(), [None]);
}
