//! A room on three nodes with random failures: links that lose messages and break, views that differ, nodes that die
//! and restart, clients that change nodes. In the end every client has the whole log, and every answer is true.

mod encrypted;

use protocol::{Body, Kind, Seq, client::HistoryFrom, entry::Durability};
use rookery_test_support::Random;
use store::rules::reading::{history, reader::ReadAs};
use telemetry::TraceContext;
use tokio::time::{Duration, sleep};

use super::{Cluster, net::Cut, peer};
use crate::{
    ClusterHandler,
    environment::ActorSettings,
    messages::{NewEntry, OpenRequest, RoomCommand},
    peers::PeerId,
    session::{Notice, Outbox},
    test_support::{ROOM, public_room},
    tests::simulation::client::{Client, Said},
};

const NODES: u64 = 3;
const CLIENTS: usize = 4;
const STEPS: usize = 250;
const SEEDS: u64 = 60;
/// Unanswered sends of one client.
const WINDOW: usize = 6;

struct Storm {
    random: Random,
    cluster: Cluster,
    clients: Vec<Client>,
    /// The node that each client is connected to.
    at: Vec<usize>,
    generation: u128,
    /// The generation of the next node that restarts.
    lives: u64,
    seen: Seen,
}

#[derive(Debug, Default)]
struct Seen {
    lost: usize,
    cut: usize,
    moved: usize,
    split: usize,
    killed: usize,
    behind: usize,
    again: usize,
}

impl Storm {
    async fn new(seed: u64) -> Self {
        let cluster =
            Cluster::of(NODES, ActorSettings { room_idle_ms: 400, ..ActorSettings::default() }).await;
        let clients: Vec<Client> = (1..=CLIENTS as u128).map(|number| Client::new(number, 0)).collect();
        let rooms = cluster.nodes[0].1.rooms.clone();
        rooms.create(public_room(Durability::Durable)).await.unwrap();
        for client in &clients[1..] {
            rooms.command(ROOM, client.user, RoomCommand::Join { invite: None }).await.unwrap();
        }
        let at = (0..CLIENTS).map(|who| who % NODES as usize).collect();
        let mut storm = Self {
            random: Random(seed),
            cluster,
            clients,
            at,
            generation: 0,
            lives: 100,
            seen: Seen::default(),
        };
        for who in 0..CLIENTS {
            storm.connect(who).await;
        }
        storm
    }

    async fn connect(&mut self, who: usize) {
        let node = &self.cluster.nodes[self.at[who]].1;
        node.users.connect(self.clients[who].session.clone()).await.unwrap();
        self.open(who);
    }

    fn open(&mut self, who: usize) {
        let client = &mut self.clients[who];
        client.is_opening = true;
        let session = client.session.clone();
        let (after, trace) = (client.at, TraceContext::NONE);
        let open = OpenRequest { session, id: None, room: ROOM, after, incarnation: None, trace };
        if self.cluster.nodes[self.at[who]].1.rooms.open(open).is_err() {
            self.clients[who].is_opening = false;
        }
    }

    async fn step(&mut self) {
        let who = self.random.index(CLIENTS);
        match self.random.index(34) {
            0..=9 => self.say(who),
            10..=17 => _ = self.clients[who].read(),
            18..=25 => self.session_turn(who).await,
            26..=29 => sleep(Duration::from_millis(self.random.below(40))).await,
            30 => self.links(),
            31 => self.placement(),
            32 if self.random.once_in(3) => self.kill().await,
            33 => self.reconnect(who, None).await,
            _ => {}
        }
    }

    fn say(&mut self, who: usize) {
        let client = &mut self.clients[who];
        if client.unanswered().len() >= WINDOW {
            return;
        }
        let n = client.next;
        client.next += 1;
        let text = format!("{who}-{n}-{}", self.random.draw());
        let said = Said { kind: Kind::Message, target: None, text, attempt: 1 };
        client.say(n, said.clone());
        self.send(who, n, said);
    }

    fn send(&self, who: usize, n: u64, said: Said) {
        let client = &self.clients[who];
        let draft = NewEntry {
            user: client.user,
            writer: client.writer,
            n,
            kind: said.kind,
            target: None,
            body: Body::text(&said.text).unwrap(),
            trace: TraceContext::NONE,
            seen: Default::default(),
        };
        // If it is refused, it is repeated with the others.
        let _ = self.cluster.nodes[self.at[who]].1.rooms.send(ROOM, draft, &client.session, said.attempt);
    }

    fn repeat(&mut self, who: usize) {
        for (n, said) in self.clients[who].again() {
            self.seen.again += 1;
            self.send(who, n, said);
        }
    }

    /// Handles one notice, or reads one page.
    async fn session_turn(&mut self, who: usize) {
        match self.clients[who].take_notice() {
            Some(Notice::RoomEnded { .. }) => self.repeat(who),
            Some(Notice::Behind { at, .. }) => {
                self.seen.behind += 1;
                self.clients[who].behind = Some(at);
            }
            Some(Notice::RoomClosed { code, .. }) => {
                assert!(code.is_transient(), "{code:?}");
                self.clients[who].is_opening = false;
                self.open(who);
            }
            Some(Notice::AudienceEnded { .. }) => {
                self.clients[who].behind = None;
                while self.clients[who].read() {}
                self.open(who);
            }
            Some(Notice::Refused { refusal, .. }) => self.clients[who].last_refusal = Some(refusal),
            Some(
                Notice::Opened { .. }
                | Notice::Removed { .. }
                | Notice::UserEnded
                | Notice::Changed(_)
                | Notice::End(_),
            ) => {}
            None if self.clients[who].behind.is_some() => self.catch_up(who).await,
            None => {}
        }
    }

    async fn catch_up(&mut self, who: usize) {
        while self.clients[who].read() {}
        let client = &mut self.clients[who];
        let Some(at) = client.at else { return };
        let store = &*self.cluster.net.store;
        let page = history::page(store, client.user, ReadAs::Member, ROOM, Some(HistoryFrom::After(at)), 100)
            .await
            .unwrap();
        for entry in page.entries {
            if let (Some(writer), Some(n)) = (entry.writer, entry.n) {
                client.outbox.settle(ROOM, writer, n);
            }
            client.see(entry);
        }
        client.behind = None;
        let at = client.at.unwrap_or(at);
        self.cluster.nodes[self.at[who]].1.rooms.rejoin(ROOM, &client.session, at);
    }

    fn links(&mut self) {
        let (one, other) = (self.random.index(NODES as usize), self.random.index(NODES as usize));
        let (one, other) = (self.cluster.nodes[one].0, self.cluster.nodes[other].0);
        if one == other || self.random.once_in(2) {
            return self.heal();
        }
        let how = if self.random.once_in(2) { Cut::Down } else { Cut::Loses };
        match how {
            Cut::Down => self.seen.cut += 1,
            Cut::Loses => self.seen.lost += 1,
        }
        self.cluster.net.cut(one, other, how);
    }

    fn heal(&self) {
        let peers = self.cluster.peers();
        for (place, one) in peers.iter().enumerate() {
            peers[place + 1..].iter().for_each(|other| self.cluster.net.heal(*one, *other));
        }
    }

    /// Changes the view of one node or of all. Now and then a node abandons the rooms that it has to hand over.
    fn placement(&mut self) {
        let peers = self.cluster.peers();
        let mut view: Vec<PeerId> = peers.iter().copied().filter(|_| !self.random.once_in(3)).collect();
        if view.is_empty() {
            view.push(peers[self.random.index(peers.len())]);
        }
        if self.random.once_in(2) {
            self.seen.split += 1;
            let me = peers[self.random.index(peers.len())];
            self.cluster.net.see(me, &view);
        } else {
            self.seen.moved += 1;
            self.cluster.place(&view);
        }
        if self.random.once_in(3) {
            self.cluster.nodes[self.random.index(peers.len())].1.inbound.database_lost();
        }
    }

    /// Kills a node and restarts it. Its clients connect to another one.
    async fn kill(&mut self) {
        self.seen.killed += 1;
        let place = self.random.index(NODES as usize);
        let (dead, actors) = self.cluster.nodes.remove(place);
        self.cluster.net.kill(dead);
        actors.kill();
        self.lives += 1;
        let alive = peer(self.lives);
        let settings = ActorSettings { room_idle_ms: 400, ..ActorSettings::default() };
        let node = self.cluster.net.node(alive, settings).await;
        self.cluster.nodes.insert(place, (alive, node));
        self.cluster.place(&self.cluster.peers());
        for who in 0..CLIENTS {
            if self.at[who] == place {
                self.reconnect(who, Some((place + 1) % NODES as usize)).await;
            }
        }
    }

    async fn reconnect(&mut self, who: usize, to: Option<usize>) {
        let client = &mut self.clients[who];
        if to.is_none() {
            let node = &self.cluster.nodes[self.at[who]].1;
            node.rooms.close(ROOM, client.session.id);
            node.users.disconnect(client.user, client.session.id);
        }
        self.generation += 1;
        // What was on its way to the old session is lost.
        client.reconnect(who as u128 + 1, self.generation);
        self.at[who] = to.unwrap_or_else(|| self.random.index(NODES as usize));
        self.connect(who).await;
        self.repeat(who);
    }

    /// Repairs everything and lets time pass until all clients are up to date.
    async fn settle(&mut self) {
        self.heal();
        self.cluster.place(&self.cluster.peers());
        for round in 0..400 {
            sleep(Duration::from_millis(100)).await;
            for who in 0..CLIENTS {
                if self.clients[who].is_dead() {
                    self.reconnect(who, None).await;
                }
                while self.clients[who].read() {}
                while self.clients[who].has_notices() || self.clients[who].behind.is_some() {
                    self.session_turn(who).await;
                    while self.clients[who].read() {}
                }
                if round % 50 == 49 {
                    self.repeat(who); // as a session does when an answer does not come
                }
            }
            let head = self.cluster.net.log(ROOM).await.len() as Seq;
            let is_done = |client: &Client| client.unanswered().is_empty() && client.at == Some(head);
            if self.clients.iter().all(is_done) {
                return;
            }
        }
    }

    async fn check(&self) {
        let rows = self.cluster.net.log(ROOM).await;
        assert!(rows.iter().zip(1..).all(|(row, seq)| row.seq == seq), "the log has no holes");
        for client in &self.clients {
            assert!(
                client.unanswered().is_empty(),
                "{:?}: {:?}, {:?}",
                client.user,
                client.unanswered(),
                client.last_refusal
            );
            assert_eq!(
                client.at,
                Some(rows.len() as Seq),
                "{:?} has heard everything: opening {}, behind {:?}",
                client.user,
                client.is_opening,
                client.behind
            );
            for (n, seq) in &client.acked {
                let row = &rows[usize::try_from(*seq).unwrap() - 1];
                assert_eq!((row.writer, row.n), (client.writer, *n), "an ack is true");
            }
            let own: Vec<u64> =
                rows.iter().filter(|row| row.writer == client.writer).map(|row| row.n).collect();
            assert!(own.iter().copied().eq(1..client.next), "each send once and in order: {own:?}");
            for (seq, entry) in &client.received {
                let row = &rows[usize::try_from(*seq).unwrap() - 1];
                assert_eq!(entry.body, row.body, "what was heard is what is in the log");
            }
        }
    }
}

fn paused_runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap()
}

fn run(seed: u64) -> Seen {
    paused_runtime().block_on(async {
        let mut storm = Storm::new(seed).await;
        for _ in 0..STEPS {
            storm.step().await;
        }
        storm.settle().await;
        storm.check().await;
        storm.seen
    })
}

#[test]
fn nothing_is_lost_doubled_or_reordered_when_nodes_and_links_fail() {
    let first = std::option_env!("ROOKERY_SEED").and_then(|seed| seed.parse().ok());
    let mut all = Seen::default();
    for seed in first.map_or(0..SEEDS, |seed: u64| seed..seed + 1) {
        let result = std::panic::catch_unwind(|| run(seed));
        assert!(result.is_ok(), "seed {seed} fails: run again with ROOKERY_SEED={seed}");
        let Ok(Seen { lost, cut, moved, split, killed, behind, again }) = result else { return };
        all.lost += lost;
        all.cut += cut;
        all.moved += moved;
        all.split += split;
        all.killed += killed;
        all.behind += behind;
        all.again += again;
    }
    let each = [all.lost, all.cut, all.moved, all.split, all.killed, all.behind, all.again];
    assert!(first.is_some() || each.iter().all(|count| *count > 0), "{all:?}");
}
