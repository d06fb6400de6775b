//! `rookery admin backup` copies a server that is in use, and `restore` starts another one from the copy.

use std::{collections::BTreeMap, fs, os::unix::fs::PermissionsExt, process::Command};

use client::rest::HttpMethod;
use protocol::{
    Body, Encoding, Incarnation, Kind, RoomId, ServerFrame, WriterId, client::Resume, entry::Mask,
};
use serde_json::{Value, json};

use crate::{
    released,
    support::{CANARY, HIGH_LIMITS, PASSWORD, Server, connect, frame_that, manual::shell, socket, within},
};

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
    let resume = Resume { after: newest, open: true, incarnation: Some(Incarnation(1)), check: None };
    let (mut socket, _) = socket(&alice, Encoding::Json, BTreeMap::from([(room, resume)])).await;
    let reset = frame_that(&mut socket, |frame| match frame {
        ServerFrame::Reset(reset) => Some(reset.room),
        _ => None,
    });
    assert_eq!(reset.await, room);
    server.assert_quiet(&[alice, bob]);
}

#[test]
fn a_restore_says_that_files_are_missing_and_refuses_a_wrong_folder() {
    let (server, _) = released::prepare("8844b0a6", &[]);
    for (target, said) in [("files", "own files"), ("rookery.db", "not a folder")] {
        let target = server.data().join(target);
        assert!(
            server.admin_error(&["backup", "x.db", "--files", target.to_str().unwrap()], "").contains(said)
        );
    }
    let told = server.admin(&["backup", "x.db", "--files", "uploads"], "").pop().unwrap();
    assert!(told["files"].as_u64() > Some(0) && told["missing_files"] == 0, "{told}");
    fs::rename(server.data(), server.folder().join("before")).unwrap();

    assert!(server.admin_error(&["restore", "x.db", "--files", "uplaods"], "").contains("no folder uplaods"));
    assert!(server.admin_error(&["restore", "x.db", "--files", "before"], "").contains("none of the files"));
    let rehearsal = ["admin", "restore", "x.db", "--dry-run"];
    assert!(!server.output(&rehearsal, "").status.success());
    assert!(server.output(&[&rehearsal[..], &["--allow-missing"]].concat(), "").status.success());
    let mut tolerant = server.command(&rehearsal);
    assert!(tolerant.env("ROOKERY__BACKUP__ALLOWED_MISSING_FILES", "100").output().unwrap().status.success());
    let output = server.output(&["admin", "restore", "x.db"], "");
    let restored: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert!(!output.status.success() && restored["missing_files"].as_u64() > Some(0), "{restored}");
    assert!(
        String::from_utf8_lossy(&output.stderr).contains("the database is restored, but the backup lacks")
    );
    let (incomplete, note) =
        (server.output(&["admin", "backup", "y.db"], ""), server.data().join("last-backup"));
    assert!(!incomplete.status.success() && server.folder().join("y.db").exists() && !note.exists());
    assert!(server.admin(&["backup", "z.db", "--allow-missing"], "")[0]["missing_files"].as_u64() > Some(0));
    assert!(note.exists());

    fs::remove_dir_all(server.data()).unwrap();
    assert_eq!(server.admin(&["restore", "x.db", "--files", "uploads"], "")[0]["missing_files"], 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_is_copied_into_place_is_restored_at_the_first_start() {
    let mut server = Server::start(&[]);
    let alice = server.user("alice").await;
    let link = server.admin(&["reset-link", "alice"], "").remove(0);
    server.admin(&["backup", "copy.db"], "");
    server.kill();
    fs::remove_dir_all(server.data()).unwrap();
    fs::create_dir(server.data()).unwrap();
    fs::copy(server.folder().join("copy.db"), server.data().join("rookery.db")).unwrap();
    server.run();
    assert!(alice.refresh().await.is_err());
    let secret = link["url"].as_str().unwrap().rsplit('/').next();
    let reset = json!({ "token": secret, "new_password": "chosen by the finder" });
    server.rest().call(HttpMethod::PUT, "/v1/password-reset", Some(reset)).await.unwrap();
    let again = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    server.kill();
    server.run();
    again.refresh().await.unwrap();
}

#[test]
fn commands_that_only_read_leave_the_database_of_an_earlier_release_as_it_is() {
    let (server, _) = released::prepare("8844b0a6", &[]);
    let version = || {
        let database = rusqlite::Connection::open(server.data().join("rookery.db")).unwrap();
        database.query_row("SELECT version FROM schema_version", [], |row| row.get::<_, u32>(0)).unwrap()
    };
    assert!(!server.admin(&["--offline", "list-users"], "").is_empty());
    server.admin(&["--offline", "export", "all.zip"], "");
    assert_eq!((version(), server.data().join("rookery.reading").exists()), (7, false));
    let changed = server.output(&["admin", "--offline", "create-invite"], "");
    assert!(
        String::from_utf8_lossy(&changed.stderr).contains("earlier releases can't open it") && version() > 7
    );
}

#[test]
fn only_commands_that_begin_an_installation_create_a_database_and_they_say_so() {
    let server = Server::prepare(&[]);
    server.write_file("other.toml", "");
    for command in
        ["list-users", "--offline list-users", "--offline retain", "backup x.db", "copy-store other.toml"]
    {
        let error = server.admin_error(&command.split(' ').collect::<Vec<_>>(), "");
        assert!(error.contains("there is no database") && error.contains("--config"), "{command}: {error}");
        assert!(!error.contains("--offline") && !server.data().exists(), "{command}: {error}");
    }
    for is_new in [true, false] {
        let output = server.output(&["admin", "--offline", "create-invite"], "");
        assert!(output.status.success());
        assert_eq!(String::from_utf8_lossy(&output.stderr).contains("created a new database"), is_new);
    }
}

#[test]
#[ignore = "needs a mount namespace: make test-services"]
fn a_backup_succeeds_while_the_data_disk_is_full() {
    let (server, _) = released::prepare("8844b0a6", &[]);
    let script = r#"
        mv data original && mkdir data && mount -t tmpfs -o size=16m tmpfs data && cp -r original/. data
        back_up() {
            ! cat /dev/zero >data/filler 2>/dev/null
            rookery admin backup "$1.db"
            rm data/filler
        }
        back_up stopped
        mkfifo started
        ROOKERY__LISTEN__ADDRESS=127.0.0.1:0 rookery serve >started 2>log &
        read -r _ <started
        echo 'correct horse battery' | rookery admin create-user newcomer >/dev/null
        back_up running
        kill -KILL $! && ! wait $!
        rm data/rookery.db-shm
        back_up crashed
        ROOKERY__STORE__FOLDER=copy rookery admin restore crashed.db
        ROOKERY__STORE__FOLDER=copy rookery admin --offline list-users newcomer
    "#;
    let mut unshare = Command::new("timeout");
    unshare.args([
        "--signal=KILL",
        "120",
        "unshare",
        "--map-root-user",
        "--mount",
        "--pid",
        "--fork",
        "--kill-child",
        "--mount-proc",
        "sh",
    ]);
    let (printed, _) = shell(unshare, &server.folder(), script);
    assert_eq!(printed.matches(r#""missing_files":0"#).count(), 4, "{printed}");
    assert!(printed.contains("newcomer"), "{printed}");
}
