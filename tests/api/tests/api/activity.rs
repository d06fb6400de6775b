//! The activity log says who did what to whom in a room.

use protocol::UserId;
use serde_json::{Value, json};

use crate::support::{
    eventually_async,
    rest::{RestServer, server},
};

/// The actor and the subject of each record of an action, the oldest first.
async fn records(server: &RestServer, action: &str) -> Vec<(UserId, UserId)> {
    let all = server.store.audit(None, 1_000).await.unwrap().items.into_iter().rev();
    all.filter(|one| one.action == action)
        .map(|one| (one.actor.unwrap(), one.subject.parse().unwrap()))
        .collect()
}

#[tokio::test]
async fn the_members_of_a_private_room_and_the_work_of_its_moderators_are_logged() {
    let server = server().await;
    let (boss, ann, bob) =
        (server.administrator("boss").await, server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Board", "visibility": "private" })).await;
    let in_room = |path: &str| format!("/v1/rooms/{room}/{path}");
    server.moderate(&ann, room, bob.id, "invite").await;
    server.join(&bob, room).await;
    let (own, rude) =
        (server.send_message(&ann, room, "Oops").await, server.send_message(&bob, room, "You weed").await);
    server.post(&in_room(&format!("entries/{rude}/report"))).by(&ann).send().await.expect(204);
    server.delete(&in_room(&format!("reports/{rude}"))).by(&ann).send().await.expect(204);
    for target in [own, rude] {
        server
            .send_entry(&ann, room, json!({ "kind": "deletion", "target": target, "body": {} }))
            .await
            .expect(201);
    }
    server.administer(&boss, &format!("POST reports/{room}/{rude}/delete-message"), Value::Null).await;
    server.post(&in_room("leave")).by(&bob).send().await.expect(204);

    for (action, actor) in [
        ("member.invited", &ann),
        ("member.joined", &bob),
        ("report.closed", &ann),
        ("message.deleted", &ann),
        ("member.left", &bob),
    ] {
        eventually_async(action, async || records(&server, action).await == [(actor.id, bob.id)]).await;
    }
    assert_eq!(records(&server, "report.message_deleted").await, [], "Ann had deleted it already");
}
