//! The commands of the cluster tutorial work when they are pasted into a shell.

use std::{fs, os::unix::fs::symlink, process::Command};

use rookery_test_collector::{Collector, Span, paths};

use crate::{
    nodes::{Nodes, name},
    support::manual::{code_blocks, shell},
};

/// Whether a server other than `owner` has stored a client's message.
fn is_taken_over(spans: &[Span], owner: &str) -> bool {
    let sends = spans.iter().filter(|span| span.name == "POST /v1/rooms/{room}/entries");
    let mut all = sends.flat_map(|span| paths(spans, &span.trace));
    all.any(|path| path.contains("/append@") && !path.contains(owner))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_cluster_tutorial_keeps_both_messages_and_traces_the_new_owner() {
    let collector = Collector::start();
    let endpoint = collector.grpc();
    let nodes =
        Nodes::three_with(&[("TELEMETRY__ENDPOINT", endpoint.as_str()), ("TELEMETRY__RATIO", "1")]).await;
    let headings = ["Create a room", "Trace a message", "Kill the owning server"];
    let mut script = headings.map(|heading| code_blocks("start/cluster.md", heading).concat()).concat();

    // The files that `scripts/cluster` creates, for servers on free ports.
    let data = nodes.folder().join("data/cluster");
    fs::create_dir_all(&data).unwrap();
    for (number, server) in nodes.servers.iter().enumerate() {
        let folder = data.join(name(number));
        symlink(server.data(), &folder).unwrap();
        fs::write(folder.with_extension("pid"), server.process_id().to_string()).unwrap();
        script = script.replace(&format!("http://127.0.0.1:808{number}"), server.url());
    }

    let (printed, _) = tokio::task::block_in_place(|| shell(Command::new("sh"), nodes.folder(), &script));
    let (before, history) = printed.split_once("\n3\n4\n").expect(&printed);
    let messages: Vec<&str> = history.lines().filter(|line| line.contains("the crash")).collect();
    let [first, second] = messages[..] else { panic!("expected two messages: {history}") };
    assert!(first.contains("Before") && second.contains("After"), "{history}");
    let (owner, _) = before.lines().find_map(|line| line.split_once(" owns the room")).unwrap();
    collector.until("an append by the new owner", |spans| is_taken_over(spans, owner)).await;
}
