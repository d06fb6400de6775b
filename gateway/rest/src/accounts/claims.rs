//! People take over the accounts that an import has created for them.

use std::net::IpAddr;

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{Error, accounts::claims, rate_limits::network_of};
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Address, Json},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(preview), Access::of(Permission::Proof))
        .add(route!(claim), Access::of(Permission::Proof))
}

/// The secret of a link that claims an imported account.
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
    /// Present if the user may choose between a password and an identity provider. It works as `link_token` does.
    #[serde(skip_serializing_if = "Option::is_none")]
    optional_link_token: Option<String>,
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
    Address(address): Address,
    Json(link): Json<ClaimLink>,
) -> Result<Answer<ClaimPreview>, Problem> {
    let claims::ClaimPreview { account, link_token, needs_provider } =
        limited(&rest, address, &link.token, rest.accounts.preview_claim(&link.token)).await?;
    let (link_token, optional_link_token) =
        if needs_provider { (link_token, None) } else { (None, link_token) };
    Ok(Answer(ClaimPreview {
        name: account.name,
        display_name: account.display_name,
        link_token,
        optional_link_token,
    }))
}

/// Take over an imported account by choosing its password. The link works once.
#[utoipa::path(put, path = "/v1/account-claim", tag = "accounts", operation_id = "claim_account",
    request_body = AccountClaim, responses((status = 204)), security(()))]
async fn claim(
    State(rest): State<Rest>,
    Address(address): Address,
    Json(claim): Json<AccountClaim>,
) -> Result<StatusCode, Problem> {
    limited(
        &rest,
        address,
        &claim.token,
        rest.accounts.claim_account(address, &claim.token, &claim.new_password),
    )
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// A whole office claims its accounts from one IP address. So each link has its own rate, and only invalid links count for the address.
async fn limited<T>(
    rest: &Rest,
    address: IpAddr,
    token: &str,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Problem> {
    rest.rates.anonymous.take(&token)?;
    let result = work.await;
    if matches!(&result, Err(Error::Refused(refusal)) if refusal.code == ErrorCode::NotFound) {
        rest.rates.anonymous.take(&network_of(address))?;
    }
    Ok(result?)
}
