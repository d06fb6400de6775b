//! The identity providers, and the ways in which other users sign in.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::SignedIn;
use protocol::UserId;
use serde::Serialize;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Confirmation, Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    sign_in::{methods::MethodsView, providers::ProviderChecks},
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list_providers), Access::of(Permission::Administrator))
        .add(route!(test_provider), Access::of(Permission::Administrator))
        .add(route!(methods), Access::of(Permission::Administrator))
        .add(route!(reset_second_factor), Access::of(Permission::Administrator))
        .add(route!(unlink), Access::of(Permission::Administrator))
}

/// An identity provider, as the configuration has it.
#[derive(Serialize, ToSchema)]
struct ConfiguredProvider {
    /// Its name in paths and in the configuration.
    name: String,
    /// Its name for people.
    label: String,
    /// Its issuer URL.
    issuer: String,
    /// The redirect URI to register there.
    redirect_uri: String,
    /// The back-channel logout URI to register there.
    logout_uri: String,
}

/// List the identity providers.
#[utoipa::path(get, path = "/v1/admin/sso", tag = "administration", responses((status = 200, body = All<ConfiguredProvider>)))]
async fn list_providers(State(rest): State<Rest>) -> Answer<All<ConfiguredProvider>> {
    let items = rest.providers.iter().map(|provider| &provider.settings).map(|settings| ConfiguredProvider {
        name: settings.name.clone(),
        label: settings.label.clone(),
        issuer: settings.issuer.clone(),
        redirect_uri: settings.redirect_uri.clone(),
        logout_uri: format!("{}/v1/sso/{}/logout", rest.policy.public_url, settings.name),
    });
    Answer(All { items: items.collect() })
}

/// Test the configuration of a provider.
#[utoipa::path(post, path = "/v1/admin/sso/{provider}/test", tag = "administration",
    params(("provider" = String, Path)), responses((status = 200, body = ProviderChecks)))]
async fn test_provider(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(provider): Path<String>,
) -> Result<Answer<ProviderChecks>, Problem> {
    Ok(Answer(rest.sign_in.test_provider(caller.into(), &provider).await?.into()))
}

/// Get the ways in which a user can sign in.
#[utoipa::path(get, path = "/v1/admin/users/{user}/sign-in", tag = "administration", operation_id = "get_sign_in_methods_of",
    params(("user" = String, Path)), responses((status = 200, body = MethodsView)))]
async fn methods(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<Answer<MethodsView>, Problem> {
    Ok(Answer(MethodsView::new(&rest, rest.sign_in.sign_in_methods(caller.into(), user).await?)))
}

/// Remove all second factors of a user. The user is told.
#[utoipa::path(post, path = "/v1/admin/users/{user}/reset-second-factor", tag = "administration",
    params(("user" = String, Path)), request_body = Confirmation, responses((status = 204)))]
async fn reset_second_factor(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<Confirmation>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    rest.sign_in.reset_second_factor(by, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unlink an account from all providers. Its login sessions expire, and its password works again if it has one.
#[utoipa::path(post, path = "/v1/admin/users/{user}/unlink", tag = "administration", operation_id = "unlink_account",
    params(("user" = String, Path)), request_body = Confirmation, responses((status = 204)))]
async fn unlink(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
    Json(request): Json<Confirmation>,
) -> Result<StatusCode, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    rest.sign_in.unlink(by, user).await?;
    Ok(StatusCode::NO_CONTENT)
}
