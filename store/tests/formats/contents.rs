//! Some of everything that release `d61934f` stores. Written with the log's own operations, without clock and random
//! numbers, so that every run writes the same rows.

use protocol::{
    Body, DeviceId, InviteId, Kind, Millis, RoomId, Seq, UserId, WriterId,
    entry::{Durability, HistoryAccess, Role, Visibility},
};
use rookery_store::{
    Store,
    rules::{
        owner::{AppendBatch, AppendResult},
        removal::retention::RetentionPolicy,
    },
    traits::{
        accounts::{
            AccountKind, AccountState, ERASED_NAME, NewUser, SignIn, SigningKey, Ticket, TokenFamily,
            UserRecord,
        },
        audit::AuditRecord,
        log::{Append, BUCKET_ROWS, BucketHeader, CasOutcome, RetentionState, Row, WriterMark},
        members::{DeletionRecord, DerivedUpdates, InviteRecord, MemberRecord, MemberState, RoomRecord},
    },
};

use crate::support::owner_of;

/// The time of all writes.
pub(crate) const NOW: Millis = 1_797_600_000_000;

const ADA: UserId = UserId::from_u128(0xada0_0000_0000_0000_0000_0000_0000_0001);
const BOB: UserId = UserId::from_u128(0xb0b0_0000_0000_0000_0000_0000_0000_0002);
const CYD: UserId = UserId::from_u128(0x0cd0_0000_0000_0000_0000_0000_0000_0003);
const DAN: UserId = UserId::from_u128(0xda00_0000_0000_0000_0000_0000_0000_0004);
const EVE: UserId = UserId::from_u128(0xefe0_0000_0000_0000_0000_0000_0000_0005);

const TAB: WriterId = WriterId::from_u128(0x7ab0_0000_0000_0000_0000_0000_0000_0001);
const PHONE: WriterId = WriterId::from_u128(0xf000_0000_0000_0000_0000_0000_0000_0002);

/// Has entries of every kind, written by two owners one after the other.
const SQUARE: RoomId = RoomId::from_u128(0x1a00_0000_0000_0000_0000_0000_0000_0001);
/// Its first bucket was emptied by retention.
const ARCHIVE: RoomId = RoomId::from_u128(0x2b00_0000_0000_0000_0000_0000_0000_0002);
/// Has two rows that the embedded store has buffered and not moved to the room's log yet.
const RECENT: RoomId = RoomId::from_u128(0x5e00_0000_0000_0000_0000_0000_0000_0005);
const DIRECT: RoomId = RoomId::from_u128(0x3c00_0000_0000_0000_0000_0000_0000_0003);
const FLEETING: RoomId = RoomId::from_u128(0x4d00_0000_0000_0000_0000_0000_0000_0004);

const LAPTOP: DeviceId = DeviceId::from_u128(0xd100_0000_0000_0000_0000_0000_0000_0001);
const TABLET: DeviceId = DeviceId::from_u128(0xd200_0000_0000_0000_0000_0000_0000_0002);
const LINK: InviteId = InviteId::from_u128(0x1100_0000_0000_0000_0000_0000_0000_0001);
const WITHDRAWN: InviteId = InviteId::from_u128(0x1200_0000_0000_0000_0000_0000_0000_0002);
const TICKET: [u8; 32] = [0x71; 32];

/// The row of [`SQUARE`] whose body is erased.
const ERASED: Seq = 4;

pub(crate) fn row(
    seq: Seq,
    epoch: u64,
    (writer, n, from): (WriterId, u64, UserId),
    kind: &str,
    body: &str,
) -> Row {
    Row {
        seq,
        epoch,
        writer,
        n,
        from,
        at: NOW + seq,
        kind: Kind::from_name(kind),
        target: None,
        body: Some(Body::from_stored(body.to_owned()).expect("JSON")),
        counts: None,
        keeps_mark: false,
    }
}

/// The log of [`SQUARE`] before the erasure.
fn square() -> Vec<Row> {
    let server = (WriterId::from_u128(0), 0, ADA);
    let (tab, phone) = (|n| (TAB, n, ADA), |n| (PHONE, n, BOB));
    let about = |target: Seq, row: Row| Row { target: Some(target), ..row };
    let created = r#"{"created":true,"name":"Square ♜","visibility":"private","history":"since_joined"}"#;
    let joined = format!(r#"{{"user":"{ADA}","change":"joined","role":"owner"}}"#);
    let banned = format!(r#"{{"user":"{BOB}","change":"banned"}}"#);
    vec![
        row(1, 1, server, "room", created),
        row(2, 1, server, "membership", &joined),
        row(3, 1, tab(1), "message", r#"{"text":"wet fields, naïve rooks 日本 🐦","scale":1.25}"#),
        row(4, 1, phone(1), "message", r#"{"text":"to be forgotten"}"#),
        about(3, row(5, 1, tab(2), "reply", r#"{"text":"it's \"quoted\""}"#)),
        about(3, row(6, 2, tab(3), "edit", r#"{"text":"dry fields"}"#)),
        about(5, row(7, 2, phone(2), "reaction", r#"{"emoji":"🎉"}"#)),
        about(5, row(8, 2, tab(4), "deletion", "{}")),
        row(9, 2, phone(3), "poll", r#"{"of":["a later version"]}"#),
        row(10, 2, server, "membership", &banned),
    ]
}

/// The remaining rows of [`ARCHIVE`].
fn archive() -> Vec<Row> {
    let text = |seq| row(seq, 3, (TAB, seq, ADA), "message", &format!(r#"{{"text":"number {seq}"}}"#));
    (BUCKET_ROWS + 1..=BUCKET_ROWS + 3).map(text).collect()
}

pub(crate) fn header(epoch: u64, last_seq: Seq, member_seq: Seq) -> BucketHeader {
    BucketHeader {
        epoch,
        last_seq,
        owner: 0x0a00_0000_0000_0000_0000_0000_0000_0000 + u128::from(epoch),
        write_id: 0x0b00_0000_0000_0000_0000_0000_0000_0000 + u128::from(last_seq),
        marks_upto: last_seq,
        member_seq,
    }
}

/// The final headers of the newest buckets.
fn newest_buckets() -> [(RoomId, u64, BucketHeader); 2] {
    [
        (SQUARE, 0, BucketHeader { marks_upto: 5, ..header(2, 10, 10) }),
        (ARCHIVE, 1, BucketHeader { marks_upto: BUCKET_ROWS, ..header(3, BUCKET_ROWS + 3, 2) }),
    ]
}

fn rooms() -> [RoomRecord; 4] {
    let record = |room, name: &str| RoomRecord {
        room,
        visibility: Visibility::Private,
        durability: Durability::Durable,
        history: HistoryAccess::SinceJoined,
        name: name.to_owned(),
        topic: String::new(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: NOW,
        created_by: ADA,
        joined: 2,
        deleted: false,
        applied_seq: 2,
        avatar: None,
        encryption: None,
    };
    [
        RoomRecord { applied_seq: 10, slow_mode_s: 30, ..record(SQUARE, "Square ♜") },
        RoomRecord {
            visibility: Visibility::Public,
            history: HistoryAccess::All,
            topic: "All that was".to_owned(),
            ..record(ARCHIVE, "Archive")
        },
        RoomRecord { visibility: Visibility::Direct, ..record(DIRECT, "") },
        RoomRecord { durability: Durability::Ephemeral, deleted: true, ..record(FLEETING, "Fleeting") },
    ]
}

/// Members of [`SQUARE`] in every state, by user id.
fn members() -> Vec<MemberRecord> {
    let member =
        |user, state, changed_seq| MemberRecord { state, changed_seq, ..MemberRecord::non_member(user) };
    let mut members = vec![
        MemberRecord { role: Role::Owner, joined_seq: 2, ..member(ADA, MemberState::Joined, 2) },
        MemberRecord { muted_until: Some(Millis::MAX), ..member(BOB, MemberState::Banned, 10) },
        MemberRecord {
            role: Role::Admin,
            joined_seq: 2,
            invite: Some(LINK),
            ..member(CYD, MemberState::Joined, 2)
        },
        MemberRecord { blocked: true, ..member(DAN, MemberState::Invited, 2) },
        MemberRecord { muted_until: Some(NOW), joined_seq: 1, ..member(EVE, MemberState::Kicked, 2) },
    ];
    members.sort_by_key(|member| member.user);
    members
}

fn marks() -> Vec<WriterMark> {
    vec![WriterMark { writer: TAB, n: 4, seq: 8 }, WriterMark { writer: PHONE, n: 3, seq: 9 }]
}

fn accounts() -> [UserRecord; 3] {
    let account = |user, name: &str| UserRecord {
        user,
        name: name.to_owned(),
        display_name: name.to_owned(),
        full_name: None,
        email: None,
        colour: "#123456".to_owned(),
        password_hash: "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aGFzaA".to_owned(),
        kind: AccountKind::Member,
        protected: false,
        state: AccountState::Active,
        created_at: NOW,
        avatar: None,
    };
    let ada = account(ADA, "Ada");
    [
        UserRecord { full_name: Some("Ada Example".into()), email: Some("Ada@example.org".into()), ..ada },
        UserRecord { state: AccountState::Disabled, ..account(BOB, "bob") },
        UserRecord {
            display_name: ERASED_NAME.to_owned(),
            state: AccountState::Erased,
            ..account(CYD, "cyd")
        },
    ]
}

fn sign_ins() -> [SignIn; 2] {
    let tokens = TokenFamily { current: [0xc1; 32], previous: Some([0xc0; 32]), rotated_at: NOW + 5 };
    let laptop = SignIn {
        device: LAPTOP,
        user: ADA,
        label: "Firefox on Linux".to_owned(),
        created_at: NOW,
        last_used_at: NOW + 5,
        expires_at: NOW + 1_000_000,
        tokens,
    };
    let fresh = TokenFamily { current: [0xc2; 32], previous: None, rotated_at: NOW - 1 };
    let tablet = SignIn { device: TABLET, created_at: NOW - 1, tokens: fresh, ..laptop.clone() };
    [laptop, tablet]
}

fn invites() -> [InviteRecord; 2] {
    let link = InviteRecord {
        invite: LINK,
        room: SQUARE,
        secret_hash: [0x51; 32],
        created_by: ADA,
        created_at: NOW,
        expires_at: NOW + 1_000,
        max_uses: Some(5),
        uses: 2,
        revoked: false,
    };
    let secret_hash = [0x52; 32];
    let withdrawn = InviteRecord {
        invite: WITHDRAWN,
        secret_hash,
        max_uses: None,
        uses: 0,
        revoked: true,
        ..link.clone()
    };
    [link, withdrawn]
}

fn keys() -> [SigningKey; 2] {
    let key = |key_id: &str, private: &[u8], created_at| SigningKey {
        key_id: key_id.to_owned(),
        private: private.to_vec(),
        created_at,
    };
    [key("c0ffee", b"rookery-seal-v1:sealed", NOW), key("bead", &[0x30, 0x2e, 0], NOW - 1)]
}

/// Newest first.
fn acts() -> [AuditRecord; 2] {
    let act = |at, actor, address: Option<&str>, detail: &str| AuditRecord {
        at,
        actor,
        action: "session.created".to_owned(),
        subject: "ada".to_owned(),
        address: address.map(str::to_owned),
        detail: detail.to_owned(),
    };
    [act(NOW + 1, Some(ADA), Some("127.0.0.1"), ""), act(NOW, None, None, "by the operator")]
}

const POLICY: RetentionPolicy = RetentionPolicy { max_age_days: Some(30), max_entries: Some(100) };

/// Writes everything into an empty store.
pub(crate) async fn write(store: &dyn Store) {
    write_square(store).await;
    write_archive(store).await;
    for room in rooms() {
        let derived = DerivedUpdates { room: Some(room.clone()), ..DerivedUpdates::default() };
        store.put_derived(room.room, &derived).await.unwrap();
    }
    store.set_retention_policy(ARCHIVE, Some(POLICY)).await.unwrap();
    store.set_retention_policy(DIRECT, Some(POLICY)).await.unwrap();
    store.set_retention_policy(DIRECT, None).await.unwrap();
    write_people(store).await;
    for act in acts().iter().rev() {
        store.record(act).await.unwrap();
    }
}

/// Appends rows without updates of the derived tables, so that nothing is written in the background.
pub(crate) async fn append(
    store: &dyn Store,
    room: RoomId,
    after: BucketHeader,
    marks_upto: Seq,
    rows: &[Row],
) {
    let last = after.last_seq + rows.len() as u64;
    let append = Append {
        room,
        epoch: after.epoch,
        expected_last: after.last_seq,
        write_id: header(after.epoch, last, 0).write_id,
        marks_upto,
        member_seq: rows.iter().rfind(|row| row.changes_room()).map_or(after.member_seq, |row| row.seq),
        rows: rows.to_vec(),
        derived: DerivedUpdates::default(),
    };
    assert!(matches!(store.append(&append).await, Ok(CasOutcome::Applied(_))), "nobody else writes");
}

async fn write_square(store: &dyn Store) {
    let (rows, second) = (square(), header(2, 5, 2));
    assert_eq!(store.create_bucket(SQUARE, 0, header(1, 0, 0)).await, Ok(CasOutcome::Applied(())));
    append(store, SQUARE, header(1, 0, 0), 0, &rows[..5]).await;
    let taken = store.take_over(SQUARE, 0, 1, Some(5), 2, second.owner).await;
    assert_eq!(taken, Ok(CasOutcome::Applied(())));
    append(store, SQUARE, second, 5, &rows[5..]).await;
    for invite in invites() {
        store.create_invite(&InviteRecord { uses: 0, revoked: false, ..invite }).await.unwrap();
    }
    let derived = DerivedUpdates {
        room: None,
        members: members(),
        deletions: vec![DeletionRecord { target: 5, by: 8 }],
        invites: vec![(LINK, 2)],
        marks: marks(),
        ..DerivedUpdates::default()
    };
    store.put_derived(SQUARE, &derived).await.unwrap();
    assert_eq!(store.revoke_invite(SQUARE, WITHDRAWN).await, Ok(true));
    let erased = rows.iter().filter(|row| row.seq == ERASED).cloned().collect::<Vec<_>>();
    assert_eq!(store.erase(SQUARE, &erased).await, Ok(true));
}

async fn write_archive(store: &dyn Store) {
    let full = header(3, BUCKET_ROWS, 2);
    for bucket in [0, 1] {
        assert_eq!(store.create_bucket(ARCHIVE, bucket, full).await, Ok(CasOutcome::Applied(())));
    }
    append(store, ARCHIVE, full, BUCKET_ROWS, &archive()).await;
    store.set_oldest_bucket(ARCHIVE, 1).await.unwrap();
    store.empty_bucket(ARCHIVE, 0, NOW).await.unwrap();
}

/// Writes small messages, which the embedded store buffers.
pub(crate) async fn write_recent(store: &dyn Store) {
    assert_eq!(store.create_bucket(RECENT, 0, header(1, 0, 0)).await, Ok(CasOutcome::Applied(())));
    append(store, RECENT, header(1, 0, 0), 0, &recent()).await;
}

fn recent() -> Vec<Row> {
    (1..=2).map(|seq| row(seq, 1, (TAB, seq, ADA), "message", r#"{"text":"small"}"#)).collect()
}

/// Checks what [`write_recent`] has written, and claims the room.
pub(crate) async fn assert_recent(store: &dyn Store) {
    assert_eq!(store.rows_after(RECENT, 0, Seq::MAX, 100).await.unwrap(), recent());
    assert_eq!(store.writer_mark(RECENT, TAB).await, Ok(Some(WriterMark { writer: TAB, n: 2, seq: 2 })));
    let owner = owner_of(store, RECENT).await;
    assert_eq!((owner.head(), owner.epoch()), (2, 2));
}

async fn write_people(store: &dyn Store) {
    for account in accounts() {
        assert_eq!(
            store.create_user(&UserRecord { state: AccountState::Active, ..account }).await,
            Ok(NewUser::Created)
        );
    }
    assert_eq!(store.change_state(BOB, AccountState::Active, AccountState::Disabled).await, Ok(true));
    assert_eq!(store.erase_profile(CYD).await, Ok(true));
    store.block(ADA, BOB).await.unwrap();
    for sign_in in sign_ins() {
        store.create_sign_in(&sign_in).await.unwrap();
    }
    let ticket = Ticket { user: ADA, device: LAPTOP, expires_at: NOW + 60_000 };
    store.put_ticket(TICKET, ticket).await.unwrap();
    for key in keys() {
        store.put_signing_key(&key).await.unwrap();
    }
    assert_eq!(store.put_read_mark(ADA, SQUARE, 7).await, Ok(7));
    store.put_last_seen(ADA, NOW).await.unwrap();
}

/// Checks everything that [`write`] has written.
pub(crate) async fn assert_read(store: &dyn Store) {
    let mut rows = square();
    for row in rows.iter_mut().filter(|row| row.seq == ERASED) {
        *row = row.erased();
    }
    assert_eq!(store.rows_after(SQUARE, 0, Seq::MAX, 100).await.unwrap(), rows);
    assert_eq!(store.rows_after(ARCHIVE, 0, Seq::MAX, 100).await.unwrap(), archive());
    assert_eq!(store.rows_before(ARCHIVE, Seq::MAX, 100).await.unwrap(), archive());
    for (room, bucket, header) in newest_buckets() {
        assert_eq!(store.bucket_header(room, bucket).await, Ok(Some(header)), "bucket {bucket} of {room}");
    }
    assert_eq!(store.heads(&[SQUARE, ARCHIVE, DIRECT]).await.unwrap(), [10, BUCKET_ROWS + 3, 0]);
    assert_eq!(
        store.retention_state(ARCHIVE).await,
        Ok(RetentionState { oldest: 1, emptied: 1, expired: 0 })
    );
    assert_eq!(store.retention_policy(ARCHIVE).await, Ok(Some(POLICY)));
    assert_eq!(store.retention_policy(DIRECT).await, Ok(None));
    assert_eq!(store.writer_marks(SQUARE, None, 10).await.unwrap(), marks());
    assert_eq!(store.deletions(SQUARE, 1, 10).await.unwrap(), [DeletionRecord { target: 5, by: 8 }]);

    let all = rooms();
    assert_eq!(store.all_rooms(None, all.len()).await.unwrap().items, all);
    assert_eq!(store.search_rooms("arch", None, 10).await.unwrap().items, all[1..2]);
    assert_eq!(store.search_rooms("ALL THÄT", None, 10).await.unwrap().items, all[1..2], "by its topic");
    assert_eq!(store.members(SQUARE, None, None, 10).await.unwrap().items, members());
    let adas = store.rooms_of(ADA, None, 10).await.unwrap().items;
    assert_eq!((adas.len(), &adas[0].room, adas[0].member.role), (1, &all[0], Role::Owner));
    for invite in invites() {
        assert_eq!(store.invite(SQUARE, invite.invite).await.unwrap().as_ref(), Some(&invite));
        assert_eq!(store.invite_by_secret(SQUARE, invite.secret_hash).await, Ok(Some(invite)));
    }
    assert_people(store).await;
    assert_eq!(store.audit(None, 10).await.unwrap().items, acts());
}

async fn assert_people(store: &dyn Store) {
    for account in accounts() {
        assert_eq!(store.user_by_name(&account.name.to_uppercase()).await, Ok(Some(account.clone())));
        assert_eq!(store.user(account.user).await, Ok(Some(account)));
    }
    assert_eq!(store.blocked_by(ADA).await.unwrap(), [BOB]);
    assert_eq!(store.sign_ins(ADA).await.unwrap(), sign_ins());
    assert_eq!(store.signing_keys().await.unwrap(), keys());
    assert_eq!(store.read_marks(ADA, &[SQUARE, ARCHIVE]).await.unwrap(), [7, 0]);
    assert_eq!(store.last_seen(&[ADA, BOB]).await.unwrap(), [Some(NOW), None]);
}

/// Continues with the data: claims and appends, and changes everything that can change.
pub(crate) async fn go_on(store: &dyn Store) {
    for (room, _, before) in newest_buckets() {
        let owner = owner_of(store, room).await;
        assert_eq!((owner.head(), owner.epoch()), (before.last_seq, before.epoch + 1), "{room}");
        let next = row(owner.head() + 1, owner.epoch(), (PHONE, 4, CYD), "message", r#"{"text":"on"}"#);
        let member = MemberRecord { changed_seq: next.seq, ..MemberRecord::non_member(CYD) };
        let record = store.room(room).await.unwrap().map(|room| RoomRecord { applied_seq: next.seq, ..room });
        let derived = DerivedUpdates { room: record, members: vec![member], ..DerivedUpdates::default() };
        let batch = AppendBatch { rows: vec![next.clone()], write_id: 1, derived };
        let AppendResult::Committed(owner) = owner.append(store, batch).await else {
            panic!("not committed")
        };
        let last = store.rows_before(room, Seq::MAX, 1).await.unwrap();
        let next = Row { counts: Some(owner.counts()), ..next };
        assert_eq!((&last[..], owner.head()), (&[next][..], before.last_seq + 1));
        assert_eq!(store.member(room, CYD).await, Ok(Some(member)), "newer than the row that was there");
    }
    let erased = store.rows_after(SQUARE, 8, 9, 1).await.unwrap();
    assert_eq!(store.erase(SQUARE, &erased).await, Ok(true));
    let next = TokenFamily { current: [0xc3; 32], previous: Some([0xc1; 32]), rotated_at: NOW + 10 };
    assert_eq!(
        store.rotate_tokens(LAPTOP, [0xc1; 32], next, next.rotated_at, NOW + 2_000_000).await,
        Ok(true)
    );
    assert_eq!(store.end_sign_in(TABLET).await, Ok(true));
    assert_eq!(store.take_ticket(TICKET, NOW).await.unwrap().map(|ticket| ticket.device), Some(LAPTOP));
    assert_eq!(store.put_read_mark(ADA, SQUARE, 3).await, Ok(7), "marks only move forward");
    assert_eq!(store.put_read_mark(ADA, SQUARE, 11).await, Ok(11));
    let taken = UserRecord { user: DAN, email: None, ..accounts()[0].clone() };
    assert_eq!(store.create_user(&taken).await, Ok(NewUser::NameTaken));
}
