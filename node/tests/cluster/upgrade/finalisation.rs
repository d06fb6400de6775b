//! An update is finalised only when no server of the previous release can be running.

use rookery_test_support::Random;
use serde_json::{Value, json};

use super::{NO_STOP_DELAY, assert_no_errors, present, start, stop};
use crate::{
    nodes::Nodes,
    support::{Server, browser::get, previous_release, programs::say, until},
};

const DELAY: &str = "ROOKERY__CLUSTER__FINALISE_AFTER_S";

fn status(server: &Server) -> Value {
    server.admin(&["nodes"], "")[0]["update"].take()
}

async fn await_status(server: &Server, field: &str, expected: Value) {
    until(&format!("{field} {expected}"), || status(server)[field] == expected).await;
}

async fn update(server: &mut Server) {
    stop(server).await;
    start(server, present());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "builds the release: make test-update"]
async fn a_vanished_server_blocks_across_restarts_until_the_operator_confirms() {
    let mut nodes = Nodes::three_of(&previous_release(), &[NO_STOP_DELAY]).await;
    let [first, second, third] = &mut nodes.servers[..] else { unreachable!() };
    let boss = first.administrator("boss").await;
    let room = boss.create_room("kept").await.unwrap();
    // No new server ever sees it alive.
    third.kill();
    until("its loss", || second.admin(&["nodes"], "").len() == 2).await;
    update(first).await;
    await_status(first, "old_servers", json!(["node-1"])).await;
    await_status(first, "vanished_servers", json!(["node-2"])).await;
    assert!(first.admin_error(&["finalise-update"], "").contains("update these servers first: node-1"));
    assert!(first.admin_error(&["confirm-stopped", "node-1"], "").contains("is running"));
    let problems = get(&boss, "/v1/admin/health").await["problems"].to_string();
    for code in ["outdated_server", "old_server_vanished", "update_pending"] {
        assert!(problems.contains(code), "{problems}");
    }

    // After this, gossip remembers nothing.
    stop(second).await;
    await_status(first, "old_servers", json!([])).await;
    update(first).await;
    assert!(first.admin_error(&["finalise-update"], "").contains("may still run: node-2."));
    let waiting = first.admin(&["confirm-stopped", "node-2"], "").remove(0);
    assert!((3_500..=3_600).contains(&waiting["finalises_in_s"].as_u64().unwrap()), "{waiting}");
    assert_eq!(first.admin(&["finalise-update"], "")[0]["state"], "finalised");
    assert_eq!(get(&boss, "/v1/admin/health").await["update"]["state"], "finalised");
    assert!(first.admin_error(&["hold-update"], "").contains("already finalised"));
    assert!(third.error(&["serve"], "").contains("use a newer program"));
    assert_eq!(say(&boss, room, &mut Random(1)).await, 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "builds the release: make test-update"]
async fn a_cluster_finalises_by_itself_unless_the_update_is_held() {
    let released = previous_release();
    let mut nodes = Nodes::three_of(&released, &[NO_STOP_DELAY]).await;
    let [first, second, third] = &mut nodes.servers[..] else { unreachable!() };
    first.set_variable(DELAY, "1");
    update(first).await;
    update(second).await;
    assert_eq!(status(first)["state"], "blocked");
    second.admin(&["hold-update"], "");
    update(third).await;
    await_status(first, "old_servers", json!([])).await;
    stop(third).await;
    start(third, &released);
    await_status(first, "old_servers", json!(["node-2"])).await;
    third.kill();
    start(third, present());
    assert_eq!(status(third)["state"], "held");

    second.admin(&["hold-update", "--undo"], "");
    await_status(third, "state", json!("finalised")).await;
    let is_logged = || {
        second
            .admin(&["audit", "--action", "update.finalised"], "")
            .iter()
            .any(|act| act["detail"] == "automatically")
    };
    until("the entry in the activity log", is_logged).await;
    nodes.servers.iter().for_each(assert_no_errors);
}
