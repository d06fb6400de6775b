//! The streamed messages of a backend.

use actors::session::Refusal;
use axum::{Json as Answer, extract::State};
use operations::backends::{BackendCaller, NewMessage};
use protocol::{ErrorCode, LeaseId, Seq, cards::Card};
use serde::Deserialize;
use serde_json::Value;
use store::rules::programs::backends::{BackendId, DataObject, KeyScope, OwnData};
use utoipa::ToSchema;

use super::{
    files::attachments,
    ids::{self, JsonId, PathId},
};
use crate::{
    context::{Rest, Routes},
    extract::{Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    streams::{self, StartedStream, StreamAdditions, StreamResults},
};

pub(super) fn routes() -> Routes {
    let write = Access::of(Permission::Backend(KeyScope::Write));
    Routes::default().add(route!(start), write).add(route!(add), write)
}

/// A streamed message, without its text.
#[derive(Deserialize, ToSchema)]
struct BackendStream {
    /// 32 random lowercase hexadecimal digits. Choose new ones whenever you begin the text again.
    #[schema(value_type = String)]
    lease: LeaseId,
    /// The member in whose name it is sent. Default: the system.
    #[schema(value_type = Option<String>)]
    from: Option<JsonId>,
    /// The sequence number of the message that it answers.
    reply_to: Option<Seq>,
    /// The sequence number of the entry whose author may stop it. Default: `reply_to`.
    question: Option<Seq>,
    /// Whether it goes into the thread of `reply_to`.
    thread: Option<bool>,
    /// The users whom it mentions.
    #[schema(value_type = Option<Vec<String>>)]
    mentions: Option<Vec<JsonId>>,
    /// `false` keeps the read mark of `from`, as for an automatic reply. Default: true.
    mark_read: Option<bool>,
    /// At most 10 files that you have uploaded to this room with the same `from`, by their ids.
    #[schema(value_type = Option<Vec<String>>)]
    files: Option<Vec<Value>>,
    /// Refused: add cards with an edit when the message has ended.
    #[schema(value_type = Option<Vec<Object>>)]
    cards: Option<Vec<Card>>,

    /// Your data.
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// Your data that only the backend can write.
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
}

/// Start a streamed message, or take it over from a silent writer. Scope `write`. A room stores one message with this `id`.
#[utoipa::path(put, path = "/v1/backend/rooms/{room}/streams/{id}", tag = "backends", operation_id = "start_backend_stream",
    security(("api_key" = [])), params(("room" = String, Path), ("id" = String, Path)), request_body = BackendStream,
    responses((status = 200, body = StartedStream)))]
async fn start(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), PathId(id))): Path<(PathId, PathId)>,
    Json(request): Json<BackendStream>,
) -> Result<Answer<StartedStream>, Problem> {
    if request.cards.is_some_and(|cards| !cards.is_empty()) {
        return Err(Problem::field("cards", "can be added only when a streamed message has ended"));
    }
    let message = NewMessage {
        text: String::new(),
        from: request.from.map(|JsonId(id)| id),
        reply_to: request.reply_to,
        thread: request.thread.unwrap_or(false),
        mentions: ids::all(request.mentions),
        mark_read: request.mark_read != Some(false),
        attachments: attachments(&rest, caller.room(&room), request.files, None).await?,
        own: OwnData { data: request.data, trusted: request.trusted },
    };
    let new = rest
        .backends
        .stream_of_backend(&caller, (&room, &id), message, request.lease, request.question)
        .await?;
    streams::start(&rest, new).await.map(Answer)
}

/// Append to streamed messages, or end them. Scope `write`. Each addition has its own result.
#[utoipa::path(post, path = "/v1/backend/streams", tag = "backends", operation_id = "add_to_backend_streams",
    security(("api_key" = [])), request_body = StreamAdditions, responses((status = 200, body = StreamResults)))]
async fn add(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Json(additions): Json<StreamAdditions>,
) -> Result<Answer<StreamResults>, Problem> {
    let require_own = |room| {
        let is_own = BackendId::of_room(room) == Some(caller.id);
        is_own.then_some(()).ok_or_else(|| Refusal::new(ErrorCode::NotFound, "no such room"))
    };
    streams::add(&rest, caller.id.system_user(), additions, require_own).await.map(Answer)
}
