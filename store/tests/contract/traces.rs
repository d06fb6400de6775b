//! What remains of erased users.

use std::sync::Arc;

use protocol::UserId;
use rookery_store::{
    Store,
    traits::{
        accounts::UserRecord,
        audit::{AuditRecord, Redaction},
    },
};

use crate::support::{ALICE, BOB, ROOM, account};

pub(super) async fn only_the_erased_user_loses_addresses_names_and_the_last_visit(store: Arc<dyn Store>) {
    let alice = UserRecord { email: Some("a@example.org".into()), created_at: 0, ..account(ALICE, "alice") };
    let id = &ALICE.to_string();
    let record = |actor: Option<UserId>, action: &str, (subject, has_address, detail): (&str, bool, &str)| {
        AuditRecord {
            at: 1,
            actor,
            action: action.into(),
            subject: subject.into(),
            address: has_address.then(|| "192.0.2.1".into()),
            detail: detail.into(),
        }
    };
    let cases = [
        (Some(ALICE), "session.created", ("device", true, "Her phone"), ("device", false, "")),
        (Some(BOB), "session.created", ("device", true, "alice"), ("device", true, "alice")),
        (None, "session.refused", ("A@example.org", true, "wrong code"), (id.as_str(), false, "wrong code")),
        (Some(BOB), "account.renamed", (id.as_str(), true, "maiden.name"), (id.as_str(), true, "")),
    ];
    for (actor, action, before, _) in cases {
        store.record(&record(actor, action, before)).await.unwrap();
    }
    store.redact_audit(&Redaction::of(&[alice])).await.unwrap();
    let mut expected = cases.map(|(actor, action, _, after)| record(actor, action, after));
    expected.reverse();
    assert_eq!(store.audit(None, 9).await.unwrap().items, expected);

    for user in [ALICE, BOB] {
        store.put_last_seen(user, 7).await.unwrap();
    }
    store.delete_last_seen(ALICE).await.unwrap();
    assert_eq!(store.last_seen(&[ALICE, BOB]).await, Ok(vec![None, Some(7)]));
}

pub(super) async fn only_the_erased_user_loses_read_marks_and_threads(store: Arc<dyn Store>) {
    for user in [ALICE, BOB] {
        store.put_read_mark(user, ROOM, 7).await.unwrap();
        store.follow_thread(user, ROOM, 3, true, 1_000).await.unwrap();
        store.put_thread_mark(user, ROOM, 3, 5).await.unwrap();
    }
    store.delete_marks(ALICE, ROOM).await.unwrap();
    for (user, mark, threads) in [(ALICE, 0, 0), (BOB, 7, 1)] {
        assert_eq!(store.read_marks(user, &[ROOM]).await, Ok(vec![mark]));
        assert_eq!(store.threads_in(user, ROOM).await.unwrap().len(), threads);
    }
    assert_eq!(store.thread_followers(ROOM, 3).await, Ok(vec![BOB]));

    store.put_read_mark(ALICE, ROOM, 8).await.unwrap();
    store.put_thread_mark(ALICE, ROOM, 3, 8).await.unwrap();
    assert_eq!(store.read_marks(ALICE, &[ROOM]).await, Ok(vec![8]));
    assert_eq!(store.thread_of(ALICE, ROOM, 3).await.unwrap().read, 8);
}
