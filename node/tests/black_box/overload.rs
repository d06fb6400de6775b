//! The order in which a server sheds load: it drops typing indicators for a client that reads slowly, then ends the live stream of
//! that client, and refuses messages last. What it has acknowledged arrives whole and in order.

use std::collections::BTreeMap;

use client::{Rest, net::Socket};
use protocol::{
    Body, ClientFrame, Encoding, ErrorCode, Kind, RoomId, Seq, ServerFrame, WriterId,
    client::{Resume, Send, Typing},
};

use crate::support::{HIGH_LIMITS, Server, frame_that, socket};

const UNREAD_BYTES: &str = "rookery_outbox_bytes";
const CATCH_UPS: &str = "rookery_catch_ups_total";
const REFUSED: &str = r#"rookery_refusals_total{code="overloaded"}"#;
/// Data that waits for a client which gets no typing indicators any more, but is not too slow for the live stream.
const SLOW_BYTES: u64 = 64 * 1024;
/// Messages that a room may have waiting.
const WAITING: &str = "4";
/// Messages sent without waiting for answers: fewer than a session may have unanswered.
const FLOOD: u64 = 30;
const WRITER: WriterId = WriterId::from_u128(0x0e5);

async fn open(person: &Rest, room: RoomId, after: Seq) -> Socket {
    let resume = Resume { after, open: true, incarnation: None, check: None };
    let (mut socket, _) = socket(person, Encoding::Json, BTreeMap::from([(room, resume)])).await;
    frame_that(&mut socket, |frame| matches!(frame, ServerFrame::Opened(_)).then_some(())).await;
    socket
}

fn message(room: RoomId, n: u64) -> ClientFrame {
    let body = Body::text(&format!("{n:0>4000}")).unwrap();
    ClientFrame::Send(Send {
        room,
        writer: WRITER,
        n,
        kind: Kind::Message,
        target: None,
        body,
        traceparent: None,
        seen: None,
        is_keyed: false,
    })
}

/// The next answer to a message: its sequence number, or why it was refused and when to send it again.
async fn answer(socket: &mut Socket) -> Result<Seq, (ErrorCode, Option<u64>)> {
    frame_that(socket, |frame| match frame {
        ServerFrame::Ack(ack) => Some(Ok(ack.seq)),
        ServerFrame::Refused(refused) => Some(Err((refused.code, refused.retry_after_ms))),
        _ => None,
    })
    .await
}

/// Sends messages until the condition holds, at least one. Gives the newest sequence number.
async fn send_until(
    sender: &mut Socket,
    room: RoomId,
    n: &mut u64,
    mut holds: impl AsyncFnMut() -> bool,
) -> Seq {
    loop {
        *n += 1;
        sender.send(&message(room, *n)).await.unwrap();
        let newest = answer(sender).await.unwrap();
        if holds().await {
            return newest;
        }
    }
}

#[tokio::test]
async fn a_server_drops_typing_indicators_then_ends_slow_streams_and_refuses_messages_last() {
    let settings = [("ADMIN__LISTEN", "127.0.0.1:0"), ("ROOMS__WAITING", WAITING)];
    let server = Server::start(&[HIGH_LIMITS, &settings].concat());
    let (alice, bob) = (server.user("alice").await, server.user("bob").await);
    let room = alice.create_room("busy").await.unwrap();
    bob.join(room).await.unwrap();
    let head = alice.log(room).await.unwrap().len() as Seq;
    let mut slow = open(&bob, room, head).await;
    let mut sender = open(&alice, room, head).await;
    let is_typing = ClientFrame::Typing(Typing { room });
    sender.send(&is_typing).await.unwrap();
    frame_that(&mut slow, |frame| matches!(frame, ServerFrame::Typing(_)).then_some(())).await;

    // Bob reads nothing from now on.
    let mut n = 0;
    send_until(&mut sender, room, &mut n, async || server.metric(UNREAD_BYTES).await >= SLOW_BYTES).await;
    for _ in 0..5 {
        sender.send(&is_typing).await.unwrap();
    }
    assert_eq!(server.metric(CATCH_UPS).await, 0, "Bob still gets messages as they come");
    let mut newest = send_until(&mut sender, room, &mut n, async || server.metric(CATCH_UPS).await > 0).await;
    assert_eq!(server.metric(REFUSED).await, 0, "no message was refused because somebody reads slowly");

    for sent in n + 1..=n + FLOOD {
        sender.send(&message(room, sent)).await.unwrap();
    }
    let mut refused = 0;
    for _ in 0..FLOOD {
        match answer(&mut sender).await {
            Ok(seq) => newest = newest.max(seq),
            Err((ErrorCode::Overloaded, Some(_))) => refused += 1,
            // It came after one that was refused.
            Err((ErrorCode::OutOfOrder, _)) => {}
            other => panic!("{other:?}"),
        }
    }
    assert!(refused > 0, "the room took {FLOOD} messages at once");

    let mut at = head;
    while at < newest {
        let entries = frame_that(&mut slow, |frame| match frame {
            ServerFrame::Entries(entries) => Some(entries.entries),
            ServerFrame::Gap(gap) => panic!("{gap:?}"),
            ServerFrame::Typing(typing) => panic!("{typing:?} was not left out"),
            _ => None,
        });
        for entry in entries.await {
            assert_eq!(entry.seq, at + 1);
            at = entry.seq;
        }
    }
}
