//! How administrators learn of reports, and what they do about them.

use actors::Clock;
use operations::Policy;
use protocol::RoomId;
use serde_json::{Value, json};
use store::traits::{
    people::{Report, SERVER_REPORTS},
    updates::Conversion,
};

use crate::support::{
    administrators::column,
    eventually_async,
    rest::{RestServer, SignedInUser, TestResponse, server, server_with_policy},
};

async fn report(server: &RestServer, by: &SignedInUser, room: RoomId, seq: u64) {
    server.post(&format!("/v1/rooms/{room}/entries/{seq}/report")).by(by).send().await.expect(204);
}

async fn delete(server: &RestServer, by: &SignedInUser, room: RoomId, seq: u64) -> TestResponse {
    server.administer(by, &format!("POST reports/{room}/{seq}/delete-message"), json!({})).await
}

async fn open_reports(server: &RestServer, by: &SignedInUser) -> Value {
    server.get("/v1/reports").by(by).send().await.expect(200).json()["items"].take()
}

#[tokio::test]
async fn a_report_from_a_direct_room_reaches_each_administrator_once_and_its_message_can_be_deleted() {
    let server = server().await;
    let administrators = [server.administrator("boss").await, server.administrator("deputy").await];
    let (boss, ann, eve) = (&administrators[0], server.sign_up("ann").await, server.sign_up("eve").await);
    let room = server.put(&format!("/v1/direct/{}", ann.id)).by(&eve).send().await.expect(200).json();
    let room: RoomId = room["id"].as_str().unwrap().parse().unwrap();
    let (rude, other) =
        (server.send_message(&eve, room, "you weed").await, server.send_message(&eve, room, "hello").await);
    report(&server, &ann, room, rude).await;
    report(&server, &ann, room, rude).await;
    for administrator in &administrators {
        assert_eq!(server.notices(administrator).await, [json!({ "type": "report" })]);
    }
    let listed = open_reports(&server, boss).await;
    assert_eq!([&listed[0]["text"], &listed[0]["room_kind"]], ["you weed", "direct"]);

    delete(&server, boss, room, other).await.refused("not_found");
    delete(&server, boss, room, rude).await.expect(204);
    assert_eq!(column(&json!(server.entries_of_kind(&ann, room, "message").await), "/body/text"), ["hello"]);
    assert_eq!(open_reports(&server, boss).await, json!([]));
    server.get(&format!("/v1/rooms/{room}/entries")).by(boss).send().await.refused("not_found");
    assert_eq!(server.store.room(room).await.unwrap().unwrap().joined, 2);
}

#[tokio::test]
async fn reports_are_closed_in_archived_and_ephemeral_rooms_and_when_the_message_is_gone() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    for durability in ["durable", "ephemeral"] {
        let room = server
            .create_room(&ann, json!({ "name": "Ovens", "visibility": "private", "durability": durability }))
            .await;
        let mut seqs = Vec::new();
        for text in ["withdrawn", "rude", "harmless"] {
            seqs.push(server.send_message(&ann, room, text).await);
            report(&server, &ann, room, seqs[seqs.len() - 1]).await;
        }
        server
            .send_entry(&ann, room, json!({ "kind": "deletion", "target": seqs[0], "body": {} }))
            .await
            .expect(201);
        server
            .administer(&boss, &format!("PUT rooms/{room}/archived"), json!({ "archived": true }))
            .await
            .expect(204);
        assert_eq!(column(&open_reports(&server, &boss).await, "/room_name"), ["Ovens"; 3]);
        delete(&server, &boss, room, seqs[0]).await.expect(204);
        delete(&server, &boss, room, seqs[1]).await.expect(204);
        server.delete(&format!("/v1/reports/{room}/{}", seqs[2])).by(&boss).send().await.expect(204);
        assert_eq!(
            column(&json!(server.entries_of_kind(&ann, room, "message").await), "/body/text"),
            ["harmless"]
        );
        assert_eq!(open_reports(&server, &boss).await, json!([]));
        let for_room = server.store.reports(room, None, 9).await.unwrap().items;
        assert_eq!(Vec::from_iter(for_room.iter().map(|report| report.seq)), [seqs[2]]);
    }
}

#[tokio::test]
async fn a_later_message_with_the_number_of_a_reported_one_is_not_deleted() {
    let first = server().await;
    let (boss, ann) = (first.administrator("boss").await, first.sign_up("ann").await);
    let room = first
        .create_room(&ann, json!({ "name": "Live", "visibility": "public", "durability": "ephemeral" }))
        .await;
    let seq = first.send_message(&ann, room, "rude").await;
    report(&first, &ann, room, seq).await;
    let next = server_with_policy(first.store.clone(), Policy::default()).await;
    next.random.seek(1_000);
    next.clock.advance(1);
    while next.send_message(&ann, room, "harmless").await < seq {}
    delete(&next, &boss, room, seq).await.expect(204);
    assert_eq!(next.entries_of_kind(&ann, room, "deletion").await, [Value::Null; 0]);
}

#[tokio::test]
async fn reports_about_an_administrator_go_to_the_others() {
    let server = server().await;
    let (boss, deputy, ann) = (
        server.administrator("boss").await,
        server.administrator("deputy").await,
        server.sign_up("ann").await,
    );
    let room = server.create_room(&boss, json!({ "name": "Ovens", "visibility": "public" })).await;
    let seq = server.send_message(&boss, room, "you weed").await;
    report(&server, &ann, room, seq).await;
    server.administer(&deputy, &format!("PUT rooms/{room}/members/{}", deputy.id), json!({})).await;
    server
        .put(&format!("/v1/rooms/{room}/members/{}/role", deputy.id))
        .by(&boss)
        .json(json!({ "role": "admin" }))
        .send()
        .await
        .expect(204);
    for path in [format!("/v1/rooms/{room}/reports/{seq}"), format!("/v1/reports/{room}/{seq}")] {
        server.delete(&path).by(&boss).send().await.expect(204);
    }
    delete(&server, &boss, room, seq).await.refused("not_found");
    for (who, count) in [(&boss, 0), (&deputy, 1)] {
        assert_eq!(server.notices(who).await.len(), count);
        for path in [&format!("/v1/rooms/{room}/reports"), "/v1/reports", "/v1/activity?action=message"] {
            assert_eq!(
                server.get(path).by(who).send().await.json()["items"].as_array().unwrap().len(),
                count,
                "{path}"
            );
        }
    }
}

#[tokio::test]
async fn an_open_report_keeps_and_offers_the_files_of_the_reported_version() {
    let server = server().await;
    let (boss, ann, eve) =
        (server.administrator("boss").await, server.sign_up("ann").await, server.sign_up("eve").await);
    let room = server.put(&format!("/v1/direct/{}", ann.id)).by(&eve).send().await.expect(200).json();
    let room: RoomId = room["id"].as_str().unwrap().parse().unwrap();
    let mut seqs = Vec::new();
    for text in ["new", "old"] {
        let file = server.upload(&eve, room, "a.txt", text.as_bytes()).await;
        seqs.push(server.send_files(&eve, room, &[&file]).await);
    }
    report(&server, &ann, room, seqs[0]).await;
    // As version 0.3.0 has stored it.
    let (reporter, author, at, reason, text) =
        (ann.id, eve.id, server.clock.now(), String::new(), "a.txt".into());
    let old = Report { room, seq: seqs[1], reporter, author, at, reason, text };
    server.store.put_report(SERVER_REPORTS, &old).await.unwrap();
    server.clock.advance(1_000);
    let later = server.upload(&eve, room, "b.txt", b"not reported").await;
    for seq in &seqs {
        let edit = json!({ "kind": "edit", "target": seq, "body": { "text": "", "files": [later] } });
        server.send_entry(&eve, room, edit).await.expect(201);
    }
    server.run_jobs();
    let is_converted = async || server.store.is_converted(Conversion::ReportedPlainFiles).await.unwrap();
    eventually_async("the open reports are converted", is_converted).await;

    for seq in &seqs {
        server
            .send_entry(&eve, room, json!({ "kind": "deletion", "target": seq, "body": {} }))
            .await
            .expect(201);
    }
    let await_files = async |count| {
        let is_left = async || {
            server.files.remove_due().await.unwrap();
            server.storage.contents(None, 10).await.unwrap().len() == count
        };
        eventually_async(&format!("{count} files are left"), is_left).await;
    };
    await_files(2).await;
    for (seq, text) in seqs.iter().zip(["new", "old"]) {
        let path = format!("/v1/reports/{room}/{seq}");
        let listed = server.get(&format!("{path}/files")).by(&boss).send().await.expect(200).json();
        let [url] = &column(&listed["items"], "/url")[..] else { panic!("{listed}") };
        assert_eq!(server.get(url).send().await.expect(200).text, text);
        server.delete(&path).by(&boss).send().await.expect(204);
    }
    await_files(0).await;
}
