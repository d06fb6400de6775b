//! Messages beyond the limit of age are gone, however small their room is.

use operations::Principal::Operator;
use protocol::RoomId;
use serde_json::{Value, json};
use store::{rules::removal::retention::RetentionPolicy, traits::updates::Conversion};

use crate::support::{
    administrators::column,
    eventually_async,
    rest::{RestServer, SignedInUser, server, server_with_search},
    socket::{SocketClient, gateway_of},
};

const DAY: u64 = 24 * 60 * 60_000;
const MONTH: RetentionPolicy = RetentionPolicy { max_age_days: Some(30), max_entries: None };

/// Lets the server decide when expiry begins, as it does after finalisation.
async fn finalise(server: &RestServer) {
    server.run_jobs();
    let is_decided = async || server.store.is_converted(Conversion::Expiry).await.unwrap();
    eventually_async("the beginning of expiry is decided", is_decided).await;
}

async fn retain(server: &RestServer, room: RoomId) {
    server.operations.deletion.apply_retention(Operator, Some(room), &()).await.unwrap();
}

async fn texts(server: &RestServer, reader: &SignedInUser, room: RoomId) -> Vec<String> {
    column(&server.entries_of_kind(reader, room, "message").await.into(), "/body/text")
}

#[tokio::test]
async fn an_expired_message_is_not_read_found_or_counted_and_its_text_and_file_are_removed() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    finalise(&server).await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    server.operations.deletion.set_retention(Operator, room, Some(MONTH)).await.unwrap();
    let old = server.send_message(&ann, room, "marmalade old").await;
    let file = server.upload(&ann, room, "old.txt", b"marmalade").await;
    let with_file = server.send_files(&ann, room, &[&file]).await;
    server.clock.advance(20 * DAY);
    let ann = server.sign_in("ann").await;
    let edit = json!({ "kind": "edit", "target": old, "body": { "text": "marmalade edited" } });
    server.send_entry(&ann, room, edit).await.expect(201);
    let kept = server.send_message(&ann, room, "marmalade new").await;

    server.clock.advance(11 * DAY);
    let bob = server.sign_in(&bob.name).await;
    server.clock.set_error(DAY as i64);
    retain(&server, room).await;
    server.clock.set_error(0);
    assert_eq!(texts(&server, &bob, room).await.len(), 3, "nothing expires by a clock that is not trusted");

    retain(&server, room).await;
    assert_eq!(texts(&server, &bob, room).await, ["marmalade new"]);
    let get = async |path: &str| server.get(path).by(&bob).send().await.expect(200).json();
    let timeline = get(&format!("/v1/rooms/{room}/timeline")).await.to_string();
    assert_eq!(timeline.matches("marmalade").count(), 1, "{timeline}");
    let found = async || column(&get("/v1/search?q=marmalade").await["items"], "/room").len() == 1;
    eventually_async("only the new message is found", found).await;
    assert_eq!(get(&format!("/v1/rooms/{room}/unread")).await["unread"], 1);
    assert_eq!(server.links(&bob, room, &[(with_file, &file)]).await, [] as [Value; 0]);
    let stored = server.store.rows_after(room, 0, kept, 100).await.unwrap();
    assert_eq!(stored.len() as u64, kept, "sequence numbers stay");
    assert_eq!(
        stored
            .iter()
            .filter_map(|row| row.body.as_ref())
            .filter(|body| body.as_json().contains("marmalade"))
            .count(),
        1
    );
}

#[tokio::test]
async fn a_room_goes_on_after_all_its_messages_have_expired() {
    let server = server().await;
    finalise(&server).await;
    let (ann, room) = server.ann_and_room().await;
    server.operations.deletion.set_retention(Operator, room, Some(MONTH)).await.unwrap();
    let last = server.send_message(&ann, room, "marmalade").await;
    server.clock.advance(31 * DAY);
    retain(&server, room).await;

    let (ann, gateway) = (server.sign_in("ann").await, gateway_of(&server).await);
    let listed = server.get("/v1/rooms").by(&ann).send().await.expect(200).text;
    assert!(listed.contains(&room.to_string()) && !listed.contains("marmalade"), "{listed}");
    let mut socket = SocketClient::identified(&gateway, &ann.token).await;
    socket.send_frame(json!({ "type": "open", "id": 1, "room": room })).await;
    let opened = socket.receive("opened").await;
    assert_eq!(opened["head"], last);
    assert_eq!(server.send_message(&ann, room, "toast").await, last + 1);
    assert_eq!(socket.entries_upto(last + 1).await, [last + 1]);
    assert_eq!(texts(&server, &ann, room).await, ["toast"]);
}

#[tokio::test]
async fn a_limit_from_before_the_update_applies_after_a_week() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    server.send_message(&ann, room, "marmalade").await;
    server.store.set_retention_policy(room, Some(MONTH)).await.unwrap();
    server.clock.advance(31 * DAY);
    finalise(&server).await;
    for (days, kept) in [(6, 1), (1, 0)] {
        server.clock.advance(days * DAY);
        retain(&server, room).await;
        assert_eq!(texts(&server, &server.sign_in("ann").await, room).await.len(), kept);
    }
}

#[tokio::test]
async fn a_thread_is_not_listed_or_counted_after_its_first_message_has_expired() {
    let server = server().await;
    finalise(&server).await;
    let (ann, room) = server.ann_and_room().await;
    server.operations.deletion.set_retention(Operator, room, Some(MONTH)).await.unwrap();
    let root = server.send_message(&ann, room, "Lunch?").await;
    let reply = json!({ "kind": "reply", "target": root, "body": { "text": "At noon", "thread": true } });
    server.send_entry(&ann, room, reply).await.expect(201);
    for (days, threads) in [(0, 1), (31, 0)] {
        server.clock.advance(days * DAY);
        retain(&server, room).await;
        let ann = server.sign_in("ann").await;
        for path in ["/v1/threads".to_owned(), format!("/v1/rooms/{room}/threads?from=0&to=99")] {
            let listed = server.get(&path).by(&ann).send().await.expect(200).json();
            assert_eq!(listed["items"].as_array().unwrap().len(), threads, "{path}");
        }
    }
}
