//! What spares clients the long lists of a large room: the search for members, and runs of joins and leaves.

use std::sync::Arc;

use protocol::{Kind, UserId, client::HistoryFrom, limits::PAGE_ENTRIES, timeline::TimelineQuery};
use rookery_store::{
    Store,
    rules::{people::member_search::MemberSearch, reading::timeline},
    traits::{
        accounts::{AccountState, UserRecord},
        members::{DerivedUpdates, MemberRecord, MemberState, RoomRecord},
    },
};
use serde_json::json;

use super::current::{Room, row, saying};
use crate::support::{BOB, ROOM, account, record};

pub(crate) async fn members_are_found_by_name_in_rooms_of_any_size(store: Arc<dyn Store>) {
    let people = [
        ("ann", "Ann", MemberState::Joined),
        ("ann.", "Dot", MemberState::Joined),
        ("anna", "Anna", MemberState::Left),
        ("annie", "", MemberState::Joined),
        ("bob", "Bob ANNAN", MemberState::Joined),
        ("joanne", "Joanne", MemberState::Joined),
        ("zoe", "Zoë Ännchen", MemberState::Joined),
    ];
    let mut members = Vec::new();
    for (user, (name, shown, state)) in (1..).map(UserId::from_u128).zip(people) {
        let mut account = UserRecord { display_name: shown.into(), ..account(user, name) };
        if name == "annie" {
            account.state = AccountState::Erased;
        }
        store.create_user(&account).await.unwrap();
        members.push(MemberRecord { state, changed_seq: 1, ..MemberRecord::non_member(user) });
    }
    store.create_user(&account(UserId::from_u128(99), "annex")).await.unwrap();
    let derived = DerivedUpdates { room: Some(record(ROOM, "All")), members, ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    for (joined, sees_accounts) in [(5, true), (100_000, true), (100_000, false)] {
        let room = RoomRecord { joined, ..record(ROOM, "All") };
        let search = MemberSearch { store: &*store, room: &room, state: MemberState::Joined, sees_accounts };
        let mut cursor = None;
        for name in ["ann", "ann.", "bob", "zoe"] {
            let page = search.by_prefix("Ann", cursor.as_deref(), 1).await.unwrap();
            assert_eq!(page.items[0].1.name, name, "among {joined}");
            cursor = page.next;
        }
        assert_eq!(cursor, None);
        assert_eq!(search.by_prefix("ann", Some("@ann"), 1).await.is_ok(), sees_accounts);
        let named = search
            .by_names(&["Ann...", "anna", "annex", "annie", "@zoe-", "zoe", "bo", "", "é"])
            .await
            .unwrap();
        assert_eq!(Vec::from_iter(named.iter().map(|(name, _)| name)), ["ann.", "zoe"]);
    }
}

pub(crate) async fn pages_with_runs_have_each_entry_once(store: Arc<dyn Store>) {
    let change = |change: &str| row(Kind::Membership, None, &json!({ "user": BOB, "change": change }));
    let added =
        row(Kind::Membership, None, &json!({ "user": BOB, "change": "joined", "by_administrator": true }));
    let mut room = Room::new(store).await;
    room.append(210, change("kicked")).await;
    room.append(300, change("joined")).await;
    room.append(1, added).await;
    room.append(40, change("joined")).await;
    room.append(5, change("left")).await;
    room.append(1, saying(Kind::Message, None, "sent")).await;
    let head = room.append(3, change("joined")).await;
    let log = room.readable().await;
    let read = async |from| {
        let query = TimelineQuery { from, events: true, ..TimelineQuery::default() };
        timeline::page_with_runs(&log, query).await.unwrap().unwrap()
    };
    let runs = read(None).await.1;
    assert_eq!(
        Vec::from_iter(runs.iter().map(|run| (run.seq, run.joined, run.left))),
        [(214, 297, 0), (515, 37, 5)]
    );
    for from in
        [HistoryFrom::Before(head), HistoryFrom::After(0), HistoryFrom::After(200), HistoryFrom::Around(300)]
    {
        let (page, runs) = read(Some(from)).await;
        let mut seqs = Vec::from_iter(page.items.iter().map(|item| item.entry.seq));
        assert!(seqs.len() <= PAGE_ENTRIES, "{from:?}");
        seqs.extend(runs.iter().flat_map(|run| run.seq..=run.last_seq));
        seqs.sort_unstable();
        assert_eq!(seqs, Vec::from_iter(page.older.unwrap_or(1)..=page.newer.unwrap_or(head)), "{from:?}");
    }
}
