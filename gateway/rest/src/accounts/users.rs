//! Other users: profiles, search and blocking.

use axum::{Json as Answer, extract::State};
use futures_util::{StreamExt, TryStreamExt, stream};
use http::StatusCode;
use operations::SignedIn;
use protocol::UserId;
use serde::Deserialize;
use store::rules::programs::bots::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{All, Items, Profile, RoomView, page_size},
};

/// The maximum number of ids in one query.
const QUERY_IDS: usize = 100;
/// Profiles whose details are read from the store at the same time.
const CONCURRENT: usize = 8;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(find), Access::of(Permission::SignedIn).for_bots(&[]).compressed())
        .add(route!(query), Access::of(Permission::SignedIn).for_restricted().for_bots(&[]).compressed())
        .add(route!(show), Access::of(Permission::SignedIn).for_restricted().for_bots(&[]))
        .add(
            route!(shared),
            Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]).in_all_rooms(),
        )
        .add(route!(blocks), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(block), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(unblock), Access::of(Permission::SignedIn).for_restricted())
}

/// Which users to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct UserSearch {
    /// Only users whose name, or a word in whose display name, begins with this. Case and accents make no difference. Default:
    /// all.
    prefix: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// The users whose profiles are wanted.
#[derive(Deserialize, ToSchema)]
struct UserIds {
    /// At most 100 user ids.
    #[schema(value_type = Vec<String>)]
    ids: Vec<UserId>,
    /// Whether the profiles also have `title` and `time_zone`. Default: no.
    details: Option<bool>,
}

/// List users, or find them by the beginning of their name or of a word in their display name.
#[utoipa::path(get, path = "/v1/users", tag = "users", operation_id = "list_users",
    params(UserSearch), responses((status = 200, body = Items<Profile>)))]
async fn find(
    State(rest): State<Rest>,
    Query(query): Query<UserSearch>,
) -> Result<Answer<Items<Profile>>, Problem> {
    let prefix = query.prefix.unwrap_or_default();
    let found = rest.people.find(&prefix, query.cursor.as_deref(), page_size(query.limit)).await?;
    Ok(Answer(Items { items: found.items.into_iter().map(Profile::from).collect(), next: found.next }))
}

/// Get many profiles at once. Users who don't exist are left out, and so are those whom you may not see.
#[utoipa::path(post, path = "/v1/users/query", tag = "users", operation_id = "get_users",
    request_body = UserIds, responses((status = 200, body = All<Profile>)))]
async fn query(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(query): Json<UserIds>,
) -> Result<Answer<All<Profile>>, Problem> {
    if query.ids.len() > QUERY_IDS {
        return Err(Problem::field("ids", "at most 100 ids"));
    }
    let mut items = rest.profiles(&rest.people.known_among(caller, query.ids).await?).await?;
    if query.details == Some(true) {
        let reads: Vec<_> = items.into_iter().map(|profile| rest.with_details(profile)).collect();
        items = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
    }
    Ok(Answer(All { items }))
}

/// Get a user's profile.
#[utoipa::path(get, path = "/v1/users/{user}", tag = "users", operation_id = "get_user",
    params(("user" = String, Path)), responses((status = 200, body = Profile)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<Answer<Profile>, Problem> {
    let profile = rest.profiles.as_seen_by_others(rest.people.known_user(caller, user).await?).await?.into();
    Ok(Answer(rest.with_details(profile).await?))
}

/// List the rooms that both of you are members of, without direct rooms.
#[utoipa::path(get, path = "/v1/users/{user}/rooms", tag = "users", operation_id = "list_shared_rooms",
    params(("user" = String, Path)), responses((status = 200, body = All<RoomView>)))]
async fn shared(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<Answer<All<RoomView>>, Problem> {
    let rooms = rest.people.shared_rooms(caller.user, user).await?;
    Ok(Answer(All { items: rooms.into_iter().map(RoomView::from).collect() }))
}

/// List the users you have blocked.
#[utoipa::path(get, path = "/v1/me/blocks", tag = "users", operation_id = "list_blocked_users",
    responses((status = 200, body = All<Profile>)))]
async fn blocks(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<Profile>>, Problem> {
    let blocked = rest.people.blocked_by(caller.user).await?;
    Ok(Answer(All { items: blocked.into_iter().map(Profile::from).collect() }))
}

/// Block a user: they can't write to you in a direct room, and can't invite you to rooms. Neither of you sees any more
/// whether the other one is online.
#[utoipa::path(put, path = "/v1/me/blocks/{user}", tag = "users", operation_id = "block_user",
    params(("user" = String, Path)), responses((status = 204)))]
async fn block(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(other): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.people.block(caller, other).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unblock a user.
#[utoipa::path(delete, path = "/v1/me/blocks/{user}", tag = "users", operation_id = "unblock_user",
    params(("user" = String, Path)), responses((status = 204)))]
async fn unblock(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(other): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.people.unblock(caller.user, other).await?;
    Ok(StatusCode::NO_CONTENT)
}
