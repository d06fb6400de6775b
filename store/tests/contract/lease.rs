//! The lease of a cluster on a keyspace.

use rookery_store::drivers::scylla::{LeaseMark, ScyllaStore};

use crate::support::keyspaces::Keyspace;

pub(super) async fn a_lease_is_kept_from_other_clusters() {
    let keyspace = Keyspace::take().await;
    let store = ScyllaStore::open(keyspace.options()).await.unwrap();
    assert_eq!(store.acquire_lease(LeaseMark { mark: 1, alias: Some(2) }, None).await, Ok(true));
    assert_eq!(store.acquire_lease(1, None).await, Ok(true), "it is renewed");
    assert_eq!(store.acquire_lease(2, None).await, Ok(true), "by its alias");
    assert_eq!(store.acquire_lease(3, None).await, Ok(false));
    let renewing = async {
        loop {
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
            store.acquire_lease(1, None).await.unwrap();
        }
    };
    tokio::select! {
        is_in_use = store.is_in_use() => assert_eq!(is_in_use, Ok(true)),
        () = renewing => {}
    }
}
