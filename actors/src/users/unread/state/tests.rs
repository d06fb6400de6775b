use std::time::Duration;

use protocol::server::{ReadMark, ThreadHead};
use store::{
    rules::read_marks::log_summary::RecentMentions,
    traits::{
        log::{LogCounts, MessageCounts},
        members::Concern,
    },
};
use tokio::time::Instant;

use super::*;
use crate::{
    messages::ReadPosition,
    remote::losses::Loss,
    room_counts::Deletions,
    room_summary::NO_OWNER,
    test_support::session,
    users::unread::query::{Counted, LoadedUser, Purpose},
};

const USER: UserId = UserId::from_u128(1);
const ROOM: RoomId = RoomId::from_u128(7);
const OTHER_ROOM: RoomId = RoomId::from_u128(8);

/// The outputs of one event by kind. Sessions are named by their numbers.
#[derive(Debug, Default, PartialEq)]
struct Effects {
    frames: Vec<(u128, ServerFrame)>,
    notices: Vec<(u128, Notice)>,
    queries: Vec<Query>,
    mentions_deleted_upto: Option<Seq>,
}

impl Effects {
    /// What sessions are told of rooms: head, unread messages and mentions.
    fn heads(&self) -> Vec<(u128, Seq, u64, u64)> {
        let mut told = Vec::new();
        for (session, frame) in &self.frames {
            if let ServerFrame::Heads(heads) = frame {
                told.extend(heads.rooms.iter().map(|it| (*session, it.head, it.unread, it.mentions)));
            }
        }
        told
    }

    /// The sessions that are told of the read mark at this entry.
    fn marks(&self, seq: Seq) -> Vec<u128> {
        let is_mark = |frame: &ServerFrame| matches!(frame, ServerFrame::ReadMark(ReadMark { seq: at, .. }) if *at == seq);
        self.frames.iter().filter(|(_, frame)| is_mark(frame)).map(|(session, _)| *session).collect()
    }

    fn lookups(&self) -> Vec<Lookup> {
        self.queries
            .iter()
            .flat_map(|query| if let Query::Rooms(lookups) = query { lookups.clone() } else { Vec::new() })
            .collect()
    }

    /// The one load that has begun.
    fn load(&self) -> (u64, Scope) {
        let loads = self.queries.iter().filter_map(|it| {
            if let Query::User { number, scope, .. } = it { Some((*number, *scope)) } else { None }
        });
        let [load] = Vec::from_iter(loads)[..] else { panic!("{self:?}") };
        load
    }
}

fn totals(messages: u64) -> MessageCounts {
    MessageCounts { messages, room_mentions: 0 }
}

/// A log whose first entry is no message.
fn log(mark: Seq, head: Seq) -> LogCounts {
    LogCounts { head, total: totals(head - 1), read: totals(mark - 1), ..LogCounts::default() }
}

/// Messages after `after`, up to `head`.
fn update(after: Seq, head: Seq) -> HeadUpdate {
    HeadUpdate { after, ..HeadUpdate::new(RoomCounts::new(head, totals(head - 1))) }
}

/// A user who has read the room up to this entry.
fn reader(mark: Seq) -> LoadedUser {
    LoadedUser { rooms: vec![(ROOM, mark, None)], ..LoadedUser::default() }
}

fn owner() -> PeerId {
    PeerId::of("owner", 1)
}

impl UnreadState {
    /// In a cluster, with one session of a user who has read three of five entries.
    fn with_reader() -> Self {
        let mut state = Self::default();
        let connected = state.connected(1);
        let loaded = state.loaded(&connected, reader(3));
        assert_eq!(state.counted(&loaded, 5).heads(), [(1, 5, 2, 0)]);
        state
    }

    fn step(&mut self, event: impl FnOnce(&mut Self, &mut Vec<Output>)) -> Effects {
        let (mut effects, mut out) = (Effects::default(), Vec::new());
        event(self, &mut out);
        self.begin_queries(&mut out);
        for output in out {
            match output {
                Output::Push(session, frame, _) => effects.frames.push((session.id.as_u128(), frame)),
                Output::PushLatest(..) => {
                    panic!("no session gets that here")
                }
                Output::Notify(session, notice) => effects.notices.push((session.id.as_u128(), notice)),
                Output::Query(query) => effects.queries.push(query),
                Output::DeleteMentions { upto, .. } => effects.mentions_deleted_upto = Some(upto),
            }
        }
        effects
    }

    fn connected(&mut self, number: u128) -> Effects {
        self.step(|state, out| state.connect(session(USER, number).0, None, out))
    }

    fn loaded(&mut self, asked: &Effects, loaded: impl Into<Option<LoadedUser>>) -> Effects {
        self.step(|state, out| {
            state.answered(Answer::User { user: USER, number: asked.load().0, loaded: loaded.into() }, out)
        })
    }

    fn found(&mut self, lookups: Vec<Lookup>, counted: impl Fn(Lookup) -> Option<Counted>) -> Effects {
        let answers = lookups.into_iter().map(|lookup| (lookup, counted(lookup))).collect();
        self.step(|state, out| state.answered(Answer::Rooms(answers), out))
    }

    /// Answers the lookups from a log with this head, whose newest mentions are not known.
    fn counted(&mut self, asked: &Effects, head: Seq) -> Effects {
        let mentions = RecentMentions { after: head, all: Vec::new() };
        self.found(asked.lookups(), |lookup| {
            Some(Counted::Durable(lookup.mark, Box::new(log(lookup.mark, head)), mentions.clone()))
        })
    }

    fn updated(&mut self, update: HeadUpdate) -> Effects {
        self.step(|state, _| state.update(ROOM, update, Some(owner())))
    }

    fn read(&mut self, seq: Seq) -> Effects {
        self.step(|state, out| state.mark_read(USER, ROOM, seq, out))
    }

    fn changed(&mut self, to: MemberState, head: Seq) -> Effects {
        self.step(|state, out| state.member(USER, ROOM, to, head, out))
    }

    /// A tick, so many seconds from now.
    fn tick(&mut self, seconds: u64) -> Effects {
        self.step(|state, out| {
            state.plan_repairs(Instant::now() + Duration::from_secs(seconds));
            state.send_news(out);
            state.send_all_owed(out);
        })
    }
}

#[test]
fn a_single_node_keeps_a_user_who_is_away_for_a_moment() {
    let mut state = UnreadState { is_alone: true, ..UnreadState::with_reader() };
    state.disconnect(USER, SessionId::from_u128(1));
    state.updated(update(5, 9));
    assert_eq!(state.tick(0), Effects::default(), "nobody is there");
    let back = state.connected(2);
    assert_eq!((back.heads(), back.queries), (vec![(2, 9, 6, 0)], vec![]));
    state.disconnect(USER, SessionId::from_u128(2));
    state.left(USER);
    assert!(state.users.is_empty() && state.rooms.is_empty());
}

#[test]
fn mentions_count_until_they_are_read_or_deleted_and_own_messages_never() {
    let mut state = UnreadState::with_reader();
    let own = Mention { user: USER, seq: 8, concern: Concern::Author { mentions_room: true } };
    let mentioned = vec![
        Mention::by_name(USER, 6),
        Mention::by_name(USER, 7),
        Mention::by_name(UserId::from_u128(9), 7),
        own,
    ];
    let total = MessageCounts { messages: 7, room_mentions: 1 };
    state.updated(HeadUpdate { mentioned, head: RoomCounts::new(8, total), ..update(5, 8) });
    assert_eq!(state.tick(0).heads(), [(1, 8, 4, 2)]);
    for (head, message, unread, mentions) in [(9, 2, 4, 2), (10, 6, 3, 1), (11, 6, 3, 1), (12, 8, 3, 1)] {
        let deletions = Deletions { messages: vec![(message, message == 8)], is_incomplete: false };
        state.updated(HeadUpdate { deletions, head: RoomCounts::new(head, total), ..update(head - 1, head) });
        assert_eq!(state.tick(0).heads(), [(1, head, unread, mentions)]);
    }
    let read = state.read(12);
    assert_eq!((read.marks(12), read.mentions_deleted_upto), (vec![1], Some(12)));
    assert!(state.mentions.is_empty());
}

#[test]
fn updates_and_the_answer_to_a_lookup_give_the_same_count_in_any_order() {
    for place in 0..3 {
        let mut state = UnreadState::default();
        let connected = state.connected(1);
        // Before the load has found the room.
        state.updated(HeadUpdate { mentioned: vec![Mention::by_name(USER, 5)], ..update(4, 5) });
        let (loaded, mut told) = (state.loaded(&connected, reader(3)), Vec::new());
        let deletions = Deletions { messages: vec![(4, false)], is_incomplete: false };
        let mut updates = vec![
            Some(HeadUpdate { deletions, head: RoomCounts::new(7, totals(5)), ..update(6, 7) }),
            Some(update(5, 6)),
        ];
        updates.insert(place, None);
        for update in updates {
            told.extend(
                if let Some(update) = update { state.updated(update) } else { state.counted(&loaded, 5) }
                    .heads(),
            );
        }
        let later = state.tick(10);
        told.extend(later.heads());
        assert_eq!((told.last(), later.queries), (Some(&(1, 7, 2, 1)), vec![]), "{place}");
    }
}

#[test]
fn a_missing_update_has_its_room_looked_up_and_then_the_mentions_of_its_members() {
    let mut state = UnreadState::with_reader();
    state.updated(update(6, 7));
    let soon = state.tick(1);
    assert_eq!((soon.heads(), soon.queries), (vec![(1, 7, 4, 0)], vec![]), "it may only be late");
    let repair = state.tick(3);
    assert!(matches!(repair.lookups()[..], [Lookup { mark: 3, purpose: Purpose::Loss(_), .. }]));
    let counted = state.counted(&repair, 7);
    assert_eq!(counted.load().1, Scope::Mentions);
    let loaded =
        state.loaded(&counted, LoadedUser { mentions: vec![(ROOM, Mention::by_name(USER, 6))], ..reader(3) });
    assert_eq!(loaded.heads(), [(1, 7, 4, 1)]);
    assert_eq!(state.tick(10), Effects::default());
}

#[test]
fn deletions_that_an_update_does_not_name_cost_one_lookup_at_a_time() {
    let mut state = UnreadState::with_reader();
    let deletion = |head| HeadUpdate {
        deletions: Deletions { messages: Vec::new(), is_incomplete: true },
        head: RoomCounts::new(head, totals(4)),
        ..update(head - 1, head)
    };
    let asked = state.updated(deletion(6));
    assert!((7..30).all(|head| state.updated(deletion(head)).queries.is_empty()));
    let again = state.found(asked.lookups(), |_| None);
    let log = LogCounts { deleted: [(5, false)].into_iter().collect(), head: 29, ..log(3, 5) };
    let found = state.found(again.lookups(), |_| {
        Some(Counted::Durable(3, Box::new(log.clone()), RecentMentions::default()))
    });
    assert_eq!((found.queries, state.tick(0).heads()), (vec![], vec![(1, 29, 1, 0)]));
}

#[test]
fn a_failed_node_has_only_its_rooms_looked_up_and_no_mentions_read() {
    let mut state = UnreadState::default();
    let connected = state.connected(1);
    let both = || LoadedUser { rooms: vec![(ROOM, 3, None), (OTHER_ROOM, 3, None)], ..LoadedUser::default() };
    let loaded = state.loaded(&connected, both());
    state.counted(&loaded, 5);
    state.updated(update(5, 6));
    let later = Instant::now() + Duration::from_secs(1);
    let repair = state.step(|state, _| state.repair(Loss::Of(owner(), later), later));
    assert_eq!(
        (Vec::from_iter(repair.lookups().iter().map(|it| it.room)), repair.load().1),
        (vec![ROOM], Scope::Exclusions)
    );
    assert_eq!(state.counted(&repair, 6).queries, []);
    let notices = vec![(1, Notice::Removed { room: OTHER_ROOM, code: ErrorCode::NotAMember })];
    let told = state.loaded(&repair, reader(6));
    assert_eq!((told.marks(6), told.notices), (vec![1], notices));
}

#[test]
fn few_repairs_run_at_a_time_and_new_sessions_wait_for_none() {
    let mut state = UnreadState::default();
    let fail = |state: &mut UnreadState, query: &Query| {
        let Query::User { user, number, .. } = *query else { panic!("{query:?}") };
        state.step(|state, out| state.answered(Answer::User { user, number, loaded: None }, out)).queries
    };
    let mut repeats = Vec::new();
    for number in 2..1_000 {
        let connected =
            state.step(|state, out| state.connect(session(UserId::from_u128(number), number).0, None, out));
        repeats.extend(fail(&mut state, &connected.queries[0]));
    }
    assert_eq!(repeats.len(), 8);
    assert_eq!(fail(&mut state, &repeats[0]).len(), 1);
    assert_eq!(state.connected(1).load().1, Scope::Mentions);
}

#[test]
fn a_slow_room_delays_no_other_count_and_the_session_is_starting_until_it_is_counted() {
    let (mut state, guard) = (UnreadState::default(), Arc::new(()));
    let connected = state.step(|state, out| state.connect(session(USER, 1).0, Some(guard.clone()), out));
    let rooms = vec![(ROOM, 3, None), (OTHER_ROOM, 1, None)];
    let mut slow = state.loaded(&connected, LoadedUser { rooms, ..LoadedUser::default() }).lookups();
    let quick = Effects { queries: vec![Query::Rooms(slow.split_off(1))], ..Effects::default() };
    assert_eq!((state.counted(&quick, 5).heads(), Arc::strong_count(&guard)), (vec![(1, 5, 4, 0)], 2));
    let again = state.found(slow, |_| None);
    assert_eq!((state.counted(&again, 5).heads(), Arc::strong_count(&guard)), (vec![(1, 5, 2, 0)], 1));
}

#[test]
fn a_mark_within_the_log_is_looked_up_once_and_only_the_newest_is_told() {
    let mut state = UnreadState::with_reader();
    state.updated(update(5, 9));
    let first = state.read(4);
    assert_eq!((state.read(6), state.tick(0)), (Effects::default(), Effects::default()));
    let second = state.counted(&first, 9);
    assert_eq!(second.frames, []);
    let told = state.counted(&second, 9);
    assert_eq!((told.marks(6), told.heads()), (vec![1], vec![(1, 9, 3, 0)]));
    assert_eq!(state.read(5).marks(6), [1], "a mark that arrives late does not move back");
}

#[test]
fn a_mark_that_is_set_while_sessions_wait_is_told_to_all_of_them() {
    for fails in [false, true] {
        let mut state = UnreadState::default();
        let mut first = state.connected(1);
        assert_eq!((state.connected(2), state.read(5)), (Effects::default(), Effects::default()));
        if fails {
            first = state.loaded(&first, None);
        }
        let loaded = state.loaded(&first, reader(if fails { 5 } else { 3 }));
        let mut told = state.counted(&loaded, 5).marks(5);
        if !fails {
            // The second session may know more than the first load has read.
            let again = state.loaded(&loaded, reader(5));
            told.extend(state.counted(&again, 5).marks(5));
        }
        assert_eq!(told, [1, 2]);
    }
}

#[test]
fn a_reply_in_a_thread_is_told_although_the_count_of_its_room_is_being_looked_up() {
    let mut state = UnreadState::with_reader();
    let (asked, thread) = (state.read(4), ThreadHead { room: ROOM, root: 2, head: Some(5), read: None });
    assert_eq!(state.step(|state, out| state.thread(&[USER], thread, out)), Effects::default());
    let told = Heads {
        rooms: vec![Head { room: ROOM, head: 5, unread: 1, mentions: 0, read_seq: None }],
        threads: vec![thread],
    };
    assert!(state.counted(&asked, 5).frames.contains(&(1, ServerFrame::Heads(told))));
}

#[test]
fn an_ephemeral_room_that_restarts_is_unread_from_its_beginning() {
    let mut state = UnreadState::default();
    let connected = state.connected(1);
    let loaded = state.loaded(&connected, reader(900));
    let position = ReadPosition { head: 500, read: 499, ..ReadPosition::default() };
    assert_eq!(
        state.found(loaded.lookups(), |_| Some(Counted::Ephemeral(position))).heads(),
        [(1, 500, 1, 0)]
    );
    state.updated(update(0, 2));
    assert_eq!(state.tick(0).heads(), [(1, 2, 2, 0)]);
}

#[test]
fn each_session_is_told_once_that_a_room_is_closed() {
    for deleted in [false, true] {
        let mut state = UnreadState { is_alone: true, ..UnreadState::with_reader() };
        state.connected(2);
        state.open(USER, SessionId::from_u128(2), ROOM, true);
        let (told, code) = match deleted {
            false => (state.changed(MemberState::Kicked, 6), ErrorCode::NotAMember),
            true => (state.step(|state, out| state.room_deleted(ROOM, out)), ErrorCode::NotFound),
        };
        let notices = vec![(1, Notice::Removed { room: ROOM, code })];
        assert_eq!(told, Effects { notices, ..Effects::default() }, "the audience tells the other one");
        assert_eq!(state.changed(MemberState::Kicked, 6), Effects::default());
        assert!(state.rooms.is_empty());
    }
}

#[test]
fn answers_from_before_a_change_or_from_an_earlier_visit_are_ignored() {
    let mut state = UnreadState::default();
    let connected = state.connected(1);
    state.changed(MemberState::Left, 6);
    assert_eq!(state.loaded(&connected, reader(3)), Effects::default());

    let mut state = UnreadState::default();
    let connected = state.connected(1);
    let early = state.loaded(&connected, reader(3));
    state.disconnect(USER, SessionId::from_u128(1));
    state.updated(update(5, 6));
    let connected = state.connected(2);
    let loaded = state.loaded(&connected, reader(3));
    assert_eq!(state.counted(&early, 5), Effects::default());
    assert_eq!(state.counted(&loaded, 6).heads(), [(2, 6, 3, 0)]);
}

#[test]
fn a_message_that_overtakes_the_news_of_a_join_counts() {
    let mut state = UnreadState { is_alone: true, ..UnreadState::default() };
    let connected = state.connected(1);
    state.loaded(&connected, LoadedUser::default());
    state.updated(HeadUpdate { mentioned: vec![Mention::by_name(USER, 4)], ..update(2, 4) });
    let joined = state.changed(MemberState::Joined, 3);
    state.counted(&joined, 4);
    assert_eq!(state.tick(0).heads(), [(1, 4, 1, 1)]);
}

#[test]
fn a_new_owner_that_repeats_the_head_brings_no_news() {
    let mut state = UnreadState::with_reader();
    for (update, is_news) in [(update(5, 7), true), (update(7, 7), false)] {
        state.updated(update);
        assert_eq!(state.tick(10) != Effects::default(), is_news);
    }
}

#[test]
fn a_removal_from_before_the_user_came_back_is_ignored() {
    let mut state = UnreadState::with_reader();
    assert_eq!(state.changed(MemberState::Kicked, 2), Effects::default());
    // Only the store knows whether that was the last change.
    assert_eq!(state.tick(10).load().1, Scope::Memberships);
    assert_eq!(state.changed(MemberState::Kicked, 6).notices.len(), 1);
}

#[test]
fn a_join_that_is_announced_late_does_not_move_the_mark_back() {
    let mut state = UnreadState::with_reader();
    // Another member keeps the room known.
    state.watch(UserId::from_u128(2), ROOM, 5, 5);
    let earlier = state.read(4);
    state.changed(MemberState::Kicked, 6);
    let joined = state.changed(MemberState::Joined, 2);
    assert!(matches!(joined.lookups()[..], [Lookup { mark: 2, checks_join: true, .. }]));
    assert_eq!(state.read(2).frames, []);
    let outdated = state.found(earlier.lookups(), |_| {
        Some(Counted::Durable(2, Box::new(log(2, 5)), RecentMentions::default()))
    });
    assert_eq!(outdated.frames, [], "that lookup has not checked the join");
    let stored = |_| Some(Counted::Durable(5, Box::new(log(5, 6)), RecentMentions::default()));
    let told = state.found(joined.lookups(), stored);
    assert_eq!((told.marks(2), told.marks(5)), (vec![], vec![1]));
    assert_eq!(state.tick(0).heads(), [(1, 6, 1, 0)]);
    assert!(state.unchecked_joins.is_empty());
}

#[test]
fn an_invitation_that_is_announced_after_the_join_leaves_the_counts() {
    let mut state = UnreadState::with_reader();
    assert_eq!(state.changed(MemberState::Invited, 2).frames, []);
}

#[test]
fn an_invitation_that_a_failed_node_has_not_announced_is_told_once_and_so_is_its_end() {
    let mut state = UnreadState::default();
    let connected = state.connected(1);
    let invited =
        |rooms: &[(RoomId, Seq)]| LoadedUser { invitations: rooms.to_vec(), ..LoadedUser::default() };
    assert_eq!(state.loaded(&connected, invited(&[(OTHER_ROOM, 2)])).frames, [], "the client has asked");
    assert_eq!(state.changed(MemberState::Invited, 4).heads(), [(1, 4, 0, 0)]);
    for (stored, told) in [
        (vec![(OTHER_ROOM, 2), (ROOM, 4)], vec![]),
        (vec![(ROOM, 4)], vec![(1, 2, 0, 0)]),
        (vec![(OTHER_ROOM, 7), (ROOM, 4)], vec![(1, 7, 0, 0)]),
        (vec![(OTHER_ROOM, 7), (ROOM, 4)], vec![]),
    ] {
        let repair = state.step(|state, _| state.repair(Loss::Of(owner(), Instant::now()), Instant::now()));
        assert_eq!(state.loaded(&repair, invited(&stored)).heads(), told, "{stored:?}");
    }
    state.disconnect(USER, SessionId::from_u128(1));
    assert!(state.invitations.is_empty());
}

#[test]
fn the_end_of_an_invitation_that_no_load_has_found_yet_is_told_once() {
    // The owner fails before, between or after its two announcements.
    for announced in 0..=2 {
        let mut state = UnreadState::default();
        let connected = state.connected(1);
        state.loaded(&connected, LoadedUser::default());
        state.changed(MemberState::Invited, 4);
        let mut told = Vec::new();
        for &(change, seq) in &[(MemberState::Kicked, 5), (MemberState::Invited, 4)][..announced] {
            told.extend(state.changed(change, seq).heads());
        }
        let later = state.tick(10);
        told.extend(state.loaded(&later, LoadedUser::default()).heads());
        assert_eq!((told, state.invitations.len()), (vec![(1, 4, 0, 0)], 0), "{announced}");
    }
}

#[test]
fn an_accepted_invitation_is_not_told_again_after_a_removal() {
    let mut state = UnreadState::default();
    let connected = state.connected(1);
    state.loaded(&connected, LoadedUser::default());
    for (change, seq) in [(MemberState::Invited, 4), (MemberState::Joined, 5), (MemberState::Kicked, 6)] {
        state.changed(change, seq);
    }
    let later = state.tick(10);
    assert_eq!(state.loaded(&later, LoadedUser::default()).heads(), []);
}

#[test]
fn no_head_passes_the_entries_that_are_being_fetched() {
    let (mut state, (browser, sees)) = (UnreadState::default(), session(USER, 1));
    *sees.latest.lock().unwrap() = Some(Vec::new());
    let connected = state.step(|state, out| state.connect(browser, None, out));
    let loaded = state.loaded(&connected, reader(3));
    state.counted(&loaded, 5);
    state.updated(update(5, 7));
    let Some(Query::Latest(mut requests)) = state.tick(0).queries.pop() else { panic!("nothing is fetched") };
    state.updated(update(7, 9));
    assert_eq!(state.tick(0), Effects::default());
    let answers = vec![(requests.remove(0), None)];
    assert_eq!(state.step(|state, out| state.answered(Answer::Latest(answers), out)).heads(), [(1, 7, 4, 0)]);
    assert!(
        matches!(&state.tick(0).queries[..], [Query::Latest(next)] if (next[0].after, next[0].upto) == (7, 9))
    );
}

#[test]
fn an_owner_that_does_not_answer_is_asked_again_for_the_mentions_that_the_store_lacks() {
    let mut state = UnreadState::default();
    let connected = state.connected(1);
    let mut asked = state.loaded(&connected, reader(3));
    let counted = |after, all: Vec<Mention>| {
        move |_| Some(Counted::Durable(3, Box::new(log(3, 5)), RecentMentions { after, all: all.clone() }))
    };
    for _ in 0..2 {
        state.found(asked.lookups(), counted(NO_OWNER, Vec::new()));
        asked = state.tick(3);
    }
    let answered = state.found(asked.lookups(), counted(0, vec![Mention::by_name(USER, 5)]));
    let next = state.tick(3);
    assert_eq!(
        (answered.load().1, next.heads(), next.queries),
        (Scope::Mentions, vec![(1, 5, 2, 1)], vec![])
    );
}
