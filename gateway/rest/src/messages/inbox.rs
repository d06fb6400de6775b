//! The caller's inbox.

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{RoomId, Seq, current::CurrentMessage, limits::MAX_COUNTER};
use serde::{Deserialize, Serialize};
use store::rules::notifications::inbox::{
    InboxItem, Reason,
    states::{Change, Skipped},
};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, Query, unless_empty},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, Items, PageQuery, page_size},
};

/// Most items that one request names as done, or as unread.
const MAX_NAMED: usize = 100;

pub(super) fn routes() -> Routes {
    let own = Access::of(Permission::SignedIn).for_restricted().compressed();
    Routes::default()
        .add(route!(list), own)
        .add(route!(list_states), own)
        .add(route!(change_states), Access::of(Permission::Member))
}

/// Why an entry is in your inbox. A reply that also mentions you is a `reply`. `message` is any other message whose state you have
/// set, and appears only among the states.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum InboxKind {
    Mention,
    Reply,
    Reaction,
    Message,
}

/// An entry in your inbox.
#[derive(Serialize, ToSchema)]
#[schema(as = InboxItem)]
pub(crate) struct InboxItemView {
    kind: InboxKind,
    /// The id of the room.
    #[schema(value_type = String)]
    room: RoomId,
    /// The message as it is now, or the reaction.
    #[schema(value_type = schema::Entry)]
    entry: CurrentMessage,
    /// Your message that it replies or reacts to, as it is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::Entry>, nullable = false)]
    target: Option<CurrentMessage>,
    /// Whether the item is new. Without a state of its own, it is new if it is after your read mark in its room or thread.
    unread: bool,
}

impl From<InboxItem> for InboxItemView {
    fn from(item: InboxItem) -> Self {
        let kind = match item.reason {
            Reason::Mention => InboxKind::Mention,
            Reason::Reply => InboxKind::Reply,
            Reason::Reaction => InboxKind::Reaction,
            Reason::Message => InboxKind::Message,
        };
        Self { kind, room: item.room, entry: item.entry, target: item.target, unread: item.is_unread }
    }
}

/// List the messages that mention you by name, and the replies and reactions to your messages: those of the last 30 days in your
/// rooms, the newest first. Deleted entries, removed reactions and entries of users whom you block are left out.
#[utoipa::path(get, path = "/v1/inbox", tag = "entries", operation_id = "list_inbox",
    params(PageQuery), responses((status = 200, body = Items<InboxItemView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<PageQuery>,
) -> Result<Answer<Items<InboxItemView>>, Problem> {
    let parse = |cursor: String| {
        u128::from_str_radix(&cursor, 16).map_err(|_| Problem::field("cursor", "belongs to another list"))
    };
    let after = query.cursor.map(parse).transpose()?;
    let page = rest.messages.inbox(caller.user, after, page_size(query.limit)).await?;
    let items = page.items.into_iter().map(Into::into).collect();
    Ok(Answer(Items { items, next: page.next.map(|place| format!("{place:x}")) }))
}

/// Which page of the states.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct StatesQuery {
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// List the inbox items that have a state of their own: those that stay new wherever your read mark is, and those that are done although
/// they are after it. A page may be empty and still have a `next`.
#[utoipa::path(get, path = "/v1/inbox/states", tag = "entries", operation_id = "list_inbox_states",
    params(StatesQuery), responses((status = 200, body = Items<InboxItemView>)))]
async fn list_states(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(StatesQuery { cursor }): Query<StatesQuery>,
) -> Result<Answer<Items<InboxItemView>>, Problem> {
    let parse =
        |cursor: String| cursor.parse().map_err(|_| Problem::field("cursor", "belongs to another list"));
    let page =
        rest.messages.inbox_states(caller.user, cursor.map(parse).transpose()?, |_, _, _| true).await?;
    let items = page.items.into_iter().map(Into::into).collect();
    Ok(Answer(Items { items, next: page.next.map(|room| room.to_string()) }))
}

/// Changes to your inbox items in one room. They apply in the order `done_upto`, `keep`, `done`, `unread`.
#[derive(Deserialize, ToSchema)]
struct InboxChange {
    /// The items up to this entry that were kept new follow your read marks again. Send it when the user marks the room as read.
    done_upto: Option<Seq>,
    /// Entries that your read mark passes although they were not shown.
    #[serde(default, deserialize_with = "unless_empty")]
    keep: Option<SkippedEntries>,
    /// At most 100 items that are done.
    done: Option<Vec<Seq>>,
    /// At most 100 items that are new again.
    unread: Option<Vec<Seq>>,
}

/// The mentions of you or of everybody among these entries, and the replies to you, stay new unless they are done.
#[derive(Deserialize, ToSchema)]
struct SkippedEntries {
    /// The entry before them.
    after: Seq,
    /// The last of them.
    upto: Seq,
    /// The first message of the thread whose replies are meant. Default: what the room's timeline shows.
    thread: Option<Seq>,
}

impl TryFrom<InboxChange> for Change {
    type Error = Problem;

    fn try_from(InboxChange { done_upto, keep, done, unread }: InboxChange) -> Result<Self, Problem> {
        let (done, unread) = (done.unwrap_or_default(), unread.unwrap_or_default());
        for (field, seqs) in [("done", &done), ("unread", &unread)] {
            if seqs.len() > MAX_NAMED {
                return Err(Problem::field(field, "must have at most 100 sequence numbers"));
            }
        }
        if keep.as_ref().is_some_and(|keep| keep.after > keep.upto || keep.upto > MAX_COUNTER) {
            return Err(Problem::field(
                "keep",
                "must have two sequence numbers, and `after` must not exceed `upto`",
            ));
        }
        let keep = keep.map(|SkippedEntries { after, upto, thread }| Skipped { after, upto, thread });
        Ok(Self { done_upto, keep, done, unread })
    }
}

/// Set the states of your inbox items in a room, without moving a read mark. Returns all of the room's items that have a state: the newest
/// 500, each for 30 days. Entries that are deleted, your own, or not in a durable room get none. Each change sends `changed` with
/// `preferences` to your connections.
#[utoipa::path(patch, path = "/v1/rooms/{room}/inbox", tag = "entries", operation_id = "change_inbox_states",
    params(("room" = String, Path)), request_body = InboxChange, responses((status = 200, body = All<InboxItemView>)))]
async fn change_states(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(change): Json<InboxChange>,
) -> Result<Answer<All<InboxItemView>>, Problem> {
    let items = rest.messages.change_inbox_states(caller.user, room, &change.try_into()?).await?;
    Ok(Answer(All { items: items.into_iter().map(Into::into).collect() }))
}
