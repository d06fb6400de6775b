//! Single sign-on through OpenID Connect providers.

use axum::{
    Json as Answer,
    body::Bytes,
    extract::{State, rejection::BytesRejection},
    response::{Redirect, Response},
};
use http::{HeaderMap, StatusCode, Uri};
use operations::{
    SignedIn,
    provider_sessions::reauthentication::Purpose,
    sign_in::sso::{Arrival, AuthorizationRequest, Check, Outcome, ProviderResponse},
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{
    accounts::new_session::{SignInResponse, SigningIn, sign_in_request},
    context::{Rest, Routes},
    extract::{AnonymousClient, Json, MaybeJson, Path, unless_empty, unreadable},
    problem::Problem,
    rooms::invites::InviteLink,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(authorize), Access::of(Permission::Anyone))
        .add(route!(callback), Access::of(Permission::Anyone))
        .add(route!(sign_in_with_provider), Access::of(Permission::Proof))
        .add(route!(log_out), Access::of(Permission::Proof))
        .add(route!(authorize_for), Access::of(Permission::SignedIn).for_guests())
        .add(route!(finish), Access::of(Permission::SignedIn).for_guests())
}

/// The beginning of a sign-in at a provider. It can be completed once, within 10 minutes.
#[derive(Serialize, ToSchema)]
struct ProviderAuthorization {
    /// The page to send the browser to.
    url: String,
    /// Keep it in the browser: only with it does the provider's response count.
    secret: String,
}

/// How to begin a sign-in at a provider.
#[derive(Default, Deserialize, ToSchema)]
struct ProviderSignInOptions {
    /// Asks the provider not to accept the session that the browser has there. Set it after a sign-out. Default: `false`.
    reauthenticate: Option<bool>,
}

/// Why a signed-in user goes to a provider.
#[derive(Deserialize, ToSchema)]
struct ProviderPurpose {
    /// What happens when they are back.
    #[schema(value_type = schema::AuthorizationPurpose)]
    purpose: Purpose,
    /// For `link`: your own password, unless this device has signed in or confirmed in the last 5 minutes.
    password: Option<String>,
}

/// What a signed-in user has brought back from a provider.
#[derive(Deserialize, ToSchema)]
struct ProviderReturn {
    /// The name of the provider in the path of the callback.
    provider: String,
    /// That of the authorization.
    secret: String,
    /// The query string of the callback.
    response: String,
    /// When linking: the invitation link that the user has opened. If it is valid, they join its rooms.
    #[serde(default, deserialize_with = "unless_empty")]
    invite: Option<InviteLink>,
}

sign_in_request! {
    /// What a browser has brought back from a provider, to sign in with.
    struct ProviderSignIn {
        /// The name of the provider in the path of the callback.
        provider: String,
        /// That of the authorization.
        secret: String,
        /// The query string of the callback.
        response: String,
        /// The invitation link that the user has opened. If it is valid, they join its rooms.
        #[serde(default, deserialize_with = "unless_empty")]
        invite: Option<InviteLink>,
        /// From a refusal with the `next_step` `use_provider`: links that account.
        link_token: Option<String>,
    }
}

/// The results of testing a provider.
#[derive(Serialize, ToSchema)]
pub(crate) struct ProviderChecks {
    /// One for each thing that was tested.
    checks: Vec<ProviderCheck>,
}

/// One such result.
#[derive(Serialize, ToSchema)]
struct ProviderCheck {
    /// What was tested: `discovery`, `keys`, `client`, `redirect_uri`, `admission`, `rooms`, `sign_in`, `claims`, `groups`, `session` or
    /// `reauthentication`.
    name: &'static str,
    /// Whether it has passed.
    #[schema(value_type = schema::CheckOutcome)]
    outcome: Outcome,
    /// What was found, and what to do about it. The text may change.
    detail: String,
}

impl From<Vec<Check>> for ProviderChecks {
    fn from(checks: Vec<Check>) -> Self {
        let view = |Check { name, outcome, detail }| ProviderCheck { name, outcome, detail };
        Self { checks: checks.into_iter().map(view).collect() }
    }
}

fn created(
    AuthorizationRequest { url, secret }: AuthorizationRequest,
) -> (StatusCode, Answer<ProviderAuthorization>) {
    (StatusCode::CREATED, Answer(ProviderAuthorization { url, secret }))
}

/// Begin to sign in at a provider.
#[utoipa::path(post, path = "/v1/sso/{provider}/authorizations", tag = "sign-in", operation_id = "begin_provider_sign_in",
    params(("provider" = String, Path)), request_body = Option<ProviderSignInOptions>,
    responses((status = 201, body = ProviderAuthorization)), security(()))]
async fn authorize(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    Path(provider): Path<String>,
    MaybeJson(options): MaybeJson<ProviderSignInOptions>,
) -> Result<(StatusCode, Answer<ProviderAuthorization>), Problem> {
    Ok(created(rest.sign_in.authorize(&provider, address, options.reauthenticate.unwrap_or(false)).await?))
}

/// The redirect URI of a provider.
///
/// It passes the query string on to the web client, at `#/sso/{provider}`, and does nothing else.
#[utoipa::path(get, path = "/v1/sso/{provider}/callback", tag = "sign-in", operation_id = "provider_callback",
    params(("provider" = String, Path)), responses((status = 303, description = "To the web client.")), security(()))]
async fn callback(
    State(rest): State<Rest>,
    Path(provider): Path<String>,
    uri: Uri,
) -> Result<Redirect, Problem> {
    let name = &rest.directory.provider(&provider)?.settings.name;
    Ok(Redirect::to(&format!("{}/#/sso/{name}?{}", rest.policy.public_url, uri.query().unwrap_or_default())))
}

/// Sign in with the response of a provider. The first time, this creates the account.
#[utoipa::path(post, path = "/v1/sessions/sso", tag = "sign-in", request_body = ProviderSignIn,
    responses((status = 200, body = SignInResponse)), security(()))]
async fn sign_in_with_provider(
    State(rest): State<Rest>,
    AnonymousClient(address): AnonymousClient,
    headers: HeaderMap,
    Json(request): Json<ProviderSignIn>,
) -> Result<Response, Problem> {
    let (device, ProviderSignIn { provider, secret, response, .. }) =
        (request.device(&rest, &headers)?, &request);
    let arrival = Arrival {
        invite: request.invite.as_ref().map(|link| (link.room, link.secret.as_str())),
        link_token: request.link_token.as_deref(),
    };
    let tokens = rest
        .sign_in
        .sign_in_with_provider(ProviderResponse { provider, secret, response }, arrival, device.at(address))
        .await?;
    Ok(device.response(tokens).await)
}

/// The back-channel logout URI of a provider.
///
/// The provider posts a form with `logout_token`. The sessions that it names expire on all servers.
#[utoipa::path(post, path = "/v1/sso/{provider}/logout", tag = "sign-in", operation_id = "provider_logout",
    params(("provider" = String, Path)), request_body(content = String, content_type = "application/x-www-form-urlencoded"),
    responses((status = 200, description = "The sessions have expired.")), security(()))]
async fn log_out(
    State(rest): State<Rest>,
    Path(provider): Path<String>,
    form: Result<Bytes, BytesRejection>,
) -> Result<(), Problem> {
    Ok(rest.sign_in.log_out_by_provider(&provider, &form.map_err(unreadable)?).await?)
}

/// Go to a provider while you are signed in: to link your account, to confirm a grave action, or to test it as an administrator.
#[utoipa::path(post, path = "/v1/me/sso/{provider}/authorizations", tag = "sign-in", operation_id = "begin_provider_authorization",
    params(("provider" = String, Path)), request_body = ProviderPurpose, responses((status = 201, body = ProviderAuthorization)))]
async fn authorize_for(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(provider): Path<String>,
    Json(request): Json<ProviderPurpose>,
) -> Result<(StatusCode, Answer<ProviderAuthorization>), Problem> {
    Ok(created(
        rest.sign_in.authorize_for(caller, &provider, request.purpose, request.password.as_deref()).await?,
    ))
}

/// Complete an authorization at a provider that you began while signed in. The response has `checks` only after a test.
#[utoipa::path(post, path = "/v1/me/sso/responses", tag = "sign-in", operation_id = "finish_provider_authorization",
    request_body = ProviderReturn, responses((status = 200, body = ProviderChecks)))]
async fn finish(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<ProviderReturn>,
) -> Result<Answer<ProviderChecks>, Problem> {
    let ProviderReturn { provider, secret, response, invite } = &request;
    let invite = invite.as_ref().map(|link| (link.room, link.secret.as_str()));
    Ok(Answer(
        rest.sign_in
            .finish_authorization(caller, ProviderResponse { provider, secret, response }, invite)
            .await?
            .into(),
    ))
}
