//! Reading: pages of history, and the unread counts of many rooms. These clients open no room, and wait for each answer.

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;
use client::net::Server;
use futures_util::future::try_join_all;
use protocol::{
    ClientFrame, Encoding, RoomId, ServerFrame,
    client::{History, HistoryFrom, Identify},
    entry::Durability,
    limits::PAGE_DEFAULT,
    server::Page,
};
use rand::{RngExt, SeedableRng, rngs::SmallRng};
use serde_json::json;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::{
    clients::{Clients, Workload},
    median, print_head, range,
};
use crate::{
    engine::{
        accounts::{Account, all, post},
        frame_socket::{FrameSocket, ROOKERY_PATH, encode},
        run_stats::{LatencyKind, RunStats},
    },
    print,
    server::Build,
    target::Target,
};

/// Clients that fill a room, and their unanswered messages: together two batches of the room.
const FILL_CLIENTS: usize = 16;
const WINDOW: usize = 32;
/// The deadline for filling a room begins anew after so many messages.
const STEP: usize = 50_000;
/// Messages in an ephemeral room, which keeps the newest 100.
const EPHEMERAL_MESSAGES: usize = 1_000;
/// Average wait between two pages of one reader: the server allows 10 a second.
const PAUSE: Duration = Duration::from_millis(125);
/// Longest wait for the counts.
const PATIENCE: Duration = Duration::from_secs(30);
/// Until the server has forgotten the user, whose rooms it then reads from the database.
const AWAY: Duration = Duration::from_secs(12);

#[derive(Debug, Args)]
pub(crate) struct HistoryOptions {
    /// Messages in the durable room.
    #[arg(long, default_value_t = 1_000_000)]
    messages: usize,
    /// Numbers of readers, measured one after the other. Each requests about 8 pages a second.
    #[arg(long, value_delimiter = ',', default_values_t = [10, 100])]
    readers: Vec<usize>,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
}

#[derive(Debug, Args)]
pub(crate) struct ManyRoomsOptions {
    /// Rooms of the user.
    #[arg(long, default_value_t = 1_000)]
    rooms: usize,
    /// Messages in each. Every second one is followed by a reaction, which does not count.
    #[arg(long, default_value_t = 4)]
    messages: u64,
    /// Sign-ins.
    #[arg(long, default_value_t = 10)]
    rounds: usize,
}

/// How fast pages of history are: from the memory of a room, and from a long log.
pub(crate) async fn history(build: &Build, options: &HistoryOptions) -> Result<()> {
    let HistoryOptions { messages, ref readers, seconds } = *options;
    let mut target = Target::rookery(build, 1).await?;
    let short = target.people[0].create_room("bench", Durability::Ephemeral).await?;
    let long = target.people[0].create_room("bench", Durability::Durable).await?;
    let begun = Instant::now();
    fill(&target, long, messages).await?;
    let took = begun.elapsed().as_secs_f64();
    // After a restart, nothing is in the server's caches.
    target.stop()?;
    let clients = fill(&target, short, EPHEMERAL_MESSAGES).await?;
    let (server, token) = (clients.server.endpoint(), &clients.logins[0].token);
    print_head(
        &format!(
            "Pages of {PAGE_DEFAULT} entries at random places, {seconds} s each. Filling the log took {took:.0} s."
        ),
        "| read from | readers | pages/s | p50 ms | p99 ms |",
    );
    for (name, room) in [("memory".to_owned(), short), (format!("a log of {messages} entries"), long)] {
        for &readers in readers {
            let sockets = try_join_all((0..readers).map(|_| connect(&server, token))).await?;
            let until = Instant::now() + Duration::from_secs(seconds);
            let reading =
                sockets.into_iter().zip(0..).map(|(socket, seed)| read_pages(socket, room, seed, until));
            let mut stats = RunStats::new(0);
            stats.is_measuring = true;
            try_join_all(reading)
                .await?
                .concat()
                .iter()
                .for_each(|took| stats.record(LatencyKind::Page, *took));
            let pages = stats.latency(LatencyKind::Page);
            let per_second = pages.count / seconds;
            print(&format!("| {name} | {readers} | {per_second} | {:.2} | {:.2} |", pages.p50, pages.p99));
        }
    }
    Ok(())
}

/// Sends at least so many messages to a room.
async fn fill(target: &Target, room: RoomId, messages: usize) -> Result<Clients> {
    let logins = vec![target.people[0].login_to(room); FILL_CLIENTS];
    let clients = Clients { sample_every: FILL_CLIENTS, ..Clients::new(target, logins)? };
    let crowd = clients.connect(Workload::ClosedLoop { senders: FILL_CLIENTS, window: WINDOW }).await?;
    crowd.start();
    for received in (STEP..messages).step_by(STEP).chain([messages]) {
        crowd.wait_delivered((received * FILL_CLIENTS) as u64).await?;
    }
    crowd.finish().await;
    Ok(clients)
}

/// Reads pages at random positions. Returns the microseconds that each took.
async fn read_pages(mut socket: FrameSocket, room: RoomId, seed: u64, until: Instant) -> Result<Vec<u64>> {
    let (mut random, mut latencies) = (SmallRng::seed_from_u64(seed), Vec::new());
    let Page { first, head, .. } = page(&mut socket, room, None).await?;
    while Instant::now() < until {
        sleep(PAUSE.mul_f64(random.random_range(0.0..2.0))).await;
        let (before, asked) = (random.random_range(first + PAGE_DEFAULT as u64..=head + 1), Instant::now());
        let entries = page(&mut socket, room, Some(HistoryFrom::Before(before))).await?.entries.len();
        latencies.push(asked.elapsed().as_micros() as u64);
        ensure!(entries == PAGE_DEFAULT, "{entries} entries before {before}");
    }
    Ok(latencies)
}

async fn page(socket: &mut FrameSocket, room: RoomId, from: Option<HistoryFrom>) -> Result<Page> {
    socket.send(&encode(&ClientFrame::History(History {
        id: 1,
        room,
        from,
        limit: Some(PAGE_DEFAULT as u32),
    })));
    let pick = |payload: &[u8]| match Encoding::Json.decode_server(payload) {
        Ok(ServerFrame::Page(page)) => Some(Ok(page)),
        other @ (Ok(ServerFrame::Error(_)) | Err(_)) => Some(Err(anyhow!("{other:?} instead of a page"))),
        Ok(_) => None,
    };
    socket.find(pick).await?
}

/// A connection that identifies itself with its first request.
async fn connect(server: &Server, token: &str) -> Result<FrameSocket> {
    let (mut socket, token) = (FrameSocket::connect(server, ROOKERY_PATH).await?, Some(token.to_owned()));
    let identify = Identify { token, ..Identify::default() };
    socket.send(&encode(&ClientFrame::Identify(Box::new(identify))));
    Ok(socket)
}

/// How soon somebody with many rooms sees what is unread in them after signing in.
pub(crate) async fn many_rooms(build: &Build, options: &ManyRoomsOptions) -> Result<()> {
    let ManyRoomsOptions { rooms, messages, rounds } = *options;
    let target = Target::rookery(build, 2).await?;
    let (author, reader) = (&target.people[0], &target.people[1]);
    all("rooms", (0..rooms).map(|_| unread_room(author, reader, messages))).await?;
    let mut times = Vec::new();
    for _ in 0..rounds {
        let time = timeout(PATIENCE, time_to_counts(reader, rooms, messages)).await;
        times.push(time.context("the rooms were not listed in time")??.as_secs_f64() * 1_000.0);
        sleep(AWAY).await;
    }
    print_head(
        &format!("from `welcome` until the client has the right counts of {rooms} rooms, {rounds} times"),
        "| rooms | median ms | longest ms |",
    );
    print(&format!("| {rooms} | {:.0} | {:.0} |", median(&times, |ms| *ms), range(&times, |ms| *ms).1));
    Ok(())
}

async fn unread_room(author: &Account, reader: &Account, messages: u64) -> Result<()> {
    let room = author.create_room("bench", Durability::Durable).await?;
    reader.join(room).await?;
    let path = format!("/v1/rooms/{room}/entries");
    for number in 0..messages {
        let message =
            post(&author.rest, &path, json!({ "kind": "message", "body": { "text": "hello" } })).await?;
        if number % 2 == 1 {
            let reaction = json!({ "kind": "reaction", "target": message["seq"], "body": { "emoji": "👍" } });
            post(&author.rest, &path, reaction).await?;
        }
    }
    Ok(())
}

/// Connects, and measures from `welcome` until all rooms were listed with this number of unread messages.
async fn time_to_counts(reader: &Account, rooms: usize, unread: u64) -> Result<Duration> {
    let mut socket = connect(reader.rest.server(), &reader.token().await?).await?;
    let (mut welcomed, mut heads) = (None, Vec::new());
    let take = |payload: &[u8]| {
        match Encoding::Json.decode_server(payload) {
            Ok(ServerFrame::Welcome(_)) => welcomed = Some(Instant::now()),
            Ok(ServerFrame::Heads(more)) => heads.extend(more.rooms),
            _ => {}
        }
        heads.len() >= rooms
    };
    socket.receive(take).await?;
    ensure!(heads.iter().all(|head| head.unread == unread), "a count is wrong");
    Ok(welcomed.context("there was no welcome")?.elapsed())
}
