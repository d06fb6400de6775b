//! Incoming webhooks. What each sender's body shows is tested in the crate `cards`.

use std::{fs, path::Path};

use futures_util::future::join_all;
use http::header;
use protocol::{limits, mentions::FREE_ROOM_MEMBERS};
use rookery_gateway::limits::Rate;
use rookery_gateway_rest::RestSettings;
use serde_json::json;

use crate::support::{
    programs::path_of,
    rest::{PICTURE, RestServer, TestResponse, lenient, server, server_with},
};

fn sample(name: &str) -> Vec<u8> {
    fs::read(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../crates/cards/fixtures").join(name)).unwrap()
}

async fn say(server: &RestServer, hook: &str, text: &str) -> TestResponse {
    server.post(hook).json(json!({ "text": text })).send().await
}

#[track_caller]
fn assert_word(response: &TestResponse, status: u16, word: &str) {
    assert_eq!((response.status.as_u16(), response.text.as_str()), (status, word));
    assert!(response.headers[header::CONTENT_TYPE].to_str().unwrap().starts_with("text/plain"));
}

#[tokio::test]
async fn each_sender_gets_the_answer_that_it_expects() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let hook = server.create_hook(&ann, room).await;
    let samples = [
        ("alertmanager-firing.json", Ok("OvenTooHot")),
        ("grafana-firing.json", Ok("OvenTooHot")),
        ("github-action.json", Ok("1a2b3c4d")),
        ("gitlab-pipeline.form", Ok("Pipeline")),
        ("gitlab-push.form", Ok("Heat slower")),
        ("jenkins.json", Ok("oven-firmware")),
        ("bad-json.json", Err("invalid_payload")),
        ("bad-no-payload.form", Err("invalid_payload")),
        ("bad-no-text.json", Err("no_text")),
        ("github-repository.json", Err("no_text")),
    ];
    for (name, expected) in samples {
        let kind =
            if name.ends_with(".form") { "application/x-www-form-urlencoded" } else { "application/json" };
        let before = server.entries_of_kind(&ann, room, "message").await.len();
        let response = server.post(&hook).header("content-type", kind).raw(sample(name)).send().await;
        let new = server.entries_of_kind(&ann, room, "message").await.split_off(before);
        assert_word(&response, if expected.is_ok() { 200 } else { 400 }, expected.err().unwrap_or("ok"));
        assert_eq!(new.len(), usize::from(expected.is_ok()), "{name}");
        assert!(
            new.iter().all(|one| one["body"]["text"].as_str().unwrap().contains(expected.unwrap())),
            "{name}: {new:?}"
        );
    }
    let github = |event| {
        server
            .post(&format!("{hook}/github"))
            .header("x-github-event", event)
            .raw(sample("github-repository.json"))
    };
    assert_word(&github("push").send().await, 200, "ok");
    assert_word(&github("an_event_of_next_year").send().await, 200, "ok");
    let messages = server.entries_of_kind(&ann, room, "message").await;
    let text = protocol::markup::plain(messages.last().unwrap()["body"]["text"].as_str().unwrap());
    assert!(messages.len() == 7 && text.starts_with("fern pushed 1 commit to main of bakery/oven"), "{text}");
}

#[tokio::test]
async fn the_author_is_a_bot_with_name_and_picture_that_only_the_room_knows() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    say(&server, &server.create_hook(&ann, room).await, "Hot").await.expect(200);
    let bot = server.entries_of_kind(&ann, room, "message").await[0]["from"].as_str().unwrap().to_owned();
    let bob = server.new_member(&ann, room, "bob").await;
    server.put(&format!("/v1/bots/{bot}/avatar")).by(&bob).raw(PICTURE).send().await.refused("forbidden");
    server.put(&format!("/v1/bots/{bot}/avatar")).by(&ann).raw(PICTURE).send().await.expect(200);
    let profile = server.get(&format!("/v1/users/{bot}")).by(&bob).send().await.expect(200).json();
    assert_eq!((&profile["display_name"], &profile["bot"]), (&json!("Alerts"), &json!(true)));
    assert!(profile["avatar"].is_string() && profile["disabled"].is_null(), "{profile}");
    assert_eq!(server.get("/v1/users?prefix=alerts").by(&bob).send().await.json()["items"], json!([]));
    let token = server.post(&format!("/v1/bots/{bot}/tokens")).by(&ann).json(json!({ "scopes": ["read"] }));
    token.send().await.refused("not_found");
}

#[tokio::test]
async fn an_address_ends_when_it_is_renewed_or_deleted_or_its_bot_or_room_is_gone() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (first, hooks) = (server.create_hook(&ann, room).await, format!("/v1/rooms/{room}/hooks"));
    let listed = server.get(&hooks).by(&ann).send().await.expect(200).json()["items"][0].clone();
    assert!(listed["url"].is_null(), "{listed}");
    let id = listed["id"].as_str().unwrap();
    let second =
        path_of(&server.post(&format!("{hooks}/{id}/renew")).by(&ann).send().await.expect(200).json()["url"]);
    assert_word(&say(&server, &first, "old").await, 404, "no_service");
    assert_word(&say(&server, &second, "new").await, 200, "ok");
    server.post(&format!("/v1/rooms/{room}/members/{id}/mute")).by(&ann).send().await.expect(204);
    assert_word(&say(&server, &second, "muted").await, 403, "action_prohibited");
    server.delete(&format!("{hooks}/{id}")).by(&ann).send().await.expect(204);
    assert_word(&say(&server, &second, "deleted").await, 404, "no_service");
    assert_eq!(server.get(&format!("/v1/rooms/{room}")).by(&ann).send().await.json()["member_count"], 1);
    let third = server.create_hook(&ann, room).await;
    server.delete(&format!("/v1/rooms/{room}")).by(&ann).send().await.expect(204);
    assert_word(&say(&server, &third, "gone").await, 404, "channel_not_found");
}

#[tokio::test]
async fn a_long_text_is_shortened_and_a_huge_request_is_refused() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let hook = server.create_hook(&ann, room).await;
    assert_word(&say(&server, &hook, &"ä\"".repeat(50_000)).await, 200, "ok");
    assert_word(&say(&server, &hook, &"x".repeat(1 << 20)).await, 400, "payload_too_large");
    let body = server.entries_of_kind(&ann, room, "message").await[0]["body"].to_string();
    assert!(body.len() > limits::BODY_BYTES / 2 && body.contains('…'), "{}", body.len());
}

#[tokio::test]
async fn a_large_push_of_github_is_posted() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let github = format!("{}/github", server.create_hook(&ann, room).await);
    let push = async |commits: usize, path: String| {
        let commit = json!({ "id": "1a2b3c4d", "message": "Merge", "modified": vec![path; 8] });
        let event = json!({ "ref": "refs/heads/main", "commits": vec![commit; commits] });
        server.post(&github).header("x-github-event", "push").json(event).send().await
    };
    assert_word(&push(1_000, "long/path/".repeat(25)).await, 200, "ok");
    assert_eq!(server.entries_of_kind(&ann, room, "message").await.len(), 1);
}

#[tokio::test]
async fn a_flood_gets_503_and_takes_nothing_from_others_at_its_address() {
    let (auth, rest) = lenient();
    let (per_hook, per_address) = (Rate { per_second: 1, burst: 2 }, Rate { per_second: 1, burst: 20 });
    let server = server_with(auth, RestSettings { per_hook, per_address, ..rest }).await;
    let (ann, room) = server.ann_and_room().await;
    let (flooded, other) = (server.create_hook(&ann, room).await, server.create_hook(&ann, room).await);
    for number in 0..100 {
        let response = say(&server, &flooded, "again").await;
        if number >= per_hook.burst {
            assert_word(&response, 503, "rate_limited");
            assert_eq!(response.headers[header::RETRY_AFTER], "1");
        }
    }
    assert_word(&say(&server, &other, "still here").await, 200, "ok");
    assert_eq!(server.entries_of_kind(&ann, room, "message").await.len(), 3);
    server.clock.advance(1_000);
    assert_word(&say(&server, &flooded, "later").await, 200, "ok");
}

#[tokio::test]
async fn an_alert_for_everybody_arrives_also_where_it_may_not_mention_them() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let hook = server.create_hook(&ann, room).await;
    assert_word(&say(&server, &hook, "<!channel> fire").await, 200, "ok");
    for number in 0..FREE_ROOM_MEMBERS {
        server.new_member(&ann, room, &format!("member{number}")).await;
    }
    assert_word(&say(&server, &hook, "<!channel> <@ann> fire").await, 200, "ok");
    let messages = server.entries_of_kind(&ann, room, "message").await;
    let mentions: Vec<_> =
        messages.iter().map(|message| message["body"]["mentions"]["room"] == true).collect();
    assert_eq!(mentions, [true, false]);
    assert_eq!(messages[1]["body"]["mentions"]["users"], json!([ann.id]));
}

#[tokio::test]
async fn a_direct_room_has_no_webhooks() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.json();
    let hooks = format!("/v1/rooms/{}/hooks", room["id"].as_str().unwrap());
    server.post(&hooks).by(&ann).json(json!({ "name": "Alerts" })).send().await.refused("forbidden");
}

#[tokio::test]
async fn an_alert_mentions_members_by_id_and_by_name_also_in_slow_mode() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (bob, eve) = (server.new_member(&ann, room, "bob").await, server.sign_up("eve").await);
    let hook = server.create_hook(&ann, room).await;
    server.change_room(&ann, room, json!({ "slow_mode_s": 60 })).await;
    assert_word(&say(&server, &hook, &format!("<@{}> <@{}>", bob.id, eve.id)).await, 200, "ok");
    assert_word(&say(&server, &format!("{hook}/slack"), "<@Ann> <@nobody>").await, 200, "ok");
    let messages = server.entries_of_kind(&ann, room, "message").await;
    assert_eq!(messages[0]["body"], json!({ "text": "@bob @eve", "mentions": { "users": [bob.id] } }));
    assert_eq!(messages[1]["body"], json!({ "text": "@ann @nobody", "mentions": { "users": [ann.id] } }));
}

#[tokio::test]
async fn a_webhook_whose_bot_was_removed_or_muted_says_so_and_can_be_restored() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (hook, hooks) = (server.create_hook(&ann, room).await, format!("/v1/rooms/{room}/hooks"));
    let listed = async || server.get(&hooks).by(&ann).send().await.json()["items"][0].clone();
    let bot = listed().await["bot"].as_str().unwrap().to_owned();
    for (action, state) in [("kick", "removed"), ("ban", "removed"), ("mute", "muted")] {
        server.moderate(&ann, room, &bot, action).await.expect(204);
        assert_eq!(listed().await["state"], state);
        let restored = server.post(&format!("{hooks}/{bot}/restore")).by(&ann).send().await.expect(200);
        assert_eq!(restored.json()["state"], "active");
        assert_word(&say(&server, &hook, "Back").await, 200, "ok");
    }
}

#[tokio::test]
async fn every_spelling_of_an_address_has_the_same_limit() {
    let (auth, mut rest) = lenient();
    rest.per_hook = rookery_gateway::limits::Rate { per_second: 1, burst: 1 };
    let server = server_with(auth, rest).await;
    let (ann, room) = server.ann_and_room().await;
    let hook = server.create_hook(&ann, room).await;
    let (start, last) = hook.split_at(hook.len() - 1);
    assert_word(&say(&server, &format!("{start}%{:x}", last.as_bytes()[0]), "One").await, 200, "ok");
    assert_word(&say(&server, &hook, "Two").await, 503, "rate_limited");
}

#[tokio::test]
async fn webhooks_do_not_count_as_people() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    for _ in 0..FREE_ROOM_MEMBERS {
        server.create_hook(&ann, room).await;
    }
    let everybody = json!({ "kind": "message", "body": { "text": "@room", "mentions": { "room": true } } });
    server.send_entry(&bob, room, everybody).await.expect(201);
    let hooks = server.get(&format!("/v1/rooms/{room}/hooks")).by(&ann).send().await.json();
    let set_role = async |user: &str, role| {
        server
            .put(&format!("/v1/rooms/{room}/members/{user}/role"))
            .by(&ann)
            .json(json!({ "role": role }))
            .send()
            .await
    };
    set_role(hooks["items"][0]["bot"].as_str().unwrap(), "owner").await.expect(204);
    set_role(&ann.id.to_string(), "member").await.refused("conflict");
    let leave = async |user| server.post(&format!("/v1/rooms/{room}/leave")).by(user).send().await;
    leave(&ann).await.refused("conflict");
    leave(&bob).await.expect(204);
    leave(&ann).await.expect(204);
}

#[tokio::test]
async fn a_report_keeps_the_words_of_cards() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bot = server.create_bot(&ann, "troll", json!({ "scopes": ["write"] })).await;
    server.add_bot(&ann, &bot, room).await;
    let cards =
        json!([{ "colour": "#ff0000", "title": { "text": "Insult" }, "fields": [{ "value": "Threat" }] }]);
    let body = json!({ "text": "a".repeat(5_000), "cards": cards, "sender": { "name": "The boss" } });
    let seq =
        server.send_entry(&bot, room, json!({ "kind": "message", "body": body })).await.json()["seq"].clone();
    server.post(&format!("/v1/rooms/{room}/entries/{seq}/report")).by(&ann).send().await.expect(204);
    let reports = server.get(&format!("/v1/rooms/{room}/reports")).by(&ann).send().await.json();
    let mut lines: Vec<_> = reports["items"][0]["text"].as_str().unwrap().lines().collect();
    lines.sort_unstable();
    assert_eq!(lines, ["Insult", "The boss", "Threat", &"a".repeat(5_000)]);
}

#[tokio::test]
async fn simultaneous_requests_do_not_exceed_a_limit() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bot = server.create_bot(&ann, "first", json!({ "scopes": ["read"] })).await;
    for (path, left) in [
        ("/v1/bots".to_owned(), 19),
        (format!("/v1/bots/{}/tokens", bot.id), 19),
        (format!("/v1/rooms/{room}/hooks"), 50),
        (format!("/v1/rooms/{room}/commands"), 50),
        (format!("/v1/rooms/{room}/outgoing-hooks"), 50),
    ] {
        let create = |number| {
            let wish =
                json!({ "name": format!("name{number}"), "scopes": ["read"], "url": "http://127.0.0.1:9/" });
            server.post(&path).by(&ann).send_known(wish)
        };
        for number in 0..left - 2 {
            create(number).await.expect(201);
        }
        let statuses = join_all((left..left + 6).map(create)).await;
        assert_eq!(statuses.iter().filter(|response| response.status == 201).count(), 2, "{path}");
    }
    let members = server.get(&format!("/v1/rooms/{room}")).by(&ann).send().await.json();
    assert_eq!(members["member_count"], 101, "the bots of refused requests have left");
}

#[tokio::test]
async fn a_sender_for_discord_that_waits_gets_json() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let hook = server.create_hook(&ann, room).await;
    let posted =
        server.post(&format!("{hook}?wait=True")).json(json!({ "content": "Up" })).send().await.expect(200);
    assert_eq!(
        posted.json()["id"],
        server.entries_of_kind(&ann, room, "message").await[0]["seq"].to_string()
    );
}

#[tokio::test]
async fn kicking_a_member_who_has_left_stops_their_webhook() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    let role = server.put(&format!("/v1/rooms/{room}/members/{}/role", bob.id)).by(&ann);
    role.json(json!({ "role": "admin" })).send().await.expect(204);
    let hook = server.create_hook(&bob, room).await;
    server.post(&format!("/v1/rooms/{room}/leave")).by(&bob).send().await.expect(204);
    server.post(&hook).json(json!({ "text": "left" })).send().await.expect(200);
    server.moderate(&ann, room, bob.id, "kick").await.expect(204);
    server.post(&hook).json(json!({ "text": "kicked" })).send().await.expect(403);
    assert_eq!(server.entries_of_kind(&ann, room, "message").await.len(), 1);
}
