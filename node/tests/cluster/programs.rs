//! Bots, webhooks and backends on several nodes.

use std::collections::{BTreeMap, BTreeSet};

use client::{net::Socket, rest::HttpMethod};
use futures_util::{SinkExt, StreamExt, future::join_all};
use protocol::{ClientFrame, CloseCode, Encoding, ServerFrame, client::Identify};
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio_tungstenite::{client_async, tungstenite::Message};

use crate::{
    nodes::{Nodes, socket_url},
    support::{
        Server, end, frame, frame_that, on,
        programs::{ALLOW_LOOPBACK, Receiver, ask_until_done, create_bot, create_key, say, sign_in_customer},
        within,
    },
};

/// A socket that has sent this token, and the first frame that it got.
pub(crate) async fn identify(server: &Server, token: &str) -> (Socket, ServerFrame) {
    let mut socket = Socket::connect(&server.address(), Encoding::Json, "").await.unwrap();
    let identify = Identify { token: Some(token.to_owned()), ..Identify::default() };
    socket.send(&ClientFrame::Identify(Box::new(identify))).await.unwrap();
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
    let (ann, mut random, mut sent) = (on(&nodes.servers[(owner + 1) % 3], &ann), Random(1), Vec::new());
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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn copies_of_a_backend_store_each_message_once_and_hear_all_when_a_node_is_killed() {
    const ROOMS: u64 = 9;
    let mut nodes = Nodes::three().await;
    let key = create_key(&nodes.servers[0]);
    let (mut socket, _) =
        identify(&nodes.servers[0], &sign_in_customer(&nodes.servers[1], &key, "watcher").await).await;
    let send = async |server: &Server, room: u64, id: u64| {
        let path = format!("PUT /v1/backend/rooms/{room}");
        ask_until_done(server, &key, &path, &json!({ "members": [room] })).await;
        ask_until_done(
            server,
            &key,
            &format!("{path}/messages/{id}"),
            &json!({ "text": "Hello", "from": room }),
        )
        .await
    };
    for id in 0..4 {
        let copies = [&nodes.servers[0], &nodes.servers[1]]
            .map(|server| join_all((0..ROOMS).map(move |room| send(server, room, id))));
        let answers = join_all(copies).await;
        assert_eq!(answers[0], answers[1]);
        if id == 1 {
            // It has had no time to add the newest entries to the journal.
            nodes.servers[2].kill();
        }
    }
    let (mut cursor, mut heads) = (String::new(), BTreeMap::<String, u64>::new());
    within("all entries in the feed", async {
        // The room, two members and four messages.
        while heads.values().sum::<u64>() < ROOMS * 7 {
            let request = format!("GET /v1/backend/feed?wait=25&after={cursor}");
            let batch = ask_until_done(&nodes.servers[1], &key, &request, &Value::Null).await;
            batch["cursor"].as_str().unwrap().clone_into(&mut cursor);
            for event in batch["events"].as_array().unwrap() {
                let (head, seq) =
                    (heads.entry(event["room"].to_string()).or_default(), event["seq"].as_u64().unwrap());
                assert!(seq <= (*head + 1).min(7), "{event} after {head}");
                *head = seq.max(*head);
            }
        }
    })
    .await;
    // After a crash, servers close the sockets whose sign-ins they don't find.
    socket.send(&serde_json::from_value(json!({ "type": "ping", "id": 1 })).unwrap()).await.unwrap();
    frame_that(&mut socket, |frame| matches!(frame, ServerFrame::Pong(_)).then_some(())).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_feed_has_each_event_once_while_its_journal_moves() {
    const ROOMS: usize = 4;
    let mut nodes = Nodes::three().await;
    let key = create_key(&nodes.servers[0]);
    let ask = async |server: &Server, request: &str, body| {
        ask_until_done(server, &key, &request.replace(' ', " /v1/backend/"), &body).await
    };
    ask(&nodes.servers[0], "PUT settings", json!({ "unread_after_s": 1 })).await;
    let (mut cursor, mut ids) = (String::new(), BTreeSet::new());
    for place in 0..3 {
        let other = (place + 1) % 3;
        for room in 0..ROOMS {
            ask(&nodes.servers[other], &format!("PUT rooms/{room}"), json!({ "members": ["ann", "bob"] }))
                .await;
            ask(
                &nodes.servers[other],
                &format!("PUT rooms/{room}/messages/{place}"),
                json!({ "text": "Hello", "from": "ann" }),
            )
            .await;
        }
        nodes.servers[place].signal("TERM");
        within("each message and its unread event", async {
            while ids.len() < 2 * ROOMS * (place + 1) {
                let batch =
                    ask(&nodes.servers[other], &format!("GET feed?wait=25&after={cursor}"), Value::Null)
                        .await;
                batch["cursor"].as_str().unwrap().clone_into(&mut cursor);
                for event in batch["events"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .filter(|event| event["body"]["text"] == "Hello")
                {
                    assert!(ids.insert(event["id"].to_string()), "twice: {event}");
                }
            }
        })
        .await;
        nodes.servers[place].ended().await;
        nodes.restart(place);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_assignment_and_a_read_receipt_reach_connections_on_all_nodes() {
    let nodes = Nodes::three().await;
    let (first, key) = (&nodes.servers[0], create_key(&nodes.servers[0]));
    let put =
        async |path: &str, body| ask_until_done(first, &key, &format!("PUT /v1/backend/{path}"), &body).await;
    put("settings", json!({ "read_receipts": true })).await;
    put("rooms/ticket", json!({ "members": ["customer"] })).await;
    put("rooms/ticket/messages/1", json!({ "text": "Help", "from": "customer" })).await;
    let identify = json!({ "type": "identify", "token": sign_in_customer(first, &key, "agent").await });
    let mut sockets = Vec::new();
    for server in &nodes.servers {
        let url = socket_url(server);
        let stream = TcpStream::connect(url.split('/').nth(2).unwrap()).await.unwrap();
        let (mut socket, _) = client_async(url, stream).await.unwrap();
        socket.send(Message::text(identify.to_string())).await.unwrap();
        sockets.push(socket);
    }
    let mut all_receive = async |text: &str| {
        for socket in &mut sockets {
            within(text, async {
                while !socket.next().await.unwrap().unwrap().to_string().contains(text) {}
            })
            .await;
        }
    };
    all_receive("welcome").await;
    put("rooms/ticket/members/agent", json!({ "unread": true })).await;
    all_receive(r#""unread":1"#).await;
    put("rooms/ticket/messages/2", json!({ "text": "Hello?", "from": "customer" })).await;
    all_receive(r#""type":"receipt""#).await;
}
