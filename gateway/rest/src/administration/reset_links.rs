//! Links to reset a password, for servers without mail.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, links::ResetLink};
use protocol::{Millis, UserId};
use serde::Serialize;
use utoipa::ToSchema;

use super::views::Referenced;
use crate::{
    context::{Rest, Routes},
    extract::{Confirmation, Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{All, Profile},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(create), Access::of(Permission::Administrator))
        .add(route!(revoke), Access::of(Permission::Administrator))
        .add(route!(list), Access::of(Permission::Administrator))
}

/// A new link to reset a password.
#[derive(Serialize, ToSchema)]
struct CreatedResetLink {
    /// The link, which is shown only here.
    url: String,
    /// When it expires, in milliseconds since 1970.
    expires_at: Millis,
}

/// A link to reset a password, without its secret.
#[derive(Serialize, ToSchema)]
#[schema(as = ResetLink)]
struct ResetLinkView {
    /// Whose password it sets.
    user: Profile,
    /// Who has created it. Absent for the operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    created_by: Option<Profile>,
    /// When it expires, in milliseconds since 1970.
    expires_at: Millis,
}

/// Create a link with which a user chooses a new password. It works once, within 24 hours, and replaces an earlier one.
///
/// Whoever has the link can take over the account, so the server tells its owner.
#[utoipa::path(post, path = "/v1/admin/users/{user}/reset-link", tag = "administration", operation_id = "create_reset_link",
    params(("user" = String, Path)), request_body = Confirmation, responses((status = 201, body = CreatedResetLink)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<Confirmation>,
) -> Result<(StatusCode, Answer<CreatedResetLink>), Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    let (url, expires_at) = rest.accounts.create_reset_link(by, user).await?;
    Ok((StatusCode::CREATED, Answer(CreatedResetLink { url, expires_at })))
}

/// Revoke a user's link.
#[utoipa::path(delete, path = "/v1/admin/users/{user}/reset-link", tag = "administration", operation_id = "revoke_reset_link",
    params(("user" = String, Path)), responses((status = 204)))]
async fn revoke(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.accounts.revoke_reset_link(caller.into(), user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the links of administrators that can still be used, the newest first.
#[utoipa::path(get, path = "/v1/admin/reset-links", tag = "administration", operation_id = "list_reset_links",
    responses((status = 200, body = All<ResetLinkView>)))]
async fn list(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<ResetLinkView>>, Problem> {
    let links = rest.accounts.reset_links(caller.into()).await?;
    let users = links.iter().flat_map(|link| [link.user, link.created_by]).collect();
    let found = Referenced::read(&rest, users, [].into()).await?;
    let view = |ResetLink { user, created_by, expires_at, .. }| {
        Some(ResetLinkView { user: found.user(user)?, created_by: found.user(created_by), expires_at })
    };
    Ok(Answer(All { items: links.into_iter().filter_map(view).collect() }))
}
