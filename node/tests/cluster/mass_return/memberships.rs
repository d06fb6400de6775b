//! Writes memberships and read marks in CQL, in batches for one partition. The store's methods would take a request for each row:
//! 2.4 million for 20,000 people, instead of some 60,000.

use futures_util::{StreamExt, stream};
use rookery_test_cassandra::shared;
use scylla::{
    client::{session::Session, session_builder::SessionBuilder},
    statement::batch::{Batch, BatchType},
};

use super::layout::{ROOMS, Room, user};

/// Batches at the same time.
const AT_ONCE: usize = 8;
/// Rows in a batch of a room's members.
const MEMBERS_AT_ONCE: usize = 100;
/// Everybody is a member from the first entry on. An entry for each would only add rows that nobody reads.
const JOINED: u64 = 1;
const MEMBERSHIP: &str = "(room, user, joined_seq, state, role, muted_until, blocked, changed_seq, invite) \
                          VALUES (?, ?, ?, 'joined', 'member', 0, false, 1, 0x00000000000000000000000000000000)";
const READ_MARK: &str = "(room, user, seq) VALUES (?, ?, ?)";

/// A room, a user and a sequence number.
type Row = ([u8; 16], [u8; 16], i64);

pub(super) async fn write(keyspace: &str, people: usize) {
    let builder = SessionBuilder::new().known_node_addr(shared().unwrap().contact_points()[0]);
    let session = Box::pin(builder.use_keyspace(keyspace, false).build()).await.unwrap();
    let members = Room::all(people).flat_map(|room| {
        let rows: Vec<Row> = room.members(people).map(|person| row(room, person, JOINED)).collect();
        rows.chunks(MEMBERS_AT_ONCE).map(<[Row]>::to_vec).collect::<Vec<_>>()
    });
    insert(&session, "member", MEMBERSHIP, members).await;
    insert(&session, "user_room", MEMBERSHIP, by_person(people, |_, _| JOINED)).await;
    let marks = by_person(people, |room, person| room.head() - room.unread(person));
    insert(&session, "read_mark", READ_MARK, marks).await;
}

fn row(room: Room, person: usize, seq: u64) -> Row {
    (room.id().to_bytes(), user(person).to_bytes(), seq.cast_signed())
}

fn by_person(people: usize, seq: fn(Room, usize) -> u64) -> impl Iterator<Item = Vec<Row>> {
    (0..people).map(move |person| {
        let rooms = (0..ROOMS).map(|slot| Room::of(person, slot));
        rooms.map(|room| row(room, person, seq(room, person))).collect()
    })
}

async fn insert(session: &Session, table: &str, columns: &str, batches: impl Iterator<Item = Vec<Row>>) {
    // In these tables, timestamps are sequence numbers.
    let cql = format!("INSERT INTO {table} {columns} USING TIMESTAMP {JOINED}");
    let statement = &Box::pin(session.prepare(cql)).await.unwrap();
    let write = |rows: Vec<Row>| async move {
        let mut batch = Batch::new(BatchType::Unlogged);
        rows.iter().for_each(|_| batch.append_statement(statement.clone()));
        Box::pin(session.batch(&batch, rows)).await.unwrap();
    };
    stream::iter(batches).for_each_concurrent(AT_ONCE, write).await;
}
