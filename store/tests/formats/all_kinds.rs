//! What 0.4.0 stores beyond [`own_columns`](super::own_columns): a document of each kind, the notes about a database, messages that
//! have not moved the read mark of their author, writer marks that expire, and further conversions.

use std::collections::BTreeMap;

use protocol::{RoomId, UserId};
use rookery_store::{
    Documents, Store,
    drivers::memory::MemoryStore,
    records::request_writers::request_writer,
    rules::{
        notifications::devices::Devices,
        recovery::copy::marks::{self, TargetState},
    },
    traits::{
        documents::{DocumentKey, Lifetime},
        kinds::{Kind, Retention},
        log::WriterMark,
        members::{Concern, DerivedUpdates, Mention},
        updates::Conversion,
    },
};

use super::contents::NOW;

const LEO: UserId = UserId::from_u128(0x9250_0000_0000_0000_0000_0000_0000_000c);
const STUDIO: RoomId = RoomId::from_u128(0xd000_0000_0000_0000_0000_0000_0000_000d);

/// A line for each document: its kind, parent, id and content.
const DOCUMENTS: [&str; 4] = [
    include_str!("../../fixtures/8844b0a6/documents.txt"),
    include_str!("../../fixtures/1d93bf12/documents.txt"),
    include_str!("../../fixtures/bf25a94f/documents.txt"),
    include_str!("../../fixtures/652ede7e/documents.txt"),
];
/// The number of kinds that 0.4.0 has.
const KINDS: usize = 78;
/// A line for each note: its name and content.
const NOTES: &str = include_str!("../../fixtures/652ede7e/notes.txt");

const CONVERSIONS: [Conversion; 3] =
    [Conversion::ReportedPlainFiles, Conversion::ErasedNotices, Conversion::ImportedAddresses];

const MENTIONS: [Mention; 3] = [
    Mention::by_name(LEO, 2),
    Mention { user: LEO, seq: 3, concern: Concern::Author { mentions_room: false } },
    Mention { user: LEO, seq: 4, concern: Concern::Author { mentions_room: true } },
];

/// SQLite has begun the lifetime of the first mark, but not that of the second.
const MARKS: [WriterMark; 2] = [
    WriterMark { writer: request_writer(1), n: 1, seq: 3 },
    WriterMark { writer: request_writer(2), n: 1, seq: 4 },
];

fn released_documents() -> impl Iterator<Item = (DocumentKey, &'static str)> {
    DOCUMENTS.into_iter().flat_map(str::lines).map(|line| {
        let [kind, parent, id, content] = line.splitn(4, ' ').collect::<Vec<_>>().try_into().unwrap();
        let [parent, id] = [parent, id].map(|number| u128::from_str_radix(number, 16).unwrap());
        (DocumentKey { kind, parent, id }, content)
    })
}

/// The shortest document of each kind.
fn documents() -> Vec<(DocumentKey, &'static str)> {
    let mut all: Vec<_> = released_documents().collect();
    all.sort_by_key(|(key, content)| (key.kind, content.len()));
    all.dedup_by_key(|(key, _)| key.kind);
    assert_eq!(all.len(), KINDS);
    all
}

fn lifetime(key: DocumentKey) -> Option<Lifetime> {
    let kind = Kind::all().iter().find(|kind| kind.name == key.kind).unwrap();
    (kind.retention == Retention::Expiring).then_some(Lifetime { from: NOW, until: NOW + 86_400_000 })
}

fn notes() -> BTreeMap<&'static str, &'static str> {
    NOTES.lines().map(|line| line.split_once(' ').unwrap()).collect()
}

/// Writes everything.
pub(crate) async fn write(store: &dyn Store) {
    for (key, content) in documents() {
        assert_eq!(store.replace_document(key, None, content, lifetime(key)).await, Ok(true), "{key:?}");
    }
    for (name, content) in notes() {
        assert_eq!(store.replace_server_key(name, None, content.as_bytes()).await, Ok(true), "{name}");
    }
    let first = DerivedUpdates { mentions: MENTIONS.into(), marks: vec![MARKS[0]], ..Default::default() };
    store.put_derived(STUDIO, &first).await.unwrap();
    store.expire_writer_marks(NOW).await.unwrap();
    store.put_derived(STUDIO, &DerivedUpdates { marks: vec![MARKS[1]], ..Default::default() }).await.unwrap();
    for conversion in CONVERSIONS {
        store.set_converted(conversion, true).await.unwrap();
    }
}

/// Checks everything that [`write`] has written.
pub(crate) async fn assert_read(store: &dyn Store) {
    for (key, content) in documents() {
        assert_eq!(store.document(key).await.unwrap().as_deref(), Some(content), "{key:?}");
    }
    for (name, content) in notes() {
        assert_eq!(store.server_key(name).await, Ok(Some(content.into())), "{name}");
    }
    // The store has the mark of a copy's source, and that of its target.
    assert_eq!(marks::earlier_copy(store, store).await, Ok(Some(TargetState::Incomplete)));
    assert_eq!(store.mentions(LEO).await.unwrap(), MENTIONS.map(|mention| (STUDIO, mention)));
    for mark in MARKS {
        assert_eq!(store.writer_mark(STUDIO, mark.writer).await, Ok(Some(mark)));
    }
    assert_eq!(store.writer_marks(STUDIO, None, 10).await, Ok(Vec::new()), "a copy leaves them out");
    for conversion in CONVERSIONS {
        assert_eq!(store.is_converted(conversion).await, Ok(true), "{conversion:?}");
    }
}

/// Continues with the data: where an order or a condition decides, the old rows take part in it.
pub(crate) async fn go_on(store: &dyn Store) {
    store.delete_mentions(LEO, STUDIO, 3).await.unwrap();
    assert_eq!(store.mentions_in(LEO, STUDIO).await.unwrap(), MENTIONS[2..]);
    let target_mark = |state| Ok(Some(notes()["copy_target"].replace("incomplete", state).into_bytes()));
    marks::complete(store).await.unwrap();
    assert_eq!(store.server_key("copy_target").await, target_mark("complete"));
    marks::note_use(store).await.unwrap();
    assert_eq!(store.server_key("copy_target").await, target_mark("used"));
}

/// The types of these documents are private, so the test registers the devices again.
#[tokio::test]
async fn push_devices_are_read_and_written_as_in_their_release() {
    let (released, today) = (MemoryStore::new(), MemoryStore::new());
    let kinds = ["push_devices", "push_device_owner"];
    let documents: Vec<_> = released_documents().filter(|(key, _)| kinds.contains(&key.kind)).collect();
    for (key, content) in &documents {
        assert_eq!(released.replace_document(*key, None, content, None).await, Ok(true));
    }
    let (list, _) = documents.iter().find(|(key, _)| key.kind == kinds[0]).unwrap();
    let user = UserId::from_u128(list.parent);
    for device in Devices(&released).of(user, NOW).await.unwrap().iter().rev() {
        Devices(&today).register(user, device).await.unwrap();
    }
    for (key, content) in documents {
        assert_eq!(today.document(key).await.unwrap().as_deref(), Some(content), "{key:?}");
    }
}
