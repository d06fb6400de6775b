//! Writer ids and counters of messages: a repeated message gets the same answer, a skipped or reused counter is refused, and a
//! refusal does not block later messages.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use client::{
    Rest,
    net::{Message, Received, Socket},
    rest::HttpMethod,
};
use protocol::{
    Body, ClientFrame, Encoding, ErrorCode, Kind, RoomId, ServerFrame, WriterId,
    client::Send,
    limits,
    server::{Ack, Refused},
};
use serde_json::json;
use store::records::request_writers::REQUEST_WRITERS;
use tokio::time::timeout;

use crate::support::{
    CANARY, POLL, Server, frame_that,
    programs::{create, create_hook},
    socket, within,
};

const WRITER: WriterId = WriterId::from_u128(0x5e4d);

struct SendTest {
    server: Server,
    alice: Rest,
    room: RoomId,
}

impl SendTest {
    async fn start() -> Self {
        let server = Server::start(&[("LIMITS__USER_SENDS_BURST", "500"), ("LIMITS__FRAMES_BURST", "500")]);
        let alice = server.user("alice").await;
        let room = alice.create_room("numbers").await.unwrap();
        Self { server, alice, room }
    }

    async fn socket(&self, encoding: Encoding) -> Socket {
        socket(&self.alice, encoding, BTreeMap::new()).await.0
    }

    fn message(&self, n: u64, text: &str) -> ClientFrame {
        let body = Body::text(&format!("{CANARY} {text}")).unwrap();
        self.with_body(n, body)
    }

    fn with_body(&self, n: u64, body: Body) -> ClientFrame {
        let (room, writer, kind) = (self.room, WRITER, Kind::Message);
        ClientFrame::Send(Send {
            room,
            writer,
            n,
            kind,
            target: None,
            body,
            traceparent: None,
            seen: None,
            is_keyed: false,
        })
    }

    async fn ask(&self, socket: &mut Socket, send: &ClientFrame) -> Result<Ack, Box<Refused>> {
        socket.send(send).await.unwrap();
        answer(socket).await
    }

    async fn texts(&self) -> Vec<String> {
        let log = self.alice.log(self.room).await.unwrap();
        let messages = log.into_iter().filter(|entry| entry.kind == Kind::Message);
        messages.map(|entry| entry.body.unwrap().as_json().to_owned()).collect()
    }
}

async fn answer(socket: &mut Socket) -> Result<Ack, Box<Refused>> {
    frame_that(socket, |frame| match frame {
        ServerFrame::Ack(ack) => Some(Ok(ack)),
        ServerFrame::Refused(refused) => Some(Err(refused.into())),
        _ => None,
    })
    .await
}

#[tokio::test]
async fn a_message_sent_a_hundred_times_is_in_the_log_once() {
    let test = SendTest::start().await;
    let mut sockets = [test.socket(Encoding::Json).await, test.socket(Encoding::MessagePack).await];
    let send = test.message(1, "once");
    let first = test.ask(&mut sockets[0], &send).await.unwrap();
    for repeat in 0..100 {
        let again = test.ask(&mut sockets[repeat % 2], &send).await;
        assert_eq!(again, Ok(first), "repeat {repeat}");
    }
    assert_eq!(test.texts().await.len(), 1);
    test.server.assert_quiet(std::slice::from_ref(&test.alice));
}

#[tokio::test]
async fn a_message_repeated_over_two_sockets_at_once_is_in_the_log_once() {
    let test = SendTest::start().await;
    let mut sockets = [test.socket(Encoding::Json).await, test.socket(Encoding::MessagePack).await];
    let send = test.message(1, "once");
    for repeat in 0..60 {
        sockets[repeat % 2].send(&send).await.unwrap();
    }
    // A repeat within one session may be answered once for several; each session is answered at least once.
    let first = answer(&mut sockets[0]).await.unwrap();
    assert_eq!(answer(&mut sockets[1]).await, Ok(first));
    // More answers to the repeats may come before the one to the next message.
    let mut next = test.ask(&mut sockets[0], &test.message(2, "and on")).await;
    while next == Ok(first) {
        next = answer(&mut sockets[0]).await;
    }
    assert_eq!(next.unwrap().n, 2);
    assert_eq!(test.texts().await.len(), 2);
}

#[tokio::test]
async fn a_skipped_counter_is_refused_with_the_expected_one() {
    let test = SendTest::start().await;
    let mut socket = test.socket(Encoding::Json).await;
    let refused = test.ask(&mut socket, &test.message(2, "too early")).await.unwrap_err();
    assert_eq!((refused.code, refused.expected), (ErrorCode::OutOfOrder, Some(1)));
    assert!(refused.definite);
    test.ask(&mut socket, &test.message(1, "first")).await.unwrap();
    let refused = test.ask(&mut socket, &test.message(7, "too early")).await.unwrap_err();
    assert_eq!((refused.code, refused.expected), (ErrorCode::OutOfOrder, Some(2)));
    test.ask(&mut socket, &test.message(2, "second")).await.unwrap();
    assert_eq!(test.texts().await.len(), 2);
}

#[tokio::test]
async fn other_content_under_a_used_counter_is_a_conflict() {
    let test = SendTest::start().await;
    let mut sockets = [test.socket(Encoding::Json).await, test.socket(Encoding::Json).await];
    let first = test.ask(&mut sockets[0], &test.message(1, "true")).await.unwrap();
    for socket in &mut sockets {
        let refused = test.ask(socket, &test.message(1, "false")).await.unwrap_err();
        assert_eq!(refused.code, ErrorCode::Conflict);
    }
    assert_eq!(test.ask(&mut sockets[1], &test.message(1, "true")).await, Ok(first));
    assert_eq!(test.texts().await.len(), 1);
}

#[tokio::test]
async fn a_refused_message_does_not_use_up_its_counter() {
    let test = SendTest::start().await;
    let mut socket = test.socket(Encoding::Json).await;
    let to_nothing = ClientFrame::Send(Send {
        room: test.room,
        writer: WRITER,
        n: 1,
        kind: Kind::Reply,
        target: Some(4_000),
        body: Body::text("to nothing").unwrap(),
        traceparent: None,
        seen: None,
        is_keyed: false,
    });
    let refused = test.ask(&mut socket, &to_nothing).await.unwrap_err();
    assert!(refused.definite, "{refused:?}");
    // The next message uses the same counter.
    test.ask(&mut socket, &test.message(1, "first")).await.unwrap();
    test.ask(&mut socket, &test.message(2, "second")).await.unwrap();
    assert_eq!(test.texts().await.len(), 2);
}

/// Messages of a client that has a queue and does what refusals say, but knows no limits by itself.
#[derive(Default)]
struct ObedientQueue {
    unanswered: BTreeSet<u64>,
    /// Refused for now, until this time.
    waiting: BTreeMap<u64, Instant>,
    /// Refused because an earlier one was.
    out_of_order: BTreeSet<u64>,
    acknowledged: u64,
}

impl ObedientQueue {
    /// The messages to send now, of so many in all.
    fn due(&mut self, count: u64) -> Vec<u64> {
        let now = Instant::now();
        let mut due: Vec<u64> = self.waiting.extract_if(.., |_, at| *at <= now).map(|(n, _)| n).collect();
        due.extend(self.out_of_order.take(&(self.acknowledged + 1)));
        let known = self.unanswered.len() + self.waiting.len() + self.out_of_order.len() + due.len();
        let next = self.acknowledged + known as u64 + 1;
        due.extend((next..=count).take(limits::WINDOW_SENDS.saturating_sub(known)));
        self.unanswered.extend(&due);
        due
    }

    fn refused(&mut self, refused: &Refused) {
        self.unanswered.remove(&refused.n);
        match refused.code {
            ErrorCode::OutOfOrder => _ = self.out_of_order.insert(refused.n),
            ErrorCode::RateLimited => {
                let wait = Duration::from_millis(refused.retry_after_ms.unwrap());
                self.waiting.insert(refused.n, Instant::now() + wait);
            }
            _ => panic!("{refused:?}"),
        }
    }
}

#[tokio::test]
async fn a_client_that_sends_again_when_it_is_told_is_never_disconnected() {
    const MESSAGES: u64 = 150;
    let server = Server::start(&[]);
    let alice = server.user("alice").await;
    let room = alice.create_room("queue").await.unwrap();
    let (test, mut queue) = (SendTest { server, alice, room }, ObedientQueue::default());
    let mut socket = test.socket(Encoding::Json).await;
    within("all acknowledgements", async {
        while queue.acknowledged < MESSAGES {
            for n in queue.due(MESSAGES) {
                socket.send(&test.message(n, &n.to_string())).await.unwrap();
            }
            let Ok(received) = timeout(POLL, socket.receive()).await else { continue };
            match received {
                Received::Frame(frame) => match *frame {
                    ServerFrame::Ack(ack) => {
                        queue.unanswered.remove(&ack.n);
                        queue.acknowledged = ack.n;
                    }
                    ServerFrame::Refused(refused) => queue.refused(&refused),
                    _ => {}
                },
                Received::Alive => {}
                other => panic!("{other:?} after {}", queue.acknowledged),
            }
        }
    })
    .await;
    assert_eq!(test.texts().await.len() as u64, MESSAGES);
}

#[tokio::test]
async fn a_message_that_can_not_be_decoded_is_refused_by_its_name_and_its_counter_is_free() {
    let test = SendTest::start().await;
    let mut socket = test.socket(Encoding::Json).await;
    let half =
        serde_json::to_string(&test.message(1, "half an emoji ???")).unwrap().replace("???", "\\ud83d");
    socket.send_raw(Message::text(half)).await.unwrap();
    let refused = answer(&mut socket).await.unwrap_err();
    assert_eq!((refused.n, refused.code, refused.definite), (1, ErrorCode::Invalid, true));
    assert_eq!(test.ask(&mut socket, &test.message(1, "whole")).await.unwrap().n, 1);
    assert_eq!(test.texts().await.len(), 1);
}

#[tokio::test]
async fn a_repeated_message_gets_the_same_answer_after_the_server_was_killed() {
    let mut test = SendTest::start().await;
    let send = test.message(1, "once");
    let first = test.ask(&mut test.socket(Encoding::Json).await, &send).await.unwrap();
    test.server.kill();
    tokio::task::spawn_blocking(move || {
        test.server.run();
        test
    })
    .await
    .map(async |test| {
        let mut socket = test.socket(Encoding::Json).await;
        match test.ask(&mut socket, &send).await {
            Ok(again) => assert_eq!(again, first),
            // The restarted server may be unable to compare the content, but it knows the sequence number.
            Err(refused) => assert_eq!((refused.code, refused.seq), (ErrorCode::Stored, Some(first.seq))),
        }
        assert_eq!(test.texts().await.len(), 1);
    })
    .unwrap()
    .await;
}

#[tokio::test]
async fn only_requests_without_a_writer_get_a_mark_that_expires() {
    let test = SendTest::start().await;
    let (alice, room, mut socket) = (&test.alice, test.room, test.socket(Encoding::Json).await);
    let (path, body) = (format!("/v1/rooms/{room}/entries"), json!({ "text": CANARY }));
    let request = |writer| json!({ "kind": "message", "body": body, "writer": writer, "n": 1 });
    let frame = |writer, n| {
        let (kind, body) = (Kind::Message, Body::text(CANARY).unwrap());
        ClientFrame::Send(Send {
            room,
            writer,
            n,
            kind,
            target: None,
            body,
            traceparent: None,
            seen: None,
            is_keyed: false,
        })
    };
    create(alice, &path, json!({ "kind": "message", "body": body })).await;
    let hook = create_hook(alice, room).await;
    let hook = hook.strip_prefix(test.server.url()).unwrap();
    test.server.rest().call(HttpMethod::POST, hook, Some(body.clone())).await.unwrap();
    create(alice, &path, request(WRITER)).await;
    test.ask(&mut socket, &frame(Send::NO_WRITER, 0)).await.unwrap();

    let log = test.server.admin(&["export-room", &room.to_string()], "");
    let messages = log.iter().filter(|entry| entry["kind"] == "message");
    let writers: Vec<WriterId> =
        messages.map(|entry| entry["writer"].as_str().unwrap().parse().unwrap()).collect();
    let expire: Vec<_> = writers.iter().map(|writer| REQUEST_WRITERS.contains(writer)).collect();
    assert_eq!(expire, [true, true, false, false]);

    // A client sees the writers of its own entries.
    let refused = test.ask(&mut socket, &frame(writers[0], 2)).await.unwrap_err();
    assert_eq!((refused.code, refused.definite), (ErrorCode::Invalid, true));
    let answer = alice.call(HttpMethod::POST, &path, Some(request(writers[0]))).await.unwrap();
    assert_eq!(answer.code(), Some("invalid"));
}
