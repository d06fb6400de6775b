//! The tokens, webhooks and commands that releases have stored keep working.

use std::net::Ipv4Addr;

use client::rest::HttpMethod;
use data_encoding::BASE64;
use ring::hmac;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncWriteExt, BufReader},
    net::TcpListener,
};

use super::{assert_act, prepare};
use crate::support::{
    Server,
    programs::{ALLOW_LOOPBACK, NO_CONTENT, ReceivedRequest},
    within,
};

const RELEASES: [&str; 4] = ["8844b0a6", "1d93bf12", "bf25a94f", "652ede7e"];

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// Listens on a free port, and puts that into the stored URLs of receivers in these kinds of documents. The others get a closed port.
pub(super) async fn replace_receiver(server: &Server, url: &str, kinds: &[&str]) -> TcpListener {
    let receiver = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let own = format!("http://{}", receiver.local_addr().unwrap());
    let db = rusqlite::Connection::open(server.data().join("rookery.db")).unwrap();
    let sql = "UPDATE document SET content = replace(content, ?1, iif(kind IN (SELECT value FROM json_each(?2)), ?3, 'http://127.0.0.1:1'))";
    db.execute(sql, (url, json!(kinds).to_string(), own)).unwrap();
    receiver
}

/// Answers the next request, which has to be signed with this secret.
pub(super) async fn receive(receiver: &TcpListener, secret: &Value) -> ReceivedRequest {
    let mut stream = BufReader::new(within("a request", receiver.accept()).await.unwrap().0);
    let request = within("its content", ReceivedRequest::read(&mut stream)).await.unwrap();
    stream.write_all(NO_CONTENT).await.unwrap();
    let key = BASE64.decode(text(secret).strip_prefix("whsec_").unwrap().as_bytes()).unwrap();
    let signed =
        format!("{}.{}.{}", request.header("webhook-id"), request.header("webhook-timestamp"), request.body);
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), signed.as_bytes());
    assert_eq!(request.header("webhook-signature"), format!("v1,{}", BASE64.encode(signature.as_ref())));
    request
}

#[tokio::test]
async fn bot_tokens_and_urls_of_incoming_webhooks_keep_their_rights() {
    for release in RELEASES {
        assert_rights(release).await;
    }
}

async fn assert_rights(release: &str) {
    let (mut server, told) = prepare(release, &[]);
    let told = &told["integrations"];
    server.run();
    let with_token = |name: &str| server.rest().with_token(text(&told["bot"]["tokens"][name]));
    for act in told["bot"]["acts"].as_array().unwrap() {
        assert_act(act, with_token).await;
    }
    for (hook, status) in [("renewed_hook", 404), ("hook", 200)] {
        let posted =
            server.rest().call(HttpMethod::POST, text(&told[hook]), Some(json!({ "text": "Built" }))).await;
        assert_eq!(posted.unwrap().status, status, "{hook}");
    }
    let last = with_token("full").log(text(&told["room"]).parse().unwrap()).await.unwrap().pop().unwrap();
    assert_eq!((json!(last.from), json!(last.body)), (told["hook_bot"].clone(), json!({ "text": "Built" })));
}

#[tokio::test]
async fn an_outgoing_webhook_continues_where_it_failed_and_a_command_calls_its_receiver() {
    for release in RELEASES {
        assert_calls(release).await;
    }
}

async fn assert_calls(release: &str) {
    let (mut server, told) = prepare(release, &[ALLOW_LOOPBACK]);
    let (password, told) = (text(&told["users"]["bob"]["password"]), &told["integrations"]);
    let (receiver, outgoing) = (
        replace_receiver(&server, text(&told["receiver"]), &["outgoing_hook", "command"]).await,
        &told["outgoing"],
    );
    server.run();
    for (place, seq) in outgoing["waiting"].as_array().unwrap().iter().enumerate() {
        let request = receive(&receiver, &outgoing["secret"]).await;
        let event: Value = serde_json::from_str(&request.body).unwrap();
        assert_eq!(event["data"]["entry"]["seq"], *seq);
        if place == 0 {
            assert_eq!(
                (request.header("webhook-id"), &event),
                (text(&outgoing["tried"]), &outgoing["event"])
            );
        }
    }

    let bob = server.rest().sign_in("bob", password).await.unwrap();
    let path = format!("/v1/rooms/{}/commands/{}/runs", text(&told["room"]), text(&told["command"]["name"]));
    let (run, request) = tokio::join!(
        bob.call(HttpMethod::POST, &path, Some(json!({ "text": "trunk" }))),
        receive(&receiver, &told["command"]["secret"])
    );
    assert!((200..300).contains(&run.unwrap().status));
    assert!(request.body.contains("text=trunk"), "{}", request.body);
}
