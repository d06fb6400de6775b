//! Restricted users: guests, and the users of backends.

use operations::Principal;
use protocol::{RoomId, codec::client_kinds};
use rookery_gateway_rest::routes::Permission::{self, OwnerOrStaff, Staff};
use serde_json::{Value, json};

use crate::support::{
    administrators::column,
    rest::{ROUTES, RestServer, SignedInUser, server},
    socket::{SocketClient, gateway_of},
};

async fn make_guest(server: &RestServer, user: &SignedInUser) {
    server.operations.accounts.set_guest(Principal::Operator, user.id, true).await.unwrap();
}

/// The routes that don't refuse a user for being restricted, apart from those that every member of a room may use.
async fn open_routes(server: &RestServer, user: &SignedInUser, room: RoomId) -> Vec<String> {
    use Permission::{Admin, Administrator, LimitedAdministrator, Own, Owner, SignedIn};
    let mut open = Vec::new();
    for route in ROUTES.iter() {
        let name = format!(
            "{} {}",
            route.method,
            route.path.replace("/v1/rooms/{room}", "ROOM").replace("/v1/", "")
        );
        if matches!(
            route.access.permission,
            SignedIn | Own(_) | Admin | Owner | OwnerOrStaff | Staff | Administrator | LimitedAdministrator
        ) {
            // It would end the session.
            let caller = if name == "DELETE sessions" && !user.refresh.is_empty() {
                &server.sign_in("spare").await
            } else {
                user
            };
            let path = route.path.replace("{room}", &room.to_string()).replace(['{', '}'], "-");
            let answer = server.request(route.method.clone(), &path).by(caller).json(json!([])).send().await;
            open.extend((!answer.text.contains("can't do this")).then_some(name));
        }
    }
    open.sort();
    open
}

#[tokio::test]
async fn restricted_users_have_these_routes_and_no_others() {
    const ALL: &str = "DELETE ROOM/avatar, DELETE ROOM/pins/{seq}, DELETE ROOM/reports/{seq}, DELETE me/blocks/{user}, \
        DELETE me/push/{subscription}, DELETE uploads/{upload}, GET ROOM/commands/{command}/runs/{run}, GET ROOM/reports, \
        GET external-rooms/{id}, GET inbox, GET inbox/states, GET me, GET me/blocks, GET me/drafts, \
        GET me/notifications, GET me/preferences, \
        GET me/push, GET me/rooms, GET rooms, GET search, GET threads, GET uploads/{upload}, GET users/{user}, HEAD uploads/{upload}, \
        PATCH ROOM, PATCH me/notifications, \
        PATCH me/preferences, PATCH uploads/{upload}, POST ROOM/members/{user}/ban, POST ROOM/members/{user}/kick, \
        POST ROOM/members/{user}/mute, POST ROOM/members/{user}/unban, POST ROOM/members/{user}/unmute, POST feed, POST rooms/people, \
        POST users/query, PUT ROOM/avatar, PUT ROOM/data, PUT ROOM/pins/{seq}, PUT ROOM/previews/settings, PUT me/blocks/{user}, \
        PUT me/data, PUT me/notifications, PUT me/push, PUT me/push/fcm, PUT me/status";
    const GUESTS: &str = "DELETE ROOM, DELETE ROOM/archive, DELETE device-codes/{code}, DELETE me/avatar, \
        DELETE me/identities/{provider}, DELETE me/passkeys/{passkey}, DELETE me/scheduled/{item}, DELETE me/totp, DELETE sessions, \
        DELETE sessions/{device}, GET ROOM/staff, GET call-service, GET device-codes/{code}, GET emoji, \
        GET me/email, GET me/keys, GET me/keys/rooms, \
        GET me/scheduled, GET me/sign-in, GET sessions, GET users/{user}/rooms, PATCH ROOM/permissions, PATCH me, \
        PATCH me/scheduled/{item}, POST device-codes/{code}/approval, POST me/confirmation, POST me/export, POST me/keys/packages, \
        POST me/recovery-codes, POST me/second-factor-setups, POST me/sso/responses, POST me/sso/{provider}/authorizations, \
        POST streams, POST tickets, PUT ROOM/archive, PUT ROOM/members/{user}/role, PUT ROOM/staff/{user}, PUT direct/{user}, \
        PUT me/avatar, PUT me/digest, PUT me/email, PUT me/keys, PUT me/keys/approvals, PUT me/password, PUT me/scheduled/{item}";
    let server = server().await;
    let (shop, (ann, room)) = (server.backend("shop").await, server.ann_and_room().await);
    let of_customer =
        open_routes(&server, &shop.sign_in("42").await, shop.room("order", &["42"]).await).await;
    assert_eq!(of_customer.join(", "), ALL);
    let guest = server.new_member(&ann, room, "guest").await;
    for user in [&guest, &server.sign_up("spare").await] {
        make_guest(&server, user).await;
    }
    let mut of_guest = open_routes(&server, &guest, room).await;
    of_guest.retain(|route| !of_customer.contains(route));
    assert_eq!(of_guest.join(", "), GUESTS);
}

#[tokio::test]
async fn a_public_room_is_like_one_that_never_existed_on_every_route_and_in_every_frame() {
    let server = server().await;
    let (gateway, shop, ann) =
        (gateway_of(&server).await, server.backend("shop").await, server.sign_up("ann").await);
    let guest = server.sign_up("guest").await;
    make_guest(&server, &guest).await;
    let mut listener = SocketClient::identified(&gateway, &ann.token).await;
    for durability in ["durable", "ephemeral"] {
        let public = server
            .create_room(&ann, json!({ "name": "Lobby", "visibility": "public", "durability": durability }))
            .await;
        server.send_message(&ann, public, "Internal").await;
        for user in [&guest, &shop.sign_in("42").await] {
            for route in ROUTES.iter().filter(|route| route.path.starts_with("/v1/rooms/{room}")) {
                let ask = async |room: RoomId| {
                    let path = route.path.replace("{room}", &room.to_string()).replace(['{', '}'], "");
                    let answer = server.request(route.method.clone(), &path).by(user).send().await;
                    (answer.status, answer.text)
                };
                let answer = ask(public).await;
                assert!(
                    answer.0.is_client_error() && answer == ask(RoomId::from_u128(0xdead)).await,
                    "{route:?} {answer:?}"
                );
            }
            let escaped = format!(
                "/v1/rooms/%{:x}{}/members",
                public.to_string().as_bytes()[0],
                &public.to_string()[1..]
            );
            server.get(&escaped).by(user).send().await.refused("invalid");

            let mut socket = SocketClient::identified(&gateway, &user.token).await;
            for kind in client_kinds() {
                let (mut frame, answer) = match *kind {
                    "open" | "history" | "read" => (json!({ "id": 1, "room": public, "seq": 1 }), "error"),
                    "send" => {
                        (json!({ "room": public, "kind": "message", "body": { "text": "Hi" } }), "refused")
                    }
                    "authors" => (json!({ "id": 1, "room": public, "users": [ann.id] }), "error"),
                    "watch" => (json!({ "users": [ann.id] }), "presence"),
                    "typing" => (json!({ "room": public }), ""),
                    // These name no room and no user, or only end something.
                    "identify" | "close" | "unwatch" | "status" | "refresh" | "ping" | "view" => continue,
                    other => panic!("no frame for {other}"),
                };
                frame["type"] = json!(kind);
                socket.send_frame(frame).await;
                if !answer.is_empty() {
                    let answer = socket.receive(answer).await.to_string();
                    assert!(!answer.contains("online"), "{kind}: {answer}");
                }
            }
        }
    }
    listener.send_frame(json!({ "type": "ping", "id": 1 })).await;
    listener.receive("pong").await;
    assert!(listener.set_aside.iter().all(|frame| frame["type"] != "typing"));
}

#[tokio::test]
async fn a_guest_knows_only_the_people_who_are_or_were_in_their_rooms() {
    let server = server().await;
    let (boss, (ann, room), stranger) =
        (server.administrator("boss").await, server.ann_and_room().await, server.sign_up("stranger").await);
    let (guest, former) =
        (server.new_member(&ann, room, "guest").await, server.new_member(&ann, room, "former").await);
    let bot = server.create_bot(&guest, "helper", json!({ "scopes": ["read"] })).await;
    let lobby = server.create_room(&stranger, json!({ "name": "Lobby", "visibility": "public" })).await;
    server.post(&format!("/v1/rooms/{room}/leave")).by(&former).send().await.expect(204);
    let change = async |method, user: &SignedInUser| {
        server.administer(&boss, &format!("{method} users/{}/guest", user.id), json!({})).await
    };
    change("PUT", &boss).await.refused("conflict");
    change("PUT", &guest).await.expect(204);
    server
        .administer(&boss, &format!("PUT users/{}/role", guest.id), json!({ "administrator": true }))
        .await
        .refused("conflict");
    server.get("/v1/users").by(&bot).send().await.refused("disabled");

    let guest = server.sign_in("guest").await;
    let ids = json!({ "ids": [ann.id, stranger.id, former.id, guest.id, boss.id] });
    let known = server.post("/v1/users/query").by(&guest).json(ids).send().await.json();
    assert_eq!(
        (column(&known["items"], "/name").join(" "), &known["items"][2]["guest"]),
        ("ann former guest".to_owned(), &json!(true))
    );
    for (method, path) in [("GET", "users"), ("PUT", "direct"), ("PUT", "me/blocks")] {
        let ask = async |user: &SignedInUser| {
            server
                .request(method.parse().unwrap(), &format!("/v1/{path}/{}", user.id))
                .by(&guest)
                .send()
                .await
        };
        ask(&stranger).await.refused("not_found");
        assert!(ask(&ann).await.status.is_success());
    }
    for (query, status) in
        [("from:ann", 200), ("from:stranger", 400), ("from:@stranger", 400), ("in:lobby", 400)]
    {
        server.get(&format!("/v1/search?q=a+{query}")).by(&guest).send().await.expect(status);
    }

    server
        .post(&format!("/v1/rooms/{lobby}/members/{}/invite", guest.id))
        .by(&stranger)
        .send()
        .await
        .expect(204);
    server.join(&guest, lobby).await;
    server.post(&format!("/v1/rooms/{lobby}/leave")).by(&guest).send().await.expect(204);
    server.post(&format!("/v1/rooms/{lobby}/join")).by(&guest).send().await.refused("not_a_member");
    change("DELETE", &guest).await.expect(204);
    server.join(&guest, lobby).await;
    assert_eq!(server.get("/v1/me").by(&guest).send().await.json()["guest"], Value::Null);
}

#[tokio::test]
async fn a_customer_and_an_agent_with_very_many_rooms_know_each_other() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let mut rooms = Vec::new();
    for number in 0..202 {
        rooms.push((shop.room(&number.to_string(), &["agent"]).await, number));
    }
    // Lists of rooms are ordered by id.
    shop.room(&rooms.iter().max().unwrap().1.to_string(), &["42"]).await;
    let (agent, customer, other) =
        (shop.sign_in("agent").await, shop.sign_in("42").await, shop.sign_in("43").await);
    for (by, of, status) in
        [(&customer, &agent, 200), (&agent, &customer, 200), (&other, &agent, 404), (&customer, &other, 404)]
    {
        server.get(&format!("/v1/users/{}", of.id)).by(by).send().await.expect(status);
    }
}
