//! The files of a server: those of Windows editors, of another user, at long paths, and the copy that an update makes.

use std::{
    fs::{self, File},
    os::unix::fs::PermissionsExt,
    path::Path,
    process::Command,
    time::Duration,
};

use client::{Rest, rest::HttpMethod};

use crate::support::{PASSWORD, Server, until, windows_text};

const SECRET: &str = "0123456789abcdef0123456789abcdef\nsecond-line\n";

#[tokio::test]
async fn secrets_mean_the_same_in_every_encoding() {
    let mut server = Server::prepare(&[
        ("AUTH__SEAL_SECRET_FILE", "seal"),
        ("ADMIN__LISTEN", "127.0.0.1:0"),
        ("ADMIN__TOKEN_FILE", "token"),
    ]);
    let (token, mut alice) = (SECRET.lines().next().unwrap(), None);
    for encode in [windows_text::utf16, |text: &str| text.as_bytes().to_vec(), windows_text::utf8] {
        fs::write(server.folder().join("seal"), encode(SECRET)).unwrap();
        fs::write(server.folder().join("token"), encode(&format!("{token}\n"))).unwrap();
        server.run();
        assert_eq!(server.ask_listener(Some(token), "/metrics").await.0, 200);
        if alice.is_none() {
            alice = Some(server.user("alice").await.session().access_token.clone());
        }
        let first_token = server.rest().with_token(alice.as_ref().unwrap());
        assert_eq!(first_token.call(HttpMethod::GET, "/v1/rooms", None).await.unwrap().status, 200);
        server.kill();
    }
    assert!(!server.log().contains("can't decrypt"), "{}", server.log());
}

#[tokio::test]
async fn a_server_without_the_secret_of_its_keys_starts_only_after_they_are_discarded() {
    let mut server = Server::prepare(&[("AUTH__SEAL_SECRET_FILE", "seal")]);
    server.write_file("seal", SECRET);
    server.run();
    server.user("alice").await;
    let key = server.admin(&["create-key", "shop"], "")[0]["key"].as_str().unwrap().to_owned();
    let status = async |server: &Server| {
        server
            .rest()
            .with_token(&key)
            .call(HttpMethod::GET, "/v1/backend/settings", None)
            .await
            .unwrap()
            .status
    };
    server.admin(&["backup", "before.db"], "");
    server.kill();

    // A rotation also reaches the key that no request has needed meanwhile.
    server.write_file("second", &"2".repeat(32));
    for (current, previous) in [("second", "seal"), ("second", "")] {
        server.kill();
        server.set_variable("ROOKERY__AUTH__SEAL_SECRET_FILE", current);
        server.set_variable("ROOKERY__AUTH__SEAL_SECRET_FILE_PREVIOUS", previous);
        server.run();
    }
    assert_eq!(status(&server).await, 200);
    server.kill();

    for wrong in ["", "seal"] {
        server.set_variable("ROOKERY__AUTH__SEAL_SECRET_FILE", wrong);
        let error = server.error(&["serve"], "");
        assert!(error.contains("auth.seal_secret_file") && error.contains("discard-keys"), "{error}");
    }
    assert!(server.admin_error(&["--offline", "discard-keys"], "").contains("API keys stop working"));
    assert_eq!(server.admin(&["--offline", "discard-keys", "--yes"], "").len(), 3);
    server.admin(&["restore", "before.db", "--in-place"], "");
    server.run();
    server.rest().sign_in("alice", crate::support::PASSWORD).await.unwrap();
    assert_eq!(status(&server).await, 401);
}

#[tokio::test]
async fn a_discarded_signing_key_is_refused_and_no_restore_brings_it_back() {
    let keys_of = async |server: &Server| {
        let published = server.rest().call(HttpMethod::GET, "/.well-known/jwks.json", None).await.unwrap();
        published.body["keys"].as_array().unwrap().clone()
    };
    let status_of = async |user: &Rest| user.call(HttpMethod::GET, "/v1/me", None).await.unwrap().status;
    let mut server = Server::start(&[]);
    let session = server.user("alice").await.session().clone();
    let leaked = keys_of(&server).await[0].clone();
    server.admin(&["backup", "before.db"], "");
    server.kill();
    server.admin(&["--offline", "discard-keys", "signing", "--yes"], "");
    server.run();
    assert_eq!(status_of(&server.rest().with_token(&session.access_token)).await, 401);
    assert_eq!(status_of(&server.rest().signed_in(session).refresh().await.unwrap()).await, 200);

    server.kill();
    server.admin(&["restore", "before.db", "--in-place"], "");
    server.run();
    assert!(!keys_of(&server).await.contains(&leaked));
}

#[test]
fn an_empty_certificate_is_named() {
    let server = Server::prepare(&[("LISTEN__CERTIFICATE", "chain.pem"), ("LISTEN__KEY", "key.pem")]);
    server.write_file("chain.pem", "");
    server.write_file("key.pem", &rcgen::KeyPair::generate().unwrap().serialize_pem());
    let error = server.error(&["serve"], "");
    assert!(error.contains("chain.pem: holds no certificate: the file is empty"), "{error}");
}

#[test]
fn a_data_folder_may_have_a_long_path() {
    let parent = tempfile::tempdir().unwrap();
    let folder = parent.path().join("long".repeat(50));
    let mut server = Server::start(&[("STORE__FOLDER", folder.to_str().unwrap())]);
    assert!(folder.join("admin.sock").exists());
    server.admin(&["list-rooms"], "");
    assert!(server.output(&["health"], "").status.success());
    server.kill();
    assert!(server.admin_error(&["list-rooms"], "").contains("no server is listening"));
}

/// From now on, the server and its commands run as this user of group 4000.
fn run_as(server: &mut Server, user: u32) {
    // The shell takes the command for the name of a script. The user may not be allowed to open the program's folder.
    for command in ["serve", "admin", "health"] {
        let switch = format!("setpriv --reuid {user} --regid 4000 --clear-groups");
        let program = env!("CARGO_BIN_EXE_rookery");
        server.write_file(command, &format!("exec {switch} /proc/self/fd/9 {command} \"$@\" 9<'{program}'"));
    }
    server.set_program(Path::new("/bin/sh"));
}

#[tokio::test]
#[ignore = "needs root or sudo: make test-services"]
async fn another_user_of_the_group_starts_the_server_and_others_are_told_why_commands_fail() {
    if !rustix::process::geteuid().is_root() {
        // Only root can run a server as other users. A test's thread has the test's name.
        let mut sudo = Command::new("sudo");
        sudo.arg("--non-interactive").arg(std::env::current_exe().unwrap());
        let output =
            sudo.args(["--ignored", "--exact", std::thread::current().name().unwrap()]).output().unwrap();
        return assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
    }
    let mut server = Server::start(&[]);
    server.user("alice").await;
    server.kill();
    // What Kubernetes does for `fsGroup`.
    let share = "chmod 755 . && chgrp -R 4000 data && chmod -R g+rwX data && chmod g+s data";
    assert!(Command::new("sh").args(["-c", share]).current_dir(server.folder()).status().unwrap().success());
    // The owner of the files leaves the group its access.
    for user in [4001, 0, 4002] {
        server.kill();
        run_as(&mut server, user);
        server.run();
        server.rest().sign_in("alice", PASSWORD).await.unwrap();
        server.admin(&["list-rooms"], "");
    }
    assert_eq!(server.data().join("rookery.db").metadata().unwrap().permissions().mode() & 0o777, 0o660);
    assert!(!server.log().contains("\"ERROR\""), "{}", server.log());

    run_as(&mut server, 4003);
    for error in [server.admin_error(&["list-rooms"], ""), server.error(&["health"], "")] {
        assert!(error.contains("may not open") && error.contains("admin.sock"), "{error}");
        assert!(!error.contains("no server"), "{error}");
    }
}

#[tokio::test]
async fn the_copy_of_an_update_is_deleted_after_14_days() {
    let mut server = Server::prepare(&[]);
    fs::create_dir(server.data()).unwrap();
    let copy = |version: u32, days: u64| {
        let path = server.data().join(format!("rookery.schema-{version}.db"));
        let file = File::create(&path).unwrap();
        let now = file.metadata().unwrap().modified().unwrap();
        file.set_modified(now - Duration::from_secs(days * 86_400)).unwrap();
        path
    };
    let (expired, kept) = (copy(2, 15), copy(4, 13));
    server.run();
    // The clock of a new database is not trusted yet.
    server.confirm_time(0);
    until("the deletion", || !expired.exists()).await;
    assert!(kept.exists());
}
