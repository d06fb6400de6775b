//! The end of a run: waits until everything has arrived, and reads all logs through REST. Whatever does not arrive in time is
//! left for the check to find.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{BufWriter, Write},
    path::Path,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use client::rest::HttpMethod;
use protocol::{Entry, Seq, limits, server::Page};
use tokio::time::{Instant, sleep, timeout};

use super::{
    account::Account,
    participant::{Participant, watch_again},
    recording::Rooms,
};
use crate::history::{ClientEvent, Received, Recorder, StoredEntry};

/// Longest wait for all answers and entries.
const PATIENCE: Duration = Duration::from_secs(60);
/// Users are shown offline some seconds after they left.
const PRESENCE: Duration = Duration::from_secs(26);
/// Users who leave for good, so that somebody is offline in the end. They have one client each.
const LEAVE: [usize; 2] = [2, 3];

/// Waits until every message has its answer, and every client has all entries.
pub(super) async fn arrive(participants: &[Participant], rooms: &Rooms) {
    let deadline = Instant::now() + PATIENCE;
    let mut heads = Vec::new();
    for room in 0..rooms.len() {
        heads.push(head(participants, rooms, room).await);
    }
    for participant in participants {
        let Some(client) = participant.client() else { continue };
        let arrived = async {
            _ = client.wait_settled().await;
            for room in participant.wanted() {
                client.open(rooms.id(room));
                if let Some(head) = heads[room] {
                    _ = client.wait_caught_up(rooms.id(room), head).await;
                }
            }
        };
        // The check says what is missing.
        let _ = tokio::time::timeout_at(deadline, arrived).await;
    }
}

/// Some users leave. Waits until everybody may have seen that, which is longer than unread counts take to be current.
pub(super) async fn see_each_other(participants: &[Participant]) {
    participants.iter().filter(|one| LEAVE.contains(&one.user)).for_each(Participant::leave);
    let until = Instant::now() + PRESENCE;
    let mut connections = vec![0; participants.len()];
    while Instant::now() < until {
        for (participant, connections) in participants.iter().zip(&mut connections) {
            watch_again(participant, participants, connections);
        }
        sleep(Duration::from_millis(500)).await;
    }
}

/// The newest entry of a room, by REST. `None` when nobody can say.
async fn head(participants: &[Participant], rooms: &Rooms, room: usize) -> Option<Seq> {
    let member = participants.iter().find(|one| one.wanted().contains(&room))?;
    let path = format!("/v1/rooms/{}/entries?limit=1", rooms.id(room));
    let page: Page = member.account.call(HttpMethod::GET, &path, None).await.ok()?.parse().ok()?;
    Some(page.head)
}

/// Asks for the read marks as a new device would. Servers store them late, but none that was confirmed may be lost.
pub(super) async fn read_marks(participants: &[Participant], rooms: &Rooms) -> Result<()> {
    for participant in participants {
        for room in participant.wanted() {
            let shown = participant
                .account
                .call(HttpMethod::GET, &format!("/v1/rooms/{}", rooms.id(room)), None)
                .await?;
            if let Some(seq) = shown.body["read_seq"].as_u64() {
                participant.recorder.record(ClientEvent::ReadMark { room, seq });
            }
        }
    }
    Ok(())
}

/// Reads the log of every room from its first entry.
pub(super) async fn read_logs(
    participants: &[Participant],
    recorder: &Recorder,
    rooms: &Rooms,
) -> Result<()> {
    for room in 0..rooms.len() {
        let mut count = 0;
        let asks = || recorder.record(ClientEvent::Asks { room, page: true });
        let member = participants.iter().find(|one| one.wanted().contains(&room));
        let head = read_log(&member.context("a room without members")?.account, rooms, room, asks, |page| {
            let entries: Vec<_> = page.entries.iter().map(Received::of).collect();
            count += entries.len() as u64;
            recorder.record(ClientEvent::Page { room, head: page.head, fills: false, entries });
            Ok(())
        });
        let head = timeout(PATIENCE, head).await.context("a log could not be read in time")??;
        recorder.record(ClientEvent::ReadAll { room, head, entries: count });
    }
    Ok(())
}

/// Writes the same as stored logs. The API does not say in which epoch an entry was written, and names writer and number only to
/// the entry's author: so every member who sends reads the log. `watchers` are in all rooms that are not direct.
pub(super) async fn write_logs(
    participants: &[Participant],
    watchers: &[&Account],
    rooms: &Rooms,
    path: &Path,
) -> Result<()> {
    let mut file = BufWriter::new(File::create(path)?);
    for room in 0..rooms.len() {
        let mut log: BTreeMap<Seq, Entry> = BTreeMap::new();
        let members = participants.iter().filter(|one| one.wanted().contains(&room)).map(|one| &*one.account);
        for member in members.chain(watchers.iter().copied().filter(|_| !rooms.is_direct(room))) {
            let note = |page: &Page| {
                for entry in &page.entries {
                    if entry.writer.is_some() || !log.contains_key(&entry.seq) {
                        log.insert(entry.seq, entry.clone());
                    }
                }
                Ok(())
            };
            let reading = read_log(member, rooms, room, || {}, note);
            timeout(PATIENCE, reading).await.context("a log could not be read in time")??;
        }
        for entry in log.into_values() {
            serde_json::to_writer(&mut file, &StoredEntry { room, epoch: 0, entry })?;
            file.write_all(b"\n")?;
        }
    }
    Ok(file.flush()?)
}

/// Reads a log page by page; gives its newest entry.
async fn read_log(
    member: &Account,
    rooms: &Rooms,
    room: usize,
    asks: impl Fn(),
    mut read: impl FnMut(&Page) -> Result<()>,
) -> Result<Seq> {
    let mut after = 0;
    loop {
        asks();
        let path =
            format!("/v1/rooms/{}/entries?after={after}&limit={}", rooms.id(room), limits::PAGE_ENTRIES);
        let page: Page = member.call(HttpMethod::GET, &path, None).await?.parse()?;
        read(&page)?;
        let last = page.entries.last().map_or(page.head, |last| last.seq);
        ensure!(last > after || page.head <= after, "a page has no new entries after {after}");
        if last >= page.head {
            return Ok(page.head);
        }
        after = last;
    }
}
