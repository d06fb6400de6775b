//! User groups. They name users across rooms, so guests and the users of backends can't list them.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, team::UserGroup};
use protocol::{UserId, input};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::SignedIn).compressed())
        .add(route!(set), Access::of(Permission::Administrator))
        .add(route!(delete), Access::of(Permission::Administrator))
}

/// A named list of users. Clients expand it into mentions.
#[derive(Serialize, ToSchema)]
#[schema(as = UserGroup)]
struct UserGroupView {
    /// What follows the `@`.
    name: String,
    /// What the group is; may be empty.
    description: String,
    /// The ids of its members, including disabled accounts.
    #[schema(value_type = Vec<String>)]
    members: Vec<UserId>,
}

impl From<UserGroup> for UserGroupView {
    fn from(UserGroup { name, description, members }: UserGroup) -> Self {
        Self { name, description, members: members.into_iter().collect() }
    }
}

/// The whole content of a user group.
#[derive(Deserialize, ToSchema)]
struct UserGroupUpdate {
    /// What the group is: at most 100 characters. Default: empty.
    #[serde(default, deserialize_with = "input::any_text")]
    description: Option<String>,
    /// The ids of at most 200 members or guests.
    #[schema(value_type = Vec<String>)]
    members: Vec<UserId>,
}

/// List all user groups, by name.
#[utoipa::path(get, path = "/v1/user-groups", tag = "team", operation_id = "list_user_groups",
    responses((status = 200, body = All<UserGroupView>)))]
async fn list(State(rest): State<Rest>) -> Result<Answer<All<UserGroupView>>, Problem> {
    Ok(Answer(All { items: rest.team.user_groups().await?.into_iter().map(UserGroupView::from).collect() }))
}

/// Create or replace a user group. A server can have 200. A new group can't have the name of a user.
#[utoipa::path(put, path = "/v1/admin/user-groups/{group}", tag = "team", operation_id = "set_user_group",
    params(("group" = String, Path, description = "3 to 32 characters: a to z and 0 to 9, with `_`, `.` or `-` between them")),
    request_body = UserGroupUpdate, responses((status = 200, body = UserGroupView)))]
async fn set(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(name): Path<String>,
    Json(request): Json<UserGroupUpdate>,
) -> Result<Answer<UserGroupView>, Problem> {
    let description = request.description.unwrap_or_default();
    let group = UserGroup { name, description, members: request.members.into_iter().collect() };
    Ok(Answer(rest.team.set_user_group(caller.into(), group).await?.into()))
}

/// Delete a user group. Messages keep their mentions.
#[utoipa::path(delete, path = "/v1/admin/user-groups/{group}", tag = "team", operation_id = "delete_user_group",
    params(("group" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(name): Path<String>,
) -> Result<StatusCode, Problem> {
    rest.team.delete_user_group(caller.into(), &name).await?;
    Ok(StatusCode::NO_CONTENT)
}
