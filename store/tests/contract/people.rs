//! Status texts, and reports of messages.

use std::sync::Arc;

use protocol::{RoomId, Seq, UserId, entry::Durability};
use rookery_store::{
    Store,
    traits::{
        members::{DerivedUpdates, RoomRecord},
        people::{REPORT_DAYS, Report, SERVER_REPORTS, StatusText},
    },
};

use crate::support::{ALICE, BOB, ROOM, account, record};

pub(crate) async fn a_status_text_is_replaced_and_goes_with_the_account(store: Arc<dyn Store>) {
    store.create_user(&account(ALICE, "alice")).await.unwrap();
    let mut status = StatusText { text: "on a boat 🚢".to_owned(), until: Some(9_000) };
    store.set_status_text(ALICE, Some(&status)).await.unwrap();
    assert_eq!(store.status_texts(&[BOB, ALICE]).await.unwrap(), [None, Some(status.clone())]);
    status.until = None;
    store.set_status_text(ALICE, Some(&status)).await.unwrap();
    assert_eq!(store.status_texts(&[ALICE]).await.unwrap(), [Some(status.clone())]);
    store.set_status_text(ALICE, None).await.unwrap();
    assert_eq!(store.status_texts(&[ALICE]).await.unwrap(), [None]);
    store.set_status_text(ALICE, Some(&status)).await.unwrap();
    assert!(store.erase_profile(ALICE).await.unwrap());
    assert_eq!(store.status_texts(&[ALICE]).await.unwrap(), [None]);
}

pub(crate) async fn reports_are_kept_for_each_recipient_until_they_are_closed(store: Arc<dyn Store>) {
    let day = 24 * 60 * 60 * 1_000;
    let report = |seq: Seq, reporter: UserId, at| Report {
        room: ROOM,
        seq,
        reporter,
        author: BOB,
        at,
        reason: "an insult".to_owned(),
        text: "you …".to_owned(),
    };
    let (first, second) = (report(4, ALICE, 1_000 * day), report(4, BOB, 1_001 * day));
    for told in [&second, &first, &first] {
        store.put_report(ROOM, told).await.unwrap();
    }
    store.put_report(SERVER_REPORTS, &first).await.unwrap();
    assert_eq!(store.reports(ROOM, None, 10).await.unwrap().items, [first.clone(), second]);
    assert_eq!(store.reports(ROOM, None, 1).await.unwrap().items, std::slice::from_ref(&first));
    assert_eq!(store.reports(RoomId::from_u128(99), None, 10).await.unwrap().items, []);
    store.delete_reports(ROOM, ROOM, 4).await.unwrap();
    assert_eq!(store.reports(ROOM, None, 10).await.unwrap().items, []);
    store.put_report(ROOM, &report(5, ALICE, 2_000 * day)).await.unwrap();
    assert_eq!(
        store.reports(SERVER_REPORTS, None, 10).await.unwrap().items,
        [first],
        "one from the future deletes none"
    );
    assert_eq!(REPORT_DAYS * 24 * 60 * 60, 7_776_000, "the tables of the databases say so, too");
}

fn report(room: RoomId, seq: Seq, reporter: UserId, author: UserId) -> Report {
    Report { room, seq, reporter, author, at: 1_000, reason: String::new(), text: "you …".to_owned() }
}

pub(crate) async fn reports_are_paged_and_erased_one_by_one(store: Arc<dyn Store>) {
    let eve = UserId::from_u128(0xe5);
    let all = [report(ROOM, 4, ALICE, eve), report(ROOM, 4, BOB, eve), report(ROOM, 9, BOB, ALICE)];
    for to in [ROOM, SERVER_REPORTS] {
        for told in &all {
            store.put_report(to, told).await.unwrap();
        }
    }
    let first = store.reports(ROOM, None, 1).await.unwrap();
    let rest = store.reports(ROOM, first.next.as_deref(), 2).await.unwrap();
    assert_eq!((&first.items[..], &rest.items[..], rest.next), (&all[..1], &all[1..], None));
    assert!(store.reports(ROOM, Some("of another list"), 1).await.is_err());
    assert_eq!(store.reported_by(ROOM, BOB).await.unwrap(), [(ROOM, 4), (ROOM, 9)]);
    store.erase_reports(ALICE).await.unwrap();
    for to in [ROOM, SERVER_REPORTS] {
        assert_eq!(store.reports(to, None, 9).await.unwrap().items, all[1..2]);
    }
}

pub(crate) async fn reports_from_ephemeral_rooms_go_after_a_week(store: Arc<dyn Store>) {
    let ephemeral = RoomId::from_u128(0xe0);
    for (room, durability) in [(ROOM, Durability::Durable), (ephemeral, Durability::Ephemeral)] {
        let record = Some(RoomRecord { durability, ..record(room, "Den") });
        store.put_derived(room, &DerivedUpdates { room: record, ..DerivedUpdates::default() }).await.unwrap();
        for to in [room, SERVER_REPORTS] {
            store.put_report(to, &report(room, 4, ALICE, BOB)).await.unwrap();
        }
    }
    let week = 7 * 24 * 60 * 60 * 1_000;
    for (now, kept) in [(1_000 + week, [1, 1, 2]), (1_001 + week, [1, 0, 1])] {
        store.delete_expired(now).await.unwrap();
        for (to, kept) in [ROOM, ephemeral, SERVER_REPORTS].into_iter().zip(kept) {
            assert_eq!(store.reports(to, None, 9).await.unwrap().items.len(), kept, "{to} at {now}");
        }
    }
}
