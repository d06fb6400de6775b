//! Uploads with the tus protocol (<https://tus.io>), version 1.0: a client that loses its connection goes on where it was, on any
//! server.

use std::{sync::Arc, time::Duration};

use axum::{
    Json as Answer,
    extract::{MatchedPath, Request, State},
    middleware::Next,
    response::{IntoResponse, Response},
};
use data_encoding::BASE64;
use http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use operations::{SignedIn, file_service::FileService, room_access::RoomAccess, validate::Validator};
use protocol::{ErrorCode, FileId, UserId, entry::Durability, files::MAX_FILES};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::bots::Scope,
    traits::files::{FilePurpose, FileRecord, FileState},
};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, RestContext, Routes},
    extract::Query,
    file_descriptor::FileDescriptor,
    guard::Checked,
    problem::Problem,
    routes::{Access, Owned, Permission, route},
    schema,
};

/// The version of the protocol.
const TUS_VERSION: &str = "1.0.0";
/// What the protocol leaves to servers: uploads can be begun and deleted.
const EXTENSIONS: &str = "creation,termination";
const TUS_RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
const TUS_VERSIONS: HeaderName = HeaderName::from_static("tus-version");
const TUS_EXTENSION: HeaderName = HeaderName::from_static("tus-extension");
const TUS_MAX_SIZE: HeaderName = HeaderName::from_static("tus-max-size");
const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
const UPLOAD_METADATA: HeaderName = HeaderName::from_static("upload-metadata");
const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");
/// Headers that pages of other origins may read.
pub(crate) const RESPONSE_HEADERS: [HeaderName; 4] =
    [header::LOCATION, TUS_RESUMABLE, UPLOAD_LENGTH, UPLOAD_OFFSET];
/// The content type of a part of an upload.
const PART: &str = "application/offset+octet-stream";
/// How long a client may wait for an upload to be processed.
const PATIENCE: Duration = Duration::from_secs(10);

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(limits), Access::of(Permission::Send).for_bots(&[Scope::Files]))
        .add(route!(create), Access::of(Permission::Send).for_bots(&[Scope::Files]))
        .add(
            route!(show),
            Access::of(Permission::Own(Owned::Upload)).for_restricted().for_bots(&[Scope::Files]).unqueued(),
        )
        .add(
            route!(offset),
            Access::of(Permission::Own(Owned::Upload)).for_restricted().for_bots(&[Scope::Files]),
        )
        .add(
            route!(append),
            Access::of(Permission::Own(Owned::Upload)).for_restricted().for_bots(&[Scope::Files]).transfer(),
        )
        .add(
            route!(cancel),
            Access::of(Permission::Own(Owned::Upload)).for_restricted().for_bots(&[Scope::Files]),
        )
}

/// Which files the rules are for.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RulesQuery {
    /// Whether you encrypt your files. Encrypted rooms take only such files, and other rooms take none.
    encrypted: Option<bool>,
}

/// What may be uploaded to a room.
#[derive(Serialize, ToSchema)]
struct UploadRules {
    /// Most bytes of one file, before it is encrypted.
    file_bytes: u64,
    /// Bytes that you may still upload, by the limits for you and for this room. Absent: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    left_bytes: Option<u64>,
    /// Most files in one message.
    files: usize,
    /// The accepted media types, such as `image/png` or `image/*`; null if all are.
    types: Option<Vec<String>>,
}

/// An upload.
#[derive(Serialize, ToSchema)]
#[schema(as = Upload)]
struct UploadView {
    /// What has become of it.
    state: UploadState,
    /// Bytes that have arrived.
    offset: u64,
    /// All bytes of the file.
    length: u64,
    /// With `ready`: put it into the list `files` of a message's body.
    #[serde(skip_serializing_if = "Option::is_none")]
    file: Option<FileDescriptor>,
    /// With `refused`: why.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<RefusalReason>,
}

/// `receiving`: bytes are missing. `processing`: it is checked, and thumbnails are made. `ready`: it can be sent. `refused`: it can't be
/// used.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum UploadState {
    Receiving,
    Processing,
    Ready,
    Refused,
}

/// Why a file can't be used.
#[derive(Serialize, ToSchema)]
struct RefusalReason {
    /// `type`: files of this type are not accepted. `infected`: the virus scanner has found something. `too_large`: the virus scanner
    /// can't check all of the file, or the storage can't keep it. `no_space`: others have filled the room meanwhile. Later versions may add some.
    code: String,
    /// The reason for people. The text may change.
    message: String,
}

impl RestContext {
    /// The files of this server.
    pub(crate) fn file_service(&self) -> Result<&Arc<FileService>, Problem> {
        self.files.get().ok_or_else(|| {
            if self.files.is_off() {
                return no_files("this server takes no files");
            }
            Problem::new(ErrorCode::Unavailable, "files are not available at the moment").retry_after(10_000)
        })
    }

    /// The files of a room, for somebody who may send such a file to it.
    pub(crate) fn files_for_sending(
        &self,
        access: &RoomAccess,
        is_encrypted: bool,
    ) -> Result<&Arc<FileService>, Problem> {
        let files = self.file_service()?;
        if access.room.durability == Durability::Ephemeral {
            return Err(no_files("the messages of this room are not stored, and neither are files"));
        }
        match (access.room.encryption.is_some(), is_encrypted) {
            (false, true) => return Err(Problem::new(ErrorCode::Invalid, "this room is not encrypted")),
            (true, false) => {
                let message = "this room is encrypted, and takes only encrypted files: update your app";
                return Err(Problem::new(ErrorCode::Encrypted, message));
            }
            (true, true) if !files.settings.in_encrypted_rooms => {
                return Err(Problem::new(
                    ErrorCode::Forbidden,
                    "this server takes no files in encrypted rooms",
                ));
            }
            (false, false) | (true, true) => {}
        }
        Ok(files)
    }
}

/// The refusal where there are no files.
fn no_files(message: &'static str) -> Problem {
    Problem::new(ErrorCode::Unsupported, message).with_status(StatusCode::NOT_FOUND)
}

/// Find out what may be uploaded to a room.
#[utoipa::path(get, path = "/v1/rooms/{room}/uploads", tag = "files", operation_id = "get_upload_rules",
    params(("room" = String, Path), RulesQuery), responses((status = 200, body = UploadRules)))]
async fn limits(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Query(query): Query<RulesQuery>,
) -> Result<Answer<UploadRules>, Problem> {
    let files = rest.files_for_sending(&access, query.encrypted == Some(true))?;
    let room = access.id();
    Ok(Answer(UploadRules {
        file_bytes: files.settings.file_bytes,
        left_bytes: files.left_bytes(caller.user, room).await?,
        files: MAX_FILES,
        types: files.settings.types.clone(),
    }))
}

/// Begin an upload (tus 1.0). The response has its address as `Location`. After a day, an upload that is not finished ends, and so does
/// a file that no message shows.
#[utoipa::path(post, path = "/v1/rooms/{room}/uploads", tag = "files", operation_id = "create_upload",
    params(("room" = String, Path),
        ("Tus-Resumable" = String, Header, description = "`1.0.0`"),
        ("Upload-Length" = u64, Header, description = "All bytes of the file"),
        ("Upload-Metadata" = Option<String>, Header,
            description = "`filename`, a space, and the name in base64. For an encrypted file, only `encrypted`")),
    responses((status = 201, description = "The upload has begun",
        headers(("Location" = String, description = "Its address, which ends with its id")))))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let is_encrypted = metadata(&headers).any(|(key, _)| key == "encrypted");
    let files = rest.files_for_sending(&access, is_encrypted)?;
    let room = access.id();
    require_version(&headers)?;
    let length = number(&headers, &UPLOAD_LENGTH)?;
    let name = if is_encrypted { String::new() } else { Validator::file_name(&file_name(&headers)?) };
    let upload = files.begin(room, caller.user, name, length).await?;
    let location = format!("{}/v1/uploads/{}", rest.settings.path_prefix(), upload.file);
    Ok((StatusCode::CREATED, tus_headers(&[(header::LOCATION, location)])).into_response())
}

/// Get the state of an upload, and the file once it is ready. While it is being processed, the answer waits for up to 10 seconds.
#[utoipa::path(get, path = "/v1/uploads/{upload}", tag = "files", operation_id = "get_upload",
    params(("upload" = String, Path)), responses((status = 200, body = UploadView)))]
async fn show(
    State(rest): State<Rest>,
    Checked(upload): Checked<FileRecord>,
) -> Result<Answer<UploadView>, Problem> {
    let files = rest.file_service()?;
    let upload = files.processed(upload.file, PATIENCE).await?.ok_or_else(no_such_upload)?;
    let offset = files.offset(&upload).await?;
    let (state, file, reason) = match &upload.state {
        FileState::Receiving if offset < upload.size => (UploadState::Receiving, None, None),
        FileState::Receiving => (UploadState::Processing, None, None),
        FileState::Ready(content) => (UploadState::Ready, Some(FileDescriptor::new(&upload, content)), None),
        FileState::Refused { code, message } => {
            let reason = RefusalReason { code: code.clone(), message: message.clone() };
            (UploadState::Refused, None, Some(reason))
        }
        FileState::Removed(_) => return Err(no_such_upload()),
    };
    Ok(Answer(UploadView { state, offset, length: upload.size, file, reason }))
}

/// Find out where to continue an upload (tus 1.0).
#[utoipa::path(head, path = "/v1/uploads/{upload}", tag = "files", operation_id = "get_upload_offset",
    params(("upload" = String, Path)),
    responses((status = 200, description = "The upload exists", headers(
        ("Upload-Offset" = u64, description = "How many bytes have arrived"),
        ("Upload-Length" = u64, description = "All bytes of the file")))))]
async fn offset(State(rest): State<Rest>, Checked(upload): Checked<FileRecord>) -> Result<Response, Problem> {
    let files = rest.file_service()?;
    let offset = files.offset(&upload).await?;
    let known = [(UPLOAD_OFFSET, offset.to_string()), (UPLOAD_LENGTH, upload.size.to_string())];
    Ok(tus_headers(&known).into_response())
}

/// Add bytes to an upload (tus 1.0). If the connection breaks, those that have arrived are kept.
#[utoipa::path(patch, path = "/v1/uploads/{upload}", tag = "files", operation_id = "append_to_upload",
    params(("upload" = String, Path),
        ("Tus-Resumable" = String, Header, description = "`1.0.0`"),
        ("Upload-Offset" = u64, Header, description = "The position of the first byte")),
    request_body(content = inline(schema::Binary), content_type = "application/offset+octet-stream"),
    responses((status = 204)))]
async fn append(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(upload): Checked<FileRecord>,
    request: Request,
) -> Result<Response, Problem> {
    let files = rest.file_service()?;
    let (parts, body) = request.into_parts();
    require_version(&parts.headers)?;
    if parts.headers.get(header::CONTENT_TYPE).is_none_or(|kind| kind != PART) {
        let problem = Problem::new(ErrorCode::Invalid, format!("the content type must be {PART}"));
        return Err(problem.with_status(StatusCode::UNSUPPORTED_MEDIA_TYPE));
    }
    // They may have been removed from the room since the upload began.
    let access = rest.room_access.of(upload.room, caller.user).await?.may_send(rest.clock.now())?;
    rest.files_for_sending(&access, upload.is_encrypted())?;
    let offset = number(&parts.headers, &UPLOAD_OFFSET)?;
    let received = files.offset(&upload).await?;
    if offset != received {
        return Err(Problem::new(ErrorCode::Conflict, format!("continue at {received}, not at {offset}")));
    }
    let offset = if upload.state == FileState::Receiving && received < upload.size {
        files.receive(&upload, offset, body.into_data_stream()).await?
    } else {
        received
    };
    if offset == upload.size && upload.state == FileState::Receiving {
        files.process(upload);
    }
    Ok((StatusCode::NO_CONTENT, tus_headers(&[(UPLOAD_OFFSET, offset.to_string())])).into_response())
}

/// End an upload, or delete a file that no message shows (tus 1.0).
#[utoipa::path(delete, path = "/v1/uploads/{upload}", tag = "files", operation_id = "delete_upload",
    params(("upload" = String, Path)), responses((status = 204)))]
async fn cancel(State(rest): State<Rest>, Checked(upload): Checked<FileRecord>) -> Result<Response, Problem> {
    let files = rest.file_service()?;
    files.cancel(upload).await?;
    Ok((StatusCode::NO_CONTENT, tus_headers(&[])).into_response())
}

impl RestContext {
    /// An upload, for the user who has begun it.
    pub(crate) async fn upload_of(
        &self,
        user: UserId,
        upload: FileId,
    ) -> Result<(&Arc<FileService>, FileRecord), Problem> {
        if self.files.is_off() {
            return Err(no_such_upload());
        }
        let files = self.file_service()?;
        let found = files.file(upload).await?.filter(|found| {
            found.user == user
                && found.purpose == FilePurpose::Message
                && !matches!(found.state, FileState::Removed(_))
        });
        Ok((files, found.ok_or_else(no_such_upload)?))
    }
}

/// Middleware that answers `OPTIONS` as tus 1.0 wants it: which versions and extensions the server knows, and the largest file. A
/// refused version also leads to the known ones.
pub(crate) async fn describe(State(rest): State<Rest>, request: Request, next: Next) -> Response {
    let is_question = request.method() == Method::OPTIONS;
    let matched = request.extensions().get::<MatchedPath>().map(MatchedPath::as_str);
    let is_upload = matches!(matched, Some("/v1/rooms/{room}/uploads" | "/v1/uploads/{upload}"));
    let mut response = next.run(request).await;
    if !is_upload || rest.files.is_off() {
        return response;
    }
    let status = response.status();
    if is_question && status == StatusCode::METHOD_NOT_ALLOWED {
        // No page of another origin may ask, so nothing has answered yet.
        response = StatusCode::NO_CONTENT.into_response();
    }
    let headers = response.headers_mut();
    if is_question {
        headers.insert(TUS_EXTENSION, HeaderValue::from_static(EXTENSIONS));
        let most = rest.files.get().map(|files| HeaderValue::from(files.settings.file_bytes));
        headers.extend(most.map(|most| (TUS_MAX_SIZE, most)));
    }
    if is_question || status == StatusCode::PRECONDITION_FAILED {
        headers.insert(TUS_VERSIONS, HeaderValue::from_static(TUS_VERSION));
    }
    response
}

fn no_such_upload() -> Problem {
    Problem::new(ErrorCode::NotFound, "no such upload")
}

fn tus_headers(more: &[(HeaderName, String)]) -> HeaderMap {
    let mut headers = HeaderMap::new();
    headers.insert(TUS_RESUMABLE, HeaderValue::from_static(TUS_VERSION));
    for (name, value) in more {
        headers.insert(name, HeaderValue::from_str(value).expect("numbers and paths are printable"));
    }
    headers
}

fn require_version(headers: &HeaderMap) -> Result<(), Problem> {
    if headers.get(TUS_RESUMABLE).is_some_and(|version| version == TUS_VERSION) {
        return Ok(());
    }
    let problem = Problem::new(ErrorCode::Invalid, format!("Tus-Resumable must be {TUS_VERSION}"));
    Err(problem.with_status(StatusCode::PRECONDITION_FAILED))
}

pub(crate) fn number(headers: &HeaderMap, name: &HeaderName) -> Result<u64, Problem> {
    let text = headers.get(name).and_then(|value| value.to_str().ok());
    text.and_then(|text| text.parse().ok())
        .ok_or_else(|| Problem::new(ErrorCode::Invalid, format!("the header {name} must be a number")))
}

/// The keys and values of the metadata.
fn metadata(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    let metadata = headers.get(UPLOAD_METADATA).and_then(|value| value.to_str().ok()).unwrap_or_default();
    metadata.split(',').map(str::trim).map(|pair| pair.split_once(' ').unwrap_or((pair, "")))
}

/// The name in the metadata; empty if there is none.
fn file_name(headers: &HeaderMap) -> Result<String, Problem> {
    let Some((_, name)) = metadata(headers).find(|(key, _)| *key == "filename") else {
        return Ok(String::new());
    };
    let name = BASE64.decode(name.trim().as_bytes()).ok().and_then(|name| String::from_utf8(name).ok());
    name.ok_or_else(|| Problem::new(ErrorCode::Invalid, "the file's name must be UTF-8 in base64"))
}
