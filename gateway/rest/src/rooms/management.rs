//! Rooms: creating, finding, reading and changing them.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    room_access::{DeferredRoom, RoomAccess},
    room_management::{RoomSettingsChange, RoomWish},
};
use protocol::{
    RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
    input,
};
use serde::Deserialize;
use store::rules::programs::bots::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path, Query},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{Items, MyRoom, PageQuery, RoomView, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(
            route!(list),
            Access::of(Permission::SignedIn).for_restricted().for_bots(&[Scope::Read]).compressed(),
        )
        .add(route!(create), Access::of(Permission::SignedIn))
        .add(
            route!(public),
            Access::of(Permission::SignedIn).for_bots(&[Scope::Join]).in_all_rooms().compressed(),
        )
        .add(
            route!(direct),
            Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Write]).in_all_rooms(),
        )
        .add(route!(show), Access::of(Permission::See).for_bots(&[Scope::Read]))
        .add(route!(update), Access::of(Permission::Admin).deferred().for_restricted())
        .add(route!(delete), Access::of(Permission::Owner).deferred().for_guests())
}

/// A new room.
#[derive(Deserialize, ToSchema)]
struct CreateRoomRequest {
    /// 1 to 64 characters.
    name: String,
    /// What the room is about: at most 256 characters.
    topic: Option<String>,
    /// `public` or `private`.
    #[schema(value_type = schema::Visibility)]
    visibility: Visibility,
    /// Whether messages are stored. Default: `durable`.
    #[schema(value_type = Option<schema::Durability>)]
    durability: Option<Durability>,
    /// How much of the log members can read. Default: `all`.
    #[schema(value_type = Option<schema::HistoryAccess>)]
    history: Option<HistoryAccess>,
}

/// Changes to a room. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct RoomUpdate {
    /// 1 to 64 characters.
    name: Option<String>,
    /// What the room is about: at most 256 characters. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    topic: Option<String>,
    /// `public` or `private`.
    #[schema(value_type = Option<schema::Visibility>)]
    visibility: Option<Visibility>,
    /// How much of the log members can read. In a group conversation only `since_joined`.
    #[schema(value_type = Option<schema::HistoryAccess>)]
    history: Option<HistoryAccess>,
    /// Slow mode: how many seconds a member waits between two messages, at most 21,600 (six hours). 0 turns it off.
    slow_mode_s: Option<u32>,
}

/// Which public rooms to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RoomSearch {
    /// Only rooms with this text in their name or topic. Case and accents make no difference. Default: all.
    q: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// Create a room. You become its owner.
#[utoipa::path(post, path = "/v1/rooms", tag = "rooms", operation_id = "create_room",
    request_body = CreateRoomRequest, responses((status = 201, body = RoomView)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<CreateRoomRequest>,
) -> Result<(StatusCode, Answer<RoomView>), Problem> {
    let CreateRoomRequest { name, topic, visibility, durability, history } = request;
    let wish = RoomWish { name, topic, visibility, durability, history };
    Ok((StatusCode::CREATED, Answer(rest.room_management.create_room(caller, wish).await?.into())))
}

/// Get the direct room with another user. It is created if there is none. You accept it with this request, or come back to
/// it if you have left: once both have accepted the room or written in it, each sees when the other is online. The answer is
/// `too_many` if the other one doesn't know you and has too many unanswered conversations and invitations. With your own id, it
/// is a room for notes to yourself.
#[utoipa::path(put, path = "/v1/direct/{user}", tag = "rooms", operation_id = "open_direct_room",
    params(("user" = String, Path)), responses((status = 200, body = MyRoom)))]
async fn direct(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(peer): Path<UserId>,
) -> Result<Answer<MyRoom>, Problem> {
    show_room(&rest, rest.room_management.open_direct_room(caller, peer).await?, caller).await.map(Answer)
}

/// List the rooms that you are a member of or invited to.
#[utoipa::path(get, path = "/v1/rooms", tag = "rooms", operation_id = "list_own_rooms",
    params(PageQuery), responses((status = 200, body = Items<MyRoom>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<PageQuery>,
) -> Result<Answer<Items<MyRoom>>, Problem> {
    let listed = rest.room_lists.own(caller, query.cursor.as_deref(), page_size(query.limit)).await?;
    Ok(Answer(Items { items: rest.my_rooms(listed.items).await?, next: listed.next }))
}

/// List or search public rooms.
#[utoipa::path(get, path = "/v1/rooms/public", tag = "rooms", operation_id = "list_public_rooms",
    params(RoomSearch), responses((status = 200, body = Items<RoomView>)))]
async fn public(
    State(rest): State<Rest>,
    Query(query): Query<RoomSearch>,
) -> Result<Answer<Items<RoomView>>, Problem> {
    let text = query.q.unwrap_or_default();
    let found = rest.room_lists.public(&text, query.cursor.as_deref(), page_size(query.limit)).await?;
    Ok(Answer(Items { items: found.items.into_iter().map(RoomView::from).collect(), next: found.next }))
}

/// Get a room.
#[utoipa::path(get, path = "/v1/rooms/{room}", tag = "rooms", operation_id = "get_room",
    params(("room" = String, Path)), responses((status = 200, body = MyRoom)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
) -> Result<Answer<MyRoom>, Problem> {
    room_view(&rest, access, caller).await.map(Answer)
}

/// Update a room.
#[utoipa::path(patch, path = "/v1/rooms/{room}", tag = "rooms", operation_id = "update_room",
    params(("room" = String, Path)), request_body = RoomUpdate, responses((status = 200, body = RoomView)))]
async fn update(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Json(request): Json<RoomUpdate>,
) -> Result<Answer<RoomView>, Problem> {
    let RoomUpdate { name, topic, visibility, history, slow_mode_s } = request;
    let change = RoomSettingsChange { name, topic, visibility, history, slow_mode_s };
    Ok(Answer(rest.room_management.update_room(caller, room, change).await?.into()))
}

/// Delete a room.
#[utoipa::path(delete, path = "/v1/rooms/{room}", tag = "rooms", operation_id = "delete_room",
    params(("room" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
) -> Result<StatusCode, Problem> {
    rest.room_management.delete_own_room(caller, room).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The room with the membership of the caller, who must be allowed to see it.
pub(crate) async fn show_room(rest: &Rest, room: RoomId, caller: SignedIn) -> Result<MyRoom, Problem> {
    room_view(rest, rest.room_access.visible(room, caller.user).await?, caller).await
}

/// The same for a room that has been checked.
pub(crate) async fn room_view(rest: &Rest, access: RoomAccess, caller: SignedIn) -> Result<MyRoom, Problem> {
    let listed = rest.room_lists.describe(access).await?;
    let people = rest.people_in_list(std::slice::from_ref(&listed)).await?;
    Ok(super::listed::my_room(rest, listed, &people).await?.shown_to(caller))
}
