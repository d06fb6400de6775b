//! Group conversations.

use protocol::RoomId;
use serde_json::{Value, json};

use crate::support::rest::{RestServer, SignedInUser, TestResponse, server};

async fn open(server: &RestServer, by: &SignedInUser, with: &[&SignedInUser]) -> Value {
    let users: Vec<_> = with.iter().map(|user| user.id).collect();
    server.put("/v1/groups").by(by).json(json!({ "users": users })).send().await.expect(200).json()
}

async fn state(server: &RestServer, of: &SignedInUser, room: RoomId) -> Value {
    server.get(&format!("/v1/rooms/{room}")).by(of).send().await.expect(200).json()["state"].clone()
}

/// Lets people join a private room.
async fn meet(server: &RestServer, owner: &SignedInUser, others: &[&SignedInUser]) {
    let room = server.create_room(owner, json!({ "name": "Garden", "visibility": "private" })).await;
    for other in others {
        add(server, owner, room, other).await.expect(204);
        server.join(other, room).await;
    }
}

async fn add(server: &RestServer, by: &SignedInUser, room: RoomId, user: &SignedInUser) -> TestResponse {
    server.post(&format!("/v1/rooms/{room}/members/{}/invite", user.id)).by(by).send().await
}

fn id(room: &Value) -> RoomId {
    room["id"].as_str().unwrap().parse().unwrap()
}

#[tokio::test]
async fn the_same_people_have_one_conversation_and_equal_rights() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let (eve, dan) = (server.sign_up("eve").await, server.sign_up("dan").await);
    meet(&server, &ann, &[&bob, &dan]).await;

    let group = open(&server, &ann, &[&bob, &eve]).await;
    let room = id(&group);
    let mut people: Vec<_> = group["people"].as_array().unwrap().iter().map(|user| &user["name"]).collect();
    people.sort_by_key(|name| name.to_string());
    assert_eq!(people, ["bob", "eve"]);
    assert_eq!(state(&server, &bob, room).await, "joined");
    assert_eq!(state(&server, &eve, room).await, "invited", "she shares no room with Ann");
    server.join(&eve, room).await;
    assert_eq!(open(&server, &eve, &[&bob, &ann]).await["id"], group["id"]);
    let secret = server.send_message(&ann, room, "a surprise for Dan").await;

    let act = async |by: &SignedInUser, on: &SignedInUser, act: &str| {
        server.post(&format!("/v1/rooms/{room}/members/{}/{act}", on.id)).by(by).send().await
    };
    act(&ann, &bob, "kick").await.expect(403).refused("forbidden");
    act(&bob, &dan, "invite").await.expect(204);
    server.post(&format!("/v1/rooms/{room}/invites")).by(&bob).send().await.expect(403);
    let entries =
        server.get(&format!("/v1/rooms/{room}/entries?after=0")).by(&dan).send().await.expect(200).json();
    let oldest = entries["entries"][0]["seq"].as_u64().unwrap();
    assert!(oldest > secret, "he reads what is written from now on");
    assert_ne!(open(&server, &ann, &[&bob, &eve]).await["id"], group["id"], "there are others in it now");
    server.post(&format!("/v1/rooms/{room}/leave")).by(&ann).send().await.expect(204);
}

#[tokio::test]
async fn a_group_has_three_to_twenty_people_who_may_write_to_each_other() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let eve = server.sign_up("eve").await;
    let ask =
        async |users: Value| server.put("/v1/groups").by(&ann).json(json!({ "users": users })).send().await;
    ask(json!([bob.id, ann.id])).await.expect(400).refused("invalid");
    let many: Vec<_> = (0..20).map(protocol::UserId::from_u128).collect();
    ask(json!(many)).await.expect(400).refused("invalid");
    ask(json!(many[..3])).await.expect(404).refused("not_found");
    server.put(&format!("/v1/me/blocks/{}", ann.id)).by(&eve).send().await.expect(204);
    ask(json!([bob.id, eve.id])).await.expect(403).refused("blocked");
}

#[tokio::test]
async fn from_somebody_in_the_same_public_room_comes_only_an_invitation() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let (eve, dan) = (server.sign_up("eve").await, server.sign_up("dan").await);
    let set = async |room: RoomId, visibility: &str| {
        let change = json!({ "visibility": visibility });
        server.patch(&format!("/v1/rooms/{room}")).by(&eve).json(change).send().await.expect(200);
    };
    let mut rooms = Vec::new();
    for (member, visibility) in [(&ann, "public"), (&bob, "public"), (&dan, "private")] {
        let room = server.create_room(&eve, json!({ "name": "Square", "visibility": visibility })).await;
        set(room, "public").await;
        server.join(member, room).await;
        rooms.push(room);
    }
    // Nor does it help to close the room behind them.
    set(rooms[1], "private").await;
    set(rooms[2], "private").await;
    let group = id(&open(&server, &eve, &[&ann, &bob]).await);
    add(&server, &eve, group, &dan).await.expect(204);
    for user in [&ann, &bob, &dan] {
        assert_eq!(state(&server, user, group).await, "invited", "{}", user.name);
    }
}

#[tokio::test]
async fn who_has_left_a_group_is_only_invited_to_it_and_to_the_next_one_of_the_same_people() {
    let server = server().await;
    let (ann, bob, eve) =
        (server.sign_up("ann").await, server.sign_up("bob").await, server.sign_up("eve").await);
    meet(&server, &ann, &[&bob, &eve]).await;
    let first = id(&open(&server, &ann, &[&bob, &eve]).await);
    assert_eq!(state(&server, &eve, first).await, "joined");
    server.post(&format!("/v1/rooms/{first}/leave")).by(&eve).send().await.expect(204);
    let second = id(&open(&server, &ann, &[&bob, &eve]).await);
    assert_eq!(
        [state(&server, &bob, second).await, state(&server, &eve, second).await],
        ["joined", "invited"]
    );
    for _ in 0..2 {
        add(&server, &ann, first, &eve).await.expect(204);
        assert_eq!(state(&server, &eve, first).await, "invited");
    }
}

#[tokio::test]
async fn nobody_opens_a_conversation_to_more_readers() {
    let server = server().await;
    let (ann, bob, eve) =
        (server.sign_up("ann").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let group = id(&open(&server, &ann, &[&bob, &eve]).await);
    let direct = id(&server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await.expect(200).json());
    let change = async |room: RoomId, change: Value| {
        server.patch(&format!("/v1/rooms/{room}")).by(&ann).json(change).send().await
    };
    for room in [group, direct] {
        change(room, json!({ "name": "Us", "history": "all" })).await.expect(403).refused("forbidden");
        change(room, json!({ "visibility": "public" })).await.expect(403).refused("forbidden");
    }
    change(group, json!({ "name": "Us", "history": "since_joined" })).await.expect(200);
}

#[tokio::test]
async fn a_group_has_at_most_forty_unanswered_invitations() {
    let server = server().await;
    let (ann, bob, eve) =
        (server.sign_up("ann").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let group = id(&open(&server, &ann, &[&bob, &eve]).await);
    for number in 3..=41 {
        let user = server.sign_up(&format!("user{number}")).await;
        add(&server, &ann, group, &user).await.expect(if number <= 40 { 204 } else { 409 });
    }
}
