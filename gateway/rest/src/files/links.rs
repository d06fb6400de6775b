//! Files in messages: addresses that open them, and forwarding them to other rooms.

use axum::{Json as Answer, extract::State};
use futures_util::{StreamExt, stream};
use http::StatusCode;
use operations::{
    SignedIn,
    file_grants::{Basis, Grant},
    file_service::{FileService, addresses::Size, key_of},
    room_access::RoomAccess,
};
use protocol::{ErrorCode, FileId, Millis, RoomId, Seq};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::bots::Scope,
    traits::files::{FileContent, FileRecord, FileState},
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    file_descriptor::FileDescriptor,
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
};

/// Most files whose addresses are asked for at once.
const LINKS: usize = 100;
/// Files that are examined at the same time.
const CONCURRENT: usize = 8;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(
            route!(forward),
            Access::of(Permission::Send).for_bots(&[Scope::Read, Scope::Files]).in_all_rooms(),
        )
        .add(route!(links), Access::of(Permission::Read).for_bots(&[Scope::Files]))
}

/// A file in a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, ToSchema)]
struct MessageFile {
    /// The message, or the edit that shows it.
    seq: Seq,
    /// The file's id.
    #[schema(value_type = String)]
    file: FileId,
}

/// Files to open.
#[derive(Deserialize, ToSchema)]
struct FileLinkRequest {
    /// At most 100.
    files: Vec<MessageFile>,
}

/// Addresses of files.
#[derive(Serialize, ToSchema)]
struct FileLinkList {
    /// Those that you may open now, in the order of the request.
    links: Vec<FileLink>,
}

/// The addresses of a file. They work without signing in until they end, or you lose access. For some minutes, you get the same
/// ones again, so that browsers find pictures in their cache.
#[derive(Serialize, ToSchema)]
struct FileLink {
    /// As in the request.
    seq: Seq,
    /// As in the request.
    #[schema(value_type = String)]
    file: FileId,
    /// The file as it was uploaded: a path on this server, or a whole URL.
    url: String,
    /// For a picture: one of at most 320 pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    thumbnail_url: Option<String>,
    /// For a picture: one of at most 1,280 pixels.
    #[serde(skip_serializing_if = "Option::is_none")]
    preview_url: Option<String>,
    /// Whether it is a picture that moves. Only `url` does; smaller ones show its first frame. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    animated: bool,
    /// When the addresses end, in milliseconds since 1970.
    expires_at: Millis,
}

/// A file in another room.
#[derive(Deserialize, ToSchema)]
struct ForwardFileRequest {
    /// The room that has it.
    #[schema(value_type = String)]
    room: RoomId,
    /// The message that shows it.
    seq: Seq,
    /// The file's id.
    #[schema(value_type = String)]
    file: FileId,
}

/// Get addresses of files in messages that you may read. Others are left out.
#[utoipa::path(post, path = "/v1/rooms/{room}/links", tag = "files", operation_id = "create_file_links",
    params(("room" = String, Path)), request_body = FileLinkRequest, responses((status = 200, body = FileLinkList)))]
async fn links(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(FileLinkRequest { files: wanted }): Json<FileLinkRequest>,
) -> Result<Answer<FileLinkList>, Problem> {
    if wanted.len() > LINKS {
        return Err(Problem::field("files", format!("must have at most {LINKS} items")));
    }
    if rest.files.is_off() {
        return Ok(Answer(FileLinkList { links: Vec::new() }));
    }
    let files = rest.file_service()?;
    let wanted = Vec::from_iter(wanted.iter().map(|shown| (shown.seq, shown.file)));
    let found = rest.file_grants.readable_files(caller.user, room, &wanted).await?;
    let grant = Grant::of(caller, Basis::Room);
    let prefix = rest.settings.files_prefix();
    let now = rest.clock.now();
    let found =
        stream::iter(found).map(|(seq, file)| async move { (is_animated(files, &file).await, seq, file) });
    let found: Vec<_> = found.buffered(CONCURRENT).collect().await;
    let link = |(animated, seq, file): (bool, Seq, FileRecord)| {
        let FileState::Ready(content) = &file.state else { return None };
        let address = |size| files.addresses.path(file.file, size, &file.name, grant, now);
        let (path, expires_at) = address(Size::Original);
        let picture = |size| content.picture.is_some().then(|| format!("{prefix}{}", address(size).0));
        Some(FileLink {
            seq,
            file: file.file,
            url: format!("{prefix}{path}"),
            thumbnail_url: picture(smallest(content, Size::Thumbnail)),
            preview_url: picture(smallest(content, Size::Preview)),
            animated,
            expires_at,
        })
    };
    Ok(Answer(FileLinkList { links: found.into_iter().filter_map(link).collect() }))
}

/// Whether a file is a picture that moves. Of those from older servers, the first bytes say it.
async fn is_animated(files: &FileService, file: &FileRecord) -> bool {
    let FileState::Ready(FileContent { picture: Some(picture), key, media_type, .. }) = &file.state else {
        return false;
    };
    match picture.is_animated {
        Some(is_animated) => is_animated,
        None if media_type == "image/jpeg" => false,
        // If the storage fails, so does the download, which says why.
        None => files.storage.may_move(key_of(*key), file.size).await.unwrap_or(false),
    }
}

/// The size that a picture is kept in if it is too small for the wanted one. So it is not loaded twice.
fn smallest(content: &FileContent, wanted: Size) -> Size {
    let Some(picture) = &content.picture else { return Size::Original };
    match wanted {
        Size::Thumbnail if picture.has_small => Size::Thumbnail,
        Size::Thumbnail | Size::Preview if picture.has_large => Size::Preview,
        Size::Thumbnail | Size::Preview | Size::Original => Size::Original,
    }
}

/// Forward a file to this room without uploading it again. Put the answer into the list `files` of a message's body. This does not
/// work for encrypted files and rooms.
#[utoipa::path(post, path = "/v1/rooms/{room}/files", tag = "files", operation_id = "forward_file",
    params(("room" = String, Path)),
    request_body = ForwardFileRequest, responses((status = 201, body = FileDescriptor)))]
async fn forward(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Json(ForwardFileRequest { room: source, seq, file }): Json<ForwardFileRequest>,
) -> Result<(StatusCode, Answer<FileDescriptor>), Problem> {
    let files = rest.files_for_sending(&access, false)?;
    let room = access.id();
    let not_found = || Problem::new(ErrorCode::NotFound, "no such file");
    rest.room_access.of(source, caller.user).await?.may_read()?;
    let found = rest.file_grants.readable_files(caller.user, source, &[(seq, file)]).await?;
    let (_, found) = found.into_iter().next().ok_or_else(not_found)?;
    if found.is_encrypted() {
        return Err(Problem::new(
            ErrorCode::Encrypted,
            "this file is encrypted: decrypt it, and upload it again",
        ));
    }
    let forwarded = files.forward(&found, room, caller.user).await?.ok_or_else(not_found)?;
    let FileState::Ready(content) = &forwarded.state else { return Err(not_found()) };
    Ok((StatusCode::CREATED, Answer(FileDescriptor::new(&forwarded, content))))
}
