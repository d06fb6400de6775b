//! The backups of 0.4.0 are restored, and its series of scheduled backups is continued.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    path::{Path, PathBuf},
};

use client::Rest;
use serde_json::{Value, json};

use super::{
    FIXTURES, contains, copy_folder,
    integrations::text,
    prepare, set_clock_back, told_by,
    workday::{RELEASE, assert_emoji_pictures, hash_at},
};
use crate::support::{Server, browser::get, uploads::link};

fn fixture(name: &str) -> PathBuf {
    Path::new(FIXTURES).join(RELEASE).join(name)
}

/// Copies the release's folder `backup.to` into the server's folder.
fn copy_backups(server: &Server) -> String {
    let folder = server.folder().join("backups");
    copy_folder(&fixture("backups"), &folder);
    folder.display().to_string()
}

async fn sign_in(server: &Server, told: &Value, name: &str) -> Rest {
    server.rest().sign_in(name, text(&told["users"][name]["password"])).await.unwrap()
}

/// The users sign in with their passwords, and find the entries of `backup["shows"]` and the files of `backup["opens"]`.
async fn assert_restored(server: &Server, told: &Value, backup: &Value) {
    let mut people = BTreeMap::new();
    for name in told["users"].as_object().unwrap().keys() {
        people.insert(name.as_str(), sign_in(server, told, name).await);
    }
    let shows = backup["shows"].as_array().unwrap().iter();
    let logs: Vec<_> =
        shows.filter(|show| text(&show[1]).contains("/entries?after=") && show[2] == 200).collect();
    assert!(!logs.is_empty());
    for show in logs {
        let mut page = get(&people[text(&show[0])], text(&show[1])).await;
        let (entries, expected) = (page["entries"].as_array_mut().unwrap(), &show[3]["entries"]);
        // A restore signs all devices out, which encrypted rooms record.
        while entries.len() > expected.as_array().unwrap().len() {
            assert_eq!(entries.pop().unwrap()["kind"], "keys_changed", "{}", show[1]);
        }
        assert!(contains(&page["entries"], expected), "{}: {page}\nexpected: {expected}", show[1]);
    }
    for file in backup["opens"].as_array().unwrap() {
        let (room, seq) = (text(&file[1]).parse().unwrap(), file[2].as_u64().unwrap());
        let link = link(&people[text(&file[0])], room, seq, &json!({ "id": file[3] })).await.unwrap();
        assert_eq!(hash_at(server, text(&link["url"])).await, file[4]);
    }
}

#[tokio::test]
async fn an_archive_is_restored_from_standard_input() {
    let (mut server, told) = (Server::prepare(&[]), told_by(RELEASE));
    let archive = File::open(fixture("backup.tar")).unwrap();
    let output = server.command(&["admin", "restore", "-"]).stdin(archive).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    server.run();
    assert_restored(&server, &told, &told).await;
    assert_emoji_pictures(&server, &told).await;
}

#[tokio::test]
async fn an_empty_server_starts_from_the_newest_backup_of_a_series() {
    let (mut server, told) = (Server::prepare(&[]), told_by(RELEASE));
    server.set_variable("ROOKERY__BACKUP__RESTORE_FROM", &copy_backups(&server));
    server.run();
    assert_restored(&server, &told, &told).await;
    assert_emoji_pictures(&server, &told).await;
}

#[tokio::test]
async fn an_empty_server_starts_from_an_older_backup_of_a_series() {
    let (mut server, told) = (Server::prepare(&[]), told_by(RELEASE));
    let oldest = &told["backups"]["oldest"];
    let backup = format!("{}/{}", copy_backups(&server), text(&oldest["path"]));
    server.set_variable("ROOKERY__BACKUP__RESTORE_FROM", &backup);
    server.run();
    assert_restored(&server, &told, oldest).await;
}

#[test]
fn a_series_is_listed_and_continued() {
    let (mut server, told) = prepare(RELEASE, &[]);
    let folder = copy_backups(&server);
    server.set_variable("ROOKERY__BACKUP__TO", &folder);
    // The next scheduled backup is not due yet at that time.
    set_clock_back(&mut server, &told);
    server.run();
    let mut expected = told["backups"]["listed"].as_array().unwrap().clone();
    for one in &mut expected {
        one["backup"] = json!(format!("{folder}/{}", text(&one["backup"])));
    }
    let made = server.admin(&["back-up-now"], "").remove(0);
    let series = |one: &Value| Path::new(text(&one["backup"])).parent().unwrap().to_owned();
    assert_eq!(series(&made), series(&expected[0]));
    expected.push(json!({ "backup": made["backup"], "files": expected[1]["files"], "missing_files": 0 }));
    let listed = json!(server.admin(&["list-backups"], ""));
    assert!(contains(&listed, &json!(expected)), "{listed}");
}

#[tokio::test]
async fn health_still_shows_the_problems_after_a_restore() {
    let (mut server, told) = prepare(RELEASE, &[]);
    let notes = fs::read_to_string(fixture("notes.txt")).unwrap();
    let note = notes.lines().find_map(|line| line.strip_prefix("recovery_problems ")).unwrap();
    let sql = "INSERT INTO server_key (name, private) VALUES ('recovery_problems', ?1)";
    rusqlite::Connection::open(server.data().join("rookery.db"))
        .unwrap()
        .execute(sql, [note.as_bytes()])
        .unwrap();
    server.run();
    let health = get(&sign_in(&server, &told, "ada").await, "/v1/admin/health").await;
    for code in ["later_backup", "restored_at_start", "files_not_restored"] {
        assert!(
            health["problems"].as_array().unwrap().iter().any(|one| one["code"] == code),
            "{code}: {health}"
        );
    }
}
