//! Some of everything that release `a36f68c` stores beyond [`contents`](crate::formats::contents), with users and a room of its own.

use protocol::{
    DeviceId, FileId, Millis, RoomId, Seq, UserId, WriterId,
    entry::{Durability, HistoryAccess, Visibility},
};
use rookery_store::{
    Store,
    rules::{
        owner::{AppendBatch, AppendResult},
        reading::{
            openings::{OpenedTo, Opening},
            pins,
            shown_files::is_shown,
        },
    },
    traits::{
        accounts::{AccountKind, AccountState, NewUser, UserRecord},
        emails::{DIGEST_NEVER, Digest, DigestChoice, EmailConfirmation, LinkPurpose, MailLink},
        files::{
            Dimensions, FileCheck, FileContent, FileOwner, FilePurpose, FileRecord, FileSpace, FileState,
            FileUse, PictureInfo, SharedContent,
        },
        log::{CasOutcome, MessageCounts, Row},
        members::{DerivedUpdates, Mention, RoomRecord},
        notifications::{
            NotificationLevel, NotificationSettings, PushSubscription, QuietHours, RoomNotifications,
            SERVER_KEYS, UserNotifications,
        },
        people::{Report, SERVER_REPORTS, StatusText},
        threads::{FollowedThread, Participants, ThreadEntry},
    },
};

use crate::{
    formats::contents::{NOW, append, header, row},
    support::owner_of,
};

const FAY: UserId = UserId::from_u128(0xfa10_0000_0000_0000_0000_0000_0000_0006);
const GUS: UserId = UserId::from_u128(0x6a50_0000_0000_0000_0000_0000_0000_0007);
const HAL: UserId = UserId::from_u128(0x4a10_0000_0000_0000_0000_0000_0000_0008);

const TAB: WriterId = WriterId::from_u128(0x7ab0_0000_0000_0000_0000_0000_0000_0003);
const LAPTOP: DeviceId = DeviceId::from_u128(0xd300_0000_0000_0000_0000_0000_0000_0003);

/// Has a thread, a file, a pin and a picture, and was opened to more readers twice.
const GARDEN: RoomId = RoomId::from_u128(0x6f00_0000_0000_0000_0000_0000_0000_0006);
/// Other rooms, of which only the notification settings are stored.
const MUTED: RoomId = RoomId::from_u128(0x7a00_0000_0000_0000_0000_0000_0000_0007);
const SILENT: RoomId = RoomId::from_u128(0x8b00_0000_0000_0000_0000_0000_0000_0008);
const QUIET: RoomId = RoomId::from_u128(0x9c00_0000_0000_0000_0000_0000_0000_0009);

const PHOTO: FileId = FileId::from_u128(0xf100_0000_0000_0000_0000_0000_0000_0001);
const PORTRAIT: FileId = FileId::from_u128(0xf200_0000_0000_0000_0000_0000_0000_0002);
const BANNER: FileId = FileId::from_u128(0xf300_0000_0000_0000_0000_0000_0000_0003);
const UNFINISHED: FileId = FileId::from_u128(0x1400_0000_0000_0000_0000_0000_0000_0004);
const INFECTED: FileId = FileId::from_u128(0x2500_0000_0000_0000_0000_0000_0000_0005);
const REMOVED: FileId = FileId::from_u128(0x3600_0000_0000_0000_0000_0000_0000_0006);
const SOUND: FileId = FileId::from_u128(0x4700_0000_0000_0000_0000_0000_0000_0007);
/// Of the bytes that [`PHOTO`] and [`BANNER`] share.
const HASH: [u8; 32] = [0xa5; 32];
const CHECK_AT: Millis = NOW + 86_400_000;

/// The names of the keys that all servers share. Here each name is also the key.
const KEYS: [&str; 2] = ["push", "files"];

/// The message that began the thread.
const ROOT: Seq = 2;
const PINS: Seq = 7;

/// The log of [`GARDEN`].
fn garden() -> Vec<Row> {
    let (server, tab) = ((WriterId::from_u128(0), 0, FAY), |n| (TAB, n, FAY));
    let mentions = format!(r#"{{"text":"@gus @room","mentions":{{"users":["{GUS}"],"room":true}}}}"#);
    let shows = format!(r#"{{"text":"","files":[{{"id":"{PHOTO}"}}]}}"#);
    let rows = [
        (0, row(1, 1, server, "room", r#"{"created":true,"name":"Garden"}"#)),
        (1, row(ROOT, 1, tab(1), "message", &mentions)),
        (1, Row { target: Some(ROOT), ..row(3, 1, tab(2), "reply", r#"{"text":"aside","thread":true}"#) }),
        (2, row(4, 1, tab(3), "message", &shows)),
        (2, row(5, 1, server, "room", r#"{"history":"all"}"#)),
        (2, row(6, 1, server, "room", r#"{"visibility":"public"}"#)),
        (
            2,
            row(
                PINS,
                1,
                (pins::writer(0), 1, FAY),
                protocol::moderation::PINS,
                r#"{"pins":[2],"changed":2}"#,
            ),
        ),
    ];
    let counted = |(messages, row): (u64, Row)| {
        let room_mentions = u64::from(row.seq >= ROOT);
        Row { counts: Some(MessageCounts { messages, room_mentions }), ..row }
    };
    rows.map(counted).into()
}

fn room() -> RoomRecord {
    RoomRecord {
        room: GARDEN,
        visibility: Visibility::Public,
        durability: Durability::Durable,
        history: HistoryAccess::All,
        name: "Garden".to_owned(),
        topic: "Größere Beete".to_owned(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: NOW,
        created_by: FAY,
        joined: 1,
        deleted: false,
        applied_seq: 6,
        avatar: Some(BANNER),
        encryption: None,
    }
}

const OPENINGS: [Opening; 2] =
    [Opening { seq: 5, to: OpenedTo::Members }, Opening { seq: 6, to: OpenedTo::Public }];
const REPLY: ThreadEntry = ThreadEntry { root: ROOT, seq: 3 };

fn participants() -> Vec<Participants> {
    vec![Participants {
        root: ROOT,
        seq: REPLY.seq,
        at: 1,
        author: FAY,
        mentioned: vec![GUS],
        marks_read: true,
    }]
}

fn fay() -> UserRecord {
    UserRecord {
        user: FAY,
        name: "fay".to_owned(),
        display_name: "Dr. Zoë Fay".to_owned(),
        full_name: None,
        email: Some("Fay@bücher.example".to_owned()),
        colour: "#123456".to_owned(),
        password_hash: "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHQ$aGFzaA".to_owned(),
        kind: AccountKind::Member,
        protected: false,
        state: AccountState::Active,
        created_at: NOW,
        avatar: Some(PORTRAIT),
    }
}

/// For [`FAY`] and [`GUS`].
fn status_texts() -> [StatusText; 2] {
    [
        StatusText { text: "At the coast 🐦".to_owned(), until: Some(NOW + 1_000) },
        StatusText { text: "It's late".to_owned(), until: None },
    ]
}

fn report() -> Report {
    let (reason, text) = ("too loud".to_owned(), "@gus @room".to_owned());
    Report { room: GARDEN, seq: ROOT, reporter: GUS, author: FAY, at: NOW, reason, text }
}

fn notification_settings() -> NotificationSettings {
    let chosen = |level, muted_until| RoomNotifications { level, muted_until };
    NotificationSettings {
        user: UserNotifications {
            quiet: QuietHours { from: 1_320, until: 420, utc_offset: -300 },
            shows_text: true,
        },
        rooms: vec![
            (GARDEN, chosen(Some(NotificationLevel::All), 0)),
            (MUTED, chosen(None, NOW + 1_000)),
            (SILENT, chosen(Some(NotificationLevel::Nothing), 0)),
            (QUIET, chosen(Some(NotificationLevel::Mentions), 0)),
        ],
    }
}

fn subscription() -> PushSubscription {
    PushSubscription {
        id: [0x1d; 16],
        user: FAY,
        device: LAPTOP,
        endpoint: "https://push.example/send/1".to_owned(),
        public_key: vec![4; 65],
        secret: vec![0x5e; 16],
        created_at: NOW,
    }
}

fn mail_links() -> [([u8; 32], MailLink); 2] {
    let link = |purpose| MailLink {
        user: FAY,
        purpose,
        email: "fay@example.org".to_owned(),
        account_state: [0xac; 32],
        expires_at: NOW + 1_000,
    };
    [([0x61; 32], link(LinkPurpose::ConfirmEmail)), ([0x62; 32], link(LinkPurpose::ResetPassword))]
}

fn digests() -> [Digest; 3] {
    let digest = |user, choice, next_at| Digest { user, choice, secret: [0xd1; 16], next_at };
    [
        digest(FAY, DigestChoice::Messages, NOW),
        digest(GUS, DigestChoice::Rooms, NOW + 1_000),
        digest(HAL, DigestChoice::Off, DIGEST_NEVER),
    ]
}

/// Files of every purpose and in every state.
fn files() -> [FileRecord; 7] {
    let picture = FileContent {
        key: PHOTO,
        hash: HASH,
        media_type: "image/jpeg".to_owned(),
        dimensions: Some(Dimensions { width: 4_000, height: 3_000 }),
        picture: Some(PictureInfo {
            preview: "1QcSHQRn".to_owned(),
            has_small: true,
            has_large: false,
            is_animated: None,
        }),
        duration_ms: None,
    };
    let sound = FileContent {
        key: SOUND,
        hash: [0xa6; 32],
        media_type: "audio/mp4".to_owned(),
        dimensions: None,
        picture: None,
        duration_ms: Some(1_500),
    };
    let file = |file, state| FileRecord {
        file,
        purpose: FilePurpose::Message,
        room: GARDEN,
        user: FAY,
        name: "plän's.jpg".to_owned(),
        size: 1_000,
        created_at: NOW,
        state,
        busy_until: 0,
        version: 1,
    };
    let portrait = FileState::Ready(FileContent { key: PORTRAIT, hash: [0xa7; 32], ..picture.clone() });
    let refused = FileState::Refused { code: "virus".to_owned(), message: "It's \"bad\"".to_owned() };
    [
        file(PHOTO, FileState::Ready(picture.clone())),
        FileRecord {
            purpose: FilePurpose::UserAvatar,
            room: RoomId::from_u128(0),
            ..file(PORTRAIT, portrait)
        },
        FileRecord { purpose: FilePurpose::RoomAvatar, ..file(BANNER, FileState::Ready(picture)) },
        FileRecord { busy_until: NOW + 1_000, ..file(UNFINISHED, FileState::Receiving) },
        file(INFECTED, refused),
        file(REMOVED, FileState::Removed(None)),
        file(SOUND, FileState::Removed(Some(sound))),
    ]
}

/// Writes everything.
pub(crate) async fn write(store: &dyn Store) {
    write_garden(store).await;
    write_people(store).await;
    for file in files() {
        store.create_file(&file, CHECK_AT).await.unwrap();
    }
    for file in [PHOTO, BANNER] {
        store.share_content(HASH, file, PHOTO).await.unwrap();
    }
}

async fn write_garden(store: &dyn Store) {
    assert_eq!(store.create_bucket(GARDEN, 0, header(1, 0, 0)).await, Ok(CasOutcome::Applied(())));
    append(store, GARDEN, header(1, 0, 0), 0, &garden()).await;
    let derived = DerivedUpdates {
        room: Some(room()),
        mentions: vec![Mention::by_name(GUS, ROOT)],
        thread_entries: vec![REPLY],
        participants: participants(),
        file_uses: vec![FileUse { file: PHOTO, seq: 4 }],
        openings: OPENINGS.into(),
        ..DerivedUpdates::default()
    };
    store.put_derived(GARDEN, &derived).await.unwrap();
    pins::set_position(store, GARDEN, PINS).await.unwrap();
    store.follow_thread(GUS, GARDEN, ROOT, false, NOW).await.unwrap();
    store.put_thread_mark(FAY, GARDEN, ROOT, REPLY.seq).await.unwrap();
    for to in [GARDEN, SERVER_REPORTS] {
        store.put_report(to, &report()).await.unwrap();
    }
}

async fn write_people(store: &dyn Store) {
    let new = UserRecord { email: None, avatar: None, ..fay() };
    assert_eq!(store.create_user(&new).await, Ok(NewUser::Created));
    assert_eq!(store.set_avatar(FAY, Some(PORTRAIT)).await, Ok(None));
    assert_eq!(store.confirm_email(FAY, &fay().email.unwrap()).await, Ok(EmailConfirmation::Confirmed));
    for (user, status) in [FAY, GUS].into_iter().zip(status_texts()) {
        store.set_status_text(user, Some(&status)).await.unwrap();
    }
    let settings = notification_settings();
    store.set_user_notifications(FAY, settings.user).await.unwrap();
    for (room, chosen) in settings.rooms {
        store.set_room_notifications(FAY, room, chosen).await.unwrap();
    }
    store.put_push_subscription(&subscription()).await.unwrap();
    for name in KEYS {
        assert_eq!(store.replace_server_key(name, None, name.as_bytes()).await, Ok(true));
    }
    for (hash, link) in mail_links() {
        store.put_mail_link(hash, &link).await.unwrap();
    }
    for digest in digests() {
        store.put_digest(&digest).await.unwrap();
    }
}

/// Checks everything that [`write`] has written.
pub(crate) async fn assert_read(store: &dyn Store) {
    assert_garden(store).await;
    assert_people(store).await;
    assert_files(store).await;
}

async fn assert_garden(store: &dyn Store) {
    assert_eq!(store.rows_after(GARDEN, 0, Seq::MAX, 100).await.unwrap(), garden());
    assert_eq!(store.search_rooms("GRÖSSERE", None, 10).await.unwrap().items, [room()]);
    assert_eq!(store.openings(GARDEN).await.unwrap(), OPENINGS);
    assert_eq!(pins::read(store, GARDEN).await.unwrap(), [ROOT]);
    assert_eq!(store.mentions(GUS).await.unwrap(), [(GARDEN, Mention::by_name(GUS, ROOT))]);
    assert_eq!(store.thread_entries(GARDEN, 1, PINS, 10).await.unwrap(), [REPLY]);
    assert_eq!(store.thread_followers(GARDEN, ROOT).await.unwrap(), [FAY]);
    let thread = |following, read| FollowedThread { room: GARDEN, root: ROOT, following, read };
    assert_eq!(store.threads_in(FAY, GARDEN).await.unwrap(), [thread(Some(true), REPLY.seq)]);
    assert_eq!(store.threads_in(GUS, GARDEN).await.unwrap(), [thread(Some(false), 0)]);
    for to in [GARDEN, SERVER_REPORTS] {
        assert_eq!(store.reports(to, None, 10).await.unwrap().items, [report()]);
    }
}

async fn assert_people(store: &dyn Store) {
    assert_eq!(store.users_by_prefix("ZOE", None, 10).await.unwrap().items, [fay()]);
    assert_eq!(store.user_by_email("fay@xn--bcher-kva.example").await, Ok(Some(fay())));
    assert_eq!(store.status_texts(&[FAY, GUS]).await.unwrap(), status_texts().map(Some));
    assert_eq!(store.notification_settings(FAY).await, Ok(notification_settings()));
    assert_eq!(store.notified_of_all(GARDEN).await.unwrap(), [FAY]);
    assert_eq!(store.push_subscriptions(FAY).await.unwrap(), [subscription()]);
    for name in KEYS {
        assert!(SERVER_KEYS.contains(&name), "{name}");
        assert_eq!(store.server_key(name).await, Ok(Some(name.into())));
    }
    for (hash, link) in mail_links() {
        assert_eq!(store.mail_link(hash, NOW).await, Ok(Some(link)));
    }
    for digest in digests() {
        assert_eq!(store.digest(digest.user).await, Ok(Some(digest)));
    }
    assert_eq!(store.due_digests(NOW, NOW + 1_000, None, 10).await.unwrap(), digests()[..1]);
}

async fn assert_files(store: &dyn Store) {
    assert_eq!(store.files(&files().map(|file| file.file)).await.unwrap(), files().map(Some));
    assert_eq!(store.file_space(FileOwner::User(FAY)).await, Ok(FileSpace { files: 7, bytes: 7_000 }));
    assert_eq!(store.file_space(FileOwner::Room(GARDEN)).await, Ok(FileSpace { files: 6, bytes: 6_000 }));
    assert_eq!(store.file_uses(GARDEN, PHOTO).await.unwrap(), [4]);
    assert_eq!(store.files_in_bucket(GARDEN, 0).await.unwrap(), [PHOTO]);
    let checks = store.due_file_checks(CHECK_AT, 100).await.unwrap();
    for file in files() {
        let is_used = [PHOTO, PORTRAIT, BANNER].contains(&file.file);
        assert_eq!(is_shown(store, &file).await, Ok(is_used), "{}", file.file);
        assert!(checks.contains(&FileCheck { at: CHECK_AT, subject: file.file.as_u128() }), "{}", file.file);
    }
}

/// Continues with the data: where an order or a condition decides, the old rows take part in it.
pub(crate) async fn go_on(store: &dyn Store) {
    let owner = owner_of(store, GARDEN).await;
    let next = row(PINS + 1, owner.epoch(), (TAB, 4, FAY), "message", r#"{"text":"on"}"#);
    let batch = AppendBatch { rows: vec![next], write_id: 1, derived: DerivedUpdates::default() };
    let AppendResult::Committed(owner) = owner.append(store, batch).await else { panic!("not committed") };
    assert_eq!(owner.counts(), MessageCounts { messages: 3, room_mentions: 1 });

    store.delete_mentions(GUS, GARDEN, ROOT).await.unwrap();
    assert_eq!(store.mentions(GUS).await, Ok(Vec::new()));
    let again = DerivedUpdates { participants: participants(), ..DerivedUpdates::default() };
    store.put_derived(GARDEN, &again).await.unwrap();
    assert_eq!(store.thread_followers(GARDEN, ROOT).await.unwrap(), [FAY], "he has stopped following");
    store.follow_thread(GUS, GARDEN, ROOT, true, NOW + 1).await.unwrap();
    assert_eq!(store.thread_of(GUS, GARDEN, ROOT).await.unwrap().following, Some(true));

    let [photo, _, _, unfinished, ..] = files();
    assert_eq!(store.change_file(&FileRecord { size: 10, ..unfinished }).await, Ok(true));
    assert_eq!(store.file_space(FileOwner::User(FAY)).await.unwrap().bytes, 6_010);
    let shared = SharedContent { key: PHOTO, others: vec![PHOTO, BANNER] };
    assert_eq!(store.share_content(HASH, UNFINISHED, UNFINISHED).await, Ok(shared));
    assert_eq!(store.release_content(HASH, PHOTO, PHOTO).await, Ok(Vec::new()), "others use the bytes");
    store.delete_file(&photo).await.unwrap();
    assert_eq!(store.file_uses(GARDEN, PHOTO).await, Ok(Vec::new()));

    assert_eq!(store.take_mail_link(mail_links()[0].0).await, Ok(true));
    assert_eq!(store.claim_digest(FAY, NOW, NOW + 1_000).await, Ok(true));
    assert_eq!(store.replace_server_key(KEYS[0], Some(KEYS[0].as_bytes()), b"next").await, Ok(true));
}
