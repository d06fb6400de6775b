//! `rookery admin backup` copies a server that is in use, and `restore` starts another one from the copy.

use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt};

use client::rest::HttpMethod;
use protocol::{
    Body, Encoding, Incarnation, Kind, RoomId, ServerFrame, WriterId, client::Resume, entry::Mask,
};
use serde_json::Value;

use crate::support::{CANARY, HIGH_LIMITS, PASSWORD, Server, connect, frame_that, socket, within};

const BEFORE: u64 = 200;

async fn send(client: &client::Client, room: RoomId, count: u64) {
    for number in 0..count {
        while client.unsettled() >= 20 {
            within("an answer", client.wait_settled()).await.unwrap();
        }
        let body = Body::text(&format!("{CANARY} {number}")).unwrap();
        client.try_send(room, Kind::Message, None, body).unwrap();
    }
    within("all answers", client.wait_settled()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_in_use_is_backed_up_and_restored_without_its_sign_ins_and_erased_users() {
    let mut server = Server::start(HIGH_LIMITS);
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("kept").await.unwrap();
    bob.join(room).await.unwrap();
    let client = connect(&bob, Encoding::Json, WriterId::from_u128(0xb0b));
    client.open(room);
    within("the stream", client.wait_live(room)).await.unwrap();
    send(&client, room, BEFORE).await;

    let file = server.folder().join("backup.db");
    let name = file.to_str().unwrap();
    let mut copying = server.command(&["admin", "backup", name]).spawn().unwrap();
    while copying.try_wait().unwrap().is_none() {
        send(&client, room, 20).await;
    }
    let output = copying.wait_with_output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let last: Value =
        serde_json::from_slice(output.stdout.split(|byte| *byte == b'\n').nth_back(1).unwrap()).unwrap();
    let metadata = fs::metadata(&file).unwrap();
    assert_eq!((last["backup"].as_str(), last["bytes"].as_u64()), (Some(name), Some(metadata.len())));
    assert_eq!(metadata.permissions().mode() & 0o777, 0o600);
    assert!(server.admin_error(&["backup", name], "").contains("exists"));
    assert!(server.admin_error(&["restore", name], "").contains("open in another process"));

    send(&client, room, BEFORE).await;
    let newest = server.export(room).head();
    drop(client);
    server.admin(&["erase-user", "bob", "--yes"], "");
    let erasures = server.admin(&["audit", "--action", "account.erased"], "");
    server.signal("TERM");
    assert!(server.ended().await.0.success());
    assert!(server.admin_error(&["restore", name], "").contains("rookery.db exists"));

    fs::rename(server.data(), server.folder().join("before")).unwrap();
    let restored = server.admin(&["restore", name], "");
    assert!(restored.last().unwrap()["backed_up_at"].is_u64(), "{restored:?}");
    for erasure in &erasures {
        server.admin(&["--offline", "erase-user", erasure["subject"].as_str().unwrap(), "--yes"], "");
    }
    server.run();
    assert!(alice.refresh().await.is_err(), "the sign-in of before has ended");
    let path = format!("/v1/rooms/{room}");
    assert_eq!(alice.call(HttpMethod::GET, &path, None).await.unwrap().status, 401);
    assert!(server.rest().sign_in("bob", PASSWORD).await.is_err(), "an erased user stays away");
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    let log = alice.log(room).await.unwrap();
    let messages: Vec<_> = log.iter().filter(|entry| entry.kind == Kind::Message).collect();
    assert!(messages.len() as u64 >= BEFORE, "{}", messages.len());
    assert!(messages.iter().all(|entry| entry.body.is_none() && entry.masked == Some(Mask::Erased)));

    // The room grows beyond what a client has seen before. Its position is void nevertheless.
    let client = connect(&alice, Encoding::Json, WriterId::from_u128(0xa11ce));
    client.open(room);
    within("the stream", client.wait_live(room)).await.unwrap();
    send(&client, room, 2 * BEFORE + 100).await;
    assert!(server.export(room).head() > newest);
    let resume = Resume { after: newest, open: true, incarnation: Some(Incarnation(1)) };
    let (mut socket, _) = socket(&alice, Encoding::Json, BTreeMap::from([(room, resume)])).await;
    let reset = frame_that(&mut socket, |frame| match frame {
        ServerFrame::Reset(reset) => Some(reset.room),
        _ => None,
    });
    assert_eq!(reset.await, room);
    server.assert_quiet(&[alice, bob]);
}
