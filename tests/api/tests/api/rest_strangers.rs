//! What strangers can do to the accounts of others: nothing.

use http::header;
use operations::credentials::throttle::ThrottlePolicy;
use protocol::DeviceId;
use rookery_gateway_rest::RestSettings;
use serde_json::{Value, json};

use crate::support::rest::{
    ORIGIN, PASSWORD, RestServer, TestResponse, lenient, server, server_with, signed_in,
};

const STRANGER: &str = "198.51.100.7";
const OWNER: &str = "192.0.2.1";

async fn sign_in(server: &RestServer, from: &str, more: Value) -> TestResponse {
    let mut body = json!({ "name": "ann", "password": PASSWORD });
    body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    server.post("/v1/sessions").from(from).json(body).send().await
}

/// Tries wrong passwords until the server refuses to check more.
async fn guess(server: &RestServer, from: &str) {
    for _ in 0..6 {
        sign_in(server, from, json!({ "password": "wrong password" })).await.expect(401);
    }
    sign_in(server, from, json!({})).await.expect(429).refused("rate_limited");
}

#[tokio::test]
async fn wrong_passwords_of_a_stranger_do_not_keep_the_owner_out() {
    let server = server().await;
    server.sign_up("ann").await;
    guess(&server, STRANGER).await;
    sign_in(&server, OWNER, json!({})).await.expect(200);
}

#[tokio::test]
async fn a_device_that_was_signed_in_before_is_not_delayed_by_its_own_network() {
    let server = server().await;
    let ann = sign_up(&server, json!({})).await;
    let proof = ann.json()["device_proof"].clone();
    server.delete("/v1/sessions/current").by(&signed_in(&ann)).send().await.expect(204);
    guess(&server, OWNER).await;
    let again = sign_in(&server, OWNER, json!({ "device_proof": proof })).await.expect(200);
    assert_ne!(again.json()["device_proof"], proof);
    for wrong in [json!("nonsense"), json!(null), json!("A".repeat(64))] {
        sign_in(&server, OWNER, json!({ "device_proof": wrong })).await.expect(429);
    }
    let bob = json!({ "name": "bob", "password": PASSWORD });
    let bob = server.post("/v1/accounts").json(bob).send().await.expect(201).json()["device_proof"].clone();
    sign_in(&server, OWNER, json!({ "device_proof": bob })).await.expect(429);
}

#[tokio::test]
async fn a_browser_that_was_signed_in_before_is_known_by_a_cookie() {
    let server = server().await;
    let ann = sign_up(&server, json!({ "client": "web" })).await;
    assert!(ann.json().get("device_proof").is_none(), "out of reach of scripts");
    let cookie = cookies(&ann).into_iter().find(|line| line.starts_with("__Host-rookery_device=")).unwrap();
    let cookie = cookie.split(';').next().unwrap();
    guess(&server, OWNER).await;
    let body = json!({ "name": "ann", "password": PASSWORD, "client": "web" });
    let request = || server.post("/v1/sessions").header("origin", ORIGIN).json(body.clone());
    request().send().await.expect(429);
    request().header("cookie", cookie).send().await.expect(200);
}

#[tokio::test]
async fn a_known_device_can_not_guess_for_ever() {
    let server = server().await;
    let proof = sign_up(&server, json!({})).await.json()["device_proof"].clone();
    for _ in 0..6 {
        let wrong = json!({ "password": "wrong password", "device_proof": proof });
        sign_in(&server, OWNER, wrong).await.expect(401);
    }
    sign_in(&server, OWNER, json!({ "device_proof": proof })).await.expect(429);
}

#[tokio::test]
async fn a_signed_in_device_can_change_the_password_whatever_strangers_do() {
    let (mut auth, rest) = lenient();
    auth.per_address = ThrottlePolicy { free: 2, ..ThrottlePolicy::ADDRESS };
    let server = server_with(auth, rest).await;
    let ann = server.sign_up("ann").await;
    for _ in 0..3 {
        sign_in(&server, OWNER, json!({ "password": "wrong password" })).await.expect(401);
    }
    sign_in(&server, OWNER, json!({})).await.expect(429);
    let change = |old: &str| {
        let body = json!({ "old_password": old, "new_password": "a brand new one" });
        server.put("/v1/me/password").by(&ann).json(body).send()
    };
    for _ in 0..5 {
        change("wrong password").await.expect(403);
    }
    change(PASSWORD).await.expect(204);
    for _ in 0..6 {
        change("wrong password").await.expect(403);
    }
    change("a brand new one").await.expect(429).refused("rate_limited");
}

#[tokio::test]
async fn nobody_is_signed_out_by_a_made_up_token() {
    let server = server().await;
    let (ann, other) = (server.sign_up("ann").await, server.sign_up("other").await);
    let secret = |token: &str| token.split_once('.').unwrap().1.to_owned();
    for made_up in ["A".repeat(43), secret(&other.refresh)] {
        let token = format!("{}.{made_up}", ann.device);
        server.refresh(&token).await.expect(401).refused("unauthenticated");
        let out = server.delete("/v1/sessions/current").json(json!({ "refresh_token": token }));
        out.send().await.expect(401).refused("unauthenticated");
    }
    server.get("/v1/me").by(&ann).send().await.expect(200);
    server.refresh(&ann.refresh).await.expect(200);
    assert_eq!(server.actions().await, ["account.created", "account.created"], "no alarm");
}

#[tokio::test]
async fn made_up_tokens_are_limited_and_issued_ones_are_not() {
    let (mut auth, rest) = lenient();
    auth.per_address = ThrottlePolicy { free: 2, ..ThrottlePolicy::ADDRESS };
    let server = server_with(auth, rest).await;
    let ann = server.sign_up("ann").await;
    let made_up = format!("{}.{}", ann.device, "A".repeat(43));
    for _ in 0..3 {
        server.refresh(&made_up).await.expect(401);
    }
    server.refresh(&made_up).await.expect(429).refused("rate_limited");
    let next = signed_in(&server.refresh(&ann.refresh).await.expect(200));
    signed_in(&server.refresh(&next.refresh).await.expect(200));
}

#[tokio::test]
async fn over_https_only_the_cookie_of_this_host_continues_the_session() {
    let server = server().await;
    let ann = sign_up(&server, json!({ "client": "web" })).await;
    let value = |reply: &TestResponse, name: &str| {
        let lines = cookies(reply);
        let line = lines.iter().find_map(|line| line.strip_prefix(&format!("{name}="))).unwrap();
        assert!(line.contains("Secure") && line.contains("HttpOnly") && !line.contains("Domain"), "{line}");
        line.split(';').next().unwrap().to_owned()
    };
    let refresh = async |cookie: String| {
        let request = server.post("/v1/sessions/refresh").header("origin", ORIGIN).json(json!({}));
        request.header("cookie", &cookie).send().await
    };
    let first = value(&ann, "__Host-rookery_refresh");
    assert!(cookies(&ann).iter().all(|line| line.starts_with("__Host-")));
    // Another host of the domain can set this name.
    refresh(format!("rookery_refresh={first}")).await.refused("unauthenticated");
    let next = refresh(format!("__Host-rookery_refresh={first}")).await.expect(200);
    refresh(format!("__Host-rookery_refresh={}", value(&next, "__Host-rookery_refresh"))).await.expect(200);
}

#[tokio::test]
async fn without_https_the_cookie_keeps_its_plain_name() {
    let (auth, rest) = lenient();
    let server = server_with(auth, RestSettings { secure_cookies: false, ..rest }).await;
    let lines = cookies(&sign_up(&server, json!({ "client": "web" })).await);
    assert_eq!(lines.len(), 2);
    assert!(lines.iter().all(|line| line.starts_with("rookery_") && !line.contains("Secure")), "{lines:?}");
}

#[tokio::test]
async fn nobody_learns_whether_somebody_else_uses_an_address() {
    let server = server().await;
    sign_up(&server, json!({ "email": "ann@example.org" })).await;
    for (name, email) in [("bob", "ANN@example.org"), ("cleo", "nobody@example.org")] {
        let reply = sign_up(&server, json!({ "name": name, "email": email })).await;
        assert_eq!(reply.json()["user"]["email"], email);
        let me = server.get("/v1/me").by(&signed_in(&reply)).send().await.expect(200).json();
        assert_eq!(me["email"], email);
    }
}

#[tokio::test]
async fn common_passwords_are_refused_for_new_accounts_and_new_passwords_only() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let common = json!({ "name": "bob", "password": "Iloveyou" });
    let reply = server.post("/v1/accounts").json(common).send().await.expect(400).refused("invalid");
    assert_eq!(reply.fields(), ["password"]);
    let common = json!({ "old_password": PASSWORD, "new_password": "12345678" });
    let reply = server.put("/v1/me/password").by(&ann).json(common).send().await.expect(400);
    assert_eq!(reply.fields(), ["new_password"]);
    let hash = server.auth.hash_password("12345678").await.unwrap();
    server.store.set_password(ann.id, &hash).await.unwrap();
    sign_in(&server, OWNER, json!({ "password": "12345678" })).await.expect(200);
}

async fn sign_up(server: &RestServer, more: Value) -> TestResponse {
    let mut body = json!({ "name": "ann", "password": PASSWORD });
    body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    let reply = server.post("/v1/accounts").header("origin", ORIGIN).json(body).send().await.expect(201);
    assert!(reply.json()["device"].as_str().unwrap().parse::<DeviceId>().is_ok());
    reply
}

fn cookies(reply: &TestResponse) -> Vec<String> {
    let lines = reply.headers.get_all(header::SET_COOKIE).iter();
    lines.map(|line| line.to_str().unwrap().to_owned()).collect()
}
