//! Files: their records, the bytes that they share, and the entries that show them.

use std::{sync::Arc, time::Duration};

use protocol::{Body, FileId, Kind, RoomId, Seq, UserId};
use rookery_store::{
    Store,
    rules::{
        reading::shown_files::is_shown,
        removal::{
            erasure::run_deleted,
            retention::{self, RetentionPolicy},
        },
    },
    traits::{
        files::{
            Dimensions, FileCheck, FileContent, FileOwner, FilePurpose, FileRecord, FileSpace, FileState,
            PictureInfo, SharedContent,
        },
        log::{BUCKET_ROWS, Row},
        members::{DerivedUpdates, RoomRecord},
    },
};
use rookery_test_support::Random;
use serde_json::json;

use crate::{
    contract::lagging::Lagging,
    support::{ALICE, BOB, ROOM, account, batch, committed, fill, message, owner_of, record},
};

const PLAN: FileId = FileId::from_u128(0xf1);
const PHOTO: FileId = FileId::from_u128(0xf2);
const COPY: FileId = FileId::from_u128(0xf3);
const HASH: [u8; 32] = [7; 32];

pub(crate) fn file(id: FileId, user: UserId) -> FileRecord {
    FileRecord {
        file: id,
        purpose: FilePurpose::Message,
        room: ROOM,
        user,
        name: "plän.pdf".to_owned(),
        size: 1_000,
        created_at: 5,
        state: FileState::Receiving,
        busy_until: 0,
        version: 1,
    }
}

pub(crate) fn content(key: FileId) -> FileContent {
    FileContent {
        key,
        hash: HASH,
        media_type: "image/jpeg".to_owned(),
        dimensions: Some(Dimensions { width: 4_000, height: 3_000 }),
        picture: Some(PictureInfo {
            preview: "data".to_owned(),
            has_small: true,
            has_large: false,
            is_animated: Some(true),
        }),
        duration_ms: None,
    }
}

async fn read(store: &Arc<dyn Store>, id: FileId) -> Option<FileRecord> {
    store.files(&[id]).await.unwrap().pop().unwrap()
}

pub(crate) async fn a_record_changes_only_for_those_who_know_it(store: Arc<dyn Store>) {
    let first = file(PLAN, ALICE);
    store.create_file(&first, 90).await.unwrap();
    assert_eq!(store.files(&[PHOTO, PLAN]).await.unwrap(), [None, Some(first.clone())]);
    let ready = FileRecord {
        state: FileState::Ready(content(PLAN)),
        size: 900,
        busy_until: 70,
        name: "plan".to_owned(),
        ..first.clone()
    };
    assert!(store.change_file(&ready).await.unwrap());
    let now = read(&store, PLAN).await.unwrap();
    assert_eq!(now, FileRecord { version: 2, ..ready });
    assert!(!store.change_file(&first).await.unwrap(), "it knows an older version");
    let refused = FileState::Refused { code: "virus".to_owned(), message: "It's \"bad\"".to_owned() };
    assert!(store.change_file(&FileRecord { state: refused.clone(), ..now }).await.unwrap());
    let now = read(&store, PLAN).await.unwrap();
    assert_eq!(now.state, refused);
    store.delete_file(&now).await.unwrap();
    assert_eq!(read(&store, PLAN).await, None);
    assert!(!store.change_file(&now).await.unwrap(), "it does not come back");
    assert_eq!(read(&store, PLAN).await, None);
}

pub(crate) async fn space_is_counted_for_users_and_rooms(store: Arc<dyn Store>) {
    let elsewhere = FileRecord { room: RoomId::from_u128(9), ..file(COPY, ALICE) };
    for one in [file(PLAN, ALICE), file(PHOTO, BOB), elsewhere.clone()] {
        store.create_file(&one, 90).await.unwrap();
    }
    let space = async |owner| {
        let FileSpace { files, bytes } = store.file_space(owner).await.unwrap();
        (files, bytes)
    };
    assert_eq!(space(FileOwner::User(ALICE)).await, (2, 2_000));
    assert_eq!(space(FileOwner::Room(ROOM)).await, (2, 2_000));
    assert!(store.change_file(&FileRecord { size: 10, ..file(PLAN, ALICE) }).await.unwrap());
    assert_eq!(space(FileOwner::User(ALICE)).await, (2, 1_010));
    let first = store.files_of(FileOwner::User(ALICE), None, 1).await.unwrap();
    assert_eq!(first.items, [PLAN]);
    let rest = store.files_of(FileOwner::User(ALICE), first.next.as_deref(), 1).await.unwrap();
    assert_eq!((rest.items, rest.next), (vec![COPY], None));
    store.delete_file(&elsewhere).await.unwrap();
    assert_eq!(space(FileOwner::User(ALICE)).await, (1, 10));
    assert_eq!(space(FileOwner::Room(elsewhere.room)).await, (0, 0));
    assert!(store.change_file(&FileRecord { size: 0, version: 2, ..file(PLAN, ALICE) }).await.unwrap());
    let usage = store.file_usage(FileOwner::Room(ROOM)).await.unwrap();
    assert_eq!(
        (usage.space, usage.empty, usage.unchanged),
        (FileSpace { files: 2, bytes: 1_000 }, 1, vec![PHOTO])
    );
}

pub(crate) async fn equal_bytes_are_kept_until_the_last_file_is_gone(store: Arc<dyn Store>) {
    let share = async |file, key| store.share_content(HASH, file, key).await.unwrap();
    let release = async |file, key| store.release_content(HASH, file, key).await.unwrap();
    let shared = |key, others: &[FileId]| SharedContent { key, others: others.to_vec() };
    assert_eq!(share(PLAN, PLAN).await, shared(PLAN, &[]));
    assert_eq!(share(PHOTO, PHOTO).await, shared(PLAN, &[PLAN]), "it has bytes of its own, too");
    assert_eq!(share(COPY, PLAN).await, shared(PLAN, &[PLAN, PHOTO]));
    assert_eq!(share(COPY, PLAN).await, shared(PLAN, &[PLAN, PHOTO]));
    for _ in 0..2 {
        assert_eq!(release(PLAN, PLAN).await, []);
        assert_eq!(release(PHOTO, PHOTO).await, [PHOTO]);
    }
    for _ in 0..2 {
        assert_eq!(release(COPY, PLAN).await, [PLAN]);
    }
    assert_eq!(share(PHOTO, PHOTO).await, shared(PHOTO, &[]), "the bytes of PLAN are gone");
}

/// A message or edit that shows files.
fn showing(row: Row, files: &[FileId]) -> Row {
    let files: Vec<_> = files.iter().map(|file| json!({ "id": file, "name": "plan.pdf" })).collect();
    Row { body: Some(Body::new(&json!({ "text": "Look", "files": files })).unwrap()), ..row }
}

async fn with_room(store: &Arc<dyn Store>) {
    let room = Some(record(ROOM, "Den"));
    store.put_derived(ROOM, &DerivedUpdates { room, ..DerivedUpdates::default() }).await.unwrap();
}

pub(crate) async fn a_file_is_shown_by_messages_of_its_user_until_they_are_deleted(store: Arc<dyn Store>) {
    with_room(&store).await;
    let random = &mut Random(1);
    let owner = owner_of(&*store, ROOM).await;
    let epoch = owner.epoch();
    let about = |target: Seq, kind, row: Row| Row { target: Some(target), kind, ..row };
    let rows = vec![
        showing(message(1, epoch, 1), &[PLAN, PHOTO]),
        about(1, Kind::Edit, showing(message(2, epoch, 2), &[PLAN])),
        showing(message(3, epoch, 3), &[COPY]),
    ];
    let owner = committed(owner.append(&*store, batch(rows, random)).await);
    let is_shown = async |file: &FileRecord| is_shown(&*store, file).await.unwrap();
    let (plan, photo) = (file(PLAN, ALICE), file(PHOTO, ALICE));
    assert!(is_shown(&plan).await && is_shown(&photo).await);
    assert!(!is_shown(&file(COPY, BOB)).await, "it is Bob's, and Alice has only named it");
    assert!(!is_shown(&FileRecord { room: RoomId::from_u128(9), ..plan.clone() }).await);

    let deletion = about(1, Kind::Deletion, message(4, epoch, 4));
    let owner = committed(owner.append(&*store, batch(vec![deletion], random)).await);
    assert!(!is_shown(&plan).await, "the edit is deleted with the message");
    assert!(!is_shown(&photo).await);
    assert!(is_shown(&file(COPY, ALICE)).await);
    let asked = store.due_file_checks(50, 10).await.unwrap();
    assert_eq!(asked, []);
    assert_eq!(run_deleted(&*store, ROOM, 4, owner.head(), 50).await, Ok(2));
    let asked = store.due_file_checks(50, 10).await.unwrap();
    let mut asked: Vec<u128> = asked.iter().map(|check| check.subject).collect();
    asked.sort_unstable();
    assert_eq!(asked, [PLAN.as_u128(), PHOTO.as_u128()]);

    let deleted = RoomRecord { deleted: true, applied_seq: 5, ..record(ROOM, "Den") };
    let derived = DerivedUpdates { room: Some(deleted), ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    assert!(!is_shown(&file(COPY, ALICE)).await, "the room is deleted");
}

pub(crate) async fn a_file_in_a_message_above_the_tables_is_found(store: Arc<dyn Store>) {
    with_room(&store).await;
    let owner = owner_of(&*store, ROOM).await;
    let row = showing(message(1, owner.epoch(), 1), &[PLAN]);
    committed(owner.append(&*store, batch(vec![row], &mut Random(1))).await);
    let lagging = Lagging { inner: store, upto: 0 };
    assert!(is_shown(&lagging, &file(PLAN, ALICE)).await.unwrap());
}

pub(crate) async fn files_of_removed_entries_are_named(store: Arc<dyn Store>) {
    with_room(&store).await;
    let random = &mut Random(1);
    let owner = owner_of(&*store, ROOM).await;
    let epoch = owner.epoch();
    let row = showing(message(1, epoch, 1), &[PLAN]);
    let owner = committed(owner.append(&*store, batch(vec![row], random)).await);
    let owner = fill(&*store, owner, BUCKET_ROWS - 1, random).await;
    let row = showing(message(BUCKET_ROWS + 1, epoch, BUCKET_ROWS + 1), &[PHOTO]);
    let owner = committed(owner.append(&*store, batch(vec![row], random)).await);
    fill(&*store, owner, 300, random).await;
    let files = async |bucket| store.files_in_bucket(ROOM, bucket).await.unwrap();
    while (files(0).await, files(1).await) != (vec![PLAN], vec![PHOTO]) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert!(is_shown(&*store, &file(PLAN, ALICE)).await.unwrap());
    let policy = RetentionPolicy { max_entries: Some(1), max_age_days: None };
    while retention::run(&*store, ROOM, policy, retention::RunTime::Trusted(77), 8).await.unwrap().buckets
        == 0
    {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let asked = FileCheck { at: 77, subject: PLAN.as_u128() };
    assert_eq!(store.due_file_checks(77, 10).await.unwrap(), [asked]);
    assert!(!is_shown(&*store, &file(PLAN, ALICE)).await.unwrap());
    assert!(is_shown(&*store, &file(PHOTO, ALICE)).await.unwrap());
    assert_eq!((files(0).await, files(1).await), (vec![], vec![PHOTO]));
}

pub(crate) async fn checks_come_when_they_are_due(store: Arc<dyn Store>) {
    store.create_file(&file(PLAN, ALICE), 90).await.unwrap();
    store.put_file_checks(&[ROOM.as_u128(), PHOTO.as_u128()], 20).await.unwrap();
    store.put_file_checks(&[PLAN.as_u128()], 30).await.unwrap();
    let due = async |now, limit| {
        let due = store.due_file_checks(now, limit).await.unwrap();
        let mut due: Vec<_> = due.iter().map(|check| (check.at, check.subject)).collect();
        due.sort_unstable();
        due
    };
    let (room, photo, plan) = (ROOM.as_u128(), PHOTO.as_u128(), PLAN.as_u128());
    assert_eq!(due(19, 10).await, []);
    assert_eq!(due(20, 10).await, [(20, room), (20, photo)]);
    assert_eq!(due(89, 10).await.len(), 3);
    assert_eq!(due(89, 2).await.len(), 2);
    assert_eq!(store.file_checks_after(30, 10).await.unwrap(), [FileCheck { at: 90, subject: plan }]);
    store.delete_file_check(FileCheck { at: 30, subject: plan }).await.unwrap();
    store.delete_file_check(FileCheck { at: 20, subject: room }).await.unwrap();
    assert_eq!(due(90, 10).await, [(20, photo), (90, plan)]);
}

pub(crate) async fn a_picture_belongs_to_a_user_or_room(store: Arc<dyn Store>) {
    with_room(&store).await;
    store.create_user(&account(ALICE, "alice")).await.unwrap();
    assert_eq!(store.set_avatar(ALICE, Some(PLAN)).await, Ok(None));
    assert_eq!(store.set_avatar(ALICE, Some(PHOTO)).await, Ok(Some(PLAN)));
    assert_eq!(store.user(ALICE).await.unwrap().unwrap().avatar, Some(PHOTO));
    let put_room = async |avatar, applied_seq| {
        let room = Some(RoomRecord { avatar, applied_seq, ..record(ROOM, "Den") });
        store.put_derived(ROOM, &DerivedUpdates { room, ..DerivedUpdates::default() }).await.unwrap();
        store.room(ROOM).await.unwrap().unwrap().avatar
    };
    assert_eq!(put_room(Some(COPY), 7).await, Some(COPY));
    assert_eq!(put_room(None, 6).await, Some(COPY), "older");

    let of_user = |id| FileRecord { purpose: FilePurpose::UserAvatar, ..file(id, ALICE) };
    let of_room = |id| FileRecord { purpose: FilePurpose::RoomAvatar, ..file(id, ALICE) };
    let is_shown = async |file: FileRecord| is_shown(&*store, &file).await.unwrap();
    assert!(is_shown(of_user(PHOTO)).await && !is_shown(of_user(PLAN)).await);
    assert!(is_shown(of_room(COPY)).await && !is_shown(of_room(PHOTO)).await);
    assert!(store.erase_profile(ALICE).await.unwrap());
    assert!(!is_shown(of_user(PHOTO)).await);
    assert_eq!(put_room(None, 8).await, None);
    assert!(!is_shown(of_room(COPY)).await);
}
