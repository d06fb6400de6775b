//! Authenticator apps, recovery codes and passkeys.

use actors::Clock;
use futures_util::future::join_all;
use identity::totp::TotpSecret;
use operations::{Policy, Principal};
use serde_json::{Value, json};

use super::{MINUTE, authenticator::Authenticator, nth_server, server_of};
use crate::support::rest::{PASSWORD, RestServer, SignedInUser, signed_in};

impl RestServer {
    async fn setup_token(&self, person: &SignedInUser) -> Value {
        let begun = self
            .post("/v1/me/second-factor-setups")
            .by(person)
            .json(json!({ "password": PASSWORD }))
            .send()
            .await;
        begun.expect(201).json()["setup_token"].take()
    }

    /// Returns the secret and the response.
    async fn add_app(&self, token: &Value) -> (TotpSecret, Value) {
        let shown = self
            .post_json("/v1/second-factor/totp", json!({ "setup_token": token }))
            .await
            .expect(200)
            .json();
        let secret =
            data_encoding::BASE32_NOPAD.decode(shown["secret"].as_str().unwrap().as_bytes()).unwrap();
        let secret = TotpSecret(secret.try_into().unwrap());
        let add = async |code| {
            self.put("/v1/second-factor/totp")
                .json(json!({ "setup_token": token, "code": code }))
                .send()
                .await
        };
        assert_eq!(add(secret.code_at(0)).await.fields(), ["code"]);
        (secret, add(secret.code_at(self.clock.now())).await.expect(200).json())
    }

    async fn add_passkey(&self, person: &SignedInUser) -> Authenticator {
        let token = self.setup_token(person).await;
        let begun = self
            .post_json("/v1/second-factor/passkey", json!({ "setup_token": token }))
            .await
            .expect(200)
            .json();
        let (authenticator, credential) = Authenticator::create(&begun["options"]);
        self.put("/v1/second-factor/passkey")
            .json(json!({ "setup_token": token, "credential": credential }))
            .send()
            .await
            .expect(200);
        authenticator
    }

    async fn answer_of(&self, passkey: &mut Authenticator) -> Value {
        passkey.answer(&self.post("/v1/passkey-challenges").send().await.expect(201).json())
    }
}

#[tokio::test]
async fn each_code_works_once_and_only_with_the_password_also_after_a_reset_of_that() {
    let server = server_of(Vec::new()).await;
    let ann = server.sign_up("ann").await;
    let (app, added) = server.add_app(&server.setup_token(&ann).await).await;
    let recovery = added["recovery_codes"][0].as_str().unwrap();
    let stored = server.store.documents("second_factors", ann.id.as_u128(), 0).await.unwrap().remove(0).1;
    assert!(
        !stored.contains(&app.text())
            && !stored.contains(&recovery.replace('-', ""))
            && server.is_protected(&ann).await
    );
    assert_eq!(
        server.try_password("ann", Some(&app.code_at(server.clock.now()))).await.fields(),
        ["code"],
        "it was used to set up"
    );

    server.clock.advance(MINUTE);
    let (link, _) = server.operations.accounts.create_reset_link(Principal::Operator, ann.id).await.unwrap();
    server
        .put("/v1/password-reset")
        .json(json!({ "token": link.rsplit('/').next(), "new_password": PASSWORD }))
        .send()
        .await
        .expect(204);
    let needed = server.try_password("ann", None).await.refused("forbidden").json();
    assert_eq!(needed["second_factor"], json!({ "factors": ["totp", "recovery_code"] }));
    assert!(server.is_protected(&ann).await);
    let mut code = app.code_at(server.clock.now());
    code.insert(3, ' ');
    for code in [code, recovery.to_uppercase()] {
        server
            .post_json("/v1/sessions", json!({ "name": "ann", "password": "a guess", "code": code }))
            .await
            .refused("unauthenticated");
        let both = join_all([(); 2].map(|()| server.try_password("ann", Some(&code)))).await;
        assert_eq!(both.iter().filter(|response| response.status == 200).count(), 1, "{code}");
    }

    let ann = signed_in(&server.try_password("ann", added["recovery_codes"][1].as_str()).await);
    assert_eq!(server.methods_of(&ann).await["recovery_codes"], 8);
    server.post("/v1/me/recovery-codes").by(&ann).send().await.expect(200);
    server.try_password("ann", added["recovery_codes"][2].as_str()).await.refused("invalid");
    server.delete("/v1/me/totp").by(&ann).send().await.expect(204);
    assert_eq!(
        (&server.methods_of(&ann).await["recovery_codes"], server.is_protected(&ann).await),
        (&json!(0), false)
    );
    server.try_password("ann", None).await.expect(200);
}

#[tokio::test]
async fn guesses_of_codes_are_limited_on_all_servers_together() {
    let first = server_of(Vec::new()).await;
    let (app, _) = first.add_app(&first.setup_token(&first.sign_up("ann").await).await).await;
    let second = nth_server(1, first.store.clone(), Vec::new(), Policy::default()).await;
    let mut codes = Vec::new();
    for _ in 0..4 {
        codes.extend(
            join_all([&first, &second].map(|server| server.try_password("ann", Some("wrong"))))
                .await
                .iter()
                .map(|one| one.code()),
        );
    }
    codes.sort();
    assert_eq!(codes, [&["invalid"; 5][..], &["rate_limited"; 3]].concat());
    let right = app.code_at(first.clock.now() + MINUTE / 2);
    first.try_password("ann", Some(&right)).await.refused("rate_limited");
    first.clock.advance(MINUTE);
    first.try_password("ann", Some(&right)).await.expect(200);
}

#[tokio::test]
async fn a_passkey_signs_in_alone_and_confirms_for_five_minutes() {
    let server = server_of(Vec::new()).await;
    let (ann, eve) = (server.sign_up("ann").await, server.sign_up("eve").await);
    let (mut passkey, mut of_eve) = (server.add_passkey(&ann).await, server.add_passkey(&eve).await);
    server.try_password("ann", None).await.refused("forbidden");
    let answer = server.answer_of(&mut passkey).await;
    let phone = signed_in(&server.post_json("/v1/sessions/passkey", answer.clone()).await.expect(200));
    assert_eq!(phone.id, ann.id);
    server.post_json("/v1/sessions/passkey", answer.clone()).await.refused("not_found");
    for fault in ["replayed", "other origin", "no verification", "cloned", "other user"] {
        passkey.origin =
            if fault == "other origin" { "https://chat.test.example" } else { "https://chat.test" };
        (passkey.verifies_user, passkey.counter) =
            (fault != "no verification", if fault == "cloned" { 0 } else { 9 });
        let mut wrong =
            server.answer_of(if fault == "other user" { &mut of_eve } else { &mut passkey }).await;
        wrong["credential"]["response"]["userHandle"] =
            answer["credential"]["response"]["userHandle"].clone();
        if fault == "replayed" {
            wrong["credential"] = answer["credential"].clone();
        }
        assert_eq!(
            server.post_json("/v1/sessions/passkey", wrong).await.code(),
            "unauthenticated",
            "{fault}"
        );
    }

    server
        .post("/v1/me/confirmation")
        .by(&ann)
        .json(server.answer_of(&mut of_eve).await)
        .send()
        .await
        .refused("forbidden");
    server
        .post("/v1/me/confirmation")
        .by(&ann)
        .json(server.answer_of(&mut passkey).await)
        .send()
        .await
        .expect(204);
    server.remove_email(&ann).await.expect(200);
    assert_eq!(server.remove_email(&phone).await.fields(), ["password"], "only that device has confirmed");
    server.clock.advance(5 * MINUTE);
    assert_eq!(server.remove_email(&ann).await.fields(), ["password"]);

    let path =
        format!("/v1/me/passkeys/{}", server.methods_of(&ann).await["passkeys"][0]["id"].as_str().unwrap());
    assert_eq!(server.delete(&path).by(&ann).send().await.fields(), ["password"]);
    server.delete(&path).by(&ann).json(json!({ "password": PASSWORD })).send().await.expect(204);
    server
        .post_json("/v1/sessions/passkey", server.answer_of(&mut passkey).await)
        .await
        .refused("unauthenticated");
    server.operations.administration.disable_account(Principal::Operator, eve.id).await.unwrap();
    server.post_json("/v1/sessions/passkey", server.answer_of(&mut of_eve).await).await.refused("disabled");
}

#[tokio::test]
async fn a_required_factor_is_set_up_before_the_next_session_and_an_administrator_can_reset_it() {
    let server = server_of(Vec::new()).await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    let require = async |rule| {
        server
            .patch("/v1/admin/settings")
            .by(&boss)
            .json(json!({ "second_factor": rule }))
            .send()
            .await
            .expect(200)
    };
    let needs = async |person| {
        server.get("/v1/me").by(person).send().await.json()["permissions"]["needs_second_factor"] == true
    };
    require("administrators").await;
    assert_eq!([needs(&boss).await, needs(&ann).await], [true, false]);
    server.add_passkey(&boss).await;
    require("everybody").await;
    assert_eq!([needs(&boss).await, needs(&ann).await], [false, true]);
    let ann = signed_in(&server.refresh(&ann.refresh).await.expect(200));
    server.clock.advance(60 * MINUTE);
    let boss = signed_in(&server.refresh(&boss.refresh).await.expect(200));
    server.refresh(&ann.refresh).await.refused("unauthenticated");
    assert_eq!(server.state_of(&ann).await, "expired");

    let setup_token = async || {
        server.try_password("ann", None).await.refused("forbidden").json()["second_factor"]["setup_token"]
            .take()
    };
    let (of_ann, of_thief) = (setup_token().await, setup_token().await);
    let (_, added) = server.add_app(&of_ann).await;
    let back = server
        .post_json("/v1/sessions/token", json!({ "token": added["sign_in_token"], "resume": [ann.device] }))
        .await;
    let back = signed_in(&back.expect(200));
    assert_eq!(back.device, ann.device);
    let begun =
        server.post_json("/v1/second-factor/passkey", json!({ "setup_token": of_thief })).await.json();
    let late = json!({ "setup_token": of_thief, "credential": Authenticator::create(&begun["options"]).1 });
    server.put("/v1/second-factor/passkey").json(late).send().await.refused("not_found");
    let password = json!({ "password": PASSWORD });
    server.delete("/v1/me/totp").by(&back).json(password).send().await.refused("conflict");

    server
        .administer(&boss, &format!("POST users/{}/reset-second-factor", ann.id), json!({}))
        .await
        .expect(204);
    assert!(setup_token().await.is_string() && !server.is_protected(&ann).await);
    assert_eq!(
        server.notices(&back).await,
        [json!({ "type": "second_factor_added" }), json!({ "type": "second_factor_reset", "by": "boss" })]
    );
}

#[tokio::test]
async fn a_setup_token_is_invalid_after_a_sign_out_a_new_password_or_fifteen_minutes() {
    let server = server_of(Vec::new()).await;
    server.sign_up("ann").await;
    for event in ["sign-out", "password", "time"] {
        let ann = server.sign_in("ann").await;
        let token = server.setup_token(&ann).await;
        let password = json!({ "old_password": PASSWORD, "new_password": PASSWORD });
        match event {
            "sign-out" => _ = server.delete("/v1/sessions").by(&ann).send().await.expect(204),
            "password" => _ = server.put("/v1/me/password").by(&ann).json(password).send().await.expect(204),
            _ => server.clock.advance(15 * MINUTE),
        }
        assert_eq!(
            server.post_json("/v1/second-factor/totp", json!({ "setup_token": token })).await.code(),
            "not_found",
            "{event}"
        );
    }
}

#[tokio::test]
async fn the_owner_gets_a_notice_and_a_mail_when_a_factor_is_added_or_reset() {
    let server = server_of(Vec::new()).await;
    let boss = server.administrator("boss").await;
    let ann = crate::rest_mail::confirmed(&server, "ann", "ann@example.org").await;
    server.add_passkey(&ann).await;
    server.add_app(&server.setup_token(&ann).await).await;
    assert_eq!(server.mail_subjects().await, ["A second factor was added to your account"; 2]);
    server
        .administer(&boss, &format!("POST users/{}/reset-second-factor", ann.id), json!({}))
        .await
        .expect(204);
    assert_eq!(server.mail_subjects().await, ["Your second factors were removed"]);
    let added = json!({ "type": "second_factor_added" });
    let reset = json!({ "type": "second_factor_reset", "by": "boss" });
    assert_eq!(server.notices(&server.sign_in("ann").await).await, [added.clone(), added, reset]);
}
