//! Who knows whom, and what a user gets from strangers.

use std::{collections::BTreeSet, sync::Arc};

use futures_util::future::join_all;
use protocol::{
    RoomId, UserId,
    entry::{HistoryAccess, Role, Visibility},
};
use rookery_store::{
    Store,
    records::groups::group_room,
    rules::people::strangers::{
        MAX_REQUESTS, NOTIFICATION_BURST, NOTIFICATION_INTERVAL, Request, RequestOutcome, StrangerLimits,
        know_each_other,
    },
    traits::members::{DerivedUpdates, MemberRecord, MemberState, RoomRecord},
};

use crate::support::{ALICE, BOB, account, record};

const NOW: u64 = 1_800_000_000_000;

pub(crate) async fn only_rooms_that_both_have_chosen_make_people_know_each_other(store: Arc<dyn Store>) {
    let cases = [
        (Visibility::Public, MemberState::Joined, Role::Owner, false),
        (Visibility::Private, MemberState::Invited, Role::Member, false),
        (Visibility::Direct, MemberState::Joined, Role::Member, false),
        (Visibility::Private, MemberState::Joined, Role::Member, true),
        (Visibility::Direct, MemberState::Joined, Role::Owner, true),
    ];
    for ((visibility, state, role, expected), number) in cases.into_iter().zip(1..) {
        let (id, other) = (RoomId::from_u128(number), UserId::from_u128(number));
        let member = |user, state, role| MemberRecord {
            state,
            role,
            changed_seq: 1,
            ..MemberRecord::non_member(user)
        };
        let derived = DerivedUpdates {
            room: Some(RoomRecord { visibility, ..record(id, "Club") }),
            members: vec![member(ALICE, MemberState::Joined, Role::Owner), member(other, state, role)],
            ..DerivedUpdates::default()
        };
        store.put_derived(id, &derived).await.unwrap();
        assert_eq!(know_each_other(&*store, ALICE, other).await, Ok(expected), "case {number}");
    }
}

pub(crate) async fn a_group_whose_history_was_opened_is_read_as_closed(store: Arc<dyn Store>) {
    let id = group_room(&BTreeSet::from([ALICE, BOB]), 0);
    let room = Some(RoomRecord { history: HistoryAccess::All, ..record(id, "alice, bob") });
    store.put_derived(id, &DerivedUpdates { room, ..DerivedUpdates::default() }).await.unwrap();
    assert_eq!(store.room(id).await.unwrap().unwrap().history, HistoryAccess::SinceJoined);
}

pub(crate) async fn two_servers_count_requests_together_until_the_user_is_erased(store: Arc<dyn Store>) {
    store.create_user(&account(ALICE, "alice")).await.unwrap();
    let send = async |first: u128| {
        let (server, mut allowed) = (StrangerLimits::new(Arc::clone(&store)), 0);
        for number in first..first + 30 {
            let (from, room) = (UserId::from_u128(number), RoomId::from_u128(number));
            let mut outcome = server.request(ALICE, Request { from, room, after: 0, at: NOW }).await;
            // With paused time a server does not wait between attempts, and may lose against each write of the other.
            for _ in 0..30 {
                if outcome.is_err() {
                    outcome = server.request(ALICE, Request { from, room, after: 0, at: NOW }).await;
                }
            }
            allowed += usize::from(outcome.unwrap() == RequestOutcome::Allowed);
        }
        allowed
    };
    assert_eq!(join_all([send(100), send(200)]).await.into_iter().sum::<usize>(), MAX_REQUESTS);
    assert_eq!(store.replace_stranger_counts(ALICE, None, "{}").await, Ok(false));
    assert_eq!(store.replace_stranger_counts(ALICE, Some("{}"), "{}").await, Ok(false));
    store.erase_profile(ALICE).await.unwrap();
    assert_eq!(store.stranger_counts(ALICE).await, Ok(None));
}

pub(crate) async fn notifications_from_strangers_slow_down_after_a_burst(store: Arc<dyn Store>) {
    let limits = StrangerLimits::new(store);
    assert_eq!(limits.notification(ALICE, 2 * NOW).await, Ok(true), "by a clock that is far ahead");
    for _ in 0..NOTIFICATION_BURST {
        assert_eq!(limits.notification(ALICE, NOW).await, Ok(true));
    }
    assert_eq!(limits.notification(ALICE, NOW).await, Ok(false));
    assert_eq!(limits.notification(BOB, NOW).await, Ok(true));
    for expected in [true, false] {
        assert_eq!(limits.notification(ALICE, NOW + NOTIFICATION_INTERVAL).await, Ok(expected));
    }
}
