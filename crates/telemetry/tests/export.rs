//! Spans reach a real collector, and an unreachable one costs nothing but dropped spans.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

use std::{
    net::TcpListener,
    time::{Duration, Instant},
};

use rookery_telemetry::{Collector, Protocol, SamplingConfig, SpanKind, Tracer};
use rookery_test_collector as test;

const ALL: SamplingConfig =
    SamplingConfig { ratio: 1.0, extra_per_second: 0, slow: Duration::from_secs(1), parent_based: false };
const CLIENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

fn collector(endpoint: String, protocol: Protocol) -> Collector {
    Collector {
        endpoint,
        protocol,
        headers: vec![("authorization".to_owned(), "Bearer canary".to_owned())],
        timeout: Duration::from_secs(10),
        resource: vec![("service.name".to_owned(), "rookery".to_owned())],
        queue: 64,
    }
}

async fn stop(tracer: Tracer) {
    tokio::task::spawn_blocking(move || tracer.stop(Duration::from_secs(10))).await.unwrap();
}

async fn a_trace_arrives(protocol: Protocol) {
    let test = test::Collector::start();
    let endpoint = if protocol == Protocol::Grpc { test.grpc() } else { test.http() + "/v1/traces" };
    let collector = collector(endpoint, protocol);
    assert!(!format!("{collector:?}").contains("canary"));
    let tracer = Tracer::start(&collector, ALL).unwrap();
    let first = tracer.start_span("first", SpanKind::Server, tracer.sample(Some(CLIENT)));
    let mut second = tracer
        .start_span("second", SpanKind::Client, first.context())
        .with_attributes(|| [("db.namespace", "x".into())]);
    second.add_link(tracer.sample(Some(CLIENT)));
    second.set_error("timeout");
    drop((second, first));
    let spans = test.until("two spans", |spans| spans.len() == 2).await;
    let [second, first] = &spans[..] else { unreachable!() };
    let client = ("4bf92f3577b34da6a3ce929d0e0e4736".to_owned(), "00f067aa0ba902b7".to_owned());
    assert_eq!((first.name.as_str(), &first.trace, &first.parent), ("first", &client.0, &client.1));
    assert_eq!((second.name.as_str(), &second.trace, &second.parent), ("second", &first.trace, &first.id));
    assert_eq!((first.kind, second.kind), (test::Kind::Server, test::Kind::Client));
    assert!(second.has_failed && !first.has_failed);
    assert_eq!((second.attribute("error.type"), second.attribute("db.namespace")), ("timeout", "x"));
    assert_eq!(second.links, [client]);
    assert_eq!(first.resource.get("service.name").map(String::as_str), Some("rookery"));
    assert!(test.headers().contains(&("authorization".to_owned(), "Bearer canary".to_owned())));
    stop(tracer.clone()).await;
    assert_eq!((tracer.export_counts().sent, tracer.export_counts().dropped), (2, 0));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trace_arrives_over_grpc() {
    a_trace_arrives(Protocol::Grpc).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_trace_arrives_over_http() {
    a_trace_arrives(Protocol::Http).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slow_operation_gets_a_span_afterwards() {
    let test = test::Collector::start();
    let none = SamplingConfig { ratio: 0.0, extra_per_second: 1, ..ALL };
    let tracer = Tracer::start(&collector(test.grpc(), Protocol::Grpc), none).unwrap();
    let head = tracer.sample(None);
    assert!(!tracer.start_span("never", SpanKind::Server, head).is_some());
    assert!(!tracer.is_slow(Duration::from_millis(999)));
    assert!(tracer.is_slow(Duration::from_secs(1)));
    drop(tracer.record_span("slow", SpanKind::Server, head, Duration::from_secs(3)));
    assert!(!tracer.record_span("too many", SpanKind::Server, head, Duration::from_secs(3)).is_some());
    let spans = test.until("a span", |spans| !spans.is_empty()).await;
    assert_eq!((spans[0].name.as_str(), spans[0].parent.as_str()), ("slow", ""));
    let took = Duration::from_nanos(spans[0].ended - spans[0].began);
    assert!((Duration::from_secs(3)..Duration::from_secs(10)).contains(&took), "{took:?}");
    stop(tracer).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unreachable_collector_costs_only_dropped_spans() {
    for protocol in [Protocol::Grpc, Protocol::Http] {
        // Accepts connections and never responds, so that the queue fills up.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let endpoint = format!("http://{}", silent.local_addr().unwrap());
        let collector = Collector { timeout: Duration::from_millis(200), ..collector(endpoint, protocol) };
        let tracer = Tracer::start(&collector, ALL).unwrap();
        let (began, spans) = (Instant::now(), 1000);
        for _ in 0..spans {
            drop(tracer.start_span("lost", SpanKind::Server, tracer.sample(None)));
        }
        assert!(began.elapsed() < Duration::from_secs(5), "nobody waits for the collector");
        assert!(tracer.export_counts().dropped >= spans - 64 - 512, "{:?}", tracer.export_counts());
        stop(tracer.clone()).await;
        assert_eq!((tracer.export_counts().sent, tracer.export_counts().dropped), (0, spans));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invalid_header_is_reported_without_its_value() {
    for protocol in [Protocol::Grpc, Protocol::Http] {
        let headers = vec![("x-key".to_owned(), "can\nary".to_owned())];
        let wrong = Collector { headers, ..collector("http://127.0.0.1:1".to_owned(), protocol) };
        let error = Tracer::start(&wrong, ALL).unwrap_err().to_string();
        assert!(error.contains("x-key") && !error.contains("ary"), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn with_parent_based_sampling_the_client_decides_if_it_has_a_trace() {
    let test = test::Collector::start();
    let unsampled = CLIENT.replace("b7-01", "b7-00");
    for ratio in [0.0, 1.0] {
        let sampling = SamplingConfig { ratio, extra_per_second: 10, parent_based: true, ..ALL };
        let tracer = Tracer::start(&collector(test.grpc(), Protocol::Grpc), sampling).unwrap();
        let sampled =
            [Some(CLIENT), Some(unsampled.as_str()), None].map(|parent| tracer.sample(parent).is_sampled());
        assert_eq!(sampled, [true, false, ratio > 0.0]);
        drop(tracer.record_span("slow", SpanKind::Server, tracer.sample(None), Duration::from_secs(2)));
        stop(tracer).await;
    }
    assert!(test.spans().is_empty());
}
