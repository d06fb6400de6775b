//! A message is one trace, across the nodes of its sender, its room and its receivers.

use std::collections::BTreeSet;

use protocol::{Body, Kind};
use rookery_test_collector::{Collector, paths};

use crate::{
    nodes::Nodes,
    support::{CANARY, within},
    workload::Workload,
};

const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_message_is_one_trace_over_all_nodes() {
    let collector = Collector::start();
    let to = [("TELEMETRY__ENDPOINT", collector.grpc()), ("TELEMETRY__RATIO", "0".to_owned())];
    let to = to.each_ref().map(|(key, value)| (*key, value.as_str()));
    let nodes = Nodes::three_with(&to).await;
    let workload = Workload::start(&nodes).await;
    // Sent on node 0 to the room of node 1, and received by two clients on each node.
    let (body, traceparent) = (Body::text(CANARY).unwrap(), format!("00-{TRACE}-00f067aa0ba902b7-01"));
    let said =
        workload.clients[0].try_send_within(&traceparent, workload.rooms[1], Kind::Message, None, body);
    within("an answer", workload.clients[0].wait_answered(said.unwrap())).await.unwrap();
    // Three spans up to the log, one for each node's delivery and one for each client's flush.
    let spans = collector.until("the trace", |spans| paths(spans, TRACE).len() == 3 + 3 + 6);
    let seen: BTreeSet<String> = paths(&spans.await, TRACE).into_iter().collect();
    let room = "send@node-0/order@node-1";
    let mut expected =
        BTreeSet::from(["send@node-0".to_owned(), room.to_owned(), format!("{room}/append@node-1")]);
    for node in ["node-0", "node-1", "node-2"] {
        expected.insert(format!("{room}/deliver@{node}"));
        expected.insert(format!("{room}/deliver@{node}/flush@{node}"));
    }
    assert_eq!(seen, expected);
    nodes.assert_quiet(&workload);
}
