//! The caller's inbox.

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{RoomId, current::CurrentMessage};
use serde::Serialize;
use store::rules::notifications::inbox::{self, InboxItem, Reason};
use utoipa::ToSchema;

use crate::rest::{
    context::{Rest, Routes},
    extract::Query,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{Items, PageQuery, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(list), Access::of(Permission::SignedIn).for_restricted().compressed())
}

/// Why an entry is in your inbox. A reply that also mentions you is a `reply`.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum InboxKind {
    Mention,
    Reply,
    Reaction,
}

/// An entry in your inbox.
#[derive(Serialize, ToSchema)]
#[schema(as = InboxItem)]
struct InboxItemView {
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
    /// Whether the entry is after your read mark in its room or thread. Older servers leave it out.
    #[schema(required = false)]
    unread: bool,
}

impl From<InboxItem> for InboxItemView {
    fn from(item: InboxItem) -> Self {
        let kind = match item.reason {
            Reason::Mention => InboxKind::Mention,
            Reason::Reply => InboxKind::Reply,
            Reason::Reaction => InboxKind::Reaction,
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
    let page =
        inbox::page(&*rest.store, caller.user, after, page_size(query.limit), rest.clock.now()).await?;
    let items = page.items.into_iter().map(Into::into).collect();
    Ok(Answer(Items { items, next: page.next.map(|place| format!("{place:x}")) }))
}
