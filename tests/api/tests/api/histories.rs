//! After any history of a room, each page of messages equals the whole log folded for its reader, and so does a page followed by the
//! live stream. Everything that depends on "unread" agrees with the log, too.
//!
//! `steps` makes a history from a seed, `model` folds a log, and `pages` and `unread` compare. `costs` counts a page's reads.

mod costs;
mod model;
mod pages;
mod steps;
mod unread;

use std::{ops::Range, sync::Arc, time::Duration};

use rookery_test_cassandra::Scylla;
use store::{
    Store,
    drivers::{
        memory::MemoryStore,
        scylla::{Replication, ScyllaOptions, ScyllaStore, migrate},
        sqlite::{SqliteOptions, SqliteStore},
    },
    traits::log::BUCKET_ROWS,
};

use self::{pages::Follower, steps::History};
use crate::support::{
    rest::{lenient, server_on},
    socket::gateway_of,
};

const ROUNDS: usize = 5;
/// Steps of a round. Every second round or so extends the index, and the others leave entries after it.
const STEPS: usize = 60;

async fn check_histories(store: Arc<dyn Store>, seeds: Range<u64>) {
    let (auth, rest) = lenient();
    let server = server_on(store, auth, rest).await;
    let gateway = gateway_of(&server).await;
    for seed in seeds {
        let mut history = History::new(&server, seed).await;
        for round in 0..ROUNDS {
            if seed == 0 && round == 2 {
                history.fill_upto(BUCKET_ROWS - 20).await;
            }
            let mut follower = Follower::start(&mut history, &gateway).await;
            for _ in 0..STEPS {
                history.step().await;
                follower.follow(&history).await;
            }
            // No frame announces an erasure.
            history.maybe_erase().await;
            pages::check(&mut history).await;
            unread::check(&server, history.room, &history.users).await;
        }
    }
}

fn sqlite(folder: &tempfile::TempDir) -> Arc<SqliteStore> {
    Arc::new(SqliteStore::open(&folder.path().join("data"), SqliteOptions::default()).unwrap())
}

async fn cql(keyspace: &str) -> Arc<ScyllaStore> {
    let options = ScyllaOptions {
        contact_points: vec![Scylla::shared().address().to_string()],
        keyspace: keyspace.to_owned(),
        replication: Replication::Network(vec![("datacenter1".to_owned(), 1)]),
        conditional_timeout: Duration::from_secs(20),
        request_timeout: Duration::from_secs(20),
        ..ScyllaOptions::default()
    };
    migrate(&options, 1, &mut |_| {}).await.unwrap();
    Arc::new(ScyllaStore::open(&options).await.unwrap())
}

#[tokio::test]
async fn pages_and_unread_follow_from_the_log_across_buckets() {
    Box::pin(check_histories(Arc::new(MemoryStore::new()), 0..1)).await;
}

#[tokio::test]
async fn pages_and_unread_follow_from_the_log_in_memory() {
    Box::pin(check_histories(Arc::new(MemoryStore::new()), 1..5)).await;
}

#[tokio::test]
async fn pages_and_unread_follow_from_the_log_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    Box::pin(check_histories(sqlite(&folder), 5..7)).await;
}

#[tokio::test]
async fn pages_and_unread_follow_from_the_log_on_cql() {
    Box::pin(check_histories(cql("histories").await, 7..9)).await;
}
