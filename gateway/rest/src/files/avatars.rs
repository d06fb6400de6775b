//! Pictures of users, rooms and the server. Each has a URL that nobody can guess, and that everybody may use who has it.

use std::time::Duration;

use axum::{
    Json as Answer,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use bytes::{Bytes, BytesMut};
use files::Variant;
use futures_util::{StreamExt, TryStreamExt};
use http::{StatusCode, header};
use operations::{NOTICES_BOT, SignedIn, file_service::key_of, room_access::RoomAccess};
use protocol::{ErrorCode, FileId, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::bots::Bot,
    traits::files::{FilePurpose, FileState},
};
use tokio::time::timeout;
use tracing::Instrument;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, RestContext, Routes},
    extract::{Path, Query},
    guard::Checked,
    problem::Problem,
    routes::{Access, Owned, Permission, route},
    schema,
};

/// Most bytes of a picture.
const PICTURE_BYTES: usize = 5 * 1024 * 1024;
/// How long the next bytes of a picture may take.
const IDLE: Duration = Duration::from_secs(30);
/// The address of a picture always leads to the same one.
pub(crate) const FOREVER: &str = "public, max-age=31536000, immutable";
/// The smaller size, in pixels.
const SMALL: u16 = 64;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(set_own), Access::of(Permission::SignedIn).for_guests().transfer())
        .add(route!(remove_own), Access::of(Permission::SignedIn).for_guests())
        .add(route!(set_of_bot), Access::of(Permission::Own(Owned::Bot)).transfer())
        .add(route!(remove_of_bot), Access::of(Permission::Own(Owned::Bot)))
        .add(route!(set_of_room), Access::of(Permission::Admin).for_restricted().transfer())
        .add(route!(remove_of_room), Access::of(Permission::Admin).for_restricted())
        .add(route!(set_logo), Access::of(Permission::Administrator).transfer())
        .add(route!(remove_logo), Access::of(Permission::Administrator))
        .add(route!(show), Access::of(Permission::Proof))
}

/// A new picture.
#[derive(Serialize, ToSchema)]
struct Avatar {
    /// Its id, for `GET /v1/avatars/{avatar}`.
    #[schema(value_type = String)]
    avatar: FileId,
}

/// How large a picture is shown.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct AvatarSize {
    /// 64 or 256 pixels. Default: 256.
    size: Option<u16>,
}

/// Set your picture. The body is a JPEG, PNG, GIF or WebP file of at most 5 MiB; its middle is shown.
#[utoipa::path(put, path = "/v1/me/avatar", tag = "files", operation_id = "set_own_avatar",
    request_body(content = inline(schema::Binary), content_type = "application/octet-stream"),
    responses((status = 200, body = Avatar)))]
async fn set_own(State(rest): State<Rest>, caller: SignedIn, body: Body) -> Result<Answer<Avatar>, Problem> {
    set_of_account(rest, caller.user, body).await
}

/// Set the picture of a bot that you own, or of a webhook or command in a room that you administer.
#[utoipa::path(put, path = "/v1/bots/{bot}/avatar", tag = "bots", operation_id = "set_bot_avatar",
    params(("bot" = String, Path)),
    request_body(content = inline(schema::Binary), content_type = "application/octet-stream"),
    responses((status = 200, body = Avatar)))]
async fn set_of_bot(
    State(rest): State<Rest>,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
    body: Body,
) -> Result<Answer<Avatar>, Problem> {
    set_of_account(rest, bot, body).await
}

async fn set_of_account(rest: Rest, user: UserId, body: Body) -> Result<Answer<Avatar>, Problem> {
    let files = rest.file_service()?.clone();
    let bytes = picture(body).await?;
    let changing = rest.clone();
    let change = async move {
        let avatar = files.store_avatar(user, None, bytes).await?;
        changing.profiles.set_avatar(user, Some(avatar)).await?;
        Ok(Answer(Avatar { avatar }))
    };
    rest.finish(change).await
}

/// Remove your picture.
#[utoipa::path(delete, path = "/v1/me/avatar", tag = "files", operation_id = "remove_own_avatar",
    responses((status = 204)))]
async fn remove_own(State(rest): State<Rest>, caller: SignedIn) -> Result<StatusCode, Problem> {
    rest.profiles.set_avatar(caller.user, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Remove the picture of a bot.
#[utoipa::path(delete, path = "/v1/bots/{bot}/avatar", tag = "bots", operation_id = "remove_bot_avatar",
    params(("bot" = String, Path)), responses((status = 204)))]
async fn remove_of_bot(
    State(rest): State<Rest>,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
) -> Result<StatusCode, Problem> {
    rest.profiles.set_avatar(bot, None).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Set the picture of a room. Members see the change as an entry of the kind `room`.
#[utoipa::path(put, path = "/v1/rooms/{room}/avatar", tag = "files", operation_id = "set_room_avatar",
    params(("room" = String, Path)),
    request_body(content = inline(schema::Binary), content_type = "application/octet-stream"),
    responses((status = 200, body = Avatar)))]
async fn set_of_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    body: Body,
) -> Result<Answer<Avatar>, Problem> {
    let files = rest.file_service()?.clone();
    let bytes = picture(body).await?;
    let changing = rest.clone();
    let change = async move {
        let avatar = files.store_avatar(caller.user, Some(room), bytes).await?;
        changing.room_management.set_room_avatar(caller, room, avatar).await?;
        Ok(Answer(Avatar { avatar }))
    };
    rest.finish(change).await
}

/// Remove the picture of a room.
#[utoipa::path(delete, path = "/v1/rooms/{room}/avatar", tag = "files", operation_id = "remove_room_avatar",
    params(("room" = String, Path)), responses((status = 204)))]
async fn remove_of_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
) -> Result<StatusCode, Problem> {
    rest.room_management.remove_room_avatar(caller, access).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Set the logo of the server, as the picture of a user.
#[utoipa::path(put, path = "/v1/admin/logo", tag = "administration", operation_id = "set_server_logo",
    request_body(content = inline(schema::Binary), content_type = "application/octet-stream"),
    responses((status = 200, body = Avatar)))]
async fn set_logo(State(rest): State<Rest>, caller: SignedIn, body: Body) -> Result<Answer<Avatar>, Problem> {
    let files = rest.file_service()?.clone();
    let bytes = picture(body).await?;
    let changing = rest.clone();
    let change = async move {
        changing.administration.prepare_logo(caller.into()).await?;
        let avatar = files.store_avatar(NOTICES_BOT, None, bytes).await?;
        changing.administration.set_logo(caller.into(), Some(avatar)).await?;
        Ok(Answer(Avatar { avatar }))
    };
    rest.finish(change).await
}

/// Remove the logo of the server.
#[utoipa::path(delete, path = "/v1/admin/logo", tag = "administration", operation_id = "remove_server_logo",
    responses((status = 204)))]
async fn remove_logo(State(rest): State<Rest>, caller: SignedIn) -> Result<StatusCode, Problem> {
    rest.administration.set_logo(caller.into(), None).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get the picture of a user or room, by the id in a profile or room.
#[utoipa::path(get, path = "/v1/avatars/{avatar}", tag = "files", operation_id = "get_avatar",
    params(("avatar" = String, Path), AvatarSize),
    responses((status = 200, description = "The picture; `Content-Type` has its format",
        body = inline(schema::Binary), content_type = "application/octet-stream")),
    security(()))]
async fn show(
    State(rest): State<Rest>,
    Path(avatar): Path<FileId>,
    Query(AvatarSize { size }): Query<AvatarSize>,
) -> Result<Response, Problem> {
    let not_found = || Problem::new(ErrorCode::NotFound, "no such picture");
    let files = rest.file_service()?;
    let found = files.file(avatar).await?.filter(|found| found.purpose != FilePurpose::Message);
    let Some(FileState::Ready(content)) = found.map(|found| found.state) else { return Err(not_found()) };
    let variant = if size == Some(SMALL) { Variant::Small } else { Variant::Original };
    let opened = files.storage.read(key_of(content.key), variant, None).await?;
    let bytes: Vec<Bytes> = opened.bytes.try_collect().await?;
    let headers = [(header::CONTENT_TYPE, content.media_type.as_str()), (header::CACHE_CONTROL, FOREVER)];
    Ok((headers, bytes.concat()).into_response())
}

impl RestContext {
    /// Carries out a change in a task of its own: a client that disconnects does not leave it half done.
    pub(crate) async fn finish<T: Send + 'static>(
        &self,
        change: impl Future<Output = Result<T, Problem>> + Send + 'static,
    ) -> Result<T, Problem> {
        self.tasks.spawn(change.in_current_span()).await?
    }
}

/// The bytes of a picture.
pub(crate) async fn picture(body: Body) -> Result<Bytes, Problem> {
    let mut chunks = body.into_data_stream();
    let mut bytes = BytesMut::new();
    loop {
        match timeout(IDLE, chunks.next()).await {
            Ok(Some(Ok(chunk))) if bytes.len() + chunk.len() <= PICTURE_BYTES => {
                bytes.extend_from_slice(&chunk)
            }
            Ok(Some(Ok(_))) => {
                return Err(Problem::new(ErrorCode::TooLarge, "a picture may have 5 MiB at most"));
            }
            Ok(None) => return Ok(bytes.freeze()),
            Ok(Some(Err(_))) | Err(_) => {
                return Err(Problem::new(ErrorCode::Invalid, "the body can't be read"));
            }
        }
    }
}
