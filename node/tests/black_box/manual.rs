//! The manual's commands for a first server, backups, restores and rollbacks work when they are pasted into a shell.

use std::fs;

use serde_json::Value;

use crate::{
    released,
    support::{
        PASSWORD, Server,
        manual::{code_blocks, paste},
    },
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rollback_restores_the_copy_into_the_data_folder_and_keeps_the_files() {
    let (mut server, told) = released::prepare("a36f68c", &[]);
    server.run();
    server.user("newcomer").await;
    server.admin(&["disable", "ada"], "");
    server.signal("TERM");
    assert!(server.ended().await.0.success());

    let [rollback] = &code_blocks("operate/updating.md", "Roll back with SQLite")[..] else {
        panic!("expected one block")
    };
    // Readers use the name of their release's copy, too.
    let rollback = rollback.replace("schema-10", "schema-4");
    let report = paste(&server.data(), &rollback);
    let mut lines: Vec<Value> = report.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let restored = lines.pop().unwrap();
    assert!(restored["missing_files"] == 0 && restored["differences"] == lines.len(), "{report}");
    let is_revived = |line: &Value| {
        line["user_name"] == "ada" && line["before"] == "disabled" && line["after"] == "active"
    };
    assert!(lines.iter().any(is_revived), "{report}");
    // Only a database that still has the old schema is copied before its migration.
    let copy = server.data().join("rookery.schema-4.db");
    assert!(!copy.exists());
    server.run();
    assert!(copy.exists());
    server.rest().sign_in("ada", told["users"]["ada"]["password"].as_str().unwrap()).await.unwrap();
    assert!(server.rest().sign_in("newcomer", PASSWORD).await.is_err());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backup_is_restored_and_its_erasures_are_repeated() {
    let mut server = Server::start(&[]);
    let room = server.user("alice").await.create_room("kept").await.unwrap();
    server.user("bob").await;
    let folder = server.folder();
    // Readers replace these three, too: the folder, the date and the room.
    let today = paste(&folder, "date +%F");
    let own = |script: &String| {
        script
            .replace("/backup/", "./")
            .replace("2026-12-20", today.trim())
            .replace("ROOM", &room.to_string())
    };
    let blocks = |heading| code_blocks("operate/backup.md", heading).iter().map(own).collect::<Vec<_>>();

    let [backup, list_erasures] = &blocks("Backups by command")[..] else { panic!("expected two blocks") };
    paste(&folder, backup);
    server.admin(&["erase-user", "bob", "--yes"], "");
    paste(&folder, list_erasures);
    assert!(paste(&folder, &blocks("Something was deleted by mistake").concat()).contains("kept"));

    let restore = blocks("Restore into an empty folder").concat();
    let without_old_data = restore.replace("--replaced data.replaced", "")
        + &blocks("If the replaced data is unreadable").concat();
    for (moved, script) in [("data.replaced", restore), ("lost", without_old_data)] {
        server.kill();
        fs::rename(server.data(), folder.join(moved)).unwrap();
        paste(&folder, &script);
        server.run();
        server.rest().sign_in("alice", PASSWORD).await.unwrap();
        assert!(server.rest().sign_in("bob", PASSWORD).await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_team_tutorial_creates_an_invitation_and_a_backup() {
    let server = Server::start(&[]);
    server.user("ada").await;
    let folder = server.folder();
    let script = |heading| code_blocks("start/team-server.md", heading).concat().replace("~/", "./");

    let invitation: Value = serde_json::from_str(&paste(&folder, &script("Invite a colleague"))).unwrap();
    assert!(invitation["url"].as_str().unwrap().starts_with(&format!("{}/#/invite/", server.url())));
    paste(&folder, &script("Make a backup"));
    assert!(folder.join("rookery-backup.db").is_file());
}
