//! The entries of all rooms of an account, for programs that ask instead of keeping a socket open.

use std::collections::BTreeMap;

use axum::{Json as Answer, extract::State};
use operations::{
    SignedIn,
    bots::feed::{FeedPage, FeedPositions, RoomEntries},
};
use protocol::{Entry, Millis, RoomId, Seq, input};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::Scope;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::MaybeJson,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default().add(
        route!(feed),
        Access::of(Permission::SignedIn).for_restricted().for_bots(&[Scope::Read]).compressed(),
    )
}

/// Where the feed continues.
#[derive(Default, Deserialize, ToSchema)]
struct FeedRequest {
    /// `after` of the previous answer: for each room, the last entry that you have. Other rooms begin with their first one that you
    /// may read.
    #[serde(default, deserialize_with = "input::or_default")]
    #[schema(value_type = Option<BTreeMap<String, u64>>)]
    after: BTreeMap<RoomId, Option<Seq>>,
    /// `checks` of the previous answer: for any of those rooms, `at` of your last entry.
    #[serde(default, deserialize_with = "input::or_default")]
    #[schema(value_type = Option<BTreeMap<String, u64>>)]
    checks: BTreeMap<RoomId, Option<Millis>>,
}

/// New entries of your rooms.
#[derive(Serialize, ToSchema)]
struct Feed {
    /// The rooms that have some.
    items: Vec<FeedRoom>,
    /// Your position in each room, for the next request.
    #[schema(value_type = BTreeMap<String, u64>)]
    after: BTreeMap<RoomId, Seq>,
    /// The check values of these positions, as far as they are known, for the next request.
    #[schema(value_type = BTreeMap<String, u64>)]
    checks: BTreeMap<RoomId, Millis>,
    /// The rooms whose check values show that a restore has lost your last entry. Their positions are 0 again. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Option<Vec<String>>)]
    reset: Vec<RoomId>,
    /// Whether there are more entries already.
    more: bool,
    /// Changes when a backup is restored. Your positions are then invalid: start again without `after`.
    incarnation: u64,
}

/// New entries of one room.
#[derive(Serialize, ToSchema)]
struct FeedRoom {
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    /// In order, without gaps.
    #[schema(value_type = Vec<schema::Entry>)]
    entries: Vec<Entry>,
    /// Entries between your position and these that are gone, or that you may not read.
    #[serde(skip_serializing_if = "Option::is_none")]
    gap: Option<FeedGap>,
}

/// Entries that are left out.
#[derive(Serialize, ToSchema)]
struct FeedGap {
    /// The last entry before them.
    after: Seq,
    /// The last of them.
    upto: Seq,
}

/// Read the entries of all your durable rooms from a position, at most 1,000 rooms.
#[utoipa::path(post, path = "/v1/feed", tag = "bots", operation_id = "read_feed",
    request_body = Option<FeedRequest>, responses((status = 200, body = Feed)))]
async fn feed(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<FeedRequest>,
) -> Result<Answer<Feed>, Problem> {
    let request = FeedPositions { after: request.after, checks: request.checks };
    let FeedPage { items, after, checks, reset, more } = rest.bots.feed(caller, &request).await?;
    let view = |(room, entries, gap): RoomEntries| FeedRoom {
        room,
        entries,
        gap: gap.map(|(after, upto)| FeedGap { after, upto }),
    };
    Ok(Answer(Feed {
        items: items.into_iter().map(view).collect(),
        after,
        checks,
        reset,
        more,
        incarnation: rest.messages.incarnation(),
    }))
}
