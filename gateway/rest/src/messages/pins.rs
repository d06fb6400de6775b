//! The pinned messages of a room.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, room_access::RoomAccess};
use protocol::{RoomId, Seq, current::CurrentMessage};
use serde::Serialize;
use store::rules::programs::bots::Scope;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
        .add(route!(pin), Access::of(Permission::Admin).or_members(|room| room.pin).for_restricted())
        .add(route!(unpin), Access::of(Permission::Admin).or_members(|room| room.pin).for_restricted())
}

/// The pinned messages of a room.
#[derive(Serialize, ToSchema)]
struct PinnedMessages {
    /// The one that was pinned last comes first. Each is as it is now.
    #[schema(value_type = Vec<schema::Entry>)]
    items: Vec<CurrentMessage>,
}

/// List the pinned messages of a room that you may read. Deleted ones are left out.
#[utoipa::path(get, path = "/v1/rooms/{room}/pins", tag = "entries", operation_id = "list_pins",
    params(("room" = String, Path)), responses((status = 200, body = PinnedMessages)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<PinnedMessages>, Problem> {
    Ok(Answer(PinnedMessages { items: rest.messages.pinned(caller.user, room).await? }))
}

/// Pin a message, so that everybody in the room finds it. A room has at most 50 pinned messages.
#[utoipa::path(put, path = "/v1/rooms/{room}/pins/{seq}", tag = "entries", operation_id = "pin_message",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn pin(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
) -> Result<StatusCode, Problem> {
    rest.messages.set_pinned(caller.user, access, seq, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unpin a message.
#[utoipa::path(delete, path = "/v1/rooms/{room}/pins/{seq}", tag = "entries", operation_id = "unpin_message",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn unpin(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
) -> Result<StatusCode, Problem> {
    rest.messages.set_pinned(caller.user, access, seq, false).await?;
    Ok(StatusCode::NO_CONTENT)
}
