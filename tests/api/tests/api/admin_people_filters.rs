//! Lists and counts people by kind and state.

use serde_json::json;

use crate::support::{administrators::column, rest::server};

#[tokio::test]
async fn people_are_filtered_before_paging_and_counted_without_bots() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    server.create_bot(&boss, "timer", json!({ "scopes": ["read"] })).await;
    server.backend("shop").await.done("PUT users/7", json!({ "name": "Customer" })).await;
    for (name, method, action) in [
        ("ann", "PUT", "guest"),
        ("cleo", "POST", "disable"),
        ("dan", "PUT", "guest"),
        ("eve", "POST", "disable"),
    ] {
        let request = format!("{method} users/{}/{action}", server.sign_up(name).await.id);
        server.administer(&boss, &request, json!({})).await.expect(204);
    }
    for (filter, expected) in [
        ("q=", &["ann", "boss", "cleo", "dan", "eve"][..]),
        ("kind=guest", &["ann", "dan"]),
        ("kind=guest&q=d", &["dan"]),
        ("state=disabled", &["cleo", "eve"]),
        ("kind=member&state=active", &["boss"]),
        ("kind=backend_user&q=cust", &["Customer"]),
        ("state=suspended", &[]),
    ] {
        assert_eq!(
            server.admin_pages(&boss, &format!("users?limit=1&{filter}"), "/user/display_name").await,
            expected
        );
    }
    assert_eq!(
        column(&server.admin_get(&boss, "users?limit=2&state=disabled").await["items"], "/user/name"),
        ["cleo", "eve"]
    );
    server.get("/v1/admin/users?state=asleep").by(&boss).send().await.refused("invalid");
    let counts = json!([
        { "kind": "member", "state": "active", "count": 1 },
        { "kind": "member", "state": "disabled", "count": 2 },
        { "kind": "guest", "state": "active", "count": 2 },
        { "kind": "backend_user", "state": "active", "count": 1 },
    ]);
    assert_eq!(server.admin_get(&boss, "user-counts").await["items"], counts);
}
