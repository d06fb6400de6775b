//! Clients on all nodes that send without a pause, and the check of what they saw.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use client::{Client, Rest, record::Outcome};
use protocol::{Body, Encoding, Kind, RoomId, Seq};
use rookery_test_support::Random;
use tokio::{task::JoinHandle, time::MissedTickBehavior};

use crate::{
    nodes::Nodes,
    support::{CANARY, PASSWORD, PATIENCE, check, connect, within},
};

/// Between two messages of one client.
const PACE: Duration = Duration::from_millis(50);
/// A client pauses while this many of its messages have no answer.
const MAX_UNSETTLED: usize = 200;

/// A client that sends to all rooms in turn until it is stopped.
struct SendingTask {
    stop: Arc<AtomicBool>,
    task: JoinHandle<()>,
}

/// Users with clients on all nodes, who are all in the same rooms. Each node owns one of the rooms.
pub(crate) struct Workload {
    pub(crate) users: Vec<Rest>,
    /// Node `n` owns room `n`.
    pub(crate) rooms: Vec<RoomId>,
    /// Client `n` is connected to node `n` modulo their number, while that node is ready.
    pub(crate) clients: Vec<Arc<Client>>,
    tasks: Vec<SendingTask>,
}

impl Workload {
    /// Connects two clients to each node, and creates a room for each node.
    pub(crate) async fn start(nodes: &Nodes) -> Self {
        Self::start_with_rooms(nodes, nodes.servers.len()).await
    }

    /// The same with a room for each of `owners` nodes, some of which may join later.
    pub(crate) async fn start_with_rooms(nodes: &Nodes, owners: usize) -> Self {
        let mut random = Random(0x5eed);
        let mut users = Vec::new();
        for place in 0..2 * nodes.servers.len() {
            let rest = Rest::new(nodes.balancer(place % nodes.servers.len()).await);
            users.push(rest.register(&format!("user-{place}"), PASSWORD).await.unwrap());
        }
        let rooms = Self::rooms(owners, &users).await;
        let mut clients = Vec::new();
        for (place, user) in users.iter().enumerate() {
            let client = connect(user, Encoding::ALL[place % 2], random.writer());
            rooms.iter().for_each(|room| client.open(*room));
            clients.push(Arc::new(client));
        }
        for client in &clients {
            for room in &rooms {
                within("the stream of a room", client.wait_live(*room)).await.unwrap();
            }
        }
        Self { users, rooms, clients, tasks: Vec::new() }
    }

    async fn rooms(owners: usize, users: &[Rest]) -> Vec<RoomId> {
        let mut owned = vec![None; owners];
        while owned.contains(&None) {
            let room = users[0].create_room("cluster").await.unwrap();
            owned[Nodes::owner(room, owners)].get_or_insert(room);
        }
        let rooms: Vec<RoomId> = owned.into_iter().flatten().collect();
        for room in &rooms {
            for user in &users[1..] {
                user.join(*room).await.unwrap();
            }
        }
        rooms
    }

    /// Makes four clients, on all nodes, send until [`Self::finish`].
    pub(crate) fn send_continuously(&mut self) {
        for (place, client) in self.clients.iter().take(4).enumerate() {
            let stop = Arc::new(AtomicBool::new(false));
            let (client, rooms, stopped) = (Arc::clone(client), self.rooms.clone(), Arc::clone(&stop));
            let task = tokio::spawn(async move {
                let mut pace = tokio::time::interval(PACE);
                pace.set_missed_tick_behavior(MissedTickBehavior::Delay);
                for number in 0_usize.. {
                    pace.tick().await;
                    if stopped.load(Ordering::Relaxed) {
                        return;
                    }
                    if client.unsettled() < MAX_UNSETTLED {
                        let body = Body::text(&format!("{CANARY} {place} {number}")).unwrap();
                        client.try_send(rooms[number % rooms.len()], Kind::Message, None, body).unwrap();
                    }
                }
            });
            self.tasks.push(SendingTask { stop, task });
        }
    }

    /// Sends a message and waits until it is in the log; gives its sequence number.
    pub(crate) async fn send(&self, client: usize, room: usize) -> Seq {
        let body = Body::text(&format!("{CANARY} and this")).unwrap();
        let client = &self.clients[client];
        let message = client.try_send(self.rooms[room], Kind::Message, None, body).unwrap();
        match within("an answer", client.wait_answered(message)).await.unwrap() {
            Outcome::Acked(seq) | Outcome::Stored(Some(seq)) => seq,
            other => panic!("not in the log: {other:?}"),
        }
    }

    /// How long it takes until a new message of this client is acknowledged.
    pub(crate) async fn time_to_ack(&self, client: usize, room: usize) -> Duration {
        let begun = Instant::now();
        self.send(client, room).await;
        begun.elapsed()
    }

    /// Each client sends a message to each room, one after the other.
    pub(crate) async fn send_everywhere(&self) {
        for client in 0..self.clients.len() {
            for room in 0..self.rooms.len() {
                self.send(client, room).await;
            }
        }
    }

    /// Stops sending, waits until every message has its answer and every client has all entries, and compares what all clients
    /// saw with the logs of the rooms.
    #[expect(clippy::print_stdout, reason = "shown when the test fails")]
    pub(crate) async fn finish(&mut self, nodes: &Nodes) {
        for task in self.tasks.drain(..) {
            task.stop.store(true, Ordering::Relaxed);
            task.task.await.unwrap();
        }
        for (place, client) in self.clients.iter().enumerate() {
            let settled = tokio::time::timeout(PATIENCE, client.wait_settled()).await;
            assert!(
                settled == Ok(Ok(())),
                "client {place} has no answer to all messages: {}",
                client.waiting()
            );
        }
        for room in &self.rooms {
            let head = self.users[0].log(*room).await.unwrap().last().unwrap().seq;
            for (place, client) in self.clients.iter().enumerate() {
                let caught_up = client.wait_caught_up(*room, head);
                let caught_up = tokio::time::timeout(PATIENCE, caught_up).await;
                assert!(
                    caught_up == Ok(Ok(())),
                    "client {place} is behind {head} in {room}: {}",
                    client.waiting()
                );
            }
        }
        let clients = std::mem::take(&mut self.clients).into_iter();
        let clients: Vec<Client> = clients.map(|client| Arc::into_inner(client).unwrap()).collect();
        let report = tokio::task::block_in_place(|| check(&nodes.servers[0], &self.rooms, &clients));
        println!("{report}");
        assert!(report.violations.is_empty(), "{report}");
        assert!(report.acks > 100 && report.delivered > report.acks, "too few messages: {report}");
        for message in clients.iter().flat_map(|client| client.record().messages) {
            let is_stored = matches!(message.outcome, Outcome::Acked(_) | Outcome::Stored(_));
            assert!(is_stored, "{message:?}");
        }
        self.clients = clients.into_iter().map(Arc::new).collect();
    }

    /// The longest time from sending a message to its answer.
    pub(crate) fn slowest_ack(&self) -> Duration {
        let messages = self.clients.iter().flat_map(|client| client.record().messages);
        let waits = messages.filter_map(|message| Some(message.settled_at? - message.asked_at?));
        waits.max().unwrap_or_default()
    }

    /// Errors that servers sent to clients, without the reasons of closed connections.
    pub(crate) fn errors(&self) -> Vec<(String, String)> {
        let told = self.clients.iter().flat_map(|client| client.record().told);
        told.filter(|(code, _)| code.parse::<u16>().is_err()).collect()
    }
}
