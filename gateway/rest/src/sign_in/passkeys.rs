//! Signs in with a passkey, or confirms a grave action with one.

use axum::{Json as Answer, extract::State, response::Response};
use http::{HeaderMap, StatusCode};
use operations::SignedIn;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use utoipa::ToSchema;

use crate::{
    accounts::new_session::{SignInResponse, SigningIn, sign_in_request},
    context::{Rest, Routes},
    extract::{AnonymousClient, Json},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(create_passkey_challenge), Access::of(Permission::Anyone))
        .add(route!(sign_in_with_passkey), Access::of(Permission::Proof))
        .add(route!(confirm_with_passkey), Access::of(Permission::SignedIn).for_guests())
}

/// A challenge that any passkey can answer, once and within 10 minutes.
#[derive(Serialize, ToSchema)]
struct PasskeyChallenge {
    /// Send it back with the credential.
    challenge: String,
    /// WebAuthn's `PublicKeyCredentialRequestOptionsJSON`.
    #[schema(value_type = Object)]
    options: Value,
}

/// The response of a passkey.
#[derive(Deserialize, ToSchema)]
struct PasskeyConfirmation {
    /// From `POST /v1/passkey-challenges`.
    challenge: String,
    /// WebAuthn's `AuthenticationResponseJSON`.
    #[schema(value_type = Object)]
    credential: Map<String, Value>,
}

sign_in_request! {
    /// The response of a passkey, to sign in with.
    struct PasskeySignIn {
        /// From `POST /v1/passkey-challenges`.
        challenge: String,
        /// WebAuthn's `AuthenticationResponseJSON`.
        #[schema(value_type = Object)]
        credential: Map<String, Value>,
    }
}

/// Get a challenge for a passkey.
#[utoipa::path(post, path = "/v1/passkey-challenges", tag = "sign-in", responses((status = 201, body = PasskeyChallenge)), security(()))]
async fn create_passkey_challenge(
    State(rest): State<Rest>,
    _: AnonymousClient,
) -> Result<(StatusCode, Answer<PasskeyChallenge>), Problem> {
    let (challenge, options) = rest.sign_in.create_passkey_challenge().await?;
    Ok((StatusCode::CREATED, Answer(PasskeyChallenge { challenge, options })))
}

/// Sign in with a passkey.
#[utoipa::path(post, path = "/v1/sessions/passkey", tag = "sign-in", request_body = PasskeySignIn,
    responses((status = 200, body = SignInResponse)), security(()))]
async fn sign_in_with_passkey(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    headers: HeaderMap,
    Json(request): Json<PasskeySignIn>,
) -> Result<Response, Problem> {
    let device = request.device(&rest, &headers)?;
    Ok(device
        .response(
            rest.sign_in
                .sign_in_with_passkey(&request.challenge, &json!(request.credential), device.at(address))
                .await?,
        )
        .await)
}

/// Confirm with a passkey who you are. For 5 minutes, this device's requests then need no `password`.
#[utoipa::path(post, path = "/v1/me/confirmation", tag = "sign-in", request_body = PasskeyConfirmation, responses((status = 204)))]
async fn confirm_with_passkey(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<PasskeyConfirmation>,
) -> Result<StatusCode, Problem> {
    rest.sign_in.confirm_with_passkey(caller, &request.challenge, &json!(request.credential)).await?;
    Ok(StatusCode::NO_CONTENT)
}
