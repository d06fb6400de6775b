//! The Rust SDK as bots use it.

mod readme;
mod snapshots;

use std::{io::Cursor, time::Duration};

use client::{
    Client, Event, Rest, SessionFile, WaitError,
    client::{Busy, Entries},
    events::Ending,
    files::{Download, Upload, body_with},
    net::Server as Address,
    record::Outcome,
    rest::{HttpMethod, Refusal},
};
use futures_util::future::join_all;
use protocol::{Body, Entry, ErrorCode, Kind, RoomId, Seq, entry::Mask};
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::support::{HIGH_LIMITS, PASSWORD, POLL, Server, until, within};

const MESSAGES: usize = 1_000;

fn start(person: &Rest) -> Client {
    Client::builder(person.clone()).start().unwrap()
}

fn text(text: impl ToString) -> Body {
    Body::text(&text.to_string()).unwrap()
}

fn queue_all(client: &Client, room: RoomId) {
    for number in 0..MESSAGES {
        client.try_send(room, Kind::Message, None, text(number)).unwrap();
    }
}

async fn store(client: &Client, room: RoomId, kind: Kind, target: Option<Seq>, body: Body) -> Seq {
    let message = client.send(room, kind, target, body).await.unwrap();
    match within("an answer", client.wait_answered(message)).await {
        Ok(Outcome::Acked(seq)) => seq,
        other => panic!("not stored: {other:?}"),
    }
}

async fn next(entries: &mut Entries) -> Result<Entry, WaitError> {
    within("an entry", entries.wait_next()).await
}

async fn of_kind(person: &Rest, room: RoomId, kind: Kind) -> Vec<Entry> {
    person.log(room).await.unwrap().into_iter().filter(|entry| entry.kind == kind).collect()
}

async fn burst_over_a_restart(limits: &[(&str, &str)]) {
    let mut server = Server::start(limits);
    let ada = server.user("ada").await;
    let room = ada.create_room("burst").await.unwrap();
    let client = start(&ada);
    queue_all(&client, room);
    within("the first answers", client.wait_answered(400)).await.unwrap();
    server.kill();
    server.run();
    within("all answers", client.wait_settled()).await.unwrap();

    let stored = of_kind(&ada, room, Kind::Message).await.into_iter().map(|entry| entry.body.unwrap());
    assert_eq!(stored.collect::<Vec<_>>(), (0..MESSAGES).map(text).collect::<Vec<_>>());
    assert_eq!(client.record().told, [], "no error and no close code");
}

#[tokio::test]
async fn a_burst_is_stored_once_and_in_order_over_a_restart() {
    // The default bursts, with ten times the default rates.
    burst_over_a_restart(&[("LIMITS__USER_SENDS_PER_SECOND", "300"), ("LIMITS__FRAMES_PER_SECOND", "500")])
        .await;
}

#[tokio::test]
#[ignore = "takes 35 s: make test-integrations"]
async fn a_burst_keeps_to_the_default_rates() {
    burst_over_a_restart(&[]).await;
}

#[tokio::test]
async fn two_clients_of_one_user_share_the_rate_of_sends() {
    let server = Server::start(&[]);
    let ada = server.user("ada").await;
    let room = ada.create_room("burst").await.unwrap();
    let clients = [start(&ada), start(&ada)];
    for number in 0..100 {
        clients[number % 2].try_send(room, Kind::Message, None, text(number)).unwrap();
    }
    for client in &clients {
        within("all answers", client.wait_settled()).await.unwrap();
    }
    assert_eq!(of_kind(&ada, room, Kind::Message).await.len(), 100);
}

#[tokio::test]
async fn a_bot_that_was_away_answers_every_message_once_over_a_restart() {
    let mut server = Server::start(HIGH_LIMITS);
    let (ada, bot) = (server.user("ada").await, server.user("bot").await);
    let room = ada.create_room("questions").await.unwrap();
    bot.join(room).await.unwrap();
    let asking = start(&ada);
    let mut position = store(&asking, room, Kind::Message, None, text("handled before")).await;
    queue_all(&asking, room);
    within("all questions", asking.wait_settled()).await.unwrap();

    let client = start(&bot);
    let mut entries = client.entries(room, Some(position));
    let mut answered = 0;
    while answered <= MESSAGES {
        let entry = next(&mut entries).await.unwrap();
        position += 1;
        assert_eq!(entry.seq, position);
        if entry.kind == Kind::Message {
            client.send(room, Kind::Reply, Some(entry.seq), text("Noted.")).await.unwrap();
            answered += 1;
            if answered == 300 {
                server.kill();
                server.run();
                asking.try_send(room, Kind::Message, None, text("after the restart")).unwrap();
            }
        }
    }
    within("all answers", client.wait_settled()).await.unwrap();

    let asked = of_kind(&ada, room, Kind::Message).await.into_iter().skip(1).map(|entry| entry.seq);
    let answers = of_kind(&ada, room, Kind::Reply).await.into_iter().map(|entry| entry.target.unwrap());
    assert_eq!(answers.collect::<Vec<_>>(), asked.collect::<Vec<_>>());

    let mut again = client.entries(room, Some(1));
    assert_eq!(next(&mut entries).await, Err(WaitError::Closed(None)), "the first reader was replaced");
    for seq in 2..=position {
        assert_eq!(next(&mut again).await.unwrap().seq, seq, "an open room is read from the position, too");
    }
}

#[tokio::test]
async fn a_reader_learns_what_it_can_not_read() {
    let server = Server::start(&[]);
    let (ada, bot) = (server.user("ada").await, server.user("bot").await);
    let wish = json!({ "name": "late", "visibility": "public", "history": "since_joined" });
    let room: Value = ada.fetch(HttpMethod::POST, "/v1/rooms", Some(wish)).await.unwrap();
    let room: RoomId = room["id"].as_str().unwrap().parse().unwrap();
    let asking = start(&ada);
    let after = store(&asking, room, Kind::Message, None, text("one")).await;
    let upto = store(&asking, room, Kind::Message, None, text("two")).await;

    let client = start(&bot);
    let mut entries = client.entries(room, Some(after));
    let refused = WaitError::Closed(Some(ErrorCode::NotAMember));
    assert_eq!(within("a refusal", client.wait_live(room)).await, Err(refused.clone()));
    assert_eq!(next(&mut entries).await, Err(refused));

    bot.join(room).await.unwrap();
    let mut entries = client.entries(room, Some(after));
    assert_eq!(next(&mut entries).await, Err(WaitError::Missing { after, upto }));
    assert_eq!(next(&mut entries).await.unwrap().seq, upto + 1);

    let other = start(&bot);
    let mut entries = other.entries(room, Some(1_000));
    assert_eq!(next(&mut entries).await, Err(WaitError::Reset { head: upto + 1 }));
}

#[tokio::test]
async fn the_end_of_a_client_ends_every_wait_and_refuses_new_messages() {
    let server = Server::start(&[]);
    let ada = server.user("ada").await;
    let room = ada.create_room("short").await.unwrap();
    let client = start(&ada);
    let mut entries = client.entries(room, None);
    within("the room", client.wait_live(room)).await.unwrap();
    queue_all(&client, room);

    let (last, never) = (MESSAGES - 1, RoomId::from_u128(7));
    let waits = async {
        tokio::join!(
            client.wait_settled(),
            client.wait_answered(last),
            client.wait_caught_up(room, 5_000),
            client.wait_live(never),
            ada.call(HttpMethod::DELETE, "/v1/sessions/current", None),
        )
    };
    let (settled, answered, caught_up, live, ..) = within("the end of all waits", waits).await;
    let ended = WaitError::Ended(Ending::SignedOut);
    assert_eq!((settled, answered), (Err(Ending::SignedOut), Err(Ending::SignedOut)));
    assert_eq!((caught_up, live), (Err(ended.clone()), Err(ended.clone())));
    assert_eq!(client.wait_connected().await, Err(ended.clone()));
    assert_eq!(client.ended().await, Ending::SignedOut);
    assert_eq!(client.try_send(room, Kind::Message, None, text("late")), Err(Busy));
    assert_eq!(client.send(room, Kind::Message, None, text("late")).await, Err(Ending::SignedOut));
    while next(&mut entries).await.is_ok() {}
    assert_eq!(next(&mut entries).await, Err(ended));
    let error = ada.create_room("late").await.unwrap_err();
    assert!(error.downcast_ref::<Refusal>().unwrap().ends_sign_in(), "{error:#}");
}

#[tokio::test]
async fn a_refused_connection_says_why() {
    let server = Server::start(&[("LIMITS__SOCKETS_PER_USER", "1")]);
    let ada = server.user("ada").await;
    let elsewhere = Address::at(&format!("{}/v1/nowhere", server.url())).unwrap();
    let lost = start(&Rest::new(elsewhere).signed_in(ada.session().clone()));
    let mut events = lost.events();
    let Err(WaitError::Handshake(refusal)) = within("a refusal", lost.wait_connected()).await else {
        panic!("the handshake is not refused")
    };
    assert_eq!((refusal.status, refusal.code), (404, Some(ErrorCode::NotFound)));
    let Some(Event::ConnectFailed(error)) = events.next().await else { panic!("no event says why") };
    assert!(error.to_string().contains("/v1/nowhere: the WebSocket handshake was refused"), "{error}");

    let first = start(&ada);
    within("a connection", first.wait_connected()).await.unwrap();
    let ending = within("the end", start(&ada).ended()).await;
    assert_eq!(ending.to_string(), "the server refuses this client: too many connections");

    drop(server);
    until("a failed attempt", || first.connect_error().is_some_and(|error| error.refusal.is_none())).await;
}

#[tokio::test]
#[ignore = "needs libfaketime: make test-services"]
async fn every_call_refreshes_an_expired_token() {
    let mut server = Server::prepare(&[]);
    server.set_clock("+0");
    server.run();
    let ada = server.user("ada").await;
    let room = ada.create_room("files").await.unwrap();
    let sign_in = async || server.rest().sign_in("ada", PASSWORD).await.unwrap();
    let (uploading, downloading, asking) = (sign_in().await, sign_in().await, sign_in().await);
    let file = SessionFile::new(server.folder().join("session.json"));
    file.save(&sign_in().await).unwrap();
    let processes = [file.load().unwrap().unwrap(), file.load().unwrap().unwrap()];
    let me = async |rest: &Rest| rest.call(HttpMethod::GET, "/v1/me", None).await.unwrap().status;
    let expire = async |server: &mut Server, offset: &str, rest: &Rest| {
        let fixed = server.rest().with_token(&rest.current_session().access_token);
        server.set_clock(offset);
        within("the expiry", async {
            while me(&fixed).await != 401 {
                sleep(POLL).await;
            }
        })
        .await;
    };
    expire(&mut server, "+20m", &processes[0]).await;

    let bytes = vec![7; 600_000];
    let mut upload = Upload::new(room, "plan.bin", 600_000, Cursor::new(bytes.clone()));
    let plan = within("the upload", upload.finish(&uploading)).await.unwrap();
    let body = body_with("", std::slice::from_ref(&plan)).unwrap();
    let seq = store(&start(&ada), room, Kind::Message, None, body).await;
    let (mut download, mut received) = (Download::new(room, seq, plan.id), Vec::new());
    within("the download", download.finish(&downloading, &mut received)).await.unwrap();
    assert!(received == bytes);
    assert_eq!(join_all((0..20).map(|_| me(&asking))).await, [200; 20]);
    assert_eq!(me(&processes[0]).await, 200);

    // By now the server takes a second use of an old refresh token for theft, and the token in the file has expired, too.
    expire(&mut server, "+40m", &processes[0]).await;
    for rest in [&ada, &uploading, &downloading, &asking, &processes[1], &processes[0]] {
        assert_eq!(me(rest).await, 200);
    }
}

#[tokio::test]
async fn requests_wait_for_the_rate_limit() {
    let server = Server::start(&[("LIMITS__REQUESTS_PER_USER_BURST", "2")]);
    let ada = server.user("ada").await;
    let room = ada.create_room("busy").await.unwrap();
    let begun = tokio::time::Instant::now();
    for page in join_all((0..12).map(|_| ada.page_after(room, 0))).await {
        page.unwrap();
    }
    assert!(begun.elapsed() > Duration::from_millis(400), "the limit was not reached");
}

#[tokio::test]
async fn messages_are_read_as_they_are_now() {
    let server = Server::start(&[]);
    let ada = server.user("ada").await;
    let room = ada.create_room("drafts").await.unwrap();
    let client = start(&ada);
    let mut seqs = Vec::new();
    for words in ["plain", "wrong", "secret"] {
        seqs.push(store(&client, room, Kind::Message, None, text(words)).await);
    }
    store(&client, room, Kind::Edit, Some(seqs[1]), text("right")).await;
    store(&client, room, Kind::Deletion, Some(seqs[2]), Body::empty()).await;

    let read = ada.messages(room, &[seqs[0], seqs[1], seqs[2], 999]).await.unwrap();
    let read = read
        .into_iter()
        .map(|now| (now.entry.seq, now.entry.body, now.edited_at.is_some(), now.entry.masked));
    let expected = [
        (seqs[0], Some(text("plain")), false, None),
        (seqs[1], Some(text("right")), true, None),
        (seqs[2], None, false, Some(Mask::Deleted)),
    ];
    assert_eq!(read.collect::<Vec<_>>(), expected);
    assert!(ada.messages(room, &[]).await.unwrap().is_empty());
    let too_many = ada.messages(room, &(1..=101).collect::<Vec<_>>()).await.unwrap_err();
    assert_eq!(too_many.downcast_ref::<Refusal>().unwrap().code, Some(ErrorCode::Invalid));
}
