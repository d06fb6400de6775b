//! A client that reads one room, and a server that is written by hand.

use protocol::{
    ServerFrame,
    entry::{Durability, Role},
    server::{Closed, Entries, Error, Gap, Opened, Page, Welcome},
};

use super::*;

const ROOM: RoomId = RoomId::from_u128(9);
const LIFE: Incarnation = Incarnation(1);
const NOW: Duration = Duration::ZERO;

fn entry(seq: Seq) -> Entry {
    Entry {
        seq,
        at: 0,
        from: UserId::from_u128(2),
        kind: Kind::Message,
        target: None,
        body: Some(Body::text("hello").unwrap()),
        masked: None,
        writer: None,
        n: None,
    }
}

/// A connected client that reads the room behind `after`.
fn reading(after: Option<Seq>) -> ClientState {
    let mut state = ClientState::new(UserId::from_u128(1), WriterId::from_u128(3));
    state.read(ROOM, after);
    connect(&mut state);
    state
}

fn identify(state: &mut ClientState) -> Identify {
    let ClientFrame::Identify(identify) = state.identify("a token".to_owned(), "test") else {
        panic!("no identify")
    };
    *identify
}

fn connect(state: &mut ClientState) {
    identify(state);
    state.received(ServerFrame::Welcome(welcome()), NOW);
}

/// The server's answer to `identify`.
pub(super) fn welcome() -> Welcome {
    Welcome {
        id: None,
        version: 1,
        user: UserId::from_u128(1),
        device: protocol::DeviceId::from_u128(4),
        session: protocol::SessionId::from_u128(5),
        server_time: 0,
        expires_at: 1_000,
        heartbeat_ms: 1_000,
        limits: Limits::default(),
        rates: None,
        view: false,
    }
}

fn opened(state: &mut ClientState, after: Seq, head: Seq) {
    let (durability, role) = (Durability::Durable, Role::Member);
    let opened = Opened { id: None, room: ROOM, incarnation: LIFE, durability, head, after, role };
    state.received(ServerFrame::Opened(opened), NOW);
}

fn entries(state: &mut ClientState, seqs: impl IntoIterator<Item = Seq>) {
    let entries = seqs.into_iter().map(entry).collect();
    state.received(ServerFrame::Entries(Entries { room: ROOM, incarnation: LIFE, entries }), NOW);
}

/// The entries that the application can read now.
fn read(state: &mut ClientState) -> Vec<Seq> {
    std::iter::from_fn(|| state.next_entry(ROOM, 1)?.ok()).map(|entry| entry.seq).collect()
}

#[test]
fn a_reader_begins_where_an_earlier_process_stopped() {
    let mut state = reading(Some(7));
    let Some(ClientFrame::Open(open)) = state.next_frame(NOW) else { panic!("the room is not opened") };
    assert_eq!(open.after, Some(7));
    opened(&mut state, 7, 9);
    entries(&mut state, [8, 9]);
    assert_eq!(read(&mut state), [8, 9]);
}

#[test]
fn a_reader_of_new_entries_does_not_load_the_history() {
    let mut state = reading(None);
    assert!(matches!(state.next_frame(NOW), Some(ClientFrame::Open(_))));
    opened(&mut state, 0, 500);
    state.received(ServerFrame::Gap(Gap { room: ROOM, after: 0, upto: 400 }), NOW);
    entries(&mut state, 401..=501);
    assert_eq!(state.next_frame(NOW), None, "nobody wants to read the gap");
    assert_eq!(read(&mut state), [501]);
}

#[test]
fn entries_missed_during_a_break_are_read_in_order_and_once() {
    let mut state = reading(Some(0));
    state.next_frame(NOW);
    opened(&mut state, 0, 0);
    entries(&mut state, [1]);
    state.lost(NOW);
    connect(&mut state);
    opened(&mut state, 1, 5);
    state.received(ServerFrame::Gap(Gap { room: ROOM, after: 1, upto: 4 }), NOW);
    entries(&mut state, [5]);
    assert_eq!(read(&mut state), [1], "the gap comes before the fifth");
    let Some(ClientFrame::History(history)) = state.next_frame(NOW) else { panic!("the gap is not read") };
    assert_eq!(history.from, Some(HistoryFrom::After(1)));
    let page = Page {
        id: Some(history.id),
        room: ROOM,
        incarnation: LIFE,
        head: 5,
        first: 1,
        entries: (2..=5).map(entry).collect(),
    };
    state.received(ServerFrame::Page(page), NOW);
    assert_eq!(read(&mut state), [2, 3, 4, 5]);
}

#[test]
fn a_room_is_paused_while_its_reader_is_slow_and_resumed_behind_the_last_received_entry() {
    let mut state = reading(Some(0));
    state.next_frame(NOW);
    opened(&mut state, 0, 0);
    entries(&mut state, 1..=2_000);
    assert!(matches!(state.next_frame(NOW), Some(ClientFrame::Close(_))));
    state.received(ServerFrame::Closed(Closed { id: None, room: ROOM, code: None }), NOW);
    assert_eq!(state.next_frame(NOW), None, "the room stays closed");
    assert_eq!(read(&mut state).len(), 2_000);
    let Some(ClientFrame::Open(open)) = state.next_frame(NOW) else { panic!("the room is not resumed") };
    assert_eq!(open.after, Some(2_000));
}

#[test]
fn reading_ends_when_the_user_is_removed_from_the_room() {
    let mut state = reading(Some(0));
    state.next_frame(NOW);
    opened(&mut state, 0, 0);
    entries(&mut state, [1]);
    let code = Some(ErrorCode::NotAMember);
    state.received(ServerFrame::Closed(Closed { id: None, room: ROOM, code }), NOW);
    assert_eq!(read(&mut state), [1]);
    assert_eq!(state.next_entry(ROOM, 1), Some(Err(WaitError::Closed(code))));
}

#[test]
fn a_room_that_is_closed_for_a_passing_reason_is_opened_again_for_its_reader() {
    let mut state = reading(Some(0));
    state.next_frame(NOW);
    opened(&mut state, 0, 0);
    entries(&mut state, [1]);
    let code = Some(ErrorCode::Unavailable);
    state.received(ServerFrame::Closed(Closed { id: None, room: ROOM, code }), NOW);
    assert_eq!((read(&mut state), state.next_entry(ROOM, 1)), (vec![1], None));
    let later = state.due(NOW).unwrap();
    let Some(ClientFrame::Open(open)) = state.next_frame(later) else { panic!("the room stays closed") };
    assert_eq!(open.after, Some(1));
}

#[test]
fn a_refused_read_mark_is_not_the_answer_to_a_resume() {
    for code in [ErrorCode::NotAMember, ErrorCode::Unavailable] {
        let mut state = reading(Some(0));
        state.next_frame(NOW);
        opened(&mut state, 0, 0);
        state.lost(NOW);
        connect(&mut state);
        let error = Error { id: None, code, message: String::new(), room: Some(ROOM), retry_after_ms: None };
        state.received(ServerFrame::Error(error), NOW);
        assert_eq!(state.next_frame(Duration::from_secs(60)), None, "the room is asked for twice");
        opened(&mut state, 0, 1);
        entries(&mut state, [1]);
        assert_eq!((read(&mut state), state.next_entry(ROOM, 1)), (vec![1], None));
    }
}

#[test]
fn a_removal_that_crosses_a_request_to_open_is_not_its_answer() {
    let mut state = reading(Some(0));
    assert!(matches!(state.next_frame(NOW), Some(ClientFrame::Open(_))));
    let code = Some(ErrorCode::NotAMember);
    state.received(ServerFrame::Closed(Closed { id: None, room: ROOM, code }), NOW);
    opened(&mut state, 0, 1);
    entries(&mut state, [1]);
    assert_eq!((read(&mut state), state.next_entry(ROOM, 1)), (vec![1], None));
}

#[test]
fn a_hole_in_the_stream_is_filled_from_the_history() {
    let mut state = reading(Some(0));
    state.next_frame(NOW);
    opened(&mut state, 0, 0);
    entries(&mut state, [1]);
    entries(&mut state, [3]);
    assert_eq!(read(&mut state), [1]);
    let Some(ClientFrame::History(history)) = state.next_frame(NOW) else { panic!("the hole stays") };
    assert_eq!(history.from, Some(HistoryFrom::After(1)));
}

#[test]
fn frames_of_every_kind_wait_for_their_rate_and_hold_up_no_other_kind() {
    let mut state = ClientState::new(UserId::from_u128(1), WriterId::from_u128(3));
    let (one, many) =
        (limits::Rate { per_second: 1, burst: 1 }, limits::Rate { per_second: 100, burst: 100 });
    let rates = limits::Rates { frames: many, sends: one, opens: one, history: one, pings: one };
    for room in [ROOM, RoomId::from_u128(10)] {
        state.read(room, Some(0));
        state.room(room).stream = StreamState::Open;
        state.room(room).skip_to(5);
        state.open(RoomId::from_u128(room.as_u128() + 10));
        state.send(room, Kind::Message, None, Body::text("hello").unwrap());
    }
    state.received(ServerFrame::Welcome(Welcome { rates: Some(Box::new(rates)), ..welcome() }), NOW);
    (0..2).for_each(|_| assert!(state.request(ClientFrame::Ping(protocol::client::Ping { id: None }))));
    for now in [NOW, Duration::from_millis(1_010)] {
        let sent: Vec<_> =
            std::iter::from_fn(|| state.next_frame(now)).map(|frame| RateKind::of(&frame)).collect();
        assert_eq!(sent, [RateKind::Pings, RateKind::History, RateKind::Opens, RateKind::Sends]);
        assert_eq!(state.due(now), Some(now + Duration::from_millis(1_010)));
    }
}

#[test]
fn a_message_that_every_server_refuses_is_refused_at_once_and_holds_up_no_other() {
    let mut state = ClientState::new(UserId::from_u128(1), WriterId::from_u128(3));
    connect(&mut state);
    let text = |text| Body::text(text).unwrap();
    let stored = |json: String| Body::from_stored(json).unwrap();
    let deep = format!("{}1{}", r#"{"a":"#.repeat(100), "}".repeat(100));
    let long = format!(r#"{{"text":"{}"}}"#, "x".repeat(limits::FRAME_BYTES));
    for (kind, target, body, code) in [
        (Kind::from_name(&"k".repeat(limits::KIND_BYTES + 1)), None, text("a"), ErrorCode::Invalid),
        (Kind::Reply, Some(limits::MAX_COUNTER + 1), text("a"), ErrorCode::Invalid),
        (Kind::Message, None, stored("7".to_owned()), ErrorCode::Invalid),
        (Kind::Message, None, stored(r#"{"text":"half \ud83d"}"#.to_owned()), ErrorCode::Invalid),
        (Kind::Message, None, stored(deep), ErrorCode::Invalid),
        (Kind::Message, None, stored(long), ErrorCode::TooLarge),
    ] {
        let message = state.send(ROOM, kind, target, body);
        state.trace(ROOM, "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01");
        assert_eq!(state.record.messages[message].outcome, Outcome::Refused(code), "message {message}");
    }
    state.send(ROOM, Kind::Message, None, text("fine"));
    state.trace(ROOM, &"0".repeat(limits::FRAME_BYTES));
    let Some(ClientFrame::Send(send)) = state.next_frame(NOW) else { panic!("it is not sent") };
    assert_eq!((send.n, send.body, send.traceparent), (1, text("fine"), None));
}

#[test]
fn a_client_with_encryption_asks_for_changes_and_syncs_its_keys_after_one() {
    let mut state = reading(None);
    assert!(!identify(&mut state).changes);
    state.enable_encryption();
    assert!(identify(&mut state).changes);
    for preferences in [false, true] {
        let changed = protocol::server::Changed { profiles: Vec::new(), preferences, all: false };
        state.received(ServerFrame::Changed(changed), NOW);
        assert_eq!(state.take_sync_needs().account, preferences);
    }
}

#[test]
fn a_reader_beyond_the_limit_of_open_rooms_follows_heads_and_notices_a_new_log() {
    let mut state = reading(Some(7));
    state.limits.open_rooms = 0;
    let answer = |state: &mut ClientState, incarnation, head| {
        let Some(ClientFrame::History(History { id, from, .. })) = state.next_frame(NOW) else {
            panic!("no page is requested")
        };
        let first = if let Some(HistoryFrom::After(after)) = from { after + 1 } else { head };
        let entries = (first..=head).map(entry).collect();
        state.received(
            ServerFrame::Page(Page { id: Some(id), room: ROOM, incarnation, head, first: 1, entries }),
            NOW,
        );
    };
    let announce = |state: &mut ClientState, head: Seq| {
        let heads = serde_json::json!({ "rooms": [{ "room": ROOM, "head": head, "unread": 0 }] });
        state.received(ServerFrame::Heads(serde_json::from_value(heads).unwrap()), NOW);
    };
    answer(&mut state, LIFE, 9);
    answer(&mut state, LIFE, 9);
    assert_eq!((read(&mut state), state.next_frame(NOW)), (vec![8, 9], None));
    announce(&mut state, 10);
    answer(&mut state, LIFE, 11);
    assert_eq!(read(&mut state), [10]);
    announce(&mut state, 2);
    answer(&mut state, Incarnation(2), 2);
    assert_eq!(state.next_entry(ROOM, 1), Some(Err(WaitError::Reset { head: 2 })));
}

#[test]
fn a_position_has_a_check_value_only_if_its_entry_is_known() {
    let mut state = ClientState::new(UserId::from_u128(1), WriterId::from_u128(3));
    // As a bot does with the position that the server keeps.
    state.note_entry(ROOM, 7, 700);
    state.read(ROOM, Some(7));
    connect(&mut state);
    let Some(ClientFrame::Open(open)) = state.next_frame(NOW) else { panic!("the room is not opened") };
    assert_eq!(open.check, Some(700));

    let resumed = |state: &mut ClientState| {
        state.lost(NOW);
        identify(state).resume[&ROOM].check
    };
    opened(&mut state, 7, 8);
    entries(&mut state, [8]);
    assert_eq!(resumed(&mut state), Some(entry(8).at));
    state.received(
        ServerFrame::Reset(protocol::server::Reset { room: ROOM, head: 8, incarnation: LIFE }),
        NOW,
    );
    assert_eq!(resumed(&mut state), None);
}
