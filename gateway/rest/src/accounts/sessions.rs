//! Signing in and out, refreshing tokens, devices and tickets.

use axum::{
    Json as Answer,
    extract::State,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, StatusCode};
use operations::{
    SignedIn,
    credentials::{BackendAccess, Credential, Identity, resumption::SessionState, secret::RefreshToken},
};
use protocol::{DeviceId, ErrorCode, Millis};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    accounts::{
        cookies,
        new_session::{SignInResponse, SigningIn, sign_in_request, sign_in_response, wants_cookie},
        origin,
    },
    context::{Rest, Routes},
    extract::{Address, AnonymousClient, Json, MaybeJson, Path, bearer},
    problem::Problem,
    routes::{Access, Permission, route},
    server_views::ServerInfo,
    views::{All, DeviceView},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(sign_in), Access::of(Permission::Proof))
        .add(route!(exchange), Access::of(Permission::Proof))
        .add(route!(list), Access::of(Permission::SignedIn).for_guests())
        .add(route!(sign_out_everywhere), Access::of(Permission::SignedIn).for_guests())
        .add(route!(refresh), Access::of(Permission::Proof))
        .add(route!(sign_out_current), Access::of(Permission::Proof))
        .add(route!(sign_out_device), Access::of(Permission::SignedIn).for_guests())
        .add(route!(state), Access::of(Permission::Anyone))
        .add(route!(ticket), Access::of(Permission::SignedIn).for_guests())
}

sign_in_request! {
    /// Name or e-mail address, and password.
    struct SignInRequest {
        /// The account's name, or its confirmed e-mail address. Case is ignored.
        name: String,
        /// The account's password.
        password: String,
        /// For an account with a second factor: the code of its authenticator app, or a recovery code.
        code: Option<String>,
        /// `device_proof` of an earlier sign-in on this device. With it, wrong passwords that others have tried don't delay you.
        /// Clients that signed in with `web` leave it out: a cookie holds it.
        device_proof: Option<String>,
    }
}

/// A token that a backend has signed for one of its users.
#[derive(Deserialize, ToSchema)]
struct ExternalToken {
    /// A JSON web token, signed with HS256 and the whole API key as the secret. Claims: `iss`, the backend's name; `aud`, `rookery`;
    /// `sub`, the product's id for the user; `exp`, at most an hour away; optionally `name` and `picture`.
    token: String,
}

/// The state of a session.
#[derive(Serialize, ToSchema)]
struct SessionStateResponse {
    /// With `revoked`, the device deletes its encryption keys. Otherwise it keeps them for the next sign-in of the same user.
    #[schema(value_type = crate::schema::SessionState)]
    state: SessionState,
}

/// A refresh token.
#[derive(Default, Deserialize, ToSchema)]
struct RefreshRequest {
    /// The refresh token. Clients that signed in with `web` leave it out: their cookie holds it.
    refresh_token: Option<String>,
    /// With `web`, the refresh token is set as a cookie. Otherwise it is in the response body.
    client: Option<String>,
}

/// A ticket: proves who you are when you open a WebSocket.
#[derive(Serialize, ToSchema)]
#[schema(as = Ticket)]
struct TicketResponse {
    /// For `/v1/socket?ticket=…` or the frame `identify`. It can be used once.
    ticket: String,
    /// When it expires, in milliseconds since 1970.
    expires_at: Millis,
}

/// Sign in with name and password.
///
/// If the password is right but not enough, the error is `forbidden` and has the field `second_factor`.
#[utoipa::path(post, path = "/v1/sessions", tag = "sessions", request_body = SignInRequest,
    responses((status = 200, body = SignInResponse)), security(()))]
async fn sign_in(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    headers: HeaderMap,
    Json(request): Json<SignInRequest>,
) -> Result<Response, Problem> {
    let client = request.device(&rest, &headers)?;
    let mut device = client.at(address);
    device.proof = request.device_proof.as_deref().or(device.proof);
    let entered = operations::sign_in::SignInRequest {
        login: &request.name,
        password: &request.password,
        code: request.code.as_deref(),
    };
    Ok(client.response(rest.sign_in.with_password(entered, device).await?).await)
}

/// Sign in as the user of a backend. There is no refresh token: before the access token expires, exchange another token.
#[utoipa::path(post, path = "/v1/sessions/external", tag = "sessions", operation_id = "exchange_token",
    request_body = ExternalToken, responses((status = 200, body = SignInResponse)), security(()))]
async fn exchange(
    State(rest): State<Rest>,
    Address(address): Address,
    Json(request): Json<ExternalToken>,
) -> Result<Answer<SignInResponse>, Problem> {
    let (account, BackendAccess { device, token, expires_at }) =
        rest.backends.exchange_token(address, &request.token).await?;
    let server = ServerInfo::from(&rest.server_rights.displayed_settings(account.user).await.0);
    let user = rest.own_profile(account).await?;
    Ok(Answer(SignInResponse {
        user,
        server,
        device,
        access_token: token,
        expires_at,
        refresh_token: None,
        device_proof: None,
    }))
}

/// Get new tokens for a refresh token.
///
/// Each refresh token is replaced by the one in the response. A client that did not get the response may repeat the
/// request: within a minute, or as long as neither of the new tokens has been used. Any other use of a replaced token signs the
/// device out, because it may have been stolen.
#[utoipa::path(post, path = "/v1/sessions/refresh", tag = "sessions", operation_id = "refresh_session",
    request_body = Option<RefreshRequest>,
    responses((status = 200, body = SignInResponse)), security(("refresh_cookie" = []), ()))]
async fn refresh(
    State(rest): State<Rest>,
    Address(address): Address,
    headers: HeaderMap,
    MaybeJson(request): MaybeJson<RefreshRequest>,
) -> Result<Response, Problem> {
    let (token, by_cookie) = refresh_token(&rest, &headers, request.refresh_token).await?;
    // A token that came in a cookie stays in one: scripts must not read it.
    let web = by_cookie || wants_cookie(&rest, &headers, request.client.as_deref())?;
    match rest.sign_in.refresh(address, &token).await {
        Ok(tokens) => Ok(sign_in_response(&rest, &headers, StatusCode::OK, tokens, web).await),
        Err(error) => {
            let problem = Problem::from(error);
            let is_useless = by_cookie && problem.code() == ErrorCode::Unauthenticated;
            let mut response = problem.into_response();
            if is_useless {
                cookies::delete(response.headers_mut(), &headers, &rest.settings);
            }
            Ok(response)
        }
    }
}

/// Sign out this device.
///
/// The access token says which device it is, or the refresh token if there is no valid access token.
#[utoipa::path(delete, path = "/v1/sessions/current", tag = "sessions", operation_id = "sign_out",
    request_body = Option<RefreshRequest>,
    responses((status = 204)), security(("access_token" = []), ("refresh_cookie" = []), ()))]
async fn sign_out_current(
    State(rest): State<Rest>,
    Address(address): Address,
    headers: HeaderMap,
    MaybeJson(request): MaybeJson<RefreshRequest>,
) -> Result<Response, Problem> {
    let identified = match bearer(&headers) {
        Some(token) => rest.credentials.identify(Credential::Token(token)).await.ok(),
        None => None,
    };
    match identified {
        Some(Identity { user, device, rights, .. }) => {
            rest.sign_in.sign_out_device(SignedIn { user, device, rights, address }, device).await?
        }
        None => {
            let (token, _) = refresh_token(&rest, &headers, request.refresh_token).await?;
            rest.sign_in.sign_out_by_token(address, &token).await?;
        }
    }
    Ok(signed_out(&rest, &headers))
}

/// Sign out all your devices.
#[utoipa::path(delete, path = "/v1/sessions", tag = "sessions", responses((status = 204)))]
async fn sign_out_everywhere(
    State(rest): State<Rest>,
    caller: SignedIn,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    rest.sign_in.sign_out_everywhere(caller).await?;
    Ok(signed_out(&rest, &headers))
}

/// List your devices that are signed in, and those that keep their encryption keys until you sign in there again.
#[utoipa::path(get, path = "/v1/sessions", tag = "sessions", operation_id = "list_devices",
    responses((status = 200, body = All<DeviceView>)))]
async fn list(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<DeviceView>>, Problem> {
    let (devices, now) = (rest.sessions.devices_of(caller.user).await?.into_iter(), rest.clock.now());
    Ok(Answer(All { items: devices.map(|sign_in| DeviceView::new(sign_in, caller.device, now)).collect() }))
}

/// Sign out one of your devices.
#[utoipa::path(delete, path = "/v1/sessions/{device}", tag = "sessions",
    params(("device" = String, Path)), responses((status = 204)))]
async fn sign_out_device(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(device): Path<DeviceId>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.sign_out_device(caller, device).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Find out why a session has ended.
///
/// It needs no token, because the device that asks has none any more.
#[utoipa::path(get, path = "/v1/sessions/{device}/state", tag = "sessions", operation_id = "get_session_state",
    params(("device" = String, Path)), responses((status = 200, body = SessionStateResponse)), security(()))]
async fn state(
    State(rest): State<Rest>,
    AnonymousClient(_): AnonymousClient,
    Path(device): Path<DeviceId>,
) -> Result<Answer<SessionStateResponse>, Problem> {
    Ok(Answer(SessionStateResponse { state: rest.credentials.session_state(device).await? }))
}

/// Get a ticket to open a WebSocket with.
#[utoipa::path(post, path = "/v1/tickets", tag = "sessions", operation_id = "create_ticket",
    responses((status = 201, body = TicketResponse)))]
async fn ticket(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<(StatusCode, Answer<TicketResponse>), Problem> {
    let (ticket, expires_at) = rest.credentials.ticket(caller.user, caller.device).await?;
    Ok((StatusCode::CREATED, Answer(TicketResponse { ticket, expires_at })))
}

/// The response to a client that has signed out.
fn signed_out(rest: &Rest, request: &HeaderMap) -> Response {
    let mut response = StatusCode::NO_CONTENT.into_response();
    cookies::delete(response.headers_mut(), request, &rest.settings);
    response
}

/// The refresh token, and whether it came in the cookie. The cookie counts only for pages of allowed origins.
async fn refresh_token(
    rest: &Rest,
    headers: &HeaderMap,
    body: Option<String>,
) -> Result<(String, bool), Problem> {
    let tokens = cookies::refresh_tokens(headers, &rest.settings);
    if let Some(token) = body {
        // A page may get the same first token from its backend at each load, while the cookie has its successor.
        let device = |token: &str| RefreshToken::parse(token).map(|token| token.device);
        let mut same: Vec<_> = tokens.into_iter().filter(|other| device(other) == device(&token)).collect();
        if same.is_empty() || origin::require_own_page(headers, &rest.settings).is_err() {
            return Ok((token, false));
        }
        same.push(&token);
        let accepted = rest.credentials.first_accepted(&same).await?.unwrap_or(&token);
        return Ok((accepted.to_owned(), accepted != token));
    }
    let Some(first) = tokens.first() else {
        return Err(Problem::new(ErrorCode::Unauthenticated, "the refresh token is missing"));
    };
    origin::require_own_page(headers, &rest.settings)?;
    let token = if tokens.len() > 1 { rest.credentials.first_accepted(&tokens).await? } else { None };
    Ok((token.unwrap_or(first).to_owned(), true))
}
