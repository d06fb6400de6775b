//! Who gets mails about unread messages, and the link by which their recipients end them.

use axum::extract::State;
use http::{HeaderValue, StatusCode, header};
use operations::{SignedIn, credentials::secret::EndSecret};
use protocol::{ErrorCode, UserId};
use serde::Deserialize;
use store::traits::emails::DigestChoice;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(choose), Access::of(Permission::SignedIn).for_guests())
        .add(route!(show_end), Access::of(Permission::Proof))
        .add(route!(end), Access::of(Permission::Proof))
}

/// Whether you get mails about unread messages.
#[derive(Deserialize, ToSchema)]
struct NewDigest {
    /// What they have.
    #[schema(value_type = schema::DigestChoice)]
    digest: DigestChoice,
}

/// Choose whether you get mails about unread mentions and direct messages.
///
/// Needs a confirmed e-mail address. Servers that send no such mails answer `not_found`.
#[utoipa::path(put, path = "/v1/me/digest", tag = "accounts", operation_id = "set_digest",
    request_body = NewDigest, responses((status = 204)))]
async fn choose(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<NewDigest>,
) -> Result<StatusCode, Problem> {
    rest.notifications.choose_digest(caller.user, request.digest).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Open the page on which you can end the mails about unread messages.
#[utoipa::path(get, path = "/v1/digest-end/{token}", tag = "accounts", operation_id = "open_digest_unsubscribe_page",
    params(("token" = String, Path)),
    responses((status = 303, description = "`Location` has the address of the page")), security(()))]
async fn show_end(
    State(rest): State<Rest>,
    Path(token): Path<String>,
) -> Result<(StatusCode, [(header::HeaderName, HeaderValue); 1]), Problem> {
    let (user, secret) = parse(&token)?;
    let page = format!("{}/#/end-digest/{user}.{}", rest.settings.public_url, secret.text());
    let page = HeaderValue::try_from(page).map_err(|_| invalid())?;
    Ok((StatusCode::SEE_OTHER, [(header::LOCATION, page)]))
}

/// End the mails about unread messages, with the link that each of them has. Mail programs do so with one click (RFC 8058).
#[utoipa::path(post, path = "/v1/digest-end/{token}", tag = "accounts", operation_id = "unsubscribe_from_digest",
    params(("token" = String, Path)), responses((status = 204)), security(()))]
async fn end(State(rest): State<Rest>, Path(token): Path<String>) -> Result<StatusCode, Problem> {
    let (user, secret) = parse(&token)?;
    rest.notifications.end_digest(user, &secret).await?.then_some(StatusCode::NO_CONTENT).ok_or_else(invalid)
}

fn parse(token: &str) -> Result<(UserId, EndSecret), Problem> {
    let (user, secret) = token.split_once('.').ok_or_else(invalid)?;
    Ok((user.parse().map_err(|_| invalid())?, EndSecret::parse(secret).ok_or_else(invalid)?))
}

fn invalid() -> Problem {
    Problem::new(ErrorCode::NotFound, "this link is not valid")
}
