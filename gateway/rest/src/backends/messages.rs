//! The messages of a backend's rooms.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::feed::FeedEvent;
use operations::backends::{BackendCaller, MessageChange, NewMessage};
use protocol::{Seq, cards::Card};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::rules::programs::backends::{DataObject, KeyScope, OwnData};
use utoipa::{IntoParams, ToSchema};

use super::{
    files::attachments,
    ids,
    ids::{JsonId, PathId},
};
use crate::{
    context::{Rest, Routes},
    extract::{Json, Path, Query},
    messages::timeline::{Timeline, TimelineParams},
    problem::Problem,
    routes::{Access, Permission, route},
    schema, timeline_schema,
    views::Profile,
};

/// Most entries of one page.
const PAGE: usize = 100;

pub(super) fn routes() -> Routes {
    let write = Access::of(Permission::Backend(KeyScope::Write));
    Routes::default()
        .add(route!(list), Access::of(Permission::Backend(KeyScope::Read)).compressed())
        .add(route!(timeline), Access::of(Permission::Backend(KeyScope::Read)).compressed())
        .add(route!(send), write)
        .add(route!(edit), write)
        .add(route!(delete), write)
}

/// A new message. Its body has at most 16 KiB.
#[derive(Deserialize, ToSchema)]
struct BackendMessage {
    /// Its text, with Markdown. It may be left out if there are `files`, `cards`, `data` or `trusted`.
    text: Option<String>,
    /// The member in whose name it is sent. Default: the system.
    #[schema(value_type = Option<String>)]
    from: Option<JsonId>,
    /// The sequence number of the message that it answers.
    reply_to: Option<Seq>,
    /// Whether it goes into the thread of that message.
    thread: Option<bool>,
    /// The users whom it mentions.
    #[schema(value_type = Option<Vec<String>>)]
    mentions: Option<Vec<JsonId>>,
    /// `false` keeps the read mark of `from`, as for an automatic reply. Default: true.
    mark_read: Option<bool>,
    /// At most 10 files that you have uploaded to this room with the same `from`, by their ids.
    #[schema(value_type = Option<Vec<String>>)]
    files: Option<Vec<Value>>,
    /// Cards, as those of bots. Only in system messages.
    #[schema(value_type = Option<Vec<Object>>)]
    cards: Option<Vec<Card>>,

    /// Your data.
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// Your data that only the backend can write.
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
}

/// The message with this id is stored: this one, or an earlier one.
#[derive(Serialize, ToSchema)]
struct StoredMessage {
    /// Its sequence number.
    seq: Seq,
}

/// Changes to a message. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct BackendEdit {
    /// Its text.
    text: Option<String>,
    /// At most 10 files that you have uploaded to this room with the same `from`, by their ids.
    #[schema(value_type = Option<Vec<String>>)]
    files: Option<Vec<Value>>,
    /// Cards, as those of bots. Only in system messages.
    #[schema(value_type = Option<Vec<Object>>)]
    cards: Option<Vec<Card>>,

    /// Your data.
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// Your data that only the backend can write. In a user's message, only if that was sent with `trusted`.
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
}

/// Which entries to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct EntriesQuery {
    /// The last sequence number that you have. Default: 0.
    after: Option<u64>,
    /// The maximum number of items, 1 to 100. Default: 100.
    limit: Option<usize>,
}

/// Entries of a room.
#[derive(Serialize, ToSchema)]
struct BackendEntries {
    /// In order; none at the end of the log.
    #[schema(value_type = Vec<schema::FeedEvent>)]
    items: Vec<FeedEvent>,
}

/// Read the log of a room. Scope `read`.
#[utoipa::path(get, path = "/v1/backend/rooms/{room}/entries", tag = "backends", operation_id = "list_backend_entries",
    security(("api_key" = [])), params(("room" = String, Path), EntriesQuery), responses((status = 200, body = BackendEntries)))]
async fn list(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(room)): Path<PathId>,
    Query(query): Query<EntriesQuery>,
) -> Result<Answer<BackendEntries>, Problem> {
    rest.directory.named_room(caller.room(&room)).await?;
    let (after, limit) = (query.after.unwrap_or(0), query.limit.unwrap_or(PAGE).clamp(1, PAGE));
    Ok(Answer(BackendEntries {
        items: rest.integrations.feeds.read_room(&caller, &room, after, limit).await?,
    }))
}

/// Read a page of a room or a thread: messages as they are now, with their reactions, threads, quoted messages and authors. Scope
/// `read`. Users have the server's ids; `external_id` in `users` is yours.
#[utoipa::path(get, path = "/v1/backend/rooms/{room}/timeline", tag = "backends", operation_id = "get_backend_timeline",
    security(("api_key" = [])), params(("room" = String, Path), TimelineParams), responses((status = 200, body = timeline_schema::Timeline)))]
async fn timeline(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(room)): Path<PathId>,
    Query(params): Query<TimelineParams>,
) -> Result<Answer<Timeline>, Problem> {
    let (page, users) = rest.backends.timeline(&caller, &room, params.checked()?).await?;
    let users = users.into_iter().map(|(user, external_id)| Profile { external_id, ..user.into() });
    Ok(Answer(Timeline { page, runs: Vec::new(), participants: Vec::new(), users: users.collect() }))
}

/// Send a message, once. Scope `write`. The first request with an `id` in a room is stored. Later ones store nothing, whatever their
/// content, and get the same `seq`.
#[utoipa::path(put, path = "/v1/backend/rooms/{room}/messages/{id}", tag = "backends", operation_id = "send_backend_message",
    security(("api_key" = [])), params(("room" = String, Path), ("id" = String, Path)), request_body = BackendMessage,
    responses((status = 200, body = StoredMessage)))]
async fn send(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(id))): Path<(PathId, PathId)>,
    Json(request): Json<BackendMessage>,
) -> Result<Answer<StoredMessage>, Problem> {
    let message = NewMessage {
        text: request.text.unwrap_or_default(),
        from: request.from.map(|JsonId(id)| id),
        reply_to: request.reply_to,
        thread: request.thread.unwrap_or(false),
        mentions: ids::all(request.mentions),
        mark_read: request.mark_read != Some(false),
        attachments: attachments(&rest, caller.room(&room), request.files, request.cards).await?,
        own: OwnData { data: request.data, trusted: request.trusted },
    };
    Ok(Answer(StoredMessage { seq: rest.backends.send_for_backend(&caller, &room, &id, message).await? }))
}

/// Edit a message of the system or of one of your users. Scope `write`.
#[utoipa::path(patch, path = "/v1/backend/rooms/{room}/entries/{seq}", tag = "backends", operation_id = "edit_backend_message",
    security(("api_key" = [])), params(("room" = String, Path), ("seq" = u64, Path)), request_body = BackendEdit,
    responses((status = 204)))]
async fn edit(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), seq)): Path<(PathId, Seq)>,
    Json(BackendEdit { text, files, cards, data, trusted }): Json<BackendEdit>,
) -> Result<StatusCode, Problem> {
    let attachments = attachments(&rest, caller.room(&room), files, cards).await?;
    rest.backends
        .edit_for_backend(
            &caller,
            &room,
            seq,
            MessageChange { text, attachments, own: OwnData { data, trusted } },
        )
        .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Delete a message of anybody. Scope `write`.
#[utoipa::path(delete, path = "/v1/backend/rooms/{room}/entries/{seq}", tag = "backends", operation_id = "delete_backend_message",
    security(("api_key" = [])), params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), seq)): Path<(PathId, Seq)>,
) -> Result<StatusCode, Problem> {
    rest.backends.delete_for_backend(&caller, &room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}
