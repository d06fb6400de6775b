//! Commands, and the answers of their programs.

use std::{collections::HashMap, future::pending};

use axum::{Json, extract::Query, response::IntoResponse};
use http::StatusCode;
use protocol::RoomId;
use serde_json::{Value, json};

use crate::support::{
    other_servers::{OtherServer, Received},
    programs::path_of,
    rest::{RestServer, SignedInUser, TestResponse, server},
};

struct Scene {
    server: RestServer,
    ann: SignedInUser,
    bob: SignedInUser,
    room: RoomId,
    runs: String,
    /// Does what the text of the command says.
    program: OtherServer,
}

fn form(request: &Received) -> HashMap<String, String> {
    Query::try_from_uri(&format!("/?{}", request.body).parse().unwrap()).unwrap().0
}

async fn scene() -> Scene {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    let program = OtherServer::start_at("127.0.0.1", async |request| match form(&request)["text"].as_str() {
        "to all" => Json(json!({ "response_type": "in_channel", "text": "*Done*" })).into_response(),
        "fail" => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
        "hang" => pending().await,
        "" => ().into_response(),
        _ => format!("Only for <@{}>", form(&request)["user_id"]).into_response(),
    });
    let (program, commands) = (program.await, format!("/v1/rooms/{room}/commands"));
    let wish = json!({ "name": "/Deploy", "url": program.url, "usage": "[branch]" });
    server.post(&commands).by(&ann).json(wish.clone()).send().await.expect(201);
    server.post(&commands).by(&ann).json(wish).send().await.refused("taken");
    Scene { server, ann, bob, room, runs: format!("{commands}/deploy/runs"), program }
}

impl Scene {
    async fn run(&self, text: &str) -> TestResponse {
        self.server.post(&self.runs).by(&self.bob).json(json!({ "text": text })).send().await
    }

    async fn messages(&self) -> Vec<Value> {
        self.server.entries_of_kind(&self.ann, self.room, "message").await
    }

    /// Posts to the `response_url` of the first run.
    async fn respond(&self, answer: Value) -> TestResponse {
        let url = path_of(&json!(form(&self.program.wait_for(1).await[0])["response_url"]));
        self.server.post(&url).json(answer).send().await
    }
}

#[tokio::test]
async fn the_program_gets_slacks_form_and_answers_one_person_or_the_room() {
    let scene = scene().await;
    let run = scene.run("main & ü=1").await.expect(201).json();
    assert_eq!(
        (&run["answers"], scene.messages().await.len()),
        (&json!([{ "text": "Only for @bob", "mentions": { "users": [scene.bob.id] } }]), 0)
    );
    let request = &scene.program.received()[0];
    let fields = ["command", "text", "user_name", "channel_name"].map(|name| form(request)[name].clone());
    assert_eq!(fields, ["/deploy", "main & ü=1", "bob", "Ovens"]);
    assert!(request.headers.contains_key("x-slack-signature"));
    let path = format!("{}/{}", scene.runs, run["id"].as_str().unwrap());
    scene.server.get(&path).by(&scene.ann).send().await.refused("not_found");

    assert_eq!(scene.run("to all").await.expect(201).json()["answers"], json!([]));
    let command = json!({ "name": "deploy", "user": scene.bob.id });
    assert_eq!(scene.messages().await[0]["body"], json!({ "text": "**Done**", "command": command }));
    let listed = scene
        .server
        .get(&format!("/v1/rooms/{}/commands", scene.room))
        .by(&scene.bob)
        .send()
        .await
        .expect(200);
    assert!(listed.text.contains("[branch]") && !listed.text.contains("whsec_"), "{}", listed.text);
}

#[tokio::test]
async fn a_response_url_takes_five_answers_within_half_an_hour() {
    let scene = scene().await;
    let run = scene.run("").await.expect(201).json();
    assert_eq!((&run["answers"], &run["is_open"]), (&json!([]), &json!(true)));
    assert_eq!(scene.respond(json!({})).await.expect(400).text, "no_text");
    assert_eq!(scene.respond(json!({ "delete_original": true })).await.expect(200).text, "ok");
    assert_eq!(
        scene.respond(json!({ "text": "For all", "response_type": "in_channel" })).await.expect(200).text,
        "ok"
    );
    for step in 1..=4 {
        scene.respond(json!({ "text": format!("Step {step}") })).await.expect(200);
    }
    assert_eq!(scene.respond(json!({ "text": "Too many" })).await.expect(404).text, "used_url");
    let run = scene
        .server
        .get(&format!("{}/{}", scene.runs, run["id"].as_str().unwrap()))
        .by(&scene.bob)
        .send()
        .await
        .json();
    assert_eq!((&run["answers"][3]["text"], &run["is_open"]), (&json!("Step 4"), &json!(false)));
    assert_eq!(scene.messages().await.len(), 1);
    scene.server.clock.advance(30 * 60_000);
    assert_eq!(scene.respond(json!({ "text": "Too late" })).await.expect(404).text, "expired_url");
}

#[tokio::test]
async fn a_response_url_takes_no_answer_while_its_command_is_switched_off() {
    let scene = scene().await;
    scene.run("").await.expect(201);
    let boss = scene.server.administrator("boss").await;
    let listed = scene.server.administer(&boss, "GET integrations", Value::Null).await.json();
    let switch = format!("PUT integrations/{}", listed["items"][0]["id"].as_str().unwrap());
    for switched_off in [true, false] {
        scene.server.administer(&boss, &switch, json!({ "switched_off": switched_off })).await.expect(204);
        scene.respond(json!({ "text": "Still here", "response_type": "in_channel" })).await;
        assert_eq!(scene.messages().await.len(), usize::from(!switched_off));
    }
}

#[tokio::test]
async fn a_slow_program_may_answer_later_and_a_failure_is_an_error() {
    let scene = scene().await;
    let run = scene.run("hang").await.expect(202).json();
    scene.respond(json!({ "text": "At last" })).await.expect(200);
    let run = scene
        .server
        .get(&format!("{}/{}", scene.runs, run["id"].as_str().unwrap()))
        .by(&scene.bob)
        .send()
        .await
        .json();
    assert_eq!(run["answers"], json!([{ "text": "At last" }]));
    let failed = scene.run("fail").await.expect(502).refused("unknown");
    assert!(failed.text.contains("500"), "{}", failed.text);
    assert_eq!(scene.program.received().len(), 2, "a command is never repeated");
}

#[tokio::test]
async fn slow_mode_counts_for_each_person_and_a_refused_answer_is_neither_lost_nor_counted() {
    let scene = scene().await;
    let Scene { server, ann, room, runs, .. } = &scene;
    let eve = server.new_member(ann, *room, "eve").await;
    server.change_room(ann, *room, json!({ "slow_mode_s": 60 })).await;
    scene.run("to all").await.expect(201);
    server.post(runs).by(&eve).json(json!({ "text": "to all" })).send().await.expect(201);
    assert_eq!(scene.messages().await.len(), 2);
    assert_eq!(scene.run("to all").await.expect(201).json()["answers"][0]["text"], "**Done**");
    let later = json!({ "text": "Later", "response_type": "in_channel" });
    for _ in 0..6 {
        scene.respond(later.clone()).await.expect(503);
    }
    server.clock.advance(60_000);
    scene.respond(later).await.expect(200);
    assert_eq!(scene.messages().await.len(), 3);
}

#[tokio::test]
async fn a_command_in_a_thread_is_answered_there_and_its_answer_can_be_replaced_and_deleted() {
    let scene = scene().await;
    let Scene { server, ann, bob, room, runs, .. } = &scene;
    let run = async |thread: u64| {
        server.post(runs).by(bob).json(json!({ "text": "to all", "thread": thread })).send().await
    };
    assert_eq!(run(1_000).await.refused("invalid").fields(), ["thread"]);
    let root = server.send_message(ann, *room, "Release").await;
    run(root).await.expect(201);
    let only = async |kind| {
        let [entry] = server.entries_of_kind(ann, *room, kind).await.try_into().unwrap();
        entry
    };
    let answer = only("reply").await;
    assert_eq!((&answer["target"], &answer["body"]["thread"]), (&json!(root), &json!(true)));
    scene.respond(json!({ "text": "Deployed", "replace_original": true })).await.expect(200);
    let edit = only("edit").await;
    assert_eq!((&edit["target"], &edit["body"]["text"]), (&answer["seq"], &json!("Deployed")));
    assert_eq!(edit["body"]["command"], answer["body"]["command"]);
    scene.respond(json!({ "delete_original": true })).await.expect(200);
    assert_eq!(only("deletion").await["target"], answer["seq"]);
}

#[tokio::test]
async fn a_private_answer_can_be_replaced_and_deleted() {
    let scene = scene().await;
    let run = format!("{}/{}", scene.runs, scene.run("private").await.json()["id"].as_str().unwrap());
    let answers = async || scene.server.get(&run).by(&scene.bob).send().await.json()["answers"].clone();
    scene.respond(json!({ "text": "Half way", "replace_original": true })).await.expect(200);
    assert_eq!(answers().await, json!([{ "text": "Half way" }]));
    scene.respond(json!({ "delete_original": true })).await.expect(200);
    assert_eq!((answers().await, scene.messages().await.len()), (json!([]), 0));
}

#[tokio::test]
async fn a_command_whose_bot_was_removed_answers_its_user_alone_until_it_is_restored() {
    let scene = scene().await;
    let Scene { server, ann, room, .. } = &scene;
    let commands = format!("/v1/rooms/{room}/commands");
    let listed = async || server.get(&commands).by(ann).send().await.json()["items"][0].clone();
    server.moderate(ann, *room, listed().await["bot"].as_str().unwrap(), "kick").await.expect(204);
    assert_eq!(listed().await["state"], "removed");
    assert_eq!(scene.run("to all").await.expect(201).json()["answers"][0]["text"], "**Done**");
    server.post(&format!("{commands}/deploy/restore")).by(ann).send().await.expect(200);
    scene.run("to all").await.expect(201);
    assert_eq!(scene.messages().await.len(), 1);
}

#[tokio::test]
async fn a_refused_or_private_replacement_shows_the_room_nothing() {
    let scene = scene().await;
    let Scene { server, ann, bob, room, .. } = &scene;
    let count = async |kind| server.entries_of_kind(ann, *room, kind).await.len();
    scene.run("to all").await.expect(201);
    server.moderate(ann, *room, bob.id, "mute").await.expect(204);
    for flag in ["replace_original", "delete_original"] {
        let refused =
            scene.respond(json!({ "text": "Muted", "response_type": "in_channel", flag: true })).await;
        assert_eq!(refused.expect(403).text, "action_prohibited");
    }
    assert_eq!([count("message").await, count("edit").await, count("deletion").await], [1, 0, 0]);
    server.moderate(ann, *room, bob.id, "unmute").await.expect(204);
    scene
        .respond(json!({ "text": "Private", "response_type": "ephemeral", "replace_original": true }))
        .await
        .expect(200);
    assert_eq!([count("message").await, count("edit").await, count("deletion").await], [1, 0, 1]);
}

#[tokio::test]
async fn a_removed_member_cannot_read_a_late_answer() {
    for (removal, code) in [("ban", "banned"), ("kick", "not_a_member")] {
        let scene = scene().await;
        let Scene { server, ann, bob, room, runs, .. } = &scene;
        let run = format!("{runs}/{}", scene.run("").await.expect(201).json()["id"].as_str().unwrap());
        server.get(&run).by(bob).send().await.expect(200);
        server
            .post(&format!("/v1/rooms/{room}/members/{}/{removal}", bob.id))
            .by(ann)
            .send()
            .await
            .expect(204);
        scene.respond(json!({ "text": "The list of customers" })).await.expect(200);
        server.get(&run).by(bob).send().await.refused(code);
    }
}
