//! Who gets which account through a provider.

use operations::{Policy, Principal};
use serde_json::{Value, json};

use super::{MINUTE, nth_server, provider::TestProvider, server_of};
use crate::{
    rest_mail::confirmed,
    support::rest::{PASSWORD, TestResponse, signed_in},
};

#[tokio::test]
async fn an_account_belongs_to_issuer_and_subject_and_never_to_an_equal_name_or_address() {
    let (staff, partners) = (TestProvider::start("staff").await, TestProvider::start("partners").await);
    let server = server_of(vec![staff.plain(), partners.plain()]).await;
    let local = confirmed(&server, "ann", "ann@example.org").await;
    let mut claims = json!({ "preferred_username": "Ann", "name": "Ann Öz", "email": "ann@example.org", "email_verified": true });
    staff.account("1", claims.clone()).await;
    assert_eq!(
        staff.try_sign_in(&server, "1").await.refused("forbidden").json()["next_step"],
        "link_account"
    );
    claims["email_verified"] = false.into();
    staff.account("1", claims.clone()).await;
    partners.account("1", claims).await;
    let (first, second) = (staff.visit(&server, "1").await, staff.visit(&server, "1").await);
    let (first, second) = tokio::join!(
        server.post_json("/v1/sessions/sso", first),
        server.post_json("/v1/sessions/sso", second)
    );
    assert_eq!(
        (&first.json()["user"]["display_name"], first.json()["user"].get("email")),
        (&json!("Ann Öz"), None)
    );
    let (ann, partner) = (signed_in(&first), partners.sign_in(&server, "1").await);
    assert_eq!(
        [&local.name, &ann.name, &signed_in(&second).name, &partner.name],
        ["ann", "ann2", "ann2", "ann3"]
    );
    staff.account("1", json!({ "preferred_username": "anna", "email": "anna@example.org" })).await;
    assert_eq!(staff.sign_in(&server, "1").await.id, ann.id);
    assert!(server.is_protected(&ann).await && !server.is_protected(&local).await);
    server
        .post_json("/v1/sessions", json!({ "name": "ann2", "password": " " }))
        .await
        .refused("unauthenticated");

    server.operations.administration.disable_account(Principal::Operator, ann.id).await.unwrap();
    staff.try_sign_in(&server, "1").await.refused("disabled");
    server.operations.deletion.erase_user(Principal::Operator, ann.id, &()).await.unwrap();
    assert_eq!(staff.sign_in(&server, "1").await.name, "anna", "an erased account never comes back");

    partners.account("2", json!({})).await;
    let anna = staff.sign_in(&server, "1").await;
    partners.visit_for("link", &server, &anna, "2").await.expect(200);
    server.delete("/v1/me/identities/partners").by(&anna).send().await.expect(204);
    assert_eq!(server.state_of(&anna).await, "active", "this session has come from the other provider");
    staff.account(" ", json!({})).await;
    staff.try_sign_in(&server, " ").await.refused("unavailable");

    let mut mixed_up = staff.visit(&server, "1").await;
    mixed_up["provider"] = "partners".into();
    server.post_json("/v1/sessions/sso", mixed_up).await.refused("invalid");
}

#[tokio::test]
async fn a_callback_counts_once_on_any_server_and_only_in_the_browser_that_has_asked_for_it() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let other = nth_server(1, server.store.clone(), vec![provider.plain()], Policy::default()).await;
    provider.account("ann", json!({})).await;
    provider.account("eve", json!({})).await;
    let finish = async |request: &Value| other.post_json("/v1/sessions/sso", request.clone()).await;
    let used = provider.visit(&server, "ann").await;
    assert_eq!(signed_in(&finish(&used).await.expect(200)).name, "user", "the provider has sent no name");
    finish(&used).await.refused("not_found");

    let (mut victim, attacker) = (provider.visit(&server, "ann").await, provider.visit(&server, "eve").await);
    victim["response"] = attacker["response"].clone();
    finish(&victim).await.refused("invalid");

    // A stolen code, with the state of the thief's own attempt.
    let (stolen, mut thief) = (provider.visit(&server, "ann").await, provider.visit(&server, "eve").await);
    let field = |request: &Value, name| {
        request["response"].as_str().unwrap().split('&').find(|one| one.starts_with(name)).unwrap().to_owned()
    };
    thief["response"] = format!("{}&{}", field(&stolen, "code="), field(&thief, "state=")).into();
    finish(&thief).await.refused("forbidden");

    assert!(
        provider
            .try_sign_in(&server, "nobody")
            .await
            .refused("forbidden")
            .text
            .contains("unknown or disabled")
    );
    let late = provider.visit(&server, "ann").await;
    other.clock.advance(11 * MINUTE);
    finish(&late).await.refused("not_found");
    other.clock.advance(60 * MINUTE);
    // By this clock, the ID token has expired.
    provider.try_sign_in(&other, "ann").await.refused("unavailable");
}

#[tokio::test]
async fn only_users_of_the_configured_domain_and_group_enter_wherever_their_claims_are() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.with(|settings| {
        (settings.domains, settings.groups) = (vec!["example.org".into()], vec!["staff".into()]);
    })])
    .await;
    let cases = [
        (json!({ "email": "a@example.org", "email_verified": "true", "groups": ["staff"] }), "access_token"),
        (
            json!({ "email": "a@example.org", "email_verified": false, "groups": ["staff"] }),
            "no verified e-mail address",
        ),
        (
            json!({ "email": "a@example.com", "email_verified": true, "groups": ["staff"] }),
            "domain example.com",
        ),
        (json!({ "email": "a@example.org", "email_verified": true }), "in no group"),
        (json!({ "email": "a@example.org", "email_verified": true, "groups": 7 }), "in no group"),
        (json!({ "email": 7 }), "no verified e-mail address"),
    ];
    for (number, (claims, _)) in cases.iter().enumerate() {
        provider.account(&number.to_string(), claims.clone()).await;
    }
    for place in ["id_token", "userinfo"] {
        provider.configure(json!({ "claims_in": place })).await;
        for (number, (claims, expected)) in cases.iter().enumerate() {
            let response = provider.try_sign_in(&server, &number.to_string()).await;
            assert!(response.text.contains(expected), "{claims} in {place}: {}", response.text);
        }
    }
    let accounts = server.store.all_users(None, 9).await.unwrap().items;
    assert_eq!(
        accounts.iter().map(|account| account.email.as_deref()).collect::<Vec<_>>(),
        [Some("a@example.org")]
    );
}

#[tokio::test]
async fn a_linked_account_signs_in_and_confirms_only_through_its_provider() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    provider.account("a", json!({})).await;
    provider.account("b", json!({})).await;
    let (ann, phone, bob) =
        (server.sign_up("ann").await, server.sign_in("ann").await, provider.sign_in(&server, "b").await);
    provider.visit_for("link", &server, &ann, "b").await.refused("taken");
    provider.visit_for("link", &server, &ann, "a").await.expect(200);
    assert_eq!([server.state_of(&ann).await, server.state_of(&phone).await], ["active", "expired"]);
    assert_eq!(provider.sign_in(&server, "a").await.id, ann.id);
    assert!(
        server.try_password("ann", None).await.refused("forbidden").text.contains("signs in through staff")
    );
    assert!(server.operations.accounts.create_reset_link(Principal::Operator, ann.id).await.is_err());
    server.delete("/v1/me/identities/staff").by(&bob).send().await.refused("conflict");

    server.clock.advance(6 * MINUTE);
    let link = server
        .post("/v1/me/sso/staff/authorizations")
        .by(&ann)
        .json(json!({ "purpose": "link" }))
        .send()
        .await;
    assert_eq!(link.fields(), ["password"], "a stolen session must not link another identity");
    provider.visit_for("confirm", &server, &ann, "b").await.refused("forbidden");
    assert_eq!(server.remove_email(&ann).await.fields(), ["password"]);
    provider.visit_for("confirm", &server, &ann, "a").await.expect(200);
    server.remove_email(&ann).await.expect(200);

    server.delete("/v1/me/identities/staff").by(&ann).send().await.expect(204);
    assert_eq!(
        (&server.methods_of(&ann).await["password"], server.is_protected(&ann).await),
        (&json!(true), false)
    );
    server.try_password("ann", None).await.expect(200);
    assert_ne!(provider.sign_in(&server, "a").await.id, ann.id);
    server.operations.sign_in.unlink(Principal::Operator, bob.id).await.unwrap();
    assert_eq!(server.state_of(&bob).await, "expired");
}

#[tokio::test]
async fn without_passwords_the_operator_still_lets_an_administrator_in_while_the_provider_is_down() {
    let provider = TestProvider::start("staff").await;
    let before = server_of(vec![provider.plain()]).await;
    provider.account("boss", json!({})).await;
    let (ann, boss) = (before.sign_up("ann").await, provider.sign_in(&before, "boss").await);
    provider.control("down", json!({ "is_down": true })).await;
    let server = nth_server(
        1,
        before.store.clone(),
        vec![provider.plain()],
        Policy { passwords: false, ..Policy::default() },
    )
    .await;
    server.post("/v1/sso/staff/authorizations").send().await.refused("unavailable");
    server.try_password("ann", None).await.refused("forbidden");
    server
        .post_json("/v1/accounts", json!({ "name": "eve", "password": PASSWORD }))
        .await
        .refused("forbidden");
    server.post_json("/v1/password-reset", json!({ "name": "ann" })).await.refused("forbidden");

    assert!(before.operations.sign_in.create_sign_in_link(ann.id).await.is_err(), "her password works there");
    assert!(
        server.operations.sign_in.create_sign_in_link(ann.id).await.is_ok(),
        "she has no other way to link"
    );
    assert!(
        server.operations.sign_in.create_sign_in_link(boss.id).await.is_err(),
        "linked, and no administrator"
    );
    server.operations.administrators.appoint(Principal::Operator, boss.id).await.unwrap();
    let (link, _) = server.operations.sign_in.create_sign_in_link(boss.id).await.unwrap();
    let token = json!({ "token": link.rsplit('/').next() });
    let boss = signed_in(&server.post_json("/v1/sessions/token", token.clone()).await.expect(200));
    server.post_json("/v1/sessions/token", token).await.refused("not_found");
    server
        .put(&format!("/v1/admin/users/{}/role", ann.id))
        .by(&boss)
        .json(json!({ "administrator": true }))
        .send()
        .await
        .expect(204);
    for (hours, state) in [(23, "active"), (2, "expired")] {
        server.clock.advance(hours * 60 * MINUTE);
        super::provider::check(&server).await;
        assert_eq!(server.state_of(&boss).await, state);
    }
}

/// The checks that have not passed.
pub(super) fn findings(response: TestResponse) -> String {
    let checks = response.expect(200).json()["checks"].as_array().unwrap().clone();
    let failed = checks.iter().filter(|check| check["outcome"] != "ok");
    failed
        .map(|check| {
            format!("{} {}: {}\n", check["outcome"], check["name"], check["detail"]).replace('"', "")
        })
        .collect()
}

#[tokio::test]
async fn the_test_for_administrators_names_what_is_wrong() {
    let provider = TestProvider::start("staff").await;
    for (configured, expected) in [
        (
            provider.with(|settings| settings.issuer += "/"),
            "error discovery: the configured issuer must be exactly",
        ),
        (provider.with(|settings| settings.issuer += "/realms/x"), "error discovery: can't read"),
        (
            provider.with(|settings| settings.client_secret += "x"),
            "error client: the provider does not accept",
        ),
        (
            provider.with(|settings| settings.redirect_uri += "x"),
            "error redirect_uri: register the redirect URI",
        ),
        (
            provider.with(|settings| settings.rooms = vec![("staff".into(), 7)]),
            "warning rooms: no room has the id",
        ),
    ] {
        let server = server_of(vec![configured]).await;
        let found = findings(
            server.post("/v1/admin/sso/staff/test").by(&server.administrator("boss").await).send().await,
        );
        assert!(found.starts_with(expected) && found.lines().count() == 1, "{found}");
    }
    let server = server_of(vec![provider.with(|settings| {
        (settings.domains, settings.admin_groups) = (vec!["example.org".into()], vec!["admins".into()]);
    })])
    .await;
    let boss = server.administrator("boss").await;
    let ann = server.sign_up("ann").await;
    let test = async || findings(server.post("/v1/admin/sso/staff/test").by(&boss).send().await);
    assert!(test().await.starts_with("warning admission: registration is open"));
    server.change_settings(&boss, json!({ "registration": "invited" })).await;
    assert_eq!(test().await, "");
    provider.account("a", json!({ "email": "a@example.org" })).await;
    provider.configure(json!({ "refresh_tokens": false })).await;
    let found = findings(provider.visit_for("test", &server, &boss, "a").await);
    for part in ["error admission", "trust_email", "warning groups", "warning session"] {
        assert!(found.contains(part), "{found}");
    }
    assert_eq!(server.methods_of(&boss).await["identities"], json!([]));
    let by_member = server.post("/v1/me/sso/staff/authorizations").by(&ann);
    by_member.json(json!({ "purpose": "test" })).send().await.refused("forbidden");
}
