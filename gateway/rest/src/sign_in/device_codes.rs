//! Signs in a program with a code that its user approves in a browser.

use axum::{
    Json as Answer,
    extract::State,
    response::{IntoResponse, Response},
};
use http::{HeaderMap, StatusCode};
use operations::{
    SignedIn,
    sign_in::device_codes::{DeviceCode, DeviceRequest},
    validate::Validator,
};
use protocol::Millis;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    accounts::new_session::{SignInResponse, SigningIn, sign_in_request},
    context::{Rest, Routes},
    extract::{Address, AnonymousClient, Confirmation, Json, MaybeJson, Path},
    problem::Problem,
    routes::{Access, Permission, route},
};

/// How long a program waits between two attempts.
const INTERVAL_MS: Millis = 2_000;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(create), Access::of(Permission::Anyone))
        .add(route!(sign_in_with_device_code), Access::of(Permission::Proof))
        .add(route!(show), Access::of(Permission::SignedIn).for_guests())
        .add(route!(approve), Access::of(Permission::SignedIn).for_guests())
        .add(route!(deny), Access::of(Permission::SignedIn).for_guests())
}

/// The program that asks for a device code.
#[derive(Default, Deserialize, ToSchema)]
struct DeviceCodeRequest {
    /// The name of the program.
    client: Option<String>,
    /// The name of this device, which its user sees before they approve it. Default: `client`.
    device_label: Option<String>,
}

/// A code with which a user lets a program sign in.
#[derive(Serialize, ToSchema)]
#[schema(as = DeviceCode)]
struct DeviceCodeView {
    /// The program's secret, for `POST /v1/sessions/device`.
    device_code: String,
    /// What the program shows to its user.
    user_code: String,
    /// The page on which the user enters that code.
    verification_uri: String,
    /// The same page with the code filled in.
    verification_uri_complete: String,
    /// When the code expires, in milliseconds since 1970.
    expires_at: Millis,
    /// How long to wait between two attempts to sign in, in milliseconds.
    interval_ms: Millis,
}

/// A program that waits to be approved.
#[derive(Serialize, ToSchema)]
struct WaitingDevice {
    /// The name that it has given itself.
    label: String,
    /// Its IP address.
    address: String,
    /// When it asked, in milliseconds since 1970.
    created_at: Millis,
}

sign_in_request! {
    /// A device code to sign in with. The device keeps the label that its user has approved.
    struct DeviceCodeSignIn {
        /// From `POST /v1/device-codes`.
        device_code: String,
    }
}

/// Get a code that a user approves in their browser. It is valid for 10 minutes.
#[utoipa::path(post, path = "/v1/device-codes", tag = "sign-in", operation_id = "create_device_code",
    request_body = Option<DeviceCodeRequest>, responses((status = 201, body = DeviceCodeView)), security(()))]
async fn create(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    MaybeJson(request): MaybeJson<DeviceCodeRequest>,
) -> Result<(StatusCode, Answer<DeviceCodeView>), Problem> {
    let label = Validator::label(request.device_label.as_deref(), request.client.as_deref());
    let DeviceCode { device_code, user_code, expires_at } =
        rest.sign_in.create_device_code(address, label).await?;
    let verification_uri = format!("{}/#/device", rest.policy.public_url);
    let verification_uri_complete = format!("{verification_uri}/{user_code}");
    let view = DeviceCodeView {
        device_code,
        user_code,
        verification_uri,
        verification_uri_complete,
        expires_at,
        interval_ms: INTERVAL_MS,
    };
    Ok((StatusCode::CREATED, Answer(view)))
}

/// Sign in with a device code.
///
/// Until the user has approved it, the status is 202: wait, and repeat the request. A code that was denied is `not_found`.
#[utoipa::path(post, path = "/v1/sessions/device", tag = "sign-in", request_body = DeviceCodeSignIn,
    responses((status = 200, body = SignInResponse), (status = 202, description = "The user has not approved the code yet.")), security(()))]
async fn sign_in_with_device_code(
    State(rest): State<Rest>,
    Address(address): Address,
    headers: HeaderMap,
    Json(request): Json<DeviceCodeSignIn>,
) -> Result<Response, Problem> {
    let device = request.device(&rest, &headers)?;
    Ok(match rest.sign_in.sign_in_with_device_code(&request.device_code, device.at(address)).await? {
        Some(tokens) => device.response(tokens).await,
        None => StatusCode::ACCEPTED.into_response(),
    })
}

/// Get the program that shows this user code.
#[utoipa::path(get, path = "/v1/device-codes/{code}", tag = "sign-in", operation_id = "get_waiting_device",
    params(("code" = String, Path)), responses((status = 200, body = WaitingDevice)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(code): Path<String>,
) -> Result<Answer<WaitingDevice>, Problem> {
    let DeviceRequest { label, address, created_at, .. } = rest.sign_in.device_request(caller, &code).await?;
    Ok(Answer(WaitingDevice { label, address: address.to_string(), created_at }))
}

/// Let the program that shows this code sign in as you.
#[utoipa::path(post, path = "/v1/device-codes/{code}/approval", tag = "sign-in", operation_id = "approve_device_code",
    params(("code" = String, Path)), request_body = Option<Confirmation>, responses((status = 204)))]
async fn approve(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(code): Path<String>,
    MaybeJson(request): MaybeJson<Confirmation>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.approve_device(caller, &code, request.password.as_deref()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Refuse the program that shows this code.
#[utoipa::path(delete, path = "/v1/device-codes/{code}", tag = "sign-in", operation_id = "deny_device_code",
    params(("code" = String, Path)), responses((status = 204)))]
async fn deny(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(code): Path<String>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.deny_device(caller, &code).await?;
    Ok(StatusCode::NO_CONTENT)
}
