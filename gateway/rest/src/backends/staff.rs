//! The staff in a backend's rooms: what its key does with them, and what they do themselves.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, backends::BackendCaller, room_access::RoomAccess};
use protocol::{UserId, entry::Role};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::backends::{BackendId, KeyScope},
    traits::accounts::UserRecord,
};
use utoipa::ToSchema;

use super::ids::PathId;
use crate::{
    context::{Rest, Routes},
    extract::{MaybeJson, Path},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, Profile},
};

pub(super) fn routes() -> Routes {
    let (key, staff) =
        (Access::of(Permission::Backend(KeyScope::Rooms)), Access::of(Permission::Staff).for_guests());
    Routes::default()
        .add(route!(list), key)
        .add(route!(put), key)
        .add(route!(remove), key)
        .add(route!(colleagues), staff)
        .add(route!(bring_in), staff)
}

/// An account that you may add to your rooms.
#[derive(Serialize, ToSchema)]
struct StaffAccount {
    /// Its user name, which events have. An administrator can change it.
    name: String,
    /// The name that customers see.
    display_name: String,
    /// Its id, which never changes.
    #[schema(value_type = String)]
    user_id: UserId,
}

/// The membership of staff.
#[derive(Default, Deserialize, ToSchema)]
struct StaffMemberRequest {
    /// `member`, or `admin`, who can also delete the messages of others and stop their answers. Default: a member keeps their role, and a
    /// new one is `member`.
    #[schema(value_type = Option<schema::Role>)]
    role: Option<Role>,
    /// Whether a new member finds the earlier messages unread, may read all of them, and is notified of the newest. Default: false.
    unread: Option<bool>,
}

/// List your staff, without those who can't sign in. Scope `rooms`.
#[utoipa::path(get, path = "/v1/backend/staff", tag = "backends", operation_id = "list_backend_staff",
    security(("api_key" = [])), responses((status = 200, body = All<StaffAccount>)))]
async fn list(State(rest): State<Rest>, caller: BackendCaller) -> Result<Answer<All<StaffAccount>>, Problem> {
    let shown =
        |UserRecord { name, display_name, user, .. }| StaffAccount { name, display_name, user_id: user };
    Ok(Answer(All { items: rest.backends.active_staff(caller.id).await?.into_iter().map(shown).collect() }))
}

/// Add staff to a room, by their user name or id. Scope `rooms`.
#[utoipa::path(put, path = "/v1/backend/rooms/{room}/staff/{staff}", tag = "backends", operation_id = "put_backend_staff",
    security(("api_key" = [])), params(("room" = String, Path), ("staff" = String, Path)),
    request_body = Option<StaffMemberRequest>, responses((status = 204)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(staff))): Path<(PathId, PathId)>,
    MaybeJson(request): MaybeJson<StaffMemberRequest>,
) -> Result<StatusCode, Problem> {
    rest.backends
        .put_staff_member(&caller, &room, &staff, request.role, request.unread == Some(true))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Remove staff from a room. Scope `rooms`.
#[utoipa::path(delete, path = "/v1/backend/rooms/{room}/staff/{staff}", tag = "backends", operation_id = "remove_backend_staff",
    security(("api_key" = [])), params(("room" = String, Path), ("staff" = String, Path)), responses((status = 204)))]
async fn remove(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(staff))): Path<(PathId, PathId)>,
) -> Result<StatusCode, Problem> {
    rest.backends.remove_staff_member(&caller, &room, &staff).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the staff of the room's backend, whether they are members or not. Only for staff.
#[utoipa::path(get, path = "/v1/rooms/{room}/staff", tag = "members", operation_id = "list_colleagues",
    params(("room" = String, Path)), responses((status = 200, body = All<Profile>)))]
async fn colleagues(
    State(rest): State<Rest>,
    Checked(backend): Checked<BackendId>,
) -> Result<Answer<All<Profile>>, Problem> {
    Ok(Answer(All {
        items: rest.backends.active_staff(backend).await?.into_iter().map(Profile::from).collect(),
    }))
}

/// Add a colleague to the room, who finds its messages unread, and becomes `admin` if you are. Only for staff.
#[utoipa::path(put, path = "/v1/rooms/{room}/staff/{user}", tag = "members", operation_id = "add_colleague",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn bring_in(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(user): Item<UserId>,
) -> Result<StatusCode, Problem> {
    rest.backends.bring_in_colleague(caller, access, user).await?;
    Ok(StatusCode::NO_CONTENT)
}
