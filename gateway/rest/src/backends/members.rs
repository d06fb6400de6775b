//! The members of a backend's rooms, and bans.

use axum::{Json as Answer, extract::State};
use futures_util::future::try_join_all;
use http::StatusCode;
use operations::backends::BackendCaller;
use protocol::{UserId, entry::Role};
use serde::{Deserialize, Serialize};
use store::{
    Store, StoreError,
    rules::programs::{
        backends::{Backend, KeyScope, UserDetails, is_system_user},
        staff::{Staff, Standing},
    },
    traits::members::{MemberRecord, MemberState},
};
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

/// Members of one page.
const PAGE: usize = 100;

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
    let room = rest.directory.named_room(caller.room(&room)).await?.room;
    let mut page = rest.store.members(room, Some(MemberState::Joined), query.cursor.as_deref(), PAGE).await?;
    page.items.retain(|member| !is_system_user(member.user));
    let items = try_join_all(page.items.iter().map(|member| describe(&*rest.store, &caller, member))).await?;
    Ok(Answer(Items { items, next: page.next }))
}

async fn describe(
    store: &dyn Store,
    backend: &Backend,
    member: &MemberRecord,
) -> Result<BackendMember, StoreError> {
    let staff = Staff::account_for(store, backend.id, member.user).await?;
    Ok(BackendMember {
        user: backend.subject_of(store, member.user).await?,
        disabled: Staff::standing(store, backend.id, member.user).await? == Standing::Absent,
        bot: UserDetails::of(store, member.user).await?.is_bot,
        staff: staff.map(|account| account.shown_name()),
        user_id: member.user,
        role: member.role,
    })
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
