//! An import is corrected by the next one, undone, or repeated after a restore.

use client::rest::HttpMethod;
use serde_json::{Value, json};

use super::{OWN, assert_notes, items, may_read, plans::write_plan, post, texts};
use crate::support::{
    PASSWORD, Server,
    administrators::done,
    imports::{MATTERMOST, MORNING, SLACK, get, message, transcript},
};

const UNDO: &[&str] = &["own.jsonl", "--undo", "--yes"];

fn user(name: &str) -> Value {
    json!({ "type": "user", "id": name, "name": name })
}

fn room(id: &str, kind: &str, members: &[&str]) -> Value {
    let members = Vec::from_iter(members.iter().map(|user| json!({ "user": user, "role": "owner" })));
    json!({ "type": "room", "id": id, "name": id, "kind": kind, "members": members })
}

fn names(server: &Server) -> Vec<Value> {
    server.admin(&["list-users"], "").iter().map(|user| user["name"].clone()).collect()
}

fn restore(server: &mut Server) {
    server.kill();
    server.admin(&["restore", "backup.db", "--in-place"], "");
    server.run();
}

#[tokio::test]
async fn a_sample_is_undone_completely_and_arrives_again() {
    for sample in [SLACK, MATTERMOST] {
        let mut server = Server::start(&[]);
        let first = server.import(&[sample.path]);
        let (before, claim) = (names(&server), server.claim_request("fern"));
        let unconfirmed = server.output(&["admin", "import", sample.path, "--undo"], "");
        assert!(!unconfirmed.status.success() && unconfirmed.stdout.starts_with(b"{"), "{unconfirmed:?}");
        let mut forecast = server.import(&[sample.path, "--undo", "--dry-run"]);
        assert_eq!(names(&server), before);
        server.admin(&["backup", "backup.db"], "");
        forecast["dry_run"] = false.into();
        assert_eq!(server.import(&[sample.path, "--undo", "--yes"]), forecast);
        assert_eq!(
            [&forecast["removed_rooms"], &forecast["removed_users"]],
            [&first["rooms"], &first["users"]]
        );
        // The backup has the import. The restore undoes it again, and loses the second one.
        assert_eq!(server.import(&[sample.path]), first);
        restore(&mut server);
        assert_eq!(server.try_claim(&claim).await, 404);
        assert_eq!(server.import(&[sample.path])["messages"], first["messages"]);
        assert_eq!(names(&server), before);
        assert_eq!(transcript(&server.claim("fern").await).await, sample.expected);
    }
}

#[tokio::test]
async fn undoing_keeps_what_people_have_done_here() {
    let server = Server::start(&[]);
    let mut records = Vec::from_iter(["cleo", "dan", "eve", "fay", "gus"].map(user));
    records.extend([
        room("written", "private", &["ann", "bob", "cleo"]),
        message(1, "bob", json!({ "room": "written" })),
        room("thinned", "private", &["ann"]),
        message(2, "ann", json!({ "room": "thinned" })),
        room("erased", "private", &["ann", "eve"]),
        message(3, "eve", json!({ "room": "erased" })),
        room("banned", "private", &["ann"]),
        room("deleted", "private", &["ann"]),
        message(4, "gus", json!({})),
    ]);
    server.write_archive(&records);
    server.import(OWN);
    let (ann, written, thinned) =
        (server.claim("ann").await, server.room_named("written"), server.room_named("thinned"));
    post(&ann, written, "message", None, json!({ "text": "new" })).await;
    post(&ann, thinned, "deletion", items(&ann, thinned).await[0]["seq"].as_u64(), json!({})).await;
    let fay = server.admin(&["list-users", "fay"], "")[0]["user"].as_str().unwrap().to_owned();
    done(&ann, &format!("POST /v1/rooms/{}/members/{fay}/ban", server.room_named("banned")), json!({})).await;
    server.admin(&["delete-room", &server.room_named("deleted").to_string(), "--yes"], "");
    server.admin(&["erase-user", "eve", "--yes"], "");
    server.admin(&["disable", "dan"], "");

    let report = server.import(UNDO);
    assert_eq!(
        [&report["removed_rooms"], &report["kept_rooms"], &report["removed_users"]],
        [1, 4, 2],
        "{report}"
    );
    assert_notes(
        &report,
        &[
            "it is claimed",
            "was written in it here",
            "disabled here",
            "erased here",
            "an author in a room that is kept",
        ],
    );
    assert_eq!(names(&server), ["ann", "bob", "fay"]);
    assert_eq!(
        get(&ann, &format!("/v1/rooms/{written}/members")).await["items"].as_array().unwrap().len(),
        2
    );
    assert_eq!(server.import(UNDO)["removed_users"], 0);

    let report = server.import(OWN);
    assert_eq!([&report["users"], &report["rooms"], &report["messages"]], [2, 1, 1], "{report}");
    assert_eq!(names(&server), ["ann", "bob", "cleo", "fay", "gus"]);
    assert_eq!(texts(&server.claim("cleo").await, written).await, json!(["old 1", "new"]));
}

#[tokio::test]
async fn a_wrong_plan_is_undone_also_in_rooms_that_can_not_be_removed() {
    let server = Server::start(&[]);
    let (kim, max, sam) = (server.user("kim").await, server.user("max").await, server.user("sam").await);
    done(&kim, "POST /v1/rooms", json!({ "name": "Board", "visibility": "private" })).await;
    let board = server.room_named("Board");
    post(&kim, board, "message", None, json!({ "text": "own" })).await;
    server.write_archive(&[
        room("dm", "direct", &["ann", "bob"]),
        message(1, "ann", json!({ "room": "dm" })),
        message(2, "bob", json!({})),
    ]);
    let import = |bob: &str| {
        let changes = [
            ("person:ann", "existing,,,kim"),
            ("person:bob", &format!("existing,,,{bob}")),
            ("room:plans", "existing,,,Board"),
        ];
        write_plan(&server, "own.jsonl", &changes);
        server.import(&["own.jsonl", "--plan", "plan.csv", "--allow-more-readers"])
    };
    for (name, right, wrong) in [("max", &max, &sam), ("sam", &sam, &max), ("max", &max, &sam)] {
        assert_eq!(import(name)["messages"], 2);
        let (seen, hidden) = (transcript(right).await, transcript(wrong).await);
        assert!(
            seen.matches("old ").count() == 2 && !hidden.contains("old ") && !may_read(wrong, board).await,
            "{seen}{hidden}"
        );
        assert_eq!(server.import(UNDO)["emptied_rooms"], 2);
    }
    import("max");
    post(&kim, board, "message", None, json!({ "text": "Who are you?" })).await;
    assert_notes(&server.import(UNDO), &["(see --include)", "ann, bob (here: Board)"]);
    assert!(may_read(&max, board).await);
    assert_eq!(server.import(&[UNDO, &["--include", "plans"]].concat())["emptied_rooms"], 1);
    assert!(!may_read(&max, board).await);
    assert_eq!(texts(&kim, board).await, json!(["own", null, null, null, null, "Who are you?"]));
}

#[tokio::test]
async fn a_repaired_or_changed_record_corrects_an_unclaimed_account() {
    let server = Server::start(&[]);
    let import = |fields: Value| {
        let mut fern = json!({ "type": "user", "id": "fern", "name": "fern" });
        fern.as_object_mut().unwrap().extend(fields.as_object().cloned().unwrap());
        server.write_archive(&[fern, message(1, "fern", json!({}))]);
        server.import(OWN);
        names(&server)
    };
    assert_eq!(import(json!({ "disabled": "never" })), ["ann", "bob"]);
    assert_eq!(import(json!({})), ["ann", "bob", "fern"]);
    server.admin(&["rename", "fern", "--name", "chosen"], "");
    assert_eq!(import(json!({ "email": "fern@example.org" })), ["ann", "bob", "chosen"]);
    assert_eq!(server.admin(&["claim-links", "chosen"], "")[0]["email"], "fern@example.org");
    assert_eq!(import(json!({ "name": "field" })), ["ann", "bob", "field"]);
    server.claim("field").await;
    assert_eq!(import(json!({ "name": "later" })), ["ann", "bob", "field"]);
    assert!(transcript(&server.claim("ann").await).await.contains("field: old 1"));
}

#[tokio::test]
async fn a_renamed_user_of_mattermost_keeps_their_account_and_their_messages() {
    let server = Server::start(&[]);
    let import = |name: &str, email: &str, newcomer: &str, options: &[&str]| {
        let user = |name, email| {
            (
                "user",
                json!({ "username": name, "email": email, "teams": [{ "name": "t", "channels": [{ "name": "plans" }] }] }),
            )
        };
        let reactions = json!([{ "user": name, "emoji_name": "tada" }]);
        let records = [
            ("channel", json!({ "team": "t", "name": "plans" })),
            user("fern", "fern@example.org"),
            user(name, email),
            user(newcomer, "new@example.org"),
            (
                "post",
                json!({ "team": "t", "channel": "plans", "user": name, "create_at": MORNING, "message": "Hi", "reactions": reactions }),
            ),
            (
                "direct_post",
                json!({ "channel_members": ["fern", name], "user": "fern", "create_at": MORNING, "message": "Psst" }),
            ),
        ];
        let lines =
            records.iter().map(|&(kind, ref record)| format!("\n{}", json!({ "type": kind, kind: record })));
        server.write_file(
            "own.jsonl",
            &format!("{}{}", json!({ "type": "version", "version": 1 }), String::from_iter(lines)),
        );
        let report = server.import(&[OWN, options].concat());
        ["users", "messages", "reactions"].map(|count| report[count].as_u64().unwrap())
    };
    assert_eq!(import("moss", "moss@example.org", "", &[]), [2, 2, 1]);
    assert_eq!(import("field", "moss@example.org", "", &[]), [0; 3]);
    assert_eq!(import("meadow", "other@example.org", "", &["--map", "meadow=moss"]), [0; 3]);
    assert_eq!(import("meadow", "other@example.org", "", &[]), [0; 3]);
    for new_users in [1, 0] {
        assert_eq!(import("meadow", "other@example.org", "moss", &[]), [new_users, 0, 0]);
    }
    assert!(transcript(&server.claim("meadow").await).await.contains("Psst"));
    assert!(!transcript(&server.claim("moss").await).await.contains("Psst"));
}

#[tokio::test]
async fn repeating_a_lost_import_brings_nothing_back() {
    let mut server = Server::start(&[]);
    let (_, bob) = (server.user("ann").await, server.user("bob").await);
    let mut records = Vec::from_iter(["leaver", "visitor", "quitter"].map(user));
    records.extend([room("open", "public", &["ann", "quitter"]), room("gone", "public", &["ann"])]);
    records.extend([message(1, "ann", json!({})), message(2, "ann", json!({}))]);
    server.write_archive(&records);
    server.admin(&["backup", "backup.db"], "");
    let import = |server: &Server| server.import(&["own.jsonl", "--map", "ann=ann", "--map", "bob=bob"]);
    import(&server);
    let sign_in = async |server: &Server, name| server.rest().sign_in(name, PASSWORD).await.unwrap();
    let (ann, [plans, open, gone]) =
        (sign_in(&server, "ann").await, ["plans", "open", "gone"].map(|name| server.room_named(name)));
    post(&ann, plans, "deletion", items(&ann, plans).await[0]["seq"].as_u64(), json!({})).await;
    done(&ann, &format!("POST /v1/rooms/{plans}/members/{}/ban", bob.session().user.id), json!({})).await;
    done(&server.claim("quitter").await, &format!("POST /v1/rooms/{open}/leave"), json!({})).await;
    let private = Some(json!({ "visibility": "private" }));
    ann.fetch::<Value>(HttpMethod::PATCH, &format!("/v1/rooms/{open}"), private).await.unwrap();
    server.admin(&["delete-room", &gone.to_string(), "--yes"], "");
    server.admin(&["disable", "leaver"], "");
    server.admin(&["make-guest", "visitor"], "");

    restore(&mut server);
    assert_notes(&import(&server), &["deleted here before a restore", "a room that was deleted here"]);
    assert_eq!(texts(&sign_in(&server, "ann").await, plans).await, json!(["old 2"]));
    assert!(
        !may_read(&sign_in(&server, "bob").await, plans).await
            && !may_read(&server.claim("quitter").await, open).await
    );
    assert_eq!(names(&server), ["ann", "bob", "quitter", "visitor"]);
    assert_eq!(get(&server.claim("visitor").await, "/v1/me").await["guest"], true);
}

#[tokio::test]
async fn a_user_group_gets_its_members_again_after_an_undo_but_not_those_who_were_removed() {
    let server = Server::start(&[]);
    let boss = server.user("boss").await;
    server.admin(&["appoint", "boss"], "");
    let members =
        async || get(&boss, "/v1/user-groups").await["items"][0]["members"].as_array().unwrap().len();
    server.write_archive(&[json!({ "type": "user_group", "name": "design", "members": ["ann", "bob"] })]);
    for arguments in [&["own.jsonl"][..], UNDO, &["own.jsonl"]] {
        server.import(arguments);
    }
    assert_eq!(members().await, 2);

    done(&boss, "PUT /v1/admin/user-groups/design", json!({ "members": [] })).await;
    server.import(&["own.jsonl"]);
    assert_eq!(members().await, 0);
}
