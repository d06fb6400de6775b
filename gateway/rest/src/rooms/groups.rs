//! Group conversations: a few people who write to each other without making a room.

use std::collections::BTreeSet;

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::UserId;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    rooms::management::show_room,
    routes::{Access, Permission, route},
    views::MyRoom,
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(open), Access::of(Permission::SignedIn))
}

/// The people of a group conversation.
#[derive(Deserialize, ToSchema)]
struct GroupRequest {
    /// The ids of 2 to 19 users besides you.
    #[schema(value_type = Vec<String>)]
    users: BTreeSet<UserId>,
}

/// Get the group conversation of these people and you. It is created if there is none. Who knows you from a private room, a group
/// or a direct room is in it at once; the others are invited, and so is who has left an earlier conversation of the same people. All
/// members have the same rights; they read what was written since they joined.
#[utoipa::path(put, path = "/v1/groups", tag = "rooms", operation_id = "open_group",
    request_body = GroupRequest, responses((status = 200, body = MyRoom)))]
async fn open(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<GroupRequest>,
) -> Result<Answer<MyRoom>, Problem> {
    show_room(&rest, rest.room_management.open_group(caller.user, request.users).await?, caller)
        .await
        .map(Answer)
}
