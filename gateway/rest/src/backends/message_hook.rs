//! The hook that checks the messages of a backend's users before they are stored.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{backends::BackendCaller, receivers::ReceiverWish};
use protocol::{ErrorCode, Millis};
use serde::{Deserialize, Serialize};
use store::rules::programs::{
    backends::{KeyScope, MessageHook},
    integrations::Receiver,
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    // A hook reads all messages, and can rewrite them.
    let access = Access::of(Permission::Backend(KeyScope::Write)).and_scope(KeyScope::Read);
    Routes::default().add(route!(put), access).add(route!(show), access).add(route!(delete), access)
}

/// What becomes of a message if the hook fails or is too slow.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum HookFailurePolicy {
    Reject,
    Accept,
}

/// Where your users' messages are checked. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct MessageHookRequest {
    /// A public https address, or one that the operator has allowed.
    url: String,
    /// `whsec_` and 24 to 64 bytes in base64. Default: a new one.
    secret: Option<String>,
    /// How long the hook may take: 100 to 3,000. Default: 1,500.
    timeout_ms: Option<u32>,
    /// Default: `reject`.
    on_failure: Option<HookFailurePolicy>,
}

/// The message hook of a backend.
#[derive(Serialize, ToSchema)]
#[schema(as = MessageHook)]
struct MessageHookView {
    /// Where requests go. Empty while the hook is paused, because the key that has set it was revoked.
    url: String,
    /// Signs each request by Standard Webhooks.
    secret: String,
    /// How long the hook may take.
    timeout_ms: u32,
    /// What becomes of a message if the hook fails.
    on_failure: HookFailurePolicy,
    /// Why it has failed lately, if it has since it was set.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_error: Option<String>,
    /// When that was, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_failed_at: Option<Millis>,
}

fn answer(hook: Option<MessageHook>) -> Result<Answer<MessageHookView>, Problem> {
    let MessageHook {
        receiver: Receiver { url, secret }, timeout_ms, accepts_on_failure, last_failure, ..
    } = hook.ok_or_else(|| Problem::new(ErrorCode::NotFound, "this backend has no message hook"))?;
    let on_failure = if accepts_on_failure { HookFailurePolicy::Accept } else { HookFailurePolicy::Reject };
    let (last_failed_at, last_error) = last_failure.unzip();
    let last_error = url.is_empty().then(|| Receiver::PAUSE_REASON.to_owned()).or(last_error);
    Ok(Answer(MessageHookView { url, secret, timeout_ms, on_failure, last_error, last_failed_at }))
}

/// Set the hook that accepts, replaces or rejects your users' messages and edits before they are stored. Scopes `read` and `write`.
#[utoipa::path(put, path = "/v1/backend/message-hook", tag = "backends", operation_id = "put_message_hook",
    security(("api_key" = [])), request_body = MessageHookRequest, responses((status = 200, body = MessageHookView)))]
async fn put(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Json(MessageHookRequest { url, secret, timeout_ms, on_failure }): Json<MessageHookRequest>,
) -> Result<Answer<MessageHookView>, Problem> {
    let wish = ReceiverWish::checked(&rest.integrations.receivers, &url, secret)?;
    let accepts = on_failure.map(|policy| policy == HookFailurePolicy::Accept);
    answer(rest.backends.set_message_hook(&caller, wish, timeout_ms, accepts).await?)
}

/// Get your message hook. Scopes `read` and `write`.
#[utoipa::path(get, path = "/v1/backend/message-hook", tag = "backends", operation_id = "get_message_hook",
    security(("api_key" = [])), responses((status = 200, body = MessageHookView)))]
async fn show(caller: BackendCaller) -> Result<Answer<MessageHookView>, Problem> {
    answer(caller.message_hook.clone())
}

/// Delete your message hook, if you have one. Scopes `read` and `write`.
#[utoipa::path(delete, path = "/v1/backend/message-hook", tag = "backends", operation_id = "delete_message_hook",
    security(("api_key" = [])), responses((status = 204)))]
async fn delete(State(rest): State<Rest>, caller: BackendCaller) -> Result<StatusCode, Problem> {
    rest.backends.delete_message_hook(&caller).await?;
    Ok(StatusCode::NO_CONTENT)
}
