//! What ends a login session and what does not, why it has ended, and signing in again as the same device.

use actors::Clock;
use protocol::DeviceId;
use serde_json::{Value, json};
use store::rules::recovery::restores::expire_sessions;

use crate::support::rest::{ORIGIN, PASSWORD, RestServer, SignedInUser, server, signed_in};

const LATE: u64 = 65_000;
const MONTH: u64 = 31 * 86_400_000;

async fn refreshed(server: &RestServer, user: &SignedInUser) -> SignedInUser {
    signed_in(&server.refresh(&user.refresh).await.expect(200))
}

async fn state(server: &RestServer, device: DeviceId) -> Value {
    server.get(&format!("/v1/sessions/{device}/state")).send().await.expect(200).json()["state"].take()
}

pub(crate) async fn resume(server: &RestServer, name: &str, device: DeviceId) -> SignedInUser {
    let body = json!({ "name": name, "password": PASSWORD, "resume": [DeviceId::from_u128(1), device] });
    signed_in(&server.post("/v1/sessions").json(body).send().await.expect(200))
}

#[tokio::test]
async fn a_device_stays_signed_in_however_many_responses_are_lost() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for wait in [LATE, LATE, 0, 29 * 86_400_000] {
        refreshed(&server, &ann).await;
        // The access token from before the refresh says nothing about the response.
        server.get("/v1/me").by(&ann).send().await;
        server.clock.advance(wait);
    }
    let next = refreshed(&server, &refreshed(&server, &ann).await).await;
    server.get("/v1/me").by(&next).send().await.expect(200);
}

#[tokio::test]
async fn a_late_repeat_is_reuse_once_the_new_access_token_has_been_used() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let thief = refreshed(&server, &ann).await;
    server.get("/v1/me").by(&thief).send().await.expect(200);
    server.clock.advance(LATE);
    server.refresh(&ann.refresh).await.expect(401);
    server.get("/v1/me").by(&thief).send().await.expect(401);
    assert_eq!(state(&server, ann.device).await, "revoked");
}

#[tokio::test]
async fn a_thief_and_an_owner_who_only_refresh_in_turn_are_detected() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let thief = refreshed(&server, &ann).await;
    server.clock.advance(LATE);
    let owner = refreshed(&server, &ann).await;
    server.clock.advance(LATE);
    server.refresh(&thief.refresh).await.expect(401);
    server.refresh(&owner.refresh).await.expect(401);
    assert!(server.actions().await.contains(&"session.token_reused".to_owned()));
}

#[tokio::test]
async fn a_page_that_gets_the_same_token_from_its_backend_at_each_load_stays_signed_in() {
    let server = server().await;
    let (ann, mut cookie) = (server.sign_up("ann").await, server.sign_up("bob").await.refresh);
    for _ in 0..3 {
        let request = server.post("/v1/sessions/refresh").header("origin", ORIGIN);
        let request = request.header("cookie", &format!("__Host-rookery_refresh={cookie}"));
        let reply =
            request.json(json!({ "client": "web", "refresh_token": ann.refresh })).send().await.expect(200);
        assert_eq!(reply.json()["user"]["name"], "ann");
        cookie = reply.cookie().unwrap();
        server.clock.advance(LATE);
    }
}

#[tokio::test]
async fn only_its_user_resumes_an_expired_session_and_nobody_a_revoked_or_active_one() {
    let server = server().await;
    let (ann, _) = (server.sign_up("ann").await, server.sign_up("bob").await);
    assert_eq!(state(&server, ann.device).await, "active");
    assert_ne!(resume(&server, "ann", ann.device).await.device, ann.device);

    server.clock.advance(MONTH);
    server.refresh(&ann.refresh).await.expect(401);
    assert_ne!(resume(&server, "bob", ann.device).await.device, ann.device);
    assert_eq!(state(&server, ann.device).await, "expired");
    let again = resume(&server, "ann", ann.device).await;
    assert_eq!(again.device, ann.device);
    server.refresh(&ann.refresh).await.expect(401);
    refreshed(&server, &again).await;

    server.clock.advance(MONTH);
    let password = json!({ "old_password": PASSWORD, "new_password": PASSWORD });
    server.put("/v1/me/password").by(&server.sign_in("ann").await).json(password).send().await.expect(204);
    assert_eq!(state(&server, ann.device).await, "revoked", "also one that had expired");
    assert_ne!(resume(&server, "ann", ann.device).await.device, ann.device);
}

#[tokio::test]
async fn a_browser_that_signs_in_again_stays_the_same_device() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let proof = server.refresh(&ann.refresh).await.json()["device_proof"].take();
    for (proof, is_same) in [(Value::Null, false), (proof, true)] {
        let body = json!({ "name": "ann", "password": PASSWORD, "client": "web", "resume": [ann.device], "device_proof": proof });
        let reply = server.post("/v1/sessions").header("origin", ORIGIN).json(body).send().await.expect(200);
        assert_eq!(reply.json()["device"] == json!(ann.device), is_same);
    }
}

#[tokio::test]
async fn a_restore_ends_all_sessions_and_those_from_after_the_backup_are_resumed_too() {
    let server = server().await;
    let (old, _) = (server.sign_up("ann").await, server.sign_up("bob").await);
    server.clock.advance(LATE);
    let new = server.sign_in("ann").await;
    server.store.end_sign_in(new.device).await.unwrap();
    assert_eq!(expire_sessions(&*server.store, server.clock.now()).await.unwrap(), 2);
    server.clock.advance(LATE);
    for before in [old, new] {
        server.get("/v1/me").by(&before).send().await.expect(401);
        server.refresh(&before.refresh).await.expect(401);
        assert_eq!(state(&server, before.device).await, "restored");
        assert_ne!(resume(&server, "bob", before.device).await.device, before.device);
        let again = resume(&server, "ann", before.device).await;
        assert_eq!(again.device, before.device);
        server.delete("/v1/sessions/current").by(&again).send().await.expect(204);
        assert_eq!(state(&server, before.device).await, "revoked");
    }
}
