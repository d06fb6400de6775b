//! Files on a real server: uploads over bad connections, backups, and what is removed.

use std::{fs, path::Path, time::UNIX_EPOCH};

use client::rest::HttpMethod;
use rookery_test_s3::{ACCESS_KEY, BUCKET, S3Server, SECRET_KEY};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

use crate::support::{
    PASSWORD, Server,
    administrators::done,
    until,
    uploads::{Upload, ask, link, open, send_file, upload},
    within,
};

const MIB: usize = 1024 * 1024;

fn bytes(length: usize) -> Vec<u8> {
    (0..length).map(|place| (place * 31 % 251) as u8).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_upload_survives_broken_connections_and_a_killed_server() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    let room = alice.create_room("files").await.unwrap();
    let bytes = bytes(20 * MIB);
    let upload = Upload::begin(&server, &alice, room, "film.bin", bytes.len()).await;
    let mut offset = 0;
    for round in 0..3 {
        let connection = upload.append_part(&server, &bytes, offset, 5 * MIB).await;
        if round == 1 {
            server.kill();
            server.run();
        }
        drop(connection);
        offset += 5 * MIB;
        assert_eq!(upload.offset(&server).await, offset);
    }
    let answer = upload.append(&server, &bytes, offset).await;
    assert_eq!((answer.status, answer.headers["upload-offset"].as_str()), (204, "20971520"));
    let file = upload.file(&server).await;
    let seq = send_file(&alice, room, &file).await;
    let url = link(&alice, room, seq, &file).await.unwrap()["url"].as_str().unwrap().to_owned();
    assert!(open(&server, &url).await.body == bytes);
    let part = ask(&server, ("GET", &url), &[("range", "bytes=1048576-1048579")], b"").await;
    assert_eq!((part.status, &part.body[..]), (206, &bytes[MIB..MIB + 4]));
    server.assert_quiet(&[alice]);
}

/// Number and size of all files in a folder.
fn contents(folder: &Path) -> (usize, u64) {
    let Ok(entries) = fs::read_dir(folder) else { return (0, 0) };
    entries.fold((0, 0), |(count, size), entry| {
        let entry = entry.unwrap();
        let metadata = entry.metadata().unwrap();
        let (files, bytes) = if metadata.is_dir() { contents(&entry.path()) } else { (1, metadata.len()) };
        (count + files, size + bytes)
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleted_messages_rooms_and_people_take_their_files_along() {
    let server = Server::start(&[]);
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let (room, other) = (alice.create_room("one").await.unwrap(), alice.create_room("two").await.unwrap());
    bob.join(room).await.unwrap();
    let deleted = upload(&server, &alice, room, "a", b"deleted").await;
    let seq = send_file(&alice, room, &deleted).await;
    let of_bob = upload(&server, &bob, room, "b", b"of bob").await;
    send_file(&bob, room, &of_bob).await;
    let of_room = upload(&server, &alice, other, "c", b"of the room").await;
    send_file(&alice, other, &of_room).await;
    let kept = upload(&server, &alice, room, "d", b"kept").await;
    let kept_in = send_file(&alice, room, &kept).await;

    let stored = server.data().join("files/contents");
    assert_eq!(contents(&stored).0, 4);
    let usage = server.admin(&["files"], "");
    assert_eq!((&usage[0]["name"], &usage[0]["bytes"]), (&json!("alice"), &json!(22)));
    assert_eq!(usage.last().unwrap(), &json!({ "users": 2, "files": 4, "bytes": 28 }));

    let deletion = json!({ "kind": "deletion", "target": seq, "body": {} });
    let entries = format!("/v1/rooms/{room}/entries");
    assert_eq!(alice.call(HttpMethod::POST, &entries, Some(deletion)).await.unwrap().status, 201);
    let gone = alice.call(HttpMethod::DELETE, &format!("/v1/rooms/{other}"), None).await.unwrap();
    assert_eq!(gone.status, 204);
    server.admin(&["erase-user", "bob", "--yes"], "");
    until("the end of three files", || contents(&stored).0 == 1).await;
    let url = link(&alice, room, kept_in, &kept).await.unwrap()["url"].as_str().unwrap().to_owned();
    assert_eq!(open(&server, &url).await.body, b"kept");
    server.assert_quiet(&[alice]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_has_the_files_and_a_restored_server_shows_them() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    let room = alice.create_room("kept").await.unwrap();
    let file = upload(&server, &alice, room, "plan", b"our plan").await;
    let seq = send_file(&alice, room, &file).await;
    let backup = server.folder().join("backup.db").display().to_string();
    let told = server.admin(&["backup", &backup], "");
    assert_eq!(told.last().unwrap()["files"], 1);
    let later = upload(&server, &alice, room, "later", b"after the backup").await;
    send_file(&alice, room, &later).await;
    server.signal("TERM");
    assert!(server.ended().await.0.success());
    fs::rename(server.data(), server.folder().join("before")).unwrap();
    assert_eq!(server.admin(&["restore", &backup], "").last().unwrap()["files"], 1);
    server.run();
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    let url = link(&alice, room, seq, &file).await.unwrap()["url"].as_str().unwrap().to_owned();
    assert_eq!(open(&server, &url).await.body, b"our plan");
    let cleaned = server.admin(&["clean-files"], "");
    assert_eq!(cleaned, [json!({ "stored": 1, "removed": 0, "removed_bytes": 0 })]);

    // Now the folder has only an old file that the database doesn't know.
    let id = file["id"].as_str().unwrap();
    let own = server.data().join("files/contents").join(&id[..2]).join(id);
    let foreign = own.with_file_name(format!("{:0<32}", &id[..2]));
    fs::rename(own, &foreign).unwrap();
    assert_eq!(server.admin(&["clean-files"], "")[0]["missing"], id);
    fs::File::open(&foreign).unwrap().set_modified(UNIX_EPOCH).unwrap();
    server.confirm_time(0);
    assert!(server.admin_error(&["clean-files"], "").contains("another database"));
    assert!(foreign.exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs an S3 store: make test-services"]
async fn what_a_bucket_can_not_do_is_said_at_the_start() {
    let bucket = tokio::task::block_in_place(|| S3Server::start().unwrap());
    let server = Server::start(&[
        ("FILES__STORE", "s3"),
        ("FILES__MAX_FILE_MIB", "60000"),
        ("S3__ENDPOINT", &bucket.endpoint()),
        ("S3__BUCKET", BUCKET),
        ("S3__ACCESS_KEY", ACCESS_KEY),
        ("S3__SECRET_KEY", SECRET_KEY),
    ]);
    let alice = server.user("alice").await;
    let room = alice.create_room("films").await.unwrap();
    let rules = alice.call(HttpMethod::GET, &format!("/v1/rooms/{room}/uploads"), None).await.unwrap();
    assert_eq!(rules.body["file_bytes"], 50_000 * MIB);
    let log = server.log();
    assert!(log.contains("the limit is 50000 MiB"), "{log}");
}

#[tokio::test]
async fn a_client_that_has_only_post_names_the_method_of_an_upload_in_a_header() {
    let server = Server::start(&[]);
    let alice = server.user("alice").await;
    let room = alice.create_room("files").await.unwrap();
    let upload = Upload::begin(&server, &alice, room, "notes.txt", 10).await;
    assert_eq!(upload.post_as(&server, "PATCH", b"half").await.status, 204);
    assert_eq!(upload.post_as(&server, "HEAD", b"").await.headers["upload-offset"], "4");
    assert_eq!(upload.post_as(&server, "DELETE", b"").await.status, 204);
    let gone = upload.post_as(&server, "HEAD", b"").await;
    assert_eq!((gone.status, gone.headers["content-length"].as_str()), (404, "0"));
}

/// `crates/files/tests/scanner.rs` sends the same probe to the real scanner.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scanner_that_passes_unscanned_files_is_reported() {
    let scanner = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = Server::start(&[("FILES__SCANNER", &scanner.local_addr().unwrap().to_string())]);
    let alice = server.administrator("alice").await;
    let is_reported = async || {
        let health = done(&alice, "GET /v1/admin/health", Value::Null).await;
        health["problems"].to_string().contains("scanner_incomplete")
    };
    assert!(!is_reported().await);

    let (mut probe, _) = within("the probe", scanner.accept()).await.unwrap();
    probe.write_all(b"stream: OK\0").await.unwrap();
    probe.shutdown().await.unwrap();
    within("the end of the probe", probe.read_to_end(&mut Vec::new())).await.unwrap();
    until("the warning", || server.log().contains("deploy/clamd.conf")).await;
    assert!(is_reported().await);
}
