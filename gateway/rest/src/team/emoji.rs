//! Custom emoji. Like an avatar, each picture has a URL that nobody can guess, and that everybody may use who has it.

use axum::{
    Json as Answer,
    body::Body,
    extract::State,
    response::{IntoResponse, Response},
};
use http::{StatusCode, header};
use operations::{
    SignedIn,
    team::{CustomEmoji, EmojiPicture},
};
use protocol::ErrorCode;
use serde::Serialize;
use store::rules::programs::integrations::RecordId;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Path,
    files::avatars::{FOREVER, picture},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::SignedIn).for_guests())
        .add(route!(add), Access::of(Permission::Administrator).transfer())
        .add(route!(delete), Access::of(Permission::Administrator))
        .add(route!(show_picture), Access::of(Permission::Proof))
}

/// A picture that clients show for `:name:`.
#[derive(Serialize, ToSchema)]
#[schema(as = CustomEmoji)]
struct EmojiView {
    /// What is between the colons.
    name: String,
    /// The id for `GET /v1/emoji-pictures/{picture}`.
    #[schema(value_type = String)]
    picture: RecordId,
}

impl From<CustomEmoji> for EmojiView {
    fn from(CustomEmoji { name, picture }: CustomEmoji) -> Self {
        Self { name, picture }
    }
}

/// List all custom emoji, by name.
#[utoipa::path(get, path = "/v1/emoji", tag = "team", operation_id = "list_custom_emoji",
    responses((status = 200, body = All<EmojiView>)))]
async fn list(State(rest): State<Rest>) -> Result<Answer<All<EmojiView>>, Problem> {
    Ok(Answer(All { items: rest.team.custom_emoji().await?.into_iter().map(EmojiView::from).collect() }))
}

/// Add a custom emoji. A server can have 2,000. The body is a JPEG, PNG, GIF or WebP file of at most 5 MiB, which is reduced to about
/// 128 pixels. An animation is not reduced, and may have 128 KiB and 512 pixels on each side.
#[utoipa::path(post, path = "/v1/admin/emoji/{emoji}", tag = "team", operation_id = "add_custom_emoji",
    params(("emoji" = String, Path, description = "Its name: 1 to 64 characters of a to z, 0 to 9, `_`, `+` and `-`")),
    request_body(content = inline(schema::Binary), content_type = "application/octet-stream"),
    responses((status = 201, body = EmojiView)))]
async fn add(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(name): Path<String>,
    body: Body,
) -> Result<(StatusCode, Answer<EmojiView>), Problem> {
    let storage = &rest.file_service()?.storage;
    let picture = storage.small_picture(picture(body).await?, EmojiPicture::SIDE).await?;
    let changing = rest.clone();
    let change = async move { Ok(changing.team.add_emoji(caller.into(), &name, picture).await?) };
    Ok((StatusCode::CREATED, Answer(rest.finish(change).await?.into())))
}

/// Delete a custom emoji. Messages and reactions then show its name.
#[utoipa::path(delete, path = "/v1/admin/emoji/{emoji}", tag = "team", operation_id = "delete_custom_emoji",
    params(("emoji" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(name): Path<String>,
) -> Result<StatusCode, Problem> {
    rest.team.delete_emoji(caller.into(), &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get the picture of a custom emoji.
#[utoipa::path(get, path = "/v1/emoji-pictures/{picture}", tag = "team", operation_id = "get_emoji_picture",
    params(("picture" = String, Path)), security(()),
    responses((status = 200, description = "The picture; `Content-Type` has its format",
        body = inline(schema::Binary), content_type = "application/octet-stream")))]
async fn show_picture(State(rest): State<Rest>, Path(id): Path<RecordId>) -> Result<Response, Problem> {
    let found = rest.team.emoji_picture(id).await?;
    let found = found.ok_or_else(|| Problem::new(ErrorCode::NotFound, "no such picture"))?;
    let headers = [(header::CONTENT_TYPE, found.media_type.as_str()), (header::CACHE_CONTROL, FOREVER)];
    Ok((headers, found.bytes).into_response())
}
