use protocol::{
    Body, Entry, Incarnation, Kind, Seq, UserId,
    client::Send,
    entry::{Durability, Role},
    server::{Ack, Closed, Entries, Gap, Opened, Page},
};
use rand::SeedableRng;

use super::*;
use crate::engine::{dialect::RoomLogin, run_stats::EventCounts};

const ROOM: RoomId = RoomId::from_u128(9);

/// A session with one room, and what it records.
struct Fixture {
    session: UserSession,
    recorder: RunRecorder,
    random: SmallRng,
}

impl Fixture {
    /// The room is open, with entry 10 as its newest.
    fn new() -> Self {
        let mut fixture = Self {
            session: UserSession::new(3, MessageFormat::plain(40), &[(0, ROOM)]),
            recorder: RunRecorder { checker: OrderChecker::new(1, 0), stats: RunStats::new(1) },
            random: SmallRng::seed_from_u64(1),
        };
        fixture.session.connect("a token".to_owned(), 0);
        assert!(matches!(fixture.sent()[..], [ClientFrame::Identify(_), ClientFrame::Open(_)]));
        assert!(!fixture.session.is_ready());
        fixture.opened(10, 10);
        assert!(fixture.session.is_ready());
        fixture
    }

    fn sent(&mut self) -> Vec<ClientFrame> {
        std::iter::from_fn(|| self.session.next_frame(1_000)).collect()
    }

    fn receive(&mut self, frame: &ServerFrame) {
        self.session.receive(&Encoding::Json.encode_server(frame), 1_000, &mut self.recorder);
    }

    fn opened(&mut self, after: Seq, head: Seq) {
        let (durability, role) = (Durability::Durable, Role::Member);
        self.receive(&ServerFrame::Opened(Opened {
            id: None,
            room: ROOM,
            incarnation: Incarnation(1),
            durability,
            head,
            after,
            role,
        }));
    }

    /// Sends a message. Returns it as the room would store it at `seq`.
    fn send(&mut self, seq: Seq) -> (Entry, Send) {
        self.session.send(500, &mut self.random, &mut self.recorder);
        let sent = self.sent();
        let [ClientFrame::Send(send)] = &sent[..] else { panic!("{sent:?}") };
        (entry(seq, Some(send.body.clone())), send.clone())
    }

    fn entries(&mut self, entries: &[&Entry]) {
        let entries = entries.iter().map(|entry| (*entry).clone()).collect();
        self.receive(&ServerFrame::Entries(Entries { room: ROOM, incarnation: Incarnation(1), entries }));
    }

    fn faults(&self) -> [u64; 3] {
        let EventCounts { missing, doubled, misordered, .. } = self.recorder.stats.counts;
        [missing, doubled, misordered]
    }
}

fn entry(seq: Seq, body: Option<Body>) -> Entry {
    let from = UserId::from_u128(3);
    Entry { seq, at: 1, from, kind: Kind::Message, target: None, body, masked: None, writer: None, n: None }
}

#[test]
fn a_received_and_acknowledged_message_settles_the_session() {
    let mut fixture = Fixture::new();
    let (entry, send) = fixture.send(11);
    assert!(!fixture.session.is_settled(&fixture.recorder.checker));
    fixture.entries(&[&entry]);
    fixture.receive(&ServerFrame::Ack(Ack { room: ROOM, writer: send.writer, n: send.n, seq: 11, at: 1 }));
    assert!(fixture.session.is_settled(&fixture.recorder.checker));
    let EventCounts { sent, answered, delivered, .. } = fixture.recorder.stats.counts;
    assert_eq!((sent, answered, delivered, fixture.recorder.checker.unreceived()), (1, 1, 1, 0));
    assert_eq!(fixture.faults(), [0; 3]);
}

#[test]
fn every_fault_in_a_stream_is_counted() {
    type Breaks = fn(&mut Fixture);
    let broken: [(&str, Breaks, [u64; 3]); 5] = [
        ("left out", |fixture| fixture.entries(&[&entry(11, None), &entry(14, None)]), [2, 0, 0]),
        ("came again", |fixture| (0..2).for_each(|_| fixture.entries(&[&entry(11, None)])), [0, 1, 0]),
        (
            "stored twice",
            |fixture| {
                let (entry, _) = fixture.send(11);
                fixture.entries(&[&entry, &Entry { seq: 12, ..entry.clone() }]);
            },
            [0, 1, 0],
        ),
        (
            "in another order",
            |fixture| {
                let (first, _) = fixture.send(12);
                let (second, _) = fixture.send(11);
                fixture.entries(&[&second, &first]);
            },
            [0, 0, 1],
        ),
        (
            "stopped short",
            |fixture| {
                fixture.entries(&[&entry(11, None)]);
                let _ = fixture.recorder.checker.received(0, 15, None); // as another user received it
                fixture.session.count_missing(&mut fixture.recorder);
            },
            [4, 0, 0],
        ),
    ];
    for (how, break_it, faults) in broken {
        let mut fixture = Fixture::new();
        break_it(&mut fixture);
        assert_eq!(fixture.faults(), faults, "{how}: {:?}", fixture.recorder.stats.error_texts);
    }
}

#[test]
fn unanswered_messages_are_sent_again_unchanged_after_a_resume() {
    let mut fixture = Fixture::new();
    let (entry, send) = fixture.send(11);
    fixture.session.lost(2_000, &mut fixture.recorder);
    fixture.session.connect("a token".to_owned(), 2_000);
    let sent = fixture.sent();
    let [ClientFrame::Identify(identify), ClientFrame::Send(again)] = &sent[..] else { panic!("{sent:?}") };
    assert_eq!(
        identify.resume[&ROOM],
        Resume { after: 10, open: true, incarnation: Some(Incarnation(1)), check: None }
    );
    assert_eq!(*again, send);
    // It was stored: reading it from the log answers it, without an `ack`.
    fixture.opened(10, 11);
    fixture.entries(&[&entry]);
    assert!(fixture.session.is_settled(&fixture.recorder.checker));
    assert_eq!((fixture.recorder.stats.counts.caught_up, fixture.faults()), (1, [0; 3]));
}

#[test]
fn a_gap_is_read_page_by_page() {
    let mut fixture = Fixture::new();
    fixture.receive(&ServerFrame::Gap(Gap { room: ROOM, after: 10, upto: 13 }));
    for entries in [vec![11, 12], vec![13, 14]] {
        let sent = fixture.sent();
        let [ClientFrame::History(History { id, .. })] = sent[..] else { panic!("{sent:?}") };
        let entries = entries.into_iter().map(|seq| entry(seq, None)).collect();
        fixture.receive(&ServerFrame::Page(Page {
            id: Some(id),
            room: ROOM,
            incarnation: Incarnation(1),
            head: 14,
            first: 1,
            entries,
        }));
    }
    fixture.entries(&[&entry(14, None)]); // the live stream continues behind the gap
    assert!(fixture.sent().is_empty() && fixture.session.is_settled(&fixture.recorder.checker));
    assert_eq!(fixture.faults(), [0; 3]);
}

#[test]
fn a_room_that_was_left_is_not_checked_any_more() {
    let mut fixture = Fixture::new();
    assert_eq!(fixture.session.start_leaving(&mut fixture.random), Some(0));
    fixture.receive(&ServerFrame::Closed(Closed {
        id: None,
        room: ROOM,
        code: Some(protocol::ErrorCode::NotAMember),
    }));
    fixture.entries(&[&entry(15, None)]);
    fixture.session.count_missing(&mut fixture.recorder);
    assert_eq!((fixture.recorder.stats.counts.errors, fixture.faults()), (0, [0; 3]));
}

#[test]
fn frames_of_rookery_are_classified() {
    let mut fixture = Fixture::new(); // `opened` has made it ready
    fixture.receive(&ServerFrame::Ack(Ack {
        room: ROOM,
        writer: WriterId::from_u128(1),
        n: 3,
        seq: 1,
        at: 1,
    }));
    assert_eq!(fixture.recorder.stats.counts.errors, 0);
    for unexpected in [r#"{"type":"gap"}"#, ""] {
        fixture.session.receive(unexpected.as_bytes(), 1_000, &mut fixture.recorder);
    }
    assert_eq!(fixture.recorder.stats.counts.errors, 2);
}

#[test]
fn a_message_is_on_its_way_until_it_comes_back_even_with_the_fewest_checks() {
    let mut fixture = Fixture::new();
    fixture.session.checks = Checks::SequenceOnly;
    let (own, send) = fixture.send(11);
    fixture.receive(&ServerFrame::Ack(Ack { room: ROOM, writer: send.writer, n: send.n, seq: 11, at: 1 }));
    assert_eq!(fixture.session.on_their_way(), 1);
    fixture.entries(&[&own, &entry(13, None)]);
    assert_eq!((fixture.session.on_their_way(), fixture.recorder.checker.unreceived()), (0, 0));
    assert_eq!(fixture.faults(), [1, 0, 0]);
}

#[test]
fn a_session_with_another_server_subscribes_sends_and_checks_in_its_dialect() {
    let Fixture { mut recorder, mut random, .. } = Fixture::new();
    let mut session = UserSession::new(3, MessageFormat::plain(40), &[(0, ROOM)]);
    let login = RoomLogin { token: "a token".to_owned(), room: ROOM.to_string() };
    session.peer = Some(PeerAdapter::new(&crate::peers::baseline::DIALECT, login));
    session.connect("a token".to_owned(), 0);
    assert_eq!((session.outgoing(0).len(), session.is_ready()), (2, false));
    session.receive(br#"{"type":"opened"}"#, 0, &mut recorder);
    assert!(session.is_ready());
    session.send(500, &mut random, &mut recorder);
    let [message] = &session.outgoing(500)[..] else { panic!("one message is due") };
    assert_eq!([(); 2].map(|()| session.receive(message.as_bytes(), 1_000, &mut recorder)), [true, false]);
    let EventCounts { answered, delivered, doubled, errors, .. } = recorder.stats.counts;
    assert_eq!((answered, delivered, doubled, errors), (1, 2, 1, 0));
}
