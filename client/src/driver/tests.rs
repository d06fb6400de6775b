use futures_util::{SinkExt, StreamExt};
use protocol::{DeviceId, SessionId, UserId, WriterId, limits::Limits, server::Welcome};
use tokio::{
    io::{DuplexStream, duplex},
    sync::mpsc,
};
use tokio_tungstenite::{
    WebSocketStream, accept_hdr_async,
    tungstenite::{
        Message,
        handshake::server::{Request, Response},
        protocol::CloseFrame,
    },
};

use super::*;
use crate::{
    Client,
    net::{Connecting, Stream},
    rest::{Person, SignedIn},
};

const FIRST: Duration = Duration::from_millis(100);
const MOST: Duration = Duration::from_secs(5);

/// A client, and the server's ends of its connections.
fn client() -> (Client, mpsc::Receiver<DuplexStream>) {
    let (accepted, streams) = mpsc::channel(1);
    let server = Server::through(move || -> Connecting {
        let (near, far) = duplex(4_096);
        accepted.try_send(far).unwrap();
        Box::pin(async { Ok(Box::new(near) as Box<dyn Stream>) })
    });
    let session = SignedIn {
        user: Person { id: UserId::from_u128(1), name: "ada".into() },
        device: DeviceId::from_u128(1),
        access_token: "token".into(),
        refresh_token: None,
    };
    let settings = Settings::new(Rest::new(server).signed_in(session), WriterId::from_u128(1));
    (Client::start(Settings { backoff: (FIRST, MOST), ..settings }, Instant::now()), streams)
}

/// Answers the handshake and `identify`.
async fn welcomed(stream: DuplexStream) -> WebSocketStream<DuplexStream> {
    let agree = |request: &Request, mut response: Response| {
        let name = "sec-websocket-protocol";
        response.headers_mut().insert(name, request.headers()[name].clone());
        Ok(response)
    };
    let mut socket = accept_hdr_async(stream, agree).await.unwrap();
    socket.next().await.unwrap().unwrap();
    socket.send(Message::text(serde_json::to_string(&welcome()).unwrap())).await.unwrap();
    socket
}

/// The longest of a client's first ten pauses, if each of its connections is welcomed, and closed with this code after
/// this time.
async fn longest_pause(code: CloseCode, lasts: Duration) -> Duration {
    let (_client, mut streams) = client();
    let (mut longest, mut closed_at) = (Duration::ZERO, Instant::now());
    for _ in 0..=10 {
        let stream = streams.recv().await.unwrap();
        longest = longest.max(closed_at.elapsed());
        let mut socket = welcomed(stream).await;
        sleep(lasts).await;
        socket.close(Some(CloseFrame { code: code.code().into(), reason: "".into() })).await.unwrap();
        closed_at = Instant::now();
        while let Some(Ok(_)) = socket.next().await {}
    }
    longest
}

fn welcome() -> ServerFrame {
    ServerFrame::Welcome(Welcome {
        id: None,
        version: protocol::PROTOCOL_VERSION,
        user: UserId::from_u128(1),
        device: DeviceId::from_u128(1),
        session: SessionId::from_u128(1),
        server_time: 0,
        expires_at: 600_000,
        heartbeat_ms: 25_000,
        limits: Limits::default(),
        rates: None,
        view: false,
    })
}

#[tokio::test(start_paused = true)]
async fn after_welcome_the_server_may_be_silent_for_two_heartbeats() {
    let (_client, mut streams) = client();
    let mut socket = welcomed(streams.recv().await.unwrap()).await;
    let began = Instant::now();
    while let Some(Ok(_)) = socket.next().await {}
    assert_eq!(began.elapsed().as_secs(), 50);
}

/// Sends a message on the next connection. The server responds with `response`, and to so many pings. Returns the milliseconds until
/// the client gives the connection up.
async fn lifetime(
    (client, streams): &mut (Client, mpsc::Receiver<DuplexStream>),
    response: Option<serde_json::Value>,
    mut pongs: usize,
) -> u128 {
    let mut socket = welcomed(streams.recv().await.unwrap()).await;
    client.wait_connected().await.unwrap();
    let send = serde_json::json!({
        "type": "send", "room": "1".repeat(32), "writer": "2".repeat(32), "n": 1, "kind": "message", "body": { "text": "Hi" },
    });
    assert!(client.request(serde_json::from_str(&send.to_string()).unwrap()));
    let began = Instant::now();
    while let Some(Ok(frame)) = socket.next().await {
        if frame.to_string().contains("ping") && pongs > 0 {
            pongs -= 1;
            socket.send(Message::text(r#"{"type":"pong","server_time":1}"#)).await.unwrap();
        } else if let Some(response) = &response {
            socket.send(Message::text(response.to_string())).await.unwrap();
        }
    }
    began.elapsed().as_millis()
}

#[tokio::test(start_paused = true)]
async fn an_unanswered_message_ends_the_connection_early_unless_the_server_answers_pings() {
    assert_eq!(lifetime(&mut client(), None, 0).await, 3_500);
    assert_eq!(lifetime(&mut client(), None, 2).await, 5_500);
    assert_eq!(lifetime(&mut client(), None, usize::MAX).await, 80_000, "two heartbeats after the last ping");
}

#[tokio::test(start_paused = true)]
async fn an_acknowledged_message_causes_no_ping() {
    let ack = serde_json::json!({
        "type": "ack", "room": "1".repeat(32), "writer": "2".repeat(32), "n": 1, "seq": 1, "at": 1,
    });
    assert_eq!(lifetime(&mut client(), Some(ack), usize::MAX).await, 50_000);
}

#[tokio::test(start_paused = true)]
async fn a_client_waits_longer_after_each_connection_that_it_has_given_up() {
    let mut client = client();
    for millis in [3_500, 6_000, 11_000, 16_000, 16_000] {
        assert_eq!(lifetime(&mut client, None, 0).await, millis);
    }
}

#[tokio::test(start_paused = true)]
async fn a_token_that_can_not_be_refreshed_is_used_until_the_server_ends_it() {
    let (client, mut streams) = client();
    let mut socket = welcomed(streams.recv().await.unwrap()).await;
    for _ in 0..60 {
        sleep(Duration::from_secs(10)).await;
        socket.send(Message::Pong(Default::default())).await.unwrap();
    }
    assert!(streams.is_empty(), "it has connected again");
    let expired = CloseFrame { code: CloseCode::TokenExpired.code().into(), reason: "".into() };
    socket.close(Some(expired)).await.unwrap();
    assert_eq!(client.ended().await, Ending::SignedOut);
}

#[tokio::test(start_paused = true)]
async fn pauses_are_short_after_connections_that_lasted() {
    assert!(longest_pause(CloseCode::GoingAway, MOST + FIRST).await < 2 * FIRST);
}

#[tokio::test(start_paused = true)]
async fn pauses_grow_while_connections_end_soon_after_welcome() {
    assert!(longest_pause(CloseCode::Internal, 10 * FIRST).await > MOST / 2);
}

#[tokio::test(start_paused = true)]
async fn pauses_grow_while_the_server_is_overloaded() {
    assert!(longest_pause(CloseCode::Overloaded, MOST + FIRST).await > MOST / 2);
}
