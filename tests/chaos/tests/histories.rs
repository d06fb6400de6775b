//! Hand-broken histories: the check rejects each for the promise that it breaks, and accepts the one that they are made from.

use std::collections::BTreeSet;

use protocol::{
    Body, Entry, ErrorCode, Incarnation, Kind, Millis, RoomId, Seq, UserId, WriterId, entry::Mask,
};
use rookery_chaos::{
    check::{ClientEvents, History, Outcome, check, invariant::Invariant},
    history::{
        At, ClientEvent, ClientInfo, Operation, Received, RoomInfo, Run, SentMessage, SentOutcome,
        StoredEntry,
    },
};
use rookery_test_support::attention::Event;
use serde_json::json;

const ALICE: UserId = UserId::from_u128(1);
const BOB: UserId = UserId::from_u128(2);
const CAROL: UserId = UserId::from_u128(4);
const WRITER: WriterId = WriterId::from_u128(3);
const LIFE: Incarnation = Incarnation(1);
const SECOND: u64 = 1_000_000;

/// In the first room, Alice sends and receives; Bob is removed before the deletion and joins again after it, and reads the log. Carol
/// keeps the second room closed.
struct Sample {
    run: Run,
    operations: Vec<At<Operation>>,
    stored: Vec<StoredEntry>,
    alice: Vec<At<ClientEvent>>,
    bob: Vec<At<ClientEvent>>,
    carol: Vec<At<ClientEvent>>,
}

fn at_of(seq: Seq) -> Millis {
    3_000 * seq
}

fn stored(
    seq: Seq,
    epoch: u64,
    kind: Kind,
    target: Option<Seq>,
    n: Option<u64>,
    body: serde_json::Value,
) -> StoredEntry {
    let body = Some(Body::new(&body).unwrap());
    let writer = n.map(|_| WRITER);
    StoredEntry {
        room: 0,
        epoch,
        entry: Entry { seq, at: at_of(seq), from: ALICE, kind, target, body, masked: None, writer, n },
    }
}

fn sent(entry: &Entry) -> SentMessage {
    SentMessage {
        room: 0,
        writer: WRITER,
        n: entry.n.unwrap(),
        print: Received::of(entry).2.unwrap(),
        due: entry.seq * SECOND,
        sent: Some(entry.seq * SECOND),
        settled: Some(entry.seq * SECOND + 1_000),
        outcome: SentOutcome::Acked(entry.seq),
    }
}

/// Carol is mentioned twice, and one of these messages is deleted. Her read mark then skips the other, and her own message does not
/// read the third. She ticks off the deleted one.
fn closed_room() -> (Vec<StoredEntry>, Vec<ClientEvent>) {
    let mention = || json!({ "text": "Carol?", "mentions": { "users": [CAROL] } });
    let mut carols_own = stored(6, 1, Kind::Message, None, None, json!({ "text": "Late", "shown": 2 }));
    carols_own.entry.from = CAROL;
    let entries = [
        stored(1, 1, Kind::Membership, None, None, json!({ "user": CAROL, "change": "joined" })),
        stored(2, 1, Kind::Message, None, None, mention()),
        stored(3, 1, Kind::Message, None, None, mention()),
        stored(4, 1, Kind::Deletion, Some(3), None, json!({})),
        stored(5, 1, Kind::Message, None, None, mention()),
        carols_own,
    ];
    let room = 1;
    let events = [
        Event::Connected,
        Event::Count { room, head: 3, unread: 2, mentions: 2 },
        Event::Kept { room, after: 1, upto: 2 },
        Event::Reads { room, seq: 2 },
        Event::Mark { room, seq: 2, unread: 1, mentions: 1 },
        Event::Preview { room, entries: vec![(5, Some("Carol?".into()))] },
        Event::Count { room, head: 6, unread: 1, mentions: 1 },
        Event::Listed { room, head: 6, mark: 2, unread: 1, mentions: 1, last: Some(6) },
        Event::Inbox { room, new: vec![2] },
        Event::Ticks { room, seq: 3 },
        Event::Changes { asked_at: 10 * SECOND },
        Event::Changed,
        Event::Inbox { room, new: vec![2] },
    ];
    (entries.map(|entry| StoredEntry { room, ..entry }).into(), events.map(ClientEvent::Attention).into())
}

impl Sample {
    /// Replaces one of Carol's events.
    fn carols(&mut self, place: usize, event: Event) {
        self.carol[place].1 = ClientEvent::Attention(event);
    }

    fn sound() -> Self {
        let text = |seq: Seq| json!({ "text": format!("message {seq}") });
        let change = |change: &str| json!({ "user": BOB, "change": change });
        let stored = vec![
            stored(1, 1, Kind::Message, None, Some(1), text(1)),
            stored(2, 1, Kind::Message, None, Some(2), text(2)),
            stored(3, 1, Kind::Membership, None, None, change("kicked")),
            stored(4, 2, Kind::Deletion, Some(1), Some(3), json!({})),
            stored(5, 2, Kind::Membership, None, None, change("joined")),
            stored(6, 2, Kind::Message, None, Some(4), text(6)),
        ];
        let got = |seq: usize| Received::of(&stored[seq - 1].entry);
        let entries = |list: &[usize]| ClientEvent::Entries {
            room: 0,
            entries: list.iter().map(|seq| got(*seq)).collect(),
        };
        let masked = Received(1, at_of(1), None, Some(Mask::Deleted));
        let opened =
            |asked, after, head| ClientEvent::Opened { room: 0, asked, after, head, incarnation: LIFE };
        let server = || ClientEvent::Connected { server: "one".into() };
        let presence = |user| ClientEvent::Presence { user, online: true };
        let mut alice = vec![
            server(),
            opened(None, 0, 0),
            presence(BOB),
            entries(&[1, 2]),
            ClientEvent::ReadMark { room: 0, seq: 1 },
            ClientEvent::ReadMark { room: 0, seq: 2 },
            entries(&[3, 4, 5, 6]),
        ];
        for StoredEntry { entry, .. } in stored.iter().filter(|stored| stored.entry.n.is_some()) {
            let (n, seq, at) = (entry.n.unwrap(), entry.seq, entry.at);
            alice.push(ClientEvent::Acked { room: 0, writer: WRITER, n, seq, at });
            alice.push(ClientEvent::Message(sent(entry)));
        }
        let bob = vec![
            server(),
            opened(None, 0, 0),
            entries(&[1, 2, 3]),
            ClientEvent::Closed { room: 0, code: Some(ErrorCode::NotAMember) },
            ClientEvent::Rejoins { room: 0 },
            ClientEvent::Lost { code: None },
            server(),
            presence(ALICE),
            opened(Some(3), 3, 6),
            ClientEvent::Gap { room: 0, after: 3, upto: 4 },
            entries(&[5, 6]),
            ClientEvent::Asks { room: 0, page: true },
            ClientEvent::Page { room: 0, head: 6, fills: true, entries: vec![got(4)] },
            ClientEvent::Page { room: 0, head: 6, fills: false, entries: vec![masked, got(2)] },
            ClientEvent::ReadAll { room: 0, head: 6, entries: 6 },
        ];
        let (closed_room, carol) = closed_room();
        let stored = [stored, closed_room].concat();
        let timed = |events: Vec<ClientEvent>| {
            events.into_iter().zip(1..).map(|(event, at)| At(at * SECOND, event)).collect()
        };
        let client = |name: &str, user| ClientInfo { name: name.into(), user };
        let run = Run {
            rooms: vec![
                RoomInfo { id: RoomId::from_u128(9), name: "the room".into() },
                RoomInfo { id: RoomId::from_u128(10), name: "the closed room".into() },
            ],
            clients: vec![client("alice", ALICE), client("bob", BOB), client("carol", CAROL)],
            calm_from: 5 * SECOND,
            ended_at: 100 * SECOND,
            memory_limit_kib: 1_000,
            ..Run::default()
        };
        let claimed = |server: &str, epoch| Operation::Claimed { room: 0, server: server.into(), epoch };
        let operations = vec![
            At(SECOND, claimed("one", 1)),
            At(
                3 * SECOND,
                Operation::FaultBegan { number: 0, kind: "kill".into(), on: "one".into(), address: None },
            ),
            At(4 * SECOND, claimed("two", 2)),
            At(5 * SECOND, Operation::Usage { process: "two".into(), memory_kib: 900, cpu_ms: 5 }),
        ];
        Self { run, operations, stored, alice: timed(alice), bob: timed(bob), carol: timed(carol) }
    }

    fn check(self) -> Outcome {
        let clients = [self.alice, self.bob, self.carol]
            .map(|events| Ok(Box::new(events.into_iter().map(Ok)) as ClientEvents<'_>));
        check(History {
            run: self.run,
            operations: self.operations,
            stored: Box::new(self.stored.into_iter().map(Ok)),
            clients: Box::new(clients.into_iter()),
        })
        .unwrap()
    }

    /// The first event of Bob's that has this form.
    fn bobs(&mut self, is_it: impl Fn(&ClientEvent) -> bool) -> &mut ClientEvent {
        &mut self.bob.iter_mut().find(|At(_, event)| is_it(event)).unwrap().1
    }

    fn alices(&mut self, is_it: impl Fn(&ClientEvent) -> bool) -> &mut ClientEvent {
        &mut self.alice.iter_mut().find(|At(_, event)| is_it(event)).unwrap().1
    }

    fn message(&mut self, n: u64) -> &mut SentMessage {
        let found = self.alices(|event| matches!(event, ClientEvent::Message(message) if message.n == n));
        let ClientEvent::Message(message) = found else { unreachable!("just looked for") };
        message
    }

    /// The entries of the first event with entries.
    fn delivered(&mut self) -> &mut Vec<Received> {
        let found = self.bobs(|event| matches!(event, ClientEvent::Entries { .. }));
        let ClientEvent::Entries { entries, .. } = found else { unreachable!("just looked for") };
        entries
    }
}

/// The promises that a broken history breaks.
fn broken(change: impl FnOnce(&mut Sample)) -> BTreeSet<&'static str> {
    let mut sample = Sample::sound();
    change(&mut sample);
    let outcome = sample.check();
    outcome
        .verdicts
        .iter()
        .filter(|verdict| verdict.violations > 0)
        .map(|verdict| verdict.invariant.name())
        .collect()
}

#[test]
fn a_sound_history_exercises_every_promise_and_breaks_none() {
    let outcome = Sample::sound().check();
    let stories: Vec<_> = outcome.verdicts.iter().flat_map(|verdict| &verdict.stories).collect();
    assert!(stories.is_empty(), "{stories:?}");
    assert_eq!(outcome.not_exercised().collect::<Vec<_>>(), []);
    assert_eq!((outcome.stored, outcome.acks, outcome.resumed), (12, 4, 1));
}

#[test]
fn a_history_that_breaks_a_promise_is_rejected_for_it() {
    type Change = fn(&mut Sample);
    let cases: &[(Invariant, Change)] = &[
        // An acknowledged message is not in the log; the ack names another place; the log has other content.
        (Invariant::NotLost, |run| _ = run.stored.remove(5)),
        (Invariant::NotLost, |run| {
            *run.alices(|event| matches!(event, ClientEvent::Acked { .. })) =
                ClientEvent::Acked { room: 0, writer: WRITER, n: 1, seq: 2, at: at_of(2) };
        }),
        (Invariant::NotLost, |run| run.message(2).print += 1),
        // The log has a message again, and a client receives one again.
        (Invariant::NoDuplicate, |run| {
            let mut again = run.stored[5].clone();
            again.entry.seq = 7;
            run.stored.insert(6, again);
        }),
        (Invariant::NoDuplicate, |run| {
            let first = run.delivered()[1];
            run.delivered().push(first);
        }),
        (Invariant::Dense, |run| _ = run.stored.remove(2)),
        // Nobody sent it; or it was refused.
        (Invariant::NotInvented, |run| {
            run.alice
                .retain(|At(_, event)| !matches!(event, ClientEvent::Message(message) if message.n == 4));
        }),
        (Invariant::NotInvented, |run| run.message(4).outcome = SentOutcome::Refused(ErrorCode::Muted)),
        (Invariant::OneOrder, |run| run.delivered()[0].2 = Some(7)),
        (Invariant::NoGap, |run| _ = run.delivered().remove(0)),
        (Invariant::NoGap, |run| {
            run.bob.retain(|At(_, event)| !matches!(event, ClientEvent::Gap { .. }));
        }),
        (Invariant::RealTime, |run| run.message(1).sent = Some(7 * SECOND)),
        (Invariant::SenderOrder, |run| {
            (run.stored[0].entry.n, run.stored[1].entry.n) = (Some(2), Some(1));
        }),
        (Invariant::ReadYourWrites, |run| {
            let found = run.bobs(|event| matches!(event, ClientEvent::Page { fills: false, .. }));
            let ClientEvent::Page { head, .. } = found else { unreachable!("just looked for") };
            *head = 5;
        }),
        (Invariant::Durable, |run| run.delivered()[2].0 = 40),
        // The log goes back to an epoch; two servers claim the same one.
        (Invariant::OneWriter, |run| run.stored[4].epoch = 1),
        (Invariant::OneWriter, |run| {
            run.operations.push(At(SECOND, Operation::Claimed { room: 0, server: "three".into(), epoch: 2 }));
        }),
        // No answer; a late one; a stream that does not reach the end.
        (Invariant::Progress, |run| run.message(4).outcome = SentOutcome::Open),
        (Invariant::Progress, |run| run.message(4).settled = Some(20 * SECOND)),
        (Invariant::Progress, |run| {
            let last = run.alice.iter_mut().rev().find_map(|At(_, event)| match event {
                ClientEvent::Entries { entries, .. } => Some(entries),
                _ => None,
            });
            last.unwrap().pop();
        }),
        (Invariant::Presence, |run| {
            *run.bobs(|event| matches!(event, ClientEvent::Presence { .. })) =
                ClientEvent::Presence { user: ALICE, online: false };
        }),
        (Invariant::Bounded, |run| run.run.memory_limit_kib = 800),
        (Invariant::SameLog, |run| {
            *run.bobs(|event| matches!(event, ClientEvent::ReadAll { .. })) =
                ClientEvent::ReadAll { room: 0, head: 6, entries: 5 };
        }),
        (Invariant::ReadMarks, |run| {
            *run.alices(|event| matches!(event, ClientEvent::ReadMark { .. })) =
                ClientEvent::ReadMark { room: 0, seq: 3 };
        }),
        // A mark that nobody has sent is believed; a preview is invented; a message counts for good after its deletion.
        (Invariant::Unread, |run| run.carols(1, Event::Count { room: 1, head: 2, unread: 0, mentions: 0 })),
        (Invariant::Unread, |run| {
            run.carols(5, Event::Preview { room: 1, entries: vec![(5, Some("Dave?".into()))] })
        }),
        (Invariant::Unread, |run| run.carols(6, Event::Count { room: 1, head: 6, unread: 2, mentions: 2 })),
        // A mention is not counted; a skipped one is done; the mark moves by itself.
        (Invariant::StaysNew, |run| run.carols(6, Event::Count { room: 1, head: 6, unread: 1, mentions: 0 })),
        (Invariant::StaysNew, |run| run.carols(8, Event::Inbox { room: 1, new: Vec::new() })),
        (Invariant::StaysNew, |run| _ = run.carol.remove(3)),
        (Invariant::FirstCounts, |run| run.carol[1..].iter_mut().for_each(|At(at, _)| *at += 12 * SECOND)),
        (Invariant::MarksAnnounced, |run| _ = run.carol.remove(4)),
        (Invariant::ReadsOnlyShown, |run| {
            run.carols(6, Event::Mark { room: 1, seq: 6, unread: 0, mentions: 0 })
        }),
        (Invariant::TicksFinal, |run| run.carols(12, Event::Inbox { room: 1, new: vec![2, 3] })),
        (Invariant::ChangesAnnounced, |run| {
            run.carol[11..].iter_mut().for_each(|At(at, _)| *at += 15 * SECOND)
        }),
        (Invariant::SenderOrder, |run| {
            run.alice.extend([2, 1].map(|seq| At(90 * SECOND, ClientEvent::Keyed { room: 0, seq })))
        }),
        (Invariant::Removed, |run| {
            run.bob.retain(|At(_, event)| !matches!(event, ClientEvent::Rejoins { .. }))
        }),
        // A page after the deletion has the body; a body is withheld without a deletion.
        (Invariant::Deleted, |run| {
            let shown = Received::of(&run.stored[0].entry);
            let found = run.bobs(|event| matches!(event, ClientEvent::Page { fills: false, .. }));
            let ClientEvent::Page { entries, .. } = found else { unreachable!("just looked for") };
            entries[0] = shown;
        }),
        (Invariant::Deleted, |run| {
            let entry = &mut run.delivered()[1];
            (entry.2, entry.3) = (None, Some(Mask::Deleted));
        }),
    ];
    for (number, (promise, change)) in cases.iter().enumerate() {
        let broken = broken(change);
        assert!(broken.contains(promise.name()), "case {number}: {} is not in {broken:?}", promise.name());
    }
    let covered: BTreeSet<_> = cases.iter().map(|(promise, _)| *promise).collect();
    assert_eq!(covered, Invariant::ALL.into_iter().collect(), "every promise has a case");
}

#[test]
fn a_violation_is_told_with_the_entries_and_faults_around_it() {
    let mut sample = Sample::sound();
    sample.delivered()[1].2 = Some(7);
    let outcome = sample.check();
    let story = outcome.verdicts.iter().find_map(|verdict| verdict.stories.first()).unwrap().to_string();
    for part in [
        "the room, client bob: entry 2",
        "the log has 2: number 2",
        "seen at 3.000 s by bob",
        "kill began on one",
    ] {
        assert!(story.contains(part), "{part} is missing in {story}");
    }
}

#[test]
fn a_deleted_message_may_count_for_a_while() {
    let late = Event::Count { room: 1, head: 5, unread: 2, mentions: 2 };
    assert_eq!(broken(|sample| sample.carols(5, late)), BTreeSet::new());
}

#[test]
fn a_promise_that_the_run_can_not_check_is_neither_broken_nor_exercised() {
    let mut sample = Sample::sound();
    sample.carols(1, Event::Count { room: 1, head: 2, unread: 0, mentions: 0 });
    sample.run.unchecked = vec![Invariant::Unread.name().to_owned()];
    let outcome = sample.check();
    assert!(outcome.is_sound());
    assert_eq!(outcome.not_exercised().collect::<Vec<_>>(), [Invariant::Unread]);
}
