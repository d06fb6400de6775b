//! Random pauses, joins, splits and refused connections, while people send, delete, ban, open and read on all nodes.
//! Each answer is compared with the log: it has to be what the log said at some moment between question and answer.
//! The question comes after everything that anybody was told before it.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use protocol::{
    ErrorCode, Kind, Seq, UserId, WriterId,
    entry::{Durability, MembershipChange},
};
use rookery_test_support::Random;
use store::traits::{log::Row, members::MemberRecord};
use tokio::{task::JoinSet, time::sleep};

use super::Cluster;
use crate::{
    environment::ActorSettings,
    messages::{NewEntry, RoomCommand},
    peers::PeerId,
    room::permissions::may_open,
    session::{Notice, Refusal},
    start::Actors,
    test_support::{ANN, ROOM, RecordingOutbox, draft, open, public_room, session},
};

const NODES: u64 = 4;
const USERS: usize = 5;
const STEPS: usize = 300;
const SEEDS: u64 = 40;

/// An answer with the entries that the log had at least when the question was asked, and at most when it was answered.
struct Answer {
    asked_at: Seq,
    answered_at: Seq,
    user: UserId,
    what: Told,
}

enum Told {
    /// The room was opened: its head, and everything that the session got.
    Opened(Seq, Arc<RecordingOutbox>),
    /// A page with these bodies.
    Bodies(Vec<Seq>),
    Refused(Refusal),
}

/// What the clients share.
struct Shared {
    cluster: Cluster,
    /// The newest entry that anybody was told of.
    known: AtomicU64,
    answers: Mutex<Vec<Answer>>,
    sessions: AtomicU64,
}

impl Shared {
    fn node(&self, node: usize) -> &Actors {
        &self.cluster.nodes[node].1
    }

    fn known(&self) -> Seq {
        self.known.load(Ordering::Relaxed)
    }

    async fn told(&self, asked_at: Seq, user: UserId, what: Told) {
        let answered_at = self.cluster.net.log(ROOM).await.len() as Seq;
        self.answers.lock().unwrap().push(Answer { asked_at, answered_at, user, what });
    }

    /// Sends until the outcome is known or the room refuses.
    async fn post(&self, node: usize, entry: NewEntry) -> Posted {
        let mut is_repeat = false;
        loop {
            let asked_at = self.known();
            match self.node(node).rooms.post(ROOM, entry.clone()).await {
                Ok((seq, _)) => {
                    self.known.fetch_max(seq, Ordering::Relaxed);
                    return Posted::Stored(seq);
                }
                Err(refusal) if refusal.code.is_transient() || refusal.code == ErrorCode::Unknown => {
                    is_repeat |= !refusal.definite;
                    sleep(Duration::from_millis(20)).await;
                }
                Err(refusal) => {
                    let is_definite = refusal.definite && !is_repeat;
                    self.told(asked_at, entry.user, Told::Refused(refusal)).await;
                    return if is_definite { Posted::Refused } else { Posted::Unknown };
                }
            }
        }
    }

    async fn command(&self, node: usize, by: UserId, command: RoomCommand) {
        let asked_at = self.known();
        match self.node(node).rooms.command(ROOM, by, command).await {
            Ok(record) => _ = self.known.fetch_max(record.applied_seq, Ordering::Relaxed),
            Err(refusal) if refusal.code.is_transient() || refusal.code == ErrorCode::Unknown => {}
            Err(refusal) => self.told(asked_at, by, Told::Refused(refusal)).await,
        }
    }

    /// Opens the room as a session does: until it is open or refused for good.
    async fn open(&self, node: usize, user: UserId) {
        loop {
            let (session, recorder) = session(user, self.sessions.fetch_add(1, Ordering::Relaxed).into());
            let asked_at = self.known();
            if self.node(node).rooms.open(open(&session, Some(0))).is_err() {
                return;
            }
            let closed = |code: ErrorCode| {
                recorder.noticed(
                    |notice| matches!(notice, Notice::RoomClosed { code: found, .. } if *found == code),
                )
            };
            for _ in 0..30_000 {
                if let Some(head) = recorder.opened() {
                    self.known.fetch_max(head, Ordering::Relaxed);
                    return self.told(asked_at, user, Told::Opened(head, recorder)).await;
                }
                if let Some(code) =
                    [ErrorCode::Banned, ErrorCode::NotAMember].into_iter().find(|code| closed(*code))
                {
                    let refusal = Refusal::new(code, "closed");
                    return self.told(asked_at, user, Told::Refused(refusal)).await;
                }
                if recorder.noticed(|notice| !matches!(notice, Notice::RoomEnded { .. })) {
                    break; // asks again
                }
                sleep(Duration::from_millis(1)).await;
            }
        }
    }

    async fn page(&self, node: usize, user: UserId) {
        let asked_at = self.known();
        match self.node(node).rooms.page(user, ROOM, None, 100).await {
            Ok(page) => {
                self.known.fetch_max(page.head, Ordering::Relaxed);
                let bodies = page.entries.iter().filter(|entry| entry.body.is_some());
                let bodies = bodies.map(|entry| entry.seq).collect();
                self.told(asked_at, user, Told::Bodies(bodies)).await;
            }
            Err(refusal) if refusal.code.is_transient() => {}
            Err(refusal) => self.told(asked_at, user, Told::Refused(refusal)).await,
        }
    }
}

/// What a sender knows of its message in the end.
enum Posted {
    Stored(Seq),
    /// The counter is free.
    Refused,
    /// An earlier attempt may still be stored.
    Unknown,
}

/// A user's sends, one after the other.
#[derive(Default)]
struct Sender {
    /// The outcome of a message stayed unknown, so its counter can't be used for another one.
    has_stopped: bool,
    sent: u64,
    messages: Vec<Seq>,
}

struct Run {
    shared: Arc<Shared>,
    random: Random,
    senders: Vec<Arc<tokio::sync::Mutex<Sender>>>,
    asking: JoinSet<()>,
    seen: Seen,
}

#[derive(Debug, Default)]
struct Seen {
    pauses: usize,
    splits: usize,
    joins: usize,
    refused_connections: usize,
    opened: usize,
    pages: usize,
    refused: usize,
    claims: usize,
}

fn user(number: usize) -> UserId {
    UserId::from_u128(number as u128 + 1)
}

impl Run {
    async fn new(seed: u64) -> Self {
        let cluster = Cluster::of(NODES, ActorSettings::default()).await;
        let rooms = cluster.nodes[0].1.rooms.clone();
        rooms.create(public_room(Durability::Durable)).await.unwrap();
        for number in 1..USERS {
            rooms.command(ROOM, user(number), RoomCommand::Join { invite: None }).await.unwrap();
        }
        cluster.net.slow_down(seed, 0..20);
        let shared = Arc::new(Shared {
            known: AtomicU64::new(USERS as u64 + 1),
            cluster,
            answers: Mutex::default(),
            sessions: AtomicU64::new(1),
        });
        let senders = (0..USERS).map(|_| Arc::default()).collect();
        Self { shared, random: Random(seed), senders, asking: JoinSet::new(), seen: Seen::default() }
    }

    async fn step(&mut self) {
        let (node, who) = (self.random.index(NODES as usize), self.random.index(USERS));
        let shared = Arc::clone(&self.shared);
        match self.random.index(30) {
            0..=7 => self.send(node, who),
            8..=12 => _ = self.asking.spawn(async move { shared.open(node, user(who)).await }),
            13..=15 => _ = self.asking.spawn(async move { shared.page(node, user(who)).await }),
            16..=18 if who > 0 => self.moderate(node, who),
            19 => self.pause(node),
            20 => self.change_views(),
            _ => sleep(Duration::from_millis(self.random.below(300))).await,
        }
    }

    /// Sends a message, or deletes an earlier one.
    fn send(&mut self, node: usize, who: usize) {
        let (shared, sender) = (Arc::clone(&self.shared), Arc::clone(&self.senders[who]));
        let deletes = self.random.once_in(3);
        self.asking.spawn(async move {
            let mut sender = sender.lock().await;
            if sender.has_stopped {
                return;
            }
            let target = if deletes { sender.messages.pop() } else { None };
            let mut entry = draft(user(who), sender.sent + 1, "secret");
            if target.is_some() {
                entry = NewEntry { kind: Kind::Deletion, target, ..entry };
            }
            match shared.post(node, entry).await {
                Posted::Stored(seq) => {
                    sender.sent += 1;
                    if target.is_none() {
                        sender.messages.push(seq);
                    }
                }
                Posted::Refused => {}
                Posted::Unknown => sender.has_stopped = true,
            }
        });
    }

    fn moderate(&mut self, node: usize, who: usize) {
        let (shared, other) = (Arc::clone(&self.shared), user(who));
        let command =
            [RoomCommand::Ban(other), RoomCommand::Unban(other)].into_iter().nth(self.random.index(3));
        self.asking.spawn(async move {
            match command {
                Some(command) => shared.command(node, ANN, command).await,
                None => shared.command(node, other, RoomCommand::Join { invite: None }).await,
            }
        });
    }

    /// Pauses a node for up to 15 s. If the others notice, they take its rooms, and its links break. Afterwards it
    /// needs some time to hear of that.
    fn pause(&mut self, node: usize) {
        self.seen.pauses += 1;
        let (shared, peers) = (Arc::clone(&self.shared), self.shared.cluster.peers());
        let (away, unaware) = (self.random.below(15_000), self.random.below(2_000));
        let is_noticed = away > 4_000 || self.random.once_in(2);
        self.asking.spawn(async move {
            let (net, me) = (&shared.cluster.net, peers[node]);
            let others: Vec<PeerId> = peers.iter().copied().filter(|peer| *peer != me).collect();
            net.pause(me);
            sleep(Duration::from_millis(away / 2)).await;
            if is_noticed {
                others.iter().for_each(|other| net.see(*other, &others));
            }
            sleep(Duration::from_millis(away / 2)).await;
            net.resume(me);
            if is_noticed {
                others.iter().for_each(|other| net.cut(me, *other, super::net::Cut::Down));
                others.iter().for_each(|other| net.heal(me, *other));
            }
            sleep(Duration::from_millis(unaware)).await;
            shared.cluster.place(&peers);
        });
    }

    /// A node joins or leaves, the nodes split evenly, or one is taken for dead because it has refused a connection.
    fn change_views(&mut self) {
        let (shared, peers) = (Arc::clone(&self.shared), self.shared.cluster.peers());
        let one = peers[self.random.index(peers.len())];
        let without: Vec<PeerId> = peers.iter().copied().filter(|peer| *peer != one).collect();
        let kind = self.random.index(3);
        let pause = Duration::from_millis(self.random.below(2_000));
        match kind {
            0 => self.seen.joins += 1,
            1 => self.seen.splits += 1,
            _ => self.seen.refused_connections += 1,
        }
        self.asking.spawn(async move {
            let net = &shared.cluster.net;
            let halves = peers.split_at(peers.len() / 2);
            match kind {
                0 => shared.cluster.place(&without),
                1 => {
                    [halves.0, halves.1].iter().for_each(|half| half.iter().for_each(|me| net.see(*me, half)))
                }
                _ => without.iter().for_each(|me| net.see(*me, &without)),
            }
            sleep(pause).await;
            // The nodes learn of it one after the other.
            for me in &peers {
                net.see(*me, &peers);
                sleep(pause / 10).await;
            }
        });
    }

    async fn finish(mut self) -> Seen {
        let all = async {
            while let Some(ended) = self.asking.join_next().await {
                ended.unwrap()
            }
        };
        tokio::time::timeout(Duration::from_secs(120), all).await.expect("every question has an answer");
        let rows = self.shared.cluster.net.log(ROOM).await;
        let log = Log::new(&rows);
        for answer in self.shared.answers.lock().unwrap().iter() {
            log.check(answer, &mut self.seen);
        }
        self.seen.claims = usize::try_from(self.shared.cluster.net.epoch(ROOM).await).unwrap();
        self.seen
    }
}

/// What the log said after each of its entries.
struct Log {
    /// All memberships, after no entry first.
    members: Vec<HashMap<UserId, MemberRecord>>,
    /// How many sends of each writer there were.
    sent: Vec<HashMap<WriterId, u64>>,
    /// Deleted entries, each with its deletion.
    deletions: HashMap<Seq, Seq>,
}

impl Log {
    fn new(rows: &[Row]) -> Self {
        let (mut members, mut sent) = (vec![HashMap::new()], vec![HashMap::new()]);
        let mut deletions = HashMap::new();
        for row in rows {
            let (mut now, mut counts) = (members.last().unwrap().clone(), sent.last().unwrap().clone());
            if row.kind == Kind::Membership {
                let json = row.body.as_ref().unwrap().as_json();
                let change: MembershipChange = serde_json::from_str(json).unwrap();
                now.entry(change.user)
                    .or_insert(MemberRecord::non_member(change.user))
                    .apply(&change, row.seq);
            }
            if row.n > 0 {
                let earlier = counts.insert(row.writer, row.n).unwrap_or(0);
                assert_eq!(row.n, earlier + 1, "each send is stored once and in order");
            }
            if let Some(deletion) = row.deletion() {
                deletions.entry(deletion.target).or_insert(deletion.by);
            }
            members.push(now);
            sent.push(counts);
        }
        Self { members, sent, deletions }
    }

    fn check(&self, answer: &Answer, seen: &mut Seen) {
        let Answer { asked_at, answered_at, user, what } = answer;
        let between = || usize::try_from(*asked_at).unwrap()..=usize::try_from(*answered_at).unwrap();
        let access = |at: usize| self.members[at].get(user).map_or(Err(ErrorCode::NotAMember), may_open);
        let shown = |seq: Seq| {
            let deleted = self.deletions.get(&seq);
            assert!(
                deleted.is_none_or(|by| by > asked_at),
                "{seq} was deleted by {deleted:?} before {asked_at}"
            );
        };
        match what {
            Told::Opened(head, recorder) => {
                seen.opened += 1;
                let head = usize::try_from(*head).unwrap();
                assert!(between().contains(&head), "head {head} is not in {:?}", between());
                assert_eq!(access(head), Ok(()), "{user} at {head}");
                recorder.shown().into_iter().for_each(shown);
            }
            Told::Bodies(bodies) => {
                seen.pages += 1;
                bodies.iter().copied().for_each(shown);
            }
            Told::Refused(refusal) => {
                seen.refused += 1;
                let writer = draft(*user, 1, "").writer;
                let is_true = |at: usize| match refusal.code {
                    ErrorCode::OutOfOrder => {
                        refusal.expected == Some(self.sent[at].get(&writer).copied().unwrap_or(0) + 1)
                    }
                    code => access(at) == Err(code),
                };
                assert!(between().any(is_true), "{user} was told {refusal:?} in {:?}", between());
            }
        }
    }
}

fn run(seed: u64) -> Seen {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
    runtime.block_on(async {
        let mut run = Run::new(seed).await;
        for _ in 0..STEPS {
            run.step().await;
        }
        run.finish().await
    })
}

#[test]
fn every_answer_was_true_between_question_and_answer() {
    let first = std::option_env!("ROOKERY_SEED").and_then(|seed| seed.parse().ok());
    let mut all = [0; 8];
    for seed in first.map_or(0..SEEDS, |seed: u64| seed..seed + 1) {
        let result = std::panic::catch_unwind(|| run(seed));
        assert!(result.is_ok(), "seed {seed} fails: run again with ROOKERY_SEED={seed}");
        let Ok(Seen { pauses, splits, joins, refused_connections, opened, pages, refused, claims }) = result
        else {
            return;
        };
        let seen = [pauses, splits, joins, refused_connections, opened, pages, refused, claims];
        all.iter_mut().zip(seen).for_each(|(sum, count)| *sum += count);
    }
    assert!(first.is_some() || all.iter().all(|count| *count > 100), "{all:?}");
}
