//! A new password for people who have forgotten theirs, by a link in a mail to their confirmed address.

use axum::extract::State;
use http::StatusCode;
use serde::Deserialize;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{AnonymousClient, Json},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(request_reset), Access::of(Permission::Proof))
        .add(route!(reset), Access::of(Permission::Proof))
}

/// Whose password to reset.
#[derive(Deserialize, ToSchema)]
struct PasswordResetRequest {
    /// The account's name, or its confirmed e-mail address.
    name: String,
}

/// The secret of a link in a mail, and a new password.
#[derive(Deserialize, ToSchema)]
struct PasswordReset {
    /// The last part of the link.
    token: String,
    /// 8 to 256 bytes in UTF-8.
    new_password: String,
    /// If true, the request is refused as `conflict` for an account with encryption keys, and the link stays valid. Signing out
    /// deletes the keys on all devices, so ask the user whether they have their recovery code.
    unless_keys: Option<bool>,
}

/// Get a mail with a link to choose a new password.
///
/// The response is always the same, whether or not there is such an account with a confirmed address. Servers that send no
/// mail answer `not_found`.
#[utoipa::path(post, path = "/v1/password-reset", tag = "accounts", operation_id = "request_password_reset",
    request_body = PasswordResetRequest, responses((status = 204)), security(()))]
async fn request_reset(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<PasswordResetRequest>,
) -> Result<StatusCode, Problem> {
    rest.operations.accounts.request_password_reset(address, request.name)?;
    Ok(StatusCode::NO_CONTENT)
}

/// Choose a new password with the secret of a link from a mail or from an administrator, and sign out all devices.
#[utoipa::path(put, path = "/v1/password-reset", tag = "accounts", operation_id = "reset_password",
    request_body = PasswordReset, responses((status = 204)), security(()))]
async fn reset(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<PasswordReset>,
) -> Result<StatusCode, Problem> {
    rest.accounts
        .reset_password(address, &request.token, &request.new_password, request.unless_keys == Some(true))
        .await?;
    Ok(StatusCode::NO_CONTENT)
}
