//! Threads: replies to a message that are read beside the room.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, messages::threads::ThreadPart};
use protocol::{RoomId, Seq, current::CurrentMessage, limits};
use serde::{Deserialize, Serialize};
use store::{rules::programs::bots::Scope, traits::threads::ThreadEntry};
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
    Ok(Answer(All { items: sizes(&rest.messages.replies_to(caller.user, room, from..=to).await?) }))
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
    let found = rest.messages.thread(caller.user, room, seq, page.after.unwrap_or(0), page_size(page.limit));
    let ThreadPart { root, entries, replies, mine, next } = found.await?;
    Ok(Answer(Thread {
        root,
        entries,
        replies,
        following: mine.following == Some(true),
        read_seq: mine.read,
        next,
    }))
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
    rest.messages.change_thread(caller.user, room, seq, following, read).await?;
    Ok(StatusCode::NO_CONTENT)
}
