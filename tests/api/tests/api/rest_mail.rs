//! Confirming an e-mail address and resetting a password, with the links of the mails that wait to be sent.

use actors::Notice;
use operations::mail::Mail;
use protocol::CloseCode;
use serde_json::{Value, json};
use store::traits::accounts::AccountState;

use crate::support::{
    eventually,
    rest::{
        ORIGIN, PASSWORD, RestServer, SECURE_ORIGIN, SignedInUser, TestResponse, server, server_without_mail,
        signed_in,
    },
};

const MINUTE: u64 = 60_000;
const NEW_PASSWORD: &str = "another long one";

/// The secret of the link in the only mail that waits, which is for `to`.
pub(crate) async fn secret(server: &RestServer, to: &str, page: &str) -> String {
    let mails = server.mails().await;
    let [mail] = &mails[..] else { panic!("{mails:?}") };
    assert_eq!(mail.to, to);
    secret_of(mail, page)
}

pub(crate) fn secret_of(mail: &Mail, page: &str) -> String {
    let starts = [ORIGIN, SECURE_ORIGIN].map(|origin| format!("{origin}/#/{page}/"));
    let link = mail.text.lines().find_map(|line| starts.iter().find_map(|start| line.strip_prefix(start)));
    link.unwrap_or_else(|| panic!("no link in {}", mail.text)).to_owned()
}

async fn confirm(server: &RestServer, secret: &str) -> TestResponse {
    server.put("/v1/email-confirmation").json(json!({ "token": secret })).send().await
}

async fn ask_for_reset(server: &RestServer, name: &str) -> TestResponse {
    server.post("/v1/password-reset").json(json!({ "name": name })).send().await
}

async fn reset(server: &RestServer, secret: &str) -> TestResponse {
    let body = json!({ "token": secret, "new_password": NEW_PASSWORD });
    server.put("/v1/password-reset").json(body).send().await
}

async fn sign_in(server: &RestServer, name: &str, password: &str) -> TestResponse {
    server.post("/v1/sessions").json(json!({ "name": name, "password": password })).send().await
}

async fn change_email(server: &RestServer, user: &SignedInUser, email: &str) -> TestResponse {
    let body = json!({ "email": email, "password": PASSWORD });
    server.put("/v1/me/email").by(user).json(body).send().await
}

async fn email_of(server: &RestServer, user: &SignedInUser) -> Value {
    server.get("/v1/me/email").by(user).send().await.expect(200).json()
}

/// Creates an account that has given an address.
pub(crate) async fn sign_up(server: &RestServer, name: &str, email: &str) -> SignedInUser {
    let body = json!({ "name": name, "password": PASSWORD, "email": email });
    signed_in(&server.post("/v1/accounts").json(body).send().await.expect(201))
}

/// Creates an account that has confirmed its address.
pub(crate) async fn confirmed(server: &RestServer, name: &str, email: &str) -> SignedInUser {
    let user = sign_up(server, name, email).await;
    confirm(server, &secret(server, email, "confirm-email").await).await.expect(204);
    user
}

#[tokio::test]
async fn without_a_mail_server_the_routes_do_not_exist_and_no_address_signs_in() {
    let server = server_without_mail().await;
    let ann = sign_up(&server, "ann", "ann@example.org").await;
    assert_eq!(server.get("/v1/registration").send().await.json()["mail"], false);
    let nothing = server.get("/v1/nothing").by(&ann).send().await.expect(404);
    for answer in [
        server.get("/v1/me/email").by(&ann).send().await,
        change_email(&server, &ann, "new@example.org").await,
        confirm(&server, "guessed").await,
        ask_for_reset(&server, "ann").await,
    ] {
        assert_eq!((answer.status, &answer.text), (nothing.status, &nothing.text));
    }
    // Confirmed while there was a mail server.
    server.store.confirm_email(ann.id, "ann@example.org").await.unwrap();
    sign_in(&server, "ann@example.org", PASSWORD).await.expect(401);
    sign_in(&server, "ann", PASSWORD).await.expect(200);
}

#[tokio::test]
async fn an_address_counts_once_it_is_confirmed() {
    let server = server().await;
    let ann = sign_up(&server, "ann", "Ann@example.org").await;
    assert_eq!(
        email_of(&server, &ann).await,
        json!({ "email": "Ann@example.org", "confirmed": false, "digest": "off" })
    );
    let link = secret(&server, "Ann@example.org", "confirm-email").await;
    sign_in(&server, "ann@example.org", PASSWORD).await.expect(401).refused("unauthenticated");

    let mut wrong = link.clone();
    wrong.replace_range(..1, if link.starts_with('A') { "B" } else { "A" });
    confirm(&server, &wrong).await.expect(404);
    reset(&server, &link).await.expect(404);
    confirm(&server, &link).await.expect(204);
    confirm(&server, &link).await.expect(404).refused("not_found");

    assert_eq!(email_of(&server, &ann).await["confirmed"], true);
    let again = signed_in(&sign_in(&server, " ANN@example.org", PASSWORD).await.expect(200));
    assert_eq!(again.id, ann.id);
    assert!(server.actions().await.contains(&"account.email_confirmed".to_owned()));
    assert!(server.mails().await.is_empty());
}

#[tokio::test]
async fn a_link_to_confirm_is_valid_for_a_day() {
    let server = server().await;
    sign_up(&server, "ann", "ann@example.org").await;
    let link = secret(&server, "ann@example.org", "confirm-email").await;
    server.clock.advance(24 * 60 * MINUTE);
    confirm(&server, &link).await.expect(404);
}

#[tokio::test]
async fn a_new_address_replaces_the_old_one_when_it_is_confirmed_and_the_old_one_is_told() {
    let server = server().await;
    let ann = confirmed(&server, "ann", "old@example.org").await;
    let body = json!({ "email": "new@example.org" });
    let reply = server.put("/v1/me/email").by(&ann).json(body.clone()).send().await.expect(400);
    assert_eq!(reply.fields(), ["password"]);
    let body = json!({ "email": "new@example.org", "password": "wrong password" });
    server.put("/v1/me/email").by(&ann).json(body).send().await.expect(403);
    assert!(server.mails().await.is_empty());

    let reply = change_email(&server, &ann, "new@example.org").await.expect(200);
    assert_eq!(reply.json(), json!({ "email": "old@example.org", "confirmed": true, "digest": "off" }));
    let link = secret(&server, "new@example.org", "confirm-email").await;
    sign_in(&server, "old@example.org", PASSWORD).await.expect(200);
    confirm(&server, &link).await.expect(204);
    let told = server.mails().await;
    assert_eq!((told.len(), told[0].to.as_str()), (1, "old@example.org"));
    assert!(told[0].text.contains("ann") && !told[0].text.contains("new@example.org"), "{}", told[0].text);
    sign_in(&server, "old@example.org", PASSWORD).await.expect(401);
    sign_in(&server, "new@example.org", PASSWORD).await.expect(200);

    let reply = change_email(&server, &ann, "").await.expect(200);
    assert_eq!(reply.json(), json!({ "confirmed": false, "digest": "off" }));
    assert_eq!(server.mails().await[0].to, "new@example.org");
}

#[tokio::test]
async fn an_address_belongs_to_one_account() {
    let server = server().await;
    confirmed(&server, "ann", "us@example.org").await;
    let bob = sign_up(&server, "bob", "us@example.org").await;
    let link = secret(&server, "us@example.org", "confirm-email").await;
    confirm(&server, &link).await.expect(409).refused("taken");
    assert_eq!(email_of(&server, &bob).await["confirmed"], false);
    ask_for_reset(&server, "bob").await.expect(204);
    assert!(server.mails().await.is_empty(), "the address counts for ann alone");
}

#[tokio::test]
async fn a_forgotten_password_is_replaced_and_all_devices_are_signed_out() {
    let server = server().await;
    let ann = confirmed(&server, "ann", "ann@example.org").await;
    let socket = server.connect(&ann).await;
    ask_for_reset(&server, " Ann@EXAMPLE.org ").await.expect(204);
    let first = secret(&server, "ann@example.org", "reset-password").await;
    ask_for_reset(&server, "ann").await.expect(204);
    let second = secret(&server, "ann@example.org", "reset-password").await;

    let weak = json!({ "token": first, "new_password": "12345678" });
    server.put("/v1/password-reset").json(weak).send().await.expect(400).refused("invalid");
    reset(&server, &first).await.expect(204);
    reset(&server, &first).await.expect(404);
    reset(&server, &second).await.expect(404).refused("not_found");

    eventually("the socket is told to end", || socket.notices().contains(&Notice::End(CloseCode::SignedOut)))
        .await;
    server.get("/v1/me").by(&ann).send().await.expect(401);
    server.refresh(&ann.refresh).await.expect(401);
    sign_in(&server, "ann", PASSWORD).await.expect(401);
    sign_in(&server, "ann", NEW_PASSWORD).await.expect(200);
    assert!(server.actions().await.contains(&"account.password_reset".to_owned()));
}

#[tokio::test]
async fn a_link_for_a_new_password_is_valid_for_half_an_hour_and_until_the_password_changes() {
    let server = server().await;
    let ann = confirmed(&server, "ann", "ann@example.org").await;
    let ask = async || {
        ask_for_reset(&server, "ann").await.expect(204);
        secret(&server, "ann@example.org", "reset-password").await
    };
    let late = ask().await;
    server.clock.advance(30 * MINUTE);
    reset(&server, &late).await.expect(404);
    let older = ask().await;
    let ann = signed_in(&server.refresh(&ann.refresh).await.expect(200));
    let body = json!({ "old_password": PASSWORD, "new_password": "a third long one" });
    server.put("/v1/me/password").by(&ann).json(body).send().await.expect(204);
    reset(&server, &older).await.expect(404);
}

#[tokio::test]
async fn nobody_learns_by_a_reset_who_has_an_account_or_an_address() {
    let server = server().await;
    sign_up(&server, "bob", "bob@example.org").await;
    confirmed_later(&server).await;
    let disabled = confirmed(&server, "dan", "dan@example.org").await;
    server.store.change_state(disabled.id, AccountState::Active, AccountState::Disabled).await.unwrap();
    let known = ask_for_reset(&server, "ann").await.expect(204);
    assert_eq!(server.mails().await.len(), 1);
    for name in ["nobody", "nobody@example.org", "bob", "bob@example.org", "dan", "", "@"] {
        let answer = ask_for_reset(&server, name).await;
        assert_eq!((answer.status, &answer.text), (known.status, &known.text), "{name}");
        assert!(server.mails().await.is_empty(), "{name}");
    }
}

/// Confirms ann's address, while that of bob waits.
async fn confirmed_later(server: &RestServer) {
    assert_eq!(server.mails().await.len(), 1, "bob's");
    confirmed(server, "ann", "ann@example.org").await;
}

#[tokio::test]
async fn mails_are_limited_by_account_address_and_network() {
    let server = server().await;
    confirmed(&server, "ann", "ann@example.org").await;
    for _ in 0..5 {
        ask_for_reset(&server, "ann").await.expect(204);
    }
    assert_eq!(server.mails().await.len(), 3, "the answer does not say that no more are sent");
    for _ in 0..5 {
        ask_for_reset(&server, "nobody").await.expect(204);
    }
    ask_for_reset(&server, "nobody").await.expect(429).refused("rate_limited");
    server.clock.advance(10 * MINUTE);
    ask_for_reset(&server, "ann").await.expect(204);
    assert_eq!(server.mails().await.len(), 1);

    let ann = server.sign_in("ann").await;
    for _ in 0..3 {
        change_email(&server, &ann, "stranger@example.org").await.expect(200);
    }
    change_email(&server, &ann, "stranger@example.org").await.expect(429);
    sign_up(&server, "bob", "stranger@example.org").await;
    assert_eq!(server.mails().await.len(), 3, "new accounts can't fill a stranger's mailbox either");
}

#[tokio::test]
async fn a_device_that_is_known_is_not_delayed_when_it_signs_in_by_address() {
    let server = server().await;
    confirmed(&server, "ann", "ann@example.org").await;
    let proof = sign_in(&server, "ann", PASSWORD).await.expect(200).json()["device_proof"].clone();
    while sign_in(&server, "ann@example.org", "wrong password").await.status != 429 {}
    let body = json!({ "name": "ann@example.org", "password": PASSWORD, "device_proof": proof });
    server.post("/v1/sessions").json(body).send().await.expect(200);
}

#[tokio::test]
async fn an_address_that_would_get_no_mail_is_refused_with_the_reason() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let change = async |email: &str| {
        server.put("/v1/me/email").by(&ann).json(json!({ "email": email, "password": PASSWORD })).send().await
    };
    for (email, reason) in [
        ("ann..b@example.org", "two dots"),
        ("ann,b@example.org", "must not contain ','"),
        ("ann@-example.org", "domain"),
        ("änn@example.org", "ASCII"),
    ] {
        let account = json!({ "name": "bob", "password": PASSWORD, "email": email });
        for answer in [change(email).await, server.post("/v1/accounts").json(account).send().await] {
            let answer = answer.expect(400);
            assert!(answer.fields() == ["email"] && answer.text.contains(reason), "{email}: {}", answer.text);
        }
    }
    server.mailer.takes_utf8().store(true, std::sync::atomic::Ordering::Relaxed);
    change("änn@bücher.example").await.expect(200);
}

#[tokio::test]
async fn nobody_mails_a_link_to_a_stranger_by_the_name_of_an_account() {
    let server = server().await;
    sign_up(&server, "www.bank.example", "stranger@example.org").await;
    let text = server.mails().await.remove(0).text;
    assert!(text.contains("account www[.]bank[.]example\n") && !text.contains("bank.example"), "{text}");
}
