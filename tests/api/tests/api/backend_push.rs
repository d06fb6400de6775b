//! The devices of a backend's users, and its credentials for FCM. `crates/push` tests what is sent to them.

use operations::{Principal, backends::KeyWish};
use rookery_gateway_rest::RestSettings;
use rookery_test_fakes::{
    START, fcm,
    web_push::{PUBLIC, SECRET},
};
use serde_json::{Value, json};
use store::rules::{notifications::devices::PushAddress, programs::backends::BackendId};

use crate::support::rest::{RestServer, SignedInUser, TestResponse, lenient, server, server_with};

const ENDPOINT: &str = "https://push.example/1";

async fn register(server: &RestServer, user: &SignedInUser, token: &str) -> TestResponse {
    server.put("/v1/me/push/fcm").by(user).json(json!({ "token": token })).send().await
}

async fn subscribe(server: &RestServer, user: &SignedInUser) -> Value {
    let subscription = json!({ "endpoint": ENDPOINT, "keys": { "p256dh": PUBLIC, "auth": SECRET } });
    server.put("/v1/me/push").by(user).json(subscription).send().await.expect(200).json()
}

async fn addresses(server: &RestServer, user: &SignedInUser) -> Vec<String> {
    let devices = server.operations.backends.push_devices(user.id).await.unwrap().into_iter();
    devices
        .map(|device| match device.address {
            PushAddress::WebPush { endpoint: address, .. } | PushAddress::Fcm(address) => address,
        })
        .collect()
}

#[tokio::test]
async fn credentials_are_stored_encrypted_and_shown_without_their_key() {
    let server = server().await;
    let (shop, other) = (server.backend("shop").await, server.backend("other").await);
    let mut file = fcm::key_file();
    file["token_uri"] = json!("https://127.0.0.1:1/elsewhere");
    let shown = shop.done("PUT fcm", json!({ "service_account": file })).await;
    let expected = json!({ "project_id": fcm::PROJECT, "client_email": fcm::ACCOUNT, "private_key_id": "key-1", "created_at": START });
    assert_eq!([shown, shop.get("fcm").await], [expected.clone(), expected]);
    other.ask("GET fcm", Value::Null).await.refused("not_found");

    let id = BackendId::of_name("shop");
    let stored = server.operations.backends.fcm_credentials(id).await.unwrap().unwrap();
    assert!(!json!(stored).to_string().contains("elsewhere"), "no URL of the file is kept");
    let open = async |backend| server.auth.open_fcm_key(backend, stored.sealed_key.clone()).await.unwrap();
    assert_eq!([open(id).await, open(BackendId::of_name("other")).await], [Some(fcm::private_key()), None]);

    shop.done("DELETE fcm", Value::Null).await;
    shop.ask("GET fcm", Value::Null).await.refused("not_found");
}

#[tokio::test]
async fn a_wrong_key_file_is_refused_without_being_quoted() {
    let server = server().await;
    let shop = server.backend("shop").await;
    for (field, value) in [
        ("project_id", "shop/../other"),
        ("project_id", ".."),
        ("client_email", ""),
        ("private_key", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"),
    ] {
        let mut file = fcm::key_file();
        file[field] = json!(value);
        assert_eq!(
            shop.ask("PUT fcm", json!({ "service_account": file })).await.expect(400).fields(),
            [field]
        );
    }
    let as_text = shop.ask("PUT fcm", json!({ "service_account": fcm::key_file().to_string() })).await;
    assert!(!as_text.expect(400).text.contains("BEGIN"));
}

#[tokio::test]
async fn a_device_belongs_to_the_user_who_has_registered_it_last() {
    let server = server().await;
    let shop = server.backend("shop").await;
    let (ada, kim) = (shop.sign_in("ada").await, shop.sign_in("kim").await);
    let (app, browser) =
        (register(&server, &ada, "phone").await.expect(200).json(), subscribe(&server, &ada).await);
    let listed = server.get("/v1/me/push").by(&ada).send().await.expect(200).json();
    assert_eq!([&listed["apps"], &listed["items"]], [&json!([app]), &json!([browser])]);

    register(&server, &kim, "phone").await.expect(200);
    subscribe(&server, &kim).await;
    assert!(addresses(&server, &ada).await.is_empty());
    let path = format!("/v1/me/push/{}", app["id"].as_str().unwrap());
    let remove = |user: &SignedInUser| {
        server.post("/v1/push-removals").json(json!({ "user": user.id, "address": ENDPOINT }))
    };
    server.delete(&path).by(&ada).send().await.expect(204);
    remove(&ada).send().await.expect(204);
    assert_eq!(addresses(&server, &kim).await, [ENDPOINT, "phone"], "a late sign-out changes nothing");
    server.delete(&path).by(&kim).send().await.expect(204);
    remove(&kim).send().await.expect(204);
    assert!(addresses(&server, &kim).await.is_empty());

    subscribe(&server, &kim).await;
    let member = server.sign_up("member").await;
    subscribe(&server, &member).await;
    assert!(addresses(&server, &kim).await.is_empty());
    register(&server, &member, "phone").await.refused("forbidden");
    assert_eq!(register(&server, &kim, &"x".repeat(1_025)).await.expect(400).fields(), ["token"]);
}

#[tokio::test]
async fn the_device_that_was_registered_least_recently_makes_room() {
    let server = server().await;
    let ada = server.backend("shop").await.sign_in("ada").await;
    for number in (1..=20).chain([1, 21]) {
        register(&server, &ada, &number.to_string()).await.expect(200);
    }
    let expected = [21, 1].into_iter().chain((3..=20).rev()).map(|number| number.to_string());
    assert_eq!(addresses(&server, &ada).await, Vec::from_iter(expected));
}

#[tokio::test]
async fn devices_do_not_come_back_after_their_user_was_disabled_or_signed_out() {
    let server = server().await;
    let shop = server.backend("shop").await;
    for (request, body) in
        [("PUT users/ada", json!({ "disabled": true })), ("DELETE users/ada/devices", Value::Null)]
    {
        let ada = shop.sign_in("ada").await;
        register(&server, &ada, "phone").await.expect(200);
        shop.done(request, body).await;
        shop.done("PUT users/ada", json!({ "disabled": false })).await;
        assert!(addresses(&server, &ada).await.is_empty(), "{request}");
    }
}

#[tokio::test]
async fn devices_outlast_the_rotation_of_a_key_but_not_its_revocation() {
    let server = server().await;
    let old = server.backend("shop").await;
    let ada = old.sign_in("ada").await;
    register(&server, &ada, "old").await.expect(200);
    let new = server.backend_with("shop", KeyWish { replaces: Some(old.key_id), ..KeyWish::default() }).await;
    server.clock.advance(25 * 60 * 60_000);
    let leaked = server.backend("shop").await;
    register(&server, &leaked.sign_in("ada").await, "thief").await.expect(200);
    server.operations.backends.revoke_key(Principal::Operator, "shop", leaked.key_id).await.unwrap();
    assert_eq!(addresses(&server, &ada).await, ["old"]);
    server.operations.backends.revoke_key(Principal::Operator, "shop", new.key_id).await.unwrap();
    assert!(addresses(&server, &ada).await.is_empty(), "the backend has no key");
}

#[tokio::test]
async fn nothing_is_stored_on_a_server_without_fcm() {
    let (auth, rest) = lenient();
    let server = server_with(auth, RestSettings { has_fcm: false, ..rest }).await;
    let shop = server.backend("shop").await;
    register(&server, &shop.sign_in("ada").await, "phone").await.refused("unsupported");
    shop.ask("PUT fcm", json!({ "service_account": fcm::key_file() })).await.refused("unsupported");
}

#[tokio::test]
async fn a_backends_user_pauses_notifications_and_can_not_register_a_token_of_expo() {
    let server = server().await;
    let ada = server.backend("shop").await.sign_in("ada").await;
    let pause = json!({ "paused_until": START + 60_000 });
    server.patch("/v1/me/notifications").by(&ada).json(pause).send().await.expect(204);
    assert_eq!(
        server.get("/v1/me/notifications").by(&ada).send().await.json()["paused_until"],
        START + 60_000
    );
    register(&server, &ada, "ExponentPushToken[abc]").await.refused("invalid");
}
