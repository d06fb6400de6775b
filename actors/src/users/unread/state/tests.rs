use std::time::Duration;

use store::traits::log::MessageCounts;
use tokio::time::Instant;

use super::*;
use crate::{
    room_counts::Deletions,
    test_support::session,
    users::unread::query::{LoadedRoom, LoadedRooms},
};

const USER: UserId = UserId::from_u128(1);
const ROOM: RoomId = RoomId::from_u128(7);

/// The outputs of one step by kind. Sessions are named by their numbers.
#[derive(Debug, Default, PartialEq)]
struct Effects {
    frames: Vec<(u128, ServerFrame)>,
    notices: Vec<(u128, Notice)>,
    queries: Vec<Query>,
    mentions_deleted_upto: Option<Seq>,
}

impl Effects {
    fn of(step: impl FnOnce(&mut Vec<Output>)) -> Self {
        let (mut effects, mut out) = (Self::default(), Vec::new());
        step(&mut out);
        for output in out {
            match output {
                Output::Push(session, frame, _) => effects.frames.push((session.id.as_u128(), frame)),
                Output::PushLatest(..) => panic!("no session of these tests asks for entries"),
                Output::PushTotals(..) | Output::PushChanged(..) => {
                    panic!("no session of these tests asks for it")
                }
                Output::Notify(session, notice) => effects.notices.push((session.id.as_u128(), notice)),
                Output::Query(query) => effects.queries.push(query),
                Output::DeleteMentions { upto, .. } => effects.mentions_deleted_upto = Some(upto),
            }
        }
        effects
    }

    /// What sessions are told of rooms.
    fn heads(&self) -> Vec<(u128, Head)> {
        let mut told = Vec::new();
        for (session, frame) in &self.frames {
            if let ServerFrame::Heads(heads) = frame {
                told.extend(heads.rooms.iter().map(|head| (*session, *head)));
            }
        }
        told
    }

    /// The number of the one load that has begun.
    fn load(&self) -> u64 {
        let [Query::Rooms { number, .. }] = self.queries[..] else { panic!("{self:?}") };
        number
    }
}

fn connect(state: &mut UnreadState, number: u128) -> Effects {
    Effects::of(|out| state.connect(session(USER, number).0, out))
}

fn answer(state: &mut UnreadState, answer: Answer) -> Effects {
    Effects::of(|out| state.answered(answer, out))
}

fn finish_load(state: &mut UnreadState, number: u64, loaded: LoadedRooms) -> Effects {
    answer(state, Answer::Rooms { user: USER, number, loaded: Some(loaded) })
}

/// A session whose rooms are known.
fn is_there(state: &mut UnreadState, number: u128) {
    let load = connect(state, number).load();
    assert_eq!(finish_load(state, load, view()).heads().len(), 1);
}

fn mark_read(state: &mut UnreadState, seq: Seq) -> Effects {
    Effects::of(|out| state.mark_read(USER, ROOM, seq, out))
}

fn member(state: &mut UnreadState, to: MemberState, head: Seq) -> Effects {
    Effects::of(|out| state.member(USER, ROOM, to, head, out))
}

fn news(state: &mut UnreadState) -> Vec<(u128, Head)> {
    Effects::of(|out| state.send_news(out)).heads()
}

fn deletion_queries(state: &mut UnreadState) -> Vec<Query> {
    Effects::of(|out| state.look_up_deletions(out)).queries
}

fn reload(state: &mut UnreadState, now: Instant) -> Effects {
    Effects::of(|out| state.reload_outdated(now, out))
}

fn totals(messages: u64) -> MessageCounts {
    MessageCounts { messages, room_mentions: 0 }
}

/// Five entries, of which four are messages. Three entries are read.
fn view() -> LoadedRooms {
    let log = LogCounts { head: 5, total: totals(4), read: totals(2), ..LogCounts::default() };
    let rooms = vec![LoadedRoom { room: ROOM, mark: 3, log, is_ephemeral: false }];
    LoadedRooms { rooms, mentions: Vec::new() }
}

fn update(head: Seq, messages: u64) -> HeadUpdate {
    HeadUpdate::new(RoomCounts::new(head, totals(messages)))
}

fn all_read_at(seq: Seq) -> ServerFrame {
    ServerFrame::ReadMark(ReadMark { room: ROOM, seq, unread: 0, mentions: 0 })
}

#[test]
fn a_user_who_is_back_soon_gets_the_current_heads() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    state.disconnect(USER, SessionId::from_u128(1));
    state.head_changed(ROOM, update(9, 5));
    assert_eq!(news(&mut state), [], "nobody is there");
    let back = connect(&mut state, 2);
    assert_eq!(back.heads(), [(2, Head { room: ROOM, head: 9, unread: 3, mentions: 0 })]);
    assert_eq!(back.queries, []);
    state.disconnect(USER, SessionId::from_u128(2));
    state.left(USER);
    assert!(state.users.is_empty() && state.rooms.is_empty());
    connect(&mut state, 3).load();
}

#[test]
fn mentions_count_until_they_are_read() {
    let mut state = UnreadState::new(true);
    let load = connect(&mut state, 1).load();
    finish_load(&mut state, load, LoadedRooms { mentions: vec![(ROOM, 2), (ROOM, 4)], ..view() });
    let head = RoomCounts::new(8, MessageCounts { messages: 6, room_mentions: 1 });
    let mentioned = vec![(USER, 6), (UserId::from_u128(9), 6)];
    state.head_changed(ROOM, HeadUpdate { mentioned, ..HeadUpdate::new(head) });
    assert_eq!(news(&mut state), [(1, Head { room: ROOM, head: 8, unread: 4, mentions: 3 })]);
    let read = mark_read(&mut state, 8);
    assert_eq!(read.mentions_deleted_upto, Some(8));
    assert_eq!(read.frames, [(1, all_read_at(8))]);
    assert!(state.mentions.is_empty());
}

#[test]
fn a_deletion_subtracts_a_message_and_its_mention_once_and_only_behind_the_mark() {
    let mut state = UnreadState::new(true);
    let load = connect(&mut state, 1).load();
    finish_load(&mut state, load, LoadedRooms { mentions: vec![(ROOM, 4)], ..view() });
    for (head, message, unread, mentions) in [(6, 2, 2, 1), (7, 4, 1, 0), (8, 4, 1, 0)] {
        let deletions = Deletions { messages: vec![(message, false)], is_incomplete: false };
        state.head_changed(ROOM, HeadUpdate { deletions, ..update(head, 4) });
        assert_eq!(news(&mut state), [(1, Head { room: ROOM, head, unread, mentions })]);
        assert_eq!(deletion_queries(&mut state), []);
    }
}

#[test]
fn heads_wait_for_the_store_if_the_owner_has_not_said_what_is_deleted() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    assert!(!state.may_have_deletions(ROOM, update(7, 6).head), "two messages");
    assert!(state.may_have_deletions(ROOM, update(6, 4).head));
    let deletions = Deletions { messages: Vec::new(), is_incomplete: true };
    state.head_changed(ROOM, HeadUpdate { deletions, ..update(6, 4) });
    let Some(Query::Deletions(failed)) = deletion_queries(&mut state).pop() else { panic!("it is asked") };
    assert_eq!(news(&mut state), []);
    let read = mark_read(&mut state, 3);
    assert!(read.frames.is_empty() && matches!(read.queries[..], [Query::Marks(_)]), "{read:?}");
    answer(&mut state, Answer::Deletions(failed, None));
    let Some(Query::Deletions(lookups)) = deletion_queries(&mut state).pop() else {
        panic!("it is repeated")
    };
    assert_eq!(lookups.iter().map(|lookup| lookup.mark).collect::<Vec<_>>(), [3]);
    let deleted = [(5, false)].into_iter().collect();
    let log = LogCounts { head: 6, total: totals(4), read: totals(2), deleted, ..LogCounts::default() };
    let told = answer(&mut state, Answer::Deletions(lookups, Some(vec![log])));
    assert_eq!(told.heads(), [(1, Head { room: ROOM, head: 6, unread: 1, mentions: 0 })]);
    state.head_changed(ROOM, update(7, 5));
    assert_eq!(news(&mut state), [(1, Head { room: ROOM, head: 7, unread: 2, mentions: 0 })]);
}

#[test]
fn first_counts_wait_for_what_was_deleted_during_the_load_however_long_that_takes() {
    let (mut state, began) = (UnreadState::new(false), Instant::now());
    let load = connect(&mut state, 1).load();
    let deletions = Deletions { messages: Vec::new(), is_incomplete: true };
    state.head_changed(ROOM, HeadUpdate { deletions, ..update(6, 4) });
    (0..60).for_each(|second| _ = reload(&mut state, began + Duration::from_secs(second)));
    assert_eq!(finish_load(&mut state, load, view()).heads(), []);
    let Some(Query::Deletions(lookups)) = deletion_queries(&mut state).pop() else { panic!("it is asked") };
    let deleted = [(5, false)].into_iter().collect();
    let log = LogCounts { head: 6, total: totals(4), read: totals(2), deleted, ..LogCounts::default() };
    let told = answer(&mut state, Answer::Deletions(lookups, Some(vec![log])));
    assert_eq!(told.heads(), [(1, Head { room: ROOM, head: 6, unread: 1, mentions: 0 })]);
}

#[test]
fn the_store_counts_behind_a_mark_within_the_log() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    let lookup = |is_new_mark| vec![MarkLookup { user: USER, room: ROOM, mark: 4, is_new_mark }];
    let only_asks = |lookups| Effects { queries: vec![Query::Marks(lookups)], ..Effects::default() };
    assert_eq!(mark_read(&mut state, 4), only_asks(lookup(true)));
    state.head_changed(ROOM, update(7, 5));
    assert_eq!(Effects::of(|out| state.send_news(out)), only_asks(lookup(false)));
    let log = LogCounts { head: 7, total: totals(5), read: totals(3), ..LogCounts::default() };
    let found = || Answer::Marks(lookup(false), Some(vec![log.clone()]));
    let failed = || Answer::Marks(lookup(false), None);
    assert_eq!(
        answer(&mut state, found()).heads(),
        [(1, Head { room: ROOM, head: 7, unread: 2, mentions: 0 })]
    );
    assert_eq!(answer(&mut state, failed()), only_asks(lookup(false)));
    mark_read(&mut state, 7);
    assert_eq!(answer(&mut state, failed()), Effects::default(), "they are read");
    let head = Head { room: ROOM, head: 7, unread: 0, mentions: 0 };
    assert_eq!(answer(&mut state, found()).heads(), [(1, head)], "with the count after the newer mark");
}

#[test]
fn a_reply_in_a_thread_is_told_although_the_count_of_its_room_is_being_looked_up() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    mark_read(&mut state, 4);
    let thread = ThreadHead { room: ROOM, root: 2, head: Some(5), read: None };
    let Effects { frames, queries, .. } = Effects::of(|out| state.thread(&[USER], thread, out));
    let [Query::Marks(lookups)] = &queries[..] else { panic!("{queries:?}") };
    assert_eq!((frames, news(&mut state)), (vec![], vec![]));
    let log = LogCounts { head: 5, total: totals(4), read: totals(3), ..LogCounts::default() };
    answer(&mut state, Answer::Marks(lookups.clone(), Some(vec![log])));
    let told =
        Heads { rooms: vec![Head { room: ROOM, head: 5, unread: 1, mentions: 0 }], threads: vec![thread] };
    assert_eq!(Effects::of(|out| state.send_news(out)).frames, [(1, ServerFrame::Heads(told))]);
    assert_eq!(news(&mut state), []);
}

#[test]
fn a_read_mark_that_arrives_late_does_not_move_back() {
    let mut state = UnreadState::new(true);
    is_there(&mut state, 1);
    for seq in [5, 4] {
        assert_eq!(mark_read(&mut state, seq).frames, [(1, all_read_at(5))]);
    }
}

#[test]
fn an_ephemeral_room_that_restarts_is_unread_from_its_beginning() {
    let mut state = UnreadState::new(true);
    let load = connect(&mut state, 1).load();
    let log = LogCounts { head: 500, ..LogCounts::default() };
    let rooms = vec![LoadedRoom { room: ROOM, mark: 500, log, is_ephemeral: true }];
    finish_load(&mut state, load, LoadedRooms { rooms, ..view() });
    state.head_changed(ROOM, update(2, 1));
    assert_eq!(news(&mut state), [(1, Head { room: ROOM, head: 2, unread: 2, mentions: 0 })]);
}

#[test]
fn each_session_is_told_once_that_a_room_is_closed() {
    for deleted in [false, true] {
        let mut state = UnreadState::new(true);
        is_there(&mut state, 1);
        assert_eq!(connect(&mut state, 2).heads().len(), 1);
        state.open(USER, SessionId::from_u128(2), ROOM, true);
        let (told, code) = match deleted {
            false => (member(&mut state, MemberState::Kicked, 6), ErrorCode::NotAMember),
            true => (Effects::of(|out| state.room_deleted(ROOM, out)), ErrorCode::NotFound),
        };
        let notices = vec![(1, Notice::Removed { room: ROOM, code })];
        assert_eq!(told, Effects { notices, ..Effects::default() }, "the audience tells the other one");
        assert_eq!(member(&mut state, MemberState::Kicked, 6), Effects::default());
        assert!(state.rooms.is_empty());
    }
}

#[test]
fn changes_during_a_request_are_newer_than_its_answer() {
    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    member(&mut state, MemberState::Left, 6);
    assert_eq!(finish_load(&mut state, load, view()).heads(), []);

    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    mark_read(&mut state, 5);
    state.head_changed(ROOM, update(7, 5));
    let told = finish_load(&mut state, load, view());
    assert_eq!(told.heads(), [(1, Head { room: ROOM, head: 7, unread: 1, mentions: 0 })]);

    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    state.disconnect(USER, SessionId::from_u128(1));
    let next = connect(&mut state, 2).load();
    assert_eq!(finish_load(&mut state, load, view()).heads(), [], "of an earlier visit");
    assert_eq!(finish_load(&mut state, next, view()).heads().len(), 1);
}

#[test]
fn a_mark_that_is_set_before_the_first_heads_follows_them() {
    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    assert_eq!(mark_read(&mut state, 5), Effects::default());
    let told = finish_load(&mut state, load, view());
    assert_eq!(told.heads().len(), 1);
    assert_eq!(told.frames[1..], [(1, all_read_at(5))]);
}

#[test]
fn in_a_cluster_each_session_gets_what_the_store_says_after_it_has_connected() {
    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    assert_eq!(connect(&mut state, 2), Effects::default());
    let first = finish_load(&mut state, load, view());
    assert_eq!(first.heads().iter().map(|(session, _)| *session).collect::<Vec<_>>(), [1]);
    assert_ne!(mark_read(&mut state, 4), Effects::default());
    assert_eq!(state.told_sessions(USER).count(), 1, "the other one may know of a later mark");
    let mut later = view();
    later.rooms[0].mark = 5;
    later.rooms[0].log.read = totals(4);
    let second = finish_load(&mut state, first.load(), later);
    assert!(second.frames.contains(&(1, all_read_at(5))), "{second:?}");
    assert!(second.heads().iter().any(|(session, head)| *session == 2 && head.unread == 0));
}

#[test]
fn what_was_missed_while_a_link_was_down_is_read_from_the_store() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    let now = Instant::now();
    assert_eq!(reload(&mut state, now), Effects::default());
    state.outdate(now);
    let load = reload(&mut state, now + Duration::from_secs(5)).load();
    let told = finish_load(&mut state, load, LoadedRooms { rooms: Vec::new(), ..view() });
    let notices = vec![(1, Notice::Removed { room: ROOM, code: ErrorCode::NotAMember })];
    assert_eq!(told, Effects { notices, ..Effects::default() });
    assert_eq!(reload(&mut state, now + Duration::from_secs(9)), Effects::default());
}

#[test]
fn all_members_learn_what_the_store_says_when_one_of_them_connects() {
    let mut state = UnreadState::new(false);
    is_there(&mut state, 1);
    news(&mut state);
    let other = UserId::from_u128(2);
    let number = Effects::of(|out| state.connect(session(other, 2).0, out)).load();
    let log = LogCounts { head: 7, total: totals(6), read: totals(2), ..LogCounts::default() };
    let rooms = vec![LoadedRoom { room: ROOM, mark: 3, log, is_ephemeral: false }];
    answer(&mut state, Answer::Rooms { user: other, number, loaded: Some(LoadedRooms { rooms, ..view() }) });
    let mut told = news(&mut state);
    told.retain(|(session, _)| *session == 1);
    assert_eq!(told, [(1, Head { room: ROOM, head: 7, unread: 4, mentions: 0 })]);
}

#[test]
fn a_session_is_starting_until_it_is_told_of_its_rooms() {
    let (mut state, guard) = (UnreadState::new(false), std::sync::Arc::new(()));
    let number = connect(&mut state, 1).load();
    state.keep_until_told(USER, protocol::SessionId::from_u128(1), Some(guard.clone()));
    assert_eq!(std::sync::Arc::strong_count(&guard), 2);
    finish_load(&mut state, number, view());
    assert_eq!(std::sync::Arc::strong_count(&guard), 1);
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
    assert_eq!(member(&mut state, MemberState::Kicked, 2), Effects::default());
    assert!(state.unread(USER, ROOM).is_some());
    // Only the store knows whether that was the last change.
    reload(&mut state, Instant::now()).load();
    assert_eq!(member(&mut state, MemberState::Kicked, 6).notices.len(), 1);
}

#[test]
fn sessions_that_know_nothing_wait_for_the_next_try_when_the_store_fails() {
    let mut state = UnreadState::new(false);
    let number = connect(&mut state, 1).load();
    assert_eq!(connect(&mut state, 2), Effects::default());
    let failed = answer(&mut state, Answer::Rooms { user: USER, number, loaded: None });
    assert_eq!(failed, Effects::default());
    let again = reload(&mut state, Instant::now()).load();
    assert_eq!(finish_load(&mut state, again, view()).heads().len(), 2);
}

#[test]
fn failed_loads_are_repeated_at_the_pace_of_the_database() {
    let (mut state, now) = (UnreadState::new(false), Instant::now());
    let end = |state: &mut UnreadState, loads: Vec<Query>, fails: bool| {
        for load in loads {
            let Query::Rooms { user, number } = load else { panic!("{load:?}") };
            answer(state, Answer::Rooms { user, number, loaded: (!fails).then(view) });
        }
    };
    let tick = |state: &mut UnreadState| Effects::of(|out| state.reload_outdated(now, out)).queries;
    for number in 1..=1_000 {
        let load = Effects::of(|out| state.connect(session(UserId::from_u128(number), number).0, out));
        end(&mut state, load.queries, true);
    }
    let mut repeated = Vec::new();
    for second in 0..12 {
        let loads = tick(&mut state);
        repeated.push(loads.len());
        end(&mut state, loads, second < 5);
    }
    assert_eq!(repeated, [100, 50, 25, 12, 6, 6, 12, 25, 50, 100, 200, 200]);
    assert_eq!((tick(&mut state).len(), tick(&mut state).len()), (200, 0), "these have not ended");
}

/// The sessions that are told of the mark at this entry now or with the next news, if the store answers all lookups so.
fn told_of_mark(state: &mut UnreadState, now: Effects, seq: Seq, log: &LogCounts) -> Vec<u128> {
    let mut frames = Vec::new();
    for effects in [now, Effects::of(|out| state.send_news(out))] {
        frames.extend(effects.frames);
        for query in effects.queries {
            let Query::Marks(lookups) = query else { continue };
            let logs = vec![log.clone(); lookups.len()];
            frames.extend(answer(state, Answer::Marks(lookups, Some(logs))).frames);
        }
    }
    frames.retain(|(_, frame)| matches!(frame, ServerFrame::ReadMark(mark) if mark.seq == seq));
    frames.into_iter().map(|(session, _)| session).collect()
}

/// As [`view`], with four entries read.
fn later_view() -> LoadedRooms {
    let mut later = view();
    (later.rooms[0].mark, later.rooms[0].log.read) = (4, totals(3));
    later
}

#[test]
fn a_mark_within_the_log_that_is_set_during_the_first_load_is_told() {
    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    for overtaking in [4, 2] {
        mark_read(&mut state, overtaking);
    }
    let loaded = finish_load(&mut state, load, view());
    assert_eq!(told_of_mark(&mut state, loaded, 4, &later_view().rooms[0].log), [1]);
}

#[test]
fn a_mark_that_is_set_during_a_failed_load_is_told() {
    let mut state = UnreadState::new(false);
    let number = connect(&mut state, 1).load();
    mark_read(&mut state, 4);
    answer(&mut state, Answer::Rooms { user: USER, number, loaded: None });
    news(&mut state);
    let again = reload(&mut state, Instant::now()).load();
    let loaded = finish_load(&mut state, again, later_view());
    assert_eq!(told_of_mark(&mut state, loaded, 4, &later_view().rooms[0].log), [1]);
}

#[test]
fn a_mark_is_told_to_a_session_that_waits_for_a_second_load() {
    let mut state = UnreadState::new(false);
    let load = connect(&mut state, 1).load();
    connect(&mut state, 2);
    mark_read(&mut state, 4);
    let second = finish_load(&mut state, load, later_view()).load();
    let loaded = finish_load(&mut state, second, later_view());
    assert!(told_of_mark(&mut state, loaded, 4, &later_view().rooms[0].log).contains(&2));
}

#[test]
fn a_mark_is_told_although_the_head_lacks_its_totals_for_a_moment() {
    for is_found_by_load in [false, true] {
        let mut state = UnreadState::new(false);
        is_there(&mut state, 1);
        // Somebody has joined, and the room's owner has not announced the head yet.
        state.head_changed(ROOM, HeadUpdate::new(RoomCounts::without_totals(6)));
        let log = later_view().rooms.remove(0).log;
        let effects = if is_found_by_load {
            state.outdate_user(USER);
            let load = reload(&mut state, Instant::now()).load();
            finish_load(&mut state, load, later_view())
        } else {
            let Some(Query::Marks(lookups)) = mark_read(&mut state, 4).queries.pop() else {
                panic!("it is asked")
            };
            answer(&mut state, Answer::Marks(lookups, Some(vec![log.clone()])))
        };
        assert_eq!(told_of_mark(&mut state, effects, 4, &LogCounts { head: 6, ..log }), [1]);
    }
}

#[test]
fn the_count_of_a_read_mark_does_not_move_a_head_beyond_the_entries_that_are_being_fetched() {
    let (mut state, (browser, sees)) = (UnreadState::new(true), session(USER, 1));
    *sees.latest.lock().unwrap() = Some(Vec::new());
    let load = Effects::of(|out| state.connect(browser, out)).load();
    finish_load(&mut state, load, view());
    state.head_changed(ROOM, update(7, 6));
    assert_eq!(news(&mut state), [], "the entries are being fetched");
    let Some(Query::Marks(lookups)) = mark_read(&mut state, 6).queries.pop() else { panic!("no lookup") };
    let log = LogCounts { head: 9, total: totals(8), read: totals(5), ..LogCounts::default() };
    answer(&mut state, Answer::Marks(lookups, Some(vec![log])));
    let mark = ServerFrame::ReadMark(ReadMark { room: ROOM, seq: 6, unread: 3, mentions: 0 });
    assert_eq!(answer(&mut state, Answer::Latest(Vec::new())).frames, [(1, mark)]);
}

const OTHER: UserId = UserId::from_u128(2);

/// Entry 6 deletes message 5.
fn delete_newest(state: &mut UnreadState) {
    let deletions = Deletions { messages: vec![(5, false)], is_incomplete: false };
    state.head_changed(ROOM, HeadUpdate { deletions, ..update(6, 4) });
}

fn connect_other(state: &mut UnreadState, loaded: LoadedRooms) {
    let number = Effects::of(|out| state.connect(session(OTHER, 9).0, out)).load();
    answer(state, Answer::Rooms { user: OTHER, number, loaded: Some(loaded) });
}

#[test]
fn a_message_during_a_load_counts_although_the_only_other_member_has_disconnected() {
    let mut state = UnreadState::new(false);
    connect_other(&mut state, view());
    let load = connect(&mut state, 1).load();
    state.head_changed(ROOM, update(6, 5));
    state.disconnect(OTHER, SessionId::from_u128(9));
    let told = finish_load(&mut state, load, view());
    assert_eq!(told.heads(), [(1, Head { room: ROOM, head: 6, unread: 3, mentions: 0 })]);
    assert_eq!(deletion_queries(&mut state), []);
}

#[test]
fn a_deletion_that_a_disconnected_member_has_seen_is_looked_up_only_for_an_older_load() {
    for is_during_load in [true, false] {
        let mut state = UnreadState::new(false);
        connect_other(&mut state, view());
        if !is_during_load {
            delete_newest(&mut state);
        }
        let load = connect(&mut state, 1).load();
        if is_during_load {
            delete_newest(&mut state);
        }
        state.disconnect(OTHER, SessionId::from_u128(9));
        assert_eq!(finish_load(&mut state, load, view()).heads().is_empty(), is_during_load);
        assert_eq!(deletion_queries(&mut state).len(), usize::from(is_during_load));
    }
}

#[test]
fn a_deletion_during_a_load_counts_although_another_user_has_joined_since() {
    let mut state = UnreadState::new(false);
    connect_other(&mut state, LoadedRooms { rooms: Vec::new(), ..view() });
    let load = connect(&mut state, 1).load();
    delete_newest(&mut state);
    state.member(OTHER, ROOM, MemberState::Joined, 7, &mut Vec::new());
    state.head_changed(ROOM, update(7, 4));
    let told = finish_load(&mut state, load, view());
    assert_eq!(told.heads(), [(1, Head { room: ROOM, head: 7, unread: 1, mentions: 0 })]);
}

#[test]
fn a_lookup_from_a_later_mark_does_not_release_the_counts_of_a_new_session() {
    for ends_before_load in [true, false] {
        let (mut state, mut all_read) = (UnreadState::new(false), view());
        (all_read.rooms[0].mark, all_read.rooms[0].log.read) = (5, totals(4));
        connect_other(&mut state, all_read);
        let load = connect(&mut state, 1).load();
        let deletions = Deletions { messages: Vec::new(), is_incomplete: true };
        state.head_changed(ROOM, HeadUpdate { deletions, ..update(6, 4) });
        let Some(Query::Deletions(lookups)) = deletion_queries(&mut state).pop() else { panic!("no lookup") };
        let log = LogCounts { head: 6, total: totals(4), read: totals(4), ..LogCounts::default() };
        let mut answers = [
            Answer::Rooms { user: USER, number: load, loaded: Some(view()) },
            Answer::Deletions(lookups, Some(vec![log.clone()])),
        ];
        answers.rotate_left(usize::from(ends_before_load));
        let mut told: Vec<_> = answers.into_iter().flat_map(|it| answer(&mut state, it).heads()).collect();
        state.head_changed(ROOM, update(7, 5));
        told.extend(news(&mut state));
        let Some(Query::Deletions(lookups)) = deletion_queries(&mut state).pop() else { panic!("no lookup") };
        let log = LogCounts { read: totals(2), deleted: [(5, false)].into_iter().collect(), ..log };
        told.extend(answer(&mut state, Answer::Deletions(lookups, Some(vec![log]))).heads());
        told.retain(|(session, _)| *session == 1);
        assert_eq!(told, [(1, Head { room: ROOM, head: 7, unread: 2, mentions: 0 })]);
    }
}
