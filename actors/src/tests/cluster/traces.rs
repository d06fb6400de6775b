//! Traced messages on two nodes with a real collector, and in real time.

use std::time::Duration;

use protocol::entry::Durability;
use rookery_test_collector::{self as test, paths};
use telemetry::{Collector, Protocol, SamplingConfig, Span, SpanKind, TraceContext, Tracer};

use super::{Cluster, listener, net::Net, peer};
use crate::{
    environment::ActorSettings,
    messages::NewEntry,
    test_support::{ANN, BOB, ROOM, draft},
};

/// Two nodes that export traces. The room is on the first.
async fn cluster(collector: &test::Collector) -> (Cluster, Tracer) {
    let following =
        SamplingConfig { ratio: 1.0, extra_per_second: 0, slow: Duration::MAX, parent_based: false };
    let tracer = |node: u64| {
        let collector = Collector {
            endpoint: collector.grpc(),
            protocol: Protocol::Grpc,
            headers: Vec::new(),
            timeout: Duration::from_secs(10),
            resource: vec![("service.instance.id".to_owned(), node.to_string())],
            queue: 4096,
        };
        Tracer::start(&collector, following).unwrap()
    };
    let (net, tracers) = (Net::new(), [tracer(1), tracer(2)]);
    let mut nodes = Vec::new();
    for (number, tracer) in (1..).zip(&tracers) {
        let node = net.traced_node(peer(number), ActorSettings::default(), tracer.clone());
        nodes.push((peer(number), node.await));
    }
    let cluster = Cluster { net, nodes };
    cluster.place(&[peer(1)]);
    cluster.room(Durability::Durable).await;
    let [_, second] = tracers;
    (cluster, second)
}

/// A message as the gateway passes it on, with its span.
fn traced(tracer: &Tracer, n: u64) -> (NewEntry, Span) {
    let span = tracer.start_span("send", SpanKind::Server, tracer.sample(None));
    (NewEntry { trace: span.context(), ..draft(ANN, n, "hello") }, span)
}

fn trace_of(context: TraceContext) -> String {
    context.to_string()[3..35].to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_is_one_trace_over_two_nodes() {
    let collector = test::Collector::start();
    let (cluster, tracer) = cluster(&collector).await;
    let (ann, _) = listener(cluster.at(2), ANN, 1).await;
    let _bob = listener(cluster.at(1), BOB, 2).await;
    let (draft, send) = traced(&tracer, 1);
    let trace = trace_of(send.context());
    cluster.at(2).rooms.send(ROOM, draft, &ann, 1).unwrap();
    drop(send);
    let spans = collector.until("the trace", |spans| paths(spans, &trace).len() == 7).await;
    let expected = [
        "send@2",
        "send@2/order@1",
        "send@2/order@1/append@1",
        "send@2/order@1/deliver@1",
        "send@2/order@1/deliver@1/flush@1",
        "send@2/order@1/deliver@2",
        "send@2/order@1/deliver@2/flush@2",
    ];
    assert_eq!(paths(&spans, &trace), expected);

    // As REST does, which waits for the answer.
    let (draft, request) = traced(&tracer, 2);
    let trace = trace_of(request.context());
    cluster.at(2).rooms.post(ROOM, draft).await.unwrap();
    drop(request);
    let spans = collector.until("the request's trace", |spans| paths(spans, &trace).len() == 7).await;
    assert_eq!(paths(&spans, &trace), expected);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_append_links_all_its_messages_and_many_receivers_share_a_span() {
    const LISTENERS: usize = 20;
    const MESSAGES: u64 = 60;
    let collector = test::Collector::start();
    let (cluster, tracer) = cluster(&collector).await;
    let (ann, _) = listener(cluster.at(1), ANN, 1).await;
    let mut others = Vec::new();
    for number in 2..=LISTENERS {
        others.push(listener(cluster.at(1), BOB, number as u128).await);
    }
    for n in 1..=MESSAGES {
        cluster.at(1).rooms.send(ROOM, traced(&tracer, n).0, &ann, 1).unwrap();
    }
    let named = |spans: &[test::Span], name: &str| -> Vec<test::Span> {
        spans.iter().filter(|span| span.name == name).cloned().collect()
    };
    let rows = |spans: &[test::Span]| -> u64 {
        let appends = named(spans, "append");
        appends.iter().map(|span| span.attribute("db.operation.batch.size").parse::<u64>().unwrap()).sum()
    };
    let is_whole = |spans: &[test::Span]| {
        let (appends, delivers) = (named(spans, "append"), named(spans, "deliver"));
        rows(spans) == MESSAGES && delivers.len() == appends.len() && named(spans, "order").len() == 60
    };
    let spans = collector.until("all spans", is_whole).await;
    let appends = named(&spans, "append");
    assert!(appends.len() < 60, "some were appended together");
    let orders = named(&spans, "order");
    for append in &appends {
        let rows: usize = append.attribute("db.operation.batch.size").parse().unwrap();
        assert_eq!(append.links.len(), rows - 1);
        for (trace, id) in &append.links {
            let other = orders.iter().find(|order| (&order.trace, &order.id) == (trace, id)).unwrap();
            assert_eq!(other.links, [(append.trace.clone(), append.parent.clone())], "and back");
        }
    }
    for deliver in named(&spans, "deliver") {
        assert_eq!(deliver.attribute("rookery.receivers"), LISTENERS.to_string());
        let flushes = spans.iter().filter(|span| span.name == "flush" && span.parent == deliver.id);
        assert!(flushes.count() <= 8);
    }
}
