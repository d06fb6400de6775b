//! Copying between stores, in both directions.

use std::sync::Arc;

use async_trait::async_trait;
use protocol::{Body, DeviceId, FileId, InviteId, Kind, RoomId, UserId, entry::Role, moderation::PINS};
use rookery_store::{
    Store, StoreError,
    rules::{
        reading::pins,
        recovery::copy::{CopyReport, Progress, copy},
    },
    traits::{
        accounts::{AccountState, SERVER_INVITES, SignIn, SigningKey, TokenFamily, UserRecord},
        audit::AuditRecord,
        emails::{Digest, DigestChoice},
        files::{FileRecord, FileState},
        log::BUCKET_ROWS,
        members::{DeletionRecord, DerivedUpdates, InviteRecord, MemberRecord, MemberState, RoomRecord},
        notifications::{
            NotificationLevel, PUSH_KEY, PushSubscription, QuietHours, RoomNotifications, UserNotifications,
        },
        people::{Report, SERVER_REPORTS, StatusText},
    },
};
use rookery_test_support::Random;

use crate::{
    contract::{
        check::all_rows,
        files::{content, file},
        ownership::{is_copied, one_of_each},
        stores::memory,
    },
    support::{ALICE, BOB, ROOM, TAB, account, batch, claimed, committed, fill, message, record},
};

const PICTURE: FileId = FileId::from_u128(77);
const QUIET: RoomId = RoomId::from_u128(0xb1);

/// Records the progress.
#[derive(Default)]
struct Told(Vec<(RoomId, u64)>);

#[async_trait]
impl Progress for Told {
    async fn room(&mut self, room: RoomId, entries: u64) {
        self.0.push((room, entries));
    }
}

fn disabled_bob() -> UserRecord {
    UserRecord { state: AccountState::Disabled, avatar: Some(PICTURE), ..account(BOB, "bob") }
}

fn picture() -> FileRecord {
    FileRecord { state: FileState::Ready(content(PICTURE)), ..file(PICTURE, BOB) }
}

fn act(at: u64) -> AuditRecord {
    let (action, subject, detail) = ("account.created".to_owned(), "bob".to_owned(), format!("{at}"));
    AuditRecord { at, actor: Some(ALICE), action, subject, address: None, detail }
}

fn away() -> StatusText {
    StatusText { text: "away".to_owned(), until: Some(7) }
}

fn report() -> Report {
    let (reason, text) = ("spam".to_owned(), "Buy!".to_owned());
    Report { room: ROOM, seq: 7, reporter: BOB, author: ALICE, at: 9, reason, text }
}

/// Writes some of everything. The log has two buckets and two epochs.
fn digest() -> Digest {
    Digest { user: ALICE, choice: DigestChoice::Messages, secret: [8; 16], next_at: 77 }
}

async fn furnish(store: &Arc<dyn Store>) {
    let mut random = Random(7);
    for user in [account(ALICE, "alice"), disabled_bob()] {
        store.create_user(&user).await.unwrap();
    }
    store.confirm_email(ALICE, "alice@example.org").await.unwrap();
    store.put_digest(&digest()).await.unwrap();
    store.block(ALICE, BOB).await.unwrap();
    store.replace_stranger_counts(ALICE, None, "{}").await.unwrap();
    store.set_status_text(BOB, Some(&away())).await.unwrap();
    store.change_preferences(BOB, &[("order".to_owned(), Some("[2,1]".to_owned()))].into()).await.unwrap();
    for (_, key) in one_of_each() {
        store.replace_document(key, None, key.kind, None).await.unwrap();
    }
    store.create_file(&picture(), 90).await.unwrap();
    store.share_content([7; 32], PICTURE, PICTURE).await.unwrap();
    store.create_file(&file(FileId::from_u128(78), ALICE), 90).await.unwrap();
    store.set_avatar(BOB, Some(PICTURE)).await.unwrap();
    store.put_report(SERVER_REPORTS, &report()).await.unwrap();
    store.put_report(ROOM, &report()).await.unwrap();
    let tokens = TokenFamily { current: [1; 32], previous: Some([2; 32]), rotated_at: 5 };
    let (device, label) = (DeviceId::from_u128(9), "Firefox".to_owned());
    let sign_in =
        SignIn { device, user: ALICE, label, created_at: 1, last_used_at: 2, expires_at: 900, tokens };
    store.create_sign_in(&sign_in).await.unwrap();
    store.put_last_seen(ALICE, 50).await.unwrap();
    let key = SigningKey { key_id: "k".to_owned(), private: vec![1, 2], created_at: 3 };
    store.put_signing_key(&key).await.unwrap();
    furnish_notifications(store).await;
    for at in 1..=5 {
        store.record(&act(at)).await.unwrap();
    }
    let owner = claimed(&**store, ROOM, &mut random).await.ownership;
    let owner = fill(&**store, owner, BUCKET_ROWS - 3, &mut random).await;
    drop(owner);
    let owner = claimed(&**store, ROOM, &mut random).await.ownership;
    let mut deletion = message(owner.head() + 1, owner.epoch(), owner.head() + 1);
    (deletion.kind, deletion.target) = (Kind::Deletion, Some(5));
    let owner = committed(owner.append(&**store, batch(vec![deletion], &mut random)).await);
    let mut pin = message(owner.head() + 1, owner.epoch(), owner.head() + 1);
    let (pinned, body) = (pin.seq, r#"{"pins":[7],"changed":7}"#.to_owned());
    (pin.kind, pin.body) = (Kind::from_name(PINS), Some(Body::from_stored(body).unwrap()));
    let owner = committed(owner.append(&**store, batch(vec![pin], &mut random)).await);
    pins::set_position(&**store, ROOM, pinned).await.unwrap();
    fill(&**store, owner, 39, &mut random).await;
    let member = |user, role| MemberRecord {
        state: MemberState::Joined,
        role,
        joined_seq: 1,
        changed_seq: 1,
        ..MemberRecord::non_member(user)
    };
    let invite = InviteRecord {
        invite: InviteId::from_u128(4),
        room: ROOM,
        secret_hash: [8; 32],
        created_by: ALICE,
        created_at: 10,
        expires_at: 1_000,
        max_uses: Some(3),
        uses: 0,
        revoked: false,
    };
    store.create_invite(&invite).await.unwrap();
    let to_server = InviteRecord { room: SERVER_INVITES, ..invite.clone() };
    store.create_invite(&to_server).await.unwrap();
    let used = DerivedUpdates { invites: vec![(invite.invite, 1)], ..DerivedUpdates::default() };
    store.put_derived(SERVER_INVITES, &used).await.unwrap();
    let room = RoomRecord { joined: 2, ..record(ROOM, "Den") };
    let members = vec![member(ALICE, Role::Owner), member(BOB, Role::Member)];
    let invites = vec![(invite.invite, 2)];
    let derived = DerivedUpdates { room: Some(room), members, invites, ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    store.put_read_mark(BOB, ROOM, 12).await.unwrap();
    let quiet = DerivedUpdates { room: Some(record(QUIET, "quiet")), ..DerivedUpdates::default() };
    store.put_derived(QUIET, &quiet).await.unwrap();
}

const TEXT: UserNotifications =
    UserNotifications { quiet: QuietHours { from: 0, until: 60, utc_offset: 0 }, shows_text: true };
const MUTED: RoomNotifications = RoomNotifications { level: Some(NotificationLevel::All), muted_until: 9 };

fn subscription() -> PushSubscription {
    PushSubscription {
        id: [3; 16],
        user: ALICE,
        device: DeviceId::from_u128(9),
        endpoint: "https://push.example/3".to_owned(),
        public_key: vec![4; 65],
        secret: vec![5; 16],
        created_at: 6,
    }
}

async fn furnish_notifications(store: &Arc<dyn Store>) {
    store.set_user_notifications(ALICE, TEXT).await.unwrap();
    store.set_room_notifications(ALICE, ROOM, MUTED).await.unwrap();
    store.put_push_subscription(&subscription()).await.unwrap();
    assert!(store.replace_server_key(PUSH_KEY, None, b"key").await.unwrap());
}

async fn assert_furnished(store: &Arc<dyn Store>) {
    assert_eq!(store.user(BOB).await.unwrap(), Some(disabled_bob()));
    assert_eq!(store.user_by_name("alice").await.unwrap(), Some(account(ALICE, "alice")));
    let by_email = async |email: &str| store.user_by_email(email).await.unwrap().map(|user| user.user);
    assert_eq!(by_email("alice@example.org").await, Some(ALICE));
    assert_eq!(by_email("bob@example.org").await, None, "not confirmed");
    assert_eq!(store.digest(ALICE).await.unwrap(), Some(digest()));
    assert_eq!(store.files(&[PICTURE]).await.unwrap(), [Some(picture())]);
    assert_eq!(store.release_content([7; 32], PICTURE, PICTURE).await.unwrap(), [PICTURE]);
    assert_eq!(store.blocked_by(ALICE).await.unwrap(), [BOB]);
    assert_eq!(store.stranger_counts(ALICE).await.unwrap().as_deref(), Some("{}"));
    assert_eq!(store.status_texts(&[BOB]).await.unwrap(), [Some(away())]);
    assert_eq!(store.preferences(BOB).await.unwrap(), [("order".to_owned(), "[2,1]".to_owned())].into());
    for (_, key) in one_of_each().into_iter().filter(|(kind, _)| is_copied(*kind)) {
        assert_eq!(store.document(key).await.unwrap().as_deref(), Some(key.kind));
    }
    for recipient in [SERVER_REPORTS, ROOM] {
        assert_eq!(store.reports(recipient, None, 10).await.unwrap().items, [report()]);
    }
    let sign_ins = store.sign_ins(ALICE).await.unwrap();
    assert_eq!((sign_ins.len(), sign_ins[0].tokens.previous), (1, Some([2; 32])));
    assert_eq!(store.last_seen(&[ALICE]).await.unwrap(), [Some(50)]);
    assert_eq!(store.signing_keys().await.unwrap().len(), 1);
    let notifications = store.notification_settings(ALICE).await.unwrap();
    assert_eq!((notifications.user, notifications.rooms), (TEXT, vec![(ROOM, MUTED)]));
    assert_eq!(store.notified_of_all(ROOM).await.unwrap(), [ALICE]);
    assert_eq!(store.push_subscriptions(ALICE).await.unwrap(), [subscription()]);
    assert_eq!(store.server_key(PUSH_KEY).await.unwrap(), Some(b"key".to_vec()));
    let acts = store.audit(None, 10).await.unwrap().items;
    assert_eq!(acts, [act(5), act(4), act(3), act(2), act(1)]);
    assert_eq!(store.read_marks(BOB, &[ROOM]).await.unwrap(), [12]);
    let invite = store.invite_by_secret(ROOM, [8; 32]).await.unwrap().unwrap();
    assert_eq!((invite.uses, invite.max_uses), (2, Some(3)));
    let invite = store.invite_by_secret(SERVER_INVITES, [8; 32]).await.unwrap().unwrap();
    assert_eq!((invite.uses, invite.max_uses), (1, Some(3)));
    assert_eq!(pins::read(&**store, ROOM).await.unwrap(), [7]);
    let deletions = store.deletions(ROOM, 1, 100).await.unwrap();
    assert_eq!(deletions, [DeletionRecord { target: 5, by: BUCKET_ROWS - 2 }]);
    let head = BUCKET_ROWS + 38;
    let mark = store.writer_mark(ROOM, TAB).await.unwrap().unwrap();
    assert_eq!((mark.n, mark.seq), (head, head));
    // The next owner continues at the head.
    let next = claimed(&**store, ROOM, &mut Random(99)).await;
    assert_eq!((next.ownership.head(), next.ownership.epoch()), (head, 3));
}

pub(crate) async fn there_and_back_everything_is_the_same(store: Arc<dyn Store>) {
    let (first, last) = (memory().await, memory().await);
    furnish(&first.store()).await;
    let mut told = Told::default();
    let there = copy(&*first.store(), &*store, 0, &mut told).await.unwrap();
    let counts = CopyReport {
        accounts: 2,
        sign_ins: 1,
        rooms: 2,
        entries: BUCKET_ROWS + 38,
        members: 2,
        files: 1,
        acts: 5,
        ..there
    };
    assert_eq!(there, counts);
    assert_eq!(told.0, [(ROOM, BUCKET_ROWS + 38), (QUIET, 0)]);
    let back = copy(&*store, &*last.store(), 0, &mut Told::default()).await.unwrap();
    assert_eq!(back, there, "the same counts, the same checksum");
    assert_eq!(all_rows(&*last.store(), ROOM).await, all_rows(&*first.store(), ROOM).await);
    assert_furnished(&last.store()).await;
    assert_furnished(&store).await;
}

pub(crate) async fn a_copy_goes_on_where_it_ended(store: Arc<dyn Store>) {
    let first = memory().await;
    furnish(&first.store()).await;
    let whole = copy(&*first.store(), &*store, 0, &mut Told::default()).await.unwrap();
    let owner = claimed(&*first.store(), ROOM, &mut Random(5)).await.ownership;
    fill(&*first.store(), owner, 300, &mut Random(6)).await;
    first.store().record(&act(6)).await.unwrap();
    let again = copy(&*first.store(), &*store, 0, &mut Told::default()).await.unwrap();
    assert_eq!((again.entries, again.acts), (whole.entries + 300, 6));
    assert_eq!(store.audit(None, 10).await.unwrap().items.len(), 6, "none twice");
}

pub(crate) async fn what_is_something_else_is_left_alone(store: Arc<dyn Store>) {
    let first = memory().await;
    furnish(&first.store()).await;
    let other = UserRecord { user: UserId::from_u128(77), email: None, ..account(ALICE, "alice") };
    store.create_user(&other).await.unwrap();
    let error = copy(&*first.store(), &*store, 0, &mut Told::default()).await.unwrap_err();
    assert!(matches!(&error, StoreError::Invalid(what) if what.contains("alice")), "{error}");
    assert_eq!(store.user_by_name("alice").await.unwrap(), Some(other));
}
