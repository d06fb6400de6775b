//! API keys, and the tokens that they sign.

use actors::session::Notice;
use operations::{
    Principal,
    backends::KeyWish,
    credentials::{AuthSettings, Seal},
};
use protocol::CloseCode;
use rookery_gateway_rest::routes::Permission;
use rookery_test_fakes::START;
use serde_json::{Value, json};
use store::rules::programs::backends::KeyScope;

use crate::support::{
    backends::{only, sign},
    rest::{PASSWORD, ROUTES, lenient, server, server_on, signed_in},
};

#[tokio::test]
async fn each_scope_allows_its_routes_and_a_key_opens_no_route_of_users() {
    let server = server().await;
    let users = "GET users, PUT users/{user}, GET users/{user}, DELETE users/{user}/devices";
    let rooms = "GET rooms, PUT ROOM, GET ROOM, DELETE ROOM, GET ROOM/members, PUT ROOM/members/{user}, DELETE ROOM/members/{user}, \
        PUT ROOM/bans/{user}, DELETE ROOM/bans/{user}, GET staff, PUT ROOM/staff/{staff}, DELETE ROOM/staff/{staff}";
    let write = "PUT ROOM/messages/{id}, PATCH ROOM/entries/{seq}, DELETE ROOM/entries/{seq}, POST ROOM/files, \
        PUT ROOM/streams/{id}, POST streams";
    let read = "GET users/{user}/unread, GET ROOM/entries, GET ROOM/timeline, GET ROOM/entries/{seq}/files/{file}, \
        GET feed, GET cursors/{name}, PUT cursors/{name}, PUT settings, GET settings, \
        PUT webhook, GET webhook, DELETE webhook";
    for (scope, expected) in
        KeyScope::ALL.into_iter().zip(["", users, "DELETE users/{user}", rooms, write, read])
    {
        let shop = server.backend_with("shop", only(scope)).await;
        let mut allowed = Vec::new();
        for route in ROUTES
            .iter()
            .filter(|route| !matches!(route.access.permission, Permission::Anyone | Permission::Proof))
        {
            let request = server.request(route.method.clone(), &route.path.replace(['{', '}'], "-"));
            let answer = request.token(&shop.key).json(json!([])).send().await;
            match route.path.strip_prefix("/v1/backend/") {
                Some(_) if answer.text.contains("lacks the scope") => assert_eq!(answer.status, 403),
                Some(path) => {
                    allowed.push(format!("{} {}", route.method, path.replace("rooms/{room}", "ROOM")))
                }
                None => assert_eq!(answer.status, 401, "{route:?}"),
            }
        }
        assert_eq!(allowed.join(", "), expected, "{scope:?}");
        let exchanged = server.exchange(&shop.token("42", &Value::Null)).await;
        assert_eq!(exchanged.status.is_success(), scope == KeyScope::Tokens, "{}", exchanged.text);
    }
}

#[tokio::test]
async fn forged_unsigned_foreign_and_expired_tokens_are_refused() {
    let server = server().await;
    let (shop, other) = (server.backend("shop").await, server.backend("other").await);
    let (header, claims) = (json!({ "alg": "HS256" }), shop.claims("42", &Value::Null));
    let unsigned = sign("", &json!({ "alg": "none" }), &claims);
    let valid = shop.token("42", &Value::Null);
    let of_another = shop.token("43", &Value::Null);
    for token in [
        sign("a guess", &header, &claims),
        sign("", &header, &claims),
        sign(&other.key, &header, &claims),
        sign(&shop.key, &json!({ "alg": "EdDSA" }), &claims),
        sign(&shop.key, &json!({ "alg": "HS256", "crit": ["exp"] }), &claims),
        format!("{}.", unsigned.rsplit_once('.').unwrap().0),
        format!("{}.", valid.rsplit_once('.').unwrap().0),
        format!("{}.{}", of_another.rsplit_once('.').unwrap().0, valid.rsplit_once('.').unwrap().1),
        shop.token("42", &json!({ "aud": "shop" })),
        shop.token("42", &json!({ "iss": "nobody" })),
        shop.token("42", &json!({ "exp": START / 1_000 + 7_200 })),
        server.sign_up("ann").await.token,
        shop.key.clone(),
    ] {
        server.exchange(&token).await.refused("unauthenticated");
    }
    server.get("/v1/me").token(&valid).send().await.refused("unauthenticated");
    shop.ask("GET users/42", Value::Null).await.refused("not_found");

    let short = server.exchange(&shop.token("42", &json!({ "exp": START / 1_000 + 5 }))).await.expect(200);
    assert_eq!(short.json()["expires_at"], START + 5_000);
    server.clock.advance(3_600_000);
    server.exchange(&valid).await.refused("expired");
}

#[tokio::test]
async fn a_token_stands_for_one_user_of_its_backend_who_is_never_an_administrator() {
    let server = server().await;
    let (shop, other, boss) =
        (server.backend("shop").await, server.backend("other").await, server.administrator("boss").await);
    let profile = json!({ "sub": 42, "name": "N".repeat(70), "picture": "https://shop.example/42.png" });
    let first = server.exchange(&shop.token("", &profile)).await.expect(200);
    let (user, again) = (signed_in(&first), shop.sign_in("42").await);
    assert_eq!((user.id, user.device, &*user.refresh), (again.id, again.device, ""));
    let me = server.get("/v1/me").by(&user).send().await.json();
    assert_eq!((&me["display_name"], &me["picture"]), (&json!("N".repeat(64)), &profile["picture"]));
    assert_eq!(me["permissions"], json!({ "invite": false, "create_rooms": false, "create_bots": false }));
    assert_ne!(other.sign_in("42").await.id, user.id);
    for subject in ["boss".to_owned(), boss.id.to_string()] {
        assert_ne!(shop.sign_in(&subject).await.id, boss.id);
    }
    server.exchange(&shop.token("42", &json!({ "name": "Server notices" }))).await.expect(200);
    let unchanged = server.exchange(&shop.token("42", &json!({ "picture": "javascript:alert(1)" }))).await;
    assert_eq!(unchanged.json()["user"]["picture"], profile["picture"]);

    for request in ["PUT users/{}/role", "POST users/{}/reset-link", "DELETE users/{}/guest"] {
        let request = request.replace("{}", &user.id.to_string());
        server.administer(&boss, &request, json!({ "administrator": true })).await.refused("conflict");
    }
    server.operations.administration.set_password(Principal::Operator, user.id, PASSWORD).await.unwrap();
    server
        .post("/v1/sessions")
        .json(json!({ "name": user.name, "password": PASSWORD }))
        .send()
        .await
        .refused("unauthenticated");
}

#[tokio::test]
async fn a_replaced_key_works_for_a_day_and_a_revoked_one_ends_with_its_tokens() {
    let server = server().await;
    let old = server
        .backend_with(
            "shop",
            KeyWish { scopes: Some(vec![KeyScope::Tokens, KeyScope::Read]), ..KeyWish::default() },
        )
        .await;
    let new = server.backend_with("shop", KeyWish { replaces: Some(old.key_id), ..KeyWish::default() }).await;
    server.clock.advance(24 * 3_600_000 - 1_000);
    let (before, after) = (old.sign_in("42").await, new.sign_in("42").await);
    assert_eq!(before.id, after.id);
    server.clock.advance(1_000);
    old.ask("GET feed", Value::Null).await.refused("unauthenticated");
    server.get("/v1/me").by(&before).send().await.refused("expired");
    server.get("/v1/me").by(&after).send().await.expect(200);

    let boss = server.administrator("boss").await;
    let socket = server.connect(&after).await;
    let listed = server.admin_get(&boss, "backends").await;
    let key = json!({ "id": new.key_id.to_string(), "scopes": ["tokens", "read"], "created_at": START });
    assert_eq!(listed["items"][0]["keys"], json!([key]));
    server
        .administer(&boss, &format!("DELETE backends/shop/keys/{}", new.key_id), json!({}))
        .await
        .expect(204);
    assert_eq!(socket.notices().last(), Some(&Notice::End(CloseCode::TokenExpired)));
    new.ask("GET feed", Value::Null).await.refused("unauthenticated");
    server.get("/v1/me").by(&after).send().await.refused("expired");
    server.exchange(&new.token("42", &Value::Null)).await.refused("unauthenticated");

    let created = server.administer(&boss, "POST backends/shop/keys", json!({})).await.expect(201).json();
    let user = server.get("/v1/backend/users/42").token(created["key"].as_str().unwrap()).send().await;
    assert_eq!(user.json()["user_id"], json!(after.id), "a backend keeps its users");
    assert!(server.actions().await.ends_with(&["key.revoked".to_owned(), "key.created".to_owned()]));
}

#[tokio::test]
async fn a_key_outlasts_a_new_encryption_secret_although_it_was_not_used_meanwhile() {
    let first = server().await;
    let key = first.backend("shop").await.key;
    let restart = async |current: u8, previous: Option<&[u8]>| {
        let ((auth, rest), seal) = (lenient(), Seal::new(&[current; 32], previous).ok());
        server_on(first.store.clone(), AuthSettings { seal, ..auth }, rest).await
    };
    restart(1, None).await.get("/v1/backend/feed").token(&key).send().await.expect(200);
    restart(2, Some(&[1; 32])).await;
    restart(2, None).await.get("/v1/backend/feed").token(&key).send().await.expect(200);
}

#[tokio::test]
async fn a_backend_has_at_most_ten_keys_and_twenty_cursors() {
    let server = server().await;
    let (shop, boss) = (server.backend("shop").await, server.administrator("boss").await);
    for _ in 1..10 {
        server.backend("shop").await;
    }
    server.administer(&boss, "POST backends/shop/keys", json!({})).await.refused("too_many");
    let cursor = json!({ "cursor": shop.get("feed").await["cursor"] });
    for name in (0..20).chain([0]) {
        shop.done(&format!("PUT cursors/{name}"), cursor.clone()).await;
    }
    shop.ask("PUT cursors/20", cursor).await.refused("too_many");
}
