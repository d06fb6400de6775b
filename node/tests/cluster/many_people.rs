//! The lists for administrators take as many CQL requests with 100,000 accounts as with 1,000. `docs/internals/benchmarks.md` publishes what this
//! test prints.

use std::time::Instant;

use rookery_test_cassandra::{Scylla, ScyllaSettings};

use crate::{mass_return::population::Database, nodes::Nodes, support::browser::get};

/// Each list, and the most requests that a page of it may take.
const LISTS: [(&str, usize); 8] = [
    ("users", 150),
    ("users?cursor=person500", 20),
    ("users?q=person77", 20),
    ("users?q=nobody", 20),
    ("rooms", 280),
    ("invites", 20),
    ("integrations", 40),
    ("health", 20),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-clusters"]
async fn lists_for_administrators_do_not_read_all_accounts() {
    let proxy = tokio::task::block_in_place(|| Scylla::emulate(ScyllaSettings::default()));
    let nodes = Nodes::three_with(&[("SCYLLA__CONTACT_POINTS", &proxy.address().to_string())]).await;
    let (boss, database) =
        (nodes.servers[0].administrator("zora").await, Database::open(&nodes.keyspace).await);
    boss.create_room("general").await.unwrap();
    get(&boss, "/v1/admin/integrations").await;
    database.wait_for_conversions().await;
    let mut excessive = Vec::new();
    for people in [1_000, 100_000] {
        database.create_idle_accounts(people).await;
        for (list, most) in LISTS {
            // The best of several, because the servers' own timers send requests, too.
            let mut costs = Vec::new();
            for _ in 0..5 {
                let (before, began) = (proxy.requests(0).len(), Instant::now());
                get(&boss, &format!("/v1/admin/{list}")).await;
                costs.push((proxy.requests(before).len(), began.elapsed()));
            }
            let (requests, time) = costs.into_iter().min().unwrap();
            println!("{people} people, {list}: {requests} requests, {time:.0?}");
            excessive.extend((requests > most).then_some(list));
        }
    }
    assert_eq!(excessive, [""; 0]);
}
