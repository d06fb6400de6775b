//! The webhook that gets a backend's feed.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{backends::BackendCaller, receivers::ReceiverWish};
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};
use store::rules::programs::{backends::KeyScope, feed::FeedWebhook, integrations::Receiver};
use utoipa::ToSchema;

use super::feed::parse_cursor;
use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    let access = Access::of(Permission::Backend(KeyScope::Read));
    Routes::default().add(route!(put), access).add(route!(show), access).add(route!(delete), access)
}

/// Where your feed is delivered.
#[derive(Deserialize, ToSchema)]
struct BackendWebhookRequest {
    /// A public https address, or one that the operator has allowed.
    url: String,
    /// `whsec_` and 24 to 64 bytes in base64. Default: the present one, or else a new one.
    secret: Option<String>,
    /// The cursor after which delivery begins. Default: where it is, or else now.
    after: Option<String>,
}

/// The webhook of a backend.
#[derive(Serialize, ToSchema)]
struct BackendWebhook {
    /// Where events go. Empty while the webhook is paused, because the key that has set it was revoked.
    url: String,
    /// Signs each request by Standard Webhooks.
    secret: String,
    /// Failed attempts since the last success.
    failures: u32,
    /// Why the last of them has failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
}

fn answer(hook: Option<FeedWebhook>) -> Result<Answer<BackendWebhook>, Problem> {
    let FeedWebhook { receiver, failures, last_error, .. } =
        hook.ok_or_else(|| Problem::new(ErrorCode::NotFound, "this backend has no webhook"))?;
    let last_error = receiver.is_paused().then(|| Receiver::PAUSE_REASON.to_owned()).or(last_error);
    Ok(Answer(BackendWebhook { url: receiver.url, secret: receiver.secret, failures, last_error }))
}

/// Set your webhook. Scope `read`. It gets the answers of `GET /v1/backend/feed` as POST requests, each until it answers with 2xx.
#[utoipa::path(put, path = "/v1/backend/webhook", tag = "backends", operation_id = "put_backend_webhook", security(("api_key" = [])),
    request_body = BackendWebhookRequest, responses((status = 200, body = BackendWebhook)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Json(request): Json<BackendWebhookRequest>,
) -> Result<Answer<BackendWebhook>, Problem> {
    let after = request.after.map(|text| parse_cursor("after", &text)).transpose()?;
    let wish = ReceiverWish::checked(&rest.integrations.receivers, &request.url, request.secret)?;
    answer(rest.backends.set_webhook(&caller, wish, after).await?)
}

/// Get your webhook. Scope `read`.
#[utoipa::path(get, path = "/v1/backend/webhook", tag = "backends", operation_id = "get_backend_webhook", security(("api_key" = [])),
    responses((status = 200, body = BackendWebhook)))]
async fn show(State(rest): State<Rest>, caller: BackendCaller) -> Result<Answer<BackendWebhook>, Problem> {
    answer(rest.backends.webhook(&caller).await?)
}

/// Delete your webhook, if you have one. Scope `read`.
#[utoipa::path(delete, path = "/v1/backend/webhook", tag = "backends", operation_id = "delete_backend_webhook",
    security(("api_key" = [])), responses((status = 204)))]
async fn delete(State(rest): State<Rest>, caller: BackendCaller) -> Result<StatusCode, Problem> {
    rest.backends.delete_webhook(&caller).await?;
    Ok(StatusCode::NO_CONTENT)
}
