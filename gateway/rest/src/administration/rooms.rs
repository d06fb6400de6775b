//! Lists and changes all rooms but direct rooms and group conversations.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, room_management::RoomSummary, validate::Validator};
use protocol::{Millis, RoomId, UserId, entry::Role, limits::MAX_COUNTER};
use serde::{Deserialize, Serialize};
use store::rules::removal::retention::RetentionPolicy;
use utoipa::ToSchema;

use super::views::{Referenced, Retention, SearchQuery};
use crate::{
    context::{Rest, Routes},
    extract::{Confirmation, Json, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{Items, PageQuery, Profile, RoomView, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Administrator))
        .add(route!(show), Access::of(Permission::Administrator))
        .add(route!(list_members), Access::of(Permission::Administrator))
        .add(route!(remove_member), Access::of(Permission::Administrator))
        .add(route!(add_member), Access::of(Permission::Administrator))
        .add(route!(set_owner), Access::of(Permission::Administrator))
        .add(route!(set_archived), Access::of(Permission::Administrator))
        .add(route!(set_retention), Access::of(Permission::Administrator))
        .add(route!(delete), Access::of(Permission::Administrator))
}

/// A room, as administrators of the server see it.
#[derive(Serialize, ToSchema)]
struct AdminRoom {
    #[serde(flatten)]
    room: RoomView,
    /// Its owners. A list may lack some for a room with more than 1,000 members.
    owners: Vec<Profile>,
    /// The time of its newest stored entry, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_activity: Option<Millis>,
    /// Its own retention. Absent if the server's applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    retention: Option<Retention>,
}

/// A member, as administrators of the server see them.
#[derive(Serialize, ToSchema)]
struct AdminMember {
    /// The user.
    user: Profile,
    /// Their role in the room.
    #[schema(value_type = schema::Role)]
    role: Role,
}

/// The new owner of a room.
#[derive(Deserialize, ToSchema)]
struct OwnerRequest {
    /// The user's id.
    #[schema(value_type = String)]
    user: UserId,
    /// Your own password, unless this device has confirmed with a passkey or a provider in the last 5 minutes.
    password: Option<String>,
}

/// Whether a room is read-only.
#[derive(Deserialize, ToSchema)]
struct ArchiveRequest {
    /// `true` archives the room, and `false` makes it writable again.
    archived: bool,
}

/// The new retention of a room.
#[derive(Deserialize, ToSchema)]
struct RetentionRequest {
    /// Default: that of the server.
    retention: Option<Retention>,
    /// Your own password, unless this device has confirmed with a passkey or a provider in the last 5 minutes.
    password: Option<String>,
}

async fn views(rest: &Rest, rooms: Vec<RoomSummary>) -> Result<Vec<AdminRoom>, Problem> {
    let owners = rooms.iter().flat_map(|summary| &summary.owners).copied().collect();
    let found = Referenced::read(rest, owners, [].into()).await?;
    let view = |RoomSummary { room, owners, last_activity, retention }| AdminRoom {
        room: room.into(),
        owners: found.users(&owners),
        last_activity,
        retention: retention.map(Retention::from),
    };
    Ok(rooms.into_iter().map(view).collect())
}

/// List all rooms by id, without direct rooms and group conversations.
///
/// `q` is a part of the name. A page may hold fewer items than `limit`, or none, and still have a next page.
#[utoipa::path(get, path = "/v1/admin/rooms", tag = "administration", operation_id = "list_all_rooms",
    params(SearchQuery), responses((status = 200, body = Items<AdminRoom>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<SearchQuery>,
) -> Result<Answer<Items<AdminRoom>>, Problem> {
    let text = query.q.unwrap_or_default();
    let found =
        rest.room_management.find_rooms(caller.into(), &text, query.cursor, page_size(query.limit)).await?;
    Ok(Answer(Items { items: views(&rest, found.items).await?, next: found.next }))
}

/// Get any of these rooms.
#[utoipa::path(get, path = "/v1/admin/rooms/{room}", tag = "administration", operation_id = "get_any_room",
    params(("room" = String, Path)), responses((status = 200, body = AdminRoom)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
) -> Result<Answer<AdminRoom>, Problem> {
    let summary = rest.room_management.room_summary(caller.into(), room).await?;
    Ok(Answer(views(&rest, vec![summary]).await?.pop().expect("each room has a view")))
}

/// Make a user a member of a room that is not encrypted. The members see who has done it.
#[utoipa::path(put, path = "/v1/admin/rooms/{room}/members/{user}", tag = "administration", operation_id = "add_member",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn add_member(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, user)): Path<(RoomId, UserId)>,
) -> Result<StatusCode, Problem> {
    rest.room_management.add_member(caller.into(), room, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the members of a room by id, without joining it.
#[utoipa::path(get, path = "/v1/admin/rooms/{room}/members", tag = "administration", operation_id = "list_any_members",
    params(("room" = String, Path), PageQuery), responses((status = 200, body = Items<AdminMember>)))]
async fn list_members(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Query(query): Query<PageQuery>,
) -> Result<Answer<Items<AdminMember>>, Problem> {
    let page = rest
        .room_management
        .members_of_any_room(caller.into(), room, query.cursor.as_deref(), page_size(query.limit))
        .await?;
    let found =
        Referenced::read(&rest, page.items.iter().map(|member| member.user).collect(), [].into()).await?;
    let items = page
        .items
        .iter()
        .filter_map(|member| Some(AdminMember { user: found.user(member.user)?, role: member.role }));
    Ok(Answer(Items { items: items.collect(), next: page.next }))
}

/// Remove a member and their bots from a room, unless they are its last owner. The members see who has done it.
#[utoipa::path(delete, path = "/v1/admin/rooms/{room}/members/{user}", tag = "administration", operation_id = "remove_any_member",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn remove_member(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, user)): Path<(RoomId, UserId)>,
) -> Result<StatusCode, Problem> {
    rest.room_management.remove_any_member(caller.into(), room, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Make a user the only owner of a room, and a member if necessary. The earlier owners become administrators of the room.
#[utoipa::path(put, path = "/v1/admin/rooms/{room}/owner", tag = "administration", operation_id = "transfer_room",
    params(("room" = String, Path)), request_body = OwnerRequest, responses((status = 204)))]
async fn set_owner(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Json(request): Json<OwnerRequest>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    rest.room_management.transfer_room(by, room, request.user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Archive a room, or make it writable again. An archived room can be read, searched, joined and left. Its owner can't
/// delete or reopen it.
#[utoipa::path(put, path = "/v1/admin/rooms/{room}/archived", tag = "administration", operation_id = "set_room_archived",
    params(("room" = String, Path)), request_body = ArchiveRequest, responses((status = 204)))]
async fn set_archived(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Json(request): Json<ArchiveRequest>,
) -> Result<StatusCode, Problem> {
    rest.room_management.set_archived(caller.into(), room, request.archived).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Set how much of a room is kept.
///
/// Entries are deleted at least once a day, in whole blocks of `retention_step` entries, and never those of the newest block.
#[utoipa::path(put, path = "/v1/admin/rooms/{room}/retention", tag = "administration", operation_id = "set_room_retention",
    params(("room" = String, Path)), request_body = RetentionRequest, responses((status = 204)))]
async fn set_retention(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Json(request): Json<RetentionRequest>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    let policy = request
        .retention
        .map(|Retention { max_age_days, max_entries }| RetentionPolicy { max_age_days, max_entries });
    let RetentionPolicy { max_age_days, max_entries } = policy.unwrap_or_default();
    Validator::check(|rules| {
        rules.require(max_age_days != Some(0), "max_age_days", "must be at least 1");
        rules.require(
            max_entries.is_none_or(|most| (1..=MAX_COUNTER).contains(&most)),
            "max_entries",
            format!("1 to {MAX_COUNTER}"),
        );
    })?;
    rest.deletion.set_retention(by, room, policy).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Delete a room. It can't be undone.
#[utoipa::path(post, path = "/v1/admin/rooms/{room}/delete", tag = "administration", operation_id = "delete_any_room",
    params(("room" = String, Path)), request_body = Confirmation, responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Json(request): Json<Confirmation>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    rest.deletion.delete_any_room(by, room).await?;
    Ok(StatusCode::NO_CONTENT)
}
