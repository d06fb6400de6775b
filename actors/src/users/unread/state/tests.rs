use std::time::Duration;

use tokio::time::Instant;

use super::*;
use crate::{head_update::Deletions, test_support::session};

const USER: UserId = UserId::from_u128(1);
const ROOM: RoomId = RoomId::from_u128(7);

/// Connects a session; returns the number of the request that it needs.
fn comes(state: &mut UnreadState, number: u128) -> u64 {
    match state.connect(session(USER, number).0) {
        ConnectAction::Read(request) => request,
        other => panic!("{other:?}"),
    }
}

/// A session whose rooms are known.
fn is_there(state: &mut UnreadState, number: u128) {
    let request = comes(state, number);
    assert_eq!(heads(&state.rooms_read(USER, request, view())).len(), 1);
}

/// What sessions are told of rooms.
fn heads(outcome: &ReadingOutcome) -> Vec<(SessionId, Head)> {
    let told = outcome.told.iter().filter_map(|(session, told)| match told {
        Told::Frame(ServerFrame::Heads(heads)) => Some((session.id, heads.rooms.clone())),
        Told::Frame(_) | Told::Closed(..) => None,
    });
    told.flat_map(|(session, rooms)| rooms.into_iter().map(move |head| (session, head))).collect()
}

fn counts(messages: u64) -> MessageCounts {
    MessageCounts { messages, room_mentions: 0 }
}

/// Five entries, of which four are messages. Three entries are read.
fn view() -> UserRooms {
    let log = LogCounts { head: 5, total: counts(4), read: counts(2), ..LogCounts::default() };
    let rooms = vec![UserRoom { room: ROOM, mark: 3, log, is_ephemeral: false }];
    UserRooms { rooms, are_all: true, mentions: Vec::new() }
}

fn update(head: Seq, messages: u64) -> HeadUpdate {
    HeadUpdate { head, counts: Some(counts(messages)), ..HeadUpdate::default() }
}

#[test]
fn a_user_who_is_back_soon_gets_the_current_heads() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    state.disconnect(USER, SessionId::from_u128(1));
    state.head_changed(ROOM, update(9, 5));
    assert!(state.take_news().0.is_empty(), "nobody is there");
    let head = Head { room: ROOM, head: 9, unread: 3, mentions: 0 };
    assert_eq!(state.connect(session(USER, 2).0), ConnectAction::SendHeads(vec![head]));
    state.disconnect(USER, SessionId::from_u128(2));
    state.left(USER);
    assert!(state.users.is_empty() && state.rooms.is_empty());
    comes(&mut state, 3);
}

fn news(state: &mut UnreadState) -> Vec<Head> {
    state.take_news().0.into_iter().flat_map(|(_, heads)| heads).collect()
}

#[test]
fn mentions_count_until_they_are_read() {
    let mut state = UnreadState::new(true);
    let request = comes(&mut state, 1);
    state.rooms_read(USER, request, UserRooms { mentions: vec![(ROOM, 2), (ROOM, 4)], ..view() });
    let everybody = MessageCounts { messages: 6, room_mentions: 1 };
    let mentioned = vec![(USER, 6), (UserId::from_u128(9), 6)];
    state.head_changed(ROOM, HeadUpdate { head: 8, counts: Some(everybody), mentioned, ..update(8, 6) });
    assert_eq!(news(&mut state), [Head { room: ROOM, head: 8, unread: 4, mentions: 3 }]);
    let read = state.read(USER, ROOM, 8).unwrap();
    assert!(read.has_mentions);
    assert_eq!(read.frame, Some(ReadMark { room: ROOM, seq: 8, unread: 0, mentions: 0 }));
    assert!(state.mentions.is_empty());
}

#[test]
fn a_deletion_subtracts_a_message_and_its_mention_once_and_only_behind_the_mark() {
    let mut state = UnreadState::new(true);
    let request = comes(&mut state, 1);
    state.rooms_read(USER, request, UserRooms { mentions: vec![(ROOM, 4)], ..view() });
    for (head, message, unread, mentions) in [(6, 2, 2, 1), (7, 4, 1, 0), (8, 4, 1, 0)] {
        let deletions = Deletions { messages: vec![(message, false)], is_incomplete: false };
        state.head_changed(ROOM, HeadUpdate { deletions, ..update(head, 4) });
        assert_eq!(news(&mut state), [Head { room: ROOM, head, unread, mentions }]);
        assert_eq!(state.take_deletion_lookups(), []);
    }
}

#[test]
fn heads_wait_for_the_store_if_the_owner_has_not_said_what_is_deleted() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    assert!(!state.may_have_deletions(ROOM, &update(7, 6)), "two messages");
    assert!(state.may_have_deletions(ROOM, &update(6, 4)));
    let deletions = Deletions { messages: Vec::new(), is_incomplete: true };
    state.head_changed(ROOM, HeadUpdate { deletions, ..update(6, 4) });
    let failed = state.take_deletion_lookups();
    assert_eq!(news(&mut state), []);
    assert_eq!(state.read(USER, ROOM, 3).unwrap().frame, None);
    state.look_up_again(&failed);
    let lookups = state.take_deletion_lookups();
    assert_eq!(lookups.iter().map(|lookup| lookup.mark).collect::<Vec<_>>(), [3]);
    let deleted = [(5, false)].into_iter().collect();
    let log = LogCounts { head: 6, total: counts(4), read: counts(2), deleted, ..LogCounts::default() };
    let (told, _) = state.deletions_read(&lookups, &[log]);
    assert_eq!(told[0].1, [Head { room: ROOM, head: 6, unread: 1, mentions: 0 }]);
    state.head_changed(ROOM, update(7, 5));
    assert_eq!(news(&mut state), [Head { room: ROOM, head: 7, unread: 2, mentions: 0 }]);
}

#[test]
fn the_store_counts_behind_a_mark_within_the_log() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    assert_eq!(state.read(USER, ROOM, 4), Some(ReadOutcome { mark: 4, frame: None, has_mentions: false }));
    state.head_changed(ROOM, update(7, 5));
    let (told, uncounted) = state.take_news();
    assert!(told.is_empty());
    let log = LogCounts { head: 7, total: counts(5), read: counts(3), ..LogCounts::default() };
    let head = Head { room: ROOM, head: 7, unread: 2, mentions: 0 };
    assert_eq!(state.counted(uncounted[0], &log), Some(head));
    assert_eq!(state.still_uncounted(uncounted.clone()), uncounted);
    state.read(USER, ROOM, 7);
    assert_eq!(state.still_uncounted(uncounted.clone()), [], "they are read");
    assert_eq!(state.counted(uncounted[0], &log), None, "it is about an earlier mark");
}

#[test]
fn a_read_mark_that_arrives_late_does_not_move_back() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    let mut read = |seq| {
        let frame = state.read(USER, ROOM, seq).unwrap().frame.unwrap();
        (frame.seq, frame.unread)
    };
    assert_eq!([read(5), read(4)], [(5, 0); 2]);
}

#[test]
fn an_ephemeral_room_that_restarts_is_unread_from_its_beginning() {
    let mut state = UnreadState::new(true);
    let request = comes(&mut state, 1);
    let log = LogCounts { head: 500, ..LogCounts::default() };
    let rooms = vec![UserRoom { room: ROOM, mark: 500, log, is_ephemeral: true }];
    state.rooms_read(USER, request, UserRooms { rooms, ..view() });
    state.head_changed(ROOM, update(2, 1));
    assert_eq!(news(&mut state), [Head { room: ROOM, head: 2, unread: 2, mentions: 0 }]);
}

#[test]
fn each_session_is_told_once_that_a_room_is_closed() {
    for deleted in [false, true] {
        let mut state = UnreadState::new(true);
        is_there(&mut state, 1);
        assert!(matches!(state.connect(session(USER, 2).0), ConnectAction::SendHeads(_)));
        state.open(USER, SessionId::from_u128(2), ROOM, true);
        let told = match deleted {
            false => state.member(USER, ROOM, MemberState::Kicked, 6),
            true => state.room_deleted(ROOM),
        };
        let sessions: Vec<_> = told.iter().map(|(session, _)| session.id).collect();
        assert_eq!(sessions, [SessionId::from_u128(1)], "the audience tells the other one");
        assert!(state.member(USER, ROOM, MemberState::Kicked, 6).is_empty());
        assert!(state.rooms.is_empty());
    }
}

#[test]
fn changes_during_a_request_are_newer_than_its_answer() {
    let mut state = UnreadState::new(false);
    let request = comes(&mut state, 1);
    state.member(USER, ROOM, MemberState::Left, 6);
    assert!(heads(&state.rooms_read(USER, request, view())).is_empty());

    let mut state = UnreadState::new(false);
    let request = comes(&mut state, 1);
    state.read(USER, ROOM, 5);
    state.head_changed(ROOM, update(7, 5));
    let outcome = state.rooms_read(USER, request, view());
    assert_eq!(
        heads(&outcome),
        [(SessionId::from_u128(1), Head { room: ROOM, head: 7, unread: 1, mentions: 0 })]
    );

    let mut state = UnreadState::new(false);
    let request = comes(&mut state, 1);
    state.disconnect(USER, SessionId::from_u128(1));
    let next = comes(&mut state, 2);
    assert!(heads(&state.rooms_read(USER, request, view())).is_empty(), "of an earlier visit");
    assert_eq!(heads(&state.rooms_read(USER, next, view())).len(), 1);
}

#[test]
fn in_a_cluster_each_session_gets_what_the_store_says_after_it_has_connected() {
    let mut state = UnreadState::new(false);
    let request = comes(&mut state, 1);
    assert_eq!(state.connect(session(USER, 2).0), ConnectAction::Wait);
    let outcome = state.rooms_read(USER, request, view());
    assert_eq!(heads(&outcome).iter().map(|(session, _)| session.as_u128()).collect::<Vec<_>>(), [1]);
    assert!(state.read(USER, ROOM, 4).is_some());
    assert_eq!(state.sessions_of(USER).count(), 1, "the other one may know of a later mark");
    let mut later = view();
    later.rooms[0].mark = 5;
    later.rooms[0].log.read = counts(4);
    let outcome = state.rooms_read(USER, outcome.next.unwrap(), later);
    let told: Vec<_> =
        outcome.told.iter().map(|(session, told)| (session.id.as_u128(), told.clone())).collect();
    let mark = ReadMark { room: ROOM, seq: 5, unread: 0, mentions: 0 };
    assert!(told.contains(&(1, Told::Frame(ServerFrame::ReadMark(mark)))), "{told:?}");
    assert!(heads(&outcome).iter().any(|(session, head)| session.as_u128() == 2 && head.unread == 0));
}

#[test]
fn what_was_missed_while_a_link_was_down_is_read_from_the_store() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    let now = Instant::now();
    assert!(state.read_again(now).is_empty());
    state.outdate(now);
    let requests = state.read_again(now + Duration::from_secs(5));
    let outcome = state.rooms_read(USER, requests[0].1, UserRooms { rooms: Vec::new(), ..view() });
    let told: Vec<_> = outcome.told.into_iter().map(|(_, told)| told).collect();
    assert_eq!(told, [Told::Closed(ROOM, ErrorCode::NotAMember)]);
    assert!(state.read_again(now + Duration::from_secs(9)).is_empty());
}

#[test]
fn all_members_learn_what_the_store_says_when_one_of_them_connects() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    state.take_news();
    let other = UserId::from_u128(2);
    let ConnectAction::Read(request) = state.connect(session(other, 2).0) else { panic!("it is new") };
    let log = LogCounts { head: 7, total: counts(6), read: counts(2), ..LogCounts::default() };
    let rooms = vec![UserRoom { room: ROOM, mark: 3, log, is_ephemeral: false }];
    state.rooms_read(other, request, UserRooms { rooms, ..view() });
    let told = state.take_news().0;
    let (_, heads) = told.iter().find(|(session, _)| session.user == USER).unwrap();
    assert_eq!(heads, &[Head { room: ROOM, head: 7, unread: 4, mentions: 0 }]);
}

#[test]
fn what_a_new_owner_repeats_is_no_news() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    for (update, is_news) in [(update(7, 6), true), (update(7, 6), false)] {
        state.head_changed(ROOM, update);
        assert_eq!(!news(&mut state).is_empty(), is_news);
    }
}

#[test]
fn a_removal_from_before_the_user_came_back_is_ignored() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    assert!(state.member(USER, ROOM, MemberState::Kicked, 2).is_empty());
    assert!(state.head_in(USER, ROOM).is_some());
    // Only the store knows whether that was the last change.
    let requests = state.read_again(Instant::now());
    assert_eq!(requests.len(), 1);
    assert_eq!(state.member(USER, ROOM, MemberState::Kicked, 6).len(), 1);
}

#[test]
fn sessions_that_know_nothing_are_ended_when_the_store_fails() {
    let mut state = UnreadState::new(false);
    let request = comes(&mut state, 1);
    assert_eq!(state.connect(session(USER, 2).0), ConnectAction::Wait);
    let outcome = state.reading_failed(USER, request);
    assert_eq!(outcome.ended.len(), 1);
    let outcome = state.rooms_read(USER, outcome.next.unwrap(), view());
    assert_eq!(heads(&outcome).len(), 1, "the second one");
}
