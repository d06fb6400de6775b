//! Responses that Cassandra never gives. [`rules`] tests what ScyllaDB refuses, and [`settings`] how the store deals with its versions
//! and grants. [`quorum_reads`] counts the requests of a reader. The test here forges an overloaded coordinator and an unknown error.

mod quorum_reads;
mod rules;
mod settings;

use std::{net::SocketAddr, sync::Arc};

use bytes::{BufMut, BytesMut};
use rookery_store::{
    Marks, RoomLog,
    drivers::scylla::{ScyllaOptions, ScyllaStore, migrate},
    rules::owner::{AppendBatch, AppendResult, Ownership},
    traits::members::DerivedUpdates,
};
use scylla::errors::DbError;
use scylla_proxy::{
    Condition, Node, Proxy, Reaction, RequestOpcode, RequestReaction, RequestRule, ResponseFrame,
    ResponseOpcode, ResponseReaction, ResponseRule, RunningProxy, ShardAwareness,
};
use tokio::sync::MutexGuard;

use crate::support::{ALICE, ROOM, database::take_node, message, owner_of};

const APPLIED: &str = "[applied]";

struct Database {
    proxy: RunningProxy,
    store: ScyllaStore,
    _alone: MutexGuard<'static, ()>,
}

impl Database {
    async fn start(keyspace: &str) -> Self {
        let (cluster, alone) = take_node(false).await;
        let real = cluster.contact_points()[0];
        let SocketAddr::V4(v4) = real else { panic!("{real} is of another family") };
        // The address that the node announces to the driver.
        let [a, b, c, d] = v4.ip().octets();
        let told = SocketAddr::from(([a, b, c, d + 100], real.port()));
        let node =
            Node::builder().real_address(real).proxy_address(told).shard_awareness(ShardAwareness::Unaware);
        let proxy = Proxy::builder().with_node(node.build()).build().run().await.unwrap();
        let options = ScyllaOptions {
            contact_points: vec![told.to_string()],
            keyspace: keyspace.to_owned(),
            conditional_timeout: std::time::Duration::from_secs(20),
            request_timeout: std::time::Duration::from_secs(20),
            ..ScyllaOptions::default()
        };
        migrate(&options, 1, &mut |_| {}).await.unwrap();
        let store = ScyllaStore::open(&options).await.unwrap();
        Self { proxy, store, _alone: alone }
    }

    async fn claim(&self) -> Box<Ownership> {
        owner_of(&self.store, ROOM).await
    }

    async fn append(&self, owner: Box<Ownership>) -> AppendResult {
        let n = owner.head() + 1;
        let batch = AppendBatch {
            rows: vec![message(n, owner.epoch(), n)],
            write_id: u128::from(n),
            derived: DerivedUpdates::default(),
        };
        owner.append(&self.store, batch).await
    }

    async fn committed(&self, owner: Box<Ownership>) -> Box<Ownership> {
        match self.append(owner).await {
            AppendResult::Committed(owner) => owner,
            end => panic!("{end:?}"),
        }
    }

    async fn assert_rows(&self, count: u64) {
        let rows = self.store.rows_after(ROOM, 0, 1_000, 1_000).await.unwrap();
        let places: Vec<_> = rows.iter().map(|row| (row.seq, row.n)).collect();
        assert_eq!(places, (1..=count).map(|n| (n, n)).collect::<Vec<_>>());
    }

    /// Waits until the author's read mark is at this entry.
    async fn until_read(&self, seq: u64) {
        let read = async { while self.store.read_marks(ALICE, &[ROOM]).await.unwrap() != [seq] {} };
        tokio::time::timeout(std::time::Duration::from_secs(20), read).await.expect("the mark is derived");
    }

    async fn finish(self) {
        let Self { proxy, store, _alone } = self;
        drop(store);
        // Errors of closing connections don't matter.
        let _ = proxy.finish().await;
    }
}

fn batches(times: usize, reaction: RequestReaction) -> RequestRule {
    let opcode = Condition::RequestOpcode(RequestOpcode::Batch);
    RequestRule(opcode.and(Condition::TrueForLimitedTimes(times)), reaction)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn errors_with_an_unknown_outcome_lead_to_a_retry() {
    let mut database = Database::start("unknown").await;
    let mut owner = database.claim().await;
    let unheard = || {
        RequestReaction::forge_response(Arc::new(|request| {
            let mut body = BytesMut::new();
            body.put_i32(0x4242);
            body.put_u16(3);
            body.put_slice(b"???");
            ResponseFrame::new(request.params.for_response(), ResponseOpcode::Error, body.freeze())
        }))
    };
    for reaction in [
        RequestReaction::forge_with_error(DbError::Overloaded),
        RequestReaction::forge_with_error(DbError::ServerError),
        unheard(),
    ] {
        let before = database.store.stats().unknown;
        database.proxy.running_nodes[0].change_request_rules(Some(vec![batches(2, reaction)]));
        owner = database.committed(owner).await;
        assert_eq!(database.store.stats().unknown, before + 2, "two were told, the third was answered");
    }
    database.proxy.running_nodes[0].change_request_rules(None);
    database.assert_rows(3).await;
    database.until_read(3).await;

    // The append takes effect, and its answer is lost. No later append brings what follows from it.
    let answers = Condition::ResponseOpcode(ResponseOpcode::Result)
        .and(Condition::BodyContainsCaseSensitive(APPLIED.as_bytes().into()));
    let overloaded =
        |frame: ResponseFrame| ResponseFrame::forged_error(frame.params, DbError::Overloaded, None).unwrap();
    let lost = ResponseReaction::transform_frame(Arc::new(overloaded));
    let lost = ResponseRule(answers.and(Condition::TrueForLimitedTimes(1)), lost);
    database.proxy.running_nodes[0].change_response_rules(Some(vec![lost]));
    let before = database.store.stats().unknown;
    owner = database.committed(owner).await;
    assert_eq!(database.store.stats().unknown, before + 1);
    database.until_read(4).await;

    // The first writes of a derived table fail.
    let writes = Condition::RequestOpcode(RequestOpcode::Execute)
        .and(Condition::BodyContainsCaseSensitive(ALICE.to_bytes().into()))
        .and(Condition::BodyContainsCaseSensitive([0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0, 5].into()));
    let failing = RequestReaction::forge_with_error(DbError::ServerError);
    let failing = RequestRule(writes.and(Condition::TrueForLimitedTimes(3)), failing);
    database.proxy.running_nodes[0].change_request_rules(Some(vec![failing]));
    database.committed(owner).await;
    database.until_read(5).await;
    database.finish().await;
}
