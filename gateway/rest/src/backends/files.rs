//! The files of a backend's messages. An upload is one request, because a backend's connection is stable.

use std::time::Duration;

use axum::{
    Extension, Json as Answer,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use files::Variant;
use gateway::request::ConnectionAbort;
use http::{HeaderMap, StatusCode, header};
use operations::{
    backends::{Attachments, BackendCaller},
    file_service::{key_of, transfers::part_of},
    validate::Validator,
};
use protocol::{ErrorCode, FileId, RoomId, Seq, UserId, cards::Card, files::MAX_FILES};
use serde::Deserialize;
use serde_json::{Value, json};
use store::{
    rules::programs::backends::KeyScope,
    traits::files::{FilePurpose, FileState},
};
use utoipa::IntoParams;

use super::ids::PathId;
use crate::{
    context::{Rest, Routes},
    extract::{Path, Query},
    file_descriptor::FileDescriptor,
    files::{downloads::disposition, uploads::number},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

/// How long a request waits while its file is scanned and gets thumbnails.
const PROCESSING_TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(upload), Access::of(Permission::Backend(KeyScope::Write)).transfer())
        .add(route!(download), Access::of(Permission::Backend(KeyScope::Read)).transfer())
}

/// A new file.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct UploadQuery {
    /// Its name. Default: `file`.
    name: Option<String>,
    /// The member whose message will show it. Default: the system.
    #[param(value_type = Option<String>)]
    from: Option<PathId>,
}

/// Upload a file for a message. Scope `write`. The request needs `Content-Length`. A file that no message shows is deleted after a day.
#[utoipa::path(post, path = "/v1/backend/rooms/{room}/files", tag = "backends", operation_id = "upload_backend_file",
    security(("api_key" = [])), params(("room" = String, Path), UploadQuery),
    request_body(content = inline(schema::Binary), content_type = "application/octet-stream"),
    responses((status = 201, body = FileDescriptor)))]
async fn upload(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path(PathId(room)): Path<PathId>,
    Query(query): Query<UploadQuery>,
    headers: HeaderMap,
    body: Body,
) -> Result<(StatusCode, Answer<FileDescriptor>), Problem> {
    let room = caller.room(&room);
    let user =
        rest.backends.author_for_backend(&caller, room, query.from.as_ref().map(|from| &from.0)).await?;
    let files =
        rest.files_for_sending(&rest.room_access.of(room, user).await?.may_send(rest.clock.now())?, false)?;
    let name = Validator::file_name(&query.name.unwrap_or_default());
    let upload = files.begin(room, user, name, number(&headers, &header::CONTENT_LENGTH)?).await?;
    let received = files.receive(&upload, 0, body.into_data_stream()).await;
    if !received.as_ref().is_ok_and(|bytes| *bytes == upload.size) {
        // Nobody can continue it, and it would count against the quota for a day.
        files.cancel(upload).await?;
        return Err(received
            .err()
            .map_or_else(|| Problem::new(ErrorCode::Invalid, "the file is incomplete"), Problem::from));
    }
    let file = files.processed(upload.file, PROCESSING_TIMEOUT).await?.ok_or_else(no_such_file)?;
    match &file.state {
        FileState::Ready(content) => Ok((StatusCode::CREATED, Answer(FileDescriptor::new(&file, content)))),
        FileState::Refused { message, .. } => Err(Problem::new(ErrorCode::Invalid, message.clone())),
        FileState::Receiving | FileState::Removed(_) => {
            Err(Problem::new(ErrorCode::Unavailable, "the file was not processed in time"))
        }
    }
}

/// Download a file that a message or an edit shows. Scope `read`.
#[utoipa::path(get, path = "/v1/backend/rooms/{room}/entries/{seq}/files/{file}", tag = "backends", operation_id = "download_backend_file",
    security(("api_key" = [])), params(("room" = String, Path), ("seq" = u64, Path), ("file" = String, Path)),
    responses((status = 200, description = "The file; `Content-Type` has its type", body = inline(schema::Binary),
        content_type = "application/octet-stream")))]
async fn download(
    State(rest): State<Rest>,
    caller: BackendCaller,
    Path((PathId(room), seq, file)): Path<(PathId, Seq, FileId)>,
    abort: Option<Extension<ConnectionAbort>>,
) -> Result<Response, Problem> {
    let files = rest.file_service()?;
    let file =
        files.file(file).await?.filter(|file| file.room == caller.room(&room)).ok_or_else(no_such_file)?;
    let (FileState::Ready(content), true) = (&file.state, rest.backends.shows_file(seq, &file).await?) else {
        return Err(no_such_file());
    };
    let permit = files.downloading.admit(part_of(caller.id.system_user())).await?;
    let opened = files.storage.read(key_of(content.key), Variant::Original, None).await?;
    let headers = [
        (header::CONTENT_TYPE, content.media_type.clone()),
        (header::CONTENT_DISPOSITION, disposition("attachment", &file.name)),
        (header::CONTENT_LENGTH, opened.size.to_string()),
    ];
    let abort = abort.map(|Extension(ConnectionAbort(abort))| abort);
    Ok((headers, Body::from_stream(files.send(opened, permit, abort))).into_response())
}

/// Checks the `files` and `cards` of a request.
pub(super) async fn attachments(
    rest: &Rest,
    room: RoomId,
    named: Option<Vec<Value>>,
    cards: Option<Vec<Card>>,
) -> Result<Attachments, Problem> {
    if cards.iter().flatten().any(|card| *card == Card::default()) {
        return Err(Problem::field("cards", "must not have a card without any known field"));
    }
    let Some(named) = named else { return Ok(Attachments { files: None, cards }) };
    if named.len() > MAX_FILES {
        return Err(Problem::field("files", format!("must have at most {MAX_FILES} items")));
    }
    let mut files = Vec::new();
    for file in &named {
        files.push(uploaded(rest, room, file).await?);
    }
    Ok(Attachments { files: Some(files), cards })
}

/// The user and the descriptor of the file that an id or a descriptor names.
async fn uploaded(rest: &Rest, room: RoomId, named: &Value) -> Result<(UserId, Value), Problem> {
    let unknown = || Problem::field("files", "must be the ids of files that were uploaded to this room");
    let id = named.get("id").unwrap_or(named).as_str().and_then(|id| id.parse().ok()).ok_or_else(unknown)?;
    let file = rest.file_service()?.file(id).await?;
    let file =
        file.filter(|file| file.room == room && file.purpose == FilePurpose::Message).ok_or_else(unknown)?;
    let FileState::Ready(content) = &file.state else { return Err(unknown()) };
    Ok((file.user, json!(FileDescriptor::new(&file, content))))
}

fn no_such_file() -> Problem {
    Problem::new(ErrorCode::NotFound, "no such file")
}
