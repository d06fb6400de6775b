//! A server backs itself up, and an empty one starts from that.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use client::{Rest, rest::HttpMethod};
use protocol::{RoomId, Seq};
use rookery_test_s3::{ACCESS_KEY, BUCKET, S3Server, SECRET_KEY};
use serde_json::{Value, json};

use crate::support::{
    PASSWORD, Server,
    administrators::done,
    manual::{code_blocks, paste},
    until,
    uploads::{link, open, send_file, upload},
};

/// A message with a file.
pub(crate) struct Shared {
    room: RoomId,
    seq: Seq,
    file: Value,
    bytes: Vec<u8>,
}

impl Shared {
    pub(crate) async fn by(server: &Server, person: &Rest, bytes: &[u8]) -> Self {
        let room = person.create_room("files").await.unwrap();
        let file = upload(server, person, room, "notes.bin", bytes).await;
        Self { room, seq: send_file(person, room, &file).await, file, bytes: bytes.to_vec() }
    }

    /// Whether its author, who signs in again, gets the bytes.
    pub(crate) async fn is_on(&self, server: &Server) -> bool {
        let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
        let Some(link) = link(&alice, self.room, self.seq, &self.file).await else { return false };
        open(server, link["url"].as_str().unwrap()).await.body == self.bytes
    }

    /// Where it is in a folder of uploads, or in a series.
    pub(crate) fn path(&self, folder: &Path) -> PathBuf {
        let key = self.file["id"].as_str().unwrap();
        folder.join("contents").join(&key[..2]).join(key)
    }
}

fn backing_up_to(folder: &Path, more: &[(&str, &str)]) -> Server {
    Server::prepare(
        &[&[("BACKUP__TO", folder.to_str().unwrap()), ("ADMIN__LISTEN", "127.0.0.1:0")], more].concat(),
    )
}

/// Whether `rookery_recovery_problem` is 1 for this problem.
async fn has_metric(server: &Server, problem: &str) -> bool {
    let (_, metrics) = server.ask_listener(None, "/metrics").await;
    metrics.contains(&format!("\nrookery_recovery_problem{{problem=\"{problem}\"}} 1\n"))
}

fn back_up(server: &Server) -> PathBuf {
    server.admin(&["back-up-now"], "")[0]["backup"].as_str().unwrap().into()
}

fn backups(server: &Server) -> Vec<PathBuf> {
    server.admin(&["list-backups"], "").iter().map(|line| line["backup"].as_str().unwrap().into()).collect()
}

/// The codes in Health, except `unencrypted_keys`, which every server without an encryption secret has.
async fn problems(administrator: &Rest) -> Vec<Value> {
    let mut codes = all_problems(administrator).await;
    codes.retain(|code| code != "unencrypted_keys");
    codes
}

async fn all_problems(administrator: &Rest) -> Vec<Value> {
    let health = done(administrator, "GET /v1/admin/health", Value::Null).await;
    health["problems"].as_array().unwrap().iter().map(|problem| problem["code"].clone()).collect()
}

/// Whoever reads the file waits for ever. Returns its bytes.
fn block(file: &Path) -> Vec<u8> {
    let bytes = fs::read(file).unwrap();
    fs::remove_file(file).unwrap();
    assert!(Command::new("mkfifo").arg(file).status().unwrap().success());
    bytes
}

fn unblock(file: &Path, bytes: &[u8]) {
    fs::remove_file(file).unwrap();
    fs::write(file, bytes).unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_happen_by_themselves_and_an_empty_server_restores_them_once() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[("BACKUP__INTERVAL_S", "1")]);
    server.run();
    let shared = Shared::by(&server, &server.user("alice").await, b"kept").await;
    until("a backup with the file", || {
        server.admin(&["list-backups"], "").iter().any(|one| one["files"] == 1)
    })
    .await;
    let (_, metrics) = server.ask_listener(None, "/metrics").await;
    assert!(metrics.contains("\nrookery_backup_interval_seconds 1\n"), "{metrics}");
    server.kill();

    let mut new =
        backing_up_to(destination.path(), &[("BACKUP__RESTORE_FROM", destination.path().to_str().unwrap())]);
    new.run();
    assert!(shared.is_on(&new).await);
    new.user("bob").await;
    new.kill();
    new.run();
    new.rest().sign_in("bob", PASSWORD).await.unwrap();

    // The restored server's series continues the first one, so the next restore needs no choice.
    back_up(&new);
    let mut third = Server::start(&[]);
    third.kill();
    third.set_variable("ROOKERY__BACKUP__RESTORE_FROM", destination.path().to_str().unwrap());
    third.run();
    third.rest().sign_in("bob", PASSWORD).await.unwrap();
    assert!(shared.is_on(&third).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn health_shows_what_a_restore_at_the_start_has_left_until_it_is_resolved() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[]);
    server.run();
    let shared = Shared::by(&server, &server.administrator("alice").await, b"lost").await;
    let series = back_up(&server).parent().unwrap().to_owned();
    server.kill();
    fs::remove_file(shared.path(&series)).unwrap();

    let settings = [("BACKUP__RESTORE_FROM", destination.path().to_str().unwrap()), ("BACKUP__KEEP", "3")];
    let mut new = backing_up_to(destination.path(), &settings);
    new.run();
    new.kill();
    new.admin(&["--offline", "expire-sessions"], "");
    new.set_variable("ROOKERY__BACKUP__ALLOWED_MISSING_FILES", "1");
    new.run();
    back_up(&new);
    let alice = new.rest().sign_in("alice", PASSWORD).await.unwrap();
    assert_eq!(problems(&alice).await, ["restored_at_start", "files_not_restored"]);
    for problem in ["restored_at_start", "files_not_restored"] {
        assert!(has_metric(&new, problem).await);
        new.admin(&["dismiss-problem", problem], "");
    }

    // The earlier series is needed until the new one is full.
    back_up(&new);
    let newest = back_up(&new);
    assert_eq!(problems(&alice).await, ["obsolete_backups"]);
    // The run before `expire-sessions` may have begun a series, too.
    let all = fs::read_dir(destination.path()).unwrap().map(|entry| entry.unwrap().path());
    for earlier in all.filter(|series| !newest.starts_with(series)) {
        fs::remove_dir_all(earlier).unwrap();
    }
    new.kill();
    new.run();
    assert_eq!(problems(&new.rest().sign_in("alice", PASSWORD).await.unwrap()).await, [""; 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn backups_with_unencrypted_keys_are_reported() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[]);
    fs::write(server.folder().join("empty.toml"), "").unwrap();
    fs::write(server.folder().join("seal.secret"), "s".repeat(32)).unwrap();
    let warns = |server: &Server| {
        let output = server.output(&["check-config", "empty.toml"], "");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap().contains("forge access tokens")
    };
    server.run();
    let alice = server.administrator("alice").await;
    assert!(warns(&server) && all_problems(&alice).await.contains(&json!("unencrypted_keys")));

    server.kill();
    server.set_variable("ROOKERY__AUTH__SEAL_SECRET_FILE", "seal.secret");
    server.run();
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    assert!(!warns(&server) && !all_problems(&alice).await.contains(&json!("unencrypted_keys")));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_complete_backup_and_the_files_of_kept_ones_stay() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[("BACKUP__KEEP", "2")]);
    server.run();
    let alice = server.administrator("alice").await;
    let (deleted, uploads) = (Shared::by(&server, &alice, b"deleted").await, server.data().join("files"));
    let series = back_up(&server).parent().unwrap().to_owned();
    let deletion = json!({ "kind": "deletion", "body": {}, "target": deleted.seq });
    alice
        .call(HttpMethod::POST, &format!("/v1/rooms/{}/entries", deleted.room), Some(deletion))
        .await
        .unwrap();
    until("the removal of the file", || !deleted.path(&uploads).exists()).await;
    until("a backup without it", || server.admin(&["back-up-now"], "")[0]["files"] == 0).await;
    assert!(deleted.path(&series).exists());
    let complete = back_up(&server);
    assert_eq!((backups(&server).len(), deleted.path(&series).exists()), (2, false));
    assert_eq!(problems(&alice).await, [""; 0]);

    let lost = Shared::by(&server, &alice, b"lost").await;
    fs::remove_file(lost.path(&uploads)).unwrap();
    for _ in 0..3 {
        assert!(server.admin_error(&["back-up-now"], "").contains("lacks 1 uploaded files"));
    }
    let kept = backups(&server);
    assert_eq!((kept.len(), &kept[0]), (3, &complete));
    assert_eq!(problems(&alice).await, ["backup_failing"]);
    assert_eq!(server.metric("rookery_backup_failures_total").await, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_file_replaces_no_good_one_and_counts_as_missing() {
    let destination = tempfile::tempdir().unwrap();
    let (mut server, location) =
        (backing_up_to(destination.path(), &[]), destination.path().to_str().unwrap());
    server.run();
    let alice = server.user("alice").await;
    let shared = Shared::by(&server, &alice, b"the only copy").await;
    let first = back_up(&server);
    let (live, kept) = (shared.path(&server.data().join("files")), shared.path(first.parent().unwrap()));
    fs::write(&live, b"the").unwrap();
    back_up(&server);
    assert_eq!(fs::read(&kept).unwrap(), shared.bytes);
    for target in ["-", "copy.db"] {
        let output = server.output(&["admin", "backup", target], "");
        assert!(String::from_utf8_lossy(&output.stderr).contains("1 uploaded files are not in the backup"));
    }

    fs::write(&live, &shared.bytes).unwrap();
    fs::write(&kept, b"the only copy, changed").unwrap();
    // Going back twice begins two series, of which the second is the one to restore.
    for _ in 0..2 {
        server.kill();
        server.admin(&["restore", first.to_str().unwrap(), "--in-place"], "");
        server.run();
        back_up(&server);
    }
    assert!(shared.is_on(&server).await);
    let restored = |from| {
        Server::prepare(&[]).admin(&["restore", from, "--allow-missing"], "").pop().unwrap()["missing_files"]
            .clone()
    };
    assert_eq!([restored(first.to_str().unwrap()), restored(location)], [1, 0]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_with_a_damaged_entry_fails_and_displaces_no_good_one() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[("BACKUP__KEEP", "1")]);
    server.run();
    server.user("alice").await.create_room("pay 100").await.unwrap();
    let good = back_up(&server);
    server.signal("TERM");
    server.ended().await;
    paste(&server.folder(), "LC_ALL=C sed -i 's/pay 100/pay 900/g' data/rookery.db");
    server.run();
    assert!(server.admin_error(&["back-up-now"], "").contains("1 damaged entries"));
    let [kept, damaged] = &backups(&server)[..] else { panic!("expected two backups") };
    assert_eq!(kept, &good);

    let empty = Server::prepare(&[("BACKUP__RESTORE_FROM", damaged.to_str().unwrap())]);
    assert!(empty.error(&["serve"], "").contains("1 damaged entries"));
    let output = server.output(&["admin", "backup", "copy.db"], "");
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("1 damaged entries")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_restore_finds_a_damaged_entry_that_was_still_buffered() {
    let server = Server::start(&[]);
    let alice = server.user("alice").await;
    let entries = format!("/v1/rooms/{}/entries", alice.create_room("plans").await.unwrap());
    let message = json!({ "kind": "message", "body": { "text": "pay 100" } });
    alice.fetch::<Value>(HttpMethod::POST, &entries, Some(message)).await.unwrap();
    server.admin(&["backup", "copy.db"], "");
    paste(&server.folder(), "LC_ALL=C sed -i 's/pay 100/pay 900/g' copy.db");
    let output = Server::prepare(&[])
        .output(&["admin", "restore", server.folder().join("copy.db").to_str().unwrap()], "");
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("1 damaged entries")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_that_is_copied_beside_an_old_write_ahead_log_is_refused() {
    let mut server = Server::start(&[]);
    server.user("alice").await;
    server.admin(&["backup", "copy.db"], "");
    server.kill();
    paste(&server.folder(), "cp copy.db data/rookery.db");
    assert!(server.error(&["serve"], "").contains("rookery.db-wal belongs to the database that"));
    paste(&server.folder(), "rm data/rookery.db-wal");
    server.run();
    server.rest().sign_in("alice", PASSWORD).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_other_database_removes_backups_or_is_restored_in_their_place() {
    let destination = tempfile::tempdir().unwrap();
    let start = || {
        let mut server = backing_up_to(destination.path(), &[("BACKUP__KEEP", "1")]);
        server.run();
        server
    };
    let mut server = start();
    server.administrator("alice").await;
    back_up(&server);
    server.kill();
    paste(&server.folder(), "cp -a data snapshot");
    server.run();
    let real = back_up(&server);

    server.kill();
    paste(&server.folder(), "rm -r data && mv snapshot data");
    server.run();
    let by_mistake = start();
    by_mistake.user("mallory").await;
    for other in [&server, &by_mistake, &server, &by_mistake] {
        assert_ne!(back_up(other).parent(), real.parent());
    }
    assert!(backups(&server).contains(&real) && server.log().contains("expire-sessions"));
    server.kill();
    server.run();
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    assert_eq!(problems(&alice).await, ["later_backup", "obsolete_backups"]);
    assert!(has_metric(&server, "later_backup").await);
    server.kill();
    server.admin(&["--offline", "expire-sessions"], "");
    server.run();
    assert!(!has_metric(&server, "later_backup").await);

    let restoring = |from: &Path| Server::prepare(&[("BACKUP__RESTORE_FROM", from.to_str().unwrap())]);
    let refusal = |from: &Path| {
        let empty = restoring(from);
        let error = empty.error(&["serve"], "");
        assert!(!empty.data().join("rookery.db").exists(), "{error}");
        error
    };
    assert!(refusal(destination.path()).contains("several databases"));
    assert!(refusal(&destination.path().join("misspelt")).contains("there is no folder"));
    assert!(refusal(&server.folder()).contains("there is no backup"));
    let mut chosen = restoring(&real);
    chosen.run();
    chosen.rest().sign_in("alice", PASSWORD).await.unwrap();
    let mut database = fs::read(real.join("rookery.db")).unwrap();
    *database.last_mut().unwrap() ^= 1;
    fs::write(real.join("rookery.db"), database).unwrap();
    assert!(refusal(&real).contains("its checksum is wrong"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_and_a_restore_that_are_killed_leave_nothing_half_done() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[]);
    server.run();
    let alice = server.user("alice").await;
    let first = back_up(&server);
    let (shared, series) = (Shared::by(&server, &alice, b"kept").await, first.parent().unwrap());
    let stored = shared.path(&server.data().join("files"));
    let (bytes, folders) =
        (block(&stored), || fs::read_dir(series).unwrap().map(|entry| entry.unwrap().path()));
    let (finished, mut command) =
        (backups(&server), server.command(&["admin", "back-up-now"]).spawn().unwrap());
    let is_unfinished = |folder: PathBuf| folder.join("rookery.db").exists() && !finished.contains(&folder);
    until("the upload of the database", || folders().any(is_unfinished)).await;
    alice.create_room("meanwhile").await.unwrap();
    server.kill();
    assert!(!command.wait().unwrap().success());
    assert_eq!(backups(&server), finished);
    unblock(&stored, &bytes);
    server.run();
    back_up(&server);
    assert_eq!(folders().filter(|folder| folder.join("rookery.db").exists()).count(), finished.len() + 1);

    let mut new = Server::prepare(&[("BACKUP__RESTORE_FROM", destination.path().to_str().unwrap())]);
    block(&shared.path(series));
    new.spawn();
    until("the download of the database", || new.data().join("rookery.restoring/rookery.db").exists()).await;
    new.kill();
    assert!(!new.data().join("rookery.db").exists());
    unblock(&shared.path(series), &bytes);
    new.run();
    assert!(shared.is_on(&new).await && !new.data().join("rookery.restoring").exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_manual_rehearses_a_restore_beside_the_server_and_then_replaces_its_database() {
    let destination = tempfile::tempdir().unwrap();
    let mut server = backing_up_to(destination.path(), &[]);
    server.run();
    let shared = Shared::by(&server, &server.user("alice").await, b"kept").await;
    server.user("bob").await;
    back_up(&server);
    server.admin(&["disable", "bob"], "");
    let carol = server.user("carol").await;
    let script = code_blocks("operate/backup.md", "Go back to a backup").concat();
    let script = script.replace("s3://chat-backups/rookery", destination.path().to_str().unwrap());
    let [rehearsal, restore] = script.lines().collect::<Vec<_>>()[..] else {
        panic!("expected two commands")
    };

    let report = paste(&server.folder(), rehearsal);
    assert!(report.contains("carol") && report.contains(r#""disabled_users":1"#), "{report}");
    carol.create_room("unchanged").await.unwrap();
    server.kill();
    assert!(paste(&server.folder(), restore).contains("rookery.replaced-"));
    server.run();
    assert!(shared.is_on(&server).await);
    for gone in ["bob", "carol"] {
        assert!(server.rest().sign_in(gone, PASSWORD).await.is_err(), "{gone}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs an S3 store: make test-services"]
async fn uploads_in_a_bucket_are_backed_up_to_a_bucket_and_restored_to_a_folder() {
    let bucket = tokio::task::block_in_place(|| S3Server::start().unwrap());
    let (endpoint, location) = (bucket.endpoint(), format!("s3://{BUCKET}/backups"));
    let s3 = [("S3__ENDPOINT", &*endpoint), ("S3__ACCESS_KEY", ACCESS_KEY), ("S3__SECRET_KEY", SECRET_KEY)];
    let own =
        [("FILES__STORE", "s3"), ("S3__BUCKET", BUCKET), ("BACKUP__TO", &*location), ("BACKUP__KEEP", "1")];
    let server = Server::start(&[&s3[..], &own].concat());
    let in_two_parts = Vec::from_iter((0..6_000_000).map(|place| (place % 251) as u8));
    let shared = Shared::by(&server, &server.user("alice").await, &in_two_parts).await;
    back_up(&server);
    assert_eq!([back_up(&server)], backups(&server)[..]);

    let new = Server::start(&[&s3[..], &[("BACKUP__RESTORE_FROM", &*location)]].concat());
    assert!(shared.is_on(&new).await && shared.path(&new.data().join("files")).exists());
}
