//! The people who have not claimed their imported accounts.

use axum::{Json as Answer, extract::State};
use operations::{
    SignedIn,
    accounts::{claim_mails::ClaimMailOutcome, claims::WaitingAccount},
};
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{MaybeJson, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, PageQuery, Profile, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Administrator))
        .add(route!(mail), Access::of(Permission::Administrator))
}

/// An imported account that waits for its user.
#[derive(Serialize, ToSchema)]
struct UnclaimedAccount {
    /// Its profile.
    user: Profile,
    /// The address from the import. Absent if it has none.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// When its link expires, in milliseconds since 1970. Absent if it has no valid one.
    #[serde(skip_serializing_if = "Option::is_none")]
    link_expires_at: Option<Millis>,
    /// When that link was mailed, in milliseconds since 1970. Absent if it was not.
    #[serde(skip_serializing_if = "Option::is_none")]
    mailed_at: Option<Millis>,
}

/// A page of such accounts.
#[derive(Serialize, ToSchema)]
struct UnclaimedAccountPage {
    /// By name.
    items: Vec<UnclaimedAccount>,
    /// The `cursor` of the next page; null on the last one.
    next: Option<String>,
    /// The number of accounts on all pages.
    total: usize,
    /// How many of them have an address, but no valid link from a mail.
    not_mailed: usize,
}

/// Who gets a mail.
#[derive(Default, Deserialize, ToSchema)]
struct ClaimMailRequest {
    /// The ids of at most 500 users. Default: everybody who has no valid link from a mail.
    #[schema(value_type = Option<Vec<String>>)]
    users: Option<Vec<UserId>>,
}

/// The mail to one user.
#[derive(Serialize, ToSchema)]
struct ClaimMail {
    /// The recipient.
    user: Profile,
    /// What has become of it.
    #[schema(value_type = schema::ClaimMailOutcome)]
    outcome: ClaimMailOutcome,
}

/// List the imported accounts that nobody has claimed, without disabled ones.
#[utoipa::path(get, path = "/v1/admin/unclaimed-accounts", tag = "administration", operation_id = "list_unclaimed_accounts",
    params(PageQuery), responses((status = 200, body = UnclaimedAccountPage)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<PageQuery>,
) -> Result<Answer<UnclaimedAccountPage>, Problem> {
    let (mut all, limit) = (rest.accounts.waiting_accounts(caller.into()).await?, page_size(query.limit));
    let total = all.len();
    let not_mailed = all.iter().filter(|one| one.account.email.is_some() && one.mailed_at.is_none()).count();
    all.retain(|one| Some(&one.account.name) > query.cursor.as_ref());
    let next = (all.len() > limit).then(|| all[limit - 1].account.name.clone());
    let view = |WaitingAccount { account, link_expires_at, mailed_at }| UnclaimedAccount {
        email: account.email.clone(),
        user: account.into(),
        link_expires_at,
        mailed_at,
    };
    Ok(Answer(UnclaimedAccountPage {
        items: all.into_iter().take(limit).map(view).collect(),
        next,
        total,
        not_mailed,
    }))
}

/// Mail people the links that claim their imported accounts. Each link replaces an earlier one, and works once within 14 days.
#[utoipa::path(post, path = "/v1/admin/claim-mails", tag = "administration", operation_id = "mail_claim_links",
    request_body = Option<ClaimMailRequest>, responses((status = 200, body = All<ClaimMail>)))]
async fn mail(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<ClaimMailRequest>,
) -> Result<Answer<All<ClaimMail>>, Problem> {
    let mails = rest.accounts.mail_claim_links(caller.into(), request.users.as_deref()).await?;
    let view = |(account, outcome)| ClaimMail { user: Profile::from(account), outcome };
    Ok(Answer(All { items: mails.into_iter().map(view).collect() }))
}
