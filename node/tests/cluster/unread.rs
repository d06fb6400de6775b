//! What unread counts cost the database, by the servers' counters of reads.

use std::{collections::BTreeMap, time::Duration};

use client::{Rest, net::Socket, rest::HttpMethod};
use futures_util::{StreamExt, stream};
use protocol::{Encoding, RoomId, ServerFrame};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{
    nodes::Nodes,
    support::{PATIENCE, Server, frame_that, socket},
};

const ROOMS: usize = 120;
const UNREAD: usize = 20;
const CONNECTION_READS: u64 = 10;
/// Less than one for each room. Two servers read 64 times to find the stopped one's jobs, and some 25 times while they are idle.
const STOP_READS: u64 = ROOMS as u64 - 1;
/// Longer than a server waits before it loads its users again after a change in the cluster.
const RELOAD_DELAY: Duration = Duration::from_secs(5);

async fn reads(servers: &[Server]) -> u64 {
    let mut reads = 0;
    for server in servers {
        reads += server.metric("rookery_store_reads_total").await;
    }
    reads
}

/// A room of both with one message of Bob.
async fn room(ada: &Rest, bob: &Rest, is_read: bool) -> (RoomId, u64) {
    let room = ada.create_room("news").await.unwrap();
    bob.join(room).await.unwrap();
    let message = json!({ "kind": "message", "body": { "text": "hello" } });
    let sent = bob.call(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(message)).await;
    let sent: Value = sent.unwrap().parse().unwrap();
    if is_read {
        let mark = json!({ "seq": sent["seq"] });
        ada.call(HttpMethod::PUT, &format!("/v1/rooms/{room}/read"), Some(mark)).await.unwrap();
    }
    (room, u64::from(!is_read))
}

/// Connects, and checks the first counts.
async fn connect(person: &Rest, unread: &BTreeMap<RoomId, u64>) -> Socket {
    let (mut socket, _) = socket(person, Encoding::Json, BTreeMap::new()).await;
    let told = frame_that(&mut socket, |frame| match frame {
        ServerFrame::Heads(heads) => Some(heads.rooms),
        _ => None,
    });
    assert_eq!(&told.await.iter().map(|head| (head.room, head.unread)).collect::<BTreeMap<_, _>>(), unread);
    socket
}

/// Repeats the measurement, because servers also read in the background, and a busy machine may break their links.
async fn until_cheap(what: &str, most: u64, mut measure: impl AsyncFnMut() -> u64) {
    let began = Instant::now();
    loop {
        let reads = measure().await;
        if reads <= most {
            return;
        }
        assert!(began.elapsed() < PATIENCE, "{what} takes {reads} reads");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn neither_a_connection_nor_the_stop_of_another_node_reads_each_room() {
    // Rooms that have no actor are not handed over, which would read the database, too.
    let mut nodes = Nodes::three_with(&[("ROOMS__IDLE_S", "1")]).await;
    let (ada, bob) = (nodes.servers[0].user("ada").await, nodes.servers[1].user("bob").await);
    let rooms = stream::iter(0..ROOMS).map(|number| room(&ada, &bob, number >= UNREAD));
    let unread: BTreeMap<RoomId, u64> = rooms.buffer_unordered(4).collect().await;

    until_cheap("a connection", CONNECTION_READS, async || {
        let before = reads(&nodes.servers).await;
        drop(connect(&ada, &unread).await);
        reads(&nodes.servers).await - before
    })
    .await;

    let mut is_stopped = false;
    until_cheap("the stop of another node", STOP_READS, async || {
        if std::mem::replace(&mut is_stopped, true) {
            nodes.restart(2);
        }
        let _connected = connect(&ada, &unread).await;
        let before = reads(&nodes.servers[..2]).await;
        nodes.servers[2].signal("TERM");
        nodes.servers[2].ended().await;
        sleep(RELOAD_DELAY).await;
        reads(&nodes.servers[..2]).await - before
    })
    .await;
    connect(&ada, &unread).await;
}
