//! Status texts, and reports of messages.

use std::sync::Arc;

use protocol::{RoomId, Seq, UserId};
use rookery_store::{
    Store,
    people::{REPORT_DAYS, Report, SERVER_REPORTS, StatusText},
};

use crate::support::{ALICE, BOB, ROOM, account};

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
    assert_eq!(store.reports(ROOM, 10).await.unwrap(), [first.clone(), second]);
    assert_eq!(store.reports(ROOM, 1).await.unwrap(), std::slice::from_ref(&first));
    assert_eq!(store.reports(RoomId::from_u128(99), 10).await.unwrap(), []);
    store.delete_reports(ROOM, ROOM, 4).await.unwrap();
    assert_eq!(store.reports(ROOM, 10).await.unwrap(), []);
    store.put_report(ROOM, &report(5, ALICE, 2_000 * day)).await.unwrap();
    assert_eq!(store.reports(SERVER_REPORTS, 10).await.unwrap(), [first], "one from the future deletes none");
    assert_eq!(REPORT_DAYS * 24 * 60 * 60, 7_776_000, "the tables of the databases say so, too");
}
