//! Threads: replies to a message that are read beside the room.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::SignedIn;
use protocol::{RoomId, Seq, current::CurrentMessage, limits};
use serde::{Deserialize, Serialize};
use store::{
    rules::{
        programs::bots::Scope,
        reading::{
            readable::Readable, reader::ReadAs, thread_readers::without_deleted, timeline::thread_replies,
        },
    },
    traits::threads::{FollowedThread, ThreadEntry},
};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, Query},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, page_size},
};

/// The maximum number of messages whose threads are asked for at once.
const RANGE: Seq = 1_000;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(in_range), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
        .add(route!(show), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
        .add(route!(change), Access::of(Permission::Member).for_bots(&[Scope::Read]))
}

/// How many replies the thread of a message has.
#[derive(Debug, PartialEq, Eq, Serialize, ToSchema)]
struct ThreadSize {
    /// The message.
    root: Seq,
    /// The number of replies.
    replies: u64,
    /// The newest reply.
    last_seq: Seq,
}

/// A thread, with its messages as they are now.
#[derive(Serialize, ToSchema)]
struct Thread {
    /// The message that began it.
    #[schema(value_type = schema::Entry)]
    root: CurrentMessage,
    /// Replies, oldest first. Deleted ones have no body.
    #[schema(value_type = Vec<schema::Entry>)]
    entries: Vec<CurrentMessage>,
    /// The number of all replies that are not deleted.
    replies: u64,
    /// Whether you are told of new ones.
    following: bool,
    /// The last reply that you have read; 0 if none.
    read_seq: Seq,
    /// `after` of the next page; null on the last one.
    next: Option<Seq>,
}

/// A part of the log.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct Range {
    /// The first message.
    from: Seq,
    /// The last message: at most 999 later.
    to: Seq,
}

/// A page of a thread.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ThreadPage {
    /// Only replies after this one.
    after: Option<Seq>,
    /// The maximum number of replies, 1 to 100. Default: 50.
    limit: Option<usize>,
}

/// What changes in how you see a thread. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct ThreadUpdate {
    /// Whether you are told of new replies.
    following: Option<bool>,
    /// You have read all replies up to this sequence number.
    read: Option<Seq>,
}

/// List the threads that begin in a part of the log, with messages that you may read.
#[utoipa::path(get, path = "/v1/rooms/{room}/threads", tag = "threads", operation_id = "list_threads",
    params(("room" = String, Path), Range), responses((status = 200, body = All<ThreadSize>)))]
async fn in_range(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Query(Range { from, to }): Query<Range>,
) -> Result<Answer<All<ThreadSize>>, Problem> {
    if to < from || to - from >= RANGE || to > limits::MAX_COUNTER {
        return Err(Problem::field("to", format!("0 to {} later than from", RANGE - 1)));
    }
    let readable = Readable::if_any(&*rest.store, caller.user, ReadAs::Anybody, room).await?;
    let Some(from) = readable.and_then(|readable| (from..=to).find(|root| readable.contains(*root))) else {
        return Ok(Answer(All { items: Vec::new() }));
    };
    let replies = thread_replies(&*rest.store, room, from, to).await?;
    Ok(Answer(All { items: sizes(&without_deleted(&*rest.store, room, replies).await?) }))
}

fn sizes(replies: &[ThreadEntry]) -> Vec<ThreadSize> {
    let threads = replies.chunk_by(|one, next| one.root == next.root);
    let size = |thread: &[ThreadEntry]| {
        let last = thread.last()?;
        Some(ThreadSize { root: last.root, replies: thread.len() as u64, last_seq: last.seq })
    };
    threads.filter_map(size).collect()
}

/// Read a thread.
#[utoipa::path(get, path = "/v1/rooms/{room}/threads/{seq}", tag = "threads", operation_id = "get_thread",
    params(("room" = String, Path), ("seq" = u64, Path), ThreadPage), responses((status = 200, body = Thread)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(seq): Item<Seq>,
    Query(page): Query<ThreadPage>,
) -> Result<Answer<Thread>, Problem> {
    let root = rest.message(caller.user, room, seq).await?;
    let all = thread_replies(&*rest.store, room, seq, seq).await?;
    let after = page.after.unwrap_or(0);
    let mut wanted: Vec<Seq> = all.iter().map(|reply| reply.seq).filter(|seq| *seq > after).collect();
    let size = page_size(page.limit);
    let has_more = wanted.len() > size;
    wanted.truncate(size);
    let next = wanted.last().copied().filter(|_| has_more);
    let entries = rest.messages(caller.user, room, &wanted).await?;
    let FollowedThread { following, read, .. } = rest.store.thread_of(caller.user, room, seq).await?;
    let replies = without_deleted(&*rest.store, room, all).await?.len() as u64;
    Ok(Answer(Thread { root, entries, replies, following: following.unwrap_or(false), read_seq: read, next }))
}

/// Mark a thread as read, or begin or stop following it. All your devices are told.
#[utoipa::path(put, path = "/v1/rooms/{room}/threads/{seq}", tag = "threads", operation_id = "update_thread",
    params(("room" = String, Path), ("seq" = u64, Path)), request_body = ThreadUpdate, responses((status = 204)))]
async fn change(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(seq): Item<Seq>,
    Json(ThreadUpdate { following, read }): Json<ThreadUpdate>,
) -> Result<StatusCode, Problem> {
    let user = caller.user;
    rest.message(user, room, seq).await?;
    let before = rest.store.thread_of(user, room, seq).await?;
    if before.following.is_none() && before.read == 0 {
        rest.rates.new_threads.take(&rest.quotas.quota_holder(user).await?)?;
    }
    if let Some(following) = following {
        rest.store.follow_thread(user, room, seq, following, rest.clock.now()).await?;
    }
    if let Some(read) = read {
        let newest = thread_replies(&*rest.store, room, seq, seq).await?.last().map_or(0, |last| last.seq);
        let read = read.min(newest);
        rest.store.put_thread_mark(user, room, seq, read).await?;
        rest.users.thread_read(user, room, seq, read);
    }
    Ok(StatusCode::NO_CONTENT)
}
