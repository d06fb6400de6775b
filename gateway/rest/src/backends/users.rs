//! A backend's users.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::backends::{BackendCaller, BackendUser, UnreadRoom, UserChange};
use protocol::{UserId, input};
use serde::{Deserialize, Serialize};
use store::rules::programs::backends::{DataObject, KeyScope, OwnData};
use utoipa::{IntoParams, ToSchema};

use super::ids::PathId;
use crate::{
    context::{Rest, Routes},
    extract::{MaybeJson, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    views::Items,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Backend(KeyScope::Users)).compressed())
        .add(route!(put), Access::of(Permission::Backend(KeyScope::Users)))
        .add(route!(show), Access::of(Permission::Backend(KeyScope::Users)))
        .add(route!(erase), Access::of(Permission::Backend(KeyScope::Erase)))
        .add(route!(unread), Access::of(Permission::Backend(KeyScope::Read)))
}

/// What a backend says about a user. A field that is left out keeps its value.
#[derive(Default, Deserialize, ToSchema)]
struct BackendUserRequest {
    /// The name to show. It is cut after 64 characters.
    name: Option<String>,
    /// The URL of a picture, which clients load themselves. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    picture: Option<String>,
    /// Your data, at most 4 KiB. The user can replace it, and everybody in their rooms reads it.
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// The same, but only the backend can write it.
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
    /// Whether the user is kept out. Their connections close.
    disabled: Option<bool>,
    /// Whether the user is a program, such as an assistant. Clients label it, and it has no `unread` events and no read receipts.
    bot: Option<bool>,
}

/// A user of a backend.
#[derive(Serialize, ToSchema)]
#[schema(as = BackendUser)]
struct BackendUserView {
    /// Your id for the user.
    id: String,
    /// The user's id on this server, which clients see.
    #[schema(value_type = String)]
    user_id: UserId,
    /// The name to show.
    name: String,
    /// The URL of their picture.
    #[serde(skip_serializing_if = "Option::is_none")]
    picture: Option<String>,
    /// Your data, which the user can write too.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// Your data that only the backend can write.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
    /// Whether the user is kept out.
    disabled: bool,
    /// Whether the user is a program. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    bot: bool,
}

impl BackendUserView {
    fn new(id: &str, BackendUser { account, details }: BackendUser) -> Self {
        Self {
            id: id.to_owned(),
            user_id: account.user,
            disabled: account.is_closed(),
            name: account.display_name,
            bot: details.is_bot,
            picture: details.picture,
            data: details.own.data,
            trusted: details.own.trusted,
        }
    }
}

/// Which page of a list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct CursorQuery {
    /// `next` of the previous page.
    pub(super) cursor: Option<String>,
}

/// A room in which a user has unread messages.
#[derive(Serialize, ToSchema)]
#[schema(as = UnreadRoom)]
struct UnreadRoomView {
    /// Your id for the room.
    room: String,
    /// Messages and replies after the user's read mark, without those of blocked users among the room's newest 500 entries.
    unread: u64,
    /// Those of them that mention the user.
    mentions: u64,
}

/// List your users, in no particular order. Scope `users`. A page may be empty, and still not be the last.
#[utoipa::path(get, path = "/v1/backend/users", tag = "backends", operation_id = "list_backend_users",
    security(("api_key" = [])), params(CursorQuery), responses((status = 200, body = Items<BackendUserView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Query(query): Query<CursorQuery>,
) -> Result<Answer<Items<BackendUserView>>, Problem> {
    let page = rest.backends.backend_users(&caller, query.cursor).await?;
    let items = page.items.into_iter().map(|(id, user)| BackendUserView::new(&id, user)).collect();
    Ok(Answer(Items { items, next: page.next }))
}

/// Create or change a user. Scope `users`. The answer is `conflict` if the user is erased.
#[utoipa::path(put, path = "/v1/backend/users/{user}", tag = "backends", operation_id = "put_backend_user", security(("api_key" = [])),
    params(("user" = String, Path)), request_body = Option<BackendUserRequest>, responses((status = 200, body = BackendUserView)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
    MaybeJson(request): MaybeJson<BackendUserRequest>,
) -> Result<Answer<BackendUserView>, Problem> {
    let BackendUserRequest { name, picture, data, trusted, disabled, bot } = request;
    let change = UserChange { name, picture, own: OwnData { data, trusted }, disabled, is_bot: bot };
    Ok(Answer(BackendUserView::new(&id, rest.backends.put_user(&caller, &id, change).await?)))
}

/// Get a user. Scope `users`.
#[utoipa::path(get, path = "/v1/backend/users/{user}", tag = "backends", operation_id = "get_backend_user", security(("api_key" = [])),
    params(("user" = String, Path)), responses((status = 200, body = BackendUserView)))]
async fn show(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
) -> Result<Answer<BackendUserView>, Problem> {
    Ok(Answer(BackendUserView::new(&id, rest.backends.backend_user(&caller, &id).await?)))
}

/// Erase a user with all their messages and files. Scope `erase`. It can't be undone, and the id can't be used again.
#[utoipa::path(delete, path = "/v1/backend/users/{user}", tag = "backends", operation_id = "erase_backend_user", security(("api_key" = [])),
    params(("user" = String, Path)), responses((status = 204)))]
async fn erase(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
) -> Result<StatusCode, Problem> {
    rest.backends.erase_backend_user(&caller, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the rooms in which a user has unread messages. Scope `read`. A page may be empty, and still not be the last.
#[utoipa::path(get, path = "/v1/backend/users/{user}/unread", tag = "backends", operation_id = "list_unread_rooms", security(("api_key" = [])),
    params(("user" = String, Path), CursorQuery), responses((status = 200, body = Items<UnreadRoomView>)))]
async fn unread(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
    Query(query): Query<CursorQuery>,
) -> Result<Answer<Items<UnreadRoomView>>, Problem> {
    let found = rest.backends.unread_rooms(&caller, &id, query.cursor.as_deref()).await?;
    let shown = |UnreadRoom { id, unread, mentions }| UnreadRoomView { room: id, unread, mentions };
    Ok(Answer(Items { items: found.items.into_iter().map(shown).collect(), next: found.next }))
}
