//! The effect of other work on live messages: password hashes for sign-ins, the scaling of pictures, and the search index.

use std::{
    io::Cursor,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use clap::Args;
use client::{Rest, files::Upload, rest::HttpMethod};
use futures_util::future::try_join_all;
use image::{ImageFormat, Rgb, RgbImage};
use protocol::{RoomId, entry::Durability};
use tokio::{
    runtime::Builder,
    task::spawn_blocking,
    time::{Instant, sleep},
};

use super::{
    clients::{Clients, WARM_UP, Workload, round_seconds},
    median, print_head,
};
use crate::{
    engine::{accounts::Account, crowd::Measurement},
    print,
    server::Build,
    target::{Seating, Target},
};

/// Pixels of a phone's photo.
const PHOTO: (u32, u32) = (4_000, 3_000);
/// Longest time until the index is complete after the load.
const COMPLETE: Duration = Duration::from_secs(300);
/// Messages that a sender leaves unanswered when the rate is measured.
const WINDOW: usize = 4;

// The durable room in which latencies are measured. A doc comment would replace the help of the commands.
#[derive(Debug, Clone, Copy, Args)]
struct LiveRoom {
    /// Members of the room that exchanges messages.
    #[arg(long, default_value_t = 100)]
    members: usize,
    /// Messages a second in that room.
    #[arg(long, default_value_t = 40.0)]
    rate: f64,
    /// Rounds, each with the other work and without.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
}

#[derive(Debug, Args)]
pub(crate) struct SignInOptions {
    /// Sign-ins at once. Refused ones are repeated when the server allows it.
    #[arg(long, default_value_t = 500)]
    sign_ins: usize,
    #[command(flatten)]
    room: LiveRoom,
    /// Seconds of a round: not more than the sign-ins take.
    #[arg(long, default_value_t = 4)]
    seconds: u32,
}

#[derive(Debug, Args)]
pub(crate) struct PicturesOptions {
    #[command(flatten)]
    room: LiveRoom,
    /// Seconds of a round.
    #[arg(long, default_value_t = 10)]
    seconds: u32,
}

#[derive(Debug, Args)]
pub(crate) struct IndexingOptions {
    /// Rooms whose messages are indexed, with one sender each.
    #[arg(long, default_value_t = 400)]
    rooms: usize,
    /// Seconds in which these rooms are filled at first.
    #[arg(long, default_value_t = 12)]
    filling: u32,
    #[command(flatten)]
    room: LiveRoom,
    /// Seconds of each measurement. A round has six.
    #[arg(long, default_value_t = 8)]
    seconds: u32,
}

impl LiveRoom {
    async fn round(self, target: &Target, seconds: u32) -> Result<Measurement> {
        let clients = Clients::seated(target, Seating::OneRoom(self.members))?;
        clients.round(Workload::OpenLoop { per_second: self.rate }, seconds).await
    }
}

/// Prints the table of the rounds without the other work, and with it.
fn print_table(title: &str, rows: [(&str, Vec<Measurement>); 2]) {
    print_head(title, "| messages | p50 ms | p99 ms | cores: server |");
    for (name, rounds) in &rows {
        let (p50, p99) =
            (median(rounds, |round| round.latency.p50), median(rounds, |round| round.latency.p99));
        print(&format!("| {name} | {p50:.1} | {p99:.1} | {:.2} |", median(rounds, |round| round.cpu.server)));
    }
}

/// Many sign-ins arrive at once, when the measurement of the room begins.
pub(crate) async fn sign_ins(build: &Build, options: &SignInOptions) -> Result<()> {
    let SignInOptions { sign_ins, room: room @ LiveRoom { members, rate, rounds }, seconds } = *options;
    let target = Target::rookery(build, members).await?.with_rooms(Durability::Durable).await?;
    let sign_in_all = async || {
        sleep(WARM_UP).await;
        let begun = Instant::now();
        try_join_all(target.people.iter().cycle().take(sign_ins).map(Account::sign_in)).await?;
        anyhow::Ok(begun.elapsed())
    };
    let (mut calm, mut during, mut took) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..rounds {
        calm.push(room.round(&target, seconds).await?);
        let (round, time) = tokio::try_join!(room.round(&target, seconds), sign_in_all())?;
        during.push(round);
        took.push(time);
    }
    let title = format!(
        "{sign_ins} sign-ins at once, all served after {:.1} s, beside a durable room of {members} with {rate} messages/s; \
         medians of {rounds} rounds of {seconds} s",
        median(&took, Duration::as_secs_f64)
    );
    print_table(&title, [("before the sign-ins", calm), ("during the sign-ins", during)]);
    Ok(())
}

/// Pictures are uploaded one after the other, and the server decodes each and makes it smaller.
pub(crate) async fn pictures(build: &Build, options: &PicturesOptions) -> Result<()> {
    let PicturesOptions { room: room @ LiveRoom { members, rate, rounds }, seconds } = *options;
    let photo: Arc<[u8]> = photo()?.into();
    let target = Target::rookery(build, members).await?.with_rooms(Durability::Durable).await?;
    let id: RoomId = target.layouts.shared_room[0].room.parse()?;
    let (mut without, mut with, mut uploaded) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..rounds {
        without.push(room.round(&target, seconds).await?);
        let stop = Arc::new(AtomicBool::new(false));
        let uploads = upload_until(Arc::clone(&stop), target.people[0].rest.clone(), id, Arc::clone(&photo));
        // In a thread of its own: otherwise sending pictures would delay the clients that measure.
        let uploads =
            spawn_blocking(|| Builder::new_current_thread().enable_all().build()?.block_on(uploads));
        let round = room.round(&target, seconds).await;
        stop.store(true, Relaxed);
        uploaded.push(uploads.await??);
        with.push(round?);
    }
    let title = format!(
        "A durable room of {members} with {rate} messages/s, while {:.1} pictures a second of 12 megapixels ({:.1} MB) are uploaded, \
         one after the other; medians of {rounds} rounds of {seconds} s",
        median(uploaded, f64::from) / round_seconds(seconds),
        photo.len() as f64 / 1e6,
    );
    print_table(&title, [("without pictures", without), ("with pictures", with)]);
    Ok(())
}

/// A picture with as much detail as a photo.
fn photo() -> Result<Vec<u8>> {
    let pixel = |x: u32, y: u32| {
        let noise = (x.wrapping_mul(2_654_435_761) ^ y.wrapping_mul(2_246_822_519)) >> 28;
        Rgb([x / 16, y / 12, (x + y) / 28].map(|value| (value + noise).min(255) as u8))
    };
    let mut file = Cursor::new(Vec::new());
    RgbImage::from_fn(PHOTO.0, PHOTO.1, pixel).write_to(&mut file, ImageFormat::Jpeg)?;
    Ok(file.into_inner())
}

/// Uploads a picture again and again. Returns how many the server has processed.
async fn upload_until(stop: Arc<AtomicBool>, rest: Rest, room: RoomId, photo: Arc<[u8]>) -> Result<u32> {
    let mut processed = 0;
    while !stop.load(Relaxed) {
        Upload::new(room, "photo", photo.len() as u64, Cursor::new(&photo)).finish(&rest).await?;
        processed += 1;
    }
    Ok(processed)
}

/// Latencies in one room, and the highest rate in many: without an index, while it is built from the log, and when it has only to follow.
pub(crate) async fn indexing(build: &Build, options: &IndexingOptions) -> Result<()> {
    let IndexingOptions { rooms, filling, room: room @ LiveRoom { members, rate, rounds }, seconds } =
        *options;
    let (plain, indexed) = (build.with(&["search.enabled=false"]), build.with(&["search.enabled=true"]));
    let full_load = async |target: &Target, seconds| {
        let clients = Clients::seated(target, Seating::Rooms { rooms, members: 1 })?;
        clients.round(Workload::ClosedLoop { senders: 1, window: WINDOW }, seconds).await
    };
    let measure = async |target: &Target| {
        anyhow::Ok([room.round(target, seconds).await?, full_load(target, seconds).await?])
    };
    let mut target =
        Target::rookery(&plain, rooms.max(members)).await?.with_rooms(Durability::Durable).await?;
    let filled = full_load(&target, filling).await?.per_second() * round_seconds(filling);
    target.running = None;
    // Each measurement has a new process, so that what was written before does not count.
    let start = |build: &Build| anyhow::Ok(Target { running: Some(build.start()?.into()), ..target.clone() });
    let (mut without, mut building, mut following) = (Vec::new(), Vec::new(), Vec::new());
    for _ in 0..rounds {
        // The server without an index removes that of the round before.
        without.push(measure(&start(&plain)?).await?);
        let server = start(&indexed)?;
        building.push(measure(&server).await?);
        ensure!(!is_complete(&server).await?, "the index was complete before the end");
        wait_until_complete(&server).await?;
        drop(server);
        let server = start(&indexed)?;
        wait_until_complete(&server).await?;
        following.push(measure(&server).await?);
    }
    let title = format!(
        "{rooms} rooms with {filled:.0} messages at first; medians of {rounds} rounds. Latencies: a room of {members} with {rate} \
         messages/s; rate: one sender in each room, with {WINDOW} messages unanswered"
    );
    print_head(&title, "| | p50 ms | p99 ms | durable messages/s |");
    let names = ["without an index", "while it is built", "while it follows new messages"];
    for (name, rounds) in names.iter().zip(&[without, building, following]) {
        let p50 = median(rounds, |[paced, _]| paced.latency.p50);
        let p99 = median(rounds, |[paced, _]| paced.latency.p99);
        print(&format!(
            "| {name} | {p50:.1} | {p99:.1} | {:.0} |",
            median(rounds, |[_, full]| full.per_second())
        ));
    }
    Ok(())
}

async fn wait_until_complete(target: &Target) -> Result<()> {
    let since = Instant::now();
    while !is_complete(target).await? {
        ensure!(since.elapsed() < COMPLETE, "the index is not complete after {COMPLETE:?}");
        sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}

/// Whether the index has all messages.
async fn is_complete(target: &Target) -> Result<bool> {
    let rest = Rest::new(target.server()?.endpoint()).with_token(&target.layouts.own_rooms[0].token);
    let found = rest.call(HttpMethod::GET, "/v1/search?q=hello", None).await?;
    found.body["complete"].as_bool().with_context(|| format!("no answer to a search: {}", found.body))
}
