//! A backend's credentials for Firebase Cloud Messaging (FCM), and the devices of its users.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::backends::BackendCaller;
use protocol::{ErrorCode, Millis};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::rules::{notifications::fcm::FcmCredentials, programs::backends::KeyScope};
use utoipa::ToSchema;

use super::ids::PathId;
use crate::{
    context::{Rest, Routes},
    extract::{Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    // Notifications have the texts of messages, and speak for the product.
    let access = Access::of(Permission::Backend(KeyScope::Write)).and_scope(KeyScope::Read);
    Routes::default()
        .add(route!(put), access)
        .add(route!(show), access)
        .add(route!(delete), access)
        .add(route!(remove_devices), Access::of(Permission::Backend(KeyScope::Users)))
}

/// The credentials of your Firebase project.
#[derive(Deserialize, ToSchema)]
struct FcmCredentialsRequest {
    /// The content of a service account's JSON key file. The server reads `project_id`, `client_email`, `private_key` and
    /// `private_key_id`, and ignores the other fields, including `token_uri`.
    // Not a struct, whose parser would quote a secret of the wrong type.
    #[schema(value_type = Object)]
    service_account: Value,
}

/// A backend's credentials for FCM, without the private key.
#[derive(Serialize, ToSchema)]
#[schema(as = FcmCredentials)]
struct FcmCredentialsView {
    /// The Firebase project.
    project_id: String,
    /// The service account.
    client_email: String,
    /// Google's name for the key.
    #[serde(skip_serializing_if = "Option::is_none")]
    private_key_id: Option<String>,
    /// When they were set, in milliseconds since 1970.
    created_at: Millis,
    /// Why a notification has failed lately, if one has since they were set.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
    /// When that was, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failed_at: Option<Millis>,
}

impl From<FcmCredentials> for FcmCredentialsView {
    fn from(credentials: FcmCredentials) -> Self {
        let FcmCredentials { project_id, client_email, private_key_id, created_at, .. } = credentials;
        let (last_failed_at, last_error) = credentials.last_failure.unzip();
        Self { project_id, client_email, private_key_id, created_at, last_error, last_failed_at }
    }
}

/// Set the credentials with which the server notifies your Android and iOS apps. Scopes `read` and `write`.
///
/// The server checks their form. Google first sees them with the next notification: look at `last_error` then.
#[utoipa::path(put, path = "/v1/backend/fcm", tag = "backends", operation_id = "put_fcm_credentials",
    security(("api_key" = [])), request_body = FcmCredentialsRequest, responses((status = 200, body = FcmCredentialsView)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Json(request): Json<FcmCredentialsRequest>,
) -> Result<Answer<FcmCredentialsView>, Problem> {
    if !request.service_account.is_object() {
        return Err(Problem::field("service_account", "must be an object: the parsed JSON of a key file"));
    }
    if !rest.settings.has_fcm {
        let reason = "this server sends nothing to FCM: its operator has to set push.fcm_url";
        return Err(Problem::new(ErrorCode::Unsupported, reason));
    }
    Ok(Answer(rest.backends.set_fcm_credentials(&caller, &request.service_account).await?.into()))
}

/// Get your credentials for FCM without the private key, and their last error. Scopes `read` and `write`.
#[utoipa::path(get, path = "/v1/backend/fcm", tag = "backends", operation_id = "get_fcm_credentials",
    security(("api_key" = [])), responses((status = 200, body = FcmCredentialsView)))]
async fn show(
    State(rest): State<Rest>,
    caller: BackendCaller,
) -> Result<Answer<FcmCredentialsView>, Problem> {
    let missing = || Problem::new(ErrorCode::NotFound, "this backend has no credentials for FCM");
    Ok(Answer(rest.backends.fcm_credentials(caller.id).await?.ok_or_else(missing)?.into()))
}

/// Delete your credentials for FCM, if you have any. The devices stay registered. Scopes `read` and `write`.
#[utoipa::path(delete, path = "/v1/backend/fcm", tag = "backends", operation_id = "delete_fcm_credentials",
    security(("api_key" = [])), responses((status = 204)))]
async fn delete(State(rest): State<Rest>, caller: BackendCaller) -> Result<StatusCode, Problem> {
    rest.backends.delete_fcm_credentials(&caller).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unregister all browsers and apps of a user from push notifications. Scope `users`.
///
/// Call this when you sign the user out everywhere.
#[utoipa::path(delete, path = "/v1/backend/users/{user}/devices", tag = "backends", operation_id = "delete_backend_user_devices",
    security(("api_key" = [])), params(("user" = String, Path)), responses((status = 204)))]
async fn remove_devices(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(id)): Path<PathId>,
) -> Result<StatusCode, Problem> {
    rest.backends.remove_devices(&caller, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}
