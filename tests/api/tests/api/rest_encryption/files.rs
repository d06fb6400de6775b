//! Files in encrypted rooms, of which the server knows only ids and sizes.

use operations::file_service::FileSettings;
use protocol::{RoomId, encryption::file_format::max_file_bytes};
use serde_json::{Value, json};

use super::{device, send};
use crate::support::rest::{RestServer, SignedInUser, TestResponse, server, server_with_files};

async fn begin(server: &RestServer, by: &SignedInUser, room: RoomId, length: u64) -> TestResponse {
    let ask = server.post(&format!("/v1/rooms/{room}/uploads")).by(by).header("tus-resumable", "1.0.0");
    // The name is "secret".
    let ask = ask.header("upload-metadata", "encrypted,filename c2VjcmV0");
    ask.header("upload-length", &length.to_string()).send().await
}

/// Returns the server's descriptor.
pub(super) async fn upload(server: &RestServer, by: &SignedInUser, room: RoomId, bytes: &[u8]) -> Value {
    let begun = begin(server, by, room, bytes.len() as u64).await.expect(201);
    let path = begun.headers["location"].to_str().unwrap();
    server.append(by, path, 0, bytes).await.expect(204);
    server.get(path).by(by).send().await.expect(200).json()["file"].take()
}

#[tokio::test]
async fn a_sealed_message_keeps_its_file_for_members_until_it_is_deleted() {
    let server = server().await;
    let (ann, eve) = (server.sign_up("ann").await, server.sign_up("eve").await);
    let mut keys = device(&server, &ann).with_new_keys().await;
    let (room, plain) = (keys.create_encrypted_room(&[]).await, keys.create_room(&[]).await);
    let file = upload(&server, &ann, room, &[0, 1, 2]).await;
    assert_eq!(file["name"], "");
    let body = json!({ "text": "", "files": [{ "id": file["id"], "name": "plan.pdf" }] });
    let seq = send(&mut keys, room, None, body).await;
    let stored = keys.get(&format!("/v1/rooms/{room}/messages?seqs={seq}")).await["items"][0].take();
    assert_eq!(stored["body"]["files"], json!([{ "id": file["id"] }]));

    let url = server.links(&ann, room, &[(seq, &file)]).await[0]["url"].as_str().unwrap().to_owned();
    assert_eq!(server.get(&url).send().await.expect(200).bytes, [0, 1, 2][..]);
    let wanted = json!({ "files": [{ "seq": seq, "file": file["id"] }] });
    server.post(&format!("/v1/rooms/{room}/links")).by(&eve).json(wanted).send().await.expect(404);
    let forward = json!({ "room": room, "seq": seq, "file": file["id"] });
    assert_eq!(
        keys.call("POST", &format!("/v1/rooms/{plain}/files"), forward).await.unwrap_err(),
        "encrypted"
    );

    let deletion = json!({ "kind": "deletion", "target": seq, "body": {} });
    keys.call("POST", &format!("/v1/rooms/{room}/entries"), deletion).await.unwrap();
    server.files.remove_due().await.unwrap();
    server.get(&url).send().await.expect(404);
}

#[tokio::test]
async fn limits_apply_to_the_plain_length_and_quotas_to_what_is_stored() {
    let largest = max_file_bytes(1_000);
    let settings =
        FileSettings { file_bytes: 1_000, user_bytes: Some(largest + 10), ..FileSettings::default() };
    let server = server_with_files(settings).await;
    let ann = server.sign_up("ann").await;
    let mut keys = device(&server, &ann).with_new_keys().await;
    let (room, plain) = (keys.create_encrypted_room(&[]).await, keys.create_room(&[]).await);
    assert_eq!(keys.get(&format!("/v1/rooms/{room}/uploads?encrypted=true")).await["file_bytes"], 1_000);
    begin(&server, &ann, room, largest + 1).await.refused("too_large");
    begin(&server, &ann, plain, 1).await.refused("invalid");
    begin(&server, &ann, room, largest).await.expect(201);
    begin(&server, &ann, room, 11).await.refused("too_large");
}

#[tokio::test]
async fn an_operator_can_forbid_them() {
    let server =
        server_with_files(FileSettings { in_encrypted_rooms: false, ..FileSettings::default() }).await;
    let ann = server.sign_up("ann").await;
    let mut keys = device(&server, &ann).with_new_keys().await;
    let room = keys.create_encrypted_room(&[]).await;
    begin(&server, &ann, room, 1).await.refused("forbidden");
    let rules = keys.call("GET", &format!("/v1/rooms/{room}/uploads?encrypted=true"), Value::Null).await;
    assert_eq!(rules.unwrap_err(), "forbidden");
}
