//! Shared by the tests of this crate: owners, rows and accounts, and [`keyspaces`] of a real
//! database. [`database`] is a node that fails, and [`talk`] has owners that append to it as fast as possible.

pub(crate) mod database;
pub(crate) mod keyspaces;
pub(crate) mod talk;

mod foreign_kinds;

use protocol::{
    Body, Kind, RoomId, Seq, UserId, WriterId,
    entry::{Durability, HistoryAccess, Visibility},
};
use rookery_store::{
    RoomLog,
    rules::owner::{AppendBatch, AppendResult, Ownership, RecoveredRoom, claim},
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        log::Row,
        members::{DerivedUpdates, RoomRecord},
    },
};
use rookery_test_support::Random;

pub(crate) const ROOM: RoomId = RoomId::from_u128(0xb0);
pub(crate) const ALICE: UserId = UserId::from_u128(0xa1);
pub(crate) const BOB: UserId = UserId::from_u128(0xb2);
pub(crate) const TAB: WriterId = WriterId::from_u128(0x7ab);

pub(crate) async fn claimed(log: &dyn RoomLog, room: RoomId, random: &mut Random) -> RecoveredRoom {
    claim(log, room, &mut || random.draw_u128()).await.expect("nobody else claims")
}

/// Claims a room without competition.
pub(crate) async fn owner_of(log: &dyn RoomLog, room: RoomId) -> Box<Ownership> {
    claimed(log, room, &mut Random(room.as_u128() as u64)).await.ownership
}

/// A message of Alice's.
pub(crate) fn message(seq: Seq, epoch: u64, n: u64) -> Row {
    Row {
        seq,
        epoch,
        writer: TAB,
        n,
        from: ALICE,
        at: 1_000 + seq,
        kind: Kind::Message,
        target: None,
        body: Some(Body::text(&format!("message {n}")).expect("short")),
        counts: None,
        keeps_mark: false,
    }
}

/// The next `count` messages of Alice's, after `sent` earlier ones.
pub(crate) fn messages(owner: &Ownership, sent: u64, count: u64) -> Vec<Row> {
    (1..=count).map(|i| message(owner.head() + i, owner.epoch(), sent + i)).collect()
}

pub(crate) fn batch(rows: Vec<Row>, random: &mut Random) -> AppendBatch {
    AppendBatch { rows, write_id: random.draw_u128(), derived: DerivedUpdates::default() }
}

pub(crate) fn committed(end: AppendResult) -> Box<Ownership> {
    match end {
        AppendResult::Committed(owner) => owner,
        other => panic!("expected a commit, got {other:?}"),
    }
}

/// Appends `count` messages in groups of maximum size.
pub(crate) async fn fill(
    log: &dyn RoomLog,
    mut owner: Box<Ownership>,
    count: u64,
    random: &mut Random,
) -> Box<Ownership> {
    let target = owner.head() + count;
    while owner.head() < target {
        let rows = messages(&owner, owner.head(), owner.free_rows().min(target - owner.head()));
        owner = committed(owner.append(log, batch(rows, random)).await);
    }
    owner
}

/// A public room with full history access.
pub(crate) fn record(room: RoomId, name: &str) -> RoomRecord {
    RoomRecord {
        room,
        visibility: Visibility::Public,
        durability: Durability::Durable,
        history: HistoryAccess::All,
        name: name.to_owned(),
        topic: String::new(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: 1_000,
        created_by: ALICE,
        joined: 0,
        deleted: false,
        applied_seq: 1,
        avatar: None,
        encryption: None,
    }
}

/// An enabled account with an e-mail address.
pub(crate) fn account(user: UserId, name: &str) -> UserRecord {
    UserRecord {
        user,
        name: name.to_owned(),
        display_name: name.to_uppercase(),
        full_name: None,
        email: Some(format!("{name}@example.org")),
        colour: "#aabbcc".to_owned(),
        password_hash: "$argon2id$".to_owned(),
        kind: AccountKind::Member,
        protected: false,
        state: AccountState::Active,
        created_at: 77,
        avatar: None,
    }
}

/// The `GRANT` statements of the manual.
pub(crate) fn documented_grants() -> Vec<String> {
    let manual = include_str!("../../../docs/operate/databases.md");
    let grants = manual.lines().filter(|line| line.starts_with("GRANT "));
    grants.map(|line| line.split(';').next().unwrap().to_owned()).collect()
}
