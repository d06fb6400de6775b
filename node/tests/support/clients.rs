//! Users of a server: clients that reconnect by themselves, and bare sockets.

use std::{collections::BTreeMap, sync::LazyLock, time::Duration};

use client::{
    Client, Rest, Settings,
    check::{Phase, Report},
    net::{Received, Socket},
};
use protocol::{
    ClientFrame, Encoding, RoomId, ServerFrame, WriterId,
    client::{Identify, Resume},
    server::Welcome,
};

use super::{Server, within};

/// The checker compares the times of all clients.
static BEGUN: LazyLock<tokio::time::Instant> = LazyLock::new(tokio::time::Instant::now);

/// Connects a client that reconnects quickly.
pub(crate) fn connect(rest: &Rest, encoding: Encoding, writer: WriterId) -> Client {
    let backoff = (Duration::from_millis(20), Duration::from_millis(500));
    let settings = Settings { encoding, backoff, ..Settings::new(rest.clone(), writer) };
    Client::start(settings, *BEGUN)
}

/// The same sign-in on another server.
pub(crate) fn on(server: &Server, person: &Rest) -> Rest {
    server.rest().signed_in(person.session().clone())
}

/// Opens a bare socket and identifies on it.
pub(crate) async fn socket(
    rest: &Rest,
    encoding: Encoding,
    resume: BTreeMap<RoomId, Resume>,
) -> (Socket, Welcome) {
    let mut socket = Socket::connect(rest.server(), encoding, "").await.unwrap();
    let token = Some(rest.session().access_token.clone());
    let identify = Identify { token, resume, ..Identify::default() };
    socket.send(&ClientFrame::Identify(Box::new(identify))).await.unwrap();
    match frame(&mut socket).await {
        ServerFrame::Welcome(welcome) => (socket, welcome),
        other => panic!("no welcome but {other:?}"),
    }
}

/// The next frame.
pub(crate) async fn frame(socket: &mut Socket) -> ServerFrame {
    within("a frame", async {
        loop {
            match socket.receive().await {
                Received::Frame(frame) => return *frame,
                Received::Alive => {}
                other => panic!("no frame but {other:?}"),
            }
        }
    })
    .await
}

/// The first result of `pick`; frames without one are skipped.
pub(crate) async fn frame_that<T>(socket: &mut Socket, mut pick: impl FnMut(ServerFrame) -> Option<T>) -> T {
    loop {
        if let Some(picked) = pick(frame(socket).await) {
            return picked;
        }
    }
}

/// Waits until the server ends a socket; gives the close code and the frames before it.
pub(crate) async fn end(socket: &mut Socket) -> (Option<u16>, Vec<ServerFrame>) {
    let mut told = Vec::new();
    let code = within("the end of the socket", async {
        loop {
            match socket.receive().await {
                Received::Frame(frame) => told.push(*frame),
                Received::End(close) => return close.map(|(code, _)| code),
                Received::Alive | Received::Unreadable(_) => {}
            }
        }
    })
    .await;
    (code, told)
}

/// Compares what settled clients saw with the logs of these rooms.
pub(crate) fn check(server: &Server, rooms: &[RoomId], clients: &[Client]) -> Report {
    let logs = rooms.iter().map(|room| (*room, server.export(*room))).collect();
    let records: Vec<_> = clients.iter().map(Client::record).collect();
    client::check::check(&logs, &records, Phase::Settled)
}
