//! The proxy refuses what ScyllaDB refuses. `make test-scylla` runs this against ScyllaDB itself, which checks the proxy's rules.

use std::time::{Duration, UNIX_EPOCH};

use rookery_test_cassandra::{Scylla, is_scylla};
use scylla::value::Row;

use crate::support::keyspaces::{options_for, session};

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

#[tokio::test]
async fn statements_are_refused_at_the_limits_of_scylladb() {
    let database = Scylla::start();
    let session = session(&options_for(&database, "limits")).await;
    let passes = async |statement: &str| session.query_unpaged(statement, ()).await.is_ok();
    let keyspace = |strategy: &str| {
        format!(
            "CREATE KEYSPACE IF NOT EXISTS limits WITH replication = {{'class': '{strategy}', 'replication_factor': 1}} \
             AND tablets = {{'enabled': true}}"
        )
    };
    assert!(!passes(&keyspace("SimpleStrategy")).await);
    assert!(passes(&keyspace("NetworkTopologyStrategy")).await);
    assert!(passes("CREATE TABLE limits.t (k blob, c int, v int, PRIMARY KEY (k, c))").await);
    for statement in [
        "CREATE TABLE limits.u (k int PRIMARY KEY) WITH compaction = {'class': 'UnifiedCompactionStrategy'}",
        "ALTER TABLE limits.t ADD cast int",
        "ALTER TABLE limits.t ADD IF NOT EXISTS w int",
        "SELECT name FROM system_views.settings",
        "UPDATE limits.t USING TIMESTAMP 9007199254740992 SET v = 1 WHERE k = 0x01 AND c = 1",
    ] {
        assert!(!passes(statement).await, "{statement}");
    }

    let descending = "(k int, c blob, PRIMARY KEY (k, c)) WITH CLUSTERING ORDER BY (c DESC)";
    assert!(passes(&format!("CREATE TABLE limits.audit {descending}")).await);
    assert!(!passes("INSERT INTO limits.audit (k, c) VALUES (1, 0x01)").await);
    assert!(passes("INSERT INTO limits.audit (k, c) VALUES (1, (blob)0x01)").await);

    // ScyllaDB itself accepts the scan with a function, and returns a wrong clustering key.
    assert!(passes("CREATE TABLE limits.content (k int, c int, s int static, PRIMARY KEY (k, c))").await);
    assert!(passes("SELECT k, c, s FROM limits.content").await);
    assert_eq!(passes("SELECT k, c, ttl(s) FROM limits.content").await, is_scylla());

    let write = "UPDATE limits.t USING TIMESTAMP ? SET v = 1 WHERE k = ? AND c = 1";
    for (days, key_bytes, is_accepted) in [(2, 65_533, true), (4, 1, false), (2, 65_534, false)] {
        let timestamp = i64::try_from((UNIX_EPOCH.elapsed().unwrap() + DAY * days).as_micros()).unwrap();
        let done = session.query_unpaged(write, (timestamp, vec![1_u8; key_bytes])).await;
        assert_eq!(done.is_ok(), is_accepted, "{days} days ahead, a key of {key_bytes} bytes");
    }
    for (count, is_accepted) in [(100, true), (101, false)] {
        let listed: Vec<i32> = (0..count).collect();
        let found =
            session.query_unpaged("SELECT v FROM limits.t WHERE k = 0x01 AND c IN ?", (listed,)).await;
        assert_eq!(found.is_ok(), is_accepted, "{count} values");
    }

    let conditional = "UPDATE limits.t SET v = 2 WHERE k = 0x02 AND c = 1 IF v = null";
    let result = session.query_unpaged(conditional, ()).await.unwrap().into_rows_result().unwrap();
    assert_eq!(
        result.first_row::<Row>().unwrap().columns.len(),
        2,
        "`[applied]` and the column of the condition"
    );
}
