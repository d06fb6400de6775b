//! The services that the server calls: a mail server, and one HTTPS server for webhooks, commands and push notifications.

#[path = "../../../crates/outbound/tests/support/mod.rs"]
mod https;

use std::{
    io,
    sync::{Arc, Mutex},
};

use http::Response;
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    sync::RwLock,
};

use self::https::HttpsServer;
use crate::support::until;

/// The path of the backend's webhook.
pub(crate) const FEED: &str = "/feed";
/// The path of the backend's message hook.
pub(crate) const MESSAGE_HOOK: &str = "/check";

/// Both servers stop with the test's runtime.
pub(crate) struct Receivers {
    https: HttpsServer,
    /// The path and body of each request. A body that is not JSON is null.
    requests: Arc<Mutex<Vec<(String, Value)>>>,
    /// Responses wait while this is locked for writing.
    gate: Arc<RwLock<()>>,
    mail_port: String,
    mails: Arc<Mutex<Vec<String>>>,
}

impl Receivers {
    pub(crate) async fn start() -> Self {
        let (requests, mails) = (Arc::new(Mutex::new(Vec::new())), Arc::new(Mutex::new(Vec::new())));
        let gate = Arc::new(RwLock::new(()));
        let (log, mailbox, shared_gate) = (Arc::clone(&requests), Arc::clone(&mails), Arc::clone(&gate));
        let https = HttpsServer::start(move |request| {
            let body: Value = serde_json::from_slice(request.body()).unwrap_or_default();
            log.lock().unwrap().push((request.uri().path().to_owned(), body));
            let gate = Arc::clone(&shared_gate);
            async move {
                drop(gate.read().await);
                Response::default()
            }
        })
        .await;
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mail_port = listener.local_addr().unwrap().port().to_string();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(receive_mails(stream, Arc::clone(&mailbox)));
            }
        });
        Self { https, requests, gate, mail_port, mails }
    }

    pub(crate) fn variables(&self) -> Vec<(&str, &str)> {
        vec![
            ("WEBHOOKS__ALLOWED_NETWORKS", "127.0.0.1/32"),
            ("OUTBOUND__NETWORKS", "127.0.0.1/32"),
            ("OUTBOUND__CA_FILE", self.https.ca_file.to_str().unwrap()),
            ("MAIL__SERVER", "127.0.0.1"),
            ("MAIL__PORT", &self.mail_port),
            ("MAIL__ENCRYPTION", "none"),
            ("MAIL__SENDER", "chat@example.com"),
            ("MAIL__DIGEST_HOURS", "24"),
        ]
    }

    pub(crate) fn url(&self, path: &str) -> String {
        format!("https://{}{path}", self.https.address)
    }

    /// Removes and returns the bodies that were posted to a path.
    pub(crate) fn take(&self, path: &str) -> Vec<Value> {
        self.requests.lock().unwrap().extract_if(.., |(to, _)| to == path).map(|(_, body)| body).collect()
    }

    /// Runs `action` while the message hook delays its verdict on `message`.
    pub(crate) async fn during_hook(&self, message: impl Future, action: impl Future) {
        let closed = self.gate.write().await;
        self.take(MESSAGE_HOOK);
        tokio::join!(message, async {
            until("a request to the message hook", || !self.take(MESSAGE_HOOK).is_empty()).await;
            action.await;
            drop(closed);
        });
    }

    /// Waits for a mail with a link to a page of the web client, and returns the link's secret.
    pub(crate) async fn mailed_token(&self, email: &str, page: &str) -> String {
        let find = || {
            let mails = self.mails.lock().unwrap();
            let mut lines = mails.iter().filter(|mail| mail.contains(email)).flat_map(|mail| mail.lines());
            lines.find_map(|line| Some(line.split_once(&format!("/#/{page}/"))?.1.to_owned()))
        };
        until("a mail", || find().is_some()).await;
        find().unwrap()
    }
}

async fn receive_mails(mut stream: TcpStream, mails: Arc<Mutex<Vec<String>>>) -> io::Result<()> {
    let (reader, mut writer) = stream.split();
    let mut lines = BufReader::new(reader).lines();
    writer.write_all(b"220 mail.test\r\n").await?;
    while let Some(command) = lines.next_line().await? {
        if command == "DATA" {
            writer.write_all(b"354 go on\r\n").await?;
            let mut mail = Vec::new();
            while let Some(line) = lines.next_line().await?.filter(|line| line != ".") {
                mail.push(line);
            }
            mails.lock().unwrap().push(mail.join("\n"));
        }
        writer.write_all(b"250 ok\r\n").await?;
    }
    Ok(())
}
