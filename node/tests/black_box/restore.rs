//! The commands `restore` and `expire-sessions`. The API tests have the rules of a restore, and the installation test the plain cases.

use std::{fs, time::UNIX_EPOCH};

use client::{Rest, rest::HttpMethod};
use rookery_test_support::Random;
use serde_json::{Value, json};

use crate::support::{
    PASSWORD, Server,
    administrators::{ask, done},
    imports::message,
    programs::{ask_until_done, ask_with, create_bot, create_key, say},
    sign_in::add_totp,
    until,
};

fn id(user: &Rest) -> String {
    user.session().user.id.to_string()
}

fn secret_of(link: &Value) -> &str {
    link["url"].as_str().unwrap().rsplit('/').next().unwrap()
}

/// The path of a new private room with a message.
async fn private_room(server: &Server, owner: &Rest, name: &str, members: &[&str]) -> String {
    let room = done(owner, "POST /v1/rooms", json!({ "name": name, "visibility": "private" })).await;
    let room = room["id"].as_str().unwrap();
    members.iter().for_each(|member| _ = server.admin(&["add-member", room, member], ""));
    let message = json!({ "kind": "message", "body": { "text": "Early secret" } });
    owner
        .fetch::<Value>(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(message))
        .await
        .unwrap();
    format!("/v1/rooms/{room}")
}

/// Restores `backup.db` and starts the server. Returns the differences, each as its kind, room, user and both values, and the errors.
fn restore(server: &mut Server) -> (Vec<String>, String) {
    server.kill();
    fs::rename(server.data(), server.folder().join("replaced")).unwrap();
    let output = server.output(&["admin", "restore", "backup.db", "--replaced", "replaced"], "");
    server.run();
    let lines = String::from_utf8(output.stdout).unwrap();
    let lines = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let summary = |line: Value| {
        let fields = ["difference", "room_name", "user_name", "before", "after"];
        fields
            .map(|field| line[field].as_str().map_or_else(|| line[field].to_string(), str::to_owned))
            .join(" ")
    };
    let mut differences: Vec<_> = lines.filter(|line| line["difference"].is_string()).map(summary).collect();
    differences.sort();
    let errors = String::from_utf8(output.stderr).unwrap();
    (differences, if output.status.success() { String::new() } else { errors })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_successor_is_reported_and_no_guest_takes_their_place() {
    let mut server = Server::start(&[]);
    let leaver = server.administrator("leaver").await;
    server.user("gus").await;
    server.user("max").await;
    server.admin(&["make-guest", "gus"], "");
    let guests = private_room(&server, &leaver, "guests", &["gus"]).await;
    let mixed = private_room(&server, &leaver, "mixed", &["gus", "max"]).await;
    server.admin(&["backup", "backup.db"], "");

    let heir = server.administrator("heir").await;
    server.admin(&["hand-over", "leaver", "heir"], "");
    for room in [&guests, &mixed] {
        done(&heir, &format!("POST {room}/members/{}/kick", id(&leaver)), Value::Null).await;
    }
    server.admin(&["disable", "leaver"], "");
    let rehearsal = server.output(&["admin", "restore", "backup.db", "--in-place", "--dry-run"], "");
    assert!(String::from_utf8(rehearsal.stderr).unwrap().contains("nothing was changed"));
    let (differences, errors) = restore(&mut server);

    let expected = [
        "account null heir active null",
        "administrator null heir true null",
        "member guests heir owner null",
        "member guests leaver removed owner",
        "member mixed heir owner null",
        "member mixed max member owner",
    ];
    assert_eq!(differences, expected);
    assert!(
        errors.contains("no administrator") && errors.contains(&guests["/v1/rooms/".len()..]),
        "{errors}"
    );
    let gus = server.rest().sign_in("gus", PASSWORD).await.unwrap();
    ask(&gus, &format!("DELETE {guests}"), Value::Null).await;
    assert_eq!(done(&gus, &format!("GET {guests}"), Value::Null).await["name"], "guests");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_the_replaced_database_nothing_for_one_use_works_again() {
    let mut server = Server::start(&[]);
    let (ann, mia) = (server.administrator("ann").await, server.user("mia").await);
    server.user("eve").await;
    let (room, recovery_code) = (private_room(&server, &ann, "own", &[]).await, add_totp(&mia).await);
    let invited = Some(json!({ "registration": "invited" }));
    ann.fetch::<Value>(HttpMethod::PATCH, "/v1/admin/settings", invited).await.unwrap();
    server.write_archive(&[]);
    server.import(&["own.jsonl", "--map", "ann=ann"]);
    let claim = server.claim_request("bob");
    let link = |arguments: &[&str]| secret_of(&server.admin(arguments, "")[0]).to_owned();
    let account = |name: &str, uses: &str| {
        let invite =
            json!({ "room": "0".repeat(32), "secret": link(&["create-invite", "--max-uses", uses]) });
        json!({ "name": name, "password": PASSWORD, "invite": invite })
    };
    let reset = json!({ "token": link(&["reset-link", "eve"]), "new_password": "another long password" });
    let requests = [
        (HttpMethod::PUT, "/v1/account-claim", claim),
        (HttpMethod::PUT, "/v1/password-reset", reset),
        (HttpMethod::POST, "/v1/sessions/token", json!({ "token": link(&["sign-in-link", "ann"]) })),
        (HttpMethod::POST, "/v1/accounts", account("once", "1")),
        (HttpMethod::POST, "/v1/accounts", account("often", "5")),
    ];
    let invite = ann
        .fetch::<Value>(HttpMethod::POST, &format!("{room}/invites"), Some(json!({ "max_uses": 1 })))
        .await;
    let now = || UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
    let (room_id, due) = (&room["/v1/rooms/".len()..], now() + 1_500);
    let item = json!({ "type": "message", "room": room_id, "at": due, "body": { "text": "I resign" } });
    ann.fetch::<Value>(HttpMethod::PUT, &format!("/v1/me/scheduled/{room_id}"), Some(item)).await.unwrap();
    server.kill();
    server.admin(&["backup", "backup.db"], "");
    fs::remove_dir_all(server.data()).unwrap();
    until("the time of the message", || now() > due).await;

    server.admin(&["restore", "backup.db"], "");
    let ended = json!({
        "claim_links": 1, "reset_and_confirmation_links": 1, "sign_in_steps": 1, "invitations": 2, "scheduled_messages": 1,
    });
    for expected in [ended, json!({})] {
        assert_eq!(server.admin(&["--offline", "expire-sessions"], "").pop().unwrap()["ended"], expected);
    }
    // Without that command, the first start does the same.
    fs::remove_dir_all(server.data()).unwrap();
    server.admin(&["restore", "backup.db"], "");
    server.run();
    for (method, path, body) in requests {
        assert!(server.rest().call(method, path, Some(body)).await.unwrap().body["user"]["name"] != "ann");
    }
    let sign_in = async |name| server.rest().sign_in(name, PASSWORD).await;
    for (name, signs_in) in [("bob", false), ("eve", true), ("once", false), ("often", true)] {
        assert_eq!(sign_in(name).await.is_ok(), signs_in, "{name}");
    }
    let (ann, eve) = (sign_in("ann").await.unwrap(), sign_in("eve").await.unwrap());
    ask(&eve, &format!("POST {room}/join"), json!({ "invite_secret": secret_of(&invite.unwrap()) })).await;
    let entries = done(&ann, &format!("GET {room}/entries?after=0"), Value::Null).await.to_string();
    assert!(!entries.contains(&id(&eve)) && !entries.contains("I resign"), "{entries}");
    assert_eq!(done(&ann, "GET /v1/me/scheduled", Value::Null).await["items"][0]["state"], "failed");
    let with_code = json!({ "name": "mia", "code": recovery_code });
    assert_eq!(done(&server.rest(), "POST /v1/sessions", with_code).await["user"]["name"], "mia");
}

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
        let (database, kind) = (rusqlite::Connection::open(file).unwrap(), "unfinished_message");
        database.query_row("SELECT count(*) FROM document WHERE kind = ?1", [kind], |row| row.get(0))
    });
    assert_eq!(unfinished, [Ok(1), Ok(0)]);
    server.run();
    assert_eq!(server.import(&["own.jsonl"])["messages"], 1);
}
