//! The requests with which a reader finds the end of a log.

use protocol::RoomId;
use rookery_store::{RoomLog, drivers::scylla::ScyllaStore};
use rookery_test_cassandra::{Scylla, ScyllaSettings};
use rookery_test_support::Random;

use crate::support::{
    batch, committed,
    keyspaces::{Keyspace, options_for, session},
    messages, owner_of,
};

#[tokio::test]
async fn a_reader_uses_paxos_only_if_a_row_of_the_last_append_is_missing() {
    let keyspace = Keyspace::take().await;
    let (name, database) = (&keyspace.options().keyspace, Scylla::emulate(ScyllaSettings::default()));
    let store = ScyllaStore::open(&options_for(&database, name)).await.unwrap();
    let paxos_in_reads = async |room| {
        let expected = store.bucket_header(room, 0).await.unwrap().map(|header| header.end());
        let before = database.requests(0).len();
        assert_eq!(store.readable_end(room, 0).await.unwrap(), expected);
        let reads =
            database.requests(before).into_iter().filter(|read| read.statement.contains("FROM room_log"));
        Vec::from_iter(reads.map(|read| read.uses_paxos))
    };
    let session = session(keyspace.options()).await;
    // A row of the second read, one of the first, and the newest.
    for missing in [5, 18, 22] {
        let room = RoomId::from_u128(missing);
        let (mut owner, random) = (owner_of(&store, room).await, &mut Random(1));
        for (rows, expected) in [(2, &[false][..]), (20, &[false, false])] {
            let rows = messages(&owner, owner.head(), rows);
            owner = committed(owner.append(&store, batch(rows, random)).await);
            assert_eq!(paxos_in_reads(room).await, expected);
        }

        // As on a replica that read repair has given only a part of the append.
        let delete =
            format!("DELETE FROM {name}.room_log WHERE room = 0x{room} AND bucket = 0 AND seq = {missing}");
        session.query_unpaged(delete, ()).await.unwrap();
        assert_eq!(paxos_in_reads(room).await, [false, false, true], "without row {missing}");
    }
}
