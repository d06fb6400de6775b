//! What administrators do to an account.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    administration::{HandOver, KeptSecrets},
};
use protocol::UserId;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::{
    integrations::{WorkingSecretView, secret_views},
    views::RoomName,
};
use crate::{
    context::{Rest, Routes},
    extract::{Confirmation, Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(disable), Access::of(Permission::Administrator))
        .add(route!(suspend), Access::of(Permission::Administrator))
        .add(route!(enable), Access::of(Permission::Administrator))
        .add(route!(sign_out), Access::of(Permission::Administrator))
        .add(route!(erase), Access::of(Permission::Administrator))
        .add(route!(set_role), Access::of(Permission::Administrator))
        .add(route!(restrict), Access::of(Permission::Administrator))
        .add(route!(unrestrict), Access::of(Permission::Administrator))
        .add(route!(hand_over), Access::of(Permission::Administrator))
}

/// Whether a user administers the server.
#[derive(Deserialize, ToSchema)]
struct ServerRoleRequest {
    /// `true` appoints the user, and `false` takes the role away.
    administrator: bool,
    /// Your own password, unless this device has confirmed with a passkey or a provider in the last 5 minutes.
    password: Option<String>,
}

/// Who takes over from a user.
#[derive(Deserialize, ToSchema)]
struct HandOverRequest {
    /// The id of the recipient.
    #[schema(value_type = String)]
    to: UserId,
    /// Revokes the tokens of the bots, and switches outgoing webhooks and commands off, so that the previous owner can't read on with
    /// them. That includes those of earlier hand-overs. Default: `true`.
    replace_secrets: Option<bool>,
    /// Gives the incoming webhooks whose URLs the previous owner has received new ones. Default: as `replace_secrets`.
    renew_urls: Option<bool>,
    /// Your own password, unless this device has confirmed with a passkey or a provider in the last 5 minutes.
    password: Option<String>,
}

/// What was handed over.
#[derive(Serialize, ToSchema)]
struct HandedOver {
    /// The number of rooms.
    rooms: u64,
    /// The number of bots.
    bots: u64,
    /// The number of webhooks and commands.
    webhooks: u64,
    /// Rooms that the recipient can't be added to, because they are encrypted or have banned them.
    skipped: Vec<RoomName>,
    /// What the previous owner can still read or write with.
    working_secrets: Vec<WorkingSecretView>,
    /// The incoming webhooks whose senders need a new URL.
    renewed: Vec<RenewedHook>,
}

/// An incoming webhook with a new URL.
#[derive(Serialize, ToSchema)]
struct RenewedHook {
    /// Its id.
    id: String,
    /// Its name.
    name: String,
    /// Its new URL, which is shown only now.
    url: String,
}

/// Disable an account. Its sessions, its links and the tokens of its bots are revoked, and it loses the administrator's role.
#[utoipa::path(post, path = "/v1/admin/users/{user}/disable", tag = "administration", operation_id = "disable_account",
    params(("user" = String, Path)), responses((status = 204)))]
async fn disable(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.administration.disable_account(caller.into(), user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Suspend a user of an identity provider now. Their sessions expire, and what they have issued pauses until their next sign-in.
#[utoipa::path(post, path = "/v1/admin/users/{user}/suspend", tag = "administration", operation_id = "suspend_account",
    params(("user" = String, Path)), responses((status = 204)))]
async fn suspend(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.account_states.suspend_account(caller.into(), user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Let a disabled user sign in again, or give a suspended user a new grace period.
#[utoipa::path(post, path = "/v1/admin/users/{user}/enable", tag = "administration", operation_id = "enable_account",
    params(("user" = String, Path)), responses((status = 204)))]
async fn enable(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.administration.enable_account(caller.into(), user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Sign out all devices of a user, and revoke the tokens of their bots.
#[utoipa::path(post, path = "/v1/admin/users/{user}/sign-out", tag = "administration", operation_id = "sign_out_account",
    params(("user" = String, Path)), responses((status = 204)))]
async fn sign_out(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.administration.revoke_account(caller.into(), user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Erase a user with all their messages, files and bots. It can't be undone.
///
/// If the answer is `unknown` or `unavailable`, an erasure that has begun goes on by itself.
#[utoipa::path(post, path = "/v1/admin/users/{user}/erase", tag = "administration", operation_id = "erase_account",
    params(("user" = String, Path)), request_body = Confirmation, responses((status = 204)))]
async fn erase(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<Confirmation>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    rest.deletion.erase_user(by, user, &()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Appoint an administrator, or take the role away. The last one can't be removed.
#[utoipa::path(put, path = "/v1/admin/users/{user}/role", tag = "administration", operation_id = "set_server_role",
    params(("user" = String, Path)), request_body = ServerRoleRequest, responses((status = 204)))]
async fn set_role(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<ServerRoleRequest>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    if request.administrator {
        rest.administrators.appoint(by, user).await?;
    } else {
        rest.administrators.remove_administrator(by, user).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

/// Make an account a guest, who knows only their own rooms and the people in them. Their links and the tokens of their bots are revoked.
#[utoipa::path(put, path = "/v1/admin/users/{user}/guest", tag = "administration", operation_id = "restrict_account",
    params(("user" = String, Path)), responses((status = 204)))]
async fn restrict(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.accounts.set_guest(caller.into(), user, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Make a guest an ordinary account.
#[utoipa::path(delete, path = "/v1/admin/users/{user}/guest", tag = "administration", operation_id = "unrestrict_account",
    params(("user" = String, Path)), responses((status = 204)))]
async fn unrestrict(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<StatusCode, Problem> {
    rest.accounts.set_guest(caller.into(), user, false).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Give the rooms, bots, webhooks and commands of a user to another one. After an error, repeat the request.
#[utoipa::path(post, path = "/v1/admin/users/{user}/hand-over", tag = "administration", operation_id = "hand_over_account",
    params(("user" = String, Path)), request_body = HandOverRequest, responses((status = 200, body = HandedOver)))]
async fn hand_over(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<HandOverRequest>,
) -> Result<Answer<HandedOver>, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    let replaces = request.replace_secrets.unwrap_or(true);
    let kept = KeptSecrets { readers: !replaces, urls: !request.renew_urls.unwrap_or(replaces) };
    let HandOver { rooms, bots, webhooks, skipped, renewed } =
        rest.administration.hand_over(by, user, request.to, kept).await?;
    rest.integrations.outgoing.list_changed();
    Ok(Answer(HandedOver {
        rooms,
        bots,
        webhooks,
        skipped: skipped.into_iter().map(RoomName::from).collect(),
        renewed: renewed
            .into_iter()
            .map(|(hook, url)| RenewedHook { id: hook.id.to_string(), name: hook.name, url })
            .collect(),
        working_secrets: secret_views(&rest, rest.administration.working_secrets_of(by, user).await?).await?,
    }))
}
