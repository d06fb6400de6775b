//! The list of the threads that a user follows.

use axum::{Json as Answer, extract::State};
use operations::{
    SignedIn,
    messages::followed_threads::{ListedThread, ThreadFilter},
};
use protocol::{RoomId, Seq, current::CurrentMessage};
use serde::{Deserialize, Serialize};
use store::{Listing, rules::programs::bots::Scope};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::Query,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default().add(
        route!(mine),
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
    /// `true`: only threads with unread replies.
    unread: Option<bool>,
    /// Only the threads of this room.
    #[param(value_type = Option<String>)]
    room: Option<RoomId>,
    /// With `room`: only the thread that begins with this message.
    root: Option<Seq>,
}

/// A page of your threads.
#[derive(Serialize, ToSchema)]
struct FollowedThreadPage {
    /// In the list's order.
    items: Vec<FollowedThreadView>,
    /// The `cursor` of the next page; null on the last one.
    next: Option<String>,
    /// Whether you have so many threads that the list may lack older ones. The filters find more. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    truncated: bool,
}

/// A thread that you follow.
#[derive(Serialize, ToSchema)]
#[schema(as = FollowedThread)]
pub(crate) struct FollowedThreadView {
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
    /// The unread replies that mention you by name and that only the thread shows. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    mention_seqs: Vec<Seq>,
    /// The newest reply, as it is now.
    #[schema(value_type = schema::Entry)]
    last: CurrentMessage,
    /// The last reply that you have read; 0 if none.
    read_seq: Seq,
}

impl From<ListedThread> for FollowedThreadView {
    fn from(
        ListedThread { room, root, replies, unread, mention_seqs, last, read_seq }: ListedThread,
    ) -> Self {
        Self { room, root, replies, unread, mention_seqs, last, read_seq }
    }
}

/// List the threads that you follow in your rooms. Those with unread replies are on the first pages; each page has those with the
/// newest replies first. You follow a thread that you have begun, written in or been mentioned in, until you stop following it.
/// A new mention makes you follow it again. Of more than 1,000 threads, the list has the newest of each room.
#[utoipa::path(get, path = "/v1/threads", tag = "threads", operation_id = "list_followed_threads",
    params(ThreadsQuery), responses((status = 200, body = FollowedThreadPage)))]
async fn mine(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<ThreadsQuery>,
) -> Result<Answer<FollowedThreadPage>, Problem> {
    let ThreadsQuery { limit, cursor, unread, room, root } = query;
    let filter = ThreadFilter { only_unread: unread == Some(true), room, root };
    let (Listing { items, next }, truncated) =
        rest.messages.followed_threads(caller.user, filter, cursor.as_deref(), limit).await?;
    Ok(Answer(FollowedThreadPage { items: items.into_iter().map(Into::into).collect(), next, truncated }))
}
