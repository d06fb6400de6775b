//! Streamed messages on one server. `actors/` tests lost links, and `tests/chaos/` kills servers and writers.

use std::{sync::Arc, time::Duration};

use protocol::{LeaseId, RoomId, StreamedId, limits::BODY_BYTES};
use rookery_gateway::Gateway;
use serde_json::{Value, json};
use store::{
    drivers::memory::MemoryStore,
    rules::programs::streamed::{UnfinishedMessage, streamed_id},
};
use tokio::time::timeout;

use crate::support::{
    PATIENCE,
    rest::{RestServer, SignedInUser, TestResponse, lenient, server, server_on},
    socket::{SocketClient, gateway_of},
};

/// One attempt of a backend or bot to write one message.
#[derive(Clone)]
struct Writer<'a> {
    server: &'a RestServer,
    token: String,
    /// `/v1/backend` or `/v1`.
    api: &'static str,
    room: String,
    id: String,
    lease: LeaseId,
    stream: String,
}

impl<'a> Writer<'a> {
    fn new(server: &'a RestServer, token: &str, api: &'static str, room: String) -> Self {
        let (id, lease, stream) = ("first".to_owned(), LeaseId::from_u128(1), String::new());
        Self { server, token: token.to_owned(), api, room, id, lease, stream }
    }

    /// A backend with a room for Ada, Bob and an assistant.
    async fn of_shop(server: &'a RestServer) -> (Self, SignedInUser, RoomId) {
        let shop = server.backend("shop").await;
        let room = shop.room("help", &["ada", "bob", "assistant"]).await;
        (Self::new(server, &shop.key, "/v1/backend", "help".into()), shop.sign_in("ada").await, room)
    }

    async fn of_bot(server: &'a RestServer, owner: &SignedInUser, name: &str, room: RoomId) -> Self {
        let bot = server.create_bot(owner, name, json!({ "scopes": ["write"] })).await;
        server.add_bot(owner, &bot, room).await;
        Self::new(server, &bot.token, "/v1", room.to_string())
    }

    fn other_message(&self, id: &str) -> Self {
        Self { id: id.to_owned(), ..self.clone() }
    }

    async fn try_start(&self, mut fields: Value) -> TestResponse {
        fields["lease"] = json!(self.lease);
        let path = format!("{}/rooms/{}/streams/{}", self.api, self.room, self.id);
        self.server.put(&path).token(&self.token).json(fields).send().await
    }

    async fn start(&mut self, fields: Value) -> Value {
        let started = self.try_start(fields).await.expect(200).json();
        started["stream"].as_str().unwrap().clone_into(&mut self.stream);
        started
    }

    /// Repeats the addition while a busy machine misses its deadline.
    async fn send(&self, mut addition: Value) -> Value {
        (addition["stream"], addition["lease"]) = (json!(self.stream), json!(self.lease));
        let answered = async {
            loop {
                let request = self.server.post(&format!("{}/streams", self.api)).token(&self.token);
                let response = request.json(json!({ "additions": [addition] })).send().await;
                let result = response.expect(200).json()["results"][0].take();
                if result["code"] != "unavailable" {
                    return result;
                }
            }
        };
        timeout(PATIENCE, answered).await.unwrap()
    }

    async fn add(&self, offset: usize, text: &str) -> Value {
        self.send(json!({ "offset": offset, "text": text })).await
    }

    async fn finish(&self, offset: usize, text: &str) -> Value {
        self.send(json!({ "offset": offset, "text": text, "end": "finished" })).await
    }

    fn streamed_id(&self) -> StreamedId {
        streamed_id(self.stream.split_once('.').unwrap().1.parse().unwrap())
    }

    async fn checkpoint(&self, room: RoomId) -> Option<UnfinishedMessage> {
        self.server.store.records().get(UnfinishedMessage::key_of(room, self.streamed_id())).await.unwrap()
    }

    async fn stop(&self, by: &SignedInUser, room: RoomId) -> TestResponse {
        self.server.post(&format!("/v1/rooms/{room}/streams/{}/stop", self.streamed_id())).by(by).send().await
    }
}

/// The text and the end of each streamed entry.
async fn stored(server: &RestServer, reader: &SignedInUser, room: RoomId) -> Value {
    let page = server.get(&format!("/v1/rooms/{room}/entries")).by(reader).send().await.expect(200).json();
    let bodies = page["entries"].as_array().unwrap().iter().map(|entry| &entry["body"]);
    bodies
        .filter(|body| body["streamed"].is_object())
        .map(|body| json!([body["text"], body["streamed"]["end"]]))
        .collect()
}

async fn reader(gateway: &Gateway, user: &SignedInUser, room: RoomId, streamed: bool) -> SocketClient {
    let identify = json!({ "type": "identify", "token": user.token, "streamed": streamed });
    let mut reader = SocketClient::identified_by(gateway, identify).await;
    reader.send_frame(json!({ "type": "open", "id": 1, "room": room })).await;
    reader.receive("entries").await;
    reader
}

/// Another process with the same database and time.
async fn restarted(old: &RestServer, millis: u64) -> RestServer {
    let (auth, settings) = lenient();
    let new = server_on(old.store.clone(), auth, settings).await;
    new.clock.advance(millis);
    new
}

#[tokio::test]
async fn readers_see_the_text_grow_and_older_clients_get_only_the_entry() {
    let server = server().await;
    let (gateway, (mut writer, ada, room)) = (gateway_of(&server).await, Writer::of_shop(&server).await);
    let question = server.send_message(&ada, room, "Where is it?").await;
    writer.start(json!({ "reply_to": question, "trusted": { "order": 7 } })).await;
    writer.send(json!({ "offset": 0, "status": "Searching…" })).await;
    let (mut early, mut older) =
        (reader(&gateway, &ada, room, true).await, reader(&gateway, &ada, room, false).await);
    let first = early.receive("streamed").await;
    assert_eq!(
        json!([first["status"], first["asked_by"], first["target"]]),
        json!(["Searching…", ada.id, question])
    );

    assert_eq!(writer.add(0, "In Köln").await["length"], 8);
    assert_eq!(
        early.receive("streamed_text").await,
        json!({ "type": "streamed_text", "room": room, "id": first["id"], "text": "In Köln" })
    );
    let mut late = reader(&gateway, &ada, room, true).await;
    assert_eq!(
        late.receive("streamed").await["body"],
        json!({ "text": "In Köln", "trusted": { "order": 7 } })
    );
    assert_eq!(writer.add(3, "Köln, ").await["length"], 10, "an overlap is skipped");
    assert_eq!(late.receive("streamed_text").await["text"], ", ");
    assert_eq!(writer.finish(99, "gap").await, json!({ "state": "open", "length": 10 }));
    assert_eq!(writer.add(9, "offset in characters").await["code"], "invalid");

    for _ in 0..2 {
        assert_eq!(writer.finish(10, "still.").await, json!({ "state": "ended", "seq": question + 1 }));
    }
    assert_eq!(late.receive("streamed_end").await["seq"], question + 1);
    assert_eq!(older.receive("entries").await["entries"][0]["body"]["streamed"]["id"], first["id"]);
    assert!(!json!(older.set_aside).to_string().contains("streamed"));
    assert_eq!(stored(&server, &ada, room).await, json!([["In Köln, still.", "finished"]]));
    assert_eq!((writer.checkpoint(room).await, server.actors.rooms.unfinished_messages()), (None, 0));
    assert_eq!(writer.start(json!({})).await["end"], "finished");
}

#[tokio::test]
async fn a_silent_writer_is_replaced_and_stays_refused_after_a_restart() {
    let server = server().await;
    let (gateway, (mut first, ada, room)) = (gateway_of(&server).await, Writer::of_shop(&server).await);
    let mut second = Writer { lease: LeaseId::from_u128(2), ..first.clone() };
    let mut reader = reader(&gateway, &ada, room, true).await;
    assert_eq!(first.start(json!({})).await["state"], "open");
    first.add(0, "Old text").await;
    reader.receive("streamed").await;
    assert_eq!(second.start(json!({})).await["state"], "held");
    server.clock.advance(10_000);
    assert_eq!(second.add(0, "").await["state"], "vacant");
    assert_eq!(second.start(json!({})).await["length"], 0);
    second.add(0, "New").await;
    assert_eq!(reader.receive("streamed").await["body"]["text"], "New");

    let next = restarted(&server, 10_000).await;
    for server in [&server, &next] {
        assert_eq!(Writer { server, ..first.clone() }.finish(8, ".").await["state"], "held");
    }
    let second = Writer { server: &next, ..second };
    assert_eq!(second.finish(3, " text").await["length"], 0, "the new owner lacks the text");
    assert_eq!(second.finish(0, "New text").await["state"], "ended");
    assert_eq!(stored(&next, &ada, room).await, json!([["New text", "finished"]]));
}

#[tokio::test]
async fn checkpoints_are_small_and_keep_most_of_the_text_when_writer_and_server_fail() {
    let server = server().await;
    let (mut writer, ada, room) = Writer::of_shop(&server).await;
    writer.start(json!({})).await;
    for offset in (0..5_000).step_by(250) {
        server.clock.advance(1_000);
        writer.add(offset, &"x".repeat(250)).await;
    }
    server.idle().await;
    assert!(server.actors.rooms.counters().checkpoint_bytes.get() < 20_000);

    let next = restarted(&server, 20_000).await;
    tokio::time::pause();
    next.run_jobs();
    for _ in 0..90 {
        next.clock.advance(1_000);
        // Time is paused, so each step ends when all tasks are idle.
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    assert_eq!(stored(&next, &ada, room).await, json!([["x".repeat(3_500), "interrupted"]]));
    assert_eq!(writer.checkpoint(room).await, None);
}

#[tokio::test]
async fn a_message_is_interrupted_after_silence_and_after_half_an_hour() {
    let server = server().await;
    let (writer, _, room) = Writer::of_shop(&server).await;
    for (id, pause, additions) in [("silent", 30_000, 0), ("endless", 25_000, 71)] {
        let mut writer = writer.other_message(id);
        writer.start(json!({})).await;
        for _ in 0..=additions {
            assert_eq!(writer.add(0, id).await["state"], "open");
            server.clock.advance(pause);
        }
        assert_eq!(writer.add(0, id).await["state"], "ended");
    }
    let ada = server.backend("shop").await.sign_in("ada").await;
    assert_eq!(
        stored(&server, &ada, room).await,
        json!([["silent", "interrupted"], ["endless", "interrupted"]])
    );
}

#[tokio::test]
async fn only_the_asker_and_administrators_stop_an_answer_and_no_second_answer_follows() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (bob, eve) = (server.new_member(&ann, room, "bob").await, server.new_member(&ann, room, "eve").await);
    let bot = Writer::of_bot(&server, &ann, "helper", room).await;
    for (stopper, text) in [(&bob, "So far"), (&ann, "")] {
        let question = server.send_message(&bob, room, "Why?").await;
        let mut writer = bot.other_message(&format!("answer-{question}"));
        writer.start(json!({ "reply_to": question, "body": { "thread": true } })).await;
        writer.send(json!({ "offset": 0, "text": text, "status": "Thinking" })).await;
        writer.stop(&eve, room).await.refused("forbidden");
        for _ in 0..2 {
            writer.stop(stopper, room).await.expect(204);
        }
        assert_eq!(
            writer.add(text.len(), " and more").await,
            json!({ "state": "ended", "seq": question + 1 })
        );
        let answer = server.put(&format!("/v1/rooms/{room}/entries/{question}/answer")).token(&bot.token);
        answer.json(json!({ "body": { "text": "Again" } })).send().await.expect(200);
    }
    assert_eq!(stored(&server, &ann, room).await, json!([["So far", "stopped"], ["…", "stopped"]]));
    assert_eq!(server.entries_of_kind(&ann, room, "reply").await.len(), 2);
}

#[tokio::test]
async fn an_author_who_loses_access_writes_no_further_word() {
    let kept = json!([["So far", "stopped"]]);
    for (request, body, expected) in [
        ("DELETE rooms/help/members/assistant", Value::Null, Some(&kept)),
        ("PUT rooms/help/bans/assistant", Value::Null, Some(&kept)),
        ("PUT rooms/help", json!({ "archived": true }), Some(&kept)),
        ("PUT users/assistant", json!({ "disabled": true }), Some(&json!([]))),
        ("DELETE users/assistant", Value::Null, Some(&json!([]))),
        ("DELETE rooms/help", Value::Null, None),
    ] {
        let server = server().await;
        let (mut writer, ada, room) = Writer::of_shop(&server).await;
        writer.start(json!({ "from": "assistant" })).await;
        writer.add(0, "So far").await;
        server.backend("shop").await.done(request, body).await;
        server.clock.advance(2_000);
        assert_ne!(writer.add(6, " and more").await["state"], "open", "{request}");
        server.idle().await;
        assert_eq!(writer.checkpoint(room).await, None, "{request}");
        if let Some(expected) = expected {
            assert_eq!(stored(&server, &ada, room).await, *expected, "{request}");
        }
    }
}

#[tokio::test]
async fn a_message_stops_when_only_administrators_may_post() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let mut writer = Writer::of_bot(&server, &ann, "helper", room).await;
    writer.start(json!({})).await;
    writer.add(0, "So far").await;
    server
        .patch(&format!("/v1/rooms/{room}/permissions"))
        .by(&ann)
        .json(json!({ "post": "admins" }))
        .send()
        .await
        .expect(200);
    assert_ne!(writer.add(6, " and more").await["state"], "open");
    server.idle().await;
    assert_eq!(stored(&server, &ann, room).await, json!([["So far", "stopped"]]));
}

#[tokio::test]
async fn a_text_can_fill_the_capacity_and_a_message_without_text_leaves_nothing() {
    let server = server().await;
    let (mut writer, ada, room) = Writer::of_shop(&server).await;
    writer.try_start(json!({ "data": { "x": "x".repeat(BODY_BYTES - 500) } })).await.refused("too_large");
    writer.start(json!({})).await;
    assert_eq!(writer.finish(0, " ").await, json!({ "state": "ended" }));

    let capacity = writer.start(json!({})).await["capacity"].as_u64().unwrap() as usize;
    let text = format!("\"\n{}", "x".repeat(capacity - 4));
    assert_eq!(writer.add(0, &text).await["length"], capacity - 2);
    assert_eq!(writer.add(text.len(), "x").await["code"], "too_large");
    assert_eq!(
        writer.send(json!({ "offset": text.len(), "status": "x".repeat(201) })).await["code"],
        "invalid"
    );
    writer.send(json!({ "offset": text.len(), "end": "continued" })).await;
    assert_eq!(writer.start(json!({})).await["text"], text);
    assert_eq!(stored(&server, &ada, room).await, json!([[text, "continued"]]));
}

#[tokio::test]
async fn the_bots_of_a_user_share_their_limits_and_can_not_write_for_each_other() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (mut one, mut other) = (
        Writer::of_bot(&server, &ann, "one", room).await,
        Writer::of_bot(&server, &ann, "other", room).await,
    );
    for id in 0..10 {
        one.id = id.to_string();
        one.start(json!({})).await;
    }
    other.try_start(json!({})).await.refused("rate_limited");
    assert_eq!(
        Writer { token: other.token.clone(), ..one.clone() }.add(0, "Mine").await["code"],
        "forbidden"
    );
    one.finish(0, "Done").await;

    server.change_room(&ann, room, json!({ "slow_mode_s": 60 })).await;
    other.start(json!({})).await;
    assert!(other.other_message("second").try_start(json!({})).await.text.contains("slow mode"));
    assert!(other.finish(0, "It has counted at its start").await["seq"].is_u64());
}

#[tokio::test]
async fn a_start_is_refused_in_ephemeral_rooms_and_for_hidden_questions() {
    let (auth, settings) = lenient();
    let server = server_on(Arc::new(MemoryStore::new()), auth, settings).await;
    let (ann, room) = server.ann_and_room().await;
    let live = server
        .create_room(&ann, json!({ "name": "Live", "visibility": "public", "durability": "ephemeral" }))
        .await;
    Writer::of_bot(&server, &ann, "live", live).await.try_start(json!({})).await.refused("invalid");

    server.change_room(&ann, room, json!({ "history": "since_joined" })).await;
    let hidden = server.send_message(&ann, room, "Before the bot").await;
    let writer = Writer::of_bot(&server, &ann, "late", room).await;
    writer.try_start(json!({ "question": hidden })).await.refused("not_found");
}

#[tokio::test]
async fn a_message_ends_with_data_if_that_fits_beside_its_text() {
    let server = server().await;
    let (mut writer, ada, room) = Writer::of_shop(&server).await;
    let started =
        writer.start(json!({ "from": "assistant", "data": { "old": 1 }, "trusted": { "kept": 1 } })).await;
    let text = "x".repeat(started["capacity"].as_u64().unwrap() as usize - 50);
    writer.add(0, &text).await;
    let end = async |end: Value, source: &str| {
        writer.send(json!({ "offset": text.len(), "end": end, "data": { "sources": [source] } })).await
    };
    assert_eq!(end(Value::Null, "a").await["code"], "invalid");
    assert_eq!(end(json!("finished"), &"a".repeat(100)).await["code"], "too_large");
    let seq = end(json!("finished"), "manual").await["seq"].take();
    assert_eq!(end(json!("finished"), "repeat").await["seq"], seq);
    let body = server.entries_of_kind(&ada, room, "message").await.pop().unwrap()["body"].take();
    assert_eq!(
        json!([body["text"], body["data"], body["trusted"]]),
        json!([text, { "sources": ["manual"] }, { "kept": 1 }])
    );
}

#[tokio::test]
async fn a_bot_ends_a_message_with_data_but_not_with_trusted() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let mut writer = Writer::of_bot(&server, &ann, "helper", room).await;
    writer.start(json!({})).await;
    let end = async |field: &str| {
        writer.send(json!({ "offset": 0, "text": "Yes", "end": "finished", field: { "a": 1 } })).await
    };
    assert_eq!(end("trusted").await["code"], "forbidden");
    assert_eq!(end("data").await["state"], "ended");
    let stored = server.entries_of_kind(&ann, room, "message").await.pop().unwrap();
    assert_eq!(stored["body"]["data"], json!({ "a": 1 }));
}
