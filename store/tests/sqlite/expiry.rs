//! What other databases delete by a time to live.

use protocol::DeviceId;
use rookery_store::{
    Accounts, Documents, Emails, People, RoomLog,
    drivers::sqlite::{SqliteOptions, SqliteStore},
    records::request_writers::{REQUEST_MARK_MS, request_writer},
    traits::{
        accounts::Ticket,
        documents::{DocumentKey, Lifetime},
        emails::{LinkPurpose, MailLink},
        log::WriterMark,
        members::DerivedUpdates,
        people::{REPORT_DAYS, Report},
    },
};

use crate::support::{ALICE, ROOM, TAB};

#[tokio::test]
async fn expired_tickets_links_and_documents_and_old_reports_are_deleted() {
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap();
    let key = |number: u8| DocumentKey { kind: "preview", parent: number.into(), id: 0 };
    let now = 1 + REPORT_DAYS * 86_400_000;
    for (number, expires_at) in [(0, now), (1, now + 1)] {
        let ticket = Ticket { user: ALICE, device: DeviceId::from_u128(1), expires_at };
        store.put_ticket([number; 32], ticket).await.unwrap();
        let (purpose, email) = (LinkPurpose::ConfirmEmail, String::new());
        let link = MailLink { user: ALICE, purpose, email, account_state: [7; 32], expires_at };
        store.put_mail_link([number; 32], &link).await.unwrap();
        store
            .replace_document(key(number), None, "{}", Some(Lifetime { from: 0, until: expires_at }))
            .await
            .unwrap();
        let (at, reason, text) = (u64::from(number), String::new(), String::new());
        let report = Report { room: ROOM, seq: at, reporter: ALICE, author: ALICE, at, reason, text };
        store.put_report(ROOM, &report).await.unwrap();
    }
    assert!(!store.delete_expired(now).await.unwrap());
    for (number, is_kept) in [(0, false), (1, true)] {
        assert_eq!(store.take_ticket([number; 32], 0).await.unwrap().is_some(), is_kept);
        assert_eq!(store.document(key(number)).await.unwrap().is_some(), is_kept);
        assert_eq!(store.mail_link([number; 32], 0).await.unwrap().is_some(), is_kept);
    }
    assert_eq!(
        store.reports(ROOM, None, 10).await.unwrap().items.iter().map(|report| report.at).collect::<Vec<_>>(),
        [1]
    );
}

#[tokio::test]
async fn only_the_writer_marks_of_requests_are_deleted_after_a_day() {
    let folder = tempfile::tempdir().unwrap();
    let store = SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap();
    // More than one transaction handles.
    let writers = (0..=5_000).map(request_writer).chain([TAB]);
    let marks = writers.map(|writer| WriterMark { writer, n: 1, seq: 1 }).collect();
    store.put_derived(ROOM, &DerivedUpdates { marks, ..DerivedUpdates::default() }).await.unwrap();
    for (age, are_kept) in [(0, true), (REQUEST_MARK_MS - 1, true), (REQUEST_MARK_MS, false)] {
        while store.expire_writer_marks(100 * REQUEST_MARK_MS + age).await.unwrap() {}
        for writer in [0, 5_000].map(request_writer) {
            assert_eq!(store.writer_mark(ROOM, writer).await.unwrap().is_some(), are_kept);
        }
        assert!(store.writer_mark(ROOM, TAB).await.unwrap().is_some());
    }
}
