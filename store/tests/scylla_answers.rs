//! Responses that Cassandra never gives: the columns that ScyllaDB returns for a condition, an overloaded coordinator,
//! an unknown error. A proxy between driver and database creates them.

use std::{net::SocketAddr, sync::Arc};

use bytes::{BufMut, Bytes, BytesMut};
use rookery_store::{
    Marks, RoomLog,
    members::DerivedUpdates,
    owner::{AppendBatch, AppendResult, Ownership},
    scylla::{ScyllaOptions, ScyllaStore, migrate},
};
use scylla::errors::DbError;
use scylla_proxy::{
    Condition, Node, Proxy, Reaction, RequestOpcode, RequestReaction, RequestRule, ResponseFrame,
    ResponseOpcode, ResponseReaction, ResponseRule, RunningProxy, ShardAwareness,
};
use tokio::sync::MutexGuard;

use crate::support::{ALICE, ROOM, database::take_node, message, owner_of};

const APPLIED: &str = "[applied]";
const BOOLEAN: u16 = 0x04;
const BIGINT: u16 = 0x02;
const BLOB: u16 = 0x03;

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

/// Whether the condition was met; `None` if the frame is no response to one.
fn is_applied(body: &[u8]) -> Option<bool> {
    let number = |at: usize| body.get(at..at + 4).map(|bytes| i32::from_be_bytes(bytes.try_into().unwrap()));
    let short = |at: usize| {
        body.get(at..at + 2).map(|bytes| usize::from(u16::from_be_bytes(bytes.try_into().unwrap())))
    };
    let (kind, flags, columns) = (number(0)?, number(4)?, number(8)?);
    // A result with rows, one table for all columns, and a single page.
    if kind != 2 || flags != 1 {
        return None;
    }
    let mut at = 12;
    for _ in 0..2 {
        at += 2 + short(at)?;
    }
    for column in 0..columns {
        let length = short(at)?;
        if column == 0 && body.get(at + 2..at + 2 + length)? != APPLIED.as_bytes() {
            return None;
        }
        // All column types of our tables have no parameters.
        at += 2 + length + 2;
    }
    Some(*body.get(at + 4 + 4)? == 1)
}

/// ScyllaDB's response: it always includes the key and the old values of the columns in the condition.
fn as_scylla(applied: bool, is_last: bool) -> Bytes {
    let mut columns =
        vec![("room", BLOB), ("bucket", BIGINT), ("seq", BIGINT), ("epoch", BIGINT), ("last_seq", BIGINT)];
    columns.insert(if is_last { columns.len() } else { 0 }, (APPLIED, BOOLEAN));
    let mut body = BytesMut::new();
    let text = |body: &mut BytesMut, text: &str| {
        body.put_u16(u16::try_from(text.len()).unwrap());
        body.put_slice(text.as_bytes());
    };
    body.put_i32(2);
    body.put_i32(1);
    body.put_i32(i32::try_from(columns.len()).unwrap());
    text(&mut body, "rookery");
    text(&mut body, "room_log");
    for (name, kind) in &columns {
        text(&mut body, name);
        body.put_u16(*kind);
    }
    body.put_i32(1);
    for (name, _) in &columns {
        match *name {
            APPLIED => {
                body.put_i32(1);
                body.put_u8(u8::from(applied));
            }
            "epoch" | "last_seq" => {
                body.put_i32(8);
                body.put_i64(1);
            }
            _ => body.put_i32(-1),
        }
    }
    body.freeze()
}

fn answer_as_scylla(is_last: bool) -> ResponseRule {
    let transform = move |frame: ResponseFrame| match is_applied(&frame.body) {
        Some(applied) => ResponseFrame::new(frame.params, frame.opcode, as_scylla(applied, is_last)),
        None => frame,
    };
    let opcode = Condition::ResponseOpcode(ResponseOpcode::Result);
    ResponseRule(opcode, ResponseReaction::transform_frame(Arc::new(transform)))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn responses_of_both_databases_are_understood() {
    let mut database = Database::start("understood").await;
    let mut owner = database.claim().await;
    for is_last in [false, true] {
        database.proxy.running_nodes[0].change_response_rules(Some(vec![answer_as_scylla(is_last)]));
        owner = database.committed(owner).await;
    }
    let stale = owner;
    let owner = database.claim().await;
    let end = database.append(stale).await;
    assert!(matches!(end, AppendResult::Fenced { committed: false }), "{end:?}");
    database.committed(owner).await;
    database.proxy.running_nodes[0].change_response_rules(None);
    database.assert_rows(3).await;
    database.finish().await;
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
