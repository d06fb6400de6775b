//! Adds to the journal who has not read a message after the backend's delay. A user gets at most one such event for a room in each delay.
//!
//! Timers are only in memory. [`FeedRoom::checked`] says where to go on after a restart.

use std::{
    collections::{BTreeSet, HashSet},
    time::Duration,
};

use actors::ChangedRooms;
use protocol::{Entry, Millis, RoomId, Seq, UserId};
use store::{
    StoreError,
    backends::{Backend, BackendId},
    documents::Records,
    feed::{FeedItem, FeedRoom, Journal},
    members::MemberState,
    paging::Pager,
    readable::Readable,
};
use tokio::time::{Instant, sleep_until};

use super::{CONCURRENT, OWN_PAUSE, recipients::Search};
use crate::outgoing::OutgoingParts;

/// Entries or members that are read at once.
const PAGE: usize = 200;

/// Never returns.
pub(super) async fn run(parts: &OutgoingParts, grown: &ChangedRooms) {
    let (mut timers, mut timed) = (BTreeSet::<(Instant, RoomId)>::new(), HashSet::new());
    loop {
        let first = timers.first().map(|(due, _)| *due);
        tokio::select! {
            changes = grown.next() => {
                timers.extend(changes.rooms.into_iter().filter(|room| timed.insert(*room)).map(|room| (Instant::now(), room)));
            }
            () = sleep_until(first.unwrap_or_else(Instant::now)), if first.is_some() => {
                let due = Vec::from_iter(timers.iter().copied().take_while(|(due, _)| *due <= Instant::now()).take(CONCURRENT));
                let checks = due.iter().map(|(_, room)| check_or_retry(parts, *room));
                for (again, timer) in futures_util::future::join_all(checks).await.into_iter().zip(due) {
                    timers.remove(&timer);
                    match again {
                        Some(pause) => timers.insert((Instant::now() + pause, timer.1)),
                        None => timed.remove(&timer.1),
                    };
                }
            }
        }
    }
}

async fn check_or_retry(parts: &OutgoingParts, room: RoomId) -> Option<Duration> {
    let checked = check(parts, room).await;
    checked
        .inspect_err(|error| tracing::warn!(%error, room.id = %room, "can't look for unread messages"))
        .unwrap_or(Some(OWN_PAUSE))
}

/// Checks the messages that are old enough, and returns after how long the room has to be checked again.
async fn check(parts: &OutgoingParts, room: RoomId) -> Result<Option<Duration>, StoreError> {
    let store = &*parts.store;
    let (records, Some(backend)) = (Records::<FeedRoom>::new(store), BackendId::of_room(room)) else {
        return Ok(None);
    };
    let Some(feed) = records.get(FeedRoom::key_of(room)).await?.filter(|feed| feed.checked < feed.upto)
    else {
        return Ok(None);
    };
    let Some(backend) = Records::<Backend>::new(store).get(Backend::key_of(backend)).await? else {
        return Ok(None);
    };
    let (now, delay) = (parts.clock.now(), Millis::from(backend.unread_after_s) * 1_000);
    let is_there = store.room(room).await?.is_some_and(|room| !room.deleted);
    let log = Readable::unrestricted(store, room).await?.filter(|_| is_there);
    let (newest, waiting) = match log {
        Some(log) => newest_message(log, &feed, now.saturating_sub(delay)).await?,
        None => (None, None),
    };
    let mut items = Vec::new();
    if let Some((log, newest)) = log.zip(newest) {
        let after = feed.checked;
        let notified = notified_members(Search { store, log, after, upto: newest.seq, now }).await?;
        let item = |(user, upto)| FeedItem { room, id: feed.id.clone(), after, upto, unread_by: Some(user) };
        items.extend(notified.into_iter().map(item));
    }
    if !items.is_empty() {
        Journal::of(store, backend.id).append(&items, now).await?;
        parts.rooms.servers().feed_changed(backend.id);
    }
    let checked = waiting.as_ref().map_or(feed.upto, |message| message.seq - 1);
    if checked > feed.checked {
        let raised = |stored: Option<FeedRoom>| {
            Some(FeedRoom { checked, ..stored.filter(|stored| stored.checked < checked)? })
        };
        records.change(FeedRoom::key_of(room), raised).await?;
    }
    let pause = |message: Entry| {
        if items.is_empty() { (message.at + delay).saturating_sub(now).min(delay) } else { delay }
    };
    Ok(waiting.map(pause).map(Duration::from_millis))
}

/// The newest unchecked message up to a time, and the first one after it.
async fn newest_message(
    log: Readable<'_>,
    feed: &FeedRoom,
    until: Millis,
) -> Result<(Option<Entry>, Option<Entry>), StoreError> {
    let (mut newest, mut after) = (None, feed.checked);
    loop {
        let entries = log.range(after, feed.upto, PAGE).await?;
        let Some(last) = entries.last() else { return Ok((newest, None)) };
        after = last.seq;
        for message in entries.into_iter().filter(|entry| entry.kind.is_message() && entry.body.is_some()) {
            if message.at > until {
                return Ok((newest, Some(message)));
            }
            newest = Some(message);
        }
    }
}

/// The backend's users whom one of these messages notifies, each with the newest such message.
async fn notified_members(search: Search<'_>) -> Result<Vec<(UserId, Seq)>, StoreError> {
    let (room, mut notified, mut pager) = (search.log.room(), Vec::new(), Pager::default());
    while pager.has_more() {
        let mut members =
            pager.advance(search.store.members(room, Some(MemberState::Joined), pager.cursor(), PAGE).await?);
        members.retain(|member| BackendId::of_user(member.user).is_some());
        notified.extend(search.run(&members).await?);
    }
    Ok(notified)
}
