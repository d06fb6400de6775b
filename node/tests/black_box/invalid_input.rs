//! Input that no correct client sends is answered with an error or a close code. Nothing panics, and other clients notice
//! nothing.

use std::{collections::BTreeMap, time::Duration};

use client::{
    Client, Rest,
    net::{Message, Socket},
    record::Outcome,
    rest::HttpMethod,
};
use protocol::{Body, CloseCode, Encoding, ErrorCode, Kind, RoomId, ServerFrame, WriterId, limits};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{CANARY, Server, connect, end, frame_that, socket, within};

/// A server, an attacker, and a client that only wants to chat.
struct AttackedServer {
    server: Server,
    mallory: Rest,
    people: Vec<Rest>,
    bystander: Client,
    room: RoomId,
}

impl AttackedServer {
    async fn start() -> Self {
        let server = Server::start(&[]);
        let (mallory, bob) = (server.user("mallory").await, server.user("bob").await);
        let room = bob.create_room("quiet").await.unwrap();
        let bystander = connect(&bob, Encoding::Json, WriterId::from_u128(0xb0b));
        bystander.open(room);
        within("the bystander's stream", bystander.wait_live(room)).await.unwrap();
        Self { server, people: vec![mallory.clone(), bob], mallory, bystander, room }
    }

    async fn identified(&self, encoding: Encoding) -> Socket {
        socket(&self.mallory, encoding, BTreeMap::new()).await.0
    }

    async fn unidentified(&self) -> Socket {
        Socket::connect(&self.server.address(), Encoding::Json, "").await.unwrap()
    }

    /// The bystander can still send and was never disconnected, and the log has no errors.
    async fn assert_unharmed(&self) {
        let body = Body::text(&format!("{CANARY} still here")).unwrap();
        let message = self.bystander.try_send(self.room, Kind::Message, None, body).unwrap();
        let outcome = within("the bystander's ack", self.bystander.wait_answered(message)).await.unwrap();
        assert!(matches!(outcome, Outcome::Acked(_)), "{outcome:?}");
        assert_eq!(self.bystander.record().connections, 1);
        self.server.assert_quiet(&self.people);
    }
}

fn has_error(told: &[ServerFrame], code: ErrorCode) -> bool {
    told.iter().any(|frame| matches!(frame, ServerFrame::Error(error) if error.code == code))
}

/// Text frames that no correct client sends.
fn nonsense() -> Vec<String> {
    let deep = format!(r#"{{"type":"ping","id":{}1{}}}"#, "[".repeat(10_000), "]".repeat(10_000));
    vec![
        String::new(),
        "{".to_owned(),
        "null".to_owned(),
        "[]".to_owned(),
        r#"{"type":"open","id":"seven","room":5}"#.to_owned(),
        r#"{"type":"send"}"#.to_owned(),
        r#"{"type":"dance","id":1}"#.to_owned(),
        r#"{"type":"ping","id":99999999999999999999}"#.to_owned(),
        r#"{"type":"history","id":1,"room":"00000000000000000000000000000001","limit":-1}"#.to_owned(),
        deep,
    ]
}

#[tokio::test]
async fn malformed_frames_get_an_error_or_a_close_code() {
    let attacked = AttackedServer::start().await;
    for text in nonsense() {
        let mut socket = attacked.identified(Encoding::Json).await;
        let shown: String = text.chars().take(60).collect();
        socket.send_raw(Message::text(text)).await.unwrap();
        // The ping behind the malformed frame is answered, unless the server has closed the socket.
        let _ = socket.send_raw(Message::text(r#"{"type":"ping","id":77}"#)).await;
        let mut told = Vec::new();
        let closed = within("an answer", async {
            loop {
                match socket.receive().await {
                    client::net::Received::Frame(frame) => {
                        if matches!(&*frame, ServerFrame::Pong(pong) if pong.id == Some(77)) {
                            return None;
                        }
                        told.push(*frame);
                    }
                    client::net::Received::End(close) => return Some(close.map(|(code, _)| code)),
                    _ => {}
                }
            }
        })
        .await;
        match closed {
            None => assert!(
                told.iter().any(|frame| matches!(frame, ServerFrame::Error(_))),
                "{shown:?} was told nothing: {told:?}"
            ),
            Some(code) => assert_eq!(code, Some(CloseCode::ProtocolError.code()), "{shown:?}"),
        }
    }
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn invalid_utf8_closes_the_socket() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.identified(Encoding::Json).await;
    // A masked text frame of two bytes that are no UTF-8.
    socket.write_bytes(&[0x81, 0x82, 0, 0, 0, 0, 0xc3, 0x28]).await.unwrap();
    end(&mut socket).await;
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn frames_of_the_other_encoding_are_refused() {
    let attacked = AttackedServer::start().await;
    let mut json = attacked.identified(Encoding::Json).await;
    json.send_raw(Message::binary(vec![0x81, 0xa4, b't'])).await.unwrap();
    assert_eq!(end(&mut json).await.0, Some(CloseCode::ProtocolError.code()));
    let mut packed = attacked.identified(Encoding::MessagePack).await;
    packed.send_raw(Message::text(r#"{"type":"ping"}"#)).await.unwrap();
    assert_eq!(end(&mut packed).await.0, Some(CloseCode::ProtocolError.code()));
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn an_oversized_frame_closes_the_socket_as_too_large() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.identified(Encoding::Json).await;
    // The server may end it before it has read all.
    let _ = socket.send_raw(Message::text("x".repeat(limits::FRAME_BYTES + 1))).await;
    assert_eq!(end(&mut socket).await.0, Some(CloseCode::TooLarge.code()));
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn a_frame_that_claims_an_absurd_length_closes_the_socket() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.identified(Encoding::Json).await;
    // The header of a masked text frame of 2^62 bytes.
    let mut header = vec![0x81, 0xff];
    header.extend((1u64 << 62).to_be_bytes());
    header.extend([0; 4]);
    socket.write_bytes(&header).await.unwrap();
    end(&mut socket).await;
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn truncated_frames_harm_nobody() {
    let attacked = AttackedServer::start().await;
    for _ in 0..20 {
        let mut socket = attacked.identified(Encoding::Json).await;
        socket.write_bytes(&[0x81, 0xfe, 0x10, 0x00, 1, 2, 3, 4, b'x']).await.unwrap();
        drop(socket);
    }
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn a_body_beyond_its_limit_is_refused() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.identified(Encoding::Json).await;
    let body = "x".repeat(limits::BODY_BYTES);
    let send = json!({
        "type": "send", "room": attacked.room, "writer": WriterId::from_u128(1), "n": 1, "kind": "message",
        "body": { "text": body },
    });
    socket.send_raw(Message::text(send.to_string())).await.unwrap();
    let code = frame_that(&mut socket, |frame| match frame {
        ServerFrame::Refused(refused) => Some(refused.code),
        ServerFrame::Error(error) => Some(error.code),
        _ => None,
    })
    .await;
    assert!(matches!(code, ErrorCode::Invalid | ErrorCode::TooLarge), "{code:?}");
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn clients_can_do_nothing_before_they_identify() {
    let attacked = AttackedServer::start().await;
    let open = json!({ "type": "open", "id": 1, "room": attacked.room });
    for text in [r#"{"type":"ping","id":1}"#.to_owned(), open.to_string(), "junk".to_owned()] {
        let mut socket = attacked.unidentified().await;
        socket.send_raw(Message::text(text)).await.unwrap();
        let (code, told) = end(&mut socket).await;
        let code = code.and_then(CloseCode::from_code);
        assert!(matches!(code, Some(CloseCode::ProtocolError | CloseCode::Unauthenticated)), "{code:?}");
        assert!(!told.iter().any(|frame| matches!(frame, ServerFrame::Opened(_) | ServerFrame::Pong(_))));
    }
    let mut socket = attacked.unidentified().await;
    let token = "eyJhbGciOiJub25lIn0.e30.";
    socket.send_raw(Message::text(json!({ "type": "identify", "token": token }).to_string())).await.unwrap();
    assert_eq!(end(&mut socket).await.0, Some(CloseCode::Unauthenticated.code()));
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn a_client_that_does_not_identify_is_disconnected() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.unidentified().await;
    assert_eq!(end(&mut socket).await.0, Some(CloseCode::IdentifyTimeout.code()));
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn a_flood_of_frames_is_rate_limited_and_then_disconnected() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.identified(Encoding::Json).await;
    for id in 0..5_000 {
        let frame = json!({ "type": "typing", "room": attacked.room, "id": id }).to_string();
        if socket.send_raw(Message::text(frame)).await.is_err() {
            break;
        }
    }
    let (code, told) = end(&mut socket).await;
    assert_eq!(code, Some(CloseCode::Flood.code()), "{told:?}");
    assert!(has_error(&told, ErrorCode::RateLimited), "{told:?}");
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn a_flood_of_pings_is_disconnected() {
    let attacked = AttackedServer::start().await;
    let mut socket = attacked.identified(Encoding::Json).await;
    for _ in 0..5_000 {
        if socket.send_raw(Message::Ping(vec![0; 125].into())).await.is_err() {
            break;
        }
    }
    assert_eq!(end(&mut socket).await.0, Some(CloseCode::Flood.code()));
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn malformed_requests_get_a_client_error() {
    let attacked = AttackedServer::start().await;
    let cases = [
        (HttpMethod::POST, "/v1/rooms".to_owned(), Some(json!({ "name": 5 }))),
        (HttpMethod::POST, "/v1/rooms".to_owned(), Some(json!([]))),
        (HttpMethod::GET, "/v1/rooms/not-an-id".to_owned(), None),
        (HttpMethod::GET, format!("/v1/rooms/{}/entries?after=-1", attacked.room), None),
        (HttpMethod::GET, "/v1/rooms?cursor=%00%ff".to_owned(), None),
        (HttpMethod::POST, "/v1/sessions".to_owned(), Some(json!({ "name": "x".repeat(100_000) }))),
    ];
    for (method, path, body) in cases {
        let answer = attacked.mallory.call(method, &path, body).await.unwrap();
        assert!((400..500).contains(&answer.status), "{path}: {answer:?}");
        assert!(answer.code().is_some(), "{path}: {answer:?}");
    }
    attacked.assert_unharmed().await;
}

#[tokio::test]
async fn an_endless_request_is_dropped() {
    let attacked = AttackedServer::start().await;
    let mut stream = attacked.server.address().connect().await.unwrap();
    stream.write_all(b"GET /v1/rooms HTTP/1.1\r\nhost: x\r\nx-slow: ").await.unwrap();
    let mut answer = Vec::new();
    let ended = tokio::time::timeout(Duration::from_secs(30), stream.read_to_end(&mut answer)).await;
    assert!(ended.is_ok(), "the server waits forever");
    attacked.assert_unharmed().await;
}
