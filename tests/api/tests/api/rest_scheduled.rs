//! Messages and reminders for later. Nothing is sent before a test starts the jobs, so most items are due at once.

use actors::rooms::direct_room;
use operations::{NOTICES_BOT, Principal::Operator};
use protocol::RoomId;
use rookery_test_fakes::START;
use serde_json::{Value, json};
use store::traits::{
    accounts::AccountState::{Active, Suspended},
    documents::DocumentKey,
    updates::Conversion,
};

use crate::support::{
    administrators::column,
    eventually_async,
    rest::{PASSWORD, RestServer, SignedInUser, TestResponse, lenient, server, server_on},
};

const DAY: u64 = 24 * 3_600_000;

fn path(id: u128) -> String {
    format!("/v1/me/scheduled/{id:032x}")
}

async fn schedule(server: &RestServer, by: &SignedInUser, id: u128, item: Value) -> TestResponse {
    server.put(&path(id)).by(by).json(item).send().await
}

fn message(room: RoomId, after: u64, text: &str) -> Value {
    json!({ "type": "message", "room": room, "at": START + after, "body": { "text": text } })
}

async fn items(server: &RestServer, user: &SignedInUser) -> Value {
    server.get("/v1/me/scheduled").by(user).send().await.expect(200).json()["items"].take()
}

async fn await_states(server: &RestServer, user: &SignedInUser, states: &[&str]) {
    eventually_async(&format!("the items are {states:?}"), async || {
        column(&items(server, user).await, "/state") == states
    })
    .await;
}

async fn texts(server: &RestServer, reader: &SignedInUser, room: RoomId) -> Vec<String> {
    column(&server.entries_of_kind(reader, room, "message").await.into(), "/body/text")
}

#[tokio::test]
async fn a_message_is_sent_once_as_it_was_last_changed_and_marks_nothing_as_read() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (bob, socket) = (server.new_member(&ann, room, "bob").await, server.connect(&ann).await);
    for (id, text) in [(1, "Draft"), (1, "Draft"), (2, "Cancelled"), (3, "Postponed")] {
        schedule(&server, &ann, id, message(room, 1, text)).await.expect(200);
    }
    schedule(&server, &ann, 1, message(room, 1, "Other")).await.refused("conflict");
    server.delete(&path(1)).by(&bob).send().await.refused("not_found");
    server.patch(&path(1)).by(&ann).json(json!({ "body": { "text": "Final" } })).send().await.expect(200);
    server.delete(&path(2)).by(&ann).send().await.expect(204);
    server.patch(&path(3)).by(&ann).json(json!({ "at": START + DAY })).send().await.expect(200);
    assert_eq!(socket.changes().len(), 6);
    let key = DocumentKey { kind: "scheduled", parent: ann.id.as_u128(), id: 1 };
    let document = server.store.document(key).await.unwrap().unwrap();
    server.send_message(&bob, room, "Meanwhile").await;
    server.run_jobs();
    await_states(&server, &ann, &["waiting"]).await;
    server.delete(&path(1)).by(&ann).send().await.refused("not_found");
    assert_eq!(
        server.get(&format!("/v1/rooms/{room}")).by(&ann).send().await.json()["unread"],
        1,
        "not her own"
    );

    // As after a crash between the message and the deletion of its item.
    server.store.replace_document(key, None, &document, None).await.unwrap();
    server.patch(&path(1)).by(&ann).json(json!({ "at": 0 })).send().await.expect(200);
    await_states(&server, &ann, &["waiting"]).await;
    assert_eq!(texts(&server, &bob, room).await, ["Meanwhile", "Final"]);
}

#[tokio::test]
async fn rights_are_checked_at_the_time_and_a_failure_keeps_the_text() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let mut users = Vec::new();
    for loss in ["mute", "kick", "ban", "suspend"] {
        let user = server.new_member(&ann, room, loss).await;
        schedule(&server, &user, 1, message(room, 1, loss)).await.expect(200);
        match loss {
            "suspend" => assert!(server.store.change_state(user.id, Active, Suspended).await.unwrap()),
            _ => _ = server.moderate(&ann, room, user.id, loss).await.expect(204),
        }
        users.push(user);
    }
    server.run_jobs();
    let key = DocumentKey { kind: "scheduled", parent: users[3].id.as_u128(), id: 1 };
    eventually_async("it fails", async || {
        server.store.document(key).await.unwrap().unwrap().contains("failed")
    })
    .await;
    server.store.change_state(users[3].id, Suspended, Active).await.unwrap();
    for (user, code) in users.iter().zip(["muted", "not_a_member", "banned", "disabled"]) {
        await_states(&server, user, &["failed"]).await;
        let item = items(&server, user).await[0].take();
        assert_eq!(json!([item["error"]["code"], item["body"]["text"]]), json!([code, user.name]));
        assert_eq!(
            server.notices(user).await,
            [json!({ "type": "not_sent", "room": room, "id": item["id"], "code": code })]
        );
    }
    server.moderate(&ann, room, users[0].id, "unmute").await.expect(204);
    server.patch(&path(1)).by(&users[0]).json(json!({ "at": 0 })).send().await.expect(200);
    await_states(&server, &users[0], &[]).await;
    assert_eq!(texts(&server, &ann, room).await, ["mute"]);
}

#[tokio::test]
async fn a_reminder_gives_one_notice_for_each_time_and_stays_in_the_list() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    server.run_jobs();
    schedule(
        &server,
        &ann,
        1,
        json!({ "type": "reminder", "room": room, "target": 2, "note": "Call", "at": START + 1 }),
    )
    .await
    .expect(200);
    await_states(&server, &ann, &["due"]).await;
    server.patch(&path(1)).by(&ann).json(json!({ "at": START + 2 })).send().await.expect(200);
    await_states(&server, &ann, &["due"]).await;
    assert_eq!(
        server.notices(&ann).await,
        vec![json!({ "type": "reminder", "room": room, "seq": 2, "note": "Call" }); 2]
    );
    let notice = items(&server, &ann).await[0]["notice"].take();
    server.delete(&path(1)).by(&ann).send().await.expect(204);
    let states = server.get("/v1/inbox/states").by(&ann).send().await.json()["items"].take();
    let [first, second] = &states.as_array().unwrap()[..] else { panic!("{states}") };
    assert_eq!(json!({ "room": second["room"], "seq": second["entry"]["seq"] }), notice);
    assert_eq!([&first["unread"], &second["unread"]], [false; 2], "both notices are done");
}

#[tokio::test]
async fn a_reply_reads_nothing_in_its_thread_and_is_no_news_for_its_author() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    let root = server.send_message(&ann, room, "Who takes the van?").await;
    let reply = json!({ "kind": "reply", "target": root, "body": { "text": "Its brakes are broken", "thread": true } });
    server.post(&format!("/v1/rooms/{room}/entries")).by(&bob).json(reply).send().await.expect(201);
    for id in [1, 2] {
        let body = json!({ "text": "I will", "thread": true, "also_in_room": id == 1 });
        let reply = json!({ "type": "message", "room": room, "target": root, "at": START + 1, "body": body });
        schedule(&server, &ann, id, reply).await.expect(200);
    }
    server.run_jobs();
    await_states(&server, &ann, &[]).await;
    let thread = server.get("/v1/threads").by(&ann).send().await.json()["items"][0].take();
    assert_eq!([&thread["replies"], &thread["unread"], &thread["read_seq"]], [3, 1, 0]);
    assert_eq!(server.get(&format!("/v1/rooms/{room}")).by(&ann).send().await.json()["unread"], 0);
}

#[tokio::test]
async fn a_message_that_accepts_a_direct_room_reads_nothing_there() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.put(&format!("/v1/direct/{}", ann.id)).by(&bob).send().await.expect(200).json();
    let room = serde_json::from_value(room["id"].clone()).unwrap();
    server.send_message(&bob, room, "Are you there?").await;
    schedule(&server, &ann, 1, message(room, 1, "Good morning")).await.expect(200);
    server.run_jobs();
    await_states(&server, &ann, &[]).await;
    let room = server.get(&format!("/v1/rooms/{room}")).by(&ann).send().await.json();
    assert_eq!((&room["role"], &room["unread"]), (&json!("owner"), &json!(1)));
}

#[tokio::test]
async fn what_can_not_work_is_refused_and_changes_leave_no_jobs_behind() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let ephemeral = server
        .create_room(&ann, json!({ "name": "Live", "visibility": "public", "durability": "ephemeral" }))
        .await;
    let mut with_file = message(room, DAY, "Plan");
    with_file["body"]["files"] = json!([{ "id": room }]);
    for item in [
        message(room, 0, "Now"),
        message(room, 367 * DAY, "Late"),
        message(room, DAY, " "),
        message(ephemeral, DAY, "Hi"),
        with_file,
    ] {
        schedule(&server, &ann, 1, item).await.refused("invalid");
    }
    schedule(&server, &server.sign_up("eve").await, 1, message(room, DAY, "Hi")).await.refused("not_found");
    for id in 0..=200 {
        schedule(&server, &ann, id, message(room, DAY, "Hi")).await.expect(if id < 200 { 200 } else { 409 });
    }
    server.patch(&path(1)).by(&ann).json(json!({ "at": START + 2 * DAY })).send().await.expect(200);
    server.delete(&path(2)).by(&ann).send().await.expect(204);
    let mut jobs = Vec::new();
    for slot in 0..store::traits::kinds::SLOTS {
        jobs.extend(server.store.documents("job", slot, 0).await.unwrap());
    }
    assert_eq!(jobs.iter().filter(|(_, job)| job.contains("send_scheduled")).count(), 199);
}

#[tokio::test]
async fn messages_for_the_same_time_keep_their_order() {
    let server = server().await;
    let ((ann, room), parts) = (server.ann_and_room().await, ["5", "1", "6", "3", "2", "4"]);
    for part in parts {
        schedule(&server, &ann, part.parse().unwrap(), message(room, 1, part)).await.expect(200);
    }
    assert_eq!(column(&items(&server, &ann).await, "/body/text"), parts);
    server.run_jobs();
    await_states(&server, &ann, &[]).await;
    assert_eq!(texts(&server, &ann, room).await, parts);
}

#[tokio::test]
async fn what_an_intruder_has_scheduled_waits_for_the_owner() {
    let server = server().await;
    let ((ann, room), operations) = (server.ann_and_room().await, &server.operations);
    let mut owners = Vec::new();
    for way in ["revoke", "reset", "disable", "everywhere", "password", "device", "itself", "reuse"] {
        let owner = server.new_member(&ann, room, way).await;
        let other = server.sign_in(way).await;
        schedule(&server, &owner, 1, message(room, 1, &format!("own {way}"))).await.expect(200);
        schedule(&server, &other, 2, message(room, 1, &format!("other {way}"))).await.expect(200);
        let device = format!("/v1/sessions/{}", other.device);
        match way {
            "revoke" => operations.administration.revoke_account(Operator, owner.id).await.unwrap(),
            "reset" => operations.administration.set_password(Operator, owner.id, PASSWORD).await.unwrap(),
            "disable" => {
                operations.administration.disable_account(Operator, owner.id).await.unwrap();
                operations.administration.enable_account(Operator, owner.id).await.unwrap();
            }
            "everywhere" => _ = server.delete("/v1/sessions").by(&owner).send().await.expect(204),
            "password" => {
                let change = json!({ "old_password": PASSWORD, "new_password": PASSWORD });
                server.put("/v1/me/password").by(&owner).json(change).send().await.expect(204);
            }
            "device" => _ = server.delete(&device).by(&owner).send().await.expect(204),
            "reuse" => {
                let mut token = other.refresh.clone();
                for _ in 0..2 {
                    token = server.refresh(&token).await.expect(200).json()["refresh_token"]
                        .as_str()
                        .unwrap()
                        .into();
                }
                server.clock.advance(60_000);
                server.refresh(&other.refresh).await.expect(401);
            }
            _ => _ = server.delete(&device).by(&other).send().await.expect(204),
        }
        owners.push(server.sign_in(way).await);
    }
    server.run_jobs();
    for (owner, held) in owners.iter().zip([2, 2, 2, 2, 1, 1, 0, 1]) {
        await_states(&server, owner, &["failed"; 2][..held]).await;
        assert_eq!(
            column(&server.notices(owner).await.into(), "/type"),
            ["not_sent"; 2][..held],
            "{}",
            owner.name
        );
    }
    server.patch(&path(1)).by(&owners[0]).json(json!({ "at": 0 })).send().await.expect(200);
    await_states(&server, &owners[0], &["failed"]).await;
    let mut sent = texts(&server, &ann, room).await;
    sent.sort();
    assert_eq!(sent, ["other itself", "own device", "own itself", "own password", "own reuse", "own revoke"]);
}

#[tokio::test]
async fn an_erasure_removes_the_notes_of_due_reminders_also_after_an_earlier_release() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let users = [server.new_member(&ann, room, "now").await, server.new_member(&ann, room, "earlier").await];
    let is_stored = async |user: &SignedInUser| {
        let rows = server.store.rows_after(direct_room(NOTICES_BOT, user.id), 0, 100, 100).await.unwrap();
        rows.iter().filter_map(|row| row.body.as_ref()).any(|body| body.as_json().contains("biopsy"))
    };
    server.run_jobs();
    for user in &users {
        let reminder = json!({ "type": "reminder", "room": room, "note": "biopsy", "at": START + 1 });
        schedule(&server, user, 1, reminder).await.expect(200);
        await_states(&server, user, &["due"]).await;
    }
    server.operations.deletion.erase_user(Operator, users[0].id, &()).await.unwrap();
    assert_eq!([is_stored(&users[0]).await, is_stored(&users[1]).await], [false, true]);

    let is_converted = async || server.store.is_converted(Conversion::ErasedNotices).await.unwrap();
    eventually_async("the first conversion is over", is_converted).await;
    server.store.erase_profile(users[1].id).await.unwrap();
    server.store.set_converted(Conversion::ErasedNotices, false).await.unwrap();
    let (auth, rest) = lenient();
    let next = server_on(server.store.clone(), auth, rest).await;
    next.run_jobs();
    eventually_async("the note is gone", async || !is_stored(&users[1]).await).await;
}

fn repeating(room: RoomId, every: &str) -> Value {
    let repeat = json!({ "every": every, "time_zone": "Europe/Berlin" });
    json!({ "type": "reminder", "room": room, "note": "Stand-up", "at": START + 1, "repeat": repeat })
}

async fn await_time(server: &RestServer, user: &SignedInUser, at: u64) {
    eventually_async("the reminder waits for its next time", async || {
        let item = items(server, user).await[0].take();
        item["at"] == at && item["state"] == "waiting"
    })
    .await;
}

#[tokio::test]
async fn a_repeating_reminder_gives_one_notice_for_an_outage_and_one_for_each_later_time() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    schedule(&server, &ann, 1, repeating(room, "day")).await.expect(200);
    let notice = json!({ "type": "reminder", "room": room, "note": "Stand-up", "repeats": true });
    // The next time is a moment away, so that its timer runs.
    server.clock.advance(3 * DAY);
    let ann = server.sign_in("ann").await;
    server.run_jobs();
    await_time(&server, &ann, START + 4 * DAY + 1).await;
    assert_eq!(server.notices(&ann).await, [notice.clone(), notice]);
}

#[tokio::test]
async fn a_series_goes_on_without_notices_while_its_user_is_suspended() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    schedule(&server, &ann, 1, repeating(room, "week")).await.expect(200);
    server.store.change_state(ann.id, Active, Suspended).await.unwrap();
    server.run_jobs();
    eventually_async("it waits for the next week", async || {
        server.operations.scheduled.items(ann.id).await.unwrap()[0].plan.at == START + 1 + 7 * DAY
    })
    .await;
    assert!(server.store.room(direct_room(NOTICES_BOT, ann.id)).await.unwrap().is_none());
}

#[tokio::test]
async fn only_reminders_repeat_and_a_change_moves_or_ends_the_series() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (mut as_message, mut nowhere) = (message(room, 1, "Again"), repeating(room, "day"));
    (as_message["repeat"], nowhere["repeat"]["time_zone"]) = (nowhere["repeat"].clone(), "Atlantis".into());
    for (item, field) in [(as_message, "repeat"), (nowhere, "time_zone")] {
        assert_eq!(schedule(&server, &ann, 1, item).await.refused("invalid").fields(), [field]);
    }
    let change = async |change: Value| server.patch(&path(1)).by(&ann).json(change).send().await;
    let weekly = repeating(room, "week")["repeat"].take();
    schedule(&server, &ann, 1, repeating(room, "day")).await.expect(200);
    assert_eq!(
        change(json!({ "at": START + 7, "repeat": weekly })).await.expect(200).json()["repeat"],
        weekly
    );
    server.run_jobs();
    await_time(&server, &ann, START + 7 + 7 * DAY).await;
    change(json!({ "at": 0, "stop_repeating": true })).await.expect(200);
    await_states(&server, &ann, &["due"]).await;
    assert_eq!(change(json!({ "repeat": weekly })).await.refused("invalid").fields(), ["at"]);
}
