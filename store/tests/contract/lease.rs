//! The lease of a cluster on a keyspace.

use rookery_store::scylla::{LeaseMark, ScyllaStore};

use crate::support::keyspaces::Keyspace;

pub(super) async fn a_lease_is_kept_from_other_clusters() {
    let keyspace = Keyspace::take().await;
    let store = ScyllaStore::open(keyspace.options()).await.unwrap();
    assert_eq!(store.acquire_lease(LeaseMark { mark: 1, alias: Some(2) }, None).await, Ok(true));
    assert_eq!(store.acquire_lease(1, None).await, Ok(true), "it is renewed");
    assert_eq!(store.acquire_lease(2, None).await, Ok(true), "by its alias");
    assert_eq!(store.acquire_lease(3, None).await, Ok(false));
}
