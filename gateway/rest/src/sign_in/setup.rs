//! Adds a second factor, and signs in with a one-time token.

use axum::{Json as Answer, extract::State, response::Response};
use http::{HeaderMap, StatusCode};
use operations::{SignedIn, sign_in::second_factor::AddedFactor};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use crate::{
    accounts::new_session::{SignInResponse, SigningIn, sign_in_request},
    context::{Rest, Routes},
    extract::{AnonymousClient, Confirmation, Json, MaybeJson},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(begin_factor_setup), Access::of(Permission::SignedIn).for_guests())
        .add(route!(begin_totp), Access::of(Permission::Proof))
        .add(route!(add_totp), Access::of(Permission::Proof))
        .add(route!(begin_passkey), Access::of(Permission::Proof))
        .add(route!(add_passkey), Access::of(Permission::Proof))
        .add(route!(sign_in_with_token), Access::of(Permission::Proof))
}

/// Allows adding one second factor to an account.
#[derive(Serialize, Deserialize, ToSchema)]
struct SetupToken {
    /// It is valid for 15 minutes. A user who needs a factor and has none gets it in the error of `POST /v1/sessions`.
    setup_token: String,
}

/// The secret for an authenticator app.
#[derive(Serialize, ToSchema)]
struct TotpSecret {
    /// In base32, to type in.
    secret: String,
    /// As an `otpauth://` URI, for a QR code.
    uri: String,
}

/// The proof that an authenticator app works.
#[derive(Deserialize, ToSchema)]
struct NewTotp {
    /// The token with which the secret was created.
    setup_token: String,
    /// The code that the app shows now.
    code: String,
}

/// How a browser creates a passkey.
#[derive(Serialize, ToSchema)]
struct PasskeyOptions {
    /// WebAuthn's `PublicKeyCredentialCreationOptionsJSON`.
    #[schema(value_type = Object)]
    options: Value,
}

/// A passkey that a browser has created.
#[derive(Deserialize, ToSchema)]
struct PasskeyRegistration {
    /// The token with which the options were created.
    setup_token: String,
    /// Its name in the list of passkeys.
    name: Option<String>,
    /// WebAuthn's `RegistrationResponseJSON`.
    #[schema(value_type = Object)]
    credential: Map<String, Value>,
}

/// What a user gets with a new second factor.
#[derive(Serialize, ToSchema)]
#[schema(as = AddedFactor)]
struct AddedFactorView {
    /// With the first factor: the recovery codes. They are shown only now.
    #[serde(skip_serializing_if = "Option::is_none")]
    recovery_codes: Option<Vec<String>>,
    /// If the setup token came from an attempt to sign in: the token for `POST /v1/sessions/token`.
    #[serde(skip_serializing_if = "Option::is_none")]
    sign_in_token: Option<String>,
}

impl From<AddedFactor> for AddedFactorView {
    fn from(AddedFactor { recovery_codes, sign_in_token }: AddedFactor) -> Self {
        Self { recovery_codes, sign_in_token }
    }
}

sign_in_request! {
    /// A token that signs in once.
    struct TokenSignIn {
        /// A `sign_in_token`, or the last part of the link from `rookery admin sign-in-link`.
        token: String,
    }
}

/// Get a token with which you add a second factor.
#[utoipa::path(post, path = "/v1/me/second-factor-setups", tag = "sign-in", request_body = Option<Confirmation>,
    responses((status = 201, body = SetupToken)))]
async fn begin_factor_setup(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<Confirmation>,
) -> Result<(StatusCode, Answer<SetupToken>), Problem> {
    let setup_token = rest.sign_in.begin_factor_setup(caller, request.password.as_deref()).await?;
    Ok((StatusCode::CREATED, Answer(SetupToken { setup_token })))
}

/// Create the secret for an authenticator app.
#[utoipa::path(post, path = "/v1/second-factor/totp", tag = "sign-in", request_body = SetupToken,
    responses((status = 200, body = TotpSecret)), security(()))]
async fn begin_totp(
    State(rest): State<Rest>,
    _: AnonymousClient,
    Json(request): Json<SetupToken>,
) -> Result<Answer<TotpSecret>, Problem> {
    let (secret, uri) = rest.sign_in.begin_totp(&request.setup_token).await?;
    Ok(Answer(TotpSecret { secret, uri }))
}

/// Add the authenticator app whose setup you have begun. It replaces an earlier one.
#[utoipa::path(put, path = "/v1/second-factor/totp", tag = "sign-in", request_body = NewTotp,
    responses((status = 200, body = AddedFactorView)), security(()))]
async fn add_totp(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<NewTotp>,
) -> Result<Answer<AddedFactorView>, Problem> {
    Ok(Answer(rest.sign_in.add_totp(address, &request.setup_token, &request.code).await?.into()))
}

/// Get the options with which a browser creates a passkey.
#[utoipa::path(post, path = "/v1/second-factor/passkey", tag = "sign-in", request_body = SetupToken,
    responses((status = 200, body = PasskeyOptions)), security(()))]
async fn begin_passkey(
    State(rest): State<Rest>,
    _: AnonymousClient,
    Json(request): Json<SetupToken>,
) -> Result<Answer<PasskeyOptions>, Problem> {
    Ok(Answer(PasskeyOptions { options: rest.sign_in.begin_passkey(&request.setup_token).await? }))
}

/// Add the passkey whose setup you have begun.
#[utoipa::path(put, path = "/v1/second-factor/passkey", tag = "sign-in", request_body = PasskeyRegistration,
    responses((status = 200, body = AddedFactorView)), security(()))]
async fn add_passkey(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Json(request): Json<PasskeyRegistration>,
) -> Result<Answer<AddedFactorView>, Problem> {
    Ok(Answer(
        rest.sign_in
            .add_passkey(address, &request.setup_token, request.name.as_deref(), &json!(request.credential))
            .await?
            .into(),
    ))
}

/// Sign in with a one-time token.
#[utoipa::path(post, path = "/v1/sessions/token", tag = "sign-in", request_body = TokenSignIn,
    responses((status = 200, body = SignInResponse)), security(()))]
async fn sign_in_with_token(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    headers: HeaderMap,
    Json(request): Json<TokenSignIn>,
) -> Result<Response, Problem> {
    let device = request.device(&rest, &headers)?;
    Ok(device.response(rest.sign_in.sign_in_with_token(&request.token, device.at(address)).await?).await)
}
