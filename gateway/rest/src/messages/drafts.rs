//! Your unsent messages, on all your devices.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    drafts::{Draft, DraftPlace},
};
use protocol::{Body, Millis, RoomId, Seq};
use serde::{Deserialize, Serialize};
use store::rules::programs::integrations::RecordId;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, Query},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::SignedIn).for_restricted().compressed())
        .add(route!(save), Access::of(Permission::Member))
        .add(route!(delete), Access::of(Permission::Member))
}

/// Which of your drafts to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct DraftFilter {
    /// Only the drafts in this room and its threads.
    #[param(value_type = Option<String>)]
    room: Option<RoomId>,
}

/// A draft to store.
#[derive(Deserialize, ToSchema)]
struct DraftRequest {
    /// The first message of the thread, if the draft is a reply in one.
    thread: Option<Seq>,
    /// Any JSON object within the limits of a message's body. The server does not interpret it.
    #[schema(value_type = Object)]
    body: Body,
    /// The `version` that this draft replaces. Absent: there is no draft yet.
    #[schema(value_type = Option<String>)]
    base: Option<RecordId>,
}

/// Which draft to delete.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct DraftVersion {
    /// The first message of the thread, if the draft is a reply in one.
    thread: Option<Seq>,
    /// The `version` that you have seen last.
    #[param(value_type = String)]
    base: RecordId,
}

/// An unsent message.
#[derive(Serialize, ToSchema)]
#[schema(as = Draft)]
pub(crate) struct DraftView {
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    /// The first message of the thread, if the draft is a reply in one.
    #[serde(skip_serializing_if = "Option::is_none")]
    thread: Option<Seq>,
    /// What your client has stored.
    #[schema(value_type = Object)]
    body: Body,
    /// It is new after each change.
    #[schema(value_type = String)]
    version: RecordId,
    /// When it was stored, in milliseconds since 1970.
    updated_at: Millis,
}

impl DraftView {
    pub(crate) fn new(room: RoomId, Draft { thread, body, version, updated_at }: Draft) -> Self {
        Self { room, thread, body, version, updated_at }
    }
}

/// Drafts of a user.
#[derive(Serialize, ToSchema)]
struct DraftList {
    /// The newest first.
    items: Vec<DraftView>,
    /// It changes when a backup is restored. A draft that is missing or older then may have been lost, and not sent or changed.
    incarnation: u64,
}

/// List your drafts, the newest first. Drafts in rooms that you are no longer in, or that are encrypted now, are deleted instead.
#[utoipa::path(get, path = "/v1/me/drafts", tag = "entries", operation_id = "list_drafts",
    params(DraftFilter), responses((status = 200, body = DraftList)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(DraftFilter { room }): Query<DraftFilter>,
) -> Result<Answer<DraftList>, Problem> {
    let drafts = rest.drafts.all(caller.user, room).await?;
    let items = drafts.into_iter().map(|(room, draft)| DraftView::new(room, draft)).collect();
    Ok(Answer(DraftList { items, incarnation: rest.messages.incarnation() }))
}

/// Store your draft for a room or a thread. Not in encrypted rooms.
///
/// The response is `conflict` unless the stored draft has the version `base`, or already has this body. You can have drafts in 100 rooms, and
/// 20 drafts with 64 KiB in each room.
#[utoipa::path(put, path = "/v1/rooms/{room}/draft", tag = "entries", operation_id = "save_draft",
    params(("room" = String, Path)), request_body = DraftRequest, responses((status = 200, body = DraftView)))]
async fn save(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(DraftRequest { thread, body, base }): Json<DraftRequest>,
) -> Result<Answer<DraftView>, Problem> {
    let draft = rest.drafts.save_draft(caller.user, DraftPlace { room, thread }, body, base).await?;
    Ok(Answer(DraftView::new(room, draft)))
}

/// Delete your draft for a room or a thread. The response is `conflict` if the draft has another version than `base`.
#[utoipa::path(delete, path = "/v1/rooms/{room}/draft", tag = "entries", operation_id = "delete_draft",
    params(("room" = String, Path), DraftVersion), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Query(DraftVersion { thread, base }): Query<DraftVersion>,
) -> Result<StatusCode, Problem> {
    rest.drafts.delete_draft(caller.user, DraftPlace { room, thread }, base).await?;
    Ok(StatusCode::NO_CONTENT)
}
