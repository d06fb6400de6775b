//! Some of everything that release `8844b0a6` stores beyond [`additions`](super::additions), with users and rooms of its own.

use protocol::{
    FileId, RoomId, Seq, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use rookery_store::{
    Store,
    rules::encryption::RoomEncryption,
    traits::{
        documents::{DocumentKey, Lifetime},
        files::{Dimensions, FileContent, FilePurpose, FileRecord, FileState, PictureInfo},
        log_index::{BucketIndex, EditRecord},
        members::{DerivedUpdates, MemberRecord, MemberState, RoomRecord},
        preferences::{PreferenceChanges, PreferenceValues},
    },
};

use super::contents::NOW;

const IDA: UserId = UserId::from_u128(0x1da0_0000_0000_0000_0000_0000_0000_0009);
const JON: UserId = UserId::from_u128(0x7040_0000_0000_0000_0000_0000_0000_000a);

/// An encrypted private room, and an encrypted direct room.
const VAULT: RoomId = RoomId::from_u128(0xad00_0000_0000_0000_0000_0000_0000_000a);
const WHISPER: RoomId = RoomId::from_u128(0xbe00_0000_0000_0000_0000_0000_0000_000b);
const APPLIED: Seq = 5;

const INDEX: BucketIndex = BucketIndex { bucket: 0, upto: 70, last_message: 68 };
const EDIT: EditRecord = EditRecord { target: 68, seq: 69 };

const PREFERENCE: (&str, &str) = ("theme", r#""dark""#);
const STRANGER_COUNTS: &str = r#"{"requests":[],"burst_at":1797600900000}"#;

/// A document that lasts, and one that expires. `documents.txt` has the contents of all kinds.
const DOCUMENTS: [(DocumentKey, Option<Lifetime>); 2] = [
    (DocumentKey { kind: "preview_setting", parent: VAULT.as_u128(), id: 0 }, None),
    (
        DocumentKey { kind: "preview", parent: 1, id: 2 },
        Some(Lifetime { from: NOW, until: NOW + 86_400_000 }),
    ),
];
const CONTENT: &str = r#"{"text":"Größe's"}"#;

fn rooms() -> [RoomRecord; 2] {
    let record = |room, visibility, name: &str| RoomRecord {
        room,
        visibility,
        durability: Durability::Durable,
        history: HistoryAccess::All,
        name: name.to_owned(),
        topic: String::new(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: NOW,
        created_by: IDA,
        joined: 2,
        deleted: false,
        applied_seq: APPLIED,
        avatar: None,
        encryption: Some(RoomEncryption {
            number: 2,
            key: "a2V5".to_owned(),
            id: 7,
            seq: 5,
            outdated_seq: 4,
        }),
    };
    [record(VAULT, Visibility::Private, "Vault"), record(WHISPER, Visibility::Direct, "")]
}

/// Of both rooms. Neither is blocked or muted, although the locks in their CQL rows say so.
fn members() -> [MemberRecord; 2] {
    [(IDA, 2), (JON, 3)].map(|(user, seq)| MemberRecord {
        state: MemberState::Joined,
        joined_seq: seq,
        changed_seq: seq,
        ..MemberRecord::non_member(user)
    })
}

fn animation() -> FileRecord {
    let file = FileId::from_u128(0x5800_0000_0000_0000_0000_0000_0000_0008);
    let picture = PictureInfo {
        preview: "1QcSHQRn".to_owned(),
        has_small: true,
        has_large: true,
        is_animated: Some(true),
    };
    FileRecord {
        file,
        purpose: FilePurpose::Message,
        room: VAULT,
        user: IDA,
        name: "wave.gif".to_owned(),
        size: 1_000,
        created_at: NOW,
        state: FileState::Ready(FileContent {
            key: file,
            hash: [0xa8; 32],
            media_type: "image/gif".to_owned(),
            dimensions: Some(Dimensions { width: 40, height: 30 }),
            picture: Some(picture),
            duration_ms: None,
        }),
        busy_until: 0,
        version: 1,
    }
}

/// Writes everything.
pub(crate) async fn write(store: &dyn Store) {
    for room in rooms() {
        let derived =
            DerivedUpdates { room: Some(room.clone()), members: members().into(), ..Default::default() };
        store.put_derived(room.room, &derived).await.unwrap();
    }
    store.put_bucket_index(VAULT, INDEX, &[EDIT]).await.unwrap();
    let (name, value) = PREFERENCE;
    let changes = PreferenceChanges::from([(name.to_owned(), Some(value.to_owned()))]);
    store.change_preferences(IDA, &changes).await.unwrap();
    assert_eq!(store.replace_stranger_counts(IDA, None, STRANGER_COUNTS).await, Ok(true));
    for (key, lifetime) in DOCUMENTS {
        assert_eq!(store.replace_document(key, None, CONTENT, lifetime).await, Ok(true));
    }
    store.create_file(&animation(), NOW + 2 * 86_400_000).await.unwrap();
}

/// Checks everything that [`write`] has written.
pub(crate) async fn assert_read(store: &dyn Store) {
    for room in rooms() {
        for member in members() {
            assert_eq!(store.member(room.room, member.user).await, Ok(Some(member)));
        }
        assert_eq!(store.room(room.room).await, Ok(Some(room)));
    }
    assert_eq!(store.bucket_indexes(VAULT, 0).await.unwrap(), [INDEX]);
    assert_eq!(store.edits(VAULT, &[EDIT.target]).await.unwrap(), [EDIT]);
    let (name, value) = PREFERENCE;
    assert_eq!(
        store.preferences(IDA).await,
        Ok(PreferenceValues::from([(name.to_owned(), value.to_owned())]))
    );
    assert_eq!(store.stranger_counts(IDA).await.unwrap().as_deref(), Some(STRANGER_COUNTS));
    for (key, _) in DOCUMENTS {
        assert_eq!(store.document(key).await.unwrap().as_deref(), Some(CONTENT));
    }
    assert_eq!(store.files(&[animation().file]).await.unwrap(), [Some(animation())]);
}

/// Continues with the data: where an order or a condition decides, the old rows take part in it.
pub(crate) async fn go_on(store: &dyn Store) {
    let left = MemberRecord { state: MemberState::Left, changed_seq: APPLIED + 1, ..members()[1] };
    for room in rooms() {
        let (id, room) = (room.room, Some(RoomRecord { applied_seq: left.changed_seq, ..room }));
        store
            .put_derived(id, &DerivedUpdates { room, members: vec![left], ..Default::default() })
            .await
            .unwrap();
        assert_eq!(store.member(id, JON).await, Ok(Some(left)));
    }
    store.put_bucket_index(VAULT, BucketIndex { upto: INDEX.upto - 1, ..INDEX }, &[]).await.unwrap();
    assert_eq!(store.bucket_indexes(VAULT, 0).await.unwrap(), [INDEX], "the position never goes back");
    let removal = PreferenceChanges::from([(PREFERENCE.0.to_owned(), None)]);
    assert_eq!(store.change_preferences(IDA, &removal).await, Ok(Some(PreferenceValues::new())));
    assert_eq!(store.replace_stranger_counts(IDA, Some(STRANGER_COUNTS), "{}").await, Ok(true));
    for (key, lifetime) in DOCUMENTS {
        assert_eq!(store.replace_document(key, Some(CONTENT), "{}", lifetime).await, Ok(true));
    }
}
