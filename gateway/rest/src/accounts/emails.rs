//! Your own e-mail address. It counts once you have confirmed it by the link in a mail: then you can sign in and reset your
//! password with it.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::SignedIn;
use protocol::UserId;
use serde::{Deserialize, Serialize};
use store::traits::emails::DigestChoice;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{AnonymousClient, Json},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(email), Access::of(Permission::SignedIn).for_guests())
        .add(route!(change_email), Access::of(Permission::SignedIn).for_guests())
        .add(route!(confirm), Access::of(Permission::Proof))
}

/// Your e-mail address.
#[derive(Serialize, ToSchema)]
struct EmailState {
    /// The address. Absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// Whether you have confirmed it by the link in a mail.
    confirmed: bool,
    /// The mails about unread messages that you have chosen. Absent if the server sends none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::DigestChoice>)]
    digest: Option<DigestChoice>,
}

/// A new e-mail address.
#[derive(Deserialize, ToSchema)]
struct NewEmail {
    /// The address. An empty text removes the one that you have.
    email: String,
    /// Your password. Not needed to get another mail for the address that you have, or after a confirmation with a passkey or a provider.
    password: Option<String>,
}

/// The secret of a link in a mail.
#[derive(Deserialize, ToSchema)]
struct EmailConfirmationRequest {
    /// The last part of the link.
    token: String,
}

/// Get your e-mail address, and whether it is confirmed.
///
/// Servers that send no mail answer `not_found`.
#[utoipa::path(get, path = "/v1/me/email", tag = "accounts", operation_id = "get_email",
    responses((status = 200, body = EmailState)))]
async fn email(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<EmailState>, Problem> {
    rest.links.mailer()?;
    state_of(&rest, caller.user).await
}

/// Change your e-mail address, or get another mail to confirm it.
///
/// A new address gets a mail with a link. It replaces the old one when you open the link; the response has the address that
/// counts until then. Servers that send no mail answer `not_found`.
#[utoipa::path(put, path = "/v1/me/email", tag = "accounts", request_body = NewEmail,
    responses((status = 200, body = EmailState)))]
async fn change_email(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<NewEmail>,
) -> Result<Answer<EmailState>, Problem> {
    rest.accounts.change_email(caller, &request.email, request.password.as_deref()).await?;
    state_of(&rest, caller.user).await
}

/// Confirm an e-mail address with the secret of the link that was mailed to it.
#[utoipa::path(put, path = "/v1/email-confirmation", tag = "accounts", operation_id = "confirm_email",
    request_body = EmailConfirmationRequest, responses((status = 204)), security(()))]
async fn confirm(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<EmailConfirmationRequest>,
) -> Result<StatusCode, Problem> {
    rest.accounts.confirm_email(address, &request.token).await?;
    Ok(StatusCode::NO_CONTENT)
}

async fn state_of(rest: &Rest, user: UserId) -> Result<Answer<EmailState>, Problem> {
    let user = rest.directory.own_record(user).await?;
    let confirmed = rest.directory.has_confirmed_email(&user).await?;
    let digest = rest.notifications.digest_choice(user.user).await?;
    Ok(Answer(EmailState { email: user.email, confirmed, digest }))
}
