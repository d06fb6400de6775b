//! The operator decides in a plan what the people and rooms of an archive become.

use std::fs;

use client::rest::HttpMethod;
use serde_json::{Value, json};

use super::{OWN, assert_notes, may_read, post, texts};
use crate::support::{
    PASSWORD, Server,
    administrators::{ask, done},
    imports::{MATTERMOST, SLACK, message, transcript},
};

/// Writes the plan of an archive to `plan.csv`, with these values of `becomes`, `new_name`, `new_email` and `existing` for some ids.
pub(super) fn write_plan(server: &Server, archive: &str, changes: &[(&str, &str)]) -> String {
    let output = server.output(&["admin", "import", archive, "--dry-run", "--write-plan", "-"], "");
    let draft = String::from_utf8(output.stdout).unwrap();
    let edited =
        draft.lines().map(|line| match changes.iter().find(|(id, _)| line.starts_with(&format!("{id},"))) {
            Some((id, cells)) => format!("{id},,,,{cells}\n"),
            None => format!("{line}\n"),
        });
    server.write_file("plan.csv", &String::from_iter(edited));
    draft
}

fn room(id: &str, kind: &str) -> Value {
    json!({ "type": "room", "id": id, "name": id, "kind": kind, "members": [{ "user": "ann", "role": "owner" }, { "user": "bob" }] })
}

#[tokio::test]
async fn an_unchanged_plan_does_what_no_plan_does_also_before_a_zip_in_a_pipe() {
    for sample in [SLACK, MATTERMOST] {
        let server = Server::start(&[]);
        let write = [sample.path, "--dry-run", "--write-plan", "plan.csv"];
        let mut forecast = server.import(&write);
        assert!(server.admin_error(&[&["import"], &write[..]].concat(), "").contains("exists already"));
        sample.zip(&server);
        let both =
            ["plan.csv", "sample.zip"].map(|name| fs::read(server.folder().join(name)).unwrap()).concat();
        fs::write(server.folder().join("both"), both).unwrap();
        let mut import = server.command(&["admin", "import", "-", "--plan", "-"]);
        let output = import.stdin(fs::File::open(server.folder().join("both")).unwrap()).output().unwrap();
        let totals: Value =
            serde_json::from_str(str::from_utf8(&output.stdout).unwrap().lines().last().expect("the totals"))
                .unwrap();
        assert_eq!(totals["messages"], forecast["messages"].take());
        assert_eq!(transcript(&server.claim("fern").await).await, sample.expected);
        assert_eq!(server.import(&[sample.path, "--plan", "plan.csv"])["messages"], 0);
    }
}

#[tokio::test]
async fn a_plan_resolves_collisions_and_gives_more_readers_only_if_that_is_confirmed() {
    let server = Server::start(&[]);
    let account = json!({ "name": "kim", "password": PASSWORD, "email": "ANN@example.org" });
    server.rest().fetch::<Value>(HttpMethod::POST, "/v1/accounts", Some(account)).await.unwrap();
    let kim = server.rest().sign_in("kim", PASSWORD).await.unwrap();
    done(&kim, "POST /v1/rooms", json!({ "name": "General", "visibility": "public" })).await;
    let general = server.room_named("General");
    server.write_archive(&[
        json!({ "type": "user", "id": "ann", "name": "ann", "full_name": "=1+1", "email": "ann@example.org" }),
        json!({ "type": "user", "id": "gil", "name": "gil", "kind": "guest" }),
        room("general", "public"),
        room("hr", "private"),
        message(1, "ann", json!({ "room": "general" })),
        message(2, "bob", json!({})),
        message(3, "bob", json!({ "room": "hr" })),
    ]);
    assert_notes(
        &server.import(&["own.jsonl", "--dry-run"]),
        &["ann (here: kim)", "two rooms with this name"],
    );

    let planned = ["import", "own.jsonl", "--plan", "plan.csv"];
    for (id, cells, reason) in [
        ("person:ann", "existing,,,kim", "kim reads the rooms and conversations of the archive's ann"),
        ("person:ann", "member,,eve@example.org,", "goes to eve@example.org instead of ann@example.org"),
        ("person:gil", "member,,,", "the guest gil becomes a member"),
        ("room:plans", "public,,,", "--allow-more-readers"),
        ("room:hr", "existing,,,general", "the readers of hr and of the existing room General"),
        ("room:hr", "privat,,,", "has to be one of: public, private, existing, skip"),
        ("room:hr", "private,,,General", "but `becomes` is private"),
        ("person:bob", "member,kim,,", "the name kim is taken"),
        ("person:bob", "member,gil,,", "the name gil is taken"),
        ("person:bob", "member,,ann@example.org,", "the address of somebody else"),
        ("person:bob", "existing,,,nobody", "no member or guest"),
    ] {
        write_plan(&server, "own.jsonl", &[(id, cells)]);
        let error = server.admin_error(&planned, "");
        assert!(error.contains(reason), "{error}");
    }
    server.write_file(
        "plan.csv",
        &write_plan(&server, "own.jsonl", &[]).replace("room:hr,hr,", "room:hr,people,"),
    );
    assert!(server.admin_error(&planned, "").contains("put a change into `new_name`"));
    let edited =
        write_plan(&server, "own.jsonl", &[]).replace("general,,public,public", "general,,private,public");
    server.write_file("plan.csv", &edited);
    assert!(server.admin_error(&planned, "").contains("put a change into `becomes`"));
    server.write_file("plan.csv", "id,becomes,new_name,new_email,existing\nroom:other,skip");
    let error = server.admin_error(&planned, "");
    assert!(
        error.contains("room:hr has no row") && error.contains("row 2: the archive has no room:other"),
        "{error}"
    );
    assert_eq!(server.admin(&["list-users"], "").len(), 1);

    let changes = [
        ("person:ann", "existing,,,kim"),
        ("person:bob", "guest,robert,bob@example.org,"),
        ("room:general", "existing,,,General"),
        ("room:plans", "public,Pläne,,"),
        ("room:hr", "skip,,,"),
    ];
    let draft = write_plan(&server, "own.jsonl", &changes);
    assert!(draft.contains("person:ann,ann (=1+1),ann@example.org,member,member,,,kim,"), "{draft}");
    server.import(&["own.jsonl", "--plan", "plan.csv", "--allow-more-readers"]);
    // A later import without the plan keeps to it.
    assert_notes(&server.import(OWN), &["a room that a plan skips", "a private room that is public here"]);
    assert_eq!(server.admin(&["list-rooms"], "").len(), 2);
    assert_eq!(texts(&kim, general).await, json!(["old 1"]));
    let robert = server.claim("robert").await;
    assert_eq!(ask(&robert, "POST /v1/rooms", json!({ "name": "Mine" })).await.status, 403);
    assert!(may_read(&server.user("sam").await, server.room_named("Pläne")).await);

    let with_guest = json!({ "type": "room", "id": "general", "name": "general", "kind": "public", "members": [{ "user": "gil" }] });
    server
        .write_archive(&[with_guest, json!({ "type": "user", "id": "gil", "name": "gil", "kind": "guest" })]);
    assert_notes(&server.import(OWN), &["a plan can confirm them"]);
    assert!(!may_read(&server.claim("gil").await, general).await);
}

#[tokio::test]
async fn only_history_that_was_public_in_the_source_can_be_opened_later() {
    let mut server = Server::start(&[]);
    let names = ["closed", "reopened", "continued"];
    let mut records = Vec::from_iter(
        names.iter().flat_map(|name| [room(name, "public"), message(1, "ann", json!({ "room": name }))]),
    );
    records.push(message(1, "ann", json!({})));
    server.write_archive(&records);
    server.import(&["own.jsonl", "--private"]);
    let (ann, sam, [closed, reopened, continued]) =
        (server.claim("ann").await, server.user("sam").await, names.map(|name| server.room_named(name)));
    post(&ann, continued, "message", None, json!({ "text": "private" })).await;
    for room in [reopened, continued] {
        ann.fetch::<Value>(
            HttpMethod::PATCH,
            &format!("/v1/rooms/{room}"),
            Some(json!({ "visibility": "public" })),
        )
        .await
        .unwrap();
        done(&sam, &format!("POST /v1/rooms/{room}/join"), json!({})).await;
    }
    post(&ann, reopened, "message", None, json!({ "text": "public" })).await;
    assert_eq!(texts(&sam, reopened).await, json!(["public"]));

    assert!(
        server
            .admin_error(&["import", "own.jsonl", "--open", "plans"], "")
            .contains("was not public in the source")
    );
    let report =
        server.import(&["own.jsonl", "--open", "#Closed", "--open", "reopened", "--open", "continued"]);
    assert_notes(&report, &["people have written in it here while it was not public"]);
    for _ in 0..2 {
        let seen = [texts(&sam, closed).await, texts(&sam, reopened).await, texts(&sam, continued).await];
        assert_eq!(seen, [json!(["old 1"]), json!(["old 1", "public"]), json!([])]);
        server.kill();
        server.run();
    }
}
