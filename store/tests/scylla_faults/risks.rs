//! Databases that can lose acknowledged messages.

use std::time::{Duration, Instant};

use rookery_store::{
    StoreError,
    drivers::scylla::{Credentials, Risk, ScyllaOptions, ScyllaStore, migrate},
};
use rookery_test_cassandra::{Cluster, ClusterOptions, is_scylla};
use scylla::client::session_builder::SessionBuilder;

use crate::support::documented_grants;

/// The defaults of both databases, and permissions. ScyllaDB ignores `paxos_variant`.
const YAML: &str = "\
commitlog_sync: periodic
commitlog_sync_period_in_ms: 10000
paxos_variant: v1
authenticator: PasswordAuthenticator
authorizer: CassandraAuthorizer";

fn present(store: &ScyllaStore) -> Vec<Risk> {
    let risks = Risk::ALL.into_iter().zip(store.stats().risks);
    risks.filter(|(_, is_present)| *is_present).map(|(risk, _)| risk).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_keyspace_needs_safe_settings_or_consent() {
    let cluster = ClusterOptions { yaml: YAML.to_owned(), can_restart: false, ..ClusterOptions::default() };
    let cluster = tokio::task::spawn_blocking(|| Cluster::start(cluster)).await.unwrap().unwrap();
    let as_user = |user: &str| Some(Credentials { user: user.to_owned(), password: "cassandra".to_owned() });
    let mut options = ScyllaOptions {
        contact_points: vec![cluster.contact_points()[0].to_string()],
        credentials: as_user("cassandra"),
        connect_timeout: Duration::from_secs(10),
        request_timeout: Duration::from_secs(20),
        ..ScyllaOptions::default()
    };
    // The database creates its default role some time after it starts to listen.
    let deadline = Instant::now() + Duration::from_secs(60);
    let refusal = loop {
        match migrate(&options, 1, &mut |_| {}).await {
            Err(StoreError::Invalid(refusal)) => break refusal,
            outcome => assert!(Instant::now() < deadline, "{outcome:?}"),
        }
    };
    for said in ["commitlog_sync is periodic", "power failure", "--accept-risks"] {
        assert!(refusal.contains(said), "{said} is not in {refusal}");
    }
    assert_eq!(refusal.contains("paxos_variant is v1"), !is_scylla(), "{refusal}");
    let risks: &[Risk] =
        if is_scylla() { &[Risk::CommitLogSync] } else { &[Risk::CommitLogSync, Risk::PaxosVariant] };
    let found = ScyllaStore::open(&options).await.unwrap_err();
    assert!(matches!(found, StoreError::OlderSchema { found: 0, .. }), "nothing was created: {found}");

    options.migration.accept_risks = true;
    migrate(&options, 2, &mut |_| {}).await.unwrap();
    options.migration.accept_risks = false;
    migrate(&options, 3, &mut |_| {}).await.expect("a migration without changes needs no consent");
    let store = ScyllaStore::open(&options).await.unwrap();
    assert_eq!(present(&store), risks);

    let session = SessionBuilder::new().known_nodes(&options.contact_points).user("cassandra", "cassandra");
    let session = session.build().await.unwrap();
    for statement in [
        "ALTER KEYSPACE rookery WITH durable_writes = false",
        "CREATE ROLE server WITH PASSWORD = 'cassandra' AND LOGIN = true",
        "GRANT SELECT ON KEYSPACE rookery TO server",
        "GRANT MODIFY ON KEYSPACE rookery TO server",
    ] {
        session.query_unpaged(statement, ()).await.unwrap();
    }
    store.check_risks().await.unwrap();
    assert_eq!(present(&store), [risks, &[Risk::DurableWrites]].concat());
    let restricted = ScyllaOptions { credentials: as_user("server"), ..options };
    let store = ScyllaStore::open(&restricted).await.expect("settings that can't be read don't matter");
    assert_eq!(present(&store), [Risk::DurableWrites]);

    // The manual's grants are enough to fill a keyspace that an administrator has created.
    let setup = [
        "DROP KEYSPACE rookery",
        "CREATE KEYSPACE rookery WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}",
        "CREATE ROLE rookery WITH PASSWORD = 'cassandra' AND LOGIN = true",
    ];
    let grants = documented_grants();
    let of_other_database = if is_scylla() { " system_views." } else { " system." };
    let needed = grants.iter().map(String::as_str).filter(|grant| !grant.contains(of_other_database));
    for statement in setup.into_iter().chain(needed) {
        session.query_unpaged(statement, ()).await.unwrap();
    }
    let mut documented = ScyllaOptions { credentials: as_user("rookery"), ..restricted };
    documented.migration.accept_risks = true;
    migrate(&documented, 4, &mut |_| {}).await.unwrap();
    let store = ScyllaStore::open(&documented).await.unwrap();
    assert_eq!(present(&store), risks);
}
