//! A backend's feed, for a loop that asks for it, and the cursors that the server keeps for such loops.

use std::{collections::BTreeMap, time::Duration};

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::feed::{FeedBatch, FeedWatch, read_events};
use operations::backends::BackendCaller;
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};
use store::rules::programs::{
    backends::{Backend, KeyScope},
    feed::{FeedCursor, Journal, StoredCursors},
};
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
/// Most cursors that are kept for a backend.
const MAX_CURSORS: usize = 20;
/// No event has a longer id.
const EVENT_ID_BYTES: usize = 128;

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
    let (servers, deadline) = (rest.rooms.servers(), Instant::now() + wait);
    let mut watch = FeedWatch::new(caller.id, servers.feed_versions());
    // No user has the empty id.
    let reader = caller.user("");
    loop {
        servers.watch_feed(caller.id);
        // It has a place in the queue only while it reads, and does not wait behind the backend's other requests.
        let place = wait_to_read(&rest, reader).await?;
        let batch = read_events(&*rest.store, &caller, after).await?;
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
    let stored = rest.records::<StoredCursors>().get(Backend::key_of(caller.id)).await?;
    let cursor = stored.as_ref().and_then(|stored| Some(stored.cursors.get(&*name)?.to_string()));
    Ok(Answer(KeptCursor { cursor, finished: stored.and_then(|mut stored| stored.finished.remove(&*name)) }))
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
    let finished = request.finished.unwrap_or_default();
    if finished.len() > StoredCursors::MAX_FINISHED || finished.iter().any(|id| id.len() > EVENT_ID_BYTES) {
        return Err(Problem::field("finished", "must be at most 200 ids of events"));
    }
    let journal = Journal::of(&*rest.store, caller.id);
    // A refusal would stop the loop, which gets `gap` with its next read and then continues at the right place.
    if journal.has_lost(cursor).await? {
        return Ok(StatusCode::NO_CONTENT);
    }
    // It could never be corrected.
    if cursor.place() > journal.end().await? {
        return Err(Problem::field("cursor", "is after the end of the feed"));
    }
    let mut has_room = true;
    let advance = |stored: Option<StoredCursors>| {
        let none = StoredCursors { backend: caller.id, cursors: BTreeMap::new(), finished: BTreeMap::new() };
        let mut stored = stored.unwrap_or(none);
        let has_changed = stored.advance(&name, cursor, &finished);
        has_room = stored.cursors.len() <= MAX_CURSORS;
        (has_room && has_changed).then_some(stored)
    };
    rest.records().change(Backend::key_of(caller.id), advance).await?;
    let too_many =
        || Problem::new(ErrorCode::TooMany, format!("a backend has at most {MAX_CURSORS} cursors"));
    has_room.then_some(StatusCode::NO_CONTENT).ok_or_else(too_many)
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
