//! The list of a user's rooms by their latest activity.

use protocol::RoomId;
use serde_json::{Value, json};

use crate::support::rest::{RestServer, SignedInUser, server};

async fn page(server: &RestServer, user: &SignedInUser, query: &str) -> (Vec<RoomId>, Value) {
    let page = server.get(&format!("/v1/me/rooms?{query}")).by(user).send().await.expect(200).json();
    let ids =
        page["items"].as_array().unwrap().iter().map(|room| room["id"].as_str().unwrap().parse().unwrap());
    (ids.collect(), page)
}

async fn create(server: &RestServer, owner: &SignedInUser, name: &str) -> RoomId {
    server.clock.advance(100);
    server.create_room(owner, json!({ "name": name, "visibility": "public" })).await
}

#[tokio::test]
async fn the_pages_have_each_room_once_and_the_latest_message_first() {
    let server = server().await;
    let (ann, mut rooms) = (server.sign_up("ann").await, Vec::new());
    // More than the server reads at once.
    for _ in 0..510 {
        rooms.insert(0, create(&server, &ann, "Order").await);
    }
    rooms.rotate_right(1);
    server.clock.advance(100);
    server.send_message(&ann, rooms[0], "Where is it?").await;
    let (mut listed, mut cursor) = (Vec::new(), Some(String::new()));
    while let Some(after) = cursor {
        let (ids, page) = page(&server, &ann, &format!("limit=100&cursor={after}")).await;
        assert_eq!(page["totals"]["rooms"], 510);
        listed.extend(ids);
        cursor = page["next"].as_str().map(str::to_owned);
    }
    assert_eq!(listed, rooms);
    assert_eq!(page(&server, &ann, "ids=").await.0, []);
    let too_many = Vec::from_iter(rooms[..101].iter().map(RoomId::to_string)).join(",");
    for query in ["cursor=1", "ids=1", "unread=2", &format!("ids={too_many}")] {
        server.get(&format!("/v1/me/rooms?{query}")).by(&ann).send().await.expect(400);
    }
}

#[tokio::test]
async fn filters_choose_the_rooms_and_leave_the_totals_alone() {
    let server = server().await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let direct = server.put(&format!("/v1/direct/{}", ann.id)).by(&bob).send().await.expect(200).json();
    let direct: RoomId = direct["id"].as_str().unwrap().parse().unwrap();
    let cafe = create(&server, &ann, "Café").await;
    server.join(&bob, cafe).await;
    server.send_message(&ann, cafe, "Tea?").await;
    let to_all = json!({ "kind": "message", "body": { "text": "Now", "mentions": { "room": true } } });
    server.post(&format!("/v1/rooms/{cafe}/entries")).by(&ann).json(to_all).send().await.expect(201);
    let (club, foreign) = (create(&server, &ann, "Club").await, create(&server, &ann, "Cellar").await);
    server.actors.rooms.command(club, ann.id, actors::rooms::RoomCommand::Invite(bob.id)).await.unwrap();
    for (query, expected) in [
        ("archived=false", &[club, cafe, direct][..]),
        ("archived=true", &[]),
        ("encrypted=true", &[]),
        ("unread=true", &[cafe]),
        ("mentioned=true", &[cafe]),
        ("invited=true", &[club]),
        ("direct=true", &[direct]),
        ("unread=false&invited=false", &[direct]),
        ("q=AFE", &[cafe]),
        ("q=ann", &[direct]),
        ("q=bob", &[]),
    ] {
        let (ids, page) = page(&server, &bob, query).await;
        assert_eq!(ids, expected, "{query}");
        assert_eq!(page["totals"], json!({ "rooms": 2, "unread_rooms": 1, "unread": 2, "mentions": 1 }));
        assert_eq!((&page["invitations"], &page["encrypted"]), (&json!(1), &json!(0)));
    }
    let (ids, named) = page(&server, &bob, &format!("ids={cafe},{foreign},{club},{cafe}")).await;
    assert_eq!((ids, named.get("totals")), (vec![club, cafe], None));

    let bot = server.create_bot(&ann, "desk", json!({ "scopes": ["read"], "room": cafe })).await;
    for room in [cafe, club] {
        server.put(&format!("/v1/bots/{}/rooms/{room}", bot.id)).by(&ann).send().await.expect(204);
    }
    for query in [String::new(), format!("ids={cafe},{club}")] {
        assert_eq!(page(&server, &bot, &query).await.0, [cafe], "its token is for one room");
    }
}
