//! A backend's rooms.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::backends::{BackendCaller, BackendRoom, RoomChange};
use protocol::{Millis, RoomId, input};
use serde::{Deserialize, Serialize};
use store::rules::programs::backends::{DataObject, KeyScope, OwnData};
use utoipa::ToSchema;

use super::{
    ids::{self, JsonId, PathId},
    users::CursorQuery,
};
use crate::{
    context::{Rest, Routes},
    extract::{MaybeJson, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    views::Items,
};

pub(super) fn routes() -> Routes {
    let access = Access::of(Permission::Backend(KeyScope::Rooms));
    Routes::default()
        .add(route!(list), access.compressed())
        .add(route!(put), access)
        .add(route!(show), access)
        .add(route!(delete), access)
}

/// What a backend says about a room. A field that is left out keeps its value.
#[derive(Default, Deserialize, ToSchema)]
struct BackendRoomRequest {
    /// Not empty. More than 64 characters are cut, and end with "…". Default: your id for the room.
    name: Option<String>,
    /// What the room is about. More than 256 characters are cut in the same way. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    topic: Option<String>,
    /// At most 100 users, who are added, and created if they are new. Those who are banned or erased are left out.
    #[schema(value_type = Option<Vec<String>>)]
    members: Option<Vec<JsonId>>,
    /// Removes your users who are not among `members`. Staff stay. Default: nobody is removed.
    only_members: Option<bool>,
    /// Your data, at most 4 KiB. All members read it, and administrators of the room can replace it.
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// The same, but only the backend can write it.
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
    /// Whether the room is read-only.
    archived: Option<bool>,
}

/// A room of a backend.
#[derive(Serialize, ToSchema)]
#[schema(as = BackendRoom)]
struct BackendRoomView {
    /// Your id for the room.
    id: String,
    /// The room's id on this server, which clients see.
    #[schema(value_type = String)]
    room_id: RoomId,
    /// The room's name.
    name: String,
    /// What it is about; may be empty.
    topic: String,
    /// Whether it is read-only.
    archived: bool,
    /// When it was created, in milliseconds since 1970.
    created_at: Millis,
    /// Your data, which administrators of the room can write too.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// Your data that only the backend can write.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
}

impl BackendRoomView {
    fn new(id: &str, BackendRoom { record, own }: BackendRoom) -> Self {
        Self {
            id: id.to_owned(),
            room_id: record.room,
            name: record.name,
            topic: record.topic,
            archived: record.archived,
            created_at: record.created_at,
            data: own.data,
            trusted: own.trusted,
        }
    }
}

/// List your rooms, in no particular order. Scope `rooms`. A page may be empty, and still not be the last.
#[utoipa::path(get, path = "/v1/backend/rooms", tag = "backends", operation_id = "list_backend_rooms",
    security(("api_key" = [])), params(CursorQuery), responses((status = 200, body = Items<BackendRoomView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Query(query): Query<CursorQuery>,
) -> Result<Answer<Items<BackendRoomView>>, Problem> {
    let page = rest.backends.backend_rooms(&caller, query.cursor.as_deref()).await?;
    let items = page.items.into_iter().map(|(id, room)| BackendRoomView::new(&id, room)).collect();
    Ok(Answer(Items { items, next: page.next }))
}

/// Create or change a room. Scope `rooms`. The answer is `conflict` if the room is deleted.
#[utoipa::path(put, path = "/v1/backend/rooms/{room}", tag = "backends", operation_id = "put_backend_room", security(("api_key" = [])),
    params(("room" = String, Path)), request_body = Option<BackendRoomRequest>, responses((status = 200, body = BackendRoomView)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
    MaybeJson(request): MaybeJson<BackendRoomRequest>,
) -> Result<Answer<BackendRoomView>, Problem> {
    let BackendRoomRequest { name, topic, members, only_members, data, trusted, archived } = request;
    let only_members = only_members.unwrap_or(false);
    if only_members && members.is_none() {
        return Err(Problem::field("only_members", "needs `members`"));
    }
    let change = RoomChange {
        name,
        topic,
        members: ids::all(members),
        only_members,
        own: OwnData { data, trusted },
        archived,
    };
    Ok(Answer(BackendRoomView::new(&id, rest.backends.put_room(&caller, &id, change).await?)))
}

/// Get a room. Scope `rooms`.
#[utoipa::path(get, path = "/v1/backend/rooms/{room}", tag = "backends", operation_id = "get_backend_room", security(("api_key" = [])),
    params(("room" = String, Path)), responses((status = 200, body = BackendRoomView)))]
async fn show(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
) -> Result<Answer<BackendRoomView>, Problem> {
    Ok(Answer(BackendRoomView::new(&id, rest.backends.backend_room(&caller, &id).await?)))
}

/// Delete a room. Scope `rooms`. It can't be undone, and the id can't be used again.
#[utoipa::path(delete, path = "/v1/backend/rooms/{room}", tag = "backends", operation_id = "delete_backend_room", security(("api_key" = [])),
    params(("room" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
) -> Result<StatusCode, Problem> {
    rest.backends.delete_backend_room(&caller, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
