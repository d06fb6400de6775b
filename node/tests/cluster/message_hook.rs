//! The delivery checker, with a message hook that is slow, fails and changes its mind, while connections break and a node is killed.

use std::{collections::BTreeMap, time::Duration};

use client::{
    Client, Rest,
    check::Phase,
    record::{Fingerprint, Outcome, Record},
};
use futures_util::future::join_all;
use protocol::{Body, Encoding, Entry, Kind, RoomId};
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
    time::sleep,
};

use crate::{
    nodes::Nodes,
    support::{
        connect,
        programs::{ALLOW_LOOPBACK, ReceivedRequest, ask_until_done, create_key, sign_in_customer},
        within,
    },
};

const USERS: usize = 6;
const ROUNDS: usize = 10;

/// Messages that a user sends without waiting.
const BURST: usize = 3;

const DEADLINE_MS: u64 = 500;

/// Decides by chance, so a repeat often gets another verdict. A replacement is the text in capitals.
async fn decide(stream: TcpStream, choice: u64, delay_ms: u64) {
    let mut stream = BufReader::new(stream);
    let Some(request) = ReceivedRequest::read(&mut stream).await else { return };
    let capitals =
        serde_json::from_str::<Value>(&request.body).unwrap()["text"].as_str().unwrap().to_uppercase();
    sleep(Duration::from_millis(if choice == 0 { 2 * DEADLINE_MS } else { delay_ms })).await;
    let (status, action) = match choice {
        1 => return,
        2 => (500, "accept"),
        3 | 4 => (200, "reject"),
        5..14 => (200, "replace"),
        _ => (200, "accept"),
    };
    let body = json!({ "action": action, "text": capitals });
    _ = stream.write_all(format!("HTTP/1.1 {status} X\r\nconnection: close\r\n\r\n{body}").as_bytes()).await;
}

async fn start_hook() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, mut random) = (format!("http://{}", listener.local_addr().unwrap()), Random(0x5eed));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(decide(stream, random.below(20), random.below(60)));
        }
    });
    url
}

/// The checker compares contents, so a replaced message has to count as sent with its replacement. Returns the number of these.
fn accept_replacements(record: &mut Record, user: usize, log: &[Entry]) -> usize {
    let mut replaced = 0;
    for (number, message) in record.messages.iter_mut().enumerate() {
        let text = text_of(user, number);
        let bodies = log.iter().filter_map(|entry| entry.body.as_ref());
        let copies: Vec<_> = bodies.filter(|body| body.as_json().to_lowercase().contains(&text)).collect();
        assert!(
            copies.len() <= usize::from(!matches!(message.outcome, Outcome::Refused(_))),
            "{text} {message:?}"
        );
        if let Some(body) = copies.first().filter(|body| body.as_json().contains(&text.to_uppercase())) {
            message.print = Fingerprint::of(record.user, &Kind::Message, None, body);
            replaced += 1;
        }
    }
    replaced
}

fn text_of(user: usize, number: usize) -> String {
    format!("offer {number} of {user}.")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_promises_hold_with_an_unreliable_hook() {
    let (mut nodes, mut random) = (Nodes::three_with(&[ALLOW_LOOPBACK]).await, Random(1));
    let (first, key) = (&nodes.servers[0], create_key(&nodes.servers[0]));
    let hook = json!({ "url": start_hook().await, "timeout_ms": DEADLINE_MS });
    ask_until_done(first, &key, "PUT /v1/backend/message-hook", &hook).await;
    let room = ask_until_done(
        first,
        &key,
        "PUT /v1/backend/rooms/item",
        &json!({ "members": Vec::from_iter(0..USERS) }),
    )
    .await;
    let room: RoomId = room["room_id"].as_str().unwrap().parse().unwrap();
    let (owner, mut users) = (Nodes::owner(room, 3), Vec::new());
    for user in 0..USERS {
        let token = sign_in_customer(first, &key, &user.to_string()).await;
        users.push(Rest::new(nodes.balancer(user % 3).await).sign_in_with_token(&token).await.unwrap());
    }
    let clients: Vec<Client> =
        users.iter().map(|user| connect(user, Encoding::Json, random.writer())).collect();
    clients.iter().for_each(|client| client.open(room));

    for round in 0..ROUNDS {
        for (user, client) in clients.iter().enumerate() {
            for number in round * BURST..(round + 1) * BURST {
                client
                    .try_send(room, Kind::Message, None, Body::text(&text_of(user, number)).unwrap())
                    .unwrap();
            }
        }
        let victim = &clients[round % USERS];
        within("the first answer of a round", victim.wait_answered(round * BURST)).await.unwrap();
        victim.cut();
        if round == ROUNDS / 2 {
            nodes.servers[owner].kill();
        }
        within("all answers", join_all(clients.iter().map(Client::wait_settled)))
            .await
            .into_iter()
            .for_each(Result::unwrap);
    }

    let survivor = (owner + 1) % 3;
    let log = users[survivor].log(room).await.unwrap();
    for client in &clients {
        within("the end of the log", client.wait_caught_up(room, log.last().unwrap().seq)).await.unwrap();
    }
    let mut records: Vec<_> = clients.iter().map(Client::record).collect();
    let replaced: usize =
        records.iter_mut().enumerate().map(|(user, record)| accept_replacements(record, user, &log)).sum();
    let report = client::check::check(
        &BTreeMap::from([(room, nodes.servers[survivor].export(room))]),
        &records,
        Phase::Settled,
    );
    let messages = records.iter().flat_map(|record| &record.messages);
    let rejected = messages.filter(|message| matches!(message.outcome, Outcome::Refused(_))).count();
    println!("{replaced} replaced, {rejected} rejected; {report}");
    assert!(report.violations.is_empty() && replaced >= 10 && rejected >= 10);
}
