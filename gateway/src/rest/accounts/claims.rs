//! People take over the accounts that an import has created for them.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::rest::{
    context::{Rest, Routes},
    extract::{AnonymousClient, Json},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(preview), Access::of(Permission::Proof))
        .add(route!(claim), Access::of(Permission::Proof))
}

/// The secret of a link from `rookery admin claim-links`.
#[derive(Deserialize, ToSchema)]
struct ClaimLink {
    /// The last part of the link.
    token: String,
}

/// An imported account that waits for its user.
#[derive(Serialize, ToSchema)]
struct ClaimPreview {
    /// The name to sign in with.
    name: String,
    /// The name that others see.
    display_name: String,
    /// Present if the user needs an identity provider instead of a password. A sign-in there with this token claims the account.
    #[serde(skip_serializing_if = "Option::is_none")]
    link_token: Option<String>,
}

/// The secret of such a link, and the account's first password.
#[derive(Deserialize, ToSchema)]
struct AccountClaim {
    /// The last part of the link.
    token: String,
    /// 8 to 256 bytes in UTF-8.
    new_password: String,
}

/// See which imported account a link is for. The link stays valid.
#[utoipa::path(post, path = "/v1/account-claim", tag = "accounts", operation_id = "preview_account_claim",
    request_body = ClaimLink, responses((status = 200, body = ClaimPreview)), security(()))]
async fn preview(
    State(rest): State<Rest>,
    _: AnonymousClient,
    Json(link): Json<ClaimLink>,
) -> Result<Answer<ClaimPreview>, Problem> {
    let (account, link_token) = rest.preview_claim(&link.token).await?;
    Ok(Answer(ClaimPreview { name: account.name, display_name: account.display_name, link_token }))
}

/// Take over an imported account by choosing its password. The link works once.
#[utoipa::path(put, path = "/v1/account-claim", tag = "accounts", operation_id = "claim_account",
    request_body = AccountClaim, responses((status = 204)), security(()))]
async fn claim(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(claim): Json<AccountClaim>,
) -> Result<StatusCode, Problem> {
    rest.claim_account(address, &claim.token, &claim.new_password).await?;
    Ok(StatusCode::NO_CONTENT)
}
