//! Mails to users, through a mail server that takes none at the first try.

use client::rest::HttpMethod;
use rookery_test_support::mail::{GREETING, MailSink, Session};
use serde_json::json;

use crate::support::{PASSWORD, Server, free_port, until};

/// Session 0 is the check at the start. The first mail comes in sessions 1 and 2, the second in 3 and 4.
fn session(number: usize) -> Session<'static> {
    match number {
        1 => Session::replying("MAIL", "451 later\r\n"),
        3 => Session::replying(GREETING, "554 no service\r\n"),
        _ => Session::default(),
    }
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
    let address = format!("127.0.0.1:{}", free_port());
    let url = format!("http://{address}");
    let server = Server::start(&[
        ("LISTEN__ADDRESS", &address),
        ("LISTEN__PUBLIC_URL", &url),
        ("MAIL__SERVER", "127.0.0.1"),
        ("MAIL__PORT", &sink.port().to_string()),
        ("MAIL__ENCRYPTION", "none"),
        ("MAIL__SENDER", "Test Chat <chat@example.com>"),
    ]);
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
