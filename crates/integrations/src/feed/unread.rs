//! Adds to the journal who has not read a message after the backend's delay. A user gets at most one such event for a room in each delay.
//!
//! Timers are only in memory. [`FeedRoom::checked`] says where to go on after a restart.

use std::{
    collections::{BTreeSet, HashSet},
    time::Duration,
};

use actors::ChangedRooms;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Entry, Millis, RoomId, UserId};
use store::{
    Store, StoreError,
    backends::{Backend, BackendId},
    documents::Records,
    feed::{FeedItem, FeedRoom, Journal},
    members::MemberState,
    paging::Pager,
    readable::Readable,
};
use tokio::time::{Instant, sleep_until};

use super::{CONCURRENT, OWN_PAUSE};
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
    let (newest, waiting) = newest_message(store, &feed, now.saturating_sub(delay)).await?;
    let mut items = Vec::new();
    if let Some(message) = newest {
        let item = |user| FeedItem {
            room,
            id: feed.id.clone(),
            after: message.seq - 1,
            upto: message.seq,
            unread_by: Some(user),
        };
        items.extend(members_who_have_not_read(store, room, &message).await?.into_iter().map(item));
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
    store: &dyn Store,
    feed: &FeedRoom,
    until: Millis,
) -> Result<(Option<Entry>, Option<Entry>), StoreError> {
    let is_there = store.room(feed.room).await?.is_some_and(|room| !room.deleted);
    let Some(log) = Readable::unrestricted(store, feed.room).await?.filter(|_| is_there) else {
        return Ok((None, None));
    };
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

/// The backend's enabled users who were in the room for this message, and have not read it. Its author has read all earlier ones, too.
async fn members_who_have_not_read(
    store: &dyn Store,
    room: RoomId,
    message: &Entry,
) -> Result<Vec<UserId>, StoreError> {
    let (mut behind, mut pager) = (Vec::new(), Pager::default());
    while pager.has_more() {
        let members =
            pager.advance(store.members(room, Some(MemberState::Joined), pager.cursor(), PAGE).await?);
        let users =
            members.into_iter().filter(|member| member.joined_seq < message.seq).map(|member| member.user);
        let users =
            Vec::from_iter(users.filter(|user| BackendId::of_user(*user).is_some() && *user != message.from));
        let mark = |user| async move { Ok::<_, StoreError>((user, store.read_marks(user, &[room]).await?)) };
        let marks: Vec<_> = stream::iter(users).map(mark).buffered(CONCURRENT).try_collect().await?;
        let is_behind = |marks: &[u64]| marks.iter().all(|read| *read < message.seq);
        let users =
            Vec::from_iter(marks.into_iter().filter(|(_, marks)| is_behind(marks)).map(|(user, _)| user));
        behind.extend(
            store
                .users(&users)
                .await?
                .iter()
                .filter(|account| account.may_receive())
                .map(|account| account.user),
        );
    }
    Ok(behind)
}
