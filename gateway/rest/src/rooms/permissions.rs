//! Who may do what in a room, and whether anybody may write in it.

use actors::rooms::PermissionChange;
use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    room_access::{DeferredRoom, RoomAccess},
};

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::RoomView,
};

pub(super) fn routes() -> Routes {
    let owner = Access::of(Permission::OwnerOrStaff).for_guests();
    Routes::default()
        .add(route!(update), Access::of(Permission::Admin).deferred().for_guests())
        .add(route!(archive), owner)
        .add(route!(unarchive), owner)
}

/// Change who may post, pin, invite and mention everybody. A field that is left out keeps its value.
#[utoipa::path(patch, path = "/v1/rooms/{room}/permissions", tag = "rooms", operation_id = "update_room_permissions",
    params(("room" = String, Path)), request_body = schema::RoomPermissions, responses((status = 200, body = RoomView)))]
async fn update(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Json(change): Json<PermissionChange>,
) -> Result<Answer<RoomView>, Problem> {
    Ok(Answer(rest.room_management.set_room_permissions(caller, room, change).await?.into()))
}

/// Make a room read-only. For its owners, and for staff who close a conversation.
#[utoipa::path(put, path = "/v1/rooms/{room}/archive", tag = "rooms", operation_id = "archive_own_room",
    params(("room" = String, Path)), responses((status = 204)))]
async fn archive(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
) -> Result<StatusCode, Problem> {
    rest.room_management.archive_as_member(caller, access, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Make a room writable again, unless an administrator of the server has archived it.
#[utoipa::path(delete, path = "/v1/rooms/{room}/archive", tag = "rooms", operation_id = "unarchive_own_room",
    params(("room" = String, Path)), responses((status = 204)))]
async fn unarchive(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
) -> Result<StatusCode, Problem> {
    rest.room_management.archive_as_member(caller, access, false).await?;
    Ok(StatusCode::NO_CONTENT)
}
