//! The list of the threads that a user follows.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap, HashSet},
};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{
    Millis, RoomId, Seq, UserId, current::CurrentMessage, limits::MAX_COUNTER, mentions::Mentions,
    threads::ThreadReply,
};
use store::{
    Listing, Store, StoreError,
    rules::{
        notifications::inbox,
        read_marks::{exclusions::Exclusions, unread::erased},
        reading::{
            readable::Readable, reader::ReadAs, thread_readers::without_deleted, timeline::thread_replies,
        },
    },
    traits::{
        log::Row,
        paging::MAX_EXAMINED,
        threads::{FollowedThread, MAX_FOLLOWED, ThreadEntry},
    },
};
use tokio::sync::OnceCell;

use crate::{error::Error, messages::Messages};

/// The maximum number of threads in a page.
const LISTED: usize = 100;
/// Rooms, and threads of each, that are read from the store at the same time.
const CONCURRENT: usize = 4;
/// Threads that begin within such a part of the log are read together. It divides a bucket of the log.
const NEIGHBOURS: Seq = 256;
/// So many of a thread's newest unread replies are read, because the user's own scheduled ones don't count.
const CHECKED_FOR_OWN: usize = 10;

/// Which of a user's threads to list.
#[derive(Clone, Copy)]
pub struct ThreadFilter {
    /// Only those with unread replies.
    pub only_unread: bool,
    /// Only those of this room.
    pub room: Option<RoomId>,
    /// Only the thread of this message, which needs `room`.
    pub root: Option<Seq>,
}

/// A thread that a user follows.
pub struct ListedThread {
    /// Its room.
    pub room: RoomId,
    /// Its first message.
    pub root: CurrentMessage,
    /// How many replies it has.
    pub replies: u64,
    /// How many of them are unread.
    pub unread: u64,
    /// The unread replies that mention the user by name and that only the thread shows, in order.
    pub mention_seqs: Vec<Seq>,
    /// The newest reply.
    pub last: CurrentMessage,
    /// The user's read mark in it.
    pub read_seq: Seq,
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
struct Summary<'a> {
    readable: Readable<'a>,
    place: Place,
    replies: u64,
    unread: u64,
    mention_seqs: Vec<Seq>,
    last: Seq,
    read: Seq,
}

/// The threads that a user follows in one room and may read, the newest first.
struct RoomThreads<'a> {
    readable: Readable<'a>,
    threads: Vec<FollowedThread>,
    /// Whether the store may have left out older ones.
    has_older: bool,
}

impl Messages {
    /// A page of the threads that a user follows, and whether the list leaves out older ones.
    pub async fn followed_threads(
        &self,
        user: UserId,
        filter: ThreadFilter,
        cursor: Option<&str>,
        limit: Option<usize>,
    ) -> Result<(Listing<ListedThread>, bool), Error> {
        let invalid = || Error::field("cursor", "belongs to another list");
        let after = cursor.map(|cursor| Place::parse(cursor).ok_or_else(invalid)).transpose()?;
        let limit = limit.unwrap_or(LISTED).clamp(1, LISTED);
        if filter.root.is_some_and(|root| filter.room.is_none() || root > MAX_COUNTER) {
            return Err(Error::field("root", "a message of the room in `room`"));
        }
        let (mut page, truncated) = summaries(&*self.store, user, filter, self.clock.now()).await?;
        page.retain(|thread| Some(thread.place) > after && (thread.unread > 0 || !filter.only_unread));
        page.sort_by_key(|thread| thread.place);
        let next = (page.len() > limit).then(|| page[limit - 1].place.cursor());
        page.truncate(limit);
        let mut items = views(page).await?;
        items.sort_by_key(|thread| Reverse((thread.last.entry.at, thread.room, thread.last.entry.seq)));
        Ok((Listing { items, next }, truncated))
    }
}

/// The threads with replies that a user follows, and whether some are left out. Who has left a room keeps following its threads, in
/// case they come back.
async fn summaries<'a>(
    store: &'a dyn Store,
    user: UserId,
    filter: ThreadFilter,
    now: Millis,
) -> Result<(Vec<Summary<'a>>, bool), StoreError> {
    let stored = match (filter.room, filter.root) {
        (Some(room), Some(root)) => vec![vec![store.thread_of(user, room, root).await?]],
        (Some(room), None) => vec![store.threads_in(user, room).await?],
        (None, _) => threads_by_room(store, user).await?,
    };
    let has_more_rooms = stored.len() >= MAX_EXAMINED;
    let lookups: Vec<_> = stored.into_iter().map(|threads| followed(store, user, threads, filter)).collect();
    let rooms: Vec<_> = stream::iter(lookups).buffered(CONCURRENT).try_collect().await?;
    let rooms: Vec<_> = rooms.into_iter().flatten().collect();
    let share = fair_share(rooms.iter().map(|room| room.threads.len()).collect());
    let is_truncated =
        has_more_rooms || rooms.iter().any(|room| room.has_older || room.threads.len() > share);
    if rooms.is_empty() {
        return Ok((Vec::new(), is_truncated));
    }
    let (exclusions, recorded, mut lookups) =
        (Exclusions::load(store, user, now).await?, OnceCell::new(), Vec::new());
    let recorded = || recorded.get_or_try_init(|| inbox::newest_recorded(store, user, now));
    for mut room in rooms {
        room.threads.truncate(share);
        lookups.push(summarise(store, user, &exclusions, recorded(), room));
    }
    Ok((stream::iter(lookups).buffered(CONCURRENT).try_concat().await?, is_truncated))
}

/// [`store::Threads::threads_in`] each of the first [`MAX_EXAMINED`] rooms that have any.
async fn threads_by_room(store: &dyn Store, user: UserId) -> Result<Vec<Vec<FollowedThread>>, StoreError> {
    let (mut rooms, mut after) = (Vec::new(), None);
    while rooms.len() < MAX_EXAMINED {
        let part = store.threads_after(user, after).await?;
        // A full part may end within its last room.
        after = part.get(MAX_FOLLOWED - 1).map(|last| last.room);
        let whole =
            part.chunk_by(|one, next| one.room == next.room).filter(|threads| Some(threads[0].room) != after);
        rooms.extend(whole.map(|threads| threads.iter().rev().copied().collect()));
        let Some(cut) = after else { break };
        rooms.push(store.threads_in(user, cut).await?);
    }
    rooms.truncate(MAX_EXAMINED);
    Ok(rooms)
}

/// `threads` are those of one room, the newest first.
async fn followed<'a>(
    store: &'a dyn Store,
    user: UserId,
    mut threads: Vec<FollowedThread>,
    filter: ThreadFilter,
) -> Result<Option<RoomThreads<'a>>, StoreError> {
    let Some(room) = threads.first().map(|thread| thread.room) else { return Ok(None) };
    let has_older = threads.len() >= MAX_FOLLOWED;
    threads.retain(|thread| thread.following == Some(true));
    if filter.only_unread {
        // Most rooms have no unread thread, and need no further read.
        let newest: HashMap<Seq, Seq> =
            replies_in(store, &threads).await?.iter().map(|reply| (reply.root, reply.seq)).collect();
        threads.retain(|thread| newest.get(&thread.root).is_some_and(|seq| *seq > thread.read));
    }
    if threads.is_empty() && !has_older {
        return Ok(None);
    }
    let Some(readable) = Readable::if_any(store, user, ReadAs::Member, room).await? else { return Ok(None) };
    threads.retain(|thread| readable.contains(thread.root));
    Ok(Some(RoomThreads { readable, threads, has_older }))
}

/// The replies in threads of one room, which are given newest first. Those of each thread are together and in order.
async fn replies_in(store: &dyn Store, threads: &[FollowedThread]) -> Result<Vec<ThreadEntry>, StoreError> {
    let part = |thread: &FollowedThread| thread.root.saturating_sub(1) / NEIGHBOURS;
    let reads: Vec<_> = threads
        .chunk_by(|one, next| part(one) == part(next))
        .map(|near| replies_in_neighbours(store, near))
        .collect();
    stream::iter(reads).buffered(CONCURRENT).try_concat().await
}

async fn replies_in_neighbours(
    store: &dyn Store,
    threads: &[FollowedThread],
) -> Result<Vec<ThreadEntry>, StoreError> {
    let Some((newest, oldest)) = threads.first().zip(threads.last()) else { return Ok(Vec::new()) };
    let mut replies = thread_replies(store, newest.room, oldest.root, newest.root).await?;
    replies.retain(|reply| threads.iter().any(|thread| thread.root == reply.root));
    Ok(replies)
}

/// How many threads each room may have, so that all have at most [`MAX_FOLLOWED`] and no room takes the place of others. At least one.
fn fair_share(mut counts: Vec<usize>) -> usize {
    counts.sort_unstable();
    let mut left = MAX_FOLLOWED;
    for (place, count) in counts.iter().enumerate() {
        let share = left / (counts.len() - place);
        if *count > share {
            return share.max(1);
        }
        left -= count;
    }
    MAX_FOLLOWED
}

/// `recorded`: the entries in the user's inbox, which are read only if they are awaited.
async fn summarise<'a>(
    store: &dyn Store,
    user: UserId,
    exclusions: &Exclusions,
    recorded: impl Future<Output = Result<&HashSet<(RoomId, Seq)>, StoreError>>,
    room: RoomThreads<'a>,
) -> Result<Vec<Summary<'a>>, StoreError> {
    let RoomThreads { readable, threads, .. } = room;
    let room = readable.room();
    let marks: HashMap<Seq, Seq> = threads.iter().map(|thread| (thread.root, thread.read)).collect();
    let mut replies = replies_in(store, &threads).await?;
    replies.retain(|reply| readable.contains(reply.seq));
    let mut replies = without_deleted(store, room, replies).await?;
    let is_new = |reply: &&ThreadEntry| marks.get(&reply.root).is_some_and(|read| reply.seq > *read);
    if !exclusions.blocked().is_empty() {
        let hidden = of_blocked(&readable, exclusions, &replies, |reply| is_new(&reply)).await?;
        replies.retain(|reply| !hidden.contains(&reply.seq));
    }
    let first_new = replies.iter().filter(is_new).map(|reply| reply.seq).min();
    let mut never_unread = match first_new {
        Some(seq) => erased::after(store, room, seq - 1).await?,
        None => BTreeSet::new(),
    };
    let threads: Vec<&[ThreadEntry]> = replies.chunk_by(|one, next| one.root == next.root).collect();
    // Only an imported thread can have imported replies, so its root says whether the replies before the last have to be read.
    let earlier: Vec<&ThreadEntry> =
        threads.iter().flat_map(|thread| thread.iter().rev().skip(1)).filter(is_new).collect();
    let lasts = threads.iter().filter_map(|thread| Some(thread.last()?.seq));
    let newest = threads.iter().flat_map(|thread| thread.iter().rev().take(CHECKED_FOR_OWN)).filter(is_new);
    let seqs = lasts.chain(earlier.iter().map(|reply| reply.root)).chain(newest.map(|reply| reply.seq));
    let mut seqs = BTreeSet::from_iter(seqs);
    let unexamined = Vec::from_iter(earlier.iter().map(|reply| reply.seq).filter(|seq| !seqs.contains(seq)));
    if !unexamined.is_empty() {
        let recorded = recorded.await?;
        seqs.extend(unexamined.into_iter().filter(|seq| recorded.contains(&(room, *seq))));
    }
    let rows = readable.rows(&Vec::from_iter(seqs)).await?;
    let mentions =
        BTreeSet::from_iter(rows.iter().filter(|row| mentions_in_thread(row, user)).map(|row| row.seq));
    never_unread.extend(rows.iter().filter(|row| row.from == user).map(|row| row.seq));
    let imported =
        |rows: &[Row]| BTreeSet::from_iter(rows.iter().filter(|row| row.is_imported()).map(|row| row.seq));
    let known = imported(&rows);
    let unclear =
        Vec::from_iter(earlier.iter().filter(|reply| known.contains(&reply.root)).map(|reply| reply.seq));
    for seqs in unclear.chunks(LISTED) {
        never_unread.extend(imported(&readable.rows(seqs).await?));
    }
    never_unread.extend(known);
    never_unread.extend(exclusions.done_after(room, 0));
    let times: HashMap<Seq, Millis> = rows.iter().map(|row| (row.seq, row.at)).collect();
    let summary = |thread: &[ThreadEntry]| {
        let ThreadEntry { root, seq: last } = *thread.last()?;
        let read = *marks.get(&root)?;
        let news =
            thread.iter().map(|reply| reply.seq).filter(|seq| *seq > read && !never_unread.contains(seq));
        let (unread, mention_seqs) =
            (news.clone().count() as u64, news.filter(|seq| mentions.contains(seq)).collect());
        let place = Place { is_read: unread == 0, last_at: Reverse(*times.get(&last)?), room, root };
        Some(Summary { readable, place, replies: thread.len() as u64, unread, mention_seqs, last, read })
    };
    Ok(threads.into_iter().filter_map(summary).collect())
}

fn mentions_in_thread(row: &Row, user: UserId) -> bool {
    row.body.as_ref().is_some_and(|body| {
        ThreadReply::of(&row.kind, row.target, body).is_some_and(|reply| !reply.also_in_room)
            && Mentions::of(&row.kind, body).is_some_and(|all| all.users.contains(&user))
    })
}

/// The replies of blocked users among the unread ones and the newest of each thread.
async fn of_blocked(
    readable: &Readable<'_>,
    exclusions: &Exclusions,
    replies: &[ThreadEntry],
    is_unread: impl Fn(&ThreadEntry) -> bool,
) -> Result<BTreeSet<Seq>, StoreError> {
    let mut hidden = BTreeSet::new();
    // Each thread is read from its end, until a reply is both read and shown.
    let mut open = Vec::from_iter(replies.chunk_by(|one, next| one.root == next.root));
    while !open.is_empty() {
        let mut seqs = Vec::new();
        for thread in &open {
            let unread = thread.iter().filter(|reply| is_unread(reply)).count();
            seqs.extend(
                thread.iter().rev().take(unread.clamp(CHECKED_FOR_OWN, LISTED)).map(|reply| reply.seq),
            );
        }
        for seqs in seqs.chunks(LISTED) {
            let rows = readable.rows(seqs).await?;
            hidden.extend(rows.iter().filter(|row| exclusions.blocks(row.from)).map(|row| row.seq));
        }
        let examined = BTreeSet::from_iter(seqs);
        open.retain_mut(|thread| {
            let (rest, end) = thread.split_at(thread.partition_point(|reply| !examined.contains(&reply.seq)));
            *thread = rest;
            rest.last()
                .is_some_and(|next| is_unread(next) || end.iter().all(|reply| hidden.contains(&reply.seq)))
        });
    }
    Ok(hidden)
}

async fn views(mut page: Vec<Summary<'_>>) -> Result<Vec<ListedThread>, StoreError> {
    page.sort_by_key(|thread| thread.place.room);
    let rooms: Vec<_> =
        page.chunk_by(|one, next| one.place.room == next.place.room).map(views_in_room).collect();
    stream::iter(rooms).buffered(CONCURRENT).try_concat().await
}

async fn views_in_room(threads: &[Summary<'_>]) -> Result<Vec<ListedThread>, StoreError> {
    let Some(first) = threads.first() else { return Ok(Vec::new()) };
    let seqs: Vec<Seq> = threads.iter().flat_map(|thread| [thread.place.root, thread.last]).collect();
    let messages = first.readable.messages(&seqs).await?;
    let message = |seq: Seq| messages.iter().find(|message| message.entry.seq == seq).cloned();
    let view = |thread: &Summary<'_>| {
        let Summary { place, replies, unread, last, read, .. } = *thread;
        let (root, last) = (message(place.root)?, message(last)?);
        Some(ListedThread {
            room: place.room,
            root,
            replies,
            unread,
            mention_seqs: thread.mention_seqs.clone(),
            last,
            read_seq: read,
        })
    };
    Ok(threads.iter().filter_map(view).collect())
}

#[cfg(test)]
mod tests {
    use store::{Threads, drivers::memory::MemoryStore};

    use super::*;

    #[tokio::test]
    async fn a_room_that_does_not_fit_into_one_read_has_its_newest_threads_and_hides_no_other() {
        let (store, user, most) = (MemoryStore::new(), UserId::from_u128(1), MAX_FOLLOWED as Seq);
        for (room, threads) in [(1, 2), (2, most + 5), (3, 1)] {
            for root in 1..=threads {
                store.follow_thread(user, RoomId::from_u128(room), root, true, 0).await.unwrap();
            }
        }
        let rooms = threads_by_room(&store, user).await.unwrap();
        let found = rooms.iter().map(|threads| (threads[0].room.as_u128(), threads[0].root, threads.len()));
        assert_eq!(Vec::from_iter(found), [(1, 2, 2), (2, most + 5, MAX_FOLLOWED), (3, 1, 1)]);
    }

    #[test]
    fn a_room_with_many_threads_gets_what_the_others_leave() {
        assert_eq!(fair_share(vec![3, 400]), MAX_FOLLOWED);
        assert_eq!(fair_share(vec![1_000, 3, 7]), 990);
        assert_eq!(fair_share(vec![900, 900, 10]), 495);
        assert_eq!(fair_share(vec![2; 1_001]), 1);
    }
}
