//! The list of the threads that a user follows.

use std::{cmp::Reverse, collections::HashMap};

use axum::{Json as Answer, extract::State};
use futures_util::{StreamExt, TryStreamExt, stream};
use operations::SignedIn;
use protocol::{Millis, RoomId, Seq, UserId, current::CurrentMessage};
use serde::{Deserialize, Serialize};
use store::{
    Store, StoreError,
    bots::Scope,
    readable::Readable,
    reader::ReadAs,
    threads::{self, FollowedThread, MAX_FOLLOWED, ThreadEntry},
};
use utoipa::{IntoParams, ToSchema};
use utoipa_axum::routes;

use crate::rest::{
    context::{Rest, Routes},
    extract::Query,
    messages::threads::COUNTED,
    problem::Problem,
    routes::{Access, Permission},
    schema,
    views::Items,
};

/// The maximum number of threads in a page.
const LISTED: usize = 100;
/// Rooms, and threads of each, that are read from the store at the same time.
const CONCURRENT: usize = 4;

pub(super) fn routes() -> Routes {
    Routes::default().add(
        routes!(mine),
        Access::of(Permission::SignedIn)
            .for_restricted()
            .for_bots(&[Scope::Read])
            .in_all_rooms()
            .compressed(),
    )
}

/// Which page of your threads.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ThreadsQuery {
    /// The maximum number of items, 1 to 100. Default: 100.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// A thread that you follow.
#[derive(Serialize, ToSchema)]
#[schema(as = FollowedThread)]
struct FollowedThreadView {
    /// The id of the room.
    #[schema(value_type = String)]
    room: RoomId,
    /// The message that began it, as it is now.
    #[schema(value_type = schema::Entry)]
    root: CurrentMessage,
    /// The number of replies.
    replies: u64,
    /// Those that you have not read.
    unread: u64,
    /// The newest reply, as it is now.
    #[schema(value_type = schema::Entry)]
    last: CurrentMessage,
    /// The last reply that you have read; 0 if none.
    read_seq: Seq,
}

/// The place of a thread in the list: those with unread replies first, then by their newest reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    is_read: bool,
    last_at: Reverse<Millis>,
    room: RoomId,
    root: Seq,
}

impl Place {
    fn cursor(self) -> String {
        format!("{}.{}.{}.{}", self.is_read, self.last_at.0, self.room, self.root)
    }

    fn parse(cursor: &str) -> Option<Self> {
        let mut parts = cursor.splitn(4, '.');
        Some(Self {
            is_read: parts.next()?.parse().ok()?,
            last_at: Reverse(parts.next()?.parse().ok()?),
            room: parts.next()?.parse().ok()?,
            root: parts.next()?.parse().ok()?,
        })
    }
}

/// A thread with replies, without its messages.
#[derive(Clone, Copy)]
struct Summary<'a> {
    readable: Readable<'a>,
    place: Place,
    replies: u64,
    unread: u64,
    last: Seq,
    read: Seq,
}

/// The threads that a user follows in one room and may read, the newest first.
struct RoomThreads<'a> {
    readable: Readable<'a>,
    threads: Vec<FollowedThread>,
}

/// List the threads that you follow in your rooms. Those with unread replies are on the first pages; each page has those with the
/// newest replies first. You follow a thread that you have begun, written in or been mentioned in, until you stop following it.
/// A new mention makes you follow it again. Of more than 1,000 threads, the list has the newest of each room.
#[utoipa::path(get, path = "/v1/threads", tag = "threads", operation_id = "list_followed_threads",
    params(ThreadsQuery), responses((status = 200, body = Items<FollowedThreadView>)))]
async fn mine(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<ThreadsQuery>,
) -> Result<Answer<Items<FollowedThreadView>>, Problem> {
    let invalid = || Problem::field("cursor", "belongs to another list");
    let after = query.cursor.map(|cursor| Place::parse(&cursor).ok_or_else(invalid)).transpose()?;
    let limit = query.limit.unwrap_or(LISTED).clamp(1, LISTED);
    let mut page = summaries(&*rest.store, caller.user).await?;
    page.retain(|thread| Some(thread.place) > after);
    page.sort_by_key(|thread| thread.place);
    let next = (page.len() > limit).then(|| page[limit - 1].place.cursor());
    page.truncate(limit);
    let mut items = views(page).await?;
    items.sort_by_key(|thread| Reverse((thread.last.entry.at, thread.room, thread.last.entry.seq)));
    Ok(Answer(Items { items, next }))
}

/// The threads with replies that a user follows. Who has left a room keeps following its threads, in case they come back.
async fn summaries(store: &dyn Store, user: UserId) -> Result<Vec<Summary<'_>>, StoreError> {
    let mut lookups = Vec::new();
    for room in store.rooms_with_threads(user).await? {
        lookups.push(followed_in(store, user, room));
    }
    let rooms: Vec<_> = stream::iter(lookups).buffered(CONCURRENT).try_collect().await?;
    let rooms: Vec<_> = rooms.into_iter().flatten().collect();
    let share = fair_share(rooms.iter().map(|room| room.threads.len()).collect());
    let mut lookups = Vec::new();
    for mut room in rooms {
        room.threads.truncate(share);
        lookups.push(summarise(store, room));
    }
    stream::iter(lookups).buffered(CONCURRENT).try_concat().await
}

async fn followed_in(
    store: &dyn Store,
    user: UserId,
    room: RoomId,
) -> Result<Option<RoomThreads<'_>>, StoreError> {
    let mut threads = store.threads_in(user, room).await?;
    threads.retain(|thread| thread.following == Some(true));
    if threads.is_empty() {
        return Ok(None);
    }
    let Some(readable) = Readable::if_any(store, user, ReadAs::Member, room).await? else { return Ok(None) };
    threads.retain(|thread| readable.contains(thread.root));
    Ok(Some(RoomThreads { readable, threads }))
}

/// How many threads each room may have, so that all have at most [`MAX_FOLLOWED`] and no room takes the place of others.
fn fair_share(mut counts: Vec<usize>) -> usize {
    counts.sort_unstable();
    let mut left = MAX_FOLLOWED;
    for (place, count) in counts.iter().enumerate() {
        let share = left / (counts.len() - place);
        if *count > share {
            return share;
        }
        left -= count;
    }
    MAX_FOLLOWED
}

async fn summarise<'a>(store: &dyn Store, room: RoomThreads<'a>) -> Result<Vec<Summary<'a>>, StoreError> {
    let RoomThreads { readable, threads } = room;
    let room = readable.room();
    let marks: HashMap<Seq, Seq> = threads.iter().map(|thread| (thread.root, thread.read)).collect();
    let read = |thread: FollowedThread| store.thread_entries(room, thread.root, thread.root, COUNTED);
    let mut replies: Vec<ThreadEntry> =
        stream::iter(threads).map(read).buffered(CONCURRENT).try_concat().await?;
    replies.retain(|reply| readable.contains(reply.seq));
    let replies = threads::without_deleted(store, room, replies).await?;
    let threads: Vec<&[ThreadEntry]> = replies.chunk_by(|one, next| one.root == next.root).collect();
    let lasts: Vec<Seq> = threads.iter().filter_map(|thread| Some(thread.last()?.seq)).collect();
    let times: HashMap<Seq, Millis> =
        readable.rows(&lasts).await?.iter().map(|row| (row.seq, row.at)).collect();
    let summary = |thread: &[ThreadEntry]| {
        let ThreadEntry { root, seq: last } = *thread.last()?;
        let read = *marks.get(&root)?;
        let unread = thread.iter().filter(|reply| reply.seq > read).count() as u64;
        let place = Place { is_read: unread == 0, last_at: Reverse(*times.get(&last)?), room, root };
        Some(Summary { readable, place, replies: thread.len() as u64, unread, last, read })
    };
    Ok(threads.into_iter().filter_map(summary).collect())
}

async fn views(mut page: Vec<Summary<'_>>) -> Result<Vec<FollowedThreadView>, StoreError> {
    page.sort_by_key(|thread| thread.place.room);
    let rooms: Vec<_> =
        page.chunk_by(|one, next| one.place.room == next.place.room).map(views_in_room).collect();
    stream::iter(rooms).buffered(CONCURRENT).try_concat().await
}

async fn views_in_room(threads: &[Summary<'_>]) -> Result<Vec<FollowedThreadView>, StoreError> {
    let Some(first) = threads.first() else { return Ok(Vec::new()) };
    let seqs: Vec<Seq> = threads.iter().flat_map(|thread| [thread.place.root, thread.last]).collect();
    let messages = first.readable.messages(&seqs).await?;
    let message = |seq: Seq| messages.iter().find(|message| message.entry.seq == seq).cloned();
    let view = |thread: &Summary<'_>| {
        let Summary { place, replies, unread, last, read, .. } = *thread;
        let (root, last) = (message(place.root)?, message(last)?);
        Some(FollowedThreadView { room: place.room, root, replies, unread, last, read_seq: read })
    };
    Ok(threads.iter().filter_map(view).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_room_with_many_threads_gets_what_the_others_leave() {
        assert_eq!(fair_share(vec![3, 400]), MAX_FOLLOWED);
        assert_eq!(fair_share(vec![1_000, 3, 7]), 990);
        assert_eq!(fair_share(vec![900, 900, 10]), 495);
    }
}
