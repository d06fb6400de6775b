use std::collections::BTreeMap;

use protocol::{
    Body, Entry, Incarnation, Kind, Seq, WriterId,
    client::{Close, History, HistoryFrom, Open, Ping, Read, Refresh, Resume, Send, Status, Typing, Watch},
    limits,
    server::{Closed, Error, Gap, Page},
};

use super::*;
use crate::session::messages::{CatchUpFrame, WorkResult};

const USER: UserId = UserId::from_u128(1);
const DEVICE: DeviceId = DeviceId::from_u128(2);
const INCARNATION: Incarnation = Incarnation(1);

fn room(number: u128) -> RoomId {
    RoomId::from_u128(number)
}

fn at(seconds: u64) -> Now {
    Now { uptime: Duration::from_secs(1_000 + seconds), wall: 1_000_000 + seconds * 1_000 }
}

fn identity() -> Identity {
    Identity {
        user: USER,
        device: DEVICE,
        expires_at: 1_600_000,
        rights: Rights::default(),
        refresh_mark: None,
        api_key: None,
    }
}

fn session() -> SessionState {
    session_with(SocketSettings::default())
}

fn session_with(settings: SocketSettings) -> SessionState {
    SessionState::new(Arc::new(settings), &identity(), SessionId::from_u128(3), at(0))
}

fn client_sends(state: &mut SessionState, frame: ClientFrame) -> Vec<SessionAction> {
    state.handle(at(0), SessionInput::Frame(Ok(frame)))
}

fn notify(state: &mut SessionState, notice: Notice) -> Vec<SessionAction> {
    state.handle(at(0), SessionInput::Notice(notice))
}

fn open(id: RequestId, number: u128) -> ClientFrame {
    ClientFrame::Open(Open {
        id,
        room: room(number),
        after: Some(5),
        incarnation: Some(INCARNATION),
        check: None,
        messages: None,
        thread: None,
    })
}

fn close(id: RequestId, number: u128) -> ClientFrame {
    ClientFrame::Close(Close { id, room: room(number) })
}

fn opens(id: Option<RequestId>, number: u128, after: Option<Seq>) -> SessionAction {
    let incarnation = (after == Some(5)).then_some(INCARNATION);
    SessionAction::OpenRoom { room: room(number), id, after, incarnation }
}

/// A session that is subscribed to room 1 from entry 5 on.
fn subscribed() -> SessionState {
    let mut state = session();
    assert_eq!(client_sends(&mut state, open(7, 1)), [opens(Some(7), 1, Some(5))]);
    let watch = SessionAction::WatchRoom { room: room(1), open: true };
    assert_eq!(notify(&mut state, Notice::Opened { room: room(1) }), [watch]);
    state
}

fn closed(id: Option<RequestId>, number: u128, code: Option<ErrorCode>) -> SessionAction {
    SessionAction::SendFrame(ServerFrame::Closed(Closed { id, room: room(number), code }))
}

fn error_codes(actions: &[SessionAction]) -> Vec<(Option<RequestId>, ErrorCode)> {
    let code = |action: &SessionAction| match action {
        SessionAction::SendFrame(ServerFrame::Error(Error { id, code, .. })) => (*id, *code),
        other => panic!("not an error: {other:?}"),
    };
    actions.iter().map(code).collect()
}

fn ends(code: CloseCode) -> Vec<SessionAction> {
    vec![SessionAction::End(SocketEnd::Close(code))]
}

fn overloaded() -> Refusal {
    Refusal::new(ErrorCode::Overloaded, "busy").retry_after(2_000)
}

fn entry(seq: Seq, bytes: usize) -> Entry {
    Entry {
        seq,
        at: 0,
        from: USER,
        kind: Kind::Message,
        target: None,
        body: Some(Body::text(&"x".repeat(bytes)).unwrap()),
        masked: None,
        writer: None,
        n: None,
    }
}

fn page(seqs: std::ops::RangeInclusive<Seq>, head: Seq) -> Page {
    let entries = seqs.map(|seq| entry(seq, 100)).collect();
    Page { id: None, room: room(1), incarnation: INCARNATION, head, first: 1, entries }
}

fn frames(actions: Vec<SessionAction>) -> Vec<CatchUpFrame> {
    let [SessionAction::PushCatchUp { frames, .. }] = <[SessionAction; 1]>::try_from(actions).unwrap() else {
        panic!("nothing is pushed")
    };
    frames
}

/// The next work while the outbox is calm.
fn next_work(state: &mut SessionState) -> Option<Work> {
    state.next_work(at(0), true)
}

fn behind(state: &mut SessionState, from: Seq, head: Seq) {
    assert_eq!(notify(state, Notice::Behind { room: room(1), at: from, head }), []);
    assert_eq!(next_work(state), Some(Work::CatchUp { room: room(1), at: from, limit: 200 }));
}

fn read(state: &mut SessionState, from: Seq, read: Result<Page, Refusal>) -> Vec<SessionAction> {
    state.handle(at(0), SessionInput::WorkDone(WorkResult::CatchUp { room: room(1), at: from, read }))
}

mod frames {
    use super::*;

    #[test]
    fn each_frame_becomes_its_action() {
        let mut state = subscribed();
        let send = Send {
            room: room(1),
            writer: WriterId::from_u128(9),
            n: 1,
            kind: Kind::Message,
            target: None,
            body: Body::text("hi").unwrap(),
            traceparent: None,
            seen: None,
            is_keyed: false,
        };
        assert_eq!(
            client_sends(&mut state, ClientFrame::Send(send.clone())),
            [SessionAction::ForwardSend(Box::new(send))]
        );
        let away = PresenceStatus::Away;
        assert_eq!(
            client_sends(&mut state, ClientFrame::Status(Status { status: away })),
            [SessionAction::SetStatus(away)]
        );
        let unwatch = ClientFrame::Unwatch(Watch { users: vec![USER] });
        assert_eq!(client_sends(&mut state, unwatch), [SessionAction::UnwatchUsers(vec![USER])]);
        let typing = |number| ClientFrame::Typing(Typing { room: room(number) });
        assert_eq!(client_sends(&mut state, typing(1)), [SessionAction::Typing(room(1))]);
        assert_eq!(client_sends(&mut state, typing(2)), [], "only where it listens");
        let pong = Pong { id: Some(4), server_time: at(0).wall };
        let ping = ClientFrame::Ping(Ping { id: Some(4) });
        assert_eq!(client_sends(&mut state, ping), [SessionAction::SendFrame(ServerFrame::Pong(pong))]);
    }

    #[test]
    fn the_status_offline_and_a_second_identify_are_refused() {
        let mut state = session();
        let offline = ClientFrame::Status(Status { status: PresenceStatus::Offline });
        assert_eq!(error_codes(&client_sends(&mut state, offline)), [(None, ErrorCode::Invalid)]);
        let again = protocol::client::Identify { id: Some(1), ..Default::default() };
        let again = client_sends(&mut state, ClientFrame::Identify(Box::new(again)));
        assert_eq!(error_codes(&again), [(Some(1), ErrorCode::Conflict)]);
    }

    #[test]
    fn an_invalid_frame_is_answered_and_the_session_goes_on() {
        let mut state = session();
        let unknown = DecodeError::Unsupported { id: Some(3), kind: "x".repeat(60_000) };
        let actions = state.handle(at(0), SessionInput::Frame(Err(unknown)));
        assert_eq!(error_codes(&actions), [(Some(3), ErrorCode::Unsupported)]);
        let [SessionAction::SendFrame(ServerFrame::Error(error))] = &actions[..] else { panic!() };
        assert!(error.message.len() < 300, "a long kind is not echoed");
        let broken = DecodeError::Invalid { id: None, reason: "no JSON".into() };
        let actions = state.handle(at(0), SessionInput::Frame(Err(broken)));
        assert_eq!(error_codes(&actions), [(None, ErrorCode::Invalid)]);
        let actions = state.handle(at(0), SessionInput::Frame(Err(DecodeError::TooLarge)));
        assert_eq!(actions, ends(CloseCode::TooLarge));
    }

    #[test]
    fn frames_beyond_the_rate_are_refused_and_a_flood_ends_the_session() {
        let mut state = session();
        let ping = || ClientFrame::Unwatch(Watch { users: Vec::new() });
        for _ in 0..100 {
            assert_eq!(client_sends(&mut state, ping()), [SessionAction::UnwatchUsers(Vec::new())]);
        }
        for _ in 0..100 {
            assert_eq!(error_codes(&client_sends(&mut state, ping())), [(None, ErrorCode::RateLimited)]);
        }
        assert_eq!(client_sends(&mut state, ping()), ends(CloseCode::Flood));
    }

    #[test]
    fn a_send_beyond_the_rate_is_refused_and_may_be_retried() {
        let mut state = session();
        let send = Send {
            room: room(1),
            writer: WriterId::from_u128(9),
            n: 4,
            kind: Kind::Message,
            target: None,
            body: Body::text("hi").unwrap(),
            traceparent: None,
            seen: None,
            is_keyed: false,
        };
        for _ in 0..100 {
            client_sends(&mut state, ClientFrame::Send(send.clone()));
        }
        let actions = client_sends(&mut state, ClientFrame::Send(send));
        let [SessionAction::SendFrame(ServerFrame::Refused(refused))] = &actions[..] else {
            panic!("{actions:?}")
        };
        assert_eq!((refused.n, refused.code, refused.definite), (4, ErrorCode::RateLimited, false));
        assert!(refused.retry_after_ms.is_some());
    }

    #[test]
    fn a_send_that_can_not_be_decoded_is_refused_for_good_also_beyond_the_rate() {
        let mut state = session();
        for _ in 0..150 {
            let (room, writer, reason) = (room(1), WriterId::from_u128(9), "half a character".to_owned());
            let error = DecodeError::Send { room, writer, n: 4, code: ErrorCode::Invalid, reason };
            let actions = state.handle(at(0), SessionInput::Frame(Err(error)));
            let [SessionAction::SendFrame(ServerFrame::Refused(refused))] = &actions[..] else {
                panic!("{actions:?}")
            };
            assert_eq!((refused.n, refused.code, refused.definite), (4, ErrorCode::Invalid, true));
        }
    }

    #[test]
    fn a_client_that_repeats_requests_when_it_is_told_is_never_disconnected() {
        let mut state = session();
        let mut due: Vec<(u64, u64)> = (0..90).map(|id| (0, id)).collect();
        let mut answered = 0;
        while let Some((ms, id)) = due.pop() {
            let now = Now { uptime: at(0).uptime + Duration::from_millis(ms), wall: at(0).wall + ms };
            let history = History { id, room: room(1), from: None, limit: None };
            let frame = SessionInput::Frame(Ok(ClientFrame::History(history)));
            match &state.handle(now, frame)[..] {
                [] => {
                    answered += 1;
                    state.next_work(now, true);
                }
                [SessionAction::SendFrame(ServerFrame::Error(error))] => {
                    due.push((ms + error.retry_after_ms.unwrap(), id));
                }
                other => panic!("{other:?} after {answered}"),
            }
            due.sort_unstable_by(|one, other| other.cmp(one));
        }
        assert_eq!(answered, 90);
    }

    #[test]
    fn pings_of_both_kinds_have_a_rate() {
        let mut state = session();
        for _ in 0..20 {
            assert_eq!(state.handle(at(0), SessionInput::ControlFrame), []);
        }
        for _ in 0..200 {
            let told = state.handle(at(0), SessionInput::ControlFrame);
            assert_eq!(error_codes(&told), [(None, ErrorCode::RateLimited)]);
        }
        assert_eq!(state.handle(at(0), SessionInput::ControlFrame), ends(CloseCode::Flood));
    }

    #[test]
    fn a_client_that_only_pings_too_often_is_told_to_wait_and_stays() {
        let mut state = session();
        // Ten seconds of 40 pings a second: below the rate of all frames.
        let answers: Vec<_> = (0..400)
            .flat_map(|n| {
                let now =
                    Now { uptime: at(0).uptime + Duration::from_millis(n * 25), wall: at(0).wall + n * 25 };
                state.handle(now, SessionInput::Frame(Ok(ClientFrame::Ping(Ping { id: Some(n) }))))
            })
            .collect();
        assert_eq!(answers.len(), 400, "each one is answered");
        let is_pong =
            |action: &SessionAction| matches!(action, SessionAction::SendFrame(ServerFrame::Pong(_)));
        let refused: Vec<_> = answers.into_iter().filter(|action| !is_pong(action)).collect();
        let refused = error_codes(&refused);
        assert!((200..400).contains(&refused.len()), "{}", refused.len());
        assert!(refused.iter().all(|(id, code)| id.is_some() && *code == ErrorCode::RateLimited));
    }
}

mod rooms {
    use super::*;

    #[test]
    fn a_room_is_opened_once_and_closed_when_asked() {
        let mut state = subscribed();
        assert_eq!(error_codes(&client_sends(&mut state, open(8, 1))), [(Some(8), ErrorCode::Conflict)]);
        let watch = SessionAction::WatchRoom { room: room(1), open: false };
        assert_eq!(
            client_sends(&mut state, close(9, 1)),
            [SessionAction::LeaveRoom(room(1)), watch, closed(Some(9), 1, None)]
        );
        assert_eq!(
            client_sends(&mut state, close(10, 1)),
            [closed(Some(10), 1, None)],
            "closing what is closed is done"
        );
        assert_eq!(client_sends(&mut state, open(11, 1)), [opens(Some(11), 1, Some(5))]);
    }

    #[test]
    fn a_room_that_is_being_opened_is_closed_afterwards() {
        let mut state = session();
        client_sends(&mut state, open(7, 1));
        assert_eq!(client_sends(&mut state, close(8, 1)), []);
        let opened = notify(&mut state, Notice::Opened { room: room(1) });
        let watch = SessionAction::WatchRoom { room: room(1), open: false };
        assert_eq!(opened, [SessionAction::LeaveRoom(room(1)), watch, closed(Some(8), 1, None)]);
    }

    #[test]
    fn news_of_a_removal_does_not_close_a_room_that_was_opened_again() {
        let removed = || Notice::Removed { room: room(1), code: ErrorCode::NotAMember };
        assert_eq!(notify(&mut subscribed(), removed()), []);
        let mut state = session();
        assert_eq!(notify(&mut state, removed()), [closed(None, 1, Some(ErrorCode::NotAMember))]);
        client_sends(&mut state, open(7, 1));
        assert_eq!(notify(&mut state, removed()), []);
    }

    #[test]
    fn at_most_fifty_rooms_are_open() {
        let mut state = session();
        for number in 0..limits::OPEN_ROOMS as u128 {
            client_sends(&mut state, open(1, number));
        }
        assert_eq!(error_codes(&client_sends(&mut state, open(2, 99))), [(Some(2), ErrorCode::TooMany)]);
    }

    #[test]
    fn a_resume_opens_what_was_open_up_to_the_limit() {
        let mut state = session();
        let resume = |number: u128| Resume {
            after: 5,
            open: number != 0,
            incarnation: Some(INCARNATION),
            check: None,
        };
        let resume =
            (0..=limits::OPEN_ROOMS as u128 + 1).map(|number| (room(number), resume(number))).collect();
        let actions = state.handle(at(0), SessionInput::Welcomed(resume));
        assert_eq!(actions.len(), limits::OPEN_ROOMS + 1);
        assert_eq!(actions[0], opens(None, 1, Some(5)));
        assert_eq!(actions.last(), Some(&closed(None, 51, Some(ErrorCode::TooMany))));
    }

    #[test]
    fn a_room_closed_by_the_server_is_reported_and_a_refused_open_is_an_error() {
        let mut state = subscribed();
        let shut = |id, code| Notice::RoomClosed { room: room(1), id, code };
        let actions = notify(&mut state, shut(None, ErrorCode::NotAMember));
        assert_eq!(actions, [closed(None, 1, Some(ErrorCode::NotAMember))]);
        client_sends(&mut state, open(8, 1));
        let actions = notify(&mut state, shut(Some(8), ErrorCode::Banned));
        assert_eq!(error_codes(&actions), [(Some(8), ErrorCode::Banned)]);
        assert_eq!(notify(&mut state, shut(None, ErrorCode::Banned)), [], "it is not open any more");
    }

    #[test]
    fn an_overloaded_room_is_retried_for_a_resume_and_refused_for_an_open() {
        let mut state = session();
        let resume = Resume { after: 5, open: true, incarnation: Some(INCARNATION), check: None };
        state.handle(at(0), SessionInput::Welcomed(BTreeMap::from([(room(1), resume)])));
        let refused = |state: &mut SessionState| {
            state.handle(at(0), SessionInput::OpenRefused { room: room(1), refusal: overloaded() })
        };
        assert_eq!(refused(&mut state), []);
        assert_eq!(state.next_tick(at(0), None), at(2).uptime);
        assert_eq!(state.handle(at(1), SessionInput::Tick), [SessionAction::ResendOverdue]);
        assert_eq!(
            state.handle(at(2), SessionInput::Tick),
            [SessionAction::ResendOverdue, opens(None, 1, Some(5))]
        );

        let mut state = session();
        client_sends(&mut state, open(7, 1));
        assert_eq!(error_codes(&refused(&mut state)), [(Some(7), ErrorCode::Overloaded)]);
        assert_eq!(client_sends(&mut state, open(8, 1)).len(), 1, "it may be asked for again");
    }

    #[test]
    fn a_resumed_room_that_is_unavailable_is_retried() {
        let mut state = session();
        let resume = Resume { after: 5, open: true, incarnation: Some(INCARNATION), check: None };
        state.handle(at(0), SessionInput::Welcomed(BTreeMap::from([(room(1), resume)])));
        let shut = Notice::RoomClosed { room: room(1), id: None, code: ErrorCode::Unavailable };
        assert_eq!(notify(&mut state, shut), []);
        assert_eq!(
            state.handle(at(2), SessionInput::Tick),
            [SessionAction::ResendOverdue, opens(None, 1, Some(5))]
        );
    }

    #[test]
    fn when_the_audience_ends_the_room_is_reopened_at_the_clients_position() {
        let mut state = subscribed();
        let ended = |at| Notice::AudienceEnded { room: room(1), at };
        assert_eq!(notify(&mut state, ended(8)), [opens(None, 1, Some(8))]);
        assert_eq!(notify(&mut state, ended(8)), [opens(None, 1, Some(8))], "as long as it is not open");
        notify(&mut state, Notice::Opened { room: room(1) });
        behind(&mut state, 8, 300);
        frames(read(&mut state, 8, Ok(page(9..=208, 300))));
        state.handle(at(0), SessionInput::CaughtUp { room: room(1), at: 208, all: true });
        assert_eq!(
            notify(&mut state, ended(8)),
            [opens(None, 1, Some(208))],
            "what was read is not read again"
        );
    }

    #[test]
    fn an_open_request_keeps_its_id_when_the_audience_ends() {
        let mut state = session();
        client_sends(&mut state, open(7, 1));
        let actions = notify(&mut state, Notice::AudienceEnded { room: room(1), at: 0 });
        assert_eq!(actions, [opens(Some(7), 1, Some(5))]);
    }
}

mod catch_up {
    use super::*;

    #[test]
    fn a_session_that_is_behind_reads_up_to_the_head_and_rejoins_the_stream() {
        let mut state = subscribed();
        behind(&mut state, 5, 250);
        let first = frames(read(&mut state, 5, Ok(page(6..=205, 260))));
        assert_eq!(first.last().unwrap().upto, 205);
        assert_eq!(state.handle(at(0), SessionInput::CaughtUp { room: room(1), at: 205, all: true }), []);
        assert_eq!(next_work(&mut state), Some(Work::CatchUp { room: room(1), at: 205, limit: 200 }));
        frames(read(&mut state, 205, Ok(page(206..=260, 260))));
        let actions = state.handle(at(0), SessionInput::CaughtUp { room: room(1), at: 260, all: true });
        assert_eq!(
            actions,
            [SessionAction::RejoinRoom { room: room(1), at: 260 }, SessionAction::Resend(room(1))]
        );
        assert_eq!(next_work(&mut state), None);
    }

    #[test]
    fn after_a_page_that_did_not_fit_the_next_one_is_smaller() {
        let mut state = subscribed();
        behind(&mut state, 5, 250);
        read(&mut state, 5, Ok(page(6..=205, 250)));
        state.handle(at(0), SessionInput::CaughtUp { room: room(1), at: 60, all: false });
        assert_eq!(state.next_work(at(0), false), None, "not before the outbox is calm");
        assert_eq!(next_work(&mut state), Some(Work::CatchUp { room: room(1), at: 60, limit: 100 }));
    }

    #[test]
    fn missed_entries_are_split_into_frames_that_acknowledge_own_sends() {
        let mut state = subscribed();
        behind(&mut state, 5, 20);
        let mut page = page(6..=6, 20);
        page.entries = (6..=20).map(|seq| entry(seq, 15_000)).collect();
        page.entries[1].writer = Some(WriterId::from_u128(9));
        page.entries[1].n = Some(3);
        let frames = frames(read(&mut state, 5, Ok(page)));
        let uptos: Vec<Seq> = frames.iter().map(|frame| frame.upto).collect();
        assert_eq!(uptos, [7, 9, 11, 13, 15, 17, 19, 20]);
        assert_eq!(frames[0].own, [(WriterId::from_u128(9), 3)]);
    }

    #[test]
    fn entries_missing_in_the_log_are_reported_as_a_gap() {
        let mut state = subscribed();
        behind(&mut state, 5, 250);
        let frames_read = frames(read(&mut state, 5, Ok(page(100..=110, 250))));
        let gap = |after, upto| ServerFrame::Gap(Gap { room: room(1), after, upto });
        assert_eq!((&frames_read[0].frame, frames_read[0].upto), (&gap(5, 99), 99));
        assert_eq!(frames_read[1].upto, 110);

        let mut state = subscribed();
        behind(&mut state, 5, 250);
        let nothing = Page { entries: Vec::new(), ..page(1..=1, 250) };
        let frames_read = frames(read(&mut state, 5, Ok(nothing)));
        assert_eq!((&frames_read[0].frame, frames_read.len()), (&gap(5, 250), 1));
    }

    #[test]
    fn a_page_that_is_unavailable_or_incomplete_is_read_again() {
        let mut state = subscribed();
        behind(&mut state, 5, 8);
        assert_eq!(read(&mut state, 5, Err(overloaded())), []);
        assert_eq!(next_work(&mut state), None);
        assert_eq!(state.next_tick(at(0), None), at(2).uptime);
        assert!(state.next_work(at(2), true).is_some());
        let late = || Ok(Page { entries: Vec::new(), ..page(1..=1, 5) });
        assert_eq!(read(&mut state, 5, late()), []);
        assert_eq!(next_work(&mut state), None);
        for _ in 0..24 {
            assert_eq!(read(&mut state, 5, late()), []);
        }
        assert_eq!(frames(read(&mut state, 5, late()))[0].upto, 8, "in the end it is a gap");
    }

    #[test]
    fn a_banned_member_stops_catching_up() {
        let mut state = subscribed();
        behind(&mut state, 5, 8);
        let banned = Refusal::new(ErrorCode::Banned, "banned");
        let actions = read(&mut state, 5, Err(banned));
        assert_eq!(actions, [SessionAction::LeaveRoom(room(1)), closed(None, 1, Some(ErrorCode::Banned))]);
    }

    #[test]
    fn pages_of_an_earlier_catch_up_are_dropped() {
        let mut state = subscribed();
        behind(&mut state, 5, 250);
        behind(&mut state, 40, 300);
        assert_eq!(read(&mut state, 5, Ok(page(6..=205, 250))), []);
        client_sends(&mut state, close(9, 1));
        assert_eq!(read(&mut state, 40, Ok(page(41..=205, 250))), []);
    }

    #[test]
    fn catching_up_and_requests_take_turns() {
        let mut state = subscribed();
        behind(&mut state, 5, 1_000);
        for id in 0..2 {
            let history = History { id, room: room(1), from: None, limit: None };
            client_sends(&mut state, ClientFrame::History(history));
        }
        let kinds: Vec<bool> = std::iter::from_fn(|| next_work(&mut state))
            .take(4)
            .map(|work| matches!(work, Work::CatchUp { .. }))
            .collect();
        assert_eq!(kinds, [false, true, false, true]);
    }
}

mod work {
    use super::*;

    fn history(id: RequestId, from: Option<HistoryFrom>) -> History {
        History { id, room: room(1), from, limit: Some(200) }
    }

    fn pushed(state: &mut SessionState, history: History, page: Page) -> Vec<Seq> {
        let actions = state.handle(at(0), SessionInput::WorkDone(WorkResult::Page(history, Ok(page))));
        let [SessionAction::PushPage(page, Work::Page(_))] = &actions[..] else { panic!("{actions:?}") };
        assert_eq!(page.id, Some(history.id));
        page.entries.iter().map(|entry| entry.seq).collect()
    }

    #[test]
    fn too_many_requests_at_once_are_refused() {
        let mut state = session();
        for id in 0..16 {
            assert_eq!(client_sends(&mut state, ClientFrame::History(history(id, None))), []);
        }
        let actions = client_sends(&mut state, ClientFrame::History(history(16, None)));
        assert_eq!(error_codes(&actions), [(Some(16), ErrorCode::RateLimited)]);
    }

    #[test]
    fn read_marks_of_a_room_that_wait_become_one() {
        let mut state = session();
        for seq in [3, 9, 5] {
            client_sends(&mut state, ClientFrame::Read(Read { room: room(1), seq, thread: None }));
        }
        assert_eq!(next_work(&mut state), Some(Work::Mark(Read { room: room(1), seq: 9, thread: None })));
        assert_eq!(next_work(&mut state), None);
    }

    #[test]
    fn only_pages_wait_for_a_calm_outbox() {
        let mut state = session();
        client_sends(&mut state, ClientFrame::History(history(1, None)));
        client_sends(&mut state, ClientFrame::Read(Read { room: room(1), seq: 3, thread: None }));
        assert!(matches!(state.next_work(at(0), false), Some(Work::Mark(_))));
        assert_eq!(state.next_work(at(0), false), None);
        assert_eq!(next_work(&mut state), Some(Work::Page(history(1, None))));
        state.handle(at(0), SessionInput::PageNotPushed(Work::Page(history(1, None))));
        assert_eq!(next_work(&mut state), Some(Work::Page(history(1, None))), "once more");
    }

    #[test]
    fn a_page_that_is_too_large_loses_its_less_relevant_end() {
        let mut state = session();
        let large = || {
            let mut page = page(1..=1, 40);
            page.entries = (1..=40).map(|seq| entry(seq, 10_000)).collect();
            page
        };
        let seqs = |state: &mut SessionState, from| pushed(state, history(1, from), large());
        assert_eq!(seqs(&mut state, Some(HistoryFrom::After(0))), (1..=9).collect::<Vec<_>>());
        assert_eq!(seqs(&mut state, None), (32..=40).collect::<Vec<_>>());
        assert_eq!(seqs(&mut state, Some(HistoryFrom::Around(20))), (16..=24).collect::<Vec<_>>());
        assert_eq!(seqs(&mut state, Some(HistoryFrom::Around(99))), (32..=40).collect::<Vec<_>>());
    }

    #[test]
    fn a_token_of_the_same_sign_in_prolongs_the_session() {
        let mut state = session();
        let refreshed = |state: &mut SessionState, identity| {
            state.handle(at(0), SessionInput::WorkDone(WorkResult::Refresh(5, identity)))
        };
        let other = Identity { device: DeviceId::from_u128(99), ..identity() };
        assert_eq!(error_codes(&refreshed(&mut state, Ok(other))), [(Some(5), ErrorCode::Forbidden)]);
        let refused = refreshed(&mut state, Err(ErrorCode::Unauthenticated));
        assert_eq!(error_codes(&refused), [(Some(5), ErrorCode::Unauthenticated)]);
        let later = Identity { expires_at: 9_000_000, ..identity() };
        let actions = refreshed(&mut state, Ok(later));
        assert!(
            matches!(&actions[..], [SessionAction::SendFrame(ServerFrame::Refreshed(told))] if told.expires_at == 9_000_000)
        );
        assert_eq!(refreshed(&mut state, Err(ErrorCode::Disabled)), ends(CloseCode::Disabled));
    }

    #[test]
    fn a_refresh_is_checked_as_work() {
        let mut state = session();
        let refresh = Refresh { id: 5, token: "t".into() };
        client_sends(&mut state, ClientFrame::Refresh(refresh.clone()));
        assert_eq!(next_work(&mut state), Some(Work::Refresh(refresh)));
    }

    #[test]
    fn a_user_whose_actor_ended_is_connected_again() {
        let mut state = subscribed();
        notify(&mut state, Notice::UserEnded);
        notify(&mut state, Notice::UserEnded);
        assert_eq!(next_work(&mut state), Some(Work::Connect));
        assert_eq!(next_work(&mut state), None);
        let failed = WorkResult::Connect(Err(overloaded()));
        assert_eq!(state.handle(at(0), SessionInput::WorkDone(failed)), []);
        assert_eq!(state.next_tick(at(0), None), at(1).uptime);
        state.handle(at(1), SessionInput::Tick);
        assert_eq!(next_work(&mut state), Some(Work::Connect));
        let allowance = Arc::new(actors::users::Allowance::new(1, 1));
        let actions = state.handle(at(1), SessionInput::WorkDone(WorkResult::Connect(Ok(allowance))));
        assert_eq!(actions, [SessionAction::WatchRoom { room: room(1), open: true }]);
    }
}

mod time {
    use super::*;

    fn beat(seconds: u64) -> SocketSettings {
        SocketSettings { heartbeat: Duration::from_secs(seconds), ..SocketSettings::default() }
    }

    #[test]
    fn a_silent_client_is_pinged_and_then_disconnected() {
        let mut state = session_with(beat(20));
        let first = state.next_tick(at(0), None);
        assert!((at(18).uptime..=at(22).uptime).contains(&first), "{first:?}");
        let actions = state.handle(at(22), SessionInput::Tick);
        assert_eq!(
            actions,
            [SessionAction::ResendOverdue, SessionAction::Ping, SessionAction::UpdateCounters]
        );
        assert_eq!(state.handle(at(39), SessionInput::Tick), [SessionAction::ResendOverdue]);
        assert_eq!(state.handle(at(40), SessionInput::Tick), ends(CloseCode::HeartbeatLost));
    }

    #[test]
    fn a_pong_a_frame_or_progress_in_reading_keeps_a_client_connected() {
        let mut state = session_with(beat(20));
        state.handle(at(30), SessionInput::ControlFrame);
        assert_ne!(state.handle(at(69), SessionInput::Tick), ends(CloseCode::HeartbeatLost));
        state.wrote(at(69), WriteProgress { written: 1, is_blocked: false });
        assert_ne!(state.handle(at(108), SessionInput::Tick), ends(CloseCode::HeartbeatLost));
        assert_eq!(state.handle(at(109), SessionInput::Tick), ends(CloseCode::HeartbeatLost));
    }

    #[test]
    fn a_client_that_reads_nothing_is_disconnected() {
        let mut state = session_with(beat(100));
        state.wrote(at(1), WriteProgress { written: 0, is_blocked: true });
        state.wrote(at(9), WriteProgress { written: 0, is_blocked: true });
        assert_eq!(state.next_tick(at(9), None), at(31).uptime);
        state.wrote(at(10), WriteProgress { written: 7, is_blocked: true });
        assert_eq!(state.handle(at(39), SessionInput::Tick), [SessionAction::ResendOverdue]);
        assert_eq!(state.handle(at(40), SessionInput::Tick), [SessionAction::End(SocketEnd::Reset)]);
        state.wrote(at(40), WriteProgress { written: 9, is_blocked: false });
        assert_eq!(state.handle(at(41), SessionInput::Tick), [SessionAction::ResendOverdue]);
    }

    #[test]
    fn an_expired_token_ends_the_session_after_its_grace() {
        let mut state = session_with(beat(10_000));
        assert_eq!(state.next_tick(at(0), None), at(630).uptime);
        assert_eq!(state.handle(at(629), SessionInput::Tick), [SessionAction::ResendOverdue]);
        assert_eq!(state.handle(at(630), SessionInput::Tick), ends(CloseCode::TokenExpired));
    }

    #[test]
    fn the_timer_is_set_for_the_oldest_unanswered_send() {
        let state = session();
        assert_eq!(state.next_tick(at(2), Some(at(1).uptime)), at(6).uptime);
    }

    #[test]
    fn a_stop_tells_when_to_reconnect() {
        let mut state = session();
        let actions = state.handle(at(0), SessionInput::Stop(Duration::from_millis(1_500)));
        let [
            SessionAction::SendFrame(ServerFrame::Goodbye(goodbye)),
            SessionAction::End(SocketEnd::Close(CloseCode::GoingAway)),
        ] = &actions[..]
        else {
            panic!("{actions:?}")
        };
        assert_eq!((goodbye.code, goodbye.after_ms, goodbye.reconnect), (4000, 1_500, true));
    }

    #[test]
    fn notices_about_sends_and_ends_are_passed_on() {
        let mut state = session();
        assert_eq!(notify(&mut state, Notice::RoomEnded { room: room(1) }), [SessionAction::Resend(room(1))]);
        assert_eq!(notify(&mut state, Notice::End(CloseCode::SignedOut)), ends(CloseCode::SignedOut));
    }
}

mod check_values {
    use actors::rooms::CheckedPosition;

    use super::*;

    const POSITION: CheckedPosition = CheckedPosition { after: 5, check: 77 };

    fn checked(state: &mut SessionState, number: u128, is_lost: Result<bool, Refusal>) -> Vec<SessionAction> {
        state.handle(at(0), SessionInput::PositionChecked { room: room(number), position: POSITION, is_lost })
    }

    #[test]
    fn each_room_is_asked_after_its_own_check_which_is_repeated_after_a_failure() {
        let mut state = session();
        let resume = |check| Resume { after: 5, open: true, incarnation: Some(INCARNATION), check };
        let rooms = [1, 2, 3].map(|number| (room(number), resume((number < 3).then_some(POSITION.check))));
        let check = |number| SessionAction::CheckPosition(room(number), POSITION);
        let actions = state.handle(at(0), SessionInput::Welcomed(rooms.into()));
        assert_eq!(actions, [check(1), check(2), opens(None, 3, Some(5))]);

        assert_eq!(checked(&mut state, 1, Err(overloaded())), []);
        assert_eq!(checked(&mut state, 2, Ok(false)), [opens(None, 2, Some(5))]);
        assert_eq!(checked(&mut state, 2, Ok(true)), [], "the room is asked once");
        assert_eq!(state.handle(at(2), SessionInput::Tick), [SessionAction::ResendOverdue, check(1)]);
        let incarnation = Some(Incarnation(0));
        let resets = SessionAction::OpenRoom { room: room(1), id: None, after: Some(5), incarnation };
        assert_eq!(checked(&mut state, 1, Ok(true)), [resets]);
    }

    #[test]
    fn an_open_whose_check_fails_is_refused_and_can_be_repeated() {
        let mut state = session();
        for id in [7, 8] {
            let (incarnation, check) = (Some(INCARNATION), Some(POSITION.check));
            let open =
                Open { id, room: room(1), after: Some(5), incarnation, check, messages: None, thread: None };
            let frame = SessionInput::Frame(Ok(ClientFrame::Open(open)));
            assert_eq!(state.handle(at(0), frame), [SessionAction::CheckPosition(room(1), POSITION)]);
            assert_eq!(
                error_codes(&checked(&mut state, 1, Err(overloaded()))),
                [(Some(id), ErrorCode::Overloaded)]
            );
        }
    }
}
