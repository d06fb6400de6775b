//! What other databases delete by a time to live.

use protocol::DeviceId;
use rookery_store::{
    Accounts, Documents, Emails, People,
    drivers::sqlite::{SqliteOptions, SqliteStore},
    traits::{
        accounts::Ticket,
        documents::{DocumentKey, Lifetime},
        emails::{LinkPurpose, MailLink},
        people::{REPORT_DAYS, Report},
    },
};

use crate::support::{ALICE, ROOM};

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
