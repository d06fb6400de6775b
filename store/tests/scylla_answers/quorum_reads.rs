//! The requests with which a reader finds the end of a log.

use rookery_store::{RoomLog, drivers::scylla::ScyllaStore};
use rookery_test_cassandra::{Scylla, ScyllaSettings};
use rookery_test_support::Random;

use crate::support::{
    ROOM, batch, committed,
    keyspaces::{Keyspace, options_for, session},
    messages, owner_of,
};

#[tokio::test]
async fn a_reader_uses_paxos_only_if_a_row_of_the_last_append_is_missing() {
    let keyspace = Keyspace::take().await;
    let (name, database) = (&keyspace.options().keyspace, Scylla::emulate(ScyllaSettings::default()));
    let store = ScyllaStore::open(&options_for(&database, name)).await.unwrap();
    let paxos_in_reads = async || {
        let expected = store.bucket_header(ROOM, 0).await.unwrap().map(|header| header.end());
        let before = database.requests(0).len();
        assert_eq!(store.readable_end(ROOM, 0).await.unwrap(), expected);
        let reads =
            database.requests(before).into_iter().filter(|read| read.statement.contains("FROM room_log"));
        Vec::from_iter(reads.map(|read| read.uses_paxos))
    };
    let (mut owner, random) = (owner_of(&store, ROOM).await, &mut Random(1));
    for (rows, expected) in [(2, &[false][..]), (20, &[false, false])] {
        let rows = messages(&owner, owner.head(), rows);
        owner = committed(owner.append(&store, batch(rows, random)).await);
        assert_eq!(paxos_in_reads().await, expected);
    }

    // As on a replica that read repair has given only a part of the append.
    let session = session(keyspace.options()).await;
    for seq in [5, 22] {
        let delete =
            format!("DELETE FROM {name}.room_log WHERE room = 0x{ROOM} AND bucket = 0 AND seq = {seq}");
        session.query_unpaged(delete, ()).await.unwrap();
        assert_eq!(paxos_in_reads().await, [false, false, true], "without row {seq}");
    }
}
