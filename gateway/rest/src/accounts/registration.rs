//! Who may create an account, and whether a link lets them.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{Registration, accounts::joining::Invitation};
use protocol::Millis;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{AnonymousClient, Json},
    problem::Problem,
    rooms::invites::InviteLink,
    routes::{Access, Permission, route},
    schema,
    server_views::ServerInfo,
};

/// How to get an account.
#[derive(Serialize, ToSchema)]
struct RegistrationInfo {
    /// `open`: everybody can create an account; `invited`: with an invitation link; `closed`: only administrators.
    #[schema(value_type = schema::RegistrationMode)]
    registration: Registration,
    /// Whether this server sends mail, so that people can reset a forgotten password.
    mail: bool,
    /// The name, logo and colour of the server.
    server: ServerInfo,
    /// The ways to sign in.
    sign_in: SignInOptions,
}

/// The ways to sign in that this server offers.
#[derive(Serialize, ToSchema)]
struct SignInOptions {
    /// Whether users can sign in without a provider: with a password or a passkey.
    passwords: bool,
    /// The origin of the pages that can use passkeys. Absent if there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    passkey_origin: Option<String>,
    /// The identity providers.
    providers: Vec<ProviderName>,
    /// Present if everybody but guests has to sign in through a provider.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    require_sso: bool,
    /// The URL to which providers send the browser back, so a sign-in has to begin there. Absent without providers.
    #[serde(skip_serializing_if = "Option::is_none")]
    return_url: Option<String>,
}

/// An identity provider.
#[derive(Serialize, ToSchema)]
struct ProviderName {
    /// Its name in paths.
    name: String,
    /// Its name for people.
    label: String,
}

impl SignInOptions {
    fn of(rest: &Rest, require_sso: bool) -> Self {
        let settings = rest.providers.iter().map(|provider| &provider.settings);
        Self {
            require_sso,
            return_url: (!rest.providers.is_empty()).then(|| rest.policy.public_url.clone()),
            passwords: rest.policy.passwords,
            passkey_origin: rest.sign_in.passkey_origin().map(str::to_owned),
            providers: settings
                .map(|one| ProviderName { name: one.name.clone(), label: one.label.clone() })
                .collect(),
        }
    }
}

/// The secret of a setup link.
#[derive(Deserialize, ToSchema)]
struct SetupLink {
    /// The last part of the link.
    token: String,
}

/// An invitation link with which an account can be created.
#[derive(Serialize, ToSchema)]
struct CheckedInvite {
    /// When it expires, in milliseconds since 1970.
    expires_at: Millis,
    /// The display name of its creator. Absent for the operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    invited_by: Option<String>,
    /// The address that it was mailed to, which the account gets.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// Present if the account will be a guest.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    guest: bool,
}

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(registration), Access::of(Permission::Anyone))
        .add(route!(check_setup_link), Access::of(Permission::Proof))
        .add(route!(check_invite), Access::of(Permission::Proof))
}

/// Get who may create an account on this server, and whether it sends mail.
#[utoipa::path(get, path = "/v1/registration", tag = "accounts", operation_id = "get_registration",
    responses((status = 200, body = RegistrationInfo)), security(()))]
async fn registration(State(rest): State<Rest>) -> Result<Answer<RegistrationInfo>, Problem> {
    let settings = rest.operations.server_rights.settings().await?;
    let (mail, server) = (rest.mailer.is_some(), ServerInfo::from(&settings));
    Ok(Answer(RegistrationInfo {
        registration: settings.registration,
        mail,
        server,
        sign_in: SignInOptions::of(&rest, settings.sso_required_since.is_some()),
    }))
}

/// Check that the first administrator can be created with a setup link. This does not use the link up.
#[utoipa::path(post, path = "/v1/setup/check", tag = "accounts", operation_id = "check_setup_link",
    request_body = SetupLink, responses((status = 204)), security(()))]
async fn check_setup_link(
    State(rest): State<Rest>,
    AnonymousClient(_): AnonymousClient,
    Json(link): Json<SetupLink>,
) -> Result<StatusCode, Problem> {
    rest.accounts.check_setup_link(&link.token).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Check that an account can be created with an invitation link. This does not use the link up.
#[utoipa::path(post, path = "/v1/invites/check", tag = "invites", operation_id = "check_invite",
    request_body = InviteLink, responses((status = 200, body = CheckedInvite)), security(()))]
async fn check_invite(
    State(rest): State<Rest>,
    AnonymousClient(_): AnonymousClient,
    Json(link): Json<InviteLink>,
) -> Result<Answer<CheckedInvite>, Problem> {
    let Invitation { record: invite, details } =
        rest.accounts.invite_for_new_account(link.room, &link.secret).await?;
    let invited_by = rest.directory.account(invite.created_by).await?.map(|creator| creator.display_name);
    Ok(Answer(CheckedInvite {
        expires_at: invite.expires_at,
        invited_by,
        email: details.email,
        guest: details.guest,
    }))
}
