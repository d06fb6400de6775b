//! Who may use the routes for administrators, and which of them ask for the password.

use http::Method;
use operations::{Policy, Principal};
use protocol::UserId;
use rookery_gateway_rest::routes::{Permission, Route};
use serde_json::{Value, json};

use crate::support::{
    administrators::{invite_in, token_in},
    rest::{ROUTES, SignedInUser, server, server_with_policy},
};

/// The routes that ask for the caller's password.
const GRAVE: [&str; 11] = [
    "POST /v1/admin/users/{user}/reset-second-factor",
    "POST /v1/admin/users/{user}/unlink",
    "POST /v1/admin/backends/{name}/keys",
    "POST /v1/admin/integrations/{integration}/renew",
    "POST /v1/admin/users/{user}/erase",
    "POST /v1/admin/users/{user}/hand-over",
    "POST /v1/admin/users/{user}/reset-link",
    "PUT /v1/admin/users/{user}/role",
    "PUT /v1/admin/rooms/{room}/owner",
    "PUT /v1/admin/rooms/{room}/retention",
    "POST /v1/admin/rooms/{room}/delete",
];

/// The path of a route, with an id that nothing has.
fn path_of(route: &Route) -> String {
    let value = |part| match part {
        "{seq}" => "1",
        _ if str::starts_with(part, '{') => "0123456789abcdef0123456789abcdef",
        _ => part,
    };
    route.path.split('/').map(value).collect::<Vec<_>>().join("/")
}

fn for_administrators() -> impl Iterator<Item = &'static Route> {
    ROUTES.iter().filter(|route| {
        matches!(route.access.permission, Permission::Administrator | Permission::LimitedAdministrator)
    })
}

#[test]
fn every_route_under_admin_needs_an_appointed_administrator() {
    for route in ROUTES.iter() {
        assert_eq!(
            route.path.starts_with("/v1/admin/") || route.path == "/v1/reports/{room}/{seq}/files",
            route.access.permission == Permission::Administrator,
            "{route:?}"
        );
    }
}

#[tokio::test]
async fn members_and_bots_of_administrators_are_refused_and_configured_accounts_get_no_new_rights() {
    let first = server().await;
    let (boss, ann, auditor) =
        (first.administrator("boss").await, first.sign_up("ann").await, first.sign_up("auditor").await);
    let bot =
        first.create_bot(&boss, "helper", json!({ "scopes": ["read", "write", "join", "files"] })).await;
    first.create_room(&ann, json!({ "name": "Secret plans", "visibility": "private" })).await;
    let server = server_with_policy(
        first.store.clone(),
        Policy { administrators: vec![auditor.id], ..Policy::default() },
    )
    .await;
    let mut granted = Vec::new();
    for route in for_administrators() {
        let ask =
            async |caller| server.request(route.method.clone(), &path_of(route)).by(caller).send().await;
        ask(&ann).await.refused("forbidden");
        ask(&bot).await.refused("forbidden");
        let answer = ask(&auditor).await;
        assert!(!answer.text.contains("Secret plans"), "{}", answer.text);
        granted.extend((answer.code() != "forbidden").then(|| format!("{} {}", route.method, route.path)));
    }
    assert_eq!(granted, ["GET /v1/reports", "DELETE /v1/reports/{room}/{seq}", "GET /v1/activity"]);
    let remove = format!("PUT users/{}/role", auditor.id);
    server.administer(&boss, &remove, json!({ "administrator": false })).await.refused("conflict");
}

#[tokio::test]
async fn grave_actions_need_the_password() {
    let server = server().await;
    server.administrator("boss").await;
    let mut asking = Vec::new();
    for route in
        for_administrators().filter(|route| route.method != Method::GET && !route.path.ends_with("test-mail"))
    {
        // Wrong passwords are counted for each device.
        let (boss, id) = (server.sign_in("boss").await, UserId::from_u128(7));
        let body = json!({ "password": "a guess", "to": id, "user": id, "administrator": true });
        let answer = server.request(route.method.clone(), &path_of(route)).by(&boss).send_known(body).await;
        asking.extend(
            (answer.status == 400 && answer.fields() == ["password"])
                .then(|| format!("{} {}", route.method, route.path)),
        );
    }
    asking.sort();
    let mut expected = GRAVE;
    expected.sort_unstable();
    assert_eq!(asking, expected);
}

#[tokio::test]
async fn the_last_administrator_stays_even_if_two_remove_each_other_at_once() {
    let server = server().await;
    let (ann, bob) = (server.administrator("ann").await, server.administrator("bob").await);
    let remove = async |by, other: &SignedInUser| {
        server
            .administer(by, &format!("PUT users/{}/role", other.id), json!({ "administrator": false }))
            .await
            .status
            == 204
    };
    let (by_ann, by_bob) = tokio::join!(remove(&ann, &bob), remove(&bob, &ann));
    assert_ne!(by_ann, by_bob);
    let (last, removed) = if by_ann { (&ann, &bob) } else { (&bob, &ann) };
    assert_eq!(
        server.get("/v1/me").by(removed).send().await.json()["permissions"]["administration"],
        Value::Null
    );
    for (method, action) in [("PUT", "role"), ("POST", "disable"), ("POST", "erase")] {
        let request = format!("{method} users/{}/{action}", last.id);
        server.administer(last, &request, json!({ "administrator": false })).await.refused("conflict");
    }
    server.operations.administration.disable_account(Principal::Operator, last.id).await.unwrap();
    server.operations.administration.enable_account(Principal::Operator, last.id).await.unwrap();
    assert_eq!(server.operations.administrators.all(Principal::Operator).await.unwrap(), []);
}

#[tokio::test]
async fn the_links_of_a_removed_administrator_are_revoked() {
    let server = server().await;
    let (ann, bob, cleo) =
        (server.administrator("ann").await, server.administrator("bob").await, server.sign_up("cleo").await);
    let invite = server.post("/v1/invites").by(&bob).send().await.expect(201).json();
    let reset = server
        .administer(&bob, &format!("POST users/{}/reset-link", cleo.id), json!({}))
        .await
        .expect(201)
        .json();
    server
        .administer(&ann, &format!("PUT users/{}/role", bob.id), json!({ "administrator": false }))
        .await
        .expect(204);
    server.post("/v1/invites/check").json(invite_in(&invite["url"])).send().await.refused("invite_invalid");
    let body = json!({ "token": token_in(reset["url"].as_str().unwrap()), "new_password": "chosen by Bob" });
    server.put("/v1/password-reset").json(body).send().await.refused("not_found");
}
