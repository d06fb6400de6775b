//! Spans of a message from its sender to its receivers. They contain no secrets.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use client::{Client, Rest, record::Outcome, rest::HttpMethod};
use protocol::{Body, Encoding, Kind, RoomId};
use rookery_test_collector::{Collector, Span, paths};
use rookery_test_support::Random;
use serde_json::json;
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::TcpListener,
};

use crate::support::{
    CANARY, Server, connect,
    programs::{ALLOW_LOOPBACK, NO_CONTENT, create},
    within,
};

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
const SPAN: &str = "00f067aa0ba902b7";
/// The spans of a message with two receivers.
const SPANS: [&str; 6] = [
    "send",
    "send/order",
    "send/order/append",
    "send/order/deliver",
    "send/order/deliver/flush",
    "send/order/deliver/flush",
];

struct TracedRoom {
    server: Server,
    people: Vec<Rest>,
    room: RoomId,
    clients: Vec<Client>,
}

impl TracedRoom {
    /// Starts a server with these sampling settings, and connects two users to a room.
    async fn start(endpoint: &str, protocol: &str, sampling: &[(&str, &str)]) -> Self {
        let to = [("TELEMETRY__ENDPOINT", endpoint), ("TELEMETRY__PROTOCOL", protocol)];
        let mut server = Server::prepare(&[&to, sampling].concat());
        // Only the configuration decides.
        server.set_variable("OTEL_TRACES_SAMPLER", "always_off");
        server.run();
        let people = vec![server.user("alice").await, server.user("bob").await];
        let room = people[0].create_room("traced").await.unwrap();
        people[1].join(room).await.unwrap();
        let mut random = Random(7);
        let clients: Vec<Client> =
            people.iter().map(|person| connect(person, Encoding::Json, random.writer())).collect();
        for client in &clients {
            client.open(room);
            within("the room", client.wait_live(room)).await.unwrap();
        }
        Self { server, people, room, clients }
    }

    async fn say(&self, traceparent: Option<&str>) {
        let (client, body) = (&self.clients[0], Body::text(CANARY).unwrap());
        let message = match traceparent {
            Some(traceparent) => client.try_send_within(traceparent, self.room, Kind::Message, None, body),
            None => client.try_send(self.room, Kind::Message, None, body),
        };
        let outcome = within("an answer", client.wait_answered(message.unwrap())).await.unwrap();
        assert!(matches!(outcome, Outcome::Acked(_)), "{outcome:?}");
    }

    fn assert_quiet(&self, spans: &[Span]) {
        self.server.assert_quiet(&self.people);
        let told = format!("{spans:?}");
        for secret in [CANARY, "alice", "bob", "Bearer"] {
            assert!(!told.contains(secret), "a span contains {secret}");
        }
    }
}

fn named<'a>(spans: &'a [Span], name: &str) -> Vec<&'a Span> {
    spans.iter().filter(|span| span.name == name).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_with_a_trace_context_is_traced_to_its_receivers() {
    let collector = Collector::start();
    // On a busy machine, slow requests would use up the extra traces of that second.
    let sampling =
        [("TELEMETRY__RATIO", "0"), ("TELEMETRY__EXTRA_PER_SECOND", "1"), ("TELEMETRY__SLOW_MS", "60000")];
    let traced = TracedRoom::start(&collector.grpc(), "grpc", &sampling).await;
    traced.say(None).await;
    traced.say(Some(&format!("00-{TRACE}-{SPAN}-01"))).await;
    let spans = collector.until("the trace", |spans| spans.len() >= SPANS.len()).await;
    assert_eq!(paths(&spans, TRACE), SPANS, "and no span of the other message");
    assert_eq!(spans.len(), SPANS.len());
    let [send] = named(&spans, "send")[..] else { panic!("{spans:?}") };
    assert_eq!((send.parent.as_str(), send.has_failed), (SPAN, false));
    assert_eq!(send.attribute("messaging.destination.name"), traced.room.to_string());
    assert_eq!(named(&spans, "append")[0].attribute("db.system.name"), "sqlite");
    assert_eq!(named(&spans, "deliver")[0].attribute("rookery.receivers"), "2");
    for span in &spans {
        assert!(span.began <= span.ended && span.began >= send.began, "{span:?}");
        assert_eq!(span.resource.get("service.name").map(String::as_str), Some("rookery"));
    }
    traced.assert_quiet(&spans);
}

/// Answers the next request to a receiver, and returns its `traceparent`.
async fn next_traceparent(receiver: &TcpListener) -> Option<String> {
    let mut stream = BufReader::new(within("a request", receiver.accept()).await.unwrap().0);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(stream.read_line(&mut head).await.unwrap(), 0);
    }
    let header = |name| head.lines().find_map(|line| line.strip_prefix(name)).map(str::to_owned);
    stream.read_exact(&mut vec![0; header("content-length: ").unwrap().parse().unwrap()]).await.unwrap();
    stream.write_all(NO_CONTENT).await.unwrap();
    header("traceparent: ")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn outgoing_webhooks_and_commands_carry_the_trace() {
    let collector = Collector::start();
    let traced =
        TracedRoom::start(&collector.http(), "http", &[("TELEMETRY__RATIO", "1"), ALLOW_LOOPBACK]).await;
    let (receiver, alice) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), &traced.people[0]);
    let url = format!("http://{}/", receiver.local_addr().unwrap());
    for (route, wish) in
        [("outgoing-hooks", json!({ "url": url })), ("commands", json!({ "name": "deploy", "url": url }))]
    {
        create(alice, &format!("/v1/rooms/{}/{route}", traced.room), wish).await;
    }
    // After its first event, the webhook certainly watches the room.
    traced.say(None).await;
    next_traceparent(&receiver).await;
    traced.say(Some(&format!("00-{TRACE}-{SPAN}-01"))).await;
    assert!(next_traceparent(&receiver).await.unwrap().starts_with(&format!("00-{TRACE}-")));
    let runs = format!("/v1/rooms/{}/commands/deploy/runs", traced.room);
    let (_, of_command) =
        tokio::join!(alice.call(HttpMethod::POST, &runs, Some(json!({}))), next_traceparent(&receiver));
    let trace = of_command.unwrap()[3..35].to_owned();
    collector
        .until("the command's span", |spans| {
            spans.iter().any(|span| span.trace == trace && span.name.ends_with("/runs"))
        })
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_a_ratio_of_one_every_message_and_request_is_traced() {
    let collector = Collector::start();
    let traced = TracedRoom::start(&collector.http(), "http", &[("TELEMETRY__RATIO", "1")]).await;
    traced.say(None).await;
    let spans = collector.until("the trace", |spans| named(spans, "flush").len() >= 2).await;
    let [send] = named(&spans, "send")[..] else { panic!("{spans:?}") };
    assert_eq!((paths(&spans, &send.trace), send.parent.as_str()), (SPANS.map(str::to_owned).to_vec(), ""));

    // A request with a trace context. Its span is named by the route, not by the path, which may hold secrets.
    let address = traced.server.url().strip_prefix("http://").unwrap().to_owned();
    let mut socket = TcpStream::connect(&address).unwrap();
    let headers = format!("Host: {address}\r\ntraceparent: 00-{TRACE}-{SPAN}-01\r\nConnection: close");
    write!(socket, "GET /v1/rooms/{}?secret=x HTTP/1.1\r\n{headers}\r\n\r\n", traced.room).unwrap();
    let mut answer = String::new();
    socket.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 401"), "{answer}");
    let spans = collector.until("the request", |spans| !paths(spans, TRACE).is_empty()).await;
    let request = spans.iter().find(|span| span.trace == TRACE).unwrap();
    assert_eq!((request.name.as_str(), request.parent.as_str()), ("GET /v1/rooms/{room}", SPAN));
    assert_eq!(request.attribute("http.response.status_code"), "401");
    assert_eq!(request.attribute("server.address"), "127.0.0.1");
    traced.assert_quiet(&spans);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_and_slow_messages_have_a_span_although_they_are_not_sampled() {
    let collector = Collector::start();
    let sampling = [("TELEMETRY__RATIO", "0"), ("TELEMETRY__SLOW_MS", "0")];
    let traced = TracedRoom::start(&collector.grpc(), "grpc", &sampling).await;
    traced.say(None).await;
    let (client, body) = (&traced.clients[0], Body::text(CANARY).unwrap());
    let message = client.try_send(traced.room, Kind::Edit, Some(999), body).unwrap();
    within("a refusal", client.wait_answered(message)).await.unwrap();
    let spans = collector.until("both", |spans| named(spans, "send").len() == 2).await;
    let failed = |span: &&Span| span.has_failed;
    let sends = named(&spans, "send");
    let refused: Vec<_> = sends.iter().copied().filter(failed).collect();
    assert_eq!(refused.len(), 1);
    assert_eq!(refused[0].attribute("error.type"), "not_found");
    traced.assert_quiet(&spans);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unreachable_collector_is_logged_once() {
    // A port that nobody listens on any more.
    let gone = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let traced = TracedRoom::start(&format!("http://{gone}"), "grpc", &[("TELEMETRY__RATIO", "1")]).await;
    let is_said = || traced.server.log().matches("traces are being lost").count();
    within("a line of the log", async {
        while is_said() == 0 {
            traced.say(None).await;
        }
    })
    .await;
    for _ in 0..10 {
        traced.say(None).await;
    }
    let TracedRoom { mut server, .. } = traced;
    server.signal("TERM");
    assert!(server.ended().await.0.success());
    assert_eq!(server.log().matches("traces are being lost").count(), 1);
}
