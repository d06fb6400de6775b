//! Backends, with their API keys and their staff.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::receivers::host_of;
use operations::{
    SignedIn,
    backends::{KeyWish, NewKey},
};
use protocol::{ErrorCode, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::rules::programs::{
    backends::{ApiKey, Backend, KeyId, KeyScope},
    integrations::Receiver,
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, Profile},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Administrator))
        .add(route!(create_key), Access::of(Permission::Administrator))
        .add(route!(revoke_key), Access::of(Permission::Administrator))
        .add(route!(delete_hooks), Access::of(Permission::Administrator))
        .add(route!(add_staff), Access::of(Permission::Administrator))
        .add(route!(remove_staff), Access::of(Permission::Administrator))
}

/// Another product that has its own users and rooms here.
#[derive(Serialize, ToSchema)]
#[schema(as = Backend)]
struct BackendView {
    /// Its name, which is the issuer of its tokens.
    name: String,
    /// The name under which its system messages appear.
    display_name: String,
    /// When it got its first key, in milliseconds since 1970.
    created_at: Millis,
    /// Its valid keys, oldest first.
    keys: Vec<KeyView>,
    /// The accounts that it may add to its rooms.
    staff: Vec<Profile>,
    /// Its webhook, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    webhook: Option<WebhookState>,
    /// Its message hook, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    message_hook: Option<MessageHookState>,
}

/// How the message hook of a backend is doing.
#[derive(Serialize, ToSchema)]
struct MessageHookState {
    /// Where its requests go.
    host: String,
    /// Why it has failed lately, if it has since it was set.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
}

/// An API key.
#[derive(Serialize, ToSchema)]
#[schema(as = ApiKey)]
struct KeyView {
    /// The key's id, which is no secret.
    id: String,
    /// What it allows.
    #[schema(value_type = Vec<schema::KeyScope>)]
    scopes: Vec<KeyScope>,
    /// When it was created, in milliseconds since 1970.
    created_at: Millis,
    /// When it expires, if another key has replaced it.
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Millis>,
    /// The key itself. Only in the answer that creates it.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
}

impl From<ApiKey> for KeyView {
    fn from(ApiKey { id, scopes, created_at, expires_at }: ApiKey) -> Self {
        Self { id: id.to_string(), scopes, created_at, expires_at, key: None }
    }
}

/// How the webhook of a backend is doing.
#[derive(Serialize, ToSchema)]
struct WebhookState {
    /// Where its requests go.
    host: String,
    /// Failed attempts since the last success.
    failures: u32,
    /// Why the last of them has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
}

/// A new API key.
#[derive(Deserialize, ToSchema)]
struct KeyRequest {
    /// Your own password, unless this device has confirmed with a passkey or a provider in the last 5 minutes.
    password: Option<String>,
    /// What it allows. Default: what the replaced key allows, or everything.
    #[schema(value_type = Option<Vec<schema::KeyScope>>)]
    scopes: Option<Vec<KeyScope>>,
    /// The name under which the backend's system messages appear.
    display_name: Option<String>,
    /// The id of a key that then works for 24 more hours.
    replaces: Option<String>,
}

/// List the backends with their keys.
#[utoipa::path(get, path = "/v1/admin/backends", tag = "administration", operation_id = "list_backends",
    responses((status = 200, body = All<BackendView>)))]
async fn list(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<BackendView>>, Problem> {
    let hooks = rest.backends.all_webhooks().await?;
    let mut staff = rest.backends.all_staff().await?;
    let pause_of = |receiver: &Receiver| receiver.is_paused().then(|| Receiver::PAUSE_REASON.to_owned());
    let shown = |(Backend { id, name, created_at, keys, message_hook, .. }, display_name)| {
        let webhook = hooks.iter().find(|hook| hook.backend == id).map(|hook| WebhookState {
            host: host_of(&hook.receiver),
            failures: hook.failures,
            last_error: pause_of(&hook.receiver).or_else(|| hook.last_error.clone()),
        });
        BackendView {
            name,
            display_name,
            created_at,
            keys: keys.into_iter().map(KeyView::from).collect(),
            staff: staff.remove(&id).into_iter().flatten().map(Profile::from).collect(),
            webhook,
            message_hook: message_hook.map(|hook| MessageHookState {
                host: host_of(&hook.receiver),
                last_error: pause_of(&hook.receiver).or(hook.last_failure.map(|(_, error)| error)),
            }),
        }
    };
    Ok(Answer(All { items: rest.backends.all(caller.into()).await?.into_iter().map(shown).collect() }))
}

/// Create an API key, and the backend if it is new. Its name follows the rules for user names.
#[utoipa::path(post, path = "/v1/admin/backends/{name}/keys", tag = "administration", operation_id = "create_api_key",
    params(("name" = String, Path)), request_body = KeyRequest, responses((status = 201, body = KeyView)))]
async fn create_key(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(name): Path<String>,
    Json(KeyRequest { password, scopes, display_name, replaces }): Json<KeyRequest>,
) -> Result<(StatusCode, Answer<KeyView>), Problem> {
    let by = rest.sessions.confirm(caller, password.as_deref()).await?;
    let replaces = replaces.as_deref().map(key_id).transpose()?;
    let NewKey { key, text } =
        rest.backends.create_key(by, &name, KeyWish { scopes, display_name, replaces }).await?;
    Ok((StatusCode::CREATED, Answer(KeyView { key: Some(text), ..key.into() })))
}

/// Revoke an API key, and the tokens that it has signed.
#[utoipa::path(delete, path = "/v1/admin/backends/{name}/keys/{id}", tag = "administration", operation_id = "revoke_api_key",
    params(("name" = String, Path), ("id" = String, Path)), responses((status = 204)))]
async fn revoke_key(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((name, id)): Path<(String, String)>,
) -> Result<StatusCode, Problem> {
    rest.backends.revoke_key(caller.into(), &name, key_id(&id)?).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Delete the webhook and the message hook of a backend, for example after its key has leaked.
#[utoipa::path(delete, path = "/v1/admin/backends/{name}/hooks", tag = "administration", operation_id = "delete_backend_hooks",
    params(("name" = String, Path)), responses((status = 204)))]
async fn delete_hooks(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(name): Path<String>,
) -> Result<StatusCode, Problem> {
    rest.backends.delete_backend_hooks(caller.into(), &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Make an account staff of a backend, which may then add it to its rooms.
#[utoipa::path(put, path = "/v1/admin/backends/{name}/staff/{user}", tag = "administration", operation_id = "add_staff",
    params(("name" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn add_staff(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((name, user)): Path<(String, UserId)>,
) -> Result<StatusCode, Problem> {
    rest.backends.add_staff(caller.into(), &name, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Remove an account from the staff of a backend, and from all its rooms.
#[utoipa::path(delete, path = "/v1/admin/backends/{name}/staff/{user}", tag = "administration", operation_id = "remove_staff",
    params(("name" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn remove_staff(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((name, user)): Path<(String, UserId)>,
) -> Result<StatusCode, Problem> {
    rest.backends.remove_staff(caller.into(), &name, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn key_id(text: &str) -> Result<KeyId, Problem> {
    KeyId::parse(text).ok_or_else(|| Problem::new(ErrorCode::NotFound, "no such key"))
}
