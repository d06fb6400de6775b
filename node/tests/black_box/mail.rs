//! Mails to users, through mail servers that refuse some.

use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use client::rest::HttpMethod;
use rookery_test_support::mail::{GREETING, MailSink, Session};
use serde_json::{Value, json};

use crate::support::{PASSWORD, POLL, Server, administrators::done, free_port, until, within};

/// Session 0 is the check at the start. The first mail comes in sessions 1 and 2, the second in 3 and 4.
fn session(number: usize) -> Session<'static> {
    match number {
        1 => Session::replying("MAIL", "451 later\r\n"),
        3 => Session::replying(GREETING, "554 no service\r\n"),
        _ => Session::default(),
    }
}

fn start(sink: &MailSink) -> Server {
    let address = format!("127.0.0.1:{}", free_port());
    Server::start(&[
        ("LISTEN__ADDRESS", &address),
        ("LISTEN__PUBLIC_URL", &format!("http://{address}")),
        ("MAIL__SERVER", "127.0.0.1"),
        ("MAIL__PORT", &sink.port().to_string()),
        ("MAIL__ENCRYPTION", "none"),
        ("MAIL__SENDER", "Test Chat <chat@example.com>"),
    ])
}

/// The secret of the link in the mail with this index.
async fn secret(sink: &MailSink, index: usize, url: &str, page: &str) -> String {
    until("a mail", || sink.mails().len() > index).await;
    let mail = &sink.mails()[index];
    assert!(mail.contains("\nTo: ann@example.org\n"), "{mail}");
    assert!(mail.starts_with("From: \"Test Chat\" <chat@example.com>\n"), "{mail}");
    let start = format!("{url}/#/{page}/");
    mail.lines().find_map(|line| line.strip_prefix(&start)).unwrap_or_else(|| panic!("{mail}")).to_owned()
}

#[tokio::test]
async fn people_confirm_their_address_and_choose_a_new_password_by_mail() {
    let sink = MailSink::start_with(session).unwrap();
    let server = start(&sink);
    let url = server.url().to_owned();
    let ask =
        async |method, path: &str, body| server.rest().call(method, path, Some(body)).await.unwrap().status;
    let account = json!({ "name": "ann", "password": PASSWORD, "email": "ann@example.org" });
    assert_eq!(ask(HttpMethod::POST, "/v1/accounts", account).await, 201);
    let token = secret(&sink, 0, &url, "confirm-email").await;
    let account = json!({ "name": "bob", "password": PASSWORD, "email": "böb@example.org" });
    assert_eq!(ask(HttpMethod::POST, "/v1/accounts", account).await, 400, "the mail server lacks SMTPUTF8");
    assert_eq!(ask(HttpMethod::PUT, "/v1/email-confirmation", json!({ "token": token })).await, 204);
    server.rest().sign_in("ann@example.org", PASSWORD).await.unwrap();
    assert_eq!(ask(HttpMethod::POST, "/v1/password-reset", json!({ "name": "ann" })).await, 204);
    let token = secret(&sink, 1, &url, "reset-password").await;
    let body = json!({ "token": token, "new_password": "another long one" });
    assert_eq!(ask(HttpMethod::PUT, "/v1/password-reset", body).await, 204);
    server.rest().sign_in("ann", "another long one").await.unwrap();
    let log = server.log();
    assert!(
        log.contains("the mail server answered 451") && log.contains("the mail server answered 554"),
        "{log}"
    );
    assert!(!log.contains(&token) && !log.contains("ann@example.org"), "{log}");
}

#[tokio::test]
async fn an_invitation_is_mailed_after_a_crash() {
    static IS_UP: AtomicBool = AtomicBool::new(false);
    let sink = MailSink::start_with(|_| match IS_UP.load(SeqCst) {
        true => Session::default(),
        false => Session::replying("MAIL", "451 later\r\n"),
    });
    let sink = sink.unwrap();
    let mut server = start(&sink);
    let boss = server.administrator("boss").await;
    let invite = done(&boss, "POST /v1/invites", json!({ "email": "ann@example.org" })).await;
    server.kill();
    IS_UP.store(true, SeqCst);
    server.run();
    assert!(invite["url"].as_str().unwrap().ends_with(&secret(&sink, 0, server.url(), "invite").await));
}

#[tokio::test]
async fn an_invitation_that_the_mail_server_refuses_is_shown_as_failed() {
    let sink = MailSink::start_with(|_| Session::replying("RCPT", "550 no such user\r\n")).unwrap();
    let server = start(&sink);
    let boss = server.administrator("boss").await;
    done(&boss, "POST /v1/invites", json!({ "email": "ann@example.org" })).await;
    within("the failure", async {
        while server.admin(&["audit", "--action", "mail.failed"], "").is_empty() {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    assert_eq!(done(&boss, "GET /v1/admin/invites", Value::Null).await["items"][0]["mail_failed"], true);
}
