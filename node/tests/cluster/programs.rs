//! Bots and webhooks on several nodes.

use client::{net::Socket, rest::HttpMethod};
use protocol::{ClientFrame, CloseCode, Encoding, ServerFrame, client::Identify};

use crate::{
    nodes::Nodes,
    support::{
        Server, TestRandom, end, frame, on,
        programs::{ALLOW_LOOPBACK, Receiver, create_bot, say},
    },
};

/// A socket that has sent this token, and the first frame that it got.
pub(crate) async fn identify(server: &Server, token: &str) -> (Socket, ServerFrame) {
    let mut socket = Socket::connect(&server.address(), Encoding::Json, "").await.unwrap();
    let identify =
        Identify { id: None, token: Some(token.to_owned()), ticket: None, client: None, resume: [].into() };
    socket.send(&ClientFrame::Identify(identify)).await.unwrap();
    let first = frame(&mut socket).await;
    (socket, first)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_token_ends_on_all_nodes_and_a_webhook_goes_on_when_its_node_is_killed() {
    let mut nodes = Nodes::three_with(&[ALLOW_LOOPBACK]).await;
    let ann = nodes.servers[0].user("ann").await;
    let (token, withdrawal) = create_bot(&ann, "helper").await;
    let (mut socket, first) = identify(&nodes.servers[1], &token).await;
    assert!(matches!(first, ServerFrame::Welcome(_)), "{first:?}");
    assert_eq!(ann.call(HttpMethod::DELETE, &withdrawal, None).await.unwrap().status, 204);
    assert_eq!(end(&mut socket).await.0, Some(CloseCode::SignedOut.code()));
    assert!(matches!(identify(&nodes.servers[2], &token).await.1, ServerFrame::Error(_)));

    let room = ann.create_room("events").await.unwrap();
    let owner = Nodes::owner(room, 3);
    let (ann, mut random, mut sent) = (on(&nodes.servers[(owner + 1) % 3], &ann), TestRandom(1), Vec::new());
    let mut receiver = Receiver::of(&ann, room).await;
    receiver.restart(3).await;
    for number in 0..30 {
        sent.push(say(&ann, room, &mut random).await);
        if number == 10 {
            receiver.died().await;
            nodes.servers[owner].kill();
            receiver.restart(usize::MAX).await;
        }
    }
    assert!(receiver.assert_got(&sent).await > 0);
    nodes.servers.iter().for_each(|server| server.assert_quiet(std::slice::from_ref(&ann)));
}
