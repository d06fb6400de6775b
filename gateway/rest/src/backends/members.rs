//! The members of a backend's rooms, and bans.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::backends::{BackendCaller, RoomMember};
use protocol::{UserId, entry::Role};
use serde::{Deserialize, Serialize};
use store::{Listing, rules::programs::backends::KeyScope};
use utoipa::ToSchema;

use super::{ids::PathId, users::CursorQuery};
use crate::{
    context::{Rest, Routes},
    extract::{MaybeJson, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::Items,
};

pub(super) fn routes() -> Routes {
    let access = Access::of(Permission::Backend(KeyScope::Rooms));
    Routes::default()
        .add(route!(list), access)
        .add(route!(put), access)
        .add(route!(remove), access)
        .add(route!(ban), access)
        .add(route!(unban), access)
}

/// A membership.
#[derive(Default, Deserialize, ToSchema)]
struct BackendMemberRequest {
    /// `member` or `admin`. Default: a member keeps their role, and a new one is `member`.
    #[schema(value_type = Option<schema::Role>)]
    role: Option<Role>,
    /// Whether a new member finds the earlier messages unread, and may read all of them. Default: false.
    unread: Option<bool>,
}

/// A member of a backend's room.
#[derive(Serialize, ToSchema)]
struct BackendMember {
    /// Your id for the user; null if the user is erased, or is not one of yours.
    #[schema(required)]
    user: Option<String>,
    /// The user name, if the member is staff.
    #[serde(skip_serializing_if = "Option::is_none")]
    staff: Option<String>,
    /// Whether this agent can't work for you any more: disabled, suspended, erased, or removed from the staff. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    disabled: bool,
    /// Whether the user is a program. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    bot: bool,
    /// The user's id on this server.
    #[schema(value_type = String)]
    user_id: UserId,
    /// The member's role.
    #[schema(value_type = schema::Role)]
    role: Role,
}

/// List the members of a room, without the system. Scope `rooms`.
#[utoipa::path(get, path = "/v1/backend/rooms/{room}/members", tag = "backends", operation_id = "list_backend_members",
    security(("api_key" = [])), params(("room" = String, Path), CursorQuery), responses((status = 200, body = Items<BackendMember>)))]
async fn list(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(room)): Path<PathId>,
    Query(query): Query<CursorQuery>,
) -> Result<Answer<Items<BackendMember>>, Problem> {
    let Listing { items, next } = rest.backends.members(&caller, &room, query.cursor.as_deref()).await?;
    let view = |RoomMember { member, id, staff, is_disabled, is_bot }| BackendMember {
        user: id,
        staff,
        disabled: is_disabled,
        bot: is_bot,
        user_id: member.user,
        role: member.role,
    };
    Ok(Answer(Items { items: items.into_iter().map(view).collect(), next }))
}

/// Make a user a member, who is created if they are new. Scope `rooms`. The answer is `conflict` if the user is banned or erased.
#[utoipa::path(put, path = "/v1/backend/rooms/{room}/members/{user}", tag = "backends", operation_id = "put_backend_member",
    security(("api_key" = [])), params(("room" = String, Path), ("user" = String, Path)),
    request_body = Option<BackendMemberRequest>, responses((status = 204)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(user))): Path<(PathId, PathId)>,
    MaybeJson(request): MaybeJson<BackendMemberRequest>,
) -> Result<StatusCode, Problem> {
    rest.backends.put_member(&caller, &room, &user, request.role, request.unread == Some(true)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Remove a member. Scope `rooms`.
#[utoipa::path(delete, path = "/v1/backend/rooms/{room}/members/{user}", tag = "backends", operation_id = "remove_backend_member",
    security(("api_key" = [])), params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn remove(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(user))): Path<(PathId, PathId)>,
) -> Result<StatusCode, Problem> {
    rest.backends.remove_member(&caller, &room, &user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Ban a user from a room: remove them, and keep them from being added again. Scope `rooms`.
#[utoipa::path(put, path = "/v1/backend/rooms/{room}/bans/{user}", tag = "backends", operation_id = "ban_backend_user",
    security(("api_key" = [])), params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn ban(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(user))): Path<(PathId, PathId)>,
) -> Result<StatusCode, Problem> {
    rest.backends.set_banned(&caller, &room, &user, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lift a ban. Scope `rooms`.
#[utoipa::path(delete, path = "/v1/backend/rooms/{room}/bans/{user}", tag = "backends", operation_id = "unban_backend_user",
    security(("api_key" = [])), params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn unban(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(user))): Path<(PathId, PathId)>,
) -> Result<StatusCode, Problem> {
    rest.backends.set_banned(&caller, &room, &user, false).await?;
    Ok(StatusCode::NO_CONTENT)
}
