//! A new password for people who have forgotten theirs, by a link in a mail to their confirmed address.

use std::net::IpAddr;

use actors::users::SignOutScope;
use axum::extract::State;
use http::StatusCode;
use serde::Deserialize;
use store::emails::{LinkPurpose, confirmed_email};
use tokio::time::timeout;
use tracing::Instrument;
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    limits::network_of,
    mail,
    rest::{
        audit::AuditEntry,
        context::Rest,
        extract::{AnonymousClient, Json},
        mail_links::valid_link,
        problem::Problem,
        validate::Validator,
    },
};

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new().routes(routes!(request_reset, reset))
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
    rest.mailer()?;
    rest.rates.mails_by_network.take(&network_of(address))?;
    // In the background, so that the time of the response says nothing about the account.
    let (work, deadline) = (rest.clone(), rest.settings.request_timeout);
    let send = async move {
        match timeout(deadline, send_reset(&work, request.name.trim(), address)).await {
            Ok(Ok(())) => {}
            Ok(Err(_)) | Err(_) => tracing::warn!("a mail to reset a password could not be written"),
        }
    };
    rest.tasks.spawn(send.in_current_span());
    Ok(StatusCode::NO_CONTENT)
}

async fn send_reset(rest: &Rest, login: &str, address: IpAddr) -> Result<(), Problem> {
    let user = rest.auth.find_user(login).await?.filter(|user| !user.disabled);
    let Some(user) = user else { return Ok(()) };
    let Some(email) = confirmed_email(&*rest.store, &user).await? else { return Ok(()) };
    // The latest mail is still valid when the next one is allowed.
    if rest.rates.resets_of_user.take(&user.user).is_err() {
        return Ok(());
    }
    let link = rest.create_mail_link(LinkPurpose::ResetPassword, &user, &email).await?;
    rest.mailer()?.send(mail::reset_password(&email, &user.name, &rest.settings.public_url, &link));
    let entry = AuditEntry::new(None, address, "account.password_reset_requested", user.user);
    rest.audit(entry).await;
    Ok(())
}

/// Choose a new password with the secret of the link from the mail, and sign out all devices.
#[utoipa::path(put, path = "/v1/password-reset", tag = "accounts", operation_id = "reset_password",
    request_body = PasswordReset, responses((status = 204)), security(()))]
async fn reset(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<PasswordReset>,
) -> Result<StatusCode, Problem> {
    rest.mailer()?;
    Validator::check(|rules| rules.password("new_password", &request.new_password))?;
    let link = valid_link(&rest, &request.token, LinkPurpose::ResetPassword).await?;
    let user = link.user.user;
    if request.unless_keys == Some(true) && rest.keys.key_box(user).await?.is_some() {
        return Err(Problem::new(
            protocol::ErrorCode::Conflict,
            "this would delete the encryption keys on all devices",
        ));
    }
    let hash = rest.auth.hash_password(&request.new_password).await?;
    // Before the link is used up: if the store fails here, the request can be repeated.
    rest.auth.end_sign_ins(user, None).await?;
    link.take(&rest).await?;
    rest.store.set_password(user, &hash).await?;
    // Somebody may have signed in with the old password since.
    rest.auth.end_sign_ins(user, None).await?;
    rest.finish_sign_out(user, SignOutScope::AllExcept(None)).await;
    rest.audit(AuditEntry::new(Some(user), address, "account.password_reset", user)).await;
    Ok(StatusCode::NO_CONTENT)
}
