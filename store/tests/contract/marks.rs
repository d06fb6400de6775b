//! Read marks, last seen, and the audit log.

use std::sync::Arc;

use protocol::RoomId;
use rookery_store::{
    Store,
    traits::{
        audit::{AuditQuery, AuditRecord},
        marks::ReadMark,
    },
};

use crate::support::{ALICE, BOB, ROOM};

pub(crate) async fn read_marks_only_move_forward(store: Arc<dyn Store>) {
    assert_eq!(store.put_read_mark(ALICE, ROOM, 5).await.unwrap(), 5);
    assert_eq!(store.put_read_mark(ALICE, ROOM, 3).await.unwrap(), 5);
    assert_eq!(store.put_read_mark(ALICE, ROOM, 8).await.unwrap(), 8);
    let other = RoomId::from_u128(1);
    assert_eq!(store.read_marks(ALICE, &[other, ROOM]).await.unwrap(), [0, 8]);
    assert_eq!(store.read_marks(BOB, &[ROOM]).await.unwrap(), [0]);
    let many: Vec<_> = (1..=250).map(RoomId::from_u128).chain([ROOM, ROOM]).collect();
    assert_eq!(store.read_marks(ALICE, &many).await.unwrap()[249..], [0, 8, 8]);
    let marks = [(ALICE, ROOM, 7), (ALICE, other, 2), (BOB, ROOM, 9)];
    store.put_read_marks(&marks.map(|(user, room, seq)| ReadMark { user, room, seq })).await.unwrap();
    assert_eq!(store.read_marks(ALICE, &[other, ROOM]).await.unwrap(), [2, 8]);
    assert_eq!(store.read_marks(BOB, &[ROOM]).await.unwrap(), [9]);
}

pub(crate) async fn last_seen_only_moves_forward(store: Arc<dyn Store>) {
    for at in [50, 40, 60, 55] {
        store.put_last_seen(ALICE, at).await.unwrap();
    }
    assert_eq!(store.last_seen(&[BOB, ALICE]).await.unwrap(), [None, Some(60)]);
    for at in [400 * DAY, 70, 80, 75] {
        store.put_last_seen(ALICE, at).await.unwrap();
    }
    assert_eq!(store.last_seen(&[ALICE]).await.unwrap(), [Some(80)], "but back from the future");
}

pub(crate) async fn the_audit_log_comes_newest_first_in_parts(store: Arc<dyn Store>) {
    let act = |at| AuditRecord {
        at,
        actor: (at % 2 == 0).then_some(ALICE),
        action: "session.refused".to_owned(),
        subject: "bob".to_owned(),
        address: (at % 3 == 0).then(|| "192.0.2.1".to_owned()),
        detail: format!("attempt {at}"),
    };
    for at in 1..=7 {
        store.record(&act(at)).await.unwrap();
    }
    let first = store.audit(None, 3).await.unwrap();
    assert_eq!(first.items, [act(7), act(6), act(5)]);
    store.record(&act(8)).await.unwrap();
    let second = store.audit(first.next.as_deref(), 3).await.unwrap();
    assert_eq!(second.items, [act(4), act(3), act(2)], "new acts don't shift the parts");
    let third = store.audit(second.next.as_deref(), 3).await.unwrap();
    assert_eq!((third.items, third.next), (vec![act(1)], None));
}

const DAY: u64 = 24 * 60 * 60 * 1000;

fn act(at: u64, action: &str, subject: &str, detail: &str) -> AuditRecord {
    let (action, subject, detail) = (action.to_owned(), subject.to_owned(), detail.to_owned());
    AuditRecord {
        at,
        actor: (action == "room.created").then_some(ALICE),
        action,
        subject,
        address: None,
        detail,
    }
}

pub(crate) async fn acts_are_found_by_what_they_are_and_whom_they_concern(store: Arc<dyn Store>) {
    let (alice, room) = (ALICE.to_string(), ROOM.to_string());
    let acts = [
        act(10, "session.refused", "alice", ""),
        act(20, "room.created", &room, ""),
        act(30, "member.role", &alice, &format!("admin in {room}")),
        act(40, "session.ended", "another", ""),
    ];
    for act in &acts {
        store.record(act).await.unwrap();
    }
    let find = async |wanted: AuditQuery| {
        let (mut found, mut cursor) = (Vec::new(), None);
        loop {
            let part = wanted.find(&*store, cursor.as_deref(), 2).await.unwrap();
            assert!(part.items.len() <= 2);
            found.extend(part.items.into_iter().map(|act| act.at));
            cursor = part.next;
            if cursor.is_none() {
                return found;
            }
        }
    };
    assert_eq!(find(AuditQuery::default()).await, [40, 30, 20, 10]);
    assert_eq!(find(AuditQuery { action: "session.".to_owned(), ..AuditQuery::default() }).await, [40, 10]);
    assert_eq!(
        find(AuditQuery { about: vec![alice, "alice".to_owned()], ..AuditQuery::default() }).await,
        [30, 20, 10]
    );
    assert_eq!(find(AuditQuery { about: vec![room], ..AuditQuery::default() }).await, [30, 20]);
    assert_eq!(find(AuditQuery { since: 20, until: 40, ..AuditQuery::default() }).await, [30, 20]);
    assert!(find(AuditQuery { about: vec!["nobody".to_owned()], ..AuditQuery::default() }).await.is_empty());
}

pub(crate) async fn old_acts_are_forgotten_and_younger_ones_stay(store: Arc<dyn Store>) {
    for day in 0..70 {
        store.record(&act(day * DAY + 5, "session.ended", "somebody", "")).await.unwrap();
    }
    while store.delete_audit_before(60 * DAY).await.unwrap() {}
    let left = store.audit(None, 100).await.unwrap().items;
    assert_eq!(left.iter().map(|act| act.at / DAY).collect::<Vec<_>>(), (60..70).rev().collect::<Vec<_>>());
    assert!(!store.delete_audit_before(60 * DAY).await.unwrap(), "nothing is left to do");
}

pub(crate) async fn records_from_the_future_keep_no_old_ones(store: Arc<dyn Store>) {
    // More than one step of a deletion.
    let future = act(400 * DAY, "session.ended", "somebody", "");
    futures_util::future::try_join_all((0..11).map(async |_| {
        for _ in 0..100 {
            store.record(&future).await?;
        }
        Ok::<(), rookery_store::StoreError>(())
    }))
    .await
    .unwrap();
    store.record(&act(DAY, "session.created", "somebody", "")).await.unwrap();
    while store.delete_audit_before(60 * DAY).await.unwrap() {}
    let old = AuditQuery { until: 60 * DAY, ..AuditQuery::default() };
    assert_eq!(old.find(&*store, None, 1_000).await.unwrap().items, []);
    assert_eq!(store.audit(None, 1).await.unwrap().items, [future]);
}
