//! A user's rooms by their latest activity.

use std::collections::BTreeSet;

use axum::{
    Json as Answer,
    extract::{RawQuery, State},
};
use operations::{
    SignedIn,
    room_lists::recent::{RecentPage, RecentQuery},
};
use protocol::{RoomId, server::Totals};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::Query,
    problem::Problem,
    routes::{Access, Permission, route},
    views::{MyRoom, page_size},
};

/// The maximum number of rooms in `ids`.
const MAX_IDS: usize = 100;

pub(super) fn routes() -> Routes {
    Routes::default().add(
        route!(list),
        Access::of(Permission::SignedIn).for_restricted().for_bots(&[Scope::Read]).compressed(),
    )
}

/// Which of your rooms to list. A room has to pass all filters.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RoomFilter {
    /// Whether the room has unread messages.
    unread: Option<bool>,
    /// Whether an unread message mentions you or everybody in the room.
    mentioned: Option<bool>,
    /// Whether the room is archived.
    archived: Option<bool>,
    /// Whether you are only invited.
    invited: Option<bool>,
    /// Whether it is a direct room or a group conversation.
    direct: Option<bool>,
    /// Whether the room is encrypted.
    encrypted: Option<bool>,
    /// Only rooms with this text in their name, or in the name of another user of the conversation. Case and accents make no difference.
    q: Option<String>,
    /// Only these rooms: at most 100 ids, separated by commas.
    ids: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50, and 100 with `ids`.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// A page of your rooms.
#[derive(Serialize, ToSchema)]
struct RecentRooms {
    /// By the time of the last message, or else of the room's creation; the newest first.
    items: Vec<MyRoom>,
    /// The `cursor` of the next page; null on the last one.
    next: Option<String>,
    /// The sums over all rooms that you have joined, whatever the filters. Absent with `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    totals: Option<RoomTotals>,
    /// The number of rooms that you are invited to. Absent with `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    invitations: Option<u64>,
    /// The number of encrypted rooms that you have joined. Absent with `ids`.
    #[serde(skip_serializing_if = "Option::is_none")]
    encrypted: Option<u64>,
}

/// The sums over your rooms, as in the frame `totals`.
#[derive(Serialize, ToSchema)]
struct RoomTotals {
    /// The number of rooms.
    rooms: u64,
    /// Those of them with unread messages.
    unread_rooms: u64,
    /// The sum of their `unread`.
    unread: u64,
    /// The sum of their `mentions`.
    mentions: u64,
}

/// List the rooms that you are a member of or invited to, by their latest activity. A room that gets a message while you page moves
/// to the first page.
#[utoipa::path(get, path = "/v1/me/rooms", tag = "rooms", operation_id = "list_recent_rooms",
    params(RoomFilter), responses((status = 200, body = RecentRooms)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    RawQuery(query): RawQuery,
    Query(mut filter): Query<RoomFilter>,
) -> Result<Answer<RecentRooms>, Problem> {
    // `Query` takes an empty value for an absent one, but this is an empty list.
    if query.is_some_and(|query| query.split('&').any(|pair| pair == "ids=")) {
        filter.ids.get_or_insert_default();
    }
    let RoomFilter { unread, mentioned, archived, invited, direct, encrypted, .. } = filter;
    let (ids, text) = (filter.ids.as_deref().map(parse_ids).transpose()?, filter.q.as_deref());
    let limit = page_size(filter.limit.or(ids.as_ref().map(|_| MAX_IDS)));
    let query = RecentQuery {
        unread,
        mentioned,
        archived,
        invited,
        direct,
        encrypted,
        text,
        ids,
        limit,
        is_followed: false,
    };
    let RecentPage { rooms: page, next, totals, invitations, encrypted } =
        rest.room_lists.recent(caller, &query, filter.cursor.as_deref()).await?;
    let Totals { rooms, unread_rooms, unread, mentions } = totals;
    Ok(Answer(RecentRooms {
        items: rest.my_rooms(page).await?,
        next,
        totals: filter.ids.is_none().then_some(RoomTotals { rooms, unread_rooms, unread, mentions }),
        invitations: filter.ids.is_none().then_some(invitations),
        encrypted: filter.ids.is_none().then_some(encrypted),
    }))
}

fn parse_ids(ids: &str) -> Result<BTreeSet<RoomId>, Problem> {
    let ids: Option<BTreeSet<RoomId>> = ids.split_terminator(',').map(|id| id.trim().parse().ok()).collect();
    let invalid = || Problem::field("ids", format!("at most {MAX_IDS} ids of rooms, separated by commas"));
    ids.filter(|ids| ids.len() <= MAX_IDS).ok_or_else(invalid)
}
