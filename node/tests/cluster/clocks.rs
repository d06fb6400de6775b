//! One node starts with a clock that is far ahead.

use tokio::time::sleep;

use crate::{
    nodes::{Nodes, name},
    support::{POLL, Server, until, within},
};

async fn trusted(server: &Server) {
    within("a trusted clock", async {
        while !server.trusts_clock().await {
            sleep(POLL).await;
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs libfaketime: make test-services"]
async fn a_node_ahead_of_the_others_waits_and_joins_once_its_clock_is_corrected() {
    let nodes = Nodes::three().await;
    nodes.servers[0].confirm_time(0);
    let mut ahead = nodes.another(&name(3), &[]);
    ahead.set_clock("+400d");
    ahead.spawn();
    until("its start", || ahead.log().contains("health checks and metrics")).await;
    assert!(ahead.log().contains("the clock is far ahead") && !ahead.trusts_clock().await);
    for server in &nodes.servers {
        trusted(server).await;
    }

    ahead.set_clock("+0");
    trusted(&ahead).await;
    let joins = || nodes.logged(0, &["a node joined", "node-3."]).len();
    until("its joining", || joins() == 1).await;
    // The others know it by a start in the future.
    ahead.kill();
    ahead.spawn();
    until("its joining after a restart", || joins() == 2).await;
}
