//! Mails to users, through a mail server that takes none at the first try.

use std::{
    io::{BufRead, BufReader, Result, Write},
    net::{TcpListener, TcpStream},
    sync::mpsc,
    thread,
};

use client::rest::HttpMethod;
use serde_json::json;

use crate::support::{PASSWORD, PATIENCE, Server, free_port};

/// Starts a mail server. Gives its port, and the mails that it accepts.
fn mail_server() -> (u16, mpsc::Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let (sender, mails) = mpsc::channel();
    thread::spawn(move || {
        for (session, socket) in listener.incoming().map_while(Result::ok).enumerate() {
            // A client that goes away in the middle sends its mail again.
            let _ = converse(&socket, session, &sender);
        }
    });
    (port, mails)
}

/// Session 0 is the check at the start. The first mail comes in sessions 1 and 2, the second in 3 and 4.
fn converse(socket: &TcpStream, session: usize, mails: &mpsc::Sender<String>) -> Result<()> {
    let mut lines = BufReader::new(socket).lines();
    let answer = |text: &str| {
        let mut socket = socket;
        socket.write_all(format!("{text}\r\n").as_bytes())
    };
    answer(if session == 3 { "554 no service" } else { "220 mail.test" })?;
    while let Some(line) = lines.next() {
        match line?.get(..4).unwrap_or_default() {
            "MAIL" if session == 1 => answer("451 later")?,
            "DATA" => {
                answer("354 go on")?;
                let mail = lines.by_ref().map_while(Result::ok).take_while(|line| line != ".");
                let mail: Vec<String> = mail.collect();
                let _ = mails.send(mail.join("\n"));
                answer("250 accepted")?;
            }
            "QUIT" => return answer("221 bye"),
            _ => answer("250 fine")?,
        }
    }
    Ok(())
}

/// The secret of the link in the next mail.
fn secret(mails: &mpsc::Receiver<String>, url: &str, page: &str) -> String {
    let mail = mails.recv_timeout(PATIENCE).unwrap();
    assert!(mail.contains("\nTo: ann@example.org\n"), "{mail}");
    assert!(mail.starts_with("From: \"Test Chat\" <chat@example.com>\n"), "{mail}");
    let start = format!("{url}/#/{page}/");
    mail.lines().find_map(|line| line.strip_prefix(&start)).unwrap_or_else(|| panic!("{mail}")).to_owned()
}

#[tokio::test]
async fn people_confirm_their_address_and_choose_a_new_password_by_mail() {
    let (mail_port, mails) = mail_server();
    let address = format!("127.0.0.1:{}", free_port());
    let url = format!("http://{address}");
    let server = Server::start(&[
        ("LISTEN__ADDRESS", &address),
        ("LISTEN__PUBLIC_URL", &url),
        ("MAIL__SERVER", "127.0.0.1"),
        ("MAIL__PORT", &mail_port.to_string()),
        ("MAIL__ENCRYPTION", "none"),
        ("MAIL__SENDER", "Test Chat <chat@example.com>"),
    ]);
    let ask =
        async |method, path: &str, body| server.rest().call(method, path, Some(body)).await.unwrap().status;
    let account = json!({ "name": "ann", "password": PASSWORD, "email": "ann@example.org" });
    assert_eq!(ask(HttpMethod::POST, "/v1/accounts", account).await, 201);
    let token = secret(&mails, &url, "confirm-email");
    let account = json!({ "name": "bob", "password": PASSWORD, "email": "böb@example.org" });
    assert_eq!(ask(HttpMethod::POST, "/v1/accounts", account).await, 400, "the mail server lacks SMTPUTF8");
    assert_eq!(ask(HttpMethod::PUT, "/v1/email-confirmation", json!({ "token": token })).await, 204);
    server.rest().sign_in("ann@example.org", PASSWORD).await.unwrap();
    assert_eq!(ask(HttpMethod::POST, "/v1/password-reset", json!({ "name": "ann" })).await, 204);
    let token = secret(&mails, &url, "reset-password");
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
