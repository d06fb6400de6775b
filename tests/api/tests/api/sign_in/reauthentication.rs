//! When the provider's cookie is not enough.

use actors::Clock;
use operations::Principal::Operator;
use serde_json::{Value, json};

use super::{
    MINUTE,
    provider::{TestProvider, claims},
    server_of,
    single_sign_on::findings,
};
use crate::support::rest::signed_in;

#[tokio::test]
async fn after_a_sign_out_from_elsewhere_the_provider_has_to_authenticate_again() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let click = async |browser: &str, sub: &str, options: Value| {
        server.post_json("/v1/sessions/sso", provider.visit_in(browser, &server, sub, options).await).await
    };
    for name in ["everywhere", "device", "operator"] {
        let phone = provider.new_user(&server, name, &[]).await;
        click(name, name, json!({})).await.expect(200);
        let laptop = signed_in(&click(name, "finder", json!({})).await.expect(200));
        match name {
            "everywhere" => _ = server.delete("/v1/sessions").by(&phone).send().await.expect(204),
            "device" => {
                _ = server
                    .delete(&format!("/v1/sessions/{}", laptop.device))
                    .by(&phone)
                    .send()
                    .await
                    .expect(204)
            }
            _ => server.operations.administration.revoke_account(Operator, phone.id).await.unwrap(),
        }
        server.clock.advance(MINUTE);
        assert_eq!(
            click(name, "finder", json!({})).await.refused("forbidden").json()["next_step"],
            "reauthenticate"
        );
        let again = click(name, "finder", json!({})).await.refused("forbidden");
        assert!(again.text.contains("unknown or disabled"), "an older client gets the login page, too");
        click(name, name, json!({ "reauthenticate": true })).await.expect(200);
    }

    // A provider that ignores the request.
    let boss = server.administrator("boss").await;
    assert_eq!(findings(provider.visit_for("test", &server, &boss, "device").await), "");
    provider
        .control("quirks", json!({ "sub": "device", "auth_time": server.clock.now() / 1_000 - 1_800 }))
        .await;
    let stale = click("device", "device", json!({ "reauthenticate": true })).await.refused("forbidden");
    assert!(stale.text.contains("sign out at staff"), "{}", stale.text);
    let found = findings(provider.visit_for("test", &server, &boss, "device").await);
    assert!(found.starts_with("warning reauthentication"), "{found}");
}

#[tokio::test]
async fn on_a_shared_computer_the_next_user_signs_in_and_links_as_themselves() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    for name in ["ann", "bob", "kim"] {
        provider.account(name, claims(name, &[])).await;
    }
    for name in ["ann", "bob"] {
        let request = provider.visit_in("shared", &server, name, json!({ "reauthenticate": true })).await;
        assert_eq!(signed_in(&server.post_json("/v1/sessions/sso", request).await.expect(200)).name, name);
    }
    let kim = server.sign_up("kim").await;
    let begun = server.post("/v1/me/sso/staff/authorizations").by(&kim).json(json!({ "purpose": "link" }));
    let response = provider.follow_in(Some("shared"), &server, begun.send().await, "kim").await;
    server.post("/v1/me/sso/responses").by(&kim).json(response).send().await.expect(200);
    assert_eq!(server.methods_of(&kim).await["identities"][0]["account"], "kim@example.org");
}

#[tokio::test]
async fn a_sign_in_on_another_device_does_not_let_a_lost_one_back_in() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let click = async |options: Value| {
        server.post_json("/v1/sessions/sso", provider.visit_in("laptop", &server, "ann", options).await).await
    };
    let phone = provider.new_user(&server, "ann", &[]).await;
    server.delete("/v1/sessions").by(&phone).send().await.expect(204);
    // The sign-out was ten minutes ago. Like GitLab, the provider names the sign-in on the phone, five minutes ago.
    provider.control("quirks", json!({ "sub": "ann", "auth_time": server.clock.now() / 1_000 - 300 })).await;
    server.clock.advance(10 * MINUTE);
    assert_eq!(click(json!({})).await.refused("forbidden").json()["next_step"], "reauthenticate");
    provider.control("quirks", json!({ "sub": "ann" })).await;
    click(json!({ "reauthenticate": true })).await.expect(200);
}
