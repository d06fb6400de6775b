//! A backend's feed, for a loop that asks for it, and the cursors that the server keeps for such loops.

use std::time::Duration;

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::feed::FeedBatch;
use operations::backends::BackendCaller;
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};
use store::rules::programs::{backends::KeyScope, feed::FeedCursor};
use tokio::time::{Instant, sleep_until};
use utoipa::{IntoParams, ToSchema};

use super::ids::PathId;
use crate::{
    context::{Rest, Routes},
    extract::{Json, Path, Query},
    guard::wait_to_read,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

/// The longest wait of a request. Proxies often end one after 30 s.
const MAX_WAIT_S: u64 = 25;

pub(super) fn routes() -> Routes {
    let access = Access::of(Permission::Backend(KeyScope::Read));
    Routes::default()
        .add(route!(read), access.compressed().unqueued())
        .add(route!(show_cursor), access)
        .add(route!(advance_cursor), access)
        .add(route!(put_settings), access)
        .add(route!(show_settings), access)
}

/// Where the feed continues.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct FeedQuery {
    /// `cursor` of the previous answer. Default: before the oldest event that is kept.
    after: Option<String>,
    /// For how many seconds to wait if there are no events, at most 25. Default: 0.
    wait: Option<u64>,
}

/// Some events of a backend's rooms.
#[derive(ToSchema)]
#[expect(dead_code, reason = "this type only describes `FeedBatch`")]
struct BackendFeed {
    /// In order for each room. There may be none although the feed has more: ask again.
    events: Vec<schema::FeedEvent>,
    /// The place after them. Treat it as opaque.
    cursor: String,
    /// Whether events before these are missing: they were older than 30 days, or a backup was restored. Absent otherwise.
    gap: Option<bool>,
}

/// A cursor that the server keeps.
#[derive(Serialize, Deserialize, ToSchema)]
struct KeptCursor {
    /// Null if none is stored under this name.
    #[schema(required)]
    cursor: Option<String>,
    /// The ids of at most 200 later events that a restart need not handle again. With an unchanged cursor, they are added to the stored
    /// ones, of which the newest 200 are kept. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    finished: Option<Vec<String>>,
}

/// The settings of a backend. A field that is left out keeps its value.
#[derive(Serialize, Deserialize, ToSchema)]
struct BackendSettings {
    /// After how many seconds an `unread` event says that a user has not read a message: 1 to 86,400. At first it is 60.
    unread_after_s: Option<u32>,
    /// Whether the members of rooms with up to 20 people see how far the others have read. At first it is false.
    read_receipts: Option<bool>,
}

/// Read the events of all your rooms. Scope `read`. None is skipped. After a server has crashed, some may come again.
#[utoipa::path(get, path = "/v1/backend/feed", tag = "backends", operation_id = "read_backend_feed", security(("api_key" = [])),
    params(FeedQuery), responses((status = 200, body = BackendFeed)))]
async fn read(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Query(query): Query<FeedQuery>,
) -> Result<Answer<FeedBatch>, Problem> {
    let mut after = query.after.map(|text| parse_cursor("after", &text)).transpose()?;
    let wait = Duration::from_secs(query.wait.unwrap_or(0).min(MAX_WAIT_S))
        .min(rest.settings.request_timeout * 5 / 6);
    let (feeds, deadline) = (&rest.integrations.feeds, Instant::now() + wait);
    let mut watch = feeds.watch(caller.id);
    // No user has the empty id.
    let reader = caller.user("");
    loop {
        feeds.request_announcement(caller.id);
        // It has a place in the queue only while it reads, and does not wait behind the backend's other requests.
        let place = wait_to_read(&rest, reader).await?;
        let batch = feeds.read(&caller, after).await?;
        drop(place);
        if !batch.is_at_end || batch.gap {
            return Ok(Answer(batch));
        }
        tokio::select! {
            () = watch.changed() => after = Some(batch.cursor),
            () = sleep_until(deadline) => return Ok(Answer(batch)),
            // A server that stops waits for its requests.
            () = rest.health.readiness_changed() => return Ok(Answer(batch)),
        }
    }
}

/// Get a cursor that you have stored. Scope `read`.
#[utoipa::path(get, path = "/v1/backend/cursors/{name}", tag = "backends", operation_id = "get_backend_cursor",
    security(("api_key" = [])), params(("name" = String, Path)), responses((status = 200, body = KeptCursor)))]
async fn show_cursor(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(name)): Path<PathId>,
) -> Result<Answer<KeptCursor>, Problem> {
    let (cursor, finished) = rest.backends.stored_cursor(&caller, &name).await?;
    Ok(Answer(KeptCursor { cursor: cursor.as_ref().map(FeedCursor::to_string), finished }))
}

/// Store a cursor under one of at most 20 names. Scope `read`. It never moves back, and a cursor that a restore has lost
/// leaves it unchanged.
#[utoipa::path(put, path = "/v1/backend/cursors/{name}", tag = "backends", operation_id = "advance_backend_cursor",
    security(("api_key" = [])), params(("name" = String, Path)), request_body = KeptCursor, responses((status = 204)))]
async fn advance_cursor(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(name)): Path<PathId>,
    Json(request): Json<KeptCursor>,
) -> Result<StatusCode, Problem> {
    let cursor = parse_cursor("cursor", &request.cursor.unwrap_or_default())?;
    rest.backends.advance_cursor(&caller, &name, cursor, &request.finished.unwrap_or_default()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get your settings. Scope `read`.
#[utoipa::path(get, path = "/v1/backend/settings", tag = "backends", operation_id = "get_backend_settings",
    security(("api_key" = [])), responses((status = 200, body = BackendSettings)))]
async fn show_settings(caller: BackendCaller) -> Answer<BackendSettings> {
    Answer(BackendSettings {
        unread_after_s: Some(caller.unread_after_s),
        read_receipts: Some(caller.read_receipts),
    })
}

/// Change your settings. Scope `read`.
#[utoipa::path(put, path = "/v1/backend/settings", tag = "backends", operation_id = "put_backend_settings",
    security(("api_key" = [])), request_body = BackendSettings, responses((status = 204)))]
async fn put_settings(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Json(request): Json<BackendSettings>,
) -> Result<StatusCode, Problem> {
    if request.unread_after_s.is_none() && request.read_receipts.is_none() {
        return Err(Problem::new(
            ErrorCode::Invalid,
            "the request needs `unread_after_s` or `read_receipts`",
        ));
    }
    if let Some(seconds) = request.unread_after_s {
        rest.backends.set_unread_delay(&caller, seconds).await?;
    }
    if let Some(are_on) = request.read_receipts {
        rest.backends.set_read_receipts(&caller, are_on).await?;
    }
    Ok(StatusCode::NO_CONTENT)
}

pub(super) fn parse_cursor(field: &'static str, text: &str) -> Result<FeedCursor, Problem> {
    text.parse().map_err(|()| Problem::field(field, "is no cursor of the feed"))
}
