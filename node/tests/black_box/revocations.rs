//! `restore --replaced` with changes that began after the backup, or were partly undone. The installation test has the plain cases.

use std::fs;

use rookery_test_support::Random;
use serde_json::{Value, json};
use store::traits::kinds::Kind;

use crate::support::{
    PASSWORD, Server,
    administrators::{ask, done},
    imports::message,
    programs::{ask_until_done, ask_with, create_bot, create_key, say},
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nobody_regains_access_and_an_exception_includes_bots() {
    let mut server = Server::start(&[]);
    let [ann, eve, fay, gil] = [
        server.user("ann").await,
        server.user("eve").await,
        server.user("fay").await,
        server.user("gil").await,
    ];
    let key = create_key(&server);
    create_bot(&gil, "helper").await;
    let public = ann.create_room("public").await.unwrap();
    let private = done(&ann, "POST /v1/rooms", json!({ "name": "private", "visibility": "private" })).await;
    let private = format!("/v1/rooms/{}", private["id"].as_str().unwrap());
    let link =
        json!({ "invite_secret": done(&ann, &format!("POST {private}/invites"), json!({})).await["secret"] });
    eve.join(public).await.unwrap();
    let seq = say(&eve, public, &mut Random(1)).await;
    server.admin(&["set-retention", &public.to_string(), "--max-entries", "10"], "");
    let [backup, replaced] =
        ["backup.db", "replaced"].map(|name| server.folder().join(name).display().to_string());
    server.admin(&["backup", &backup], "");
    let feed = done(&ann, "POST /v1/feed", json!({})).await;

    done(&fay, &format!("POST {private}/join"), link.clone()).await;
    done(&ann, &format!("POST {private}/members/{}/kick", fay.session().user.id), json!({})).await;
    done(&ann, &format!("PATCH /v1/rooms/{public}"), json!({ "history": "since_joined" })).await;
    ask_until_done(&server, &key, "PUT /v1/backend/users/late", &json!({ "disabled": true })).await;
    server.admin(&["set-retention", &public.to_string()], "");
    server.admin(&["erase-user", "gil", "--yes"], "");
    server.admin(&["erase-user", "eve", "--yes"], "");
    server.admin(&["enable", "eve"], "");
    server.kill();
    fs::rename(server.data(), &replaced).unwrap();

    // An interrupted restore leaves this.
    let staging = server.data().join("rookery.restoring");
    fs::create_dir_all(&staging).unwrap();
    fs::copy(&backup, staging.join("rookery.db")).unwrap();
    let except = gil.session().user.id.to_string();
    let report =
        server.admin(&["restore", &backup, "--replaced", &replaced, "--except", &except], "").pop().unwrap();
    assert_eq!(report["repeated"]["retention_policies"], 1);
    assert_eq!(report["bots_needing_tokens"], json!(["helper"]));
    assert!(!staging.exists());

    server.run();
    let sign_in = async |name| server.rest().sign_in(name, PASSWORD).await;
    let (ann, fay) = (sign_in("ann").await.unwrap(), sign_in("fay").await.unwrap());
    assert_eq!((sign_in("gil").await.is_ok(), sign_in("eve").await.is_ok()), (true, false));
    assert_ne!(done(&ann, "POST /v1/feed", json!({})).await["incarnation"], feed["incarnation"]);
    assert!(ann.log(public).await.unwrap().iter().any(|entry| entry.seq == seq && entry.body.is_none()));
    assert_eq!(ask(&fay, &format!("POST {private}/join"), link).await.status, 410);
    assert_eq!(ask(&fay, &format!("GET /v1/rooms/{public}/entries"), Value::Null).await.status, 403);
    assert_eq!(ask_with(&server, &key, "PUT /v1/backend/users/late", &json!({})).await.1["disabled"], true);
}

#[tokio::test]
async fn a_leaked_root_of_api_keys_does_not_come_back() {
    for has_successor in [false, true] {
        let mut server = Server::start(&[]);
        let leaked = create_key(&server);
        server.admin(&["backup", "backup.db"], "");
        server.kill();
        let database = rusqlite::Connection::open(server.data().join("rookery.db")).unwrap();
        assert_eq!(database.execute("DELETE FROM server_key WHERE name = 'backends'", []), Ok(1));
        drop(database);
        server.run();
        let successor = has_successor.then(|| create_key(&server));
        server.kill();
        fs::rename(server.data(), server.folder().join("replaced")).unwrap();

        server.admin(&["restore", "backup.db", "--replaced", "replaced"], "");
        server.run();
        for (key, status) in [(leaked, 401)].into_iter().chain(successor.map(|key| (key, 200))) {
            assert_eq!(ask_with(&server, &key, "GET /v1/backend/settings", &json!({})).await.0, status);
        }
    }
}

#[tokio::test]
async fn neither_an_erased_user_of_a_lost_import_nor_an_ended_streamed_message_comes_back() {
    let mut server = Server::start(&[]);
    let (key, lease) = (create_key(&server), "1".repeat(32));
    let ask = async |request: &str, body: Value| ask_until_done(&server, &key, request, &body).await;
    ask("PUT /v1/backend/rooms/help", json!({})).await;
    let started = ask("PUT /v1/backend/rooms/help/streams/1", json!({ "lease": lease })).await;
    server.admin(&["backup", "backup.db"], "");

    let end = json!({ "stream": started["stream"], "lease": lease, "offset": 0, "text": "Oops", "end": "finished" });
    ask("POST /v1/backend/streams", json!({ "additions": [end] })).await;
    server.write_archive(&[message(1, "ann", json!({})), message(2, "bob", json!({}))]);
    assert_eq!(server.import(&["own.jsonl"])["messages"], 2);
    server.admin(&["erase-user", "bob", "--yes"], "");
    server.kill();
    fs::rename(server.data(), server.folder().join("replaced")).unwrap();
    server.admin(&["restore", "backup.db", "--replaced", "replaced"], "");

    let unfinished = [server.folder().join("backup.db"), server.data().join("rookery.db")].map(|file| {
        let (database, kind) = (rusqlite::Connection::open(file).unwrap(), Kind::UnfinishedMessage.name());
        database.query_row("SELECT count(*) FROM document WHERE kind = ?1", [kind], |row| row.get(0))
    });
    assert_eq!(unfinished, [Ok(1), Ok(0)]);
    server.run();
    assert_eq!(server.import(&["own.jsonl"])["messages"], 1);
}
