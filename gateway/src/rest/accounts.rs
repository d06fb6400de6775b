//! Creating an account, and changing one's own.

use actors::users::SignOutScope;
use axum::{Json as Answer, extract::State, response::Response};
use http::{HeaderMap, StatusCode};
use protocol::{UserId, input, limits};
use serde::Deserialize;
use store::{
    accounts::{ProfileChange, UserRecord},
    people::StatusText,
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::rest::{
    audit::AuditEntry,
    context::Rest,
    emails,
    extract::{AnonymousClient, Json, SignedIn, unless_empty},
    invites::InviteLink,
    problem::Problem,
    registration::{create_account, needed_invite},
    sessions::{SignInResponse, sign_in_response, wants_cookie},
    users::account_deleted,
    validate::Validator,
    views::{OwnProfile, StatusView, colour_of},
};

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new()
        .routes(routes!(create))
        .routes(routes!(me, change))
        .routes(routes!(change_password))
        .routes(routes!(set_status))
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
    /// At most 64 characters.
    full_name: Option<String>,
    /// With `web`, the refresh token is set as a cookie. Otherwise it is in the response body.
    client: Option<String>,
    /// The name of this device in the list of devices.
    device_label: Option<String>,
    /// An invitation link, if `GET /v1/registration` says `invited`. With a link to a room you also join it.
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
    Json(mut request): Json<NewAccount>,
) -> Result<Response, Problem> {
    let web = wants_cookie(&rest, &headers, request.client.as_deref())?;
    let label = Validator::label(request.device_label.as_deref(), request.client.as_deref());
    let invite = needed_invite(&rest, request.invite.take()).await?;
    let user = new_user(&rest, &request).await?;
    create_account(&rest, &user, invite).await?;
    rest.audit(AuditEntry::new(Some(user.user), address, "account.created", user.user)).await;
    emails::welcome(&rest, &user);
    let tokens = rest.auth.create_sign_in(user, &label).await?;
    Ok(sign_in_response(&rest, &headers, StatusCode::CREATED, tokens, web))
}

async fn new_user(rest: &Rest, request: &NewAccount) -> Result<UserRecord, Problem> {
    let mut rules = Validator::default();
    let name = rules.user_name(&request.name);
    rules.password("password", &request.password);
    let email = request.email.as_deref().map(|email| rules.email(email, rest.mailer.as_ref()));
    let full_name = request.full_name.as_deref().map(|name| rules.full_name(name));
    rules.finish()?;
    let password_hash = rest.auth.hash_password(&request.password).await?;
    let user = UserId::from_u128(rest.random.bits());
    Ok(UserRecord {
        user,
        display_name: name.clone(),
        name,
        full_name: full_name.filter(|name| !name.is_empty()),
        email,
        colour: colour_of(user),
        password_hash,
        disabled: false,
        created_at: rest.clock.now(),
        avatar: None,
    })
}

/// Get your own profile.
#[utoipa::path(get, path = "/v1/me", tag = "accounts", operation_id = "get_own_profile",
    responses((status = 200, body = OwnProfile)))]
async fn me(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<OwnProfile>, Problem> {
    Ok(Answer(rest.own_profile(rest.own_record(caller.user).await?).await?))
}

/// Update your own profile.
#[utoipa::path(patch, path = "/v1/me", tag = "accounts", operation_id = "update_own_profile",
    request_body = ProfileUpdate, responses((status = 200, body = OwnProfile)))]
async fn change(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<ProfileUpdate>,
) -> Result<Answer<OwnProfile>, Problem> {
    let mut rules = Validator::default();
    let change = ProfileChange {
        display_name: request.display_name.map(|name| rules.display_name(&name)),
        full_name: request.full_name.map(|name| rules.full_name(&name)),
        colour: request.colour.map(|colour| rules.colour(&colour)),
    };
    rules.finish()?;
    let user = rest.store.update_profile(caller.user, &change).await?;
    rest.users.profile_changed(caller.user);
    Ok(Answer(rest.own_profile(user.ok_or_else(account_deleted)?).await?))
}

/// Tell others what you are doing. An empty text ends it.
#[utoipa::path(put, path = "/v1/me/status", tag = "accounts", request_body = StatusView, responses((status = 204)))]
async fn set_status(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<StatusView>,
) -> Result<StatusCode, Problem> {
    let mut rules = Validator::default();
    let text = rules.status_text(&request.text);
    let is_later = request.until.is_none_or(|until| until > rest.clock.now() && until <= limits::MAX_COUNTER);
    rules.require(is_later, "until", "must be in the future");
    rules.finish()?;
    let status = StatusText { text, until: request.until };
    let status = Some(&status).filter(|status| !status.text.is_empty());
    rest.store.set_status_text(caller.user, status).await?;
    rest.users.profile_changed(caller.user);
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
    Validator::check(|rules| rules.password("new_password", &request.new_password))?;
    let user = rest.own_record(caller.user).await?;
    rest.auth.check_password(&user, &request.old_password, caller.device).await?;
    let hash = rest.auth.hash_password(&request.new_password).await?;
    if !rest.store.set_password(caller.user, &hash).await? {
        return Err(account_deleted());
    }
    rest.auth.end_sign_ins(caller.user, Some(caller.device)).await?;
    rest.finish_sign_out(caller.user, SignOutScope::AllExcept(Some(caller.device))).await;
    rest.audit(caller.action("account.password_changed", caller.user)).await;
    Ok(StatusCode::NO_CONTENT)
}
