//! Bots and their tokens.

use std::{collections::BTreeSet, sync::Arc};

use http::Method;
use operations::{Allowed, Policy};
use protocol::RoomId;
use rookery_gateway_rest::routes::Permission;
use serde_json::json;
use store::{
    drivers::memory::MemoryStore,
    rules::programs::bots::Bot,
    traits::{accounts::AccountState, documents::Records},
};

use crate::support::rest::{PASSWORD, ROUTES, RestServer, SignedInUser, server, server_with_policy};

/// The routes that refuse this token because of its rights, or those that don't.
async fn routes(server: &RestServer, bot: &SignedInUser, room: RoomId, are_refused: bool) -> Vec<String> {
    let mut found = Vec::new();
    for route in ROUTES.iter().filter(|route| {
        !matches!(route.access.permission, Permission::Anyone | Permission::Proof | Permission::Backend(_))
    }) {
        let path = route.path.replace("{room}", &room.to_string()).replace(['{', '}'], "-");
        // The body is invalid, so that nothing changes.
        let response = server.request(route.method.clone(), &path).by(bot).json(json!([])).send().await;
        let is_refused = response.status == 403
            && (route.method == Method::HEAD
                || response.text.contains("token")
                || response.text.contains("bots can't"));
        if is_refused == are_refused {
            found.push(format!("{} {}", route.method, route.path.replace("/v1/rooms/{room}", "ROOM")));
        }
    }
    found
}

#[tokio::test]
async fn each_scope_allows_its_routes_and_no_others() {
    const ALWAYS: &str = "GET /v1/me, GET /v1/users, POST /v1/users/query, GET /v1/users/{user}";
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let read = "GET /v1/users/{user}/rooms, GET /v1/rooms, GET /v1/me/rooms, GET ROOM, GET ROOM/members, GET ROOM/entries, GET ROOM/messages, GET ROOM/timeline, \
        GET ROOM/entries/{seq}/versions, PUT ROOM/read, GET ROOM/unread, GET /v1/search, GET /v1/threads, GET ROOM/threads, GET ROOM/threads/{seq}, \
        PUT ROOM/threads/{seq}, GET ROOM/pins, POST /v1/feed, GET ROOM/position, PUT ROOM/position, \
        GET /v1/me/keys, PUT /v1/me/keys, PUT /v1/me/keys/approvals, POST /v1/me/keys/packages, GET /v1/me/keys/rooms, \
        GET ROOM/group, GET ROOM/group/commits, POST ROOM/group/commits, GET ROOM/group/info, GET ROOM/group/recovery, GET ROOM/group/devices, \
        POST ROOM/group/packages, GET ROOM/group/backup, PUT ROOM/group/backup";
    let files = "GET ROOM/uploads, POST ROOM/uploads, GET /v1/uploads/{upload}, HEAD /v1/uploads/{upload}, \
        PATCH /v1/uploads/{upload}, DELETE /v1/uploads/{upload}, POST ROOM/links";
    let write = "PUT /v1/me/status, PUT /v1/direct/{user}, POST ROOM/entries, PUT ROOM/entries/{seq}/answer, \
        PUT ROOM/streams/{id}, POST /v1/streams, POST ROOM/streams/{id}/stop";
    let join = "GET /v1/rooms/public, POST ROOM/join, POST ROOM/leave, POST /v1/invites/preview";
    for (scope, expected) in [("read", read), ("write", write), ("join", join), ("files", files)] {
        let bot = server.create_bot(&ann, scope, json!({ "scopes": [scope] })).await;
        let mut allowed = routes(&server, &bot, room, false).await;
        allowed.retain(|route| !ALWAYS.split(", ").any(|always| always == route));
        assert_eq!(
            allowed.iter().map(String::as_str).collect::<BTreeSet<_>>(),
            expected.split(", ").collect()
        );
    }
}

#[tokio::test]
async fn a_token_for_one_room_learns_nothing_of_the_others() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let other = server.create_room(&ann, json!({ "name": "Secret", "visibility": "private" })).await;
    let bot = server
        .create_bot(&ann, "helper", json!({ "scopes": ["read", "write", "join", "files"], "room": room }))
        .await;
    for room in [room, other] {
        server.add_bot(&ann, &bot, room).await;
    }
    let allowed = routes(&server, &bot, other, false).await;
    assert!(
        !allowed
            .iter()
            .any(|route| route.contains("ROOM") || route.contains("search") || route.ends_with("}/rooms")),
        "{allowed:?}"
    );
    server.send_message(&bot, room, "Here I may").await;
    for response in
        [server.get("/v1/rooms").by(&bot).send().await, server.post("/v1/feed").by(&bot).send().await]
    {
        let text = response.expect(200).text;
        assert!(text.contains(&room.to_string()) && !text.contains(&other.to_string()), "{text}");
    }
    assert!(
        routes(&server, &bot, room, true).await.contains(&"POST ROOM/files".to_owned()),
        "it copies from other rooms"
    );
}

#[tokio::test]
async fn joining_shows_no_message_to_a_token_that_may_not_read() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Open", "visibility": "public" })).await;
    server.send_message(&ann, room, "The newest").await;
    let bot = server.create_bot(&ann, "helper", json!({ "scopes": ["join"] })).await;
    let joined = server.post(&format!("/v1/rooms/{room}/join")).by(&bot).send().await.expect(200);
    assert!(!joined.text.contains("The newest"), "{}", joined.text);
}

#[tokio::test]
async fn a_token_ends_with_its_time_its_withdrawal_its_owner_and_its_bot() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let lasting = server.create_bot(&ann, "helper", json!({ "scopes": ["read"], "name": "lasting" })).await;
    let brief = server.create_token(&ann, &lasting, json!({ "scopes": ["read"], "expires_in_s": 60 })).await;
    let withdrawn = server.create_token(&ann, &lasting, json!({ "scopes": ["read"] })).await;
    let (me, tokens) =
        (async |bot| server.get("/v1/me").by(bot).send().await, format!("/v1/bots/{}/tokens", lasting.id));
    let profile = me(&brief).await.expect(200).json();
    assert_eq!((&profile["bot"], &profile["owner"]), (&json!(true), &json!(ann.id)));

    server.clock.advance(60_000);
    me(&brief).await.refused("unauthenticated");
    server.delete(&format!("{tokens}/{}", withdrawn.device)).by(&ann).send().await.expect(204);
    me(&withdrawn).await.refused("unauthenticated");
    let listed = server.get(&tokens).by(&ann).send().await.expect(200).json();
    assert_eq!(
        listed["items"],
        json!([{ "id": lasting.device, "name": "lasting", "scopes": ["read"], "created_at": profile["created_at"] }])
    );
    let altered = SignedInUser {
        token: format!("{}AAAA", &lasting.token[..lasting.token.len() - 4]),
        ..lasting.clone()
    };
    me(&altered).await.refused("unauthenticated");

    server.store.change_state(ann.id, AccountState::Active, AccountState::Disabled).await.unwrap();
    me(&lasting).await.refused("disabled");
    server.store.change_state(ann.id, AccountState::Disabled, AccountState::Active).await.unwrap();
    server.add_bot(&ann, &lasting, room).await;
    server.delete(&format!("/v1/bots/{}", lasting.id)).by(&ann).send().await.expect(204);
    me(&lasting).await.refused("unauthenticated");
    assert_eq!(server.get("/v1/bots").by(&ann).send().await.json()["items"], json!([]));
    assert_eq!(server.get(&format!("/v1/rooms/{room}")).by(&ann).send().await.json()["member_count"], 1);
}

#[tokio::test]
async fn a_bot_can_not_sign_in_even_with_a_password() {
    let server = server().await;
    let bot = server.create_bot(&server.sign_up("ann").await, "helper", json!({ "scopes": ["read"] })).await;
    server.store.set_password(bot.id, &server.auth.hash_password(PASSWORD).await.unwrap()).await.unwrap();
    server
        .post("/v1/sessions")
        .json(json!({ "name": "helper", "password": PASSWORD }))
        .send()
        .await
        .refused("unauthenticated");
    server.refresh(&bot.token).await.refused("unauthenticated");
}

#[tokio::test]
async fn nobody_brings_a_bot_where_they_have_no_say() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bob = server.new_member(&ann, room, "bob").await;
    let bot = server.create_bot(&bob, "helper", json!({ "scopes": ["read"] })).await;
    let path = format!("/v1/bots/{}/rooms/{room}", bot.id);
    server.put(&path).by(&bob).send().await.refused("forbidden");
    server.put(&path).by(&ann).send().await.refused("not_found");
}

#[tokio::test]
async fn an_operator_can_leave_bots_to_administrators_who_can_end_every_bot() {
    let first = server().await;
    let (ann, bob) = (first.sign_up("ann").await, first.sign_up("bob").await);
    let policy = Policy {
        bot_creators: Some(Allowed::Administrators),
        administrators: vec![ann.id],
        ..Policy::default()
    };
    let server = server_with_policy(Arc::new(MemoryStore::new()), policy).await;
    // Test servers give the same ids in the same order.
    let (admin, other) = (server.sign_up("ann").await, server.sign_up("bob").await);
    assert_eq!((admin.id, other.id), (ann.id, bob.id));
    server.post("/v1/bots").by(&other).json(json!({ "name": "helper" })).send().await.refused("forbidden");
    let bot = server.create_bot(&admin, "helper", json!({ "scopes": ["read"] })).await;
    let owned_by_bob = |bot: Option<Bot>| bot.map(|bot| Bot { owner: bob.id, ..bot });
    Records::new(&*server.store).change((bot.id.as_u128(), 0), owned_by_bob).await.unwrap();
    let token =
        server.post(&format!("/v1/bots/{}/tokens", bot.id)).by(&admin).json(json!({ "scopes": ["read"] }));
    token.send().await.refused("forbidden");
    server.delete(&format!("/v1/bots/{}", bot.id)).by(&admin).send().await.expect(204);
}
