//! A server is killed at random moments under load: nothing that was acknowledged is lost, doubled or reordered, and every
//! client resumes without a silent gap.

use std::{
    collections::hash_map::RandomState,
    hash::{BuildHasher, Hasher},
    time::{Duration, Instant},
};

use client::{Client, Rest, Settings, record::Outcome, rest::HttpMethod};
use protocol::{Body, Encoding, Kind, RoomId, Seq, limits};
use rookery_test_cassandra::shared;
use rookery_test_support::Random;
use serde_json::{Value, json};

use crate::support::{CANARY, HIGH_LIMITS, PATIENCE, Server, check, within};

const KILLS: usize = 24;
/// Before this kill one client closes its rooms, and before the other one it opens them again.
const ROOMS_CLOSED: usize = 6;
const ROOMS_OPENED: usize = 18;
const USERS: usize = 4;
const ROOMS: usize = 3;
/// With fewer acknowledgements the run says too little.
const MIN_ACKS: usize = 1_000;

/// The seed of this run: `CRASH_SEED`, or a random one.
#[expect(clippy::disallowed_methods, reason = "a person repeats a run by its seed")]
fn seed() -> u64 {
    let chosen = std::env::var("CRASH_SEED").ok().and_then(|seed| seed.parse().ok());
    chosen.unwrap_or_else(|| RandomState::new().build_hasher().finish())
}

/// Two clients for each user, all in all rooms; half of them use MessagePack.
struct Participants {
    users: Vec<Rest>,
    rooms: Vec<RoomId>,
    clients: Vec<Client>,
}

impl Participants {
    async fn start(server: &Server, random: &mut Random) -> Self {
        let mut users = Vec::new();
        for number in 0..USERS {
            users.push(server.user(&format!("crash-{number}")).await);
        }
        let mut rooms = Vec::new();
        for number in 0..ROOMS {
            let room = users[0].create_room(&format!("crash room {number}")).await.unwrap();
            for person in &users[1..] {
                person.join(room).await.unwrap();
            }
            rooms.push(room);
        }
        let begun = tokio::time::Instant::now();
        let mut clients = Vec::new();
        for (number, person) in users.iter().chain(&users).enumerate() {
            let encoding = Encoding::ALL[number % USERS % 2];
            let backoff = (Duration::from_millis(20), Duration::from_millis(400));
            let settings = Settings { encoding, backoff, ..Settings::new(person.clone(), random.writer()) };
            let client = Client::start(settings, begun);
            rooms.iter().for_each(|room| client.open(*room));
            clients.push(client);
        }
        for client in &clients {
            for room in &rooms {
                within("the stream of a room", client.wait_live(*room)).await.unwrap();
            }
        }
        Self { users, rooms, clients }
    }
}

/// Sends messages mostly, and replies to, edits and deletes its own earlier ones.
struct Sender {
    random: Random,
    said: Vec<(RoomId, usize)>,
}

impl Sender {
    fn send(&mut self, client: &Client, rooms: &[RoomId]) {
        let room = rooms[self.random.below(rooms.len() as u64) as usize];
        let (kind, target) = match self.random.below(10) {
            0 => self.about(client, room, Kind::Deletion),
            1 => self.about(client, room, Kind::Reply),
            2 => self.about(client, room, Kind::Edit),
            _ => (Kind::Message, None),
        };
        let body = Body::text(&format!("{CANARY} {:016x}", self.random.draw())).unwrap();
        // Refused when too many messages wait because the server is down.
        if let Ok(message) = client.try_send(room, kind.clone(), target, body)
            && kind == Kind::Message
        {
            self.said.push((room, message));
        }
    }

    fn about(&mut self, client: &Client, room: RoomId, kind: Kind) -> (Kind, Option<Seq>) {
        let own = self.said.iter().rev().filter(|(said_in, _)| *said_in == room).take(20);
        let acked = own.filter_map(|(_, message)| match client.outcome(*message) {
            Outcome::Acked(seq) => Some(seq),
            Outcome::Open | Outcome::Stored(_) | Outcome::Refused(_) | Outcome::Unknown => None,
        });
        let acked: Vec<Seq> = acked.collect();
        match acked.len() {
            0 => (Kind::Message, None),
            many => (kind, Some(acked[self.random.below(many as u64) as usize])),
        }
    }
}

/// All clients send for this long; now and then a connection is cut.
async fn send_for(participants: &Participants, senders: &mut [Sender], random: &mut Random, time: Duration) {
    let end = Instant::now() + time;
    let mut pace = tokio::time::interval(Duration::from_millis(5));
    while Instant::now() < end {
        pace.tick().await;
        for (client, sender) in participants.clients.iter().zip(&mut *senders) {
            if sender.random.below(3) == 0 && client.unsettled() < 40 {
                sender.send(client, &participants.rooms);
            }
        }
        if random.below(100) == 0 {
            participants.clients[random.below(participants.clients.len() as u64) as usize].cut();
        }
    }
}

/// All clients send until a condition holds, and for half a second at least.
async fn send_until(
    holds: impl Fn() -> bool,
    participants: &Participants,
    senders: &mut [Sender],
    random: &mut Random,
) {
    within("enough messages", async {
        loop {
            send_for(participants, senders, random, Duration::from_millis(500)).await;
            if holds() {
                break;
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_acknowledged_is_lost_doubled_or_reordered_when_the_server_is_killed() {
    kill_again_and_again(Server::start(HIGH_LIMITS)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes most of a minute: make test-clusters"]
async fn nor_when_it_stores_in_cassandra() {
    kill_again_and_again(with_cassandra().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_follows_from_an_entry_survives_a_kill_in_cassandra_too() {
    kill_after_each_kind_of_entry(&mut with_cassandra().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn followers_and_read_marks_survive_a_kill_right_after_the_acknowledgement() {
    kill_after_each_kind_of_entry(&mut Server::start(HIGH_LIMITS)).await;
}

async fn with_cassandra() -> Server {
    let cluster = tokio::task::spawn_blocking(shared).await.unwrap().unwrap();
    let address = cluster.contact_points()[0].to_string();
    let database = [
        ("STORE__KIND", "scylla"),
        ("SCYLLA__CONTACT_POINTS", address.as_str()),
        ("SCYLLA__KEYSPACE", "crash"),
    ];
    let mut server = Server::prepare(&[HIGH_LIMITS, &database].concat());
    let migrated = tokio::task::block_in_place(|| server.output(&["migrate"], ""));
    assert!(migrated.status.success(), "{migrated:?}");
    tokio::task::block_in_place(|| server.run());
    server
}

/// Nobody opens the room after a restart, so nothing has it claimed before users look.
async fn kill_after_each_kind_of_entry(server: &mut Server) {
    let (ann, bob, cyd) = (server.user("ann").await, server.user("bob").await, server.user("cyd").await);
    let room = ann.create_room("threads").await.unwrap();
    bob.join(room).await.unwrap();
    cyd.join(room).await.unwrap();
    let mut post_and_kill = async |user: &Rest, entry: Value| {
        let posted = user.call(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(entry)).await;
        server.kill();
        tokio::task::block_in_place(|| server.run());
        posted.unwrap().parse::<Value>().unwrap()["seq"].clone()
    };
    let get = async |user: &Rest, path: &str| {
        user.call(HttpMethod::GET, path, None).await.unwrap().parse::<Value>().unwrap()
    };
    let unread = async |user: &Rest| get(user, "/v1/rooms").await["items"][0]["unread"].as_u64();
    let unread_replies = async |user: &Rest| get(user, "/v1/threads").await["items"][0]["unread"].as_u64();

    let root = post_and_kill(&ann, json!({ "kind": "message", "body": { "text": "a question" } })).await;
    assert_eq!((unread(&ann).await, unread(&bob).await), (Some(0), Some(1)));

    let body = json!({ "text": "@cyd", "thread": true, "mentions": { "users": [cyd.session().user.id] } });
    let reply = json!({ "kind": "reply", "target": root, "body": body });
    post_and_kill(&bob, reply.clone()).await;
    assert_eq!(
        [unread_replies(&ann).await, unread_replies(&bob).await, unread_replies(&cyd).await],
        [Some(1), Some(0), Some(1)]
    );
    assert_eq!(get(&cyd, "/v1/inbox").await["items"][0]["entry"]["body"]["text"], "@cyd");

    let (thread, stop) = (format!("/v1/rooms/{room}/threads/{root}"), json!({ "following": false }));
    assert_eq!(cyd.call(HttpMethod::PUT, &thread, Some(stop)).await.unwrap().status, 204);
    post_and_kill(&bob, json!({ "kind": "reply", "target": root, "body": { "text": "so", "thread": true } }))
        .await;
    assert_eq!([unread_replies(&ann).await, unread_replies(&cyd).await], [Some(2), None]);
    post_and_kill(&bob, reply).await;
    assert_eq!(unread_replies(&cyd).await, Some(3), "a new mention");
}

#[expect(clippy::print_stdout, reason = "shown when the test fails")]
async fn kill_again_and_again(mut server: Server) {
    let seed = seed();
    println!("repeat with CRASH_SEED={seed}");
    let mut random = Random(seed);
    let participants = Participants::start(&server, &mut random).await;
    let sender = |_| Sender { random: random.fork(), said: Vec::new() };
    let mut senders: Vec<Sender> = participants.clients.iter().map(sender).collect();
    let sleeper = participants.clients.last().unwrap();
    for kill in 1..=KILLS {
        match kill {
            ROOMS_CLOSED => participants.rooms.iter().for_each(|room| sleeper.close(*room)),
            ROOMS_OPENED => {
                // It has missed more than a resume sends at once.
                let position = |client: &Client| client.position(participants.rooms[0]).unwrap();
                let enough = position(sleeper) + limits::RESUME_ENTRIES as Seq + 1;
                let has_missed = || position(&participants.clients[0]) >= enough;
                send_until(has_missed, &participants, &mut senders, &mut random).await;
                participants.rooms.iter().for_each(|room| sleeper.open(*room));
            }
            _ => {}
        }
        // Short times hit start and recovery, long ones normal operation.
        let time =
            Duration::from_millis(if random.below(4) == 0 { random.below(150) } else { random.below(1200) });
        send_for(&participants, &mut senders, &mut random, time).await;
        server.kill();
        let away = Duration::from_millis(random.below(200));
        println!("kill {kill} after {time:?}, away for {away:?}");
        send_for(&participants, &mut senders, &mut random, away).await;
        tokio::task::block_in_place(|| server.run());
    }
    let acks = |client: &Client| {
        let messages = client.record().messages;
        messages.iter().filter(|message| matches!(message.outcome, Outcome::Acked(_))).count()
    };
    let are_enough = || participants.clients.iter().map(acks).sum::<usize>() >= MIN_ACKS;
    send_until(are_enough, &participants, &mut senders, &mut random).await;
    settle(&server, &participants).await;
    let report = check(&server, &participants.rooms, &participants.clients);
    println!("{report}");
    assert!(report.violations.is_empty(), "seed {seed}: {report}");
    let records: Vec<_> = participants.clients.iter().map(Client::record).collect();
    let resends: u64 = records.iter().map(|record| record.resends).sum();
    let told: Vec<_> = records.iter().flat_map(|record| &record.told).collect();
    let messages = records.iter().flat_map(|record| &record.messages);
    let others: Vec<_> = messages.filter(|message| !matches!(message.outcome, Outcome::Acked(_))).collect();
    println!("{resends} resends; told: {told:?}; not acknowledged: {others:?}");
    assert!(report.acks >= MIN_ACKS, "too few acknowledgements: {report}");
    assert!(resends > 0, "nothing was resent: {report}");
    assert!(report.resumed >= KILLS && report.gaps > 0, "nothing was resumed: {report}");
    // It was killed each time, and never stopped by itself.
    assert!(!server.log().contains("stopping"), "{}", server.log());
    server.assert_quiet(&participants.users);
}

/// Waits until every message has its answer and every client has all entries. REST and the admin export agree on the log.
async fn settle(server: &Server, participants: &Participants) {
    for client in &participants.clients {
        if tokio::time::timeout(PATIENCE, client.wait_settled()).await != Ok(Ok(())) {
            panic!("no answer to all messages: {}\n{}", client.waiting(), server.log());
        }
    }
    for room in &participants.rooms {
        let entries = participants.users[0].log(*room).await.unwrap();
        let head = entries.last().unwrap().seq;
        assert_eq!(head, server.export(*room).head());
        assert_eq!(head as usize, entries.len());
        for client in &participants.clients {
            within("the end of a stream", client.wait_caught_up(*room, head)).await.unwrap();
        }
    }
}
