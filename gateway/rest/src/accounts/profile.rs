//! Creating an account, and changing one's own.

use axum::{Json as Answer, extract::State, response::Response};
use http::{HeaderMap, StatusCode};
use operations::{SignedIn, profiles::DetailsChange, validate::Validator};
use protocol::input;
use serde::Deserialize;
use store::{
    rules::programs::bots::Scope,
    traits::{accounts::ProfileChange, people::StatusText},
};
use utoipa::ToSchema;

use crate::{
    accounts::new_session::{SignInResponse, sign_in_response, wants_cookie},
    context::{Rest, Routes},
    extract::{AnonymousClient, Json, unless_empty},
    problem::Problem,
    rooms::invites::InviteLink,
    routes::{Access, Permission, route},
    views::{OwnProfile, StatusView},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(create), Access::of(Permission::Proof))
        .add(route!(me), Access::of(Permission::SignedIn).for_restricted().for_bots(&[]))
        .add(route!(change), Access::of(Permission::SignedIn).for_guests())
        .add(route!(change_password), Access::of(Permission::SignedIn).for_guests())
        .add(
            route!(set_status),
            Access::of(Permission::SignedIn).for_restricted().for_bots(&[Scope::Write]).in_all_rooms(),
        )
}

/// A new account.
#[derive(Deserialize, ToSchema)]
struct NewAccount {
    /// The name to sign in with: 3 to 32 of the characters a to z, 0 to 9, `_`, `.` and `-`. Case is ignored.
    name: String,
    /// 8 to 256 bytes in UTF-8.
    password: String,
    /// An e-mail address. Only you see it. If the server sends mail, you get a link to confirm it.
    email: Option<String>,
    /// The name that others see: 1 to 64 characters. Default: `name`.
    display_name: Option<String>,
    /// At most 64 characters.
    full_name: Option<String>,
    /// The last part of the setup link. The account becomes the first administrator, whoever may register.
    setup_token: Option<String>,
    /// Whether to join the rooms that the administrators have chosen for newcomers. Default: only if their settings say so.
    join_default_rooms: Option<bool>,
    /// With `web`, the refresh token is set as a cookie. Otherwise it is in the response body.
    client: Option<String>,
    /// The name of this device in the list of devices.
    device_label: Option<String>,
    /// An invitation link, if `GET /v1/registration` says `invited`. You then also join its rooms. If it says `open`, only a link
    /// to the server has that effect.
    #[serde(default, deserialize_with = "unless_empty")]
    invite: Option<InviteLink>,
}

/// Changes to your profile. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct ProfileUpdate {
    /// The name that others see: 1 to 64 characters.
    display_name: Option<String>,
    /// At most 64 characters. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    full_name: Option<String>,
    /// The avatar's colour as `#rrggbb`.
    colour: Option<String>,
    /// Your job title: at most 64 characters. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    title: Option<String>,
    /// The IANA name of your time zone, from which others see your local time. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    #[schema(example = "Europe/Berlin")]
    time_zone: Option<String>,
}

/// A new password.
#[derive(Deserialize, ToSchema)]
struct NewPassword {
    /// The password that is valid now.
    old_password: String,
    /// 8 to 256 bytes in UTF-8.
    new_password: String,
}

/// Create an account and sign in.
#[utoipa::path(post, path = "/v1/accounts", tag = "accounts", operation_id = "create_account",
    request_body = NewAccount, responses((status = 201, body = SignInResponse)), security(()))]
async fn create(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    headers: HeaderMap,
    Json(request): Json<NewAccount>,
) -> Result<Response, Problem> {
    let web = wants_cookie(&rest, &headers, request.client.as_deref())?;
    let label = Validator::label(request.device_label.as_deref(), request.client.as_deref());
    let account = operations::accounts::registration::NewAccount {
        name: &request.name,
        password: &request.password,
        email: request.email.as_deref(),
        display_name: request.display_name.as_deref(),
        full_name: request.full_name.as_deref(),
        setup_token: request.setup_token.as_deref(),
        joins_default_rooms: request.join_default_rooms == Some(true),
        invite: request.invite.as_ref().map(|link| (link.room, &*link.secret)),
    };
    let tokens = rest.operations.accounts.register(address, account, &label).await?;
    Ok(sign_in_response(&rest, &headers, StatusCode::CREATED, tokens, web).await)
}

/// Get your own profile.
#[utoipa::path(get, path = "/v1/me", tag = "accounts", operation_id = "get_own_profile",
    responses((status = 200, body = OwnProfile)))]
async fn me(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<OwnProfile>, Problem> {
    Ok(Answer(rest.own_profile(rest.directory.own_record(caller.user).await?).await?))
}

/// Update your own profile.
#[utoipa::path(patch, path = "/v1/me", tag = "accounts", operation_id = "update_own_profile",
    request_body = ProfileUpdate, responses((status = 200, body = OwnProfile)))]
async fn change(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(ProfileUpdate { display_name, full_name, colour, title, time_zone }): Json<ProfileUpdate>,
) -> Result<Answer<OwnProfile>, Problem> {
    let change = ProfileChange { display_name, full_name, colour };
    let account = rest.accounts.update_profile(caller, change, DetailsChange { title, time_zone }).await?;
    Ok(Answer(rest.own_profile(account).await?))
}

/// Tell others what you are doing. An empty text ends it.
#[utoipa::path(put, path = "/v1/me/status", tag = "accounts", request_body = StatusView, responses((status = 204)))]
async fn set_status(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<StatusView>,
) -> Result<StatusCode, Problem> {
    rest.accounts.set_status_text(caller, StatusText { text: request.text, until: request.until }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Change your password and sign out all your other devices.
#[utoipa::path(put, path = "/v1/me/password", tag = "accounts", request_body = NewPassword,
    responses((status = 204)))]
async fn change_password(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<NewPassword>,
) -> Result<StatusCode, Problem> {
    rest.accounts.change_password(caller, &request.old_password, &request.new_password).await?;
    Ok(StatusCode::NO_CONTENT)
}
