//! Servers are paused, as when a virtual machine moves, while others take their rooms over. People ask the paused server
//! meanwhile. What it answers when it continues has to be what the log said since the question.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use client::{
    Rest,
    net::{Received, Socket},
    rest::HttpMethod,
};
use protocol::{
    Body, ClientFrame, Encoding, ErrorCode, Kind, RoomId, Seq, ServerFrame, WriterId,
    client::{Open, Send},
};
use rookery_test_support::Random;

use crate::{
    nodes::{Nodes, name},
    support::{CANARY, POLL, Server, on, socket, within},
};

const PAUSES: usize = 104;
/// One pause in so many lasts until the others have taken over the server's room.
const LONG_EVERY: usize = 11;
/// The longest of the other pauses, in milliseconds.
const SHORT_MS: u64 = 400;

/// The only writer of a room: it numbers its messages over all servers.
struct Author {
    person: Rest,
    room: RoomId,
    writer: WriterId,
    sent: u64,
    /// The position of each message.
    acked: BTreeMap<u64, Seq>,
}

async fn connect(server: &Server, person: &Rest) -> Socket {
    socket(&on(server, person), Encoding::Json, BTreeMap::new()).await.0
}

/// The first frame that answers; `None` if the server ends the connection instead.
async fn answer<T>(socket: &mut Socket, mut pick: impl FnMut(ServerFrame) -> Option<T>) -> Option<T> {
    within("an answer", async {
        loop {
            match socket.receive().await {
                Received::Frame(frame) => {
                    if let Some(picked) = pick(*frame) {
                        return Some(picked);
                    }
                }
                Received::Alive => {}
                Received::Unreadable(_) | Received::End(_) => return None,
            }
        }
    })
    .await
}

impl Author {
    /// The next message, or the same one again if it has no answer.
    fn next(&self, kind: Kind, target: Option<Seq>) -> ClientFrame {
        let body = Body::text(CANARY).unwrap();
        let (room, writer, n) = (self.room, self.writer, self.sent + 1);
        ClientFrame::Send(Send {
            room,
            writer,
            n,
            kind,
            target,
            body,
            traceparent: None,
            seen: None,
            is_keyed: false,
        })
    }

    /// Waits for the answer to the next message. `false` if the connection ends first.
    async fn heard(&mut self, socket: &mut Socket) -> bool {
        let next = self.sent + 1;
        let seq = answer(socket, |frame| match frame {
            ServerFrame::Ack(ack) if ack.n == next => Some(ack.seq),
            ServerFrame::Refused(refused) => panic!("a correct message was refused: {refused:?}"),
            _ => None,
        });
        let Some(seq) = seq.await else { return false };
        self.sent = next;
        self.acked.insert(next, seq);
        true
    }

    /// Sends on this server until it is acknowledged.
    async fn send(&mut self, server: &Server, kind: Kind, target: Option<Seq>) -> Seq {
        loop {
            let mut socket = connect(server, &self.person).await;
            socket.send(&self.next(kind.clone(), target)).await.unwrap();
            if self.heard(&mut socket).await {
                return self.acked[&self.sent];
            }
        }
    }
}

/// Waits until a server takes clients.
async fn ready(server: &Server) {
    let is_ready = async || {
        let answer = server.rest().call(HttpMethod::GET, "/healthz/ready", None).await;
        answer.is_ok_and(|answer| answer.status == 200)
    };
    within("a ready server", async {
        while !is_ready().await {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
}

fn open(room: RoomId) -> ClientFrame {
    ClientFrame::Open(Open {
        id: 1,
        room,
        after: Some(0),
        incarnation: None,
        check: None,
        messages: None,
        thread: None,
    })
}

/// Whether the room was opened, or why not. `None` if the connection ended or the room was not available.
async fn opened(socket: &mut Socket) -> Option<Result<Seq, ErrorCode>> {
    let told = answer(socket, |frame| match frame {
        ServerFrame::Opened(opened) => Some(Ok(opened.head)),
        ServerFrame::Error(error) => Some(Err(error.code)),
        _ => None,
    });
    told.await.filter(|told| !matches!(told, Err(code) if code.is_transient()))
}

/// Reads everything up to `head`: the entries that have a body.
async fn bodies(socket: &mut Socket, head: Seq) -> Vec<Seq> {
    let (mut shown, mut at) = (Vec::new(), 0);
    while at < head {
        let entries = answer(socket, |frame| match frame {
            ServerFrame::Entries(entries) => Some(entries.entries),
            ServerFrame::Gap(gap) => {
                at = gap.upto;
                Some(Vec::new())
            }
            _ => None,
        });
        let Some(entries) = entries.await else { break };
        at = entries.last().map_or(at, |entry| entry.seq);
        shown.extend(entries.iter().filter(|entry| entry.body.is_some()).map(|entry| entry.seq));
    }
    shown
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-clusters"]
async fn a_server_that_was_paused_answers_nothing_outdated() {
    let nodes = Nodes::three().await;
    let mut random = Random(0xca5e);
    let ann = nodes.servers[0].user("ann").await;
    let bob = nodes.servers[0].user("bob").await;
    let mut authors = Vec::new();
    while authors.len() < 3 {
        let room = ann.create_room("paused").await.unwrap();
        if Nodes::owner(room, 3) == authors.len() {
            let (person, writer) = (ann.clone(), random.writer());
            authors.push(Author { person, room, writer, sent: 0, acked: BTreeMap::new() });
        }
    }
    let (begun, mut replaced, mut closed, mut opened_again) = (Instant::now(), 0, 0, 0);
    for number in 0..PAUSES {
        let (victim, other) = (number % 3, (number + 1) % 3);
        let (server, elsewhere) = (&nodes.servers[victim], &nodes.servers[other]);
        let author = &mut authors[victim];
        ready(server).await;
        let secret = author.send(server, Kind::Message, None).await;
        let mut anns = connect(server, &ann).await;
        if !number.is_multiple_of(LONG_EVERY) {
            server.signal("STOP");
            anns.send(&author.next(Kind::Message, None)).await.unwrap();
            tokio::time::sleep(Duration::from_millis(random.below(SHORT_MS))).await;
            server.signal("CONT");
            if !author.heard(&mut anns).await {
                author.send(elsewhere, Kind::Message, None).await;
            }
            continue;
        }
        bob.join(author.room).await.unwrap();
        let (mut bobs, mut readers) = (connect(server, &bob).await, connect(server, &ann).await);
        server.signal("STOP");
        author.send(elsewhere, Kind::Deletion, Some(secret)).await;
        let member = format!("/v1/rooms/{}/members/{}", author.room, bob.session().user.id);
        let banned =
            on(elsewhere, &ann).call(HttpMethod::POST, &format!("{member}/ban"), None).await.unwrap();
        assert!(banned.status < 300, "{banned:?}");
        // Everything was answered before these questions.
        anns.send(&author.next(Kind::Message, None)).await.unwrap();
        bobs.send(&open(author.room)).await.unwrap();
        readers.send(&open(author.room)).await.unwrap();
        server.signal("CONT");
        replaced += 1;
        if !author.heard(&mut anns).await {
            author.send(elsewhere, Kind::Message, None).await;
        }
        if let Some(told) = opened(&mut bobs).await {
            assert_eq!(told, Err(ErrorCode::Banned));
            closed += 1;
        }
        if let Some(told) = opened(&mut readers).await {
            let shown = bodies(&mut readers, told.unwrap()).await;
            assert!(!shown.contains(&secret), "{secret} is deleted");
            opened_again += 1;
        }
        let unbanned =
            on(elsewhere, &ann).call(HttpMethod::POST, &format!("{member}/unban"), None).await.unwrap();
        assert!(unbanned.status < 300, "{unbanned:?}");
    }
    println!(
        "{PAUSES} pauses in {:?}, {replaced} rooms taken over; {closed} banned users and {opened_again} members answered",
        begun.elapsed()
    );
    for (place, author) in authors.iter().enumerate() {
        let log = author.person.log(author.room).await.unwrap();
        let own = log.iter().filter_map(|entry| Some((entry.n?, entry.seq)));
        assert!(own.eq(author.acked.clone()), "the room of {} has each message once", name(place));
    }
    assert!(closed > 0 && opened_again > 0);
    nodes.servers.iter().for_each(|server| server.assert_quiet(&[ann.clone(), bob.clone()]));
}
