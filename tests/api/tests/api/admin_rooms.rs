//! What administrators see of rooms, and do to them.

use actors::Clock;
use operations::Policy;
use serde_json::{Value, json};

use crate::support::{
    administrators::column,
    rest::{server, server_with_policy, server_with_search},
};

#[tokio::test]
async fn the_list_has_owners_size_and_last_activity_but_no_messages() {
    let server = server().await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    server.new_member(&ann, room, "bob").await;
    server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    server.clock.advance(5_000);
    server.send_message(&ann, room, "a secret").await;
    let found = server.admin_get(&boss, "rooms?q=VEN").await["items"].take();
    assert_eq!([column(&found, "/name"), column(&found, "/owners/0/name")], [["Ovens"], ["ann"]]);
    assert_eq!([&found[0]["member_count"], &found[0]["last_activity"]], [2, server.clock.now()]);
    assert!(!found.to_string().contains("secret"));
}

#[tokio::test]
async fn direct_rooms_and_group_conversations_do_not_exist_for_administrators() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    let (bob, cleo) = (server.sign_up("bob").await, server.sign_up("cleo").await);
    let direct = server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.json();
    let group =
        server.put("/v1/groups").by(&ann).json(json!({ "users": [bob.id, cleo.id] })).send().await.json();
    assert_eq!(server.admin_get(&boss, "rooms").await["items"], json!([]));
    for room in [&direct, &group].map(|room| room["id"].as_str().unwrap()) {
        let requests =
            ["GET rooms/ID", "PUT rooms/ID/members/ME", "PUT rooms/ID/owner", "PUT rooms/ID/archived"];
        for request in requests.into_iter().chain([
            "PUT rooms/ID/retention",
            "POST rooms/ID/delete",
            "GET rooms/ID/members",
            "DELETE rooms/ID/members/ME",
        ]) {
            let request = request.replace("ID", room).replace("ME", &boss.id.to_string());
            server
                .administer(&boss, &request, json!({ "user": boss.id, "archived": true }))
                .await
                .refused("not_found");
        }
        server
            .administer(&boss, "PATCH settings", json!({ "default_rooms": [room] }))
            .await
            .refused("invalid");
        server.post("/v1/invites").by(&boss).json(json!({ "rooms": [room] })).send().await.refused("invalid");
        let command = actors::rooms::AdminCommand::Add(boss.id);
        assert!(server.actors.rooms.administer(room.parse().unwrap(), boss.id, command).await.is_err());
    }
}

#[tokio::test]
async fn members_see_that_an_administrator_has_entered_and_changed_the_owner() {
    let server = server().await;
    let (boss, (ann, room), eve) =
        (server.administrator("boss").await, server.ann_and_room().await, server.sign_up("eve").await);
    server.get(&format!("/v1/rooms/{room}/entries")).by(&boss).send().await.refused("not_found");
    server.moderate(&ann, room, eve.id, "ban").await.expect(204);
    server
        .administer(&boss, &format!("PUT rooms/{room}/members/{}", eve.id), json!({}))
        .await
        .refused("conflict");
    server
        .administer(&boss, &format!("PUT rooms/{room}/owner"), json!({ "user": boss.id }))
        .await
        .expect(204);
    let entries = server.entries_of_kind(&ann, room, "membership").await;
    let marked: Vec<&Value> =
        entries.iter().map(|entry| &entry["body"]).filter(|body| body["by_administrator"] == true).collect();
    let expected = [
        json!({ "user": boss.id, "change": "joined", "by_administrator": true }),
        json!({ "user": boss.id, "change": "role", "role": "owner", "by_administrator": true }),
        json!({ "user": ann.id, "change": "role", "role": "admin", "by_administrator": true }),
    ];
    assert_eq!(marked, expected.each_ref());
}

#[tokio::test]
async fn an_archived_room_is_read_only_and_searchable_also_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let first = server_with_search(folder.path()).await;
    let (boss, (ann, room)) = (first.administrator("boss").await, first.ann_and_room().await);
    first.change_room(&ann, room, json!({ "slow_mode_s": 30 })).await;
    let (seq, hook) =
        (first.send_message(&ann, room, "sourdough").await, first.create_hook(&ann, room).await);
    let archive = format!("PUT rooms/{room}/archived");
    first.administer(&boss, &archive, json!({ "archived": true })).await.expect(204);
    let found = async {
        while !first
            .get("/v1/search?q=sourdough")
            .by(&ann)
            .send()
            .await
            .expect(200)
            .text
            .contains("sourdough")
        {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(crate::support::PATIENCE, found).await.unwrap();
    let next = server_with_policy(first.store.clone(), Policy::default()).await;
    next.random.seek(1_000);
    for server in [&first, &next] {
        for (kind, target) in
            [("message", None), ("edit", Some(seq)), ("reaction", Some(seq)), ("deletion", Some(seq))]
        {
            let entry = json!({ "kind": kind, "target": target, "body": { "text": "rye", "emoji": "🍞" } });
            server.send_entry(&ann, room, entry).await.refused("forbidden");
        }
        server.put(&format!("/v1/rooms/{room}/pins/{seq}")).by(&ann).send().await.refused("forbidden");
        server
            .patch(&format!("/v1/rooms/{room}"))
            .by(&ann)
            .json(json!({ "topic": "Rye" }))
            .send()
            .await
            .refused("forbidden");
        server.begin_upload(&ann, room, "rye.txt", 3).await.refused("forbidden");
        server.post(&hook).json(json!({ "text": "rye" })).send().await.expect(403);
        let listed = server.get("/v1/rooms").by(&ann).send().await.json()["items"][0].take();
        assert_eq!([&listed["archived"], &listed["slow_mode_s"]], [&json!(true), &json!(30)]);
    }
    next.administer(&boss, &archive, json!({ "archived": false })).await.expect(204);
    next.send_message(&ann, room, "rye").await;
}

#[tokio::test]
async fn retention_is_set_and_removed_and_zero_is_refused() {
    let server = server().await;
    let (boss, (_, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let set = async |retention| {
        server
            .administer(&boss, &format!("PUT rooms/{room}/retention"), json!({ "retention": retention }))
            .await
    };
    assert_eq!(
        set(json!({ "max_age_days": 0, "max_entries": 0 })).await.fields(),
        ["max_age_days", "max_entries"]
    );
    for retention in [json!({ "max_age_days": 30 }), json!({}), Value::Null] {
        set(retention.clone()).await.expect(204);
        assert_eq!(server.admin_get(&boss, &format!("rooms/{room}")).await["retention"], retention);
    }
}

#[tokio::test]
async fn the_activity_log_is_filtered_by_person_and_room_and_has_names() {
    let server = server().await;
    let (boss, (ann, room), bob) =
        (server.administrator("boss").await, server.ann_and_room().await, server.sign_up("bob").await);
    let other = server.create_room(&ann, json!({ "name": "Garden", "visibility": "public" })).await;
    for (room, user) in [(room, &bob), (other, &bob), (room, &boss)] {
        server
            .administer(&boss, &format!("PUT rooms/{room}/members/{}", user.id), json!({}))
            .await
            .expect(204);
    }
    let log =
        server.get(&format!("/v1/activity?about=bob&room={room}")).by(&boss).send().await.expect(200).json();
    let words =
        ["/actor_name", "/action", "/user_name", "/room_name"].map(|pointer| column(&log["items"], pointer));
    assert_eq!(words.concat(), ["boss", "member.added", "bob", "Ovens"]);
}
