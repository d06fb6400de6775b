//! History moves in and out. `plans`: the operator decides first; `corrections`: and changes it later; `conversations`: people go on.

mod conversations;
mod corrections;
mod plans;

use std::fs;

use client::{Rest, rest::HttpMethod};
use protocol::RoomId;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpListener,
};

use crate::support::{
    POLL, Server,
    imports::{
        MATTERMOST, MORNING, SLACK, assert_long_history, get, long_history, message, transcript, unzipped,
    },
    programs::{ALLOW_LOOPBACK, Receiver, ask_until_done, create_key},
    sign_in::TestProvider,
    uploads::{link, open},
    within,
};

const OWN: &[&str] = &["own.jsonl"];

async fn post(user: &Rest, room: RoomId, kind: &str, target: Option<u64>, body: Value) -> u64 {
    let entry = json!({ "kind": kind, "target": target, "body": body });
    let stored: Value =
        user.fetch(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(entry)).await.unwrap();
    stored["seq"].as_u64().unwrap()
}

async fn items(user: &Rest, room: RoomId) -> Vec<Value> {
    get(user, &format!("/v1/rooms/{room}/timeline?replies=true")).await["items"].as_array().unwrap().clone()
}

async fn texts(user: &Rest, room: RoomId) -> Value {
    items(user, room).await.iter().map(|item| item["body"]["text"].clone()).collect()
}

async fn may_read(user: &Rest, room: RoomId) -> bool {
    user.page_after(room, 0).await.is_ok()
}

#[track_caller]
fn assert_notes(report: &Value, parts: &[&str]) {
    for part in parts {
        assert!(report["notes"].as_str().unwrap().contains(part), "{part} is not in {report}");
    }
}

#[tokio::test]
async fn each_sample_arrives_once_as_a_folder_as_a_zip_after_a_kill_and_through_an_export() {
    for sample in [SLACK, MATTERMOST] {
        let server = Server::start(&[]);
        let mut forecast = server.import(&[sample.path, "--dry-run"]);
        assert!(server.admin(&["list-rooms"], "").is_empty() && server.admin(&["list-users"], "").is_empty());
        forecast["dry_run"] = false.into();
        assert_eq!(server.import(&[sample.path]), forecast);
        let rooms = server.admin(&["list-rooms"], "");
        sample.zip(&server);
        assert_eq!(server.import(&["sample.zip"])["existing_messages"], forecast["messages"]);
        assert_eq!(server.admin(&["list-rooms"], ""), rooms);
        assert_eq!(transcript(&server.claim("fern").await).await, sample.expected);

        let mut killed = Server::start(&[]);
        sample.zip(&killed);
        let mut import = killed.begin_import("sample.zip", 1).await;
        killed.kill();
        import.wait().unwrap();
        killed.run();
        killed.import(&["sample.zip"]);
        assert_eq!(transcript(&killed.claim("fern").await).await, sample.expected);

        server.admin(&["export", "all.zip"], "");
        assert!(server.admin_error(&["import", "all.zip"], "").contains("this server has exported"));
        let mut next = Server::prepare(&[]);
        next.admin(&["--offline", "import", server.folder().join("all.zip").to_str().unwrap()], "");
        next.run();
        assert_eq!(transcript(&next.claim("fern").await).await, sample.expected);
    }
}

#[tokio::test]
async fn people_claim_their_own_accounts_once_and_read_no_more_than_before() {
    let server = Server::start(&[]);
    let (namesake, sam) = (server.user("moss").await, server.user("sam").await);
    assert!(
        server
            .admin_error(&["import", SLACK.path, "--map", "reed=nobody"], "")
            .contains("no member or guest")
    );
    let report = server.import(&[SLACK.path, "--map", "reed=sam"]);
    assert_notes(
        &report,
        &["moss is moss-2", "jo is jo-2", "general/2026-03-28.json:", "registration is open"],
    );
    assert!(
        server
            .admin_error(&["import", SLACK.path, "--map", "moss=moss"], "")
            .contains("already has another account")
    );
    assert_eq!(transcript(&namesake).await, "");
    let seen = transcript(&sam).await;
    assert!(seen.contains("sam: Secret: more butter") && seen.contains("Morning @moss-2,"), "{seen}");

    let links = server.admin(&["claim-links"], "");
    let names = Vec::from_iter(links.iter().map(|link| link["name"].as_str().unwrap()));
    assert_eq!(names, ["bartholomeus.of.the.seven.ovens.", "fern", "guest.miller", "jo-2", "moss-2"]);
    let (replaced, request, revoked) =
        (server.claim_request("fern"), server.claim_request("fern"), server.claim_request("jo-2"));
    server.admin(&["disable", "jo-2"], "");
    server.admin(&["enable", "jo-2"], "");
    for (request, status) in [(&replaced, 404), (&revoked, 404), (&request, 204), (&request, 404)] {
        assert_eq!(server.try_claim(request).await, status);
    }
    for name in ["fern", "sam", "clover", "deleted-user", "ovenbot"] {
        assert!(
            server
                .admin_error(&["claim-links", name], "")
                .contains("deactivated, already claimed, or not imported")
        );
    }
    assert_eq!(server.admin(&["list-administrators"], "")[0]["name"], "fern");
    assert!(!may_read(&server.claim("guest.miller").await, server.room_named("general")).await);
    assert!(!may_read(&server.claim("moss-2").await, server.room_named("recipes")).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newer_export_adds_only_what_is_new_and_tells_nobody() {
    let mut server = Server::start(&[ALLOW_LOOPBACK]);
    let (plain, reply) = (|| json!({}), || json!({ "reply_to": 1, "thread": true }));
    let mut records = vec![
        message(1, "ann", plain()),
        message(2, "bob", reply()),
        message(3, "bob", plain()),
        message(4, "gone", plain()),
    ];
    server.write_archive(&records);
    server.import(OWN);
    let (ann, bob, room) = (server.claim("ann").await, server.claim("bob").await, server.room_named("plans"));
    let (receiver, old) = (Receiver::of(&ann, room).await, items(&ann, room).await);
    assert_eq!(old[0]["at"], MORNING + 60_000);
    post(&bob, room, "deletion", old[2]["seq"].as_u64(), plain()).await;
    server.admin(&["erase-user", "deleted-user", "--yes"], "");
    let mut sent = vec![
        post(&bob, room, "message", None, json!({ "text": "new", "imported": { "at": 1 } })).await,
        post(&bob, room, "reply", old[0]["seq"].as_u64(), json!({ "text": "new reply", "thread": true }))
            .await,
    ];

    let changes = json!({ "text": "changed", "edited_at": MORNING + 600_000, "reactions": [{ "emoji": "👍", "users": ["bob"] }] });
    (records[0], records[2]) = (message(1, "ann", changes.clone()), message(3, "bob", changes));
    records.extend([message(5, "gone", plain()), message(6, "ann", reply()), message(7, "bob", reply())]);
    server.write_archive(&records);
    assert_eq!(server.import(OWN)["changed_messages"], 1);
    // A small append, whose read marks SQLite derives again after a crash.
    server.write_archive(&[message(8, "ann", json!({ "text": "friday" })), message(9, "bob", plain())]);
    server.import(OWN);
    server.kill();
    server.run();

    assert_eq!(
        texts(&ann, room).await,
        json!(["changed", "old 2", null, null, "new", "new reply", "old 6", "old 7", "friday", "old 9"])
    );
    let now = items(&ann, room).await;
    assert!(now.is_sorted_by_key(|item| item["at"].as_u64()) && now[4]["body"]["imported"].is_null());
    assert_eq!(now[8]["body"]["imported"]["at"], MORNING + 8 * 60_000);
    assert_eq!(now[0]["thread"]["last_at"], MORNING + 7 * 60_000);
    assert_eq!(get(&ann, "/v1/me/rooms").await["items"][0]["unread"], 1);
    assert_eq!(get(&ann, "/v1/threads").await["items"][0]["unread"], 1);
    assert_eq!(get(&ann, "/v1/inbox").await["items"], json!([]));
    let answer = format!("/v1/rooms/{room}/entries/{}/answer", now[8]["seq"]);
    assert_eq!(
        bob.fetch::<Value>(HttpMethod::PUT, &answer, Some(json!({ "body": { "text": "hi" } })))
            .await
            .unwrap(),
        plain()
    );
    server.write_archive(&[message(11, "ann", json!({ "deleted": true }))]);
    assert_eq!(server.import(OWN)["messages"], 1);
    sent.push(post(&bob, room, "message", None, json!({ "text": "last" })).await);
    receiver.assert_got(&sent).await;
    within("the index", async {
        while get(&ann, "/v1/search?q=friday%20before:2026-04-01").await["items"][0]["at"]
            != MORNING + 8 * 60_000
        {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;

    let without_bob = json!({ "type": "room", "id": "plans", "members": [{ "user": "ann" }] });
    server.write_archive(std::slice::from_ref(&without_bob));
    assert_notes(&server.import(OWN), &["is not removed"]);
    server.write_archive(&[without_bob, message(10, "ann", plain())]);
    assert_notes(&server.import(OWN), &["bob from plans"]);
    server.write_archive(&records);
    server.import(OWN);
    assert!(!may_read(&bob, room).await);
    server.admin(&["delete-room", &room.to_string(), "--yes"], "");
    assert_notes(&server.import(OWN), &["deleted here"]);
}

#[tokio::test]
async fn posts_of_one_author_and_millisecond_are_never_mixed_up() {
    let server = Server::start(&[]);
    let import = |version: u64, posts: &[&str]| {
        let mut lines = json!({ "type": "version", "version": 1 }).to_string();
        let teams = json!([{ "name": "t", "channels": [{ "name": "plans" }] }]);
        let mut records = vec![
            ("channel", json!({ "team": "t", "name": "plans" })),
            ("user", json!({ "username": "mia", "teams": teams })),
        ];
        for text in posts {
            let mut post = json!({ "team": "t", "channel": "plans", "user": "mia", "create_at": MORNING, "message": text });
            if text.len() > 1 {
                post["edit_at"] = json!(MORNING + version);
            }
            if text.starts_with("B ") {
                post["replies"] = json!([{ "user": "mia", "create_at": MORNING + 1, "message": "reply" }]);
            }
            records.push(("post", post));
        }
        lines.extend(
            records.iter().map(|&(kind, ref record)| format!("\n{}", json!({ "type": kind, kind: record }))),
        );
        server.write_file("own.jsonl", &lines);
        server.import(OWN)
    };
    import(0, &["A"]);
    assert_eq!(import(0, &["B", "A"])["messages"], 1);
    let (mia, room) = (server.claim("mia").await, server.room_named("plans"));
    for changed in [1, 0] {
        assert_eq!(import(1, &["B edited"])["changed_messages"], changed);
    }
    assert_notes(&import(2, &["either"]), &["can't be told from others"]);
    assert_eq!(texts(&mia, room).await, json!(["A", "B edited", "reply"]));
    let now = items(&mia, room).await;
    assert_eq!(now[2]["target"], now[1]["seq"]);
    post(&mia, room, "deletion", now[0]["seq"].as_u64(), json!({})).await;
    import(3, &["B rewritten", "A"]);
    import(4, &["A edited"]);
    assert_eq!(texts(&mia, room).await, json!([null, "B rewritten", "reply"]));
}

#[tokio::test]
async fn the_parts_of_a_long_message_follow_its_edits() {
    let (server, long) = (Server::start(&[]), "long ".repeat(5_000));
    let import = |version: u64, text: &str| {
        let edit = json!({ "text": text, "edited_at": MORNING + 600_000 + version });
        server.write_archive(&[message(1, "ann", edit), message(2, "bob", json!({}))]);
        server.import(OWN)["changed_messages"].take()
    };
    import(0, &long);
    let (ann, room) = (server.claim("ann").await, server.room_named("plans"));
    assert_eq!([import(1, "short"), import(1, "short"), import(0, &long)], [1, 0, 0]);
    assert_eq!(texts(&ann, room).await, json!(["short", null, "old 2"]));
    assert_eq!([import(2, &long), import(2, &long), import(1, "short")], [1, 0, 0]);
    let (now, parts) = (items(&ann, room).await, texts(&ann, room).await);
    assert_eq!([0, 3].map(|index| parts[index].as_str().unwrap()).join(" "), long);
    assert_eq!(now[3]["target"], now[0]["seq"]);

    // The newer archive lacks the file.
    let file = server.write_file("near.txt", "packed");
    let mut third = message(3, "ann", json!({ "text": long, "files": [{ "path": "near.txt" }] }));
    server.write_archive(&[third.clone(), message(1, "ann", json!({ "deleted": true }))]);
    server.import(OWN);
    fs::remove_file(file).unwrap();
    (third["text"], third["edited_at"]) = (json!("short"), json!(MORNING + 700_000));
    server.write_archive(&[third]);
    server.import(OWN);
    assert_eq!(texts(&ann, room).await, json!([null, null, "old 2", null, "short", ""]));
    assert_eq!(items(&ann, room).await[5]["body"]["files"][0]["name"], "near.txt");
}

#[test]
fn the_time_of_an_edit_is_kept_and_a_long_reaction_is_shortened() {
    let (server, edited_at) = (Server::start(&[]), MORNING + 600_000);
    let reaction =
        json!({ "emoji": ":a-very-long-custom-emoji-name-that-teams-really-use:", "users": ["bob"] });
    server.write_archive(&[message(1, "ann", json!({ "edited_at": edited_at, "reactions": [reaction] }))]);
    assert_notes(&server.import(OWN), &["is shortened"]);
    server.admin(&["export", "all.zip"], "");
    let records =
        String::from_iter(unzipped(fs::read(server.folder().join("all.zip")).unwrap()).into_values());
    assert!(records.contains(&format!("\"edited_at\":{edited_at}")), "{records}");
    assert!(records.contains(":a-very-long-cus…ams-really-use:"), "{records}");
}

#[tokio::test]
async fn a_killed_import_continues_and_what_retention_has_removed_stays_away() {
    let mut server = Server::start(&[]);
    server.write_archive(&long_history(4_400));
    let import = server.begin_import("own.jsonl", 200).await;
    server.kill();
    let ended = import.wait_with_output().unwrap();
    assert!(
        ended.status.success()
            || String::from_utf8_lossy(&ended.stderr).contains("run the same command again"),
        "{ended:?}"
    );
    server.run();
    let mut rival = server.begin_import("own.jsonl", 0).await;
    server.import(OWN);
    assert!(rival.wait().unwrap().success());
    assert_long_history(&server, 4_400);

    server.admin(&["set-retention", &server.room_named("plans").to_string(), "--max-entries", "10"], "");
    server.admin(&["retain"], "");
    let report = server.import(OWN);
    assert_notes(&report, &["retention has removed"]);
    assert_eq!(report["messages"], 0);

    let strict = Server::start(&[("RETENTION__MAX_AGE_DAYS", "1")]);
    let forecast = strict.import(&[server.folder().join("own.jsonl").to_str().unwrap(), "--dry-run"]);
    assert_eq!(
        (&forecast["beyond_retention"], &forecast["retention_removes"]),
        (&json!(4_400), &json!(4_400))
    );

    // The entry with which Bob has joined is gone.
    let (bob, plans) = (server.claim("bob").await, server.room_named("plans"));
    assert!(may_read(&bob, plans).await);
    let without_bob =
        json!({ "type": "room", "id": "plans", "members": [{ "user": "ann", "role": "owner" }] });
    server.write_archive(&[without_bob, message(4_500, "ann", json!({}))]);
    server.import(OWN);
    assert!(!may_read(&bob, plans).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_are_fetched_on_request_and_a_user_downloads_only_their_own() {
    let host = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/far.txt?t=xoxe-secret", host.local_addr().unwrap());
    tokio::spawn(async move {
        for (path, answer) in
            [("/far.txt?t=xoxe-secret", "302 Found\r\nlocation: /moved"), ("/moved", "200 OK")]
        {
            let (mut socket, mut request) = (host.accept().await.unwrap().0, Vec::new());
            while !request.ends_with(b"\r\n\r\n") {
                request.push(socket.read_u8().await.unwrap());
            }
            assert!(request.starts_with(format!("GET {path} ").as_bytes()));
            socket
                .write_all(format!("HTTP/1.1 {answer}\r\nconnection: close\r\n\r\nfetched").as_bytes())
                .await
                .unwrap();
        }
    });
    let files = json!({ "files": [{ "path": "near.txt" }, { "name": "far.txt", "url": url }] });
    let (server, guarded) = (Server::start(&[ALLOW_LOOPBACK]), Server::start(&[]));
    for server in [&server, &guarded] {
        server.write_file("near.txt", "packed");
        server.write_archive(&[message(1, "ann", files.clone()), message(2, "bob", json!({}))]);
    }
    let reports = [guarded.import(&["own.jsonl", "--fetch-files"]), server.import(OWN)];
    assert_notes(&reports[0], &["no address that this server may reach"]);
    let (ann, room) = (server.claim("ann").await, server.room_named("plans"));
    assert_eq!(texts(&ann, room).await[0], "old 1\n_File not available:_ `far.txt`");
    for count in [1, 0] {
        assert_eq!(server.import(&["own.jsonl", "--fetch-files"])["files"], count);
    }
    let item = items(&ann, room).await.remove(0);
    let found = link(&ann, room, item["seq"].as_u64().unwrap(), &item["body"]["files"][1]).await.unwrap();
    assert_eq!(open(&server, found["url"].as_str().unwrap()).await.body, b"fetched");
    let log = server.admin(&["export-room", &room.to_string()], "");
    assert!(!json!([reports, log, server.log(), guarded.log()]).to_string().contains("xoxe"));

    let own: Value = ann.fetch(HttpMethod::POST, "/v1/me/export", None).await.unwrap();
    let mut socket =
        tokio::net::TcpStream::connect(server.url().strip_prefix("http://").unwrap()).await.unwrap();
    let (path, mut answer) = (own["url"].as_str().unwrap(), Vec::new());
    socket.write_all(format!("GET {path} HTTP/1.0\r\nhost: localhost\r\n\r\n").as_bytes()).await.unwrap();
    socket.read_to_end(&mut answer).await.unwrap();
    let archive =
        unzipped(answer.split_off(answer.windows(4).position(|end| end == b"\r\n\r\n").unwrap() + 4));
    assert_eq!([&archive["files/1-near.txt"], &archive["files/2-far.txt"]], ["packed", "fetched"]);
    let records = &archive["records/000001.jsonl"];
    assert!(
        records.contains("old 1") && !["old 2", "bob", "argon2"].iter().any(|text| records.contains(text)),
        "{records}"
    );
    assert_eq!(open(&server, path).await.status, 404);
    let unused: Value = ann.fetch(HttpMethod::POST, "/v1/me/export", None).await.unwrap();
    server.admin(&["revoke", "ann"], "");
    assert_eq!(open(&server, unused["url"].as_str().unwrap()).await.status, 404);
    let activity = json!(server.admin(&["audit"], "")).to_string();
    assert!(
        ["archive.imported", "account.claimed", "account.exported"]
            .iter()
            .all(|action| activity.contains(action))
    );
}

#[tokio::test]
async fn without_passwords_an_account_is_claimed_through_the_provider() {
    let provider = TestProvider::start();
    let server = Server::start(&[&provider.variables()[..], &[("AUTH__PASSWORDS", "false")]].concat());
    server.write_archive(&[]);
    server.import(OWN);
    provider.register(&server).await;
    provider.add_account("staff-7").await;
    let (create_link, rest) = (|| json!({ "token": server.claim_request("ann")["token"] }), server.rest());
    let preview = async |link: &Value| {
        rest.call(HttpMethod::POST, "/v1/account-claim", Some(link.clone())).await.unwrap()
    };
    let authorize = async |link: &Value| {
        let mut request = provider.authorize("staff-7", None, &server).await;
        request["link_token"] = preview(link).await.body["link_token"].take();
        request
    };
    let (of_replaced_link, link) = (authorize(&create_link()).await, create_link());
    rest.fetch::<Value>(HttpMethod::POST, "/v1/sessions/sso", Some(of_replaced_link)).await.unwrap_err();
    let request = authorize(&link).await;
    let ann = server
        .rest()
        .signed_in(rest.fetch(HttpMethod::POST, "/v1/sessions/sso", Some(request)).await.unwrap());
    assert!(may_read(&ann, server.room_named("plans")).await);
    server.admin(&["revoke", "ann"], "");
    assert_eq!(preview(&link).await.status, 404);
}

#[test]
fn the_namesakes_of_another_mattermost_server_are_other_people() {
    let server = Server::start(&[]);
    server.import(&[MATTERMOST.path]);
    server.write_file(
        "other.jsonl",
        &fs::read_to_string(MATTERMOST.path).unwrap().replace("@bakery.", "@dairy."),
    );
    assert!(server.admin_error(&["import", "other.jsonl"], "").contains("--source NAME"));
    let report = server.import(&["other.jsonl", "--source", "dairy", "--private"]);
    assert_eq!([&report["existing_users"], &report["existing_rooms"]], [0, 0]);
    assert_eq!(
        server.admin(&["list-rooms"], "").iter().filter(|room| room["visibility"] == "public").count(),
        1
    );
}

#[tokio::test]
async fn an_exported_room_keeps_its_early_messages_from_late_members() {
    let (server, next) = (Server::start(&[]), Server::start(&[]));
    let members =
        json!([{ "user": "ann", "role": "owner" }, { "user": "bob", "reads_from": MORNING + 90_000 }]);
    server.write_archive(&[
        json!({ "type": "room", "id": "plans", "members": members }),
        message(1, "ann", json!({})),
        message(2, "bob", json!({})),
    ]);
    server.import(OWN);
    let (ann, room) = (server.claim("ann").await, server.room_named("plans"));
    let permissions = format!("/v1/rooms/{room}/permissions");
    ann.fetch::<Value>(HttpMethod::PATCH, &permissions, Some(json!({ "post": "admins" }))).await.unwrap();
    let report = server.admin(&["export", "room.zip", "--room", &room.to_string()], "");
    assert!(report[1]["left_out"].as_str().unwrap().contains("the permissions of a room"), "{report:?}");
    assert!(server.admin_error(&["export", "room.zip"], "").contains("can't create"));
    next.import(&[server.folder().join("room.zip").to_str().unwrap()]);
    let room = next.room_named("plans");
    assert_eq!(texts(&next.claim("ann").await, room).await, json!(["old 1", "old 2"]));
    assert_eq!(texts(&next.claim("bob").await, room).await, json!(["old 2"]));
}

#[test]
fn an_account_that_the_source_has_erased_since_can_not_be_claimed() {
    let (server, next) = (Server::start(&[]), Server::start(&[]));
    server.write_archive(&[message(1, "bob", json!({}))]);
    server.import(OWN);
    let transfer = |name| {
        server.admin(&["export", name], "");
        next.import(&[server.folder().join(name).to_str().unwrap()]);
    };
    transfer("before.zip");
    server.admin(&["erase-user", "bob", "--yes"], "");
    transfer("after.zip");
    assert!(next.admin_error(&["claim-links", "bob"], "").contains("deactivated"));
}

#[tokio::test]
async fn the_manuals_archive_fills_a_backend_by_its_own_ids_without_events() {
    let (server, next) = (Server::start(&[]), Server::start(&[]));
    let manual =
        fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/archive-format.md"))
            .unwrap();
    server.write_file("own.jsonl", manual.split("```jsonl\n").nth(2).unwrap().split("```").next().unwrap());
    assert!(server.admin_error(&["import", "own.jsonl"], "").contains("there is no backend"));
    let (_, key) = (create_key(&server), create_key(&next));
    server.import(OWN);
    server.user("stranger").await;
    server.admin(&["export", "shop.zip", "--backend", "shop"], "");
    assert_eq!(next.import(&[server.folder().join("shop.zip").to_str().unwrap()])["users"], 1);
    let ask = async |request: &str, body: Value| ask_until_done(&next, &key, request, &body).await;
    assert_eq!(ask("GET /v1/backend/rooms/order-17", json!({})).await["trusted"]["status"], "shipped");
    let entries = ask("GET /v1/backend/rooms/order-17/entries", json!({})).await.to_string();
    assert!(
        entries.contains("Where is my parcel?") && entries.contains("Your order has shipped."),
        "{entries}"
    );
    let deleted = message(4, "42", json!({ "room": "order-17", "deleted": true }));
    next.write_file(
        "own.jsonl",
        &format!("{}{deleted}\n", fs::read_to_string(server.folder().join("own.jsonl")).unwrap()),
    );
    next.import(OWN);
    let entries = ask("GET /v1/backend/rooms/order-17/entries", json!({})).await.to_string();
    assert!(entries.contains(r#""type":"deletion""#), "{entries}");
    ask("PUT /v1/backend/rooms/order-17/messages/3", json!({ "text": "Thanks", "from": 42 })).await;
    let events = within("an event", async {
        loop {
            match ask("GET /v1/backend/feed", json!({})).await["events"].take() {
                Value::Array(events) if !events.is_empty() => return events,
                _ => tokio::time::sleep(POLL).await,
            }
        }
    });
    assert_eq!(events.await[0]["body"]["text"], "Thanks");
}
