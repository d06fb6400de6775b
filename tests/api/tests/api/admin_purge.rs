//! When the messages of deleted rooms are removed.

use std::time::Duration;

use actors::rooms::RoomCommand;
use operations::Principal::Operator;
use serde_json::json;
use store::traits::kinds::SLOTS;

use crate::support::rest::server;

const DAY: u64 = 24 * 60 * 60_000;

#[tokio::test]
async fn a_room_is_purged_after_30_days_and_one_that_an_earlier_release_deleted_only_on_command() {
    let server = server().await;
    server.run_jobs();
    let ann = server.sign_up("ann").await;
    let create = async || server.create_room(&ann, json!({ "name": "Ovens", "visibility": "private" })).await;
    let [kept, deleted, deleted_earlier] = [create().await, create().await, create().await];
    server.actors.rooms.command(deleted_earlier, ann.id, RoomCommand::Delete).await.unwrap();
    server.delete(&format!("/v1/rooms/{deleted}")).by(&ann).send().await.expect(204);
    let noted = async {
        while server.store.documents("pending_purge", deleted.as_u128() % SLOTS, 0).await.unwrap().is_empty()
        {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(Duration::from_mins(1), noted).await.unwrap();
    let names = async || {
        Vec::from_iter(
            server
                .store
                .rooms(&[kept, deleted, deleted_earlier])
                .await
                .unwrap()
                .into_iter()
                .map(|room| room.name),
        )
    };
    for (wait, name) in [(29 * DAY, "Ovens"), (DAY, "")] {
        server.clock.advance(wait);
        server.operations.deletion.apply_retention(Operator, None, &()).await.unwrap();
        assert_eq!(names().await, ["Ovens", name, "Ovens"]);
    }
    server.operations.deletion.purge_rooms(Operator, Some(kept)).await.unwrap_err();
    server.operations.deletion.purge_rooms(Operator, None).await.unwrap();
    assert_eq!(names().await, ["Ovens", "", ""]);
}
