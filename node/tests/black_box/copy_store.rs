//! `rookery admin copy-store` moves a server from SQLite into a database, and its users notice nothing.

use protocol::{Body, Encoding, Kind, RoomId};
use rookery_test_cassandra::shared;
use rookery_test_support::Random;

use crate::support::{CANARY, HIGH_LIMITS, PASSWORD, Server, connect, within};

const MESSAGES: usize = 300;

async fn send_messages(server: &Server, room: RoomId, random: &mut Random) {
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    let client = connect(&alice, Encoding::Json, random.writer());
    client.open(room);
    within("the stream", client.wait_live(room)).await.unwrap();
    for number in 0..MESSAGES {
        while client.unsettled() >= 20 {
            within("an answer", client.wait_settled()).await.unwrap();
        }
        let body = Body::text(&format!("{CANARY} {number}")).unwrap();
        client.try_send(room, Kind::Message, None, body).unwrap();
    }
    within("all answers", client.wait_settled()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_moves_from_sqlite_to_cassandra_and_continues() {
    let cluster = tokio::task::spawn_blocking(shared).await.unwrap().unwrap();
    let address = cluster.contact_points()[0].to_string();
    let mut server = Server::start(HIGH_LIMITS);
    let alice = server.user("alice").await;
    let room = alice.create_room("moving").await.unwrap();
    let mut random = Random(7);
    send_messages(&server, room, &mut random).await;
    let before = server.export(room);
    let entries = server.admin(&["export-room", &room.to_string()], "");
    let target = format!(
        "[store]\nkind = \"scylla\"\n[scylla]\ncontact_points = [\"{address}\"]\nkeyspace = \"moving\"\n"
    );
    let target = server.write_file("target.toml", &target);
    let target = target.to_str().unwrap();
    assert!(server.admin_error(&["copy-store", target], "").contains("open in another process"));

    server.signal("TERM");
    assert!(server.ended().await.0.success());
    assert!(server.admin_error(&["copy-store", target], "").contains("rookery migrate"));
    let migrated = server.output(&["migrate", "--config", target], "");
    assert!(migrated.status.success(), "{migrated:?}");
    for _ in 0..2 {
        let lines = server.admin(&["copy-store", target], "");
        let (told, whole) = (&lines[0], lines.last().unwrap());
        assert_eq!(told["entries"], before.head(), "{told}");
        assert_eq!((&whole["accounts"], &whole["rooms"]), (&1.into(), &1.into()), "{whole}");
        assert_eq!((&whole["entries"], &whole["same"]), (&before.head().into(), &true.into()), "{whole}");
    }

    let moved = [
        ("STORE__KIND", "scylla"),
        ("SCYLLA__CONTACT_POINTS", address.as_str()),
        ("SCYLLA__KEYSPACE", "moving"),
    ];
    let moved = Server::start(&[HIGH_LIMITS, &moved].concat());
    let export = ["export-room", &room.to_string()];
    assert_eq!(moved.admin(&export, ""), entries);
    send_messages(&moved, room, &mut random).await;
    assert_eq!(moved.export(room).head(), before.head() + MESSAGES as u64);
    moved.assert_quiet(&[]);
}
