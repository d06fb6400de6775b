//! The store with ScyllaDB's versions, settings and grants, as a proxy imitates them.

use rookery_store::{
    Documents, StoreError,
    drivers::scylla::{ScyllaOptions, ScyllaStore, migrate},
    traits::documents::DocumentKey,
};
use rookery_test_cassandra::{Scylla, ScyllaSettings};
use rookery_test_support::Random;

use crate::support::{
    ROOM, documented_grants, fill,
    keyspaces::{Keyspace, options, options_for, session},
    owner_of,
};

/// The warnings of a migration.
async fn warnings(options: &ScyllaOptions) -> Result<Vec<String>, StoreError> {
    let mut lines = Vec::new();
    migrate(options, 1, &mut |line| lines.push(line.to_owned())).await?;
    lines.retain(|line| line.starts_with("warning: ") && !line.contains("with one replica"));
    Ok(lines)
}

/// A database whose clients have the manual's grants, except those that contain `withheld`.
fn with_grants(keyspace: &str, withheld: &[&str]) -> Scylla {
    let grants =
        documented_grants().into_iter().filter(|grant| !withheld.iter().any(|part| grant.contains(part)));
    let permission =
        |grant: String| grant["GRANT ".len()..grant.rfind(" TO ").unwrap()].replace("rookery", keyspace);
    Scylla::emulate(ScyllaSettings {
        grants: Some(grants.map(permission).collect()),
        ..ScyllaSettings::default()
    })
}

#[tokio::test]
async fn a_role_with_the_documented_grants_migrates_and_serves_and_a_missing_grant_is_named() {
    let database = with_grants("granted", &[]);
    let granted = options_for(&database, "granted");
    let refusal = warnings(&granted).await.unwrap_err().to_string();
    assert!(refusal.contains("no CREATE permission on <all keyspaces>"), "{refusal}");
    let create =
        "CREATE KEYSPACE granted WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 1}";
    session(&options(String::new())).await.query_unpaged(create, ()).await.unwrap();

    // Earlier manuals did not name this table.
    let earlier = with_grants("granted", &["system.versions"]);
    let told = warnings(&options_for(&earlier, "granted")).await.unwrap();
    assert!(matches!(&told[..], [one] if one.contains("grant SELECT on system.versions")), "{told:?}");
    assert_eq!(warnings(&granted).await.unwrap(), [""; 0]);

    let server = with_grants("granted", &["system", "CREATE", "ALTER"]);
    let store = ScyllaStore::open(&options_for(&server, "granted")).await.unwrap();
    assert_eq!(fill(&store, owner_of(&store, ROOM).await, 3, &mut Random(1)).await.head(), 3);

    let stranger = with_grants("granted", &["SELECT ON KEYSPACE"]);
    let refusal = ScyllaStore::open(&options_for(&stranger, "granted")).await.unwrap_err().to_string();
    assert!(refusal.contains("no SELECT permission on <granted."), "{refusal}");
}

#[tokio::test]
async fn a_commit_log_in_group_mode_is_unsafe() {
    let database =
        Scylla::emulate(ScyllaSettings { commitlog_sync: "group".to_owned(), ..ScyllaSettings::default() });
    let refusal = warnings(&options_for(&database, "grouped")).await.unwrap_err().to_string();
    assert!(refusal.contains("commitlog_sync is group"), "{refusal}");
}

#[tokio::test]
async fn a_version_with_known_faults_stops_a_new_keyspace_and_an_update_but_no_restart() {
    let keyspace = Keyspace::take().await;
    let name = &keyspace.options().keyspace;
    let database = Scylla::emulate(ScyllaSettings {
        version: "2026.1.11".to_owned(),
        keyspaces_with_tablets: vec![name.clone()],
        ..ScyllaSettings::default()
    });
    let told = warnings(&options_for(&database, name)).await.unwrap();
    assert!(matches!(&told[..], [one] if one.contains("Update it to 2026.1.18")), "{told:?}");
    ScyllaStore::open(&options_for(&database, name)).await.unwrap();

    let as_before_the_update =
        format!("UPDATE {name}.schema_version SET version = 15 WHERE slot = 1 IF EXISTS");
    session(keyspace.options()).await.query_unpaged(as_before_the_update, ()).await.unwrap();
    for name in [name, "new_keyspace"] {
        let refusal = warnings(&options_for(&database, name)).await.unwrap_err().to_string();
        assert!(refusal.contains("version 2026.1.11") && refusal.contains("--accept-risks"), "{refusal}");
    }
    let mut accepted = options_for(&database, name);
    accepted.migration.accept_risks = true;
    assert_eq!(warnings(&accepted).await.unwrap(), told);
}

#[tokio::test]
async fn documents_are_listed_even_if_they_are_too_large_for_one_response() {
    let keyspace = Keyspace::take().await;
    let database = Scylla::emulate(ScyllaSettings { max_unpaged_bytes: 1_000, ..ScyllaSettings::default() });
    let store = ScyllaStore::open(&options_for(&database, &keyspace.options().keyspace)).await.unwrap();
    for id in 0..150 {
        let key = DocumentKey { kind: "key_backup", parent: 1, id };
        assert!(store.replace_document(key, None, "{}", None).await.unwrap());
    }
    let ids: Vec<u128> =
        store.documents("key_backup", 1, 0).await.unwrap().iter().map(|(id, _)| *id).collect();
    assert_eq!(ids, Vec::from_iter(0..150));
}
