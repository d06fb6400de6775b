//! A database in two data centres, and servers in both.

use std::{
    sync::Mutex,
    time::{Duration, Instant},
};

use crate::support::keyspaces::session;
use crate::support::talk::{Talker, Told, assert_log, for_a_while};
use rookery_store::{
    StoreError,
    drivers::scylla::{Replication, Risk, ScyllaOptions, ScyllaStore, migrate},
};
use rookery_test_cassandra::{Cluster, ClusterOptions};
use scylla::client::session::Session;

const MARK: u128 = 7;

/// A database with one node and one replica in each data centre.
struct Database {
    cluster: Cluster,
    session: Session,
}

impl Database {
    async fn start() -> Self {
        let data_centres = ["east", "west"].map(str::to_owned).to_vec();
        // The second node waits this long for an answer from the first, which a busy machine delays.
        let java = vec!["-Dcassandra.ring_delay_ms=10000".to_owned()];
        let options = ClusterOptions { nodes: 2, data_centres, java, ..ClusterOptions::default() };
        let cluster = tokio::task::block_in_place(|| Cluster::start(options)).expect("two nodes");
        let session = session(&options_of(&cluster, None, "any")).await;
        Self { cluster, session }
    }

    /// Options of a server, which knows only the database node of its own data centre.
    fn options(&self, local: &str, keyspace: &str) -> ScyllaOptions {
        options_of(&self.cluster, Some(local), keyspace)
    }

    async fn run(&self, statement: &str) {
        self.session.query_unpaged(statement, ()).await.unwrap();
    }
}

fn options_of(cluster: &Cluster, local: Option<&str>, keyspace: &str) -> ScyllaOptions {
    let node = cluster.contact_points()[usize::from(local == Some("west"))];
    ScyllaOptions {
        contact_points: vec![node.to_string()],
        keyspace: keyspace.to_owned(),
        replication: Replication::Network(vec![("east".to_owned(), 1), ("west".to_owned(), 1)]),
        local_data_centre: local.map(str::to_owned),
        conditional_timeout: Duration::from_secs(10),
        request_timeout: Duration::from_secs(20),
        ..ScyllaOptions::default()
    }
}

fn moved_to(home: &str, options: &ScyllaOptions) -> ScyllaOptions {
    let mut options = options.clone();
    options.migration.home_data_centre = Some(home.to_owned());
    options
}

fn is_ambiguous(store: &ScyllaStore) -> bool {
    let place = Risk::ALL.iter().position(|risk| *risk == Risk::DataCentres).unwrap();
    store.stats().risks[place]
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes a minute: make test-clusters"]
async fn owners_in_two_data_centres_write_one_log_through_its_home() {
    let database = Database::start().await;
    let (east, west) = (database.options("east", "shared"), database.options("west", "shared"));
    migrate(&east, 1, &mut |_| {}).await.unwrap();
    let told = Mutex::new(Told::default());
    {
        let (one, other) = (ScyllaStore::open(&east).await.unwrap(), ScyllaStore::open(&west).await.unwrap());
        assert!(!is_ambiguous(&one) && !is_ambiguous(&other));
        let talker = |store, writer| Talker { store, writer, told: &told };
        let time = Duration::from_secs(15);
        let (first, second) = (talker(&one, 1), talker(&other, 2));
        tokio::join!(first.talk(for_a_while(time)), second.talk(for_a_while(time)));
        let told = told.lock().unwrap();
        assert!(told.fenced > 2, "each learned that the other had the room: {} times", told.fenced);
        for writer in [1, 2] {
            assert!(told.acked.keys().any(|(by, _)| *by == writer), "both were heard");
        }
    }
    let so_far = told.lock().unwrap().clone();
    let length = assert_log(&east, &so_far).await;

    // The home can't change while servers run, and a server that was overlooked notices.
    let overlooked = ScyllaStore::open(&east).await.unwrap();
    assert_eq!(overlooked.acquire_lease(MARK, None).await, Ok(true));
    let error = migrate(&moved_to("west", &west), 2, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, StoreError::InUse(_)), "{error}");
    database.run("DELETE FROM shared.schema_lock WHERE slot = 1 IF EXISTS").await;
    // The other data centre still has the lease for a moment.
    let deadline = Instant::now() + Duration::from_secs(60);
    while let Err(error) = migrate(&moved_to("west", &west), 3, &mut |_| {}).await {
        assert!(Instant::now() < deadline, "{error}");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let error = overlooked.acquire_lease(MARK, None).await.unwrap_err();
    assert!(matches!(error, StoreError::Invalid(_)), "{error}");

    let moved = ScyllaStore::open(&east).await.unwrap();
    let talker = Talker { store: &moved, writer: 3, told: &told };
    talker.talk(|told| told.acked.len() as u64 > length + 50).await;
    let all = told.lock().unwrap().clone();
    assert!(assert_log(&west, &all).await > length);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes a minute: make test-clusters"]
async fn a_keyspace_of_the_first_release_has_no_home_until_an_operator_chooses_one() {
    let database = Database::start().await;
    let (east, west) = (database.options("east", "released"), database.options("west", "released"));
    migrate(&east, 1, &mut |_| {}).await.unwrap();
    database.run("DROP TABLE released.home_data_centre").await;
    database.run("DELETE FROM released.schema_version WHERE slot = 1 IF EXISTS").await;

    // Nobody can know through which data centres the running servers write.
    migrate(&west, 2, &mut |_| {}).await.unwrap();
    let store = ScyllaStore::open(&west).await.unwrap();
    assert!(is_ambiguous(&store));
    assert_eq!(store.acquire_lease(MARK, None).await, Ok(true));

    let mut chosen = moved_to("west", &west);
    let error = migrate(&chosen, 3, &mut |_| {}).await.unwrap_err();
    assert!(matches!(error, StoreError::InUse(_)), "{error}");
    chosen.migration.while_running = true;
    migrate(&chosen, 4, &mut |_| {}).await.unwrap();
    assert_eq!(store.acquire_lease(MARK, None).await, Ok(true), "it writes there already");
    store.check_risks().await.unwrap();
    assert!(!is_ambiguous(&store));
}
