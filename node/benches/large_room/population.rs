//! Writes accounts, members, joins and reactions into the database of stopped servers. Through a server, that would take an hour.

use std::path::PathBuf;

use futures_util::{StreamExt, stream};
use protocol::{
    Body, Kind, RoomId, UserId, WriterId,
    entry::{Membership, MembershipChange},
};
use rookery_test_cassandra::shared;
use rookery_test_support::Random;
use scylla::{
    client::{session::Session, session_builder::SessionBuilder},
    serialize::row::SerializeRow,
    statement::batch::{Batch, BatchType},
};
use serde_json::json;
use store::{
    Store,
    drivers::{
        scylla::{ScyllaOptions, ScyllaStore},
        sqlite::{SqliteOptions, SqliteStore},
    },
    rules::{
        owner::{self, AppendBatch, AppendResult},
        reading::reader::room_members_for_owner,
    },
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        log::{BUCKET_ROWS, MAX_APPEND_ROWS, Row},
        members::{DerivedUpdates, MemberRecord, MemberState},
        updates::Conversion,
    },
};

use crate::support::PATIENCE;

/// The members of a room who join and react at the end of its log. The others have only a membership, as after retention.
pub(crate) const CROWD: usize = 2_000;
/// Rows that are written together.
const BATCH_ROWS: usize = 100;
/// CQL batches at the same time.
const AT_ONCE: usize = 8;

/// A room whose members are its creator and the first so many people.
#[derive(Clone, Copy)]
pub(crate) struct Room {
    pub(crate) id: RoomId,
    pub(crate) members: usize,
}

pub(crate) enum Database {
    /// With its folder.
    Sqlite(PathBuf),
    /// With its keyspace.
    Cql(String),
}

fn user(person: usize) -> UserId {
    UserId::from_u128(Random(person as u64).draw_u128())
}

/// A user name, which is also the display name. One in 1,600 has the same first four letters.
pub(crate) fn name(person: usize) -> String {
    let syllable = |bits: usize| [b"bdklmnrt"[bits % 8], b"aeiou"[bits / 8 % 5]].map(char::from);
    let letters: String = [person, person / 40].into_iter().flat_map(syllable).collect();
    format!("{letters}{:010x}", user(person).as_u128() >> 88)
}

impl Database {
    pub(crate) fn process_id(&self) -> Option<u32> {
        matches!(self, Self::Cql(_)).then(|| shared().unwrap().node(0).process_id().unwrap())
    }

    pub(crate) async fn populate(&self, rooms: &[Room]) {
        let people = rooms.iter().map(|room| room.members).max().unwrap();
        let store: Box<dyn Store> = match self {
            Self::Sqlite(folder) => {
                let store = SqliteStore::open(folder, SqliteOptions::default()).unwrap();
                write_records(&store, people, rooms).await;
                Box::new(store)
            }
            Self::Cql(keyspace) => {
                write_cql(keyspace, people, rooms).await;
                let options = ScyllaOptions {
                    contact_points: vec![shared().unwrap().contact_points()[0].to_string()],
                    keyspace: keyspace.clone(),
                    conditional_timeout: PATIENCE,
                    request_timeout: PATIENCE,
                    ..ScyllaOptions::default()
                };
                Box::new(ScyllaStore::open(&options).await.unwrap())
            }
        };
        // There is no old data, and a conversion would read all accounts during the measurement.
        for conversion in Conversion::ALL {
            store.set_converted(*conversion, true).await.unwrap();
        }
        for room in rooms {
            append_crowd(&*store, *room).await;
        }
    }
}

/// Writes the accounts, and the members who are not in the crowd.
async fn write_records(store: &dyn Store, people: usize, rooms: &[Room]) {
    let create = |person| async move {
        let record = UserRecord {
            user: user(person),
            name: name(person),
            display_name: name(person),
            full_name: None,
            email: None,
            colour: "#336699".to_owned(),
            password_hash: String::new(),
            kind: AccountKind::Member,
            protected: false,
            state: AccountState::Active,
            created_at: 1,
            avatar: None,
        };
        store.create_user(&record).await.unwrap();
    };
    stream::iter(0..people).for_each_concurrent(BATCH_ROWS, create).await;
    let member = |user| MemberRecord {
        state: MemberState::Joined,
        joined_seq: 1,
        changed_seq: 1,
        ..MemberRecord::non_member(user)
    };
    for room in rooms {
        let members = (CROWD..room.members).map(user).map(member).collect();
        store.put_derived(room.id, &DerivedUpdates { members, ..DerivedUpdates::default() }).await.unwrap();
    }
}

/// The same in batches. The CQL store would need three conditional writes for each account.
async fn write_cql(keyspace: &str, people: usize, rooms: &[Room]) {
    let builder = SessionBuilder::new().known_node_addr(shared().unwrap().contact_points()[0]);
    let session = &Box::pin(builder.use_keyspace(keyspace, false).build()).await.unwrap();
    let mut accounts: Vec<_> = (0..people).map(|person| (name(person), user(person).to_bytes())).collect();
    accounts.sort_unstable();
    let account = "account (user, name, display_name, full_name, email, colour, password_hash, disabled, kind, state, protected, \
                   created_at, ready) VALUES (?, ?, ?, '', '', '#336699', '', false, 'member', 'active', false, 1, true)";
    insert(session, account, accounts.iter().map(|(name, id)| (id, name, name))).await;
    insert(session, "account_key (what, key, user) VALUES ('name', ?, ?)", accounts.iter()).await;
    let keys = accounts.iter().flat_map(|(name, id)| {
        let slot = i32::from(name.as_bytes()[0]);
        // The second one is that of the display name.
        [(slot, name.clone(), id), (256 + slot, format!("{name}\n{name}"), id)]
    });
    insert(session, "account_name (slot, name_key, user) VALUES (?, ?, ?)", keys).await;
    for table in ["member", "user_room"] {
        let member = format!(
            "{table} (room, user, state, role, muted_until, blocked, joined_seq, changed_seq, invite) \
             VALUES (?, ?, 'joined', 'member', 0, false, 1, 1, 0x00000000000000000000000000000000)"
        );
        for room in rooms {
            let rows = (CROWD..room.members).map(|person| (room.id.to_bytes(), user(person).to_bytes()));
            insert(session, &member, rows).await;
        }
    }
}

async fn insert(session: &Session, into: &str, rows: impl Iterator<Item = impl SerializeRow>) {
    let statement =
        &Box::pin(session.prepare(format!("INSERT INTO {into} USING TIMESTAMP 1"))).await.unwrap();
    let write = |rows: Vec<_>| async move {
        let mut batch = Batch::new(BatchType::Unlogged);
        rows.iter().for_each(|_| batch.append_statement(statement.clone()));
        Box::pin(session.batch(&batch, rows)).await.unwrap();
    };
    stream::iter(rows).chunks(BATCH_ROWS).for_each_concurrent(AT_ONCE, write).await;
}

/// The crowd joins, and reacts to the last message.
async fn append_crowd(store: &dyn Store, room: Room) {
    let mut random = Random(2);
    let claimed = owner::claim(store, room.id, &mut || random.draw_u128()).await.unwrap();
    let (mut ownership, message) = (claimed.ownership, claimed.rows.last().unwrap());
    let (crowd, epoch) = ((0..room.members.min(CROWD)).map(user), ownership.epoch());
    let joins = crowd.clone().map(|user| {
        let change =
            MembershipChange { user, change: Membership::Joined, role: None, until: None, invite: None };
        (user, Kind::Membership, None, json!(change))
    });
    let reactions = crowd.map(|user| (user, Kind::Reaction, Some(message.seq), json!({ "emoji": "👍" })));
    let mut rows = (message.seq + 1..)
        .zip(joins.chain(reactions))
        .map(|(seq, (from, kind, target, body))| {
            let (writer, body) = (WriterId::default(), Some(Body::new(&body).unwrap()));
            Row {
                seq,
                epoch,
                writer,
                n: 0,
                from,
                at: message.at,
                kind,
                target,
                body,
                counts: None,
                keeps_mark: false,
            }
        })
        .peekable();
    while rows.peek().is_some() {
        let space = MAX_APPEND_ROWS.min((BUCKET_ROWS - ownership.head() % BUCKET_ROWS) as usize);
        let rows = rows.by_ref().take(space).collect();
        let batch = AppendBatch { rows, write_id: random.draw_u128(), derived: DerivedUpdates::default() };
        ownership = match ownership.append(store, batch).await {
            AppendResult::Committed(ownership) => ownership,
            other => panic!("{other:?}"),
        };
    }
    // Derives the crowd's memberships from the log.
    let roster = room_members_for_owner(store, room.id, ownership.member_seq()).await.unwrap().unwrap();
    assert_eq!(roster.room.joined, room.members as u64 + 1);
}
