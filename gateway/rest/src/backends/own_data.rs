//! What the users of a backend do with the product's ids and data.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, room_access::RoomAccess};
use protocol::RoomId;
use serde::Deserialize;
use store::rules::programs::backends::DataObject;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::Checked,
    problem::Problem,
    rooms::management::room_view,
    routes::{Access, Owned, Permission, route},
    views::MyRoom,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(find_room), Access::of(Permission::Own(Owned::ExternalRoom)).for_restricted())
        .add(route!(set_of_user), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(set_of_room), Access::of(Permission::Admin).for_restricted())
}

/// The product's data.
#[derive(Deserialize, ToSchema)]
struct DataRequest {
    /// At most 4 KiB. It replaces the present object.
    #[schema(value_type = Object)]
    data: DataObject,
}

/// Get one of your rooms by the id that your backend has given it.
#[utoipa::path(get, path = "/v1/external-rooms/{id}", tag = "rooms", operation_id = "get_external_room",
    params(("id" = String, Path)), responses((status = 200, body = MyRoom)))]
async fn find_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
) -> Result<Answer<MyRoom>, Problem> {
    room_view(&rest, access, caller).await.map(Answer)
}

/// Replace your `data`. Only for the users of a backend that has no message hook.
#[utoipa::path(put, path = "/v1/me/data", tag = "accounts", operation_id = "set_own_data",
    request_body = DataRequest, responses((status = 204)))]
async fn set_of_user(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<DataRequest>,
) -> Result<StatusCode, Problem> {
    rest.backends.set_own_data(caller, request.data).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Replace the `data` of a backend's room.
#[utoipa::path(put, path = "/v1/rooms/{room}/data", tag = "rooms", operation_id = "set_room_data",
    params(("room" = String, Path)), request_body = DataRequest, responses((status = 204)))]
async fn set_of_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(request): Json<DataRequest>,
) -> Result<StatusCode, Problem> {
    rest.backends.set_room_data(caller, room, request.data).await?;
    Ok(StatusCode::NO_CONTENT)
}
