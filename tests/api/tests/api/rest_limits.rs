//! Limits on what one user can make, and on what a user gets from strangers.

use protocol::{RoomId, UserId};
use serde_json::json;
use store::{
    rules::people::strangers::{MAX_REQUESTS, MAX_REQUESTS_OF_SENDER},
    traits::{
        accounts::MAX_BLOCKS,
        members::MAX_INVITES,
        notifications::{MAX_ROOM_CHOICES, NotificationLevel, RoomNotifications},
    },
};

use crate::support::rest::{RestServer, SignedInUser, TestResponse, lenient, server, server_on};

const DAY: u64 = 24 * 60 * 60_000;

async fn private_room(server: &RestServer, owner: &SignedInUser) -> RoomId {
    server.create_room(owner, json!({ "name": "Club", "visibility": "private" })).await
}

async fn invite(server: &RestServer, by: &SignedInUser, room: RoomId, user: &SignedInUser) -> TestResponse {
    server.post(&format!("/v1/rooms/{room}/members/{}/invite", user.id)).by(by).send().await
}

async fn write_to(server: &RestServer, by: &SignedInUser, user: &SignedInUser) -> TestResponse {
    server.put(&format!("/v1/direct/{}", user.id)).by(by).send().await
}

async fn leave(server: &RestServer, user: &SignedInUser, room: RoomId) {
    server.post(&format!("/v1/rooms/{room}/leave")).by(user).send().await.expect(204);
}

#[tokio::test]
async fn strangers_on_all_servers_together_have_a_limit_and_acquaintances_have_none() {
    let server = server().await;
    let (ann, friend) = (server.sign_up("ann").await, server.sign_up("friend").await);
    write_to(&server, &friend, &ann).await.expect(200);
    write_to(&server, &ann, &friend).await.expect(200);
    let (late, mut senders, mut rooms) = (server.sign_up("late").await, Vec::new(), Vec::new());
    for number in 0..MAX_REQUESTS {
        let sender = server.sign_up(&format!("stranger{number}")).await;
        let room = private_room(&server, &sender).await;
        let group = json!({ "users": [ann.id, late.id] });
        match number % 3 {
            0 => invite(&server, &sender, room, &ann).await.expect(204),
            1 => write_to(&server, &sender, &ann).await.expect(200),
            _ => server.put("/v1/groups").by(&sender).json(group).send().await.expect(200),
        };
        senders.push(sender);
        rooms.push(room);
    }
    let (auth, rest) = lenient();
    let other = server_on(server.store.clone(), auth, rest).await;
    write_to(&other, &late, &ann).await.expect(409).refused("too_many");
    let room = private_room(&server, &late).await;
    invite(&server, &late, room, &ann).await.expect(409).refused("too_many");
    let group = json!({ "users": [ann.id, friend.id] });
    server.put("/v1/groups").by(&late).json(group).send().await.expect(409).refused("too_many");
    let of_friend = server.store.rooms_of(friend.id, None, 10).await.unwrap().items;
    assert_eq!(of_friend.len(), 1, "a group that is refused is not begun");
    invite(&server, &senders[0], rooms[0], &ann).await.expect(204);
    invite(&server, &friend, private_room(&server, &friend).await, &ann).await.expect(204);

    server.delete(&format!("/v1/rooms/{}", rooms[0])).by(&senders[0]).send().await.expect(204);
    invite(&server, &late, room, &ann).await.expect(409);
    // Declining, accepting and blocking make space for one each.
    leave(&server, &ann, rooms[3]).await;
    invite(&server, &late, room, &ann).await.expect(204);
    server.join(&ann, rooms[6]).await;
    write_to(&server, &late, &ann).await.expect(200);
    invite(&server, &senders[2], rooms[2], &ann).await.expect(409);
    server.put(&format!("/v1/me/blocks/{}", senders[1].id)).by(&ann).send().await.expect(204);
    invite(&server, &senders[2], rooms[2], &ann).await.expect(204);

    server.clock.advance(DAY);
    let sender = server.sign_in(&senders[4].name).await;
    invite(&server, &sender, rooms[4], &ann).await.expect(204);
    let refused = invite(&server, &sender, private_room(&server, &sender).await, &ann).await;
    assert_eq!(refused.code(), "too_many", "only the withdrawn one has expired");
}

#[tokio::test]
async fn one_stranger_can_not_ask_again_and_again_or_keep_others_away() {
    let server = server().await;
    let (ann, bob, eve) =
        (server.sign_up("ann").await, server.sign_up("bob").await, server.sign_up("eve").await);
    let room = private_room(&server, &eve).await;
    for _ in 0..MAX_REQUESTS_OF_SENDER {
        invite(&server, &eve, room, &ann).await.expect(204);
        leave(&server, &ann, room).await;
    }
    invite(&server, &eve, room, &ann).await.expect(409).refused("too_many");
    write_to(&server, &bob, &ann).await.expect(200);
    server.clock.advance(DAY);
    invite(&server, &server.sign_in("eve").await, room, &ann).await.expect(204);
}

#[tokio::test]
async fn rooms_and_links_of_one_user_are_limited() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = private_room(&server, &ann).await;
    let links = format!("/v1/rooms/{room}/invites");
    for _ in 1..MAX_INVITES {
        server.post(&links).by(&ann).send().await.expect(201);
    }
    let last = server.post(&links).by(&ann).send().await.expect(201).json();
    server.post(&links).by(&ann).send().await.expect(409).refused("too_many");
    server.delete(&format!("{links}/{}", last["id"].as_str().unwrap())).by(&ann).send().await.expect(204);
    server.post(&links).by(&ann).send().await.expect(201);

    for _ in 1..5_000 {
        private_room(&server, &ann).await;
    }
    let wish = json!({ "name": "One more", "visibility": "public" });
    server.post("/v1/rooms").by(&ann).json(wish).send().await.expect(429).refused("rate_limited");
    private_room(&server, &bob).await;
    server.clock.advance(DAY / 5_000);
    private_room(&server, &ann).await;
}

#[tokio::test]
async fn no_block_and_no_choice_is_stored_that_would_have_no_effect() {
    let server = server().await;
    let (ann, bob, eve) =
        (server.sign_up("ann").await, server.sign_up("bob").await, server.sign_up("eve").await);
    for other in 1..MAX_BLOCKS {
        server.store.block(ann.id, UserId::from_u128(other as u128)).await.unwrap();
    }
    let block = async |user: UserId| server.put(&format!("/v1/me/blocks/{user}")).by(&ann).send().await;
    block(bob.id).await.expect(204);
    block(bob.id).await.expect(204);
    block(eve.id).await.expect(409).refused("too_many");

    let nothing = RoomNotifications { level: Some(NotificationLevel::Nothing), muted_until: 0 };
    for left in 0..MAX_ROOM_CHOICES {
        server.store.set_room_notifications(ann.id, RoomId::from_u128(left as u128), nothing).await.unwrap();
    }
    let room = private_room(&server, &ann).await;
    let choice = json!({ "level": "nothing" });
    server.put(&format!("/v1/rooms/{room}/notifications")).by(&ann).json(choice).send().await.expect(204);
    let settings = server.store.notification_settings(ann.id).await.unwrap();
    assert_eq!((settings.rooms.len(), settings.of_room(room)), (MAX_ROOM_CHOICES, nothing));
}

#[tokio::test]
async fn a_program_that_never_signs_out_loses_its_old_devices_and_not_those_in_use() {
    let server = server().await;
    let laptop = server.sign_up("ann").await;
    server.refresh(&laptop.refresh).await.expect(200);
    let mut devices = Vec::new();
    for _ in 0..500 {
        server.clock.advance(1_000);
        devices.push(server.sign_in("ann").await.device);
    }
    let kept: Vec<_> = server.store.sign_ins(laptop.id).await.unwrap().iter().map(|one| one.device).collect();
    assert_eq!(kept.len(), 450);
    assert!(kept.contains(&laptop.device) && kept.contains(&devices[499]) && !kept.contains(&devices[0]));
}

#[tokio::test]
async fn only_threads_that_are_new_to_a_user_count_for_their_limit() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = private_room(&server, &ann).await;
    let (followed, other) =
        (server.send_message(&ann, room, "a").await, server.send_message(&ann, room, "b").await);
    let change = async |seq: u64, change: serde_json::Value| {
        server.put(&format!("/v1/rooms/{room}/threads/{seq}")).by(&ann).json(change).send().await
    };
    change(followed, json!({ "following": true })).await.expect(204);
    // Without replies, it stays new.
    for _ in 1..5_000 {
        change(other, json!({ "read": 0 })).await.expect(204);
    }
    change(other, json!({ "following": true })).await.expect(429).refused("rate_limited");
    change(followed, json!({ "following": false })).await.expect(204);
}
