//! What holds for every answer: headers, refusals, documents, the web client.

use std::{collections::BTreeSet, io::read_to_string};

use flate2::read::GzDecoder;
use futures_util::FutureExt;
use http::{Method, header};
use protocol::limits;
use rookery_gateway_rest::{Advice, RestSettings};
use rookery_test_surface::{assert_kept, assert_kept_as, documents, rest::promises};
use serde_json::{Value, json};

use crate::support::rest::{ORIGIN, RestServer, lenient, server, server_with};

#[tokio::test]
async fn every_response_has_security_headers() {
    let server = server().await;
    for path in ["/", "/healthz/live", "/v1/me", "/v1/nothing", "/nothing"] {
        let headers = server.get(path).send().await.headers;
        assert_eq!(headers[header::X_CONTENT_TYPE_OPTIONS], "nosniff", "{path}");
        assert_eq!(headers[header::REFERRER_POLICY], "no-referrer", "{path}");
        assert_eq!(headers["cross-origin-opener-policy"], "same-origin", "{path}");
        let policy = headers[header::CONTENT_SECURITY_POLICY].to_str().unwrap();
        assert!(policy.starts_with("default-src 'none'"), "{path}: {policy}");
        assert!(policy.contains("frame-ancestors 'none'") && !policy.contains("'unsafe"), "{path}: {policy}");
        assert!(!headers.contains_key(header::ACCESS_CONTROL_ALLOW_ORIGIN), "{path}");
    }
}

#[tokio::test]
async fn invalid_requests_get_a_problem() {
    let server = server().await;
    server.get("/v1/nothing").send().await.expect(404).refused("not_found");
    server.get("/nothing").send().await.expect(404).refused("not_found");
    server.put("/v1/rooms").send().await.expect(405).refused("unsupported");
    server.post("/").send().await.expect(405).refused("unsupported");
    let post = || server.post("/v1/sessions").header("content-type", "application/json; charset=utf-8");
    post().raw("{").send().await.expect(400).refused("invalid");
    post().raw("{\"name\": 7}").send().await.expect(400).refused("invalid");
    post().raw("").send().await.expect(400).refused("invalid");
    server.post("/v1/sessions").raw("{}").send().await.expect(415).refused("invalid");
    let large = "x".repeat(limits::FRAME_BYTES + 1);
    post().raw(large).send().await.expect(413).refused("too_large");
    let ann = server.sign_up("ann").await;
    server.get("/v1/users/ann").by(&ann).send().await.expect(400).refused("invalid");
    server.get("/v1/rooms?limit=many").by(&ann).send().await.expect(400).refused("invalid");
    server.get("/v1/rooms?cursor=%00nonsense").by(&ann).send().await.expect(400).refused("invalid");
    server
        .get("/v1/me")
        .header("authorization", "Basic YTpi")
        .send()
        .await
        .expect(401)
        .refused("unauthenticated");
    server.get("/v1/me").token("nonsense").send().await.expect(401).refused("unauthenticated");
}

#[tokio::test]
async fn json_is_read_in_its_declared_charset() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    for (content_type, status) in [("application/json", 400), ("application/json; charset=iso-8859-1", 201)] {
        let request = server.post("/v1/rooms").by(&ann).header("content-type", content_type);
        request.raw(b"{\"name\":\"T\xfcr\",\"visibility\":\"public\"}".to_vec()).send().await.expect(status);
    }
}

#[tokio::test]
async fn only_named_origins_may_read_answers_and_only_if_some_are_named() {
    const ASKED: &str = "authorization,b3,baggage,sentry-trace,traceparent,upload-offset";
    let preflight = async |server: &RestServer, origin: &str| {
        let ask = server.request(Method::OPTIONS, "/v1/rooms").header("origin", origin);
        let ask = ask.header("access-control-request-headers", ASKED);
        ask.header("access-control-request-method", "POST").send().await.headers
    };
    let closed = server().await;
    let headers = preflight(&closed, "https://app.example").await;
    assert!(!headers.contains_key(header::ACCESS_CONTROL_ALLOW_ORIGIN));
    let (auth, mut rest) = lenient();
    rest.allowed_origins = vec!["https://app.example".into()];
    let open = server_with(auth, rest).await;
    let headers = preflight(&open, "https://app.example").await;
    assert_eq!(headers[header::ACCESS_CONTROL_ALLOW_ORIGIN], "https://app.example");
    assert_eq!(headers[header::ACCESS_CONTROL_ALLOW_HEADERS], ASKED);
    for foreign in ["https://evil.example", "https://app.example.evil", "null"] {
        let headers = preflight(&open, foreign).await;
        assert!(!headers.contains_key(header::ACCESS_CONTROL_ALLOW_ORIGIN), "{foreign}");
    }
}

#[tokio::test]
async fn an_address_that_asks_too_often_waits() {
    let (auth, mut rest) = lenient();
    rest.per_address = rookery_gateway::limits::Rate { per_second: 1, burst: 2 };
    let server = server_with(auth, rest).await;
    for _ in 0..2 {
        server.get("/v1/me").send().await.expect(401);
    }
    let reply = server.get("/v1/me").send().await.expect(429).refused("rate_limited");
    assert_eq!(reply.headers[header::RETRY_AFTER], "1");
    server.get("/v1/me").from("198.51.100.7").send().await.expect(401);
    server.get("/").send().await.expect(200);
}

#[tokio::test]
async fn health_checks_report_what_the_node_has_set() {
    let server = server().await;
    server.get("/healthz/live").send().await.expect(200);
    server.get("/healthz/ready").send().await.expect(503);
    server.get("/healthz/started").send().await.expect(503);
    server.health.set_started(true);
    server.health.set_ready(true);
    server.get("/healthz/ready").send().await.expect(200);
    server.get("/healthz/started").send().await.expect(200);
    server.request(Method::HEAD, "/healthz/ready").send().await.expect(200);
}

#[tokio::test]
async fn everybody_can_ask_where_to_connect() {
    let server = server().await;
    let asked = async || server.get("/v1/gateway").send().await.expect(200);
    let own = asked().await;
    assert_eq!(own.json(), json!({ "url": "/v1/socket", "nodes": 1 }));
    assert_eq!(own.headers[header::CACHE_CONTROL], "no-store");
    let url = "wss://b.chat.example/v1/socket".to_owned();
    *server.advice.lock().unwrap() = Some(Advice { url: url.clone(), nodes: 3 });
    assert_eq!(asked().await.json(), json!({ "url": url, "nodes": 3 }));
    let api = server.get("/v1/openapi.json").send().await.expect(200).json();
    assert_eq!(api["paths"]["/v1/gateway"]["get"]["security"], json!([{}]));
}

#[tokio::test]
async fn a_server_under_a_path_gives_addresses_under_it() {
    let (auth, rest) = lenient();
    let settings = RestSettings { public_url: format!("{ORIGIN}/chat"), ..rest };
    let server = server_with(auth, settings).await;
    let own = server.get("/v1/gateway").send().await.expect(200).json();
    assert_eq!(own, json!({ "url": "/chat/v1/socket", "nodes": 1 }));
    let api = server.get("/v1/openapi.json").send().await.expect(200).json();
    assert_eq!(api["servers"], json!([{ "url": "/chat" }]));
    // The page needs the slash, because its files have relative addresses.
    let moved = server.get("/chat").send().await.expect(307);
    assert_eq!(moved.headers[header::LOCATION], "/chat/");
}

#[tokio::test]
async fn lists_and_pages_are_compressed_and_responses_with_secrets_are_not() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let bot = server.create_bot(&ann, "scribe", json!({ "scopes": ["read"] })).await;
    // English that does not repeat itself, and does not change.
    for line in
        include_str!("../../../../LICENSE").lines().map(str::trim).filter(|line| line.len() > 60).take(30)
    {
        server.send_message(&ann, room, line).await;
        let other = server.create_room(&ann, json!({ "name": &line[..20], "visibility": "private" })).await;
        server.send_message(&ann, other, line).await;
    }
    for path in ["/v1/rooms".to_owned(), format!("/v1/rooms/{room}/entries")] {
        let get = async |coding| {
            server.get(&path).by(&ann).header("accept-encoding", coding).send().await.expect(200)
        };
        let (plain, compressed) = (get("gzip;q=0").await, get("gzip, br").await);
        assert_eq!(compressed.headers[header::CONTENT_ENCODING], "gzip");
        assert_eq!(plain.headers[header::VARY], "accept-encoding");
        assert_eq!(read_to_string(GzDecoder::new(&compressed.bytes[..])).unwrap(), plain.text);
        assert!(
            compressed.bytes.len() * 100 <= plain.bytes.len() * 40,
            "{path}: {} of {}",
            compressed.bytes.len(),
            plain.bytes.len()
        );
    }
    for _ in 0..10 {
        server.create_token(&ann, &bot, json!({ "scopes": ["read"] })).await;
    }
    let tokens = server
        .get(&format!("/v1/bots/{}/tokens", bot.id))
        .by(&ann)
        .header("accept-encoding", "gzip")
        .send()
        .await;
    assert!(tokens.bytes.len() > 1024 && !tokens.headers.contains_key(header::CONTENT_ENCODING));
}

#[tokio::test]
async fn documents_are_served() {
    let server = server().await;
    let yaml = server.get("/v1/asyncapi.yaml").send().await.expect(200);
    assert!(yaml.text.contains("asyncapi: 3"));
    let api = server.get("/v1/openapi.json").send().await.expect(200).json();
    assert!(api["openapi"].as_str().unwrap().starts_with("3."));
    let text = api.to_string();
    for reference in text.split("\"$ref\":\"#/components/schemas/").skip(1) {
        let name = reference.split('"').next().unwrap();
        assert!(api["components"]["schemas"][name].is_object(), "{name} is described");
    }
    assert_eq!(api["security"], json!([{ "access_token": [] }]));
}

#[tokio::test]
async fn the_document_describes_and_names_everything() {
    let api = server().await.get("/v1/openapi.json").send().await.expect(200).json();
    let mut names = BTreeSet::new();
    for (path, item) in api["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            let name = operation["operationId"].as_str().unwrap();
            assert!(name.contains('_'), "{method} {path}: `{name}` needs a verb and a noun");
            assert!(names.insert(name), "{method} {path}: another operation is called `{name}`");
            let tags = api["tags"].as_array().unwrap();
            assert!(tags.iter().any(|tag| tag["name"] == operation["tags"][0]), "{name} has a known tag");
            for (status, response) in operation["responses"].as_object().unwrap() {
                let description = response["description"].as_str().unwrap_or_default();
                assert!(!description.is_empty(), "{name} {status}");
                assert!(description != "Done." || status == "204", "{name} {status} says what it answers");
            }
        }
    }
    for (name, schema) in api["components"]["schemas"].as_object().unwrap() {
        let is_plain = name.starts_with(char::is_uppercase) && name.chars().all(char::is_alphabetic);
        assert!(is_plain && !name.ends_with("View"), "{name}");
        assert!(schema["description"].is_string(), "{name} is described");
        // Generators for Go give this name to the constructor.
        assert!(api["components"]["schemas"][format!("New{name}")].is_null(), "New{name}");
    }
}

#[tokio::test]
async fn public_surface_of_rest_is_kept() {
    let api = server().await.get("/v1/openapi.json").send().await.expect(200).json();
    assert_kept_as("openapi", &documents::openapi(&api), promises);
    assert_kept("openapi-names", &documents::openapi_names(&api));
}

/// The document's copies of the protocol's shapes against a fixture of the protocol.
#[tokio::test]
async fn the_described_page_has_the_fields_of_the_protocols() {
    let server = server().await;
    let api = server.get("/v1/openapi.json").send().await.expect(200).json();
    let names = |value: &Value| {
        let mut names: Vec<String> = value.as_object().unwrap().keys().cloned().collect();
        names.sort();
        names
    };
    let described = |name: &str| names(&api["components"]["schemas"][name]["properties"]);
    let entry = protocol::Entry {
        seq: 1,
        at: 1,
        from: protocol::UserId::from_u128(1),
        kind: protocol::Kind::Reply,
        target: Some(1),
        body: Some(protocol::Body::text("x").unwrap()),
        masked: Some(protocol::entry::Mask::Deleted),
        writer: Some(protocol::WriterId::from_u128(1)),
        n: Some(1),
    };
    let edited = protocol::current::CurrentMessage { entry: entry.clone(), edited_at: Some(2) };
    assert_eq!(described("Entry"), names(&serde_json::to_value(edited).unwrap()));
    let page = protocol::server::Page {
        id: None,
        room: protocol::RoomId::from_u128(1),
        incarnation: protocol::Incarnation(1),
        head: 1,
        first: 1,
        entries: vec![entry],
    };
    assert_eq!(described("EntryPage"), names(&serde_json::to_value(&page).unwrap()));
}

#[tokio::test]
async fn the_web_client_is_served_and_revalidated() {
    let server = server().await;
    let page = server.get("/").send().await.expect(200);
    assert_eq!(page.headers[header::CONTENT_TYPE], "text/html; charset=utf-8");
    assert_eq!(page.headers[header::CACHE_CONTROL], "no-cache");
    let tag = page.headers[header::ETAG].to_str().unwrap();
    server.get("/index.html").header("if-none-match", tag).send().await.expect(304);
}

#[tokio::test]
async fn a_change_is_finished_although_the_client_hung_up() {
    let server = server().await;
    let ann = server.sign_up("ann").await;
    let wish = json!({ "name": "Birds", "visibility": "private" });
    let request = server.post("/v1/rooms").by(&ann).json(wish).send();
    assert!(request.now_or_never().is_none(), "dropped while the room is being made");
    for _ in 0..10_000 {
        let rooms = server.store.rooms_of(ann.id, None, 10).await.unwrap().items;
        if rooms.len() == 1 && server.actions().await.contains(&"room.created".to_owned()) {
            return;
        }
        tokio::task::yield_now().await;
    }
    panic!("the room was never made");
}

#[tokio::test]
async fn the_described_body_has_the_fields_of_cards_and_marks() {
    let mut api = server().await.get("/v1/openapi.json").send().await.expect(200).json();
    let schemas = api["components"]["schemas"].take();
    let names = |value: &Value| BTreeSet::from_iter(value.as_object().unwrap().keys().cloned());
    let described = |name: &str| names(&schemas[name]["properties"]);
    let (label, id) = (json!({ "text": "a", "url": "b" }), "1".repeat(32));
    let card = json!({
        "pretext": "a", "colour": "b", "author": label, "title": label, "text": "c", "picture": label, "buttons": [label],
        "fields": [{ "title": "d", "value": "e", "short": true }], "footer": "f", "at": 1,
    });
    let sender = json!({ "name": "a", "emoji": "b", "picture": "c" });
    let message = json!({ "lead": "a", "cards": [card], "sender": sender, "command": { "name": "a", "user": id }, "previews": false });
    let message = json!(serde_json::from_value::<protocol::cards::CardMessage>(message).unwrap());
    for (name, pointer) in [
        ("MessageCard", "/cards/0"),
        ("CardLabel", "/cards/0/title"),
        ("CardField", "/cards/0/fields/0"),
        ("MessageSender", "/sender"),
        ("AnsweredCommand", "/command"),
    ] {
        assert_eq!(described(name), names(message.pointer(pointer).unwrap()), "{name}");
    }
    let body = described("MessageBody");
    assert!(body.is_superset(&names(&message)) && body.is_superset(&described("EntryRequestBody")));
    let marks = [protocol::current::TRUSTED, protocol::current::REPLACED, protocol::imported::IMPORTED];
    assert!(marks.iter().all(|mark| body.contains(*mark)));
    assert_eq!(described("EntryBody"), body);
    for (name, field) in schemas["EntryBody"]["properties"].as_object().unwrap() {
        assert!(
            field["description"].is_string() && field.as_object().unwrap().len() == 1,
            "{name} has no type"
        );
    }
}
